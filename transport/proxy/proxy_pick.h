/* transport/proxy/proxy_pick.h - the load balancer, which chooses the upstream server for each request.
 *
 * The least busy healthy server is chosen, with round robin among equals. An unreachable server is skipped for a
 * period that doubles with each failure. A server that fails its health checks is skipped until it passes one. If no
 * server is healthy, the least busy one is tried anyway, because it may have just recovered.
 */
#ifndef GN_TRANSPORT_PROXY_PROXY_PICK_H
#define GN_TRANSPORT_PROXY_PROXY_PICK_H

#include <stddef.h>
#include <stdint.h>

#include "transport/http/client/rules/breaker.h"

#define GN_PROXY_PICK_MAX 64U
#define GN_PROXY_PICK_NONE SIZE_MAX

struct gn_proxy_server {
    size_t busy; /* Number of requests that the server is handling. */
    struct gn_breaker breaker;
    bool has_trial;         /* One request is trying the server after a failure, so the others prefer another server. */
    uint32_t failed_checks; /* Number of consecutive failed health checks. */
};

struct gn_proxy_pick {
    struct gn_proxy_server servers[GN_PROXY_PICK_MAX];
    size_t len;
    size_t turn;
};

/* Initializes the balancer for `len` servers, from 1 to GN_PROXY_PICK_MAX. */
void gn_proxy_pick_init(struct gn_proxy_pick *p, size_t len);
/* Chooses a server and counts it as busy until gn_proxy_pick_done. `tried` is a bitmask of servers to exclude.
 * Returns GN_PROXY_PICK_NONE if all are excluded. */
size_t gn_proxy_pick_next(struct gn_proxy_pick *p, uint64_t tried, gn_time_us now);

enum gn_proxy_pick_result {
    GN_PROXY_PICK_WORKS,       /* The server responded, with any status. */
    GN_PROXY_PICK_UNREACHABLE, /* The connection failed or the request timed out. */
    GN_PROXY_PICK_UNKNOWN,     /* The request ended without showing whether the server works. */
};
/* Reports the outcome of a request to server `i`. Call it once per request, as soon as the outcome is known. */
void gn_proxy_pick_report(struct gn_proxy_pick *p, size_t i, enum gn_proxy_pick_result result, struct gn_rng *rng,
                          gn_time_us now);
void gn_proxy_pick_done(struct gn_proxy_pick *p, size_t i);
/* Reports a health check. Two consecutive failures mark the server as unhealthy, and one success makes it available
 * immediately. */
void gn_proxy_pick_health(struct gn_proxy_pick *p, size_t i, bool good);
bool gn_proxy_pick_works(const struct gn_proxy_pick *p, size_t i, gn_time_us now);

#endif
