/* node/api/replicas.c - the operations that report on the replicas of this node, and wait for their first sync. */
#include "node/api/api.h"
#include "node/spaces/service.h"

static void space_wait(void *node, struct gn_api_call *call, const struct gn_api_space_wait *req)
{
    gn_spaces_await_first_sync(((struct gn_node *)node)->spaces, call, req, false);
}

static void space_offline(void *node, struct gn_api_call *call, const struct gn_id *space)
{
    gn_spaces_allow_offline(((struct gn_node *)node)->spaces, call, space);
}

static struct gn_api_replica_state replica_state(void *node, const struct gn_id *space)
{
    return gn_spaces_state(((struct gn_node *)node)->spaces, space);
}

static void kv_follow(void *node, struct gn_api_call *call, const struct gn_api_kv_watch *req)
{
    gn_spaces_follow(((struct gn_node *)node)->spaces, call, req);
}

const struct gn_api_ops gn_api_replicas_ops = {
    .space_wait = space_wait, .space_offline = space_offline, .replica_state = replica_state, .kv_follow = kv_follow};
