/* sim/engine/packets.h - reference-counted storage for packets in flight, in eight size classes.
 *
 * A packet that the network duplicates is stored only once. A handle has 29 bits, so it fits into an event together
 * with the event kind. The pools are not thread-safe.
 */
#ifndef GN_SIM_ENGINE_PACKETS_H
#define GN_SIM_ENGINE_PACKETS_H

#include <stddef.h>
#include <stdint.h>

#include "base/alloc.h"
#include "base/err.h"
#include "sim/engine/blocks.h"

#define GN_PACKETS_SIZES 8U
#define GN_PACKETS_HANDLE_BITS 29U

/* The header of a simulated packet. The body follows it in memory. */
struct gn_packet {
    uint32_t refs;
    uint32_t body_len;
    uint64_t txid;
    uint64_t tag;   /* Keyed hash of the header and body, used to detect corruption. */
    uint64_t to_id; /* First 8 bytes of the recipient's id, or 0 if any node may respond. */
    /* The sender's contact, as a handle into the address book of the simulation thread that holds the packet. */
    uint32_t contact;
    /* Number of times that a node had been started at the address of the query's sender. It distinguishes the sender
     * from earlier nodes at that address. */
    uint32_t life;
    uint8_t via; /* An enum gn_via. */
    uint8_t introduce;
    uint8_t brief;
    uint8_t quic;       /* True if the body is a QUIC packet. */
    uint8_t method;     /* Method of the query. A response carries the method of its query. */
    uint8_t why;        /* An enum gn_query_why. */
    uint8_t sealed;     /* True if the body is a complete encrypted datagram, as produced by transport/seal. */
    uint8_t touched;    /* True if the packet was modified in transit, so the receiver must verify the tag. */
    uint16_t from_port; /* Source port as seen by the receiver, after any NAT. */
    uint16_t to_port;
    uint8_t body[];
};

struct gn_packets {
    struct gn_blocks sizes[GN_PACKETS_SIZES];
    uint32_t len;
};

void gn_packets_init(struct gn_packets *p, const struct gn_alloc *alloc);
void gn_packets_fini(struct gn_packets *p);
/* Allocates a packet with one reference and room for `body_len` bytes. Only `refs` and `body_len` are initialized.
 * Returns GN_E_LIMIT if the body exceeds the largest size class. Other errors are GN_E_FULL (no handle is left) and
 * GN_E_NO_MEMORY. */
GN_MUST_CHECK enum gn_err gn_packets_take(struct gn_packets *p, uint32_t *handle, struct gn_packet **out,
                                          size_t body_len);
struct gn_packet *gn_packets_get(const struct gn_packets *p, uint32_t handle);
/* Adds a reference to a packet. */
void gn_packets_hold(struct gn_packets *p, uint32_t handle);
/* Removes a reference. Returns true if it was the last reference and the packet was freed. */
bool gn_packets_drop(struct gn_packets *p, uint32_t handle);
/* Frees the blocks that hold no packets. */
void gn_packets_trim(struct gn_packets *p);

#endif
