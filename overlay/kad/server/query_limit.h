/* overlay/kad/server/query_limit.h - limits incoming queries per address, per address group and in total, and bans
 * abusers.
 *
 * An IPv6 address is counted by its /64, because one subscriber controls all of it. The rates are defined in
 * server.h. Each query over the per-address limit is a strike, and too many strikes lead to a ban.
 *
 * A full table evicts its least active sender, and a full ban list accepts no new bans. The group and total limits
 * still apply in both cases. The structure must not be moved after initialisation.
 */
#ifndef GN_OVERLAY_KAD_SERVER_QUERY_LIMIT_H
#define GN_OVERLAY_KAD_SERVER_QUERY_LIMIT_H

#include <stdint.h>

#include "base/addr.h"
#include "base/alloc.h"
#include "base/map.h"
#include "base/ratelimit.h"
#include "base/rng.h"
#include "base/time.h"

#define GN_QUERY_LIMIT_IPS_MAX 4096U
#define GN_QUERY_LIMIT_GROUPS_MAX 2048U
#define GN_QUERY_LIMIT_STRIKERS_MAX 1024U
#define GN_QUERY_LIMIT_BANS_MAX 1024U

/* The state for banning senders. It is allocated when a sender first exceeds its rate limit. */
struct gn_query_limit_bans {
    /* A token bucket per sender. Each query over the rate limit takes a token, and the sender is banned when its
     * bucket is empty. */
    struct gn_ratelimit_table strikes;
    struct gn_map until; /* Maps an address key to the time at which its ban ends. */
    gn_time_us sweep_at; /* Earliest time of the next scan for expired bans. */
};

struct gn_query_limit {
    struct gn_ratelimit_table ips;
    struct gn_ratelimit_table groups;
    struct gn_ratelimit node;
    /* The state for banning senders. NULL until a sender first exceeds its rate limit. */
    struct gn_query_limit_bans *bans;
    gn_time_us trim_at; /* Time at which the rate limit tables are next shrunk to release memory. */
    bool allow_private; /* Private and loopback addresses are exempt from all limits. */
};

/* Initialises the limits without allocating memory. `allow_private` exempts loopback and private addresses. `alloc`
 * must outlive `l`. */
void gn_query_limit_init(struct gn_query_limit *l, const struct gn_alloc *alloc, struct gn_rng *rng, bool allow_private,
                         gn_time_us now);
void gn_query_limit_fini(struct gn_query_limit *l);
/* Counts one query. Returns false if the query must be dropped. If the node relies on the sender's subnet
 * (gn_table_relies_on), each IPv6 address counts separately, and the subnet may use all of the total rate that other
 * subnets leave unused. */
bool gn_query_limit_admit(struct gn_query_limit *l, const struct gn_addr *addr, bool is_relied_on, gn_time_us now);
bool gn_query_limit_is_banned(const struct gn_query_limit *l, const struct gn_addr *addr, gn_time_us now);
bool gn_query_limit_is_exempt(const struct gn_query_limit *l, const struct gn_addr *addr);

#endif
