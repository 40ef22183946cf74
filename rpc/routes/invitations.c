/* rpc/routes/invitations.c - routes that create and revoke invitations to spaces and synced folders. */
#include "rpc/api/access.h"
#include "rpc/routes/common.h"

static GN_JSON_TABLE(invite_json, struct gn_api_invitation_new, NULL, GN_FIELD(space),
                     GN_FIELD(right, GN_OPTIONAL, .choices = "read|write|owner|keep"),
                     GN_FIELD(name, GN_OPTIONAL, .default_text = ""), GN_FIELD(ttl_s, GN_OPTIONAL),
                     GN_FIELD(once, GN_OPTIONAL));

static GN_JSON_TABLE(invitation_json, struct gn_api_invitation, NULL, GN_FIELD(id), GN_FIELD_AS("ticket", text),
                     GN_FIELD(expires), GN_FIELD(once));

static GN_JSON_TABLE(invitation_id_json, struct gn_slice, NULL, GN_FIELD_SELF("invitation", GN_AS_PATH));

const struct gn_rpc_route gn_rpc_invitations_routes[] = {
    {GN_HTTP_POST, "/v1/invitations", "createInvitation",
     "Create an invitation to a space or a synced folder. Anyone who has the invitation can join until it expires or "
     "is used up",
     GN_RPC_PLAIN(invitation_new, invite_json, invitation_json), .status = 201},
    {GN_HTTP_DELETE, "/v1/invitations/{invitation}", "revokeInvitation",
     "Revoke an invitation. Devices that have joined stay members",
     GN_RPC_PLAIN(invitation_revoke, invitation_id_json, gn_json_none), .status = 204},
    {.pattern = NULL},
};
