/* rpc/server/uv_heartbeat.h - heartbeats that reveal a dead client or a dead node, even through a proxy.
 *
 * Both directions are optional, so clients that do not know them keep working. An event stream can send a "heartbeat"
 * event at regular intervals. A held key can name a holder, which must then post heartbeats in separate requests. One
 * such request covers all keys of the holder. All functions must be called on the event loop's thread.
 */
#ifndef GN_RPC_SERVER_UV_HEARTBEAT_H
#define GN_RPC_SERVER_UV_HEARTBEAT_H

#include <stdint.h>

#include "base/alloc.h"
#include "base/err.h"
#include "base/list.h"

#define GN_RPC_HEARTBEAT_MAX_S 3600U

struct gn_rpc_heartbeats; /* The heartbeats of one server. The struct exists only while a task uses it. */
struct gn_api_call;
struct gn_rpc_server;
struct gn_rpc_task;

/* The part of a task that this module owns. Initialise it with zeros. */
struct gn_rpc_heartbeat {
    struct gn_list_node node;
    uint64_t holder;       /* The client that must post heartbeats, or 0 if the node sends them. */
    uint64_t period, last; /* The interval, and the time of the last event that was sent, in timer ticks. */
    uint64_t (*read_cursor)(const struct gn_api_call *call); /* A watch may set this (rpc/api/kv_watch.h). */
};

/* Sends a "heartbeat" event on the task's feed now, and then every `seconds`. Returns GN_E_NO_MEMORY on failure. */
GN_MUST_CHECK enum gn_err gn_rpc_heartbeat_send(struct gn_rpc_task *t, uint64_t seconds);
/* Ends the task's response with an error when `holder`, which must not be 0, has been silent for `ms` milliseconds.
 * Returns GN_E_NO_MEMORY on failure. */
GN_MUST_CHECK enum gn_err gn_rpc_heartbeat_expect(struct gn_rpc_task *t, uint64_t holder, uint64_t ms);
/* Records a heartbeat. Returns false if no task expects heartbeats from `holder`. */
bool gn_rpc_heartbeat_receive(struct gn_rpc_server *s, uint64_t holder);
/* Stops the task's heartbeats, if it has any. */
void gn_rpc_heartbeat_stop(struct gn_rpc_task *t);

#endif
