/* sim/testbed/testbed_event.c - delivers packets and timer events to their nodes. */
#include <string.h>

#include "base/check.h"
#include "base/prefetch.h"
#include "overlay/msg/msg.h"
#include "sim/testbed/sealed.h"
#include "sim/testbed/streams.h"
#include "sim/testbed/testbed_state.h"

#define NODE_BYTES 128U   /* Bytes of a node to prefetch, which cover the fields that every event uses. */
#define PACKET_BYTES 128U /* Bytes of a packet to prefetch, which cover its header and a query's target. */
#define TARGET_AT 15U     /* Offset of the target id in a query's body (overlay/msg/msg.h). */
#define AHEAD_NODE 5U     /* These constants set how many events ahead each prefetch stage looks in the event queue. */
#define AHEAD_OVERLAY 3U
#define AHEAD_PARTS 1U
#define AHEAD_BUCKETS 0U
/* Routing table buckets are prefetched only in networks of at least this many nodes, because smaller networks fit in
 * the CPU cache. */
#define LARGE_PLACES 4096U

/* ---- Packets ---- */

static void handle_plain_query(struct gn_shard *l, struct gn_testbed_node *to, const struct gn_packet *p, uint32_t from)
{
    struct gn_input in = {.type = GN_IN_QUERY};
    struct gn_input_query *q = &in.u.query;
    const struct gn_contact *sender = gn_book_get(&l->book, p->contact);

    if (!gn_testbed_keep_query(l, &q->reply_to, p, from)) {
        return;
    }
    q->via = (enum gn_via)p->via;
    q->addr = sender->addr;
    q->addr.port = l->testbed->nats ? p->from_port : q->addr.port;
    q->addr_proved = true;
    q->has_self = p->introduce != 0;
    q->self = *sender;
    memcpy(q->client_key, sender->id.b, sizeof q->client_key);
    /* A peer is identified by a different client key on a stream than in a datagram, so the simulated key is altered
     * for one of them. */
    q->client_key[0] ^= p->via == GN_VIA_STREAM ? 0U : 0xffU;
    q->reply_max = p->via == GN_VIA_STREAM ? GN_MSG_REPLY_MAX : GN_TESTBED_REPLY_MAX;
    q->body = gn_slice_of(p->body, p->body_len);
    (void)gn_testbed_step(l, to, &in); /* The overlay may reject a query, which is not an error of the simulation. */
}

static void handle_plain_reply(struct gn_shard *l, struct gn_testbed_node *to, const struct gn_packet *p)
{
    struct gn_testbed *w = l->testbed;
    struct gn_input in = {.type = GN_IN_REPLY};

    in.u.reply.txid = p->txid;
    in.u.reply.from = *gn_book_get(&l->book, p->contact);
    in.u.reply.observed = gn_testbed_addr(w, gn_testbed_address_of(w, gn_testbed_place(w, to)));
    if (w->nats) {
        in.u.reply.from.addr.port = p->from_port;
        in.u.reply.observed.port = p->to_port;
    }
    in.u.reply.via = (enum gn_via)p->via;
    in.u.reply.body = gn_slice_of(p->body, p->body_len);
    (void)gn_testbed_step(l, to,
                          &in); /* The overlay rejects late responses, which is not an error of the simulation. */
}

/* Returns true if the packet is addressed to the node that is now at this address, and not to an earlier node there. */
static bool is_for(const struct gn_testbed_node *to, const struct gn_packet *p, bool query)
{
    if (!to->overlay && !to->hostile) {
        return false;
    }
    if (p->sealed) {
        return true; /* Decryption will fail if the packet was meant for a different node. */
    }
    return query ? p->to_id == 0 || p->to_id == to->id_head : p->life == to->life;
}

/* Adds an arriving packet to the node's downlink queue. Returns false if the queue is full. */
static bool queue_on_downlink(struct gn_shard *l, const struct gn_testbed_node *to, const struct gn_packet *p,
                              const struct gn_event *event)
{
    bool query = event->ref >> GN_TESTBED_REF_BITS == GN_TESTBED_QUERY_DOWN;
    gn_time_us through = gn_testbed_pass_downlink(l, to, p, gn_testbed_wire_bytes(p, query));

    if (through != GN_TIME_NEVER) {
        struct gn_event later = *event;
        later.at = through;
        later.ref -= GN_TESTBED_DOWN << GN_TESTBED_REF_BITS;
        gn_testbed_send_event(l, &later);
    }
    return through != GN_TIME_NEVER;
}

/* Delivers a packet to its node. Returns false only if the packet was corrupted. It returns true if the encryption
 * layer drops the packet for another reason, such as a duplicate response. */
static bool accept_packet(struct gn_shard *l, struct gn_testbed_node *to, const struct gn_packet *p,
                          const struct gn_event *event)
{
    if (p->quic) {
        if (gn_streams_receive(l, to, p)) {
            gn_testbed_arm(l, to);
        }
        return !p->touched;
    }
    bool whole = !p->touched || p->tag == gn_testbed_tag_of(l, p, event->from, event->to);

    if (p->sealed) {
        return gn_sealed_receive(l, to, p, event->from, !whole) || whole;
    }
    if (whole && event->ref >> GN_TESTBED_REF_BITS == GN_TESTBED_QUERY) {
        handle_plain_query(l, to, p, event->from);
    } else if (whole) {
        handle_plain_reply(l, to, p);
    }
    return whole;
}

static void handle_packet(struct gn_shard *l, struct gn_testbed_node *to, const struct gn_event *event)
{
    struct gn_testbed *w = l->testbed;
    uint32_t handle = event->ref & GN_TESTBED_REF_MASK, kind = event->ref >> GN_TESTBED_REF_BITS;
    const struct gn_packet *p = gn_packets_get(&l->packets, handle);
    bool query = kind == GN_TESTBED_QUERY;

    if (kind >= GN_TESTBED_DOWN && queue_on_downlink(l, to, p, event)) {
        return;
    }
    if (kind >= GN_TESTBED_DOWN) {
        struct gn_event arrived = *event;
        arrived.ref -= GN_TESTBED_DOWN << GN_TESTBED_REF_BITS;
        l->totals.overflowed++;
        gn_testbed_report_fate(l, p, &arrived, GN_TESTBED_NO_NODE);
    } else if (w->nats && !gn_testbed_translate_in(l, &w->nodes[event->from], to, p)) {
        l->totals.nat_refused++;
        gn_testbed_report_fate(l, p, event, GN_TESTBED_NO_NODE);
    } else if (!is_for(to, p, query)) {
        l->totals.no_node++;
        gn_testbed_report_fate(l, p, event, GN_TESTBED_NO_NODE);
    } else if (!accept_packet(l, to, p, event)) {
        l->totals.refused++;
        gn_testbed_report_fate(l, p, event, GN_TESTBED_REFUSED);
    }
    gn_testbed_drop_packet(l, handle);
}

/* ---- Event dispatch ---- */

static void handle_timer(struct gn_shard *l, struct gn_testbed_node *n, gn_time_us at)
{
    struct gn_input in = {.type = GN_IN_TIMER};

    if ((!n->overlay && !n->hostile) || at != n->timer_at) {
        /* This timer is stale, because it was rescheduled or its node has stopped. */
        return;
    }
    n->timer_at = GN_TIME_NEVER;
    if (l->testbed->sealed && gn_sealed_timer(l, n)) {
        gn_testbed_fail(l, gn_testbed_update_self(l, n));
    }
    if (n->hostile || gn_overlay_deadline(n->overlay) <= gn_testbed_node_now(l, n)) {
        (void)gn_testbed_step(l, n, &in); /* A timer input is never rejected. */
    } else {
        gn_testbed_arm(l, n); /* Nothing is due any more, for example because the awaited response has arrived. */
    }
}

static void handle_event(struct gn_shard *l, const struct gn_event *e)
{
    struct gn_testbed *w = l->testbed;
    struct gn_testbed_node *n = &w->nodes[e->to];

    if (w->clocks && gn_testbed_defer_if_asleep(l, n, e)) {
        return;
    }
    switch ((enum gn_testbed_kind)(e->ref >> GN_TESTBED_REF_BITS)) {
    case GN_TESTBED_QUERY:
    case GN_TESTBED_REPLY:
    case GN_TESTBED_QUERY_DOWN:
    case GN_TESTBED_REPLY_DOWN:
        handle_packet(l, n, e);
        break;
    case GN_TESTBED_STORED:
        gn_testbed_finish_write(l, n, e->ref & GN_TESTBED_REF_MASK);
        break;
    case GN_TESTBED_TIMER:
        handle_timer(l, n, e->at);
        break;
    case GN_TESTBED_WAKE:
        gn_testbed_wake(l, n);
        break;
    case GN_TESTBED_ALARM: /* Alarms have their own queue in testbed_shards.c. */
        break;
    }
}

/* Returns the packet that `e` delivers, or NULL if `e` is not a packet event for a running node. */
static const struct gn_packet *packet_for_overlay(const struct gn_shard *l, const struct gn_event *e)
{
    bool brings = e && e->ref >> GN_TESTBED_REF_BITS <= GN_TESTBED_REPLY && l->testbed->nodes[e->to].overlay;

    return brings ? gn_packets_get(&l->packets, e->ref & GN_TESTBED_REF_MASK) : NULL;
}

static void prefetch_node(const struct gn_shard *l, const struct gn_event *e)
{
    const struct gn_testbed *w = l->testbed;

    gn_prefetch(&w->nodes[e->to], NODE_BYTES);
    gn_prefetch(&w->sites[e->to], 1);
    gn_prefetch(&w->sites[e->from], 1);
    if (e->ref >> GN_TESTBED_REF_BITS <= GN_TESTBED_STORED) {
        gn_prefetch(gn_packets_get(&l->packets, e->ref & GN_TESTBED_REF_MASK), PACKET_BYTES);
    }
}

static void prefetch_overlay(const struct gn_shard *l, const struct gn_event *e)
{
    const struct gn_testbed_node *n = &l->testbed->nodes[e->to];
    const struct gn_packet *p = packet_for_overlay(l, e);

    if (n->overlay) {
        gn_overlay_prefetch(n->overlay);
        gn_book_prefetch(&l->book, &n->contact, 1);
    }
    if (p) {
        gn_book_prefetch(&l->book, &p->contact, 1);
    }
}

static void prefetch_for_packet(const struct gn_shard *l, const struct gn_event *e)
{
    const struct gn_packet *p = packet_for_overlay(l, e);
    struct gn_id target;

    if (!p || p->sealed || p->quic) {
        return;
    }
    bool query = e->ref >> GN_TESTBED_REF_BITS == GN_TESTBED_QUERY && p->body_len >= TARGET_AT + sizeof target;
    if (query) {
        memcpy(&target, p->body + TARGET_AT, sizeof target);
    }
    gn_prefetch(p->body, p->body_len);
    gn_overlay_prefetch_for(l->testbed->nodes[e->to].overlay, &gn_book_get(&l->book, p->contact)->id,
                            query ? &target : NULL);
}

/* Prefetches the data for upcoming events, because a large simulation spends much of its time on cache misses. Each
 * stage follows pointers that the previous stage has loaded. */
static void prefetch_next_events(const struct gn_shard *l)
{
    const struct gn_event *e;

    if ((e = gn_wheel_peek(&l->wheel, AHEAD_NODE)) != NULL) {
        prefetch_node(l, e);
    }
    if ((e = gn_wheel_peek(&l->wheel, AHEAD_OVERLAY)) != NULL) {
        prefetch_overlay(l, e);
    }
    if ((e = gn_wheel_peek(&l->wheel, AHEAD_PARTS)) != NULL && l->testbed->nodes[e->to].overlay) {
        gn_overlay_prefetch_parts(l->testbed->nodes[e->to].overlay);
    }
    if (l->testbed->config.places >= LARGE_PLACES) {
        prefetch_for_packet(l, gn_wheel_peek(&l->wheel, AHEAD_BUCKETS));
    }
}

void gn_testbed_report_event(const struct gn_testbed *w, const struct gn_event *e)
{
    struct gn_testbed_event report = {.at = e->at - gn_testbed_start_time(w),
                                      .place = e->to,
                                      .from = e->from,
                                      .number = e->seq,
                                      .kind = e->ref >> GN_TESTBED_REF_BITS,
                                      .hash = w->nodes[e->to].hash};

    if (w->hooks.watch) {
        w->hooks.watch->event(w->hooks.watch->ctx, &report);
    }
}

void gn_testbed_report_entry(const struct gn_testbed *w, uint32_t place, uint32_t number)
{
    struct gn_testbed_event report = {.at = gn_testbed_now(w) - gn_testbed_start_time(w),
                                      .place = place,
                                      .from = place,
                                      .number = number,
                                      .kind = GN_TESTBED_ENTRY,
                                      .hash = w->nodes[place].hash};

    if (w->hooks.watch) {
        w->hooks.watch->event(w->hooks.watch->ctx, &report);
    }
}

void gn_testbed_process_events(struct gn_shard *l, gn_time_us until)
{
    const struct gn_testbed *w = l->testbed;
    struct gn_event e;
    enum gn_err err = GN_OK;

    while (l->err == GN_OK && gn_wheel_pop(&l->wheel, &e, until, &err)) {
        l->now = gn_time_max(l->now, e.at);
        GN_CHECK_SLOW(gn_testbed_shard(w, e.to) == l);
        l->totals.events++;
        prefetch_next_events(l);
        gn_testbed_hash_event(l, &e);
        handle_event(l, &e);
        gn_testbed_report_event(w, &e);
    }
    gn_testbed_fail(l, err);
}
