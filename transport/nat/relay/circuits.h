/* transport/nat/relay/circuits.h - the circuits through relays that end here: each looks like an address to QUIC.
 *
 * Life: gn_circuits_init .. gn_circuits_fini. Threads: one owner. Purity: pure.
 *
 * A circuit has a name in the form of an address (gn_addr_relayed). What QUIC sends there is put behind a header and
 * goes to the relay; what comes from the relay with the circuit's token is given to QUIC as coming from that name.
 */
#ifndef GN_TRANSPORT_NAT_RELAY_CIRCUITS_H
#define GN_TRANSPORT_NAT_RELAY_CIRCUITS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/addr.h"
#include "base/contact.h"
#include "base/err.h"
#include "base/map.h"
#include "transport/udp/packet.h"

#define GN_CIRCUITS_MAX 1024U
/* Bytes that must be free behind a train, for the headers of its packets (at most 64). */
#define GN_CIRCUITS_TRAIN_ROOM 576U

struct gn_circuit {
    struct gn_contact relay; /* where packets go */
    uint64_t token;
    struct gn_id peer;    /* the node at the other end, as the relay says: QUIC proves it */
    struct gn_addr seen;  /* where the relay sees that one now */
    uint32_t group;       /* of addresses, when it began: a part of the name; filled by gn_circuits_add */
    bool inbound;         /* the other one asked for it */
    uint32_t rate, burst; /* the limit that the relay announced; a rate of 0 means no limit */
    void *user;           /* the caller's */
};

struct gn_circuits {
    struct gn_map names;  /* number u32 -> struct gn_circuit */
    struct gn_map tokens; /* struct gn_circuits_key -> number u32 */
    uint32_t last;
};

void gn_circuits_init(struct gn_circuits *c, const struct gn_alloc *alloc, const uint8_t hash_key[16]);
void gn_circuits_fini(struct gn_circuits *c);

/* Copies `circuit`, fills the name by which it is dialled. FULL, NO_MEMORY; EXISTS: that relay has given this token
 * before. */
GN_MUST_CHECK enum gn_err gn_circuits_add(struct gn_circuits *c, struct gn_addr *name,
                                          const struct gn_circuit *circuit);
/* NULL: there is none. Valid until the next change. */
const struct gn_circuit *gn_circuits_get(const struct gn_circuits *c, const struct gn_addr *name);
/* The name of the circuit with this token of this relay; false: none. */
bool gn_circuits_find(const struct gn_circuits *c, struct gn_addr *name, const struct gn_id *relay, uint64_t token);
/* The relay sees the peer of this circuit elsewhere now. False: there is none. */
bool gn_circuits_seen(struct gn_circuits *c, const struct gn_id *relay, uint64_t token, const struct gn_addr *addr);
/* Records the limit that a relay announced for a circuit. An unknown token is ignored. */
void gn_circuits_set_limit(struct gn_circuits *c, const struct gn_id *relay, uint64_t token, uint32_t rate,
                           uint32_t burst);
void gn_circuits_remove(struct gn_circuits *c, const struct gn_addr *name);
/* Goes through all, from *cursor 0; false at the end. Both may be NULL. */
bool gn_circuits_next(const struct gn_circuits *c, uint32_t *cursor, struct gn_addr *name,
                      const struct gn_circuit **circuit);

/* Puts a header before each packet of a train to a circuit, in place: `buf` has GN_CIRCUITS_TRAIN_ROOM bytes more than
 * the train; train->remote is the relay then. False: the circuit is over. */
bool gn_circuits_wrap(const struct gn_circuits *c, struct gn_udp_train *train, uint8_t *buf);
/* Fills `inner` with the packet inside of one that came with a header; inner->remote is the circuit's name. False: it
 * is for none of ours. */
bool gn_circuits_unwrap(const struct gn_circuits *c, struct gn_udp_packet *inner, const struct gn_udp_packet *packet);

#endif
