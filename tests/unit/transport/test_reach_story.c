/* tests/unit/transport/test_reach_story.c - what was tried to reach a peer can be read later, by the id of that
 * peer. */
#include "tests/support/gn_cmocka.h"

#include "transport/traversal/trace.h"

static const struct gn_id one = {{1}}, other = {{2}};

static struct gn_traversal_trace *new_story(void)
{
    struct gn_traversal_trace *s = NULL;

    assert_int_equal(gn_traversal_trace_new(&s, gn_alloc_default()), GN_OK);
    return s;
}

static void steps_of_one_peer_come_in_their_order(void **state)
{
    struct gn_traversal_trace *s = new_story();
    struct gn_traversal_step step;
    const struct gn_contact at = {.id = one, .addr = {.family = GN_ADDR_V4, .ip = {1, 2, 3, 4}, .port = 5}};
    uint64_t next = 0;

    (void)state;
    assert_false(gn_traversal_trace_next(s, &step, &next, &one));
    gn_traversal_trace_tell(s, 10, GN_TRAVERSAL_ASKED, &one, &at, NULL);
    gn_traversal_trace_tell(s, 20, GN_TRAVERSAL_ASKED, &other, &at, NULL);
    gn_traversal_trace_tell(s, 30, GN_TRAVERSAL_CLOSED, &one, NULL, "too late");
    assert_true(gn_traversal_trace_next(s, &step, &next, &one));
    assert_int_equal(step.what, GN_TRAVERSAL_ASKED);
    assert_true(gn_addr_eq(&step.via.addr, &at.addr));
    assert_true(gn_traversal_trace_next(s, &step, &next, &one));
    assert_int_equal(step.at, 30);
    assert_string_equal(step.why, "too late");
    assert_int_equal(step.via.addr.family, GN_ADDR_NONE);
    assert_false(gn_traversal_trace_next(s, &step, &next, &one));
    gn_traversal_trace_tell(s, 40, GN_TRAVERSAL_OPEN, &one, &at, NULL);
    assert_true(gn_traversal_trace_next(s, &step, &next, &one)); /* a reader that waits gets what comes */
    assert_int_equal(step.what, GN_TRAVERSAL_OPEN);
    gn_traversal_trace_free(s);
}

static void only_the_latest_steps_are_kept(void **state)
{
    struct gn_traversal_trace *s = new_story();
    struct gn_traversal_step step;
    uint64_t next = 0, late = 0;
    unsigned len = 0;

    (void)state;
    for (gn_time_us i = 0; i < GN_TRAVERSAL_STEPS + 3U; i++)
        gn_traversal_trace_tell(s, i, GN_TRAVERSAL_ASKED, &one, NULL, NULL);
    while (gn_traversal_trace_next(s, &step, &next, &one))
        assert_int_equal(step.at, 3 + len++);
    assert_int_equal(len, GN_TRAVERSAL_STEPS);
    late = gn_traversal_trace_end(s);
    assert_false(gn_traversal_trace_next(s, &step, &late, &one));
    gn_traversal_trace_free(s);
}

static void durations_are_counted_in_steps(void **state)
{
    struct gn_traversal_trace *s = new_story();
    const struct gn_traversal_times *t = gn_traversal_trace_times(s, GN_TRAVERSAL_FIRST_BYTE);
    uint64_t below = 0;

    (void)state;
    gn_traversal_trace_took(s, GN_TRAVERSAL_FIRST_BYTE, GN_MS(50));
    gn_traversal_trace_took(s, GN_TRAVERSAL_FIRST_BYTE, GN_MS(51));
    gn_traversal_trace_took(s, GN_TRAVERSAL_FIRST_BYTE, GN_HOURS(1)); /* above the last step */
    for (size_t i = 0; i < GN_TRAVERSAL_TIMES; i++)
        below += t->counts[i];
    assert_int_equal(t->counts[0], 1);
    assert_int_equal(t->counts[1], 1);
    assert_int_equal(below, 2);
    assert_int_equal(t->count, 3);
    assert_int_equal(t->sum, GN_MS(101) + GN_HOURS(1));
    assert_int_equal(gn_traversal_trace_times(s, GN_TRAVERSAL_DIRECT)->count, 0);
    gn_traversal_trace_free(s);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(steps_of_one_peer_come_in_their_order),
        cmocka_unit_test(only_the_latest_steps_are_kept),
        cmocka_unit_test(durations_are_counted_in_steps),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
