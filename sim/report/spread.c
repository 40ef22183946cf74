/* sim/report/spread.c - a logarithmic histogram whose bin is computed from the leading bits of a value. */
#include "sim/report/spread.h"

#include "base/check.h"

static unsigned class_of(gn_time_us value)
{
    unsigned bits = GN_SPREAD_LEAST_BITS;

    if (value >> GN_SPREAD_LEAST_BITS == 0) {
        return 0;
    }
    while (bits < GN_SPREAD_MOST_BITS && value >> (bits + 1U) != 0) {
        bits++;
    }
    if (bits == GN_SPREAD_MOST_BITS) {
        return GN_SPREAD_CLASSES - 1U;
    }
    uint64_t step = (value - (UINT64_C(1) << bits)) * GN_SPREAD_STEPS >> bits;
    return 1U + (bits - GN_SPREAD_LEAST_BITS) * GN_SPREAD_STEPS + (unsigned)step;
}

void gn_spread_add(struct gn_spread *s, gn_time_us value)
{
    s->len++;
    s->count[class_of(value)]++;
}

void gn_spread_merge(struct gn_spread *s, const struct gn_spread *other)
{
    s->len += other->len;
    for (unsigned i = 0; i < GN_SPREAD_CLASSES; i++) {
        s->count[i] += other->count[i];
    }
}

gn_time_us gn_spread_from(unsigned class)
{
    GN_CHECK(class <= GN_SPREAD_CLASSES);
    if (class == 0) {
        return 0;
    }
    unsigned bits = GN_SPREAD_LEAST_BITS + (class - 1U) / GN_SPREAD_STEPS, step = (class - 1U) % GN_SPREAD_STEPS;
    return (UINT64_C(1) << bits) + ((UINT64_C(1) << bits) * step / GN_SPREAD_STEPS);
}

gn_time_us gn_spread_at(const struct gn_spread *s, unsigned permille)
{
    uint64_t rank = s->len > 0 ? 1U + (s->len - 1U) * permille / 1000U : 0, before = 0;

    for (unsigned i = 0; rank > 0 && i < GN_SPREAD_CLASSES; i++) {
        if (before + s->count[i] >= rank) {
            gn_time_us from = gn_spread_from(i), to = gn_spread_from(i + 1U);
            return from + (to - from) * (rank - before) / (s->count[i] + 1U);
        }
        before += s->count[i];
    }
    return 0;
}
