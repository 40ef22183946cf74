/* tests/unit/sim/test_nat.c - which packets get in through which NAT, at which port, for how long. */
#include "tests/support/gn_cmocka.h"

#include "sim/testbed/nat.h"
#include "tests/support/failing_alloc.h"

#define T GN_SECONDS(1000)

static const struct gn_nat_rules rules = {.timeout_us = 60000000, .preserve = true};
static const struct gn_nat_remote friend_1 = {0x01020304, 4747}, friend_2 = {0x05060708, 4747};
static const struct gn_nat_remote other_port = {0x01020304, 5000}, stranger = {0x090a0b0c, 4747};

static struct gn_nat *make(enum gn_nat_kind kind, uint32_t place)
{
    struct gn_nat *n;

    assert_int_equal(gn_nat_new(&n, gn_alloc_default(), kind, 1, place), GN_OK);
    assert_int_equal(gn_nat_kind(n), kind);
    return n;
}

static uint16_t out(struct gn_nat *n, struct gn_nat_remote to, const struct gn_nat_rules *r, gn_time_us now)
{
    uint16_t port = 0;

    assert_int_equal(gn_nat_out(n, &port, to, r, now), GN_OK);
    assert_true(port >= GN_NAT_FIRST_PORT);
    return port;
}

static void each_kind_of_nat_lets_in_the_addresses_it_should(void **state)
{
    static const struct {
        enum gn_nat_kind kind;
        bool known, known_other_port, unknown;
    } rows[] = {
        {GN_NAT_FULL_CONE, true, true, true},   {GN_NAT_ADDRESS, true, true, false},
        {GN_NAT_PORT_BOTH, true, false, false}, {GN_NAT_SYMMETRIC, true, false, false},
        {GN_NAT_CARRIER, true, false, false},
    };

    (void)state;
    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
        struct gn_nat *n = make(rows[i].kind, 5);
        assert_false(gn_nat_in(n, friend_1, GN_NAT_PORT, &rules, T)); /* nothing went out yet */
        uint16_t port = out(n, friend_1, &rules, T);
        assert_int_equal(gn_nat_in(n, friend_1, port, &rules, T + 1), rows[i].known);
        assert_int_equal(gn_nat_in(n, other_port, port, &rules, T + 1), rows[i].known_other_port);
        assert_int_equal(gn_nat_in(n, stranger, port, &rules, T + 1), rows[i].unknown);
        assert_false(gn_nat_in(n, friend_1, (uint16_t)(port ^ 1U), &rules, T + 1)); /* not at another port */
        gn_nat_free(n);
    }
}

static void a_blocked_node_sends_and_hears_nothing(void **state)
{
    struct gn_nat *n = make(GN_NAT_BLOCKED, 5);
    uint16_t port = 0;

    (void)state;
    assert_int_equal(gn_nat_out(n, &port, friend_1, &rules, T), GN_E_NOT_FOUND);
    assert_false(gn_nat_in(n, friend_1, GN_NAT_PORT, &rules, T));
    gn_nat_free(n);
}

static void a_node_without_a_box_is_always_reached(void **state)
{
    const struct gn_nat_rules r = {.timeout_us = 60000000, .rebind_us = 60000000};
    struct gn_nat *n = make(GN_NAT_OPEN, 5);

    (void)state;
    assert_true(gn_nat_in(n, stranger, GN_NAT_PORT, &r, T));
    assert_false(gn_nat_in(n, stranger, GN_NAT_PORT + 1U, &r, T));
    assert_int_equal(out(n, friend_1, &r, T), GN_NAT_PORT);
    assert_true(gn_nat_in(n, stranger, GN_NAT_PORT, &r, T + GN_HOURS(9)));
    gn_nat_free(n);
}

static void mappings_by_source_are_one_and_symmetric_ones_many(void **state)
{
    struct gn_nat *cone = make(GN_NAT_PORT_BOTH, 5), *symmetric = make(GN_NAT_SYMMETRIC, 5);

    (void)state;
    assert_int_equal(out(cone, friend_1, &rules, T), out(cone, friend_2, &rules, T));
    uint16_t a = out(symmetric, friend_1, &rules, T), b = out(symmetric, friend_2, &rules, T);
    assert_int_not_equal(a, b);
    assert_int_equal(out(symmetric, friend_1, &rules, T + 5), a);
    assert_true(gn_nat_in(symmetric, friend_2, b, &rules, T + 5));
    assert_false(gn_nat_in(symmetric, friend_2, a, &rules, T + 5));
    gn_nat_free(cone);
    gn_nat_free(symmetric);
}

static void ports_are_preserved_where_the_nat_does_that(void **state)
{
    const struct gn_nat_rules other = {.timeout_us = 60000000};
    struct gn_nat *n = make(GN_NAT_FULL_CONE, 5), *m = make(GN_NAT_FULL_CONE, 6), *s = make(GN_NAT_SYMMETRIC, 5);

    (void)state;
    assert_int_equal(out(n, friend_1, &rules, T), GN_NAT_PORT);
    assert_int_not_equal(out(s, friend_1, &rules, T), GN_NAT_PORT);
    assert_int_not_equal(out(m, friend_1, &other, T), GN_NAT_PORT);
    gn_nat_free(n);
    gn_nat_free(m);
    gn_nat_free(s);
}

static void a_mapping_ends_without_packets_and_another_begins(void **state)
{
    const struct gn_nat_rules other = {.timeout_us = 60000000};
    struct gn_nat *n = make(GN_NAT_PORT_BOTH, 5);
    uint16_t port = out(n, friend_1, &other, T);

    (void)state;
    assert_int_equal(out(n, friend_2, &other, T + GN_SECONDS(59)), port); /* that keeps the mapping, not the right */
    assert_true(gn_nat_in(n, friend_1, port, &other, T + GN_SECONDS(59)));
    assert_false(gn_nat_in(n, friend_1, port, &other, T + GN_SECONDS(60)));
    assert_true(gn_nat_in(n, friend_2, port, &other, T + GN_SECONDS(100)));
    assert_false(gn_nat_in(n, friend_2, port, &other, T + GN_SECONDS(119)));
    assert_int_not_equal(out(n, friend_2, &other, T + GN_SECONDS(120)), port);
    gn_nat_free(n);
}

static void a_nat_is_rebound_at_its_times(void **state)
{
    const struct gn_nat_rules r = {.timeout_us = UINT32_MAX, .rebind_us = 600000000};
    struct gn_nat *n = make(GN_NAT_FULL_CONE, 5);
    uint16_t port = out(n, friend_1, &r, T);
    unsigned changes = 0;

    (void)state;
    for (gn_time_us t = T; t < T + GN_HOURS(1); t += GN_SECONDS(10)) {
        bool in = gn_nat_in(n, stranger, port, &r, t);
        uint16_t now = out(n, friend_1, &r, t);
        assert_int_equal(in, now == port);
        changes += now != port;
        port = now;
    }
    assert_int_equal(changes, 6);
    gn_nat_reset(n);
    assert_false(gn_nat_in(n, friend_1, port, &r, T + GN_HOURS(1)));
    gn_nat_free(n);
}

static void nodes_of_a_carrier_have_ports_of_their_own(void **state)
{
    (void)state;
    for (uint32_t place = 0; place < GN_NAT_SHARED; place++) {
        struct gn_nat *n = make(GN_NAT_CARRIER, 48 + place);
        uint16_t port = out(n, friend_1, &rules, T);
        assert_int_equal((port - GN_NAT_FIRST_PORT) / GN_NAT_BLOCK, place);
        gn_nat_free(n);
    }
}

static void remotes_are_bounded_and_the_oldest_go(void **state)
{
    struct gn_nat *n = make(GN_NAT_PORT_BOTH, 5);
    unsigned known = 0;

    (void)state;
    for (uint32_t i = 0; i < 5000; i++) {
        uint16_t port = out(n, (struct gn_nat_remote){i, 1000}, &rules, T + i);
        assert_true(gn_nat_in(n, (struct gn_nat_remote){i, 1000}, port, &rules, T + i));
        assert_true(gn_nat_remotes(n) <= GN_NAT_REMOTES_MAX);
    }
    for (uint32_t i = 4500; i < 5000; i++) {
        known += gn_nat_in(n, (struct gn_nat_remote){i, 1000}, GN_NAT_PORT, &rules, T + 5000);
    }
    assert_true(known > 480); /* the last ones, but for full sets */
    gn_nat_free(n);
}

static void stale_remotes_make_room_before_the_table_grows(void **state)
{
    struct gn_nat *n = make(GN_NAT_PORT_BOTH, 5);

    (void)state;
    for (uint32_t i = 0; i < 5000; i++) {
        (void)out(n, (struct gn_nat_remote){i, 1000}, &rules, T + i * GN_SECONDS(30));
    }
    assert_true(gn_nat_remotes(n) <= 32);
    gn_nat_free(n);
}

static void without_memory_nothing_is_lost(void **state)
{
    struct gn_failing_alloc f;

    (void)state;
    for (uint64_t k = 1;; k++) {
        struct gn_nat *n;
        uint16_t port = 0;
        enum gn_err err;
        gn_failing_alloc_init(&f, k);
        err = gn_nat_new(&n, &f.alloc, GN_NAT_PORT_BOTH, 1, 1);
        for (uint32_t i = 0; err == GN_OK && i < 100; i++) {
            err = gn_nat_out(n, &port, (struct gn_nat_remote){i, 1}, &rules, T);
            if (err == GN_E_NO_MEMORY && i > 0) {
                assert_true(gn_nat_in(n, (struct gn_nat_remote){i - 1U, 1}, GN_NAT_PORT, &rules, T));
            }
        }
        assert_int_equal(err, f.failed ? GN_E_NO_MEMORY : GN_OK);
        gn_nat_free(n);
        assert_int_equal(f.live, 0);
        if (!f.failed) {
            break;
        }
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_kind_of_nat_lets_in_the_addresses_it_should),
        cmocka_unit_test(a_blocked_node_sends_and_hears_nothing),
        cmocka_unit_test(a_node_without_a_box_is_always_reached),
        cmocka_unit_test(mappings_by_source_are_one_and_symmetric_ones_many),
        cmocka_unit_test(ports_are_preserved_where_the_nat_does_that),
        cmocka_unit_test(a_mapping_ends_without_packets_and_another_begins),
        cmocka_unit_test(a_nat_is_rebound_at_its_times),
        cmocka_unit_test(nodes_of_a_carrier_have_ports_of_their_own),
        cmocka_unit_test(remotes_are_bounded_and_the_oldest_go),
        cmocka_unit_test(stale_remotes_make_room_before_the_table_grows),
        cmocka_unit_test(without_memory_nothing_is_lost),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
