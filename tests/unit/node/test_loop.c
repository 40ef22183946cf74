/* tests/unit/node/test_loop.c - alarms, jobs and the shutdown of a group, on a real event loop. */
#include <stdlib.h>
#include <string.h>

#include "base/os_clock.h"
#include "node/loop/loop.h"
#include "tests/support/gn_cmocka.h"

#define JOBS 100U

static struct fixture {
    uv_loop_t loop;
    struct gn_workers workers;
    struct gn_group group, other;
    struct gn_alarm alarms[4];
    struct gn_job jobs[JOBS];
    char trace[16]; /* One letter for each callback, in the order of the calls. */
    unsigned done, after_jobs;
} f;

static void record(void *letter)
{
    assert_true(strlen(f.trace) + 1U < sizeof f.trace);
    f.trace[strlen(f.trace)] = *(const char *)letter;
}

static char letters[] = "abcdDC";

static int set_up(void **state)
{
    (void)state;
    memset(&f, 0, sizeof f);
    assert_int_equal(uv_loop_init(&f.loop), 0);
    gn_workers_init(&f.workers);
    gn_group_init(&f.group, &f.loop, &f.workers, record, &letters[4]);
    gn_group_init(&f.other, &f.loop, &f.workers, NULL, NULL);
    for (unsigned i = 0; i < 4; i++)
        gn_alarm_init(&f.alarms[i], &f.group, record, &letters[i]);
    return 0;
}

static void run_loop(void)
{
    assert_int_equal(uv_run(&f.loop, UV_RUN_DEFAULT), 0);
}

static int tear_down(void **state)
{
    (void)state;
    if (!gn_group_is_closing(&f.group))
        gn_group_close(&f.group, NULL, NULL);
    gn_group_close(&f.other, NULL, NULL);
    run_loop();
    return uv_loop_close(&f.loop);
}

static void alarms_fire_by_deadline_and_then_in_the_order_of_setting(void **state)
{
    (void)state;
    gn_alarm_after(&f.alarms[0], GN_MS(1));
    gn_alarm_after(&f.alarms[0], GN_MS(9));
    gn_alarm_within(&f.alarms[1], GN_SECONDS(3600));
    gn_alarm_within(&f.alarms[1], GN_MS(3));
    gn_alarm_after(&f.alarms[2], GN_MS(2) + 1U);
    gn_alarm_soon(&f.alarms[3]);
    gn_alarm_within(&f.alarms[3], GN_SECONDS(3600));
    assert_string_equal(f.trace, "");
    run_loop();
    assert_string_equal(f.trace, "dbca");
}

static void deadline_is_awaited_and_never_stops_the_alarm(void **state)
{
    (void)state;
    const gn_time_us deadline = gn_os_clock_now() + GN_MS(20);
    gn_alarm_at(&f.alarms[0], deadline);
    gn_alarm_soon(&f.alarms[1]);
    gn_alarm_at(&f.alarms[1], GN_TIME_NEVER);
    run_loop();
    assert_string_equal(f.trace, "a");
    assert_true(gn_os_clock_now() + GN_MS(2) >= deadline); /* The loop's clock counts whole milliseconds. */
}

static void stop_and_free_at_third_call(void *alarm)
{
    record(&letters[0]);
    gn_alarm_stop(&f.alarms[1]);
    if (strlen(f.trace) == 3) {
        gn_alarm_stop(alarm);
        free(alarm);
    }
}

static void callback_can_stop_a_due_alarm_and_free_its_own(void **state)
{
    (void)state;
    struct gn_alarm *a = malloc(sizeof *a);
    assert_non_null(a);
    gn_alarm_init(a, &f.group, stop_and_free_at_third_call, a);
    gn_alarm_repeat(a, 0, GN_MS(1));
    gn_alarm_soon(&f.alarms[1]);
    run_loop();
    assert_string_equal(f.trace, "aaa");
}

static void close_stops_alarms_and_waits_for_holds_and_handles(void **state)
{
    (void)state;
    uv_idle_t idle;
    assert_int_equal(uv_idle_init(&f.loop, &idle), 0);
    gn_alarm_soon(&f.alarms[0]);
    gn_group_hold(&f.group);
    gn_group_close(&f.group, record, &letters[5]);
    gn_alarm_soon(&f.alarms[1]);
    run_loop();
    gn_group_close_handle(&f.group, &idle);
    gn_group_release(&f.group);
    assert_string_equal(f.trace, "");
    run_loop();
    assert_string_equal(f.trace, "DC");
}

static void run_job(struct gn_job *job)
{
    GN_CHECK((job->held != NULL) == (job->job_class == GN_JOB_SHORT));
}

static void count_job(struct gn_job *job)
{
    (void)job;
    assert_string_equal(f.trace, "");
    assert_in_range(f.loop.active_reqs.count, 0, 2);
    f.done++;
}

static void count_after_jobs(void *owner)
{
    (void)owner;
    f.after_jobs++;
}

static void groups_share_the_limit_on_heavy_jobs(void **state)
{
    (void)state;
    for (unsigned i = 0; i < JOBS; i++)
        gn_job_start(&f.jobs[i], i % 2 ? &f.group : &f.other, GN_JOB_HEAVY, run_job, count_job);
    assert_int_equal(f.loop.active_reqs.count, GN_JOBS_HEAVY);
    run_loop();
    assert_int_equal(f.done, JOBS);
    assert_true(gn_group_is_idle(&f.group) && gn_group_is_idle(&f.other));
}

static void short_jobs_are_reported_in_batches(void **state)
{
    (void)state;
    f.group.after_jobs = count_after_jobs;
    for (unsigned i = 0; i < JOBS; i++)
        gn_job_start(&f.jobs[i], &f.group, GN_JOB_SHORT, run_job, count_job);
    run_loop();
    assert_int_equal(f.done, JOBS);
    assert_int_equal(f.after_jobs, 4);
}

static uv_sem_t slow_disk;

static void wait_for_slow_disk(struct gn_job *job)
{
    (void)job;
    uv_sem_wait(&slow_disk);
    uv_sem_post(&slow_disk);
}

static void release_slow_disk(struct gn_job *job)
{
    (void)job;
    uv_sem_post(&slow_disk);
    f.done++;
}

static void stalled_file_jobs_leave_a_thread_for_the_stores(void **state)
{
    struct gn_group stores;
    struct gn_job commit;
    (void)state;
    assert_int_equal(uv_sem_init(&slow_disk, 0), 0);
    for (unsigned i = 0; i < JOBS; i++)
        gn_job_start(&f.jobs[i], &f.group, (enum gn_job_class)(i % 3), wait_for_slow_disk, release_slow_disk);
    (void)uv_run(&f.loop, UV_RUN_NOWAIT);
    assert_in_range(f.loop.active_reqs.count, 1, f.workers.running_max);
    gn_group_init(&stores, &f.loop, NULL, NULL, NULL);
    gn_job_start(&commit, &stores, GN_JOB_NORMAL, run_job, release_slow_disk);
    gn_group_close(&stores, NULL, NULL);
    run_loop();
    assert_int_equal(f.done, JOBS + 1);
    uv_sem_destroy(&slow_disk);
}

static void restart_in_next_class(struct gn_job *job)
{
    count_job(job);
    if (f.done < 6)
        gn_job_start(job, &f.group, (enum gn_job_class)(f.done % 3), run_job, restart_in_next_class);
}

static void close_waits_for_jobs_that_start_further_jobs(void **state)
{
    (void)state;
    gn_job_start(&f.jobs[0], &f.group, GN_JOB_SHORT, run_job, restart_in_next_class);
    gn_group_close(&f.group, record, &letters[5]);
    run_loop();
    assert_int_equal(f.done, 6);
    assert_string_equal(f.trace, "DC");
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(alarms_fire_by_deadline_and_then_in_the_order_of_setting),
        TEST(deadline_is_awaited_and_never_stops_the_alarm),
        TEST(callback_can_stop_a_due_alarm_and_free_its_own),
        TEST(close_stops_alarms_and_waits_for_holds_and_handles),
        TEST(stalled_file_jobs_leave_a_thread_for_the_stores),
        TEST(groups_share_the_limit_on_heavy_jobs),
        TEST(short_jobs_are_reported_in_batches),
        TEST(close_waits_for_jobs_that_start_further_jobs),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
