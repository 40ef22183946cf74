/* rpc/routes/limits.c - routes that list and change the node's resource limits. */
#include "rpc/routes/common.h"

static GN_JSON_TABLE(limit_json, struct gn_api_limit, NULL, GN_FIELD(name), GN_FIELD(value), GN_FIELD(unit),
                     GN_FIELD(used, GN_NULL_IF_MAX), GN_FIELD(binds), GN_FIELD(scheduled), GN_FIELD(help));

static GN_JSON_TABLE(limits_json, struct gn_api_limits, "Limits", GN_FIELD_LIST("limits", items, len, limit_json),
                     GN_FIELD(idle_month, GN_NULL_IF_ZERO));

static GN_JSON_TABLE(limit_set_json, struct gn_api_limit_set, NULL, GN_FIELD(name), GN_FIELD(value));

const struct gn_rpc_route gn_rpc_limits_routes[] = {
    {GN_HTTP_GET, "/v1/limits", "List the resource limits, their usage and the node's idle traffic",
     .right = GN_RPC_RIGHT_READ, GN_RPC_PLAIN(limits, gn_json_none, limits_json)},
    {GN_HTTP_POST, "/v1/limits", "Change a resource limit until the node stops",
     GN_RPC_PLAIN(limit_set, limit_set_json, limits_json)},
    {.pattern = NULL},
};
