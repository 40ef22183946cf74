/* examples/reverse-proxy/reverse_proxy.c - a load-balancing reverse proxy for HTTP/1.1, HTTP/2, HTTP/3 and
 * WebSocket. */
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/resource.h>
#include <unistd.h>
#include <uv.h>

#include <ghostnet/web.h>

struct options {
    struct gn_addr http, https;
    const char *cert, *key;
    const char *health;
    gn_time_us timeout;
    bool behind;
    enum gn_http_version version; /* The HTTP version to use with the backend servers. */
    struct gn_uv_proxy_server servers[GN_UV_PROXY_SERVERS_MAX];
    size_t servers_len;
};

struct program {
    struct options options;
    struct gn_uv_http_server *server;
    struct gn_uv_proxy *proxy;
    uv_signal_t signals[3];
    bool ending;
};

static const char help[] = "usage: reverse-proxy [OPTION ...] SERVER ...\n"
                           "  SERVER             a backend: http://HOST:PORT, https://HOST or unix:/PATH\n"
                           "  --http HOST:PORT   serve HTTP/1.1 and HTTP/2 without TLS; port 0 selects a free port\n"
                           "  --https HOST:PORT  serve HTTP/1.1, HTTP/2 and HTTP/3 with TLS\n"
                           "  --cert FILE        certificate chain (PEM) [a generated certificate for localhost]\n"
                           "  --key FILE         private key (PEM); SIGHUP reloads the certificate and the key\n"
                           "  --health PATH      check each backend by requesting this path once a second\n"
                           "  --timeout TIME     give up if a backend sends nothing for this time [60s]\n"
                           "  --h2c              use HTTP/2 without TLS for the backends\n"
                           "  --behind           trust the Forwarded headers of another proxy in front of this one\n";

/* ---- Options ---- */

static bool read_addr(struct gn_addr *out, const char *text)
{
    return text && gn_addr_parse(out, text, strlen(text)) == GN_OK;
}

static bool read_value(struct options *o, const char *name, const char *value)
{
    const struct {
        const char *name;
        const char **at;
    } texts[] = {{"--cert", &o->cert}, {"--key", &o->key}, {"--health", &o->health}};
    for (size_t i = 0; i < sizeof texts / sizeof *texts; i++)
        if (strcmp(name, texts[i].name) == 0) {
            *texts[i].at = value;
            return value != NULL;
        }
    if (strcmp(name, "--timeout") == 0)
        return value && gn_units_parse_duration(&o->timeout, value, strlen(value)) == GN_OK;
    return (strcmp(name, "--http") == 0 && read_addr(&o->http, value)) ||
           (strcmp(name, "--https") == 0 && read_addr(&o->https, value));
}

static bool read_options(struct options *o, char **args)
{
    for (; *args; args++) {
        if (strcmp(*args, "--behind") == 0)
            o->behind = true;
        else if (strcmp(*args, "--h2c") == 0)
            o->version = GN_HTTP_2;
        else if (args[0][0] != '-' && o->servers_len < GN_UV_PROXY_SERVERS_MAX)
            o->servers[o->servers_len++].origin = *args;
        else if (args[0][0] != '-' || !read_value(o, args[0], args[1]))
            return false;
        else
            args++;
    }
    for (size_t i = 0; i < o->servers_len; i++)
        o->servers[i].version = o->version;
    return o->servers_len > 0 && !o->cert == !o->key &&
           (o->http.family != GN_ADDR_NONE || o->https.family != GN_ADDR_NONE);
}

/* ---- TLS ---- */

static enum gn_err set_tls(struct program *p)
{
    static const char *const names[] = {"localhost", "127.0.0.1", "::1"};
    const char *const *alpn;
    size_t alpn_len = gn_http_alpn(&alpn);
    const struct gn_alloc *alloc = gn_alloc_default();
    struct gn_tls_cert cert;
    struct gn_tls_cred *cred;
    enum gn_err err = p->options.cert ? gn_os_cert_read(&cert, alloc, p->options.cert, p->options.key)
                                      : gn_tls_cert_make(&cert, alloc, names, 3, gn_os_clock_wall(), 365);
    if (err)
        return err;
    const struct gn_tls_cred_config config = {
        .alloc = alloc, .server = true, .certs = &cert, .certs_len = 1, .alpn = alpn, .alpn_len = alpn_len};
    err = gn_tls_cred_new(&cred, &config);
    gn_tls_cert_fini(&cert);
    if (err)
        return err;
    gn_uv_http_server_set_tls(p->server, cred);
    gn_tls_cred_free(cred);
    return GN_OK;
}

/* ---- Startup and shutdown ---- */

static void on_request(struct gn_exchange *x)
{
    gn_uv_proxy_answer(x->server_app, x);
}

static void on_closed(void *data)
{
    struct program *p = data;
    gn_uv_proxy_free(p->proxy);
}

static void on_drained(void *data)
{
    struct program *p = data;
    gn_uv_http_server_free(p->server);
    gn_uv_proxy_close(p->proxy, on_closed, p);
}

/* Starts a graceful shutdown, which gives active requests and WebSockets five seconds to finish. */
static void end_program(struct program *p)
{
    if (p->ending)
        return;
    p->ending = true;
    for (size_t i = 0; i < 3; i++)
        uv_close((uv_handle_t *)&p->signals[i], NULL);
    gn_uv_http_server_drain(p->server, GN_SECONDS(5), on_drained, p);
}

static void on_signal(uv_signal_t *signal, int number)
{
    struct program *p = signal->data;
    if (number != SIGHUP) {
        end_program(p);
        return;
    }
    enum gn_err err = set_tls(p);
    if (err)
        (void)fprintf(stderr, "reverse-proxy: cannot reload the certificate, keeping the old one: %s\n",
                      gn_err_text(err));
}

static void print_listener(const char *name, const struct gn_addr *at)
{
    char text[GN_ADDR_TEXT_MAX];
    gn_addr_print(text, at);
    (void)printf("%s=%s\n", name, text);
    (void)fflush(stdout);
}

static enum gn_err listen_all(struct program *p)
{
    struct gn_addr at;
    enum gn_err err = GN_OK;
    if (p->options.http.family != GN_ADDR_NONE) {
        err = gn_uv_http_server_listen_tcp(p->server, &at, &p->options.http);
        if (err)
            return err;
        print_listener("http", &at);
    }
    if (p->options.https.family == GN_ADDR_NONE)
        return GN_OK;
    err = set_tls(p);
    if (!err)
        err = gn_uv_http_server_listen_https(p->server, &at, &p->options.https);
    if (!err)
        print_listener("https", &at);
    return err;
}

static enum gn_err start_proxy(struct program *p, const struct gn_log *log)
{
    static const int numbers[] = {SIGTERM, SIGINT, SIGHUP};
    const struct options *o = &p->options;
    const struct gn_uv_proxy_config proxy = {.alloc = gn_alloc_default(),
                                             .log = log,
                                             .loop = uv_default_loop(),
                                             .servers = o->servers,
                                             .servers_len = o->servers_len,
                                             .behind = o->behind,
                                             .timeout_us = o->timeout,
                                             .health = o->health,
                                             .health_every_us = GN_SECONDS(1)};
    enum gn_err err = gn_uv_proxy_new(&p->proxy, &proxy);
    if (err)
        return err;
    const struct gn_uv_http_server_config server = {.alloc = gn_alloc_default(),
                                                    .log = log,
                                                    .loop = uv_default_loop(),
                                                    .connections_max = 10000,
                                                    .on_request = on_request,
                                                    .app = p->proxy};
    err = gn_uv_http_server_new(&p->server, &server);
    if (err) {
        gn_uv_proxy_close(p->proxy, on_closed, p);
        return err;
    }
    for (size_t i = 0; i < 3; i++) {
        (void)uv_signal_init(uv_default_loop(), &p->signals[i]); /* Only the result of uv_signal_start is checked. */
        p->signals[i].data = p;
        if (uv_signal_start(&p->signals[i], on_signal, numbers[i]) != 0)
            err = GN_E_SYSTEM;
    }
    if (!err)
        err = listen_all(p);
    if (err)
        end_program(p);
    return err;
}

/* Each forwarded WebSocket needs two descriptors, and the usual soft limit is 1,024. */
static void raise_descriptor_limit(void)
{
    struct rlimit limit;
    if (getrlimit(RLIMIT_NOFILE, &limit) != 0)
        return;
    limit.rlim_cur = limit.rlim_max;
    (void)setrlimit(RLIMIT_NOFILE, &limit);
}

int main(int argc, char **argv)
{
    static struct program p;
    struct gn_os_log sink;
    if (argc < 2 || !read_options(&p.options, argv + 1) ||
        gn_os_log_init(&sink, STDERR_FILENO, GN_OS_LOG_TEXT, false)) {
        (void)fputs(help, stderr);
        return 2;
    }
    const struct gn_log log = {.level = GN_LOG_INFO, .sink = gn_os_log_sink, .sink_data = &sink};
    raise_descriptor_limit();
    enum gn_err err = start_proxy(&p, &log);
    if (err)
        (void)fprintf(stderr, "reverse-proxy: cannot start: %s\n", gn_err_text(err));
    (void)uv_run(uv_default_loop(), UV_RUN_DEFAULT);
    gn_os_log_fini(&sink);
    return err ? 1 : 0;
}
