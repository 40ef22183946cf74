/* node/daemon/https.c - opens the TLS listener of the control API and loads its certificate. */
#include "node/daemon/https.h"

#include <limits.h>
#include <stdio.h>
#include <string.h>

#include "base/check.h"
#include "base/os_clock.h"
#include "node/state.h"
#include "node/streams/streams.h"
#include "transport/tls/tls_cred.h"
#include <ghostnet/http.h>
#include <ghostnet/tls.h>

#define DAY_S 86400U
#define WARN_DAYS 14U

/* Reads the configured certificate. If none is configured, uses a self-signed certificate in the data folder and
 * creates it if necessary. */
static enum gn_err read_cert(struct gn_tls_cert *out, const struct gn_node *n)
{
    static const char *const names[] = {"localhost", "127.0.0.1", "::1"};
    const char *cert = gn_config_text(n->config, GN_CONF_API_CERT), *key = gn_config_text(n->config, GN_CONF_API_KEY);
    char own_cert[PATH_MAX], own_key[PATH_MAX];
    if (cert[0] || key[0])
        return cert[0] && key[0] ? gn_os_cert_read(out, gn_alloc_default(), cert, key) : GN_E_INVALID;
    enum gn_err err = gn_datadir_join(own_cert, n->dir.path, "api.crt");
    if (!err)
        err = gn_datadir_join(own_key, n->dir.path, "api.key");
    return err ? err : gn_os_cert_keep(out, gn_alloc_default(), own_cert, own_key, names, GN_ARRAY_LEN(names));
}

static enum gn_err load_node_cert(struct gn_https *h)
{
    struct gn_tls_cert cert;
    struct gn_tls_cred *cred;
    h->cert_read_at = gn_os_clock_wall();
    enum gn_err err = read_cert(&cert, h->node);
    if (err)
        return err;
    const char *const *alpn;
    size_t alpn_len = gn_http_alpn(&alpn);
    const struct gn_tls_cred_config config = {.alloc = gn_alloc_default(),
                                              .server = true,
                                              .certs = &cert,
                                              .certs_len = 1,
                                              .alpn = alpn,
                                              .alpn_len = alpn_len};
    unsigned days = gn_tls_cert_days_left(&cert, h->cert_read_at);
    if (days < WARN_DAYS)
        GN_LOG(&h->node->log, GN_LOG_WARN, "api.certificate.ends", GN_F_U64("days", days));
    err = gn_tls_cred_new(&cred, &config);
    gn_tls_cert_fini(&cert);
    if (err)
        return err;
    gn_rpc_server_set_tls(h->server, cred);
    gn_tls_cred_free(cred);
    return GN_OK;
}

enum gn_err gn_https_open(struct gn_https *h, char why[GN_WHY_MAX], struct gn_node *n, struct gn_rpc_server *server)
{
    *h = (struct gn_https){.node = n, .server = server};
    const char *text = gn_config_text(n->config, GN_CONF_API_TLS);
    char bound_text[GN_ADDR_TEXT_MAX];
    struct gn_addr addr, bound;
    if (!text[0])
        return GN_OK;
    enum gn_err err = load_node_cert(h);
    if (err) {
        (void)snprintf(why, GN_WHY_MAX,
                       "cannot load the API certificate: %s. --api-cert and --api-key must name a matching pair of PEM "
                       "files. If neither is set, api.crt and api.key in the data folder are used",
                       gn_err_text(err));
        return err;
    }
    err = gn_addr_parse(&addr, text, strlen(text));
    if (!err)
        err = gn_rpc_server_listen_tls(h->server, &bound, &addr);
    if (err) {
        (void)snprintf(why, GN_WHY_MAX, "cannot listen on %s (TCP and UDP): %s. Choose another address with --api-tls",
                       text, gn_err_text(err));
        return err;
    }
    gn_services_protect_port(&n->streams->services, bound.port);
    gn_addr_print(bound_text, &bound);
    (void)snprintf(h->url, sizeof h->url, "https://%s", bound_text);
    return GN_OK;
}

enum gn_err gn_https_reload(struct gn_https *h)
{
    enum gn_err err = h->url[0] ? load_node_cert(h) : GN_OK;
    if (err)
        /* The previous certificate stays in use. */
        GN_LOG(&h->node->log, GN_LOG_ERROR, "api.certificate.kept", GN_F_ERR("err", err));
    else if (h->url[0])
        GN_LOG_PLAIN(&h->node->log, GN_LOG_INFO, "api.certificate.read");
    return err;
}

void gn_https_upkeep(struct gn_https *h)
{
    if (h->url[0] && gn_os_clock_wall() >= h->cert_read_at + DAY_S)
        (void)gn_https_reload(h); /* It logs its own errors. */
}
