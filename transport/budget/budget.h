/* transport/budget/budget.h - limits on a node's bandwidth, total traffic and connections.
 *
 * Each direction has one token bucket for the node and one per peer. A bucket may go into debt: urgent traffic such
 * as acknowledgements is always sent, and stream data then waits longer, so the average rate holds. A waiting caller
 * tries again at the time that gn_budget_ready returns, which is at most GN_BUDGET_ASK_AGAIN away because the limits
 * may change. The debt for received bytes is limited to ten seconds, or to the windows that streams were last granted.
 */
#ifndef GN_BUDGET_BUDGET_H
#define GN_BUDGET_BUDGET_H

#include <stdint.h>

#include "base/alloc.h"
#include "base/err.h"
#include "base/id.h"
#include "base/time.h"

#define GN_BUDGET_ASK_AGAIN GN_SECONDS(1)
#define GN_BUDGET_BURST GN_MS(250) /* Unused bandwidth accumulates for at most this long. */

enum gn_budget_way { GN_BUDGET_UP, GN_BUDGET_DOWN };
#define GN_BUDGET_WAYS 2U

struct gn_budget_limits {
    uint64_t all[GN_BUDGET_WAYS];  /* Overall limit in bytes per second, or 0 for no limit. */
    uint64_t peer[GN_BUDGET_WAYS]; /* Limit per peer in bytes per second, or 0 for no limit. */
    uint64_t peers_per_second;     /* Maximum number of new inbound connections per second, or 0 for no limit. */
    /* Maximum number of concurrent connections. If it is 0, only the QUIC endpoint's own limit applies. */
    uint64_t connections;
};

struct gn_budget_counters {
    uint64_t bytes[GN_BUDGET_WAYS];
    /* For each direction, the total time in microseconds for which a limit delayed traffic. */
    uint64_t held_us[GN_BUDGET_WAYS];
    uint64_t peers_refused, connections_refused;
};

struct gn_budget;

GN_MUST_CHECK enum gn_err gn_budget_new(struct gn_budget **out, const struct gn_alloc *alloc);
void gn_budget_free(struct gn_budget *b); /* `b` may be NULL. */
void gn_budget_set(struct gn_budget *b, const struct gn_budget_limits *limits, gn_time_us now);
const struct gn_budget_limits *gn_budget_limits(const struct gn_budget *b);
/* Sets how many more bytes may be sent and received in total. When they are used up, stream data is paused.
 * UINT64_MAX means no limit. */
void gn_budget_allow(struct gn_budget *b, uint64_t bytes);

/* Returns the earliest time, `now` or later, at which stream data may be sent to or received from the peer. For
 * GN_BUDGET_DOWN, the result `now` counts as the grant of one receive window. */
gn_time_us gn_budget_ready(struct gn_budget *b, enum gn_budget_way way, const struct gn_id *peer, gn_time_us now);
/* Charges `bytes` to the budget. If `peer` is NULL, only the overall limit is charged. */
void gn_budget_spend(struct gn_budget *b, enum gn_budget_way way, const struct gn_id *peer, uint64_t bytes,
                     gn_time_us now);
/* Returns how many bytes the rate limit allows within GN_BUDGET_BURST, or UINT64_MAX if there is no limit. */
uint64_t gn_budget_window(const struct gn_budget *b, enum gn_budget_way way);
/* Returns true if a limit has delayed traffic in the last five seconds. */
bool gn_budget_binds(const struct gn_budget *b, enum gn_budget_way way, gn_time_us now);
/* Returns true if another connection is allowed in addition to the existing `connections`. */
bool gn_budget_has_place(struct gn_budget *b, uint32_t connections);
/* Returns true if both the connection limit and the rate limit allow a new inbound connection. An allowed connection
 * counts against the rate limit. */
bool gn_budget_admit(struct gn_budget *b, uint32_t connections, gn_time_us now);
void gn_budget_counters(const struct gn_budget *b, struct gn_budget_counters *out);

#endif
