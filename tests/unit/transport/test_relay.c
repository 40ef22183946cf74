/* tests/unit/transport/test_relay.c - a relay's book: where packets go, and which peers it refuses. */
#include <string.h>

#include "tests/support/failing_alloc.h"
#include "tests/support/gn_cmocka.h"
#include "transport/nat/relay/relay.h"

static struct gn_failing_alloc memory;

static struct gn_contact node(unsigned n)
{
    struct gn_contact c = {.id.b = {(uint8_t)n, (uint8_t)(n >> 8), 1}, .addr = {.family = GN_ADDR_V4, .port = 4747}};

    c.addr.ip[0] = 50;
    c.addr.ip[1] = (uint8_t)(n >> 8);
    c.addr.ip[2] = (uint8_t)n;
    c.addr.ip[3] = 9;
    return c;
}

static struct gn_relay *begin(struct gn_relay_config config)
{
    struct gn_relay *r = NULL;

    gn_failing_alloc_init(&memory, 0);
    config.alloc = &memory.alloc;
    assert_int_equal(gn_relay_new(&r, &config, 0), GN_OK);
    return r;
}

static void end(struct gn_relay *r)
{
    gn_relay_free(r);
    assert_int_equal(memory.live, 0);
}

static void a_packet_leaves_for_the_other_end_with_that_ends_token(void **state)
{
    struct gn_relay *r = begin((struct gn_relay_config){0});
    const struct gn_contact home = node(1), asker = node(2);
    struct gn_relay_end ends[2], to;
    int stream = 0;

    (void)state;
    assert_int_equal(gn_relay_connect(r, ends, &asker, NULL, &home.id, 0), GN_E_NOT_FOUND);
    assert_int_equal(gn_relay_reserve(r, &home, &stream), GN_OK);
    assert_int_equal(gn_relay_connect(r, ends, &asker, NULL, &home.id, 0), GN_OK);
    assert_ptr_equal(ends[1].user, &stream);
    assert_int_equal(gn_relay_pass(r, &to, ends[0].token, &asker.addr, 1200, 0), GN_OK);
    assert_true(gn_addr_eq(&to.peer.addr, &home.addr));
    assert_true(to.token == ends[1].token);
    assert_int_equal(gn_relay_pass(r, &to, ends[1].token, &home.addr, 1200, 0), GN_OK);
    assert_true(gn_addr_eq(&to.peer.addr, &asker.addr));
    assert_true(to.token == ends[0].token);
    assert_int_equal(gn_relay_counters(r)->bytes, 2400);
    end(r);
}

/* An attacker that has read a token on the way can neither use it from elsewhere nor turn the stream of packets to
 * itself. */
static void a_token_is_worth_nothing_at_another_address(void **state)
{
    struct gn_relay *r = begin((struct gn_relay_config){0});
    const struct gn_contact home = node(1), asker = node(2), stranger = node(3);
    struct gn_relay_end ends[2], to;

    (void)state;
    assert_int_equal(gn_relay_reserve(r, &home, NULL), GN_OK);
    assert_int_equal(gn_relay_connect(r, ends, &asker, NULL, &home.id, 0), GN_OK);
    assert_int_equal(gn_relay_pass(r, &to, ends[0].token, &stranger.addr, 100, 0), GN_E_CHANGED);
    assert_int_equal(gn_relay_pass(r, &to, ends[0].token ^ 1U, &asker.addr, 100, 0), GN_E_NOT_FOUND);
    assert_int_equal(gn_relay_counters(r)->packets, 0);
    gn_relay_moved(r, ends[0].token, &stranger.addr); /* its connection has proved the new place */
    assert_int_equal(gn_relay_pass(r, &to, ends[0].token, &stranger.addr, 100, 0), GN_OK);
    assert_int_equal(gn_relay_pass(r, &to, ends[1].token, &home.addr, 100, 0), GN_OK);
    assert_true(gn_addr_eq(&to.peer.addr, &stranger.addr));
    end(r);
}

static void a_circuit_is_cut_to_its_rate_after_a_burst_and_others_are_not(void **state)
{
    struct gn_relay *r = begin((struct gn_relay_config){.circuit_rate = 1000, .circuit_burst = 5000});
    const struct gn_contact home = node(1), asker = node(2), other = node(3);
    struct gn_relay_end ends[2], others[2], to;
    unsigned passed = 0;

    (void)state;
    assert_int_equal(gn_relay_reserve(r, &home, NULL), GN_OK);
    assert_int_equal(gn_relay_connect(r, ends, &asker, NULL, &home.id, 0), GN_OK);
    assert_int_equal(gn_relay_connect(r, others, &other, NULL, &home.id, 0), GN_OK);
    for (unsigned i = 0; i < 100; i++)
        passed += gn_relay_pass(r, &to, ends[i % 2].token, i % 2 ? &home.addr : &asker.addr, 100, 0) == GN_OK;
    assert_int_equal(passed, 50);
    assert_int_equal(gn_relay_counters(r)->dropped_limit, 50);
    assert_int_equal(gn_relay_pass(r, &to, others[0].token, &other.addr, 100, 0), GN_OK);
    for (unsigned i = 0; i < 100; i++)
        passed += gn_relay_pass(r, &to, ends[0].token, &asker.addr, 100, GN_SECONDS(2)) == GN_OK;
    assert_int_equal(passed, 70);
    end(r);
}

static void all_circuits_together_keep_to_the_relays_rate(void **state)
{
    struct gn_relay *r = begin((struct gn_relay_config){.rate = 10000});
    const struct gn_contact home = node(1);
    struct gn_relay_end ends[2], to;
    unsigned passed = 0;

    (void)state;
    assert_int_equal(gn_relay_reserve(r, &home, NULL), GN_OK);
    for (unsigned i = 0; i < 30; i++) {
        const struct gn_contact asker = node(1000 + 256 * i);
        assert_int_equal(gn_relay_connect(r, ends, &asker, NULL, &home.id, 0), GN_OK);
        passed += gn_relay_pass(r, &to, ends[0].token, &asker.addr, 1000, 0) == GN_OK;
    }
    assert_int_equal(passed, 20);
    end(r);
}

static void no_thirty_days_see_more_than_a_months_bytes(void **state)
{
    const uint64_t month = 3000000000;
    struct gn_relay *r = begin((struct gn_relay_config){.month = month});
    const struct gn_contact home = node(1), asker = node(2);
    struct gn_relay_end ends[2], to;

    (void)state;
    assert_int_equal(gn_relay_reserve(r, &home, NULL), GN_OK);
    assert_int_equal(gn_relay_connect(r, ends, &asker, NULL, &home.id, 0), GN_OK);
    uint64_t bytes = 0;
    for (unsigned minute = 0; minute < 30U * 24 * 60; minute++) /* more than there is, all the time */
        for (unsigned i = 0; i < 5; i++)
            if (!gn_relay_pass(r, &to, ends[0].token, &asker.addr, 60000, GN_SECONDS(60) * minute))
                bytes += 60000;
    assert_true(bytes == gn_relay_counters(r)->bytes);
    assert_in_range(gn_relay_counters(r)->bytes, month * 9 / 10, month);
    end(r);
}

static void each_limit_is_reported_by_its_name(void **state)
{
    static const struct {
        struct gn_relay_config config;
        enum gn_relay_reason reason;
    } cases[] = {{{.month = 20000}, GN_RELAY_MONTH},
                 {{.rate = 10000}, GN_RELAY_RATE},
                 {{.circuit_rate = 100, .circuit_burst = 20000}, GN_RELAY_CIRCUIT_RATE}};
    const struct gn_contact home = node(1), asker = node(2);
    const gn_time_us now = GN_SECONDS(1);

    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct gn_relay *r = begin(cases[i].config);
        struct gn_relay_end ends[2], notified[2], to;
        enum gn_relay_reason reason = GN_RELAY_UNKNOWN;

        assert_int_equal(gn_relay_reserve(r, &home, NULL), GN_OK);
        assert_int_equal(gn_relay_connect(r, ends, &asker, NULL, &home.id, now), GN_OK);
        assert_int_equal(gn_relay_pass(r, &to, ends[0].token, &asker.addr, 15000, now), GN_OK);
        assert_false(gn_relay_next_limited(r, notified, &reason, now));
        assert_int_equal(gn_relay_pass(r, &to, ends[0].token, &asker.addr, 15000, now), GN_E_FULL);
        assert_true(gn_relay_next_limited(r, notified, &reason, now));
        assert_int_equal(reason, cases[i].reason);
        assert_int_equal(gn_relay_counters(r)->limited_at[reason], now);
        assert_int_equal(gn_relay_pass(r, &to, ends[0].token, &asker.addr, 15000, now), GN_E_FULL);
        assert_false(gn_relay_next_limited(r, notified, &reason, now + GN_RELAY_NOTICE_EVERY - 1));
        assert_true(gn_relay_next_limited(r, notified, &reason, now + GN_RELAY_NOTICE_EVERY));
        end(r);
    }
}

static void circuits_are_refused_until_the_monthly_allowance_returns(void **state)
{
    struct gn_relay *r = begin((struct gn_relay_config){.month = 1000000});
    const struct gn_contact home = node(1), asker = node(2);
    struct gn_relay_end ends[2];

    (void)state;
    assert_int_equal(gn_relay_reserve(r, &home, NULL), GN_OK);
    assert_true(gn_relay_spend(r, 990000, 0));
    assert_int_equal(gn_relay_connect(r, ends, &asker, NULL, &home.id, 0), GN_E_LIMIT);
    gn_relay_set_month_used(r, 2000000); /* The operator has lowered the allowance. */
    assert_false(gn_relay_spend(r, 1, 0));
    gn_relay_set_month_used(r, 900000);
    assert_int_equal(gn_relay_connect(r, ends, &asker, NULL, &home.id, 0), GN_OK);
    end(r);
}

static void one_address_has_eight_reservations_and_the_book_its_limit(void **state)
{
    struct gn_relay *r = begin((struct gn_relay_config){.reservations_max = 20});
    unsigned taken = 0;

    (void)state;
    for (unsigned i = 0; i < 12; i++) {
        struct gn_contact c = node(i);
        c.addr = node(0).addr;
        c.addr.port = (uint16_t)(1000 + i);
        taken += gn_relay_reserve(r, &c, NULL) == GN_OK;
    }
    assert_int_equal(taken, GN_RELAY_PER_CLIENT_MAX);
    for (unsigned i = 100; i < 200; i++) {
        const struct gn_contact c = node(i * 256);
        taken += gn_relay_reserve(r, &c, NULL) == GN_OK;
    }
    assert_int_equal(taken, 20);
    const struct gn_contact first = node(0);
    assert_int_equal(gn_relay_reserve(r, &first, NULL), GN_OK); /* again: it is there already */
    assert_int_equal(gn_relay_reservations(r), 20);
    end(r);
}

static void one_group_of_addresses_cannot_take_all_circuits_to_a_node(void **state)
{
    struct gn_relay *r = begin((struct gn_relay_config){0});
    const struct gn_contact home = node(1), elsewhere = node(77);
    struct gn_relay_end ends[2];
    unsigned taken = 0;

    (void)state;
    assert_int_equal(gn_relay_reserve(r, &home, NULL), GN_OK);
    for (unsigned i = 0; i < 100; i++) {
        struct gn_contact c = node(300 + i);
        c.addr = node(5).addr;
        c.addr.ip[3] = (uint8_t)i;
        taken += gn_relay_connect(r, ends, &c, NULL, &home.id, 0) == GN_OK;
    }
    assert_int_equal(taken, GN_RELAY_PER_GROUP_MAX);
    assert_int_equal(gn_relay_connect(r, ends, &elsewhere, NULL, &home.id, 0), GN_OK);
    end(r);
}

static void circuits_end_when_idle_and_with_the_reservation(void **state)
{
    struct gn_relay *r = begin((struct gn_relay_config){0});
    const struct gn_contact home = node(1), a = node(2), b = node(3);
    struct gn_relay_end first[2], second[2], ended[2], to;
    int stream = 0;

    (void)state;
    assert_int_equal(gn_relay_reserve(r, &home, &stream), GN_OK);
    assert_int_equal(gn_relay_connect(r, first, &a, NULL, &home.id, 0), GN_OK);
    assert_int_equal(gn_relay_connect(r, second, &b, NULL, &home.id, 0), GN_OK);
    assert_int_equal(gn_relay_pass(r, &to, second[0].token, &b.addr, 100, GN_SECONDS(60)), GN_OK);
    assert_true(gn_relay_ended(r, ended, GN_RELAY_CIRCUIT_IDLE + GN_SECONDS(1)));
    assert_true(ended[0].token == first[0].token);
    assert_false(gn_relay_ended(r, ended, GN_RELAY_CIRCUIT_IDLE + GN_SECONDS(1)));
    gn_relay_forget(r, &stream);
    assert_true(gn_relay_ended(r, ended, GN_RELAY_CIRCUIT_IDLE + GN_SECONDS(1)));
    assert_null(ended[1].user); /* no peer is there to be told */
    assert_int_equal(gn_relay_circuits(r), 0);
    assert_int_equal(gn_relay_pass(r, &to, second[0].token, &b.addr, 100, GN_SECONDS(125)), GN_E_NOT_FOUND);
    end(r);
}

static void a_node_that_reserves_anew_keeps_its_circuits(void **state)
{
    struct gn_relay *r = begin((struct gn_relay_config){0});
    struct gn_contact home = node(1);
    const struct gn_contact asker = node(2);
    struct gn_relay_end ends[2], to;
    int old = 0, fresh = 0;

    (void)state;
    assert_int_equal(gn_relay_reserve(r, &home, &old), GN_OK);
    assert_int_equal(gn_relay_connect(r, ends, &asker, NULL, &home.id, 0), GN_OK);
    home.addr.port = 9;
    assert_int_equal(gn_relay_reserve(r, &home, &fresh), GN_OK);
    gn_relay_forget(r, &old); /* notices its end later */
    assert_int_equal(gn_relay_reservations(r), 1);
    assert_int_equal(gn_relay_pass(r, &to, ends[0].token, &asker.addr, 100, 0), GN_OK);
    assert_int_equal(to.peer.addr.port, 9);
    assert_ptr_equal(to.user, &fresh);
    end(r);
}

static void with_a_network_key_one_address_may_use_the_whole_relay(void **state)
{
    struct gn_relay *r = begin((struct gn_relay_config){.has_network_key = true});
    const struct gn_contact home = node(0);
    struct gn_relay_end ends[2];
    unsigned reservations = 0, circuits = 0;

    (void)state;
    for (unsigned i = 0; i < GN_RELAY_RESERVATIONS_MAX + 2U; i++) {
        struct gn_contact c = node(i);
        c.addr = (struct gn_addr){.family = GN_ADDR_V6, .ip = {0x2a}, .port = (uint16_t)(1000 + i)};
        reservations += gn_relay_reserve(r, &c, NULL) == GN_OK;
        circuits += gn_relay_connect(r, ends, &c, NULL, &home.id, 0) == GN_OK;
    }
    assert_int_equal(reservations, GN_RELAY_RESERVATIONS_MAX);
    assert_int_equal(circuits, GN_RELAY_PER_TARGET_MAX);
    end(r);
}

static void only_a_spare_that_makes_room_is_displaced(void **state)
{
    struct gn_relay *r = begin((struct gn_relay_config){.reservations_max = GN_RELAY_PER_CLIENT_MAX + 1U});
    struct gn_contact office[GN_RELAY_PER_CLIENT_MAX + 1U], spare = node(100), home = node(101);
    const struct gn_contact *ninth = &office[GN_RELAY_PER_CLIENT_MAX];

    (void)state;
    for (unsigned i = 0; i <= GN_RELAY_PER_CLIENT_MAX; i++) {
        office[i] = (struct gn_contact){.id = node(i).id, .addr = node(0).addr};
        assert_int_equal(gn_relay_reserve(r, &office[i], &office[i]), &office[i] == ninth ? GN_E_FULL : GN_OK);
    }
    assert_int_equal(gn_relay_reserve(r, &spare, &spare), GN_OK);
    gn_relay_mark_spare(r, &spare.id);
    assert_null(gn_relay_displace_spare(r, ninth));
    assert_int_equal(gn_relay_reserve(r, &home, &home), GN_E_FULL);
    assert_ptr_equal(gn_relay_displace_spare(r, &home), &spare);
    assert_int_equal(gn_relay_reserve(r, &home, &home), GN_OK);
    gn_relay_mark_spare(r, &office[0].id);
    assert_int_equal(gn_relay_reserve(r, &office[0], &office[0]), GN_OK); /* The node needs its reservation again. */
    assert_null(gn_relay_displace_spare(r, ninth));
    gn_relay_mark_spare(r, &office[1].id);
    assert_ptr_equal(gn_relay_displace_spare(r, ninth), &office[1]);
    assert_int_equal(gn_relay_reserve(r, ninth, NULL), GN_OK);
    end(r);
}

/* Returns the bytes that a new circuit to node 1 carries. */
static uint64_t flood_circuit(struct gn_relay *r, unsigned caller, gn_time_us now)
{
    const struct gn_contact home = node(1), from = node(caller);
    struct gn_relay_end ends[2], to;
    uint64_t bytes = 0;

    if (gn_relay_connect(r, ends, &from, NULL, &home.id, now) == GN_E_LIMIT)
        return 0;
    while (gn_relay_pass(r, &to, ends[0].token, &from.addr, 1024, now) == GN_OK)
        bytes += 1024;
    return bytes;
}

static void each_pair_gets_a_ration_of_the_monthly_reserve(void **state)
{
    struct gn_relay *r = begin((struct gn_relay_config){.month = 100000000, .has_network_key = true});
    const struct gn_contact home = node(1);
    uint64_t total = 0;

    (void)state;
    assert_int_equal(gn_relay_reserve(r, &home, NULL), GN_OK);
    assert_true(gn_relay_spend(r, 99000000, 0));
    assert_false(gn_relay_spend(r, 1, 0));
    assert_int_equal(flood_circuit(r, 2, 0), GN_RELAY_RATION);
    assert_in_range(flood_circuit(r, 2, 0), 1, GN_RELAY_RATION);
    assert_int_equal(flood_circuit(r, 2, GN_HOURS(1)), 0);
    assert_int_equal(flood_circuit(r, 3, GN_HOURS(1)), GN_RELAY_RATION);
    assert_in_range(flood_circuit(r, 2, GN_HOURS(360)), 30000, 33000);
    for (unsigned caller = 4; caller < 40; caller++)
        total += flood_circuit(r, caller, GN_HOURS(360));
    assert_true(total > 700000 && gn_relay_counters(r)->month_used <= 100000000);
    end(r);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_pair_gets_a_ration_of_the_monthly_reserve),
        cmocka_unit_test(a_packet_leaves_for_the_other_end_with_that_ends_token),
        cmocka_unit_test(a_token_is_worth_nothing_at_another_address),
        cmocka_unit_test(a_circuit_is_cut_to_its_rate_after_a_burst_and_others_are_not),
        cmocka_unit_test(all_circuits_together_keep_to_the_relays_rate),
        cmocka_unit_test(each_limit_is_reported_by_its_name),
        cmocka_unit_test(circuits_are_refused_until_the_monthly_allowance_returns),
        cmocka_unit_test(no_thirty_days_see_more_than_a_months_bytes),
        cmocka_unit_test(one_address_has_eight_reservations_and_the_book_its_limit),
        cmocka_unit_test(one_group_of_addresses_cannot_take_all_circuits_to_a_node),
        cmocka_unit_test(circuits_end_when_idle_and_with_the_reservation),
        cmocka_unit_test(a_node_that_reserves_anew_keeps_its_circuits),
        cmocka_unit_test(with_a_network_key_one_address_may_use_the_whole_relay),
        cmocka_unit_test(only_a_spare_that_makes_room_is_displaced),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
