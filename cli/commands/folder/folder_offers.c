/* cli/commands/folder/folder_offers.c - the `folder` commands that make, list and decline offers. */
#include <stdio.h>

#include "cli/commands/folder/folder_id.h"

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
    if (!code && cli->json)
        gn_cli_print_json(response);
    else if (!code)
        gn_cli_say(cli,
                   "offered the folder to %s with %s access. On that device, run 'ghostnet folder offers'.\n"
                   "To withdraw the offer, run 'ghostnet access revoke %s'",
                   cli->args[1], writes ? "write" : "read-only", gn_cli_text(response, "invitation"));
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
    .help = "Offers the folder to DEVICE, which must be running. Each of the two nodes must have a name for the\n"
            "other, as after 'ghostnet pair'. Only that device can join with the offer, for seven "
            "days.\n\n" GN_CLI_FOLDER_HELP,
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
