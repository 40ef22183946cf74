/* overlay/kad/rtt.c - estimates round-trip times with integer arithmetic. */
#include "overlay/kad/rtt.h"

#include <string.h>

#define SAMPLE_MAX_US GN_MINUTES(1)
#define RING_UNIT_US 32U
#define KEPT_UNIT_US 16U
#define SAMPLES_NEEDED 8U

void gn_rtt_sample(struct gn_rtt *r, gn_time_us sample_us)
{
    uint32_t s = (uint32_t)gn_time_min(sample_us, SAMPLE_MAX_US);

    if (s == 0) {
        s = 1;
    }
    if (r->srtt_us == 0) {
        r->srtt_us = s;
        r->rttvar_us = s / 2U;
        return;
    }
    uint32_t diff = s > r->srtt_us ? s - r->srtt_us : r->srtt_us - s;
    r->rttvar_us = r->rttvar_us - r->rttvar_us / 4U + diff / 4U;
    r->srtt_us = r->srtt_us - r->srtt_us / 8U + s / 8U;
    if (r->srtt_us == 0) {
        r->srtt_us = 1;
    }
}

gn_time_us gn_rtt_soft(const struct gn_rtt *r)
{
    gn_time_us soft = (gn_time_us)r->srtt_us + 4U * (gn_time_us)r->rttvar_us;

    return gn_time_min(gn_time_max(soft, GN_RTT_SOFT_MIN_US), GN_RTT_SOFT_MAX_US);
}

gn_time_us gn_rtt_stretch(const struct gn_rtt *r, gn_time_us timeout)
{
    const gn_time_us rto = r->srtt_us + gn_time_max(r->srtt_us, 4U * (gn_time_us)r->rttvar_us);

    return rto <= GN_SECONDS(1) ? timeout : timeout / GN_MS(1) * gn_time_min(rto, GN_RTT_STRETCH_MAX_US) / GN_MS(1);
}

/* Encodes a number as an 8-bit float. Values below 16 are stored exactly. Larger values use 4 bits of exponent and 4
 * bits of mantissa. */
static uint8_t short_of(uint32_t units)
{
    unsigned exponent = 0;

    while (units >> exponent >= 32U) {
        exponent++;
    }
    if (units < 16U) {
        return (uint8_t)units;
    }
    return exponent < 15U ? (uint8_t)((exponent + 1U) << 4U | (units >> exponent & 15U)) : UINT8_MAX;
}

static uint32_t units_of(uint8_t brief)
{
    return brief < 16U ? brief : (16U | (brief & 15U)) << ((brief >> 4U) - 1U);
}

struct gn_rtt gn_rtt_of(struct gn_rtt_kept kept)
{
    return (struct gn_rtt){.srtt_us = kept.srtt * KEPT_UNIT_US, .rttvar_us = units_of(kept.rttvar) * KEPT_UNIT_US};
}

struct gn_rtt_kept gn_rtt_keep(const struct gn_rtt *r)
{
    uint32_t units = r->srtt_us / KEPT_UNIT_US + (r->srtt_us % KEPT_UNIT_US >= KEPT_UNIT_US / 2U);

    units = units == 0 && r->srtt_us != 0 ? 1U : units;
    return (struct gn_rtt_kept){.srtt = (uint16_t)(units < UINT16_MAX ? units : UINT16_MAX),
                                .rttvar = short_of((r->rttvar_us + KEPT_UNIT_US / 2U) / KEPT_UNIT_US)};
}

void gn_rtt_first_init(struct gn_rtt_first *f)
{
    memset(f, 0, sizeof *f);
    f->p95_us = (uint32_t)GN_RTT_FIRST_START_US;
}

/* Returns the 95th percentile of the samples: the second largest if there are at least 20, and otherwise the
 * largest. */
static uint16_t percentile_95(const struct gn_rtt_first *f)
{
    uint16_t top = 0;
    uint16_t second = 0;

    for (unsigned i = 0; i < f->len; i++) {
        if (f->ring[i] > top) {
            second = top;
            top = f->ring[i];
        } else if (f->ring[i] > second) {
            second = f->ring[i];
        }
    }
    return f->len >= 20U ? second : top;
}

void gn_rtt_first_sample(struct gn_rtt_first *f, gn_time_us sample_us)
{
    gn_time_us units = sample_us / RING_UNIT_US;

    f->ring[f->next] = units > UINT16_MAX ? UINT16_MAX : (uint16_t)units;
    f->next = (uint8_t)((f->next + 1U) % GN_RTT_FIRST_SAMPLES);
    if (f->len < GN_RTT_FIRST_SAMPLES) {
        f->len++;
    }
    if (f->len >= SAMPLES_NEEDED) {
        f->p95_us = (uint32_t)percentile_95(f) * RING_UNIT_US;
    }
}

gn_time_us gn_rtt_first_soft(const struct gn_rtt_first *f)
{
    return gn_time_min(gn_time_max(f->p95_us, GN_RTT_FIRST_MIN_US), GN_RTT_FIRST_MAX_US);
}
