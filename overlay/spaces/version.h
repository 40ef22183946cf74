/* overlay/spaces/version.h - entry versions, which are 53-bit timestamps from a hybrid logical clock.
 *
 * The upper 42 bits are milliseconds since 1970, and the lower 11 bits are a counter. Such a version sorts by time,
 * lasts until the year 2109, and is represented exactly in JSON and JavaScript. See Kulkarni et al., "Logical
 * Physical Clocks", 2014.
 */
#ifndef GN_OVERLAY_SPACES_VERSION_H
#define GN_OVERLAY_SPACES_VERSION_H

#include <stdint.h>

#define GN_KV_VERSION_MAX ((UINT64_C(1) << 53U) - 1U)
#define GN_KV_VERSION_SHIFT 11U
/* Maximum time by which another member's clock may be ahead of the local clock. */
#define GN_KV_DRIFT_MS UINT64_C(300000)

static inline uint64_t gn_kv_version_at(uint64_t ms)
{
    return ms << GN_KV_VERSION_SHIFT;
}

static inline uint64_t gn_kv_version_ms(uint64_t version)
{
    return version >> GN_KV_VERSION_SHIFT;
}

/* Returns true if `version` is more than GN_KV_DRIFT_MS in the future. This applies only to arriving entries,
 * because a stored entry in the future can also mean that the local clock is slow. */
static inline bool gn_kv_version_is_ahead(uint64_t version, uint64_t wall_ms)
{
    return gn_kv_version_ms(version) > wall_ms + GN_KV_DRIFT_MS;
}

/* Returns the version for a new write and stores it in `*seen`, the highest version seen so far. The result is the
 * current time or `*seen` + 1, whichever is higher. If `*seen` is too far in the future it is ignored, so that
 * versions recover as soon as a wrong clock is corrected. */
static inline uint64_t gn_kv_version_next(uint64_t *seen, uint64_t wall_ms)
{
    const uint64_t now = gn_kv_version_at(wall_ms);
    const bool follow = now <= *seen && !gn_kv_version_is_ahead(*seen, wall_ms);
    *seen = follow ? *seen + 1U : now;
    return *seen;
}

#endif
