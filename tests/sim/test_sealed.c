/* tests/sim/test_sealed.c - the same scenarios with modelled and with really sealed datagrams, for longer than an
 * epoch: no invariant is violated, and both say the same about the network. */
#include "tests/support/gn_cmocka.h"

#include <sodium.h>

#include "sim/run/sim.h"
#include "tests/support/sim_run.h"

static void run(struct gn_sim_report *out, const char *name, uint32_t nodes, uint64_t seed, gn_time_us duration,
                enum gn_testbed_fidelity fidelity)
{
    sim_run(out, name, nodes, seed, duration, fidelity);
    assert_int_equal(out->claims.violated, 0);
    assert_int_equal(out->fidelity, fidelity);
    assert_int_equal(out->forged, 0);
}

/* b lies within so many per cent of a. */
static bool is_near(uint64_t a, uint64_t b, uint64_t percent)
{
    uint64_t apart = a > b ? a - b : b - a;

    return apart * 100U <= a * percent;
}

static void calm_lookups_are_right_and_exact_under_both(void **state)
{
    struct gn_sim_report model, sealed;

    (void)state;
    run(&model, "lookup", 40, 1, GN_MINUTES(65), GN_TESTBED_MODEL);
    run(&sealed, "lookup", 40, 1, GN_MINUTES(65), GN_TESTBED_SEALED);
    assert_int_equal(sealed.lookups_started, model.lookups_started); /* the users do the same */
    assert_int_equal(sealed.lookups_succeeded, sealed.lookups_judged);
    assert_int_equal(model.lookups_succeeded, model.lookups_judged);
    assert_true(sealed.lookups_exact * 1000U >= sealed.lookups_judged * 995U);
    assert_true(model.lookups_exact * 1000U >= model.lookups_judged * 995U);
    assert_true(is_near(model.p50_us, sealed.p50_us, 15));
    assert_true(is_near(model.traffic_bytes_per_node_s, sealed.traffic_bytes_per_node_s, 25));
    assert_true(sealed.epochs >= 40 && sealed.agreed > 40U * 39U && sealed.unsealed == 0);
    assert_int_equal(model.epochs + model.agreed + model.rekeys, 0);
}

static void lookups_survive_churn_under_both(void **state)
{
    struct gn_sim_report model, sealed;

    (void)state;
    run(&model, "churn", 50, 2, GN_MINUTES(65), GN_TESTBED_MODEL);
    run(&sealed, "churn", 50, 2, GN_MINUTES(65), GN_TESTBED_SEALED);
    assert_int_equal(sealed.stops, model.stops);
    assert_int_equal(sealed.starts, model.starts);
    assert_true(model.lookups_succeeded * 100U >= model.lookups_judged * 99U);
    assert_true(sealed.lookups_succeeded * 100U >= sealed.lookups_judged * 99U);
    assert_true(sealed.rekeys > 20 && sealed.repeated > 20); /* those that come back have other epoch keys */
    assert_true(sealed.corrupted > 0 && sealed.refused > 0 && sealed.refused <= sealed.corrupted);
    assert_true(is_near(model.p50_us, sealed.p50_us, 25));
    assert_true(is_near(model.traffic_bytes_per_node_s, sealed.traffic_bytes_per_node_s, 25));
}

static void acknowledged_values_survive_under_both(void **state)
{
    struct gn_sim_report model, sealed;

    (void)state;
    run(&model, "kv", 40, 4, GN_MINUTES(65), GN_TESTBED_MODEL);
    run(&sealed, "kv", 40, 4, GN_MINUTES(65), GN_TESTBED_SEALED);
    assert_int_equal(sealed.puts_started, model.puts_started);
    assert_true(sealed.values_acknowledged > 40);
    assert_int_equal(sealed.values_lost + model.values_lost, 0);
    assert_true(sealed.gets_succeeded >= sealed.values_acknowledged);
    assert_true(sealed.epochs > 20);
}

/* NATs change addresses under tokens, wrong clocks turn epochs over early. */
static void nats_clocks_and_restarts_do_not_stop_sealed_nodes(void **state)
{
    static const char *const names[] = {"nat", "clocks", "restart", "partition"};
    struct gn_sim_report r;

    (void)state;
    for (size_t i = 0; i < sizeof names / sizeof *names; i++) {
        run(&r, names[i], 40, 3, GN_MINUTES(12), GN_TESTBED_SEALED);
        assert_int_equal(r.values_lost, 0);
        assert_true(r.agreed > 500);
    }
}

static void the_same_seed_gives_the_same_run(void **state)
{
    struct gn_sim_report a, b;

    (void)state;
    run(&a, "churn", 30, 5, GN_MINUTES(5), GN_TESTBED_SEALED);
    run(&b, "churn", 30, 5, GN_MINUTES(5), GN_TESTBED_SEALED);
    assert_true(a.trace_hash == b.trace_hash && a.events == b.events && a.bytes_per_node == b.bytes_per_node);
    run(&b, "churn", 30, 6, GN_MINUTES(5), GN_TESTBED_SEALED);
    assert_false(a.trace_hash == b.trace_hash);
}

static int begin_crypto(void **state)
{
    (void)state;
    return sodium_init() < 0;
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(calm_lookups_are_right_and_exact_under_both),
        cmocka_unit_test(lookups_survive_churn_under_both),
        cmocka_unit_test(acknowledged_values_survive_under_both),
        cmocka_unit_test(nats_clocks_and_restarts_do_not_stop_sealed_nodes),
        cmocka_unit_test(the_same_seed_gives_the_same_run),
    };

    return cmocka_run_group_tests(tests, begin_crypto, NULL);
}
