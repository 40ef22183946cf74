/* node/gateway/gateway.c - opens the gateway's listener and service, and applies its settings. */
#include "node/gateway/gateway.h"

#include <stdio.h>

#include "base/os_clock.h"
#include "transport/http/server/admission.h"
#include "transport/tls/tls_cert.h"

#define RENEWAL_INTERVAL GN_MINUTES(24U * 60U)
#define CERT_WARN_DAYS 14U
#define QUEUE_MAX (128U * 1024U)

static void on_gateway_request(struct gn_exchange *x)
{
    gn_gateway_links_respond(x->server_app, x);
}

/* Loads the certificate, and describes it in `out`. */
static enum gn_err load_gateway_cert(struct gn_gateway *g, struct gn_tls_cert_summary *out, char why[GN_WHY_MAX])
{
    const char *path = gn_config_text(g->settings, GN_CONF_API_CERT);
    struct gn_tls_cert cert;
    struct gn_tls_cred *cred = NULL;
    enum gn_err err = gn_os_cert_read(&cert, gn_alloc_default(), path, gn_config_text(g->settings, GN_CONF_API_KEY));
    if (!err) {
        const struct gn_tls_cred_config config = {
            .alloc = gn_alloc_default(), .server = true, .certs = &cert, .certs_len = 1};
        const unsigned days = gn_tls_cert_days_left(&cert, gn_os_clock_wall());
        if (days < CERT_WARN_DAYS)
            GN_LOG(g->services->bridges->log, GN_LOG_WARN, "gateway.certificate.ends", GN_F_U64("days", days));
        err = gn_tls_cert_summarize(out, &cert);
        err = err ? err : gn_tls_cred_new(&cred, &config);
        gn_tls_cert_fini(&cert);
    }
    if (err)
        return gn_why_fail(why, err, "cannot load the web gateway's certificate", path, NULL);
    gn_uv_http_server_set_tls(g->server, cred);
    gn_tls_cred_free(cred);
    return GN_OK;
}

static void renew_cert(void *data)
{
    struct gn_gateway *g = data;
    struct gn_tls_cert_summary cert;
    char why[GN_WHY_MAX];
    if (load_gateway_cert(g, &cert, why))
        GN_LOG(g->services->bridges->log, GN_LOG_ERROR, "gateway.certificate.kept", GN_F_STR("why", why));
}

static enum gn_err choose_origin(struct gn_gateway *g, char why[GN_WHY_MAX], const struct gn_tls_cert_summary *cert)
{
    char origin[2U * GN_GATEWAY_ORIGIN_MAX], port[8] = "";
    const char *url = gn_config_text(g->settings, GN_CONF_WEB_URL);
    if (g->bound.port != 443)
        (void)snprintf(port, sizeof port, ":%u", g->bound.port);
    if (*url)
        (void)snprintf(origin, sizeof origin, "%.*s", (int)strlen(url) - (url[strlen(url) - 1U] == '/'), url);
    else
        (void)snprintf(origin, sizeof origin, "https://%s%s", cert->host, port);
    if (!gn_gateway_is_origin(gn_slice_str(origin))) {
        (void)snprintf(
            why, GN_WHY_MAX,
            "cannot choose the web gateway's URL, because the certificate names no single host. Set --web-url");
        return GN_E_INVALID;
    }
    memcpy(g->origin, origin, strlen(origin) + 1U);
    return GN_OK;
}

struct gn_service_spec gn_gateway_access(const struct gn_config *settings)
{
    struct gn_service_spec spec = {.name = GN_GATEWAY_SERVICE, .tickets = true};
    for (size_t i = 0; i < gn_config_len(settings, GN_CONF_WEB_ALLOW) && spec.allow_len < GN_SPEC_ALLOW_MAX; i++) {
        const char *text = gn_config_text_at(settings, GN_CONF_WEB_ALLOW, i);
        spec.allow_len += gn_id_parse(&spec.allow[spec.allow_len], text, strlen(text)) == GN_OK;
    }
    return spec;
}

enum gn_err gn_gateway_configure(struct gn_gateway *g, char why[GN_WHY_MAX], const struct gn_config *settings)
{
    struct gn_tls_cert_summary cert;
    if (!g)
        return GN_OK;
    const struct gn_service_spec spec = gn_gateway_access(settings);
    g->settings = settings;
    gn_services_update(g->services, g->service, &spec);
    gn_gateway_links_recheck(&g->links);
    const enum gn_err err = load_gateway_cert(g, &cert, why);
    return err ? err : choose_origin(g, why, &cert);
}

static enum gn_err open_gateway(struct gn_gateway *g, char why[GN_WHY_MAX])
{
    const char *listen = gn_config_text(g->settings, GN_CONF_WEB_GATEWAY);
    const struct gn_service_spec spec = gn_gateway_access(g->settings);
    const struct gn_uv_http_server_config config = {.alloc = g->services->bridges->alloc,
                                                    .loop = g->group.loop,
                                                    .connections_max = GN_GATEWAY_CONNECTIONS_MAX,
                                                    .write_queue_max = QUEUE_MAX,
                                                    .on_request = on_gateway_request,
                                                    .app = &g->links};
    struct gn_tls_cert_summary cert;
    struct gn_addr addr;
    enum gn_err err = gn_uv_http_server_new(&g->server, &config);
    if (err)
        return gn_why_fail(why, err, "cannot start", "the web gateway", "free some memory");
    gn_uv_http_server_share_fairly(g->server);
    err = load_gateway_cert(g, &cert, why);
    if (err)
        return err;
    err = gn_addr_parse(&addr, listen, strlen(listen));
    err = err ? err : gn_uv_http_server_listen_tls(g->server, &g->bound, &addr);
    if (err)
        return gn_why_fail(why, err, "cannot listen on", listen, "choose another address with --web-gateway");
    err = choose_origin(g, why, &cert);
    err = err ? err : gn_services_add(g->services, &g->service, why, &spec);
    if (err)
        return err;
    g->service->permanent = g->service->checks_callers = true;
    g->service->on_incoming = gn_gateway_links_accept;
    g->service->observer.data = &g->links;
    g->links.access = &g->service->spec;
    g->links.names = g->services->names;
    GN_LOG(g->services->bridges->log, GN_LOG_INFO, "gateway.ready", GN_F_STR("url", g->origin));
    return GN_OK;
}

static void free_gateway(void *owner)
{
    struct gn_gateway *g = owner;
    gn_uv_http_server_free(g->server);
    gn_alloc_free(gn_alloc_default(), g);
}

enum gn_err gn_gateway_new(struct gn_gateway **out, char why[GN_WHY_MAX], struct gn_services *services,
                           const struct gn_config *settings)
{
    *out = NULL;
    if (!*gn_config_text(settings, GN_CONF_WEB_GATEWAY))
        return GN_OK;
    struct gn_gateway *g = gn_alloc_zeroed(gn_alloc_default(), 1, sizeof *g);
    if (!g)
        return gn_why_fail(why, GN_E_NO_MEMORY, "cannot start", "the web gateway", "free some memory");
    g->services = services;
    g->settings = settings;
    g->links = (struct gn_gateway_links){.group = &g->group, .bridges = services->bridges, .origin = g->origin};
    gn_group_init(&g->group, services->bridges->loop, NULL, free_gateway, g);
    gn_gateway_links_init(&g->links);
    gn_alarm_init(&g->renewal, &g->group, renew_cert, g);
    gn_alarm_repeat(&g->renewal, RENEWAL_INTERVAL, RENEWAL_INTERVAL);
    const enum gn_err err = open_gateway(g, why);
    if (err)
        gn_gateway_close(g);
    else
        *out = g;
    return err;
}

void gn_gateway_close(struct gn_gateway *g)
{
    if (!g)
        return;
    gn_gateway_links_close(&g->links);
    if (g->service)
        gn_services_remove(g->services, g->service);
    if (g->server) {
        gn_group_hold(&g->group);
        gn_uv_http_server_drain(g->server, 0, gn_group_release, &g->group);
    }
    gn_group_close(&g->group, NULL, NULL);
}
