/* node/api/gateway.c - reports the state of the web gateway. */
#include "rpc/api/gateway.h"
#include "base/os_clock.h"
#include "node/api/api.h"
#include "node/gateway/gateway.h"

static void report_gateway(void *node, struct gn_api_call *call)
{
    const struct gn_node *n = node;
    const struct gn_gateway *g = n->gateway;
    struct gn_api_gateway_link links[GN_GATEWAY_LINKS_MAX];
    if (!g) {
        gn_api_done(call, &(struct gn_api_gateway){.url = NULL});
        return;
    }
    const struct gn_uv_http_server_counters *traffic = gn_uv_http_server_counters(g->server);
    struct gn_api_gateway out = {.url = g->origin,
                                 .allow = g->service->spec.allow,
                                 .allow_len = g->service->spec.allow_len,
                                 .links = links,
                                 .requests = g->links.requests,
                                 .denied = g->links.denied,
                                 .bytes_in = traffic->bytes_in,
                                 .bytes_out = traffic->bytes_out};
    GN_LIST_FOR (at, &g->links.registered) {
        const struct gn_gateway_link *l = GN_CONTAINER_OF(at, struct gn_gateway_link, node);
        links[out.links_len++] =
            (struct gn_api_gateway_link){.sender = l->stream->peer,
                                         .owner = l->registration.owner,
                                         .owner_name = gn_names_of(n->names, &l->registration.owner),
                                         .age_us = gn_os_clock_now() - l->since,
                                         .requests = l->requests,
                                         .active = l->active};
    }
    gn_api_done(call, &out);
}

const struct gn_api_ops gn_api_gateway_ops = {.gateway = report_gateway};
