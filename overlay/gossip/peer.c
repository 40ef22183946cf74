/* overlay/gossip/peer.c - keep-alives, round-trip times and rate limits for the peers that topics share. */
#include "overlay/gossip/peer.h"

#include "base/check.h"
#include "base/map.h"
#include "base/ratelimit.h"

#define KEEPALIVE_MS 5000U
#define RELAXED_FACTOR 3U /* The longer interval must stay well below the idle timeouts of QUIC and of NATs. */
/* A peer gets an unsolicited PONG each time this many bytes have arrived from it. If the peer sends faster than its
 * connection allows, its PINGs are stuck in its own queue, and it would otherwise consider this node dead. */
#define EXTRA_PONG_BYTES 16384U
#define EXTRA_PONG_EVERY GN_SECONDS(2)
#define MISSED_MAX 2U
#define SLOWNESS_MAX 7U
#define LATE GN_MS(750) /* If a timer fires this late, the local node is overloaded and its peers are not to blame. */
/* A peer's set of shared topics may differ from the local set for this long. A frame that changes a link can wait in
 * the queues of both directions, and does so for much longer during a burst. */
#define DIFFERS_SECONDS 4U
#define BUSY_DIFFERS_SECONDS 30U
/* Rate limit for the new frames from one peer, each of which has a signature to verify. */
#define MESSAGES_PER_S 2000U
#define MESSAGES_BURST 8000U
/* A sender stays below that limit, with a margin for frames that are delayed and then arrive together. */
#define SENT_PER_S 1900U
#define SENT_BURST 4000U
/* The driver can report a full stream only between steps, so one step sends about this much to a peer. */
#define STEP_BYTES (128U * 1024U)

/* Rate limit for the messages of one publisher across all peers. It is half of the limit per peer, so that other
 * publishers still get through. */
#define PUBLISHER_PER_S 1000U
#define PUBLISHER_BURST 65536U /* After a partition, all cached frames may arrive in one burst. */
#define PUBLISHERS_MAX 1024U
#define PEERS_MAX (GN_GOSSIP_TOPICS_MAX * GN_GOSSIP_LINKS)

struct gn_gossip_peer {
    struct gn_contact contact;
    uint32_t uses; /* Reference count: the number of topics that have a link to this peer. */
    gn_time_us heard;
    gn_time_us pinged;   /* Time at which the pending PING was sent, or 0 if none is pending. */
    uint8_t missed;      /* Number of consecutive PINGs without a reply. */
    uint64_t difference; /* XOR of `topics` and the value in the peer's last keep-alive. */
    gn_time_us differs_since;
    uint32_t nonce;
    uint64_t topics; /* XOR of the 8-byte ids of the topics in which this peer is a neighbour. */
    gn_time_us srtt_us;
    uint32_t first_nonce;    /* Nonce of the oldest unanswered PING. */
    gn_time_us first_pinged; /* Time at which the oldest unanswered PING was sent, or 0. */
    gn_time_us ponged;       /* Time at which the last PONG was sent. */
    size_t received;         /* Bytes received since the last PONG was sent. */
    uint64_t step;           /* The last step that sent a frame to this peer. */
    size_t step_bytes;
    bool full; /* The stream to this peer accepts no more data. */
    struct gn_ratelimit messages, sent;
};

struct gn_gossip_peers {
    struct gn_gossip_core *core;
    gn_gossip_peer_fn fn;
    void *ctx;
    struct gn_timer timer;
    struct gn_map map; /* Maps a node id to a pointer to struct gn_gossip_peer. */
    struct gn_ratelimit_table publishers;
    unsigned slowness; /* Rises from 0 to SLOWNESS_MAX when this node is slow, and lengthens the keep-alive timeouts. */
    bool is_relaxed;
};

static gn_time_us keepalive_interval(const struct gn_gossip_peers *ps)
{
    return GN_MS(ps->core->config.keepalive_ms ? ps->core->config.keepalive_ms : KEEPALIVE_MS);
}

struct gn_gossip_peer *gn_gossip_peer_find(const struct gn_gossip_peers *ps, const struct gn_id *id)
{
    struct gn_gossip_peer **p = gn_map_get(&ps->map, id->b);
    return p ? *p : NULL;
}

const struct gn_contact *gn_gossip_peer_contact(const struct gn_gossip_peer *p)
{
    return &p->contact;
}

gn_time_us gn_gossip_peer_srtt(const struct gn_gossip_peer *p)
{
    return p->srtt_us;
}

void gn_gossip_peer_set_full(struct gn_gossip_peer *p, bool full)
{
    p->full = full;
}

gn_time_us gn_gossip_peer_admit(const struct gn_gossip_peers *ps, struct gn_gossip_peer *p, size_t len)
{
    const struct gn_gossip_core *c = ps->core;
    if (p->full)
        return GN_TIME_NEVER;
    if (p->step != c->steps)
        p->step_bytes = 0;
    p->step = c->steps;
    /* The pause is random, so that the topics that share this peer take turns. */
    if (p->step_bytes >= STEP_BYTES || !gn_ratelimit_take(&p->sent, gn_gossip_frame_weight(len), c->now))
        return gn_time_add(c->now, gn_rng_jitter(c->env->rng, GN_MS(4), 50));
    p->step_bytes += len;
    return c->now;
}

bool gn_gossip_peer_take_message(struct gn_gossip_peers *ps, struct gn_gossip_peer *p, const struct gn_id *publisher,
                                 size_t len)
{
    const unsigned weight = gn_gossip_frame_weight(len);
    /* The peer's limit is checked first, so that a peer cannot exhaust a publisher's limit with unlimited forged
     * messages. */
    return (!p || gn_ratelimit_take(&p->messages, weight, ps->core->now)) &&
           gn_ratelimit_table_take(&ps->publishers, gn_load_u64(publisher->b), weight, ps->core->now);
}

void gn_gossip_peer_toggle_topic(struct gn_gossip_peer *p, uint64_t topic)
{
    p->topics ^= topic;
}

/* ---- Reference counting ---- */

static gn_time_us due_of(const struct gn_gossip_peers *ps, const struct gn_gossip_peer *p)
{
    const unsigned factor = ps->is_relaxed ? RELAXED_FACTOR : 1U;
    if (p->pinged == 0)
        return gn_time_add(p->heard, factor * keepalive_interval(ps));
    const gn_time_us timeout = gn_time_max(ps->core->second, 4U * p->srtt_us) * (factor + ps->slowness);
    return gn_time_add(p->pinged, timeout << p->missed);
}

static void schedule_peers_timer(struct gn_gossip_peers *ps)
{
    gn_time_us due = GN_TIME_NEVER;
    void *value = NULL;
    for (uint32_t cursor = 0; gn_map_next(&ps->map, &cursor, NULL, &value);)
        due = gn_time_min(due, due_of(ps, *(struct gn_gossip_peer **)value));
    gn_timer_set(&ps->core->timers, &ps->timer, due);
}

struct gn_gossip_peer *gn_gossip_peer_use(struct gn_gossip_peers *ps, const struct gn_contact *contact)
{
    void *value = NULL;
    enum gn_err err = gn_map_add(&ps->map, &value, contact->id.b);
    if (err != GN_OK && err != GN_E_EXISTS)
        return NULL;
    struct gn_gossip_peer **slot = value;
    if (err == GN_OK) {
        *slot = gn_alloc_zeroed(ps->core->env->alloc, 1, sizeof **slot);
        if (!*slot) {
            (void)gn_map_remove(&ps->map, contact->id.b);
            return NULL;
        }
        (*slot)->contact = *contact;
        (*slot)->heard = ps->core->now;
        gn_ratelimit_init(&(*slot)->messages, MESSAGES_PER_S, MESSAGES_BURST, ps->core->now);
        gn_ratelimit_init(&(*slot)->sent, SENT_PER_S, SENT_BURST, ps->core->now);
        if (gn_timer_next(&ps->core->timers) == GN_TIME_NEVER || !gn_timer_is_set(&ps->timer))
            gn_timer_set(&ps->core->timers, &ps->timer, due_of(ps, *slot));
    }
    (*slot)->uses++;
    return *slot;
}

static void close_stream(struct gn_gossip_peers *ps, const struct gn_contact *peer)
{
    struct gn_gossip_effect fx = {.type = GN_GOSSIP_FX_CLOSE, .peer = *peer};
    gn_gossip_emit(ps->core, &fx, gn_slice_of(NULL, 0));
}

void gn_gossip_peer_release(struct gn_gossip_peers *ps, struct gn_gossip_peer *p)
{
    GN_CHECK(p->uses > 0);
    if (--p->uses > 0)
        return;
    GN_CHECK_SLOW(p->topics == 0); /* A peer that no topic uses is not a neighbour in any topic. */
    close_stream(ps, &p->contact);
    (void)gn_map_remove(&ps->map, p->contact.id.b);
    gn_alloc_free(ps->core->env->alloc, p);
}

/* ---- Keep-alives ---- */

static void send_ping(struct gn_gossip_peers *ps, struct gn_gossip_peer *p)
{
    p->pinged = ps->core->now;
    p->nonce = gn_rng_u32(ps->core->env->rng);
    if (p->first_pinged == 0) {
        p->first_pinged = p->pinged;
        p->first_nonce = p->nonce;
    }
    struct gn_gossip_frame f = {.type = GN_GOSSIP_PING, .nonce = p->nonce, .topics = p->topics};
    gn_gossip_send(ps->core, &p->contact, &f);
}

static void report_lost_peer(struct gn_gossip_peers *ps, const struct gn_gossip_peer *p)
{
    struct gn_id id = p->contact.id; /* The id is copied because the callback may free `p`. */
    GN_LOG(ps->core->env->log, GN_LOG_DEBUG, "gossip.peer.lost", GN_F_ID("peer", &id));
    ps->core->counters.links_lost++;
    ps->fn(ps->ctx, &id, GN_GOSSIP_PEER_LOST);
}

void gn_gossip_peer_measure(struct gn_gossip_peers *ps, struct gn_gossip_peer *p)
{
    if (p->srtt_us == 0 && p->pinged == 0)
        send_ping(ps, p);
}

void gn_gossip_peers_timer(struct gn_gossip_peers *ps, bool is_relaxed)
{
    void *value = NULL;
    bool late = false;
    ps->is_relaxed = is_relaxed;
    for (uint32_t cursor = 0; gn_map_next(&ps->map, &cursor, NULL, &value);) {
        struct gn_gossip_peer *p = *(struct gn_gossip_peer **)value;
        gn_time_us due = due_of(ps, p);
        if (ps->core->now < due)
            continue;
        late = late || gn_time_sub(ps->core->now, due) > LATE;
        if (p->pinged > 0 && p->heard > p->pinged) {
            p->pinged = 0; /* Other frames have arrived since the PING, so the peer is alive. */
            p->missed = 0;
            continue;
        }
        if (p->pinged == 0) {
            send_ping(ps, p);
        } else if (late || p->missed + 1U < MISSED_MAX) {
            /* If this node was paused, the PONG may still be queued, so the timeout does not count against the peer. */
            p->missed = (uint8_t)(p->missed + !late);
            send_ping(ps, p);
        } else {
            report_lost_peer(ps, p);
        }
    }
    if (late && ps->slowness < SLOWNESS_MAX)
        ps->slowness++;
    schedule_peers_timer(ps);
}

void gn_gossip_peers_suspect(struct gn_gossip_peers *ps)
{
    void *value = NULL;
    for (uint32_t cursor = 0; gn_map_next(&ps->map, &cursor, NULL, &value);)
        send_ping(ps, *(struct gn_gossip_peer **)value);
    schedule_peers_timer(ps);
}

/* Sends a PONG. `p` is NULL if no topic uses the peer. */
static void send_pong(struct gn_gossip_peers *ps, struct gn_gossip_peer *p, const struct gn_contact *to, uint32_t nonce)
{
    const struct gn_gossip_frame pong = {.type = GN_GOSSIP_PONG, .nonce = nonce, .topics = p ? p->topics : 0};
    gn_gossip_send(ps->core, to, &pong);
    if (p) {
        p->ponged = ps->core->now;
        p->received = 0;
    }
}

void gn_gossip_peer_on_frame(struct gn_gossip_peers *ps, const struct gn_contact *from, size_t len)
{
    struct gn_gossip_peer *p = gn_gossip_peer_find(ps, &from->id);
    if (!p)
        return;
    p->heard = ps->core->now;
    if (from->addr.family != GN_ADDR_NONE)
        p->contact.addr = from->addr;
    p->received += len;
    if (p->received >= EXTRA_PONG_BYTES && gn_time_sub(p->heard, p->ponged) >= EXTRA_PONG_EVERY)
        send_pong(ps, p, from, 0);
}

/* The peer's PING waits behind the frame however few bytes have arrived, so a PONG is always due. */
void gn_gossip_peer_on_partial(struct gn_gossip_peers *ps, const struct gn_contact *from)
{
    gn_gossip_peer_on_frame(ps, from, EXTRA_PONG_BYTES);
}

/* Checks that the peer agrees on the set of shared topics. A lasting difference means that frames were lost with a
 * connection, so the peer's links are reset. */
static void compare_topics(struct gn_gossip_peers *ps, struct gn_gossip_peer *p, const struct gn_gossip_frame *f)
{
    const struct gn_gossip_core *c = ps->core;
    const bool is_busy = p->full || (f->type == GN_GOSSIP_PONG && f->nonce == 0);
    const gn_time_us patience = (is_busy ? BUSY_DIFFERS_SECONDS : DIFFERS_SECONDS) * c->second;
    if ((f->topics ^ p->topics) != p->difference)
        p->differs_since = c->now;
    p->difference = f->topics ^ p->topics;
    if (p->difference == 0 || gn_time_sub(c->now, p->differs_since) < patience)
        return;
    p->difference = 0;
    struct gn_id id = p->contact.id;
    ps->fn(ps->ctx, &id, GN_GOSSIP_PEER_DIFFERS);
}

void gn_gossip_peer_on_keepalive(struct gn_gossip_peers *ps, const struct gn_contact *from,
                                 const struct gn_gossip_frame *f)
{
    struct gn_gossip_peer *p = gn_gossip_peer_find(ps, &from->id);
    if (f->type == GN_GOSSIP_PING) {
        send_pong(ps, p, from, f->nonce);
    } else if (p && p->first_pinged > 0 && (p->first_nonce == f->nonce || (p->pinged > 0 && p->nonce == f->nonce))) {
        gn_time_us rtt = gn_time_sub(ps->core->now, p->first_nonce == f->nonce ? p->first_pinged : p->pinged);
        p->first_pinged = 0;
        p->srtt_us = p->srtt_us ? (7U * p->srtt_us + rtt) / 8U : rtt;
        if (p->missed > 0 && ps->slowness < SLOWNESS_MAX)
            ps->slowness++; /* The peer was alive, so the timeout was too short. */
        else if (p->missed == 0 && ps->slowness > 0)
            ps->slowness--;
        p->pinged = 0;
        p->missed = 0;
    }
    if (p)
        compare_topics(ps, p, f);
    else if (f->type == GN_GOSSIP_PING)
        close_stream(ps, from);
}

void gn_gossip_peers_refuse(struct gn_gossip_peers *ps, const struct gn_contact *to, enum gn_gossip_frame_type type,
                            uint64_t topic, uint8_t flags)
{
    gn_gossip_send_plain(ps->core, to, type, topic, flags);
    if (!gn_gossip_peer_find(ps, &to->id))
        close_stream(ps, to);
}

/* ---- Creation and destruction ---- */

enum gn_err gn_gossip_peers_new(struct gn_gossip_peers **out, struct gn_gossip_core *core, gn_gossip_peer_fn fn,
                                void *ctx)
{
    struct gn_gossip_peers *ps = gn_alloc_zeroed(core->env->alloc, 1, sizeof *ps);
    *out = ps;
    if (!ps)
        return GN_E_NO_MEMORY;
    ps->core = core;
    ps->fn = fn;
    ps->ctx = ctx;
    gn_timer_init(&ps->timer, GN_GOSSIP_TIMER_PEERS);
    gn_map_init(&ps->map, core->env->alloc, GN_ID_BYTES, sizeof(struct gn_gossip_peer *), PEERS_MAX);
    gn_gossip_core_key_map(core, &ps->map);
    gn_ratelimit_table_init(&ps->publishers, core->env->alloc, PUBLISHER_PER_S, PUBLISHER_BURST, PUBLISHERS_MAX);
    gn_ratelimit_table_salt(&ps->publishers, gn_rng_u64(core->env->rng));
    return GN_OK;
}

void gn_gossip_peers_free(struct gn_gossip_peers *ps)
{
    void *value = NULL;
    if (!ps)
        return;
    for (uint32_t cursor = 0; gn_map_next(&ps->map, &cursor, NULL, &value);)
        gn_alloc_free(ps->core->env->alloc, *(struct gn_gossip_peer **)value);
    gn_map_fini(&ps->map);
    gn_ratelimit_table_fini(&ps->publishers);
    gn_timer_cancel(&ps->core->timers, &ps->timer);
    gn_alloc_free(ps->core->env->alloc, ps);
}

size_t gn_gossip_peers_uses(const struct gn_gossip_peers *ps)
{
    size_t uses = 0;
    void *value = NULL;
    for (uint32_t cursor = 0; gn_map_next(&ps->map, &cursor, NULL, &value);)
        uses += (*(struct gn_gossip_peer **)value)->uses;
    return uses;
}
