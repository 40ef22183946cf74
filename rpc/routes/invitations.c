/* rpc/routes/invitations.c - routes that create and revoke invitations to spaces and synced folders. */
#include "rpc/api/access.h"
#include "rpc/routes/common.h"

struct invite_request {
    struct gn_api_invitation_new base;
    struct gn_slice space;
};

static GN_JSON_TABLE(invite_json, struct invite_request, NULL, GN_FIELD(space),
                     GN_FIELD_AS("right", base.right, GN_OPTIONAL, .choices = "read|write|owner|keep"),
                     GN_FIELD_AS("name", base.name, GN_OPTIONAL, .default_text = ""),
                     GN_FIELD_AS("ttl_s", base.ttl_s, GN_OPTIONAL), GN_FIELD_AS("once", base.once, GN_OPTIONAL));

static void begin_invite(struct gn_rpc_task *t, void *request)
{
    struct invite_request *req = request;
    char why[GN_API_DETAIL_MAX];
    const enum gn_err err = gn_rpc_request_real_space(t, &req->base.space, why, req->space);
    if (err)
        gn_rpc_task_fail(t, err, why);
    else
        GN_RPC_CALL(t, invitation_new, &req->base, gn_rpc_respond, NULL);
}

static GN_JSON_TABLE(invitation_json, struct gn_api_invitation, NULL, GN_FIELD(id), GN_FIELD_AS("ticket", text),
                     GN_FIELD(expires), GN_FIELD(once));

static GN_JSON_TABLE(invitation_id_json, struct gn_slice, NULL, GN_FIELD_SELF("invitation", GN_AS_PATH));

const struct gn_rpc_route gn_rpc_invitations_routes[] = {
    {GN_HTTP_POST, "/v1/invitations", "createInvitation",
     "Create an invitation to a space or a synced folder. Anyone who has the invitation can join until it expires or "
     "is used up",
     .op = GN_RPC_OP(invitation_new), .request = invite_json, .response = invitation_json, .status = 201,
     .begin = begin_invite},
    {GN_HTTP_DELETE, "/v1/invitations/{invitation}", "revokeInvitation",
     "Revoke an invitation. Devices that have joined stay members",
     GN_RPC_PLAIN(invitation_revoke, invitation_id_json, gn_json_none), .status = 204},
    {.pattern = NULL},
};
