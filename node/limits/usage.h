/* node/limits/usage.h - counts the traffic of each of the last 30 days, and estimates a node's idle traffic. */
#ifndef GN_NODE_LIMITS_USAGE_H
#define GN_NODE_LIMITS_USAGE_H

#include <stdint.h>

#include "base/slice.h"
#include "base/time.h"

#define GN_USAGE_DAYS 30U
#define GN_USAGE_BYTES (1U + 8U + GN_USAGE_DAYS * 8U + 16U)
#define GN_USAGE_MONTH GN_HOURS(24U * GN_USAGE_DAYS)

struct gn_usage {
    uint64_t day;                  /* The latest day that was counted, in days since 1970. */
    uint64_t bytes[GN_USAGE_DAYS]; /* The traffic of each day, at index day % GN_USAGE_DAYS. */
    uint64_t idle_bytes;           /* The traffic during recent idle periods, whose total length is `idle_us`. */
    gn_time_us idle_us;
    gn_wall_s jumped_at; /* When the clock jumped by 30 days or more, or 0. This field is not saved. */
};

void gn_usage_add(struct gn_usage *u, uint64_t bytes, gn_wall_s now);
uint64_t gn_usage_month(struct gn_usage *u, gn_wall_s now); /* Returns the traffic of today and the previous 29 days. */
/* Adds an idle period of length `us` to the estimate of idle traffic. The bytes must also be counted with
 * gn_usage_add. */
void gn_usage_add_idle(struct gn_usage *u, uint64_t bytes, gn_time_us us);
/* Returns the number of bytes that the node would transfer in 30 days while idle, extrapolated from recent idle
 * periods. Returns 0 until two idle minutes have been measured. */
uint64_t gn_usage_idle_month(const struct gn_usage *u);

/* Counters that grow when a node works for its user or for other nodes. */
struct gn_usage_work {
    uint64_t file_bytes;   /* File content that was served or fetched. */
    uint64_t stream_bytes; /* Traffic on all QUIC connections, plus traffic relayed for other nodes. */
    uint64_t dht_requests; /* Queries sent for lookups and publishing, plus store requests received. */
};

/* Returns true if keep-alives and occasional republishing explain the growth of the counters during `interval`. */
bool gn_usage_was_idle(const struct gn_usage_work *before, const struct gn_usage_work *after, gn_time_us interval);
/* Returns true if the usage should be saved now, because a crash would lose too much of it. `month` is the monthly
 * limit, or 0 if there is none. */
bool gn_usage_save_is_due(uint64_t unsaved_bytes, gn_time_us since_save, uint64_t month);

void gn_usage_encode(uint8_t out[GN_USAGE_BYTES], const struct gn_usage *u);
/* Decodes the output of gn_usage_encode. Any other input yields zero usage. */
void gn_usage_decode(struct gn_usage *out, struct gn_slice bytes);

#endif
