/* transport/http/middleware/uv_app_serve.c - runs an application as a server until a signal stops it. */
#include <signal.h>
#include <string.h>
#include <uv.h>

#include "base/check.h"
#include "base/log.h"
#include "transport/tls/tls_cred.h"
#include <ghostnet/http_server.h>
#include <ghostnet/tls.h>

#define DRAIN GN_SECONDS(5)

struct serving {
    const struct gn_uv_app_config *config;
    struct gn_uv_app *app;
    struct gn_uv_http_server *server;
    uv_signal_t signals[3];
    size_t signals_len;
    bool ending;
};

static void on_drained(void *data)
{
    struct serving *s = data;
    gn_uv_http_server_free(s->server);
    gn_uv_app_close(s->app);
}

static void stop_serving(struct serving *s, gn_time_us timeout)
{
    if (s->ending)
        return;
    s->ending = true;
    for (size_t i = 0; i < s->signals_len; i++)
        uv_close((uv_handle_t *)&s->signals[i], NULL);
    gn_uv_http_server_drain(s->server, timeout, on_drained, s);
}

static enum gn_err load_cert(struct gn_uv_http_server *s, const struct gn_uv_app_config *config)
{
    struct gn_tls_cert cert;
    struct gn_tls_cred *cred;
    enum gn_err err = config->tls_cert && config->tls_key
                          ? gn_os_cert_read(&cert, config->alloc, config->tls_cert, config->tls_key)
                          : GN_E_INVALID;
    if (err)
        return err;
    const struct gn_tls_cred_config tls = {.alloc = config->alloc, .server = true, .certs = &cert, .certs_len = 1};
    err = gn_tls_cred_new(&cred, &tls);
    gn_tls_cert_fini(&cert);
    if (err)
        return err;
    gn_uv_http_server_set_tls(s, cred);
    gn_tls_cred_free(cred);
    return GN_OK;
}

static void on_signal(uv_signal_t *signal, int number)
{
    struct serving *s = signal->data;
    if (number != SIGHUP) {
        stop_serving(s, DRAIN);
        return;
    }
    enum gn_err err = load_cert(s->server, s->config);
    if (err)
        GN_LOG(s->config->log, GN_LOG_WARN, "app.cert.old_stays", GN_F_ERR("err", err));
}

/* Installs the signal handlers. SIGHUP is caught only if there is a certificate to reload, and otherwise keeps its
 * default action. */
static enum gn_err watch_signals(struct serving *s)
{
    static const int numbers[] = {SIGTERM, SIGINT, SIGHUP};
    enum gn_err err = GN_OK;
    const size_t len = s->config->tls_cert ? 3 : 2;
    s->signals_len = len;
    for (size_t i = 0; i < len; i++) {
        (void)uv_signal_init(s->config->loop, &s->signals[i]); /* uv_signal_start reports any failure. */
        s->signals[i].data = s;
        if (!err && uv_signal_start(&s->signals[i], on_signal, numbers[i]) != 0)
            err = GN_E_SYSTEM;
    }
    return err;
}

static enum gn_err listen_on(struct gn_uv_http_server *s, const struct gn_uv_app_config *config, struct gn_addr *bound,
                             const struct gn_addr *addr)
{
    if (!config->tls_cert && !config->tls_key)
        return gn_uv_http_server_listen_tcp(s, bound, addr);
    enum gn_err err = load_cert(s, config);
    return err ? err : gn_uv_http_server_listen_https(s, bound, addr);
}

enum gn_err gn_uv_app_serve(const struct gn_uv_app_config *config, const struct gn_addr *addr,
                            void (*ready)(const struct gn_addr *bound))
{
    struct serving s = {.config = config};
    struct gn_addr bound;
    enum gn_err err = gn_uv_app_new(&s.app, config);
    if (err)
        return err;
    const struct gn_uv_http_server_config server = {.alloc = config->alloc,
                                                    .log = config->log,
                                                    .loop = config->loop,
                                                    .on_request = gn_uv_app_on_request,
                                                    .app = s.app};
    err = gn_uv_http_server_new(&s.server, &server);
    if (err) {
        gn_uv_app_close(s.app);
        (void)uv_run(config->loop, UV_RUN_DEFAULT);
        return err;
    }
    err = watch_signals(&s);
    if (!err)
        err = listen_on(s.server, config, &bound, addr);
    if (err)
        stop_serving(&s, 0);
    else if (ready)
        ready(&bound);
    (void)uv_run(config->loop, UV_RUN_DEFAULT);
    return err;
}
