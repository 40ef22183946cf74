/* rpc/redis/subscriber.h - the subscriptions of one session to keyspace notifications and to the topics of its space.
 */
#ifndef GN_RPC_REDIS_SUBSCRIBER_H
#define GN_RPC_REDIS_SUBSCRIBER_H

#include "rpc/redis/command.h"

#define GN_REDIS_CHANNELS_MAX 256U

/* The owner sets the first four fields, and zeroes the others. */
struct gn_redis_subscriber {
    struct gn_redis_context *context;
    struct gn_resp_writer *output;
    void (*wake)(void *owner); /* Called when `output` has grown or `has_ended` is set. */
    void *owner;
    struct gn_redis_channel **channels;
    size_t len, cap;
    /* The client receives `wire`, then `unread`, and then `output`. Each head in `unread` is the preceding output. */
    struct gn_buffer wire;
    struct gn_unread unread;
    struct gn_api_call watch;
    bool is_watching;
    bool has_ended; /* The node has ended a subscription, or the client is too slow. The connection must be closed. */
};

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
