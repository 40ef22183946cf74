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
#include "transport/http/middleware/middleware.h"

#define SWEEP_MS 100U /* Interval between deadline checks. */

struct gn_uv_app {
    struct gn_middle_host host;
    struct gn_uv_app_config config;
    uv_timer_t timer; /* Runs while any exchange has a deadline. */
    struct gn_route patterns[GN_UV_APP_ROUTES_MAX];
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

enum gn_err gn_uv_app_new(struct gn_uv_app **out, const struct gn_uv_app_config *config)
{
    *out = NULL;
    if (config->routes_len > GN_UV_APP_ROUTES_MAX)
        return GN_E_LIMIT;
    struct gn_uv_app *a = gn_alloc_zeroed(config->alloc, 1, sizeof *a);
    if (!a)
        return GN_E_NO_MEMORY;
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
    if (err) {
        gn_alloc_free(config->alloc, a);
        return err;
    }
    (void)uv_timer_init(config->loop, &a->timer); /* This call cannot fail. */
    a->timer.data = a;
    *out = a;
    return GN_OK;
}

static void ignore_close(struct gn_exchange *x, bool complete)
{
    (void)x;
    (void)complete;
}

static const char *unrouted_reason(unsigned status)
{
    switch (status) {
    case 400:
        return "the path contains an invalid percent-encoding";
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

void gn_uv_app_on_request(struct gn_exchange *x)
{
    static const struct gn_exchange_handler quiet = {.on_close = ignore_close};
    struct gn_uv_app *a = x->server_app;
    struct gn_router_match match;
    x->handler = &quiet;
    a->host.now = gn_os_clock_now();
    if (!gn_middle_run(&a->host, x, a->config.chain))
        return;
    gn_router_find(&match, a->patterns, a->config.routes_len, x->request.method, x->request.path);
    if (match.status != 200) {
        refuse_unrouted(x, &match);
        return;
    }
    const struct gn_uv_app_route *route = &a->config.routes[match.route->id];
    if (gn_middle_run(&a->host, x, route->chain))
        route->handle(x, &match);
}

void *gn_uv_app_data(const struct gn_exchange *x)
{
    const struct gn_uv_app *a = x->server_app;
    return a->config.data;
}

static void on_timer_closed(uv_handle_t *handle)
{
    struct gn_uv_app *a = handle->data;
    gn_rng_wipe(&a->host.rng);
    gn_alloc_free(a->config.alloc, a);
}

void gn_uv_app_close(struct gn_uv_app *a)
{
    if (!a)
        return;
    GN_CHECK(gn_list_is_empty(&a->host.live));
    uv_close((uv_handle_t *)&a->timer, on_timer_closed);
}
