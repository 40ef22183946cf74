/* rpc/routes/limits.c - routes that list and change the node's resource limits. */
#include "rpc/routes/common.h"

static GN_JSON_TABLE(limit_json, struct gn_api_limit, NULL, GN_FIELD(name), GN_FIELD(value), GN_FIELD(unit),
                     GN_FIELD(used, GN_NULL_IF_MAX), GN_FIELD(binds), GN_FIELD(scheduled), GN_FIELD(help));

static GN_JSON_TABLE(limits_json, struct gn_api_limits, "Limits", GN_FIELD_LIST("limits", items, len, limit_json),
                     GN_FIELD(idle_month, GN_NULL_IF_ZERO));

struct change {
    struct gn_api_limit_set limit;
    bool save;
};

static GN_JSON_TABLE(change_json, struct change, NULL, GN_FIELD_AS("name", limit.name),
                     GN_FIELD_AS("value", limit.value), GN_FIELD(save, GN_OPTIONAL));

static GN_JSON_TABLE(changed_json, struct gn_api_limit_saved, NULL,
                     GN_FIELD_LIST("limits", limits.items, limits.len, limit_json),
                     GN_FIELD_AS("idle_month", limits.idle_month, GN_NULL_IF_ZERO), GN_FIELD(needs_restart));

static void on_set(struct gn_rpc_task *t, const void *result)
{
    gn_rpc_respond(t, &(struct gn_api_limit_saved){.limits = *(const struct gn_api_limits *)result});
}

static void begin_change(struct gn_rpc_task *t, void *request)
{
    const struct change *change = request;
    if (!change->save)
        GN_RPC_CALL(t, limit_set, &change->limit, on_set, NULL);
    else if (gn_rpc_task_require(t, GN_RPC_OP(limit_save)))
        GN_RPC_CALL(t, limit_save, &change->limit, gn_rpc_respond, NULL);
}

const struct gn_rpc_route gn_rpc_limits_routes[] = {
    {GN_HTTP_GET, "/v1/limits", "listLimits", "List the resource limits, their usage and the node's idle traffic",
     .right = GN_RPC_RIGHT_READ, GN_RPC_PLAIN(limits, gn_json_none, limits_json)},
    {GN_HTTP_POST, "/v1/limits", "setLimit",
     "Change a resource limit until the node stops, or also save it for later starts", .op = GN_RPC_OP(limit_set),
     .request = change_json, .response = changed_json, .begin = begin_change},
    {.pattern = NULL},
};
