/* cli/commands/folder/folders.c - the `folder` commands that add, share and control synced folders. */
#include "rpc/api/folders.h"

#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "base/pasted.h"
#include "cli/args/actions.h"
#include "cli/args/misplaced.h"
#include "cli/commands/access/invite.h"
#include "cli/commands/access/members.h"
#include "cli/commands/access/rekey.h"
#include "cli/commands/common/same_path.h"
#include "cli/commands/common/secret_output.h"
#include "cli/commands/folder/folder_id.h"
#include "cli/commands/folder/folder_merge.h"
#include "cli/commands/network/reach.h"
#include "overlay/spaces/ticket.h"

#define REQUEST_TIMEOUT GN_SECONDS(30)
#define TICKET_MAX 4096U
#define SHOWN_MAX 1024U

/* ---- add, join, invite ---- */

static void print_folder_warning(const json_t *answer)
{
    char warning[512];
    gn_cli_sanitize(warning, sizeof warning, gn_cli_text(answer, "warning"));
    if (*warning)
        gn_cli_warn("%s", warning);
}

/* A ticket is suggested only if no device is paired. `folder` is the argument that names the folder. */
static void suggest_offer(struct gn_cli *cli, const char *path, const char *folder)
{
    json_auto_t *names = NULL;
    bool is_paired = false;
    (void)gn_cli_folder_get_list(cli, &names, "names");
    for (size_t i = 0; i < json_array_size(names); i++)
        is_paired |= strcmp(gn_cli_text(json_array_get(names, i), "kind"), "peer") == 0;
    gn_cli_say(cli, "added %s. To sync it with another device, run %s'ghostnet folder offer %s DEVICE --write'", path,
               is_paired ? "" : "'ghostnet pair', and then ", folder);
    if (!is_paired && !gn_cli_is_brief(cli, stderr))
        gn_cli_say(cli, "To share it without pairing, run 'ghostnet folder invite %s --write'", folder);
}

static void print_added(struct gn_cli *cli, const json_t *folder, const char *directory, bool has_joined)
{
    char shown[SHOWN_MAX], short_id[9];
    if (printf("%s\n", gn_cli_text(folder, "id")) < 0 || fflush(stdout) != 0)
        return;
    gn_cli_sanitize(shown, sizeof shown, gn_cli_text(folder, "path"));
    (void)snprintf(short_id, sizeof short_id, "%.8s", gn_cli_text(folder, "id"));
    const char *name = gn_cli_folder_is_plain(directory) ? directory : short_id;
    if (has_joined)
        gn_cli_say(cli, "joined the folder with %s access. To follow the sync of %s, run 'ghostnet folder status %s'",
                   strcmp(gn_cli_text(folder, "role"), "reader") == 0 ? "read-only" : "write", shown, name);
    else
        suggest_offer(cli, shown, name);
}

/* Starts to sync `directory`. `offer` is the API path of an offer. If both `ticket` and `offer` are NULL, the folder is
 * new. `may_send` is true for a join that may get write access. Prints only the id to stdout, for scripts. */
static int add_folder(struct gn_cli *cli, const char *directory, const char *ticket, const char *offer, bool may_send)
{
    const bool joins = ticket || offer;
    char path[PATH_MAX];
    json_auto_t *answer = NULL;
    int code = *directory ? gn_cli_absolute(path, directory)
                          : gn_cli_fail(GN_EXIT_USAGE, "invalid directory '': expected a path");
    if (!code)
        code = gn_cli_same_path_synced(cli, path);
    if (!code)
        code = joins ? gn_cli_same_path_target(cli, path) : gn_cli_same_path_source(cli, path);
    if (!code && may_send)
        code = gn_cli_folder_confirm_merge(cli, path);
    if (code)
        return code;
    json_t *body = ticket ? json_pack("{ss}", "ticket", ticket) : json_object();
    if (gn_cli_value(cli, "replace"))
        (void)json_object_set_new(body, "replace", json_true());
    for (size_t i = 0; body && !code && i < cli->given_len; i++)
        if (strcmp(cli->given[i].option->name, "only") == 0)
            code = gn_cli_folder_select(body, cli->given[i].value);
    if (code)
        json_decref(body);
    else
        code =
            gn_cli_folder_post(cli, offer ? offer : "/v1/folders", body ? gn_cli_with_path(body, path) : NULL, &answer);
    if (!code && joins)
        code = gn_cli_rekey_check_join(cli, gn_cli_text(answer, "id"));
    if (code)
        return code;
    if (cli->json)
        gn_cli_print_json(answer);
    else
        print_added(cli, answer, directory, joins);
    print_folder_warning(answer);
    return GN_EXIT_DONE;
}

static int cmd_folder_add(struct gn_cli *cli)
{
    return add_folder(cli, cli->args[0], NULL, NULL, false);
}

const struct gn_cli_command gn_cli_cmd_folder_add = {
    .name = "folder add",
    .args = "DIR",
    .summary = "keep a directory in sync with other machines",
    .help = "Makes DIR a synced folder that this node owns, and prints the folder's id. To share it with a\n"
            "paired device, run 'ghostnet folder offer'. The node keeps its own files for the folder in\n"
            "DIR/.ghostnet. Paths that match a rule in DIR/.ghostnetignore are not synced.\n"
            "Every member of the folder can read all other files in DIR.",
    .args_min = 1,
    .args_max = 1,
    .run = cmd_folder_add,
};

static int reject_ticket(struct gn_slice text)
{
    if (gn_cli_misplaced(text, GN_CLI_FOLDER_TICKET, "a folder ticket"))
        return GN_EXIT_USAGE;
    return gn_cli_fail(GN_EXIT_USAGE, "invalid ticket: expected the output of 'ghostnet folder invite', which starts "
                                      "with '" GN_API_FOLDER_TICKET_PREFIX "'");
}

/* An invitation does not state its permission, so it may allow writing. */
static bool may_ticket_write(const char *text)
{
    char space_text[TICKET_MAX + 16U];
    struct gn_kv_ticket ticket = {0};
    (void)snprintf(space_text, sizeof space_text, "ghostspace:%s", text + strlen(GN_API_FOLDER_TICKET_PREFIX));
    const bool may_write =
        gn_kv_ticket_parse(&ticket, space_text, strlen(space_text)) || ticket.can_write || ticket.is_owner;
    gn_kv_ticket_wipe(&ticket);
    sodium_memzero(space_text, sizeof space_text);
    return may_write;
}

static int cmd_folder_join(struct gn_cli *cli)
{
    char ticket[sizeof GN_API_FOLDER_TICKET_PREFIX + TICKET_MAX] = GN_API_FOLDER_TICKET_PREFIX;
    uint8_t *data = NULL;
    size_t len = 0, body_len = 0;
    if (strstr(cli->args[1], GN_API_FOLDER_TICKET_PREFIX) || strcmp(cli->args[1], "-") == 0)
        return gn_cli_fail(GN_EXIT_USAGE, "expected a directory as the second argument, got a ticket or '-'. Use "
                                          "'ghostnet folder join TICKET DIR'");
    int code = gn_cli_read_limited(&data, &len, cli->args[0], TICKET_MAX, GN_KV_TICKET_TOO_LONG);
    if (code)
        return code;
    if (gn_pasted_link(ticket + strlen(ticket), &body_len, TICKET_MAX + 1U, GN_API_FOLDER_TICKET_PREFIX,
                       gn_slice_of(data, len)))
        code = reject_ticket(gn_slice_of(data, len));
    else
        code = add_folder(cli, cli->args[1], ticket, NULL, may_ticket_write(ticket));
    if (!code)
        gn_cli_warn_if_only_lan_reaches(cli);
    sodium_memzero(ticket, sizeof ticket);
    sodium_memzero(data, len);
    free(data);
    return code;
}

static const struct gn_cli_option folder_join_options[] = {
    {"only", 0, "PATH", "keep only this subdirectory on this machine; can be repeated"},
    {"yes", 'y', NULL, "send the files that DIR already has without asking; a script needs this option"},
    {0},
};

const struct gn_cli_command gn_cli_cmd_folder_join = {
    .name = "folder join",
    .args = "TICKET|- DIR",
    .summary = "join a synced folder with a ticket",
    .help = "Syncs DIR with the folder of TICKET, and prints the folder's id. DIR is created if necessary. If DIR\n"
            "already has files, they are merged: where a file differs, both versions are kept. The sync continues\n"
            "in the background. To change this node's permission, join again with a new ticket and the same DIR.\n"
            "Every member of the folder can read the files that a writer has in DIR.",
    .options = folder_join_options,
    .args_min = 2,
    .args_max = 2,
    .run = cmd_folder_join,
};

/* Returns true if the offer takes over the folder to which the directory has already sent its files. */
static bool continues_writing(struct gn_cli *cli, const json_t *offer)
{
    struct gn_cli_folder folder;
    char path[PATH_MAX];
    const char *replaced = gn_cli_text(offer, "replaces");
    return *replaced && realpath(cli->args[1], path) && !gn_cli_folder_look_up(cli, &folder, path) &&
           !folder.is_reader && strcmp(folder.id, replaced) == 0;
}

static int cmd_folder_accept(struct gn_cli *cli)
{
    struct gn_rpc_target target;
    json_auto_t *offers = NULL;
    bool writes = false;
    int code = gn_cli_folder_check_offer(cli->args[0]);
    if (!code)
        code = gn_cli_folder_get_list(cli, &offers, "offers");
    if (code)
        return code;
    for (size_t i = 0; i < json_array_size(offers); i++) {
        const json_t *offer = json_array_get(offers, i);
        if (strcmp(gn_cli_text(offer, "id"), cli->args[0]) == 0 ||
            strcmp(gn_cli_text(offer, "name"), cli->args[0]) == 0)
            writes |= json_is_true(json_object_get(offer, "write")) && !continues_writing(cli, offer);
    }
    gn_rpc_target_init(&target, "/v1/offers/");
    gn_rpc_target_segment(&target, gn_slice_str(cli->args[0]));
    return add_folder(cli, cli->args[1], NULL, target.text, writes);
}

static const struct gn_cli_option folder_accept_options[] = {
    {"yes", 'y', NULL, "send the files that DIR already has without asking; a script needs this option"},
    {"replace", 0, NULL, "if DIR is another synced folder, leave that folder, as needed after 'folder takeover'"},
    {0},
};

const struct gn_cli_command gn_cli_cmd_folder_accept = {
    .name = "folder accept",
    .args = "OFFER DIR",
    .summary = "join a folder that a paired device has offered",
    .help = "Syncs DIR with the offered folder, and merges the files that DIR has. OFFER is a name or an id from\n"
            "'ghostnet folder offers'. The device that made the offer must be running.\n"
            "Every member of the folder can read the files that a writer has in DIR.",
    .options = folder_accept_options,
    .args_min = 2,
    .args_max = 2,
    .run = cmd_folder_accept,
};

static int cmd_folder_invite(struct gn_cli *cli)
{
    struct gn_cli_folder folder;
    struct gn_rpc_target target;
    json_t *answer = NULL;
    const char *name = gn_cli_value(cli, "name");
    const bool writes = gn_cli_value(cli, "write") != NULL;
    const bool owns = gn_cli_value(cli, "owner") != NULL;
    if (owns && (writes || name || gn_cli_wants_invitation(cli)))
        return gn_cli_fail(GN_EXIT_USAGE, "--owner cannot be combined with --write, --name, --expires or --once");
    if (name && !writes && !gn_cli_wants_invitation(cli))
        return gn_cli_actions_report_unused("name", "without --write");
    int code = gn_cli_folder_target(cli, &target, &folder, "/tickets");
    if (!code && gn_cli_wants_invitation(cli))
        return gn_cli_invite(cli, folder.id, writes ? "write" : "read", name);
    if (!code)
        code = gn_cli_folder_post(cli, target.text,
                                  owns ? json_pack("{sb}", "owner", true)
                                       : json_pack("{sbss}", "write", writes, "name", name ? name : ""),
                                  &answer);
    if (code)
        return code;
    gn_cli_protect_secret_output(stdout);
    if (cli->json)
        gn_cli_print_json(answer);
    else
        (void)printf("%s\n", gn_cli_text(answer, "ticket"));
    if (!cli->json && fflush(stdout) == 0)
        gn_cli_say(cli,
                   "Anyone who has this ticket can %s the folder. On the other machine, run "
                   "\"ghostnet folder join 'TICKET' DIR\"",
                   owns     ? "act as the owner of"
                   : writes ? "read and change"
                            : "read");
    json_decref(answer);
    return GN_EXIT_DONE;
}

static const struct gn_cli_option folder_invite_options[] = {
    {"write", 0, NULL, "let the new member change the folder (only the owner can do this)"},
    {"owner", 0, NULL, "print the owner's ticket, for --join-folder on this node or its replacement"},
    {"name", 0, "NAME", "with --write, --once or --expires: a label for the device"},
    GN_CLI_INVITATION_OPTIONS,
    {0},
};

const struct gn_cli_command gn_cli_cmd_folder_invite = {
    .name = "folder invite",
    .args = "FOLDER",
    .summary = "print a ticket for joining a synced folder",
    .help = "Prints a ticket for 'ghostnet folder join'. Without --write, the new member receives all changes but\n"
            "sends none. Anyone who has the ticket can read all files. Only 'folder rekey' ends that "
            "access.\n\n" GN_CLI_FOLDER_HELP,
    .options = folder_invite_options,
    .args_min = 1,
    .args_max = 1,
    .run = cmd_folder_invite,
};

/* ---- pause, resume, confirm ---- */

static int control_folder(struct gn_cli *cli, const char *action, const char *done)
{
    struct gn_cli_folder folder;
    struct gn_rpc_target target;
    json_t *answer = NULL;
    int code = gn_cli_folder_target(cli, &target, &folder, action);
    if (!code)
        code = gn_cli_folder_post(cli, target.text, json_object(), &answer);
    if (!code)
        gn_cli_print_result(cli, answer, "%s", done);
    print_folder_warning(answer);
    json_decref(answer);
    return code;
}

static int cmd_folder_pause(struct gn_cli *cli)
{
    return control_folder(cli, "/pause", "paused the folder. Continue with 'ghostnet folder resume'");
}

const struct gn_cli_command gn_cli_cmd_folder_pause = {
    .name = "folder pause",
    .args = "FOLDER",
    .summary = "stop syncing a folder for now",
    .help = "Stops reading and changing the folder's files until 'ghostnet folder resume', also across restarts.\n"
            "The node closes the folder, so its disk can be unmounted.\n\n" GN_CLI_FOLDER_HELP,
    .args_min = 1,
    .args_max = 1,
    .run = cmd_folder_pause,
};

static int cmd_folder_resume(struct gn_cli *cli)
{
    return control_folder(cli, "/resume", "resumed the folder");
}

const struct gn_cli_command gn_cli_cmd_folder_resume = {
    .name = "folder resume",
    .args = "FOLDER",
    .summary = "continue to sync a paused folder",
    .help = "Scans the folder, and syncs the changes that were made while it was paused.\n\n" GN_CLI_FOLDER_HELP,
    .args_min = 1,
    .args_max = 1,
    .run = cmd_folder_resume,
};

static int cmd_folder_confirm(struct gn_cli *cli)
{
    return control_folder(cli, "/confirm", "confirmed. The folder continues to sync");
}

const struct gn_cli_command gn_cli_cmd_folder_confirm = {
    .name = "folder confirm",
    .args = "FOLDER",
    .summary = "confirm a mass deletion or a replaced directory",
    .help =
        "If the folder's state is 'held', sends the held deletions to the other members. To get the files\n"
        "back instead, use 'ghostnet folder restore'.\n\n"
        "If the state is 'missing' because the directory was replaced, accepts the new directory. Its files\n"
        "are merged with the folder as in a join, and nothing is deleted.\n\n"
        "If the folder waits for a member with a complete copy, accepts this node's copy as it is.\n\n"
        "Otherwise, keeps the files that 'folder status' lists after a repair of the database.\n\n" GN_CLI_FOLDER_HELP,
    .args_min = 1,
    .args_max = 1,
    .run = cmd_folder_confirm,
};

/* ---- revoke, leave ---- */

static int list_writers(struct gn_cli *cli, const char *target)
{
    json_t *answer = NULL, *writer = NULL;
    size_t i = 0;
    const int code = gn_cli_request(cli, &(struct gn_rpc_request){.method = "GET", .target = target}, REQUEST_TIMEOUT,
                                    NULL, &answer);
    json_array_foreach(json_object_get(answer, "writers"), i, writer)
    {
        char name[160];
        gn_cli_sanitize(name, sizeof name, gn_cli_text(writer, "name"));
        if (cli->json)
            gn_cli_print_json(writer);
        else
            (void)printf("%s  %s%s\n", gn_cli_text(writer, "id"), name,
                         json_is_true(json_object_get(writer, "revoked")) ? " (revoked)" : "");
    }
    if (!code && i == 0)
        gn_cli_say(cli, "the folder has no writers other than its owner");
    json_decref(answer);
    return code;
}

static int cmd_folder_revoke(struct gn_cli *cli)
{
    struct gn_cli_folder folder;
    struct gn_rpc_target target;
    json_t *answer = NULL;
    const bool lists = gn_cli_value(cli, "list") != NULL;
    if (lists != (cli->args_len == 1) || (!lists && !*cli->args[1]))
        return gn_cli_fail(GN_EXIT_USAGE,
                           "folder revoke: expected either WRITER or --list. See 'ghostnet folder members'");
    int code = gn_cli_folder_target(cli, &target, &folder, "/writers");
    if (code || lists)
        return code ? code : list_writers(cli, target.text);
    gn_rpc_target_raw(&target, "/");
    gn_rpc_target_segment(&target, gn_slice_str(cli->args[1]));
    if (gn_cli_value(cli, "force"))
        gn_rpc_target_query(&target, "force", gn_slice_str("1"));
    code = gn_cli_request(cli, &(struct gn_rpc_request){.method = "DELETE", .target = target.text}, GN_CLI_FOLDER_SLOW,
                          NULL, &answer);
    if (code)
        return code;
    if (cli->json)
        gn_cli_print_json(answer);
    gn_cli_members_explain_revocation(cli, "folder", "folder", folder.id);
    if (json_is_true(json_object_get(answer, "writer_unreached")))
        gn_cli_say(cli, "the writer's node could not be reached, so changes that it has not sent yet will not arrive");
    json_decref(answer);
    return GN_EXIT_DONE;
}

static const struct gn_cli_option folder_revoke_options[] = {
    {"list", 0, NULL, "list the folder's writers, and revoke nothing"},
    {"force", 0, NULL, "proceed even if no member is reachable"},
    {0},
};

const struct gn_cli_command gn_cli_cmd_folder_revoke = {
    .name = "folder revoke",
    .args = "FOLDER [WRITER]",
    .summary = "end a member's permission to change a folder",
    .help = "Makes a writer read-only. WRITER is a name or an id from 'ghostnet folder members'. The\n"
            "writer's earlier changes are kept. Only the owner can revoke.\n\n"
            "Revoking does not end reading: the member still receives all future changes.\n"
            "'ghostnet folder rekey' ends that access.\n\n" GN_CLI_FOLDER_HELP,
    .options = folder_revoke_options,
    .args_min = 1,
    .args_max = 2,
    .run = cmd_folder_revoke,
};

/* The files stay, so only an interruption makes this check fail. */
static int warn_of_unsent(struct gn_cli *cli, const struct gn_cli_folder *folder)
{
    char target[GN_ID_TEXT_LEN + 32], warning[SHOWN_MAX];
    json_t *answer = NULL;
    (void)snprintf(target, sizeof target, "/v1/folders/%s/scan?unsent=1", folder->id);
    const int code = gn_cli_request(cli, &(struct gn_rpc_request){.method = "POST", .target = target},
                                    GN_CLI_FOLDER_SLOW, NULL, &answer);
    if (code == GN_EXIT_INTERRUPTED)
        return code;
    gn_cli_sanitize(warning, sizeof warning, gn_cli_text(answer, "warning"));
    if (code || *warning)
        gn_cli_warn("%s", code ? "cannot check whether the other members have all files of this machine" : warning);
    json_decref(answer);
    return GN_EXIT_DONE;
}

static int cmd_folder_leave(struct gn_cli *cli)
{
    struct gn_cli_folder folder;
    struct gn_rpc_target target;
    char shown[SHOWN_MAX];
    int code = gn_cli_folder_target(cli, &target, &folder, "");
    if (code)
        return code;
    code = warn_of_unsent(cli, &folder);
    if (!code)
        code = gn_cli_request(cli, &(struct gn_rpc_request){.method = "DELETE", .target = target.text},
                              GN_CLI_FOLDER_SLOW, NULL, NULL);
    if (code)
        return code;
    gn_cli_sanitize(shown, sizeof shown, folder.root);
    gn_cli_say(
        cli,
        "left the folder. The files in %s are kept. You can delete the subdirectory .ghostnet, which holds the trash",
        shown);
    return GN_EXIT_DONE;
}

const struct gn_cli_command gn_cli_cmd_folder_leave = {
    .name = "folder leave",
    .args = "FOLDER",
    .summary = "stop syncing a folder, and keep its files",
    .help = "Removes the folder from this node. The files stay, and the other members continue to sync. After the\n"
            "owner has left, adding a writer requires 'folder takeover'. The command first waits up to 20 s for\n"
            "running transfers, and names the files that no other member has.\n\n" GN_CLI_FOLDER_HELP,
    .args_min = 1,
    .args_max = 1,
    .run = cmd_folder_leave,
};
