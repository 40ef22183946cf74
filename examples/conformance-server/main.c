/* examples/conformance-server/main.c - an HTTP and WebSocket server for protocol tests and benchmarks. See
 * README.md. */
#include <stdio.h>
#include <stdlib.h>
#include <uv.h>

#include "handlers.h"
#include "options.h"
#include <ghostnet/web.h>

struct app {
    struct options options;
    struct gn_uv_http_threads *threads;
    uv_signal_t signals[3];
};

static enum gn_err read_cert(struct gn_tls_cert *out, const struct options *o)
{
    static const char *const names[] = {"localhost", "127.0.0.1", "::1"};
    if (!o->cert)
        return gn_tls_cert_make(out, gn_alloc_default(), names, 3, gn_os_clock_wall(), 365);
    return gn_os_cert_read(out, gn_alloc_default(), o->cert, o->key);
}

static struct gn_tls_cred_config tls_config(const struct gn_tls_cert *cert)
{
    const char *const *alpn;
    size_t alpn_len = gn_http_alpn(&alpn);
    return (struct gn_tls_cred_config){
        .alloc = gn_alloc_default(), .server = true, .certs = cert, .certs_len = 1, .alpn = alpn, .alpn_len = alpn_len};
}

static void on_signal(uv_signal_t *handle, int number)
{
    struct app *a = handle->data;
    if (number != SIGHUP) {
        uv_stop(handle->loop);
        return;
    }
    struct gn_tls_cert cert;
    enum gn_err err = read_cert(&cert, &a->options);
    if (!err) {
        const struct gn_tls_cred_config tls = tls_config(&cert);
        err = gn_uv_http_threads_set_tls(a->threads, &tls);
        gn_tls_cert_fini(&cert);
    }
    if (err)
        (void)fprintf(stderr, "conformance-server: cannot reload the certificate, keeping the old one: %s\n",
                      gn_err_text(err));
}

static enum gn_err start_server(struct app *a, struct gn_uv_http_listen *listen, size_t len)
{
    const struct options *o = &a->options;
    struct gn_tls_cert cert;
    enum gn_err err = read_cert(&cert, o);
    if (err)
        return err;
    const struct gn_tls_cred_config tls = tls_config(&cert);
    const struct gn_uv_http_threads_config config = {
        .server = {.alloc = gn_alloc_default(),
                   .limits = {.head_max = o->max_head, .target_max = o->max_target},
                   .server = "ghostnet",
                   .connections_max = o->max_connections,
                   .write_queue_max = o->queue,
                   .head_timeout_us = o->head_timeout,
                   .body_timeout_us = o->body_timeout,
                   .idle_timeout_us = o->idle_timeout,
                   .write_timeout_us = o->write_timeout,
                   .on_request = handlers_on_request,
                   .app = &a->options},
        .threads = (unsigned)o->threads,
        .tls = &tls,
    };
    err = gn_uv_http_threads_start(&a->threads, &config, listen, len);
    gn_tls_cert_fini(&cert);
    const enum gn_err refused = !err && o->batch ? gn_uv_http_threads_batch(a->threads) : GN_OK;
    if (refused)
        (void)fprintf(stderr, "conformance-server: cannot use io_uring, continuing without batching: %s\n",
                      gn_err_text(refused));
    return err;
}

static void say_ready(const struct gn_uv_http_listen *listen, size_t len)
{
    char text[GN_ADDR_TEXT_MAX];
    (void)printf("ready");
    for (size_t i = 0; i < len; i++) {
        gn_addr_print(text, &listen[i].addr);
        (void)printf(" %s=%s", listen[i].tls ? "https" : "http", text);
    }
    (void)printf("\n");
    (void)fflush(stdout);
}

int main(int argc, char **argv)
{
    static const int numbers[] = {SIGTERM, SIGINT, SIGHUP};
    static struct app app; /* Static, because the server threads read the options. */
    struct gn_uv_http_listen listen[2];
    size_t len = 0;
    int code;
    uv_loop_t *loop = uv_default_loop();
    if (!options_read(&app.options, &code, argc, argv))
        return code;
    if (app.options.http.family != GN_ADDR_NONE)
        listen[len++] = (struct gn_uv_http_listen){.addr = app.options.http};
    if (app.options.https.family != GN_ADDR_NONE)
        listen[len++] = (struct gn_uv_http_listen){.addr = app.options.https, .tls = true, .quic = true};
    for (size_t i = 0; i < 3; i++) {
        app.signals[i].data = &app;
        if (uv_signal_init(loop, &app.signals[i]) != 0 || uv_signal_start(&app.signals[i], on_signal, numbers[i]) != 0)
            return 1;
    }
    enum gn_err err = start_server(&app, listen, len);
    if (err) {
        (void)fprintf(stderr, "conformance-server: cannot start: %s\n", gn_err_text(err));
        return 1;
    }
    say_ready(listen, len);
    (void)uv_run(loop, UV_RUN_DEFAULT);
    gn_uv_http_threads_stop(app.threads, app.options.drain);
    return 0;
}
