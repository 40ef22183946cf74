/* overlay/gossip/eviction.c - chooses the frames that are evicted when the budget is full. */
#include "overlay/gossip/eviction.h"

#include "base/check.h"
#include "base/minmax.h"
#include "overlay/gossip/feeds.h"
#include "overlay/gossip/outbox.h"

#define VICTIM_PARTS 64U /* A search visits all topics, so the chosen topic loses this part of its cache. */
#define SMALL_PARTS 8U   /* A topic is small if all topics of its size would use only this part of the budget. */
#define SPARED_PARTS 4U  /* The frames of quiet feeds may take only this part of the budget from the backlogs. */

static struct gn_gossip_kept *first_listed(const struct gn_list *list)
{
    return gn_list_object(gn_list_first(list), offsetof(struct gn_gossip_kept, node));
}

/* Counts the posts that are evicted while a neighbour waits for them, and that no other node has. */
static void count_lost_posts(struct gn_gossip_feed *f, const struct gn_gossip_kept *m)
{
    bool is_awaited = false;
    GN_GOSSIP_EACH_LINK (i, f->feeds) {
        if (f->readers[i].sent > m->number && f->readers[i].start <= m->number)
            return;
        is_awaited = is_awaited || f->readers[i].sent <= m->number;
    }
    if (!is_awaited || f->confirmed > m->number)
        return;
    const uint32_t posts = gn_gossip_feed_count_posts(f, m->number) - gn_gossip_feed_count_posts(f, m->end);
    f->feeds->evicted += posts;
    f->feeds->core->counters.evicted += posts;
}

static void evict_first_frame(struct gn_gossip_feed *f)
{
    if (f->posts > 0)
        count_lost_posts(f, gn_gossip_log_first(&f->log));
    gn_gossip_feed_evict(f);
}

/* The weight is the product of size and age, so a burst displaces the old messages of other topics before its own. A
 * small topic keeps its frames for returning members. */
static uint64_t released_weight(const struct gn_gossip_feeds *fs, size_t topics)
{
    const struct gn_gossip_kept *m = first_listed(&fs->released);
    if (!m || fs->cost * topics <= fs->core->budget / SMALL_PARTS)
        return m != nullptr;
    return fs->cost * ((fs->core->now - m->arrived + GN_SECONDS(1)) / GN_MS(1));
}

static bool evict_released_frames(struct gn_gossip_core *c)
{
    struct gn_gossip_feeds *victim = nullptr;
    size_t topics = 0;
    uint64_t most = 0;
    GN_LIST_FOR (n, &c->topics)
        topics++;
    GN_LIST_EACH (struct gn_gossip_feeds, fs, node, &c->topics) {
        const uint64_t weight = released_weight(fs, topics);
        victim = weight > most ? fs : victim;
        most = gn_max(most, weight);
    }
    if (!victim)
        return false;
    const size_t kept = victim->cost - victim->cost / VICTIM_PARTS;
    for (struct gn_gossip_kept *m; victim->cost >= kept && (m = first_listed(&victim->released));)
        evict_first_frame(m->feed);
    return true;
}

static bool evict_spared_frame(struct gn_gossip_core *c)
{
    struct gn_gossip_feeds *victim = nullptr;
    GN_LIST_EACH (struct gn_gossip_feeds, fs, node, &c->topics)
        if (!gn_list_is_empty(&fs->spared) && (!victim || fs->cost > victim->cost))
            victim = fs;
    const struct gn_gossip_kept *oldest = victim ? first_listed(&victim->spared) : nullptr;
    if (!oldest)
        return false;
    evict_first_frame(oldest->feed);
    return true;
}

/* A feed's last frame weighs the least. */
static uint64_t weight_of_backlog(const struct gn_gossip_feed *f)
{
    return f->log.len + f->early.len > 1U ? f->log.cost + f->early.cost : f->log.len + f->early.len;
}

/* The largest topic comes first. A stranger could otherwise fill one topic with many short
 * backlogs, and so displace the windows of all other topics. */
static bool is_longer_backlog(const struct gn_gossip_feed *f, const struct gn_gossip_feed *other)
{
    return f->feeds == other->feeds ? weight_of_backlog(f) > weight_of_backlog(other)
                                    : f->feeds->cost > other->feeds->cost;
}

/* Returns the longest backlog of the largest topic, or NULL. Stores the cost of all backlogs in `total`. */
static struct gn_gossip_feed *find_longest_backlog(const struct gn_gossip_core *c, uint64_t *total)
{
    struct gn_gossip_feed *longest = nullptr;
    *total = 0;
    GN_LIST_EACH (struct gn_gossip_feed, f, backlog, &c->backlogs) {
        *total += f->log.cost + f->early.cost;
        if (weight_of_backlog(f) > 0 && (!longest || is_longer_backlog(f, longest)))
            longest = f;
    }
    return longest;
}

/* A frame that waits is delivered first, so that this node's own subscribers receive it. */
static void shorten_backlog(struct gn_gossip_feed *f)
{
    if (f->log.len == 0 || (f->log.len == 1U && f->early.len > 0))
        (void)gn_gossip_feed_deliver(f);
    if (f->log.len > 0)
        evict_first_frame(f);
    gn_gossip_feed_wake(f);
}

void gn_gossip_eviction_run(struct gn_gossip_core *c)
{
    while (c->cached_bytes > c->budget) {
        if (evict_released_frames(c))
            continue;
        uint64_t backlogs = 0;
        struct gn_gossip_feed *longest = find_longest_backlog(c, &backlogs);
        const bool may_spare = longest && c->cached_bytes - backlogs <= c->budget / SPARED_PARTS;
        if (!may_spare && evict_spared_frame(c))
            continue;
        GN_CHECK(longest != nullptr); /* Each frame belongs to a backlog, or to one of the two lists. */
        if (longest->log.len <= 1U && gn_gossip_outbox_is_busy(c->out))
            return;
        shorten_backlog(longest);
    }
}
