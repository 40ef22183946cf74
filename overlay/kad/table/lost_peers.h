/* overlay/kad/table/lost_peers.h - remembers lost peers and seeds, through which a node can rejoin after a partition.
 *
 * During a partition, each side soon removes the other from its routing tables. A node therefore remembers some of
 * the peers that stopped replying, and its seeds, which are the bootstrap nodes that it was given. This module keeps
 * the lists and schedules GN_ALARM_BOOTSTRAP. rejoin.h sends the queries.
 */
#ifndef GN_OVERLAY_KAD_TABLE_LOST_PEERS_H
#define GN_OVERLAY_KAD_TABLE_LOST_PEERS_H

#include <stddef.h>
#include <stdint.h>

#include "base/backoff.h"
#include "base/contact.h"
#include "overlay/kad/address_book.h"

#define GN_LOST_PEERS_SEEDS 16U
/* Capacity of the list of lost peers. It must be a multiple of 16, as scan.h requires. */
#define GN_LOST_PEERS_FAILED 32U
#define GN_LOST_PEERS_PING_US GN_MINUTES(1) /* Interval at which one lost peer is pinged, at a cost of 188 bytes. */
#define GN_LOST_PEERS_SEED_US GN_MINUTES(10)
/* Interval at which a bootstrap node is queried to detect a partition, while the list of lost peers is not empty. */
#define GN_LOST_PEERS_SEED_LOST_US GN_MINUTES(5)
/* The interval between queries to a bootstrap node is at least this time multiplied by the network size, because all
 * nodes may share one bootstrap node. */
#define GN_LOST_PEERS_SEED_NODE_US GN_MS(50)
#define GN_LOST_PEERS_BACKOFF_MAX 4U

struct gn_kad;

/* The lost peers in the order of their failure, oldest first. */
struct gn_lost_peers_failed {
    uint16_t marks[GN_LOST_PEERS_FAILED]; /* Fingerprint of each lost peer's id. 0 marks a free entry. */
    uint32_t at_s[GN_LOST_PEERS_FAILED];
    gn_book_handle contacts[GN_LOST_PEERS_FAILED]; /* The list holds a reference to each contact. */
    uint8_t len;
};

struct gn_lost_peers {
    struct gn_backoff backoff;           /* Delay between bootstrap attempts while the node has no live contact. */
    struct gn_lost_peers_failed *failed; /* The peers that have stopped replying, or NULL if there are none. */
    gn_book_handle *seeds;               /* The bootstrap nodes. The array holds a reference to each contact. */
    /* When to next ping a lost peer, query a bootstrap node, and query a lost peer that has returned. */
    uint32_t ping_s, seed_s, check_s;
    uint32_t checked_s; /* Time at which the last check for a network partition completed. */
    uint8_t seeds_len;
    uint8_t turn;          /* Round-robin index of the next bootstrap node or lost peer to contact. */
    uint8_t backoff_steps; /* Number of consecutive partition checks that found no unknown neighbours. */
    uint8_t returned;      /* Number of lost peers that have returned since the last partition check. */
    bool heard;            /* A message from a lost peer has arrived. */
    bool alone;            /* This node has no live contact, so `backoff` schedules its bootstrap attempts. */
};

void gn_lost_peers_init(struct gn_kad *k);
void gn_lost_peers_fini(struct gn_kad *k);
/* Remembers a bootstrap node. If the list is full, the oldest bootstrap node is evicted. */
void gn_lost_peers_add_seed(struct gn_kad *k, const struct gn_contact *c);
/* Remembers a peer that has stopped replying. A full list keeps peers whose failure times are far apart, so that
 * recent churn does not evict the peers of a day-old partition. */
void gn_lost_peers_add(struct gn_kad *k, const struct gn_contact *c);
/* Remembers a peer whose state is unknown, but only if the list has space. The peer is removed after it replies. */
void gn_lost_peers_expect(struct gn_kad *k, const struct gn_contact *c);
/* Removes the lost peer at index `at`. */
void gn_lost_peers_drop(struct gn_kad *k, unsigned at);
/* Removes the seeds and the lost peers at `addr`, and those peers' entries in the routing table unless they are live.
 * Returns false if neither list has the address. */
bool gn_lost_peers_forget(struct gn_kad *k, const struct gn_addr *addr);
/* Records that a message has arrived from a peer. If the peer was lost, a check for a healed partition is scheduled. */
void gn_lost_peers_heard(struct gn_kad *k, const struct gn_contact *c);
/* Records the result of a check for a partition. `found_new` is true if the queried peer returned several unknown
 * neighbours. */
void gn_lost_peers_checked(struct gn_kad *k, bool found_new);
/* Returns true if the peer is a live entry of the routing table. */
bool gn_lost_peers_is_live(const struct gn_kad *k, const struct gn_contact *c);
/* Sets GN_ALARM_BOOTSTRAP to the earliest pending task. Does nothing while the node has no live contact. */
void gn_lost_peers_arm(struct gn_kad *k);
/* These functions schedule the next ping of a lost peer and the next query to a bootstrap node. */
void gn_lost_peers_schedule_ping(struct gn_kad *k);
void gn_lost_peers_schedule_seed(struct gn_kad *k);
/* Writes up to `cap` lost peers to `out`, most recent first, and returns their number. The handles are valid until
 * the list changes. */
size_t gn_lost_peers_list(const struct gn_kad *k, gn_book_handle *out, size_t cap);

#endif
