/* rpc/routes/kv_conflicts.c - the routes that list and dismiss the conflicts of a replicated space. */
#include "rpc/api/kv_conflicts.h"

#include "rpc/routes/common.h"
#include "rpc/routes/kv_batch.h"

static const char *check_conflict_limit(const void *member)
{
    const size_t *limit = member;
    return *limit >= 1 && *limit <= GN_API_KV_CONFLICTS_PAGE ? NULL
                                                             : "invalid query parameter \"limit\": expected 1 to 1000";
}

static GN_JSON_TABLE(list_json, struct gn_api_kv_conflict_list, NULL, GN_FIELD(space, GN_AS_PATH),
                     GN_FIELD(key, GN_AS_QUERY, .max = GN_API_KV_KEY_MAX),
                     GN_FIELD(prefix, GN_AS_QUERY, .max = GN_API_KV_KEY_MAX),
                     GN_FIELD(after, GN_AS_QUERY, .max = GN_API_KV_KEY_MAX),
                     GN_FIELD(limit, GN_AS_QUERY, .default_number = GN_API_KV_CONFLICTS_PAGE,
                              .check = check_conflict_limit));

static GN_JSON_TABLE(conflict_json, struct gn_api_kv_conflict, NULL, GN_FIELD(key),
                     GN_FIELD_AS("value_base64", value, .write = gn_rpc_write_base64), GN_FIELD(deleted),
                     GN_FIELD(version), GN_FIELD(writer), GN_FIELD(local), GN_FIELD(current_version),
                     GN_FIELD(kept_until), GN_FIELD(expires));

static GN_JSON_TABLE(conflicts_json, struct gn_api_kv_conflicts, NULL,
                     GN_FIELD_LIST("conflicts", items, len, conflict_json), GN_FIELD(more));

static GN_JSON_TABLE(dismiss_json, struct gn_api_kv_dismiss, NULL, GN_FIELD(space, GN_AS_PATH),
                     GN_FIELD(key, GN_AS_PATH), GN_FIELD(version, GN_AS_QUERY));

static GN_JSON_TABLE(dismissed_json, struct gn_api_kv_dismissed, NULL, GN_FIELD(dismissed));

const struct gn_rpc_route gn_rpc_kv_conflicts_routes[] = {
    {GN_HTTP_GET, "/v1/spaces/{space}/conflicts", "listConflicts",
     "List the writes that lost against a concurrent write", .right = GN_RPC_RIGHT_SPACE_READ,
     GN_RPC_PLAIN(kv_conflicts, list_json, conflicts_json)},
    {GN_HTTP_DELETE, "/v1/spaces/{space}/conflicts/{key}", "discardConflicts",
     "Discard the losing writes of a key on this node", .right = GN_RPC_RIGHT_SPACE_WRITE,
     GN_RPC_PLAIN(kv_dismiss, dismiss_json, dismissed_json)},
    {.pattern = NULL},
};
