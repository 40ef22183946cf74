/* sim/models/traversal/lab.c - simulates the nodes, packets and timers of the NAT traversal model. */
#include "sim/models/traversal/lab.h"

#include <string.h>

#include "base/array.h"
#include "base/check.h"
#include "sim/engine/draw.h"
#include "sim/engine/event_heap.h"
#include "transport/link/link_paths.h"

#define START GN_SECONDS(100) /* The clock starts above zero, because some code uses time 0 to mean "never". */
#define PING 0x04U            /* PING and PONG stand in for the encrypted query and response of a probe. */
#define PONG 0x05U
#define PING_BYTES 9U
#define ROUNDS_MAX 64U
#define PIECE 16384U
#define RELAYS_MAX 32U /* Maximum number of relay candidates that a node knows. */

enum what { ARRIVES, WAKES };

struct in_flight {
    struct gn_addr from, to;
    uint8_t *bytes;
    uint32_t len, next_free;
};

struct node {
    struct gn_lab *lab;
    uint32_t number;
    gn_time_us line;
    const struct gn_sim_router *router;
    struct gn_nat *nat;
    struct gn_links *links; /* The node's connection manager, or NULL if the node is down. */
    struct gn_traversal_engine *engine;
    struct gn_addr addr; /* The node's public address. */
    struct gn_id id;
    gn_time_us wakes_at, sweep_at, tick_at;
    uint32_t seq;
    bool awake, pumping, wants_tick;
    /* The node's published address record, which every node can look up. */
    uint8_t record[GN_NAT_CANDIDATES_BYTES_MAX];
    size_t record_len;
    gn_time_us published_at; /* Time at which the pending publish completes, or GN_TIME_NEVER. */
    struct gn_id looked_up;
    gn_time_us found_at; /* Time at which the pending lookup completes, or GN_TIME_NEVER. */
};

struct gn_lab {
    struct gn_lab_config config;
    gn_time_us now;
    struct gn_rng rng;
    struct node *nodes;
    uint32_t len;
    struct gn_event_heap events;
    struct in_flight *in_flight;
    /* `free` is the index of the first unused entry of the packet array plus 1, or 0 if there is none. */
    uint32_t in_flight_len, free;
    size_t in_flight_cap;
    uint64_t happened, hash;
    enum gn_err err;
};

/* The state of a file transfer stream, at either end. */
struct fetch_stream {
    struct node *node;
    struct gn_link_stream *stream;
    struct gn_lab_fetch *fetch; /* The result to fill in at the downloading end, or NULL at the sending end. */
    uint64_t left;
};

static void set_lab_error(struct gn_lab *l, enum gn_err err)
{
    l->err = l->err ? l->err : err;
}

/* ---- The network ---- */

static struct gn_addr address_of(uint32_t number)
{
    return (struct gn_addr){.family = GN_ADDR_V4,
                            .ip = {(uint8_t)(20U + number % 100U), (uint8_t)(number >> 8U), (uint8_t)number, 7},
                            .port = GN_NAT_PORT};
}

static struct gn_nat_remote nat_remote_of(const struct gn_addr *a)
{
    return (struct gn_nat_remote){.ip = gn_load_u32(a->ip), .port = a->port};
}

static struct node *lab_node_at(const struct gn_lab *l, const struct gn_addr *a)
{
    const uint32_t number = (uint32_t)a->ip[1] << 8U | a->ip[2];

    return number < l->len && gn_addr_same_ip(a, &l->nodes[number].addr) ? &l->nodes[number] : NULL;
}

static void push_lab_event(struct gn_lab *l, struct node *from, const struct node *to, gn_time_us at, uint32_t ref)
{
    const struct gn_event e = {.at = at, .to = to->number, .from = from->number, .seq = from->seq++, .ref = ref};

    set_lab_error(l, gn_event_heap_push(&l->events, &e));
}

static bool allocate_in_flight(struct gn_lab *l, uint32_t *place)
{
    if (l->free > 0) {
        *place = l->free - 1U;
        l->free = l->in_flight[*place].next_free;
        return true;
    }
    if (GN_ARRAY_RESERVE(l->config.alloc, &l->in_flight, &l->in_flight_cap, l->in_flight_len + 1U, 256U, UINT32_MAX)) {
        set_lab_error(l, GN_E_NO_MEMORY);
        return false;
    }
    *place = l->in_flight_len++;
    return true;
}

/* Sends a datagram through the node's NAT. With a nonzero `ttl`, the datagram opens the NAT mapping but never
 * arrives. */
static void send_lab_datagram(struct node *n, const struct gn_addr *to, uint8_t ttl, struct gn_slice bytes)
{
    struct gn_lab *l = n->lab;
    struct gn_addr from = n->addr;
    struct node *there = lab_node_at(l, to);
    uint32_t place = 0;

    if (gn_nat_out(n->nat, &from.port, nat_remote_of(to), &n->router->rules, l->now) != GN_OK || ttl > 0 || !there ||
        !allocate_in_flight(l, &place)) {
        return;
    }
    struct in_flight *f = &l->in_flight[place];

    *f = (struct in_flight){.from = from, .to = *to, .len = (uint32_t)bytes.len};
    f->bytes = gn_alloc_zeroed(l->config.alloc, 1, bytes.len);
    if (!f->bytes) {
        set_lab_error(l, GN_E_NO_MEMORY);
        return;
    }
    memcpy(f->bytes, bytes.data, bytes.len);
    push_lab_event(l, n, there, gn_time_add(l->now, n->line + there->line), place << 1U | ARRIVES);
}

/* ---- Callbacks for the traversal engine ---- */

static void arm_node(struct node *n, gn_time_us at)
{
    struct gn_lab *l = n->lab;

    at = gn_time_max(at, gn_time_add(l->now, 1));
    if (at < n->wakes_at) {
        n->wakes_at = at;
        push_lab_event(l, n, n, at, WAKES);
    }
}

static void on_probe(void *ctx, uint64_t cookie, const struct gn_contact *to)
{
    uint8_t bytes[PING_BYTES] = {PING};

    gn_store_u64(bytes + 1, cookie);
    send_lab_datagram(ctx, &to->addr, 0, gn_slice_of(bytes, sizeof bytes));
}

static void on_send(void *ctx, const struct gn_addr *to, uint8_t ttl, struct gn_slice datagram)
{
    send_lab_datagram(ctx, to, ttl, datagram);
}

static void on_forward(void *ctx, const struct gn_addr *to, uint64_t token, const struct gn_udp_packet *packet)
{
    uint8_t bytes[GN_QENGINE_TRAIN_MIN];

    memcpy(bytes, packet->data, packet->len);
    gn_store_u64(bytes + 1, token);
    send_lab_datagram(ctx, to, 0, gn_slice_of(bytes, packet->len));
}

static void on_deliver(void *ctx, const struct gn_udp_packet *packet)
{
    const struct node *n = ctx;

    gn_qengine_receive(gn_links_quic(n->links), packet, n->lab->now);
}

static bool is_public(const struct node *n)
{
    return n->router->kind == GN_NAT_OPEN;
}

/* Returns a subset of the public nodes as relay candidates, as a routing table would. */
static size_t on_relays(void *ctx, struct gn_contact *out, size_t cap)
{
    const struct node *n = ctx;
    const struct gn_lab *l = n->lab;
    size_t len = 0;

    for (uint32_t i = 0; i < l->len && len < cap && len < RELAYS_MAX; i++) {
        const struct node *other = &l->nodes[(n->number * 7919U + i) % l->len];
        if (other != n && other->links && is_public(other)) {
            out[len++] = (struct gn_contact){.id = other->id, .addr = other->addr};
        }
    }
    return len;
}

static size_t on_addrs(void *ctx, struct gn_addr out[GN_NAT_CANDIDATES_ADDRS_MAX])
{
    const struct node *n = ctx;

    if (n->router->public) {
        *out = n->addr;
    }
    return n->router->public;
}

static struct gn_addr on_observed(void *ctx)
{
    return ((const struct node *)ctx)->addr;
}

static bool on_is_dialled(void *ctx)
{
    return is_public(ctx);
}

static bool on_look_up(void *ctx, const struct gn_id *peer, bool is_frugal)
{
    struct node *n = ctx;

    (void)is_frugal;
    if (n->found_at != GN_TIME_NEVER) {
        return false;
    }
    n->looked_up = *peer;
    /* Model a DHT lookup as one round trip to a similarly distant node. */
    n->found_at = gn_time_add(n->lab->now, 4U * n->line);
    arm_node(n, n->found_at);
    return true;
}

static bool on_publish(void *ctx, struct gn_slice candidates)
{
    struct node *n = ctx;

    memcpy(n->record, candidates.data, candidates.len);
    n->record_len = candidates.len;
    n->published_at = gn_time_add(n->lab->now, 4U * n->line);
    arm_node(n, n->published_at);
    return true;
}

static void on_wake(void *ctx)
{
    struct node *n = ctx;

    n->wants_tick = true;
    arm_node(n, 0);
}

static const struct gn_traversal_calls calls = {.probe = on_probe,
                                                .send = on_send,
                                                .forward = on_forward,
                                                .deliver = on_deliver,
                                                .relays = on_relays,
                                                .addrs = on_addrs,
                                                .observed = on_observed,
                                                .is_dialled = on_is_dialled,
                                                .look_up = on_look_up,
                                                .publish = on_publish,
                                                .wake = on_wake};

/* Completes the simulated DHT publish and lookup when they are due. */
static void answer_from_dht(struct node *n)
{
    struct gn_lab *l = n->lab;

    if (n->published_at <= l->now) {
        n->published_at = GN_TIME_NEVER;
        gn_traversal_engine_published(n->engine, GN_OK);
    }
    if (n->found_at > l->now) {
        return;
    }
    const struct gn_id peer = n->looked_up;

    n->found_at = GN_TIME_NEVER;
    for (uint32_t i = 0; i < l->len; i++) {
        const struct node *other = &l->nodes[i];
        if (other->record_len > 0 && gn_id_eq(&other->id, &peer)) {
            gn_traversal_engine_record(n->engine, &peer, gn_slice_of(other->record, other->record_len));
        }
    }
    gn_traversal_engine_record_over(n->engine, &peer);
}

/* ---- QUIC connections ---- */

static gn_time_us now_of(void *ctx)
{
    return ((const struct node *)ctx)->lab->now;
}

static void wake_links(void *ctx)
{
    struct node *n = ctx;

    n->awake = true;
    arm_node(n, 0);
}

static bool send_trains(struct node *n)
{
    uint8_t buf[GN_QENGINE_TRAIN_MIN + GN_CIRCUITS_TRAIN_ROOM];
    struct gn_udp_train train;
    bool any = false;

    while (gn_qengine_send(gn_links_quic(n->links), &train, buf, GN_QENGINE_TRAIN_MIN, n->lab->now)) {
        any = true;
        if (gn_addr_is_relayed(&train.remote) && !gn_traversal_engine_train(n->engine, &train, buf)) {
            continue;
        }
        for (size_t at = 0; at < train.len; at += train.segment) {
            const size_t len = train.len - at < train.segment ? train.len - at : train.segment;
            send_lab_datagram(n, &train.remote, 0, gn_slice_of(buf + at, len));
        }
    }
    return any;
}

static void pump_node(void *ctx)
{
    struct node *n = ctx;
    struct gn_qengine_event ev;

    if (n->pumping) {
        n->awake = true;
        return;
    }
    n->pumping = true;
    for (unsigned i = 0; i < ROUNDS_MAX; i++) {
        bool any = false;

        n->awake = false;
        while (gn_qengine_next_event(gn_links_quic(n->links), &ev)) {
            gn_links_event(n->links, &ev);
            any = true;
        }
        gn_links_rest(n->links);
        if (!send_trains(n) && !any && !n->awake) {
            break;
        }
    }
    n->pumping = false;
}

static const struct gn_links_driver driver = {.now = now_of, .wake = wake_links, .pump = pump_node};

/* ---- Fetching ---- */

static void write_fetch_pieces(struct fetch_stream *f)
{
    static const uint8_t piece[PIECE];

    while (f->left > 0) {
        const size_t len = f->left < PIECE ? (size_t)f->left : PIECE;
        if (gn_link_write(f->stream, gn_slice_of(piece, len), len == f->left)) {
            return;
        }
        f->left -= len;
    }
}

static void on_writable(void *user)
{
    struct fetch_stream *f = user;

    if (!f->fetch) {
        write_fetch_pieces(f);
    }
}

static void on_data(void *user, struct gn_slice data, bool fin)
{
    struct fetch_stream *f = user;
    const gn_time_us now = f->node->lab->now;

    gn_link_consume(f->stream, data.len);
    if (!f->fetch) { /* At the sending end, the request contains the number of bytes to send. */
        const uint64_t wanted = data.len == 8 ? gn_load_u64(data.data) : 0, max = f->node->lab->config.fetch_max;

        f->left = max > 0 && wanted > max ? max : wanted;
        write_fetch_pieces(f);
        return;
    }
    const struct gn_addr at = gn_link_addr(f->stream);

    f->fetch->got += data.len;
    f->fetch->first_at = f->fetch->first_at > 0 ? f->fetch->first_at : now;
    f->fetch->is_direct = !gn_addr_is_relayed(&at);
    if (f->fetch->direct_at == 0 && f->fetch->is_direct) {
        f->fetch->direct_at = now;
    }
    if (fin) {
        f->fetch->done_at = now;
    }
}

static void on_closed(void *user, enum gn_err err)
{
    struct fetch_stream *f = user;

    (void)err;
    if (f->fetch && f->fetch->done_at == 0) {
        f->fetch->failed = true;
    }
    gn_alloc_free(f->node->lab->config.alloc, f);
}

static const struct gn_link_stream_ops ops = {.data = on_data, .writable = on_writable, .closed = on_closed};

static void *on_accept(void *owner, struct gn_link_stream *stream, const struct gn_contact *peer,
                       const struct gn_link_stream_ops **out)
{
    struct node *n = owner;
    struct fetch_stream *f = gn_alloc_zeroed(n->lab->config.alloc, 1, sizeof *f);

    (void)peer;
    if (f) {
        *f = (struct fetch_stream){.node = n, .stream = stream};
        *out = &ops;
    }
    return f;
}

enum gn_err gn_lab_fetch(struct gn_lab *l, struct gn_lab_fetch *fetch, uint32_t number, uint32_t from, uint64_t bytes)
{
    struct node *n = &l->nodes[number];
    struct gn_contact peer = {.id = l->nodes[from].id};
    struct fetch_stream *f = gn_alloc_zeroed(l->config.alloc, 1, sizeof *f);
    uint8_t wanted[8];

    if (!f) {
        return GN_E_NO_MEMORY;
    }
    if (l->nodes[from].router->public) {
        /* The fetching node is given a public provider's address, as a real provider record would include it. */
        peer.addr = l->nodes[from].addr;
    }
    *fetch = (struct gn_lab_fetch){.asked_at = l->now};
    *f = (struct fetch_stream){.node = n, .fetch = fetch};
    gn_store_u64(wanted, bytes);
    const enum gn_err err = gn_links_open(n->links, &f->stream, &peer, GN_LINK_FILE, &ops, f);

    if (err) {
        gn_alloc_free(l->config.alloc, f);
        return err;
    }
    return gn_link_write(f->stream, gn_slice_of(wanted, sizeof wanted), true);
}

/* ---- Timers and events ---- */

static void rearm_node(struct node *n)
{
    gn_time_us next = gn_qengine_deadline(gn_links_quic(n->links));

    next = gn_time_min(next, gn_links_len(n->links) > 0 ? n->sweep_at : GN_TIME_NEVER);
    next = gn_time_min(gn_time_min(next, n->tick_at), gn_time_min(n->published_at, n->found_at));
    if (next != GN_TIME_NEVER) {
        arm_node(n, next);
    }
}

static void run_due_work(struct node *n)
{
    const gn_time_us now = n->lab->now;

    answer_from_dht(n);
    if (n->sweep_at <= now) {
        gn_links_sweep(n->links);
        n->sweep_at = gn_time_add(now, GN_LINKS_SWEEP);
    }
    if (n->tick_at <= now || n->wants_tick) {
        n->wants_tick = false;
        n->tick_at = gn_traversal_engine_tick(n->engine);
    }
    if (gn_qengine_deadline(gn_links_quic(n->links)) <= now) {
        gn_qengine_expire(gn_links_quic(n->links), now);
    }
}

static void handle_ping(struct node *n, const struct in_flight *f)
{
    struct gn_contact from = {.addr = f->from};
    const struct node *other = lab_node_at(n->lab, &f->from);
    uint8_t pong[PING_BYTES];

    if (f->bytes[0] == PING) {
        memcpy(pong, f->bytes, sizeof pong);
        pong[0] = PONG;
        send_lab_datagram(n, &f->from, 0, gn_slice_of(pong, sizeof pong));
    } else if (other) {
        from.id = other->id;
        (void)gn_traversal_engine_answered(n->engine, gn_load_u64(f->bytes + 1), &from);
    }
}

static void handle_packet(struct node *n, const struct in_flight *f)
{
    const struct gn_udp_packet packet = {.local = n->addr, .remote = f->from, .data = f->bytes, .len = f->len};
    const enum gn_demux_kind kind = gn_demux_classify(NULL, f->bytes, f->len);

    if (f->len == PING_BYTES && (f->bytes[0] == PING || f->bytes[0] == PONG)) {
        handle_ping(n, f);
    } else if (kind == GN_DEMUX_QUIC) {
        gn_qengine_receive(gn_links_quic(n->links), &packet, n->lab->now);
    } else {
        (void)gn_traversal_engine_packet(n->engine, kind, &packet);
    }
}

static void handle_event(struct gn_lab *l, const struct gn_event *e)
{
    struct node *n = &l->nodes[e->to];

    if ((e->ref & 1U) == WAKES) {
        if (!n->links || e->at != n->wakes_at) {
            return; /* This timer is stale, because it was rescheduled or the node has stopped. */
        }
        n->wakes_at = GN_TIME_NEVER;
        run_due_work(n);
    } else {
        const uint32_t place = e->ref >> 1U;
        struct in_flight f = l->in_flight[place];

        l->in_flight[place].next_free = l->free;
        l->free = place + 1U;
        if (n->links && gn_nat_in(n->nat, nat_remote_of(&f.from), f.to.port, &n->router->rules, l->now)) {
            handle_packet(n, &f);
        }
        gn_alloc_free(l->config.alloc, f.bytes);
        if (!n->links) {
            return;
        }
    }
    pump_node(n);
    rearm_node(n);
}

enum gn_err gn_lab_run(struct gn_lab *l, gn_time_us until)
{
    while (!l->err && gn_event_heap_first(&l->events) <= until) {
        const struct gn_event e = gn_event_heap_pop(&l->events);

        l->now = e.at;
        l->happened++;
        l->hash = gn_draw_mix(l->hash ^ e.at ^ (uint64_t)e.to << 40U ^ (uint64_t)(e.ref & 1U) << 63U);
        handle_event(l, &e);
    }
    l->now = gn_time_max(l->now, until);
    return l->err;
}

gn_time_us gn_lab_now(const struct gn_lab *l)
{
    return l->now;
}

uint64_t gn_lab_events(const struct gn_lab *l, uint64_t *hash)
{
    *hash = l->hash;
    return l->happened;
}

void gn_lab_status(const struct gn_lab *l, uint32_t number, struct gn_traversal_status *out)
{
    gn_traversal_engine_status(l->nodes[number].engine, out);
}

struct gn_links *gn_lab_links(const struct gn_lab *l, uint32_t number)
{
    return l->nodes[number].links;
}

/* ---- Setup and teardown ---- */

enum gn_err gn_lab_new(struct gn_lab **out, const struct gn_lab_config *config)
{
    struct gn_lab *l = gn_alloc_zeroed(config->alloc, 1, sizeof *l);

    *out = l;
    if (!l) {
        return GN_E_NO_MEMORY;
    }
    l->config = *config;
    l->now = START;
    gn_rng_init_test(&l->rng, config->seed, 0);
    gn_event_heap_init(&l->events, config->alloc);
    l->nodes = gn_alloc_zeroed(config->alloc, config->nodes, sizeof *l->nodes);
    if (!l->nodes) {
        gn_lab_free(l);
        *out = NULL;
        return GN_E_NO_MEMORY;
    }
    return GN_OK;
}

enum gn_err gn_lab_start(struct gn_lab *l, uint32_t *number, const struct gn_sim_router *kind)
{
    struct node *n = &l->nodes[l->len];
    struct gn_links_config links = {.driver = &driver, .ctx = n};
    struct gn_traversal_engine_config engine = {
        .alloc = l->config.alloc, .calls = &calls, .ctx = n, .relay_rate = l->config.relay_rate};

    GN_CHECK(l->len < l->config.nodes);
    if (l->len == l->config.recorded)
        engine.sink = l->config.sink;
    *n = (struct node){.lab = l,
                       .number = l->len,
                       .router = kind,
                       .addr = address_of(l->len),
                       .line = GN_MS(1) + gn_rng_below(&l->rng, l->config.line_most),
                       .wakes_at = GN_TIME_NEVER,
                       .published_at = GN_TIME_NEVER,
                       .found_at = GN_TIME_NEVER,
                       .sweep_at = gn_time_add(l->now, GN_LINKS_SWEEP)};
    links.quic.alloc = l->config.alloc;
    gn_rng_bytes(&l->rng, links.quic.seed, sizeof links.quic.seed);
    gn_rng_bytes(&l->rng, links.quic.rng_seed, sizeof links.quic.rng_seed);
    gn_rng_bytes(&l->rng, engine.rng_seed, sizeof engine.rng_seed);
    enum gn_err err = gn_nat_new(&n->nat, l->config.alloc, kind->kind, l->config.seed, l->len);

    if (!err) {
        err = gn_links_new(&n->links, &links);
    }
    if (err) {
        gn_nat_free(n->nat);
        return err;
    }
    *number = l->len++;
    n->id = *gn_qengine_id(gn_links_quic(n->links));
    engine.links = n->links;
    engine.self = n->id;
    gn_links_serve(n->links, GN_LINK_FILE, on_accept, n);
    err = gn_traversal_engine_new(&n->engine, &engine);
    if (!err) {
        arm_node(n, 0);
    }
    return err ? err : l->err;
}

void gn_lab_stop(struct gn_lab *l, uint32_t number)
{
    struct node *n = &l->nodes[number];

    if (n->links) {
        gn_links_stop(n->links);
        gn_traversal_engine_free(n->engine);
        gn_links_free(n->links);
    }
    n->links = NULL;
    n->engine = NULL;
}

void gn_lab_roam(struct gn_lab *l, uint32_t number)
{
    struct node *n = &l->nodes[number];

    n->addr.ip[3]++;
    gn_nat_reset(n->nat);
}

void gn_lab_free(struct gn_lab *l)
{
    if (!l) {
        return;
    }
    for (uint32_t i = 0; l->nodes && i < l->len; i++) {
        gn_lab_stop(l, i);
        gn_nat_free(l->nodes[i].nat);
    }
    while (gn_event_heap_first(&l->events) != GN_TIME_NEVER) {
        const struct gn_event e = gn_event_heap_pop(&l->events);
        if ((e.ref & 1U) == ARRIVES) {
            gn_alloc_free(l->config.alloc, l->in_flight[e.ref >> 1U].bytes);
        }
    }
    gn_event_heap_fini(&l->events);
    gn_alloc_free(l->config.alloc, l->in_flight);
    gn_alloc_free(l->config.alloc, l->nodes);
    gn_rng_wipe(&l->rng);
    gn_alloc_free(l->config.alloc, l);
}
