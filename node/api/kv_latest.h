/* node/api/kv_latest.h - reads a key of a replicated space while this node has the key's turn. */
#ifndef GN_NODE_API_KV_LATEST_H
#define GN_NODE_API_KV_LATEST_H

#include "rpc/api/call.h"
#include "rpc/api/kv.h"

/* Works like gn_spaces_read, and also fails as gn_spaces_await_turn does. `node` is a struct gn_node. */
void gn_api_kv_read_latest(void *node, struct gn_api_call *call, const struct gn_api_kv_get_request *req);

#endif
