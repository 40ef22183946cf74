/* transport/link/uv_links.c - the libuv driver of the links. It batches the writes of one loop iteration. */
#include "transport/link/uv_links.h"

#include "transport/quic/uv_quic.h"

struct gn_uv_links {
    const struct gn_alloc *alloc;
    struct gn_links *links;
    struct gn_uv_quic *driver;
    uv_idle_t idle;
    uv_timer_t sweep;
    bool closing;
    unsigned closing_parts;
    void (*closed)(void *data);
    void *closed_data;
};

static gn_time_us links_clock(void *ctx)
{
    (void)ctx;
    return gn_uv_quic_now();
}

static void pump_links(void *ctx)
{
    struct gn_uv_links *u = ctx;
    if (!u->closing)
        gn_uv_quic_pump(u->driver);
}

static void on_idle(uv_idle_t *handle)
{
    struct gn_uv_links *u = handle->data;
    (void)uv_idle_stop(handle);
    gn_links_rest(u->links);
    pump_links(u);
}

static void wake_uv_links(void *ctx)
{
    struct gn_uv_links *u = ctx;
    if (!u->closing)
        (void)uv_idle_start(&u->idle, on_idle);
}

static const struct gn_links_driver driver = {.now = links_clock, .wake = wake_uv_links, .pump = pump_links};

static void on_event(void *owner, const struct gn_qengine_event *ev)
{
    struct gn_uv_links *u = owner;
    gn_links_event(u->links, ev);
}

static void on_sweep(uv_timer_t *handle)
{
    struct gn_uv_links *u = handle->data;
    gn_links_sweep(u->links);
}

enum gn_err gn_uv_links_new(struct gn_uv_links **out, const struct gn_uv_links_config *config)
{
    const struct gn_alloc *alloc = config->quic.alloc;
    *out = NULL;
    struct gn_uv_links *u = gn_alloc_zeroed(alloc, 1, sizeof *u);
    if (!u)
        return GN_E_NO_MEMORY;
    u->alloc = alloc;
    struct gn_links_config links = {.quic = config->quic, .driver = &driver, .ctx = u};
    enum gn_err err = gn_links_new(&u->links, &links);
    if (err)
        goto free_self;
    struct gn_uv_quic_config quic = {.loop = config->loop,
                                     .quic = gn_links_quic(u->links),
                                     .udp = config->udp,
                                     .alloc = alloc,
                                     .event = on_event,
                                     .owner = u,
                                     .relay = config->relay,
                                     .relay_owner = config->relay_owner};
    err = gn_uv_quic_new(&u->driver, &quic);
    if (err)
        goto free_links;
    (void)uv_idle_init(config->loop, &u->idle); /* Initializing an idle handle or a timer cannot fail. */
    (void)uv_timer_init(config->loop, &u->sweep);
    u->idle.data = u;
    u->sweep.data = u;
    (void)uv_timer_start(&u->sweep, on_sweep, GN_LINKS_SWEEP / GN_MS(1), GN_LINKS_SWEEP / GN_MS(1));
    uv_unref((uv_handle_t *)&u->sweep);
    *out = u;
    return GN_OK;

free_links:
    gn_links_free(u->links);
free_self:
    gn_alloc_free(alloc, u);
    return err;
}

struct gn_links *gn_uv_links_links(const struct gn_uv_links *u)
{
    return u->links;
}

void gn_uv_links_receive(struct gn_uv_links *u, const struct gn_udp_packet *packet)
{
    if (!u->closing)
        gn_uv_quic_receive(u->driver, packet);
}

static void on_part_closed(struct gn_uv_links *u)
{
    if (--u->closing_parts > 0)
        return;
    gn_links_free(u->links);
    void (*closed)(void *) = u->closed;
    void *data = u->closed_data;
    gn_alloc_free(u->alloc, u);
    if (closed)
        closed(data);
}

static void on_handle_closed(uv_handle_t *handle)
{
    on_part_closed(handle->data);
}

static void on_driver_closed(void *data)
{
    on_part_closed(data);
}

void gn_uv_links_close(struct gn_uv_links *u, void (*closed)(void *data), void *data)
{
    gn_links_drain(u->links);
    u->closing = true;
    u->closed = closed;
    u->closed_data = data;
    u->closing_parts = 3;
    gn_links_stop(u->links);
    uv_close((uv_handle_t *)&u->idle, on_handle_closed);
    uv_close((uv_handle_t *)&u->sweep, on_handle_closed);
    gn_uv_quic_close(u->driver, on_driver_closed, u);
}
