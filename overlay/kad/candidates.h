/* overlay/kad/candidates.h - nodes that might enter the table: a bounded queue, pinged at a limited pace.
 *
 * Life: embedded in struct gn_kad. Threads: one owner. Purity: pure.
 *
 * Candidates come from a query's `self`, from replies that named nodes which a lookup had no need to ask, and from the
 * saved table. Each is pinged once; only its answer lets it in (gn_table_answered). The queue has the same rules as the
 * table: what the table would not take is not queued. Those nearest to us come first, for on them depends whether we
 * can be found, and they are few; when the queue is full the farthest makes place.
 *
 * A node that the table has elsewhere is first asked there: a relay that passes a PING on to a node, and its answer
 * back, looks like that node at another address. Only when the old one was silent twice is the new one asked.
 */
#ifndef GN_OVERLAY_KAD_CANDIDATES_H
#define GN_OVERLAY_KAD_CANDIDATES_H

#include <stdbool.h>
#include <stdint.h>

#include "base/ratelimit.h"
#include "base/time.h"
#include "overlay/io.h"
#include "overlay/kad/address_book.h"

#define GN_CANDIDATES_MAX 64U
#define GN_CANDIDATES_PER_S 4U /* pings, each a key agreement; burst 16 */
#define GN_CANDIDATES_BURST 16U
#define GN_CANDIDATES_WIDE_S 5U /* for a bucket that has k nodes already: one in so many seconds; burst 32 */
#define GN_CANDIDATES_WIDE_BURST 32U
#define GN_CANDIDATES_ENOUGH 8U /* nodes of a bucket, where nodes come and go, or on a private network */
#define GN_CANDIDATES_RECENT 64U

struct gn_call;
struct gn_kad;

/* Pinged lately: not again at once, and for longer not by hearsay. */
struct gn_candidates_recent {
    gn_time_us until;                     /* then all of it is over */
    uint16_t marks[GN_CANDIDATES_RECENT]; /* of id and address */
    uint16_t at_s[GN_CANDIDATES_RECENT];
    uint8_t next;
};

struct gn_candidates {
    struct gn_ratelimit pace;
    struct gn_ratelimit wide_pace; /* a token a second */
    gn_book_handle *queue; /* held; in the order of their coming; room for GN_CANDIDATES_MAX, NULL while none waits */
    struct gn_candidates_recent *recent; /* owned; NULL: none was pinged for minutes, as with most nodes */
    uint64_t salt;                       /* of the marks: so no node can choose an id that looks like another */
    uint8_t len;
};

void gn_candidates_init(struct gn_kad *k);
void gn_candidates_fini(struct gn_kad *k);
/* Queues it if the table has a use for it. heard: it has said so itself, just now; else another node has named it.
 * Copies.
 */
void gn_candidates_offer(struct gn_kad *k, const struct gn_contact *c, bool heard);
/* Would it be queued? */
bool gn_candidates_want(struct gn_kad *k, const struct gn_contact *c, bool heard);
/* Pings a node at once that wants what only acquaintances get, if that is not too often. Copies. */
void gn_candidates_ping_now(struct gn_kad *k, const struct gn_contact *c);
/* GN_ALARM_CANDIDATES is due: the next pings. */
void gn_candidates_alarm(struct gn_kad *k);
/* May this address be the node's, as far as the table knows? Not while it has the node elsewhere, and it is not silent
 * there. */
bool gn_candidates_address_is_plausible(const struct gn_kad *k, const struct gn_contact *c);
/* A GN_CALL_MOVED was not answered: `call` is a copy, `to` and `instead` are held. */
void gn_candidates_silent(struct gn_kad *k, const struct gn_call *call);
/* A PING for the table's sake. False: it cannot be sent now. */
bool gn_candidates_ping(struct gn_kad *k, gn_book_handle to, enum gn_query_why why);

#endif
