/* tests/unit/node/test_wait.c - the limit, the deadline, the cancellation and the stop of a set of waits. */
#include <string.h>

#include "base/os_clock.h"
#include "node/loop/wait.h"
#include "tests/support/gn_cmocka.h"

#define CALLS 3U

struct caller {
    struct gn_api_call call;
    unsigned finished;
    enum gn_err err;
    const char *detail;
    void (*then)(void); /* Runs in the callback of the finished call. */
};

static struct fixture {
    uv_loop_t loop;
    struct gn_group group;
    struct gn_waits set;
    struct caller callers[CALLS + 1U];
    unsigned checks, releases, interrupts;
    bool is_ready;
} f;

static void on_finish(struct gn_api_call *call, enum gn_err err, const char *detail, const void *)
{
    struct caller *c = GN_CONTAINER_OF(call, struct caller, call);
    assert_null(call->cancel);
    c->finished++;
    c->err = err;
    c->detail = detail;
    if (c->then)
        c->then();
}

static void check(struct gn_wait *w)
{
    f.checks++;
    if (f.is_ready)
        gn_api_done(gn_wait_end(w), NULL);
    else if (gn_wait_is_overdue(w))
        gn_api_fail(gn_wait_end(w), GN_E_TIMEOUT, NULL);
}

static void release(struct gn_wait *)
{
    f.releases++;
}

static void put_off_the_end(struct gn_wait *, enum gn_err)
{
    f.interrupts++;
}

static const struct gn_wait_kind plain = {.size = sizeof(struct gn_wait), .check = check, .release = release};
static const struct gn_wait_kind polled = {.size = sizeof(struct gn_wait), .interval = GN_MS(1), .check = check};
static const struct gn_wait_kind slow = {.size = sizeof(struct gn_wait), .check = check, .interrupt = put_off_the_end};

static struct gn_wait *start(unsigned caller, const struct gn_wait_kind *kind, gn_time_us timeout)
{
    f.callers[caller].call.finish = on_finish;
    return gn_wait_new(&f.set, &f.callers[caller].call, kind, timeout);
}

static void cancel_second_call(void)
{
    f.callers[1].call.cancel(&f.callers[1].call);
}

static void check_all(void)
{
    gn_waits_check(&f.set);
}

static void assert_finished_once(unsigned caller, enum gn_err err)
{
    assert_int_equal(f.callers[caller].finished, 1);
    assert_int_equal(f.callers[caller].err, err);
}

static int set_up(void **)
{
    memset(&f, 0, sizeof f);
    assert_int_equal(uv_loop_init(&f.loop), 0);
    gn_group_init(&f.group, &f.loop, NULL, NULL, NULL);
    gn_waits_init(&f.set,
                  &(struct gn_waits_config){.group = &f.group, .max = CALLS, .too_many = "full", .closed = "closed"});
    return 0;
}

static int tear_down(void **)
{
    gn_waits_close(&f.set);
    assert_int_equal(f.set.len, 0);
    gn_group_close(&f.group, NULL, NULL);
    assert_int_equal(uv_run(&f.loop, UV_RUN_DEFAULT), 0);
    return uv_loop_close(&f.loop);
}

static void each_wait_is_checked_at_its_own_deadline_and_not_earlier(void **)
{
    const gn_time_us began = gn_os_clock_now();
    assert_non_null(start(0, &plain, GN_MS(30)));
    assert_non_null(start(1, &plain, GN_MS(5)));
    assert_non_null(start(2, &plain, GN_TIME_NEVER));
    assert_int_equal(uv_run(&f.loop, UV_RUN_DEFAULT), 0);
    assert_true(gn_os_clock_now() - began >= GN_MS(30));
    assert_finished_once(0, GN_E_TIMEOUT);
    assert_finished_once(1, GN_E_TIMEOUT);
    assert_int_equal(f.callers[2].finished, 0);
    assert_int_equal(f.checks, 2);
    assert_int_equal(f.releases, 2);
}

static void polled_wait_is_checked_until_its_condition_holds(void **)
{
    assert_non_null(start(0, &polled, GN_TIME_NEVER));
    assert_int_equal(f.checks, 0);
    while (f.checks < 3)
        assert_int_not_equal(uv_run(&f.loop, UV_RUN_ONCE), 0);
    f.is_ready = true;
    assert_int_equal(uv_run(&f.loop, UV_RUN_DEFAULT), 0);
    assert_finished_once(0, GN_OK);
}

static void full_or_closed_set_refuses_a_call_with_its_message(void **)
{
    for (unsigned i = 0; i < CALLS; i++)
        assert_non_null(start(i, &plain, GN_TIME_NEVER));
    assert_null(start(CALLS, &plain, GN_TIME_NEVER));
    assert_finished_once(CALLS, GN_E_FULL);
    assert_string_equal(f.callers[CALLS].detail, "full");

    gn_waits_close(&f.set);
    f.callers[CALLS].finished = 0;
    assert_null(start(CALLS, &plain, GN_TIME_NEVER));
    for (unsigned i = 0; i <= CALLS; i++) {
        assert_finished_once(i, GN_E_CLOSED);
        assert_string_equal(f.callers[i].detail, "closed");
    }
}

static void finished_call_can_cancel_the_wait_that_is_checked_next(void **)
{
    for (unsigned i = 0; i < CALLS; i++)
        assert_non_null(start(i, &plain, GN_TIME_NEVER));
    f.callers[0].then = cancel_second_call;
    f.is_ready = true;
    gn_waits_check(&f.set);
    assert_finished_once(0, GN_OK);
    assert_finished_once(1, GN_E_CANCELLED);
    assert_finished_once(2, GN_OK);
    assert_int_equal(f.releases, CALLS);
}

static void check_during_a_stop_does_not_spare_the_remaining_waits(void **)
{
    for (unsigned i = 0; i < CALLS; i++)
        assert_non_null(start(i, &plain, GN_TIME_NEVER));
    f.callers[0].then = check_all;
    gn_waits_close(&f.set);
    for (unsigned i = 0; i < CALLS; i++)
        assert_finished_once(i, GN_E_CLOSED);
}

static void interrupted_wait_keeps_its_first_reason_and_is_not_checked(void **)
{
    struct gn_wait *w = start(1, &slow, GN_TIME_NEVER);
    cancel_second_call();
    gn_waits_check(&f.set);
    gn_waits_close(&f.set);
    assert_int_equal(f.checks, 0);
    assert_int_equal(f.interrupts, 1);
    assert_int_equal(f.callers[1].finished, 0);

    const enum gn_err reason = w->interruption;
    gn_api_fail(gn_wait_end(w), reason, NULL);
    assert_finished_once(1, GN_E_CANCELLED);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(each_wait_is_checked_at_its_own_deadline_and_not_earlier),
        TEST(polled_wait_is_checked_until_its_condition_holds),
        TEST(full_or_closed_set_refuses_a_call_with_its_message),
        TEST(finished_call_can_cancel_the_wait_that_is_checked_next),
        TEST(check_during_a_stop_does_not_spare_the_remaining_waits),
        TEST(interrupted_wait_keeps_its_first_reason_and_is_not_checked),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
