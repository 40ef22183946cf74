/* overlay/gossip/order.c - delivers each publisher's messages in the order of their sequence numbers. */
#include "overlay/gossip/order.h"

#include "base/check.h"
#include "base/map.h"

#define WAIT_SECONDS 2U  /* How long to wait for a missing message before skipping it. */
#define WAITING_MAX 256U /* Maximum number of messages per topic that wait for an earlier message. */
#define PUBLISHERS_MAX 1024U

struct publisher {
    uint32_t session, next;
    gn_time_us heard;
};

struct gn_gossip_order {
    struct gn_gossip_core *core;
    const struct gn_gossip_history *history;
    struct gn_id topic;
    gn_wall_s joined;
    struct gn_map publishers; /* Maps a node id to struct publisher. */
    struct gn_list waiting;   /* Messages that wait for an earlier message, in order of arrival. */
    size_t waiting_len;
    /* The latest deadline given to any waiting message. New deadlines are never earlier, so `waiting` stays sorted
     * when the timeout shrinks. */
    gn_time_us last_due;
    uint64_t delivered, missed;
};

static void deliver_message(struct gn_gossip_order *o, const struct gn_gossip_kept *m, const struct gn_gossip_frame *f,
                            uint32_t missed, bool late)
{
    struct gn_gossip_core *c = o->core;
    struct gn_gossip_effect fx = {.type = GN_GOSSIP_FX_DELIVER, .topic = o->topic};
    fx.message = (struct gn_gossip_message){.id = m->id,
                                            .publisher = f->publisher,
                                            .session = f->session,
                                            .number = f->number,
                                            .at = f->at,
                                            .missed = missed,
                                            .hops = f->hops,
                                            .late = late};
    o->delivered++;
    o->missed += missed;
    c->counters.delivered++;
    c->counters.missed += missed;
    c->counters.late += late;
    gn_gossip_emit(c, &fx, f->data);
}

static struct gn_gossip_frame read_kept_frame(const struct gn_gossip_kept *m)
{
    struct gn_gossip_frame f;
    enum gn_err err = gn_gossip_frame_read(&f, gn_slice_of(m->frame, m->len));
    GN_CHECK(err == GN_OK); /* The same bytes were decoded successfully before they were cached. */
    return f;
}

static void release_waiting_message(struct gn_gossip_order *o, struct gn_gossip_kept *m)
{
    GN_CHECK(o->waiting_len > 0);
    gn_list_remove(&m->waiting);
    o->waiting_len--;
    gn_gossip_history_release(o->history, m);
}

/* Delivers the waiting messages of a publisher that are now next in sequence. */
static void deliver_waiting_messages(struct gn_gossip_order *o, const struct gn_id *publisher, struct publisher *p)
{
    bool again = o->waiting_len > 0;
    while (again) {
        again = false;
        GN_LIST_FOR_SAFE (n, after, &o->waiting) {
            struct gn_gossip_kept *m = GN_CONTAINER_OF(n, struct gn_gossip_kept, waiting);
            struct gn_gossip_frame f = read_kept_frame(m);
            if (f.session != p->session || f.number != p->next || !gn_id_eq(&f.publisher, publisher))
                continue;
            p->next++;
            deliver_message(o, m, &f, 0, false);
            release_waiting_message(o, m);
            again = true;
        }
    }
}

/* Delivers a waiting message and skips the missing messages before it. */
static void deliver_despite_gap(struct gn_gossip_order *o, struct gn_gossip_kept *m)
{
    struct gn_gossip_frame f = read_kept_frame(m);
    struct publisher *p = gn_map_get(&o->publishers, f.publisher.b);
    if (p && p->session == f.session && f.number >= p->next) {
        uint32_t missed = f.number - p->next;
        p->next = f.number + 1U;
        deliver_message(o, m, &f, missed, false);
        release_waiting_message(o, m);
        deliver_waiting_messages(o, &f.publisher, p);
    } else {
        deliver_message(o, m, &f, 0, true); /* The publisher has started a new session, or its state was evicted. */
        release_waiting_message(o, m);
    }
}

static void forget_oldest_publisher(struct gn_gossip_order *o)
{
    const void *key = NULL, *oldest = NULL;
    void *value = NULL;
    gn_time_us heard = GN_TIME_NEVER;
    for (uint32_t cursor = 0; gn_map_next(&o->publishers, &cursor, &key, &value);) {
        const struct publisher *p = value;
        if (p->heard < heard) {
            heard = p->heard;
            oldest = key;
        }
    }
    if (oldest)
        (void)gn_map_remove(&o->publishers, oldest);
}

/* Returns the delivery state of the frame's publisher, and creates it if necessary. Returns NULL if memory runs out. */
static struct publisher *publisher_of(struct gn_gossip_order *o, const struct gn_gossip_frame *f)
{
    void *value = gn_map_get(&o->publishers, f->publisher.b);
    struct publisher *p = value;
    if (!p) {
        if (gn_map_len(&o->publishers) == PUBLISHERS_MAX)
            forget_oldest_publisher(o);
        if (gn_map_add(&o->publishers, &value, f->publisher.b) != GN_OK)
            return NULL;
        p = value;
        /* If the publisher joined the topic before this node did, delivery starts at the first message that arrives
         * from it. */
        *p = (struct publisher){.session = f->session, .next = f->session > o->joined + 1U ? 1U : f->number};
    }
    if (f->session > p->session) {
        p->session = f->session;
        p->next = 1;
    }
    p->heard = o->core->now;
    return p;
}

void gn_gossip_order_deliver(struct gn_gossip_order *o, struct gn_gossip_kept *m)
{
    struct gn_gossip_frame f = read_kept_frame(m);
    struct publisher *p = publisher_of(o, &f);
    if (!p || f.session < p->session || f.number < p->next) {
        deliver_message(o, m, &f, 0, true);
        return;
    }
    if (f.number == p->next) {
        p->next++;
        deliver_message(o, m, &f, 0, false);
        deliver_waiting_messages(o, &f.publisher, p);
        return;
    }
    if (o->waiting_len == WAITING_MAX)
        deliver_despite_gap(o, GN_CONTAINER_OF(gn_list_first(&o->waiting), struct gn_gossip_kept, waiting));
    GN_CHECK(o->waiting_len < WAITING_MAX);
    o->last_due = gn_time_max(o->last_due, gn_time_add(o->core->now, WAIT_SECONDS * o->core->second));
    m->due = o->last_due;
    gn_gossip_history_hold(m);
    gn_list_push_back(&o->waiting, &m->waiting);
    o->waiting_len++;
}

void gn_gossip_order_timer(struct gn_gossip_order *o)
{
    for (struct gn_list_node *n; (n = gn_list_first(&o->waiting));) {
        struct gn_gossip_kept *m = GN_CONTAINER_OF(n, struct gn_gossip_kept, waiting);
        if (m->due > o->core->now)
            return;
        deliver_despite_gap(o, m);
    }
}

gn_time_us gn_gossip_order_due(const struct gn_gossip_order *o)
{
    const struct gn_list_node *first = gn_list_first(&o->waiting);
    return first ? GN_CONTAINER_OF_CONST(first, struct gn_gossip_kept, waiting)->due : GN_TIME_NEVER;
}

void gn_gossip_order_counts(const struct gn_gossip_order *o, struct gn_gossip_topic_info *out)
{
    out->delivered = o->delivered;
    out->missed = o->missed;
}

/* ---- Creation and destruction ---- */

enum gn_err gn_gossip_order_new(struct gn_gossip_order **out, struct gn_gossip_core *core,
                                const struct gn_gossip_history *history, const struct gn_id *topic)
{
    struct gn_gossip_order *o = gn_alloc_zeroed(core->env->alloc, 1, sizeof *o);
    *out = o;
    if (!o)
        return GN_E_NO_MEMORY;
    o->core = core;
    o->history = history;
    o->topic = *topic;
    o->joined = core->wall;
    gn_list_init(&o->waiting);
    gn_map_init(&o->publishers, core->env->alloc, GN_ID_BYTES, sizeof(struct publisher), PUBLISHERS_MAX);
    gn_gossip_core_key_map(core, &o->publishers);
    return GN_OK;
}

void gn_gossip_order_free(struct gn_gossip_order *o)
{
    if (!o)
        return;
    for (struct gn_list_node *n; (n = gn_list_first(&o->waiting));)
        release_waiting_message(o, GN_CONTAINER_OF(n, struct gn_gossip_kept, waiting));
    gn_map_fini(&o->publishers);
    gn_alloc_free(o->core->env->alloc, o);
}

bool gn_gossip_order_is_sound(const struct gn_gossip_order *o)
{
    size_t waiting = 0;
    gn_time_us before = 0;
    GN_LIST_FOR (n, &o->waiting) {
        const struct gn_gossip_kept *m = GN_CONTAINER_OF_CONST(n, struct gn_gossip_kept, waiting);
        if (m->uses == 0 || m->due < before)
            return false;
        before = m->due;
        waiting++;
    }
    return waiting == o->waiting_len && waiting <= WAITING_MAX;
}
