#include "transport/quic/uv_quic.h"

#define NS_PER_US 1000U
#define US_PER_MS 1000U
#define RELAY_ROOM 576U        /* Space for relay headers: 9 bytes for each of 64 packets. */
#define ROUNDS_MAX 64U         /* Maximum rounds of events and sends before control returns to the event loop. */
#define FULL_PACKET_MIN 1201U  /* Handshakes and path validations are padded to 1,200 bytes. */
#define UNDELIVERED_MAX 15000U /* The data of the packets up to this size fits into one receive chunk. */

struct gn_uv_quic {
    struct gn_uv_quic_config config;
    uv_timer_t timer;
    gn_time_us now;
    /* True if `now` has been updated since gn_uv_quic_pump last ran. All packets of one received batch use that same
     * time. */
    bool now_is_fresh;
    size_t undelivered; /* Bytes that were received since events were last delivered. */
    bool pumping, scheduled, closing;
    void (*closed)(void *data);
    void *closed_data;
};

static void on_timer(uv_timer_t *handle);

gn_time_us gn_uv_quic_now(void)
{
    return uv_hrtime() / NS_PER_US;
}

enum gn_err gn_uv_quic_new(struct gn_uv_quic **out, const struct gn_uv_quic_config *config)
{
    struct gn_uv_quic *g = gn_alloc_zeroed(config->alloc, 1, sizeof *g);

    if (!g) {
        return GN_E_NO_MEMORY;
    }
    g->config = *config;
    (void)uv_timer_init(config->loop, &g->timer); /* uv_timer_init cannot fail in libuv 1.x. */
    g->timer.data = g;
    *out = g;
    return GN_OK;
}

/* Sets the timer to the endpoint's deadline, or makes it fire immediately if `more` work is pending. */
static void arm_quic_timer(struct gn_uv_quic *g, gn_time_us now, bool more)
{
    const gn_time_us deadline = more ? now : gn_qengine_deadline(g->config.quic);

    if (deadline == GN_TIME_NEVER) {
        (void)uv_timer_stop(&g->timer);
        return;
    }
    /* Round up to whole milliseconds, because a timeout of 0 would cause a busy loop near the deadline. The pacer
     * compensates for late timers. */
    const uint64_t ms = deadline <= now ? 0 : (deadline - now + US_PER_MS - 1) / US_PER_MS;

    uv_update_time(g->config.loop);
    (void)uv_timer_start(&g->timer, on_timer, ms, 0);
}

static bool send_quic_trains(struct gn_uv_quic *g, gn_time_us now)
{
    struct gn_udp_train train;
    bool any = false;

    while (!gn_uv_udp_blocked(g->config.udp)) {
        uint8_t *buf = gn_uv_udp_reserve(g->config.udp);

        if (!gn_qengine_send(g->config.quic, &train, buf, GN_UV_UDP_TRAIN_MAX - RELAY_ROOM, now)) {
            break;
        }
        any = true;
        if (gn_addr_is_relayed(&train.remote) &&
            !(g->config.relay && g->config.relay(g->config.relay_owner, &train, buf))) {
            continue;
        }
        /* QUIC treats a failed send as packet loss, and the port counts the error. */
        (void)gn_uv_udp_commit(g->config.udp, &train);
    }
    return any;
}

/* Delivers all pending events. Returns true if there were any. */
static bool deliver_quic_events(struct gn_uv_quic *g)
{
    struct gn_qengine_event event;
    bool any = false;

    g->undelivered = 0;
    while (!g->closing && gn_qengine_next_event(g->config.quic, &event)) {
        g->config.event(g->config.owner, &event);
        any = true;
    }
    return any;
}

void gn_uv_quic_pump(struct gn_uv_quic *g)
{
    gn_time_us now;
    bool any = true;

    if (g->pumping || g->closing) {
        /* Ignore a recursive call from the `event` callback, because the outer call continues. */
        return;
    }
    g->pumping = true;
    g->scheduled = false;
    g->now_is_fresh = false;
    now = gn_uv_quic_now();
    for (unsigned i = 0; i < ROUNDS_MAX && any; i++) {
        if (gn_qengine_deadline(g->config.quic) <= now) {
            gn_qengine_expire(g->config.quic, now);
        }
        any = deliver_quic_events(g);
        if (g->closing) {
            break;
        }
        any = send_quic_trains(g, now) || any;
    }
    g->pumping = false;
    if (!g->closing) {
        arm_quic_timer(g, now, any);
    }
}

void gn_uv_quic_schedule(struct gn_uv_quic *g)
{
    /* Packets are sent after every delivery of events. */
    if (!g->pumping && !g->scheduled && !g->closing) {
        g->scheduled = true;
        (void)uv_timer_start(&g->timer, on_timer, 0, 0);
    }
}

static void deliver_between_packets(struct gn_uv_quic *g)
{
    if (!g->pumping && !g->closing) {
        g->pumping = true;
        (void)deliver_quic_events(g);
        g->pumping = false;
    }
}

/* Consecutive full packets are bulk data, and share one event. The event does not wait for the end of the batch, so
 * that the data is still in the CPU cache and the same few chunks are reused. */
void gn_uv_quic_receive(struct gn_uv_quic *g, const struct gn_udp_packet *packet)
{
    const bool is_full = packet->len >= FULL_PACKET_MIN;

    if (!is_full && g->undelivered > 0) {
        deliver_between_packets(g); /* This packet may reset a stream, which would discard the stream's data. */
    }
    if (g->closing) {
        return;
    }
    if (!g->now_is_fresh) {
        g->now = gn_uv_quic_now();
        g->now_is_fresh = true;
    }
    gn_qengine_receive(g->config.quic, packet, g->now);
    g->undelivered += packet->len;
    if (!is_full || g->undelivered >= UNDELIVERED_MAX) {
        deliver_between_packets(g);
    }
}

void gn_uv_quic_ref(struct gn_uv_quic *g, bool on)
{
    if (on) {
        uv_ref((uv_handle_t *)&g->timer);
    } else {
        uv_unref((uv_handle_t *)&g->timer);
    }
}

static void on_timer(uv_timer_t *handle)
{
    gn_uv_quic_pump(handle->data);
}

static void on_closed(uv_handle_t *handle)
{
    struct gn_uv_quic *g = handle->data;
    void (*closed)(void *) = g->closed;
    void *data = g->closed_data;

    gn_alloc_free(g->config.alloc, g);
    if (closed) {
        closed(data);
    }
}

void gn_uv_quic_close(struct gn_uv_quic *g, void (*closed)(void *data), void *data)
{
    if (!g) {
        return;
    }
    g->closing = true;
    g->closed = closed;
    g->closed_data = data;
    (void)uv_timer_stop(&g->timer);
    uv_close((uv_handle_t *)&g->timer, on_closed);
}
