/* examples/quic-echo/quic_echo.c - a QUIC server that echoes every stream, and its client.
 * Usage: quic-echo server ADDRESS:PORT CERT KEY, or quic-echo client HOST PORT CERT MESSAGE */
#include <stdio.h>
#include <stdlib.h>
#include <uv.h>

#include <ghostnet/quic.h>

static int status = 1; /* The exit code, which becomes 0 when the whole echo has arrived. */

static void echo(struct gn_quic_stream *s, struct gn_slice data, bool last)
{
    if (gn_quic_stream_write(s, data, last))
        gn_quic_stream_abort(s, 1);
    gn_quic_stream_pause(s, gn_quic_stream_room(s) == 0);
}

static void resume(struct gn_quic_stream *s)
{
    gn_quic_stream_pause(s, false);
}

static void send_message(struct gn_quic_connection *c)
{
    struct gn_quic_stream *s;
    if (gn_quic_stream_open(&s, c, false, NULL) ||
        gn_quic_stream_write(s, gn_slice_str(gn_quic_connection_app(c)), true))
        gn_quic_connection_close(c, 1, "cannot send");
}

static void print(struct gn_quic_stream *, struct gn_slice data, bool last)
{
    (void)printf("%.*s%s", (int)data.len, (const char *)data.data, last ? "\n" : "");
}

static void hang_up(struct gn_quic_stream *s, const struct gn_quic_end *end)
{
    status = end->err != GN_OK;
    gn_quic_connection_close(gn_quic_stream_connection(s), 0, "");
}

static void report(struct gn_quic_connection *, const struct gn_quic_end *end)
{
    if (end->err)
        (void)fprintf(stderr, "quic-echo: %s\n", end->why);
}

int main(int argc, char **argv)
{
    static const struct gn_quic_handler server = {.on_data = echo, .on_room = resume, .on_close = report};
    static const struct gn_quic_handler client = {
        .on_open = send_message, .on_data = print, .on_stream_close = hang_up, .on_close = report};
    static char trust[65536];
    const bool serves = argc == 5 && strcmp(argv[1], "server") == 0;
    struct gn_tls_cred_config tls = {gn_alloc_default(), serves, .alpn = (const char *[]){"echo"}, .alpn_len = 1};
    struct gn_quic_endpoint_config config = {.loop = uv_default_loop(), .handler = serves ? &server : &client};
    struct gn_quic_endpoint *e;
    struct gn_tls_cert cert;
    FILE *file = argc == 6 ? fopen(argv[4], "r") : NULL;
    enum gn_err err = serves ? gn_addr_parse(&config.addr, argv[2], strlen(argv[2])) : file ? GN_OK : GN_E_INVALID;
    if (!err && serves) { /* A missing certificate is created. */
        err = gn_os_cert_keep(&cert, tls.alloc, argv[3], argv[4], (const char *[]){"localhost"}, 1);
        tls.certs = &cert;
        tls.certs_len = 1;
    } else if (!err) {
        tls.trust = gn_slice_of(trust, fread(trust, 1, sizeof trust, file));
    }
    err = err ? err : gn_tls_cred_new(&config.tls, &tls);
    err = err ? err : gn_quic_endpoint_new(&e, &config.addr, &config);
    if (!err && serves)
        (void)fprintf(stderr, "port %u\n", config.addr.port);
    else if (!err)
        err = gn_quic_connect(NULL, e, argv[2], (uint16_t)strtoul(argv[3], NULL, 10), NULL, argv[5]);
    if (err)
        (void)fprintf(stderr, "quic-echo: cannot start: %s\n", gn_err_text(err));
    else
        (void)uv_run(config.loop, UV_RUN_DEFAULT); /* A client's loop ends with its last connection. */
    return status;
}
