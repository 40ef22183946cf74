/* transport/nat/relay/relay_wire.h - what nodes say to a relay, and the packets that it hands on: to bytes and back.
 *
 * Life: plain values; a reader holds the beginning of a frame that has not come whole. Threads: one owner.
 * Purity: pure. Format: docs/reference/protocol.md, "Relays". Numbers are big endian.
 *
 * On a QUIC stream to the relay:  type u8 | length u8 | body; unknown types are skipped, and bytes behind a known body
 *   RESERVE    -                                   keep me reachable; again: go on
 *   RESERVED   seconds u32 | rate u32 | address 6 or 18   for so long; bytes per second of one circuit, 0 = no limit;
 *                                                  where you are seen
 *   CONNECT    id 32                               I want to reach this node
 *   CONNECTED  token u64 | address 6 or 18         by this circuit; where the relay sees the other one
 *   INCOMING   token u64 | id 32 | address 6 or 18 a node wants to reach you
 *   ENDED      token u64                           the circuit is over
 *   REFUSED    reason u8
 *   LIMIT      token u64 | rate u32 | burst u32    the token bucket of the circuit
 *
 * As a datagram, between an end of a circuit and the relay:  0x08 | token u64 | a QUIC packet
 */
#ifndef GN_TRANSPORT_NAT_RELAY_RELAY_WIRE_H
#define GN_TRANSPORT_NAT_RELAY_RELAY_WIRE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/addr.h"
#include "base/err.h"
#include "base/id.h"
#include "base/slice.h"

#define GN_RELAY_PACKET 0x08U
#define GN_RELAY_HEADER 9U /* bytes before the packet */
#define GN_RELAY_FRAME_MAX 257U

enum gn_relay_frame_type {
    GN_RELAY_RESERVE = 1,
    GN_RELAY_RESERVED = 2,
    GN_RELAY_CONNECT = 3,
    GN_RELAY_CONNECTED = 4,
    GN_RELAY_INCOMING = 5,
    GN_RELAY_ENDED = 6,
    GN_RELAY_REFUSED = 7,
    GN_RELAY_LIMIT = 8,
};

enum gn_relay_reason {
    GN_RELAY_NO_RELAY = 1, /* it relays for no node */
    GN_RELAY_FULL = 2,     /* later perhaps */
    GN_RELAY_UNKNOWN = 3,  /* that node has no reservation here */
    GN_RELAY_BUSY = 4,     /* the asker has too many circuits, or asks too often */
};

struct gn_relay_frame {
    uint8_t type; /* enum gn_relay_frame_type */
    uint8_t reason;
    uint32_t seconds, rate, burst;
    uint64_t token;
    struct gn_id id;
    struct gn_addr addr;
};

/* Returns the length. */
size_t gn_relay_frame_write(uint8_t out[GN_RELAY_FRAME_MAX], const struct gn_relay_frame *f);

struct gn_relay_reader {
    uint8_t bytes[GN_RELAY_FRAME_MAX];
    size_t len;
};

/* Takes the next frame that we know out of `data`, which moves on. NOT_FOUND: no whole one is left, all of data was
 * taken. MALFORMED: the body is too short, or no address. */
GN_MUST_CHECK enum gn_err gn_relay_frame_read(struct gn_relay_reader *r, struct gn_relay_frame *out,
                                              struct gn_slice *data);

/* What to tell a user. Never NULL. */
const char *gn_relay_reason_text(unsigned reason);

#endif
