/* rpc/routes/replicas.c - routes that report on the replica of a space, and wait for its first sync. */
#include "rpc/api/replicas.h"

#include "rpc/routes/common.h"

struct gn_api_replica_state gn_rpc_replica_state(const struct gn_rpc_task *t)
{
    void *self;
    struct gn_id space;
    const struct gn_api_ops *ops = gn_rpc_task_service(t, &self, GN_RPC_OP(replica_state));
    return ops && gn_rpc_request_space(t, &space, gn_rpc_request_segment(t, "space"))
               ? ops->replica_state(self, &space)
               : (struct gn_api_replica_state){0};
}

static GN_JSON_TABLE(space_id_json, struct gn_id, NULL, GN_FIELD_SELF("space", GN_IN_PATH));

static GN_JSON_TABLE(wait_json, struct gn_api_space_wait, NULL, GN_FIELD(space, GN_IN_PATH),
                     GN_FIELD_AS("timeout", timeout_s, GN_IN_QUERY));

const struct gn_rpc_route gn_rpc_replicas_routes[] = {
    {GN_HTTP_GET, "/v1/spaces/{space}/synced", "Wait until a joined space has completed its first sync",
     .right = GN_RPC_RIGHT_SPACE_READ, GN_RPC_PLAIN(space_wait, wait_json, gn_json_none), .status = 204},
    {GN_HTTP_POST, "/v1/spaces/{space}/offline", "Use a joined space before its first sync",
     .right = GN_RPC_RIGHT_SPACE_WRITE, GN_RPC_PLAIN(space_offline, space_id_json, gn_json_none), .status = 204},
    {.pattern = NULL},
};
