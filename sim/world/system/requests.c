/* sim/world/system/requests.c - replaces libuv's thread pool and resolver. */
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "sim/world/system/loop.h"
#include "sim/world/system/mainline.h"
#include "transport/udp/os_sockaddr.h"

#define RESOLVER_TIMEOUT GN_SECONDS(5)

/* A job runs as a whole on the loop's thread. Jobs have random delays, so they finish in any order. */
static void complete_work(struct completion *c)
{
    uv_work_t *work = (uv_work_t *)c->request;
    if (c->status == 0)
        work->work_cb(work);
    if (work->after_work_cb)
        work->after_work_cb(work, c->status);
}

int uv_queue_work(uv_loop_t *loop, uv_work_t *req, uv_work_cb work_cb, uv_after_work_cb after_work_cb)
{
    req->loop = loop;
    req->work_cb = work_cb;
    req->after_work_cb = after_work_cb;
    loop_add_completion(req, machine_work_delay(machine_caller()), complete_work);
    return 0;
}

struct resolved {
    struct addrinfo info;
    struct sockaddr_storage addr;
};

static void complete_lookup(struct completion *c)
{
    uv_getaddrinfo_t *lookup = (uv_getaddrinfo_t *)c->request;
    struct addrinfo *results = lookup->addrinfo;
    if (c->status) {
        free(results);
        results = NULL;
    }
    lookup->cb(lookup, c->status, results);
}

int uv_getaddrinfo(uv_loop_t *loop, uv_getaddrinfo_t *req, uv_getaddrinfo_cb getaddrinfo_cb, const char *node,
                   const char *service, const struct addrinfo *hints)
{
    const struct machine *m = machine_caller();
    struct gn_addr addrs[MACHINES_MAX];
    const int len = network_resolve(m, addrs, node);
    struct resolved *results = world_alloc((len > 0 ? (size_t)len : 1U) * sizeof *results);
    GN_CHECK(getaddrinfo_cb && !service);
    mainline_inspect_name(m, node);
    for (int i = 0; i < len; i++) {
        struct addrinfo *info = &results[i].info;
        info->ai_addrlen = gn_os_sockaddr_set(&results[i].addr, &addrs[i]);
        info->ai_addr = (struct sockaddr *)&results[i].addr;
        info->ai_family = results[i].addr.ss_family;
        info->ai_socktype = hints ? hints->ai_socktype : 0;
        info->ai_next = i + 1 < len ? &results[i + 1].info : NULL;
    }
    req->loop = loop;
    req->cb = getaddrinfo_cb;
    req->addrinfo = &results->info;
    const gn_time_us delay = len < 0 ? RESOLVER_TIMEOUT : 2 * GN_MS(network_uplink(network_site_of(m))->delay_ms);
    loop_add_completion(req, delay, complete_lookup)->status = len < 0 ? UV_EAI_AGAIN : len == 0 ? UV_EAI_NONAME : 0;
    return 0;
}

void uv_freeaddrinfo(struct addrinfo *ai)
{
    free(ai);
}
