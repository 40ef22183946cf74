/* tests/world/users/streams.c - users who expose a service, forward a port to it, and send bytes in both directions.
 *
 * Each stream has its own service and forward. A program at each end sends a known sequence at a steady rate, so the
 * program at the other end can check every byte.
 */
#include "base/check.h"
#include "sim/world/system/tcp.h"
#include "tests/world/users/disturbances.h"
#include "tests/world/users/users.h"

#define STREAMS_MAX 8U
#define SERVICE_PORT 7000U /* The ports of the first stream. Each further stream uses the next ports. */
#define FORWARD_PORT 8000U
#define TICK GN_MS(100)
#define WRITE_INTERVAL GN_MS(500)
#define SLOW_READ_INTERVAL GN_SECONDS(1)

enum side { CALLER, SERVICE, SIDES };

struct program {
    struct connection connection;
    struct stream *stream;
    enum side side;
    unsigned node;
    uint64_t size, sent, received;
    gn_time_us read_at; /* A slow reader does not read before this time. */
    bool connected, saw_end, closed;
};

struct stream {
    struct program programs[SIDES];
    struct event tick;
    struct disturbances disturbances;
    gn_time_us opened_at, duration; /* `opened_at` is 0 until the caller's node has reported the stream as open. */
    bool reads_slowly, failed;
    char failure[200]; /* The first reason that a node has reported. */
};

static struct stream streams[STREAMS_MAX];
static unsigned streams_len;

static unsigned number_of(const struct stream *s)
{
    return (unsigned)(s - streams);
}

static struct program *other_end(const struct program *p)
{
    return &p->stream->programs[p->side == CALLER ? SERVICE : CALLER];
}

static uint8_t byte_at(const struct program *sender, uint64_t offset)
{
    const uint64_t x = (offset + 1) * UINT64_C(0x9e3779b97f4a7c15);
    return (uint8_t)((x >> 56U) + SIDES * (uint64_t)number_of(sender->stream) + (uint64_t)sender->side);
}

/* ---- The programs ---- */

/* Before the stream is open, a program sends only its first kilobyte. */
static void write_due_bytes(struct program *p)
{
    const struct stream *s = p->stream;
    struct connection *c = &p->connection;
    const gn_time_us elapsed =
        s->opened_at > 0 ? (scheduler_now() - s->opened_at) / WRITE_INTERVAL * WRITE_INTERVAL : 0;
    const bool is_over = s->opened_at > 0 && elapsed >= s->duration;
    const uint64_t due = is_over ? p->size : gn_time_min(p->size, 1024 + p->size * elapsed / (s->duration + 1));
    uint8_t bytes[TCP_BUFFER_BYTES];
    size_t len = 0;
    for (; p->sent < due && c->to_node.len + len < TCP_BUFFER_BYTES; len++)
        bytes[len] = byte_at(p, p->sent++);
    GN_CHECK(len == 0 || gn_buffer_append(&c->to_node, gn_alloc_default(), bytes, len));
    const bool finishes = is_over && p->sent == p->size && !c->client_closed;
    c->client_closed = c->client_closed || finishes;
    if (len > 0 || finishes)
        machine_wake(machine_at(p->node));
}

static void read_bytes(struct program *p)
{
    struct connection *c = &p->connection;
    const struct program *sender = other_end(p);
    const struct gn_slice input = gn_buffer_slice(&c->to_client);
    for (size_t i = 0; i < input.len; i++, p->received++)
        if (p->received >= sender->sent || input.data[i] != byte_at(sender, p->received))
            world_fail("stream-bytes", "byte %llu that node %u received on stream %u was not sent at that position",
                       (unsigned long long)p->received, p->node, number_of(p->stream));
    if (input.len > 0) {
        gn_buffer_consume(&c->to_client, input.len);
        machine_wake(machine_at(p->node));
        p->read_at = p->stream->reads_slowly ? scheduler_now() + SLOW_READ_INTERVAL : 0;
    }
    p->saw_end = c->node_finished || (c->node_closed && !c->resets_on_close);
    if (p->saw_end && (!sender->connection.client_closed || p->received != sender->size))
        world_fail("stream-end", "stream %u ended normally on node %u after %llu of %llu bytes", number_of(p->stream),
                   p->node, (unsigned long long)p->received, (unsigned long long)sender->size);
}

static void run_program(struct event *e)
{
    struct program *p = GN_CONTAINER_OF(e, struct program, connection.readable);
    if (!p->connected || p->closed)
        return;
    p->closed = p->connection.node_closed;
    if (p->closed || scheduler_now() >= p->read_at)
        read_bytes(p);
    if (!p->closed)
        write_due_bytes(p);
    p->stream->failed = p->stream->failed || (p->closed && p->connection.resets_on_close);
}

static bool is_running(const struct stream *s)
{
    const struct program *p = s->programs;
    return (p[CALLER].connected && !p[CALLER].closed) || (p[SERVICE].connected && !p[SERVICE].closed);
}

static void on_tick(struct event *e)
{
    struct stream *s = GN_CONTAINER_OF(e, struct stream, tick);
    disturbances_update(&s->disturbances);
    if (s->failed && s->opened_at > 0 && !disturbances_may_break(&s->disturbances))
        world_fail("stream-survival", "stream %u from node %u to node %u failed: %s", number_of(s),
                   s->programs[CALLER].node, s->programs[SERVICE].node, s->failure);
    if (!is_running(s))
        return;
    /* The other end may notice a failure much later, so only the first notice is compared with the disturbances. */
    s->opened_at = s->failed ? 0 : s->opened_at;
    for (unsigned side = 0; side < SIDES; side++)
        run_program(&s->programs[side].connection.readable);
    scheduler_add(e, scheduler_now() + TICK);
}

static struct connection *accept_node(const struct machine *m, uint16_t port)
{
    if (port < SERVICE_PORT || port >= SERVICE_PORT + streams_len)
        return NULL;
    struct program *p = &streams[port - SERVICE_PORT].programs[SERVICE];
    if (p->connected || p->node != m->index)
        world_fail("stream-bytes", "node %u connected to the target of stream %u again", m->index,
                   number_of(p->stream));
    p->connected = true;
    scheduler_add(&p->stream->tick, scheduler_now() + TICK);
    return &p->connection;
}

/* ---- Requests ---- */

static bool is_event(const json_t *line, const char *type)
{
    return gn_slice_eq(gn_slice_str(text_field(line, "type")), gn_slice_str(type));
}

static void record_failure(struct stream *s, const json_t *line)
{
    if (is_event(line, "failed") && !s->failure[0])
        snprintf(s->failure, sizeof s->failure, "%s", text_field(json_object_get(line, "data"), "detail"));
}

static void on_forward_event(void *context, json_t *line)
{
    struct stream *s = context;
    struct program *p = &s->programs[CALLER];
    record_failure(s, line);
    if (is_event(line, "opened"))
        s->opened_at = scheduler_now();
    if (!is_event(line, "ready"))
        return;
    p->connected = tcp_connect_to_node(machine_at(p->node), (uint16_t)(FORWARD_PORT + number_of(s)), &p->connection);
    scheduler_add(&s->tick, scheduler_now());
}

static void on_service_event(void *context, json_t *line)
{
    struct stream *s = context;
    record_failure(s, line);
    if (!is_event(line, "ready"))
        return;
    json_t *body = json_pack("{sosssO}", "listen", json_sprintf("%u", FORWARD_PORT + number_of(s)), "peer",
                             nodes_id(s->programs[SERVICE].node), "service",
                             json_object_get(json_object_get(line, "data"), "service"));
    GN_CHECK(body);
    client_send(
        &(struct call){.node = s->programs[CALLER].node, .json = body, .on_line = on_forward_event, .context = s},
        "POST /v1/forwards");
}

static void run_stream(struct action *a)
{
    const unsigned caller = a->args[0], service = a->args[1];
    if (streams_len == STREAMS_MAX || caller == service || !nodes_is_up(caller) || !nodes_is_up(service))
        return;
    struct stream *s = &streams[streams_len++];
    *s = (struct stream){.tick.run = on_tick, .duration = GN_SECONDS(a->args[4]), .reads_slowly = a->args[5] == 1};
    for (unsigned side = 0; side < SIDES; side++)
        s->programs[side] = (struct program){.connection.readable.run = run_program,
                                             .stream = s,
                                             .side = (enum side)side,
                                             .node = a->args[side],
                                             .size = (uint64_t)a->args[2 + side] * 1024};
    disturbances_init(&s->disturbances, caller, service);
    tcp_set_acceptor(accept_node);
    json_t *body = json_pack("{sosos[s]}", "name", json_sprintf("s%u", number_of(s)), "target",
                             json_sprintf("%u", SERVICE_PORT + number_of(s)), "allow", nodes_id(caller));
    client_send(&(struct call){.node = service, .json = body, .on_line = on_service_event, .context = s},
                "POST /v1/services");
}

/* ---- Checks ---- */

static void note_restart(unsigned node)
{
    for (unsigned i = 0; i < streams_len; i++)
        disturbances_note_restart(&streams[i].disturbances, node);
}

static bool check_streams(struct problem *out)
{
    for (const struct stream *s = streams; s < streams + streams_len; s++)
        if (is_running(s))
            return unfulfilled(out, "stream", "stream %u from node %u to node %u has neither finished nor failed",
                               number_of(s), s->programs[CALLER].node, s->programs[SERVICE].node);
    return true;
}

static const struct verb verbs[] = {
    {"stream",
     run_stream,
     {NODE_PARAMETER,
      {"peer", MACHINES_MAX - 1, NULL},
      {"kib", 8192, NULL},
      {"back-kib", 8192, NULL},
      {"seconds", 120, NULL},
      {"reader", 0, "fast|slow"}}},
    {.name = NULL},
};

const struct users stream_users = {.verbs = verbs, .node_started = note_restart, .check = check_streams};
