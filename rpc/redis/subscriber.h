/* rpc/redis/subscriber.h - the subscriptions of one session to keyspace notifications and to the topics of its space.
 */
#ifndef GN_RPC_REDIS_SUBSCRIBER_H
#define GN_RPC_REDIS_SUBSCRIBER_H

#include "base/map.h"
#include "rpc/redis/command.h"

/* A command that would exceed one of these limits is refused. */
#define GN_REDIS_CHANNELS_MAX 16384U       /* The subscriptions of one session, including its patterns. */
#define GN_REDIS_PATTERNS_MAX 256U         /* The patterns of one session. */
#define GN_REDIS_SUBSCRIPTIONS_MAX 262144U /* The subscriptions of all sessions. */

/* The owner sets the first four fields, zeroes the others, and then calls gn_redis_subscriber_init. */
struct gn_redis_subscriber {
    struct gn_redis_context *context;
    struct gn_resp_writer *output;
    void (*wake)(void *owner); /* Called when `output` has grown or `has_ended` is set. */
    void *owner;
    struct gn_list names, patterns; /* The channels of each kind, in the order of their subscription. */
    struct gn_map by_hash;          /* Maps the hash of a channel's kind and name to the channel. */
    size_t len, patterns_len;       /* `len` counts both kinds. */
    /* The client receives `wire`, then `unread`, and then `output`. Each head in `unread` is the preceding output. */
    struct gn_buffer wire;
    struct gn_unread unread;
    struct gn_api_call watch;
    bool is_watching;
    bool has_ended; /* The node has ended a subscription, or has missed messages. The connection must be closed. */
};

void gn_redis_subscriber_init(struct gn_redis_subscriber *s);
/* These two functions run the context's (P)SUBSCRIBE and (P)UNSUBSCRIBE commands. */
void gn_redis_subscriber_add(struct gn_redis_subscriber *s);
void gn_redis_subscriber_remove(struct gn_redis_subscriber *s);
/* Returns the buffer that holds the next bytes for the client. It is empty only if nothing is left to send. */
struct gn_buffer *gn_redis_subscriber_output(struct gn_redis_subscriber *s);
/* Frees all unsent bytes, and accepts no further output. */
void gn_redis_subscriber_discard(struct gn_redis_subscriber *s);
/* Continues a watch that has paused because the client was slow. No change is lost meanwhile. */
void gn_redis_subscriber_resume(struct gn_redis_subscriber *s);
/* Ends all subscriptions, and frees the channels. */
void gn_redis_subscriber_clear(struct gn_redis_subscriber *s);

#endif
