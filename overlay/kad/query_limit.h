/* overlay/kad/query_limit.h - how many queries strangers may ask: per address, per group, in all; and bans.
 *
 * Life: caller's memory, gn_query_limit_init .. gn_query_limit_fini; must not move. Threads: one owner. Purity: pure.
 *
 * An IPv4 address counts by itself, an IPv6 address by its /64, because one subscriber has all of that. The limits are
 * those of overlay/kad/server.h. A query over a limit of its own address is a strike; too many strikes are a ban. A
 * full table forgets the one that has taken least, a full list of bans takes no new one: the limits of group and node
 * remain.
 */
#ifndef GN_OVERLAY_KAD_QUERY_LIMIT_H
#define GN_OVERLAY_KAD_QUERY_LIMIT_H

#include <stdbool.h>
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

/* Made for the first query that is refused. */
struct gn_query_limit_bans {
    struct gn_ratelimit_table strikes; /* a token per refused query: empty = banned */
    struct gn_map until;               /* address number -> gn_time_us of its end */
    gn_time_us sweep_at;               /* not before this are ended bans searched again */
};

struct gn_query_limit {
    struct gn_ratelimit_table ips;
    struct gn_ratelimit_table groups;
    struct gn_ratelimit node;
    struct gn_query_limit_bans *bans; /* NULL: no node was refused yet */
    gn_time_us trim_at;               /* when tables that have grown may begin anew */
    bool allow_private;               /* without limits */
};

/* allow_private: loopback and private addresses have no limits. Borrows alloc. Allocates nothing yet. */
void gn_query_limit_init(struct gn_query_limit *l, const struct gn_alloc *alloc, struct gn_rng *rng, bool allow_private,
                         gn_time_us now);
void gn_query_limit_fini(struct gn_query_limit *l);
/* Counts one query; false: drop it. */
bool gn_query_limit_admit(struct gn_query_limit *l, const struct gn_addr *addr, gn_time_us now);
bool gn_query_limit_is_banned(const struct gn_query_limit *l, const struct gn_addr *addr, gn_time_us now);
bool gn_query_limit_is_exempt(const struct gn_query_limit *l, const struct gn_addr *addr);

#endif
