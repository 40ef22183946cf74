/* transport/http/client/uv_http_proxy.c - selects a forward proxy and opens CONNECT tunnels through it. */
#include <stdio.h>
#include <string.h>

#include "transport/http/client/uv_http_state.h"

enum gn_err gn_http_proxy_init(struct gn_http_client *c, const struct gn_http_client_config *config)
{
    const char *except = config->no_proxy ? config->no_proxy : "";
    if (strlen(except) >= sizeof c->no_proxy)
        return GN_E_INVALID;
    memcpy(c->no_proxy, except, strlen(except) + 1);
    c->config.http_proxy = NULL; /* The client keeps its own copies of the proxy strings. */
    c->config.https_proxy = NULL;
    c->config.no_proxy = NULL;
    enum gn_err err = gn_proxy_rule_parse(&c->proxies[0], config->http_proxy);
    return err ? err : gn_proxy_rule_parse(&c->proxies[1], config->https_proxy);
}

void gn_http_proxy_choose(struct gn_http_origin *o, const struct gn_url *url, bool upgrade)
{
    const struct gn_http_client *c = o->client;
    bool secure = gn_url_is_secure(url);
    const struct gn_proxy_rule *t = &c->proxies[secure];
    if (!t->host[0] || url->scheme == GN_URL_UNIX || gn_proxy_rule_is_excepted(c->no_proxy, url->host, url->port))
        return;
    o->proxy = t;
    o->tunnels = secure || upgrade;
}

enum gn_err gn_http_proxy_request(struct gn_http_link *l)
{
    static const struct gn_h1_limits limits = {.head_max = 16384};
    const struct gn_http_origin *o = l->origin;
    const struct gn_alloc *alloc = l->client->config.alloc;
    char text[2 * GN_URL_HOST_MAX + GN_PROXY_RULE_LOGIN_MAX + 128], where[GN_URL_HOST_MAX + 16];
    bool six = strchr(o->host, ':') != NULL, login = o->proxy->login[0] != '\0';
    (void)snprintf(where, sizeof where, "%s%s%s:%u", six ? "[" : "", o->host, six ? "]" : "", o->port);
    int n = snprintf(text, sizeof text, "CONNECT %s HTTP/1.1\r\nHost: %s\r\n%s%s%s\r\n", where, where,
                     login ? "Proxy-Authorization: " : "", o->proxy->login, login ? "\r\n" : "");
    gn_h1_init(&l->tunnel, alloc, false, &limits);
    gn_h1_next(&l->tunnel, false);
    gn_h1_expect_tunnel(&l->tunnel, 200);
    return gn_buffer_append(&l->out, alloc, text, (size_t)n) ? GN_OK : GN_E_NO_MEMORY;
}

enum gn_err gn_http_proxy_read(struct gn_http_link *l, char why[GN_HTTP_WHY_MAX], struct gn_slice in)
{
    struct gn_h1_event ev;
    gn_h1_read(&l->tunnel, &ev, &in);
    if (ev.type == GN_H1_MORE)
        return GN_E_AGAIN;
    if (ev.type != GN_H1_HEAD) {
        (void)snprintf(why, GN_HTTP_WHY_MAX, "the proxy's response is not valid HTTP");
        return GN_E_MALFORMED;
    }
    const unsigned status = ev.head->status;
    if (status / 100 != 2) {
        bool forbidden = status == 401 || status == 403 || status == 407;
        (void)snprintf(why, GN_HTTP_WHY_MAX, "%.100s: the proxy refused to open a tunnel: %u %s", l->origin->name,
                       status, gn_http_reason(status));
        return forbidden ? GN_E_PERMISSION : GN_E_UNREACHABLE;
    }
    if (in.len > 0) {
        /* The client must be the first to send in the tunnel, so data that arrives directly after the proxy's
         * response is an error. */
        (void)snprintf(why, GN_HTTP_WHY_MAX, "the proxy sent unexpected data after its response to CONNECT");
        return GN_E_MALFORMED;
    }
    return GN_OK;
}
