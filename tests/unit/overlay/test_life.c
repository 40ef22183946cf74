/* tests/unit/overlay/test_life.c - how long nodes last is learned from those that answer, and decides which are
 * named. */
#include "tests/support/gn_cmocka.h"

#include "base/rng.h"
#include "overlay/kad/table/peer_lifetime.h"
#include "overlay/kad/table/table.h"

static const uint8_t key[16] = {1};

/* Asks nodes that live for `mean_s` on average, each after a silence of up to `most_s`. */
static void ask(struct gn_lifetime *l, struct gn_rng *rng, uint32_t mean_s, uint32_t most_s, unsigned times)
{
    for (unsigned i = 0; i < times; i++) {
        uint32_t silent_s = 1U + (uint32_t)gn_rng_below(rng, most_s);
        bool gone = false;

        for (uint32_t s = 0; s < silent_s && !gone; s++) { /* each second one of `mean_s` leaves */
            gone = gn_rng_below(rng, mean_s) == 0;
        }
        gn_lifetime_note(l, silent_s, gone);
    }
}

static void half_of_the_nodes_last_as_long_as_estimated(void **state)
{
    static const uint32_t means_s[] = {60, 121, 600, 3600};

    (void)state;
    for (unsigned i = 0; i < 4; i++) {
        struct gn_lifetime l = {0};
        struct gn_rng rng;
        uint64_t sum = 0;

        gn_rng_init_test(&rng, 7, i);
        for (unsigned round = 0; round < 200; round++) {
            ask(&l, &rng, means_s[i], 60, 1000);
            sum += gn_lifetime_half_s(&l);
        }
        assert_in_range(sum / 200U, means_s[i] * 60U / 100U, means_s[i] * 80U / 100U);
    }
}

static void the_life_estimate_waits_for_some_to_leave_and_forgets_old_times(void **state)
{
    struct gn_lifetime l = {0};
    struct gn_rng rng;

    (void)state;
    gn_rng_init_test(&rng, 8, 0);
    assert_int_equal(gn_lifetime_half_s(&l), UINT32_MAX);
    for (unsigned i = 0; i < 100000; i++) {
        gn_lifetime_note(&l, UINT32_MAX, false);
    }
    assert_int_equal(gn_lifetime_half_s(&l), UINT32_MAX);
    l = (struct gn_lifetime){0};
    ask(&l, &rng, 36000, 600, 20000);
    assert_true(gn_lifetime_half_s(&l) > 10000U);
    ask(&l, &rng, 60, 30, 2000); /* now they come and go */
    assert_true(gn_lifetime_half_s(&l) < 100U);
}

static struct gn_contact contact(unsigned n)
{
    struct gn_contact c = {.addr = {.family = GN_ADDR_V4, .port = 4000, .ip = {20, (uint8_t)n, 1, 1}}};

    c.id.b[0] = 0x80;
    c.id.b[31] = (uint8_t)n;
    return c;
}

static void a_peer_silent_for_longer_than_nodes_last_is_not_named(void **state)
{
    const struct gn_alloc *alloc = gn_alloc_default();
    struct gn_id self = {{0}}, target = {{0x80}};
    struct gn_book book;
    struct gn_table table;
    gn_book_handle h, found[8];
    struct gn_table_filter wish = {.target = &target, .which = GN_TABLE_LIKELY, .now = GN_SECONDS(1200)};

    (void)state;
    gn_book_init(&book, alloc, key, 100);
    gn_table_init(&table, alloc, &book, &self, false);
    for (unsigned n = 0; n < 8; n++) { /* silent for 200, 175, ... 25 s */
        struct gn_contact c = contact(n);

        assert_int_equal(gn_book_take(&book, &h, &c), GN_OK);
        assert_true(gn_table_answered(&table, h, GN_MS(50), GN_SECONDS(1000 + 25 * n)));
        gn_book_drop(&book, h);
    }
    assert_int_equal(gn_table_closest(&table, found, 8, &wish), 8); /* no node knows better */
    table.life = (struct gn_lifetime){.seen_s = 1450, .gone = 10};  /* half of them last 100 s */
    assert_int_equal(gn_table_closest(&table, found, 8, &wish), 4);
    for (unsigned i = 0; i < 4; i++) {
        assert_int_equal(gn_book_get(&book, found[i])->id.b[31], 4 + i);
    }
    wish.which = GN_TABLE_LIVE;
    assert_int_equal(gn_table_closest(&table, found, 8, &wish), 8);
    gn_table_fini(&table);
    gn_book_fini(&book);
}

/* Every 600 s the peer is asked. */
static void a_peer_may_be_silent_for_longer_where_nobody_goes(void **state)
{
    const struct gn_alloc *alloc = gn_alloc_default();
    const struct gn_contact c = contact(1), other = contact(2);
    struct gn_id self = {{0}};
    struct gn_book book;
    struct gn_table table;
    gn_book_handle h, lost;
    unsigned asked = 0;

    (void)state;
    gn_book_init(&book, alloc, key, 100);
    gn_table_init(&table, alloc, &book, &self, false);
    assert_int_equal(gn_book_take(&book, &h, &c), GN_OK);
    assert_int_equal(gn_book_take(&book, &lost, &other), GN_OK);
    for (; asked < 24U; asked++) { /* so long that 2 in 100 would have gone */
        assert_int_equal(gn_table_ping_interval_s(&table), GN_TABLE_REFRESH_S);
        assert_true(gn_table_answered(&table, h, GN_MS(50), GN_SECONDS(600 * (asked + 1U))));
    }
    for (; asked < 200U; asked++) {
        assert_true(gn_table_answered(&table, h, GN_MS(50), GN_SECONDS(600 * (asked + 1U))));
    }
    assert_int_equal(gn_table_ping_interval_s(&table), 4U * GN_TABLE_REFRESH_S);
    assert_true(gn_table_is_live(&table, gn_table_find(&table, &c.id), GN_SECONDS(600 * asked + 3600)));
    for (unsigned i = 0; i < 20U; i++) { /* now they go */
        assert_true(gn_table_answered(&table, lost, GN_MS(50), GN_SECONDS(600 * asked)));
        gn_table_missed(&table, &other.id, GN_SECONDS(600 * asked + 1));
        assert_true(gn_table_forget(&table, &other.id));
    }
    assert_int_equal(gn_table_ping_interval_s(&table), GN_TABLE_REFRESH_S);
    assert_false(gn_table_is_live(&table, gn_table_find(&table, &c.id), GN_SECONDS(600 * asked + 3600)));
    gn_book_drop(&book, h);
    gn_book_drop(&book, lost);
    gn_table_fini(&table);
    gn_book_fini(&book);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(half_of_the_nodes_last_as_long_as_estimated),
        cmocka_unit_test(the_life_estimate_waits_for_some_to_leave_and_forgets_old_times),
        cmocka_unit_test(a_peer_silent_for_longer_than_nodes_last_is_not_named),
        cmocka_unit_test(a_peer_may_be_silent_for_longer_where_nobody_goes),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
