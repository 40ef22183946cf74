/* node/spaces/topics/reception.h - admits the messages of a space's writers, and delivers them in their order.
 *
 * A publisher numbers its messages across rekeys, but each key has its own gossip topic. A message can therefore
 * overtake the end of the previous topic, and is then held until the earlier messages have arrived. The held messages
 * use gn_topics_reserve. If that fails, or if the previous topic brings nothing of that publisher for 10 s, they are
 * delivered, and the gap counts as missed.
 */
#ifndef GN_NODE_SPACES_TOPICS_RECEPTION_H
#define GN_NODE_SPACES_TOPICS_RECEPTION_H

#include "node/spaces/members/members.h"
#include "node/spaces/replica/store.h"
#include "node/spaces/topics/subscribers.h"

/* The time without a message after which the gossip topic of a previous key counts as drained. */
#define GN_RECEPTION_DRAINED_AFTER GN_SECONDS(10)

struct gn_reception;

/* The gossip topic in which a message has arrived. */
struct gn_reception_source {
    struct gn_id key;     /* The result of gn_envelope_key. */
    uint64_t generation;  /* Each gossip topic of a space has a higher generation than its predecessor. */
    bool is_retired;      /* A rekey has replaced the topic. */
    bool has_predecessor; /* The topic of an earlier key is still joined. */
};

/* Borrows all arguments. Returns NULL if there is no memory. */
struct gn_reception *gn_reception_new(const struct gn_spaces_env *env, struct gn_replica *replica,
                                      struct gn_members *members, struct gn_subscribers *subscribers);
void gn_reception_free(struct gn_reception *r); /* `r` may be NULL. */
/* Delivers or holds the messages in a gossip message. Ignores anything that no current writer has published. */
void gn_reception_add(struct gn_reception *r, const struct gn_reception_source *from,
                      const struct gn_gossip_message *m);
/* Ends the waits for parts and for earlier messages that are overdue. */
void gn_reception_tick(struct gn_reception *r);
/* Forgets all publishers, and discards their undelivered messages. */
void gn_reception_reset(struct gn_reception *r);
/* Returns the gossip session of a publisher's latest message, or 0 if that is unknown. */
uint32_t gn_reception_session(const struct gn_reception *r, const struct gn_id *publisher);

/* A message has no trustworthy date, so its writer's grant must have no end. */
static inline enum gn_err gn_reception_check_writer(struct gn_replica *replica, const struct gn_id *writer)
{
    return gn_kv_writers_check(gn_replica_writers(replica), writer, GN_KV_VERSION_MAX);
}

#endif
