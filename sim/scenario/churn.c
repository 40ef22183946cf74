/* sim/scenario/churn.c - draws session lengths and models the daily cycle. */
#include "sim/scenario/churn.h"

#include "sim/engine/draw.h"

/* The gn_draw counter values for the churn decisions of one node. */
#define DRAW_GRACEFUL (UINT64_C(1) << 40U)
#define DRAW_FRESH (UINT64_C(2) << 40U)
#define DRAW_CORE (UINT64_C(3) << 40U)
#define DRAW_ZONE (DRAW_CORE + 1U)

#define HOUR GN_HOURS(1)
#define DAY_HOURS 24U

/* Activity by local hour h, computed as 1000 * cos(2 pi (h - 16) / 24). It peaks at 16:00 and is lowest at 04:00. */
static const int16_t day_curve[DAY_HOURS] = {-500, -707, -866, -966, -1000, -966, -866, -707, -500, -259, 0, 259,
                                             500,  707,  866,  966,  1000,  966,  866,  707,  500,  259,  0, -259};

const struct gn_churn_preset gn_churn_presets[] = {
    {.name = "none", .churn = {.core_percent = 0}},
    {.name = "kad",
     .churn = {.session = {GN_DISTRIBUTION_WEIBULL, 680, GN_SECONDS(14900)},
               .offline = {GN_DISTRIBUTION_EXPONENTIAL, 0, GN_MINUTES(30)},
               .graceful_percent = 50}},
    {.name = "files",
     .churn = {.session = {GN_DISTRIBUTION_WEIBULL, 620, GN_MINUTES(240)},
               .offline = {GN_DISTRIBUTION_EXPONENTIAL, 0, GN_HOURS(2)},
               .graceful_percent = 50}},
    {.name = "ipfs",
     .churn = {.session = {GN_DISTRIBUTION_WEIBULL, 795,
                           GN_SECONDS(11417)}, /* The median session is 2 h, and 12.4% of sessions exceed 8 h. */
               .offline = {GN_DISTRIBUTION_EXPONENTIAL, 0, GN_HOURS(1)},
               .core_percent = 55,
               .graceful_percent = 30,
               .fresh_percent = 50}},
    {.name = "opendht",
     /* The mean is 600 s / -ln(0.15), so 85% of the nodes leave within ten minutes. */
     .churn = {.session = {GN_DISTRIBUTION_EXPONENTIAL, 0, GN_MS(316271)},
               .offline = {GN_DISTRIBUTION_FIXED, 0, 0},
               .fresh_percent = 100}},
    {.name = "bamboo",
     /* A median of 84 s corresponds to this mean (median = mean * ln 2). */
     .churn = {.session = {GN_DISTRIBUTION_EXPONENTIAL, 0, GN_MS(121184)},
               .offline = {GN_DISTRIBUTION_FIXED, 0, 0},
               .fresh_percent = 100}},
    {0},
};

static bool draw_churn_chance(uint64_t seed, uint32_t place, uint64_t counter, unsigned percent)
{
    return percent > 0 && gn_draw_below(gn_draw(seed, place, GN_DRAW_CHURN, counter), 100U) < percent;
}

bool gn_churn_is_core(const struct gn_churn *c, uint64_t seed, uint32_t place)
{
    return draw_churn_chance(seed, place, DRAW_CORE, c->core_percent);
}

gn_time_us gn_churn_session(const struct gn_churn *c, uint64_t seed, uint32_t place, uint32_t life)
{
    if (c->session.kind == GN_DISTRIBUTION_NEVER || gn_churn_is_core(c, seed, place)) {
        return GN_TIME_NEVER;
    }
    return gn_distribution_draw(&c->session, gn_draw(seed, place, GN_DRAW_CHURN, UINT64_C(2) * life));
}

/* Returns a node's time zone in hours east of UTC. 45% of the nodes are in East Asia, 30% in Europe and 25% in
 * America. */
static unsigned zone_of(uint64_t seed, uint32_t place)
{
    uint32_t x = gn_draw_below(gn_draw(seed, place, GN_DRAW_CHURN, DRAW_ZONE), 100U);

    return x < 45U ? 8U : x < 75U ? 1U : 18U;
}

/* Adjusts an offline period for the time of day. In an hour with half the average activity, the period elapses at
 * half speed. */
static gn_time_us stretch_by_hour(gn_time_us span, unsigned percent, unsigned zone, gn_time_us now)
{
    gn_time_us end = now;

    while (end - now < GN_DISTRIBUTION_MOST) {
        unsigned hour = (unsigned)((end / HOUR + zone) % DAY_HOURS);
        /* A pace of 100,000 is the average activity. */
        uint64_t pace = (uint64_t)(100000 + (int64_t)percent * day_curve[hour]);
        gn_time_us left = HOUR - end % HOUR, passes = left * pace / 100000U;
        if (passes > span) {
            return end - now + span * 100000U / pace;
        }
        span -= passes;
        end += left;
    }
    return GN_DISTRIBUTION_MOST;
}

gn_time_us gn_churn_offline(const struct gn_churn *c, uint64_t seed, uint32_t place, uint32_t life, gn_time_us now)
{
    gn_time_us span = gn_distribution_draw(&c->offline, gn_draw(seed, place, GN_DRAW_CHURN, UINT64_C(2) * life + 1U));

    if (c->day_percent == 0 || span == GN_TIME_NEVER) {
        return span;
    }
    return stretch_by_hour(span, c->day_percent, zone_of(seed, place), now);
}

bool gn_churn_is_graceful(const struct gn_churn *c, uint64_t seed, uint32_t place, uint32_t life)
{
    return draw_churn_chance(seed, place, DRAW_GRACEFUL + life, c->graceful_percent);
}

bool gn_churn_is_fresh(const struct gn_churn *c, uint64_t seed, uint32_t place, uint32_t life)
{
    return draw_churn_chance(seed, place, DRAW_FRESH + life, c->fresh_percent);
}

/* ---- The steady state ---- */

/* The simulated sessions that precede the run are numbered from this value, so that their random numbers differ from
 * those of the run. */
#define PAST_LIVES (UINT32_C(1) << 30U)
#define PAST_TURNS 20U /* Approximate number of sessions simulated before the run to reach the steady state. */
#define PAST_LIVES_MAX 1000U
#define WARM_UP_MAX GN_HOURS(6)

void gn_churn_steady(struct gn_churn_turn *out, const struct gn_churn *c, uint64_t seed, uint32_t place)
{
    gn_time_us past = PAST_TURNS * gn_time_min(gn_time_add(c->session.scale, c->offline.scale), GN_DISTRIBUTION_MOST),
               at = 0;

    /* Round down to whole days so that the history ends at the hour at which the run starts. */
    past -= past % GN_HOURS(DAY_HOURS) * (c->day_percent > 0);
    for (uint32_t i = 0; i < PAST_LIVES_MAX; i++) {
        gn_time_us session = gn_churn_session(c, seed, place, PAST_LIVES + i);
        at = gn_time_add(at, session);
        if (at > past) {
            *out = (struct gn_churn_turn){.up = true, .left = at == GN_TIME_NEVER ? at : at - past};
            return;
        }
        at = gn_time_add(at, gn_churn_offline(c, seed, place, PAST_LIVES + i, at));
        if (at > past) {
            *out = (struct gn_churn_turn){.left = at == GN_TIME_NEVER ? at : at - past};
            return;
        }
    }
    *out = (struct gn_churn_turn){.up = true, .left = gn_churn_session(c, seed, place, PAST_LIVES)};
}

gn_time_us gn_churn_warm_up(const struct gn_churn *c)
{
    if (c->session.kind == GN_DISTRIBUTION_NEVER || c->offline.kind == GN_DISTRIBUTION_NEVER ||
        c->core_percent >= 100) {
        return 0;
    }
    return gn_time_min((c->session.scale + c->offline.scale) / 2U, WARM_UP_MAX);
}
