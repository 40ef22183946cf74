/* overlay/gossip/feeds.c - the table of feeds, and the path of a frame from its arrival to its eviction.
 *
 * This file asserts these invariants:
 *
 * 1. A feed delivers each number at most once, and in ascending order.
 * 2. Only a verified feed has frames.
 * 3. The cost of a topic is the sum of the costs of its frames.
 */
#include "overlay/gossip/feeds.h"

#include <string.h>

#include "base/check.h"
#include "base/minmax.h"

#define VERIFIED_MAX 4096U
#define UNVERIFIED_MAX 512U
#define REPLACED_MAX 65536U /* The size of each of the two maps of replaced feeds. */
#define ENGINE_FEEDS_MAX 32768U
#define CROWDED_MAX \
    32U /* This limit replaces VERIFIED_MAX and UNVERIFIED_MAX while the engine has ENGINE_FEEDS_MAX feeds. */
#define IDLE_KEPT 256U /* This many feeds never expire, so that they can report a loss after any pause. */
#define UNVERIFIED_FOR GN_MINUTES(2)
/* The date of each frame is refused after this time, so a forgotten feed cannot be replayed. */
#define VERIFIED_FOR GN_SECONDS(GN_GOSSIP_KEPT_S + GN_GOSSIP_SKEW_S)

/* ---- Positions ---- */

unsigned gn_gossip_feeds_link_of(const struct gn_gossip_feeds *fs, const struct gn_gossip_peer *peer)
{
    GN_GOSSIP_EACH_LINK (i, fs)
        if (fs->links[i].peer == peer)
            return i;
    return GN_GOSSIP_NO_LINK;
}

gn_time_us gn_gossip_feeds_age(const struct gn_gossip_feeds *fs)
{
    return gn_time_sub(fs->core->now, fs->known_since) + fs->head_start;
}

uint64_t gn_gossip_feed_offset(const struct gn_gossip_feed *f, uint32_t number)
{
    const struct gn_gossip_kept *m = gn_gossip_log_find(&f->log, number);
    return m ? m->offset : f->end;
}

uint32_t gn_gossip_feed_gap_end(const struct gn_gossip_feed *f, uint32_t number)
{
    const struct gn_gossip_kept *m = gn_gossip_log_find(&f->log, number);
    const uint32_t end = m ? m->number : f->next;
    return end > number ? end : 0;
}

uint32_t gn_gossip_feed_count_posts(const struct gn_gossip_feed *f, uint32_t number)
{
    const struct gn_gossip_kept *m = gn_gossip_log_find(&f->log, number);
    return m ? f->posts - m->posts_before : 0;
}

/* Returns the first number among the last frames that have all arrived at `since` or later. */
static uint32_t first_number_since(const struct gn_gossip_feed *f, gn_time_us since)
{
    size_t i = f->log.len;
    while (i > 0 && gn_gossip_log_at(&f->log, i - 1U)->arrived >= since)
        i--;
    return i < f->log.len ? gn_gossip_log_at(&f->log, i)->number : f->next;
}

/* The limit and `sent_end` stay, because a neighbour must not escape either by repeating its greeting. */
void gn_gossip_feed_rewind(struct gn_gossip_feed *f, unsigned link)
{
    struct gn_gossip_reader *r = &f->readers[link];
    const uint32_t start = first_number_since(f, f->feeds->links[link].since);
    *r = (struct gn_gossip_reader){.start = start,
                                   .sent = start,
                                   .sent_end = r->sent_end,
                                   .told = start,
                                   .limit = gn_max(r->limit, f->end),
                                   .raise_at = r->raise_at,
                                   .has_lower_floor = r->has_lower_floor,
                                   .note_at = r->note_at,
                                   .must_note = r->must_note};
}

void gn_gossip_feed_wake(struct gn_gossip_feed *f)
{
    gn_timer_set(&f->feeds->core->timers, &f->timer, f->feeds->core->now);
}

/* ---- Frames ---- */

static void free_kept_frame(struct gn_gossip_feeds *fs, struct gn_gossip_kept *m)
{
    GN_CHECK(fs->frames > 0 && fs->cost >= gn_gossip_kept_cost(m));
    fs->frames--;
    fs->cost -= gn_gossip_kept_cost(m);
    fs->core->cached_bytes -= gn_gossip_kept_cost(m);
    gn_list_remove(&m->node);
    gn_alloc_free(fs->core->env->alloc, m);
}

struct gn_gossip_kept *gn_gossip_feed_keep(struct gn_gossip_feed *f, const struct gn_gossip_frame *frame,
                                           const struct gn_id *id, struct gn_slice bytes)
{
    struct gn_gossip_core *c = f->feeds->core;
    GN_CHECK(f->next > 0 && frame->number >= f->next);
    struct gn_gossip_kept *m = gn_alloc_resize(c->env->alloc, nullptr, sizeof *m + bytes.len);
    if (!m)
        return nullptr;
    *m = (struct gn_gossip_kept){.feed = f,
                                 .id = *id,
                                 .arrived = c->now,
                                 .number = frame->number,
                                 .end = frame->number + frame->count,
                                 .len = (uint32_t)bytes.len};
    memcpy(m->frame, bytes.data, bytes.len);
    f->feeds->frames++;
    f->feeds->cost += gn_gossip_kept_cost(m);
    c->cached_bytes += gn_gossip_kept_cost(m);
    if (gn_gossip_log_insert(&f->early, c->env->alloc, m) == GN_OK)
        return m;
    free_kept_frame(f->feeds, m);
    return nullptr;
}

static void emit_delivery(struct gn_gossip_feed *f, const struct gn_gossip_kept *m)
{
    struct gn_gossip_feeds *fs = f->feeds;
    const uint32_t count = m->end - m->number;
    const struct gn_gossip_effect fx = {.type = GN_GOSSIP_FX_DELIVER,
                                        .topic = fs->target,
                                        .message = {.id = m->id,
                                                    .publisher = f->publisher,
                                                    .session = f->session,
                                                    .number = m->number,
                                                    .at = gn_load_u32(m->frame + GN_GOSSIP_DATE_AT),
                                                    .missed = m->number - f->next,
                                                    .hops = m->frame[GN_GOSSIP_HOPS_AT],
                                                    .is_batched = count > 1U,
                                                    .following = count - 1U}};
    gn_gossip_emit(fs->core, &fx, gn_slice_of(m->frame + GN_GOSSIP_MESSAGE_HEAD, m->len - GN_GOSSIP_MESSAGE_HEAD));
    fs->delivered += count;
    fs->missed += fx.message.missed;
    fs->core->counters.delivered += count;
    fs->core->counters.missed += fx.message.missed;
}

enum gn_err gn_gossip_feed_deliver(struct gn_gossip_feed *f)
{
    struct gn_gossip_feeds *fs = f->feeds;
    struct gn_gossip_kept *m = gn_gossip_log_pop(&f->early, fs->core->env->alloc);
    GN_CHECK(m->number >= f->next);
    if (gn_gossip_log_insert(&f->log, fs->core->env->alloc, m)) {
        free_kept_frame(fs, m);
        return GN_E_NO_MEMORY;
    }
    if (!m->is_repeat)
        emit_delivery(f, m);
    m->offset = f->end;
    m->posts_before = f->posts;
    f->end += gn_gossip_kept_cost(m);
    f->next = m->end;
    f->check = gn_gossip_kept_check(m);
    f->advanced = fs->core->now;
    gn_list_move_back(&fs->verified, &f->node);
    return GN_OK;
}

/* A feed's last frame is never released, because its number shows a neighbour how many messages were lost. */
void gn_gossip_feed_release(struct gn_gossip_feed *f, uint64_t offset)
{
    struct gn_gossip_kept *m = nullptr;
    while ((m = gn_gossip_log_find(&f->log, f->released)) && m->offset < offset && m->end < f->next) {
        gn_list_move_back(&f->feeds->released, &m->node);
        f->released = m->end;
    }
}

void gn_gossip_feed_spare(struct gn_gossip_feed *f)
{
    for (size_t i = f->log.len; i > 0 && !gn_list_is_linked(&gn_gossip_log_at(&f->log, i - 1U)->node); i--)
        gn_list_push_back(&f->feeds->spared, &gn_gossip_log_at(&f->log, i - 1U)->node);
}

void gn_gossip_feed_evict(struct gn_gossip_feed *f)
{
    free_kept_frame(f->feeds, gn_gossip_log_pop(&f->log, f->feeds->core->env->alloc));
}

/* ---- The table ---- */

uint64_t gn_gossip_feeds_key(const struct gn_gossip_feeds *fs, const struct gn_id *publisher, uint32_t session)
{
    const struct gn_crypto *crypto = fs->core->env->crypto;
    struct gn_id hash;
    uint8_t number[4];
    gn_store_u32(number, session);
    const struct gn_slice pieces[] = {gn_slice_of(publisher->b, GN_ID_BYTES), gn_slice_of(number, sizeof number),
                                      gn_slice_str("ghostnet/1 feed")};
    crypto->hash(crypto->ctx, &hash, nullptr, pieces, GN_ARRAY_LEN(pieces));
    return gn_load_u64(hash.b);
}

struct gn_gossip_feed *gn_gossip_feeds_find(const struct gn_gossip_feeds *fs, uint64_t key)
{
    struct gn_gossip_feed **f = gn_map_get(&fs->by_key, &key);
    return f ? *f : nullptr;
}

static size_t limit_of(const struct gn_gossip_feeds *fs, size_t usual)
{
    return fs->core->feeds < ENGINE_FEEDS_MAX ? usual : CROWDED_MAX;
}

static struct gn_gossip_feed *create_feed(struct gn_gossip_feeds *fs, uint64_t key, unsigned link)
{
    struct gn_gossip_feed *f = gn_alloc_zeroed(fs->core->env->alloc, 1, sizeof *f);
    if (!f || gn_map_set(&fs->by_key, &key, &f)) {
        gn_alloc_free(fs->core->env->alloc, f);
        return nullptr;
    }
    *f = (struct gn_gossip_feed){
        .feeds = fs,
        .key = key,
        .named_by = link,
        .advanced = fs->core->now,
        .repair = {.source = GN_GOSSIP_NO_LINK, .sender = GN_GOSSIP_NO_LINK, .former = GN_GOSSIP_NO_LINK}};
    for (unsigned i = 0; i < GN_GOSSIP_FEED_LINKS; i++)
        f->readers[i].raise_at = f->readers[i].note_at = GN_TIME_NEVER;
    gn_timer_init(&f->timer, GN_GOSSIP_TIMER_FEED);
    gn_list_push_back(&fs->unverified, &f->node);
    fs->core->feeds++;
    if (link != GN_GOSSIP_NO_LINK)
        fs->links[link].unverified++;
    return f;
}

static void count_against(struct gn_gossip_feed *f, unsigned link)
{
    if (f->named_by != GN_GOSSIP_NO_LINK)
        f->feeds->links[f->named_by].unverified--;
    f->named_by = link;
    if (link != GN_GOSSIP_NO_LINK)
        f->feeds->links[link].unverified++;
}

static void free_feed(struct gn_gossip_feed *f)
{
    struct gn_gossip_feeds *fs = f->feeds;
    struct gn_gossip_core *c = fs->core;
    GN_CHECK(f->next > 0 || f->log.len + f->early.len == 0);
    while (f->log.len > 0)
        gn_gossip_feed_evict(f);
    while (f->early.len > 0)
        free_kept_frame(fs, gn_gossip_log_pop(&f->early, c->env->alloc));
    count_against(f, GN_GOSSIP_NO_LINK);
    fs->verified_len -= f->next > 0;
    fs->busy_len -= f->flow.is_busy;
    c->busy_topics -= f->flow.is_busy && fs->busy_len == 0;
    c->held -= f->flow.held;
    c->feeds--;
    gn_list_remove(&f->node);
    gn_list_remove(&f->noting);
    gn_list_remove(&f->blocked);
    gn_list_remove(&f->backlog);
    gn_timer_cancel(&c->timers, &f->timer);
    (void)gn_map_remove(&fs->by_key, &f->key);
    gn_alloc_free(c->env->alloc, f);
}

static struct gn_gossip_feed *first_feed(const struct gn_list *list)
{
    return gn_list_object(gn_list_first(list), offsetof(struct gn_gossip_feed, node));
}

/* Returns the longest idle feed of another node. The topic must have two verified feeds. */
static struct gn_gossip_feed *longest_idle_feed(struct gn_gossip_feeds *fs)
{
    GN_CHECK(fs->verified_len > 1U);
    if (fs->own && first_feed(&fs->verified) == fs->own)
        gn_list_move_back(&fs->verified, &fs->own->node);
    return first_feed(&fs->verified);
}

/* The membership then counts as younger, so that neighbours do not send the forgotten frames again. */
static void forget_feed(struct gn_gossip_feed *f)
{
    f->feeds->known_since = gn_time_max(f->feeds->known_since, f->advanced + 1U);
    f->feeds->head_start = 0;
    free_feed(f);
}

/* The date of the feed's frames may still be accepted, so its number must be kept. Returns false without memory. */
static bool replace_feed(struct gn_gossip_feed *f)
{
    struct gn_gossip_feeds *fs = f->feeds;
    if (gn_map_len(&fs->replaced[0]) == REPLACED_MAX) {
        struct gn_map older = fs->replaced[1];
        gn_map_fini(&older);
        fs->replaced[1] = fs->replaced[0];
        fs->replaced[0] = older;
    }
    if (gn_map_len(&fs->replaced[0]) == 0)
        gn_gossip_core_key_map(fs->core, &fs->replaced[0]);
    if (gn_map_set(&fs->replaced[0], &f->key, &f->next))
        return false;
    fs->replaced_at = fs->core->now;
    forget_feed(f);
    return true;
}

uint32_t gn_gossip_feeds_replaced_next(const struct gn_gossip_feeds *fs, uint64_t key)
{
    const uint32_t *next = gn_map_get(&fs->replaced[0], &key);
    next = next ? next : gn_map_get(&fs->replaced[1], &key);
    return next ? *next : 0;
}

static void forget_replaced_feeds(struct gn_gossip_feeds *fs)
{
    gn_map_fini(&fs->replaced[0]);
    gn_map_fini(&fs->replaced[1]);
}

struct gn_gossip_feed *gn_gossip_feeds_name(struct gn_gossip_feeds *fs, uint64_t key, unsigned link)
{
    return fs->links[link].unverified < limit_of(fs, UNVERIFIED_MAX) ? create_feed(fs, key, link) : nullptr;
}

struct gn_gossip_feed *gn_gossip_feeds_start(struct gn_gossip_feeds *fs, const struct gn_gossip_frame *first)
{
    const uint64_t key = gn_gossip_feeds_key(fs, &first->publisher, first->session);
    const uint32_t replaced_next = gn_gossip_feeds_replaced_next(fs, key);
    if (fs->verified_len >= limit_of(fs, VERIFIED_MAX) && !replace_feed(longest_idle_feed(fs)))
        return nullptr;
    struct gn_gossip_feed *f = gn_gossip_feeds_find(fs, key);
    f = f ? f : create_feed(fs, key, GN_GOSSIP_NO_LINK);
    if (!f)
        return nullptr;
    GN_CHECK(f->next == 0);
    /* An older session may have had messages that this node must not expect. */
    const gn_wall_s known_s = gn_time_sub(fs->core->wall, gn_gossip_feeds_age(fs) / GN_SECONDS(1));
    f->next = replaced_next > 0 ? replaced_next : first->session > known_s + 1U ? 1U : first->number;
    f->publisher = first->publisher;
    f->session = first->session;
    f->advanced = fs->core->now;
    count_against(f, GN_GOSSIP_NO_LINK);
    gn_list_move_back(&fs->verified, &f->node);
    fs->verified_len++;
    GN_GOSSIP_EACH_LINK (i, fs) {
        struct gn_gossip_reader *r = &f->readers[i];
        r->start = r->told = f->next;
        r->sent = gn_gossip_reader_position(r);
    }
    return f;
}

void gn_gossip_feeds_forget_link(struct gn_gossip_feeds *fs, unsigned link)
{
    GN_LIST_FOR_SAFE (n, after, &fs->unverified) {
        struct gn_gossip_feed *f = GN_CONTAINER_OF(n, struct gn_gossip_feed, node);
        GN_GOSSIP_EACH_LINK (i, fs)
            if (f->named_by == link && i != link && f->readers[i].needs > 0 && fs->links[i].unverified < UNVERIFIED_MAX)
                count_against(f, i);
        if (f->named_by == link)
            free_feed(f);
    }
    GN_CHECK(fs->links[link].unverified == 0);
}

/* A neighbour that is still catching up needs the last frame, which shows how many messages that neighbour has lost. */
static bool has_expired_frame(const struct gn_gossip_feed *f)
{
    GN_GOSSIP_EACH_LINK (i, f->feeds)
        if (f->log.len == 1U && f->readers[i].supply != GN_GOSSIP_SUPPLY_TREE && f->readers[i].needs < f->next)
            return false;
    return f->log.len > 0 && f->feeds->core->now - gn_gossip_log_first(&f->log)->arrived > GN_SECONDS(GN_GOSSIP_KEPT_S);
}

void gn_gossip_feeds_expire(struct gn_gossip_feeds *fs)
{
    const gn_time_us now = fs->core->now;
    GN_LIST_EACH (struct gn_gossip_feed, f, node, &fs->verified)
        while (has_expired_frame(f))
            gn_gossip_feed_evict(f);
    while (fs->verified_len > IDLE_KEPT && now - longest_idle_feed(fs)->advanced > VERIFIED_FOR)
        forget_feed(longest_idle_feed(fs));
    for (struct gn_gossip_feed *f; (f = first_feed(&fs->unverified)) && now - f->advanced > UNVERIFIED_FOR;)
        free_feed(f);
    if (now - fs->replaced_at > VERIFIED_FOR)
        forget_replaced_feeds(fs);
}

bool gn_gossip_feeds_are_sound(const struct gn_gossip_feeds *fs)
{
    size_t len = 0, busy = 0, cost = 0, unverified = 0;
    GN_LIST_EACH (const struct gn_gossip_feed, f, node, &fs->verified) {
        const struct gn_gossip_kept *last = gn_gossip_log_last(&f->log), *early = gn_gossip_log_first(&f->early);
        const bool is_ordered = (!last || last->end == f->next) && (!early || early->number >= f->next);
        if (!is_ordered || !gn_gossip_log_is_sound(&f->log) || !gn_gossip_log_is_sound(&f->early) ||
            (early && !gn_timer_is_set(&f->timer)))
            return false;
        len++;
        busy += f->flow.is_busy;
        cost += (size_t)(f->log.cost + f->early.cost);
    }
    GN_GOSSIP_EACH_LINK (i, fs)
        unverified += (size_t)gn_min(fs->links[i].unverified, UNVERIFIED_MAX);
    return len == fs->verified_len && len <= VERIFIED_MAX && len + unverified == gn_map_len(&fs->by_key) &&
           busy == fs->busy_len && cost == fs->cost;
}

/* ---- Creation and destruction ---- */

void gn_gossip_feeds_init(struct gn_gossip_feeds *fs, struct gn_gossip_core *core, struct gn_gossip_peers *peers,
                          const struct gn_id *target)
{
    *fs = (struct gn_gossip_feeds){
        .core = core, .peers = peers, .target = *target, .tag = gn_load_u64(target->b), .known_since = core->now};
    gn_map_init(&fs->by_key, core->env->alloc, sizeof(uint64_t), sizeof(struct gn_gossip_feed *), 0);
    gn_gossip_core_key_map(core, &fs->by_key);
    for (size_t i = 0; i < GN_ARRAY_LEN(fs->replaced); i++)
        gn_map_init(&fs->replaced[i], core->env->alloc, sizeof(uint64_t), sizeof(uint32_t), REPLACED_MAX);
    gn_list_init(&fs->verified);
    gn_list_init(&fs->unverified);
    gn_list_init(&fs->released);
    gn_list_init(&fs->spared);
    gn_list_init(&fs->noting);
    gn_timer_init(&fs->notes_timer, GN_GOSSIP_TIMER_NOTES);
    gn_list_push_back(&core->topics, &fs->node);
}

void gn_gossip_feeds_fini(struct gn_gossip_feeds *fs)
{
    for (struct gn_gossip_feed *f; (f = first_feed(&fs->verified)) || (f = first_feed(&fs->unverified));)
        free_feed(f);
    GN_CHECK(fs->cost == 0 && fs->busy_len == 0);
    gn_map_fini(&fs->by_key);
    forget_replaced_feeds(fs);
    gn_timer_cancel(&fs->core->timers, &fs->notes_timer);
    gn_list_remove(&fs->node);
}
