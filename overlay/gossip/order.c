/* overlay/gossip/order.c - delivers each publisher's messages in the order of their sequence numbers. */
#include "overlay/gossip/order.h"

#include "base/check.h"
#include "base/map.h"
#include "overlay/gossip/outbox.h"

#define WAIT_SECONDS 2U        /* The time in which a neighbour must announce a missing message. */
#define WAIT_MAX GN_MINUTES(2) /* The longest wait while announced messages are overdue. */
#define DELAY_MAX GN_SECONDS(10)
#define CHECK_EVERY GN_MS(100)
/* The frames that have waited for a gap are delivered in portions, so that programs can read them in between. */
#define PORTION_PAUSE GN_MS(5)
#define PUBLISHERS_MAX 1024U

struct publisher {
    uint32_t session;
    uint64_t next;       /* The next number to deliver, or 0 if delivery may start at any number. */
    uint64_t latest;     /* The id of the last frame that was delivered in order. */
    gn_time_us advanced; /* The time at which the expected frame last arrived. */
    struct gn_heap waiting;
};

struct gn_gossip_order {
    struct gn_gossip_core *core;
    struct gn_gossip_history *history;
    struct gn_id topic;
    gn_wall_s joined;
    struct gn_map publishers; /* Maps a node id to struct publisher. */
    gn_time_us due;
    uint64_t delivered, missed;
};

static bool is_published_before(const struct gn_heap_node *a, const struct gn_heap_node *b)
{
    const struct gn_gossip_kept *x = GN_CONTAINER_OF_CONST(a, struct gn_gossip_kept, waiting);
    const struct gn_gossip_kept *y = GN_CONTAINER_OF_CONST(b, struct gn_gossip_kept, waiting);
    return x->session != y->session ? x->session < y->session : x->number < y->number;
}

static struct gn_gossip_kept *first_waiting_frame(const struct publisher *p)
{
    struct gn_heap_node *n = gn_heap_peek(&p->waiting);
    return n ? GN_CONTAINER_OF(n, struct gn_gossip_kept, waiting) : NULL;
}

/* Delivers the messages of a frame, and passes the frame to the log. Returns the number of messages. */
static uint32_t deliver_frame(struct gn_gossip_order *o, struct gn_gossip_kept *m, uint32_t missed, bool late)
{
    struct gn_gossip_core *c = o->core;
    struct gn_gossip_frame f;
    struct gn_reader batch;
    const enum gn_err err = gn_gossip_frame_read(&f, gn_slice_of(m->frame, m->len));
    GN_CHECK(err == GN_OK); /* The same bytes were decoded successfully before they were cached. */
    struct gn_gossip_effect fx = {.type = GN_GOSSIP_FX_DELIVER, .topic = o->topic};
    fx.message = (struct gn_gossip_message){
        .id = m->id, .publisher = f.publisher, .session = f.session, .at = f.at, .hops = f.hops, .late = late};
    gn_reader_init(&batch, f.data);
    for (uint32_t i = 0; i < f.count; i++) {
        fx.message.id.b[0] = (uint8_t)(m->id.b[0] ^ i);
        fx.message.number = f.number + i;
        fx.message.missed = i == 0 ? missed : 0;
        gn_gossip_emit(c, &fx, f.type == GN_GOSSIP_BATCH ? gn_reader_take(&batch, gn_reader_u16(&batch)) : f.data);
    }
    o->delivered += f.count;
    o->missed += missed;
    c->counters.delivered += f.count;
    c->counters.missed += missed;
    c->counters.late += late ? f.count : 0;
    gn_gossip_history_append(o->history, m);
    return f.count;
}

/* Delivers the publisher's first waiting frame, and skips any missing messages before that frame. */
static void deliver_first_frame(struct gn_gossip_order *o, struct publisher *p)
{
    struct gn_gossip_kept *m = first_waiting_frame(p);
    GN_CHECK(m != NULL);
    const uint64_t number = m->number;
    gn_heap_remove(&p->waiting, &m->waiting);
    if (m->session < p->session || number < p->next) {
        (void)deliver_frame(o, m, 0, true);
        return;
    }
    struct gn_gossip_kept *previous = gn_gossip_history_cached(o->history, p->latest);
    if (previous)
        previous->is_latest = false;
    m->is_latest = true;
    p->latest = gn_load_u64(m->id.b);
    p->next = number + deliver_frame(o, m, p->next > 0 ? (uint32_t)(number - p->next) : 0, false);
}

static bool is_deliverable(const struct gn_gossip_order *o, const struct publisher *p, const struct gn_gossip_kept *m,
                           gn_time_us awaited_since)
{
    const struct gn_gossip_core *c = o->core;
    const gn_time_us waited = gn_time_sub(c->now, gn_time_max(m->arrived, p->advanced));
    if (m->session < p->session || m->number <= p->next || waited >= WAIT_MAX)
        return true;
    if (p->next == 0)
        return awaited_since > m->arrived;
    /* An announcement can wait in the same queues that have delayed the publisher's last frame. */
    const gn_time_us delay = gn_time_sub(GN_SECONDS(gn_time_sub(c->wall, m->at + 1ULL)), waited);
    return waited >= WAIT_SECONDS * (c->second + gn_time_min(delay, DELAY_MAX)) &&
           gn_time_sub(c->now, awaited_since) < c->second;
}

static void deliver_waiting_frames(struct gn_gossip_order *o, struct publisher *p, gn_time_us awaited_since)
{
    for (const struct gn_gossip_kept *m; (m = first_waiting_frame(p)); deliver_first_frame(o, p)) {
        const bool has_gap = !is_deliverable(o, p, m, awaited_since);
        if (has_gap || gn_gossip_outbox_is_busy(o->core->out)) {
            o->due = gn_time_min(o->due, gn_time_add(o->core->now, has_gap ? CHECK_EVERY : PORTION_PAUSE));
            return;
        }
    }
}

static void forget_oldest_publisher(struct gn_gossip_order *o)
{
    const void *key = NULL, *oldest = NULL;
    void *value = NULL;
    gn_time_us advanced = GN_TIME_NEVER;
    for (uint32_t cursor = 0; gn_map_next(&o->publishers, &cursor, &key, &value);) {
        const struct publisher *p = value;
        if (p->waiting.len == 0 && p->advanced < advanced) {
            advanced = p->advanced;
            oldest = key;
        }
    }
    if (oldest)
        (void)gn_map_remove(&o->publishers, oldest);
}

/* Returns the delivery state of the frame's publisher, and creates it if necessary. Returns NULL if that fails. */
static struct publisher *publisher_of(struct gn_gossip_order *o, const struct gn_gossip_kept *m)
{
    void *value = gn_map_get(&o->publishers, m->frame + GN_GOSSIP_PUBLISHER_AT);
    struct publisher *p = value;
    if (!p) {
        if (gn_map_len(&o->publishers) == PUBLISHERS_MAX)
            forget_oldest_publisher(o);
        if (gn_map_add(&o->publishers, &value, m->frame + GN_GOSSIP_PUBLISHER_AT) != GN_OK)
            return NULL;
        p = value;
        /* A publisher that joined before this node may have sent messages that this node must not expect. */
        *p = (struct publisher){.session = m->session, .next = m->session > o->joined + 1U ? 1U : 0};
        gn_heap_init(&p->waiting, is_published_before);
    }
    if (m->session > p->session) {
        p->session = m->session;
        p->next = 1;
    }
    return p;
}

/* On a busy machine, the timer delivers its portions more slowly than frames are added. Frames that wait here are not
 * forwarded and slow no publisher, so they would fill the budget. Each new frame therefore releases two frames. */
static void keep_pace(struct gn_gossip_order *o, struct publisher *p)
{
    for (unsigned i = 0; i < 2U && !gn_gossip_outbox_is_busy(o->core->out); i++) {
        const struct gn_gossip_kept *m = first_waiting_frame(p);
        if (m && m->number <= p->next)
            deliver_first_frame(o, p);
    }
}

void gn_gossip_order_deliver(struct gn_gossip_order *o, struct gn_gossip_kept *m, bool has_overtaken)
{
    struct publisher *p = publisher_of(o, m);
    if (!p) {
        (void)deliver_frame(o, m, 0, true);
        return;
    }
    gn_heap_insert(&p->waiting, &m->waiting);
    if (p->next == 0 && first_waiting_frame(p) == m && (!has_overtaken || m->number == 1U))
        p->next = m->number;
    if (m->number == p->next)
        p->advanced = o->core->now;
    if (first_waiting_frame(p) == m)
        deliver_waiting_frames(o, p, 0);
    else
        keep_pace(o, p);
}

void gn_gossip_order_timer(struct gn_gossip_order *o, gn_time_us awaited_since)
{
    void *value = NULL;
    o->due = GN_TIME_NEVER;
    for (uint32_t cursor = 0; gn_map_next(&o->publishers, &cursor, NULL, &value);)
        deliver_waiting_frames(o, value, awaited_since);
}

bool gn_gossip_order_skip(struct gn_gossip_order *o)
{
    struct publisher *longest = NULL;
    void *value = NULL;
    for (uint32_t cursor = 0; gn_map_next(&o->publishers, &cursor, NULL, &value);)
        if (((struct publisher *)value)->waiting.len > (longest ? longest->waiting.len : 0))
            longest = value;
    if (longest)
        deliver_first_frame(o, longest);
    return longest != NULL;
}

gn_time_us gn_gossip_order_due(const struct gn_gossip_order *o)
{
    return o->due;
}

void gn_gossip_order_counts(const struct gn_gossip_order *o, struct gn_gossip_topic_info *out)
{
    out->delivered = o->delivered;
    out->missed = o->missed;
}

/* ---- Creation and destruction ---- */

enum gn_err gn_gossip_order_new(struct gn_gossip_order **out, struct gn_gossip_core *core,
                                struct gn_gossip_history *history, const struct gn_id *topic)
{
    struct gn_gossip_order *o = gn_alloc_zeroed(core->env->alloc, 1, sizeof *o);
    *out = o;
    if (!o)
        return GN_E_NO_MEMORY;
    o->core = core;
    o->history = history;
    o->topic = *topic;
    o->joined = core->wall;
    o->due = GN_TIME_NEVER;
    gn_map_init(&o->publishers, core->env->alloc, GN_ID_BYTES, sizeof(struct publisher), PUBLISHERS_MAX);
    gn_gossip_core_key_map(core, &o->publishers);
    return GN_OK;
}

void gn_gossip_order_free(struct gn_gossip_order *o)
{
    void *value = NULL;
    if (!o)
        return;
    for (uint32_t cursor = 0; gn_map_next(&o->publishers, &cursor, NULL, &value);)
        for (struct gn_heap_node *n; (n = gn_heap_pop(&((struct publisher *)value)->waiting));)
            gn_gossip_history_evict(o->history, GN_CONTAINER_OF(n, struct gn_gossip_kept, waiting));
    gn_map_fini(&o->publishers);
    gn_alloc_free(o->core->env->alloc, o);
}

bool gn_gossip_order_is_sound(const struct gn_gossip_order *o)
{
    void *value = NULL;
    for (uint32_t cursor = 0; gn_map_next(&o->publishers, &cursor, NULL, &value);) {
        const struct publisher *p = value;
        if (!gn_heap_is_sound(&p->waiting) || (p->waiting.len > 0 && o->due == GN_TIME_NEVER))
            return false;
    }
    return true;
}
