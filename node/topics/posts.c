/* node/topics/posts.c - the queue of messages that are published without a subscription. */
#include "node/topics/posts.h"

#include <string.h>

#include "base/check.h"
#include "base/list.h"
#include "base/os_clock.h"
#include "node/topics/discovery.h"

/* Maximum time that a message waits to be published. It must be less than the 20 s timeout of `ghostnet publish`. */
#define POST_TIMEOUT GN_SECONDS(18)
#define PUBLISH_RETRY GN_MS(20) /* The retry interval while neighbours are congested or the rate limit is reached. */
/* The interval at which a waiting message checks whether its topic can be joined, or the joining has ended. */
#define POST_POLL GN_MS(250)
/* A subscriber that starts together with a post is listed in the DHT after this time. */
#define RECHECK_AFTER GN_MS(200)
#define POSTS_MAX 1024U

enum post_phase {
    POST_QUEUED,    /* The post waits until its topic can be joined. */
    POST_JOINED,    /* The post waits for a neighbour, for earlier posts and for sending capacity. */
    POST_PUBLISHED, /* The post waits only for the number of neighbours that lead to a subscriber. */
};

struct gn_topics_post {
    struct gn_list_node node;
    struct gn_topic_posts *posts;
    enum post_phase phase;
    struct gn_topic_hold hold; /* The hold is valid after POST_QUEUED. */
    struct gn_id target;
    uint8_t name[GN_TOPICS_NAME_MAX];
    size_t name_len;
    gn_time_us due;   /* When to try publishing next. */
    gn_time_us until; /* The deadline after which a failed attempt to publish is not retried. */
    gn_topics_posted_fn fn;
    void *user;
    size_t len;
    uint8_t bytes[];
};

struct gn_topic_posts {
    struct gn_topic_posts_config config;
    struct gn_list queue;
    size_t queue_len;
};

static bool publish_if_due(struct gn_topics_post *p);

static void end_post(struct gn_topics_post *p, enum gn_err err, size_t neighbours)
{
    struct gn_topic_posts *posts = p->posts;
    gn_topics_posted_fn fn = p->fn;
    void *user = p->user;
    gn_topics_post_cancel(p);
    posts->config.on_deadline(posts->config.owner);
    fn(user, err, neighbours);
}

/* Returns the time at which `wait` has passed since the topic was joined. A slow network lengthens the wait. */
static gn_time_us time_after_join(const struct gn_topics_post *p, gn_time_us wait)
{
    GN_CHECK(p->phase != POST_QUEUED);
    const gn_time_us stretched = gn_overlay_stretch(gn_host_overlay(p->posts->config.host), wait);
    return gn_time_min(gn_time_add(p->hold.joined_at, stretched), p->until);
}

/* If the node joined long ago, waiting longer does not help. Nor does a post wait after a search has found nobody. A
 * subscriber that starts later requests the message, and gn_topics_flush leaves time for that. */
static gn_time_us neighbour_deadline(const struct gn_topics_post *p)
{
    const bool is_deserted = gn_topic_listing_result(p->hold.listing) == GN_TOPIC_SEARCH_DESERTED;
    return time_after_join(p, is_deserted ? 0 : GN_TOPIC_NEIGHBOUR_WAIT);
}

/* Ends a published post and returns true, unless a new neighbour may still lead the message to a subscriber. */
static bool report_if_known(struct gn_topics_post *p)
{
    const gn_time_us now = gn_os_clock_now();
    const struct gn_gossip_reach reach = gn_gossip_reach(p->posts->config.gossip, &p->target, GN_GOSSIP_INTEREST_ALL);
    const bool awaits_recheck = reach.neighbours == 0 && gn_topic_listing_needs_recheck(p->hold.listing) &&
                                now < time_after_join(p, GN_TOPIC_NEIGHBOUR_WAIT);
    if (awaits_recheck && now >= time_after_join(p, RECHECK_AFTER))
        gn_topic_listing_recheck(p->hold.listing);
    if (awaits_recheck || (reach.neighbours == 0 && now < (reach.is_pending ? p->until : neighbour_deadline(p)))) {
        p->due = gn_time_add(now, PUBLISH_RETRY);
        return false;
    }
    end_post(p, GN_OK, reach.neighbours);
    return true;
}

/* Returns true if a post before the position `at` has yet to be published to `target`. */
static bool has_earlier_post(const struct gn_topic_posts *posts, const struct gn_list_node *at,
                             const struct gn_id *target)
{
    while ((at = gn_list_prev(&posts->queue, at))) {
        const struct gn_topics_post *p = GN_CONTAINER_OF_CONST(at, struct gn_topics_post, node);
        if (gn_id_eq(&p->target, target))
            return p->phase != POST_PUBLISHED;
    }
    return false;
}

bool gn_topic_posts_has_unpublished(const struct gn_topic_posts *posts, const struct gn_id *target)
{
    return has_earlier_post(posts, &posts->queue.ends, target);
}

static void on_neighbour(void *data, const struct gn_contact *peer, bool up)
{
    (void)peer;
    if (up)
        (void)publish_if_due(data);
}

static const struct gn_topics_listener post_listener = {.neighbour = on_neighbour};

static enum gn_err join_for_post(struct gn_topics_post *p)
{
    const struct gn_topic_posts_config *config = &p->posts->config;
    const enum gn_err err =
        config->subscribe(config->owner, &p->hold, &p->target, gn_slice_of(p->name, p->name_len), &post_listener, p);
    if (!err)
        p->phase = POST_JOINED;
    return err;
}

/* Tries to publish a waiting message. Returns true if the post has finished, successfully or not, and false if it
 * keeps waiting. */
static bool publish_if_due(struct gn_topics_post *p)
{
    struct gn_topic_posts *posts = p->posts;
    gn_time_us now = gn_os_clock_now();
    if (p->phase == POST_PUBLISHED)
        return report_if_known(p);
    enum gn_err err = p->phase == POST_QUEUED ? join_for_post(p) : GN_OK;
    if (err == GN_E_FULL && now < p->until) {
        p->due = gn_time_add(now, POST_POLL);
        return false;
    }
    if (err) {
        end_post(p, err, 0);
        return true;
    }
    size_t neighbours = gn_gossip_neighbours(posts->config.gossip, &p->target, NULL, 0);
    const gn_time_us alone_until = neighbour_deadline(p);
    if (neighbours == 0 && now < alone_until) {
        const bool is_searching = gn_topic_listing_result(p->hold.listing) == GN_TOPIC_SEARCH_PENDING;
        p->due = is_searching ? gn_time_add(now, PUBLISH_RETRY) : alone_until;
        return false;
    }
    const gn_time_us joining_until = gn_time_min(p->until, p->hold.joined_at + POST_TIMEOUT);
    if (neighbours == 0 && gn_topic_listing_is_joining(p->hold.listing) && now < joining_until) {
        p->due = gn_time_add(now, POST_POLL);
        return false;
    }
    err = has_earlier_post(posts, &p->node, &p->target)
              ? GN_E_AGAIN
              : posts->config.publish(p->hold.subscription, gn_slice_of(p->bytes, p->len));
    if (err == GN_E_AGAIN && now < p->until) {
        p->due = (now / PUBLISH_RETRY + 1U) * PUBLISH_RETRY; /* All waiting posts retry together, in their order. */
        return false;
    }
    if (err) {
        end_post(p, err, 0);
        return true;
    }
    p->phase = POST_PUBLISHED;
    return report_if_known(p);
}

enum gn_err gn_topic_posts_add(struct gn_topic_posts *posts, struct gn_topics_post **post,
                               const struct gn_topic_post_request *request)
{
    const struct gn_slice name = request->name, data = request->data;
    GN_CHECK(name.len <= GN_TOPICS_NAME_MAX);
    if (posts->queue_len == POSTS_MAX)
        return GN_E_FULL;
    struct gn_topics_post *p = gn_alloc_zeroed(posts->config.alloc, 1, sizeof *p + data.len);
    if (!p)
        return GN_E_NO_MEMORY;
    *p = (struct gn_topics_post){
        .posts = posts, .fn = request->fn, .user = request->user, .len = data.len, .name_len = name.len};
    p->due = gn_os_clock_now();
    p->until = gn_time_add(p->due, POST_TIMEOUT);
    if (data.len > 0)
        memcpy(p->bytes, data.data, data.len);
    p->target = request->target;
    if (name.len > 0)
        memcpy(p->name, name.data, name.len);
    gn_list_push_back(&posts->queue, &p->node);
    posts->queue_len++;
    *post = p;
    posts->config.on_deadline(posts->config.owner);
    return GN_OK;
}

void gn_topics_post_cancel(struct gn_topics_post *p)
{
    struct gn_topic_posts *posts = p->posts;
    if (p->phase != POST_QUEUED)
        posts->config.unsubscribe(p->hold.subscription);
    gn_list_remove(&p->node);
    posts->queue_len--;
    gn_alloc_free(posts->config.alloc, p);
}

gn_time_us gn_topic_posts_deadline(const struct gn_topic_posts *posts)
{
    gn_time_us due = GN_TIME_NEVER;
    GN_LIST_FOR (n, &posts->queue)
        due = gn_time_min(due, GN_CONTAINER_OF(n, struct gn_topics_post, node)->due);
    return due;
}

void gn_topic_posts_run(struct gn_topic_posts *posts)
{
    gn_time_us now = gn_os_clock_now();
    struct gn_list_node *n = gn_list_first(&posts->queue);
    while (n) {
        struct gn_topics_post *p = GN_CONTAINER_OF(n, struct gn_topics_post, node);
        /* The callback of a finished post may cancel other posts, so restart from the head of the list. */
        n = p->due <= now && publish_if_due(p) ? gn_list_first(&posts->queue) : gn_list_next(&posts->queue, n);
    }
}

void gn_topic_posts_cancel_all(struct gn_topic_posts *posts)
{
    for (struct gn_list_node *n; (n = gn_list_first(&posts->queue));)
        end_post(GN_CONTAINER_OF(n, struct gn_topics_post, node), GN_E_CANCELLED, 0);
}

enum gn_err gn_topic_posts_new(struct gn_topic_posts **out, const struct gn_topic_posts_config *config)
{
    struct gn_topic_posts *posts = gn_alloc_zeroed(config->alloc, 1, sizeof *posts);
    *out = posts;
    if (!posts)
        return GN_E_NO_MEMORY;
    posts->config = *config;
    gn_list_init(&posts->queue);
    return GN_OK;
}

void gn_topic_posts_free(struct gn_topic_posts *posts)
{
    if (posts)
        gn_alloc_free(posts->config.alloc, posts);
}
