/* base/ratelimit.h - a token bucket, and a bounded table with one token bucket per group of clients.
 *
 * The caller passes in the current time. The functions use only integer arithmetic, and are not thread-safe. A
 * single bucket needs no cleanup.
 */
#ifndef GN_BASE_RATELIMIT_H
#define GN_BASE_RATELIMIT_H

#include <stdint.h>

#include <ghostnet/util.h>

#include "base/alloc.h"
#include "base/time.h"

/* Maximum rate and burst. Larger values are clamped to this value. If a token is a byte, this rate is about one
 * terabyte per second. */
#define GN_RATELIMIT_MAX (UINT64_C(1) << 40)

struct gn_ratelimit {
    uint64_t rate;  /* Tokens added per second. */
    uint64_t burst; /* Capacity of the bucket in tokens. */
    uint64_t level; /* Available tokens, in millionths of a token. */
    gn_time_us at_us;
};

/* Initializes a full bucket. If `rate_per_s` is 0, the bucket never refills. If `burst` is 0, it is always empty. */
void gn_ratelimit_init(struct gn_ratelimit *r, uint64_t rate_per_s, uint64_t burst, gn_time_us now);
/* Removes `tokens` from the bucket and returns true. If too few are available, removes nothing and returns false. A
 * `now` that is earlier than in a previous call is treated as no time having passed. */
bool gn_ratelimit_take(struct gn_ratelimit *r, uint64_t tokens, gn_time_us now);
/* Returns the earliest time at which `tokens` will be available if none are taken meanwhile. Returns `now` if they
 * are available already, or GN_TIME_NEVER if they never will be. */
gn_time_us gn_ratelimit_ready(struct gn_ratelimit *r, uint64_t tokens, gn_time_us now);
/* Returns the number of tokens that are available, rounded down. */
uint64_t gn_ratelimit_level(struct gn_ratelimit *r, gn_time_us now);
/* Works like gn_ratelimit_take on the token bucket of `group`. If the table cannot grow, another group's bucket is
 * evicted. Also returns false if there is no memory for even one bucket. */
bool gn_ratelimit_table_take(struct gn_ratelimit_table *t, uint64_t group, uint64_t tokens, gn_time_us now);
/* Returns the number of tokens that are available to `group`, rounded down. */
uint64_t gn_ratelimit_table_level(const struct gn_ratelimit_table *t, uint64_t group, gn_time_us now);
/* Frees the table's memory if all buckets are full, so that the table shrinks again after a burst of traffic. */
void gn_ratelimit_table_trim(struct gn_ratelimit_table *t, gn_time_us now);
/* Returns the number of groups whose bucket is not full. */
uint32_t gn_ratelimit_table_len(const struct gn_ratelimit_table *t, gn_time_us now);

#endif
