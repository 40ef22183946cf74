/* sim/testbed/clock.c - models a clock as a piecewise linear function of the true time. */
#include "sim/testbed/clock.h"

#include "base/check.h"

#define MILLION 1000000

/* Returns how far the clock advances during `span` of true time. */
static gn_time_us shown_time(const struct gn_clock *c, gn_time_us span)
{
    uint64_t rate = (uint64_t)(MILLION + c->drift_ppm);

    return span / MILLION * rate + span % MILLION * rate / MILLION;
}

void gn_clock_init(struct gn_clock *c, gn_time_us now)
{
    *c = (struct gn_clock){.anchor = now, .at = now};
}

gn_time_us gn_clock_at(const struct gn_clock *c, gn_time_us now)
{
    return c->sleep == GN_CLOCK_SUSPENDED ? c->at : c->at + shown_time(c, gn_time_sub(now, c->anchor));
}

gn_time_us gn_clock_when(const struct gn_clock *c, gn_time_us at)
{
    uint64_t rate = (uint64_t)(MILLION + c->drift_ppm);
    gn_time_us span = gn_time_sub(at, c->at);

    if (at == GN_TIME_NEVER || span > GN_TIME_NEVER / MILLION) {
        return GN_TIME_NEVER;
    }
    return c->anchor + (span * MILLION + rate - 1U) / rate;
}

gn_time_us gn_clock_wall(const struct gn_clock *c, gn_time_us now)
{
    /* The wall clock keeps running during a suspend, so it is computed from the anchor instead of the monotonic
     * clock. */
    int64_t wall = (int64_t)(c->at + shown_time(c, gn_time_sub(now, c->anchor))) + c->wall_off_us;

    return wall > 0 ? (gn_time_us)wall : 0;
}

void gn_clock_drift(struct gn_clock *c, int32_t ppm, gn_time_us now)
{
    GN_CHECK(ppm >= -GN_CLOCK_DRIFT_MAX && ppm <= GN_CLOCK_DRIFT_MAX && c->sleep != GN_CLOCK_SUSPENDED);
    c->at = gn_clock_at(c, now);
    c->anchor = now;
    c->drift_ppm = ppm;
}

void gn_clock_jump(struct gn_clock *c, int64_t by_us)
{
    c->wall_off_us += by_us;
}

void gn_clock_sleep(struct gn_clock *c, enum gn_clock_sleep sleep, gn_time_us until, gn_time_us now)
{
    gn_clock_wake(c, now);
    c->at = gn_clock_at(c, now);
    c->anchor = now;
    c->sleep = sleep;
    c->until = until;
}

void gn_clock_wake(struct gn_clock *c, gn_time_us now)
{
    if (c->sleep == GN_CLOCK_SUSPENDED) {
        c->wall_off_us += (int64_t)shown_time(c, gn_time_sub(now, c->anchor));
        c->anchor = now;
    }
    c->sleep = GN_CLOCK_AWAKE;
    c->until = 0;
}
