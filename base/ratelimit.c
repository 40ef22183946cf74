/* base/ratelimit.c - token buckets.
 *
 * A bucket counts millionths of a token, so that the elapsed microseconds times the rate per second is exact.
 * GN_RATELIMIT_MAX keeps burst * 10^6 within 64 bits.
 */
#include "base/ratelimit.h"

#define MILLION UINT64_C(1000000)
/* The table is set-associative, with this many entries per set. A client group can occupy any entry of its set. */
#define WAYS 8U
#define PLACES_FIRST 1U /* Initial table size. Most tables track only one client group. */
#define PLACES_MAX (UINT32_C(1) << 30U)

void gn_ratelimit_init(struct gn_ratelimit *r, uint64_t rate_per_s, uint64_t burst, gn_time_us now)
{
    r->rate = rate_per_s < GN_RATELIMIT_MAX ? rate_per_s : GN_RATELIMIT_MAX;
    r->burst = burst < GN_RATELIMIT_MAX ? burst : GN_RATELIMIT_MAX;
    r->level = r->burst * MILLION;
    r->at_us = now;
}

static void refill_tokens(struct gn_ratelimit *r, gn_time_us now)
{
    uint64_t missing = r->burst * MILLION - r->level;
    gn_time_us elapsed = gn_time_sub(now, r->at_us);

    r->at_us = gn_time_max(now, r->at_us);
    if (r->rate == 0 || missing == 0) {
        return;
    }
    /* Compare before multiplying, because the product could overflow after a long idle time. */
    r->level += elapsed > missing / r->rate ? missing : elapsed * r->rate;
}

bool gn_ratelimit_take(struct gn_ratelimit *r, uint64_t tokens, gn_time_us now)
{
    refill_tokens(r, now);
    if (tokens > r->burst || tokens * MILLION > r->level) {
        return false;
    }
    r->level -= tokens * MILLION;
    return true;
}

gn_time_us gn_ratelimit_ready(struct gn_ratelimit *r, uint64_t tokens, gn_time_us now)
{
    uint64_t missing;

    refill_tokens(r, now);
    if (tokens > r->burst) {
        return GN_TIME_NEVER;
    }
    if (tokens * MILLION <= r->level) {
        return now;
    }
    if (r->rate == 0) {
        return GN_TIME_NEVER;
    }
    missing = tokens * MILLION - r->level;
    return gn_time_add(r->at_us, (missing + r->rate - 1U) / r->rate);
}

uint64_t gn_ratelimit_level(struct gn_ratelimit *r, gn_time_us now)
{
    refill_tokens(r, now);
    return r->level / MILLION;
}

/* ---- The table, a set-associative cache in which the hash of a group selects a set of eight slots ---- */

/* One entry of the rate limit table. The entry is free if `missing` is 0, because a full token bucket is the same as
 * a new one. */
struct gn_ratelimit_place {
    uint64_t group;
    uint64_t missing; /* Amount by which the bucket is below full, in millionths of a token. */
    gn_time_us at_us;
};

void gn_ratelimit_table_init(struct gn_ratelimit_table *t, const struct gn_alloc *alloc, uint64_t rate_per_s,
                             uint64_t burst, uint32_t limit)
{
    limit = limit > 0 ? limit : 1;
    *t = (struct gn_ratelimit_table){.alloc = alloc,
                                     .rate = rate_per_s < GN_RATELIMIT_MAX ? rate_per_s : GN_RATELIMIT_MAX,
                                     .burst = burst < GN_RATELIMIT_MAX ? burst : GN_RATELIMIT_MAX,
                                     .limit = limit < PLACES_MAX ? limit : PLACES_MAX};
}

void gn_ratelimit_table_salt(struct gn_ratelimit_table *t, uint64_t salt)
{
    gn_ratelimit_table_fini(t);
    t->salt = salt;
}

void gn_ratelimit_table_fini(struct gn_ratelimit_table *t)
{
    gn_alloc_free(t->alloc, t->places);
    t->places = NULL;
    t->cap = 0;
}

static void refill_place(const struct gn_ratelimit_table *t, struct gn_ratelimit_place *p, gn_time_us now)
{
    gn_time_us elapsed = gn_time_sub(now, p->at_us);

    p->at_us = gn_time_max(now, p->at_us);
    if (t->rate > 0) {
        p->missing -= elapsed > p->missing / t->rate ? p->missing : elapsed * t->rate;
    }
}

static struct gn_ratelimit_place *places_of_group(const struct gn_ratelimit_table *t, uint64_t group)
{
    uint64_t x = (group ^ t->salt) * UINT64_C(0x9e3779b97f4a7c15);

    x = (x ^ x >> 32U) * (t->salt | 1U);
    return t->cap <= WAYS ? t->places : &t->places[(x >> 32U & (t->cap / WAYS - 1U)) * WAYS];
}

/* Returns the table entry of the client group `group`. If the group has none, returns a free entry in its set, or
 * otherwise the entry with the most tokens. Returns NULL if the table has no entries yet. */
static struct gn_ratelimit_place *find_place(const struct gn_ratelimit_table *t, uint64_t group, gn_time_us now)
{
    struct gn_ratelimit_place *set = places_of_group(t, group), *least = NULL;
    uint32_t ways = t->cap < WAYS ? t->cap : WAYS;

    for (uint32_t i = 0; i < ways; i++) {
        if (set[i].group == group && set[i].missing > 0) {
            return &set[i];
        }
    }
    for (uint32_t i = 0; i < ways && !(least && least->missing == 0); i++) {
        refill_place(t, &set[i], now);
        least = !least || set[i].missing < least->missing ? &set[i] : least;
    }
    return least;
}

/* Doubles the number of slots. Each set splits in two, so every existing bucket still fits. Returns false if the
 * table has reached its limit or there is no memory. */
static bool double_places(struct gn_ratelimit_table *t, gn_time_us now)
{
    struct gn_ratelimit_table bigger = *t;

    bigger.cap = t->cap > 0 ? t->cap * 2U : PLACES_FIRST;
    if (t->cap >= t->limit) {
        return false;
    }
    bigger.places = gn_alloc_zeroed(t->alloc, bigger.cap, sizeof *bigger.places);
    if (!bigger.places) {
        return false;
    }
    for (uint32_t i = 0; i < t->cap; i++) {
        if (t->places[i].missing > 0) {
            *find_place(&bigger, t->places[i].group, now) = t->places[i];
        }
    }
    gn_alloc_free(t->alloc, t->places);
    *t = bigger;
    return true;
}

bool gn_ratelimit_table_take(struct gn_ratelimit_table *t, uint64_t group, uint64_t tokens, gn_time_us now)
{
    struct gn_ratelimit_place *p = find_place(t, group, now);

    while (!p || (p->missing > 0 && p->group != group)) {
        if (!double_places(t, now)) {
            break;
        }
        p = find_place(t, group, now);
    }
    if (!p) {
        return false;
    }
    if (p->group != group || p->missing == 0) {
        *p = (struct gn_ratelimit_place){.group = group, .at_us = now};
    }
    refill_place(t, p, now);
    if (tokens > t->burst || tokens * MILLION > t->burst * MILLION - p->missing) {
        return false;
    }
    p->missing += tokens * MILLION;
    return true;
}

uint64_t gn_ratelimit_table_level(const struct gn_ratelimit_table *t, uint64_t group, gn_time_us now)
{
    struct gn_ratelimit_place *p = find_place(t, group, now);

    if (!p || p->group != group || p->missing == 0) {
        return t->burst;
    }
    refill_place(t, p, now);
    return (t->burst * MILLION - p->missing) / MILLION;
}

uint32_t gn_ratelimit_table_len(const struct gn_ratelimit_table *t, gn_time_us now)
{
    uint32_t len = 0;

    for (uint32_t i = 0; i < t->cap; i++) {
        struct gn_ratelimit_place p = t->places[i];

        refill_place(t, &p, now);
        len += p.missing > 0;
    }
    return len;
}

void gn_ratelimit_table_trim(struct gn_ratelimit_table *t, gn_time_us now)
{
    if (t->cap > PLACES_FIRST && gn_ratelimit_table_len(t, now) == 0) {
        gn_ratelimit_table_fini(t);
    }
}
