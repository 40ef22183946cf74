/* rpc/routes/folders.c - routes that add, inspect and control synced folders. Limited tokens may use none of them. */
#include "rpc/api/folders.h"

#include <string.h>

#include "base/name.h"
#include "base/utf8.h"
#include "rpc/api/access.h"
#include "rpc/routes/common.h"

static GN_JSON_TABLE(problem_json, struct gn_api_folder_problem, NULL, GN_FIELD(path, .write = gn_rpc_path_write),
                     GN_FIELD(reason));

static GN_JSON_TABLE(member_json, struct gn_api_folder_member, NULL, GN_FIELD(id), GN_FIELD(name, GN_NULL_IF_ZERO),
                     GN_FIELD_AS("last_contact_ms", silent_us, GN_AS_MS, GN_NULLABLE), GN_FIELD(reached),
                     GN_FIELD(state, GN_NULLABLE), GN_FIELD(reason, GN_NULLABLE));

static GN_JSON_TABLE(check_json, struct gn_api_folder_check, NULL, GN_FIELD(state, .choices = "none|running|done"),
                     GN_FIELD(files), GN_FIELD(bytes), GN_FIELD(damaged), GN_FIELD(unreadable));
static GN_JSON_TABLE(settings_json, struct gn_api_folder_settings, NULL, GN_FIELD(trash_age_s), GN_FIELD(trash_size),
                     GN_FIELD_VALUES("only", only, only_len));
static GN_JSON_TABLE(folder_json, struct gn_api_folder, "Folder", GN_FIELD(id),
                     GN_FIELD(path, .write = gn_rpc_path_write), GN_FIELD(role, .choices = "owner|writer|reader"),
                     GN_FIELD(state, .choices = GN_API_FOLDER_STATES), GN_FIELD(detail, GN_NULL_IF_ZERO),
                     GN_FIELD(warning, GN_NULLABLE), GN_FIELD(blocked_by, GN_NULL_IF_ZERO), GN_FIELD(files),
                     GN_FIELD(bytes), GN_FIELD(pending), GN_FIELD(pending_bytes), GN_FIELD(held), GN_FIELD(conflicts),
                     GN_FIELD(damaged), GN_FIELD_OBJECT("check", check, check_json), GN_FIELD(trash_files),
                     GN_FIELD(trash_bytes), GN_FIELD_OBJECT("settings", settings, settings_json),
                     GN_FIELD(received_bytes), GN_FIELD(sent_bytes), GN_FIELD(problems_total),
                     GN_FIELD_LIST("problems", problems, problems_len, problem_json),
                     GN_FIELD_LIST("members", members, members_len, member_json));

static GN_JSON_TABLE(folders_json, struct gn_api_folders, NULL, GN_FIELD_LIST("folders", items, len, folder_json));

static GN_JSON_TABLE(folder_id_json, struct gn_id, NULL, GN_FIELD_SELF("folder", GN_AS_PATH));

struct add_request {
    struct gn_rpc_path root;
    const char *ticket;
    const char *const *only;
    size_t only_len;
};

static GN_JSON_TABLE(add_json, struct add_request, NULL, GN_FIELD_AS("path", root.path),
                     GN_FIELD_AS("escaped", root.escaped, GN_OPTIONAL), GN_FIELD(ticket, GN_OPTIONAL),
                     GN_FIELD_VALUES("only", only, only_len, GN_OPTIONAL, .max = GN_API_FOLDER_ONLY_MAX));

static void begin_add(struct gn_rpc_task *t, void *request)
{
    const struct add_request *req = request;
    struct gn_api_folder_add add = {
        .ticket = req->ticket, .only = req->only, .only_len = req->only_len, .is_on_tcp = !t->x->request.from_unix};
    char buffer[GN_RPC_PATH_MAX];
    if (gn_rpc_path_decode(t, &add.path, buffer, &req->root, GN_RPC_PATH_SYNC))
        GN_RPC_CALL(t, folder_add, &add, gn_rpc_respond, NULL);
}

static void control_folder(struct gn_rpc_task *t, const struct gn_id *folder, enum gn_api_folder_action action)
{
    const struct gn_api_folder_control control = {.folder = *folder, .action = action};
    GN_RPC_CALL(t, folder_control, &control, gn_rpc_respond, NULL);
}

static void begin_pause(struct gn_rpc_task *t, void *request)
{
    control_folder(t, request, GN_API_FOLDER_PAUSE);
}

static void begin_resume(struct gn_rpc_task *t, void *request)
{
    control_folder(t, request, GN_API_FOLDER_RESUME);
}

static void begin_confirm(struct gn_rpc_task *t, void *request)
{
    control_folder(t, request, GN_API_FOLDER_CONFIRM);
}

struct scan_request {
    struct gn_id folder;
    bool unsent;
};

static GN_JSON_TABLE(scan_json, struct scan_request, NULL, GN_FIELD(folder, GN_AS_PATH), GN_FIELD(unsent, GN_AS_QUERY));

static void begin_scan(struct gn_rpc_task *t, void *request)
{
    const struct scan_request *req = request;
    control_folder(t, &req->folder, req->unsent ? GN_API_FOLDER_FIND_UNSENT : GN_API_FOLDER_SCAN);
}

static void begin_check(struct gn_rpc_task *t, void *request)
{
    control_folder(t, request, GN_API_FOLDER_CHECK);
}

static GN_JSON_TABLE(invite_json, struct gn_api_folder_invite, NULL, GN_FIELD(folder, GN_AS_PATH),
                     GN_FIELD(write, GN_OPTIONAL), GN_FIELD(owner, GN_OPTIONAL),
                     GN_FIELD(name, GN_OPTIONAL, .default_text = ""));

static GN_JSON_TABLE(ticket_json, struct gn_api_ticket, NULL, GN_FIELD_AS("ticket", text),
                     GN_FIELD(writer, GN_NULL_IF_ZERO));

static GN_JSON_TABLE(writer_json, struct gn_api_writer, NULL, GN_FIELD(id), GN_FIELD(name), GN_FIELD(revoked));
static GN_JSON_TABLE(writers_json, struct gn_api_writers, NULL, GN_FIELD_LIST("writers", items, len, writer_json));

static GN_JSON_TABLE(revoke_json, struct gn_api_folder_revoke, NULL, GN_FIELD(folder, GN_AS_PATH),
                     GN_FIELD(writer, GN_AS_PATH), GN_FIELD(force, GN_AS_QUERY));

static GN_JSON_TABLE(revoked_json, struct gn_api_space_revoked, NULL, GN_FIELD(pending), GN_FIELD(writer_unreached));

struct restore_request {
    struct gn_api_folder_restore restore;
    bool escaped;
};

static GN_JSON_TABLE(restore_json, struct restore_request, NULL, GN_FIELD_AS("folder", restore.folder, GN_AS_PATH),
                     GN_FIELD_AS("path", restore.path, GN_OPTIONAL), GN_FIELD(escaped, GN_OPTIONAL),
                     GN_FIELD_AS("at", restore.at, GN_OPTIONAL, .default_number = GN_API_FOLDER_NO_TIME),
                     GN_FIELD_AS("dry_run", restore.dry_run, GN_OPTIONAL),
                     GN_FIELD_AS("force", restore.force, GN_OPTIONAL),
                     GN_FIELD_AS("version", restore.version, GN_OPTIONAL));
static GN_JSON_TABLE(revert_json, struct restore_request, NULL, GN_FIELD_AS("folder", restore.folder, GN_AS_PATH),
                     GN_FIELD_AS("path", restore.path, GN_OPTIONAL), GN_FIELD(escaped, GN_OPTIONAL));
static GN_JSON_TABLE(change_json, struct gn_api_folder_change, NULL, GN_FIELD(path, .write = gn_rpc_path_write),
                     GN_FIELD(action, .choices = "restore|remove"));
static GN_JSON_TABLE(restored_json, struct gn_api_folder_restored, NULL, GN_FIELD(files), GN_FIELD(removed),
                     GN_FIELD(skipped), GN_FIELD_LIST("problems", problems, problems_len, problem_json),
                     GN_FIELD_LIST("changes", changes, changes_len, change_json));

static GN_JSON_TABLE(count_json, struct gn_api_folder_count, NULL, GN_FIELD(files));

/* Decodes `*path` into `buffer` if it is escaped. Responds with an error and returns false if that fails. */
static bool unescape_path(struct gn_rpc_task *t, const char **path, char buffer[GN_RPC_PATH_MAX], bool escaped)
{
    size_t len = 0;
    if (!escaped || !*path)
        return true;
    if (gn_name_unescape((uint8_t *)buffer, &len, GN_RPC_PATH_MAX - 1U, gn_slice_str(*path)) ||
        memchr(buffer, '\0', len)) {
        gn_rpc_task_fail(t, GN_E_INVALID, "invalid field \"path\": expected valid %XX escapes other than %00");
        return false;
    }
    buffer[len] = '\0';
    *path = buffer;
    return true;
}

static void begin_restore(struct gn_rpc_task *t, void *request)
{
    struct restore_request req = *(const struct restore_request *)request;
    char buffer[GN_RPC_PATH_MAX];
    if (unescape_path(t, &req.restore.path, buffer, req.escaped))
        GN_RPC_CALL(t, folder_restore, &req.restore, gn_rpc_respond, NULL);
}

static void begin_revert(struct gn_rpc_task *t, void *request)
{
    struct restore_request req = *(const struct restore_request *)request;
    char buffer[GN_RPC_PATH_MAX];
    if (unescape_path(t, &req.restore.path, buffer, req.escaped))
        GN_RPC_CALL(t, folder_revert, &req.restore, gn_rpc_respond, NULL);
}

/* Reports whether gn_rpc_path_write escapes the path, which must be the first member of `object`. */
static json_t *write_is_escaped(const void *object)
{
    return json_boolean(!gn_utf8_is_printable(*(const char *const *)object));
}
#define ESCAPED_FIELD GN_FIELD_COMPUTED("escaped", GN_TYPE_BOOL, .write = write_is_escaped)

struct resolve_request {
    struct gn_api_folder_resolve resolve;
    bool escaped;
};
static GN_JSON_TABLE(resolve_json, struct resolve_request, NULL, GN_FIELD_AS("folder", resolve.folder, GN_AS_PATH),
                     GN_FIELD_AS("path", resolve.path), GN_FIELD(escaped, GN_OPTIONAL),
                     GN_FIELD_AS("keep", resolve.keep, .choices = "original|copy"));
static GN_JSON_TABLE(conflict_json, struct gn_api_folder_conflict, NULL, GN_FIELD(path, .write = gn_rpc_path_write),
                     GN_FIELD(original, .write = gn_rpc_path_write), ESCAPED_FIELD);
static GN_JSON_TABLE(conflicts_json, struct gn_api_folder_conflicts, NULL,
                     GN_FIELD_LIST("conflicts", items, len, conflict_json), GN_FIELD(total));

static GN_JSON_TABLE(copy_json, struct gn_api_folder_filter, NULL, GN_FIELD(folder, GN_AS_PATH),
                     GN_FIELD(path, GN_AS_QUERY, .max = GN_RPC_PATH_MAX - 1U));
static GN_JSON_TABLE(side_json, struct gn_api_folder_side, NULL, GN_FIELD(exists), GN_FIELD(device), GN_FIELD(size),
                     GN_FIELD(modified), GN_FIELD(text, GN_NULLABLE));
static GN_JSON_TABLE(comparison_json, struct gn_api_folder_comparison, NULL,
                     GN_FIELD_OBJECT("original", original, side_json), GN_FIELD_OBJECT("copy", copy, side_json));

static void begin_resolve(struct gn_rpc_task *t, void *request)
{
    struct resolve_request req = *(const struct resolve_request *)request;
    char buffer[GN_RPC_PATH_MAX];
    if (unescape_path(t, &req.resolve.path, buffer, req.escaped))
        GN_RPC_CALL(t, folder_resolve, &req.resolve, gn_rpc_respond, NULL);
}

static GN_JSON_TABLE(trashed_json, struct gn_api_folder_trashed, NULL, GN_FIELD(path, .write = gn_rpc_path_write),
                     GN_FIELD(size), GN_FIELD(trashed_at), GN_FIELD(damaged), GN_FIELD(version), ESCAPED_FIELD);
static GN_JSON_TABLE(trash_json, struct gn_api_folder_trash, NULL, GN_FIELD_LIST("files", items, len, trashed_json),
                     GN_FIELD(more));

static GN_JSON_TABLE(filter_json, struct gn_api_folder_filter, NULL, GN_FIELD(folder, GN_AS_PATH),
                     GN_FIELD(path, GN_AS_QUERY, .max = GN_RPC_PATH_MAX - 1U),
                     GN_FIELD_AS("older_than", older_than_s, GN_AS_QUERY));
static GN_JSON_TABLE(set_json, struct gn_api_folder_set, NULL, GN_FIELD(folder, GN_AS_PATH),
                     GN_FIELD(force, GN_OPTIONAL),
                     GN_FIELD(trash_age_s, GN_OPTIONAL, .default_number = GN_API_FOLDER_UNCHANGED),
                     GN_FIELD(trash_size, GN_OPTIONAL, .default_number = GN_API_FOLDER_UNCHANGED),
                     GN_FIELD_VALUES("only", only, only_len, GN_OPTIONAL, .max = GN_API_FOLDER_ONLY_MAX));

static GN_JSON_TABLE(send_json, struct gn_api_offer_send, NULL, GN_FIELD(folder, GN_AS_PATH), GN_FIELD(device),
                     GN_FIELD(write, GN_OPTIONAL));
static GN_JSON_TABLE(sent_json, struct gn_api_invitation, NULL, GN_FIELD_AS("invitation", id), GN_FIELD(expires));
static GN_JSON_TABLE(offer_json, struct gn_api_offer, NULL, GN_FIELD(id), GN_FIELD(folder), GN_FIELD(name),
                     GN_FIELD(device), GN_FIELD(device_name), GN_FIELD(write), GN_FIELD(expires),
                     GN_FIELD(replaces, GN_NULL_IF_ZERO));
static GN_JSON_TABLE(offers_json, struct gn_api_offers, NULL, GN_FIELD_LIST("offers", items, len, offer_json));
static GN_JSON_TABLE(offer_id_json, struct gn_slice, NULL, GN_FIELD_SELF("offer", GN_AS_PATH));

static GN_JSON_TABLE(takeover_json, struct gn_api_folder_takeover, NULL, GN_FIELD(folder, GN_AS_PATH),
                     GN_FIELD(force, GN_OPTIONAL));
static GN_JSON_TABLE(takeover_offer_json, struct gn_api_takeover_offer, NULL, GN_FIELD(device),
                     GN_FIELD(name, GN_NULL_IF_ZERO), GN_FIELD(write), GN_FIELD(error, GN_NULL_IF_ZERO),
                     GN_FIELD(waits));
static GN_JSON_TABLE(taken_over_json, struct gn_api_takeover, NULL, GN_FIELD(id),
                     GN_FIELD(path, .write = gn_rpc_path_write), GN_FIELD(keeps_history), GN_FIELD(cancelled_removals),
                     GN_FIELD_LIST("offers", offers, offers_len, takeover_offer_json));

static void begin_takeover(struct gn_rpc_task *t, void *request)
{
    struct gn_api_folder_takeover *req = request;
    req->is_on_tcp = !t->x->request.from_unix;
    GN_RPC_CALL(t, folder_takeover, req, gn_rpc_respond, NULL);
}

struct accept_request {
    struct gn_slice offer;
    bool replace;
    struct gn_rpc_path root;
};
static GN_JSON_TABLE(accept_json, struct accept_request, NULL, GN_FIELD(offer, GN_AS_PATH),
                     GN_FIELD_AS("path", root.path), GN_FIELD_AS("escaped", root.escaped, GN_OPTIONAL),
                     GN_FIELD(replace, GN_OPTIONAL));

static void begin_accept(struct gn_rpc_task *t, void *request)
{
    const struct accept_request *req = request;
    struct gn_api_offer_accept accept = {
        .offer = req->offer, .replace = req->replace, .is_on_tcp = !t->x->request.from_unix};
    char buffer[GN_RPC_PATH_MAX];
    if (gn_rpc_path_decode(t, &accept.path, buffer, &req->root, GN_RPC_PATH_SYNC))
        GN_RPC_CALL(t, offer_accept, &accept, gn_rpc_respond, NULL);
}

#define CONTROL(function) \
    .op = GN_RPC_OP(folder_control), .request = folder_id_json, .response = folder_json, .begin = (function)

const struct gn_rpc_route gn_rpc_folders_routes[] = {
    {GN_HTTP_GET, "/v1/folders", "listFolders", "List the synced folders",
     GN_RPC_PLAIN(folders, gn_json_none, folders_json)},
    {GN_HTTP_POST, "/v1/folders", "addFolder",
     "Start to sync a local directory, or join a synced folder with a ticket. Anyone who has a ticket of the folder "
     "can read its files",
     .op = GN_RPC_OP(folder_add), .request = add_json, .response = folder_json, .status = 201, .begin = begin_add},
    {GN_HTTP_GET, "/v1/folders/{folder}", "getFolder", "Compare a folder with its members, and get its state",
     GN_RPC_PLAIN(folder_status, folder_id_json, folder_json)},
    {GN_HTTP_DELETE, "/v1/folders/{folder}", "leaveFolder", "Stop syncing a folder, and keep its files",
     GN_RPC_PLAIN(folder_leave, folder_id_json, gn_json_none), .status = 204},
    {GN_HTTP_POST, "/v1/folders/{folder}/scan", "scanFolder", "Look for changes that cause no event, and get the state",
     .op = GN_RPC_OP(folder_control), .request = scan_json, .response = folder_json, .begin = begin_scan},
    {GN_HTTP_POST, "/v1/folders/{folder}/check", "checkFolder",
     "Start to read all files of a folder, and to repair damaged ones", CONTROL(begin_check)},
    {GN_HTTP_POST, "/v1/folders/{folder}/pause", "pauseFolder", "Pause a folder", CONTROL(begin_pause)},
    {GN_HTTP_POST, "/v1/folders/{folder}/resume", "resumeFolder", "Resume a paused folder", CONTROL(begin_resume)},
    {GN_HTTP_POST, "/v1/folders/{folder}/confirm", "confirmFolder",
     "Send the held deletions, or accept a replaced directory", CONTROL(begin_confirm)},
    {GN_HTTP_POST, "/v1/folders/{folder}/restore", "restoreFolderFiles",
     "Bring files back from the trash, or cancel the held deletions", .op = GN_RPC_OP(folder_restore),
     .request = restore_json, .response = restored_json, .begin = begin_restore},
    {GN_HTTP_POST, "/v1/folders/{folder}/revert", "revertFolder",
     "Move a read-only member's local changes to the trash", .op = GN_RPC_OP(folder_revert), .request = revert_json,
     .response = count_json, .begin = begin_revert},
    {GN_HTTP_GET, "/v1/folders/{folder}/trash", "listFolderTrash", "List the files in a folder's trash",
     GN_RPC_PLAIN(folder_trash, filter_json, trash_json)},
    {GN_HTTP_DELETE, "/v1/folders/{folder}/trash", "emptyFolderTrash", "Delete files from a folder's trash",
     GN_RPC_PLAIN(folder_empty_trash, filter_json, count_json)},
    {GN_HTTP_POST, "/v1/folders/{folder}/settings", "configureFolder", "Change the settings of a folder on this node",
     GN_RPC_PLAIN(folder_set, set_json, folder_json)},
    {GN_HTTP_GET, "/v1/folders/{folder}/conflicts", "listFolderConflicts", "List the conflict copies in a folder",
     GN_RPC_PLAIN(folder_conflicts, folder_id_json, conflicts_json)},
    {GN_HTTP_GET, "/v1/folders/{folder}/comparison", "compareFolderConflict", "Describe both sides of a conflict",
     GN_RPC_PLAIN(folder_compare, copy_json, comparison_json)},
    {GN_HTTP_POST, "/v1/folders/{folder}/conflicts", "resolveFolderConflict",
     "Keep one side of a conflict, and move the other to the trash", .op = GN_RPC_OP(folder_resolve),
     .request = resolve_json, .response = folder_json, .begin = begin_resolve},
    {GN_HTTP_POST, "/v1/folders/{folder}/tickets", "createFolderTicket",
     "Create a ticket that lets another node join a folder. Anyone who has the ticket can read all files",
     GN_RPC_PLAIN(folder_invite, invite_json, ticket_json), .status = 201},
    {GN_HTTP_GET, "/v1/folders/{folder}/writers", "listFolderWriters", "List the writers of a folder",
     GN_RPC_PLAIN(folder_writers, folder_id_json, writers_json)},
    {GN_HTTP_DELETE, "/v1/folders/{folder}/writers/{writer}", "revokeFolderWriter",
     "End a member's permission to write, but not to read", GN_RPC_PLAIN(folder_revoke, revoke_json, revoked_json)},
    {GN_HTTP_POST, "/v1/folders/{folder}/offers", "offerFolder",
     "Offer a folder to a paired device. Only that device can join with the offer",
     GN_RPC_PLAIN(offer_send, send_json, sent_json), .status = 201},
    {GN_HTTP_POST, "/v1/folders/{folder}/takeover", "takeOverFolder",
     "Replace a folder whose owner is lost, and offer the new folder to the paired members. Only they can join",
     .op = GN_RPC_OP(folder_takeover), .request = takeover_json, .response = taken_over_json, .status = 201,
     .begin = begin_takeover},
    {GN_HTTP_GET, "/v1/offers", "listOffers", "List the folders that paired devices have offered",
     GN_RPC_PLAIN(offers, gn_json_none, offers_json)},
    {GN_HTTP_POST, "/v1/offers/{offer}", "acceptOffer",
     "Accept an offer. Every member of the folder can read the files that a writer has in the directory",
     .op = GN_RPC_OP(offer_accept), .request = accept_json, .response = folder_json, .status = 201,
     .begin = begin_accept},
    {GN_HTTP_DELETE, "/v1/offers/{offer}", "declineOffer", "Decline an offer",
     GN_RPC_PLAIN(offer_decline, offer_id_json, gn_json_none), .status = 204},
    {.pattern = NULL},
};
