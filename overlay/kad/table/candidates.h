/* overlay/kad/table/candidates.h - a bounded queue of nodes that might enter the routing table, pinged at a limited
 * rate.
 *
 * Candidates are senders of queries, and contacts that a lookup learned but did not query. A candidate enters the
 * routing table only if it replies to a ping. Nodes that the table would reject are not queued. The candidates
 * closest to the local id are pinged first, because they determine whether this node can be found. A full queue
 * evicts its farthest candidate.
 *
 * If the table has a candidate at a different address, the old address is pinged first. An attacker that forwards a
 * PING and its reply would otherwise look like the node at a new address. The new address is tried only after two
 * timeouts at the old address.
 */
#ifndef GN_OVERLAY_KAD_TABLE_CANDIDATES_H
#define GN_OVERLAY_KAD_TABLE_CANDIDATES_H

#include <stdint.h>

#include "base/ratelimit.h"
#include "base/time.h"
#include "overlay/io.h"
#include "overlay/kad/address_book.h"

#define GN_CANDIDATES_MAX 64U
#define GN_CANDIDATES_PER_S 4U /* The ping rate is limited because each ping costs a key agreement. */
#define GN_CANDIDATES_BURST 16U
#define GN_CANDIDATES_WIDE_S 5U /* Seconds between pings of candidates whose bucket already has k nodes. */
#define GN_CANDIDATES_WIDE_BURST 32U
/* Under high churn or on a private network, a bucket with this many nodes takes no more candidates. */
#define GN_CANDIDATES_ENOUGH 8U
#define GN_CANDIDATES_RECENT 64U

struct gn_call;
struct gn_kad;

/* Recently pinged candidates, which are not pinged again for a while. */
struct gn_candidates_recent {
    gn_time_us until;                     /* Time at which all entries have expired. */
    uint16_t marks[GN_CANDIDATES_RECENT]; /* Fingerprint of the id and address of each recently pinged candidate. */
    uint16_t at_s[GN_CANDIDATES_RECENT];
    uint8_t next;
};

struct gn_candidates {
    struct gn_ratelimit pace;
    /* Limits the pings of candidates whose bucket already has k nodes. It gains one token per second. */
    struct gn_ratelimit wide_pace;
    /* The queued candidates in order of arrival, at most GN_CANDIDATES_MAX. The queue holds a reference to each.
     * NULL while it is empty. */
    gn_book_handle *queue;
    /* The recently pinged candidates. Allocated on demand, and freed after some minutes without a ping. */
    struct gn_candidates_recent *recent;
    uint64_t salt; /* Secret salt of the fingerprints, so that a peer cannot choose a colliding id. */
    uint8_t len;
};

void gn_candidates_init(struct gn_kad *k);
void gn_candidates_fini(struct gn_kad *k);
/* Queues a copy of a contact if the routing table could use it. `heard` is true if the node itself has just sent a
 * message, and false if another node returned the contact. */
void gn_candidates_offer(struct gn_kad *k, const struct gn_contact *c, bool heard);
/* Returns true if the contact is eligible for the queue of candidates. */
bool gn_candidates_want(struct gn_kad *k, const struct gn_contact *c, bool heard);
/* Pings a node immediately, bypassing the queue, if the rate limit allows it. */
void gn_candidates_ping_now(struct gn_kad *k, const struct gn_contact *c);
/* Handles GN_ALARM_CANDIDATES by pinging the next candidates. */
void gn_candidates_alarm(struct gn_kad *k);
/* Returns false if the routing table has this node at another address that may still be valid. */
bool gn_candidates_address_is_plausible(const struct gn_kad *k, const struct gn_contact *c);
/* Handles the timeout of a ping to a node's old address (GN_CALL_MOVED). The caller holds references to `call->to`
 * and `call->instead`. */
void gn_candidates_silent(struct gn_kad *k, const struct gn_call *call);
/* Sends a PING to maintain the routing table. Returns false if it cannot be sent now. */
bool gn_candidates_ping(struct gn_kad *k, gn_book_handle to, enum gn_query_why why);
/* Pings up to `count` of the k closest nodes that have not replied for `idle_s` seconds, starting at a random one. */
void gn_candidates_ping_neighbours(struct gn_kad *k, unsigned count, uint32_t idle_s);

#endif
