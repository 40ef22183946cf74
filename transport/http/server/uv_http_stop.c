/* transport/http/server/uv_http_stop.c - runs an event loop through the steps of a shutdown. */
#include "transport/http/server/uv_http_stop.h"

#include "base/log.h"
#include "base/os_clock.h"
#include "base/time.h"
#include "transport/http/middleware/app.h"

#define TICK_MS 10U
/* The program gets this much time to close its handles, even if the connections have used up the drain time. */
#define CLEAN_UP_US GN_MS(100)

static void on_tick(uv_timer_t *timer)
{
    (void)timer; /* The timer only limits the time for which uv_run blocks. */
}

static void set_flag(void *flag)
{
    *(bool *)flag = true;
}

static void on_tick_closed(uv_handle_t *handle)
{
    set_flag(handle->data);
}

/* Without `is_done`, this function waits until the loop has no more work. */
void gn_uv_http_stop_wait(uv_loop_t *loop, gn_time_us deadline, bool (*is_done)(void *data), void *data)
{
    uv_timer_t tick;
    bool is_closed = false;
    (void)uv_timer_init(loop, &tick); /* These two calls cannot fail. */
    (void)uv_timer_start(&tick, on_tick, TICK_MS, TICK_MS);
    tick.data = &is_closed;
    if (!is_done)
        uv_unref((uv_handle_t *)&tick);
    while ((is_done ? !is_done(data) : uv_loop_alive(loop)) && gn_os_clock_now() < deadline)
        (void)uv_run(loop, UV_RUN_ONCE);
    uv_close((uv_handle_t *)&tick, on_tick_closed);
    while (!is_closed)
        (void)uv_run(loop, UV_RUN_NOWAIT);
}

static bool is_flag_set(void *flag)
{
    return *(bool *)flag;
}

static bool has_no_jobs(void *app)
{
    return !gn_uv_app_has_jobs(app);
}

void gn_uv_http_stop_server(uv_loop_t *loop, struct gn_uv_http_server *server, struct gn_uv_app *app,
                            gn_time_us deadline)
{
    if (server) {
        bool is_drained = false;
        uv_update_time(loop);
        gn_uv_http_server_drain(server, gn_time_sub(deadline, gn_os_clock_now()), set_flag, &is_drained);
        gn_uv_http_stop_wait(loop, GN_TIME_NEVER, is_flag_set, &is_drained);
        gn_uv_http_server_free(server);
    }
    if (app) {
        gn_uv_http_stop_wait(loop, deadline, has_no_jobs, app);
        gn_uv_app_cancel_jobs(app);
        /* A running job cannot be interrupted, and it uses data that the program frees next. */
        gn_uv_http_stop_wait(loop, GN_TIME_NEVER, has_no_jobs, app);
        gn_uv_app_close(app);
    }
}

void gn_uv_http_stop_loop(uv_loop_t *loop, const struct gn_log *log, gn_time_us deadline)
{
    gn_uv_http_stop_wait(loop, gn_time_max(deadline, gn_os_clock_now() + CLEAN_UP_US), NULL, NULL);
    if (uv_loop_alive(loop))
        GN_LOG_PLAIN(log, GN_LOG_WARN, "app.stop.handles_open");
}
