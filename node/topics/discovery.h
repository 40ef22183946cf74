/* node/topics/discovery.h - announces this node in the DHT as a member of its topics, and finds the other members.
 *
 * The topics service has one struct gn_topic_discovery, and each joined topic has one struct gn_topic_listing. The
 * module has no timer. docs/design/spaces-and-topics.md shows the states of a listing.
 */
#ifndef GN_NODE_TOPICS_DISCOVERY_H
#define GN_NODE_TOPICS_DISCOVERY_H

#include "node/topics/topics.h"

/* How long a member may take to respond or to accept this node as a neighbour. */
#define GN_TOPIC_RESPONSE_TIMEOUT GN_SECONDS(5)

struct gn_topic_discovery;
struct gn_topic_listing;

/* All pointers are borrowed until gn_topic_discovery_free. */
struct gn_topic_discovery_config {
    struct gn_env env;
    struct gn_host *host;
    const struct gn_gossip *gossip;
    /* Returns the listing of a joined topic, or NULL if the node has left the topic. */
    struct gn_topic_listing *(*find)(void *owner, const struct gn_id *target);
    /* Passes the members of `in->topic` to the gossip engine. The node may have left that topic. */
    enum gn_err (*step)(void *owner, struct gn_gossip_input *in);
    /* Reports that the deadline or the search result of a topic's listing may have changed. */
    void (*on_deadline)(void *owner, const struct gn_id *target);
    void *owner;
};

/* Creates the state that all listings share. Returns GN_E_NO_MEMORY on failure. */
GN_MUST_CHECK enum gn_err gn_topic_discovery_new(struct gn_topic_discovery **out,
                                                 const struct gn_topic_discovery_config *config);
/* Detaches the running DHT operations, so that their results are ignored. */
void gn_topic_discovery_stop(struct gn_topic_discovery *d);
/* Frees `d`, which may be NULL. No listing and no attached operation may remain. */
void gn_topic_discovery_free(struct gn_topic_discovery *d);
/* Implements gn_topics_set_members. */
void gn_topic_discovery_set_members(struct gn_topic_discovery *d, gn_topics_members_fn members, void *owner);

/* Creates the listing of a topic that is being joined. Returns GN_E_NO_MEMORY on failure. */
GN_MUST_CHECK enum gn_err gn_topic_listing_new(struct gn_topic_listing **out, struct gn_topic_discovery *d,
                                               const struct gn_id *target);
/* Frees `l`. Its record stays in the DHT until the record expires. */
void gn_topic_listing_free(struct gn_topic_listing *l);

/* Announces this node as a lasting member, unless the node is one already. With `defer`, the announcement waits for
 * the result of a search. */
void gn_topic_listing_become_member(struct gn_topic_listing *l, bool defer);
/* Lists a node that only publishes for a short time, so that a subscriber that starts or restarts can find the node.
 * Does nothing if the node has been announced before. */
void gn_topic_listing_announce_briefly(struct gn_topic_listing *l);
/* Returns the time at which gn_topic_listing_renew is due, or GN_TIME_NEVER. */
gn_time_us gn_topic_listing_deadline(const struct gn_topic_listing *l);
/* Renews or skips the announcement, depending on this node's role and the topic's pace. */
void gn_topic_listing_renew(struct gn_topic_listing *l, enum gn_gossip_pace pace);
/* Implements gn_topics_set_role. */
void gn_topic_listing_set_role(struct gn_topic_listing *l, enum gn_topics_role role);
/* Makes a lasting member announce itself again soon, because its record contains the old addresses. */
void gn_topic_listing_network_changed(struct gn_topic_listing *l);

/* Carries out a search that the engine has requested. If no member is missing, a neighbour serves as the result. */
void gn_topic_listing_search(struct gn_topic_listing *l);
/* Records whether `peer` has responded, if the latest search returned that peer. */
void gn_topic_listing_note_contact(struct gn_topic_listing *l, const struct gn_id *peer, bool responded);

enum gn_topic_search_result {
    GN_TOPIC_SEARCH_PENDING,  /* The first search, or the recheck of its result, has not ended. */
    GN_TOPIC_SEARCH_FAILED,   /* The search failed before it found a member. */
    GN_TOPIC_SEARCH_DESERTED, /* The search succeeded, and found no other member. */
    GN_TOPIC_SEARCH_FOUND,    /* The search found at least one member. */
};

/* Returns the result of the latest search that has ended. */
enum gn_topic_search_result gn_topic_listing_result(const struct gn_topic_listing *l);
/* Returns true if the search has found no member, and gn_topic_listing_recheck has not been called. */
bool gn_topic_listing_needs_recheck(const struct gn_topic_listing *l);
/* Searches once more, because the first search misses a member that was announcing itself at the same time. */
void gn_topic_listing_recheck(struct gn_topic_listing *l);
/* Returns true if the first search is running, or a member that it found has neither responded nor failed yet. */
bool gn_topic_listing_is_joining(const struct gn_topic_listing *l);
/* Returns the reason why the topic has no neighbours. */
enum gn_topics_alone gn_topic_listing_why_alone(const struct gn_topic_listing *l);

#endif
