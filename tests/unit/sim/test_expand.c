/* tests/unit/sim/test_expand.c - a scenario and a seed become the same plan every time, in the order of time. */
#include "tests/support/gn_cmocka.h"

#include <string.h>

#include "sim/run/action.h"
#include "sim/run/expand.h"
#include "sim/run/sim.h"
#include "tests/support/failing_alloc.h"

static void expand(struct gn_plan *p, const char *name, uint32_t nodes, uint64_t seed)
{
    const struct gn_scenario *scenario = gn_scenario_find(name);
    struct gn_plan_head head;

    assert_non_null(scenario);
    gn_plan_init(p, gn_alloc_default());
    gn_expand_head(&head, scenario, nodes, seed, GN_MINUTES(20));
    assert_int_equal(gn_expand_all(p, &head, scenario, NULL), GN_OK);
}

static size_t count(const struct gn_plan *p, enum gn_action_id act)
{
    size_t n = 0;

    for (size_t i = 0; i < p->len; i++) {
        n += p->entries[i].act == act;
    }
    return n;
}

static void every_scenario_becomes_a_valid_plan_in_the_order_of_time(void **state)
{
    (void)state;
    for (const struct gn_scenario *s = gn_scenarios; s->name[0] != '\0'; s++) {
        struct gn_plan p;
        expand(&p, s->name, 50, 3);
        assert_true(p.len >= 50);
        assert_string_equal(p.head.scenario, s->name);
        assert_int_equal(gn_plan_places(&p), 50);
        for (size_t i = 0; i < p.len; i++) {
            assert_true(gn_action_is_valid(&p.entries[i], p.head.nodes));
            assert_true(i == 0 || p.entries[i - 1U].at <= p.entries[i].at);
            assert_true(p.entries[i].at <= p.head.end);
            assert_true(gn_actions[p.entries[i].act].kind != GN_ACTION_WORK ||
                        p.entries[i].at >= p.head.begin - p.head.warm_up);
        }
        gn_plan_fini(&p);
    }
}

static void the_same_seed_gives_the_same_plan_and_another_seed_another(void **state)
{
    struct gn_plan a, b, c;

    (void)state;
    expand(&a, "churn", 60, 7);
    expand(&b, "churn", 60, 7);
    expand(&c, "churn", 60, 8);
    assert_int_equal(a.len, b.len);
    assert_memory_equal(a.entries, b.entries, a.len * sizeof *a.entries);
    assert_true(a.len != c.len || memcmp(a.entries, c.entries, a.len * sizeof *a.entries) != 0);
    gn_plan_fini(&a);
    gn_plan_fini(&b);
    gn_plan_fini(&c);
}

/* What a place does does not depend on how many others there are, but for the time at which it joins. */
static void crashes_and_starts_of_a_place_alternate(void **state)
{
    enum gn_action_id last[40];
    size_t crashes = 0;
    struct gn_plan p;

    (void)state;
    expand(&p, "bamboo", 40, 1);
    for (size_t i = 0; i < 40; i++) {
        last[i] = GN_ACTION_CRASH;
    }
    for (size_t i = 0; i < p.len; i++) {
        const struct gn_plan_entry *e = &p.entries[i];
        if (e->act != GN_ACTION_START && e->act != GN_ACTION_CRASH) {
            continue;
        }
        assert_int_not_equal(last[e->place], e->act);
        last[e->place] = (enum gn_action_id)e->act;
        crashes += e->act == GN_ACTION_CRASH;
    }
    assert_true(crashes > 40U * 20U * 60U / 121U / 2U); /* a session lasts 121 s on average */
    gn_plan_fini(&p);
}

static void values_are_numbered_in_the_order_of_time_and_read_after_they_were_put(void **state)
{
    struct gn_plan p;
    uint64_t values = 0, large = 0;

    (void)state;
    expand(&p, "kv", 100, 2);
    for (size_t i = 0; i < p.len; i++) {
        const struct gn_plan_entry *e = &p.entries[i];
        if (e->act == GN_ACTION_PUT) {
            assert_int_equal(e->args[0], values);
            values++;
            large += e->args[1] == GN_SIM_VALUE_MAX;
        } else if (e->act == GN_ACTION_GET) {
            assert_true(e->args[0] < values);
        }
    }
    assert_true(values > 100 && large > 0 && large < values / 4U);
    assert_int_equal(count(&p, GN_ACTION_READ_ALL), 1);
    assert_int_equal(count(&p, GN_ACTION_LOOKUP), 0);
    gn_plan_fini(&p);
}

/* So that a long trace serves a smaller testbed, too. */
static void steps_of_a_trace_at_places_that_are_not_there_are_left_out(void **state)
{
    struct gn_churn_step steps[] = {{GN_SECONDS(5), 3, GN_CHURN_CRASH},
                                    {GN_SECONDS(6), 20, GN_CHURN_CRASH},
                                    {GN_SECONDS(7), 19, GN_CHURN_LEAVE},
                                    {GN_SECONDS(8), 20, GN_CHURN_UP},
                                    {GN_SECONDS(9), 3, GN_CHURN_UP}};
    bool absent[21] = {[5] = true};
    struct gn_churn_trace trace = {.steps = steps, .len = sizeof steps / sizeof *steps, .places = 21, .absent = absent};
    const struct gn_scenario *scenario = gn_scenario_find("lookup");
    struct gn_plan_head head;
    struct gn_plan p;

    (void)state;
    gn_plan_init(&p, gn_alloc_default());
    gn_expand_head(&head, scenario, 20, 1, GN_MINUTES(1));
    assert_int_equal(gn_expand_all(&p, &head, scenario, &trace), GN_OK);
    assert_int_equal(count(&p, GN_ACTION_CRASH), 1);
    assert_int_equal(count(&p, GN_ACTION_LEAVE), 1);
    assert_int_equal(count(&p, GN_ACTION_START), 20); /* One slot stays empty, and one node restarts. */
    gn_plan_fini(&p);
}

static void every_failing_allocation_is_told_and_nothing_leaks(void **state)
{
    const struct gn_scenario *scenario = gn_scenario_find("kv");
    struct gn_failing_alloc fa;
    struct gn_plan_head head;
    struct gn_plan p;
    uint64_t n = 1;

    (void)state;
    gn_expand_head(&head, scenario, 30, 1, GN_MINUTES(10));
    for (;; n++) {
        gn_failing_alloc_init(&fa, n);
        gn_plan_init(&p, &fa.alloc);
        enum gn_err err = gn_expand_all(&p, &head, scenario, NULL);
        assert_int_equal(err, fa.failed ? GN_E_NO_MEMORY : GN_OK);
        gn_plan_fini(&p);
        assert_int_equal(fa.live, 0);
        if (!fa.failed) {
            break;
        }
    }
    assert_true(n > 8);
}

/* The iterator goes on after a failed allocation as if it had not failed. */
static void the_iterator_goes_on_after_a_failed_allocation(void **state)
{
    const struct gn_scenario *scenario = gn_scenario_find("churn");
    struct gn_failing_alloc fa;
    struct gn_plan_head head;
    struct gn_plan whole;

    (void)state;
    expand(&whole, "churn", 400, 5);
    gn_expand_head(&head, scenario, 400, 5, GN_MINUTES(20));
    for (uint64_t n = 4; n < 30; n++) {
        struct gn_expand *x = NULL;
        struct gn_plan_entry e;
        size_t i = 0;
        enum gn_err err;
        gn_failing_alloc_init(&fa, n);
        if (gn_expand_new(&x, &head, scenario, NULL, &fa.alloc) != GN_OK) {
            continue;
        }
        do {
            err = gn_expand_next(x, &e);
            if (err == GN_OK) {
                assert_true(i < whole.len);
                assert_memory_equal(&e, &whole.entries[i], sizeof e);
                i++;
            }
        } while (err != GN_E_NOT_FOUND);
        assert_int_equal(i, whole.len);
        gn_expand_free(x);
        assert_int_equal(fa.live, 0);
    }
    gn_plan_fini(&whole);
}

static void actions_outside_of_their_limits_are_not_valid(void **state)
{
    struct gn_plan_entry e = {.act = GN_ACTION_START};

    (void)state;
    assert_true(gn_action_is_valid(&e, 1));
    e.word = 2;
    assert_false(gn_action_is_valid(&e, 1));
    e = (struct gn_plan_entry){.act = GN_ACTION_CRASH, .place = 1};
    assert_false(gn_action_is_valid(&e, 1));
    assert_true(gn_action_is_valid(&e, 2));
    e.args[0] = 1;
    assert_false(gn_action_is_valid(&e, 2));
    e = (struct gn_plan_entry){.act = GN_ACTION_CUT, .place = 1};
    assert_false(gn_action_is_valid(&e, 2));
    e = (struct gn_plan_entry){.act = GN_ACTION_PUT, .args = {0, GN_SIM_VALUE_MAX + 1U}};
    assert_false(gn_action_is_valid(&e, 2));
    e.args[1] = GN_SIM_VALUE_MAX;
    assert_true(gn_action_is_valid(&e, 2));
    e.act = GN_ACTIONS;
    assert_false(gn_action_is_valid(&e, 2));
}

/* Words of the action `net` stand for the fields in their order. */
static void the_action_net_names_every_parameter(void **state)
{
    const char *const *words = gn_actions[GN_ACTION_NET].words;
    size_t n = 0;

    (void)state;
    for (; gn_plan_net_fields[n].name; n++) {
        assert_string_equal(words[n], gn_plan_net_fields[n].name);
    }
    assert_null(words[n]);
    assert_int_equal(n * sizeof(uint32_t), sizeof(struct gn_testbed_net));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(every_scenario_becomes_a_valid_plan_in_the_order_of_time),
        cmocka_unit_test(the_same_seed_gives_the_same_plan_and_another_seed_another),
        cmocka_unit_test(crashes_and_starts_of_a_place_alternate),
        cmocka_unit_test(values_are_numbered_in_the_order_of_time_and_read_after_they_were_put),
        cmocka_unit_test(steps_of_a_trace_at_places_that_are_not_there_are_left_out),
        cmocka_unit_test(every_failing_allocation_is_told_and_nothing_leaks),
        cmocka_unit_test(the_iterator_goes_on_after_a_failed_allocation),
        cmocka_unit_test(actions_outside_of_their_limits_are_not_valid),
        cmocka_unit_test(the_action_net_names_every_parameter),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
