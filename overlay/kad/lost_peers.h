/* overlay/kad/lost_peers.h - ways back to a part of the network that we may have lost: peers that fell silent, and
 * seeds.
 *
 * Life: embedded in struct gn_kad; gn_lost_peers_fini frees it. Threads: one owner. Purity: pure.
 *
 * When a network falls apart, each side soon forgets the other: silent contacts leave all tables. So a node remembers
 * some of the peers that it has lost, and its seeds: the contacts that it was told to join through. kad/rejoin.h asks
 * them; here are their lists, and when the next one is due (GN_ALARM_BOOTSTRAP).
 */
#ifndef GN_OVERLAY_KAD_LOST_PEERS_H
#define GN_OVERLAY_KAD_LOST_PEERS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/backoff.h"
#include "base/contact.h"
#include "overlay/kad/address_book.h"

#define GN_LOST_PEERS_SEEDS 16U
#define GN_LOST_PEERS_FAILED 32U            /* a multiple of 16, for kad/scan.h */
#define GN_LOST_PEERS_PING_US GN_MINUTES(1) /* one silent peer: 188 bytes */
#define GN_LOST_PEERS_SEED_US GN_MINUTES(10)
#define GN_LOST_PEERS_SEED_LOST_US GN_MINUTES(5) /* while peers are missing */
#define GN_LOST_PEERS_SEED_NODE_US GN_MS(50)     /* more for each node that there is: all may have the same seed */
#define GN_LOST_PEERS_BACKOFF_MAX 4U

struct gn_kad;

/* In the order of their failing, the oldest first. */
struct gn_lost_peers_failed {
    uint16_t marks[GN_LOST_PEERS_FAILED]; /* of the id; 0: none */
    uint32_t at_s[GN_LOST_PEERS_FAILED];
    gn_book_handle contacts[GN_LOST_PEERS_FAILED]; /* held */
    uint8_t len;
};

struct gn_lost_peers {
    struct gn_backoff backoff;           /* while we know no node */
    struct gn_lost_peers_failed *failed; /* owned; NULL: none is missing */
    gn_book_handle *seeds;               /* owned, and held */
    uint32_t ping_s, seed_s, check_s;    /* when the next one is due */
    uint32_t checked_s;                  /* the last look */
    uint8_t seeds_len;
    uint8_t turn;          /* the one that is asked next */
    uint8_t backoff_steps; /* looks in a row that showed nothing new */
    uint8_t returned;      /* peers that are back, but were not looked at */
    bool heard;            /* a missing peer has spoken */
    bool alone;            /* no node answers: the backoff rules */
};

void gn_lost_peers_init(struct gn_kad *k);
void gn_lost_peers_fini(struct gn_kad *k);
/* A way in, to be used again. The oldest of 16 makes place. Copies. */
void gn_lost_peers_add_seed(struct gn_kad *k, const struct gn_contact *c);
/* A peer that used to answer does not any more. Copies. When there are too many, those stay that fell silent at times
 * far apart: one that left an hour ago does not push out one that a partition took away a day ago. */
void gn_lost_peers_add(struct gn_kad *k, const struct gn_contact *c);
/* The same for one that may be there still, if there is room: a peer that answers is taken off the list. */
void gn_lost_peers_expect(struct gn_kad *k, const struct gn_contact *c);
/* Number `at` of the failed ones is here again, or is forgotten. */
void gn_lost_peers_drop(struct gn_kad *k, unsigned at);
/* Something came from this peer. */
void gn_lost_peers_heard(struct gn_kad *k, const struct gn_contact *c);
/* A peer that we looked at has named new nodes near us, or none. */
void gn_lost_peers_checked(struct gn_kad *k, bool found_new);
/* It is in the table and answers: it belongs to our network. */
bool gn_lost_peers_is_live(const struct gn_kad *k, const struct gn_contact *c);
/* Sets the alarm for whatever is due first. Not while we are alone. */
void gn_lost_peers_arm(struct gn_kad *k);
/* When the next failed peer, and the next seed is due. */
void gn_lost_peers_schedule_ping(struct gn_kad *k);
void gn_lost_peers_schedule_seed(struct gn_kad *k);
/* Fills out with at most cap failed peers, the last ones first; returns how many. The handles are borrowed until the
 * next change. */
size_t gn_lost_peers_list(const struct gn_kad *k, gn_book_handle *out, size_t cap);

#endif
