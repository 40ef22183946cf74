/* transport/nat/relay/relay.h - a relay's book: which nodes may be reached through it, and which packet goes where.
 *
 * Life: gn_relay_new .. gn_relay_free. Threads: one owner. Purity: pure; time is an argument.
 *
 * A node that others cannot dial keeps a reservation over a connection of its own. A node that wants to reach it asks
 * for a circuit: two tokens, one for each end. A packet with the token of one end, from the address where that end's
 * connection is, leaves with the token of the other end to that one's address: to no other address, and never more
 * bytes than came. The book has limits for nodes, groups of addresses and bytes; a node that goes beyond them loses
 * packets, as on any network.
 */
#ifndef GN_TRANSPORT_NAT_RELAY_RELAY_H
#define GN_TRANSPORT_NAT_RELAY_RELAY_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/addr.h"
#include "base/alloc.h"
#include "base/contact.h"
#include "base/err.h"
#include "base/ratelimit.h"
#include "base/time.h"

#define GN_RELAY_RESERVATIONS_MAX 128U
#define GN_RELAY_PER_CLIENT_MAX 8U   /* reservations of one address */
#define GN_RELAY_CIRCUITS_MAX 1024U  /* in all */
#define GN_RELAY_PER_TARGET_MAX 128U /* circuits to one node */
#define GN_RELAY_PER_GROUP_MAX 64U   /* circuits that one group of addresses asked for */
#define GN_RELAY_CIRCUIT_IDLE GN_SECONDS(120)

struct gn_relay;

struct gn_relay_config {
    const struct gn_alloc *alloc;
    uint8_t rng_seed[32];
    uint32_t reservations_max; /* 0 = GN_RELAY_RESERVATIONS_MAX */
    uint64_t circuit_rate;     /* bytes per second of a circuit, both ways together; 0 = no limit */
    uint64_t circuit_burst;    /* bytes before that limit is felt */
    uint64_t rate;             /* bytes per second of all circuits; 0 = no limit */
    uint64_t month;            /* bytes in any 30 days; 0 = no limit */
};

struct gn_relay_counters {
    uint64_t packets, bytes;         /* handed on */
    uint64_t dropped_limit;          /* beyond a limit of bytes */
    uint64_t dropped_unknown;        /* no such token, or from elsewhere */
    uint64_t circuits, refused_busy; /* made; refused for a limit */
};

/* One end of a circuit, as the other ends hear of it. */
struct gn_relay_end {
    uint64_t token;
    struct gn_contact peer; /* id; address where the relay sees its connection */
    void *user;             /* the caller's: over which this end is told; NULL: forgotten */
};

GN_MUST_CHECK enum gn_err gn_relay_new(struct gn_relay **out, const struct gn_relay_config *config, gn_time_us now);
void gn_relay_free(struct gn_relay *r); /* NULL is fine */

/* Keeps `peer` reachable, over `user`; a later one of the same node takes the place of the first, whose circuits go on.
 * FULL: too many, in all or from one address. */
GN_MUST_CHECK enum gn_err gn_relay_reserve(struct gn_relay *r, const struct gn_contact *peer, void *user);
/* `user` is gone: so is the reservation over it, whose circuits gn_relay_ended gives; no end names it any more. */
void gn_relay_forget(struct gn_relay *r, const void *user);

/* A circuit between the asker and the node `target`; ends[0] is the asker's, ends[1] the target's. NOT_FOUND: no
 * reservation. FULL: a limit. */
GN_MUST_CHECK enum gn_err gn_relay_connect(struct gn_relay *r, struct gn_relay_end ends[2],
                                           const struct gn_contact *asker, void *user, const struct gn_id *target,
                                           gn_time_us now);
/* Ends the circuit of this token. Fills `other` (may be NULL) with its other end. False: there is none. */
bool gn_relay_disconnect(struct gn_relay *r, struct gn_relay_end *other, uint64_t token);
/* Takes out one circuit that has idled for too long, or whose target has no reservation any more. False: none. */
bool gn_relay_ended(struct gn_relay *r, struct gn_relay_end ends[2], gn_time_us now);

/* Where a packet of `len` bytes with this token, from this address, goes on to. OK: *to. NOT_FOUND: no such token.
 * CHANGED: it came from elsewhere than the end's connection: *to is that end; see gn_relay_moved. FULL: a limit. */
GN_MUST_CHECK enum gn_err gn_relay_pass(struct gn_relay *r, struct gn_relay_end *to, uint64_t token,
                                        const struct gn_addr *from, size_t len, gn_time_us now);
/* The connection of this end is now there. */
void gn_relay_moved(struct gn_relay *r, uint64_t token, const struct gn_addr *addr);

/* Bytes that are carried for others another way count, too. False: a limit of all circuits together is reached. */
bool gn_relay_spend(struct gn_relay *r, size_t len, gn_time_us now);

/* The relay sees one end of a circuit at another address than the other end was told: fills `to` with the end that must
 * be told, `moved` with the one that has moved. False: there is none. */
bool gn_relay_news(struct gn_relay *r, struct gn_relay_end *to, struct gn_relay_end *moved, bool *to_asker);

/* The token bucket that enforces `month`, for saving and restoring its level. Its burst is 0 without a limit. */
struct gn_ratelimit *gn_relay_month_bucket(struct gn_relay *r);
size_t gn_relay_reservations(const struct gn_relay *r);
size_t gn_relay_circuits(const struct gn_relay *r);
const struct gn_relay_counters *gn_relay_counters(const struct gn_relay *r);

#endif
