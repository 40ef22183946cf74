/* transport/quic/qack.h - lets the receiver of a fast, steady transfer send fewer acknowledgements.
 *
 * ngtcp2 acknowledges every second packet, and each acknowledgement wakes the sender. After a long run of packets
 * without loss or reordering, the receiver instead acknowledges every tenth packet, but at least once in each
 * millisecond (RFC 9000 section 13.2.2). The start of a connection, loss recovery, and paths below about 20 Mbit/s or
 * 16 ms are not affected.
 */
#ifndef GN_QUIC_QACK_H
#define GN_QUIC_QACK_H

#include <stdint.h>

#include "base/time.h"

/* A zeroed struct is ready for use. */
struct gn_qack {
    uint64_t in_order;      /* Number of packets since the last loss or reordering. */
    gn_time_us long_run_at; /* When that run became long, or else the arrival of its last packet. */
    uint64_t bulk;          /* Number of packets with bulk data since `sent_at`. */
    bool is_urgent;         /* True if any other packet has arrived since `sent_at`. */
    gn_time_us sent_at;
};

/* Records a received packet. `is_bulk` is true for a full packet that only continues streams. */
void gn_qack_received(struct gn_qack *a, bool is_in_order, bool is_bulk, gn_time_us now);
/* Records that the connection has sent a packet. */
void gn_qack_sent(struct gn_qack *a, gn_time_us now);
/* Returns the time until which a connection without data to send may stay silent, possibly in the past. */
gn_time_us gn_qack_due(const struct gn_qack *a, gn_time_us min_rtt);

#endif
