/* base/os_clock.h - reads the system clocks. All functions are thread-safe and cannot fail. */
#ifndef GN_BASE_OS_CLOCK_H
#define GN_BASE_OS_CLOCK_H

#include <stdint.h>

#include <ghostnet/util.h>

#include "base/stamp.h"
#include "base/time.h"

/* Returns CLOCK_BOOTTIME in microseconds. This clock keeps running during a suspend, so a jump relative to
 * gn_os_clock_now gives the length of a suspend. */
gn_time_us gn_os_clock_boot(void);
/* Returns the wall-clock time in milliseconds since 1970, or 0 if the clock is set to an earlier date. */
uint64_t gn_os_clock_wall_ms(void);
/* Returns the wall-clock time of the boot in milliseconds. The result changes only when the wall clock is adjusted. */
int64_t gn_os_clock_booted_ms(void);
/* Returns the milliseconds by which the wall clock was set forward since the previous call with `*booted_ms`. Returns 0
 * for the first call, before which `*booted_ms` must be 0. */
int64_t gn_os_clock_step_ms(int64_t *booted_ms);
/* Writes the current wall-clock time to `out` in the format of gn_stamp_print_ms. */
void gn_os_clock_stamp(char out[GN_STAMP_MAX]);

#endif
