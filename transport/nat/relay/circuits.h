/* transport/nat/relay/circuits.h - the relay circuits that end at this node.
 *
 * Each circuit has a name in the form of an address (gn_addr_relayed). Packets that QUIC sends to this name get a
 * header and go to the relay. Packets from the relay with the circuit's token are passed to QUIC with the name as
 * their source.
 */
#ifndef GN_TRANSPORT_NAT_RELAY_CIRCUITS_H
#define GN_TRANSPORT_NAT_RELAY_CIRCUITS_H

#include <stddef.h>
#include <stdint.h>

#include "base/addr.h"
#include "base/contact.h"
#include "base/err.h"
#include "base/map.h"
#include "transport/udp/packet.h"

#define GN_CIRCUITS_MAX 1024U
/* Spare bytes that a batch of up to 64 packets needs for relay headers. */
#define GN_CIRCUITS_TRAIN_ROOM 576U

struct gn_circuit {
    struct gn_contact relay; /* The relay that forwards the packets. */
    uint64_t token;
    struct gn_id peer;   /* The peer's id according to the relay. The QUIC handshake verifies it. */
    struct gn_addr seen; /* The peer's current address as the relay sees it. */
    /* Identifies the subnet that the peer was in when the circuit was created. gn_circuits_add includes it in the
     * circuit's virtual address. */
    uint32_t group;
    bool inbound;         /* True if the peer requested the circuit. */
    uint32_t rate, burst; /* The rate limit that the relay announced for this circuit. A rate of 0 means no limit. */
    uint32_t carried;     /* Bytes that were sent and received through the circuit, up to UINT32_MAX. */
    void *user;           /* Reserved for the caller. */
};

struct gn_circuits {
    struct gn_map names;  /* Maps a circuit number to its struct gn_circuit. */
    struct gn_map tokens; /* Maps a struct gn_circuits_key to a circuit number. */
    uint32_t last;
};

void gn_circuits_init(struct gn_circuits *c, const struct gn_alloc *alloc, const uint8_t hash_key[16]);
void gn_circuits_fini(struct gn_circuits *c);

/* Adds a copy of `circuit` and stores the virtual address that identifies it in `name`. Returns GN_E_EXISTS if the
 * relay's token is already in use. Other errors are GN_E_FULL and GN_E_NO_MEMORY. */
GN_MUST_CHECK enum gn_err gn_circuits_add(struct gn_circuits *c, struct gn_addr *name,
                                          const struct gn_circuit *circuit);
/* Returns the circuit with the virtual address `name`, or NULL if there is none. The pointer is valid until the
 * table changes. */
const struct gn_circuit *gn_circuits_get(const struct gn_circuits *c, const struct gn_addr *name);
/* Finds the virtual address of the circuit with this relay and token. Returns false if there is no such circuit. */
bool gn_circuits_find(const struct gn_circuits *c, struct gn_addr *name, const struct gn_id *relay, uint64_t token);
/* Updates the peer's address as the relay sees it. Returns false if the circuit is unknown. */
bool gn_circuits_seen(struct gn_circuits *c, const struct gn_id *relay, uint64_t token, const struct gn_addr *addr);
/* Records the limit that a relay announced for a circuit. An unknown token is ignored. */
void gn_circuits_set_limit(struct gn_circuits *c, const struct gn_id *relay, uint64_t token, uint32_t rate,
                           uint32_t burst);
/* Adds `bytes` to the field `carried` of a circuit. An unknown name is ignored. */
void gn_circuits_count(struct gn_circuits *c, const struct gn_addr *name, size_t bytes);
/* Sends the packets of all circuits through the relay `relay->id` to `relay->addr` from now on. */
void gn_circuits_move_relay(struct gn_circuits *c, const struct gn_contact *relay);
void gn_circuits_remove(struct gn_circuits *c, const struct gn_addr *name);
/* Iterates over all circuits, starting with `*cursor` set to 0. Returns false at the end. `name` and `circuit` may
 * be NULL. */
bool gn_circuits_next(const struct gn_circuits *c, uint32_t *cursor, struct gn_addr *name,
                      const struct gn_circuit **circuit);

/* Inserts a relay header before each packet in `buf`, and redirects the batch to the relay. `buf` needs
 * GN_CIRCUITS_TRAIN_ROOM spare bytes. Returns false if the circuit has ended. */
bool gn_circuits_wrap(const struct gn_circuits *c, struct gn_udp_train *train, uint8_t *buf);
/* Removes the relay header from `packet`, and sets inner->remote to the circuit's virtual address. Returns false if
 * the packet belongs to no circuit that ends at this node. */
bool gn_circuits_unwrap(const struct gn_circuits *c, struct gn_udp_packet *inner, const struct gn_udp_packet *packet);

#endif
