/* rpc/routes/kv_conflicts.c - the routes that list and dismiss the conflicts of a replicated space. */
#include "rpc/api/kv_conflicts.h"

#include "rpc/routes/common.h"
#include "rpc/routes/kv_batch.h"
#include "rpc/routes/kv_entries.h"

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
                     GN_FIELD_AS("same_value", is_same_value), GN_FIELD(kept_until), GN_FIELD(expires),
                     GN_RPC_MACHINE_FIELDS);

static GN_JSON_TABLE(conflicts_json, struct gn_api_kv_conflicts, NULL,
                     GN_FIELD_LIST("conflicts", items, len, conflict_json), GN_FIELD(more));

static void on_conflicts(struct gn_rpc_task *t, const void *result)
{
    const struct gn_api_kv_conflicts *page = result;
    json_t *doc = gn_json_write(conflicts_json, page);
    for (size_t i = 0; i < page->len; i++)
        gn_rpc_kv_entries_add_machine(t, json_array_get(json_object_get(doc, "conflicts"), i), page->items[i].author);
    gn_rpc_task_json(t, 200, doc, NULL, 0);
}

static GN_JSON_TABLE(dismiss_json, struct gn_api_kv_dismiss, NULL, GN_FIELD(space, GN_AS_PATH),
                     GN_FIELD(key, GN_AS_PATH), GN_FIELD(version, GN_AS_QUERY));

static GN_JSON_TABLE(dismissed_json, struct gn_api_kv_dismissed, NULL, GN_FIELD(dismissed));

static GN_JSON_TABLE(dismiss_prefix_json, struct gn_api_kv_dismiss, NULL, GN_FIELD(space, GN_AS_PATH),
                     GN_FIELD_AS("prefix", key, GN_AS_QUERY, .max = GN_API_KV_KEY_MAX),
                     GN_FIELD(after, GN_AS_QUERY, .max = GN_API_KV_KEY_MAX));

static GN_JSON_TABLE(dismissed_prefix_json, struct gn_api_kv_dismissed, NULL, GN_FIELD(dismissed), GN_FIELD(more),
                     GN_FIELD(last));

static void begin_dismiss_prefix(struct gn_rpc_task *t, void *request)
{
    struct gn_api_kv_dismiss *req = request;
    req->is_prefix = true;
    gn_rpc_request_run(t, req, false);
}

const struct gn_rpc_route gn_rpc_kv_conflicts_routes[] = {
    {GN_HTTP_GET, "/v1/spaces/{space}/conflicts", "listConflicts",
     "List the writes that lost against a concurrent write", .right = GN_RPC_RIGHT_SPACE_READ,
     GN_RPC_PLAIN(kv_conflicts, list_json, conflicts_json), .on_result = on_conflicts},
    {GN_HTTP_DELETE, "/v1/spaces/{space}/conflicts/{key}", "discardConflicts",
     "Discard the losing writes of a key on this node", .right = GN_RPC_RIGHT_SPACE_WRITE,
     GN_RPC_PLAIN(kv_dismiss, dismiss_json, dismissed_json)},
    {GN_HTTP_DELETE, "/v1/spaces/{space}/conflicts", "discardConflictsByPrefix",
     "Discard the losing writes of the keys with a prefix on this node", .right = GN_RPC_RIGHT_SPACE_WRITE,
     GN_RPC_PLAIN(kv_dismiss, dismiss_prefix_json, dismissed_prefix_json), .begin = begin_dismiss_prefix},
    {.pattern = NULL},
};
