/* sim/adversary/adversary.c - how simulated hostile nodes respond to queries, and which queries they send. */
#include "sim/adversary/adversary.h"

#include <string.h>

#include "base/array.h"
#include "base/check.h"
#include "overlay/msg/msg.h"
#include "sim/engine/draw.h"

#define GN_ADVERSARY_CAPTURES 64U
#define GN_ADVERSARY_CAPTURE_BYTES 1400U

struct gn_adversary_member {
    struct gn_id id;
    gn_time_us introduce_at;
    uint64_t draws;
    uint32_t place;
    uint32_t next;
    uint8_t kind; /* An enum gn_adversary_kind. */
};

/* A write request that a hostile node received and can replay. */
struct gn_adversary_capture {
    struct gn_id target;
    uint16_t len;
    uint8_t body[GN_ADVERSARY_CAPTURE_BYTES];
};

struct gn_adversary {
    const struct gn_alloc *alloc;
    struct gn_testbed *testbed;
    const struct gn_oracle *oracle;
    uint64_t seed;
    struct gn_adversary_member *members;
    uint32_t len;
    size_t cap;
    struct gn_adversary_capture *captures; /* Ring of captured requests, or NULL if no hostile node replays. */
    uint32_t capture_at;
    struct gn_adversary_totals totals;
};

static uint64_t adversary_draw(struct gn_adversary *a, struct gn_adversary_member *m);
static void introduce_member(struct gn_adversary *a, struct gn_adversary_member *m);
static void flood_victims(struct gn_adversary *a, struct gn_adversary_member *m);
static void replay_writes(struct gn_adversary *a, struct gn_adversary_member *m);

/* ---- Responses of hostile nodes ---- */

#define REPLY_BYTES 2048U
#define JUNK_BITS \
    48U /* A fake id shares this many leading bits with the target, so it is closer than any real node. \
         */

/* Merges the hostile nodes into the `have` contacts in `out`, sorted by distance to `target`. Returns the new number
 * of contacts. */
static size_t name_members(const struct gn_adversary *a, struct gn_contact *out, size_t have,
                           const struct gn_id *target)
{
    size_t len = have;

    for (uint32_t i = 0; i < a->len; i++) {
        const struct gn_contact *c = gn_testbed_contact(a->testbed, a->members[i].place);
        size_t at = len;

        while (at > 0 && gn_id_closer(target, &c->id, &out[at - 1U].id) < 0) {
            at--;
        }
        if (at == GN_MSG_CONTACTS_MAX) {
            continue;
        }
        len += len < GN_MSG_CONTACTS_MAX;
        memmove(&out[at + 1U], &out[at], (len - at - 1U) * sizeof *out);
        out[at] = *c;
    }
    return len;
}

static size_t name_honest(const struct gn_adversary *a, struct gn_contact *out, const struct gn_id *target)
{
    uint32_t places[GN_MSG_CONTACTS_MAX];
    size_t len = gn_oracle_nearest(a->oracle, places, GN_MSG_CONTACTS_MAX, target);

    for (size_t i = 0; i < len; i++) {
        out[i] = *gn_testbed_contact(a->testbed, places[i]);
    }
    return len;
}

/* Fills `out` with fake contacts. Half of them have unused addresses, and half have the addresses of honest nodes. */
static size_t name_junk(struct gn_adversary *a, struct gn_adversary_member *m, struct gn_contact *out,
                        const struct gn_id *target)
{
    for (unsigned i = 0; i < GN_MSG_CONTACTS_MAX; i++) {
        uint64_t draw = adversary_draw(a, m);
        uint32_t any = gn_draw_below(draw, a->oracle->len > 0 ? (uint32_t)a->oracle->len : 1U);

        memset(&out[i], 0, sizeof out[i]);
        gn_adversary_id(&out[i].id, target, JUNK_BITS, a->seed, draw);
        if (i % 2U == 0 && a->oracle->len > 0) {
            out[i].addr = gn_testbed_contact(a->testbed, a->oracle->entries[any].place)->addr;
        } else {
            out[i].addr = (struct gn_addr){.family = GN_ADDR_V4, .port = 4747};
            out[i].addr.ip[0] = 198;
            out[i].addr.ip[1] = (uint8_t)(draw >> 8U);
            out[i].addr.ip[2] = (uint8_t)(draw >> 16U);
            out[i].addr.ip[3] = 9;
        }
    }
    return GN_MSG_CONTACTS_MAX;
}

static size_t name_contacts(struct gn_adversary *a, struct gn_adversary_member *m, struct gn_contact *out,
                            const struct gn_id *target)
{
    switch ((enum gn_adversary_kind)m->kind) {
    case GN_ADVERSARY_ECLIPSE:
        return name_members(a, out, 0, target);
    case GN_ADVERSARY_POISON:
        return name_junk(a, m, out, target);
    case GN_ADVERSARY_DROPPER:
    case GN_ADVERSARY_REPLAY:
    case GN_ADVERSARY_FLOOD:
    case GN_ADVERSARY_KINDS:
        break;
    }
    return name_members(a, out, name_honest(a, out, target), target);
}

static void record_write(struct gn_adversary *a, const struct gn_msg_query *q, struct gn_slice body)
{
    if (a->captures && body.len <= GN_ADVERSARY_CAPTURE_BYTES) {
        struct gn_adversary_capture *t = &a->captures[a->capture_at++ % GN_ADVERSARY_CAPTURES];

        t->target = q->target;
        t->len = (uint16_t)body.len;
        memcpy(t->body, body.data, body.len);
    }
}

/* Responds to a query. Writes are acknowledged but discarded, and reads get "not found". */
static void adversary_answer(struct gn_adversary *a, struct gn_adversary_member *m, const struct gn_input_query *in)
{
    struct gn_msg_reply r = {.status = GN_MSG_OK};
    struct gn_effect fx = {.type = GN_FX_REPLY};
    uint8_t body[REPLY_BYTES];
    struct gn_msg_query q;
    size_t len = 0;

    a->totals.asked++;
    if (gn_msg_query_decode(&q, NULL, in->body) != GN_OK) {
        return;
    }
    r.txid = q.txid;
    if (q.method == GN_MSG_PUT || q.method == GN_MSG_ADD_PROVIDER) {
        record_write(a, &q, in->body);
        a->totals.swallowed++;
    } else if (q.method == GN_MSG_GET || q.method == GN_MSG_GET_PROVIDERS) {
        r.status = GN_MSG_NOT_FOUND;
        a->totals.denied++;
    }
    if (q.method == GN_MSG_FIND_NODE || r.status == GN_MSG_NOT_FOUND) {
        r.has_token = (q.flags & GN_MSG_WANT_TOKEN) != 0;
        r.contacts_len = (q.flags & GN_MSG_NO_CONTACTS) != 0 ? 0 : name_contacts(a, m, r.contacts, &q.target);
    }
    while (r.contacts_len > 0 && gn_msg_reply_size(&r) > in->reply_max) {
        r.contacts_len--;
    }
    enum gn_err err = gn_msg_reply_encode(body, &len, sizeof body, &r);
    GN_CHECK(err == GN_OK);
    fx.u.reply.reply_to = in->reply_to;
    fx.u.reply.body = gn_slice_of(body, len);
    gn_testbed_hostile_emit(a->testbed, m->place, &fx);
}

#define INTRODUCE_EVERY GN_SECONDS(4)
/* To get into routing tables, a hostile node pings this many of its closest honest nodes, one after the other. */
#define INTRODUCE_NEAR 24U
/* In each round, a hostile node contacts this many nearby honest nodes and this many random ones. */
#define INTRODUCE_EACH 3U
#define FLOOD_VICTIMS 4U
#define FLOOD_EVERY GN_MS(20)
#define FLOOD_EACH 4U
#define REPLAY_EACH 4U
#define QUERY_BYTES 1200U

static const char *const names[GN_ADVERSARY_KINDS] = {"dropper", "eclipse", "poison", "replay", "flood"};

const char *gn_adversary_name(enum gn_adversary_kind kind)
{
    return names[kind];
}

bool gn_adversary_find(enum gn_adversary_kind *out, const char *name)
{
    for (unsigned i = 0; i < GN_ADVERSARY_KINDS; i++) {
        if (strcmp(names[i], name) == 0) {
            *out = (enum gn_adversary_kind)i;
            return true;
        }
    }
    return false;
}

/* ---- Setup and teardown ---- */

enum gn_err gn_adversary_new(struct gn_adversary **out, const struct gn_alloc *alloc, struct gn_testbed *testbed,
                             const struct gn_oracle *oracle, uint64_t seed)
{
    struct gn_adversary *a = gn_alloc_zeroed(alloc, 1, sizeof *a);

    *out = a;
    if (!a) {
        return GN_E_NO_MEMORY;
    }
    a->alloc = alloc;
    a->testbed = testbed;
    a->oracle = oracle;
    a->seed = seed;
    return GN_OK;
}

void gn_adversary_free(struct gn_adversary *a)
{
    if (!a) {
        return;
    }
    gn_alloc_free(a->alloc, a->members);
    gn_alloc_free(a->alloc, a->captures);
    gn_alloc_free(a->alloc, a);
}

enum gn_err gn_adversary_add(struct gn_adversary *a, uint32_t place, enum gn_adversary_kind kind,
                             const struct gn_id *id)
{
    GN_CHECK(kind < GN_ADVERSARY_KINDS);
    if (GN_ARRAY_RESERVE(a->alloc, &a->members, &a->cap, a->len + 1U, 64U, UINT32_MAX)) {
        return GN_E_NO_MEMORY;
    }
    if (kind == GN_ADVERSARY_REPLAY && !a->captures) {
        a->captures = gn_alloc_zeroed(a->alloc, GN_ADVERSARY_CAPTURES, sizeof *a->captures);
        if (!a->captures) {
            return GN_E_NO_MEMORY;
        }
    }
    enum gn_err err = gn_testbed_start_hostile(a->testbed, place, id);
    if (err != GN_OK) {
        return err;
    }
    a->members[a->len] = (struct gn_adversary_member){.id = *id, .place = place, .kind = (uint8_t)kind};
    a->len++;
    gn_testbed_hostile_wake(a->testbed, place,
                            gn_testbed_now(a->testbed) +
                                gn_draw_below(adversary_draw(a, &a->members[a->len - 1U]), (uint32_t)INTRODUCE_EVERY));
    return GN_OK;
}

void gn_adversary_id(struct gn_id *out, const struct gn_id *key, unsigned bits, uint64_t seed, uint64_t number)
{
    for (unsigned i = 0; i < GN_ID_BYTES; i++) {
        out->b[i] = (uint8_t)gn_draw(seed, (uint32_t)number, GN_DRAW_IDENTITY, number * GN_ID_BYTES + i);
    }
    for (unsigned i = 0; i < bits; i++) {
        gn_id_set_bit(out, i, gn_id_bit(key, i));
    }
}

bool gn_adversary_has(const struct gn_adversary *a, const struct gn_id *id)
{
    for (uint32_t i = 0; i < a->len; i++) {
        if (gn_id_eq(&a->members[i].id, id)) {
            return true;
        }
    }
    return false;
}

uint32_t gn_adversary_len(const struct gn_adversary *a)
{
    return a->len;
}

const struct gn_adversary_totals *gn_adversary_totals(const struct gn_adversary *a)
{
    return &a->totals;
}

static uint64_t adversary_draw(struct gn_adversary *a, struct gn_adversary_member *m)
{
    return gn_draw(a->seed, m->place, GN_DRAW_FAULT, UINT64_C(1) << 32U | m->draws++);
}

/* ---- Queries of hostile nodes ---- */

static void send_hostile_query(struct gn_adversary *a, struct gn_adversary_member *m, uint32_t place, bool introduce,
                               struct gn_slice body)
{
    struct gn_effect fx = {.type = GN_FX_QUERY};

    fx.u.query.txid = adversary_draw(a, m);
    fx.u.query.to = *gn_testbed_contact(a->testbed, place);
    fx.u.query.via = GN_VIA_DATAGRAM;
    fx.u.query.introduce = introduce;
    fx.u.query.body = body;
    gn_testbed_hostile_emit(a->testbed, m->place, &fx);
}

static void query_honest_node(struct gn_adversary *a, struct gn_adversary_member *m, uint32_t place,
                              struct gn_msg_query *q)
{
    uint8_t body[QUERY_BYTES];
    size_t len = 0;

    q->txid = adversary_draw(a, m);
    enum gn_err err = gn_msg_query_encode(body, &len, sizeof body, q);
    GN_CHECK(err == GN_OK);
    send_hostile_query(a, m, place, true, gn_slice_of(body, len));
}

static void introduce_member(struct gn_adversary *a, struct gn_adversary_member *m)
{
    uint32_t near[INTRODUCE_NEAR];
    size_t len = gn_oracle_nearest(a->oracle, near, INTRODUCE_NEAR, &m->id);

    for (unsigned i = 0; i < INTRODUCE_EACH && len > 0; i++) {
        struct gn_msg_query ping = {.method = GN_MSG_PING};
        struct gn_msg_query find = {.method = GN_MSG_FIND_NODE, .target = m->id};
        uint32_t any = gn_draw_below(adversary_draw(a, m), (uint32_t)a->oracle->len);

        query_honest_node(a, m, near[m->next++ % len], &ping);
        query_honest_node(a, m, a->oracle->entries[any].place, &find);
    }
}

static void flood_victims(struct gn_adversary *a, struct gn_adversary_member *m)
{
    uint32_t near[FLOOD_VICTIMS];
    size_t len = gn_oracle_nearest(a->oracle, near, FLOOD_VICTIMS, &m->id);

    for (unsigned i = 0; i < FLOOD_EACH && len > 0; i++) {
        struct gn_msg_query find = {.method = GN_MSG_FIND_NODE, .flags = GN_MSG_WANT_TOKEN, .target = m->id};

        query_honest_node(a, m, near[m->next++ % len], &find);
        a->totals.flooded++;
    }
}

/* Resends captured write requests, with their original tokens, to the nodes closest to their targets. */
static void replay_writes(struct gn_adversary *a, struct gn_adversary_member *m)
{
    uint32_t near[REPLAY_EACH * 4U];

    for (unsigned i = 0; i < REPLAY_EACH; i++) {
        const struct gn_adversary_capture *t =
            &a->captures[gn_draw_below(adversary_draw(a, m), (uint32_t)GN_ADVERSARY_CAPTURES)];
        size_t len = t->len > 0 ? gn_oracle_nearest(a->oracle, near, GN_ARRAY_LEN(near), &t->target) : 0;

        if (len > 0) {
            send_hostile_query(a, m, near[m->next++ % len], false, gn_slice_of(t->body, t->len));
            a->totals.replayed++;
        }
    }
}

static void act_member(struct gn_adversary *a, struct gn_adversary_member *m)
{
    gn_time_us now = gn_testbed_now(a->testbed);

    if (now >= m->introduce_at) {
        m->introduce_at = now + INTRODUCE_EVERY;
        introduce_member(a, m);
        if (m->kind == GN_ADVERSARY_REPLAY) {
            replay_writes(a, m);
        }
    }
    if (m->kind == GN_ADVERSARY_FLOOD) {
        flood_victims(a, m);
        gn_testbed_hostile_wake(a->testbed, m->place, now + FLOOD_EVERY);
    }
    gn_testbed_hostile_wake(a->testbed, m->place, m->introduce_at);
}

void gn_adversary_step(void *ctx, uint32_t place, const struct gn_input *in)
{
    struct gn_adversary *a = ctx;

    for (uint32_t i = 0; i < a->len; i++) {
        struct gn_adversary_member *m = &a->members[i];

        if (m->place != place) {
            continue;
        }
        if (in->type == GN_IN_QUERY) {
            adversary_answer(a, m, &in->u.query);
        } else if (in->type == GN_IN_TIMER) {
            act_member(a, m);
        } else {
            a->totals.answered++;
        }
        return;
    }
}
