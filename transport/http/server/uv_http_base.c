/* transport/http/server/uv_http_base.c - deferred work, the cached Date value and the stream callbacks that a
 * server's connections share. */
#include "transport/http/server/uv_http_base.h"

#include "base/check.h"
#include "base/os_clock.h"

static void on_idle(uv_idle_t *handle)
{
    struct gn_uv_http_base *b = handle->data;
    size_t n = 0;
    GN_LIST_FOR (node, &b->turns)
        n++;
    while (n-- > 0) { /* Work that is queued during this loop waits for the next event loop iteration. */
        struct gn_list_node *node = gn_list_pop_front(&b->turns);
        if (!node)
            break;
        struct gn_uv_http_turn *t = GN_CONTAINER_OF(node, struct gn_uv_http_turn, node);
        t->run(t);
    }
    if (gn_list_is_empty(&b->turns))
        (void)uv_idle_stop(handle);
}

void gn_uv_http_base_begin(struct gn_uv_http_base *b)
{
    (void)uv_idle_init(b->config.loop, &b->idle); /* These two calls cannot fail. */
    (void)uv_check_init(b->config.loop, &b->check);
    b->idle.data = b;
    b->check.data = b;
    b->handles += 2;
}

static void on_own_closed(uv_handle_t *handle)
{
    gn_uv_http_base_closed(handle->data);
}

void gn_uv_http_base_end(struct gn_uv_http_base *b)
{
    uv_close((uv_handle_t *)&b->idle, on_own_closed);
    uv_close((uv_handle_t *)&b->check, on_own_closed);
}

void gn_uv_http_base_closed(struct gn_uv_http_base *b)
{
    GN_CHECK(b->handles > 0);
    b->handles--;
    b->on_closed(b); /* This callback may free `b`. */
}

void gn_uv_http_base_enqueue(struct gn_uv_http_base *b, struct gn_uv_http_turn *t)
{
    if (gn_list_is_linked(&t->node))
        return;
    gn_list_push_back(&b->turns, &t->node);
    (void)uv_idle_start(&b->idle, on_idle); /* This call fails only if the callback is NULL. */
}

static void on_check(uv_check_t *handle)
{
    struct gn_uv_http_base *b = handle->data;
    struct gn_uv_http_turn *t = b->after_poll;
    (void)uv_check_stop(handle);
    b->after_poll = NULL;
    t->run(t);
}

void gn_uv_http_base_after_poll(struct gn_uv_http_base *b, struct gn_uv_http_turn *t)
{
    GN_CHECK(!b->after_poll || b->after_poll == t);
    b->after_poll = t;
    (void)uv_check_start(&b->check, on_check); /* This call fails only if the callback is NULL. */
}

const char *gn_uv_http_base_date(struct gn_uv_http_base *b)
{
    uint64_t loop_ms = uv_now(b->config.loop);
    if (loop_ms == b->date_ms && b->date[0] != '\0')
        return b->date; /* The wall clock was already read in this millisecond. */
    gn_wall_s now = gn_os_clock_wall();
    b->date_ms = loop_ms;
    if (now != b->date_s || b->date[0] == '\0') {
        gn_h1_write_date(b->date, now);
        b->date_s = now;
    }
    return b->date;
}

/* ---- Stream callbacks for all HTTP versions ---- */

static const char *stream_date(void *ctx)
{
    return gn_uv_http_base_date(ctx);
}

static void on_request(void *ctx, struct gn_exchange *x)
{
    struct gn_uv_http_base *b = ctx;
    b->counters.requests++;
    b->config.on_request(x);
}

static void on_extra_request(void *ctx, struct gn_exchange *x)
{
    static const struct gn_exchange_handler nobody = {.on_close = NULL};
    struct gn_uv_http_base *b = ctx;
    const bool is_unix = x->request.from_unix;
    if (b->open[is_unix] <= b->config.connections_max + b->exempt[is_unix] || b->config.is_urgent(&x->request)) {
        on_request(ctx, x);
        return;
    }
    b->counters.rejected++;
    x->handler = &nobody;
    gn_exchange_refuse(x, 503, "too many connections are open");
}

static void on_count(void *ctx, enum gn_http_count what)
{
    struct gn_uv_http_server_counters *counters = &((struct gn_uv_http_base *)ctx)->counters;
    counters->refused += what == GN_HTTP_REFUSED;
    counters->timeouts += what == GN_HTTP_TIMED_OUT;
    counters->gone += what == GN_HTTP_ABORTED;
}

struct gn_http_streams_config gn_uv_http_base_streams(struct gn_uv_http_base *b, bool secure, bool extra)
{
    const struct gn_uv_http_server_config *c = &b->config;
    return (struct gn_http_streams_config){.alloc = &b->pool.alloc,
                                           .head_max = c->limits.head_max,
                                           .target_max = c->limits.target_max,
                                           .queue_max = c->write_queue_max,
                                           .drop_max = c->drop_max,
                                           .linger_ms = (c->linger_us + 999) / 1000,
                                           .server = b->server_name[0] ? b->server_name : NULL,
                                           .alt_svc = secure && b->alt_svc[0] ? b->alt_svc : NULL,
                                           .date = stream_date,
                                           .on_request = extra ? on_extra_request : on_request,
                                           .count = on_count,
                                           .ctx = b,
                                           .traffic = &b->traffic,
                                           .server_app = c->app,
                                           .secure = secure};
}
