/* transport/nat/relay/relay.h - a relay's reservations, circuits and forwarding rules.
 *
 * A node that cannot be dialled keeps a reservation over its own connection to the relay. Another node reaches it by
 * requesting a circuit, which has one token for each end. A packet with one end's token, from that end's address, is
 * forwarded to the other end with the other token. The relay never sends to another address and never amplifies
 * traffic. Packets beyond the limits are dropped.
 *
 * The last 1% of the monthly allowance is a reserve, with which nodes can still open a direct path. Each circuit and
 * each pair of nodes gets only a ration of the reserve.
 */
#ifndef GN_TRANSPORT_NAT_RELAY_RELAY_H
#define GN_TRANSPORT_NAT_RELAY_RELAY_H

#include <stddef.h>
#include <stdint.h>

#include "base/addr.h"
#include "base/alloc.h"
#include "base/contact.h"
#include "base/err.h"
#include "base/time.h"
#include "transport/nat/relay/relay_wire.h"

#define GN_RELAY_RESERVATIONS_MAX 128U
#define GN_RELAY_PER_CLIENT_MAX 8U   /* Maximum reservations from one client address. */
#define GN_RELAY_CIRCUITS_MAX 1024U  /* Maximum circuits in total. */
#define GN_RELAY_PER_TARGET_MAX 128U /* Maximum circuits to one node. */
#define GN_RELAY_PER_GROUP_MAX 64U   /* Maximum number of circuits that nodes in one subnet (/24 or /48) may request. */
#define GN_RELAY_RATION UINT64_C(65536) /* Maximum bytes that one circuit takes from the reserve. */
#define GN_RELAY_CIRCUIT_IDLE GN_SECONDS(120)
#define GN_RELAY_NOTICE_EVERY GN_SECONDS(10) /* The ends of a circuit learn of a limit at most this often. */

struct gn_relay;

struct gn_relay_config {
    const struct gn_alloc *alloc;
    uint8_t rng_seed[32];
    bool has_network_key;      /* Every client has proved the key, so no limit applies per address or subnet. */
    uint32_t reservations_max; /* Maximum number of reservations. 0 selects GN_RELAY_RESERVATIONS_MAX. */
    /* Rate limit of each circuit in bytes per second, for both directions together. 0 means no limit. */
    uint64_t circuit_rate;
    uint64_t circuit_burst; /* Bytes that a circuit may send before circuit_rate applies. */
    uint64_t rate;          /* Rate limit of all circuits together in bytes per second, or 0 for no limit. */
    uint64_t month;         /* The allowance for 30 days in bytes, or 0 for no limit; see gn_relay_set_month_used. */
};

struct gn_relay_counters {
    uint64_t packets, bytes;  /* Traffic that was forwarded. */
    uint64_t dropped_limit;   /* Packets that were dropped because of a rate limit. */
    uint64_t dropped_unknown; /* Packets that were dropped for an unknown token or a wrong source address. */
    /* Number of circuits that were created, and number of circuit requests that were refused because of a limit. */
    uint64_t circuits, refused_busy;
    gn_time_us limited_at[GN_RELAY_REASONS]; /* When each limit last refused or slowed traffic, or 0. */
    uint64_t month_used;                     /* The used part of the monthly allowance. */
};

/* One end of a circuit. */
struct gn_relay_end {
    uint64_t token;
    struct gn_contact peer; /* The client's id and the address of its connection to the relay. */
    void *user;             /* The caller's handle for notifying this end, or NULL after gn_relay_forget. */
};

GN_MUST_CHECK enum gn_err gn_relay_new(struct gn_relay **out, const struct gn_relay_config *config, gn_time_us now);
void gn_relay_free(struct gn_relay *r); /* `r` may be NULL. */

/* Creates or replaces the reservation of `peer`, keeping its circuits. `user` is the caller's handle for the client.
 * Returns GN_E_FULL if there are too many reservations in total or from this address. */
GN_MUST_CHECK enum gn_err gn_relay_reserve(struct gn_relay *r, const struct gn_contact *peer, void *user);
/* Marks the node's reservation as a spare, until the next gn_relay_reserve for that node. */
void gn_relay_mark_spare(struct gn_relay *r, const struct gn_id *id);
/* Removes a spare reservation so that a refused reservation of `peer` fits, and prefers a spare without circuits.
 * Returns the `user` of that spare, or NULL if no removal would help. */
void *gn_relay_displace_spare(struct gn_relay *r, const struct gn_contact *peer);
/* Returns the `user` of the node's reservation, or NULL if the node has none. */
void *gn_relay_user_of(const struct gn_relay *r, const struct gn_id *id);
/* Records that a limit has refused or slowed traffic. */
void gn_relay_note_limit(struct gn_relay *r, enum gn_relay_reason reason, gn_time_us now);
/* Removes the reservation of `user` and all references to `user`. Later calls of gn_relay_ended return the circuits
 * that used the reservation. */
void gn_relay_forget(struct gn_relay *r, const void *user);

/* Creates a circuit, with the initiator in ends[0] and `target` in ends[1]. Returns GN_E_NOT_FOUND if the target has
 * no reservation, GN_E_LIMIT if the monthly allowance and the pair's ration are used up, and GN_E_FULL if there are too
 * many circuits. */
GN_MUST_CHECK enum gn_err gn_relay_connect(struct gn_relay *r, struct gn_relay_end ends[2],
                                           const struct gn_contact *initiator, void *user, const struct gn_id *target,
                                           gn_time_us now);
/* Ends the circuit with this token, and stores its other end in `other` unless that is NULL. Returns false if the
 * token is unknown. */
bool gn_relay_disconnect(struct gn_relay *r, struct gn_relay_end *other, uint64_t token);
/* Removes one circuit that is idle or whose target has lost its reservation. Returns false if there is none. */
bool gn_relay_ended(struct gn_relay *r, struct gn_relay_end ends[2], gn_time_us now);

/* Stores in `*to` the end to which a packet must be forwarded. Returns GN_E_NOT_FOUND for an unknown token, and
 * GN_E_FULL if a rate limit is reached. If `from` is not the sender's known address, returns GN_E_CHANGED with the
 * sender's end in `*to` (see gn_relay_moved). */
GN_MUST_CHECK enum gn_err gn_relay_pass(struct gn_relay *r, struct gn_relay_end *to, uint64_t token,
                                        const struct gn_addr *from, size_t len, gn_time_us now);
/* Updates the address of the circuit end that has this token. */
void gn_relay_moved(struct gn_relay *r, uint64_t token, const struct gn_addr *addr);

/* Charges `len` bytes of relayed or tunnelled traffic to the overall limits. Returns false if a limit is reached. */
bool gn_relay_spend(struct gn_relay *r, size_t len, gn_time_us now);

/* Finds a circuit end whose address has changed and whose opposite end has not been notified yet. `moved` receives
 * the end that changed, and `to` receives the end to notify. Returns false if there is no such change. */
bool gn_relay_news(struct gn_relay *r, struct gn_relay_end *to, struct gn_relay_end *moved, bool *to_initiator);

/* Finds a circuit that a limit has affected since its ends were last notified. Returns false if there is none. */
bool gn_relay_next_limited(struct gn_relay *r, struct gn_relay_end ends[2], enum gn_relay_reason *reason,
                           gn_time_us now);

/* Sets the used part of the monthly allowance. The relay adds its traffic, but has no calendar, so the caller must
 * subtract the traffic that is older than 30 days. */
void gn_relay_set_month_used(struct gn_relay *r, uint64_t bytes);
uint64_t gn_relay_month(const struct gn_relay *r); /* Returns the configured allowance, or 0. */
/* Returns true if at most the reserve remains. */
bool gn_relay_is_month_used_up(const struct gn_relay *r);
size_t gn_relay_reservations(const struct gn_relay *r);
size_t gn_relay_circuits(const struct gn_relay *r);
const struct gn_relay_counters *gn_relay_counters(const struct gn_relay *r);

#endif
