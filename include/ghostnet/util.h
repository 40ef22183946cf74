/* include/ghostnet/util.h - small helpers for servers and clients: clocks, units, buffers, back-off and rate limits. */
#ifndef GN_GHOSTNET_UTIL_H
#define GN_GHOSTNET_UTIL_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <ghostnet/errors.h>
#include <ghostnet/types.h>

#ifdef __cplusplus
extern "C" {
#endif

struct gn_ratelimit_place;

/* ---- Clocks ---- */

/* Returns CLOCK_MONOTONIC in microseconds. This clock never goes backwards, and stops while the machine is
 * suspended. */
GN_EXPORT gn_time_us gn_os_clock_now(void);
/* Returns the wall-clock time in seconds since 1970, or 0 if the clock is set to an earlier date. */
GN_EXPORT gn_wall_s gn_os_clock_wall(void);

/* ---- Durations and sizes ---- */

/* Parses `len` characters as a duration, such as "500ms", "10m", "1d", "1w", "1.5h", "5 min" or "2 hours". Several
 * units can be combined from largest to smallest, as in "1h30m" or "1h 30m". A number can have up to six decimal
 * places, and "0" needs no unit. Surrounding whitespace is ignored. Returns GN_E_INVALID for any other text,
 * including "5M", which could mean months. Returns GN_E_LIMIT unless the duration is less than GN_TIME_NEVER. */
GN_EXPORT GN_MUST_CHECK enum gn_err gn_units_parse_duration(gn_time_us *out, const char *text, size_t len);
/* Parses `len` characters as a size in bytes, such as "512", "64KiB", "10MB", "1G" or "1.5 GiB". The units kB, MB,
 * GB and TB are powers of 1000. The units KiB, MiB, GiB, TiB, K, M, G and T are powers of 1024. Returns GN_E_INVALID
 * for any other text, including "5Mb", which could mean megabits. Returns GN_E_LIMIT if the size exceeds UINT64_MAX. */
GN_EXPORT GN_MUST_CHECK enum gn_err gn_units_parse_size(uint64_t *out, const char *text, size_t len);

/* ---- A growing byte buffer ---- */

/* A byte queue that grows as needed. A zeroed struct is an empty buffer. */
struct gn_buffer {
    uint8_t *data;
    size_t at;  /* Offset of the first unconsumed byte. */
    size_t len; /* Number of unconsumed bytes. */
    size_t cap;
};

/* Appends a copy of `data`. Returns false and appends nothing if there is no memory. The buffer has no size limit,
 * so the caller must enforce one. */
GN_EXPORT bool gn_buffer_append(struct gn_buffer *b, const struct gn_alloc *alloc, const void *data, size_t len);
/* Removes `len` bytes from the front, or all bytes if the buffer has fewer. */
GN_EXPORT void gn_buffer_consume(struct gn_buffer *b, size_t len);
/* Empties the buffer, and frees its memory if the capacity exceeds 4 KiB. */
GN_EXPORT void gn_buffer_clear(struct gn_buffer *b, const struct gn_alloc *alloc);
/* Frees the buffer's memory. */
GN_EXPORT void gn_buffer_fini(struct gn_buffer *b, const struct gn_alloc *alloc);
/* Returns the unconsumed bytes. The slice is valid until the buffer is modified. */
GN_EXPORT struct gn_slice gn_buffer_slice(const struct gn_buffer *b);

/* ---- Random numbers ---- */

/* A random number generator. Initialize it with gn_os_random_seed. */
struct gn_rng {
    uint8_t seed[32];
    uint64_t block; /* Number of the next keystream block. */
    uint8_t buf[64];
    unsigned used; /* Number of bytes of `buf` that have been used. 64 means that `buf` is exhausted. */
};
/* Erases the seed and the buffered output. `r` must be initialized again before further use. */
GN_EXPORT void gn_rng_wipe(struct gn_rng *r);

/* Initializes `r` with a random 32-byte seed. Returns GN_E_SYSTEM if getrandom fails, in which case `r` must not be
 * used. */
GN_EXPORT GN_MUST_CHECK enum gn_err gn_os_random_seed(struct gn_rng *r);

/* ---- Exponential back-off ---- */

/* Computes random, growing delays between the attempts of an operation. */
struct gn_backoff {
    gn_time_us first_us; /* Upper bound of the first random delay. */
    gn_time_us cap_us;
    uint32_t tries; /* Number of delays returned since the last reset. */
};

/* Initializes `b`. `first_us` is the upper bound of the first delay, and `cap_us` is the upper bound of all delays.
 * A bound of 0 is raised to 1. If `cap_us` is less than `first_us`, it is raised to `first_us`. */
GN_EXPORT void gn_backoff_init(struct gn_backoff *b, gn_time_us first_us, gn_time_us cap_us);
/* Returns a random delay before the next attempt, and doubles the upper bound for the following delay. */
GN_EXPORT gn_time_us gn_backoff_next(struct gn_backoff *b, struct gn_rng *rng);
/* Resets the upper bound of the delay to its initial value. Call this after a successful attempt. */
GN_EXPORT void gn_backoff_reset(struct gn_backoff *b);

/* ---- Rate limits for each client ---- */

/* A table of token buckets with a common rate and burst, with one bucket for each group of clients. A bucket
 * that has refilled completely frees its slot, so the table holds only recently active groups. When the table has
 * reached its limit, a new group evicts the least used of eight candidate buckets, so the busiest groups stay
 * limited. */
struct gn_ratelimit_table {
    const struct gn_alloc *alloc;
    struct gn_ratelimit_place *places;
    uint64_t rate;
    uint64_t burst;
    uint64_t salt;
    uint32_t cap; /* Number of slots, which is a power of two or 0. */
    uint32_t limit;
};

/* Initializes an empty table that borrows `alloc` and allocates memory on first use. `limit` is the maximum number
 * of tracked groups. It is clamped to the range from 1 to 2^30, and rounded up to a power of two. */
GN_EXPORT void gn_ratelimit_table_init(struct gn_ratelimit_table *t, const struct gn_alloc *alloc, uint64_t rate_per_s,
                                       uint64_t burst, uint32_t limit);
/* Sets a secret salt for hashing group numbers, so that an attacker cannot choose groups that evict each other.
 * The table forgets all buckets, so call this function directly after gn_ratelimit_table_init. */
GN_EXPORT void gn_ratelimit_table_salt(struct gn_ratelimit_table *t, uint64_t salt);
/* Frees the table's memory and forgets all buckets. */
GN_EXPORT void gn_ratelimit_table_fini(struct gn_ratelimit_table *t);

#ifdef __cplusplus
}
#endif

#endif
