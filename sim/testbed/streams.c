/* sim/testbed/streams.c - connects each node's overlay to its own QUIC endpoint. */
#include "sim/testbed/streams.h"

#include <string.h>

#include "base/array.h"
#include "base/check.h"
#include "transport/link/link_query.h"
#include "transport/udp/demux.h"

#define ROUNDS_MAX 64U /* Maximum rounds of work before yielding to other events, as on the real event loop. */

struct failed {
    uint64_t txid;
    enum gn_err err;
};

struct streams_node {
    struct gn_shard *shard;
    struct gn_links *links; /* The node's QUIC connection manager, or NULL if the node is down. */
    struct gn_link_queries queries;
    struct failed *failed; /* Failed queries that have not been reported to the overlay yet. */
    size_t failed_len, failed_cap;
    gn_time_us sweep_at;
    uint32_t place;
    uint8_t method, why; /* Method and purpose of the latest query, to which QUIC traffic is attributed. */
    bool awake, pumping;
};

struct gn_streams {
    struct streams_node *nodes;
};

static struct streams_node *streams_node_of(const struct gn_testbed *w, const struct gn_testbed_node *n)
{
    return &w->streams->nodes[gn_testbed_place(w, n)];
}

static struct gn_testbed_node *testbed_node(const struct streams_node *s)
{
    return &s->shard->testbed->nodes[s->place];
}

/* ---- Interface to the overlay ---- */

static enum gn_err on_asked(void *owner, struct gn_link_query *q, const struct gn_contact *peer, struct gn_slice body)
{
    struct streams_node *s = owner;
    struct gn_shard *l = s->shard;
    struct gn_packet about = {.via = GN_VIA_STREAM, .method = gn_testbed_method_of(body), .why = s->why};
    struct gn_input in = {.type = GN_IN_QUERY};
    uint64_t number;

    if (!gn_testbed_keep_query(l, &number, &about, s->place)) {
        return GN_E_NO_MEMORY;
    }
    l->asked[number & (l->asked_cap - 1U)].stream = q;
    in.u.query = (struct gn_input_query){.reply_to = number,
                                         .via = GN_VIA_STREAM,
                                         .addr = peer->addr,
                                         .addr_proved = true,
                                         .reply_max = GN_LINK_QUERY_BODY_MAX,
                                         .body = body};
    memcpy(in.u.query.client_key, peer->id.b, sizeof in.u.query.client_key);
    /* The overlay may reject a query, which is not an error of the simulation. */
    (void)gn_testbed_deliver(l, testbed_node(s), &in);
    return GN_OK;
}

static void on_forget(void *owner, struct gn_link_query *q)
{
    struct gn_shard *l = ((struct streams_node *)owner)->shard;

    for (uint64_t i = l->asked_first; i < l->asked_next; i++) {
        struct gn_testbed_query *a = &l->asked[i & (l->asked_cap - 1U)];
        if (a->via == GN_VIA_STREAM && a->stream == q) {
            a->stream = NULL;
        }
    }
}

static void on_answered(void *owner, uint64_t txid, const struct gn_contact *peer, struct gn_slice body)
{
    struct streams_node *s = owner;
    struct gn_input in = {.type = GN_IN_REPLY};

    s->shard->totals.streams.answered++;
    in.u.reply = (struct gn_input_reply){.txid = txid, .from = *peer, .via = GN_VIA_STREAM, .body = body};
    /* The overlay rejects late responses, which is not an error of the simulation. */
    (void)gn_testbed_deliver(s->shard, testbed_node(s), &in);
}

/* Queues a query failure for later, because this callback can run in the middle of an overlay step. */
static void on_failed(void *owner, uint64_t txid, enum gn_err err)
{
    struct streams_node *s = owner;

    if (GN_ARRAY_RESERVE(&s->shard->meter.alloc, &s->failed, &s->failed_cap, s->failed_len + 1U, 8U, SIZE_MAX)) {
        gn_testbed_fail(s->shard, GN_E_NO_MEMORY);
        return;
    }
    s->failed[s->failed_len++] = (struct failed){.txid = txid, .err = err};
    s->awake = true;
}

static const struct gn_link_queries_ops ops = {
    .asked = on_asked, .forget = on_forget, .answered = on_answered, .failed = on_failed};

static bool report_failed_queries(struct streams_node *s)
{
    bool any = s->failed_len > 0;

    for (size_t i = 0; i < s->failed_len; i++) { /* The list can grow during this loop. */
        struct gn_input in = {.type = GN_IN_QUERY_FAILED,
                              .u.failed = {.txid = s->failed[i].txid, .err = s->failed[i].err}};
        (void)gn_testbed_deliver(s->shard, testbed_node(s),
                                 &in); /* The overlay may already have abandoned the query. */
    }
    s->failed_len = 0;
    return any;
}

void gn_streams_query(struct gn_shard *l, const struct gn_testbed_node *from, const struct gn_effect *fx)
{
    struct streams_node *s = streams_node_of(l->testbed, from);

    l->totals.queries++;
    l->totals.stream_queries++;
    s->method = gn_testbed_method_of(fx->u.query.body);
    s->why = (uint8_t)fx->u.query.why;
    gn_link_queries_send(&s->queries, fx->u.query.txid, &fx->u.query.to, fx->u.query.body);
}

void gn_streams_answer(struct gn_shard *l, const struct gn_testbed_node *from, struct gn_testbed_query *a,
                       struct gn_slice body)
{
    (void)from;
    l->totals.replies++;
    if (a->stream) { /* The stream is NULL if the connection has closed in the meantime. */
        gn_link_query_answer(a->stream, body);
    }
}

/* ---- Interface to the network ---- */

static gn_time_us now_of(void *ctx)
{
    const struct streams_node *s = ctx;

    return gn_testbed_node_now(s->shard, testbed_node(s));
}

static void mark_streams_awake(void *ctx)
{
    ((struct streams_node *)ctx)->awake = true;
}

static void pump_streams_node(void *ctx)
{
    struct streams_node *s = ctx;

    s->awake = true;
    gn_streams_pump(s->shard, testbed_node(s));
}

static const struct gn_links_driver driver = {.now = now_of, .wake = mark_streams_awake, .pump = pump_streams_node};

static bool handle_quic_events(struct streams_node *s)
{
    struct gn_qengine_event ev;
    bool any = false;

    while (gn_qengine_next_event(gn_links_quic(s->links), &ev)) {
        if (ev.type == GN_QENGINE_CONNECTED && !ev.inbound) {
            s->shard->totals.streams.connected++;
            s->shard->totals.streams.resumed += ev.resumed;
        }
        gn_links_event(s->links, &ev);
        any = true;
    }
    return any;
}

static bool send_trains(struct streams_node *s)
{
    uint8_t buf[GN_QENGINE_TRAIN_MIN];
    struct gn_udp_train train;
    bool any = false;

    while (gn_qengine_send(gn_links_quic(s->links), &train, buf, sizeof buf, now_of(s))) {
        for (size_t at = 0; at < train.len; at += train.segment) {
            size_t len = train.len - at < train.segment ? train.len - at : train.segment;
            struct gn_testbed_datagram d = {.to = train.remote,
                                            .bytes = gn_slice_of(buf + at, len),
                                            .query = true,
                                            .quic = true,
                                            .method = s->method,
                                            .why = s->why};
            gn_testbed_send_datagram(s->shard, testbed_node(s), &d);
        }
        any = true;
    }
    return any;
}

void gn_streams_pump(struct gn_shard *l, struct gn_testbed_node *n)
{
    struct streams_node *s = streams_node_of(l->testbed, n);

    if (!s->awake || s->pumping || !s->links) {
        /* If this function is already running further up the stack, that outer call does the work. */
        return;
    }
    s->pumping = true;
    for (unsigned i = 0; i < ROUNDS_MAX && s->awake; i++) {
        struct gn_qengine *quic = gn_links_quic(s->links);

        s->awake = false;
        if (gn_qengine_deadline(quic) <= now_of(s)) {
            gn_qengine_expire(quic, now_of(s));
        }
        bool any = handle_quic_events(s);
        gn_links_rest(s->links);
        any = report_failed_queries(s) || any;
        s->awake = send_trains(s) || any || s->awake;
    }
    s->pumping = false;
}

bool gn_streams_receive(struct gn_shard *l, struct gn_testbed_node *to, const struct gn_packet *p)
{
    struct gn_testbed *w = l->testbed;
    struct streams_node *s = streams_node_of(w, to);
    struct gn_udp_packet packet = {.local = gn_book_get(&l->book, to->contact)->addr,
                                   .remote = gn_book_get(&l->book, p->contact)->addr,
                                   .data = p->body,
                                   .len = p->body_len};

    if (gn_demux_classify(NULL, p->body, p->body_len) != GN_DEMUX_QUIC) {
        return false; /* Corruption has changed the first byte, so the packet no longer looks like QUIC. */
    }
    packet.local.port = GN_NAT_PORT;
    packet.remote.port = w->nats ? p->from_port : packet.remote.port;
    s->method = p->method;
    s->why = p->why;
    gn_qengine_receive(gn_links_quic(s->links), &packet, now_of(s));
    s->awake = true;
    gn_streams_pump(l, to);
    return true;
}

/* ---- Timers ---- */

gn_time_us gn_streams_deadline(const struct gn_shard *l, const struct gn_testbed_node *n)
{
    const struct streams_node *s = streams_node_of(l->testbed, n);
    gn_time_us due = gn_qengine_deadline(gn_links_quic(s->links));

    if (s->awake) { /* Work is left over, so continue immediately, like the next iteration of an event loop. */
        return gn_time_add(gn_testbed_node_now(l, n), 1);
    }
    return gn_links_len(s->links) > 0 ? gn_time_min(due, s->sweep_at) : due;
}

void gn_streams_timer(struct gn_shard *l, struct gn_testbed_node *n)
{
    struct streams_node *s = streams_node_of(l->testbed, n);
    gn_time_us now = now_of(s);

    if (s->sweep_at <= now) {
        gn_links_sweep(s->links);
        s->sweep_at = gn_time_add(now, GN_LINKS_SWEEP);
    }
    s->awake = s->awake || gn_qengine_deadline(gn_links_quic(s->links)) <= now;
    gn_streams_pump(l, n);
}

/* ---- Setup and teardown ---- */

enum gn_err gn_streams_new(struct gn_streams **out, struct gn_shard *l)
{
    struct gn_testbed *w = l->testbed;
    struct gn_streams *streams = gn_alloc_zeroed(&l->meter.alloc, 1, sizeof *streams);

    *out = streams;
    if (!streams) {
        return GN_E_NO_MEMORY;
    }
    streams->nodes = gn_alloc_zeroed(&l->meter.alloc, w->config.places, sizeof *streams->nodes);
    for (uint32_t i = 0; streams->nodes && i < w->config.places; i++) {
        streams->nodes[i].shard = l;
        streams->nodes[i].place = i;
    }
    return streams->nodes ? GN_OK : GN_E_NO_MEMORY;
}

static void end_node(struct streams_node *s)
{
    if (s->links) {
        gn_links_stop(s->links);
        gn_links_free(s->links);
    }
    gn_alloc_free(&s->shard->meter.alloc, s->failed);
    *s = (struct streams_node){.shard = s->shard, .place = s->place};
}

void gn_streams_free(struct gn_shard *l)
{
    struct gn_testbed *w = l->testbed;

    if (!w->streams) {
        return;
    }
    for (uint32_t i = 0; w->streams->nodes && i < w->config.places; i++) {
        end_node(&w->streams->nodes[i]);
    }
    gn_alloc_free(&l->meter.alloc, w->streams->nodes);
    gn_alloc_free(&l->meter.alloc, w->streams);
    w->streams = NULL;
}

enum gn_err gn_streams_begin(struct gn_shard *l, struct gn_testbed_node *n, const uint8_t seed[32],
                             const uint8_t net_id[16])
{
    struct streams_node *s = streams_node_of(l->testbed, n);
    struct gn_links_config config = {.driver = &driver, .ctx = s};

    GN_CHECK(!s->links);
    config.quic.alloc = &l->meter.alloc;
    config.quic.count_lost = true;
    memcpy(config.quic.seed, seed, sizeof config.quic.seed);
    memcpy(config.quic.net_id, net_id, sizeof config.quic.net_id);
    gn_rng_bytes(&n->rng, config.quic.rng_seed, sizeof config.quic.rng_seed);
    enum gn_err err = gn_links_new(&s->links, &config);
    if (err == GN_OK) {
        gn_link_queries_init(&s->queries, s->links, &l->meter.alloc, &ops, s);
        s->sweep_at = gn_time_add(now_of(s), GN_LINKS_SWEEP);
    }
    return err;
}

static void add_counters(struct gn_testbed_totals *out, const struct streams_node *s)
{
    struct gn_qengine_counters c;

    gn_links_counters(s->links, &c);
    out->streams.dials += c.dials;
    out->streams.packets += c.packets_out;
    out->streams.repeated += c.packets_lost;
    out->streams.broken += c.broken;
}

void gn_streams_end(struct gn_shard *l, const struct gn_testbed_node *n)
{
    struct streams_node *s = streams_node_of(l->testbed, n);

    add_counters(&l->totals, s);
    end_node(s);
}

void gn_streams_leave(struct gn_shard *l, struct gn_testbed_node *n)
{
    gn_links_drain(streams_node_of(l->testbed, n)->links);
}

void gn_streams_totals(const struct gn_testbed *w, struct gn_testbed_totals *out)
{
    for (uint32_t i = 0; i < w->config.places; i++) {
        if (w->streams->nodes[i].links) {
            add_counters(out, &w->streams->nodes[i]);
        }
    }
}
