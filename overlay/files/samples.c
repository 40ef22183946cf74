/* overlay/files/samples.c - selects samples with a gear hash, and stores their offsets in a direct-mapped table. */
#include "overlay/files/samples.h"

#include "overlay/files/gear.h"

#define SPACING_MIN 4096U
#define SLOTS_MAX (UINT32_C(1) << 20U)
#define SLOTS_PER_SAMPLE 4U
#define OFFSET_BITS 44U
#define OFFSET_MASK ((UINT64_C(1) << OFFSET_BITS) - 1U) /* As an offset, this value marks a repeated sample. */

struct gn_samples {
    const struct gn_alloc *alloc;
    uint64_t gear[GN_GEAR_ENTRIES];
    uint64_t threshold; /* A hash below this value is a sample. */
    uint64_t hash, position;
    size_t slots_len;
    uint64_t slots[]; /* Each slot is 0, or has 20 bits of a sample's fingerprint above its offset. */
};

struct gn_samples *gn_samples_new(const struct gn_alloc *alloc, uint64_t length)
{
    uint64_t spacing = SPACING_MIN;
    while (length / spacing >= SLOTS_MAX / SLOTS_PER_SAMPLE)
        spacing *= 2U;
    const size_t slots = (size_t)(length / spacing + 1U) * SLOTS_PER_SAMPLE;
    struct gn_samples *s = gn_alloc_zeroed(alloc, 1, sizeof *s + slots * sizeof *s->slots);
    if (!s)
        return NULL;
    s->alloc = alloc;
    s->threshold = UINT64_MAX / spacing;
    s->slots_len = slots;
    gn_gear_init(s->gear);
    return s;
}

void gn_samples_free(struct gn_samples *s)
{
    if (s)
        gn_alloc_free(s->alloc, s);
}

/* Advances *at past the next sample, whose hash is left in *hash. Returns false at the end of `bytes`. */
static bool next_sample(const struct gn_samples *s, uint64_t *hash, size_t *at, struct gn_slice bytes)
{
    uint64_t h = *hash;
    size_t i = *at;
    bool is_found = false;
    while (!is_found && i < bytes.len) {
        h = (h << 1U) + s->gear[bytes.data[i++]];
        is_found = h < s->threshold;
    }
    *hash = h;
    *at = i;
    return is_found;
}

void gn_samples_add(struct gn_samples *s, struct gn_slice bytes)
{
    for (size_t at = 0; next_sample(s, &s->hash, &at, bytes);) {
        const uint64_t print = gn_gear_scramble(s->hash);
        uint64_t *slot = &s->slots[(uint32_t)print % s->slots_len];
        if (*slot == 0)
            *slot = (print & ~OFFSET_MASK) | ((s->position + at) & OFFSET_MASK);
        else if ((*slot ^ print) <= OFFSET_MASK)
            *slot |= OFFSET_MASK;
    }
    s->position += bytes.len;
}

uint64_t gn_samples_position(const struct gn_samples *s)
{
    return s->position;
}

size_t gn_samples_match(const struct gn_samples *s, struct gn_sample_match *out, size_t cap, struct gn_slice bytes)
{
    uint64_t hash = 0;
    size_t len = 0;
    for (size_t at = 0; len < cap && next_sample(s, &hash, &at, bytes);) {
        const uint64_t print = gn_gear_scramble(hash), slot = s->slots[(uint32_t)print % s->slots_len];
        if (slot != 0 && (slot ^ print) <= OFFSET_MASK && (slot & OFFSET_MASK) != OFFSET_MASK)
            out[len++] = (struct gn_sample_match){.at = at, .start = (int64_t)(slot & OFFSET_MASK) - (int64_t)at};
    }
    return len;
}
