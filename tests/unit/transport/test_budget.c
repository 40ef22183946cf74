/* tests/unit/transport/test_budget.c - the budget by itself, and what an endpoint makes of it, in virtual time. */
#include <string.h>

#include "tests/support/gn_cmocka.h"
#include "tests/support/quic_pair.h"
#include "transport/budget/budget.h"

#define START GN_SECONDS(100)

static struct gn_budget *new_budget(const struct gn_budget_limits *limits, gn_time_us now)
{
    struct gn_budget *b = NULL;
    assert_int_equal(gn_budget_new(&b, gn_alloc_default()), GN_OK);
    gn_budget_set(b, limits, now);
    return b;
}

/* Sends packets whenever it may; gives the bytes that went. */
static uint64_t send_for(struct gn_budget *b, const struct gn_id *peer, gn_time_us from, gn_time_us us)
{
    uint64_t bytes = 0;
    for (gn_time_us now = from; now < from + us; now += GN_MS(1))
        while (gn_budget_ready(b, GN_BUDGET_UP, peer, now) <= now) {
            gn_budget_spend(b, GN_BUDGET_UP, peer, 1452, now);
            bytes += 1452;
        }
    return bytes;
}

static void assert_near(uint64_t got, uint64_t want, uint64_t percent)
{
    assert_in_range(got, want - want * percent / 100U, want + want * percent / 100U);
}

static void a_rate_holds_whatever_it_is(void **state)
{
    static const uint64_t rates[] = {5000, 100000, 12345678};
    const struct gn_id peer = {{1}};
    (void)state;
    for (size_t i = 0; i < sizeof rates / sizeof rates[0]; i++) {
        struct gn_budget *b = new_budget(&(struct gn_budget_limits){.all = {rates[i], 0}}, START);
        assert_near(send_for(b, &peer, START, GN_SECONDS(20)), rates[i] * 20U, 3);
        assert_true(gn_budget_binds(b, GN_BUDGET_UP, START + GN_SECONDS(20)));
        assert_false(gn_budget_binds(b, GN_BUDGET_DOWN, START + GN_SECONDS(20)));
        assert_false(gn_budget_binds(b, GN_BUDGET_UP, START + GN_SECONDS(60)));
        gn_budget_free(b);
    }
}

static void a_peer_has_its_own_rate_and_all_share_the_other(void **state)
{
    const struct gn_id one = {{1}}, two = {{2}}, three = {{3}};
    struct gn_budget *b = new_budget(&(struct gn_budget_limits){.all = {100000, 0}, .peer = {40000, 0}}, START);
    uint64_t sent[3] = {0};
    const struct gn_id *const peers[] = {&one, &two, &three};
    (void)state;
    assert_near(send_for(b, &one, START, GN_SECONDS(10)), 400000, 4);
    for (gn_time_us now = START + GN_SECONDS(20); now < START + GN_SECONDS(40); now += GN_MS(1))
        for (size_t i = 0; i < 3; i++)
            if (gn_budget_ready(b, GN_BUDGET_UP, peers[i], now) <= now) {
                gn_budget_spend(b, GN_BUDGET_UP, peers[i], 1000, now);
                sent[i] += 1000;
            }
    assert_near(sent[0] + sent[1] + sent[2], 2000000, 3);
    for (size_t i = 0; i < 3; i++)
        assert_true(sent[i] <= 820000);
    gn_budget_free(b);
}

static void what_must_go_is_paid_for_by_what_can_wait(void **state)
{
    const struct gn_id peer = {{1}};
    struct gn_budget *b = new_budget(&(struct gn_budget_limits){.all = {10000, 0}}, START);
    (void)state;
    gn_budget_spend(b, GN_BUDGET_UP, NULL, 50000, START);
    assert_true(gn_budget_ready(b, GN_BUDGET_UP, &peer, START) <= START + GN_BUDGET_ASK_AGAIN);
    assert_int_equal(send_for(b, &peer, START, GN_SECONDS(4)), 0);
    assert_near(send_for(b, &peer, START + GN_SECONDS(4), GN_SECONDS(6)), 52500, 4);
    gn_budget_free(b);
}

static void a_new_limit_is_obeyed_at_once(void **state)
{
    const struct gn_id peer = {{1}};
    struct gn_budget *b = new_budget(&(struct gn_budget_limits){.all = {1000, 0}}, START);
    (void)state;
    gn_budget_spend(b, GN_BUDGET_UP, &peer, 100000, START); /* a debt of 100 seconds */
    gn_budget_set(b, &(struct gn_budget_limits){.all = {1000000, 0}}, START);
    assert_true(gn_budget_ready(b, GN_BUDGET_UP, &peer, START) <= START + GN_MS(101));
    gn_budget_set(b, &(struct gn_budget_limits){.all = {0, 0}}, START);
    assert_int_equal(gn_budget_ready(b, GN_BUDGET_UP, &peer, START), START);
    gn_budget_free(b);
}

static void an_allowance_ends(void **state)
{
    const struct gn_id peer = {{1}};
    struct gn_budget *b = new_budget(&(struct gn_budget_limits){.peers_per_second = 0}, START);
    (void)state;
    gn_budget_allow(b, 1000000);
    assert_near(send_for(b, &peer, START, GN_SECONDS(5)), 1000000, 1);
    assert_true(gn_budget_ready(b, GN_BUDGET_DOWN, &peer, START) > START);
    gn_budget_allow(b, UINT64_MAX);
    assert_int_equal(gn_budget_ready(b, GN_BUDGET_DOWN, &peer, START), START);
    gn_budget_free(b);
}

static void new_peers_and_connections_have_limits(void **state)
{
    struct gn_budget *b = new_budget(&(struct gn_budget_limits){.peers_per_second = 5, .connections = 100}, START);
    struct gn_budget_counters counters;
    unsigned admitted = 0;
    (void)state;
    for (gn_time_us now = START; now < START + GN_SECONDS(10); now += GN_MS(10))
        admitted += gn_budget_admit(b, 99, now);
    assert_in_range(admitted, 50, 56);
    assert_false(gn_budget_admit(b, 100, START + GN_SECONDS(20)));
    gn_budget_counters(b, &counters);
    assert_int_equal(counters.connections_refused, 1);
    assert_int_equal(counters.peers_refused, 1000 - admitted);
    gn_budget_free(b);
}

static void peers_without_a_debt_take_no_memory(void **state)
{
    struct gn_budget *b = new_budget(&(struct gn_budget_limits){.peer = {1000000, 0}}, START);
    (void)state;
    for (uint32_t i = 0; i < 300000; i++) { /* more than there are places */
        struct gn_id peer = {{0}};
        memcpy(peer.b, &i, sizeof i);
        gn_budget_spend(b, GN_BUDGET_UP, &peer, 500000, START + GN_MS(i));
        assert_true(gn_budget_ready(b, GN_BUDGET_UP, &peer, START + GN_MS(i)) > START + GN_MS(i));
    }
    gn_budget_free(b);
}

static void debts_of_many_peers_take_their_places_only_until_they_are_paid(void **state)
{
    struct gn_budget *b = new_budget(&(struct gn_budget_limits){.peer = {1000, 0}}, START);
    const gn_time_us later = START + GN_SECONDS(200);
    (void)state;
    for (uint32_t i = 0; i < 70000; i++) { /* more than there are places */
        struct gn_id peer = {{0}};
        memcpy(peer.b, &i, sizeof i);
        gn_budget_spend(b, GN_BUDGET_UP, &peer, 100000, START);
    }
    const struct gn_id peer = {{[31] = 1}};
    gn_budget_spend(b, GN_BUDGET_UP, &peer, 100000, later);
    assert_true(gn_budget_ready(b, GN_BUDGET_UP, &peer, later) > later);
    gn_budget_free(b);
}

/* ---- an endpoint ---- */

static bool has_come(struct quic_pair *p)
{
    return p->side[1].fin;
}

/* Virtual microseconds for `len` bytes from side 0 to side 1, one of which has these limits. */
static gn_time_us transfer_time(unsigned side, const struct gn_budget_limits *limits, size_t len, uint64_t *wire)
{
    struct quic_pair p;
    quic_pair_init(&p, 7);
    p.delay = GN_MS(10);
    struct gn_budget *b = new_budget(limits, p.now);
    p.side[side].config.budget = b;
    quic_pair_start(&p);
    assert_true(quic_pair_connect(&p));
    const gn_time_us from = p.now;
    const uint64_t before = p.bytes[0];
    (void)quic_pair_send(&p, 0, len);
    assert_true(quic_pair_run(&p, GN_MINUTES(5), has_come));
    assert_true(quic_pair_got(&p, 1, len));
    const gn_time_us took = p.now - from;
    *wire = p.bytes[0] - before;
    quic_pair_fini(&p);
    gn_budget_free(b);
    return took;
}

static void an_endpoint_sends_as_fast_as_it_may(void **state)
{
    uint64_t wire = 0;
    (void)state;
    for (unsigned own = 0; own < 2; own++) {
        const struct gn_budget_limits all = {.all = {100000, 0}}, peer = {.peer = {100000, 0}};
        const gn_time_us took = transfer_time(0, own ? &peer : &all, 1000000, &wire);
        assert_near(wire * GN_SECONDS(1) / took, 100000, 8);
    }
}

static void a_peer_is_slowed_down_to_what_may_come(void **state)
{
    uint64_t wire = 0;
    (void)state;
    const gn_time_us took = transfer_time(1, &(struct gn_budget_limits){.all = {0, 200000}}, 4000000, &wire);
    assert_near(wire * GN_SECONDS(1) / took, 200000, 8);
}

static void a_peer_obeys_a_limit_at_which_one_window_takes_twenty_seconds(void **state)
{
    uint64_t wire = 0;
    (void)state;
    const gn_time_us took = transfer_time(1, &(struct gn_budget_limits){.all = {0, 3000}}, 500000, &wire);
    assert_in_range(wire, 500000, 3000 * took / GN_SECONDS(1) + 131072U);
}

static gn_time_us time_until_ready(struct gn_budget *b, const struct gn_id *peer)
{
    gn_time_us now = START;
    for (gn_time_us at; (at = gn_budget_ready(b, GN_BUDGET_DOWN, peer, now)) > now;)
        now = at;
    return now - START;
}

static void only_the_granted_windows_can_delay_downloads_for_over_ten_seconds(void **state)
{
    const struct gn_budget_limits limits[] = {{.all = {0, 200000}}, {.peer = {0, 200000}}};
    const struct gn_id peer = {{1}};
    (void)state;
    for (unsigned i = 0; i < 4; i++) {
        struct gn_budget *b = new_budget(&limits[i % 2U], START);
        const unsigned streams = i < 2 ? 1 : 200;
        for (unsigned k = 0; k < streams; k++)
            assert_int_equal(gn_budget_ready(b, GN_BUDGET_DOWN, &peer, START), START);
        for (unsigned k = 0; k < 10000; k++)
            gn_budget_spend(b, GN_BUDGET_DOWN, &peer, 1400, START);
        assert_near(time_until_ready(b, &peer), streams == 1 ? GN_SECONDS(10) : GN_SECONDS(70), 1);
        gn_budget_free(b);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_rate_holds_whatever_it_is),
        cmocka_unit_test(a_peer_has_its_own_rate_and_all_share_the_other),
        cmocka_unit_test(what_must_go_is_paid_for_by_what_can_wait),
        cmocka_unit_test(a_new_limit_is_obeyed_at_once),
        cmocka_unit_test(an_allowance_ends),
        cmocka_unit_test(new_peers_and_connections_have_limits),
        cmocka_unit_test(peers_without_a_debt_take_no_memory),
        cmocka_unit_test(debts_of_many_peers_take_their_places_only_until_they_are_paid),
        cmocka_unit_test(an_endpoint_sends_as_fast_as_it_may),
        cmocka_unit_test(a_peer_is_slowed_down_to_what_may_come),
        cmocka_unit_test(a_peer_obeys_a_limit_at_which_one_window_takes_twenty_seconds),
        cmocka_unit_test(only_the_granted_windows_can_delay_downloads_for_over_ten_seconds),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
