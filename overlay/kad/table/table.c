/* overlay/kad/table/table.c - the routing table: insertion, eviction, searches, maintenance and snapshots. */
#include "overlay/kad/table/table.h"

#include <stdint.h>
#include <string.h>

#include "base/check.h"

/* An idle entry is pinged after 1/24 of the mean peer lifetime, so about 2% of the entries are dead on average. */
#define LIFE_PARTS 24U
#define PING_INTERVAL_FACTOR_MAX 4U /* The ping interval is at most this multiple of refresh_s. */

struct gn_choice {
    struct gn_table_entry e;
    unsigned at; /* Index in the bucket, or GN_BUCKET_NOWHERE if nothing has been chosen. */
};

static uint32_t silent_s(uint32_t answered_s, uint32_t now_s)
{
    return now_s > answered_s ? now_s - answered_s : 0;
}

uint32_t gn_table_ping_interval_s(const struct gn_table *t)
{
    return t->ping_interval_s > t->refresh_s ? t->ping_interval_s : t->refresh_s;
}

/* Returns the idle time after which an entry is stale, which is 1.5 times the ping interval. */
static uint32_t live_s(const struct gn_table *t)
{
    return gn_table_ping_interval_s(t) * 3U / 2U;
}

static void note_life(struct gn_table *t, uint32_t silent_s, bool gone)
{
    uint32_t most_s = (uint32_t)t->refresh_s * PING_INTERVAL_FACTOR_MAX;

    gn_lifetime_note(&t->life, silent_s, gone);
    t->ping_interval_s = gn_lifetime_mean_s(&t->life) / LIFE_PARTS;
    t->ping_interval_s = t->ping_interval_s < most_s ? t->ping_interval_s : most_s;
}

/* Returns true if an entry has been idle for too long to be returned to other nodes. */
static bool is_stale(const struct gn_table *t, uint32_t answered_s, uint32_t now_s)
{
    return silent_s(answered_s, now_s) > live_s(t);
}

static bool is_live_at(const struct gn_table *t, const struct gn_bucket *b, unsigned at, uint32_t now_s)
{
    return gn_bucket_misses(b, at) == 0 && !is_stale(t, gn_bucket_answered_s(b, &t->clock, at), now_s);
}

/* ---- Choosing the entry to evict ---- */

/* Returns true if `a` should be evicted before `b`. Timeouts count first, then round-trip time, then idle time. */
static bool choice_is_worse(const struct gn_table_entry *a, const struct gn_table_entry *b)
{
    if (a->misses != b->misses) {
        return a->misses > b->misses;
    }
    if (a->rtt.srtt != b->rtt.srtt) {
        return a->rtt.srtt > b->rtt.srtt;
    }
    return a->answered_s < b->answered_s;
}

static void choice_consider(struct gn_choice *p, const struct gn_table *t, const struct gn_bucket *b, unsigned at,
                            bool worst)
{
    struct gn_table_entry e = gn_bucket_get(b, &t->clock, at);

    if (p->at == GN_BUCKET_NOWHERE || (worst ? choice_is_worse(&e, &p->e) : choice_is_worse(&p->e, &e))) {
        *p = (struct gn_choice){.e = e, .at = at};
    }
}

/* Returns the worst or the best entry of a bucket's replacement cache. */
static struct gn_choice choice_of_replacements(const struct gn_table *t, const struct gn_bucket *b, bool worst)
{
    struct gn_choice found = {.at = GN_BUCKET_NOWHERE};

    for (unsigned i = b->len; i < gn_bucket_held(b); i++) {
        choice_consider(&found, t, b, i, worst);
    }
    return found;
}

/* Returns the number of id bits that divide a bucket's id range into as many equal sub-ranges as the bucket has
 * capacity for nodes. */
static unsigned prefix_bits(unsigned index)
{
    return (unsigned)__builtin_ctz(gn_table_bucket_cap(index)); /* Bucket capacities are powers of two. */
}

/* Returns the index of the entry that a new node replaces in a full bucket, or GN_BUCKET_NOWHERE. Dead entries are
 * evicted first. Next are slow entries whose part of the bucket's id range has another node. `head` is the new
 * node's gn_bucket_head. */
static unsigned choice_of_victim(const struct gn_table *t, unsigned index, const struct gn_table_entry *newcomer,
                                 uint16_t head, uint32_t now_s)
{
    const struct gn_bucket *b = &t->buckets[index];
    unsigned bits = prefix_bits(index), mine = (unsigned)head >> (GN_BUCKET_HEAD_BITS - bits);
    uint8_t cluster[GN_TABLE_WIDEST] = {0};
    struct gn_choice dead = {.at = GN_BUCKET_NOWHERE}, slow = {.at = GN_BUCKET_NOWHERE};

    for (unsigned i = 0; i < b->len; i++) {
        cluster[gn_bucket_prefix(b, i, bits)]++;
        if (gn_bucket_misses(b, i) >= 2U || is_stale(t, gn_bucket_answered_s(b, &t->clock, i), now_s)) {
            choice_consider(&dead, t, b, i, true);
        }
    }
    if (dead.at != GN_BUCKET_NOWHERE) {
        return dead.at;
    }
    for (unsigned i = 0; i < b->len; i++) {
        unsigned p = gn_bucket_prefix(b, i, bits);

        if (cluster[p] > 1U || p == mine) {
            choice_consider(&slow, t, b, i, true);
        }
    }
    if (cluster[mine] == 0) {
        /* The bucket is full but has no node in the new node's part of the id range, so some other part has more
         * than one node. */
        return slow.at;
    }
    /* The new node replaces an old one only if it is 25% faster, because smaller gains are noise and old nodes tend
     * to stay (Kademlia, section 4.1). */
    uint64_t mine_us = newcomer->rtt.srtt;
    return mine_us != 0 && mine_us * 4U < (uint64_t)slow.e.rtt.srtt * 3U ? slow.at : GN_BUCKET_NOWHERE;
}

/* ---- Snapshots ----
 *
 * A snapshot has entries of a fixed size, so that each can be read by its index:
 *
 *   version u8 = 1 | count u16be | count x (id 32 | epk 32 | family u8 | ip 16 | port u16be)
 *
 * Lost peers (lost_peers.h) are stored last and have 128 added to their family. Older versions treat them as contacts
 * without an address and skip them.
 */

#define VERSION 1U
#define HEADER_BYTES 3U
#define ENTRY_BYTES 83U
#define FAMILY_AT 64U
#define MISSING 128U

static void store_contact(uint8_t out[ENTRY_BYTES], const struct gn_contact *c)
{
    memcpy(out, c->id.b, sizeof c->id.b);
    memcpy(out + 32, c->epk, sizeof c->epk);
    out[FAMILY_AT] = c->addr.family;
    memcpy(out + 65, c->addr.ip, sizeof c->addr.ip);
    gn_store_u16(out + 81, c->addr.port);
}

size_t gn_table_save(const struct gn_table *t, uint8_t *out, size_t cap, gn_time_us now)
{
    uint32_t now_s = gn_time_seconds(now);
    uint16_t count = 0;

    GN_CHECK(cap >= GN_TABLE_SAVE_BYTES);
    for (unsigned rank = 0; rank < GN_TABLE_WIDEST && count < GN_TABLE_SAVE_MAX; rank++) {
        for (unsigned i = t->buckets_len; i > 0 && count < GN_TABLE_SAVE_MAX; i--) {
            const struct gn_bucket *b = &t->buckets[i - 1U];

            if (rank < b->len && is_live_at(t, b, rank, now_s)) {
                store_contact(out + HEADER_BYTES + (size_t)count * ENTRY_BYTES,
                              gn_book_get(t->book, gn_bucket_contact(b, rank)));
                count++;
            }
        }
    }
    out[0] = VERSION;
    gn_store_u16(out + 1, count);
    return HEADER_BYTES + (size_t)count * ENTRY_BYTES;
}

size_t gn_table_save_missing(uint8_t *out, const struct gn_contact *c, size_t rank)
{
    size_t count = gn_load_u16(out + 1), at = count < GN_TABLE_SAVE_MAX ? count : GN_TABLE_SAVE_MAX - 1U - rank;
    uint8_t *entry = out + HEADER_BYTES + at * ENTRY_BYTES;

    GN_CHECK(rank < GN_TABLE_SAVE_MAX);
    store_contact(entry, c);
    entry[FAMILY_AT] |= MISSING;
    count = at < count ? count : at + 1U;
    gn_store_u16(out + 1, (uint16_t)count);
    return HEADER_BYTES + count * ENTRY_BYTES;
}

bool gn_table_saved_missing(struct gn_contact *out, struct gn_slice snapshot, size_t index)
{
    uint8_t copy[HEADER_BYTES + ENTRY_BYTES] = {VERSION, 0, 1};
    size_t at = HEADER_BYTES + index * ENTRY_BYTES;

    if (!gn_table_saved(out, snapshot, index) || (snapshot.data[at + FAMILY_AT] & MISSING) == 0) {
        return false;
    }
    memcpy(copy + HEADER_BYTES, snapshot.data + at, ENTRY_BYTES);
    copy[HEADER_BYTES + FAMILY_AT] &= MISSING - 1U;
    return gn_table_saved(out, gn_slice_of(copy, sizeof copy), 0);
}

bool gn_table_saved(struct gn_contact *out, struct gn_slice snapshot, size_t index)
{
    struct gn_reader r;

    gn_reader_init(&r, snapshot);
    uint8_t version = gn_reader_u8(&r);
    size_t count = gn_reader_u16(&r);
    if (r.failed || version != VERSION || count > GN_TABLE_SAVE_MAX || index >= count ||
        snapshot.len != HEADER_BYTES + count * ENTRY_BYTES) {
        return false;
    }
    (void)gn_reader_take(&r, index * ENTRY_BYTES);
    memset(out, 0, sizeof *out);
    gn_reader_copy(&r, out->id.b, sizeof out->id.b);
    gn_reader_copy(&r, out->epk, sizeof out->epk);
    out->addr.family = gn_reader_u8(&r);
    gn_reader_copy(&r, out->addr.ip, sizeof out->addr.ip);
    out->addr.port = gn_reader_u16(&r);
    if (out->addr.family == GN_ADDR_V4) {
        /* Clear the unused bytes, so that equal addresses compare equal. */
        memset(out->addr.ip + 4, 0, sizeof out->addr.ip - 4U);
    } else if (out->addr.family != GN_ADDR_V6) {
        memset(&out->addr, 0, sizeof out->addr);
    }
    return !r.failed;
}

/* ---- Counting live entries ---- */

unsigned gn_table_bucket_cap(unsigned index)
{
    return index < 3U ? GN_TABLE_WIDEST >> index : GN_KAD_K;
}

bool gn_table_is_live(const struct gn_table *t, struct gn_table_entry e, gn_time_us now)
{
    return e.misses == 0 && !is_stale(t, e.answered_s, gn_time_seconds(now));
}

/* Counts the live entries of a bucket, and stops at `wanted`. */
static size_t live_of(const struct gn_table *t, const struct gn_bucket *b, size_t wanted, uint32_t now_s)
{
    size_t n = 0;

    for (unsigned i = 0; n < wanted && i < b->len; i++) {
        n += is_live_at(t, b, i, now_s);
    }
    return n;
}

static size_t count_live(const struct gn_table *t, size_t wanted, gn_time_us now)
{
    size_t n = 0;

    for (unsigned i = 0; n < wanted && i < t->buckets_len; i++) {
        n += live_of(t, &t->buckets[i], wanted - n, gn_time_seconds(now));
    }
    return n;
}

size_t gn_table_live_len(const struct gn_table *t, gn_time_us now)
{
    return count_live(t, SIZE_MAX, now);
}

bool gn_table_has_live(const struct gn_table *t, size_t wanted, gn_time_us now)
{
    return count_live(t, wanted, now) >= wanted;
}

/* ---- Closest nodes ---- */

/* Returns the maximum idle time of an entry that passes the filter `which`. */
static uint32_t wanted_since_s(const struct gn_table *t, enum gn_table_which which)
{
    uint32_t most_s = live_s(t);
    uint32_t half_s = which == GN_TABLE_LIKELY ? gn_lifetime_half_s(&t->life) : most_s;

    return half_s < most_s ? half_s : most_s;
}

/* Prefetches the buckets that gn_table_closest will read. They must hold more than `cap` nodes, because one node may
 * be excluded. */
static void prefetch_closest(const struct gn_table *t, unsigned own, size_t cap)
{
    size_t len = 0;

    for (unsigned i = own; i < t->buckets_len && (i != own + 1U || len <= cap); i++) {
        gn_bucket_prefetch(&t->buckets[i]);
        len += t->buckets[i].len;
    }
    for (unsigned i = own < t->buckets_len ? own : t->buckets_len; len <= cap && i > 0; i--) {
        gn_bucket_prefetch(&t->buckets[i - 1U]);
        len += t->buckets[i - 1U].len;
    }
}

void gn_table_prefetch_closest(const struct gn_table *t, const struct gn_id *target)
{
    prefetch_closest(t, gn_id_common_bits(&t->self, target), GN_KAD_K);
}

size_t gn_table_closest(const struct gn_table *t, gn_book_handle *out, size_t cap, const struct gn_table_filter *filter)
{
    uint32_t now_s = gn_time_seconds(filter->now), max_silence_s = wanted_since_s(t, filter->which);
    unsigned own = gn_id_common_bits(&t->self, filter->target);
    struct gn_bucket_wanted wanted = {.self = &t->self,
                                      .target = filter->target,
                                      .except = filter->except,
                                      .any = filter->which == GN_TABLE_ANY,
                                      .since_s = now_s > max_silence_s ? now_s - max_silence_s : 0};
    struct gn_bucket_nearest n;

    prefetch_closest(t, own, cap);
    gn_bucket_nearest_init(&n, t->book, &t->clock, &wanted, cap);
    /* The buckets are searched in order of distance: the target's own bucket, then all deeper buckets together, then
     * each shallower bucket. */
    if (own < t->buckets_len) {
        gn_bucket_nearest_add(&n, &t->buckets[own], own, true);
    }
    for (unsigned i = n.len < cap ? own + 1U : t->buckets_len; i < t->buckets_len; i++) {
        gn_bucket_nearest_add(&n, &t->buckets[i], i, false);
    }
    for (unsigned i = own < t->buckets_len ? own : t->buckets_len; n.len < cap && i > 0; i--) {
        gn_bucket_nearest_add(&n, &t->buckets[i - 1U], i - 1U, false);
    }
    return gn_bucket_nearest_take(&n, out);
}

/* ---- Invariants ---- */

static bool cluster_is_sound(const struct gn_table *t, const uint32_t *count)
{
    unsigned subnets = 0;

    for (unsigned hash = 0; hash < 256U; hash++) {
        unsigned cluster = t->cluster[hash / 2U] >> (hash % 2U * 4U) & 15U;

        if (cluster != count[hash] && cluster != 15U) {
            return false;
        }
        subnets += cluster != 0;
    }
    return subnets == t->subnets;
}

struct sums {
    uint32_t cluster[256]; /* Number of entries for each 8-bit subnet hash. */
    uint32_t suspected;
    uint32_t checks;
    uint32_t len;
};

static bool bucket_is_sound(const struct gn_table *t, unsigned index, struct sums *sums)
{
    const struct gn_bucket *b = &t->buckets[index];

    if (!gn_bucket_is_sound(b, t->book, &t->self, index) || b->len > gn_table_bucket_cap(index) ||
        b->replacements_len > GN_TABLE_REPLACEMENTS) {
        return false;
    }
    for (unsigned i = 0; i < gn_bucket_held(b); i++) {
        struct gn_table_entry e = gn_bucket_get(b, &t->clock, i);

        if (e.misses > GN_TABLE_MISSES_MAX || (e.misses > 0 && !gn_suspects_find(&t->suspects, e.contact))) {
            return false;
        }
        sums->cluster[e.group]++;
        sums->suspected += e.misses > 0;
        sums->checks += i < b->len && e.check;
    }
    sums->len += b->len;
    return true;
}

bool gn_table_is_sound(const struct gn_table *t)
{
    struct sums sums = {0};

    for (unsigned i = 0; i < t->buckets_len; i++) {
        if (!bucket_is_sound(t, i, &sums)) {
            return false;
        }
    }
    return sums.len == t->len && sums.checks == t->checks_left && sums.suspected == t->suspects.len &&
           cluster_is_sound(t, sums.cluster);
}

/* ---- Selecting entries to ping ---- */

void gn_table_check_all(struct gn_table *t)
{
    t->checks_left = 0;
    for (unsigned i = 0; i < t->buckets_len; i++) {
        for (unsigned j = 0; j < t->buckets[i].len; j++) {
            (void)gn_bucket_set_check(&t->buckets[i], j, true);
            t->checks_left++;
        }
    }
}

gn_book_handle gn_table_next_check(struct gn_table *t)
{
    for (unsigned i = t->buckets_len; t->checks_left > 0 && i > 0; i--) { /* Visit the closest buckets first. */
        struct gn_bucket *b = &t->buckets[i - 1U];

        for (unsigned j = 0; j < b->len; j++) {
            if (gn_bucket_set_check(b, j, false)) {
                t->checks_left--;
                return gn_bucket_contact(b, j);
            }
        }
    }
    return 0;
}

size_t gn_table_suspected(const struct gn_table *t, gn_book_handle *out, size_t cap, gn_time_us now)
{
    uint32_t now_s = gn_time_seconds(now);
    size_t n = 0;

    for (unsigned i = t->suspects.len > 0 ? t->buckets_len : 0; i > 0; i--) {
        const struct gn_bucket *b = &t->buckets[i - 1U];

        for (unsigned j = 0; j < b->len && n < cap; j++) {
            gn_book_handle contact = gn_bucket_contact(b, j);

            if (gn_bucket_misses(b, j) > 0 && gn_suspects_find(&t->suspects, contact)->retry_s <= now_s) {
                out[n++] = contact;
            }
        }
    }
    return n;
}

/* Returns the idle time after which an entry is pinged. The jitter keeps entries that were added together from being
 * pinged together. */
static uint32_t ping_after_s(const struct gn_bucket *b, unsigned at, const struct gn_table_silence *silence)
{
    return silence->from_s +
           (uint32_t)((uint64_t)gn_bucket_jitter(b, at) * (silence->until_s - silence->from_s) >> 32U);
}

size_t gn_table_silent(const struct gn_table *t, gn_book_handle *out, size_t cap,
                       const struct gn_table_silence *silence)
{
    uint32_t now_s = gn_time_seconds(silence->now);
    size_t n = 0;

    if (now_s < silence->from_s) {
        return 0;
    }
    for (unsigned i = 0; i < t->buckets_len; i++) {
        gn_bucket_prefetch(&t->buckets[i]);
    }
    uint32_t since_s = now_s - silence->from_s;     /* Entries that replied after this time are not due yet. */
    for (unsigned i = t->buckets_len; i > 0; i--) { /* Visit the closest buckets first. */
        const struct gn_bucket *b = &t->buckets[i - 1U];

        for (unsigned j = gn_bucket_next_silent(b, &t->clock, since_s, 0); j < b->len && n < cap;
             j = gn_bucket_next_silent(b, &t->clock, since_s, j + 1U)) {
            if (silent_s(gn_bucket_answered_s(b, &t->clock, j), now_s) >= ping_after_s(b, j, silence) &&
                gn_bucket_misses(b, j) == 0) {
                out[n++] = gn_bucket_contact(b, j);
            }
        }
    }
    return n;
}

void gn_table_spread_replies(struct gn_table *t, struct gn_rng *rng, const struct gn_table_silence *silence)
{
    const uint32_t now_s = gn_time_seconds(silence->now);
    const uint32_t oldest_s = silence->until_s < now_s ? silence->until_s : now_s;

    for (struct gn_bucket *b = t->buckets; b < t->buckets + t->buckets_len; b++) {
        for (unsigned i = 0; i < b->len; i++) {
            struct gn_table_entry e = gn_bucket_get(b, &t->clock, i);
            uint32_t idle_s;

            /* An entry's ping interval depends on the time of its reply, so a time is drawn again if it is overdue. */
            do {
                idle_s = (uint32_t)gn_rng_below(rng, oldest_s + 1U);
                e.answered_s = gn_bucket_clock_set(&t->clock, t->buckets, t->buckets_len, now_s - idle_s);
                gn_bucket_set(b, &t->clock, i, &e, gn_bucket_head_at(b, i));
            } while (idle_s >= ping_after_s(b, i, silence));
        }
    }
}

/* ---- Refreshing buckets ---- */

/* Returns the time between refreshes of a bucket, which doubles after each refresh that finds no new node. A bucket
 * with k nodes has the longest interval, because further nodes only shorten lookups, and lookups add them anyway. */
static uint32_t refresh_interval_s(const struct gn_table *t, const struct gn_bucket *b)
{
    return (uint32_t)t->refresh_s << (b->len >= GN_KAD_K ? GN_TABLE_BACKOFF_MAX : b->backoff_steps);
}

void gn_table_warm_start(struct gn_table *t, struct gn_rng *rng, gn_time_us now)
{
    note_life(t, UINT32_MAX, false);
    for (unsigned i = 0; i < t->buckets_len; i++) {
        struct gn_bucket *b = &t->buckets[i];

        b->backoff_steps = GN_TABLE_BACKOFF_MAX;
        b->touched = true;
        b->len_at_refresh = b->len;
        b->due_s = gn_time_seconds(now) + (uint32_t)gn_rng_below(rng, refresh_interval_s(t, b));
    }
}

void gn_table_touch(struct gn_table *t, const struct gn_id *target, gn_time_us now)
{
    unsigned index = gn_id_common_bits(&t->self, target);

    if (index < t->buckets_len) {
        struct gn_bucket *b = &t->buckets[index];

        b->touched = true;
        b->due_s = gn_time_seconds(now) + refresh_interval_s(t, b);
    }
}

int gn_table_idle_bucket(struct gn_table *t, gn_time_us now)
{
    uint32_t now_s = gn_time_seconds(now);
    uint32_t nearer = t->len;

    for (unsigned i = 0; i < t->buckets_len && nearer > GN_KAD_K; i++) {
        struct gn_bucket *b = &t->buckets[i];

        nearer -= b->len;
        if (now_s >= b->due_s || (!b->touched && b->len < GN_KAD_K)) {
            bool grew = b->len > b->len_at_refresh;

            b->backoff_steps =
                grew ? 0U : (b->backoff_steps + (b->backoff_steps < GN_TABLE_BACKOFF_MAX ? 1U : 0U)) & 3U;
            b->len_at_refresh = b->len;
            return (int)i;
        }
    }
    return -1;
}

void gn_table_random_id(const struct gn_table *t, struct gn_id *out, unsigned index, struct gn_rng *rng)
{
    GN_CHECK(index < GN_ID_BITS);
    gn_rng_bytes(rng, out->b, sizeof out->b);
    memcpy(out->b, t->self.b, index / 8U);
    for (unsigned bit = index & ~7U; bit < index; bit++) {
        gn_id_set_bit(out, bit, gn_id_bit(&t->self, bit));
    }
    gn_id_set_bit(out, index, !gn_id_bit(&t->self, index));
}

#define RETRY_FIRST_S 2U
#define RETRY_SECOND_S 8U
#define RETRY_OFFLINE_S 60U

/* Advances the buckets' time base if necessary, and returns the timestamp to store for a reply. */
static uint32_t set_clock(struct gn_table *t, uint32_t now_s)
{
    return gn_bucket_clock_set(&t->clock, t->buckets, t->buckets_len, now_s);
}

static void count_table_event(struct gn_table *t, uint32_t *counter)
{
    ++*counter;
    t->counted = true;
}

static void sample_entry_rtt(struct gn_table_entry *e, gn_time_us rtt_us)
{
    if (rtt_us != 0) {
        struct gn_rtt r = gn_rtt_of(e->rtt);

        gn_rtt_sample(&r, rtt_us);
        e->rtt = gn_rtt_keep(&r);
    }
}

void gn_table_init(struct gn_table *t, const struct gn_alloc *alloc, struct gn_book *book, const struct gn_id *self,
                   bool allow_private)
{
    memset(t, 0, sizeof *t);
    t->alloc = alloc;
    t->book = book;
    t->self = *self;
    t->allow_private = allow_private;
    t->exempt_private = allow_private;
    t->refresh_s = GN_TABLE_REFRESH_S;
}

void gn_table_fini(struct gn_table *t)
{
    for (unsigned i = 0; i < t->buckets_len; i++) {
        struct gn_bucket *b = &t->buckets[i];

        for (unsigned j = 0; j < gn_bucket_held(b); j++) {
            gn_book_drop(t->book, gn_bucket_contact(b, j));
        }
        gn_bucket_fini(b, t->alloc);
    }
    gn_alloc_free(t->alloc, t->suspects.list);
    t->suspects = (struct gn_suspects){0};
    gn_alloc_free(t->alloc, t->buckets);
    t->buckets = NULL;
    t->buckets_len = 0;
    t->buckets_cap = 0;
    t->len = 0;
    t->subnets = 0;
    memset(t->cluster, 0, sizeof t->cluster);
}

/* ---- Finding entries ---- */

static const struct gn_contact *contact_at(const struct gn_table *t, const struct gn_bucket *b, unsigned at)
{
    return gn_book_get(t->book, gn_bucket_contact(b, at));
}

static unsigned search_bucket(const struct gn_table *t, const struct gn_bucket *b, const struct gn_id *id, unsigned len)
{
    return gn_bucket_search(b, t->book, id, (unsigned)(b - t->buckets), len);
}

/* Returns the bucket for an id, or NULL if the id is the local id or the bucket does not exist yet. */
static struct gn_bucket *bucket_of(const struct gn_table *t, const struct gn_id *id)
{
    unsigned index = gn_id_common_bits(&t->self, id);

    return index < t->buckets_len ? &t->buckets[index] : NULL;
}

void gn_table_prefetch(const struct gn_table *t, const struct gn_id *id)
{
    const struct gn_bucket *b = bucket_of(t, id);

    if (b) {
        gn_bucket_prefetch(b);
    }
}

static struct gn_table_entry look_up_entry(const struct gn_table *t, const struct gn_id *id, bool replacements)
{
    const struct gn_bucket *b = bucket_of(t, id);
    unsigned at = b ? search_bucket(t, b, id, replacements ? gn_bucket_held(b) : b->len) : GN_BUCKET_NOWHERE;

    return at != GN_BUCKET_NOWHERE ? gn_bucket_get(b, &t->clock, at) : (struct gn_table_entry){0};
}

struct gn_table_entry gn_table_find(const struct gn_table *t, const struct gn_id *id)
{
    return look_up_entry(t, id, false);
}

struct gn_table_entry gn_table_find_any(const struct gn_table *t, const struct gn_id *id)
{
    return look_up_entry(t, id, true);
}

unsigned gn_table_bucket_len(const struct gn_table *t, const struct gn_id *id)
{
    const struct gn_bucket *b = bucket_of(t, id);

    return b ? b->len : 0;
}

bool gn_table_is_near(const struct gn_table *t, const struct gn_id *id)
{
    unsigned nearer = 0;

    for (unsigned i = gn_id_common_bits(&t->self, id) + 1U; i < t->buckets_len; i++) {
        nearer += t->buckets[i].len;
    }
    return nearer < GN_KAD_K;
}

/* ---- Address diversity ---- */

bool gn_table_is_exempt(const struct gn_table *t, const struct gn_addr *addr)
{
    return t->has_network_key || (t->exempt_private && gn_addr_is_private(addr));
}

bool gn_table_is_narrow(const struct gn_table *t)
{
    return t->subnets < GN_KAD_K;
}

bool gn_table_is_own_subnet(const struct gn_table *t, const struct gn_addr *addr)
{
    return gn_addr_group(addr) == t->own_groups[addr->family == GN_ADDR_V6];
}

bool gn_table_admits_surplus(const struct gn_table *t, const struct gn_addr *addr)
{
    return gn_table_is_narrow(t) || gn_table_is_own_subnet(t, addr);
}

/* Returns the number of entries whose subnet has this hash, saturating at 15. If the count is low, the table need
 * not be scanned. */
static unsigned cluster_of(const struct gn_table *t, uint8_t hash)
{
    return t->cluster[hash / 2U] >> (hash % 2U * 4U) & 15U;
}

static void join_cluster(struct gn_table *t, uint8_t hash)
{
    t->subnets = (uint16_t)(t->subnets + (cluster_of(t, hash) == 0));
    if (cluster_of(t, hash) < 15U) {
        t->cluster[hash / 2U] = (uint8_t)(t->cluster[hash / 2U] + (1U << (hash % 2U * 4U)));
    }
}

static void leave_cluster(struct gn_table *t, uint8_t hash)
{
    if (cluster_of(t, hash) < 15U) { /* A saturated counter is never decremented, because its true value is unknown. */
        GN_CHECK(cluster_of(t, hash) > 0);
        t->cluster[hash / 2U] = (uint8_t)(t->cluster[hash / 2U] - (1U << (hash % 2U * 4U)));
        t->subnets = (uint16_t)(t->subnets - (cluster_of(t, hash) == 0));
    }
}

/* Counts the entries other than `c` that share its subnet or IP address. Stops after the bucket that reaches `most`. */
static unsigned count_alike(const struct gn_table *t, const struct gn_contact *c, enum gn_bucket_alike by,
                            unsigned most)
{
    unsigned n = 0;

    GN_CHECK(t->buckets || t->buckets_len == 0);
    for (unsigned i = 0; i < t->buckets_len && n < most; i++) {
        n += gn_bucket_count_alike(&t->buckets[i], t->book, t->buckets[i].len, c, by);
    }
    return n;
}

static unsigned count_alike_in_bucket(const struct gn_table *t, const struct gn_contact *c, enum gn_bucket_alike by)
{
    const struct gn_bucket *b = bucket_of(t, &c->id);

    return b ? gn_bucket_count_alike(b, t->book, gn_bucket_held(b), c, by) : 0;
}

/* Returns true if the contact is within the limits for its subnet or IP address. */
static bool is_diverse(const struct gn_table *t, const struct gn_contact *c, enum gn_bucket_alike by)
{
    unsigned cluster = cluster_of(t, gn_bucket_group_hash(gn_addr_group(&c->addr)));

    if (cluster < GN_TABLE_BUCKET_PER_GROUP || gn_table_is_exempt(t, &c->addr)) {
        return true;
    }
    if (count_alike_in_bucket(t, c, by) >= GN_TABLE_BUCKET_PER_GROUP) {
        return false;
    }
    return cluster < GN_TABLE_PER_GROUP || count_alike(t, c, by, GN_TABLE_PER_GROUP) < GN_TABLE_PER_GROUP;
}

/* Returns true if the table accepts the contact although its subnet has reached its limits. */
static bool may_be_surplus(const struct gn_table *t, const struct gn_contact *c)
{
    return gn_table_admits_surplus(t, &c->addr) && count_alike_in_bucket(t, c, GN_BUCKET_SAME_SUBNET) < GN_KAD_K &&
           (gn_table_is_own_subnet(t, &c->addr) || is_diverse(t, c, GN_BUCKET_SAME_IP));
}

/* Returns the index of the last surplus node among the first `len` of a bucket, or GN_BUCKET_NOWHERE. */
static unsigned find_surplus(const struct gn_table *t, const struct gn_bucket *b, unsigned len)
{
    for (unsigned i = t->has_surplus ? len : 0; i > 0; i--) {
        if (!is_diverse(t, contact_at(t, b, i - 1U), GN_BUCKET_SAME_SUBNET)) {
            return i - 1U;
        }
    }
    return GN_BUCKET_NOWHERE;
}

bool gn_table_relies_on(const struct gn_table *t, const struct gn_addr *addr)
{
    if (gn_table_is_exempt(t, addr) || !gn_table_is_narrow(t)) {
        return gn_table_is_exempt(t, addr);
    }
    return (gn_table_is_own_subnet(t, addr) && !gn_addr_is_private(addr)) ||
           (t->has_surplus && count_alike(t, &(struct gn_contact){.addr = *addr}, GN_BUCKET_SAME_SUBNET,
                                          GN_TABLE_PER_GROUP + 1U) > GN_TABLE_PER_GROUP);
}

/* ---- Adding and removing entries ---- */

static enum gn_err ensure_bucket(struct gn_table *t, unsigned index, uint32_t now_s)
{
    if (index >= t->buckets_cap) {
        unsigned cap = (index + 4U) & ~3U;
        struct gn_bucket *grown = gn_alloc_resize(t->alloc, t->buckets, cap * sizeof *grown);

        if (!grown) {
            return GN_E_NO_MEMORY;
        }
        t->buckets = grown;
        t->buckets_cap = cap;
    }
    while (t->buckets_len <= index) {
        t->buckets[t->buckets_len++] = (struct gn_bucket){.due_s = now_s + t->refresh_s};
    }
    return GN_OK;
}

/* Cleans up after a removed entry: releases its contact, forgets its timeouts, and decrements the count of its
 * subnet. */
static void release_entry(struct gn_table *t, const struct gn_table_entry *e)
{
    leave_cluster(t, e->group);
    if (e->misses > 0) {
        gn_suspects_remove(&t->suspects, t->alloc, e->contact);
    }
    gn_book_drop(t->book, e->contact);
}

static void unmark_check(struct gn_table *t, struct gn_bucket *b, unsigned at)
{
    if (gn_bucket_set_check(b, at, false)) {
        GN_CHECK(t->checks_left > 0);
        t->checks_left--;
    }
}

static void append_entry(struct gn_table *t, struct gn_bucket *b, const struct gn_table_entry *e, uint16_t head)
{
    GN_CHECK(b->len < gn_table_bucket_cap((unsigned)(b - t->buckets)));
    gn_bucket_add(b, &t->clock, e, head, false);
    t->len++;
}

/* Removes an entry from a bucket, and passes its reference to the caller. */
static struct gn_table_entry take_live_entry(struct gn_table *t, struct gn_bucket *b, unsigned at)
{
    GN_CHECK(at < b->len && t->len > 0);
    unmark_check(t, b, at);
    t->len--;
    return gn_bucket_take(b, &t->clock, at);
}

static void drop_replacement(struct gn_table *t, struct gn_bucket *b, unsigned at)
{
    GN_CHECK(at >= b->len);
    struct gn_table_entry old = gn_bucket_take(b, &t->clock, at);

    release_entry(t, &old);
}

/* Adds an entry to the replacement cache, and takes over its reference. A full cache discards its worst entry, which
 * may be the new one. */
static void put_replacement(struct gn_table *t, struct gn_bucket *b, const struct gn_table_entry *e, uint16_t head)
{
    if (b->replacements_len < GN_TABLE_REPLACEMENTS) {
        unsigned cap_max = gn_table_bucket_cap((unsigned)(b - t->buckets)) + GN_TABLE_REPLACEMENTS;

        if (gn_bucket_reserve(b, t->alloc, cap_max) == GN_OK) {
            gn_bucket_add(b, &t->clock, e, head, true);
        } else {
            release_entry(t, e);
        }
        return;
    }
    struct gn_choice worst = choice_of_replacements(t, b, true);
    if (choice_is_worse(&worst.e, e)) {
        release_entry(t, &worst.e);
        gn_bucket_set(b, &t->clock, worst.at, e, head);
    } else {
        release_entry(t, e);
    }
}

/* Moves the best entry of the replacement cache into a free slot of the bucket. */
static void promote_replacement(struct gn_table *t, struct gn_bucket *b)
{
    struct gn_choice best = choice_of_replacements(t, b, false);

    if (best.at == GN_BUCKET_NOWHERE) {
        return;
    }
    uint16_t head = gn_bucket_head_at(b, best.at);
    struct gn_table_entry e = gn_bucket_take(b, &t->clock, best.at);
    e.check = true; /* The node may have left while it was in the replacement cache, so it is flagged for a ping. */
    append_entry(t, b, &e, head);
    t->checks_left++;
    count_table_event(t, &t->counters.added);
}

/* Removes an entry from a bucket, and fills the slot from the replacement cache. */
static void drop_entry(struct gn_table *t, struct gn_bucket *b, unsigned at)
{
    struct gn_table_entry old = take_live_entry(t, b, at);

    release_entry(t, &old);
    count_table_event(t, &t->counters.dropped);
    promote_replacement(t, b);
    GN_CHECK_SLOW(gn_bucket_is_sound(b, t->book, &t->self, (unsigned)(b - t->buckets)));
}

static void drop_node(struct gn_table *t, struct gn_bucket *b, unsigned at)
{
    if (at < b->len) {
        drop_entry(t, b, at);
    } else {
        drop_replacement(t, b, at);
    }
}

/* Restores the limits of the other subnets. The farthest buckets lose their nodes first. */
static void drop_surplus(struct gn_table *t)
{
    bool remains = false;

    for (struct gn_bucket *b = t->buckets; b < t->buckets + t->buckets_len; b++) {
        unsigned at = gn_bucket_held(b);

        while ((at = find_surplus(t, b, at)) != GN_BUCKET_NOWHERE) {
            if (gn_table_admits_surplus(t, &contact_at(t, b, at)->addr)) {
                remains = true;
            } else {
                drop_node(t, b, at);
                at = gn_bucket_held(b);
            }
        }
    }
    t->has_surplus = remains;
}

/* Inserts a new entry and takes over its reference. Returns true if it entered the bucket instead of the replacement
 * cache. */
static bool place_table_entry(struct gn_table *t, unsigned index, const struct gn_table_entry *e, uint16_t head,
                              bool is_surplus, uint32_t now_s)
{
    struct gn_bucket *b = &t->buckets[index];
    unsigned cap = gn_table_bucket_cap(index);

    if (b->len < cap) {
        if (gn_bucket_reserve(b, t->alloc, cap + b->replacements_len) != GN_OK) {
            release_entry(t, e);
            return false;
        }
        append_entry(t, b, e, head);
        count_table_event(t, &t->counters.added);
        return true;
    }
    /* A surplus node never evicts another node, and is the first to be evicted. */
    unsigned victim = GN_BUCKET_NOWHERE;
    if (!is_surplus) {
        victim = find_surplus(t, b, b->len);
        victim = victim != GN_BUCKET_NOWHERE ? victim : choice_of_victim(t, index, e, head, now_s);
    }
    if (victim == GN_BUCKET_NOWHERE) {
        put_replacement(t, b, e, head);
        return false;
    }
    uint16_t old_head = gn_bucket_head_at(b, victim);
    struct gn_table_entry old = take_live_entry(t, b, victim);
    append_entry(t, b, e, head);
    count_table_event(t, &t->counters.replaced);
    if (old.misses < 2U) {
        put_replacement(t, b, &old, old_head);
    } else {
        release_entry(t, &old);
    }
    return true;
}

/* ---- Replies and timeouts ---- */

/* Sets an entry's contact, takes a reference to it, and increments the count of its subnet. */
static void hold_entry_contact(struct gn_table *t, struct gn_table_entry *e, gn_book_handle contact)
{
    e->contact = gn_book_hold(t->book, contact);
    e->group = gn_bucket_group_hash(gn_addr_group(&gn_book_get(t->book, contact)->addr));
    join_cluster(t, e->group);
}

static void refresh_entry(struct gn_table *t, struct gn_bucket *b, unsigned at, gn_book_handle contact,
                          gn_time_us rtt_us, uint32_t now_s)
{
    struct gn_table_entry old = gn_bucket_get(b, &t->clock, at), e = {.rtt = old.rtt};

    hold_entry_contact(t, &e, contact);
    release_entry(t, &old);
    e.answered_s = set_clock(t, now_s);
    sample_entry_rtt(&e, rtt_us);
    gn_bucket_set(b, &t->clock, at, &e, gn_bucket_head_at(b, at));
}

static bool record_reply(struct gn_table *t, gn_book_handle contact, gn_time_us rtt_us, gn_time_us now)
{
    const struct gn_contact *c = gn_book_get(t->book, contact);
    unsigned index = gn_id_common_bits(&t->self, &c->id);
    uint32_t now_s = gn_time_seconds(now);
    struct gn_table_entry e = {.answered_s = set_clock(t, now_s)};

    t->heard_s = now_s;
    if (index == GN_ID_BITS || ensure_bucket(t, index, now_s) != GN_OK) {
        return false;
    }
    struct gn_bucket *b = &t->buckets[index];
    unsigned at = search_bucket(t, b, &c->id, gn_bucket_held(b));
    bool known = at < b->len, replacement = !known && at != GN_BUCKET_NOWHERE;

    bool stayed = known && gn_addr_same_ip(&contact_at(t, b, at)->addr, &c->addr);
    bool is_surplus = !stayed && !is_diverse(t, c, GN_BUCKET_SAME_SUBNET);
    if (is_surplus && !may_be_surplus(t, c)) {
        count_table_event(t, &t->counters.refused_diversity);
        if (known) { /* The node has moved to a subnet that already has the maximum number of entries. */
            drop_entry(t, b, at);
        }
        return false;
    }
    t->has_surplus = t->has_surplus || is_surplus;
    if (known) {
        unmark_check(t, b, at);
        note_life(t, silent_s(gn_bucket_answered_s(b, &t->clock, at), now_s), false);
        refresh_entry(t, b, at, contact, rtt_us, now_s);
        return true;
    }
    if (replacement) {
        e.rtt = gn_bucket_get(b, &t->clock, at).rtt;
        drop_replacement(t, b, at);
    }
    GN_CHECK_SLOW(search_bucket(t, b, &c->id, gn_bucket_held(b)) == GN_BUCKET_NOWHERE);
    hold_entry_contact(t, &e, contact);
    sample_entry_rtt(&e, rtt_us);
    return place_table_entry(t, index, &e, gn_bucket_head(&c->id, index), is_surplus, now_s);
}

bool gn_table_answered(struct gn_table *t, gn_book_handle contact, gn_time_us rtt_us, gn_time_us now)
{
    const bool was_narrow = gn_table_is_narrow(t);
    const bool is_in_bucket = record_reply(t, contact, rtt_us, now);

    if (was_narrow && !gn_table_is_narrow(t)) {
        drop_surplus(t);
    }
    return is_in_bucket;
}

void gn_table_missed(struct gn_table *t, const struct gn_id *id, gn_time_us now)
{
    struct gn_bucket *b = bucket_of(t, id);
    uint32_t now_s = gn_time_seconds(now);
    unsigned at = b ? search_bucket(t, b, id, gn_bucket_held(b)) : GN_BUCKET_NOWHERE;

    if (at == GN_BUCKET_NOWHERE) {
        return;
    }
    if (at >= b->len) {
        drop_replacement(t, b, at);
        return;
    }
    gn_book_handle contact = gn_bucket_contact(b, at);
    unsigned misses = gn_bucket_misses(b, at);
    struct gn_suspect *suspect = misses > 0 ? gn_suspects_find(&t->suspects, contact) : NULL;
    GN_CHECK_SLOW(misses == 0 || suspect != NULL);
    if (suspect && now_s < suspect->retry_s) {
        return;
    }
    if (!suspect) {
        suspect = gn_suspects_add(&t->suspects, t->alloc, contact);
        if (!suspect) {
            return; /* Memory ran out, so this timeout is not counted. */
        }
        note_life(t, silent_s(gn_bucket_answered_s(b, &t->clock, at), now_s), true);
        suspect->missed_s = now_s;
    }
    if (misses < GN_TABLE_MISSES_MAX) {
        gn_bucket_set_misses(b, at, ++misses);
    }
    suspect->retry_s = now_s + (misses == 1U ? RETRY_FIRST_S : RETRY_SECOND_S);
    if (misses < GN_TABLE_MISSES_MAX) {
        return;
    }
    if (t->heard_s <= suspect->missed_s) {
        /* No peer at all has replied since the first timeout, so the local network is probably down. */
        suspect->retry_s = now_s + RETRY_OFFLINE_S;
        return;
    }
    drop_entry(t, b, at);
}

bool gn_table_forget(struct gn_table *t, const struct gn_id *id)
{
    struct gn_bucket *b = bucket_of(t, id);
    unsigned at = b ? search_bucket(t, b, id, gn_bucket_held(b)) : GN_BUCKET_NOWHERE;

    if (at == GN_BUCKET_NOWHERE) {
        return false;
    }
    drop_node(t, b, at);
    return true;
}

/* Returns true if the bucket has a free slot for the contact, or may have one soon. */
static bool has_slot(const struct gn_table *t, unsigned index, const struct gn_contact *c, uint32_t now_s)
{
    if (index >= t->buckets_len) {
        return true;
    }
    const struct gn_bucket *b = &t->buckets[index];
    unsigned at = search_bucket(t, b, &c->id, gn_bucket_held(b));
    if (at != GN_BUCKET_NOWHERE) { /* A known node needs a ping only if it has timed out or moved. */
        return at < b->len && (gn_bucket_misses(b, at) > 0 || !gn_addr_eq(&contact_at(t, b, at)->addr, &c->addr));
    }
    if (b->len < gn_table_bucket_cap(index) ||
        (find_surplus(t, b, b->len) != GN_BUCKET_NOWHERE && is_diverse(t, c, GN_BUCKET_SAME_SUBNET))) {
        return true;
    }
    if (b->replacements_len > 0) { /* The replacement cache will fill any vacancy without an extra ping. */
        return false;
    }
    for (unsigned i = 0; i < b->len; i++) {
        if (gn_bucket_misses(b, i) > 0 || is_stale(t, gn_bucket_answered_s(b, &t->clock, i), now_s)) {
            return true;
        }
    }
    return false;
}

bool gn_table_wants(const struct gn_table *t, const struct gn_contact *c, gn_time_us now)
{
    unsigned index = gn_id_common_bits(&t->self, &c->id);

    if (index == GN_ID_BITS || !gn_addr_is_usable(&c->addr) || (!t->allow_private && gn_addr_is_private(&c->addr))) {
        return false;
    }
    /* The limit on nodes per subnet is checked last, because that check may scan the whole table. */
    return has_slot(t, index, c, gn_time_seconds(now)) &&
           (is_diverse(t, c, GN_BUCKET_SAME_SUBNET) || may_be_surplus(t, c));
}
