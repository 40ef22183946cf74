/* rpc/routes/access.c - routes that list who has access, and remove a device. */
#include "rpc/api/access.h"

#include "rpc/routes/common.h"
#include "rpc/server/state.h"

#define SPACES_MAX 65U /* This number includes the default space. */
/* A request can confirm about 38,000 members in all spaces together. */
#define REMOVAL_JSON_MAX (UINT64_C(2) << 20U)

/* ---- The list ---- */

#define RESOURCE_FIELDS(at) \
    GN_FIELD_AS("kind", at kind, .choices = GN_API_ACCESS_KINDS), GN_FIELD_AS("id", at id, GN_NULL_IF_ZERO), \
        GN_FIELD_AS("name", at name, .write = gn_rpc_path_write)
#define PERMISSION_FIELDS(at) \
    RESOURCE_FIELDS(at resource.), GN_FIELD_AS("right", at right), \
        GN_FIELD_AS("basis", at basis, .choices = GN_API_ACCESS_BASES), GN_FIELD_AS("ticket", at ticket, GN_NULLABLE)

static GN_JSON_TABLE(resource_json, struct gn_api_resource, NULL, RESOURCE_FIELDS());
static GN_JSON_TABLE(permission_json, struct gn_api_permission, "Permission", PERMISSION_FIELDS(),
                     GN_FIELD_OBJECT("admission", admission, gn_rpc_admission_json));

static GN_JSON_TABLE(device_json, struct gn_api_device, NULL, GN_FIELD(id), GN_FIELD(name, GN_NULL_IF_ZERO),
                     GN_FIELD(label, GN_NULLABLE), GN_FIELD(version, GN_NULLABLE), GN_FIELD_AS("removed", is_removed),
                     GN_FIELD_AS("online", is_online),
                     GN_FIELD_LIST("permissions", permissions, permissions_len, permission_json));

static GN_JSON_TABLE(open_ticket_json, struct gn_api_open_ticket, NULL, GN_FIELD(type, .choices = "invitation|ticket"),
                     GN_FIELD(id), GN_FIELD(name), GN_FIELD_OBJECT("for", resource, resource_json), GN_FIELD(right),
                     GN_FIELD(expires, GN_NULL_IF_MAX), GN_FIELD(once),
                     GN_FIELD_VALUES("devices", devices, devices_len), GN_FIELD(offered_to, GN_NULL_IF_ZERO));

struct access_view {
    struct gn_api_access node;
    struct gn_tokens tokens;
};

static GN_JSON_TABLE(access_json, struct access_view, NULL,
                     GN_FIELD_LIST("devices", node.devices, node.devices_len, device_json),
                     GN_FIELD_LIST("open", node.open, node.open_len, permission_json),
                     GN_FIELD_LIST("tickets", node.tickets, node.tickets_len, open_ticket_json),
                     GN_FIELD_LIST("tokens", tokens.items, tokens.len, gn_rpc_token_json));

static void on_access_listed(struct gn_rpc_task *t, const void *result)
{
    gn_rpc_respond(t,
                   &(struct access_view){.node = *(const struct gn_api_access *)result, .tokens = t->server->tokens});
}

/* ---- Removing a device ---- */

static GN_JSON_TABLE(recipients_json, struct gn_api_recipients, NULL, GN_FIELD(space),
                     GN_FIELD_VALUES("members", members, members_len, .max = GN_API_REKEY_MEMBERS_MAX));

static GN_JSON_TABLE(remove_json, struct gn_api_access_remove, NULL, GN_FIELD(peer), GN_FIELD(dry_run, GN_OPTIONAL),
                     GN_FIELD(force, GN_OPTIONAL), GN_FIELD(joined_before, GN_OPTIONAL),
                     GN_FIELD_VALUES("keep", keep, keep_len, GN_OPTIONAL, .max = GN_API_REKEY_MEMBERS_MAX),
                     GN_FIELD_LIST("confirmed", confirmed, confirmed_len, recipients_json, GN_OPTIONAL,
                                   .max = SPACES_MAX));

static GN_JSON_TABLE(holder_json, struct gn_api_device, NULL, GN_FIELD(id), GN_FIELD(name, GN_NULL_IF_ZERO));

static GN_JSON_TABLE(step_json, struct gn_api_removal_step, NULL, PERMISSION_FIELDS(permission.),
                     GN_FIELD(state, .choices = GN_API_STEP_STATES), GN_FIELD(detail, .write = gn_rpc_path_write),
                     GN_FIELD_LIST("holders", holders, holders_len, holder_json),
                     GN_FIELD_LIST("members", members, members_len, gn_rpc_rekey_member_json));

static json_t *write_complete(const void *object)
{
    const struct gn_api_removal *removal = object;
    for (size_t i = 0; i < removal->steps_len; i++)
        if (removal->steps[i].state != GN_API_STEP_DONE)
            return json_false();
    return json_true();
}

static GN_JSON_TABLE(removal_json, struct gn_api_removal, NULL, GN_FIELD(peer), GN_FIELD(name, GN_NULL_IF_ZERO),
                     GN_FIELD_COMPUTED("complete", GN_TYPE_BOOL, .write = write_complete),
                     GN_FIELD_LIST("steps", steps, steps_len, step_json), GN_FIELD_AS("network_key", has_network_key));

static GN_JSON_TABLE(removed_id_json, struct gn_id, NULL, GN_FIELD_SELF("peer", GN_AS_PATH));

const struct gn_rpc_route gn_rpc_access_routes[] = {
    {GN_HTTP_GET, "/v1/access", "listAccess",
     "List the devices with their permissions, and the open tickets and tokens", .op = GN_RPC_OP(access),
     .response = access_json, .on_result = on_access_listed},
    {GN_HTTP_POST, "/v1/access/remove", "removeDevice",
     "Rekey and revoke everything that a device can use, or plan that",
     GN_RPC_PLAIN(access_remove, remove_json, removal_json), .json_max = REMOVAL_JSON_MAX},
    {GN_HTTP_DELETE, "/v1/access/removed/{peer}", "forgetRemovedDevice",
     "Stop refusing a removed device. No permission is restored",
     GN_RPC_PLAIN(access_readmit, removed_id_json, gn_json_none), .status = 204},
    {.pattern = NULL},
};
