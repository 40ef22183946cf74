/* transport/udp/demux.h - identifies the protocol of a datagram on the shared port by its first bytes.
 *
 * The functions keep no state and may be called from any thread. The first byte selects the protocol (RFC 9443
 * section 3):
 *   0x00-0x03  STUN, if the magic cookie and the length are valid (RFC 8489 section 5)
 *   0x04-0x07  sealed datagrams: QUERY, REPLY, REKEY, RETRY
 *   0x08       a relayed packet (transport/nat/relay/relay_wire.h)
 *   0x09       a hole punching probe (transport/nat/punch.h)
 *   0x0a       a lobby packet (transport/pake/lobby.h), which the host handles before it calls these functions
 *   0x40-0x7f  QUIC short header
 *   0x80-0xbf  QUIC long header without the fixed bit, if the version is not 1 (RFC 8999 section 6)
 *   0xc0-0xff  QUIC long header
 *
 * All other datagrams are counted and dropped without a response.
 */
#ifndef GN_UDP_DEMUX_H
#define GN_UDP_DEMUX_H

#include <stddef.h>
#include <stdint.h>

enum gn_demux_kind {
    GN_DEMUX_DROP,
    GN_DEMUX_STUN,
    GN_DEMUX_SEALED,
    GN_DEMUX_QUIC,
    GN_DEMUX_RELAYED,
    GN_DEMUX_PROBE,
    GN_DEMUX_KINDS /* The number of kinds. */
};

enum gn_demux_reason {
    GN_DEMUX_ACCEPTED,
    GN_DEMUX_EMPTY,     /* The datagram has no bytes. */
    GN_DEMUX_BAD_STUN,  /* The first byte indicates STUN, but the cookie or the length is invalid. */
    GN_DEMUX_SHORT,     /* The datagram's length is invalid for its protocol. */
    GN_DEMUX_FIXED_BIT, /* A QUIC version 1 long header lacks the fixed bit. */
    GN_DEMUX_UNKNOWN,   /* The first byte belongs to no supported protocol. */
    GN_DEMUX_REASONS    /* The number of reasons. */
};

/* Numbers of received datagrams, by protocol and by the reason for dropping them. The caller owns the struct and
 * zeroes it initially. */
struct gn_demux_counters {
    uint64_t kinds[GN_DEMUX_KINDS];
    uint64_t reasons[GN_DEMUX_REASONS];
};

/* Returns the protocol of an untrusted datagram. Unless `reason` is NULL, `*reason` receives GN_DEMUX_ACCEPTED or
 * the reason for rejecting the datagram. `data` may be NULL if `len` is 0. */
enum gn_demux_kind gn_demux_classify(enum gn_demux_reason *reason, const uint8_t *data, size_t len);
/* Classifies a datagram like gn_demux_classify, and increments the matching counters. */
enum gn_demux_kind gn_demux_count(struct gn_demux_counters *counters, const uint8_t *data, size_t len);

#endif
