/* rpc/routes/network.c - the route that rotates the network key. */
#include "rpc/api/network.h"

#include "rpc/routes/common.h"

static GN_JSON_TABLE(rotate_json, struct gn_api_rotate_key, NULL,
                     GN_FIELD_VALUES("without", without, without_len, GN_OPTIONAL, .max = GN_API_ROTATION_WITHOUT_MAX),
                     GN_FIELD_VALUES("recipients", recipients, recipients_len, .max = GN_API_ROTATION_RECIPIENTS_MAX),
                     GN_FIELD(dry_run, GN_OPTIONAL), GN_FIELD(keep_key, GN_OPTIONAL), GN_FIELD(force, GN_OPTIONAL),
                     GN_FIELD_AS("timeout", timeout_s, GN_OPTIONAL));

static json_t *write_rotation_name(const void *object)
{
    const struct gn_api_rotation_member *member = object;
    return gn_json_text(member->name[0] ? member->name : NULL);
}

static GN_JSON_TABLE(member_json, struct gn_api_rotation_member, NULL, GN_FIELD(id),
                     GN_FIELD_COMPUTED("name", GN_TYPE_STRING, GN_NULLABLE, .write = write_rotation_name),
                     GN_FIELD(state, .choices = GN_API_ROTATION_STATES), GN_FIELD_AS("server", is_server),
                     GN_FIELD_AS("exposed", is_exposed), GN_FIELD(would_strand));

static GN_JSON_TABLE(rotation_json, struct gn_api_rotation, NULL,
                     GN_FIELD_LIST("members", members, members_len, member_json), GN_FIELD(key_file, GN_NULLABLE),
                     GN_FIELD(restarts), GN_FIELD(obstacle, GN_NULLABLE), GN_FIELD(needs_force));

const struct gn_rpc_route gn_rpc_network_routes[] = {
    {GN_HTTP_POST, "/v1/network/rotate-key", "rotateNetworkKey",
     "Give a new network key to the listed members, or plan such a rotation",
     GN_RPC_PLAIN(network_rotate_key, rotate_json, rotation_json)},
    {.pattern = NULL},
};
