/* sim/models/gossip/net.c - simulates the members of a topic, their frames in flight, and peer discovery. */
#include "sim/models/gossip/net.h"

#include <string.h>

#include "base/array.h"
#include "base/check.h"
#include "overlay/gossip/frame.h"
#include "sim/engine/draw.h"
#include "sim/engine/meter.h"
#include "sim/engine/wheel.h"
#include "sim/models/gossip/access.h"
#include "sim/testbed/latency.h"
#include "sim/testbed/null_crypto.h"

#define WALL UINT64_C(1800000000) /* Unix time at virtual time 0. */
/* Maximum one-way delay of a member's access link, which is added to the delay between cities. */
#define ACCESS_US 4000U
#define CACHE_BYTES (820U * 1024U) /* The budget holds about 1,440 messages of 64 bytes. */
#define SEARCH_US 300000U          /* Minimum duration of a simulated DHT search. */
#define SEARCH_MORE_US 700000U     /* Maximum random time added to a simulated DHT search. */

/* Special values of an event's `ref`. Any other value is a frame index plus 1. */
#define REF_TIMER 0U
#define REF_SEARCH UINT32_MAX
#define REF_RECEIVED (UINT32_C(1) << 30U) /* Added to a frame's `ref` once the frame has passed the downlink. */

struct member {
    struct gn_gossip *engine; /* The member's gossip engine, or NULL if the member is down. */
    struct gn_env env;
    struct gn_crypto crypto;
    struct gn_null_signer signer;
    struct gn_rng rng;
    struct gn_contact contact;
    gn_time_us since, timer_at;
    uint32_t life, seq, draws, spot, access_us;
    enum gn_gnet_kind kind;
};

/* A frame in flight. All copies of the frame share one reference-counted buffer. */
struct frame {
    uint32_t uses;
    uint32_t next_free; /* Index of the next free frame plus 1, or 0 at the end of the free list. */
    uint32_t len;
    uint8_t *bytes;
};

struct record {
    uint32_t place;
    struct gn_contact contact;
    gn_time_us until;
};

struct gn_gnet {
    struct gn_meter all;   /* Counts all memory, including the delivery records used for checking. */
    struct gn_meter meter; /* Counts only the memory of the members. */
    struct gn_gnet_config config;
    struct member *members;
    struct gn_gaccess *access; /* One link per member, or NULL if links have neither loss nor a rate. */
    struct gn_wheel wheel;
    struct gn_latency latency;
    struct gn_gossip_outbox *out;
    struct frame *frames;
    uint32_t frames_len, frame_free;
    size_t frames_cap;
    struct record records[GN_GNET_RECORDS];
    size_t records_next;
    struct gn_gnet_message *messages;
    size_t messages_len, messages_cap;
    struct gn_id topic;
    gn_time_us now;
    bool cut;
    enum gn_err err;
    uint64_t hash;
    struct gn_gnet_totals totals; /* Network counters, plus the counters of members that have stopped. */
};

static bool is_honest(const struct member *m)
{
    return m->kind == GN_GNET_HONEST || m->kind == GN_GNET_PUBLISHER;
}

static void set_net_error(struct gn_gnet *n, enum gn_err err)
{
    n->err = n->err ? n->err : err;
}

static uint64_t draw_for_member(struct gn_gnet *n, uint32_t place, enum gn_draw_purpose purpose)
{
    return gn_draw(n->config.seed, place, purpose, n->members[place].draws++);
}

static void queue_event(struct gn_gnet *n, gn_time_us at, uint32_t to, uint32_t from, uint32_t ref)
{
    struct gn_event e = {.at = at, .to = to, .from = from, .seq = n->members[from].seq++, .ref = ref};
    enum gn_err err = gn_wheel_push(&n->wheel, &e);
    if (err)
        set_net_error(n, err);
}

/* ---- Frames ---- */

static uint32_t frame_new(struct gn_gnet *n, struct gn_slice bytes)
{
    uint32_t i = n->frame_free;
    if (i > 0) {
        n->frame_free = n->frames[--i].next_free;
    } else {
        if (GN_ARRAY_RESERVE(&n->meter.alloc, &n->frames, &n->frames_cap, n->frames_len + 1U, 1024U, UINT32_MAX))
            return 0;
        i = n->frames_len++;
    }
    struct frame *f = &n->frames[i];
    *f = (struct frame){.uses = 1, .len = (uint32_t)bytes.len, .bytes = gn_alloc_zeroed(&n->meter.alloc, 1, bytes.len)};
    if (!f->bytes) {
        f->next_free = n->frame_free;
        n->frame_free = i + 1U;
        return 0;
    }
    memcpy(f->bytes, bytes.data, bytes.len);
    return i + 1U;
}

static void frame_release(struct gn_gnet *n, uint32_t ref)
{
    struct frame *f = &n->frames[ref - 1U];
    GN_CHECK(f->uses > 0);
    if (--f->uses > 0)
        return;
    gn_alloc_free(&n->meter.alloc, f->bytes);
    f->bytes = NULL;
    f->next_free = n->frame_free;
    n->frame_free = ref;
}

static uint32_t place_of_addr(const struct gn_addr *a)
{
    return (uint32_t)a->ip[3] << 16U | (uint32_t)a->ip[2] << 8U | a->ip[1];
}

/* Returns the address of the member with index `place`. Adjacent indexes get different subnets. */
static struct gn_addr addr_of_place(uint32_t place)
{
    return (struct gn_addr){.ip = {11, (uint8_t)place, (uint8_t)(place >> 8U), (uint8_t)(place >> 16U)},
                            .port = 4000,
                            .family = GN_ADDR_V4};
}

static void send_frame(struct gn_gnet *n, uint32_t from, const struct gn_gossip_effect *fx, uint32_t ref)
{
    uint32_t to = place_of_addr(&fx->peer.addr);
    const struct member *a = &n->members[from], *b = &n->members[to];
    n->totals.frames++;
    n->totals.bytes += fx->data.len;
    if (n->cut && (from & 1U) != (to & 1U))
        return;
    gn_time_us delay = gn_latency_one_way(&n->latency, a->spot, b->spot) + a->access_us + b->access_us;
    gn_time_us leaves = n->now;
    if (n->access) {
        const struct gn_gaccess_frame frame = {.to = to,
                                               .bytes = (uint32_t)fx->data.len,
                                               .now = n->now,
                                               .rtt = 2U * delay,
                                               .draw = draw_for_member(n, from, GN_DRAW_LOSS)};
        leaves = gn_gaccess_send(&n->access[from], &n->totals.retransmitted, &n->config.link, &frame);
    }
    if (fx->data.data[0] == GN_GOSSIP_NEIGHBOR)
        /* The first frame to a new neighbour takes three one-way trips, because it needs a handshake first. */
        delay *= 3U;
    n->frames[ref - 1U].uses++;
    queue_event(n, leaves + delay, to, from, ref);
}

/* ---- Messages ---- */

static struct gn_gnet_message *message_find(struct gn_gnet *n, uint64_t id)
{
    for (size_t i = n->messages_len; i > 0; i--)
        if (n->messages[i - 1U].id == id)
            return &n->messages[i - 1U];
    return NULL;
}

bool gn_gnet_has(const struct gn_gnet_message *m, uint32_t place)
{
    return m->receivers[place / 8U] >> (place % 8U) & 1U;
}

static void record_delivery(struct gn_gnet *n, uint32_t place, const struct gn_gossip_message *in)
{
    uint64_t id = gn_load_u64(in->id.b);
    struct gn_gnet_message *m = message_find(n, id);
    if (!m && in->hops == 0) { /* A new message is delivered to its publisher first. */
        if (GN_ARRAY_RESERVE(&n->all.alloc, &n->messages, &n->messages_cap, n->messages_len + 1U, 256U, SIZE_MAX)) {
            set_net_error(n, GN_E_NO_MEMORY);
            return;
        }
        m = &n->messages[n->messages_len];
        *m = (struct gn_gnet_message){.id = id,
                                      .at = n->now,
                                      .last = n->now,
                                      .from = place,
                                      .receivers = gn_alloc_zeroed(&n->all.alloc, n->config.places / 8U + 1U, 1)};
        if (!m->receivers) {
            set_net_error(n, GN_E_NO_MEMORY);
            return;
        }
        n->messages_len++;
    }
    if (!m) {
        n->totals.forged++;
        return;
    }
    if (n->members[place].kind == GN_GNET_PUBLISHER)
        return;
    n->totals.twice += gn_gnet_has(m, place);
    m->receivers[place / 8U] |= (uint8_t)(1U << (place % 8U));
    m->last = n->now;
    if (in->hops > m->hops)
        m->hops = in->hops;
}

/* ---- Steps ---- */

void gn_gnet_announce(struct gn_gnet *n, uint32_t place, gn_time_us ttl)
{
    n->records[n->records_next] =
        (struct record){.place = place, .contact = n->members[place].contact, .until = n->now + ttl};
    n->records_next = (n->records_next + 1U) % GN_GNET_RECORDS;
}

/* Returns true if a record has not expired, or belongs to a running subscriber, which renews its record. */
static bool is_record_valid(const struct gn_gnet *n, const struct record *r)
{
    const struct member *m = &n->members[r->place];
    return r->until > n->now || (m->engine && m->kind != GN_GNET_PUBLISHER && gn_id_eq(&m->contact.id, &r->contact.id));
}

/* Alters a frame that a hostile member sends. Returns false if the member drops the frame instead. */
static bool distort_frame(struct gn_gnet *n, uint32_t place, const struct gn_gossip_effect *fx, uint8_t *bytes)
{
    struct member *m = &n->members[place];
    uint8_t type = fx->data.data[0];
    if (m->kind == GN_GNET_SILENCER)
        return type != GN_GOSSIP_MESSAGE && type != GN_GOSSIP_NOTES;
    if (type == GN_GOSSIP_MESSAGE)
        bytes[fx->data.len - 1U] ^= 1U;
    if (type == GN_GOSSIP_NOTES && fx->data.len > 17U) /* The first note names a feed that does not exist. */
        gn_store_u64(bytes + 9, draw_for_member(n, place, GN_DRAW_FAULT));
    return true;
}

/* Returns the frame for a send effect. Reuses the previous frame `ref` if the data is the same, and otherwise
 * releases that frame. */
static uint32_t frame_for(struct gn_gnet *n, uint32_t place, const struct gn_gossip_effect *fx, uint32_t ref,
                          const uint8_t **last)
{
    bool honest = is_honest(&n->members[place]);
    if (ref > 0 && fx->data.data == *last && honest)
        return ref;
    if (ref > 0)
        frame_release(n, ref);
    *last = fx->data.data;
    ref = frame_new(n, fx->data);
    if (ref == 0)
        set_net_error(n, GN_E_NO_MEMORY);
    return ref;
}

static void carry_out(struct gn_gnet *n, uint32_t place)
{
    const uint8_t *last = NULL;
    uint32_t ref = 0;
    bool honest = is_honest(&n->members[place]);
    for (size_t i = 0; i < gn_gossip_outbox_len(n->out) && !n->err; i++) {
        struct gn_gossip_effect fx = gn_gossip_outbox_at(n->out, i);
        if (fx.type == GN_GOSSIP_FX_SEND) {
            ref = frame_for(n, place, &fx, ref, &last);
            if (ref > 0 && (honest || distort_frame(n, place, &fx, n->frames[ref - 1U].bytes)))
                send_frame(n, place, &fx, ref);
        } else if (fx.type == GN_GOSSIP_FX_SEARCH) {
            gn_time_us took = SEARCH_US + gn_draw_below(draw_for_member(n, place, GN_DRAW_LATENCY), SEARCH_MORE_US);
            n->totals.searches++;
            queue_event(n, n->now + took, place, place, REF_SEARCH);
        } else if (fx.type == GN_GOSSIP_FX_ANNOUNCE && fx.on && n->members[place].kind != GN_GNET_PUBLISHER) {
            gn_gnet_announce(n, place, GN_GNET_RECORD_TTL);
        } else if (fx.type == GN_GOSSIP_FX_DELIVER && honest) {
            record_delivery(n, place, &fx.message);
        }
    }
    if (ref > 0)
        frame_release(n, ref);
    gn_gossip_outbox_clear(n->out);
}

static enum gn_err step_member(struct gn_gnet *n, uint32_t place, struct gn_gossip_input *in)
{
    struct member *m = &n->members[place];
    in->now = n->now;
    in->wall = WALL + n->now / 1000000U;
    enum gn_err err = gn_gossip_step(m->engine, n->out, in);
    n->hash = gn_draw_mix(n->hash ^ gn_draw_mix(n->now ^ ((uint64_t)place << 40U) ^ gn_gossip_outbox_len(n->out)));
    carry_out(n, place);
    gn_time_us due = gn_gossip_deadline(m->engine);
    if (due < m->timer_at) {
        m->timer_at = gn_time_max(due, n->now);
        queue_event(n, m->timer_at, place, place, REF_TIMER);
    }
    return err;
}

/* Answers a member's search as the DHT would, with a random selection of providers that may include crashed members. */
static void answer_search(struct gn_gnet *n, uint32_t place)
{
    struct gn_contact found[GN_GOSSIP_MEMBERS_MAX];
    size_t len = 0;
    uint32_t first = gn_draw_below(draw_for_member(n, place, GN_DRAW_PROTOCOL), GN_GNET_RECORDS);
    for (uint32_t i = 0; i < GN_GNET_RECORDS && len < GN_GOSSIP_MEMBERS_MAX; i++) {
        /* A step of 7 visits all 500 records, because the numbers are coprime. */
        const struct record *r = &n->records[(first + i * 7U) % GN_GNET_RECORDS];
        if (is_record_valid(n, r) && r->place != place)
            found[len++] = r->contact;
    }
    struct gn_gossip_input in = {.type = GN_GOSSIP_IN_MEMBERS, .topic = n->topic, .members = found, .members_len = len};
    (void)step_member(n, place, &in);
}

static void handle_net_event(struct gn_gnet *n, const struct gn_event *e)
{
    struct member *m = &n->members[e->to];
    n->now = gn_time_max(n->now, e->at);
    n->totals.events++;
    struct gn_gossip_input in = {.type = GN_GOSSIP_IN_TIMER};
    if (e->ref == REF_TIMER) {
        if (m->engine && m->timer_at <= n->now) {
            m->timer_at = GN_TIME_NEVER;
            (void)step_member(n, e->to, &in);
        }
    } else if (e->ref == REF_SEARCH) {
        if (m->engine)
            answer_search(n, e->to);
    } else if (n->config.link.down_kbit > 0 && (e->ref & REF_RECEIVED) == 0) {
        gn_time_us at = gn_gaccess_receive(&n->access[e->to], &n->config.link, n->frames[e->ref - 1U].len, n->now);
        queue_event(n, at, e->to, e->from, e->ref | REF_RECEIVED);
    } else {
        const uint32_t ref = e->ref & ~REF_RECEIVED;
        const struct frame *f = &n->frames[ref - 1U];
        if (m->engine) {
            in.type = GN_GOSSIP_IN_FRAME;
            in.peer = n->members[e->from].contact;
            in.data = gn_slice_of(f->bytes, f->len);
            (void)step_member(n, e->to, &in);
        }
        frame_release(n, ref);
    }
}

enum gn_err gn_gnet_run(struct gn_gnet *n, gn_time_us until)
{
    struct gn_event e;
    enum gn_err err = GN_OK;
    while (!n->err && gn_wheel_pop(&n->wheel, &e, until, &err))
        handle_net_event(n, &e);
    set_net_error(n, err);
    n->now = gn_time_max(n->now, until);
    return n->err;
}

/* ---- Starting and stopping members ---- */

enum gn_err gn_gnet_start(struct gn_gnet *n, uint32_t place, enum gn_gnet_kind kind)
{
    struct member *m = &n->members[place];
    GN_CHECK(!m->engine);
    uint64_t seed = gn_draw(n->config.seed, place, GN_DRAW_IDENTITY, m->life++);
    gn_rng_init_test(&m->rng, seed, place);
    gn_rng_bytes(&m->rng, m->contact.id.b, GN_ID_BYTES);
    m->contact.addr = addr_of_place(place);
    m->signer = (struct gn_null_signer){.key = n->config.seed, .id = &m->contact.id};
    gn_null_crypto_init(&m->crypto, &m->signer);
    m->env = (struct gn_env){.alloc = &n->meter.alloc, .crypto = &m->crypto, .rng = &m->rng};
    m->spot = gn_latency_spot(&n->latency, gn_draw(n->config.seed, place, GN_DRAW_LATENCY, 0), place);
    m->access_us = gn_draw_below(gn_draw(n->config.seed, place, GN_DRAW_LATENCY, 1), ACCESS_US);
    m->kind = kind;
    m->since = n->now;
    m->timer_at = GN_TIME_NEVER;
    for (size_t i = 0; i < n->messages_len; i++) /* A new member has not received any earlier messages. */
        n->messages[i].receivers[place / 8U] &= (uint8_t) ~(1U << (place % 8U));
    struct gn_gossip_config config = {.self = m->contact.id, .cache_bytes = CACHE_BYTES};
    enum gn_err err = gn_gossip_new(&m->engine, &config, &m->env, n->now);
    return err || kind == GN_GNET_PUBLISHER ? err : gn_gnet_set_joined(n, place, true);
}

enum gn_err gn_gnet_set_joined(struct gn_gnet *n, uint32_t place, bool joined)
{
    struct gn_gossip_input in = {.type = joined ? GN_GOSSIP_IN_JOIN : GN_GOSSIP_IN_LEAVE, .topic = n->topic};
    return step_member(n, place, &in);
}

static void add_member_counters(struct gn_gnet_totals *t, const struct member *m)
{
    const struct gn_gossip_counters *c = gn_gossip_counters(m->engine);
    if (m->kind != GN_GNET_HONEST)
        return;
    t->received += c->received;
    t->duplicates += c->duplicates;
    t->delivered += c->delivered - c->published;
    t->banned += c->banned;
}

void gn_gnet_stop(struct gn_gnet *n, uint32_t place)
{
    struct member *m = &n->members[place];
    if (!m->engine)
        return;
    add_member_counters(&n->totals, m);
    gn_gossip_free(m->engine);
    m->engine = NULL;
}

void gn_gnet_cut(struct gn_gnet *n, bool cut)
{
    n->cut = cut;
}

enum gn_err gn_gnet_publish(struct gn_gnet *n, uint32_t place, size_t len)
{
    uint8_t data[GN_GOSSIP_MESSAGE_MAX];
    GN_CHECK(len <= sizeof data && n->members[place].engine);
    memset(data, (int)(n->messages_len & 0xffU), len);
    struct gn_gossip_input in = {.type = GN_GOSSIP_IN_PUBLISH, .topic = n->topic, .data = gn_slice_of(data, len)};
    return step_member(n, place, &in);
}

/* ---- Setup and teardown ---- */

enum gn_err gn_gnet_new(struct gn_gnet **out, const struct gn_gnet_config *config)
{
    struct gn_gnet *n = gn_alloc_zeroed(gn_alloc_default(), 1, sizeof *n);
    *out = n;
    if (!n)
        return GN_E_NO_MEMORY;
    GN_CHECK(config->places > 0 && config->places <= GN_GNET_PLACES_MAX);
    gn_meter_init(&n->all, config->memory_max);
    gn_meter_init(&n->meter, 0);
    n->meter.whole = &n->all;
    n->config = *config;
    gn_wheel_init(&n->wheel, &n->meter.alloc);
    memset(n->topic.b, 7, sizeof n->topic.b);
    n->members = gn_alloc_zeroed(&n->meter.alloc, config->places, sizeof *n->members);
    enum gn_err err = n->members ? gn_gossip_outbox_new(&n->out, &n->meter.alloc) : GN_E_NO_MEMORY;
    if (!err && (config->link.loss_ppm > 0 || config->link.up_kbit > 0 || config->link.down_kbit > 0)) {
        n->access = gn_alloc_zeroed(&n->all.alloc, config->places, sizeof *n->access);
        err = n->access ? GN_OK : GN_E_NO_MEMORY;
    }
    if (!err)
        err = gn_latency_init(&n->latency, &n->meter.alloc, GN_LATENCY_CITIES, NULL, config->seed, config->places);
    if (err) {
        gn_gnet_free(n);
        *out = NULL;
    }
    return err;
}

void gn_gnet_free(struct gn_gnet *n)
{
    if (!n)
        return;
    for (uint32_t i = 0; n->members && i < n->config.places; i++)
        gn_gossip_free(n->members[i].engine);
    for (uint32_t i = 0; i < n->frames_len; i++)
        gn_alloc_free(&n->meter.alloc, n->frames[i].bytes);
    for (size_t i = 0; i < n->messages_len; i++)
        gn_alloc_free(&n->all.alloc, n->messages[i].receivers);
    gn_alloc_free(&n->meter.alloc, n->frames);
    gn_alloc_free(&n->all.alloc, n->messages);
    gn_alloc_free(&n->all.alloc, n->access);
    gn_alloc_free(&n->meter.alloc, n->members);
    gn_gossip_outbox_free(n->out);
    gn_latency_fini(&n->latency);
    gn_wheel_fini(&n->wheel);
    GN_CHECK(n->all.bytes == 0);
    gn_alloc_free(gn_alloc_default(), n);
}

/* ---- Inspection ---- */

gn_time_us gn_gnet_now(const struct gn_gnet *n)
{
    return n->now;
}

gn_time_us gn_gnet_since(const struct gn_gnet *n, uint32_t place)
{
    const struct member *m = &n->members[place];
    return m->engine && m->kind == GN_GNET_HONEST ? m->since : GN_TIME_NEVER;
}

const struct gn_gossip *gn_gnet_engine(const struct gn_gnet *n, uint32_t place)
{
    return n->members[place].engine;
}

bool gn_gnet_has_neighbour(const struct gn_gnet *n, uint32_t place)
{
    return gn_gossip_neighbours(n->members[place].engine, &n->topic, NULL, 0) > 0;
}

const struct gn_gnet_message *gn_gnet_messages(const struct gn_gnet *n, size_t *len)
{
    *len = n->messages_len;
    return n->messages;
}

/* Writes the indexes of a member's neighbours that also list it as a neighbour to `out`, and returns their number.
 * *all receives the number of all its neighbours. */
static size_t neighbours_of(const struct gn_gnet *n, uint32_t place, uint32_t out[GN_GOSSIP_ACTIVE_MAX], size_t *all)
{
    struct gn_gossip_neighbour mine[GN_GOSSIP_ACTIVE_MAX], theirs[GN_GOSSIP_ACTIVE_MAX];
    size_t len = 0, mine_len = gn_gossip_neighbours(n->members[place].engine, &n->topic, mine, GN_GOSSIP_ACTIVE_MAX);
    for (size_t i = 0; i < mine_len; i++) {
        uint32_t other = place_of_addr(&mine[i].contact.addr);
        const struct gn_gossip *engine = n->members[other].engine;
        size_t theirs_len = engine ? gn_gossip_neighbours(engine, &n->topic, theirs, GN_GOSSIP_ACTIVE_MAX) : 0;
        for (size_t j = 0; j < theirs_len; j++) {
            if (place_of_addr(&theirs[j].contact.addr) == place) {
                out[len++] = other;
                break;
            }
        }
    }
    *all = mine_len;
    return len;
}

uint32_t gn_gnet_asymmetric(const struct gn_gnet *n, uint32_t *links)
{
    uint32_t places[GN_GOSSIP_ACTIVE_MAX], lopsided = 0;
    size_t all = 0;
    *links = 0;
    for (uint32_t i = 0; i < n->config.places; i++) {
        if (!n->members[i].engine)
            continue;
        size_t mutual = neighbours_of(n, i, places, &all);
        lopsided += (uint32_t)(all - mutual);
        *links += (uint32_t)all;
    }
    return lopsided;
}

enum gn_err gn_gnet_connected(const struct gn_gnet *n, uint32_t *reached, uint32_t *up)
{
    uint32_t *line = gn_alloc_zeroed(gn_alloc_default(), n->config.places, sizeof *line), len = 0;
    uint8_t *seen = gn_alloc_zeroed(gn_alloc_default(), n->config.places, 1);
    *reached = *up = 0;
    for (uint32_t i = 0; line && seen && i < n->config.places; i++) {
        if (gn_gnet_since(n, i) == GN_TIME_NEVER)
            continue;
        ++*up;
        if (len == 0) {
            seen[i] = 1;
            line[len++] = i;
        }
    }
    for (uint32_t at = 0; seen && at < len; at++) {
        uint32_t places[GN_GOSSIP_ACTIVE_MAX];
        size_t all = 0, mutual = neighbours_of(n, line[at], places, &all);
        ++*reached;
        for (size_t i = 0; i < mutual; i++) {
            if (!seen[places[i]] && gn_gnet_since(n, places[i]) != GN_TIME_NEVER) {
                seen[places[i]] = 1;
                line[len++] = places[i];
            }
        }
    }
    bool there = line && seen;
    gn_alloc_free(gn_alloc_default(), line);
    gn_alloc_free(gn_alloc_default(), seen);
    return there ? GN_OK : GN_E_NO_MEMORY;
}

void gn_gnet_totals(const struct gn_gnet *n, struct gn_gnet_totals *out)
{
    *out = n->totals;
    for (uint32_t i = 0; i < n->config.places; i++)
        if (n->members[i].engine)
            add_member_counters(out, &n->members[i]);
}

uint64_t gn_gnet_hash(const struct gn_gnet *n)
{
    return n->hash;
}

uint64_t gn_gnet_bytes_most(const struct gn_gnet *n)
{
    return n->meter.bytes_most;
}
