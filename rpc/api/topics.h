/* rpc/api/topics.h - requests, results and events for gossip topics. */
#ifndef GN_RPC_API_TOPICS_H
#define GN_RPC_API_TOPICS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/contact.h"
#include "base/id.h"
#include "base/slice.h"
#include "base/time.h"

struct gn_api_publish {
    struct gn_slice topic; /* its name: 1..GN_API_TOPIC_MAX bytes of UTF-8 */
    struct gn_slice data;
};
#define GN_API_TOPIC_MAX 255U
struct gn_api_published {
    size_t neighbours; /* nodes that it was sent to; 0: no other is there */
};
/* A message, or a new number of neighbours. */
struct gn_api_topic_event {
    uint64_t at_ms;                       /* wall clock */
    const struct gn_api_message *message; /* NULL: */
    size_t neighbours;
};
struct gn_api_message {
    struct gn_id id;
    struct gn_id publisher;
    uint64_t number; /* of the publisher's messages in this session, from 1 */
    uint64_t session;
    gn_wall_s at;    /* by the publisher's clock */
    uint64_t missed; /* messages of this publisher just before this one that did not come */
    bool late;       /* later ones were told before */
    struct gn_slice data;
};
struct gn_api_topic_neighbour {
    struct gn_contact contact;
    gn_time_us rtt_us; /* 0 = not measured */
    bool eager;        /* gets messages at once; others are told what there is */
};
#define GN_API_TOPIC_NEIGHBOURS 6U
struct gn_api_topic {
    const char *name;
    struct gn_id id;    /* its target in the DHT */
    size_t subscribers; /* on this node */
    struct gn_api_topic_neighbour neighbours[GN_API_TOPIC_NEIGHBOURS];
    size_t neighbours_len;
    size_t known; /* other members that are known */
    uint64_t published, delivered, received, duplicates, missed;
};
struct gn_api_topics {
    const struct gn_api_topic *items;
    size_t len;
};

/* Instead of a number of neighbours: there is none, and the event is the first member of a struct gn_api_topic_alone.
 */
#define GN_API_TOPIC_ALONE SIZE_MAX

struct gn_api_topic_alone {
    struct gn_api_topic_event event;
    const char *why;
};

#endif
