/* transport/http/middleware/uv_jobs.h - runs the blocking work of requests on libuv's thread pool. */
#ifndef GN_TRANSPORT_HTTP_MIDDLEWARE_UV_JOBS_H
#define GN_TRANSPORT_HTTP_MIDDLEWARE_UV_JOBS_H

#include "transport/http/middleware/middleware.h"

/* The jobs of one event loop. The owner initializes every field. */
struct gn_uv_jobs {
    struct uv_loop_s *loop;
    const struct gn_alloc *alloc;
    void (*on_idle)(struct gn_uv_jobs *jobs); /* The last job has ended. */
    struct gn_list all;
    size_t len;
};

/* Implements gn_uv_app_work. */
GN_MUST_CHECK enum gn_err gn_uv_jobs_add(struct gn_uv_jobs *jobs, struct gn_middle_exchange *r,
                                         void (*work)(void *data), void (*done)(struct gn_exchange *x, void *data),
                                         void *data);
/* Cancels the jobs that have not started. Their `done` functions are called from the event loop. */
void gn_uv_jobs_cancel(struct gn_uv_jobs *jobs);

#endif
