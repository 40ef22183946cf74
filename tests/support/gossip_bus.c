/* tests/support/gossip_bus.c - frames in one queue, a directory that knows each member that is announced. */
#include "tests/support/gossip_bus.h"

#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "tests/support/step_crypto.h"

struct gossip_bus_frame {
    struct gossip_bus_frame *next;
    size_t from, to, len;
    uint8_t bytes[];
};

void gossip_bus_init(struct gossip_bus *b, size_t len, const struct gn_alloc *alloc)
{
    *b = (struct gossip_bus){.len = len, .now = GN_SECONDS(1), .wall = 1800000000};
    b->last = &b->first;
    memset(b->topic.b, 0x55, sizeof b->topic.b);
    GN_CHECK(len <= GOSSIP_BUS_MEMBERS && gn_gossip_outbox_new(&b->out, gn_alloc_default()) == GN_OK);
    for (size_t i = 0; i < len; i++) {
        struct gossip_bus_member *m = &b->members[i];
        gn_rng_init_test(&m->rng, 1, i);
        memset(m->contact.id.b, (int)i + 1, GN_ID_BYTES);
        m->contact.addr = (struct gn_addr){.ip = {192, 0, 2, (uint8_t)(i + 1U)}, .port = 7, .family = GN_ADDR_V4};
        step_crypto_init(&m->crypto, &m->contact.id);
        m->env = (struct gn_env){.alloc = alloc, .crypto = &m->crypto, .rng = &m->rng};
        struct gn_gossip_config config = {.self = m->contact.id, .allow_private = true};
        (void)!gn_gossip_new(&m->engine, &config, &m->env, b->now);
    }
}

void gossip_bus_fini(struct gossip_bus *b)
{
    for (size_t i = 0; i < b->len; i++)
        gn_gossip_free(b->members[i].engine);
    while (b->first) {
        struct gossip_bus_frame *f = b->first;
        b->first = f->next;
        free(f);
    }
    gn_gossip_outbox_free(b->out);
}

static void send(struct gossip_bus *b, size_t from, const struct gn_gossip_effect *fx)
{
    size_t to = fx->peer.id.b[0] - 1U;
    if (to >= b->len || !b->members[to].engine || b->members[to].silent || b->members[from].silent)
        return;
    struct gossip_bus_frame *f = malloc(sizeof *f + fx->data.len);
    GN_CHECK(f != NULL);
    *f = (struct gossip_bus_frame){.from = from, .to = to, .len = fx->data.len};
    memcpy(f->bytes, fx->data.data, fx->data.len);
    if (b->meddle && !b->meddle(b->meddle_data, from, to, f->bytes, f->len)) {
        free(f);
        return;
    }
    *b->last = f;
    b->last = &f->next;
}

static void hear(struct gossip_bus_member *m, const struct gn_gossip_message *message)
{
    if (m->heard_len == GOSSIP_BUS_HEARD)
        return;
    m->heard[m->heard_len++] = (struct gossip_bus_heard){
        .message = *message, .len = message->data.len, .first = message->data.len ? message->data.data[0] : 0};
}

static enum gn_err give(struct gossip_bus *b, size_t member, struct gn_gossip_input *in)
{
    struct gossip_bus_member *m = &b->members[member];
    bool search = false;
    in->now = b->now;
    in->wall = b->wall + b->now / 1000000U;
    enum gn_err err = gn_gossip_step(m->engine, b->out, in);
    for (size_t i = 0; i < gn_gossip_outbox_len(b->out); i++) {
        struct gn_gossip_effect fx = gn_gossip_outbox_at(b->out, i);
        if (fx.type == GN_GOSSIP_FX_SEND)
            send(b, member, &fx);
        else if (fx.type == GN_GOSSIP_FX_DELIVER)
            hear(m, &fx.message);
        else if (fx.type == GN_GOSSIP_FX_ANNOUNCE)
            m->announced = fx.on;
        while (gn_gossip_message_next(&fx.message))
            hear(m, &fx.message);
        m->up += fx.type == GN_GOSSIP_FX_UP;
        m->down += fx.type == GN_GOSSIP_FX_DOWN;
        search = search || fx.type == GN_GOSSIP_FX_SEARCH;
    }
    gn_gossip_outbox_clear(b->out);
    struct gn_contact found[GOSSIP_BUS_MEMBERS];
    struct gn_gossip_input answer = {.type = GN_GOSSIP_IN_MEMBERS, .topic = b->topic, .members = found};
    for (size_t i = 0; search && i < b->len; i++)
        if (b->members[i].announced && i != member)
            found[answer.members_len++] = b->members[i].contact;
    return search ? give(b, member, &answer) : err;
}

static void carry(struct gossip_bus *b)
{
    while (b->first) {
        struct gossip_bus_frame *f = b->first;
        b->first = f->next;
        if (!b->first)
            b->last = &b->first;
        if (b->members[f->to].engine) {
            struct gn_gossip_input in = {
                .type = GN_GOSSIP_IN_FRAME, .peer = b->members[f->from].contact, .data = gn_slice_of(f->bytes, f->len)};
            (void)give(b, f->to, &in);
        }
        free(f);
    }
}

enum gn_err gossip_bus_step(struct gossip_bus *b, size_t member, struct gn_gossip_input in)
{
    in.topic = b->topic;
    enum gn_err err = give(b, member, &in);
    carry(b);
    return err;
}

enum gn_err gossip_bus_join(struct gossip_bus *b, size_t member)
{
    return gossip_bus_step(b, member, (struct gn_gossip_input){.type = GN_GOSSIP_IN_JOIN});
}

enum gn_err gossip_bus_say(struct gossip_bus *b, size_t member, const void *data, size_t len)
{
    return gossip_bus_step(b, member,
                           (struct gn_gossip_input){.type = GN_GOSSIP_IN_PUBLISH, .data = gn_slice_of(data, len)});
}

void gossip_bus_run(struct gossip_bus *b, gn_time_us span)
{
    gn_time_us end = b->now + span;
    while (b->now < end) {
        gn_time_us next = end;
        for (size_t i = 0; i < b->len; i++)
            if (b->members[i].engine && !b->members[i].silent)
                next = gn_time_min(next, gn_gossip_deadline(b->members[i].engine));
        b->now = gn_time_max(b->now, next);
        for (size_t i = 0; i < b->len; i++)
            if (b->members[i].engine && !b->members[i].silent && gn_gossip_deadline(b->members[i].engine) <= b->now)
                (void)gossip_bus_step(b, i, (struct gn_gossip_input){.type = GN_GOSSIP_IN_TIMER});
    }
}
