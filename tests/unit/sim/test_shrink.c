/* tests/unit/sim/test_shrink.c - the shrinker against made-up failures, whose smallest plans are known. */
#include "tests/support/gn_cmocka.h"

#include <string.h>

#include "sim/replay/shrink.h"
#include "sim/run/action.h"
#include "sim/run/expand.h"
#include "sim/run/sim.h"
#include "tests/support/failing_alloc.h"

/* Fails when all of these have been met in this order; the last one is when. */
struct need {
    enum gn_action_id act;
    uint32_t place; /* UINT32_MAX: any */
};

struct fake {
    const struct need *needs;
    size_t needs_len;
    uint32_t loss_least;  /* of the network */
    gn_time_us gap_least; /* between the last two */
    uint64_t runs, runs_max;
    enum gn_err err; /* when there have been runs_max runs */
};

static enum gn_err fails(void *ctx, bool *same, gn_time_us *at, const struct gn_plan *candidate)
{
    struct fake *f = ctx;
    gn_time_us last = 0;
    size_t met = 0;

    *same = false;
    if (f->runs_max > 0 && f->runs == f->runs_max) {
        return f->err;
    }
    f->runs++;
    for (size_t i = 0; i < candidate->len; i++) {
        const struct gn_plan_entry *e = &candidate->entries[i];
        assert_true(i == 0 || candidate->entries[i - 1U].at <= e->at);
        assert_true(gn_action_is_valid(e, candidate->head.nodes));
        const struct need *n = &f->needs[met];
        if (met < f->needs_len && e->act == n->act && (n->place == UINT32_MAX || n->place == e->place) &&
            (met + 1U < f->needs_len || e->at >= last + f->gap_least)) {
            last = e->at;
            met++;
        }
    }
    *same = met == f->needs_len && last <= candidate->head.end && candidate->head.net.loss_ppm >= f->loss_least;
    *at = last;
    return GN_OK;
}

static void expand(struct gn_plan *p, const char *name, uint32_t nodes, const struct gn_alloc *alloc)
{
    const struct gn_scenario *scenario = gn_scenario_find(name);
    struct gn_plan_head head;

    gn_plan_init(p, alloc);
    gn_expand_head(&head, scenario, nodes, 3, GN_MINUTES(20));
    assert_int_equal(gn_expand_all(p, &head, scenario, NULL), GN_OK);
}

static const struct need crash_and_get[] = {
    {GN_ACTION_START, 7}, {GN_ACTION_PUT, UINT32_MAX}, {GN_ACTION_CRASH, UINT32_MAX}, {GN_ACTION_GET, UINT32_MAX}};

static void only_what_the_failure_needs_is_left(void **state)
{
    struct fake f = {.needs = crash_and_get, .needs_len = 4, .loss_least = 600, .gap_least = GN_SECONDS(40)};
    struct gn_plan p;

    (void)state;
    expand(&p, "kv", 100, gn_alloc_default());
    assert_true(p.len > 800);
    assert_int_equal(gn_shrink(&p, &(struct gn_shrink_oracle){.ctx = &f, .fails = fails}), GN_OK);
    assert_int_equal(p.len, 4);
    assert_int_equal(p.entries[0].act, GN_ACTION_START);
    assert_int_equal(p.entries[1].act, GN_ACTION_PUT);
    assert_int_equal(p.entries[1].args[1], 1); /* the least there is */
    assert_int_equal(p.entries[2].act, GN_ACTION_CRASH);
    assert_int_equal(p.entries[3].act, GN_ACTION_GET);
    assert_true(p.entries[3].at - p.entries[2].at < GN_SECONDS(80));
    assert_int_equal(p.head.end, p.entries[3].at);
    assert_true(p.head.net.loss_ppm >= 600 && p.head.net.loss_ppm < 1200);
    assert_int_equal(p.head.net.jitter_percent, 0);
    assert_int_equal(p.entries[1].at, p.entries[0].at);
    assert_true(f.runs < 400);
    gn_plan_fini(&p);
}

static void no_fault_moves_to_the_bootstrap_node_of_whole_nodes(void **state)
{
    struct fake f = {.needs = &(struct need){GN_ACTION_CRASH, UINT32_MAX}, .needs_len = 1};
    struct gn_plan p;

    (void)state;
    gn_plan_init(&p, gn_alloc_default());
    p.head = (struct gn_plan_head){.nodes = 6, .net.fidelity = GN_TESTBED_WHOLE};
    assert_int_equal(gn_plan_add(&p, &(struct gn_plan_entry){.place = 4, .act = GN_ACTION_CRASH}), GN_OK);
    assert_int_equal(gn_shrink(&p, &(struct gn_shrink_oracle){.ctx = &f, .fails = fails}), GN_OK);
    assert_int_equal(p.len, 1);
    assert_int_equal(p.entries[0].place, 1);
    gn_plan_fini(&p);
}

static void a_failure_of_nothing_needs_nothing(void **state)
{
    struct fake f = {.needs = crash_and_get, .needs_len = 0};
    struct gn_plan p;

    (void)state;
    expand(&p, "churn", 50, gn_alloc_default());
    assert_int_equal(gn_shrink(&p, &(struct gn_shrink_oracle){.ctx = &f, .fails = fails}), GN_OK);
    assert_int_equal(p.len, 0);
    assert_int_equal(p.head.end, 0);
    gn_plan_fini(&p);
}

static void a_plan_that_does_not_fail_is_left_as_it_is(void **state)
{
    const struct need never[] = {{GN_ACTION_HEAL, UINT32_MAX}};
    struct fake f = {.needs = never, .needs_len = 1};
    struct gn_plan p;

    (void)state;
    expand(&p, "churn", 50, gn_alloc_default());
    size_t len = p.len;
    assert_int_equal(gn_shrink(&p, &(struct gn_shrink_oracle){.ctx = &f, .fails = fails}), GN_E_NOT_FOUND);
    assert_int_equal(p.len, len);
    assert_int_equal(f.runs, 1);
    gn_plan_fini(&p);
}

/* However early it is stopped, what is left fails and is no larger. */
static void a_budget_that_is_used_up_leaves_the_smallest_so_far(void **state)
{
    size_t least = SIZE_MAX;

    (void)state;
    for (uint64_t runs = 1; runs < 120; runs += 7) {
        struct fake f = {.needs = crash_and_get, .needs_len = 4, .runs_max = runs, .err = GN_E_CANCELLED};
        struct gn_plan p;
        bool same;
        gn_time_us at;
        expand(&p, "kv", 60, gn_alloc_default());
        enum gn_err err = gn_shrink(&p, &(struct gn_shrink_oracle){.ctx = &f, .fails = fails});
        assert_true(err == GN_E_CANCELLED || err == GN_OK);
        f.runs_max = 0;
        assert_int_equal(fails(&f, &same, &at, &p), GN_OK);
        assert_true(same);
        assert_true(p.len <= least);
        least = p.len;
        gn_plan_fini(&p);
    }
    assert_int_equal(least, 4);
}

static void errors_of_the_oracle_come_through(void **state)
{
    struct fake f = {.needs = crash_and_get, .needs_len = 4, .runs_max = 5, .err = GN_E_IO};
    struct gn_plan p;

    (void)state;
    expand(&p, "kv", 40, gn_alloc_default());
    assert_int_equal(gn_shrink(&p, &(struct gn_shrink_oracle){.ctx = &f, .fails = fails}), GN_E_IO);
    assert_true(p.len > 0);
    gn_plan_fini(&p);
}

static void every_failing_allocation_is_told_and_nothing_leaks(void **state)
{
    uint64_t told = 0;

    (void)state;
    for (uint64_t n = 0; n < 400; n++) {
        struct fake f = {.needs = crash_and_get, .needs_len = 4};
        struct gn_failing_alloc fa;
        struct gn_plan p;
        gn_failing_alloc_init(&fa, 0);
        expand(&p, "kv", 30, &fa.alloc);
        fa.fail_at = fa.calls + 1U + n;
        enum gn_err err = gn_shrink(&p, &(struct gn_shrink_oracle){.ctx = &f, .fails = fails});
        assert_int_equal(err, fa.failed ? GN_E_NO_MEMORY : GN_OK);
        told += fa.failed > 0;
        gn_plan_fini(&p);
        assert_int_equal(fa.live, 0);
    }
    assert_true(told > 2);
}

static void messages_that_differ_in_numbers_mean_the_same(void **state)
{
    (void)state;
    assert_true(gn_shrink_is_same("a", "node 3: 12 of 4", "a", "node 123: 1 of 99"));
    assert_true(gn_shrink_is_same("a", "", "a", ""));
    assert_false(gn_shrink_is_same("a", "node 3", "b", "node 3"));
    assert_false(gn_shrink_is_same("a", "node 3: x", "a", "node 3: y"));
    assert_false(gn_shrink_is_same("a", "node 3", "a", "node x"));
    assert_false(gn_shrink_is_same("a", "node 3", "a", "node 3 "));
    assert_false(gn_shrink_is_same("a", "node 3 4", "a", "node 34"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_what_the_failure_needs_is_left),
        cmocka_unit_test(no_fault_moves_to_the_bootstrap_node_of_whole_nodes),
        cmocka_unit_test(a_failure_of_nothing_needs_nothing),
        cmocka_unit_test(a_plan_that_does_not_fail_is_left_as_it_is),
        cmocka_unit_test(a_budget_that_is_used_up_leaves_the_smallest_so_far),
        cmocka_unit_test(errors_of_the_oracle_come_through),
        cmocka_unit_test(every_failing_allocation_is_told_and_nothing_leaks),
        cmocka_unit_test(messages_that_differ_in_numbers_mean_the_same),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
