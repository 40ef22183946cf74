/* overlay/kad/rtt.h - round-trip time estimators, for known peers and for peers that have not been contacted yet.
 *
 * The smoothing follows RFC 6298, section 2 (alpha 1/8, beta 1/4).
 */
#ifndef GN_OVERLAY_KAD_RTT_H
#define GN_OVERLAY_KAD_RTT_H

#include <stdint.h>

#include "base/time.h"

#define GN_RTT_HARD_US GN_MS(1500)     /* Hard timeout of a datagram query. */
#define GN_RTT_LOSSY_US GN_MS(2500)    /* Hard timeout of a datagram query under high packet loss. */
#define GN_RTT_STREAM_US GN_SECONDS(5) /* Hard timeout of a query on a stream, which may need a handshake first. */
#define GN_RTT_FIRST_START_US GN_MS(350)
#define GN_RTT_FIRST_MIN_US GN_MS(150)
#define GN_RTT_FIRST_MAX_US GN_MS(1000)
/* Limits for the soft timeout, after which a known peer's reply counts as slow. Below the minimum, a scheduling
 * delay would look like packet loss. */
#define GN_RTT_SOFT_MIN_US GN_MS(20)
#define GN_RTT_SOFT_MAX_US GN_MS(1000)
#define GN_RTT_STRETCH_MAX_US GN_SECONDS(6)

struct gn_rtt {
    uint32_t srtt_us; /* Smoothed round-trip time, or 0 before the first sample. */
    uint32_t rttvar_us;
};

/* Adds a sample, which is clamped to the range from 1 us to one minute. */
void gn_rtt_sample(struct gn_rtt *r, gn_time_us sample_us);
/* Returns the soft timeout, srtt + 4 rttvar, within its limits. `r` must have at least one sample. */
gn_time_us gn_rtt_soft(const struct gn_rtt *r);
/* Scales `timeout` for a slow path. It is returned unchanged if the path's retransmission timeout, max(2 srtt, srtt
 * + 4 rttvar), is at most one second. Otherwise it grows in proportion, but each second of `timeout` becomes at most
 * GN_RTT_STRETCH_MAX_US. */
gn_time_us gn_rtt_stretch(const struct gn_rtt *r, gn_time_us timeout);

/* A 3-byte form of struct gn_rtt for the routing table. `rttvar` has a relative precision of 1/16. */
struct gn_rtt_kept {
    uint16_t srtt; /* Smoothed round-trip time in units of 16 us, or 0 before the first sample. */
    uint8_t rttvar;
} __attribute__((packed));

struct gn_rtt gn_rtt_of(struct gn_rtt_kept kept);
/* Converts an estimate to its compact form, in which the round-trip time saturates at about one second. */
struct gn_rtt_kept gn_rtt_keep(const struct gn_rtt *r);

#define GN_RTT_FIRST_SAMPLES 32U

/* Tracks the 95th percentile of the round-trip time of the first query to a peer, over recently contacted peers. */
struct gn_rtt_first {
    uint16_t ring[GN_RTT_FIRST_SAMPLES]; /* Samples in units of 32 us, which saturate at about 2 s. */
    uint8_t len;
    uint8_t next;
    uint32_t p95_us;
};

void gn_rtt_first_init(struct gn_rtt_first *f);
void gn_rtt_first_sample(struct gn_rtt_first *f, gn_time_us sample_us);
/* Returns the time after which a new peer's reply counts as slow. It is the clamped 95th percentile of the samples,
 * or 350 ms until there are 8 samples. */
gn_time_us gn_rtt_first_soft(const struct gn_rtt_first *f);

#endif
