/* rpc/server/lasting.h - responses that stay open indefinitely, such as watches, held keys and subscriptions.
 *
 * Such a response has no write timeout, because a slow reader is not a fault. A client whose machine has died is
 * found by TCP keepalive probes, or by heartbeats (rpc/server/uv_heartbeat.h).
 */
#ifndef GN_RPC_SERVER_LASTING_H
#define GN_RPC_SERVER_LASTING_H

#include "rpc/server/task.h"

/* Makes the task's response a lasting one. Responds with an error and returns false if that is not possible. */
bool gn_rpc_lasting_begin(struct gn_rpc_task *t);
/* Ends the response within `ttl_s` seconds after the client's machine has died. `holder` is 0, or names a client that
 * posts heartbeats. The response must be one that the client need not read continuously. */
void gn_rpc_lasting_expire_with_client(struct gn_rpc_task *t, uint64_t ttl_s, uint64_t holder);
/* Opens the task's feed as gn_rpc_feed_open does, and sends a heartbeat every `heartbeat_s` seconds unless that is 0.
 */
bool gn_rpc_lasting_open_feed(struct gn_rpc_task *t, uint64_t heartbeat_s,
                              void (*on_message)(struct gn_rpc_task *t, struct gn_slice text));

#endif
