/* transport/http/server/uv_http_stop.h - runs an event loop through the steps of a shutdown.
 *
 * These functions block, so they must not be called from a callback of the loop. Deadlines refer to gn_os_clock_now.
 */
#ifndef GN_TRANSPORT_HTTP_SERVER_UV_HTTP_STOP_H
#define GN_TRANSPORT_HTTP_SERVER_UV_HTTP_STOP_H

#include <uv.h>

#include <ghostnet/http_server.h>

/* Runs the loop until is_done(data) returns true or the deadline passes. Another thread may fulfil the condition. */
void gn_uv_http_stop_wait(uv_loop_t *loop, gn_time_us deadline, bool (*is_done)(void *data), void *data);
/* Drains and frees `server`, waits for the jobs of `app`, and closes `app`. Both may be NULL. */
void gn_uv_http_stop_server(uv_loop_t *loop, struct gn_uv_http_server *server, struct gn_uv_app *app,
                            gn_time_us deadline);
/* Runs the loop until the program's own handles are inactive. If the deadline passes first, logs a warning. */
void gn_uv_http_stop_loop(uv_loop_t *loop, const struct gn_log *log, gn_time_us deadline);

#endif
