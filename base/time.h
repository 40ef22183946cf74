/* base/time.h - time types, and arithmetic on them that cannot overflow.
 *
 * gn_time_us is a duration in microseconds, or a monotonic time since an arbitrary origin. The time is read from the
 * system clock or from the simulator. gn_wall_s is a wall-clock time in seconds since 1970 (UTC). No function here
 * reads a clock.
 */
#ifndef GN_BASE_TIME_H
#define GN_BASE_TIME_H

#include <stdint.h>

#include <ghostnet/types.h>

/* Returns `t` + `d`, or GN_TIME_NEVER if the sum overflows. */
gn_time_us gn_time_add(gn_time_us t, gn_time_us d);
/* Returns `later` - `earlier`, or 0 if that would be negative. Returns GN_TIME_NEVER if `later` is GN_TIME_NEVER. */
gn_time_us gn_time_sub(gn_time_us later, gn_time_us earlier);
/* Returns the smaller of two times. */
gn_time_us gn_time_min(gn_time_us a, gn_time_us b);
/* Returns the larger of two times. */
gn_time_us gn_time_max(gn_time_us a, gn_time_us b);
/* Converts `t` to seconds, rounded down and limited to UINT32_MAX. */
uint32_t gn_time_seconds(gn_time_us t);

#endif
