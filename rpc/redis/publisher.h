/* rpc/redis/publisher.h - the command PUBLISH, which sends a message to a topic of the session's space.
 *
 * The command only checks and queues its message. The session sends the queue after its commit, so a transaction
 * publishes after its writes, and publishes nothing if they fail.
 */
#ifndef GN_RPC_REDIS_PUBLISHER_H
#define GN_RPC_REDIS_PUBLISHER_H

#include "rpc/redis/command.h"

/* Returns true if `channel` is reserved for the keyspace notifications of any database. */
bool gn_redis_publisher_is_reserved(struct gn_slice channel);
/* Runs the context's PUBLISH command, which appends to `queue`. */
void gn_redis_publisher_add(struct gn_redis_context *c, struct gn_buffer *queue);
/* Removes the first message from `queue`, publishes it, and finishes `call`. If the message of a stored transaction
 * fails, `call` succeeds and the reply of that PUBLISH becomes 0. */
void gn_redis_publisher_send(const struct gn_redis_context *context, struct gn_buffer *queue, struct gn_api_call *call);

#endif
