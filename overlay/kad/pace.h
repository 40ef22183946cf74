/* overlay/kad/pace.h - delays operations so that this node stays within the rate limits of its peers.
 *
 * A node accepts GN_SERVER_RATE_IP queries per second from one address, and bans a sender that keeps exceeding the
 * limit. In a small network every write goes to every node, so a burst of writes would trigger that ban. This module
 * mirrors the peers' token buckets. An operation starts only when its peers have capacity, and is not delayed after
 * it has started.
 *
 * Per-peer buckets are allocated only when the total query rate could exceed the limit of a single peer.
 */
#ifndef GN_OVERLAY_KAD_PACE_H
#define GN_OVERLAY_KAD_PACE_H

#include "base/addr.h"
#include "base/ratelimit.h"

struct gn_kad;

#define GN_PACE_PEERS_MAX 1024U

struct gn_pace {
    /* One token bucket for the queries to all peers. It holds half of the burst that a peer allows. */
    struct gn_ratelimit all;
    /* A token bucket for each peer, which holds the other half of the allowed burst. NULL until `all` is exhausted. */
    struct gn_ratelimit_table *each;
    gn_time_us review_at; /* When to next check whether the per-peer token buckets are still needed. */
};

void gn_pace_init(struct gn_kad *k);
void gn_pace_fini(struct gn_kad *k);
/* Counts a query that is sent to `to`. */
void gn_pace_note(struct gn_kad *k, const struct gn_addr *to);
/* Returns true if an operation that will query `to` may start. `waited` is the operation's waiting time so far,
 * which gives older operations priority. */
bool gn_pace_allows(const struct gn_kad *k, const struct gn_addr *to, gn_time_us waited);

#endif
