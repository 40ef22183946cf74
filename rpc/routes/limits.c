/* rpc/routes/limits.c - routes that list and change the node's resource limits. */
#include "rpc/routes/common.h"

static GN_JSON_TABLE(limit_json, struct gn_api_limit, NULL, GN_FIELD(name), GN_FIELD(value), GN_FIELD(unit),
                     GN_FIELD(used, GN_NULL_IF_MAX), GN_FIELD(binds), GN_FIELD(scheduled), GN_FIELD(help));

static GN_JSON_TABLE(limits_json, struct gn_api_limits, "Limits", GN_FIELD_LIST("limits", items, len, limit_json),
                     GN_FIELD(idle_month, GN_NULL_IF_ZERO));

static GN_JSON_TABLE(change_json, struct gn_api_limit_set_request, NULL, GN_FIELD(name), GN_FIELD(value),
                     GN_FIELD(save, GN_OPTIONAL));

static GN_JSON_TABLE(changed_json, struct gn_api_limit_saved, NULL,
                     GN_FIELD_LIST("limits", limits.items, limits.len, limit_json),
                     GN_FIELD_AS("idle_month", limits.idle_month, GN_NULL_IF_ZERO), GN_FIELD(needs_restart));

const struct gn_rpc_route gn_rpc_limits_routes[] = {
    {GN_HTTP_GET, "/v1/limits", "listLimits", "List the resource limits, their usage and the node's idle traffic",
     .right = GN_RPC_RIGHT_READ, GN_RPC_PLAIN(limits, gn_json_none, limits_json)},
    {GN_HTTP_POST, "/v1/limits", "setLimit",
     "Change a resource limit until the node stops, or also save it for later starts",
     GN_RPC_PLAIN(limit_set, change_json, changed_json)},
    {.pattern = NULL},
};
