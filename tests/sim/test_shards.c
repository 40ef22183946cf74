/* tests/sim/test_shards.c - a run is the same for any number of shards, and in whatever order they do their part. */
#include "tests/support/gn_cmocka.h"

#include <string.h>

#include "sim/run/sim.h"
#include "sim/testbed/testbed.h"
#include "tests/support/sim_run.h"

struct threads {
    struct gn_testbed_threads testbed;
    uint64_t calls;
};

/* One after the other, and every second time the last one first: so none depends on what another one does meanwhile. */
static void run_in_turn(void *ctx, void (*job)(void *job_ctx, unsigned i), void *job_ctx)
{
    struct threads *c = ctx;

    c->calls++;
    for (unsigned i = 0; i < c->testbed.size; i++) {
        job(job_ctx, c->calls % 2U == 0 ? i : c->testbed.size - 1U - i);
    }
}

static void run(struct gn_sim_report *out, struct gn_sim_options *o, unsigned shards)
{
    struct threads threads = {
        .testbed = {.ctx = &threads, .run = run_in_turn, .run_brief = run_in_turn, .size = shards}};
    struct gn_sim *s = NULL;

    o->threads = &threads.testbed;
    assert_int_equal(gn_sim_new(&s, o), GN_OK);
    assert_int_equal(gn_sim_shards(s), shards);
    assert_int_equal(gn_sim_run(s, GN_HOURS(100)), GN_OK);
    gn_sim_report(s, out);
    gn_sim_free(s);
    assert_true(shards == 1 || threads.calls > 1000);
}

static void any_number_of_shards_gives_the_same_run(void **state)
{
    static const char *const names[] = {"churn", "kv", "nat", "clocks", "disks", "partition", "home", "bamboo"};

    (void)state;
    for (size_t i = 0; i < sizeof names / sizeof names[0]; i++) {
        struct gn_sim_options o = {
            .scenario = gn_scenario_find(names[i]), .nodes = 90, .seed = 3 + i, .duration = GN_MINUTES(6)};
        struct gn_sim_report one, many;

        assert_non_null(o.scenario);
        run(&one, &o, 1);
        assert_int_equal(one.claims.violated, 0);
        for (unsigned shards = 2; shards <= 5; shards += 3) {
            run(&many, &o, shards);
            assert_int_equal(many.trace_hash, one.trace_hash);
            many.shards = one.shards;
            many.bytes_per_node = one.bytes_per_node; /* each shard has a book of its own */
            assert_memory_equal(&many, &one, sizeof one);
        }
    }
}

static void a_grown_network_is_the_same_too(void **state)
{
    struct gn_sim_options o = {
        .scenario = gn_scenario_find("lookup"), .nodes = 300, .seed = 1, .duration = GN_MINUTES(5), .warm = true};
    struct gn_sim_report one, many;

    (void)state;
    run(&one, &o, 1);
    run(&many, &o, 4);
    assert_int_equal(many.trace_hash, one.trace_hash);
    assert_int_equal(many.lookups_exact, one.lookups_exact);
}

/* Who looks at each packet, and hostile nodes, want one thing after the other. */
static void some_runs_have_one_shard_only(void **state)
{
    struct threads threads = {.testbed = {.ctx = &threads, .run = run_in_turn, .run_brief = run_in_turn, .size = 4}};
    struct gn_sim_options o = {.nodes = 40, .seed = 1, .duration = GN_MINUTES(1), .threads = &threads.testbed};
    struct gn_scenario sealed = *gn_scenario_find("lookup");
    struct gn_sim *s = NULL;

    (void)state;
    sealed.net.fidelity = GN_TESTBED_SEALED;
    const struct gn_scenario *const scenarios[] = {gn_scenario_find("sybil"), gn_scenario_find("eclipse"), &sealed};
    for (size_t i = 0; i < 3; i++) {
        o.scenario = scenarios[i];
        assert_int_equal(gn_sim_new(&s, &o), GN_OK);
        assert_int_equal(gn_sim_shards(s), 1);
        gn_sim_free(s);
    }
}

/* Each shard has a share of what is left: the run may end a little earlier, never later. */
static void a_memory_limit_holds_for_all_shards_together(void **state)
{
    struct gn_sim_options o = {.scenario = gn_scenario_find("kv"), .nodes = 60, .seed = 1, .duration = GN_MINUTES(1)};
    struct threads threads = {.testbed = {.ctx = &threads, .run = run_in_turn, .run_brief = run_in_turn, .size = 3}};
    unsigned ended = 0;

    (void)state;
    o.threads = &threads.testbed;
    for (o.memory_max = 200000; o.memory_max < 4000000; o.memory_max += 111111) {
        ended += sim_run_out_of_memory(&o);
    }
    assert_true(ended > 5 && ended < 30); /* of 35 */
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(any_number_of_shards_gives_the_same_run),
        cmocka_unit_test(a_grown_network_is_the_same_too),
        cmocka_unit_test(some_runs_have_one_shard_only),
        cmocka_unit_test(a_memory_limit_holds_for_all_shards_together),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
