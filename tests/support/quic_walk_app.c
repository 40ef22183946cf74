/* tests/support/quic_walk_app.c - runs an endpoint of <ghostnet/quic.h> on the virtual path of a pair. */
#include "tests/support/quic_walk_app.h"

#include <ghostnet/quic.h>

#include <stdlib.h>

#include "base/check.h"
#include "base/list.h"
#include "transport/quic/uv_qport.h"

struct connection {
    struct gn_list_node node;
    struct gn_quic_connection *handle;
    struct gn_list streams;
};

struct stream {
    struct gn_list_node node;
    struct gn_quic_stream *handle;
    size_t received;
    bool has_last, is_peers;
};

static struct app_state {
    struct quic_pair *pair;
    unsigned side;
    uv_loop_t loop;
    struct gn_uv_qport_config port;
    struct gn_quic_endpoint *endpoint;
    struct gn_list connections;
    size_t last_request_len; /* The size of the latest complete stream of the peer. */
} app;

/* ---- The port, which has the pair's engine and needs no driver ---- */

/* The linker dictates these names. NOLINTBEGIN(bugprone-reserved-identifier,cert-dcl*,readability-identifier-naming) */
typeof(gn_uv_qport_open) __wrap_gn_uv_qport_open;
typeof(gn_uv_qport_ref) __wrap_gn_uv_qport_ref;
typeof(gn_uv_qport_close) __wrap_gn_uv_qport_close;
typeof(gn_uv_quic_now) __wrap_gn_uv_quic_now;
typeof(gn_uv_quic_pump) __wrap_gn_uv_quic_pump;
typeof(gn_uv_quic_schedule) __wrap_gn_uv_quic_schedule;
typeof(gn_uv_udp_bound) __wrap_gn_uv_udp_bound;
typeof(gn_uv_udp_flush) __wrap_gn_uv_udp_flush;

enum gn_err __wrap_gn_uv_qport_open(struct gn_uv_qport *p, struct gn_addr *bound,
                                    const struct gn_uv_qport_config *config)
{
    struct quic_side *side = &app.pair->side[app.side];

    app.port = *config;
    memcpy(app.port.engine.seed, side->config.seed, sizeof side->config.seed);
    memcpy(app.port.engine.rng_seed, side->config.rng_seed, sizeof side->config.rng_seed);
    side->config = app.port.engine;
    quic_pair_restart(app.pair, app.side);
    *p = (struct gn_uv_qport){.engine = side->q};
    *bound = side->addr;
    return GN_OK;
}

void __wrap_gn_uv_qport_ref(struct gn_uv_qport *, bool)
{
}

void __wrap_gn_uv_qport_close(struct gn_uv_qport *, void (*closed)(void *data), void *data)
{
    quic_pair_pump(app.pair);
    closed(data);
}

gn_time_us __wrap_gn_uv_quic_now(void)
{
    return app.pair->now;
}

void __wrap_gn_uv_quic_pump(struct gn_uv_quic *)
{
}

void __wrap_gn_uv_quic_schedule(struct gn_uv_quic *)
{
}

enum gn_err __wrap_gn_uv_udp_bound(const struct gn_uv_udp *, struct gn_addr *out, uint8_t)
{
    *out = app.pair->side[app.side].addr;
    return GN_OK;
}

void __wrap_gn_uv_udp_flush(struct gn_uv_udp *)
{
}
/* NOLINTEND(bugprone-reserved-identifier,cert-dcl*,readability-identifier-naming) */

/* ---- The handler ---- */

static struct stream *add_stream(struct gn_quic_stream *handle)
{
    struct connection *c = gn_quic_connection_app(gn_quic_stream_connection(handle));
    struct stream *s = calloc(1, sizeof *s);

    GN_CHECK(c && s);
    s->handle = handle;
    gn_list_push_back(&c->streams, &s->node);
    gn_quic_stream_set_app(handle, s);
    return s;
}

static void on_open(struct gn_quic_connection *handle)
{
    struct connection *c = calloc(1, sizeof *c);

    GN_CHECK(c && !gn_quic_connection_app(handle));
    c->handle = handle;
    gn_list_init(&c->streams);
    gn_list_push_back(&app.connections, &c->node);
    gn_quic_connection_set_app(handle, c);
}

static void on_stream(struct gn_quic_stream *handle)
{
    add_stream(handle)->is_peers = true;
}

static void on_data(struct gn_quic_stream *handle, struct gn_slice data, bool last)
{
    struct stream *s = gn_quic_stream_app(handle);

    GN_CHECK(!s->has_last);
    s->received += data.len;
    s->has_last = last;
    if (s->is_peers && last)
        app.last_request_len = s->received;
    if (s->is_peers && gn_quic_stream_write(handle, data, last) == GN_OK && !last)
        gn_quic_stream_pause(handle, gn_quic_stream_room(handle) == 0);
}

static void on_room(struct gn_quic_stream *handle)
{
    gn_quic_stream_pause(handle, false);
}

static void on_stream_close(struct gn_quic_stream *handle, const struct gn_quic_end *end)
{
    struct stream *s = gn_quic_stream_app(handle);
    const bool is_write_only = gn_quic_stream_is_oneway(handle) && !s->is_peers;

    GN_CHECK(end->why != NULL);
    GN_CHECK(end->err != GN_OK || s->has_last || is_write_only); /* A truncated stream never looks complete. */
    gn_list_remove(&s->node);
    free(s);
}

static void on_datagram(struct gn_quic_connection *handle, struct gn_slice data)
{
    GN_CHECK(gn_quic_connection_app(handle) != NULL);
    (void)!gn_quic_send_datagram(handle, data);
}

static void on_close(struct gn_quic_connection *handle, const struct gn_quic_end *end)
{
    struct connection *c = gn_quic_connection_app(handle);

    GN_CHECK(end->why != NULL && *end->why);
    GN_CHECK(c || end->err != GN_OK);
    if (c) {
        GN_CHECK(gn_list_first(&c->streams) == NULL); /* Each stream closes before its connection. */
        gn_list_remove(&c->node);
        free(c);
    }
}

/* ---- The steps ---- */

static void start(struct quic_pair *pair, unsigned side)
{
    static const struct gn_quic_handler handler = {.on_open = on_open,
                                                   .on_stream = on_stream,
                                                   .on_data = on_data,
                                                   .on_room = on_room,
                                                   .on_stream_close = on_stream_close,
                                                   .on_datagram = on_datagram,
                                                   .on_close = on_close};
    const struct quic_side *s = &pair->side[side];
    const struct gn_quic_endpoint_config config = {
        .alloc = s->config.alloc, .loop = &app.loop, .tls = s->config.foreign, .addr = s->addr, .handler = &handler};

    app = (struct app_state){.pair = pair, .side = side};
    gn_list_init(&app.connections);
    GN_CHECK(uv_loop_init(&app.loop) == 0);
    GN_CHECK(gn_quic_endpoint_new(&app.endpoint, NULL, &config) == GN_OK);
}

static void run(void)
{
    (void)uv_run(&app.loop, UV_RUN_NOWAIT);
}

static void on_event(const struct gn_qengine_event *event)
{
    app.port.event(app.port.owner, event);
}

static void dial(void)
{
    const struct gn_addr *server = &app.pair->side[1].addr;

    GN_CHECK(gn_quic_connect(NULL, app.endpoint, "localhost", server->port, server, NULL) == GN_OK);
    run();
}

static void change_stream(struct gn_quic_stream *handle, unsigned choice)
{
    if (choice == 0)
        gn_quic_stream_reset(handle, 7);
    else if (choice == 1)
        gn_quic_stream_stop(handle, 7);
    else
        gn_quic_stream_pause(handle, choice == 2);
}

static void exchange(unsigned choice)
{
    static const uint8_t bytes[128U * 255U];
    struct gn_list_node *newest = gn_list_last(&app.connections);
    struct gn_quic_stream *handle = NULL;

    if (!newest)
        return;
    const struct connection *c = GN_CONTAINER_OF(newest, struct connection, node);
    struct gn_list_node *oldest_stream = gn_list_first(&c->streams);

    if (oldest_stream)
        change_stream(GN_CONTAINER_OF(oldest_stream, struct stream, node)->handle, choice / 8U % 4U);
    (void)!gn_quic_send_datagram(c->handle, gn_slice_of(bytes, choice));
    if (gn_quic_stream_open(&handle, c->handle, choice & 4U, NULL) == GN_OK) {
        (void)add_stream(handle);
        (void)!gn_quic_stream_write(handle, gn_slice_of(bytes, (size_t)128 * choice), choice & 2U);
    }
}

static void on_endpoint_closed(void *)
{
    app.endpoint = NULL;
}

static void stop(size_t last_request_len)
{
    GN_CHECK(app.last_request_len == last_request_len);
    gn_quic_endpoint_close(app.endpoint, GN_SECONDS(1), on_endpoint_closed, NULL);
    (void)quic_pair_run(app.pair, GN_SECONDS(2), NULL);
    (void)uv_run(&app.loop, UV_RUN_DEFAULT);
    GN_CHECK(!app.endpoint && gn_list_first(&app.connections) == NULL);
    GN_CHECK(uv_loop_close(&app.loop) == 0);
}

const struct quic_walk_app quic_walk_echo_app = {
    .start = start, .on_event = on_event, .run = run, .dial = dial, .exchange = exchange, .stop = stop};
