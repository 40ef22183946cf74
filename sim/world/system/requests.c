/* sim/world/system/requests.c - replaces libuv's thread pool. */
#include "sim/world/system/loop.h"

static void report_work(struct completion *c)
{
    uv_work_t *work = (uv_work_t *)c->request;
    if (work->after_work_cb)
        work->after_work_cb(work, c->status);
}

/* A job runs as a whole on the loop's thread. Jobs have random delays, so they finish in any order. */
static void complete_work(struct completion *c)
{
    uv_work_t *work = (uv_work_t *)c->request;
    struct machine *m = machine_caller();
    const gn_time_us owed_by_loop = machine_take_sync_time(m);
    if (c->status == 0)
        work->work_cb(work);
    const gn_time_us took = machine_take_sync_time(m);
    m->disk.owed = owed_by_loop;
    if (took > 0)
        loop_add_completion(work, took, report_work);
    else
        report_work(c);
}

int uv_queue_work(uv_loop_t *loop, uv_work_t *req, uv_work_cb work_cb, uv_after_work_cb after_work_cb)
{
    req->loop = loop;
    req->work_cb = work_cb;
    req->after_work_cb = after_work_cb;
    loop_add_completion(req, machine_work_delay(machine_caller()), complete_work);
    return 0;
}
