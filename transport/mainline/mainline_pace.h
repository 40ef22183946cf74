/* transport/mainline/mainline_pace.h - the rate limits of Mainline queries, and the time to wait for a response.
 *
 * libtorrent ignores an address for five minutes after 50 packets in 10 s, and all hosts of a home share one address.
 * The caller owns the struct and zeroes it initially.
 */
#ifndef GN_TRANSPORT_MAINLINE_MAINLINE_PACE_H
#define GN_TRANSPORT_MAINLINE_MAINLINE_PACE_H

#include "base/addr.h"
#include "base/time.h"

#define GN_MAINLINE_RATE 20U /* Maximum number of queries in any second. */
#define GN_MAINLINE_BURST 3U /* Number of queries that one address may receive without a pause. */
#define GN_MAINLINE_TIMEOUT_S 4U

/* A destination's token bucket, which is full again at `full_at`. */
struct gn_mainline_bucket {
    uint64_t client; /* The result of gn_addr_client. */
    gn_time_us full_at;
};

struct gn_mainline_pace {
    gn_time_us free_at[GN_MAINLINE_RATE]; /* One second after each of the latest queries. `next` is the oldest. */
    size_t next;
    /* A bucket is full GN_MAINLINE_BURST seconds after its last query, so there is always a full one to reuse. */
    struct gn_mainline_bucket buckets[GN_MAINLINE_RATE * GN_MAINLINE_BURST + 1];
    gn_time_us rtt, rtt_variation;
};

/* Returns the earliest time at which a query may be sent to `to`. */
gn_time_us gn_mainline_pace_ready(const struct gn_mainline_pace *p, const struct gn_addr *to);
/* Records a query. `now` must not be earlier than the result of gn_mainline_pace_ready. */
void gn_mainline_pace_sent(struct gn_mainline_pace *p, const struct gn_addr *to, gn_time_us now);
/* Records the round-trip time of a query. */
void gn_mainline_pace_measure(struct gn_mainline_pace *p, gn_time_us rtt);
/* Returns the time after which a silent node is probably dead. It is from 0.5 to 3 s, and follows RFC 6298. */
gn_time_us gn_mainline_pace_patience(const struct gn_mainline_pace *p);

#endif
