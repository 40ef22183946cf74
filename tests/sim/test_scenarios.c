/* tests/sim/test_scenarios.c - every scenario with fixed seeds: no invariant is violated, and a run can be repeated. */
#include "tests/support/gn_cmocka.h"

#include <string.h>

#include "sim/run/action.h"
#include "sim/run/sim.h"
#include "tests/support/sim_run.h"

static void the_same_seed_gives_the_same_run_however_it_is_cut(void **state)
{
    struct gn_sim_options o = {
        .scenario = gn_scenario_find("churn"), .nodes = 40, .seed = 5, .duration = GN_MINUTES(4)};
    struct gn_sim_report a, b, c;
    struct gn_sim *s = NULL;

    (void)state;
    sim_run(&a, "churn", 40, 5, GN_MINUTES(4), GN_TESTBED_MODEL);
    assert_int_equal(gn_sim_new(&s, &o), GN_OK);
    assert_int_equal(gn_sim_run(s, GN_HOURS(100)), GN_OK); /* in one piece */
    gn_sim_report(s, &b);
    gn_sim_free(s);
    assert_int_equal(a.trace_hash, b.trace_hash);
    assert_int_equal(a.events, b.events);
    assert_int_equal(a.bytes_per_node, b.bytes_per_node);
    assert_int_equal(a.lookups_started, b.lookups_started);
    assert_true(a.events > 10000);
    sim_run(&c, "churn", 40, 6, GN_MINUTES(4), GN_TESTBED_MODEL);
    assert_int_not_equal(a.trace_hash, c.trace_hash);
}

static void calm_lookups_find_the_closest_nodes(void **state)
{
    struct gn_sim_report r;

    (void)state;
    sim_run(&r, "lookup", 200, 1, GN_MINUTES(10), GN_TESTBED_MODEL);
    assert_int_equal(r.claims.violated, 0);
    assert_true(r.claims.checked > 5000);
    assert_true(r.lookups_judged > 200);
    assert_int_equal(r.lookups_judged, r.lookups_started);
    assert_int_equal(r.lookups_succeeded, r.lookups_judged);
    assert_true(r.lookups_exact * 1000U >= r.lookups_judged * 995U);
    assert_true(r.p50_us > GN_MS(50) && r.p50_us < GN_MS(1500) && r.p50_us <= r.p95_us);
    assert_true(r.mean_hops_milli >= 1000 && r.mean_hops_milli < 3000);
    assert_int_equal(r.lost + r.duplicated + r.corrupted + r.refused + r.cut + r.stops, 0);
    assert_int_equal(r.nodes_up, 200);
}

static void a_grown_network_answers_from_the_first_second_on(void **state)
{
    struct gn_sim_options o = {
        .scenario = gn_scenario_find("lookup"), .nodes = 300, .seed = 1, .duration = GN_MINUTES(10), .warm = true};
    struct gn_sim_report r;
    struct gn_sim *s = NULL;

    (void)state;
    assert_int_equal(gn_sim_new(&s, &o), GN_OK);
    assert_int_equal(gn_sim_run(s, gn_sim_begins(s) - 1U), GN_OK);
    gn_sim_report(s, &r);
    assert_true(gn_sim_begins(s) < GN_MINUTES(1));
    assert_int_equal(r.nodes_up, 300);
    print_message("%u events in half a minute\n", (unsigned)r.events);
    assert_true(r.events < UINT64_C(60) * 300U); /* nobody has had to join: only the usual upkeep goes on */
    assert_int_equal(gn_sim_run(s, GN_HOURS(100)), GN_OK);
    gn_sim_report(s, &r);
    gn_sim_free(s);
    assert_int_equal(r.claims.violated, 0);
    assert_true(r.lookups_judged > 200);
    assert_int_equal(r.lookups_succeeded, r.lookups_judged);
    assert_true(r.lookups_exact * 1000U >= r.lookups_judged * 990U);
}

static void lookups_survive_churn_and_a_bad_network(void **state)
{
    struct gn_sim_report r;

    (void)state;
    sim_run(&r, "churn", 100, 2, GN_MINUTES(20), GN_TESTBED_MODEL);
    assert_int_equal(r.claims.violated, 0);
    assert_true(r.stops > 10 && r.starts > r.nodes && r.lost > 0 && r.duplicated > 0);
    assert_true(r.corrupted > 0 && r.refused > 0 && r.refused <= r.corrupted);
    assert_true(r.lookups_judged > 100 && r.lookups_succeeded * 100U >= r.lookups_judged * 99U);
    sim_run(&r, "bamboo", 60, 3, GN_MINUTES(6), GN_TESTBED_MODEL);
    assert_int_equal(r.claims.violated, 0);
    assert_true(r.stops > 100);
    assert_true(r.lookups_succeeded * 100U >= r.lookups_judged * 98U);
}

static void lookups_are_right_where_many_packets_are_lost(void **state)
{
    static const struct {
        uint32_t loss_percent, right_percent;
    } rows[] = {{10, 99}, {20, 98}, {30, 95}};

    (void)state;
    for (unsigned i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        struct gn_scenario lossy = *gn_scenario_find("churn");
        struct gn_sim_options o = {.scenario = &lossy, .nodes = 150, .seed = 1, .duration = GN_MINUTES(20)};
        struct gn_sim_report r;
        struct gn_sim *s = NULL;

        lossy.net.loss_ppm = rows[i].loss_percent * 10000U;
        assert_int_equal(gn_sim_new(&s, &o), GN_OK);
        assert_int_equal(gn_sim_run(s, GN_HOURS(100)), GN_OK);
        gn_sim_report(s, &r);
        gn_sim_free(s);
        print_message("%u %% lost: %u of %u lookups right\n", rows[i].loss_percent, (unsigned)r.lookups_succeeded,
                      (unsigned)r.lookups_judged);
        assert_int_equal(r.claims.violated, 0);
        assert_true(r.lookups_judged > 300);
        assert_true(r.lookups_succeeded * 100U >= r.lookups_judged * rows[i].right_percent);
    }
}

static void acknowledged_values_survive_a_crash_of_thirty_percent(void **state)
{
    struct gn_sim_report r;

    (void)state;
    sim_run(&r, "kv", 120, 4, GN_MINUTES(8), GN_TESTBED_MODEL);
    assert_int_equal(r.claims.violated, 0);
    assert_true(r.stops > 20 && r.stops < 60);
    assert_true(r.values_acknowledged > 40);
    assert_int_equal(r.values_lost, 0);
    assert_true(r.gets_succeeded >= r.values_acknowledged); /* each was read at the end */
}

static void the_network_is_whole_again_after_a_crash_and_after_a_partition(void **state)
{
    struct gn_sim_report r;

    (void)state;
    sim_run(&r, "crash", 100, 5, GN_MINUTES(24), GN_TESTBED_MODEL);
    assert_int_equal(r.claims.violated, 0);
    assert_true(r.stops > 30 && r.lookups_judged > 300);
    sim_run(&r, "partition", 60, 6, GN_MINUTES(24), GN_TESTBED_MODEL);
    assert_int_equal(r.claims.violated, 0);
    assert_true(r.cut > 100 && r.lookups_judged > 300);
    for (size_t i = 0; i < 3; i++) { /* three kinds of partition, the longest lasts for two hours */
        const uint64_t seed = (const uint64_t[]){8, 9, 11}[i];
        sim_run(&r, "long-partition", 40, seed, GN_HOURS(3), GN_TESTBED_MODEL);
        assert_int_equal(r.claims.violated, 0);
        assert_int_equal(r.heals.ended, 1);
        assert_int_equal(r.heals.whole, 1);
        assert_true(r.heals.most_us > 0 && r.heals.bytes > 0);
    }
}

static void run_options(struct gn_sim_report *r, const struct gn_sim_options *o)
{
    struct gn_sim *s = NULL;

    assert_int_equal(gn_sim_new(&s, o), GN_OK);
    assert_int_equal(gn_sim_run(s, GN_HOURS(400)), GN_OK);
    gn_sim_report(s, r);
    gn_sim_free(s);
    sim_print_violations(o->scenario->name, o->seed, &r->claims);
    assert_int_equal(r->claims.violated, 0);
}

#define NAT_NODES 150U

/* The lookups of the nodes that have joined. The scenario `nat` also has nodes without UDP, whose lookups all fail. */
struct joined_lookups {
    bool has_joined[NAT_NODES];
    uint64_t count, ok;
};

static void count_joined_lookup(void *ctx, const struct gn_observer_op *op)
{
    struct joined_lookups *l = ctx;
    const bool is_ok = strcmp(op->result, "ok") == 0;

    l->has_joined[op->place] |= is_ok && strcmp(op->name, "join") == 0;
    if (l->has_joined[op->place] && strcmp(op->name, "lookup") == 0) {
        l->count++;
        l->ok += is_ok;
    }
}

/* Seed 3 had a node behind a NAT that took the PING of an old acquaintance for that of a stranger, and became a server.
 */
static void nodes_behind_nats_are_in_nobodys_table(void **state)
{
    struct joined_lookups joined = {0};
    struct gn_sim_options o = {.scenario = gn_scenario_find("nat"),
                               .nodes = NAT_NODES,
                               .seed = 3,
                               .duration = GN_MINUTES(40),
                               .observer = {.ctx = &joined, .op = count_joined_lookup}};
    struct gn_sim_report r;

    (void)state;
    run_options(&r, &o);
    assert_int_equal(r.claims.violated, 0);
    assert_int_equal(r.values_lost, 0);
    assert_true(joined.count > 500 && joined.ok * 100U >= joined.count * 99U);
}

/* A record ends by the clock of who made it, as in the program, so that no node is given one that has expired. */
static void clocks_that_are_days_off_are_no_fault_of_the_overlay(void **state)
{
    struct gn_scenario scenario = *gn_scenario_find("clocks");
    struct gn_sim_options o = {.scenario = &scenario, .nodes = 60, .duration = GN_MINUTES(10)};

    (void)state;
    scenario.jump = GN_HOURS(24 * 7);
    for (o.seed = 1; o.seed <= 4; o.seed++) {
        struct gn_sim_report r;
        struct gn_sim *s = NULL;
        assert_int_equal(gn_sim_new(&s, &o), GN_OK);
        assert_int_equal(gn_sim_run(s, GN_HOURS(100)), GN_OK);
        gn_sim_report(s, &r);
        gn_sim_free(s);
        sim_print_violations("clocks", o.seed, &r.claims);
        assert_int_equal(r.claims.violated, 0);
        assert_true(r.values_acknowledged > 0);
    }
}

static void a_short_run_with_churn_shows_what_a_long_one_shows(void **state)
{
    struct gn_scenario churn = *gn_scenario_find("churn");
    struct gn_sim_options o = {.scenario = &churn, .nodes = 200, .seed = 1, .duration = GN_MINUTES(20)};
    struct gn_sim_report brief, whole;

    (void)state;
    churn.lookup_every = GN_MINUTES(2);
    run_options(&brief, &o);
    o.duration = GN_HOURS(3);
    run_options(&whole, &o);
    assert_int_equal(brief.warm_up_us, GN_MINUTES(45));
    assert_true(brief.lookups_early > 1000);
    assert_true(brief.p50_us * 10U > whole.p50_us * 9U && whole.p50_us * 10U > brief.p50_us * 9U);
    assert_true(brief.nodes_up > 100 && brief.nodes_up < 166); /* two thirds, about */
    assert_int_equal(brief.lookups_started, brief.lookups_judged + brief.lookups_died);
}

static void a_grown_network_has_its_usual_traffic_from_the_beginning(void **state)
{
    struct gn_sim_options o = {
        .scenario = gn_scenario_find("lookup"), .nodes = 300, .seed = 1, .duration = GN_MINUTES(5), .warm = true};
    struct gn_sim_report brief, whole;

    (void)state;
    run_options(&brief, &o);
    o.duration = GN_HOURS(1);
    run_options(&whole, &o);
    print_message("%u and %u B/s\n", (unsigned)brief.traffic_bytes_per_node_s,
                  (unsigned)whole.traffic_bytes_per_node_s);
    assert_true(brief.traffic_bytes_per_node_s * 100U > whole.traffic_bytes_per_node_s * 85U);
    assert_true(whole.traffic_bytes_per_node_s * 100U > brief.traffic_bytes_per_node_s * 85U);
}

static void a_region_may_be_gone_or_cut_off_and_alive(void **state)
{
    struct gn_scenario s = *gn_scenario_find("lookup");
    struct gn_sim_options o = {.scenario = &s, .nodes = 100, .seed = 3, .duration = GN_MINUTES(30)};
    struct gn_sim_report r;

    (void)state;
    s.calm = false;
    s.recover = GN_MINUTES(10);
    s.lookup_every = GN_MINUTES(1);
    s.net.regions[0] = gn_regions_make(27, 30); /* Frankfurt */
    s.gone_region = 1;
    s.gone_for = GN_MINUTES(5);
    run_options(&r, &o);
    assert_true(r.stops > 15 && r.stops < 45 && r.cut == 0 && r.nodes_up == 100);
    s.gone_region = 0;
    s.severed_region = 1;
    s.severed_for = GN_MINUTES(5);
    run_options(&r, &o);
    assert_true(r.stops == 0 && r.cut > 100 && r.heals.ended == 1 && r.heals.whole == 1);
}

/* Settings of the core do what they say. */
static void fewer_replicas_and_fewer_queries_at_once_cost_less(void **state)
{
    struct gn_scenario s = *gn_scenario_find("kv");
    struct gn_sim_options o = {.scenario = &s, .nodes = 100, .seed = 3, .duration = GN_MINUTES(10)};
    struct gn_sim_report usual, few;

    (void)state;
    s.crash.percent = 0;
    run_options(&usual, &o);
    s.net.replicas = 4;
    s.net.k = 4;
    s.net.alpha = 3;
    run_options(&few, &o);
    assert_int_equal(few.values_lost, 0);
    assert_true(few.traffic_bytes_per_node_s * 4U < usual.traffic_bytes_per_node_s * 3U);
}

/* One of two nodes crashes: what the other one looks up afterwards cannot be found, and that is no fault. */
static void a_lone_survivor_is_not_judged(void **state)
{
    struct gn_plan_entry entries[] = {{.at = 0, .place = 0, .act = GN_ACTION_START},
                                      {.at = 0, .place = 1, .act = GN_ACTION_START},
                                      {.at = GN_SECONDS(1), .place = 0, .act = GN_ACTION_CRASH},
                                      {.at = GN_MINUTES(20), .place = 1, .act = GN_ACTION_LOOKUP, .args = {7, 0}}};
    struct gn_plan plan = {.alloc = gn_alloc_default(),
                           .head = {.scenario = "alone", .seed = 1001, .nodes = 2, .end = GN_MINUTES(30)},
                           .entries = entries,
                           .len = 4};
    struct gn_sim_options o = {.scenario = gn_scenario_find("crash"), .plan = &plan};
    struct gn_sim_report r;

    (void)state;
    plan.head.work_end = plan.head.end;
    run_options(&r, &o);
    assert_int_equal(r.lookups_alone, 1);
    assert_int_equal(r.lookups_judged, 0);
}

static void sizes_outside_of_the_limits_are_refused(void **state)
{
    struct gn_sim_options o = {.scenario = gn_scenario_find("lookup"), .seed = 1};
    struct gn_sim *s = NULL;

    (void)state;
    o.nodes = GN_SIM_NODES_MIN - 1U;
    assert_int_equal(gn_sim_new(&s, &o), GN_E_INVALID);
    assert_null(s);
    o.nodes = GN_TESTBED_PLACES_MAX + 1U;
    assert_int_equal(gn_sim_new(&s, &o), GN_E_INVALID);
    o.nodes = 0;
    o.duration = GN_SIM_DURATION_MIN - 1U;
    assert_int_equal(gn_sim_new(&s, &o), GN_E_INVALID);
    o.duration = GN_SIM_DURATION_MAX + 1U;
    assert_int_equal(gn_sim_new(&s, &o), GN_E_INVALID);
    assert_null(gn_scenario_find("no such scenario"));
}

/* With any limit the run ends with NO_MEMORY, can be looked at, and gives everything back. */
static void a_memory_limit_ends_the_run_cleanly(void **state)
{
    struct gn_sim_options o = {.scenario = gn_scenario_find("kv"), .nodes = 30, .seed = 1, .duration = GN_MINUTES(1)};
    unsigned ended = 0;

    (void)state;
    for (o.memory_max = 20000; o.memory_max < 900000; o.memory_max += 8111) {
        ended += sim_run_out_of_memory(&o);
    }
    assert_true(ended > 20);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_same_seed_gives_the_same_run_however_it_is_cut),
        cmocka_unit_test(calm_lookups_find_the_closest_nodes),
        cmocka_unit_test(a_grown_network_answers_from_the_first_second_on),
        cmocka_unit_test(lookups_survive_churn_and_a_bad_network),
        cmocka_unit_test(lookups_are_right_where_many_packets_are_lost),
        cmocka_unit_test(acknowledged_values_survive_a_crash_of_thirty_percent),
        cmocka_unit_test(the_network_is_whole_again_after_a_crash_and_after_a_partition),
        cmocka_unit_test(nodes_behind_nats_are_in_nobodys_table),
        cmocka_unit_test(clocks_that_are_days_off_are_no_fault_of_the_overlay),
        cmocka_unit_test(a_short_run_with_churn_shows_what_a_long_one_shows),
        cmocka_unit_test(a_grown_network_has_its_usual_traffic_from_the_beginning),
        cmocka_unit_test(a_region_may_be_gone_or_cut_off_and_alive),
        cmocka_unit_test(fewer_replicas_and_fewer_queries_at_once_cost_less),
        cmocka_unit_test(a_lone_survivor_is_not_judged),
        cmocka_unit_test(sizes_outside_of_the_limits_are_refused),
        cmocka_unit_test(a_memory_limit_ends_the_run_cleanly),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
