/* cli/commands/folder_offers.c - the `folder` commands that make, list and decline offers. */
#include <stdio.h>

#include "cli/commands/folder_id.h"

#define REQUEST_TIMEOUT GN_SECONDS(15)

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

static int cmd_folder_offers(struct gn_cli *cli)
{
    json_t *response = NULL, *offer = NULL;
    size_t i = 0;
    const int code = gn_cli_request(cli, &(struct gn_rpc_request){.method = "GET", .target = "/v1/offers"},
                                    REQUEST_TIMEOUT, NULL, &response);
    json_array_foreach(json_object_get(response, "offers"), i, offer)
    {
        char name[160];
        gn_cli_sanitize(name, sizeof name, gn_cli_text(offer, "name"));
        if (cli->json)
            gn_cli_print_json(offer);
        else
            (void)printf("%s  from %s  %-5s  %s\n", gn_cli_text(offer, "id"), gn_cli_text(offer, "device_name"),
                         json_is_true(json_object_get(offer, "write")) ? "write" : "read", name);
    }
    if (!code && !cli->json && fflush(stdout) == 0)
        gn_cli_say(cli, i == 0 ? "no device has offered a folder" : "to join, run 'ghostnet folder accept NAME DIR'");
    json_decref(response);
    return code;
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
    struct gn_rpc_target target;
    if (!*cli->args[0])
        return gn_cli_fail(GN_EXIT_USAGE, "invalid offer '': expected a name or an id from 'ghostnet folder offers'");
    gn_rpc_target_init(&target, "/v1/offers/");
    gn_rpc_target_segment(&target, gn_slice_str(cli->args[0]));
    const int code = gn_cli_request(cli, &(struct gn_rpc_request){.method = "DELETE", .target = target.text},
                                    REQUEST_TIMEOUT, NULL, NULL);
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
