/* transport/http/middleware/uv_app_serve.c - runs an application as a server until a signal stops it. */
#include <signal.h>
#include <unistd.h>
#include <uv.h>

#include "base/check.h"
#include "base/log.h"
#include "base/os_clock.h"
#include "base/os_file.h"
#include "base/os_random.h"
#include "base/time.h"
#include "base/wipe.h"
#include "transport/http/server/threads.h"
#include "transport/http/server/uv_http_stop.h"
#include "transport/http/uv_http_socket.h"
#include <ghostnet/http_server.h>
#include <ghostnet/tls.h>

#define DRAIN GN_SECONDS(5)
#define TRUST_MAX ((size_t)1 << 20)

struct serving {
    const struct gn_uv_app_config *config;
    const struct gn_uv_app_options *options;
    struct gn_uv_app *app;
    struct gn_uv_http_server *server; /* Either the server or the threads exist. */
    struct gn_uv_http_threads *threads;
    struct gn_addr bound;
    uv_signal_t signals[3];
    size_t signals_len;
};

/* ---- Certificates ---- */

typedef enum gn_err (*use_tls_fn)(struct serving *s, const struct gn_tls_cred_config *tls);

/* Reads and validates the authorities of client certificates. The caller frees *pem, even after an error. */
static enum gn_err read_client_ca(const struct gn_uv_app_config *c, uint8_t **pem, size_t *len, const char *path)
{
    struct gn_tls_cred *parsed = NULL;
    enum gn_err err = gn_os_file_read(c->alloc, pem, len, path, TRUST_MAX);
    if (!err) {
        const struct gn_tls_cred_config tls = {.alloc = c->alloc, .trust = gn_slice_of(*pem, *len)};
        err = *len > 0 ? gn_tls_cred_new(&parsed, &tls) : GN_E_MALFORMED;
    }
    gn_tls_cred_free(parsed);
    if (err)
        GN_LOG(c->log, GN_LOG_ERROR, "app.cert.unusable", GN_F_STR("tls_client_ca", path), GN_F_ERR("err", err));
    return err;
}

/* Reads the TLS files, and passes their contents to `use`. */
static enum gn_err with_tls(struct serving *s, use_tls_fn use)
{
    const struct gn_uv_app_config *c = s->config;
    const struct gn_uv_app_options *o = s->options;
    struct gn_tls_cert cert;
    uint8_t ticket_key[GN_TLS_CRED_TICKET_KEY], *trust = NULL; /* One key lets a session resume on any thread. */
    size_t trust_len = 0;
    enum gn_err err =
        c->tls_cert && c->tls_key ? gn_os_cert_read(&cert, c->alloc, c->tls_cert, c->tls_key) : GN_E_INVALID;
    if (err) {
        GN_LOG(c->log, GN_LOG_ERROR, "app.cert.unusable", GN_F_STR("tls_cert", c->tls_cert),
               GN_F_STR("tls_key", c->tls_key), GN_F_ERR("err", err));
        return err;
    }
    err = gn_os_random_fill(ticket_key, sizeof ticket_key);
    if (!err && o->tls_client_ca)
        err = read_client_ca(c, &trust, &trust_len, o->tls_client_ca);
    const enum gn_tls_cred_clients clients =
        o->tls_client_optional ? GN_TLS_CRED_CLIENTS_ASKED : GN_TLS_CRED_CLIENTS_PROVEN;
    const struct gn_tls_cred_config tls = {.alloc = c->alloc,
                                           .server = true,
                                           .certs = &cert,
                                           .certs_len = 1,
                                           .trust = gn_slice_of(trust, trust_len),
                                           .clients = trust ? clients : GN_TLS_CRED_CLIENTS_ANY,
                                           .ticket_key = gn_slice_of(ticket_key, sizeof ticket_key)};
    if (!err)
        err = use(s, &tls);
    gn_wipe(ticket_key, sizeof ticket_key);
    gn_alloc_free(c->alloc, trust);
    gn_tls_cert_fini(&cert);
    return err;
}

static enum gn_err install_tls(struct serving *s, const struct gn_tls_cred_config *tls)
{
    struct gn_tls_cred *cred;
    if (s->threads)
        return gn_uv_http_threads_set_tls(s->threads, tls);
    const enum gn_err err = gn_tls_cred_new(&cred, tls);
    if (err)
        return err;
    gn_uv_http_server_set_tls(s->server, cred);
    gn_tls_cred_free(cred);
    return GN_OK;
}

/* ---- Signals ---- */

static void on_signal(uv_signal_t *signal, int number)
{
    struct serving *s = signal->data;
    if (number != SIGHUP) {
        uv_stop(signal->loop);
        return;
    }
    enum gn_err err = with_tls(s, install_tls);
    if (err)
        GN_LOG(s->config->log, GN_LOG_WARN, "app.cert.old_stays", GN_F_ERR("err", err));
}

/* Installs the signal handlers. SIGHUP is caught only if there is a certificate to reload, and otherwise keeps its
 * default action. */
static enum gn_err watch_signals(struct serving *s)
{
    static const int numbers[] = {SIGTERM, SIGINT, SIGHUP};
    const size_t len = s->config->tls_cert ? 3 : 2;
    for (size_t i = 0; i < len; i++) {
        if (uv_signal_init(s->config->loop, &s->signals[i]) != 0)
            return GN_E_SYSTEM;
        s->signals_len++;
        s->signals[i].data = s;
        if (uv_signal_start(&s->signals[i], on_signal, numbers[i]) != 0)
            return GN_E_SYSTEM;
    }
    return GN_OK;
}

static void on_signal_closed(uv_handle_t *handle)
{
    struct serving *s = handle->data;
    s->signals_len--;
}

static bool are_signals_closed(void *data)
{
    const struct serving *s = data;
    return s->signals_len == 0;
}

/* ---- Starting and stopping ---- */

static enum gn_err listen_with_threads(struct serving *s, const struct gn_uv_http_server_config *server,
                                       const struct gn_tls_cred_config *tls)
{
    const struct gn_uv_app_options *o = s->options;
    const struct gn_uv_http_threads_config config = {
        .server = *server, .threads = o->threads == GN_UV_APP_ALL_CORES ? 0 : o->threads, .tls = tls};
    struct gn_uv_http_listen listen = {.addr = o->addr, .tls = tls != NULL, .quic = tls != NULL};
    enum gn_err err;
    /* The threads share their port, so without this test a second process would receive half of the connections. */
    if (o->addr.port != 0 && !server->share_ports) {
        int fd;
        err = gn_uv_http_socket_tcp(&fd, &s->bound, &o->addr, false);
        if (err)
            return err;
        (void)close(fd);
    }
    err = gn_uv_http_threads_new(&s->threads, &config, &listen, 1);
    s->bound = listen.addr;
    return err;
}

static enum gn_err open_listeners(struct serving *s, const struct gn_tls_cred_config *tls)
{
    struct gn_uv_http_server_config server = s->options->server;
    server.alloc = s->config->alloc;
    server.log = s->config->log;
    server.loop = s->config->loop;
    server.on_request = gn_uv_app_on_request;
    server.app = s->app;
    if (s->options->threads > 1)
        return listen_with_threads(s, &server, tls);
    enum gn_err err = gn_uv_http_server_new(&s->server, &server);
    if (!err && tls)
        err = install_tls(s, tls);
    if (err)
        return err;
    return tls ? gn_uv_http_server_listen_https(s->server, &s->bound, &s->options->addr)
               : gn_uv_http_server_listen_tcp(s->server, &s->bound, &s->options->addr);
}

static void stop_serving(struct serving *s, gn_time_us deadline)
{
    uv_loop_t *loop = s->config->loop;
    for (size_t i = 0; i < s->signals_len; i++)
        uv_close((uv_handle_t *)&s->signals[i], on_signal_closed);
    gn_uv_http_threads_finish(s->threads, loop, deadline);
    gn_uv_http_stop_server(loop, s->server, s->app, deadline);
    gn_uv_http_stop_wait(loop, GN_TIME_NEVER, are_signals_closed, s);
}

static enum gn_err start_serving(struct serving *s)
{
    const struct gn_uv_app_config *c = s->config;
    enum gn_err err = gn_uv_app_new(&s->app, c);
    if (err)
        return err;
    err = watch_signals(s);
    if (!err)
        err = c->tls_cert || c->tls_key || s->options->tls_client_ca ? with_tls(s, open_listeners)
                                                                     : open_listeners(s, NULL);
    if (err)
        stop_serving(s, 0);
    return err;
}

static enum gn_err serve_until_stopped(struct serving *s)
{
    const struct gn_uv_app_config *c = s->config;
    const struct gn_uv_app_options *o = s->options;
    const bool has_threads = s->threads != NULL;
    enum gn_err err = GN_OK;
    if (has_threads)
        err = gn_uv_http_threads_run(s->threads,
                                     (struct gn_uv_http_threads_hooks){o->on_thread_start, o->on_thread_stop, c->data});
    else if (o->on_thread_start)
        o->on_thread_start(c->loop, c->data);
    if (!err)
        (void)uv_run(c->loop, UV_RUN_DEFAULT);
    const gn_time_us deadline = gn_time_add(gn_os_clock_now(), o->drain_us ? o->drain_us : DRAIN);
    stop_serving(s, deadline);
    if (!has_threads && o->on_thread_stop)
        o->on_thread_stop(c->loop, c->data);
    if (o->on_stop)
        o->on_stop(c->data);
    gn_uv_http_stop_loop(c->loop, c->log, deadline);
    return err;
}

enum gn_err gn_uv_app_run(const struct gn_uv_app_config *config, const struct gn_uv_app_options *options)
{
    struct serving s = {.config = config, .options = options};
    const enum gn_err err = start_serving(&s);
    if (err)
        return err;
    if (options->on_ready)
        options->on_ready(&s.bound, config->data);
    return serve_until_stopped(&s);
}

enum gn_err gn_uv_app_serve(const struct gn_uv_app_config *config, const struct gn_addr *addr,
                            void (*ready)(const struct gn_addr *bound))
{
    const struct gn_uv_app_options options = {.addr = *addr};
    struct serving s = {.config = config, .options = &options};
    const enum gn_err err = start_serving(&s);
    if (err)
        return err;
    if (ready)
        ready(&s.bound);
    return serve_until_stopped(&s);
}
