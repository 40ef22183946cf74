/* overlay/gossip/tree.c - Plumtree broadcast: eager push along a tree, IHAVE on the other links, and GRAFT for
 * repair. */
#include "overlay/gossip/tree.h"

#include <string.h>

#include "base/check.h"
#include "base/map.h"
#include "overlay/gossip/order.h"
#include "overlay/gossip/outbox.h"

#define LABEL "ghostnet/1 g" /* Domain separator for signatures, because the same key also signs records. */
/* Messages that were published while this node had no neighbour are sent to its first new neighbour, if they are at
 * most this many seconds old. */
#define UNSENT_S 10U
/* A neighbour that was lost may only have been paused. For this many seconds after the last neighbour was lost,
 * publishing waits once the unsent messages have AWAIT_BYTES, so that the cache still has them when it returns. */
#define AWAIT_S 30U
#define AWAIT_BYTES (256U * 1024U)
#define DUPLICATES_MAX \
    3U /* A link is switched to lazy push (pruned) after this many consecutive duplicate messages. \
        */
/* For payloads of more than LARGE bytes, a link is switched to lazy push after this many duplicate messages. */
#define DUPLICATES_LARGE 1U
#define LARGE 1200U
#define DUPLICATES_WITHIN GN_SECONDS(60)
#define IHAVE_EVERY GN_MS(200) /* Message ids are batched for this long before an IHAVE is sent. */
#define GRAFT_DELAY_MIN GN_MS(80)
#define GRAFT_DELAY_MAX GN_MS(400)
#define GRAFT_RETRY_MIN GN_MS(300)
#define GRAFT_IDS_MAX 256U /* Maximum number of messages that one GRAFT frame requests. */
#define MISSING_MAX 4096U
#define SKEW_S 300U /* A publisher's clock may be ahead by this many seconds. */
#define SESSIONS_AHEAD 60U
/* After this long, all messages from the minute in which a member joined have expired. */
#define CATCH_UP_FOR GN_SECONDS(GN_GOSSIP_KEPT_S + 60U)
/* A message that is published this soon after joining may have reached no subscriber, so it counts as recent for
 * JOINING_PUSH_S. */
#define JOINING_FOR GN_SECONDS(20)
#define JOINING_PUSH_S 60U
#define CATCH_UP_SKEW_S 5U    /* Allowance for the publisher's clock when a catch-up request is answered. */
#define CATCH_UP_PUSH_MAX 64U /* Maximum number of this node's own messages that are sent in reply to one request. */

/* The broadcast state of one neighbour. */
struct branch {
    struct gn_gossip_peer *peer; /* The neighbour on this link, or NULL if the link has none. */
    bool eager;
    bool is_owed;            /* Messages for this neighbour were held back because its stream was full. */
    uint8_t duplicates;      /* Number of consecutive duplicate messages from this neighbour. */
    gn_time_us duplicate_at; /* Arrival time of the last duplicate. */
    /* Messages before this position in the message history have already been announced to this neighbour. */
    uint64_t announced_until;
};

/* A message that was announced by IHAVE but has not arrived yet. */
struct missing {
    gn_time_us since; /* Time at which a neighbour first announced the message. */
    gn_time_us due;
    /* Bit masks of links. `announced` has the links that announced the message, and `asked` the links that were sent
     * a GRAFT for it. */
    uint16_t announced, asked;
    /* The id was found by comparing summaries of recent messages, so requesting the message does not change the
     * broadcast tree. */
    bool old;
};

struct gn_gossip_tree {
    struct gn_gossip_core *core;
    struct gn_gossip_peers *peers;
    struct gn_timer *timer;
    struct gn_gossip_history *history;
    struct gn_gossip_order *order;
    struct gn_id target;
    uint64_t tag;
    /* This node's session number in the topic, and the sequence number of the last message that it published. */
    uint32_t session, number;
    gn_time_us joined;
    struct branch branches[GN_GOSSIP_LINKS];
    /* Position in the message history of the first message that was published while this node had no neighbour. */
    uint64_t unsent;
    size_t unsent_bytes;    /* Size of the frames that were published since the last neighbour was removed. */
    struct gn_id awaited;   /* The last neighbour that was removed. */
    gn_time_us await_until; /* End of the wait for `awaited`, or 0 if that peer has left the topic. */
    gn_time_us ihave_at;    /* Time of the next IHAVE batch, or GN_TIME_NEVER if there is nothing to announce. */
    /* The position at which the message history ended when the previous IHAVE batch was sent. */
    uint64_t announced_until;
    struct gn_map missing; /* Maps a 64-bit message id to struct missing. */
    gn_time_us graft_at;
    gn_time_us parent_srtt_us; /* Round-trip time of the peer that delivered the last new message. */
    gn_time_us lag_us;         /* Smoothed delay between a message's IHAVE and its arrival by eager push. */
    gn_time_us lag_dev_us;     /* Mean deviation of `lag_us`. */
    uint64_t received, published, duplicates;
};

/* ---- Sending ---- */

static uint16_t bit_of(const struct gn_gossip_tree *t, const struct branch *b)
{
    return (uint16_t)(1U << (b - t->branches));
}

static struct branch *branch_at(struct gn_gossip_tree *t, unsigned link)
{
    GN_CHECK(link < GN_GOSSIP_LINKS && t->branches[link].peer != NULL);
    return &t->branches[link];
}

/* Sets the timer to the earliest deadline. Must be called after any deadline changes. */
static void schedule_tree_timer(struct gn_gossip_tree *t)
{
    gn_time_us due = gn_time_min(t->ihave_at, t->graft_at);
    gn_timer_set(&t->core->timers, t->timer, gn_time_min(due, gn_gossip_order_due(t->order)));
}

static void hash_of(const struct gn_gossip_tree *t, struct gn_id *out, const struct gn_gossip_frame *f)
{
    uint8_t head[12];
    gn_store_u32(head, f->session);
    gn_store_u32(head + 4, f->number);
    gn_store_u32(head + 8, f->at);
    struct gn_slice pieces[] = {gn_slice_str(LABEL), gn_slice_of(t->target.b, GN_ID_BYTES),
                                gn_slice_of(f->publisher.b, GN_ID_BYTES), gn_slice_of(head, sizeof head), f->data};
    const struct gn_crypto *crypto = t->core->env->crypto;
    crypto->hash(crypto->ctx, out, NULL, pieces, GN_ARRAY_LEN(pieces));
}

static struct gn_slice signed_bytes(uint8_t out[44], const struct gn_id *id)
{
    memcpy(out, LABEL, 12);
    memcpy(out + 12, id->b, GN_ID_BYTES);
    return gn_slice_of(out, 44);
}

/* Returns true if the neighbour's stream is full. The message is then sent by gn_gossip_tree_writable. */
static bool defer_if_full(const struct gn_gossip_tree *t, struct branch *b, struct gn_gossip_seen *seen)
{
    if (!gn_gossip_peer_is_full(b->peer))
        return false;
    seen->owed |= bit_of(t, b);
    b->is_owed = true;
    return true;
}

static void send_kept(struct gn_gossip_tree *t, const struct branch *b, struct gn_gossip_seen *seen)
{
    struct gn_gossip_effect fx = {.type = GN_GOSSIP_FX_SEND, .peer = *gn_gossip_peer_contact(b->peer)};
    GN_CHECK(seen->kept != NULL);
    gn_gossip_emit(t->core, &fx, gn_slice_of(seen->kept->frame, seen->kept->len));
    seen->knows |= bit_of(t, b);
}

void gn_gossip_tree_writable(struct gn_gossip_tree *t, unsigned link)
{
    struct branch *b = branch_at(t, link);
    const uint64_t end = b->is_owed ? gn_gossip_history_end(t->history) : 0;
    b->is_owed = false;
    for (uint64_t i = gn_gossip_history_first(t->history); i < end; i++) {
        struct gn_gossip_seen *seen = gn_gossip_history_at(t->history, i);
        if (seen->kept && (seen->owed & ~seen->knows & bit_of(t, b)))
            send_kept(t, b, seen);
    }
}

/* Sends a message to the eager neighbours that lack it, and schedules an IHAVE for the lazy neighbours. */
static void push_to_tree(struct gn_gossip_tree *t, struct gn_gossip_kept *m, struct gn_gossip_seen *seen)
{
    struct gn_gossip_core *c = t->core;
    size_t at = 0;
    bool stored = false;
    for (size_t i = 0; i < GN_GOSSIP_LINKS; i++) {
        struct branch *b = &t->branches[i];
        if (!b->peer || (seen->knows & (1U << i)) || !b->eager || defer_if_full(t, b, seen))
            continue;
        struct gn_gossip_effect fx = {.type = GN_GOSSIP_FX_SEND, .peer = *gn_gossip_peer_contact(b->peer)};
        fx.data.len = m->len;
        stored = stored || gn_gossip_outbox_bytes(c->out, &at, gn_slice_of(m->frame, m->len));
        if (!stored || !gn_gossip_outbox_push(c->out, &fx, at)) {
            c->counters.effects_lost++;
            continue;
        }
        seen->knows |= (uint16_t)(1U << i);
    }
    if (t->ihave_at == GN_TIME_NEVER)
        t->ihave_at = gn_time_add(c->now, IHAVE_EVERY);
}

/* Returns true if publishing must wait. A publisher waits for its slowest neighbour, but skips a stalled neighbour
 * if other neighbours can take the message. It also waits for the return of its last neighbour. */
static bool must_wait(const struct gn_gossip_tree *t)
{
    unsigned up = 0, full = 0;
    for (size_t i = 0; i < GN_GOSSIP_LINKS; i++) {
        if (t->branches[i].peer && gn_gossip_peer_holds_back(t->peers, t->branches[i].peer))
            return true;
        up += t->branches[i].peer != NULL;
        full += t->branches[i].peer && gn_gossip_peer_is_full(t->branches[i].peer);
    }
    return up > 0 ? full == up : t->core->now < t->await_until && t->unsent_bytes >= AWAIT_BYTES;
}

enum gn_err gn_gossip_tree_publish(struct gn_gossip_tree *t, struct gn_slice data)
{
    struct gn_gossip_core *c = t->core;
    uint8_t sig[64], text[44];
    if (data.len > GN_GOSSIP_MESSAGE_MAX)
        return GN_E_LIMIT;
    if (must_wait(t))
        return GN_E_AGAIN;
    struct gn_gossip_frame f = {.type = GN_GOSSIP_MESSAGE,
                                .topic = t->tag,
                                .publisher = c->config.self,
                                .session = t->session,
                                .number = t->number + 1U,
                                .at = (uint32_t)c->wall,
                                .data = data};
    struct gn_id id;
    hash_of(t, &id, &f);
    c->env->crypto->sign(c->env->crypto->ctx, sig, signed_bytes(text, &id));
    f.sig = gn_slice_of(sig, sizeof sig);
    uint8_t *bytes = gn_gossip_outbox_scratch(c->out);
    size_t len = gn_gossip_frame_write(bytes, GN_GOSSIP_FRAME_MAX, &f);
    GN_CHECK_SLOW(len == GN_GOSSIP_MESSAGE_HEAD + data.len);
    struct gn_gossip_kept *m = gn_gossip_history_keep(t->history, &f, &id, gn_slice_of(bytes, len));
    if (!m)
        return GN_E_NO_MEMORY;
    t->number++;
    t->unsent_bytes += len;
    t->published++;
    c->counters.published++;
    push_to_tree(t, m, gn_gossip_history_find(t->history, gn_load_u64(id.b)));
    gn_gossip_order_deliver(t->order, m);
    schedule_tree_timer(t);
    return GN_OK;
}

void gn_gossip_tree_begin(struct gn_gossip_tree *t, const struct gn_id *peer)
{
    const bool has_returned = t->core->now < t->await_until && gn_id_eq(peer, &t->awaited);
    uint64_t first = gn_gossip_history_first(t->history);
    for (uint64_t i = t->unsent > first ? t->unsent : first; i < gn_gossip_history_end(t->history); i++) {
        struct gn_gossip_seen *seen = gn_gossip_history_at(t->history, i);
        if (seen->kept && (has_returned || seen->at + UNSENT_S * t->core->second / GN_SECONDS(1) >= t->core->wall))
            push_to_tree(t, seen->kept, seen);
    }
}

/* ---- Receiving ---- */

/* Updates the estimate of how long after its IHAVE a message arrives by eager push. The smoothing follows RFC 6298. */
static void learn_lag(struct gn_gossip_tree *t, gn_time_us lag)
{
    gn_time_us off = lag > t->lag_us ? lag - t->lag_us : t->lag_us - lag;
    t->lag_dev_us = (3U * t->lag_dev_us + off) / 4U;
    t->lag_us = (7U * t->lag_us + lag) / 8U;
}

static gn_time_us graft_delay(const struct gn_gossip_tree *t)
{
    gn_time_us span = gn_time_max(2U * t->parent_srtt_us + GN_MS(20), t->lag_us + 4U * t->lag_dev_us);
    return gn_time_min(gn_time_max(span, GRAFT_DELAY_MIN), gn_time_max(GRAFT_DELAY_MAX, t->parent_srtt_us / 2U));
}

/* Switches a link to lazy push and sends PRUNE, unless the link is the last eager link. */
static void prune_link(struct gn_gossip_tree *t, struct branch *b)
{
    unsigned eager = 0;
    for (size_t i = 0; i < GN_GOSSIP_LINKS; i++)
        eager += t->branches[i].peer && t->branches[i].eager;
    if (eager < 2U)
        return;
    b->eager = false;
    b->duplicates = 0;
    t->core->counters.prunes++;
    gn_gossip_send_plain(t->core, gn_gossip_peer_contact(b->peer), GN_GOSSIP_PRUNE, t->tag, 0);
}

/* Handles a duplicate, which shows that the eager link is redundant or slower than a GRAFT. The best link can differ
 * between publishers, so a link is pruned only after several consecutive duplicates. */
static void on_duplicate(struct gn_gossip_tree *t, struct branch *b, const struct gn_gossip_seen *seen, size_t len)
{
    struct gn_gossip_core *c = t->core;
    t->duplicates++;
    c->counters.duplicates++;
    if (!b->eager)
        return;
    if (seen->asked) { /* The tree did deliver the message, so the GRAFT was sent too early. */
        learn_lag(t, gn_time_min(t->lag_us + t->lag_us / 2U + GN_MS(50), GRAFT_DELAY_MAX));
        if (!t->branches[seen->by].eager)
            return;
    }
    if (gn_time_sub(c->now, b->duplicate_at) > DUPLICATES_WITHIN)
        b->duplicates = 0;
    b->duplicates++;
    b->duplicate_at = c->now;
    if (b->duplicates >= (len > LARGE ? DUPLICATES_LARGE : DUPLICATES_MAX))
        prune_link(t, b);
}

static enum gn_err check_message(struct gn_gossip_tree *t, struct gn_gossip_peer *peer, const struct gn_gossip_frame *f,
                                 const struct gn_id *id)
{
    struct gn_gossip_core *c = t->core;
    uint8_t text[44];
    if (f->at + GN_GOSSIP_KEPT_S < c->wall || f->at > c->wall + SKEW_S) {
        c->counters.expired++;
        return GN_E_EXPIRED;
    }
    /* A message over the rate limit is dropped without penalising the peer. A publisher that sends different
     * messages to each neighbour can make honest peers exceed the limit. */
    if (!gn_gossip_peer_take_message(t->peers, peer, &f->publisher)) {
        uint64_t short_id = gn_load_u64(id->b);
        c->counters.limited++;
        /* The peer did send the requested message, so it must not be penalised. */
        (void)gn_map_remove(&t->missing, &short_id);
        return GN_E_QUOTA;
    }
    if (!c->env->crypto->verify(c->env->crypto->ctx, f->sig.data, signed_bytes(text, id), &f->publisher)) {
        c->counters.invalid++;
        return GN_E_AUTH;
    }
    return GN_OK;
}

/* Validates a new message, and adds it to the history with one more hop. `peer` is the neighbour that sent it, or NULL.
 */
static enum gn_err keep_message(struct gn_gossip_tree *t, struct gn_gossip_peer *peer, const struct gn_gossip_frame *f,
                                const struct gn_id *id, struct gn_slice frame)
{
    enum gn_err err = check_message(t, peer, f, id);
    if (err)
        return err;
    struct gn_gossip_kept *m = gn_gossip_history_keep(t->history, f, id, frame);
    if (!m)
        return GN_E_NO_MEMORY;
    m->frame[GN_GOSSIP_HOPS_AT] = (uint8_t)(f->hops < UINT8_MAX ? f->hops + 1U : UINT8_MAX);
    return GN_OK;
}

static void forward_and_deliver(struct gn_gossip_tree *t, struct gn_gossip_seen *seen)
{
    push_to_tree(t, seen->kept, seen);
    gn_gossip_order_deliver(t->order, seen->kept);
    schedule_tree_timer(t);
}

enum gn_err gn_gossip_tree_on_direct(struct gn_gossip_tree *t, const struct gn_gossip_frame *f, struct gn_slice frame)
{
    struct gn_id id;
    hash_of(t, &id, f);
    const uint64_t short_id = gn_load_u64(id.b);
    if (gn_gossip_history_find(t->history, short_id))
        return GN_OK;
    t->received++;
    t->core->counters.received++;
    enum gn_err err = keep_message(t, NULL, f, &id, frame);
    if (err)
        return err;
    (void)gn_map_remove(&t->missing, &short_id);
    forward_and_deliver(t, gn_gossip_history_find(t->history, short_id));
    return GN_OK;
}

enum gn_err gn_gossip_tree_on_message(struct gn_gossip_tree *t, unsigned link, const struct gn_gossip_frame *f,
                                      struct gn_slice frame, bool *fresh)
{
    struct gn_gossip_core *c = t->core;
    struct branch *b = branch_at(t, link);
    *fresh = false;
    struct gn_id id;
    hash_of(t, &id, f);
    uint64_t short_id = gn_load_u64(id.b);
    struct gn_gossip_seen *seen = gn_gossip_history_find(t->history, short_id);
    t->received++;
    c->counters.received++;
    if (seen) {
        seen->knows |= bit_of(t, b);
        on_duplicate(t, b, seen, f->data.len);
        return GN_OK;
    }
    enum gn_err err = keep_message(t, b->peer, f, &id, frame);
    if (err)
        return err;
    seen = gn_gossip_history_find(t->history, short_id);
    seen->knows = bit_of(t, b);
    seen->by = (uint8_t)link;
    const struct missing *missing = gn_map_get(&t->missing, &short_id);
    if (missing) {
        seen->knows |= missing->announced;
        seen->asked = missing->asked != 0;
        c->counters.recovered += missing->asked != 0;
        if (!missing->asked)
            learn_lag(t, gn_time_sub(c->now, missing->since));
        (void)gn_map_remove(&t->missing, &short_id);
    } else {
        /* The peer pushed the message and was the first to do so, which makes this link part of the tree. */
        b->eager = true;
    }
    b->duplicates = 0;
    t->parent_srtt_us = gn_gossip_peer_srtt(b->peer);
    *fresh = true;
    forward_and_deliver(t, seen);
    return GN_OK;
}

void gn_gossip_tree_on_prune(struct gn_gossip_tree *t, unsigned link)
{
    struct branch *b = branch_at(t, link);
    b->eager = false;
    b->duplicates = 0;
}

/* ---- IHAVE ---- */

static void send_ihave(struct gn_gossip_tree *t, struct branch *b, uint64_t until)
{
    uint8_t *ids = gn_gossip_outbox_ids(t->core->out);
    uint16_t bit = bit_of(t, b);
    size_t len = 0;
    uint64_t first = gn_gossip_history_first(t->history);
    for (uint64_t i = b->announced_until > first ? b->announced_until : first; i < until && len < GN_GOSSIP_IDS_MAX;
         i++) {
        struct gn_gossip_seen *s = gn_gossip_history_at(t->history, i);
        if (s->kept && !(s->knows & bit))
            gn_store_u64(ids + 8U * len++, s->id);
    }
    GN_CHECK(b->announced_until < until && until <= gn_gossip_history_end(t->history));
    b->announced_until = until;
    if (len == 0)
        return;
    t->core->counters.announced += len;
    struct gn_gossip_frame f = {.type = GN_GOSSIP_IHAVE, .topic = t->tag, .data = gn_slice_of(ids, 8U * len)};
    gn_gossip_send(t->core, gn_gossip_peer_contact(b->peer), &f);
}

/* Sends the pending announcements. Of two neighbours, the one with the higher id waits one batch longer, so that it
 * need not announce messages that the other has just announced. */
static void send_ihave_to_all(struct gn_gossip_tree *t)
{
    bool more = false;
    for (size_t i = 0; i < GN_GOSSIP_LINKS; i++) {
        struct branch *b = &t->branches[i];
        if (!b->peer)
            continue;
        bool first = gn_id_cmp(&t->core->config.self, &gn_gossip_peer_contact(b->peer)->id) < 0;
        uint64_t until = first ? gn_gossip_history_end(t->history) : t->announced_until;
        if (b->announced_until < until)
            send_ihave(t, b, until);
        more = more || b->announced_until < gn_gossip_history_end(t->history);
    }
    t->announced_until = gn_gossip_history_end(t->history);
    t->ihave_at = more ? gn_time_add(t->core->now, IHAVE_EVERY) : GN_TIME_NEVER;
}

/* ---- GRAFT ---- */

void gn_gossip_tree_on_ihave(struct gn_gossip_tree *t, unsigned link, const struct gn_gossip_frame *f)
{
    const struct branch *b = branch_at(t, link);
    gn_time_us now = t->core->now;
    gn_time_us due = gn_time_add(now, graft_delay(t));
    for (size_t i = 0; i < f->data.len; i += 8U) {
        uint64_t id = gn_load_u64(f->data.data + i);
        struct gn_gossip_seen *seen = gn_gossip_history_find(t->history, id);
        void *value = NULL;
        if (seen) {
            seen->knows |= bit_of(t, b);
            continue;
        }
        enum gn_err err = gn_map_add(&t->missing, &value, &id);
        if (err != GN_OK && err != GN_E_EXISTS)
            /* The table of missing messages is full. The remaining ids are found when neighbours next compare their
             * recent messages. */
            break;
        struct missing *w = value;
        if (err == GN_OK)
            *w = (struct missing){.since = now, .due = due, .old = (f->flags & GN_GOSSIP_OLD) != 0};
        w->announced |= bit_of(t, b);
    }
    t->graft_at = gn_time_min(t->graft_at, due);
    schedule_tree_timer(t);
}

/* Returns the link with the lowest round-trip time that announced the message and was not sent a GRAFT yet, or NULL. */
static struct branch *pick_graft_link(struct gn_gossip_tree *t, const struct missing *w)
{
    struct branch *best = NULL;
    for (size_t i = 0; i < GN_GOSSIP_LINKS; i++) {
        struct branch *b = &t->branches[i];
        if ((w->announced & ~w->asked & (1U << i)) && b->peer &&
            (!best || gn_gossip_peer_srtt(b->peer) < gn_gossip_peer_srtt(best->peer)))
            best = b;
    }
    return best;
}

/* Requests the overdue messages for which this neighbour is the best source. Returns the number of messages
 * requested. */
static size_t send_graft(struct gn_gossip_tree *t, struct branch *b, bool old)
{
    uint8_t *ids = gn_gossip_outbox_ids(t->core->out);
    const gn_time_us now = t->core->now, srtt = gn_gossip_peer_srtt(b->peer);
    const gn_time_us again =
        gn_time_max(srtt > 0 ? 2U * srtt + GN_MS(100) : t->core->second - GN_SECONDS(1), GRAFT_RETRY_MIN);
    const void *key = NULL;
    void *value = NULL;
    size_t len = 0;
    for (uint32_t cursor = 0; len < GRAFT_IDS_MAX && gn_map_next(&t->missing, &cursor, &key, &value);) {
        struct missing *w = value;
        uint64_t id;
        if (w->due > now || w->old != old || pick_graft_link(t, w) != b)
            continue;
        memcpy(&id, key, sizeof id);
        gn_store_u64(ids + 8U * len++, id);
        w->asked |= bit_of(t, b);
        w->due = gn_time_add(now, again);
    }
    if (len == 0)
        return 0;
    if (!old) {
        b->eager = true;
        b->duplicates = 0;
    }
    t->core->counters.grafts++;
    struct gn_gossip_frame f = {.type = GN_GOSSIP_GRAFT, .topic = t->tag, .flags = old ? GN_GOSSIP_OLD : 0};
    f.data = gn_slice_of(ids, 8U * len);
    gn_gossip_send(t->core, gn_gossip_peer_contact(b->peer), &f);
    return len;
}

/* Requests all overdue messages. Returns a bit mask of the links that announced a message but did not send it on
 * request. */
static uint16_t request_missing(struct gn_gossip_tree *t)
{
    gn_time_us now = t->core->now, next = GN_TIME_NEVER;
    const void *key = NULL;
    void *value = NULL;
    uint16_t broken = 0;
    for (size_t i = 0; i < GN_GOSSIP_LINKS; i++) {
        if (!t->branches[i].peer)
            continue;
        (void)send_graft(t, &t->branches[i], false);
        (void)send_graft(t, &t->branches[i], true);
    }
    for (uint32_t cursor = 0; gn_map_next(&t->missing, &cursor, &key, &value);) {
        const struct missing *w = value;
        if (w->due <= now && !pick_graft_link(t, w)) {
            broken |= w->asked; /* A link is reported once, however many messages it failed to send. */
            (void)gn_map_remove(&t->missing, key);
        } else {
            next = gn_time_min(next, gn_time_max(w->due, now + 1U));
        }
    }
    t->graft_at = next;
    return broken;
}

void gn_gossip_tree_on_graft(struct gn_gossip_tree *t, unsigned link, const struct gn_gossip_frame *f)
{
    struct branch *b = branch_at(t, link);
    if (!(f->flags & GN_GOSSIP_OLD)) {
        b->eager = true;
        b->duplicates = 0;
    }
    for (size_t i = 0; i < f->data.len; i += 8U) {
        struct gn_gossip_seen *seen = gn_gossip_history_find(t->history, gn_load_u64(f->data.data + i));
        if (!seen || !seen->kept || (seen->knows & bit_of(t, b)))
            continue; /* A message that was already sent is not repeated, because streams are reliable. */
        if (!defer_if_full(t, b, seen))
            send_kept(t, b, seen);
    }
}

/* ---- Windows ---- */

void gn_gossip_tree_window(const struct gn_gossip_tree *t, struct gn_gossip_window *out)
{
    gn_gossip_history_sums(t->history, out);
}

/* Announces the first `len` ids in the outbox's id buffer, without changing the broadcast tree. */
static void announce_old(struct gn_gossip_tree *t, const struct branch *b, size_t len)
{
    struct gn_gossip_frame f = {.type = GN_GOSSIP_IHAVE, .topic = t->tag, .flags = GN_GOSSIP_OLD};
    f.data = gn_slice_of(gn_gossip_outbox_ids(t->core->out), 8U * len);
    if (len > 0)
        gn_gossip_send(t->core, gn_gossip_peer_contact(b->peer), &f);
}

/* Announces the messages that a neighbour may lack, judging by its per-minute checksums. */
static void compare_windows(struct gn_gossip_tree *t, const struct branch *b, const struct gn_gossip_window *w,
                            bool all)
{
    uint8_t *ids = gn_gossip_outbox_ids(t->core->out);
    announce_old(t, b, gn_gossip_history_differences(t->history, ids, w, bit_of(t, b), all));
}

void gn_gossip_tree_catch_up(struct gn_gossip_tree *t, unsigned link, const struct gn_gossip_window *w)
{
    const struct branch *b = branch_at(t, link);
    const gn_time_us age = gn_time_min(gn_time_sub(t->core->now, t->joined), CATCH_UP_FOR);
    const struct gn_gossip_frame request = {
        .type = GN_GOSSIP_WINDOW, .topic = t->tag, .window.minute = (uint32_t)(age / GN_MS(1))};
    compare_windows(t, b, w, true);
    /* Checksums do not cover the minute in which this node joined. A neighbour that has just joined may be a publisher
     * whose link will not last. */
    if (age < CATCH_UP_FOR || w->len <= 1U)
        gn_gossip_send(t->core, gn_gossip_peer_contact(b->peer), &request);
}

static bool is_own_and_recent(const struct gn_gossip_tree *t, const struct gn_gossip_kept *m)
{
    struct gn_gossip_frame f;
    const bool while_joining = gn_time_sub(m->arrived, t->joined) <= JOINING_FOR;
    const gn_time_us age_max = (while_joining ? JOINING_PUSH_S : UNSENT_S) * t->core->second;
    return gn_time_sub(t->core->now, m->arrived) <= age_max &&
           gn_gossip_frame_read(&f, gn_slice_of(m->frame, m->len)) == GN_OK &&
           gn_id_eq(&f.publisher, &t->core->config.self);
}

/* Answers the catch-up request of a neighbour that joined `age` ago, by announcing the messages from the rest of that
 * minute. This node's own recent messages are sent immediately, because a neighbour that many publishers contact
 * together drops each link before it could request them. */
static void answer_catch_up(struct gn_gossip_tree *t, struct branch *b, gn_time_us age)
{
    const gn_time_us joined = gn_time_sub(t->core->now, age);
    const gn_wall_s joined_s = gn_time_sub(t->core->wall, age / GN_SECONDS(1));
    uint8_t *ids = gn_gossip_outbox_ids(t->core->out);
    size_t len = 0, pushed = 0;
    for (uint64_t i = gn_gossip_history_first(t->history); i < gn_gossip_history_end(t->history); i++) {
        struct gn_gossip_seen *s = gn_gossip_history_at(t->history, i);
        if (!s->kept || (s->knows & bit_of(t, b)) || s->kept->arrived <= joined || s->at + CATCH_UP_SKEW_S < joined_s)
            continue;
        if (pushed < CATCH_UP_PUSH_MAX && is_own_and_recent(t, s->kept)) {
            pushed++;
            if (!defer_if_full(t, b, s))
                send_kept(t, b, s);
        } else if (len < GN_GOSSIP_IDS_MAX && s->at / 60U <= (joined_s + CATCH_UP_SKEW_S) / 60U) {
            gn_store_u64(ids + 8U * len++, s->id);
        }
    }
    announce_old(t, b, len);
}

static void send_window(struct gn_gossip_tree *t, const struct branch *b, uint8_t flags)
{
    struct gn_gossip_frame f = {.type = GN_GOSSIP_WINDOW, .topic = t->tag, .flags = flags};
    gn_gossip_history_sums(t->history, &f.window);
    if (f.window.len > 0)
        gn_gossip_send(t->core, gn_gossip_peer_contact(b->peer), &f);
}

void gn_gossip_tree_check(struct gn_gossip_tree *t, unsigned link)
{
    gn_gossip_history_expire(t->history);
    if (link < GN_GOSSIP_LINKS && gn_gossip_history_end(t->history) > gn_gossip_history_first(t->history))
        send_window(t, branch_at(t, link), GN_GOSSIP_ANSWER);
}

void gn_gossip_tree_on_window(struct gn_gossip_tree *t, unsigned link, const struct gn_gossip_frame *f)
{
    if (f->window.len == 0 && f->flags == 0) {
        answer_catch_up(t, branch_at(t, link), GN_MS((gn_time_us)f->window.minute));
        return;
    }
    if (f->flags & GN_GOSSIP_ANSWER)
        send_window(t, branch_at(t, link), 0);
    compare_windows(t, branch_at(t, link), &f->window, false);
}

/* ---- Adding and removing neighbours ---- */

void gn_gossip_tree_add(struct gn_gossip_tree *t, unsigned link, struct gn_gossip_peer *peer)
{
    GN_CHECK(link < GN_GOSSIP_LINKS && t->branches[link].peer == NULL);
    t->branches[link] =
        (struct branch){.peer = peer, .eager = true, .announced_until = gn_gossip_history_end(t->history)};
}

static unsigned count_branches(const struct gn_gossip_tree *t)
{
    unsigned n = 0;
    for (size_t i = 0; i < GN_GOSSIP_LINKS; i++)
        n += t->branches[i].peer != NULL;
    return n;
}

void gn_gossip_tree_remove(struct gn_gossip_tree *t, unsigned link)
{
    void *value = NULL;
    GN_CHECK(link < GN_GOSSIP_LINKS);
    uint16_t bit = (uint16_t)(1U << link), others = (uint16_t)~bit;
    if (t->branches[link].peer && count_branches(t) == 1U) {
        t->unsent = gn_gossip_history_end(t->history);
        t->unsent_bytes = 0;
        t->awaited = gn_gossip_peer_contact(t->branches[link].peer)->id;
        t->await_until = gn_time_add(t->core->now, AWAIT_S * t->core->second);
    }
    t->branches[link] = (struct branch){.peer = NULL};
    gn_gossip_history_forget_links(t->history, bit);
    for (uint32_t cursor = 0; gn_map_next(&t->missing, &cursor, NULL, &value);) {
        struct missing *w = value;
        w->announced &= others;
        w->asked &= others;
    }
}

void gn_gossip_tree_on_left(struct gn_gossip_tree *t, const struct gn_id *peer)
{
    if (gn_id_eq(peer, &t->awaited))
        t->await_until = 0;
}

/* ---- Timers ---- */

uint16_t gn_gossip_tree_timer(struct gn_gossip_tree *t)
{
    if (t->core->now >= t->ihave_at)
        send_ihave_to_all(t);
    return t->core->now >= t->graft_at ? request_missing(t) : 0;
}

void gn_gossip_tree_skip_gaps(struct gn_gossip_tree *t)
{
    gn_gossip_order_timer(t->order);
    schedule_tree_timer(t);
}

/* ---- Inspection ---- */

bool gn_gossip_tree_is_eager(const struct gn_gossip_tree *t, unsigned link)
{
    return t->branches[link].eager;
}

const struct gn_gossip_peer *gn_gossip_tree_peer(const struct gn_gossip_tree *t, unsigned link)
{
    return t->branches[link].peer;
}

void gn_gossip_tree_info(const struct gn_gossip_tree *t, struct gn_gossip_topic_info *out)
{
    out->received = t->received;
    out->published = t->published;
    out->duplicates = t->duplicates;
    gn_gossip_order_counts(t->order, out);
    gn_gossip_history_size(t->history, &out->cached, &out->cached_bytes);
}

bool gn_gossip_tree_is_sound(const struct gn_gossip_tree *t)
{
    uint16_t up = 0;
    void *value = NULL;
    for (unsigned i = 0; i < GN_GOSSIP_LINKS; i++)
        up |= (uint16_t)(t->branches[i].peer ? 1U << i : 0U);
    for (uint32_t cursor = 0; gn_map_next(&t->missing, &cursor, NULL, &value);) {
        const struct missing *w = value;
        if ((w->announced & ~up) || (w->asked & ~w->announced))
            return false;
    }
    return gn_gossip_history_is_sound(t->history) && gn_gossip_order_is_sound(t->order);
}

/* ---- Creation and destruction ---- */

/* Returns a session number, which is normally the current time. A node that rejoins within a second gets a higher
 * number, so that its messages remain distinct. A previous number far in the future indicates a wrong clock and is
 * ignored. */
static uint32_t choose_session(const struct gn_gossip_core *c)
{
    const uint32_t now = (uint32_t)c->wall, spent = c->spent_session;
    return spent >= now && spent - now < SESSIONS_AHEAD ? spent + 1U : now;
}

enum gn_err gn_gossip_tree_new(struct gn_gossip_tree **out, struct gn_gossip_core *core, struct gn_gossip_peers *peers,
                               struct gn_timer *timer, const struct gn_id *topic)
{
    struct gn_gossip_tree *t = gn_alloc_zeroed(core->env->alloc, 1, sizeof *t);
    *out = t;
    if (!t)
        return GN_E_NO_MEMORY;
    t->core = core;
    t->peers = peers;
    t->timer = timer;
    t->target = *topic;
    t->tag = gn_load_u64(topic->b);
    t->session = choose_session(core);
    t->joined = core->now;
    t->ihave_at = t->graft_at = GN_TIME_NEVER;
    gn_map_init(&t->missing, core->env->alloc, sizeof(uint64_t), sizeof(struct missing), MISSING_MAX);
    gn_gossip_core_key_map(core, &t->missing);
    enum gn_err err = gn_gossip_history_new(&t->history, core);
    if (!err)
        err = gn_gossip_order_new(&t->order, core, t->history, topic);
    if (err) {
        gn_gossip_tree_free(t);
        *out = NULL;
    }
    return err;
}

void gn_gossip_tree_free(struct gn_gossip_tree *t)
{
    if (!t)
        return;
    if (t->number > 0 && choose_session(t->core) <= t->session)
        t->core->spent_session = t->session;
    gn_timer_cancel(&t->core->timers, t->timer);
    /* t->order holds references to cached messages, so it is freed before the history. */
    gn_gossip_order_free(t->order);
    gn_gossip_history_free(t->history);
    gn_map_fini(&t->missing);
    gn_alloc_free(t->core->env->alloc, t);
}
