/* node/api/invitations.c - the operations that create and revoke invitations, and that join a folder with one. */
#include <sodium.h>

#include "node/access/issuer.h"
#include "node/access/messages.h"
#include "node/access/redeem.h"
#include "node/api/roots.h"
#include "node/api/streams.h"
#include "node/folders/folders.h"
#include "node/spaces/spaces.h"

static bool is_folder(const struct gn_node *n, const struct gn_id *space)
{
    struct gn_slice settings;
    struct gn_id id;
    for (size_t i = 0; gn_spaces_reserved_at(n->spaces, &id, &settings, i); i++)
        if (gn_id_eq(&id, space))
            return true;
    return false;
}

static void invitation_new(void *node, struct gn_api_call *call, const struct gn_api_invitation_new *req)
{
    const struct gn_node *n = node;
    struct gn_invitation invitation;
    struct gn_service_remote remote;
    char why[GN_API_DETAIL_MAX] = "the node is stopping", text[GN_INVITATION_TEXT_MAX];
    const bool to_folder = n->issuer && is_folder(n, &req->space);
    if (to_folder && req->right != GN_API_SPACE_READ && req->right != GN_API_SPACE_WRITE) {
        gn_api_fail(call, GN_E_INVALID, "invalid right for a synced folder: expected 'read' or 'write'");
        return;
    }
    const enum gn_err err = n->issuer ? gn_issuer_invite(n->issuer, &invitation, why, req) : GN_E_CLOSED;
    if (err) {
        gn_api_fail(call, err, to_folder && err == GN_E_REFUSED ? GN_FOLDERS_NOT_OWNER : why);
        return;
    }
    gn_api_ticket_remote(n, &remote, &invitation.ticket);
    gn_invitation_print(text, to_folder ? GN_API_FOLDER_TICKET_PREFIX : GN_INVITATION_SPACE_SCHEME, &remote);
    gn_api_done(
        call, &(struct gn_api_invitation){
                  .id = invitation.ticket.name, .text = text, .expires = invitation.ticket.expires, .once = req->once});
    sodium_memzero(&invitation, sizeof invitation);
    sodium_memzero(&remote, sizeof remote);
    sodium_memzero(text, sizeof text);
}

static void invitation_revoke(void *node, struct gn_api_call *call, const struct gn_slice *id)
{
    const struct gn_node *n = node;
    char why[GN_API_DETAIL_MAX] = "the node is stopping";
    const enum gn_err err = n->issuer ? gn_issuer_revoke(n->issuer, why, *id) : GN_E_CLOSED;
    if (err)
        gn_api_fail(call, err, why);
    else
        gn_api_done(call, NULL);
}

/* The texts of a join. The selected paths follow. A flag is set unless its text is empty. */
enum { JOIN_PATH, JOIN_IS_OFFER, JOIN_REPLACE, JOIN_PREVIOUS, JOIN_FIRST, JOIN_ONLY };

static struct gn_id read_join_id(const char *text)
{
    struct gn_id id;
    return gn_id_parse(&id, text, GN_ID_TEXT_LEN) == GN_OK ? id : (struct gn_id){{0}};
}

static struct gn_api_folder_add read_join(const char *ticket, const char *const *texts, size_t len)
{
    return (struct gn_api_folder_add){.path = texts[JOIN_PATH],
                                      .ticket = ticket,
                                      .lineage = {read_join_id(texts[JOIN_PREVIOUS]), read_join_id(texts[JOIN_FIRST])},
                                      .only = texts + JOIN_ONLY,
                                      .only_len = len - JOIN_ONLY,
                                      .is_offer = *texts[JOIN_IS_OFFER] != '\0',
                                      .replace = *texts[JOIN_REPLACE] != '\0'};
}

static void join_folder(struct gn_node *n, struct gn_api_call *call, const char *ticket, const char *const *texts,
                        size_t len)
{
    const struct gn_api_folder_add req = read_join(ticket, texts, len);
    if (n->folders)
        gn_folders_add(n->folders, call, &req);
    else
        gn_api_fail(call, GN_E_CLOSED, "the node is stopping");
}

/* The path is checked again, because it may have become a symbolic link while the issuer was responding. */
static void join_allowed_folder(struct gn_node *n, struct gn_api_call *call, const char *ticket,
                                const char *const *texts, size_t len)
{
    char why[GN_API_DETAIL_MAX];
    const enum gn_err err = gn_api_check_path(n, why, texts[JOIN_PATH], true);
    if (err)
        gn_api_fail(call, err, why);
    else
        join_folder(n, call, ticket, texts, len);
}

static bool check_folder(struct gn_node *n, struct gn_api_call *call, const struct gn_id *folder,
                         const char *const *texts, size_t len)
{
    char why[GN_API_DETAIL_MAX] = "the node is stopping";
    const struct gn_api_folder_add req = read_join(NULL, texts, len);
    const enum gn_err err = n->folders ? gn_folders_check_join(n->folders, why, folder, &req) : GN_E_CLOSED;
    if (err)
        gn_api_fail(call, err, why);
    return !err;
}

static void folder_add(void *node, struct gn_api_call *call, const struct gn_api_folder_add *req)
{
    char previous[GN_ID_TEXT_LEN + 1], first[GN_ID_TEXT_LEN + 1];
    gn_id_print(previous, &req->lineage.previous);
    gn_id_print(first, &req->lineage.first);
    const char *texts[JOIN_ONLY + GN_API_FOLDER_ONLY_MAX] = {req->path, req->is_offer ? "yes" : "",
                                                             req->replace ? "yes" : "", previous, first};
    struct gn_api_join join = {.scheme = GN_API_FOLDER_TICKET_PREFIX,
                               .run = req->is_on_tcp ? join_allowed_folder : join_folder,
                               .check = check_folder,
                               .texts = texts,
                               .len = JOIN_ONLY,
                               .is_offer = req->is_offer,
                               .must_be_reader = req->must_be_reader};
    GN_CHECK(req->only_len <= GN_API_FOLDER_ONLY_MAX);
    for (size_t i = 0; i < req->only_len; i++)
        texts[join.len++] = req->only[i];
    if (!gn_api_redeem(node, call, req->ticket, &join))
        join_folder(node, call, req->ticket, texts, join.len);
}

const struct gn_api_ops gn_api_invitations_ops = {
    .invitation_new = invitation_new, .invitation_revoke = invitation_revoke, .folder_add = folder_add};
