/* tests/sim/test_replay.c - a plan that was written and read goes the way of the run that it was expanded for; any part
 * of it is a run too. */
#include "tests/support/gn_cmocka.h"

#include <stdlib.h>
#include <string.h>

#include "sim/engine/draw.h"
#include "sim/replay/plan_parse.h"
#include "sim/replay/plan_text.h"
#include "sim/run/action.h"
#include "sim/run/expand.h"
#include "sim/run/sim.h"

#define NODES 40U
#define DURATION GN_MINUTES(3)

static void run(struct gn_sim_report *out, const struct gn_sim_options *o)
{
    struct gn_sim *s = NULL;

    assert_int_equal(gn_sim_new(&s, o), GN_OK);
    while (!gn_sim_is_over(s)) {
        assert_int_equal(gn_sim_run(s, gn_sim_now(s) + GN_SECONDS(13)), GN_OK);
    }
    gn_sim_report(s, out);
    gn_sim_free(s);
}

static void expand(struct gn_plan *p, const struct gn_scenario *scenario, uint64_t seed)
{
    struct gn_plan_head head;

    gn_plan_init(p, gn_alloc_default());
    gn_expand_head(&head, scenario, NODES, seed, DURATION);
    assert_int_equal(gn_expand_all(p, &head, scenario, NULL), GN_OK);
}

/* Through text and back. */
static void write_and_read(struct gn_plan *p)
{
    char *text = malloc(GN_PLAN_TEXT_HEAD_MAX + (p->len + 1U) * GN_PLAN_TEXT_LINE_MAX);
    struct gn_text_error e;
    size_t len;

    assert_non_null(text);
    p->build[0] = 'x';
    len = gn_plan_text_head(text, p);
    for (size_t i = 0; i < p->len; i++) {
        len += gn_plan_text_entry(text + len, &p->entries[i]);
    }
    len += gn_plan_text_end(text + len, p->len);
    gn_plan_fini(p);
    assert_int_equal(gn_plan_parse(p, &e, gn_slice_of(text, len)), GN_OK);
    free(text);
}

static void a_replayed_plan_has_the_trace_hash_of_the_run_that_wrote_it(void **state)
{
    (void)state;
    for (const struct gn_scenario *s = gn_scenarios; s->name[0] != '\0'; s++) {
        struct gn_sim_report a, b;
        struct gn_plan p;
        run(&a, &(struct gn_sim_options){.scenario = s, .nodes = NODES, .seed = 9, .duration = DURATION});
        expand(&p, s, 9);
        write_and_read(&p);
        run(&b, &(struct gn_sim_options){.plan = &p});
        assert_int_equal(a.trace_hash, b.trace_hash);
        assert_int_equal(a.events, b.events);
        assert_int_equal(a.claims.checked, b.claims.checked);
        assert_int_equal(a.lookups_succeeded, b.lookups_succeeded);
        assert_string_equal(b.scenario, s->name);
        assert_true(a.events > 5000);
        gn_plan_fini(&p);
    }
}

/* As after Ctrl-C: the plan of such a run has an earlier end. */
static void a_run_that_was_ended_early_is_repeated_by_its_plan_up_to_there(void **state)
{
    (void)state;
    for (const struct gn_scenario *s = gn_scenarios; s->name[0] != '\0'; s++) {
        struct gn_sim_report a, b;
        struct gn_sim *sim = NULL;
        struct gn_plan p;
        expand(&p, s, 9);
        assert_int_equal(gn_sim_new(&sim, &(struct gn_sim_options){.plan = &p}), GN_OK);
        for (gn_time_us end = p.head.begin + GN_MS(400); end < p.head.work_end; end += GN_MS(35250)) {
            assert_int_equal(gn_sim_run(sim, end), GN_OK);
            gn_sim_report(sim, &a);
            struct gn_plan early = p;
            early.head.end = end;
            while (early.entries[early.len - 1U].at > end) {
                early.len--;
            }
            run(&b, &(struct gn_sim_options){.plan = &early});
            assert_int_equal(a.virtual_us, b.virtual_us);
            assert_int_equal(a.trace_hash, b.trace_hash);
        }
        gn_sim_free(sim);
        gn_plan_fini(&p);
    }
}

/* Keeps entries by a coin with this many heads in 256; the head stays. */
static void thin_out(struct gn_plan *p, uint64_t coin, unsigned keep)
{
    size_t kept = 0;

    for (size_t i = 0; i < p->len; i++) {
        if ((gn_draw_mix(coin + i) & 255U) < keep) {
            p->entries[kept++] = p->entries[i];
        }
    }
    p->len = kept;
}

static void every_selection_of_entries_can_be_run(void **state)
{
    static const unsigned keep[] = {0, 3, 20, 128, 250};

    (void)state;
    for (const struct gn_scenario *s = gn_scenarios; s->name[0] != '\0'; s++) {
        for (size_t i = 0; i < sizeof keep / sizeof keep[0]; i++) {
            struct gn_sim_report r;
            struct gn_plan p;
            expand(&p, s, 4);
            thin_out(&p, i * 1000U, keep[i]);
            run(&r, &(struct gn_sim_options){.plan = &p});
            assert_true(r.nodes_up <= NODES);
            gn_plan_fini(&p);
        }
    }
}

/* An entry that is left out changes nothing before its time. */
static void a_run_is_the_same_up_to_the_first_entry_that_is_left_out(void **state)
{
    const struct gn_scenario *scenario = gn_scenario_find("bamboo");
    struct gn_sim *a = NULL, *b = NULL;
    struct gn_sim_report x, y;
    struct gn_plan p, q;
    size_t out = 0;

    (void)state;
    expand(&p, scenario, 2);
    expand(&q, scenario, 2);
    while (q.entries[out].act != GN_ACTION_CRASH) {
        out++;
    }
    gn_time_us at = q.entries[out].at;
    memmove(&q.entries[out], &q.entries[out + 1U], (q.len - out - 1U) * sizeof *q.entries);
    q.len--;
    assert_int_equal(gn_sim_new(&a, &(struct gn_sim_options){.plan = &p}), GN_OK);
    assert_int_equal(gn_sim_new(&b, &(struct gn_sim_options){.plan = &q}), GN_OK);
    assert_int_equal(gn_sim_run(a, at - 1U), GN_OK);
    assert_int_equal(gn_sim_run(b, at - 1U), GN_OK);
    gn_sim_report(a, &x);
    gn_sim_report(b, &y);
    assert_int_equal(x.trace_hash, y.trace_hash);
    assert_int_equal(gn_sim_run(a, GN_HOURS(1)), GN_OK);
    assert_int_equal(gn_sim_run(b, GN_HOURS(1)), GN_OK);
    gn_sim_report(a, &x);
    gn_sim_report(b, &y);
    assert_int_not_equal(x.trace_hash, y.trace_hash);
    gn_sim_free(a);
    gn_sim_free(b);
    gn_plan_fini(&p);
    gn_plan_fini(&q);
}

static void of_two_lookups_the_slower_one_is_the_95th_percentile(void **state)
{
    struct gn_sim_report r;
    struct gn_plan p;
    size_t kept = 0, lookups = 0;

    (void)state;
    expand(&p, gn_scenario_find("lookup"), 1);
    for (size_t i = 0; i < p.len; i++) {
        lookups += p.entries[i].act == GN_ACTION_LOOKUP;
        if (p.entries[i].act != GN_ACTION_LOOKUP || lookups <= 2) {
            p.entries[kept++] = p.entries[i];
        }
    }
    p.len = kept;
    run(&r, &(struct gn_sim_options){.plan = &p});
    assert_int_equal(r.lookups_judged, 2);
    assert_true(r.p50_us < r.p95_us);
    gn_plan_fini(&p);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_replayed_plan_has_the_trace_hash_of_the_run_that_wrote_it),
        cmocka_unit_test(a_run_that_was_ended_early_is_repeated_by_its_plan_up_to_there),
        cmocka_unit_test(every_selection_of_entries_can_be_run),
        cmocka_unit_test(a_run_is_the_same_up_to_the_first_entry_that_is_left_out),
        cmocka_unit_test(of_two_lookups_the_slower_one_is_the_95th_percentile),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
