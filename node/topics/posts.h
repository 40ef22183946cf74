/* node/topics/posts.h - holds the messages of gn_topics_post until their topics can accept them.
 *
 * The posts to one topic are published in order. The module has no timer, so the owner calls gn_topic_posts_run at
 * the deadline. posts.c also implements gn_topics_post_cancel. docs/design/spaces-and-topics.md shows a post's phases.
 */
#ifndef GN_NODE_TOPICS_POSTS_H
#define GN_NODE_TOPICS_POSTS_H

#include "node/topics/topics.h"

/* The time after joining a topic in which a first neighbour is expected. */
#define GN_TOPIC_NEIGHBOUR_WAIT GN_SECONDS(4)

struct gn_topic_listing;
struct gn_topic_posts;

/* A post's hold on its topic. The topic stays joined, and the pointers stay valid, until `unsubscribe` is called. */
struct gn_topic_hold {
    struct gn_topics_subscription *subscription;
    struct gn_topic_listing *listing;
    gn_time_us joined_at; /* When the node joined the topic. */
};

/* All pointers are borrowed until gn_topic_posts_free. */
struct gn_topic_posts_config {
    const struct gn_alloc *alloc;
    struct gn_host *host;
    const struct gn_gossip *gossip;
    /* Subscribes for a post and fills `out`. If the result is GN_E_FULL, the post tries again later. */
    enum gn_err (*subscribe)(void *owner, struct gn_topic_hold *out, const struct gn_id *target, struct gn_slice name,
                             const struct gn_topics_listener *listener, void *data);
    void (*unsubscribe)(struct gn_topics_subscription *s);
    /* Publishes to the subscribed topic. If the result is GN_E_AGAIN, the post tries again later. */
    enum gn_err (*publish)(struct gn_topics_subscription *s, struct gn_slice data);
    /* Reports that a post was added or has finished. The deadline can also change in gn_topic_posts_run and in the
     * callbacks of `listener`, which do not report the change. */
    void (*on_deadline)(void *owner);
    void *owner;
};

/* Creates an empty queue. Returns GN_E_NO_MEMORY on failure. */
GN_MUST_CHECK enum gn_err gn_topic_posts_new(struct gn_topic_posts **out, const struct gn_topic_posts_config *config);
/* Ends all posts with GN_E_CANCELLED. */
void gn_topic_posts_cancel_all(struct gn_topic_posts *posts);
/* Frees `posts`, which must be empty or NULL. */
void gn_topic_posts_free(struct gn_topic_posts *posts);

struct gn_topic_post_request {
    struct gn_id target;
    struct gn_slice name, data; /* The caller must have checked both lengths. */
    gn_topics_posted_fn fn;
    void *user;
};

/* Queues a copy of the request. Returns GN_E_FULL if 1,024 posts are waiting, or GN_E_NO_MEMORY. */
GN_MUST_CHECK enum gn_err gn_topic_posts_add(struct gn_topic_posts *posts, struct gn_topics_post **post,
                                             const struct gn_topic_post_request *request);
/* Returns true if a post has yet to be published to `target`. */
bool gn_topic_posts_has_unpublished(const struct gn_topic_posts *posts, const struct gn_id *target);
/* Returns the time at which the next post is due, or GN_TIME_NEVER. */
gn_time_us gn_topic_posts_deadline(const struct gn_topic_posts *posts);
/* Advances the posts that are due, and calls the callbacks of those that finish. */
void gn_topic_posts_run(struct gn_topic_posts *posts);

#endif
