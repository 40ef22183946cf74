/* transport/quic/qbbr.h - congestion control and pacing from a model of the path, after BBR (draft-ietf-ccwg-bbr).
 *
 * The model is the highest recent delivery rate and the lowest recent round-trip time (RTT). Their product is the
 * bandwidth-delay product (BDP). The sender paces at the delivery rate, sends 25% faster for one round trip in eight
 * to find spare capacity, and then drains the queue that it has built. It differs from BBR in these ways:
 *
 * - Startup slows down as soon as the RTT shows a queue, instead of filling the buffer for three more round trips.
 * - Loss on a path without a standing queue is treated as random and ignored, unless it is heavy.
 * - Loss on a path with a standing queue reduces the bytes in flight as in CUBIC, so that TCP flows keep their
 *   share.
 *
 * The inputs are byte totals instead of per-packet events, because ngtcp2 reports nothing else. Lost bytes become
 * known when they are retransmitted. docs/design/transport.md explains why ngtcp2's own BBR is not used.
 */
#ifndef GN_QUIC_QBBR_H
#define GN_QUIC_QBBR_H

#include <stdint.h>

#include "base/time.h"

/* Maximum congestion window. gn_compat_lift_window keeps ngtcp2's own window from limiting the sender. */
#define GN_QBBR_WINDOW_MAX (UINT64_C(32) * 1024U * 1024U - 2U)
#define GN_QBBR_MARKS 12U

enum gn_qbbr_state { GN_QBBR_STARTUP, GN_QBBR_DRAIN, GN_QBBR_CRUISE, GN_QBBR_PROBE };

/* Byte counts since the path was first used. */
struct gn_qbbr_totals {
    uint64_t settled;   /* Bytes that are no longer in flight, because they were acknowledged or lost. */
    uint64_t lost;      /* Bytes that were retransmitted. */
    uint64_t confirmed; /* Stream bytes that were acknowledged without a gap before them. */
};

/* A snapshot of the connection's totals at the time that a packet was sent. When that packet is acknowledged, the
 * snapshot yields one delivery rate sample. */
struct gn_qbbr_mark {
    gn_time_us sent_at;
    /* When the newest acknowledged packet was acknowledged, and when it was sent. */
    gn_time_us acked_at, acked_sent_at;
    struct gn_qbbr_totals totals;
    bool app_limited;
};

/* Observations during one round trip. */
struct gn_qbbr_round {
    gn_time_us began_at;
    gn_time_us min_rtt;
    uint64_t rate;      /* The highest delivery rate sample of the round. */
    uint64_t lost;      /* The connection's total of lost bytes at the start of the round. */
    uint64_t in_flight; /* The highest number of bytes in flight during the round. */
    /* True if at least one rate sample was taken while the application had enough data to use the path fully. */
    bool filled;
};

struct gn_qbbr {
    enum gn_qbbr_state state;
    /* Number of round trips completed in the current state. In the startup state, only round trips in which the rate
     * did not grow are counted. */
    uint32_t rounds;
    uint64_t sent;
    struct gn_qbbr_totals totals;
    /* Until `settled` exceeds this value, rate samples are treated as limited by the application instead of by the
     * network. */
    uint64_t app_limited_until;
    /* The latest period in which packets were sent while less than one full packet was in flight. */
    gn_time_us idle_from, idle_until;
    bool was_busy; /* At least one full packet was in flight after the last send. */
    gn_time_us acked_at, acked_sent_at;
    /* Ring buffer of snapshots for the sent packets that have not been acknowledged yet. */
    struct gn_qbbr_mark marks[GN_QBBR_MARKS];
    uint32_t marks_first, marks_len;
    struct gn_qbbr_round round;
    /* The following fields are the model of the network path. Rates are in bytes per second. */
    uint64_t rates[2];    /* The highest rate sample of the current probing cycle and of the previous cycle. */
    uint64_t rate_before; /* The bandwidth estimate before the last attempt to send faster. */
    bool cycle_filled;
    gn_time_us min_rtt, min_rtt_at; /* The minimum RTT (0 if unknown), and when it was last confirmed. */
    gn_time_us recent_rtt;          /* The lowest RTT since the last rate sample. */
    bool queue_seen;                /* True if the last rate sample showed a queue on the path. */
    bool queue_met;                 /* True if the path has ever shown a queue. */
    uint64_t queued_bytes;          /* Number of consecutively acknowledged bytes that have waited in a queue. */
    uint32_t queued_rounds;         /* Number of consecutive round trips in which the path had a persistent queue. */
    /* State for measuring min_rtt again with a reduced window. */
    bool probing_rtt;
    gn_time_us drained_at, probed_rtt;
    /* State for the reaction to packet loss. */
    struct gn_qbbr_totals epoch; /* The totals at the start of the current loss rate measurement. */
    uint64_t loss_window;        /* Limit on the bytes in flight after congestive loss, or 0 for no limit. */
    gn_time_us reduced_at;
    /* The congestion window and the pacing rate, which the controller computes for the sender. */
    uint64_t window, pacing_rate;
    gn_time_us send_at;
};

void gn_qbbr_init(struct gn_qbbr *b);
/* Returns when the next burst may leave, possibly in the past, or GN_TIME_NEVER while the window is full. */
gn_time_us gn_qbbr_send_at(const struct gn_qbbr *b);
/* Returns when the next retransmission may be sent. Retransmissions may exceed the window for a while, so that
 * losses are counted promptly. */
gn_time_us gn_qbbr_resend_at(const struct gn_qbbr *b);
/* Returns how many bytes may leave in one burst. The last packet of the burst may exceed it. */
uint64_t gn_qbbr_burst(const struct gn_qbbr *b);
/* Records that `bytes` were sent, of which `retransmitted` replace lost bytes. */
void gn_qbbr_sent(struct gn_qbbr *b, uint64_t bytes, uint64_t retransmitted, gn_time_us now);
/* Records that the application had less data than the controller would have allowed. */
void gn_qbbr_app_limited(struct gn_qbbr *b);
/* Records that the bytes in flight have fallen to `in_flight`. `rtt` is the RTT of the newest acknowledged packet,
 * or 0 if no acknowledgement caused the change. */
void gn_qbbr_settled(struct gn_qbbr *b, uint64_t in_flight, gn_time_us rtt, gn_time_us now);
/* Records that `bytes` of a datagram, or of a stream without a gap, were acknowledged. */
void gn_qbbr_confirmed(struct gn_qbbr *b, uint64_t bytes);
/* Records the loss of bytes that are not retransmitted, such as datagrams. */
void gn_qbbr_lost(struct gn_qbbr *b, uint64_t bytes);
/* Returns the estimated bandwidth-delay product in bytes, or 0 before the first sample. */
uint64_t gn_qbbr_bdp(const struct gn_qbbr *b);

#endif
