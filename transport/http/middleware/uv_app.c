/* transport/http/middleware/uv_app.c - dispatches requests to routes, and supplies the middleware's timer and random
 * numbers. */
#include <ghostnet/http_server.h>

#include <string.h>
#include <uv.h>

#include "base/alloc.h"
#include "base/check.h"
#include "base/list.h"
#include "base/os_clock.h"
#include "base/os_random.h"
#include "base/ratelimit.h"
#include "transport/http/middleware/app.h"
#include "transport/http/middleware/middleware.h"
#include "transport/http/middleware/route_metrics.h"
#include "transport/http/middleware/server_metrics.h"
#include "transport/http/middleware/uv_jobs.h"
#include "transport/http/middleware/validate.h"

#define SWEEP_MS 100U /* Interval between deadline checks. */

struct gn_uv_app {
    struct gn_middle_host host;
    struct gn_uv_app_config config;
    uv_timer_t timer; /* Runs while any exchange has a deadline. */
    struct gn_route patterns[GN_UV_APP_ROUTES_MAX];
    struct gn_uv_jobs jobs;
    size_t exchanges; /* The number of open exchanges. */
    bool is_closing;
    /* The application whose mutex and metrics all threads use. It is this one, except in a copy. */
    struct gn_uv_app *original;
    uv_mutex_t mutex; /* Protects the metrics and the tables of gn_middle_rate. */
    struct gn_route_metrics metrics[];
};

static void on_timer(uv_timer_t *timer)
{
    struct gn_uv_app *a = timer->data;
    a->host.now = gn_os_clock_now();
    (void)gn_middle_sweep(&a->host);
    if (gn_list_is_empty(&a->host.live))
        (void)uv_timer_stop(timer);
}

static void on_wake(struct gn_middle_host *host)
{
    struct gn_uv_app *a = GN_CONTAINER_OF(host, struct gn_uv_app, host);
    if (!uv_is_active((uv_handle_t *)&a->timer))
        (void)uv_timer_start(&a->timer, on_timer, SWEEP_MS, SWEEP_MS);
}

/* ---- Creation and destruction ---- */

static void on_timer_closed(uv_handle_t *handle)
{
    struct gn_uv_app *a = handle->data;
    gn_rng_wipe(&a->host.rng);
    uv_mutex_destroy(&a->mutex);
    gn_alloc_free(a->config.alloc, a);
}

static void close_if_unused(struct gn_uv_app *a)
{
    if (a->is_closing && a->exchanges == 0 && a->jobs.len == 0 && !uv_is_closing((uv_handle_t *)&a->timer))
        uv_close((uv_handle_t *)&a->timer, on_timer_closed);
}

static void on_jobs_idle(struct gn_uv_jobs *jobs)
{
    close_if_unused(GN_CONTAINER_OF(jobs, struct gn_uv_app, jobs));
}

void gn_uv_app_close(struct gn_uv_app *a)
{
    if (!a)
        return;
    a->is_closing = true;
    close_if_unused(a);
}

static enum gn_err create_app(struct gn_uv_app **out, const struct gn_uv_app_config *config, struct gn_uv_app *original)
{
    const size_t rows = original ? 0 : config->routes_len + 1;
    struct gn_uv_app *a = gn_alloc_zeroed(config->alloc, 1, sizeof *a + rows * sizeof a->metrics[0]);
    if (!a)
        return GN_E_NO_MEMORY;
    a->original = original ? original : a;
    a->jobs = (struct gn_uv_jobs){.loop = config->loop, .alloc = config->alloc, .on_idle = on_jobs_idle};
    gn_list_init(&a->jobs.all);
    a->config = *config;
    a->host = (struct gn_middle_host){.alloc = config->alloc,
                                      .log = config->log,
                                      .now = gn_os_clock_now(),
                                      .clock = gn_os_clock_now,
                                      .wake = on_wake};
    gn_list_init(&a->host.live);
    for (unsigned i = 0; i < config->routes_len; i++)
        a->patterns[i] = (struct gn_route){config->routes[i].method, config->routes[i].pattern, i};
    enum gn_err err = gn_os_random_seed(&a->host.rng);
    if (!err && uv_mutex_init(&a->mutex) != 0)
        err = GN_E_SYSTEM;
    if (err) {
        gn_alloc_free(config->alloc, a);
        return err;
    }
    (void)uv_timer_init(config->loop, &a->timer); /* This call cannot fail. */
    a->timer.data = a;
    *out = a;
    return GN_OK;
}

enum gn_err gn_uv_app_new(struct gn_uv_app **out, const struct gn_uv_app_config *config)
{
    *out = NULL;
    const enum gn_err err = config->routes_len > GN_UV_APP_ROUTES_MAX ? GN_E_LIMIT : gn_middle_validate(config);
    return err ? err : create_app(out, config, NULL);
}

enum gn_err gn_uv_app_copy(struct gn_uv_app **out, struct gn_uv_app *original, struct uv_loop_s *loop)
{
    struct gn_uv_app_config config = original->config;
    config.loop = loop;
    return create_app(out, &config, original);
}

/* ---- Dispatching ---- */

static void ignore_close(struct gn_exchange *x, bool complete)
{
    (void)x;
    (void)complete;
}

static const char *unrouted_reason(unsigned status)
{
    switch (status) {
    case 400:
        return "the path contains an invalid percent-encoding or an unsafe segment";
    case 404:
        return "no resource exists at this path";
    case 414:
        return "the path is too long";
    default:
        return "this method is not supported for this path";
    }
}

static void refuse_unrouted(struct gn_exchange *x, const struct gn_router_match *match)
{
    if (match->allow[0] && gn_middle_add(x, "Allow", match->allow))
        gn_middle_refuse(x, 500, "cannot add the Allow field: the response has too many fields");
    else if (match->status == 405 && x->request.method == GN_HTTP_OPTIONS)
        gn_exchange_respond(x, 204, (struct gn_http_headers){NULL, 0}, gn_slice_of(NULL, 0));
    else
        gn_middle_refuse(x, match->status, unrouted_reason(match->status));
}

/* Runs after the application's chain, and again if the route's chain has waited. The match is too large to keep with
 * every request, so it is computed again in that case. */
static void dispatch_request(struct gn_middle_exchange *r)
{
    struct gn_uv_app *a = r->app;
    struct gn_exchange *x = r->x;
    struct gn_router_match match;
    gn_router_find(&match, a->patterns, a->config.routes_len, x->request.method, x->request.path);
    if (match.status != 200) {
        refuse_unrouted(x, &match);
        return;
    }
    const struct gn_uv_app_route *route = &a->config.routes[match.route->id];
    const bool has_passed_chain = r->route == route;
    r->route = route;
    if (!has_passed_chain && !gn_middle_run(&a->host, x, route->chain))
        return;
    if (route->handle)
        route->handle(x, &match);
    else
        gn_middle_refuse(x, 500, "the route has no handler");
}

static void on_request_closed(struct gn_middle_exchange *r)
{
    struct gn_uv_app *a = r->app;
    const size_t row = r->route ? (size_t)(r->route - a->config.routes) : a->config.routes_len;
    uv_mutex_lock(&a->original->mutex);
    gn_route_metrics_count(&a->original->metrics[row], r->status, gn_time_sub(r->responded, r->began));
    uv_mutex_unlock(&a->original->mutex);
    a->exchanges--;
    close_if_unused(a);
}

static bool take_token(struct gn_middle_exchange *r, struct gn_ratelimit_table *table, uint64_t key)
{
    uv_mutex_t *mutex = &r->app->original->mutex;
    uv_mutex_lock(mutex);
    const bool has_token = gn_ratelimit_table_take(table, key, 1, gn_os_clock_now());
    uv_mutex_unlock(mutex);
    return has_token;
}

void gn_uv_app_on_request(struct gn_exchange *x)
{
    static const struct gn_exchange_handler quiet = {.on_close = ignore_close};
    static const struct gn_middle_owner owner = {
        .on_passed = dispatch_request, .on_closed = on_request_closed, .take_token = take_token};
    struct gn_uv_app *a = x->server_app;
    x->handler = &quiet;
    if (!a) {
        gn_exchange_refuse(x, 500, "the server's configuration has no application");
        return;
    }
    a->host.now = gn_os_clock_now();
    if (!gn_middle_run(&a->host, x, NULL))
        return;
    struct gn_middle_exchange *r = gn_middle_of(x);
    a->exchanges++;
    if (r->app) { /* A handler has passed its request on to another application. */
        r->app->exchanges--;
        close_if_unused(r->app);
    }
    r->app = a;
    r->owner = &owner;
    r->route = NULL;
    if (gn_middle_run(&a->host, x, a->config.chain))
        dispatch_request(r);
}

/* ---- Functions for handlers ---- */

/* Returns the application that handles `x`, or NULL if there is none. */
static struct gn_uv_app *app_of_exchange(const struct gn_exchange *x)
{
    const struct gn_middle_exchange *r = gn_middle_of(x);
    return r ? r->app : NULL;
}

void *gn_uv_app_data(const struct gn_exchange *x)
{
    const struct gn_uv_app *a = x->server_app;
    return a->config.data;
}

struct uv_loop_s *gn_uv_app_loop(const struct gn_exchange *x)
{
    const struct gn_uv_app *a = app_of_exchange(x);
    return a ? a->config.loop : NULL;
}

enum gn_err gn_uv_app_work(struct gn_exchange *x, void (*work)(void *data),
                           void (*done)(struct gn_exchange *x, void *data), void *data)
{
    struct gn_uv_app *a = app_of_exchange(x);
    return a && work && done ? gn_uv_jobs_add(&a->jobs, gn_middle_of(x), work, done, data) : GN_E_INVALID;
}

bool gn_uv_app_has_jobs(const struct gn_uv_app *a)
{
    return a->jobs.len > 0;
}

void gn_uv_app_cancel_jobs(struct gn_uv_app *a)
{
    gn_uv_jobs_cancel(&a->jobs);
}

static bool print_server_metrics(struct gn_buffer *out, const struct gn_uv_app *a, const struct gn_exchange *x,
                                 struct gn_slice own)
{
    struct gn_server_metrics metrics = {0};
    struct gn_http_traffic *traffic = gn_middle_traffic(x);
    if (traffic)
        gn_http_traffic_read(traffic, metrics.traffic);
    metrics.process_len = gn_os_process_metrics(metrics.process);
    return gn_server_metrics_print(out, a->config.alloc, &metrics, own);
}

void gn_uv_app_metrics_with(struct gn_exchange *x, struct gn_slice own)
{
    const struct gn_http_header type = gn_http_header_of("Content-Type", "text/plain; version=0.0.4; charset=utf-8");
    const struct gn_uv_app *a = app_of_exchange(x);
    struct gn_buffer text = {0};
    if (!a) {
        gn_exchange_refuse(x, 500, "the metrics handler was called outside an application");
        return;
    }
    uv_mutex_lock(&a->original->mutex);
    const bool is_printed = gn_route_metrics_print(&text, a->original->metrics, &a->config);
    uv_mutex_unlock(&a->original->mutex);
    if (is_printed && print_server_metrics(&text, a, x, own) &&
        (own.len == 0 || gn_buffer_append(&text, a->config.alloc, own.data, own.len)))
        gn_exchange_respond(x, 200, (struct gn_http_headers){&type, 1}, gn_buffer_slice(&text));
    else
        gn_exchange_refuse(x, 503, "out of memory");
    gn_buffer_fini(&text, a->config.alloc);
}

void gn_uv_app_metrics(struct gn_exchange *x, const struct gn_router_match *match)
{
    (void)match;
    gn_uv_app_metrics_with(x, gn_slice_of(NULL, 0));
}
