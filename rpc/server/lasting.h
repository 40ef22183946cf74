/* rpc/server/lasting.h - responses that stay open indefinitely, such as watches, held keys and subscriptions.
 *
 * These responses have their own limit, so that they cannot use up the connections that other requests need.
 *
 * Such a response has no write timeout, because a slow reader is not a fault. A client whose machine has died is
 * found by TCP keepalive probes, or by heartbeats (rpc/server/uv_heartbeat.h).
 */
#ifndef GN_RPC_SERVER_LASTING_H
#define GN_RPC_SERVER_LASTING_H

#include "rpc/server/task.h"

/* Sets the limits on connections and on lasting responses, so that both fit into the limit on open files. */
void gn_rpc_lasting_set_limits(struct gn_rpc_server *s);
/* Makes the task's response a lasting one. Responds with an error and returns false if the limit is reached. */
bool gn_rpc_lasting_begin(struct gn_rpc_task *t);
/* Limits the send queue of a feed to its share of the memory for all such queues. Call this before each event, and only
 * if the operation reports an event again when the queue was full. */
void gn_rpc_lasting_share_memory(struct gn_rpc_task *t);
/* Ends the response within `ttl_s` seconds after the client's machine has died. `holder` is 0, or names a client that
 * posts heartbeats. The response must be one that the client need not read continuously. */
void gn_rpc_lasting_expire_with_client(struct gn_rpc_task *t, uint64_t ttl_s, uint64_t holder);
/* Opens the task's feed unless it is open, and sends a heartbeat every `heartbeat_s` seconds unless that is 0.
 */
bool gn_rpc_lasting_open_feed(struct gn_rpc_task *t, uint64_t heartbeat_s,
                              void (*on_message)(struct gn_rpc_task *t, struct gn_slice text));

#endif
