/* cli/commands/folder/folder_offers.c - the `folder` commands that make, list and decline offers. */
#include <stdio.h>
#include <string.h>

#include "cli/commands/common/prompt.h"
#include "cli/commands/folder/folder_id.h"

/* With `replaces`, the device has the folder's predecessor. */
static void explain_offer(const struct gn_cli *cli, const char *root, const char *device, bool writes, bool replaces)
{
    const char *name = gn_cli_folder_name(root);
    const bool has_name = gn_cli_folder_is_plain(name);
    gn_cli_say(cli, "offered the folder to %s with %s access. On that device, run 'ghostnet folder accept %s DIR%s%s",
               device, writes ? "write" : "read-only", has_name ? name : "OFFER",
               replaces ? " --replace', where DIR is its copy of the folder" : "'",
               has_name ? "" : ". 'ghostnet folder offers' lists the offers there");
}

static int cmd_folder_offer(struct gn_cli *cli)
{
    struct gn_cli_folder folder;
    struct gn_rpc_target target;
    json_t *response = NULL;
    const bool writes = gn_cli_value(cli, "write") != NULL;
    int code = gn_cli_folder_target(cli, &target, &folder, "/offers");
    if (!code)
        code = gn_cli_folder_post(cli, target.text, json_pack("{sssb}", "device", cli->args[1], "write", writes),
                                  &response);
    if (!code && cli->json) {
        gn_cli_print_json(response);
    } else if (!code) {
        explain_offer(cli, folder.root, cli->args[1], writes, false);
        gn_cli_say(cli, "To withdraw the offer, run 'ghostnet access revoke %s'", gn_cli_text(response, "invitation"));
    }
    json_decref(response);
    return code;
}

static const struct gn_cli_option folder_offer_options[] = {
    {"write", 0, NULL, "let the device change the folder (only the owner can do this)"},
    {0},
};

const struct gn_cli_command gn_cli_cmd_folder_offer = {
    .name = "folder offer",
    .args = "FOLDER DEVICE",
    .summary = "share a synced folder with a paired device",
    .help = "Offers the folder to DEVICE. Each of the two nodes must have a name for the other, as after\n"
            "'ghostnet pair'. Only that device can join, for seven days after it has received the offer. If the\n"
            "device is off, the exit code is not 0, but the node delivers the offer at the next "
            "contact.\n\n" GN_CLI_FOLDER_HELP,
    .options = folder_offer_options,
    .args_min = 2,
    .args_max = 2,
    .run = cmd_folder_offer,
};

static void print_folder_offer(const json_t *offer)
{
    char name[160];
    gn_cli_sanitize(name, sizeof name, gn_cli_text(offer, "name"));
    (void)printf("%s  from %s  %-5s  %s\n", gn_cli_text(offer, "id"), gn_cli_text(offer, "device_name"),
                 json_is_true(json_object_get(offer, "write")) ? "write" : "read", name);
}

static int cmd_folder_offers(struct gn_cli *cli)
{
    return gn_cli_list(cli, "offers", print_folder_offer, "no device has offered a folder",
                       "to join, run 'ghostnet folder accept NAME DIR'");
}

const struct gn_cli_command gn_cli_cmd_folder_offers = {
    .name = "folder offers",
    .args = "",
    .summary = "list the folders that paired devices have offered",
    .help = "Prints the id, the sender, the permission and the folder's name of each open offer.",
    .run = cmd_folder_offers,
};

static int cmd_folder_decline(struct gn_cli *cli)
{
    int code = gn_cli_folder_check_offer(cli->args[0]);
    if (!code)
        code = gn_cli_delete(cli, "/v1/offers/", cli->args[0]);
    if (!code)
        gn_cli_say(cli, "declined the offer");
    return code;
}

const struct gn_cli_command gn_cli_cmd_folder_decline = {
    .name = "folder decline",
    .args = "OFFER",
    .summary = "delete the offer of a folder",
    .help = "OFFER is a name or an id from 'ghostnet folder offers'. The sender is not notified.",
    .args_min = 1,
    .args_max = 1,
    .run = cmd_folder_decline,
};

static void explain_takeover(const struct gn_cli *cli, const json_t *takeover)
{
    const json_t *offers = json_object_get(takeover, "offers");
    const char *id = gn_cli_text(takeover, "id");
    const double cancelled = gn_cli_number(takeover, "cancelled_removals");
    gn_cli_say(cli, "this device now owns the folder");
    if (cancelled > 0)
        gn_cli_warn("the takeover has cancelled %.0f waiting removal%s, so deleted files return on all members. Delete "
                    "unwanted files again",
                    cancelled, cancelled > 1 ? "s" : "");
    for (size_t i = 0; i < json_array_size(offers); i++) {
        const json_t *offer = json_array_get(offers, i);
        const char *name = gn_cli_text(offer, "name"), *error = gn_cli_text(offer, "error");
        const bool writes = json_is_true(json_object_get(offer, "write"));
        if (json_is_true(json_object_get(offer, "waits")))
            gn_cli_say(cli, "%s", error);
        else if (*error)
            gn_cli_warn("%s. That device gets no changes until you run %s'ghostnet folder offer %.8s %s%s'", error,
                        *name ? "" : "'ghostnet pair' and ", id, *name ? name : "DEVICE", writes ? " --write" : "");
        else
            explain_offer(cli, gn_cli_text(takeover, "path"), name, writes, true);
    }
    gn_cli_say(cli, "To add a new device, run 'ghostnet pair', and then 'ghostnet folder offer %.8s DEVICE --write'",
               id);
}

static int cmd_folder_takeover(struct gn_cli *cli)
{
    struct gn_cli_folder folder;
    struct gn_rpc_target target;
    char shown[1024];
    json_auto_t *response = NULL;
    int code = gn_cli_folder_target(cli, &target, &folder, "/takeover");
    if (code)
        return code;
    gn_cli_sanitize(shown, sizeof shown, folder.root);
    code = gn_prompt_confirm(
        cli, GN_PROMPT_REFUSE, "the folder was not taken over",
        "%s will no longer sync with its present owner, and the other members must accept a new offer.\n"
        "%sMake this device the owner?",
        shown, folder.is_reader ? "The members will also receive the local changes of this read-only copy.\n" : "");
    if (!code)
        code = gn_cli_folder_post(cli, target.text, json_pack("{sb}", "force", gn_cli_value(cli, "force") != NULL),
                                  &response);
    if (!code && cli->json)
        gn_cli_print_json(response);
    else if (!code && printf("%s\n", gn_cli_text(response, "id")) > 0 && fflush(stdout) == 0)
        explain_takeover(cli, response);
    return code;
}

static const struct gn_cli_option folder_takeover_options[] = {
    {"yes", 'y', NULL, "do not ask"},
    {"force", 0, NULL, "proceed although this device may lack files; versions that no member has are given up"},
    {0},
};

const struct gn_cli_command gn_cli_cmd_folder_takeover = {
    .name = "folder takeover",
    .args = "FOLDER",
    .summary = "become the owner of a folder whose owner is lost",
    .help =
        "Replaces the folder with a new folder in the same directory, which this device owns, and prints the\n"
        "new id. Run the command on one device that has all files. The other paired members get an offer, and\n"
        "only they can join. A member that is off gets the offer later, and then catches up.\n\n" GN_CLI_FOLDER_HELP,
    .options = folder_takeover_options,
    .args_min = 1,
    .args_max = 1,
    .run = cmd_folder_takeover,
};
