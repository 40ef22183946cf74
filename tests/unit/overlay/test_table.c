/* tests/unit/overlay/test_table.c - which peers enter the routing table, stay, and are handed on. */
#include "tests/support/gn_cmocka.h"

#include <string.h>

#include "overlay/kad/table/table.h"
#include "tests/support/failing_alloc.h"

struct fixture {
    struct gn_failing_alloc fa;
    struct gn_book book;
    struct gn_table table;
    gn_time_us now;
};

static const uint8_t key[16] = {1};

static void begin(struct fixture *f, bool allow_private)
{
    struct gn_id self = {{0}};

    gn_failing_alloc_init(&f->fa, 0);
    gn_book_init(&f->book, &f->fa.alloc, key, 10000);
    gn_table_init(&f->table, &f->fa.alloc, &f->book, &self, allow_private);
    f->now = GN_SECONDS(1000);
}

static void end(struct fixture *f)
{
    assert_true(gn_table_is_sound(&f->table));
    gn_table_fini(&f->table);
    assert_int_equal(gn_book_len(&f->book), 0);
    gn_book_fini(&f->book);
    assert_int_equal(f->fa.live, 0);
}

/* Node number n of bucket `bucket` (our id is zero): its low bits say which one it is. */
static struct gn_contact contact(unsigned bucket, unsigned n)
{
    struct gn_contact c = {.addr = {.family = GN_ADDR_V4, .port = 4000}};

    gn_id_set_bit(&c.id, bucket, true);
    c.id.b[30] = (uint8_t)(n >> 8U);
    c.id.b[31] = (uint8_t)n;
    c.addr.ip[0] = (uint8_t)(20U + bucket);
    c.addr.ip[1] = (uint8_t)(n >> 8U);
    c.addr.ip[2] = (uint8_t)n;
    c.addr.ip[3] = 1;
    return c;
}

/* The same, with the bits below the bucket's prefix set to `prefix` of `width` bits. */
static struct gn_contact spread(unsigned bucket, unsigned width, unsigned prefix, unsigned n)
{
    struct gn_contact c = contact(bucket, n);

    for (unsigned i = 0; i < width; i++) {
        gn_id_set_bit(&c.id, bucket + 1U + i, (prefix >> (width - 1U - i) & 1U) != 0);
    }
    return c;
}

static bool answered(struct fixture *f, const struct gn_contact *c, gn_time_us rtt_us)
{
    gn_book_handle h;

    assert_int_equal(gn_book_take(&f->book, &h, c), GN_OK);
    bool in = gn_table_answered(&f->table, h, rtt_us, f->now);
    gn_book_drop(&f->book, h);
    return in;
}

static size_t bucket_len(const struct fixture *f, unsigned wanted, bool replacements)
{
    return replacements ? f->table.buckets[wanted].replacements_len : f->table.buckets[wanted].len;
}

/* No peer that was left out is nearer than the last one. */
static void expect_nearest(const struct fixture *f, const struct gn_bucket *b, const struct gn_table_filter *filter,
                           const struct gn_contact *suspected, const gn_book_handle *out, size_t n)
{
    for (unsigned i = 0; i < b->len; i++) {
        const struct gn_id *id = &gn_book_get(&f->book, gn_bucket_contact(b, i))->id;
        bool chosen = false;

        for (size_t j = 0; j < n; j++) {
            chosen = chosen || out[j] == gn_bucket_contact(b, i);
        }
        if (gn_id_eq(id, &suspected->id) || gn_id_eq(id, filter->except)) {
            assert_false(chosen);
        } else if (!chosen) {
            assert_true(gn_id_closer(filter->target, &gn_book_get(&f->book, out[n - 1])->id, id) < 0);
        }
    }
}

static void low_buckets_are_wide_and_losers_wait(void **state)
{
    struct fixture f;

    (void)state;
    begin(&f, false);
    for (unsigned bucket = 0; bucket < 6; bucket++) {
        for (unsigned n = 0; n < 150; n++) {
            struct gn_contact c = contact(bucket, n);

            (void)answered(&f, &c, GN_MS(50));
        }
    }
    assert_int_equal(bucket_len(&f, 0, false), 128);
    assert_int_equal(bucket_len(&f, 1, false), 64);
    assert_int_equal(bucket_len(&f, 2, false), 32);
    for (unsigned bucket = 3; bucket < 6; bucket++) {
        assert_int_equal(bucket_len(&f, bucket, false), 16);
    }
    for (unsigned bucket = 0; bucket < 6; bucket++) {
        assert_int_equal(bucket_len(&f, bucket, true), GN_TABLE_REPLACEMENTS);
    }
    assert_int_equal(f.table.len, 128 + 64 + 32 + 3 * 16);
    assert_int_equal(f.table.counters.added, f.table.len);
    end(&f);
}

static void quicker_node_takes_the_place_of_a_slow_one(void **state)
{
    struct fixture f;

    (void)state;
    begin(&f, false);
    for (unsigned n = 0; n < 16; n++) { /* all of one prefix, one of them slow */
        struct gn_contact c = contact(5, n);

        assert_true(answered(&f, &c, n == 7 ? GN_MS(400) : GN_MS(50)));
    }
    struct gn_contact slower = contact(5, 100);
    struct gn_contact slightly = contact(5, 101);
    struct gn_contact quick = contact(5, 102);
    struct gn_contact victim = contact(5, 7);
    assert_false(answered(&f, &slower, GN_MS(500)));
    assert_false(answered(&f, &slightly, GN_MS(350))); /* not a quarter better */
    assert_true(answered(&f, &quick, GN_MS(100)));
    assert_int_equal(gn_table_find(&f.table, &victim.id).contact, 0);
    assert_int_not_equal(gn_table_find(&f.table, &quick.id).contact, 0);
    assert_int_equal(f.table.counters.replaced, 1);
    assert_int_equal(bucket_len(&f, 5, true), 3); /* the victim waits too */
    end(&f);
}

static void every_prefix_below_a_bucket_keeps_a_node(void **state)
{
    struct fixture f;

    (void)state;
    begin(&f, false);
    for (unsigned n = 0; n < 16; n++) {
        struct gn_contact c = spread(4, 4, 0, n);

        assert_true(answered(&f, &c, GN_MS(10)));
    }
    for (unsigned p = 1; p < 16; p++) { /* slow, but each alone in its prefix */
        struct gn_contact c = spread(4, 4, p, 100 + p);

        assert_true(answered(&f, &c, GN_MS(300)));
    }
    for (unsigned p = 1; p < 16; p++) {
        struct gn_contact c = spread(4, 4, p, 100 + p);

        assert_int_not_equal(gn_table_find(&f.table, &c.id).contact, 0);
    }
    struct gn_contact quick = spread(4, 4, 0, 99);
    assert_false(answered(&f, &quick, GN_MS(9))); /* does not push another prefix out */
    end(&f);
}

/* Adds nodes of new subnets to deep buckets until the table has this many subnets. */
static void widen(struct fixture *f, unsigned subnets)
{
    while (f->table.subnets < subnets) {
        const struct gn_contact c = contact(10U + f->table.counters.added % 8U, f->table.counters.added);

        assert_true(answered(f, &c, GN_MS(10)));
    }
}

static void an_address_group_gets_two_of_a_bucket_and_three_of_the_table(void **state)
{
    struct fixture f;
    unsigned in = 0;

    (void)state;
    begin(&f, false);
    widen(&f, GN_KAD_K);
    for (unsigned n = 0; n < 4; n++) {
        struct gn_contact c = contact(0, n);

        memcpy(c.addr.ip, (uint8_t[]){9, 9, 9, (uint8_t)n}, 4);
        in += answered(&f, &c, GN_MS(10));
    }
    assert_int_equal(in, GN_TABLE_BUCKET_PER_GROUP);
    for (unsigned n = 0; n < 4; n++) {
        struct gn_contact c = contact(1 + n, n);

        memcpy(c.addr.ip, (uint8_t[]){9, 9, 9, (uint8_t)(50U + n)}, 4);
        in += answered(&f, &c, GN_MS(10));
    }
    assert_int_equal(in, GN_TABLE_PER_GROUP);
    assert_int_equal(f.table.counters.refused_diversity, 5);
    /* One that was elsewhere moves into the crowded group: it goes. */
    struct gn_contact mover = contact(2, 77);
    assert_true(answered(&f, &mover, GN_MS(10)));
    memcpy(mover.addr.ip, (uint8_t[]){9, 9, 9, 200}, 4);
    assert_false(gn_table_wants(&f.table, &mover, f.now));
    assert_false(answered(&f, &mover, GN_MS(10)));
    assert_int_equal(gn_table_find(&f.table, &mover.id).contact, 0);
    end(&f);
}

/* Where a group is counted: the place in `cluster` that the first contact of a table fills. */
static unsigned place_of_group(const struct gn_contact *c)
{
    struct fixture f;
    unsigned at = 0;

    begin(&f, false);
    assert_true(answered(&f, c, GN_MS(10)));
    while (f.table.cluster[at / 2U] >> (at % 2U * 4U) == 0) {
        at++;
    }
    end(&f);
    return at;
}

static void groups_that_are_counted_in_one_place_do_not_shut_each_other_out(void **state)
{
    struct fixture f;
    struct gn_contact all[20], one = contact(0, 0);
    unsigned len = 0, place = place_of_group(&one);

    (void)state;
    for (unsigned n = 0; len < 20; n++) {
        struct gn_contact c = contact(len % 8U, n);
        if (place_of_group(&c) == place) {
            all[len++] = c;
        }
    }
    begin(&f, false);
    for (unsigned i = 0; i < 20; i++) { /* more than the place can count */
        assert_true(gn_table_wants(&f.table, &all[i], f.now));
        assert_true(answered(&f, &all[i], GN_MS(10)));
        assert_true(gn_table_is_sound(&f.table));
    }
    for (unsigned i = 0; i < 20; i++) {
        assert_true(gn_table_forget(&f.table, &all[i].id));
        assert_true(gn_table_is_sound(&f.table));
    }
    end(&f);
}

static void private_addresses_are_exempt_where_allowed_and_unwanted_where_not(void **state)
{
    struct fixture f;
    struct gn_contact c = contact(0, 1);

    (void)state;
    memcpy(c.addr.ip, (uint8_t[]){127, 0, 0, 1}, 4);
    begin(&f, false);
    assert_false(gn_table_wants(&f.table, &c, f.now));
    end(&f);
    begin(&f, true);
    for (unsigned n = 0; n < 10; n++) {
        c = contact(0, n);
        memcpy(c.addr.ip, (uint8_t[]){127, 0, 0, 1}, 4);
        c.addr.port = (uint16_t)(5000U + n);
        assert_true(gn_table_wants(&f.table, &c, f.now));
        assert_true(answered(&f, &c, GN_MS(1)));
    }
    end(&f);
}

static void node_is_dropped_after_three_misses_apart_while_others_answer(void **state)
{
    struct fixture f;
    struct gn_contact silent = contact(3, 1);
    struct gn_contact other = contact(3, 2);

    (void)state;
    begin(&f, false);
    assert_true(answered(&f, &silent, GN_MS(50)));
    assert_true(answered(&f, &other, GN_MS(50)));
    for (unsigned i = 0; i < 6; i++) {
        gn_table_missed(&f.table, &silent.id, f.now); /* all at once: one miss */
    }
    assert_int_equal(gn_table_find(&f.table, &silent.id).misses, 1);
    assert_false(gn_table_is_live(&f.table, gn_table_find(&f.table, &silent.id), f.now));
    f.now += GN_SECONDS(2);
    assert_true(answered(&f, &other, GN_MS(50)));
    gn_book_handle suspected[4];
    assert_int_equal(gn_table_suspected(&f.table, suspected, 4, f.now), 1);
    gn_table_missed(&f.table, &silent.id, f.now);
    assert_int_equal(gn_table_find(&f.table, &silent.id).misses, 2);
    f.now += GN_SECONDS(7);
    assert_int_equal(gn_table_suspected(&f.table, suspected, 4, f.now), 0);
    f.now += GN_SECONDS(1);
    gn_table_missed(&f.table, &silent.id, f.now);
    assert_int_equal(gn_table_find(&f.table, &silent.id).contact, 0);
    assert_int_equal(f.table.counters.dropped, 1);
    end(&f);
}

static void no_peer_is_dropped_while_none_answers(void **state)
{
    struct fixture f;
    struct gn_contact c = contact(3, 1);

    (void)state;
    begin(&f, false);
    assert_true(answered(&f, &c, GN_MS(50)));
    for (unsigned i = 0; i < 50; i++) {
        f.now += GN_SECONDS(70);
        gn_table_missed(&f.table, &c.id, f.now);
    }
    struct gn_table_entry e = gn_table_find(&f.table, &c.id);
    assert_int_not_equal(e.contact, 0);
    assert_int_equal(e.misses, GN_TABLE_MISSES_MAX);
    assert_true(answered(&f, &c, GN_MS(50))); /* and there we are again */
    assert_true(gn_table_is_live(&f.table, gn_table_find(&f.table, &c.id), f.now));
    end(&f);
}

static void the_best_replacement_moves_up_and_is_checked(void **state)
{
    struct fixture f;
    struct gn_contact gone = contact(6, 3);
    struct gn_contact next = contact(6, 21);

    (void)state;
    begin(&f, false);
    for (unsigned n = 0; n < 16; n++) {
        struct gn_contact c = contact(6, n);

        assert_true(answered(&f, &c, GN_MS(20)));
    }
    for (unsigned n = 20; n < 24; n++) {
        struct gn_contact c = contact(6, n);

        assert_false(answered(&f, &c, n == 21 ? GN_MS(30) : GN_MS(90)));
    }
    assert_true(gn_table_forget(&f.table, &gone.id));
    assert_false(gn_table_forget(&f.table, &gone.id));
    assert_int_not_equal(gn_table_find(&f.table, &next.id).contact, 0);
    assert_int_equal(bucket_len(&f, 6, false), 16);
    assert_int_equal(bucket_len(&f, 6, true), 3);
    gn_book_handle h = gn_table_next_check(&f.table);
    assert_true(gn_id_eq(&gn_book_get(&f.book, h)->id, &next.id));
    assert_int_equal(gn_table_next_check(&f.table), 0);
    struct gn_contact replacement = contact(6, 22);
    gn_table_missed(&f.table, &replacement.id, f.now); /* a replacement that misses is no replacement */
    assert_int_equal(bucket_len(&f, 6, true), 2);
    end(&f);
}

static void dead_nodes_make_place_first(void **state)
{
    struct fixture f;

    (void)state;
    begin(&f, false);
    for (unsigned n = 0; n < 16; n++) {
        struct gn_contact c = contact(6, n);

        assert_true(answered(&f, &c, GN_MS(20)));
    }
    f.now += GN_MINUTES(16);
    struct gn_contact fresh = contact(6, 50);
    assert_true(gn_table_wants(&f.table, &fresh, f.now));
    assert_true(answered(&f, &fresh, GN_MS(900))); /* slow, but alive */
    assert_int_equal(gn_table_live_len(&f.table, f.now), 1);
    end(&f);
}

static void only_live_nodes_are_handed_on_nearest_first(void **state)
{
    struct fixture f;
    gn_book_handle out[16];

    (void)state;
    begin(&f, false);
    for (unsigned bucket = 0; bucket < 8; bucket++) {
        for (unsigned n = 0; n < 10; n++) {
            struct gn_contact c = contact(bucket, n * 3);

            assert_true(answered(&f, &c, GN_MS(20)));
        }
    }
    struct gn_contact suspected = contact(5, 3);
    gn_table_missed(&f.table, &suspected.id, f.now);
    for (unsigned t = 0; t < 200; t++) {
        struct gn_id target = contact(t % 9, t * 7).id;
        struct gn_id except = contact(4, 6).id;
        struct gn_table_filter filter = {.target = &target, .except = &except, .which = GN_TABLE_LIVE, .now = f.now};
        size_t n = gn_table_closest(&f.table, out, 16, &filter);

        assert_int_equal(n, 16);
        for (size_t i = 1; i < n; i++) {
            assert_true(
                gn_id_closer(&target, &gn_book_get(&f.book, out[i - 1])->id, &gn_book_get(&f.book, out[i])->id) < 0);
        }
        for (unsigned i = 0; i < f.table.buckets_len; i++) {
            expect_nearest(&f, &f.table.buckets[i], &filter, &suspected, out, n);
        }
    }
    f.now += GN_MINUTES(16);
    struct gn_table_filter filter = {.target = &f.table.self, .which = GN_TABLE_LIVE, .now = f.now};
    assert_int_equal(gn_table_closest(&f.table, out, 16, &filter), 0);
    filter.which = GN_TABLE_ANY;
    assert_int_equal(gn_table_closest(&f.table, out, 16, &filter), 16);
    end(&f);
}

static void a_new_address_or_key_replaces_the_old_one(void **state)
{
    struct fixture f;
    struct gn_contact c = contact(2, 1);

    (void)state;
    begin(&f, false);
    assert_true(answered(&f, &c, GN_MS(50)));
    c.addr.port = 9;
    c.epk[0] = 7;
    assert_true(gn_table_wants(&f.table, &c, f.now));
    assert_true(answered(&f, &c, GN_MS(50)));
    assert_int_equal(f.table.len, 1);
    const struct gn_contact *now = gn_book_get(&f.book, gn_table_find(&f.table, &c.id).contact);
    assert_int_equal(now->addr.port, 9);
    assert_int_equal(now->epk[0], 7);
    assert_false(gn_table_wants(&f.table, &c, f.now));
    struct gn_contact self = {.addr = c.addr};
    assert_false(gn_table_wants(&f.table, &self, f.now));
    assert_false(answered(&f, &self, GN_MS(50)));
    end(&f);
}

static void each_silent_entry_has_a_moment_of_its_own_for_a_ping(void **state)
{
    struct fixture f;
    struct gn_table_silence silence = {.from_s = 600, .until_s = 840};
    gn_book_handle out[16];
    unsigned due_before = 0, steps = 0;

    (void)state;
    begin(&f, false);
    for (uint16_t i = 1; i <= 16; i++) {
        struct gn_contact c = contact(3, i);
        assert_true(answered(&f, &c, GN_MS(50)));
    }
    gn_time_us began = f.now;
    for (unsigned s = 0; s <= 840; s += 15) {
        silence.now = began + GN_SECONDS(s);
        unsigned due = (unsigned)gn_table_silent(&f.table, out, 16, &silence);

        assert_true(due >= due_before && (s >= 600 || due == 0));
        steps += due > due_before;
        due_before = due;
    }
    assert_int_equal(due_before, 16); /* no peer is forgotten until 15 min are over */
    assert_true(steps >= 6);          /* and they are not all due at once */
    assert_int_equal(gn_table_silent(&f.table, out, 3, &silence), 3);
    f.now = silence.now;
    gn_table_missed(&f.table, &gn_book_get(&f.book, out[0])->id, f.now);
    assert_int_equal(gn_table_silent(&f.table, out, 16, &silence), 15); /* doubtful ones have a way of their own */
    struct gn_contact again = contact(3, 5);
    assert_true(answered(&f, &again, GN_MS(50)));
    assert_true(gn_table_silent(&f.table, out, 16, &silence) <= 14U + 1U);
    end(&f);
}

static void idle_ranges_are_named_once_and_random_ids_fall_into_them(void **state)
{
    struct fixture f;
    struct gn_rng rng;

    (void)state;
    gn_rng_init_test(&rng, 1, 2);
    begin(&f, false);
    assert_int_equal(gn_table_idle_bucket(&f.table, f.now), -1);
    for (uint16_t i = 1; i <= 17; i++) { /* one more than a lookup of our own id sees */
        struct gn_contact deep = contact(11U + i % 3U, i);
        assert_true(answered(&f, &deep, GN_MS(50)));
    }
    for (unsigned i = 0; i < 12; i++) {
        struct gn_id id;
        int index = gn_table_idle_bucket(&f.table, f.now);

        assert_int_equal(index, (int)i);
        gn_table_random_id(&f.table, &id, (unsigned)index, &rng);
        assert_int_equal(gn_id_common_bits(&f.table.self, &id), i);
        gn_table_touch(&f.table, &id, f.now);
    }
    assert_int_equal(gn_table_idle_bucket(&f.table, f.now), -1);
    f.now += GN_MINUTES(20); /* the first look showed none: the second comes after twice the time */
    assert_int_equal(gn_table_idle_bucket(&f.table, f.now), 0);
    end(&f);
}

static void times_of_entries_stay_right_for_months(void **state)
{
    struct fixture f;
    struct gn_contact often = contact(3, 1), never = contact(3, 2), again = contact(4, 3);

    (void)state;
    begin(&f, false);
    assert_true(answered(&f, &never, GN_MS(50)));
    assert_true(answered(&f, &again, GN_MS(50)));
    gn_time_us last = f.now;
    for (unsigned hours = 0; hours < 24U * 90U; hours++) {
        f.now += GN_HOURS(1);
        assert_true(answered(&f, &often, GN_MS(50)));
        assert_true(gn_table_is_live(&f.table, gn_table_find(&f.table, &often.id), f.now));
        assert_false(gn_table_is_live(&f.table, gn_table_find(&f.table, &often.id), f.now + GN_MINUTES(61)));
        assert_false(gn_table_is_live(&f.table, gn_table_find(&f.table, &never.id), f.now));
        assert_true(GN_SECONDS((gn_time_us)gn_table_find(&f.table, &often.id).answered_s) ==
                    f.now / GN_SECONDS(1) * GN_SECONDS(1));
        if (hours < 9) {
            assert_true(GN_SECONDS((gn_time_us)gn_table_find(&f.table, &never.id).answered_s) ==
                        last / GN_SECONDS(1) * GN_SECONDS(1));
        }
    }
    /* a machine that slept for a year */
    f.now += GN_HOURS(24 * 365);
    assert_false(gn_table_is_live(&f.table, gn_table_find(&f.table, &often.id), f.now));
    gn_table_missed(&f.table, &again.id, f.now);
    gn_book_handle suspected[4];
    assert_int_equal(gn_table_suspected(&f.table, suspected, 4, f.now), 0);
    f.now += GN_SECONDS(3);
    assert_int_equal(gn_table_suspected(&f.table, suspected, 4, f.now), 1);
    assert_true(answered(&f, &again, GN_MS(50)));
    assert_true(gn_table_is_live(&f.table, gn_table_find(&f.table, &again.id), f.now));
    assert_true(gn_table_is_sound(&f.table));
    end(&f);
}

static void a_range_that_shows_no_new_peer_rests_longer_each_time(void **state)
{
    struct fixture f;
    struct gn_rng rng;
    static const unsigned minutes[] = {20, 40, 80, 80};

    (void)state;
    gn_rng_init_test(&rng, 1, 3);
    begin(&f, false);
    for (uint16_t i = 1; i <= 17; i++) {
        struct gn_contact c = contact(i == 1 ? 0 : 9U + i % 2U, i);
        assert_true(answered(&f, &c, GN_MS(50)));
    }
    /* the first time one was new */
    for (unsigned i = 0; i <= sizeof minutes / sizeof minutes[0]; i++) {
        struct gn_id id;

        assert_int_equal(gn_table_idle_bucket(&f.table, f.now), 0);
        for (unsigned b = 0; b < 10; b++) { /* the others are looked into as well */
            gn_table_random_id(&f.table, &id, b, &rng);
            gn_table_touch(&f.table, &id, f.now);
        }
        unsigned wait = i == 0 ? 10 : minutes[i - 1U];
        f.now += GN_MINUTES(wait) - GN_SECONDS(1);
        assert_int_not_equal(gn_table_idle_bucket(&f.table, f.now), 0);
        f.now += GN_SECONDS(1);
    }
    end(&f);
}

static void network_change_checks_each_peer_once(void **state)
{
    struct fixture f;
    unsigned n = 0;

    (void)state;
    begin(&f, false);
    for (unsigned i = 0; i < 40; i++) {
        struct gn_contact c = contact(i % 4, i);

        assert_true(answered(&f, &c, GN_MS(50)));
    }
    gn_table_check_all(&f.table);
    struct gn_contact heard = contact(1, 1);
    assert_true(answered(&f, &heard, GN_MS(50))); /* needs no check any more */
    while (gn_table_next_check(&f.table) != 0) {
        n++;
    }
    assert_int_equal(n, 39);
    end(&f);
}

static void failing_memory_refuses_but_breaks_nothing(void **state)
{
    (void)state;
    for (uint64_t nth = 1; nth < 60; nth++) {
        struct fixture f;

        begin(&f, false);
        f.fa.fail_at = nth;
        for (unsigned i = 0; i < 100; i++) {
            struct gn_contact c = contact(i % 5, i);
            gn_book_handle h;

            if (gn_book_take(&f.book, &h, &c) == GN_OK) {
                (void)gn_table_answered(&f.table, h, GN_MS(10 + i), f.now);
                gn_book_drop(&f.book, h);
            }
            assert_true(gn_table_is_sound(&f.table));
        }
        end(&f);
    }
}

static const struct gn_addr crowded = {.family = GN_ADDR_V4, .ip = {9, 9, 9, 0}, .port = 4000};

/* Offers k + 1 nodes of one subnet, which share `hosts` addresses, to a bucket. Returns the length of the bucket. */
static unsigned offer_subnet(struct fixture *f, unsigned bucket, unsigned hosts)
{
    for (unsigned n = 0; n <= GN_KAD_K; n++) {
        struct gn_contact c = contact(bucket, n);

        c.addr = crowded;
        c.addr.ip[3] = (uint8_t)(bucket * 32U + n % hosts);
        (void)answered(f, &c, GN_MS(1));
    }
    return f->table.buckets[bucket].len;
}

static void surplus_nodes_of_a_subnet_give_way_to_other_subnets(void **state)
{
    const struct gn_contact other = contact(4, 99);
    struct fixture f;

    (void)state;
    begin(&f, false);
    assert_int_equal(offer_subnet(&f, 0, 1), GN_TABLE_BUCKET_PER_GROUP);
    assert_false(gn_table_relies_on(&f.table, &crowded));
    f.table.own_groups[0] = gn_addr_group(&crowded);
    assert_true(gn_table_relies_on(&f.table, &crowded));
    f.table.own_groups[0] = 0;
    assert_int_equal(offer_subnet(&f, 1, 32), GN_KAD_K);
    assert_int_equal(offer_subnet(&f, 4, 32), GN_KAD_K);
    assert_true(gn_table_wants(&f.table, &other, f.now));
    assert_true(answered(&f, &other, GN_MS(300)));
    assert_int_equal(offer_subnet(&f, 4, 32), GN_KAD_K);
    assert_int_not_equal(gn_table_find(&f.table, &other.id).contact, 0);
    widen(&f, GN_KAD_K - 1U);
    assert_true(gn_table_relies_on(&f.table, &crowded));
    assert_false(gn_table_relies_on(&f.table, &other.addr));
    widen(&f, GN_KAD_K);
    assert_false(gn_table_relies_on(&f.table, &crowded));
    assert_int_equal(offer_subnet(&f, 4, 32), GN_TABLE_BUCKET_PER_GROUP + 1U);
    assert_int_equal(offer_subnet(&f, 0, 32) + offer_subnet(&f, 1, 32), GN_TABLE_PER_GROUP - GN_TABLE_BUCKET_PER_GROUP);
    end(&f);
}

static void a_wide_table_keeps_the_surplus_nodes_of_its_own_subnet(void **state)
{
    const struct gn_contact other = contact(4, 99);
    struct fixture f;

    (void)state;
    begin(&f, false);
    f.table.own_groups[0] = gn_addr_group(&crowded);
    assert_int_equal(offer_subnet(&f, 4, 32), GN_KAD_K);
    widen(&f, GN_KAD_K);
    assert_int_equal(f.table.buckets[4].len, GN_KAD_K);
    assert_int_equal(offer_subnet(&f, 1, 32), GN_KAD_K);
    assert_true(answered(&f, &other, GN_MS(300)));
    assert_false(gn_table_relies_on(&f.table, &crowded));
    end(&f);
}

static void a_network_key_removes_the_limits_per_subnet(void **state)
{
    struct fixture f;

    (void)state;
    begin(&f, false);
    f.table.has_network_key = true;
    widen(&f, GN_KAD_K);
    assert_int_equal(offer_subnet(&f, 0, 1), GN_KAD_K + 1U);
    assert_true(gn_table_relies_on(&f.table, &crowded));
    end(&f);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(low_buckets_are_wide_and_losers_wait),
        cmocka_unit_test(quicker_node_takes_the_place_of_a_slow_one),
        cmocka_unit_test(every_prefix_below_a_bucket_keeps_a_node),
        cmocka_unit_test(an_address_group_gets_two_of_a_bucket_and_three_of_the_table),
        cmocka_unit_test(groups_that_are_counted_in_one_place_do_not_shut_each_other_out),
        cmocka_unit_test(private_addresses_are_exempt_where_allowed_and_unwanted_where_not),
        cmocka_unit_test(node_is_dropped_after_three_misses_apart_while_others_answer),
        cmocka_unit_test(no_peer_is_dropped_while_none_answers),
        cmocka_unit_test(the_best_replacement_moves_up_and_is_checked),
        cmocka_unit_test(dead_nodes_make_place_first),
        cmocka_unit_test(only_live_nodes_are_handed_on_nearest_first),
        cmocka_unit_test(a_new_address_or_key_replaces_the_old_one),
        cmocka_unit_test(each_silent_entry_has_a_moment_of_its_own_for_a_ping),
        cmocka_unit_test(times_of_entries_stay_right_for_months),
        cmocka_unit_test(a_range_that_shows_no_new_peer_rests_longer_each_time),
        cmocka_unit_test(idle_ranges_are_named_once_and_random_ids_fall_into_them),
        cmocka_unit_test(network_change_checks_each_peer_once),
        cmocka_unit_test(failing_memory_refuses_but_breaks_nothing),
        cmocka_unit_test(surplus_nodes_of_a_subnet_give_way_to_other_subnets),
        cmocka_unit_test(a_wide_table_keeps_the_surplus_nodes_of_its_own_subnet),
        cmocka_unit_test(a_network_key_removes_the_limits_per_subnet),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
