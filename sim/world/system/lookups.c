/* sim/world/system/lookups.c - replaces the resolver's threads with the virtual DNS. */
#include <stdlib.h>

#include "sim/world/system/loop.h"
#include "sim/world/system/mainline.h"
#include "transport/http/client/uv_http_lookup.h"
#include "transport/udp/os_sockaddr.h"

#define RESOLVER_TIMEOUT GN_SECONDS(5)

struct virtual_lookup {
    gn_http_lookup_fn *done;
    void *data;
    struct {
        struct addrinfo info;
        struct sockaddr_storage addr;
    } results[];
};

static void complete_lookup(struct completion *c)
{
    struct virtual_lookup *l = (void *)c->request;
    l->done(l->data, c->status ? NULL : &l->results[0].info, c->status == UV_ECANCELED ? EAI_AGAIN : c->status);
    free(l);
}

WRAP(enum gn_err, gn_http_lookup_start,
     (struct gn_http_lookup * *out, struct gn_http_resolver **resolver, uv_loop_t *loop, const char *host,
      gn_http_lookup_fn *done, void *data))
{
    const struct machine *m = machine_caller();
    struct gn_addr addrs[MACHINES_MAX];
    const int len = network_resolve(m, addrs, host);
    struct virtual_lookup *l = world_alloc(sizeof *l + (len > 0 ? (size_t)len : 0U) * sizeof l->results[0]);
    (void)resolver;
    (void)loop;
    mainline_inspect_name(m, host);
    for (int i = 0; i < len; i++) {
        struct addrinfo *info = &l->results[i].info;
        info->ai_addrlen = gn_os_sockaddr_set(&l->results[i].addr, &addrs[i]);
        info->ai_addr = (struct sockaddr *)&l->results[i].addr;
        info->ai_family = l->results[i].addr.ss_family;
        info->ai_next = i + 1 < len ? &l->results[i + 1].info : NULL;
    }
    l->done = done;
    l->data = data;
    *out = (struct gn_http_lookup *)l;
    const gn_time_us delay = len < 0 ? RESOLVER_TIMEOUT : 2 * GN_MS(network_uplink(network_site_of(m))->delay_ms);
    loop_add_completion(l, delay, complete_lookup)->status = len < 0 ? EAI_AGAIN : len == 0 ? EAI_NONAME : 0;
    return GN_OK;
}

WRAP(void, gn_http_lookup_abandon, (struct gn_http_lookup * l))
{
    (void)uv_cancel((uv_req_t *)l);
}
