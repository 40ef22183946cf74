/* sim/testbed/path.c - models a queue by the time at which it drains, and burst loss by alternating good and bad
 * periods. */
#include "sim/testbed/path.h"

#include "base/check.h"
#include "sim/engine/draw.h"

/* First gn_draw counter value for the lengths of a link's periods with and without burst loss. */
#define TURN UINT64_C(0x4000000000000000)
#define NARROW UINT64_C(0x5000000000000000) /* The gn_draw counter that selects links with a small MTU. */
/* If an idle link has passed through this many periods with and without burst loss, the remaining periods up to the
 * present are skipped. */
#define TURNS_MAX 1024U

static gn_time_us draw_turn_length(const struct gn_path *p, uint64_t seed, uint32_t place, uint32_t good_us,
                                   uint32_t bad_us)
{
    uint64_t draw = gn_draw(seed, place, GN_DRAW_LOSS, TURN + p->turns);

    return gn_draw_exponential(draw, (p->turns & 1U) != 0 ? bad_us : good_us) + 1U;
}

bool gn_path_is_bad(struct gn_path *p, uint64_t seed, uint32_t place, uint32_t good_us, uint32_t bad_us, gn_time_us now)
{
    GN_CHECK(good_us > 0 && bad_us > 0);
    if (p->turns_at == 0) {
        /* The link's first period without burst loss starts at time 0, regardless of when the link is first used. */
        p->turns_at = draw_turn_length(p, seed, place, good_us, bad_us);
    }
    for (unsigned i = 0; p->turns_at <= now; i++) {
        p->turns++;
        if (i == TURNS_MAX) { /* Skipping ahead is valid, because the exponential distribution is memoryless. */
            p->turns_at = now;
        }
        p->turns_at += draw_turn_length(p, seed, place, good_us, bad_us);
    }
    return (p->turns & 1U) != 0;
}

gn_time_us gn_path_queue(gn_time_us *free, uint32_t kbit, uint32_t queue_bytes, uint32_t bytes, bool waits,
                         gn_time_us now)
{
    gn_time_us waiting = gn_time_sub(*free, now);

    GN_CHECK(kbit > 0);
    if (!waits && waiting > 0 && waiting * kbit / 8000U + bytes > queue_bytes) {
        return GN_TIME_NEVER;
    }
    *free = gn_time_max(*free, now) + (uint64_t)bytes * 8000U / kbit;
    return *free;
}

bool gn_path_is_narrow(uint64_t seed, uint32_t place, uint32_t share_ppm)
{
    return share_ppm > 0 && gn_draw_hit(gn_draw(seed, place, GN_DRAW_FAULT, NARROW), share_ppm);
}
