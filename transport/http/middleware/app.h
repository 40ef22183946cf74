/* transport/http/middleware/app.h - the functions that run an application on several threads and stop it. */
#ifndef GN_TRANSPORT_HTTP_MIDDLEWARE_APP_H
#define GN_TRANSPORT_HTTP_MIDDLEWARE_APP_H

#include <ghostnet/http_server.h>

/* Creates a copy of `original` for another thread's loop. The copy shares the metrics and the rate limits' lock, so it
 * must be closed first. Returns GN_E_NO_MEMORY or GN_E_SYSTEM. */
GN_MUST_CHECK enum gn_err gn_uv_app_copy(struct gn_uv_app **out, struct gn_uv_app *original, struct uv_loop_s *loop);
/* Returns true if a job of gn_uv_app_work has not reported its end yet. */
bool gn_uv_app_has_jobs(const struct gn_uv_app *a);
/* Cancels the jobs that have not started. */
void gn_uv_app_cancel_jobs(struct gn_uv_app *a);

#endif
