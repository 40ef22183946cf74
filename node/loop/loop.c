/* node/loop/loop.c - runs a group's alarms on one libuv timer, and its jobs on libuv's worker threads. */
#include "node/loop/loop.h"

#include <stdlib.h>

#include "base/os_clock.h"
#include "storage/blob/os_blob_folder.h"

/* Maximum number of jobs in a batch. The results of a batch are reported only after its last job has finished. */
#define BATCH_MAX 32U

/* ---- Alarms ---- */

static struct gn_alarm *alarm_of(struct gn_list_node *n)
{
    return n ? GN_CONTAINER_OF(n, struct gn_alarm, node) : NULL;
}

static uint64_t due_after(const struct gn_alarm *a, gn_time_us delay)
{
    return uv_now(a->group->loop) + delay / 1000U + (delay % 1000U != 0);
}

static void on_group_timer(uv_timer_t *timer);

static void set_timer(struct gn_group *g)
{
    const struct gn_alarm *first = alarm_of(gn_list_first(&g->alarms));
    if (first)
        (void)uv_timer_start(&g->timer, on_group_timer, gn_time_sub(first->due_ms, uv_now(g->loop)), 0);
    else
        (void)uv_timer_stop(&g->timer);
}

/* An alarm that a callback sets is never due in the same call, because the due alarms are collected first. */
static void on_group_timer(uv_timer_t *timer)
{
    struct gn_group *g = timer->data;
    struct gn_alarm *a;
    while ((a = alarm_of(gn_list_first(&g->alarms))) && a->due_ms <= uv_now(g->loop))
        gn_list_move_back(&g->firing, &a->node);
    set_timer(g);
    while ((a = alarm_of(gn_list_pop_front(&g->firing)))) {
        if (a->period > 0)
            gn_alarm_repeat(a, a->period, a->period);
        a->fire(a->data);
    }
}

void gn_alarm_init(struct gn_alarm *a, struct gn_group *g, void (*fire)(void *data), void *data)
{
    *a = (struct gn_alarm){.group = g, .fire = fire, .data = data};
}

void gn_alarm_repeat(struct gn_alarm *a, gn_time_us delay, gn_time_us period)
{
    struct gn_group *g = a->group;
    if (g->closing)
        return;
    const bool was_first = gn_list_first(&g->alarms) == &a->node;
    gn_list_remove(&a->node);
    a->due_ms = due_after(a, delay);
    a->period = period;
    struct gn_list_node *before = gn_list_last(&g->alarms);
    while (before && alarm_of(before)->due_ms > a->due_ms)
        before = gn_list_prev(&g->alarms, before);
    gn_list_insert_before(before ? before->next : g->alarms.ends.next, &a->node);
    if (was_first || !before)
        set_timer(g);
}

void gn_alarm_after(struct gn_alarm *a, gn_time_us delay)
{
    gn_alarm_repeat(a, delay, 0);
}

void gn_alarm_at(struct gn_alarm *a, gn_time_us deadline)
{
    if (deadline == GN_TIME_NEVER) {
        gn_alarm_stop(a);
        return;
    }
    uv_update_time(a->group->loop);
    gn_alarm_after(a, gn_time_sub(deadline, gn_os_clock_now()));
}

void gn_alarm_within(struct gn_alarm *a, gn_time_us delay)
{
    if (!gn_alarm_is_set(a) || a->due_ms > due_after(a, delay))
        gn_alarm_after(a, delay);
}

void gn_alarm_soon(struct gn_alarm *a)
{
    gn_alarm_within(a, 0);
}

void gn_alarm_stop(struct gn_alarm *a)
{
    const bool was_first = gn_alarm_is_set(a) && gn_list_first(&a->group->alarms) == &a->node;
    gn_list_remove(&a->node);
    if (was_first)
        set_timer(a->group);
}

bool gn_alarm_is_set(const struct gn_alarm *a)
{
    return gn_list_is_linked(&a->node);
}

/* ---- Jobs ---- */

static struct gn_job *job_of(struct gn_list_node *n)
{
    return n ? GN_CONTAINER_OF(n, struct gn_job, node) : NULL;
}

/* libuv has no function that returns the size of its pool. */
static unsigned count_file_threads(void)
{
    const char *text = getenv("UV_THREADPOOL_SIZE");
    const unsigned pool = text ? (unsigned)strtoul(text, NULL, 10) : 0U;
    return pool > GN_JOBS_HEAVY + GN_JOB_STORE_THREADS ? pool - GN_JOB_STORE_THREADS : GN_JOBS_HEAVY + 1U;
}

void gn_workers_init(struct gn_workers *w)
{
    *w = (struct gn_workers){.running_max = count_file_threads()};
    gn_list_init(&w->ready);
    gn_list_init(&w->heavy_waiting);
    gn_list_init(&w->short_waiting);
    for (unsigned i = 0; i < GN_JOB_BATCHES; i++)
        gn_list_init(&w->batches[i].jobs);
}

/* `next` is the job that is reported next, or NULL. The group outlives this call, because it ends in a callback. */
static void report_job(struct gn_job *job, const struct gn_job *next)
{
    struct gn_group *g = job->group;
    job->done(job);
    gn_group_release(g);
    if (g->after_jobs && (!next || next->group != g))
        g->after_jobs(g->owner);
}

static void on_job_run(uv_work_t *req)
{
    struct gn_job *job = GN_CONTAINER_OF(req, struct gn_job, req);
    job->run(job);
}

static void on_job_done(uv_work_t *req, int status);

static void submit_job(struct gn_job *job)
{
    const int rc = uv_queue_work(job->group->loop, &job->req, on_job_run, on_job_done);
    GN_CHECK(rc == 0); /* uv_queue_work fails only if its function is NULL. */
}

static void submit_ready_jobs(struct gn_workers *w)
{
    for (struct gn_list_node *n; w->heavy < GN_JOBS_HEAVY && (n = gn_list_pop_front(&w->heavy_waiting)); w->heavy++)
        gn_list_push_back(&w->ready, n);
    for (struct gn_job *job; w->running < w->running_max && (job = job_of(gn_list_pop_front(&w->ready))); w->running++)
        submit_job(job);
}

static void on_job_done(uv_work_t *req, int status)
{
    struct gn_job *job = GN_CONTAINER_OF(req, struct gn_job, req);
    struct gn_workers *w = job->group->workers;
    (void)status; /* Jobs are never cancelled. */
    if (w) {
        GN_CHECK(w->running > 0);
        w->running--;
        w->heavy -= job->job_class == GN_JOB_HEAVY;
        submit_ready_jobs(w);
    }
    if (job->job_class == GN_JOB_SHORT) /* This job represents a batch, and does not hold the group itself. */
        job->done(job);
    else
        report_job(job, NULL);
}

static void on_batch_run(struct gn_job *batch)
{
    struct gn_blob_folder_held held = {0};
    GN_LIST_FOR (n, &GN_CONTAINER_OF(batch, struct gn_job_batch, job)->jobs) {
        struct gn_job *job = job_of(n);
        job->held = &held;
        job->run(job);
        job->held = NULL;
    }
    gn_blob_folder_release(&held);
}

static void start_batches(void *workers);

static void on_batch_done(struct gn_job *batch)
{
    struct gn_job_batch *b = GN_CONTAINER_OF(batch, struct gn_job_batch, job);
    struct gn_list finished;
    gn_list_init(&finished);
    for (struct gn_list_node *n; (n = gn_list_pop_front(&b->jobs));)
        gn_list_push_back(&finished, n);
    b->busy = false;
    /* The next batch starts first, so that the thread works while the callbacks run. */
    start_batches(batch->group->workers);
    for (struct gn_job *job; (job = job_of(gn_list_pop_front(&finished)));)
        report_job(job, job_of(gn_list_first(&finished)));
}

/* Divides the waiting short jobs among the idle batches, and starts those batches. */
static void start_batches(void *workers)
{
    struct gn_workers *w = workers;
    size_t idle = 0;
    for (unsigned i = 0; i < GN_JOB_BATCHES; i++)
        idle += !w->batches[i].busy;
    for (unsigned i = 0; i < GN_JOB_BATCHES && w->short_len > 0; i++) {
        struct gn_job_batch *b = &w->batches[i];
        if (b->busy)
            continue;
        b->job = (struct gn_job){.job_class = GN_JOB_SHORT, .run = on_batch_run, .done = on_batch_done};
        const size_t share = idle > 1U ? (w->short_len + idle - 1U) / idle : w->short_len;
        idle--;
        for (size_t n = 0; n < share && n < BATCH_MAX; n++, w->short_len--) {
            struct gn_job *job = job_of(gn_list_first(&w->short_waiting));
            GN_CHECK(job);
            gn_list_move_back(&b->jobs, &job->node);
            b->job.group = job->group;
        }
        b->busy = true;
        gn_list_push_back(&w->ready, &b->job.node);
    }
    submit_ready_jobs(w);
}

void gn_job_start(struct gn_job *job, struct gn_group *g, enum gn_job_class job_class, void (*run)(struct gn_job *),
                  void (*done)(struct gn_job *))
{
    struct gn_workers *w = g->workers;
    GN_CHECK(w || job_class == GN_JOB_NORMAL);
    *job = (struct gn_job){.group = g, .job_class = job_class, .run = run, .done = done};
    gn_group_hold(g);
    if (job_class == GN_JOB_SHORT) {
        gn_list_push_back(&w->short_waiting, &job->node);
        w->short_len++;
        /* The batch starts after this loop iteration, so that it includes all jobs queued until then. */
        gn_alarm_soon(&g->batch);
        if (g->closing)
            start_batches(w);
    } else if (w) {
        gn_list_push_back(job_class == GN_JOB_HEAVY ? &w->heavy_waiting : &w->ready, &job->node);
        submit_ready_jobs(w);
    } else {
        submit_job(job);
    }
}

/* ---- Groups ---- */

void gn_group_init(struct gn_group *g, uv_loop_t *loop, struct gn_workers *workers, void (*destroy)(void *owner),
                   void *owner)
{
    *g = (struct gn_group){.loop = loop, .workers = workers, .destroy = destroy, .owner = owner};
    (void)uv_timer_init(loop, &g->timer); /* uv_timer_init cannot fail. */
    g->timer.data = g;
    gn_list_init(&g->alarms);
    gn_list_init(&g->firing);
    gn_alarm_init(&g->batch, g, start_batches, workers);
}

static void on_group_closed(uv_handle_t *timer)
{
    const struct gn_group *g = timer->data;
    void (*closed)(void *data) = g->closed;
    void *data = g->closed_data;
    if (g->destroy)
        g->destroy(g->owner);
    if (closed)
        closed(data);
}

void gn_group_hold(struct gn_group *g)
{
    GN_CHECK(!g->closing || g->holds > 0);
    g->holds++;
}

void gn_group_release(void *group)
{
    struct gn_group *g = group;
    GN_CHECK(g->holds > 0);
    if (--g->holds == 0 && g->closing)
        uv_close((uv_handle_t *)&g->timer, on_group_closed);
}

static void on_handle_closed(uv_handle_t *handle)
{
    gn_group_release(handle->data);
}

void gn_group_close_handle(struct gn_group *g, void *handle)
{
    gn_group_hold(g);
    ((uv_handle_t *)handle)->data = g;
    uv_close(handle, on_handle_closed);
}

bool gn_group_is_idle(const struct gn_group *g)
{
    return g->holds == 0;
}

void gn_group_close(struct gn_group *g, void (*closed)(void *data), void *data)
{
    GN_CHECK(!g->closing);
    gn_group_hold(g);
    g->closing = true;
    g->closed = closed;
    g->closed_data = data;
    if (gn_alarm_is_set(&g->batch))
        start_batches(g->workers);
    while (gn_list_pop_front(&g->firing) || gn_list_pop_front(&g->alarms))
        continue;
    set_timer(g);
    gn_group_release(g);
}

bool gn_group_is_closing(const struct gn_group *g)
{
    return g->closing;
}
