/* node/topics/idle.h - lets a topic whose members are all connected stop using the DHT. */
#ifndef GN_NODE_TOPICS_IDLE_H
#define GN_NODE_TOPICS_IDLE_H

struct gn_topics_subscription;

enum gn_topics_role {
    GN_TOPICS_SEEKER,   /* A member may be missing, so this node searches and announces as usual. */
    GN_TOPICS_DELEGATE, /* This node stays listed for new members, and occasionally searches for a split. */
    GN_TOPICS_RESTING,  /* A neighbour leads to a delegate, so this node is not listed. */
};

/* Sets this node's role in the subscribed topic. The node keeps acting as a seeker while it has no neighbour, and for
 * ten minutes after it was a seeker or its network changed. topics.c implements this function. */
void gn_topics_set_role(struct gn_topics_subscription *s, enum gn_topics_role role);

#endif
