/* overlay/spaces/version.h - versions of entries: a hybrid logical clock in 53 bits.
 *
 * Life: plain values. Threads: any. Purity: pure; wall-clock time is an argument.
 * After Kulkarni and others, "Logical Physical Clocks", 2014: milliseconds since 1970 in the upper 42 bits, a counter
 * in the lower 11. Such a number lasts until 2109, sorts by time, and is exact in JSON and JavaScript.
 */
#ifndef GN_OVERLAY_SPACES_VERSION_H
#define GN_OVERLAY_SPACES_VERSION_H

#include <stdbool.h>
#include <stdint.h>

#define GN_KV_VERSION_MAX ((UINT64_C(1) << 53U) - 1U)
#define GN_KV_VERSION_SHIFT 11U
#define GN_KV_DRIFT_MS UINT64_C(300000) /* how far ahead of ours another clock may be */

static inline uint64_t gn_kv_version_at(uint64_t ms)
{
    return ms << GN_KV_VERSION_SHIFT;
}

static inline uint64_t gn_kv_version_ms(uint64_t version)
{
    return version >> GN_KV_VERSION_SHIFT;
}

/* Is it dated further ahead than clocks may differ? Such an entry does not count, wherever it lies. */
static inline bool gn_kv_version_is_ahead(uint64_t version, uint64_t wall_ms)
{
    return gn_kv_version_ms(version) > wall_ms + GN_KV_DRIFT_MS;
}

/* The version of a write now: by the clock, but above *seen, the highest that was seen, which it becomes. What a wrong
 * clock dated ahead is forgotten as soon as the clock is right. */
static inline uint64_t gn_kv_version_next(uint64_t *seen, uint64_t wall_ms)
{
    const uint64_t now = gn_kv_version_at(wall_ms);
    const bool follow = now <= *seen && !gn_kv_version_is_ahead(*seen, wall_ms);
    *seen = follow ? *seen + 1U : now;
    return *seen;
}

#endif
