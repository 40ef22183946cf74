/* tests/unit/sim/test_ladder.c - ladders name the first second, node and event at which two runs part. */
#include "tests/support/gn_cmocka.h"

#include <stdio.h>
#include <string.h>

#include "sim/replay/digest.h"
#include "sim/run/sim.h"
#include "tests/support/failing_alloc.h"

#define HEAD "ghostnet ladder 1\nbuild b\nrun kv, seed 1\n"

static void climb(struct gn_digest *l, uint64_t seed, uint64_t events_of)
{
    struct gn_scenario churn = *gn_scenario_find("churn");
    struct gn_sim_options o = {
        .scenario = &churn, .nodes = 20, .seed = seed, .duration = GN_MINUTES(1), .watch = &l->watch};
    struct gn_sim *s = NULL;

    churn.warm_up = 0;
    gn_digest_init(l, gn_alloc_default(), events_of);
    assert_int_equal(gn_sim_new(&s, &o), GN_OK);
    assert_int_equal(gn_sim_run(s, GN_HOURS(1)), GN_OK);
    gn_sim_free(s);
    assert_false(l->no_memory);
}

/* Of the plan, which are no events of the testbed. */
static size_t entries(const struct gn_digest *l)
{
    size_t n = 0;

    for (size_t i = 0; i < l->events_len; i++) {
        n += l->events[i].kind == GN_TESTBED_ENTRY;
    }
    return n;
}

static size_t write_ladder(char *out, const struct gn_digest *l)
{
    size_t len = gn_digest_print_head(out, l);

    for (size_t i = 0; i < l->events_len; i++) {
        len += gn_digest_print_event(out + len, l, i);
    }
    for (size_t i = 0; i < l->seconds_len; i++) {
        len += gn_digest_print_second(out + len, l, i);
    }
    return len + gn_digest_print_end(out + len, l);
}

static void a_run_climbs_a_rung_in_each_second(void **state)
{
    struct gn_digest a, b, other;
    struct gn_digest_difference d;

    (void)state;
    climb(&a, 1, GN_DIGEST_NO_SECOND);
    climb(&b, 1, 30);
    climb(&other, 2, GN_DIGEST_NO_SECOND);
    assert_int_equal(a.seconds_len, 230); /* joining 30 s and 3 ms a node, settling, one minute, the tail */
    assert_int_equal(a.events_len, 0);
    assert_true(b.events_len > 0 && b.events[0].at / GN_SECONDS(1) == 30);
    assert_int_equal(b.seconds[30].events - b.seconds[29].events, b.events_len - entries(&b));
    gn_digest_compare(&d, &a, &b);
    assert_true(d.same);
    gn_digest_compare(&d, &a, &other);
    assert_false(d.same);
    assert_int_equal(d.second, 0);
    assert_false(d.has_events);
    gn_digest_fini(&a);
    gn_digest_fini(&b);
    gn_digest_fini(&other);
}

static void the_first_event_that_differs_is_named(void **state)
{
    struct gn_digest a, b;
    struct gn_digest_difference d;

    (void)state;
    climb(&a, 1, 30); /* nodes still join, and ask around */
    climb(&b, 1, 30);
    assert_true(a.events_len > 5);
    b.seconds[30].sum++;
    b.events[3].hash++;
    gn_digest_compare(&d, &a, &b);
    assert_true(!d.same && d.second == 30 && d.has_events && !d.ended_a && !d.ended_b && !d.shorter);
    assert_memory_equal(&d.a, &a.events[3], sizeof d.a);
    assert_memory_equal(&d.b, &b.events[3], sizeof d.b);
    b.events[3].hash--;
    b.events_len = 5;
    gn_digest_compare(&d, &a, &b);
    assert_true(d.has_events && !d.ended_a && d.ended_b);
    assert_memory_equal(&d.a, &a.events[5], sizeof d.a);
    b.seconds[30].sum--;
    b.seconds_len = 100;
    gn_digest_compare(&d, &a, &b);
    assert_true(!d.same && d.shorter && d.second == 100 && !d.has_events);
    gn_digest_fini(&a);
    gn_digest_fini(&b);
}

static void a_ladder_reads_back_the_same(void **state)
{
    static char text[1000U * 80U];
    struct gn_digest a, b;
    struct gn_text_error e;

    (void)state;
    climb(&a, 3, 12);
    (void)snprintf(a.build, sizeof a.build, "some build");
    (void)snprintf(a.run, sizeof a.run, "churn, seed 3, 20 nodes");
    gn_digest_init(&b, gn_alloc_default(), GN_DIGEST_NO_SECOND);
    assert_int_equal(gn_digest_parse(&b, &e, gn_slice_of(text, write_ladder(text, &a))), GN_OK);
    assert_int_equal(a.seconds_len, b.seconds_len);
    assert_memory_equal(a.seconds, b.seconds, a.seconds_len * sizeof *a.seconds);
    assert_int_equal(a.events_len, b.events_len);
    for (size_t i = 0; i < a.events_len; i++) {
        assert_int_equal(a.events[i].at, b.events[i].at);
        assert_int_equal(a.events[i].place, b.events[i].place);
        assert_int_equal(a.events[i].kind, b.events[i].kind);
        assert_int_equal(a.events[i].hash, b.events[i].hash);
    }
    assert_int_equal(b.second, 12);
    assert_string_equal(a.build, b.build);
    assert_string_equal(a.run, b.run);
    gn_digest_fini(&a);
    gn_digest_fini(&b);
}

static void everything_else_is_refused_with_its_line_and_a_reason(void **state)
{
    static const struct {
        const char *text;
        unsigned line;
        const char *said;
    } wrongs[] = {
        {"", 0, "not a digest file"},
        {"ghostnet plan 1\n", 1, "not a digest file"},
        {"ghostnet ladder 1\nrun x\n", 2, "'build ...'"},
        {"ghostnet ladder 1\nbuild x\n", 2, "'run ...'"},
        {HEAD, 3, "'end 0' is missing"},
        {HEAD "1 0123456789abcdef 2\n", 4, "second 0"},
        {HEAD "0 0123456789abcde 2\n", 4, "second 0"},
        {HEAD "0 0123456789abcdef\n", 4, "second 0"},
        {HEAD "0 0123456789abcdef 2 3\n", 4, "second 0"},
        {HEAD "0 0123456789abcdef 2\nend 2\n", 5, "has 1 seconds"},
        {HEAD "end 0\nend 0\n", 5, "after the 'end' line"},
        {HEAD "event 1 2 3 4 nothing 0123456789abcdef\nend 0\n", 4, "invalid event"},
        {HEAD "event 1 2 3 4 timer 0123456789abcdef 5\nend 0\n", 4, "invalid event"},
        {HEAD "event 1 2 3 4 timer 0123456789abcdef\nevent 2 2 3 4 timer 0123456789abcdef\nend 0\n", 5,
         "the same second"},
    };
    struct gn_text_error e;
    struct gn_digest l;

    (void)state;
    for (size_t i = 0; i < sizeof wrongs / sizeof wrongs[0]; i++) {
        gn_digest_init(&l, gn_alloc_default(), GN_DIGEST_NO_SECOND);
        assert_int_equal(gn_digest_parse(&l, &e, gn_slice_str(wrongs[i].text)), GN_E_INVALID);
        assert_int_equal(e.line, wrongs[i].line);
        assert_non_null(strstr(e.why, wrongs[i].said));
        assert_int_equal(l.seconds_len + l.events_len, 0);
        gn_digest_fini(&l);
    }
}

static void a_failing_allocation_is_told(void **state)
{
    (void)state;
    for (uint64_t n = 1; n <= 2; n++) {
        struct gn_failing_alloc fa;
        struct gn_text_error e;
        struct gn_digest l;
        gn_failing_alloc_init(&fa, n);
        gn_digest_init(&l, &fa.alloc, GN_DIGEST_NO_SECOND);
        assert_int_equal(gn_digest_parse(&l, &e,
                                         gn_slice_str(HEAD "0 0123456789abcdef 2\n"
                                                           "event 1 2 3 4 timer 0123456789abcdef\nend 1\n")),
                         GN_E_NO_MEMORY);
        assert_int_equal(fa.live, 0);
        gn_digest_fini(&l);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_run_climbs_a_rung_in_each_second),
        cmocka_unit_test(the_first_event_that_differs_is_named),
        cmocka_unit_test(a_ladder_reads_back_the_same),
        cmocka_unit_test(everything_else_is_refused_with_its_line_and_a_reason),
        cmocka_unit_test(a_failing_allocation_is_told),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
