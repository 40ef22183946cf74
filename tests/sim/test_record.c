/* tests/sim/test_record.c - a recorder sees what the run counts, and changes nothing. */
#include "tests/support/gn_cmocka.h"

#include <string.h>

#include "base/check.h"
#include "sim/report/recorder.h"
#include "sim/run/sim.h"

static struct gn_recorder *run(struct gn_sim_report *out, const char *name, bool record)
{
    struct gn_sim_options o = {.scenario = gn_scenario_find(name), .nodes = 60, .seed = 9, .duration = GN_MINUTES(6)};
    struct gn_sim *s = NULL;

    assert_non_null(o.scenario);
    if (record) {
        assert_int_equal(gn_recorder_new(&o.recorder, gn_alloc_default()), GN_OK);
    }
    assert_int_equal(gn_sim_new(&s, &o), GN_OK);
    assert_int_equal(gn_sim_run(s, GN_HOURS(100)), GN_OK);
    gn_sim_record_end(s);
    gn_sim_report(s, out);
    gn_sim_free(s);
    return o.recorder;
}

static uint64_t total(const struct gn_recorder *r, unsigned line)
{
    return gn_series_total(&r->series, line);
}

static void a_recorded_run_is_the_same_run(void **state)
{
    struct gn_sim_report with, without;

    (void)state;
    struct gn_recorder *r = run(&with, "churn", true);
    assert_null(run(&without, "churn", false));
    assert_memory_equal(&with, &without, sizeof with);
    gn_recorder_free(r);
}

static void the_record_adds_up_to_the_report(void **state)
{
    static const char *const names[] = {"churn", "kv", "partition", "crash", "bamboo"};
    struct gn_sim_report f;

    (void)state;
    for (size_t i = 0; i < GN_ARRAY_LEN(names); i++) {
        uint64_t checked = 0, hops = 0;
        struct gn_recorder *r = run(&f, names[i], true);
        assert_int_equal(total(r, GN_SERIES_LOOKUPS), f.lookups_judged);
        assert_int_equal(total(r, GN_SERIES_RIGHT), f.lookups_succeeded);
        assert_int_equal(r->early.len + r->late.len, f.lookups_judged);
        assert_int_equal(total(r, GN_SERIES_STARTS), f.starts);
        assert_int_equal(total(r, GN_SERIES_CRASHES), f.stops);
        assert_int_equal(total(r, GN_SERIES_STORED), f.values_acknowledged);
        assert_int_equal(total(r, GN_SERIES_READS_FOUND), f.gets_succeeded);
        assert_int_equal(total(r, GN_SERIES_DROPPED), f.lost);
        assert_int_equal(total(r, GN_SERIES_CUT), f.cut);
        assert_true(total(r, GN_SERIES_CONTACTS) > total(r, GN_SERIES_DEAD));
        for (uint32_t c = 0; c < r->claims_len; c++) {
            checked += r->claims[c].checked;
        }
        for (unsigned h = 0; h < GN_RECORDER_HOPS; h++) {
            hops += r->hops[h];
        }
        assert_int_equal(checked, f.claims.checked);
        assert_true(hops <= f.lookups_judged && hops * 10U >= f.lookups_judged * 9U);
        assert_true(r->tables.tables > 0 && r->tables.contacts[0] > 0);
        gn_recorder_free(r);
    }
}

static void a_partition_is_a_fault_with_two_components_before_it_ends(void **state)
{
    struct gn_sim_report f;

    (void)state;
    struct gn_recorder *r = run(&f, "partition", true);
    assert_int_equal(r->faults_len, 1);
    assert_string_equal(r->faults[0].label, "partition");
    assert_true(r->faults[0].to > r->faults[0].from && r->faults[0].to != GN_TIME_NEVER);
    assert_int_equal(r->graphs_len, 2);
    assert_int_equal(r->graphs[0].components, 2);
    assert_int_equal(r->graphs[0].size[0] + r->graphs[0].size[1], 60);
    assert_int_equal(r->graphs[1].components, 1);
    assert_int_equal(r->graphs[1].len, 60);
    for (uint32_t i = 0; i < r->graphs[0].len; i++) {
        const struct gn_graph_node *n = &r->graphs[0].nodes[i];
        assert_true(n->component < 2 && n->edges_len > 0 && n->edges_len <= GN_GRAPH_EDGES);
        for (uint32_t e = 0; e < n->edges_len; e++) {
            assert_int_equal(r->graphs[0].nodes[n->edges[e]].component, n->component);
        }
    }
    gn_recorder_free(r);
}

static void a_crash_of_many_is_a_fault(void **state)
{
    struct gn_sim_report f;

    (void)state;
    struct gn_recorder *r = run(&f, "crash", true);
    assert_int_equal(r->faults_len, 1);
    assert_non_null(strstr(r->faults[0].label, "nodes crash"));
    assert_true(r->faults[0].from == r->faults[0].to && r->faults[0].from > r->begin);
    assert_int_equal(r->graphs_len, 2);
    gn_recorder_free(r);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_recorded_run_is_the_same_run),
        cmocka_unit_test(the_record_adds_up_to_the_report),
        cmocka_unit_test(a_partition_is_a_fault_with_two_components_before_it_ends),
        cmocka_unit_test(a_crash_of_many_is_a_fault),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
