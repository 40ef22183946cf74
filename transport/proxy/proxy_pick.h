/* transport/proxy/proxy_pick.h - which of several servers gets the next request.
 *
 * Life: plain values. Threads: one owner. Purity: pure; time and randomness are arguments.
 *
 * The least busy one that works; equals take turns. One that could not be reached rests for a while, which doubles; one
 * whose health is bad gets nothing until it is good again. When that leaves none, the least busy one is tried all the
 * same: a server that has just come back must not wait for our clocks.
 */
#ifndef GN_TRANSPORT_PROXY_PROXY_PICK_H
#define GN_TRANSPORT_PROXY_PROXY_PICK_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "transport/http/client/rules/breaker.h"

#define GN_PROXY_PICK_MAX 64U
#define GN_PROXY_PICK_NONE SIZE_MAX

struct gn_proxy_server {
    size_t busy; /* requests that it answers now */
    struct gn_breaker breaker;
    uint32_t failed_checks; /* health checks in a row that went wrong */
};

struct gn_proxy_pick {
    struct gn_proxy_server servers[GN_PROXY_PICK_MAX];
    size_t len;
    size_t turn;
};

void gn_proxy_pick_init(struct gn_proxy_pick *p, size_t len); /* len: 1..GN_PROXY_PICK_MAX */
/* Counts as busy; gn_proxy_pick_done must follow. tried: a bit for each server that is not to be taken. NONE: all. */
size_t gn_proxy_pick_next(struct gn_proxy_pick *p, uint64_t tried, gn_time_us now);

enum gn_proxy_pick_result {
    GN_PROXY_PICK_WORKS,       /* it has answered, whatever that was */
    GN_PROXY_PICK_UNREACHABLE, /* no connection, or no word in time */
    GN_PROXY_PICK_UNKNOWN,     /* the request ended before that was clear */
};
/* Once for each request, as soon as it is known. */
void gn_proxy_pick_report(struct gn_proxy_pick *p, size_t i, enum gn_proxy_pick_result result, struct gn_rng *rng,
                          gn_time_us now);
void gn_proxy_pick_done(struct gn_proxy_pick *p, size_t i);
/* A health check: the second bad one in a row counts, a good one ends every rest. */
void gn_proxy_pick_health(struct gn_proxy_pick *p, size_t i, bool good);
bool gn_proxy_pick_works(const struct gn_proxy_pick *p, size_t i, gn_time_us now);

#endif
