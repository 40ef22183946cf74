/* sim/testbed/clock.h - the clocks of one simulated machine, with drift, jumps and sleep.
 *
 * The monotonic clock stops during a suspend. The wall clock keeps running and can jump. Drift affects both clocks.
 */
#ifndef GN_SIM_TESTBED_CLOCK_H
#define GN_SIM_TESTBED_CLOCK_H

#include <stdint.h>

#include "base/time.h"

#define GN_CLOCK_DRIFT_MAX 100000 /* Maximum drift in parts per million. */

enum gn_clock_sleep {
    GN_CLOCK_AWAKE,
    GN_CLOCK_FROZEN,    /* The process is paused. Incoming packets are queued, and both clocks keep running. */
    GN_CLOCK_SUSPENDED, /* The machine is suspended. Incoming packets are lost, and the monotonic clock stops. */
};

struct gn_clock {
    gn_time_us anchor; /* The true (simulation) time at which the field `at` was last updated. */
    gn_time_us at;     /* Value of the monotonic clock at `anchor`. */
    /* Offset of the wall clock from the monotonic clock, not counting the simulation's fixed start date. */
    int64_t wall_off_us;
    gn_time_us until; /* True time at which the current sleep ends. */
    int32_t drift_ppm;
    enum gn_clock_sleep sleep;
};

/* Initializes an accurate clock. */
void gn_clock_init(struct gn_clock *c, gn_time_us now);
/* Returns the monotonic clock's value at the true time `now`, which must not precede the clock's last change. */
gn_time_us gn_clock_at(const struct gn_clock *c, gn_time_us now);
/* Returns the true time at which the monotonic clock reaches `at`, rounded up. GN_TIME_NEVER is returned unchanged.
 * For a suspended machine, the result ignores the suspend. */
gn_time_us gn_clock_when(const struct gn_clock *c, gn_time_us at);
/* Returns the wall clock's value at the true time `now`, on the same scale as the true time. The result is clamped
 * at 0. */
gn_time_us gn_clock_wall(const struct gn_clock *c, gn_time_us now);

/* Sets the drift. The magnitude of `ppm` must not exceed GN_CLOCK_DRIFT_MAX. */
void gn_clock_drift(struct gn_clock *c, int32_t ppm, gn_time_us now);
/* Moves the wall clock by `by_us`, which may be negative. */
void gn_clock_jump(struct gn_clock *c, int64_t by_us);
/* Puts the machine to sleep until the true time `until`, replacing any current sleep. */
void gn_clock_sleep(struct gn_clock *c, enum gn_clock_sleep sleep, gn_time_us until, gn_time_us now);
void gn_clock_wake(struct gn_clock *c, gn_time_us now);

#endif
