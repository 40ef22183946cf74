/* tests/unit/transport/test_seal_clock.c - a clock that is wrong is known from what peers say, and no node is cut off
 * for it. */
#include <string.h>

#include "tests/support/gn_cmocka.h"
#include "tests/support/seal_world.h"
#include "transport/seal/seal_clock.h"

#define HOUR 3600

static const gn_time_us now = GN_HOURS(5);
static const gn_wall_s wall = SEAL_WORLD_WALL;

static struct gn_seal_clock clock_new(void)
{
    return (struct gn_seal_clock){.on = true};
}

/* A peer of network group `group` says that it is `by` seconds later than `wall`. */
static void say(struct gn_seal_clock *c, unsigned group, int64_t by)
{
    const struct gn_addr from = seal_addr(80, group, 1, 1, 4747);

    gn_seal_clock_hear(c, &from, wall + (uint64_t)by, now);
}

static void expect(struct gn_seal_clock *c, enum gn_seal_time_state state, int64_t ahead_s, gn_wall_s at)
{
    const struct gn_seal_time *time = gn_seal_clock_judge(c, now, at);

    assert_int_equal(time->state, state);
    assert_int_equal(time->ahead_s, ahead_s);
}

static void most_clocks_are_believed(void **state)
{
    static const int64_t offs[] = {70, -70, 10 * 60, -HOUR, 2 * HOUR, -86400, 10LL * 365 * 86400, -365 * 86400};

    (void)state;
    for (size_t i = 0; i < sizeof offs / sizeof *offs; i++) {
        struct gn_seal_clock c = clock_new();
        say(&c, 1, 0);
        say(&c, 2, 3);
        expect(&c, GN_SEAL_TIME_UNKNOWN, offs[i] - 3, wall + (uint64_t)offs[i]); /* two do not decide */
        say(&c, 3, -2);
        expect(&c, GN_SEAL_TIME_WRONG, offs[i], wall + (uint64_t)offs[i]);
        assert_int_equal(gn_seal_clock_wall(&c, now, wall + (uint64_t)offs[i]), wall);
        expect(&c, GN_SEAL_TIME_RIGHT, 0, wall); /* set right: believed at once */
        assert_int_equal(gn_seal_clock_wall(&c, now, wall), wall);
    }
}

static void a_clock_that_was_set_counts_until_the_peers_have_voted_again(void **state)
{
    struct gn_seal_clock c = clock_new();
    const gn_wall_s set = wall + 1000U * HOUR;

    (void)state;
    for (unsigned i = 0; i < 3; i++) {
        say(&c, i, 0);
    }
    assert_false(gn_seal_clock_accepts(&c, set, now, wall));
    for (unsigned i = 0; i < 3; i++) {
        const struct gn_addr from = seal_addr(80, i, 1, 1, 4747);
        assert_true(gn_seal_clock_accepts(&c, set, now + 1U, set) && gn_seal_clock_wants(&c, now + 1U));
        gn_seal_clock_hear(&c, &from, wall, now + 1U);
    }
    assert_false(gn_seal_clock_accepts(&c, set, now + 1U, set));
}

static void fewer_than_most_move_nothing(void **state)
{
    struct gn_seal_clock c = clock_new();

    (void)state;
    for (unsigned i = 0; i < 3; i++) {
        say(&c, i, 0);
        say(&c, 10 + i, 500000); /* as many malicious nodes: our own clock is one voice more */
    }
    expect(&c, GN_SEAL_TIME_RIGHT, 0, wall);
    assert_int_equal(gn_seal_clock_wall(&c, now, wall), wall);
    say(&c, 20, 500000);
    assert_int_equal(gn_seal_clock_wall(&c, now, wall), wall); /* half of all are not most */
}

static void one_address_group_is_one_voice(void **state)
{
    struct gn_seal_clock c = clock_new();

    (void)state;
    for (unsigned i = 1; i < 200; i++) {
        const struct gn_addr from = seal_addr(80, 1, 1, i, 4000 + i);
        gn_seal_clock_hear(&c, &from, wall + 9 * HOUR, now);
    }
    assert_int_equal(gn_seal_clock_judge(&c, now, wall)->heard, 1);
    expect(&c, GN_SEAL_TIME_UNKNOWN, -9 * HOUR, wall);
}

static void sleep_is_no_wrong_clock(void **state)
{
    struct gn_seal_clock c = clock_new();

    (void)state;
    for (unsigned i = 0; i < 4; i++) {
        say(&c, i, 0);
    }
    c.slept = GN_HOURS(2); /* monotonic time stood still */
    expect(&c, GN_SEAL_TIME_RIGHT, 0, wall + 2 * HOUR);
    expect(&c, GN_SEAL_TIME_WRONG, -2 * HOUR, wall);
}

static void a_clock_that_was_never_set_does_not_count(void **state)
{
    struct gn_seal_clock c = clock_new();
    const struct gn_addr from = seal_addr(192, 168, 1, 1, 4747);

    (void)state;
    gn_seal_clock_hear(&c, &from, 17, now); /* nor has that of a peer */
    assert_int_equal(gn_seal_clock_judge(&c, now, wall)->heard, 0);
    gn_seal_clock_hear(&c, &from, wall, now);
    assert_int_equal(gn_seal_clock_wall(&c, now, 12345), wall);
    assert_int_equal(gn_seal_clock_wall(&c, now, wall + HOUR), wall + HOUR);
}

static void hostile_times_are_not_heard(void **state)
{
    static const uint64_t told[] = {0, 1, INT64_MAX, UINT64_MAX, GN_SEAL_CLOCK_LATEST + 1U};
    struct gn_seal_clock c = clock_new();

    (void)state;
    for (unsigned i = 0; i < sizeof told / sizeof *told; i++) {
        const struct gn_addr from = seal_addr(80, i, 1, 1, 4747);
        gn_seal_clock_hear(&c, &from, told[i], now);
        gn_seal_clock_hear_epoch(&c, &from, told[i], true, now);
    }
    assert_int_equal(gn_seal_clock_judge(&c, now, UINT64_MAX)->heard, 0);
}

/* Nodes that do not tell the time show the age of a key: enough to know a clock that is hours off. */
static void epochs_alone_tell_of_hours(void **state)
{
    struct gn_seal_clock c = clock_new();

    (void)state;
    for (unsigned i = 0; i < 4; i++) {
        const struct gn_addr from = seal_addr(80, i, 1, 1, 4747);
        gn_seal_clock_hear_epoch(&c, &from, wall - i * 900U, i % 2U == 0, now);
    }
    assert_int_equal(gn_seal_clock_judge(&c, now, wall)->state, GN_SEAL_TIME_RIGHT);
    assert_int_equal(gn_seal_clock_judge(&c, now, wall - 3 * HOUR)->state, GN_SEAL_TIME_WRONG);
    assert_in_range(gn_seal_clock_wall(&c, now, wall - 3 * HOUR), wall - 60, wall + HOUR);
    assert_in_range(gn_seal_clock_wall(&c, now, wall + 9 * HOUR), wall - 60, wall + HOUR);
}

/* ---- Nodes ------------------------------------------------------------------------------------------------------ */

static void restart(struct seal_trio *t, struct seal_node *n, int64_t ahead_s, bool clock)
{
    seal_node_fini(n);
    n->ahead_s = ahead_s;
    n->config.clock = clock;
    n->config.rng_seed[0]++; /* other keys */
    seal_node_start(n, &t->w);
}

static void a_wrong_clock_cuts_off_no_node(void **state)
{
    static const int64_t offs[] = {-2 * HOUR, 2 * HOUR, -3 * 86400, 3 * 86400, 400LL * 86400, -400LL * 86400};
    struct seal_trio *t = *state;

    for (unsigned i = 0; i < sizeof offs / sizeof *offs; i++) {
        restart(t, &t->a, offs[i], true);
        restart(t, &t->b, 0, true);
        struct gn_contact b = seal_contact_old(&t->b);
        struct gn_contact a = seal_contact_old(&t->a);
        assert_int_equal(seal_exchange(&t->w, &t->a, &t->b, i + 1U, &b), 4);
        assert_int_equal(seal_exchange(&t->w, &t->b, &t->a, i + 1U, &a), 4);
        struct gn_seal_time time;
        gn_seal_time(t->a.seal, &time, t->w.now, t->w.wall + (gn_wall_s)offs[i]);
        assert_int_equal(time.ahead_s, offs[i]);
        assert_int_equal(time.state, GN_SEAL_TIME_UNKNOWN); /* one of the two is wrong: which one is not known */
    }
}

static void a_clock_that_was_ahead_counts_as_soon_as_it_is_set_right(void **state)
{
    struct seal_trio *t = *state;

    restart(t, &t->a, 0, true);
    restart(t, &t->b, 40 * 60, true); /* within what any node accepts */
    struct gn_contact b = seal_contact_old(&t->b);
    assert_int_equal(seal_exchange(&t->w, &t->a, &t->b, 1, &b), 4);
    seal_world_pass(&t->w, GN_SECONDS(5));
    restart(t, &t->b, 0, true); /* a new key with an older date */
    assert_int_equal(seal_exchange(&t->w, &t->a, &t->b, 2, &b), 4);
}

/* Once most have told the time, an epoch out of its time is refused as ever. */
static void old_epochs_are_refused_by_a_node_that_knows_the_time(void **state)
{
    struct seal_trio *t = *state;
    struct seal_node peers[3];

    restart(t, &t->a, 0, true);
    for (unsigned i = 0; i < 3; i++) {
        seal_node_init(&peers[i], &t->w, 10 + i);
        struct gn_contact to = seal_contact_old(&peers[i]);
        assert_int_equal(seal_exchange(&t->w, &t->a, &peers[i], 10 + i, &to), 4);
    }
    restart(t, &t->b, -2 * 86400, false);
    struct gn_contact b = seal_contact_old(&t->b);
    assert_int_equal(seal_exchange(&t->w, &t->a, &t->b, 1, &b), 0);
    for (unsigned i = 0; i < 3; i++) {
        seal_node_fini(&peers[i]);
    }
}

/* The epochs of a node that knows its clock to be wrong have the network's date: others take them. */
static void epochs_follow_the_network(void **state)
{
    struct seal_trio *t = *state;
    struct seal_node peers[3];
    struct seal_packet p;
    struct gn_seal_event e;

    restart(t, &t->a, 5 * HOUR, true);
    for (unsigned i = 0; i < 3; i++) {
        seal_node_init(&peers[i], &t->w, 10 + i);
        struct gn_contact to = seal_contact_old(&peers[i]);
        assert_int_equal(seal_exchange(&t->w, &t->a, &peers[i], 10 + i, &to), 4);
    }
    assert_true(gn_seal_deadline(t->a.seal) <= t->w.now); /* it wants to act upon it now */
    gn_seal_timer(t->a.seal, t->w.now, t->w.wall + 5 * HOUR);
    assert_true(gn_seal_deadline(t->a.seal) > t->w.now);
    struct gn_contact a = seal_contact_old(&t->a);
    assert_int_equal(seal_exchange(&t->w, &t->b, &t->a, 1, &a), 4); /* b goes by its own clock alone */
    struct gn_contact b = seal_contact(&t->b);
    assert_int_equal(
        gn_seal_query(
            t->a.seal, p.bytes, &p.len,
            &(struct gn_seal_request){
                .cookie = 99, .to = &b, .body = gn_slice_str("q"), .introduce = true, .expires_at = t->w.now + 1},
            t->w.now),
        GN_OK);
    assert_int_equal(seal_give(&t->w, &t->b, &e, &t->a.addr, &p), GN_SEAL_QUERY);
    assert_true(e.has_self);
    for (unsigned i = 0; i < 3; i++) {
        seal_node_fini(&peers[i]);
    }
}

static void with_a_network_key_one_subnet_corrects_a_clock(void **state)
{
    struct gn_seal_clock c = {.on = true, .has_network_key = true};

    (void)state;
    for (unsigned i = 1; i <= GN_SEAL_CLOCK_QUORUM; i++) {
        const struct gn_addr from = seal_addr(80, 1, 1, i, 4747);

        gn_seal_clock_hear(&c, &from, wall, now);
    }
    expect(&c, GN_SEAL_TIME_WRONG, HOUR, wall + HOUR);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(most_clocks_are_believed),
        cmocka_unit_test(fewer_than_most_move_nothing),
        cmocka_unit_test(one_address_group_is_one_voice),
        cmocka_unit_test(sleep_is_no_wrong_clock),
        cmocka_unit_test(a_clock_that_was_never_set_does_not_count),
        cmocka_unit_test(hostile_times_are_not_heard),
        cmocka_unit_test(epochs_alone_tell_of_hours),
        cmocka_unit_test_setup_teardown(a_wrong_clock_cuts_off_no_node, seal_trio_setup, seal_trio_teardown),
        cmocka_unit_test_setup_teardown(a_clock_that_was_ahead_counts_as_soon_as_it_is_set_right, seal_trio_setup,
                                        seal_trio_teardown),
        cmocka_unit_test_setup_teardown(old_epochs_are_refused_by_a_node_that_knows_the_time, seal_trio_setup,
                                        seal_trio_teardown),
        cmocka_unit_test_setup_teardown(epochs_follow_the_network, seal_trio_setup, seal_trio_teardown),
        cmocka_unit_test(a_clock_that_was_set_counts_until_the_peers_have_voted_again),
        cmocka_unit_test(with_a_network_key_one_subnet_corrects_a_clock),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
