/* node/spaces/topics/space_topics.h - the topics of one space, which members can read and writers can publish to.
 *
 * All of them share the gossip topic that carries the space's writes, so they need no further neighbours. The rules for
 * a `call` are those of node/spaces/spaces.h. All functions must be called on the event loop's thread.
 */
#ifndef GN_NODE_SPACES_TOPICS_SPACE_TOPICS_H
#define GN_NODE_SPACES_TOPICS_SPACE_TOPICS_H

#include "node/spaces/members/members.h"
#include "node/spaces/replica/store.h"
#include "rpc/api/call.h"
#include "rpc/api/space_topics.h"

#define GN_SPACE_TOPICS_TARGETS_MAX 4U /* A further rekey ends the oldest gossip topic early. */

struct gn_space_topics;

/* Borrows all arguments. Returns NULL if there is no memory. */
struct gn_space_topics *gn_space_topics_new(const struct gn_spaces_env *env, struct gn_replica *replica,
                                            struct gn_members *members);
/* Moves to the gossip topic `target`. Call this at the start, and after each rekey. The subscriptions continue, and
 * still receive the messages of the previous topic until that topic has been idle for 10 s, for at most ten minutes. */
void gn_space_topics_attach(struct gn_space_topics *t, const struct gn_id *target);
/* Fills `out` with the gossip topics that are joined, oldest first, and returns their number. */
size_t gn_space_topics_targets(const struct gn_space_topics *t, struct gn_id out[GN_SPACE_TOPICS_TARGETS_MAX]);
/* Fails all calls, and leaves the gossip topic. `has_left` is false if the node is only stopping. */
void gn_space_topics_close(struct gn_space_topics *t, bool has_left);
void gn_space_topics_free(struct gn_space_topics *t); /* Closes and frees `t`, which may be NULL. */
void gn_space_topics_tick(struct gn_space_topics *t);

/* Publishes a message, and finishes `call` with a struct gn_api_published. The errors are:
 * - GN_E_REFUSED: this node may not write.
 * - GN_E_INVALID, GN_E_LIMIT: the topic is invalid, or the message is too long.
 * - GN_E_FULL: 1,024 messages or 16 MiB are waiting. The caller must limit the number of prompt messages itself.
 * - GN_E_AGAIN: the message has waited for 18 s. */
void gn_space_topics_publish(struct gn_space_topics *t, struct gn_api_call *call,
                             const struct gn_api_space_publish *req);
/* Checks a message without publishing it, and finishes `call` immediately with a struct gn_api_audience. */
void gn_space_topics_audience(struct gn_space_topics *t, struct gn_api_call *call,
                              const struct gn_api_space_publish *req);
/* Reports struct gn_api_topic_event until `call` is cancelled. Fails with GN_E_REFUSED when a rekey removes this node.
 */
void gn_space_topics_subscribe(struct gn_space_topics *t, struct gn_api_call *call,
                               const struct gn_api_space_subscribe *req);

#endif
