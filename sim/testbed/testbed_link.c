/* sim/testbed/testbed_link.c - sends packets between nodes, with delay, loss, duplication and corruption. */
#include <string.h>

#include "base/check.h"
#include "base/prefetch.h"
#include "overlay/msg/msg.h"
#include "sim/engine/draw.h"
#include "sim/testbed/testbed_state.h"

#define REORDER_MAX GN_MS(50)
#define ASKED_KEEP \
    GN_SECONDS(3) /* How long after its arrival a query can still be answered. The overlay gives up on a query after \
                     only 1.5 s. */
#define STEADY_BITS 17U /* The jitter of QUIC packets is redrawn every 2^17 microseconds (131 ms). */
#define STREAM_TRIPS 3U /* A query on a new stream takes this many one-way trips, including the handshake. */

/* Overheads and minimum sizes of datagrams in bytes (docs/protocol/dht.md, "Sealed datagrams"). */
#define QUERY_AROUND 97U
#define QUERY_SELF 136U
#define QUERY_LEAST 416U
#define QUERY_BRIEF 160U
#define REPLY_AROUND 76U
#define IP_UDP 28U

/* ---- Addresses: each slot has its own /24, and adjacent slots are in different /16 networks ---- */

#define ONE_SUBNET 19U /* The nodes of config.one_subnet are the exception, and are in 19.0.0.0/24. */

struct gn_addr gn_testbed_addr(const struct gn_testbed *w, uint32_t place)
{
    struct gn_addr a = {.family = GN_ADDR_V4, .port = 4747};

    if (w->config.places - 1U - place < w->config.one_subnet) {
        a.ip[0] = ONE_SUBNET;
        a.ip[3] = (uint8_t)(w->config.places - place);
        return a;
    }
    a.ip[0] = (uint8_t)(w->config.net.is_private ? 10U : 20U + (place >> 16U));
    a.ip[1] = (uint8_t)place;
    a.ip[2] = (uint8_t)(place >> 8U);
    a.ip[3] = (uint8_t)(w->config.net.is_private ? 7U + (place >> 16U) : 7U);
    return a;
}

uint32_t gn_testbed_place_at(const struct gn_testbed *w, const struct gn_addr *a)
{
    uint32_t high = w->config.net.is_private ? (uint32_t)a->ip[3] - 7U : (uint32_t)a->ip[0] - 20U;
    uint32_t place =
        a->ip[0] == ONE_SUBNET ? w->config.places - a->ip[3] : high << 16U | (uint32_t)a->ip[2] << 8U | a->ip[1];

    if (place >= w->config.places) {
        return GN_TESTBED_PLACES_MAX;
    }
    struct gn_addr right = gn_testbed_addr(w, place);
    if (w->nats) {
        right.port = a->port;
        place = gn_testbed_behind(w, place, a->port);
    }
    return place < w->config.places && gn_addr_eq(a, &right) ? place : GN_TESTBED_PLACES_MAX;
}

static struct gn_testbed_node *testbed_node_at(struct gn_testbed *w, const struct gn_addr *a)
{
    uint32_t place = gn_testbed_place_at(w, a);

    return place < w->config.places ? &w->nodes[place] : NULL;
}

/* ---- Delay and packet faults ---- */

static uint32_t spot_of(const struct gn_testbed *w, uint32_t place)
{
    return w->latency.kind == GN_LATENCY_PLANE ? place : w->sites[place].spot;
}

gn_time_us gn_testbed_distance(const struct gn_testbed *w, uint32_t from, uint32_t to)
{
    return gn_latency_one_way(&w->latency, spot_of(w, from), spot_of(w, to)) + w->sites[from].access_us +
           w->sites[to].access_us;
}

void gn_testbed_distances(const struct gn_testbed *w, uint32_t *out_us, uint32_t from, const uint32_t *to, size_t len)
{
    for (size_t i = 0; i < len; i++) {
        gn_prefetch(&w->sites[to[i]], 1);
    }
    for (size_t i = 0; i < len; i++) {
        out_us[i] = (uint32_t)gn_testbed_distance(w, from, to[i]);
    }
}

gn_time_us gn_testbed_delay(const struct gn_testbed *w, uint32_t a, uint32_t b, uint64_t draw)
{
    gn_time_us t = gn_testbed_distance(w, a, b);
    uint64_t span = t * w->config.net.jitter_percent / 100U;

    t = span == 0 ? t : t - span + gn_draw_below(draw, (uint32_t)(2U * span + 1U));
    return gn_time_max(t, GN_TESTBED_WINDOW);
}

/* Returns a delay whose jitter changes gradually, so that consecutive packets stay in order as they do in real
 * router queues. QUIC would treat reordering as loss. */
static gn_time_us smoothed_delay(const struct gn_shard *l, uint32_t a, uint32_t b)
{
    struct gn_testbed *w = l->testbed;
    uint64_t turn = UINT64_C(1) << 63U | l->now >> STEADY_BITS, part = l->now & ((1U << STEADY_BITS) - 1U);
    gn_time_us before = gn_testbed_delay(w, a, b, gn_draw(w->random_seed, a, GN_DRAW_LATENCY, turn));
    gn_time_us after = gn_testbed_delay(w, a, b, gn_draw(w->random_seed, a, GN_DRAW_LATENCY, turn + 1U));

    return (before * ((1U << STEADY_BITS) - part) + after * part) >> STEADY_BITS;
}

static uint32_t query_wire(size_t body_len, bool introduce, bool brief)
{
    uint32_t wire = (uint32_t)body_len + QUERY_AROUND + (introduce ? QUERY_SELF : 0U);
    uint32_t least = brief && !introduce ? QUERY_BRIEF : QUERY_LEAST;

    return IP_UDP + (wire < least ? least : wire);
}

uint32_t gn_testbed_wire_bytes(const struct gn_packet *p, bool query)
{
    if (p->sealed) {
        return IP_UDP + p->body_len;
    }
    return query ? query_wire(p->body_len, p->introduce, p->brief) : IP_UDP + p->body_len + REPLY_AROUND;
}

static uint64_t load_id_head(const struct gn_id *id)
{
    return gn_load_u64(id->b);
}

uint64_t gn_testbed_tag_of(const struct gn_shard *l, const struct gn_packet *p, uint32_t from, uint32_t to)
{
    uint64_t head[5] = {p->txid, p->to_id, load_id_head(&gn_book_get(&l->book, p->contact)->id),
                        (uint64_t)from << 32U | to, (uint64_t)p->life << 32U | (uint64_t)p->via << 8U | p->introduce};
    /* For a QUIC packet, only the length is hashed instead of the content, because GnuTLS uses real random bytes. */
    struct gn_slice body = p->quic ? gn_slice_of(&p->body_len, sizeof p->body_len) : gn_slice_of(p->body, p->body_len);
    struct gn_slice pieces[] = {gn_slice_of(head, sizeof head), body};

    return gn_null_crypto_tag(l->testbed->key, pieces, 2);
}

void gn_testbed_report_fate(struct gn_shard *l, const struct gn_packet *p, const struct gn_event *arrival,
                            enum gn_testbed_fate fate)
{
    uint32_t kind = arrival->ref >> GN_TESTBED_REF_BITS;

    if (l->testbed->hooks.packet) {
        struct gn_testbed_packet packet = {.fate = fate,
                                           .from = arrival->from,
                                           .to = arrival->to,
                                           .bytes = gn_testbed_wire_bytes(p, kind == GN_TESTBED_QUERY),
                                           .method = p->method,
                                           .via = p->via,
                                           .why = p->why,
                                           .reply = kind == GN_TESTBED_REPLY,
                                           .arrives = arrival->at};
        gn_testbed_report_packet(l, arrival->to, &packet);
    }
}

/* Schedules the arrival of a packet that was not lost, after randomly corrupting, delaying or duplicating it. */
static void deliver_packet(struct gn_shard *l, struct gn_testbed_node *from, struct gn_event *arrival, uint64_t fate,
                           gn_time_us t)
{
    struct gn_testbed *w = l->testbed;
    const struct gn_testbed_net *net = &w->config.net;
    uint32_t kind = arrival->ref >> GN_TESTBED_REF_BITS, handle = arrival->ref & GN_TESTBED_REF_MASK;
    struct gn_packet *p = gn_packets_get(&l->packets, handle);
    bool datagram = p->via == GN_VIA_DATAGRAM;

    if (datagram && gn_draw_hit(gn_draw_mix(fate + 1U), net->corrupt_ppm) && p->body_len > 0) {
        uint64_t bit = gn_draw_mix(fate + 2U);
        p->body[gn_draw_below(bit, p->body_len)] ^= (uint8_t)(1U << (bit & 7U));
        p->touched = 1;
        l->totals.corrupted++;
    }
    if (datagram && gn_draw_hit(gn_draw_mix(fate + 3U), net->reorder_ppm)) {
        t += gn_draw_below(gn_draw_mix(fate + 4U), (uint32_t)REORDER_MAX);
    }
    t *= !datagram && kind == GN_TESTBED_QUERY ? STREAM_TRIPS : 1U;
    arrival->at = l->now + t;
    gn_testbed_report_fate(l, p, arrival, GN_TESTBED_SENT);
    const bool has_downlink_queue = gn_testbed_net_of(&w->config, arrival->to)->down_kbit > 0;
    uint32_t ref = arrival->ref + ((has_downlink_queue ? GN_TESTBED_DOWN : 0U) << GN_TESTBED_REF_BITS);
    if (datagram && gn_draw_hit(gn_draw_mix(fate + 5U), net->duplicate_ppm)) {
        gn_packets_hold(&l->packets, handle);
        gn_testbed_queue(l, arrival->at + gn_draw_below(gn_draw_mix(fate + 6U), (uint32_t)REORDER_MAX), arrival->to,
                         from, ref);
        l->totals.duplicated++;
    }
    gn_testbed_queue(l, arrival->at, arrival->to, from, ref);
}

/* Sends a packet through NATs, access links, partitions and random loss. Each fault has its own random number per
 * packet, so changing the rate of one fault does not affect the other faults. */
static void send_packet(struct gn_shard *l, struct gn_testbed_node *from, struct gn_testbed_node *to, uint32_t kind,
                        uint32_t handle)
{
    struct gn_testbed *w = l->testbed;
    struct gn_packet *p = gn_packets_get(&l->packets, handle);
    uint32_t at = gn_testbed_place(w, from), place = gn_testbed_place(w, to), count = from->packets++;
    uint64_t fate = gn_draw(w->random_seed, at, GN_DRAW_LOSS, count);
    gn_time_us t = p->quic ? smoothed_delay(l, at, place)
                           : gn_testbed_delay(w, at, place, gn_draw(w->random_seed, at, GN_DRAW_LATENCY, count));
    struct gn_event arrival = {.from = at, .to = place, .ref = kind << GN_TESTBED_REF_BITS | handle};
    enum gn_testbed_fate met = GN_TESTBED_SENT;

    p->tag = gn_testbed_tag_of(l, p, at, place);
    gn_testbed_hash_value(l, from, p->tag);
    if (w->nats && !gn_testbed_translate_out(l, from, to, p)) {
        met = GN_TESTBED_LOST;
    } else if (w->obstructed) {
        met = gn_testbed_obstruct(l, &t, from, to, p, gn_testbed_wire_bytes(p, kind == GN_TESTBED_QUERY));
    }
    if (met == GN_TESTBED_SENT && p->via == GN_VIA_DATAGRAM &&
        gn_draw_hit(fate, gn_testbed_loss_ppm(&w->config, at, place))) {
        met = GN_TESTBED_LOST;
        l->totals.lost++;
    }
    if (met == GN_TESTBED_SENT) {
        deliver_packet(l, from, &arrival, fate, t);
    } else {
        gn_testbed_report_fate(l, p, &arrival, met);
        gn_testbed_drop_packet(l, handle);
    }
}

/* ---- Sending ---- */

static struct gn_packet *new_packet(struct gn_shard *l, const struct gn_testbed_node *from, uint32_t *handle,
                                    struct gn_slice body)
{
    struct gn_packet *p;
    enum gn_err err = gn_packets_take(&l->packets, handle, &p, body.len);

    if (err != GN_OK) {
        gn_testbed_fail(l, err);
        return NULL;
    }
    if (body.len > 0) {
        memcpy(p->body, body.data, body.len);
    }
    p->contact = gn_book_hold(&l->book, from->contact);
    p->from_port = GN_NAT_PORT;
    p->quic = 0;
    p->sealed = 0;
    p->touched = 0;
    return p;
}

/* The method follows the one-byte array header and the ten-byte transaction id (overlay/msg/msg.h). */
uint8_t gn_testbed_method_of(struct gn_slice body)
{
    return body.len > 11U ? body.data[11] : 0;
}

static void count_packet(struct gn_shard *l, const struct gn_testbed_node *from, uint8_t why, uint64_t bytes)
{
    l->group_bytes[gn_population_find(&l->testbed->config.population, gn_testbed_place(l->testbed, from))] += bytes;
    l->totals.bytes += bytes;
    l->totals.bytes_for[why] += bytes;
    l->totals.packets_for[why]++;
}

static void report_no_destination(struct gn_shard *l, const struct gn_testbed_node *from, const struct gn_packet *p,
                                  uint32_t kind)
{
    struct gn_testbed *w = l->testbed;
    struct gn_event report = {
        .at = l->now, .from = gn_testbed_place(w, from), .to = GN_TESTBED_NOWHERE, .ref = kind << GN_TESTBED_REF_BITS};

    l->totals.no_node++;
    gn_testbed_report_fate(l, p, &report, GN_TESTBED_NO_NODE);
}

void gn_testbed_send_datagram(struct gn_shard *l, struct gn_testbed_node *from, const struct gn_testbed_datagram *d)
{
    struct gn_testbed_node *to = testbed_node_at(l->testbed, &d->to);
    uint32_t kind = d->query ? GN_TESTBED_QUERY : GN_TESTBED_REPLY, handle;

    count_packet(l, from, d->why, d->bytes.len + IP_UDP);
    if (!to) {
        struct gn_packet nowhere = {.body_len = (uint32_t)d->bytes.len, .sealed = 1, .method = d->method};
        report_no_destination(l, from, &nowhere, kind);
        return;
    }
    struct gn_packet *p = new_packet(l, from, &handle, d->bytes);
    if (!p) {
        return;
    }
    /* These fields are cleared, because a real encrypted datagram carries the transaction id and recipient in its
     * body. */
    p->txid = p->to_id = 0;
    p->quic = d->quic;
    p->life = 0;
    p->via = GN_VIA_DATAGRAM;
    p->introduce = p->brief = 0;
    p->sealed = 1;
    p->method = d->method;
    p->why = d->why;
    p->to_port = d->to.port;
    send_packet(l, from, to, kind, handle);
}

void gn_testbed_send_query(struct gn_shard *l, struct gn_testbed_node *from, const struct gn_effect *fx)
{
    struct gn_testbed *w = l->testbed;
    struct gn_testbed_node *to = testbed_node_at(w, &fx->u.query.to.addr);
    uint32_t handle;

    if (from->hostile) {
        l->totals.hostile_packets++;
    } else {
        l->totals.queries++;
        l->totals.stream_queries += fx->u.query.via == GN_VIA_STREAM;
        count_packet(l, from, (uint8_t)fx->u.query.why,
                     query_wire(fx->u.query.body.len, fx->u.query.introduce, fx->u.query.brief));
    }
    if (!to) {
        struct gn_packet nowhere = {.body_len = (uint32_t)fx->u.query.body.len,
                                    .via = (uint8_t)fx->u.query.via,
                                    .introduce = fx->u.query.introduce,
                                    .brief = fx->u.query.brief,
                                    .method = gn_testbed_method_of(fx->u.query.body)};
        report_no_destination(l, from, &nowhere, GN_TESTBED_QUERY);
        return;
    }
    struct gn_packet *p = new_packet(l, from, &handle, fx->u.query.body);
    if (!p) {
        return;
    }
    p->method = gn_testbed_method_of(fx->u.query.body);
    p->txid = fx->u.query.txid;
    p->to_id = gn_id_is_zero(&fx->u.query.to.id) ? 0 : load_id_head(&fx->u.query.to.id);
    p->life = from->life;
    p->via = (uint8_t)fx->u.query.via;
    p->introduce = fx->u.query.introduce;
    p->brief = fx->u.query.brief;
    p->why = (uint8_t)fx->u.query.why;
    p->to_port = fx->u.query.to.addr.port;
    p->from_port = fx->u.query.is_dial_back ? GN_NAT_DIAL_BACK_PORT : GN_NAT_PORT;
    send_packet(l, from, to, GN_TESTBED_QUERY, handle);
}

struct gn_testbed_query *gn_testbed_close_query(struct gn_shard *l, uint64_t number)
{
    if (number < l->asked_first) {
        GN_CHECK(number < l->asked_late); /* A query must not be answered twice. */
        return NULL;                      /* The response is so late that the requester has given up. */
    }
    GN_CHECK(number < l->asked_next);
    struct gn_testbed_query *a = &l->asked[number & (l->asked_cap - 1U)];
    if (a->at + ASKED_KEEP < l->now) {
        return NULL;
    }
    GN_CHECK(a->open);
    a->open = false;
    return a;
}

void gn_testbed_send_reply(struct gn_shard *l, struct gn_testbed_node *from, const struct gn_testbed_query *a,
                           struct gn_slice body)
{
    struct gn_testbed *w = l->testbed;
    uint32_t handle;

    GN_CHECK(a->via == GN_VIA_STREAM || body.len <= GN_TESTBED_REPLY_MAX);
    if (from->hostile) {
        l->totals.hostile_packets++;
    } else {
        l->totals.replies++;
        count_packet(l, from, a->why, body.len + REPLY_AROUND + IP_UDP);
    }
    struct gn_packet *p = new_packet(l, from, &handle, body);
    if (!p) {
        return;
    }
    p->txid = a->txid;
    p->to_id = 0;
    p->life = a->life;
    p->via = a->via;
    p->introduce = 0;
    p->brief = 0;
    p->method = a->method;
    p->why = a->why;
    p->to_port = a->port;
    send_packet(l, from, &w->nodes[a->place], GN_TESTBED_REPLY, handle);
}

/* ---- Queries that await a response ---- */

static bool grow_asked(struct gn_shard *l)
{
    uint64_t cap = l->asked_cap ? l->asked_cap * 2U : 64U;
    struct gn_testbed_query *asked = gn_alloc_zeroed(&l->meter.alloc, (size_t)cap, sizeof *asked);

    if (!asked) {
        gn_testbed_fail(l, GN_E_NO_MEMORY);
        return false;
    }
    for (uint64_t i = l->asked_first; i < l->asked_next; i++) {
        asked[i & (cap - 1U)] = l->asked[i & (l->asked_cap - 1U)];
    }
    gn_alloc_free(&l->meter.alloc, l->asked);
    l->asked = asked;
    l->asked_cap = cap;
    return true;
}

/* Removes answered and expired queries from the front of the ring. The ring stays short, because most queries are
 * answered immediately. */
static void forget_asked(struct gn_shard *l)
{
    for (; l->asked_first < l->asked_next; l->asked_first++) {
        const struct gn_testbed_query *a = &l->asked[l->asked_first & (l->asked_cap - 1U)];
        if (a->open && a->at + ASKED_KEEP >= l->now) {
            return;
        }
        l->asked_late = a->open ? l->asked_first + 1U : l->asked_late;
    }
}

bool gn_testbed_keep_query(struct gn_shard *l, uint64_t *number, const struct gn_packet *p, uint32_t from)
{
    forget_asked(l);
    if (l->asked_next - l->asked_first == l->asked_cap && !grow_asked(l)) {
        return false;
    }
    GN_CHECK_SLOW(l->asked_next - l->asked_first < l->asked_cap);
    *number = l->asked_next++;
    l->asked[*number & (l->asked_cap - 1U)] = (struct gn_testbed_query){.txid = p->txid,
                                                                        .at = l->now,
                                                                        .place = from,
                                                                        .life = p->life,
                                                                        .port = p->from_port,
                                                                        .via = p->via,
                                                                        .method = p->method,
                                                                        .why = p->why,
                                                                        .open = true};
    return true;
}
