/* node/spaces/topics/subscribers.h - the subscriptions of this node to the topics of one space.
 *
 * The callback of a subscription may cancel any subscription. All functions must be called on the event loop's thread.
 */
#ifndef GN_NODE_SPACES_TOPICS_SUBSCRIBERS_H
#define GN_NODE_SPACES_TOPICS_SUBSCRIBERS_H

#include "base/map.h"
#include "node/spaces/env.h"
#include "node/topics/name_cache.h"
#include "rpc/api/call.h"
#include "rpc/api/space_topics.h"

struct gn_subscribers {
    const struct gn_spaces_env *env;
    struct gn_alarm *changed;
    struct gn_list list;     /* The subscriptions, including those that have ended since the last sweep. */
    struct gn_list ended;    /* The subscriptions that the next sweep frees. */
    struct gn_list behind;   /* The subscriptions whose programs were behind at their last message. */
    struct gn_list patterns; /* The subscriptions to patterns. */
    struct gn_list names;    /* The names that have subscriptions. */
    struct gn_map by_hash;   /* Maps the hash of a name to its element of `names`. */
    struct gn_name_cache hashes;
    size_t len;
    uint64_t missed; /* The number of lost messages so far. */
};

/* Borrows `env` and `changed`. The owner must call gn_subscribers_sweep when that alarm fires, and after the last
 * subscription has ended. */
void gn_subscribers_init(struct gn_subscribers *all, const struct gn_spaces_env *env, struct gn_alarm *changed);
/* Takes `call`. Returns false if the call has failed, because the topic is invalid or a limit is reached. */
bool gn_subscribers_add(struct gn_subscribers *all, struct gn_api_call *call, const struct gn_api_space_subscribe *req);
void gn_subscribers_fail(struct gn_subscribers *all, enum gn_err err, const char *detail);
void gn_subscribers_sweep(struct gn_subscribers *all); /* Frees the subscriptions that have ended. */

void gn_subscribers_deliver(struct gn_subscribers *all, const struct gn_api_message *message, uint64_t at_ms);
void gn_subscribers_notify(struct gn_subscribers *all, const struct gn_api_topic_event *event);
/* Returns true if the program of a subscription is behind, but makes progress. */
bool gn_subscribers_poll(struct gn_subscribers *all);

size_t gn_subscribers_count(struct gn_subscribers *all, struct gn_slice topic);
/* Returns the argument for gn_gossip_set_interest. `key` is the result of gn_envelope_key. */
uint64_t gn_subscribers_interest(struct gn_subscribers *all, const struct gn_id *key);

#endif
