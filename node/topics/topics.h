/* node/topics/topics.h - gossip topics of this node: subscribers, messages, and the streams between neighbours.
 *
 * Life: gn_topics_new .. gn_topics_close; borrows host, loop, log, crypto. Threads: the loop's. Purity: none.
 *
 * Drives overlay/gossip: carries its frames on QUIC (one stream each way and peer, all topics together), searches and
 * announces members in the DHT, tells subscribers. A topic is joined with its first subscriber and left some time after
 * its last one; a node that publishes without listening is a member for that time, too.
 */
#ifndef GN_NODE_TOPICS_TOPICS_H
#define GN_NODE_TOPICS_TOPICS_H

#include <stdbool.h>
#include <uv.h>

#include "node/host/host.h"
#include "overlay/gossip/gossip.h"

#define GN_TOPICS_NAME_MAX 255U /* bytes of UTF-8 */

struct gn_topics;
struct gn_topics_subscription;

struct gn_topics_config {
    uv_loop_t *loop;
    struct gn_host *host; /* with links */
    const struct gn_alloc *alloc;
    const struct gn_log *log;
    const struct gn_crypto *crypto; /* signs as this node */
    uint8_t net_id[16];
    bool allow_private; /* as in struct gn_overlay_config */
    gn_wall_s epoch;    /* each start of this node has a later one; 0: not known */
};

/* Why a topic has no neighbour. */
enum gn_topics_alone {
    GN_TOPICS_NOT_ALONE, /* it has, or it is too early to say */
    GN_TOPICS_OFFLINE,   /* this node knows no other */
    GN_TOPICS_NOBODY,    /* the DHT names no other member */
    GN_TOPICS_SILENT,    /* members were found, and none answers */
    GN_TOPICS_REFUSED,   /* members answer, and will not have us for a neighbour */
};

/* What a subscriber hears; any may be NULL. Inside of them all functions of this file may be called. */
struct gn_topics_listener {
    void (*message)(void *data, const struct gn_gossip_message *message); /* our own ones, too; borrowed */
    /* A neighbour in the topic came or went: a peer to compare notes with. Those that are there already are told by
     * gn_gossip_neighbours. */
    void (*neighbour)(void *data, const struct gn_contact *peer, bool up);
    /* After some seconds without a neighbour, and when the reason changes; it is over with the first neighbour. */
    void (*alone)(void *data, enum gn_topics_alone why);
};

struct gn_topics_info {
    const char *name; /* "" when it was joined by its target */
    size_t subscribers;
    struct gn_gossip_topic_info gossip;
};

GN_MUST_CHECK enum gn_err gn_topics_new(struct gn_topics **out, const struct gn_topics_config *config);
/* Leaves all topics; subscriptions end without a word. Before gn_host_close. */
void gn_topics_close(struct gn_topics *t);

/* The target of a topic of this name in our network: BLAKE2b-256("ghostnet/1 topic" | net_id | name). */
void gn_topics_target(const struct gn_topics *t, struct gn_id *out, struct gn_slice name);
/* Joins if need be. name is copied, may be empty; listener is borrowed until unsubscribed. FULL: too many topics.
 * LIMIT: the name is too long. NO_MEMORY. */
GN_MUST_CHECK enum gn_err gn_topics_subscribe(struct gn_topics *t, struct gn_topics_subscription **out,
                                              const struct gn_id *target, struct gn_slice name,
                                              const struct gn_topics_listener *listener, void *data);
void gn_topics_unsubscribe(struct gn_topics_subscription *s);
/* To a topic that we are in, at once. Copies. LIMIT: longer than GN_GOSSIP_MESSAGE_MAX. NOT_FOUND: not joined. AGAIN:
 * a neighbour is behind, or this node has published more than 900 messages a second; try again soon. */
GN_MUST_CHECK enum gn_err gn_topics_publish(struct gn_topics *t, const struct gn_id *target, struct gn_slice data);

/* Told once, from the loop: it was published, and `neighbours` got it. CANCELLED: the node ends. */
typedef void (*gn_topics_posted_fn)(void *data, enum gn_err err, size_t neighbours);
struct gn_topics_post;
/* Joins if need be, waits for the first neighbour (4 s, or up to 18 s on a slow network) and for capacity, then
 * publishes. Copies. *post is for gn_topics_post_cancel until `fn` was called. Errors as both above, FULL also when too
 * many wait; then fn is not called. */
GN_MUST_CHECK enum gn_err gn_topics_post(struct gn_topics *t, struct gn_topics_post **post, struct gn_slice name,
                                         struct gn_slice data, gn_topics_posted_fn fn, void *user);
/* The result is not wanted any more: fn is not called. */
void gn_topics_post_cancel(struct gn_topics_post *post);

void gn_topics_network_changed(struct gn_topics *t);

/* ---- Looking in ---- */
const struct gn_gossip *gn_topics_gossip(const struct gn_topics *t);
/* Topic number i; false: there are fewer. Borrowed until the loop goes on. */
bool gn_topics_at(const struct gn_topics *t, struct gn_topics_info *out, size_t i);

#endif
