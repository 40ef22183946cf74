/* rpc/api/topics.h - requests, results and events for gossip topics. */
#ifndef GN_RPC_API_TOPICS_H
#define GN_RPC_API_TOPICS_H

#include <stddef.h>
#include <stdint.h>

#include "base/contact.h"
#include "base/id.h"
#include "base/slice.h"
#include "base/time.h"

struct gn_api_publish {
    struct gn_slice topic; /* The topic name, 1 to GN_API_TOPIC_MAX bytes of UTF-8. */
    struct gn_slice data;
};
#define GN_API_TOPIC_MAX 255U
struct gn_api_published {
    size_t neighbours; /* The neighbours through which a subscriber may be reached. */
    uint64_t evicted;  /* This node's messages that were evicted unsent, since it has joined the topic or the space. */
};
struct gn_api_confirm {
    struct gn_id space;
    struct gn_slice topic;
    bool is_in_space;
};
struct gn_api_confirmed {
    uint64_t unconfirmed; /* This node's messages that no neighbour has acknowledged, although there was a neighbour. */
    uint64_t evicted;     /* See struct gn_api_published. */
};
/* Reports a message, or a change in the number of neighbours. At each message and each poll, the caller sets `full` in
 * its call if its program is behind but makes progress. The topic is slowed while that flag is set. */
struct gn_api_topic_event {
    uint64_t at_ms; /* Wall-clock time in milliseconds since 1970. */
    /* The message, or NULL if the event reports a change in the number of neighbours. */
    const struct gn_api_message *message;
    size_t neighbours;
    const char *trouble; /* If this is not NULL, the topic has no neighbours, and the text gives the reason. */
    uint64_t missed;     /* The number of lost messages. It is 0 unless the subscription has set `wants_losses`. */
    bool is_poll;        /* The event reports nothing, and only lets the caller update `full`. */
};
struct gn_api_message {
    struct gn_id id;
    struct gn_id publisher;
    uint64_t number; /* Sequence number of the message. It starts at 1 each time the publisher joins the topic. */
    uint64_t session;
    gn_wall_s at;    /* Publication time according to the publisher's clock. */
    uint64_t missed; /* Number of this publisher's directly preceding messages that did not arrive. */
    struct gn_slice data;
    /* The name of a topic in a space, and otherwise empty. In a space, `number` and `missed` cover all topics. */
    struct gn_slice topic;
};
struct gn_api_topic_neighbour {
    struct gn_contact contact;
    gn_time_us rtt_us; /* Round-trip time, or 0 if not measured. */
    bool eager;        /* The link belongs to the tree that carries the messages of quiet publishers. */
};
#define GN_API_TOPIC_NEIGHBOURS 6U
struct gn_api_topic {
    const char *name;
    struct gn_id id;    /* The topic's key in the DHT. */
    size_t subscribers; /* Number of subscriptions on this node. */
    struct gn_api_topic_neighbour neighbours[GN_API_TOPIC_NEIGHBOURS];
    size_t neighbours_len;
    size_t known; /* Known members of the topic that are not neighbours. */
    uint64_t published, delivered, received, duplicates, missed;
};
struct gn_api_topics {
    const struct gn_api_topic *items;
    size_t len;
};

#endif
