/* overlay/gossip/history.c - remembers the message ids of a topic's last ten minutes, and caches the messages. */
#include "overlay/gossip/history.h"

#include <string.h>

#include "base/check.h"
#include "base/map.h"

#define SEEN_FIRST 32U
#define SEEN_MAX 65536U
/* Number of minutes for which a checksum of the message ids is kept. It covers GN_GOSSIP_KEPT_S plus the allowed
 * clock skew. */
#define SUMS 16U
#define CACHE_BYTES ((size_t)1 << 20)
#define SETTLED_S 5U /* Seconds after the end of a minute by which its messages should have reached every member. */

struct minute_sum {
    uint32_t minute; /* The minute that this checksum covers, counted from 1970. */
    uint64_t sum;    /* XOR of the ids of the messages that were published in this minute. */
};

struct gn_gossip_history {
    const struct gn_gossip_core *core;
    gn_wall_s joined;
    struct gn_gossip_seen *seen; /* Ring buffer of the messages seen. Message n is at index n % seen_cap. */
    uint64_t seen_first, seen_next;
    size_t seen_cap;
    struct gn_map positions; /* Maps a 64-bit message id to its position in `seen`. */
    struct minute_sum minutes[SUMS];
    struct gn_list cache; /* Cached messages, oldest first. */
    size_t cache_len, cache_bytes;
};

enum gn_err gn_gossip_history_new(struct gn_gossip_history **out, const struct gn_gossip_core *core)
{
    const struct gn_alloc *alloc = core->env->alloc;
    struct gn_gossip_history *h = gn_alloc_zeroed(alloc, 1, sizeof *h);
    *out = h;
    if (!h)
        return GN_E_NO_MEMORY;
    h->core = core;
    h->joined = core->wall;
    gn_list_init(&h->cache);
    gn_map_init(&h->positions, alloc, sizeof(uint64_t), sizeof(uint64_t), SEEN_MAX + 1U);
    h->seen = gn_alloc_zeroed(alloc, SEEN_FIRST, sizeof *h->seen);
    h->seen_cap = SEEN_FIRST;
    if (h->seen)
        return GN_OK;
    gn_gossip_history_free(h);
    *out = NULL;
    return GN_E_NO_MEMORY;
}

/* ---- Message cache ---- */

void gn_gossip_history_hold(struct gn_gossip_kept *m)
{
    GN_CHECK(m->uses > 0); /* A message without references has already been freed. */
    m->uses++;
}

void gn_gossip_history_release(const struct gn_gossip_history *h, struct gn_gossip_kept *m)
{
    GN_CHECK(m->uses > 0);
    if (--m->uses == 0)
        gn_alloc_free(h->core->env->alloc, m);
}

static void drop_oldest_kept(struct gn_gossip_history *h)
{
    struct gn_list_node *first = gn_list_pop_front(&h->cache);
    GN_CHECK(first != NULL);
    struct gn_gossip_kept *m = GN_CONTAINER_OF(first, struct gn_gossip_kept, node);
    struct gn_gossip_seen *s = gn_gossip_history_find(h, gn_load_u64(m->id.b));
    if (s)
        s->kept = NULL;
    GN_CHECK(h->cache_len > 0 && h->cache_bytes >= m->len);
    h->cache_len--;
    h->cache_bytes -= m->len;
    gn_gossip_history_release(h, m);
}

/* ---- Seen messages ---- */

static struct gn_gossip_seen *seen_at(const struct gn_gossip_history *h, uint64_t position)
{
    return &h->seen[position % h->seen_cap];
}

uint64_t gn_gossip_history_first(const struct gn_gossip_history *h)
{
    return h->seen_first;
}

uint64_t gn_gossip_history_end(const struct gn_gossip_history *h)
{
    return h->seen_next;
}

struct gn_gossip_seen *gn_gossip_history_at(const struct gn_gossip_history *h, uint64_t position)
{
    GN_CHECK(position >= h->seen_first && position < h->seen_next);
    return seen_at(h, position);
}

void gn_gossip_history_size(const struct gn_gossip_history *h, size_t *messages, size_t *bytes)
{
    *messages = h->cache_len;
    *bytes = h->cache_bytes;
}

struct gn_gossip_seen *gn_gossip_history_find(const struct gn_gossip_history *h, uint64_t id)
{
    const uint64_t *position = gn_map_get(&h->positions, &id);
    return position ? seen_at(h, *position) : NULL;
}

static void forget_oldest(struct gn_gossip_history *h)
{
    GN_CHECK(h->seen_first < h->seen_next);
    struct gn_gossip_seen *s = seen_at(h, h->seen_first);
    while (s->kept) /* Evict cached messages, oldest first, until this message has left the cache. */
        drop_oldest_kept(h);
    (void)gn_map_remove(&h->positions, &s->id);
    h->seen_first++;
}

static bool grow_seen(struct gn_gossip_history *h)
{
    size_t cap = h->seen_cap * 2U;
    struct gn_gossip_seen *seen = gn_alloc_zeroed(h->core->env->alloc, cap, sizeof *seen);
    if (!seen)
        return false;
    for (uint64_t i = h->seen_first; i < h->seen_next; i++)
        seen[i % cap] = *seen_at(h, i);
    gn_alloc_free(h->core->env->alloc, h->seen);
    h->seen = seen;
    h->seen_cap = cap;
    return true;
}

void gn_gossip_history_expire(struct gn_gossip_history *h)
{
    while (h->seen_first < h->seen_next && seen_at(h, h->seen_first)->at + GN_GOSSIP_KEPT_S < h->core->wall)
        forget_oldest(h);
}

static void add_to_sum(struct gn_gossip_history *h, uint32_t at, uint64_t id)
{
    struct minute_sum *m = &h->minutes[at / 60U % SUMS];
    if (m->minute != at / 60U)
        *m = (struct minute_sum){.minute = at / 60U};
    m->sum ^= id;
}

struct gn_gossip_kept *gn_gossip_history_keep(struct gn_gossip_history *h, const struct gn_gossip_frame *f,
                                              const struct gn_id *id, struct gn_slice frame)
{
    size_t cache_max = h->core->config.cache_bytes ? h->core->config.cache_bytes : CACHE_BYTES;
    uint64_t short_id = gn_load_u64(id->b), position = h->seen_next;
    gn_gossip_history_expire(h);
    if (h->seen_next - h->seen_first == SEEN_MAX)
        forget_oldest(h);
    if (h->seen_next - h->seen_first == h->seen_cap && !grow_seen(h))
        return NULL;
    struct gn_gossip_kept *m = gn_alloc_zeroed(h->core->env->alloc, 1, sizeof *m + frame.len);
    if (!m)
        return NULL;
    if (gn_map_set(&h->positions, &short_id, &position) != GN_OK) {
        gn_alloc_free(h->core->env->alloc, m);
        return NULL;
    }
    m->id = *id;
    m->arrived = h->core->now;
    m->uses = 1;
    m->len = (uint32_t)frame.len;
    memcpy(m->frame, frame.data, frame.len);
    GN_CHECK(h->seen_next - h->seen_first < h->seen_cap);
    h->seen_next++;
    *seen_at(h, position) = (struct gn_gossip_seen){.id = short_id, .kept = m, .at = f->at};
    gn_list_push_back(&h->cache, &m->node);
    h->cache_len++;
    h->cache_bytes += frame.len;
    add_to_sum(h, f->at, short_id);
    while (h->cache_bytes > cache_max && h->cache_len > 1U)
        drop_oldest_kept(h);
    return m;
}

void gn_gossip_history_free(struct gn_gossip_history *h)
{
    if (!h)
        return;
    while (h->cache_len > 0)
        drop_oldest_kept(h);
    gn_map_fini(&h->positions);
    gn_alloc_free(h->core->env->alloc, h->seen);
    gn_alloc_free(h->core->env->alloc, h);
}

void gn_gossip_history_forget_links(struct gn_gossip_history *h, uint16_t links)
{
    for (uint64_t i = h->seen_first; i < h->seen_next; i++) {
        seen_at(h, i)->knows &= (uint16_t)~links;
        seen_at(h, i)->owed &= (uint16_t)~links;
    }
}

/* ---- Window comparison ---- */

static uint64_t sum_of(const struct gn_gossip_history *h, uint32_t minute)
{
    const struct minute_sum *m = &h->minutes[minute % SUMS];
    return m->minute == minute ? m->sum : 0;
}

void gn_gossip_history_sums(const struct gn_gossip_history *h, struct gn_gossip_window *out)
{
    uint32_t minute = (uint32_t)(h->core->wall / 60U), joined = (uint32_t)(h->joined / 60U);
    uint32_t since = minute > joined ? minute - joined : 0;
    *out = (struct gn_gossip_window){.minute = minute};
    out->len = (uint8_t)(since < GN_GOSSIP_MINUTES ? since : GN_GOSSIP_MINUTES);
    for (uint32_t i = 0; i < out->len; i++)
        out->sum[i] = sum_of(h, minute - i);
}

static bool window_covers(const struct gn_gossip_window *w, uint32_t minute)
{
    return minute <= w->minute && w->minute - minute < w->len;
}

size_t gn_gossip_history_differences(const struct gn_gossip_history *h, uint8_t *ids, const struct gn_gossip_window *w,
                                     uint16_t links, bool all)
{
    struct gn_gossip_window ours;
    size_t len = 0;
    bool differs = false;
    gn_gossip_history_sums(h, &ours);
    for (; all && ours.len < GN_GOSSIP_MINUTES; ours.len++)
        ours.sum[ours.len] = sum_of(h, ours.minute - ours.len);
    for (uint32_t i = 0; i < ours.len; i++) {
        uint32_t minute = ours.minute - i;
        bool settled = all || ((uint64_t)minute + 1U) * 60U + SETTLED_S <= h->core->wall;
        ours.sum[i] = settled && window_covers(w, minute) && w->sum[w->minute - minute] != ours.sum[i];
        differs = differs || ours.sum[i];
    }
    for (uint64_t i = h->seen_next; differs && i > h->seen_first && len < GN_GOSSIP_IDS_MAX; i--) {
        const struct gn_gossip_seen *s = seen_at(h, i - 1U);
        if (s->kept && !(s->knows & links) && window_covers(&ours, s->at / 60U) && ours.sum[ours.minute - s->at / 60U])
            gn_store_u64(ids + 8U * len++, s->id);
    }
    return len;
}

bool gn_gossip_history_is_sound(const struct gn_gossip_history *h)
{
    size_t bytes = 0, kept = 0;
    for (uint64_t i = h->seen_first; i < h->seen_next; i++) {
        const struct gn_gossip_seen *s = seen_at(h, i);
        if (gn_gossip_history_find(h, s->id) != s)
            return false;
        kept += s->kept != NULL;
        bytes += s->kept ? s->kept->len : 0;
    }
    return kept == h->cache_len && bytes == h->cache_bytes && gn_map_len(&h->positions) == h->seen_next - h->seen_first;
}
