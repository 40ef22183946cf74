/* transport/nat/relay/relay_wire.h - the wire format of the relay protocol (docs/protocol/connections.md, "Relays").
 *
 * A frame on a QUIC stream is type u8 | length u8 | body. Numbers are big-endian. Unknown types and extra bytes
 * after a known body are skipped.
 *   RESERVE    flags u8, or empty                  requests or renews a reservation, which flag 1 marks as a spare
 *   RESERVED   seconds u32 | rate u32 | address    gives the lifetime, the circuit rate and the client's address
 *   CONNECT    id 32                               requests a circuit to this node
 *   CONNECTED  token u64 | address                 confirms the circuit and gives the target's address
 *   INCOMING   token u64 | id 32 | address         announces a circuit to its target
 *   ENDED      token u64                           reports that the circuit has ended
 *   REFUSED    reason u8                           rejects a request
 *   LIMIT      token u64 | rate u32 | burst u32    describes the circuit's token bucket
 *   LIMITED    id 32 | reason u8                   reports that a limit refuses or slows the traffic with this node
 *   ADDRESS    address                             precedes RESERVED, and gives the relay's public address
 *
 * An address has 6 or 18 bytes. A relayed datagram is 0x08 | token u64 | QUIC packet.
 */
#ifndef GN_TRANSPORT_NAT_RELAY_RELAY_WIRE_H
#define GN_TRANSPORT_NAT_RELAY_RELAY_WIRE_H

#include <stddef.h>
#include <stdint.h>

#include "base/addr.h"
#include "base/err.h"
#include "base/id.h"
#include "base/slice.h"

#define GN_RELAY_PACKET 0x08U
#define GN_RELAY_HEADER 9U /* Size of the header of a relayed datagram. */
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
    GN_RELAY_LIMITED = 9,
    GN_RELAY_ADDRESS = 10,
};

enum gn_relay_reason {
    GN_RELAY_NO_RELAY = 1,     /* The node does not offer to relay. */
    GN_RELAY_FULL = 2,         /* The relay cannot accept the reservation at present. */
    GN_RELAY_UNKNOWN = 3,      /* The target has no reservation at this relay. */
    GN_RELAY_BUSY = 4,         /* A limit on circuits has been reached. */
    GN_RELAY_MONTH = 5,        /* The monthly allowance is used up. */
    GN_RELAY_RATE = 6,         /* The rate limit of all circuits together has been reached. */
    GN_RELAY_CIRCUIT_RATE = 7, /* The circuit has used its burst. */
    GN_RELAY_REASONS,
};

struct gn_relay_frame {
    uint8_t type; /* A value of enum gn_relay_frame_type. */
    uint8_t reason;
    bool is_spare;
    uint32_t seconds, rate, burst;
    uint64_t token;
    struct gn_id id;
    struct gn_addr addr;
};

/* Encodes the frame into `out` and returns its length. */
size_t gn_relay_frame_write(uint8_t out[GN_RELAY_FRAME_MAX], const struct gn_relay_frame *f);

struct gn_relay_reader {
    uint8_t bytes[GN_RELAY_FRAME_MAX];
    size_t len;
};

/* Parses the next frame of a known type and advances `data`. Returns GN_E_NOT_FOUND if `data` holds no further
 * complete frame, in which case any partial frame is buffered. Returns GN_E_MALFORMED if a frame's body is invalid. */
GN_MUST_CHECK enum gn_err gn_relay_frame_read(struct gn_relay_reader *r, struct gn_relay_frame *out,
                                              struct gn_slice *data);

/* Returns a human-readable description of the reason for which a relay refused a request or limits traffic. Never
 * returns NULL. */
const char *gn_relay_reason_text(unsigned reason);

#endif
