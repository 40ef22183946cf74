/* tests/sim/test_kv_trial.c - `kv-history`: whatever happens to a space, what its users were promised holds. */
#include "sim/models/spaces/trial.h"
#include "tests/support/gn_cmocka.h"
#include "tests/support/sim_run.h"

static struct gn_ktrial_report run(const struct gn_ktrial_options *options)
{
    struct gn_ktrial *t = NULL;
    struct gn_ktrial_report r;
    assert_int_equal(gn_ktrial_new(&t, options), GN_OK);
    while (!gn_ktrial_is_over(t))
        assert_int_equal(gn_ktrial_run(t), GN_OK);
    gn_ktrial_report(t, &r);
    sim_print_violations(GN_KTRIAL_NAME, options->seed, &r.claims);
    gn_ktrial_free(t);
    return r;
}

static void histories_are_sound_and_all_that_could_break_them_happened(void **state)
{
    (void)state;
    uint64_t cut = 0;
    for (uint64_t seed = 1; seed <= 12; seed++) {
        const struct gn_ktrial_report r = run(&(struct gn_ktrial_options){.seed = seed, .duration = GN_MINUTES(5)});
        assert_int_equal(r.claims.violated, 0);
        assert_true(r.claims.checked > 2000 && r.acknowledged > 1000 && r.reads > 1000 && r.news > 1000);
        assert_true(r.set > 100 && r.outrun > 100 && r.talks > 100);
        assert_true(r.ties > 0 && r.crashes > 0 && r.partitions > 0 && r.acknowledged < r.writes);
        cut += r.cut;
    }
    assert_true(cut > 12);
}

static void a_seed_repeats_a_run(void **state)
{
    const struct gn_ktrial_options options = {.seed = 5, .nodes = 4, .duration = GN_MINUTES(2)};
    (void)state;
    const struct gn_ktrial_report a = run(&options), b = run(&options);
    assert_true(a.trace_hash == b.trace_hash && a.events == b.events && a.writes == b.writes);
    const struct gn_ktrial_report c =
        run(&(struct gn_ktrial_options){.seed = 6, .nodes = 4, .duration = GN_MINUTES(2)});
    assert_true(a.trace_hash != c.trace_hash);
}

static void what_cannot_be_simulated_is_refused(void **state)
{
    struct gn_ktrial *t = NULL;
    (void)state;
    assert_int_equal(gn_ktrial_new(&t, &(struct gn_ktrial_options){.nodes = 1}), GN_E_INVALID);
    assert_int_equal(gn_ktrial_new(&t, &(struct gn_ktrial_options){.nodes = GN_KTRIAL_NODES_MAX + 1U}), GN_E_INVALID);
    assert_int_equal(gn_ktrial_new(&t, &(struct gn_ktrial_options){.duration = GN_MINUTES(1)}), GN_E_INVALID);
    assert_int_equal(gn_ktrial_new(&t, &(struct gn_ktrial_options){.memory_max = 100000}), GN_E_NO_MEMORY);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(histories_are_sound_and_all_that_could_break_them_happened),
        cmocka_unit_test(a_seed_repeats_a_run),
        cmocka_unit_test(what_cannot_be_simulated_is_refused),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
