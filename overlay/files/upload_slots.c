/* overlay/files/upload_slots.c - adapts the number of upload slots to the measured upload rate. */
#include "overlay/files/upload_slots.h"

/* A measurement ends after this time or this number of bytes, so that a fast uplink is recognised early. */
#define MEASURE_TIME GN_SECONDS(1)
#define MEASURE_BYTES (UINT64_C(1) << 20U)
#define FORGET_AFTER GN_SECONDS(10)
#define SLOT_RATE (UINT64_C(256) * 1024U)

static void adapt_limit(struct gn_upload_slots *s, uint32_t busy, uint64_t rate)
{
    const bool is_near_peak = rate > s->peak - s->peak / 4U && rate < s->peak + s->peak / 4U;
    if (!is_near_peak && busy >= s->limit)
        s->limit += (s->limit + 1U) / 2U;
    else if (is_near_peak && s->limit > GN_UPLOAD_SLOTS_MIN)
        s->limit--;
    s->peak = rate > s->peak ? rate : s->peak;
}

bool gn_upload_slots_admit(struct gn_upload_slots *s, uint32_t busy, uint64_t delivered, gn_time_us now)
{
    const gn_time_us elapsed = gn_time_sub(now, s->since);
    const uint64_t bytes = delivered > s->delivered ? delivered - s->delivered : 0;
    if (s->limit == 0 || elapsed > FORGET_AFTER) {
        *s = (struct gn_upload_slots){.limit = GN_UPLOAD_SLOTS_MIN, .since = now, .delivered = delivered};
    } else if (elapsed >= MEASURE_TIME || (bytes >= MEASURE_BYTES && elapsed > 0)) {
        adapt_limit(s, busy, bytes * GN_SECONDS(1) / elapsed);
        s->since = now;
        s->delivered = delivered;
    }
    return busy < s->limit || busy < s->peak / SLOT_RATE;
}
