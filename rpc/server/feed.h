/* rpc/server/feed.h - a request that is answered with what happens from now on: a WebSocket, or lines of JSON.
 *
 * Life: part of its task (rpc/server/task.h), until the client leaves. Threads: the loop's thread. Purity: pure but for
 * the heartbeat of transport/ws/uv_ws.
 *
 * Every message is one object {"seq": 1, "type": "peer.added", "at_ms": 1766000000000, "data": {...}}, at_ms since
 * 1970. A client that asks for a WebSocket gets text messages; one that accepts application/x-ndjson gets a line each.
 * One that reads too slowly misses messages, never the connection: seq has a gap then, and a message of type "dropped"
 * with {"events": 17} tells of it as soon as there is room. An op that has set call->on_room brings them again instead.
 */
#ifndef GN_RPC_SERVER_FEED_H
#define GN_RPC_SERVER_FEED_H

#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>

#include "base/slice.h"

struct gn_rpc_task;
struct gn_uv_ws;

#define GN_RPC_FEED_ROOM 262144U /* bytes that wait for a slow listener; more is dropped */
#define GN_RPC_FEED_PROTOCOL "ghostnet.v1"

struct gn_rpc_feed {
    struct gn_uv_ws *ws; /* NULL: lines */
    uint64_t seq;        /* of the last message, sent or not */
    uint64_t dropped;    /* since the last notice */
    uint64_t dropped_ms; /* when the last of them was */
    bool open;
    void (*on_message)(struct gn_rpc_task *t, struct gn_slice text);
};

/* Takes the request over, before or after other questions to the node. False: it was answered with an error. Messages
 * of the client go to on_message (NULL: they are ignored). */
bool gn_rpc_feed_open(struct gn_rpc_task *t, void (*on_message)(struct gn_rpc_task *t, struct gn_slice text));
/* Takes data (NULL: out of memory, counted as dropped). Does nothing when the client is gone. */
void gn_rpc_feed_send(struct gn_rpc_task *t, const char *type, uint64_t at_ms, json_t *data);
/* Says goodbye: the node ends, or there will be nothing more to tell. */
void gn_rpc_feed_end(struct gn_rpc_task *t);
/* The result callback for an operation that fills a feed. Ends the feed. */
void gn_rpc_feed_on_result(struct gn_rpc_task *t, const void *result);

#endif
