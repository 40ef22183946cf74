/* node/limits/usage.h - bytes of each of the last 30 days, and what a node costs while nothing is transferred.
 *
 * Life: a plain value. Threads: one owner. Purity: pure.
 */
#ifndef GN_NODE_LIMITS_USAGE_H
#define GN_NODE_LIMITS_USAGE_H

#include <stdint.h>

#include "base/slice.h"
#include "base/time.h"

#define GN_USAGE_DAYS 30U
#define GN_USAGE_BYTES (1U + 8U + GN_USAGE_DAYS * 8U + 16U)
#define GN_USAGE_MONTH GN_HOURS(24U * GN_USAGE_DAYS)

struct gn_usage {
    uint64_t day;                  /* since 1970, the latest that is counted */
    uint64_t bytes[GN_USAGE_DAYS]; /* of a day, at its number modulo GN_USAGE_DAYS */
    uint64_t idle_bytes;           /* of the time that nothing was transferred, lately */
    gn_time_us idle_us;
    gn_wall_s jumped_at; /* the clock did, by a month or more; not saved */
};

void gn_usage_add(struct gn_usage *u, uint64_t bytes, gn_wall_s now);
uint64_t gn_usage_month(struct gn_usage *u, gn_wall_s now); /* of this day and the 29 before */
/* The same bytes again, if nothing was transferred in the `us` that they took. */
void gn_usage_add_idle(struct gn_usage *u, uint64_t bytes, gn_time_us us);
/* Bytes that 30 days of idling take at the pace of the last day; 0: not known yet. */
uint64_t gn_usage_idle_month(const struct gn_usage *u);

/* Counters that grow when a node works for its user or for other nodes. */
struct gn_usage_work {
    uint64_t file_bytes;   /* served and fetched */
    uint64_t stream_bytes; /* on all QUIC connections, and relayed */
    uint64_t dht_requests; /* sent for lookups and publishing, and received to store records */
};

/* Returns true if the counters grew no more in `interval` than keep-alives and occasional republishing explain. */
bool gn_usage_was_idle(const struct gn_usage_work *before, const struct gn_usage_work *after, gn_time_us interval);
/* Returns true if the usage should be saved now, because a crash would lose too much of it. `month` is the limit, or 0.
 */
bool gn_usage_save_is_due(uint64_t unsaved_bytes, gn_time_us since_save, uint64_t month);

void gn_usage_encode(uint8_t out[GN_USAGE_BYTES], const struct gn_usage *u);
/* Anything else than what gn_usage_encode wrote is as if nothing had been used. */
void gn_usage_decode(struct gn_usage *out, struct gn_slice bytes);

#endif
