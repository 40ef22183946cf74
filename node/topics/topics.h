/* node/topics/topics.h - publish and subscribe on gossip topics.
 *
 * The service runs the gossip engine (overlay/gossip) on a host. It carries the frames of all topics over one QUIC
 * stream per peer and direction, and finds the members of a topic through the DHT. The node joins a topic at the
 * first subscription or post, and leaves it a minute after the last one has ended. It stays for up to ten minutes
 * while no neighbour has received its messages.
 *
 * All pointers in the configuration must stay valid until gn_topics_close. All functions must be called on the event
 * loop's thread.
 */
#ifndef GN_NODE_TOPICS_TOPICS_H
#define GN_NODE_TOPICS_TOPICS_H

#include <uv.h>

#include "node/host/host.h"
#include "overlay/gossip/gossip.h"

#define GN_TOPICS_NAME_MAX 255U       /* The maximum length of a topic name, in bytes of UTF-8. */
#define GN_TOPICS_SUBSCRIBED_MAX 256U /* The maximum number of named topics that have a subscription. */

struct gn_memory;
struct gn_topics;
struct gn_topics_subscription;

struct gn_topics_config {
    uv_loop_t *loop;
    struct gn_host *host; /* The host must have QUIC enabled (`links` in its configuration). */
    const struct gn_alloc *alloc;
    const struct gn_log *log;
    const struct gn_crypto *crypto; /* Signs messages with this node's identity key. */
    uint8_t net_id[16];
    bool allow_private; /* Should have the same value as `allow_private` in the host's struct gn_overlay_config. */
    gn_wall_s epoch;    /* A time that increases with every start of this node, or 0 if it is unknown. */
};

/* The reason why a topic has no neighbours. */
enum gn_topics_alone {
    GN_TOPICS_NOT_ALONE, /* The topic has neighbours, or the reason is not known yet. */
    GN_TOPICS_OFFLINE,   /* This node's routing table is empty. */
    GN_TOPICS_NOBODY,    /* The DHT lists no other member of the topic. */
    GN_TOPICS_SILENT,    /* Members were found, but none of them responds. */
    GN_TOPICS_REFUSED,   /* Members respond, but do not accept this node as a neighbour. */
};

/* The callbacks of a subscriber. Each may be NULL. A callback may subscribe, unsubscribe and publish. */
struct gn_topics_listener {
    /* Receives each message, including this node's own. The message is valid only during the call. */
    void (*message)(void *data, const struct gn_gossip_message *message);
    /* Called when a neighbour in the topic is added (`up` is true) or removed. Use gn_gossip_neighbours to list the
     * neighbours that existed before the subscription. */
    void (*neighbour)(void *data, const struct gn_contact *peer, bool up);
    /* Called after the topic has had no neighbour for several seconds, and again when the reason changes. The
     * condition ends when `neighbour` reports a new neighbour. */
    void (*alone)(void *data, enum gn_topics_alone why);
    /* Returns true if the subscriber's program is behind, but makes progress. The topic is then slowed to its floor.
     * This callback runs after each frame, and every 10 ms while the topic is slowed. It must not call the service. */
    bool (*is_behind)(void *data);
};

struct gn_topics_info {
    const char *name; /* The topic's name, or an empty string if the topic was joined by its id alone. */
    size_t subscribers;
    struct gn_gossip_topic_info gossip;
};

/* Counts of the users' messages since the service was created. */
struct gn_topics_counters {
    uint64_t published, unheard; /* `unheard` counts the messages that were published without a neighbour. */
    uint64_t delivered, missed;  /* These count only while the topic has a subscriber on this node. */
    uint64_t dropped;            /* Messages that were passed to gn_topics_note_dropped. */
};

GN_MUST_CHECK enum gn_err gn_topics_new(struct gn_topics **out, const struct gn_topics_config *config);
/* Calls `done` when the neighbours have acknowledged the users' messages, after 2.5 s without progress, or at the time
 * `until`. Call this once, and call gn_topics_close only after `done`. `done` may run before this function returns.
 * `t` may be NULL. */
void gn_topics_flush(struct gn_topics *t, gn_time_us until, void (*done)(void *data), void *data);
/* Returns the sum of gn_topics_unconfirmed for all topics. `t` may be NULL. */
uint64_t gn_topics_unsent(const struct gn_topics *t);
/* Returns the number of messages that no neighbour has received, although their topics have members. `t` may be NULL.
 */
uint64_t gn_topics_undelivered(const struct gn_topics *t);
/* Leaves all topics and frees `t`, which may be NULL. Subscriptions end without a callback, and pending posts fail
 * with GN_E_CANCELLED. Call this before gn_host_close. */
void gn_topics_close(struct gn_topics *t);
/* Limits the budget for messages to a third of the limit of `memory`, which is borrowed and may be NULL. */
void gn_topics_set_memory(struct gn_topics *t, const struct gn_memory *memory);
/* Reserves `bytes` until gn_topics_release. Returns false if all reservations would exceed the size of that budget. */
GN_MUST_CHECK bool gn_topics_reserve(struct gn_topics *t, size_t bytes);
void gn_topics_release(struct gn_topics *t, size_t bytes);

/* Computes the id of the topic `name` in this network, which is BLAKE2b-256("ghostnet/1 topic" | net_id | name). */
void gn_topics_target(const struct gn_topics *t, struct gn_id *out, struct gn_slice name);
/* Subscribes to the topic with the id `target`, and joins the topic if necessary. `name` is copied and may be empty.
 * `listener` must stay valid until gn_topics_unsubscribe. Returns GN_E_FULL beyond GN_TOPICS_SUBSCRIBED_MAX topics,
 * and GN_E_LIMIT if `name` is longer than GN_TOPICS_NAME_MAX. Returns GN_E_NO_MEMORY if allocation fails. */
GN_MUST_CHECK enum gn_err gn_topics_subscribe(struct gn_topics *t, struct gn_topics_subscription **out,
                                              const struct gn_id *target, struct gn_slice name,
                                              const struct gn_topics_listener *listener, void *data);
/* Works like gn_topics_subscribe for a topic without a name. If the topic is the successor of another topic, the
 * subscriber also receives the messages that were published before this node has joined. */
GN_MUST_CHECK enum gn_err gn_topics_subscribe_unnamed(struct gn_topics *t, struct gn_topics_subscription **out,
                                                      const struct gn_id *target, bool is_successor,
                                                      const struct gn_topics_listener *listener, void *data);
void gn_topics_unsubscribe(struct gn_topics_subscription *s);
/* Works like gn_gossip_set_interest for a topic without a name. The service sets the interest of a named topic. */
void gn_topics_set_interest(struct gn_topics_subscription *s, uint64_t interest);
/* Works like gn_gossip_trust for the subscribed topic. */
void gn_topics_trust(struct gn_topics_subscription *s, const struct gn_id *peer, bool is_trusted);
/* Sets the pace of the subscribed topic. Only some members of a slow topic are listed in the DHT. */
void gn_topics_set_pace(struct gn_topics_subscription *s, enum gn_gossip_pace pace);
/* All announcements of a topic are sent to the same few nodes, so most members of a large topic skip theirs. */
bool gn_topics_skips_announcement(enum gn_gossip_pace pace, size_t neighbours, struct gn_rng *rng);
/* Works like gn_gossip_rescue for the subscribed topic. */
void gn_topics_rescue(struct gn_topics_subscription *s);
/* Offers a running member of the subscribed topic as a neighbour. */
void gn_topics_suggest(struct gn_topics_subscription *s, const struct gn_contact *member);
/* Publishes a copy of `data` to a topic that the node has joined.
 *
 * Returns GN_E_LIMIT if `data` is longer than GN_GOSSIP_MESSAGE_MAX, and GN_E_NOT_FOUND if the topic is not joined.
 * Returns GN_E_AGAIN if a neighbour is far behind or the node has signed more than 900 frames per second. In
 * that case, try again shortly.
 */
GN_MUST_CHECK enum gn_err gn_topics_publish(struct gn_topics *t, const struct gn_id *target, struct gn_slice data);
/* Works like gn_topics_publish, and counts and flushes the message even if the subscribed topic has no name. With
 * `is_prompt`, no neighbour delays the message. The rate limit must also permit `following` further messages. */
GN_MUST_CHECK enum gn_err gn_topics_publish_for_user(struct gn_topics_subscription *s, struct gn_slice data,
                                                     bool is_prompt, size_t following);
/* Works like gn_topics_publish_for_user, but takes a record for `packer` (gossip.h). */
GN_MUST_CHECK enum gn_err gn_topics_publish_packed(struct gn_topics_subscription *s, struct gn_slice record,
                                                   bool is_prompt, const struct gn_gossip_packer *packer);
/* Returns true if a neighbour in the subscribed topic is far behind, but makes progress. */
bool gn_topics_has_slow_neighbour(struct gn_topics_subscription *s);
/* Returns true while the subscribed topic is slowed for a program on this node. */
bool gn_topics_has_slow_program(const struct gn_topics_subscription *s);

/* Returns the number of users' messages that this node has published since it joined the topic. */
uint64_t gn_topics_posted(const struct gn_topics *t, const struct gn_id *target);
/* Returns how many of the first `posted` of these messages no neighbour has acknowledged. Messages that were evicted,
 * or that were published without a neighbour, are not counted. Both results are 0 if the topic is not joined. */
uint64_t gn_topics_unconfirmed(const struct gn_topics *t, const struct gn_id *target, uint64_t posted);
/* Asks the neighbours for their acknowledgements, which they may otherwise collect for 200 ms. Call this function
 * whenever gn_topics_unconfirmed is polled. */
void gn_topics_await_confirmation(struct gn_topics *t, const struct gn_id *target);

/* Receives the result of gn_topics_post, exactly once, from the event loop. `neighbours` is the number of neighbours
 * through which a subscriber may be reached. `err` is GN_E_CANCELLED if the service was closed first. */
typedef void (*gn_topics_posted_fn)(void *data, enum gn_err err, size_t neighbours);
struct gn_topics_post;
/* Publishes a copy of `data` to the topic `name`, without needing a subscription. Joins the topic if necessary, and
 * waits for the first neighbour (4 s, or up to 18 s on a slow network) and for sending capacity. *post is valid
 * until `fn` is called. At most 256 topics without a subscription are joined at a time. A post to a further topic
 * waits until one of them is idle and can be left, and fails with GN_E_FULL after 18 s.
 *
 * Returns GN_E_LIMIT if `data` is longer than GN_GOSSIP_MESSAGE_MAX or `name` is too long. Returns
 * GN_E_FULL if 1,024 posts are waiting. After an error, `fn` is not called.
 */
GN_MUST_CHECK enum gn_err gn_topics_post(struct gn_topics *t, struct gn_topics_post **post, struct gn_slice name,
                                         struct gn_slice data, gn_topics_posted_fn fn, void *user);
/* Works like gn_topics_post if the message need not wait. Otherwise publishes nothing and returns false. */
bool gn_topics_try_post(struct gn_topics *t, size_t *neighbours, struct gn_slice name, struct gn_slice data);
/* Discards a post that is still waiting. Its message is not published and its callback is not called. */
void gn_topics_post_cancel(struct gn_topics_post *post);

/* Returns the wall-clock time of the message that a listener is receiving. Messages that arrive together share it. */
uint64_t gn_topics_delivery_ms(struct gn_topics *t);
/* Counts the users' messages that have arrived in a topic without a name, and the messages that were lost before them.
 */
void gn_topics_note_delivered(struct gn_topics *t, uint64_t messages, uint64_t missed);
/* Counts messages that a subscriber had to discard, because its client read too slowly. */
void gn_topics_note_dropped(struct gn_topics *t, uint64_t messages);
void gn_topics_network_changed(struct gn_topics *t);
/* Writes up to `cap` peers to `out`, and returns their number. */
typedef size_t (*gn_topics_members_fn)(void *owner, struct gn_contact *out, size_t cap);
/* Sets the source of peers that are tried when the DHT lists no member of a topic, or reaches no node outside the LAN.
 * NULL removes the source. */
void gn_topics_set_members(struct gn_topics *t, gn_topics_members_fn members, void *owner);

/* ---- Accessors ---- */
const struct gn_topics_counters *gn_topics_counters(const struct gn_topics *t);
const struct gn_gossip *gn_topics_gossip(const struct gn_topics *t);
/* Fills `out` with the state of the joined topic at index `i`. Returns false if there is no such topic. The pointers
 * in `out` are valid until control returns to the event loop. */
bool gn_topics_at(const struct gn_topics *t, struct gn_topics_info *out, size_t i);

/* The roles let a topic whose members are all connected stop using the DHT. */
enum gn_topics_role {
    GN_TOPICS_SEEKER,   /* A member may be missing, so this node searches and announces as usual. */
    GN_TOPICS_DELEGATE, /* This node stays listed for new members, and occasionally searches for a split. */
    GN_TOPICS_RESTING,  /* A neighbour leads to a delegate, so this node is not listed. */
};

/* Sets this node's role in the subscribed topic. The node keeps acting as a seeker while it has no neighbour, and for
 * ten minutes after it was a seeker or its network changed. */
void gn_topics_set_role(struct gn_topics_subscription *s, enum gn_topics_role role);

#endif
