/* transport/quic/qmtu.h - path MTU discovery with black-hole detection (RFC 8899, RFC 9000 section 14.3).
 *
 * ngtcp2's own discovery runs once and never lowers the size, so it is switched off and replaced by this module.
 * ICMP is not needed. A probe is an ordinary packet of stream data that is larger than the current size, and it
 * succeeds if the data is acknowledged before anything has been retransmitted. One stream with a large packet in
 * flight is watched at a time. If that stream makes no progress for 2.5 probe timeouts, the size falls back to 1,200
 * bytes and the search starts again. An outage has the same effect, and the first probe after the outage restores
 * the size.
 *
 * All sizes are UDP payload bytes.
 */
#ifndef GN_QUIC_QMTU_H
#define GN_QUIC_QMTU_H

#include <stddef.h>
#include <stdint.h>

#include "base/time.h"

#define GN_QMTU_MIN 1200U /* Minimum UDP payload size that a path must support for QUIC (RFC 9000 section 14). */

/* A large packet in flight, identified by the stream data that it carried. */
struct gn_qmtu_packet {
    size_t len; /* Size of the packet, or 0 if no packet is tracked. */
    int64_t stream;
    uint64_t end;     /* The stream offset after the packet's last byte. */
    gn_time_us since; /* When the packet was sent, or when its stream last made progress. */
};

struct gn_qmtu {
    size_t size;      /* Current size of ordinary packets. */
    size_t max;       /* The largest size that is probed. */
    size_t candidate; /* Size of the next probe, or 0 if `size` is already the maximum. */
    gn_time_us probe_at;
    unsigned pauses; /* Number of searches that have ended. The pause between two searches doubles each time. */
    struct gn_qmtu_packet probe, watched;
};

/* Starts with packets of `size` bytes, and searches up to `max`. */
void gn_qmtu_init(struct gn_qmtu *m, size_t size, size_t max);
/* Returns the size of the probe that is due now, or 0. */
size_t gn_qmtu_probe_due(const struct gn_qmtu *m, gn_time_us now);
/* Returns true if a packet of this length should be reported to gn_qmtu_sent. */
bool gn_qmtu_wants(const struct gn_qmtu *m, size_t len);
/* Records a sent packet. A packet that is longer than the current size m->size is treated as the MTU probe. */
void gn_qmtu_sent(struct gn_qmtu *m, const struct gn_qmtu_packet *packet);
/* Records a retransmission, after which an acknowledgement no longer proves that the probe arrived. */
void gn_qmtu_retransmitted(struct gn_qmtu *m, gn_time_us pto, gn_time_us now);
/* Records that the peer has acknowledged all bytes of `stream` before `offset`. */
void gn_qmtu_acked(struct gn_qmtu *m, int64_t stream, uint64_t offset, gn_time_us now);
/* Stops tracking a stream that was reset or closed, because its acknowledgements will not arrive. */
void gn_qmtu_forget(struct gn_qmtu *m, int64_t stream);
/* Call before sending. Returns true if large packets have stopped arriving (an MTU black hole), in which case the
 * packet size has been lowered. */
bool gn_qmtu_check(struct gn_qmtu *m, gn_time_us pto, gn_time_us now);

#endif
