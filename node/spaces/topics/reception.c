/* node/spaces/topics/reception.c - verifies permits, joins parts, and counts the gaps in each publisher's numbers. */
#include "node/spaces/topics/reception.h"

#include <string.h>

#include "base/check.h"
#include "base/map.h"
#include "base/os_clock.h"
#include "base/unfilled.h"
#include "node/spaces/topics/assembly.h"

#define PUBLISHERS_MAX 4096U /* A full cache of publishers is emptied. */

/* A node whose permit has been verified. */
struct publisher {
    struct gn_id writer;
    uint64_t next;       /* The number of its next message, or 0 if that is unknown. */
    uint64_t generation; /* The gossip topic of its latest delivered message. */
    uint32_t session;    /* Its session in that topic, or 0 if that is unknown. */
    struct gn_assembly assembly;
    struct gn_buffer held; /* Each held message is a struct arrival, followed by its plaintext. */
    gn_time_us held_until;
};

/* A decrypted gossip message. */
struct arrival {
    struct gn_gossip_message message; /* Its `data` is the plaintext. */
    uint64_t generation;
};

struct gn_reception {
    const struct gn_spaces_env *env;
    struct gn_replica *replica;
    struct gn_members *members;
    struct gn_subscribers *subscribers;
    struct gn_map publishers; /* Maps a node id to struct publisher. */
};

/* ---- Delivering ---- */

/* A publisher that has restarted counts from 1 again. Its session also changes when the gossip numbers wrap around, but
 * `number` is then above the gossip number. After a rekey, each publisher has a new session and continues its numbers.
 */
static void update_expected_number(struct publisher *p, const struct arrival *a, uint64_t number)
{
    const bool has_new_session = p->session != 0 && a->generation == p->generation && a->message.session != p->session;
    if (has_new_session && number <= a->message.number)
        p->next = 1;
    if (p->next == 0 || number < p->next)
        p->next = number;
    p->session = a->message.session;
    p->generation = a->generation;
}

/* Delivers a message, or all messages of a pack. A long message must be complete in `assembly`. */
static void deliver_envelope(struct gn_reception *r, const struct gn_assembly *assembly,
                             const struct gn_gossip_message *m, struct gn_envelope *e, uint64_t missed)
{
    const uint64_t at_ms = gn_topics_delivery_ms(r->env->topics);
    struct gn_api_message message = {
        .id = m->id, .publisher = m->publisher, .session = m->session, .at = m->at, .missed = missed};
    gn_topics_note_delivered(r->env->topics, e->following + 1U, missed);
    do {
        message.topic = e->topic;
        message.number = e->number;
        message.data = e->total > 0 ? gn_slice_of(assembly->bytes, e->total) : e->data;
        gn_subscribers_deliver(r->subscribers, &message, at_ms);
        message.missed = 0;
        message.id.b[1]++; /* The payloads of a batch differ in the first byte. */
    } while (gn_envelope_next(e));
}

static void accept_envelope(struct gn_reception *r, struct publisher *p, const struct arrival *a, struct gn_envelope *e)
{
    /* The end of a session can arrive after the publisher has restarted, and says nothing about the new numbers. */
    const bool is_from_earlier_session = a->generation == p->generation && a->message.session < p->session;
    if (is_from_earlier_session && e->total == 0) {
        deliver_envelope(r, &p->assembly, &a->message, e, 0);
        return;
    }
    update_expected_number(p, a, e->number);
    if (e->total > 0 && !gn_assembly_add(&p->assembly, r->env, e))
        return;
    const uint64_t missed = e->number - p->next;
    p->next = e->number + e->following + 1U;
    deliver_envelope(r, &p->assembly, &a->message, e, missed);
    gn_assembly_clear(&p->assembly, r->env);
}

/* ---- Holding the messages that have overtaken a previous topic ---- */

static bool has_overtaken(const struct publisher *p, const struct arrival *a, const struct gn_envelope *e)
{
    return a->generation > p->generation && p->next > 0 && e->number > p->next;
}

/* Returns false if there is no memory. */
static bool hold_arrival(struct gn_reception *r, struct publisher *p, const struct arrival *a)
{
    const struct gn_slice plain = a->message.data;
    const size_t size = sizeof *a + plain.len;
    uint8_t *room = gn_buffer_room(&p->held, r->env->alloc, size);
    if (!room || !gn_topics_reserve(r->env->topics, size))
        return false;
    if (p->held.len == 0)
        p->held_until = gn_time_add(gn_os_clock_now(), GN_RECEPTION_DRAINED_AFTER);
    memcpy(room, a, sizeof *a);
    memcpy(room + sizeof *a, plain.data, plain.len);
    gn_buffer_grow(&p->held, size);
    return true;
}

/* Delivers the held messages up to the first one that must still wait, or all of them if `skips_gap` is true. */
static void release_held(struct gn_reception *r, struct publisher *p, bool skips_gap)
{
    while (p->held.len > 0) {
        const uint8_t *bytes = gn_buffer_slice(&p->held).data;
        struct arrival a;
        struct gn_envelope e;
        memcpy(&a, bytes, sizeof a);
        a.message.data.data = bytes + sizeof a;
        const bool is_valid = gn_envelope_decode(&e, a.message.data);
        GN_CHECK(is_valid);
        if (!skips_gap && has_overtaken(p, &a, &e))
            return;
        accept_envelope(r, p, &a, &e);
        gn_topics_release(r->env->topics, sizeof a + a.message.data.len);
        gn_buffer_consume(&p->held, sizeof a + a.message.data.len);
    }
    gn_buffer_fini(&p->held, r->env->alloc);
}

/* ---- Admitting ---- */

static void clear_publisher(struct gn_reception *r, struct publisher *p)
{
    gn_assembly_clear(&p->assembly, r->env);
    if (p->held.len > 0)
        gn_topics_release(r->env->topics, p->held.len);
    gn_buffer_fini(&p->held, r->env->alloc);
}

void gn_reception_reset(struct gn_reception *r)
{
    void *value = NULL;
    for (uint32_t cursor = 0; gn_map_next(&r->publishers, &cursor, NULL, &value);)
        clear_publisher(r, value);
    gn_map_fini(&r->publishers);
}

/* Returns NULL unless a current writer has permitted `node` to publish. */
static struct publisher *admit_publisher(struct gn_reception *r, const struct gn_id *node,
                                         const struct gn_envelope_permit *permit)
{
    const enum gn_err err =
        gn_replica_refuses(r->replica, node) ? GN_E_PERMISSION : gn_reception_check_writer(r->replica, &permit->writer);
    if (err == GN_E_NOT_FOUND) /* A sync delivers the grant of a new writer. */
        gn_members_want(r->members, node, false);
    if (err)
        return NULL;
    struct publisher *known = gn_map_get(&r->publishers, node);
    if (known && gn_id_eq(&known->writer, &permit->writer))
        return known;
    if (!gn_envelope_verify(permit, &gn_replica_ticket(r->replica)->space, node, gn_replica_crypto(r->replica)))
        return NULL;
    if (known) {
        known->writer = permit->writer;
        return known;
    }
    if (gn_map_len(&r->publishers) == PUBLISHERS_MAX)
        gn_reception_reset(r);
    const struct publisher verified = {.writer = permit->writer};
    return gn_map_set(&r->publishers, node, &verified) ? NULL : gn_map_get(&r->publishers, node);
}

/* A removed device still has the previous key, and may share a write ticket with a remaining member. It could therefore
 * publish under a new node id, which is not in the roster. */
static bool is_in_roster(const struct gn_reception *r, const struct gn_id *node)
{
    const struct gn_member *m = gn_members_record(r->members, node);
    return m ? !m->candidate : gn_id_eq(node, gn_host_id(r->env->host));
}

void gn_reception_add(struct gn_reception *r, const struct gn_reception_source *from, const struct gn_gossip_message *m)
{
    uint8_t plain[GN_GOSSIP_MESSAGE_MAX] GN_UNFILLED;
    struct gn_envelope e;
    if (m->data.len == 0 || (from->is_retired && !is_in_roster(r, &m->publisher)))
        return;
    /* Gossiped writes have another key. A pack must not hold more messages than gossip has counted. */
    const bool is_envelope =
        gn_envelope_open(&e, plain, m->data, &from->key) && e.following <= gn_gossip_message_empty_after(m);
    struct publisher *p = is_envelope ? admit_publisher(r, &m->publisher, &e.permit) : NULL;
    if (!p || (e.total > 0 && !gn_replica_ticket(r->replica)->has_large_values))
        return;
    if (from->generation < p->generation) /* A later message has been delivered, and has reported this one as missed. */
        return;
    struct arrival a = {.message = *m, .generation = from->generation};
    a.message.data = gn_slice_of(plain, m->data.len - GN_ENVELOPE_OVERHEAD);
    const bool is_early = has_overtaken(p, &a, &e);
    if (is_early && from->has_predecessor && hold_arrival(r, p, &a))
        return;
    if (is_early)
        release_held(r, p, true);
    accept_envelope(r, p, &a, &e);
    if (p->held.len > 0) {
        p->held_until = gn_time_add(gn_os_clock_now(), GN_RECEPTION_DRAINED_AFTER);
        release_held(r, p, false);
    }
}

void gn_reception_tick(struct gn_reception *r)
{
    const gn_time_us now = gn_os_clock_now();
    void *value = NULL;
    for (uint32_t cursor = 0; gn_map_next(&r->publishers, &cursor, NULL, &value);) {
        struct publisher *p = value;
        if (p->held_until <= now)
            release_held(r, p, true);
        if (p->assembly.expires <= now)
            gn_assembly_clear(&p->assembly, r->env);
    }
}

uint32_t gn_reception_session(const struct gn_reception *r, const struct gn_id *publisher)
{
    const struct publisher *p = gn_map_get(&r->publishers, publisher);
    return p ? p->session : 0;
}

struct gn_reception *gn_reception_new(const struct gn_spaces_env *env, struct gn_replica *replica,
                                      struct gn_members *members, struct gn_subscribers *subscribers)
{
    struct gn_reception *r = gn_alloc_zeroed(env->alloc, 1, sizeof *r);
    if (!r)
        return NULL;
    *r = (struct gn_reception){.env = env, .replica = replica, .members = members, .subscribers = subscribers};
    gn_map_init(&r->publishers, env->alloc, GN_ID_BYTES, sizeof(struct publisher), PUBLISHERS_MAX);
    return r;
}

void gn_reception_free(struct gn_reception *r)
{
    if (!r)
        return;
    gn_reception_reset(r);
    gn_alloc_free(r->env->alloc, r);
}
