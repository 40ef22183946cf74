/* transport/http/middleware/uv_jobs.c - runs the blocking work of requests on libuv's thread pool. */
#include "transport/http/middleware/uv_jobs.h"

#include <uv.h>

struct job {
    uv_work_t request;
    struct gn_uv_jobs *jobs;
    struct gn_list_node node;
    struct gn_middle_watch watch;
    struct gn_exchange *x; /* NULL after the exchange has ended. */
    void (*work)(void *data);
    void (*done)(struct gn_exchange *x, void *data);
    void *data;
};

static void forget_exchange(struct gn_middle_watch *watch)
{
    GN_CONTAINER_OF(watch, struct job, watch)->x = NULL;
}

static void run_job(uv_work_t *request)
{
    const struct job *job = request->data;
    job->work(job->data);
}

static void finish_job(uv_work_t *request, int status)
{
    struct job *job = request->data;
    struct gn_uv_jobs *jobs = job->jobs;
    (void)status; /* Jobs are cancelled only after all exchanges have ended. */
    gn_list_remove(&job->watch.node);
    gn_list_remove(&job->node);
    jobs->len--;
    /* After a timeout, the exchange still exists while the server sends its own response. */
    job->done(job->x && !job->x->ended ? job->x : NULL, job->data);
    gn_alloc_free(jobs->alloc, job);
    if (jobs->len == 0)
        jobs->on_idle(jobs);
}

enum gn_err gn_uv_jobs_add(struct gn_uv_jobs *jobs, struct gn_middle_exchange *r, void (*work)(void *data),
                           void (*done)(struct gn_exchange *x, void *data), void *data)
{
    if (jobs->len == GN_UV_APP_JOBS_MAX)
        return GN_E_FULL;
    struct job *job = gn_alloc_zeroed(jobs->alloc, 1, sizeof *job);
    if (!job)
        return GN_E_NO_MEMORY;
    *job = (struct job){.request.data = job,
                        .jobs = jobs,
                        .watch.on_closed = forget_exchange,
                        .x = r->x,
                        .work = work,
                        .done = done,
                        .data = data};
    gn_list_push_back(&r->watches, &job->watch.node);
    gn_list_push_back(&jobs->all, &job->node);
    jobs->len++;
    (void)uv_queue_work(jobs->loop, &job->request, run_job, finish_job); /* This call fails only without a callback. */
    return GN_OK;
}

void gn_uv_jobs_cancel(struct gn_uv_jobs *jobs)
{
    GN_LIST_FOR (node, &jobs->all)
        (void)uv_cancel((uv_req_t *)&GN_CONTAINER_OF(node, struct job, node)->request);
}
