/* cli/commands/network/reach.c - reads the node's reachability, and names the options that would improve it. */
#include "cli/commands/network/reach.h"

#include <string.h>

#include "base/addr.h"

/* Returns true if the node depends on Mainline but cannot use it, in which case a warning has been printed. */
static bool warn_if_mainline_fails(struct gn_cli *cli, const char *reachability)
{
    json_t *nat = NULL;
    if (strcmp(reachability, "public") == 0 || strcmp(reachability, "relayed") == 0 ||
        gn_cli_request(cli, &(struct gn_rpc_request){.method = "GET", .target = "/v1/nat"}, GN_SECONDS(5), NULL, &nat))
        return false;
    const char *problem = gn_cli_text(json_object_get(nat, "mainline"), "problem");
    const bool fails = *problem != '\0';
    if (fails)
        gn_cli_say(cli, "warning: peers outside this LAN or VPN cannot find this node, because %s", problem);
    json_decref(nat);
    return fails;
}

void gn_cli_warn_if_only_lan_reaches(struct gn_cli *cli)
{
    json_t *info = NULL;
    struct gn_addr addr;
    if (gn_cli_request(cli, &(struct gn_rpc_request){.method = "GET", .target = "/v1/node"}, GN_SECONDS(5), NULL,
                       &info))
        return;
    const char *best = json_string_value(json_array_get(json_object_get(info, "external"), 0));
    const char *reachability = gn_cli_text(info, "reachability");
    if (!warn_if_mainline_fails(cli, reachability) && strcmp(reachability, "private") == 0 && best &&
        gn_addr_parse(&addr, best, strlen(best)) == GN_OK && !gn_addr_is_loopback(&addr))
        gn_cli_say(cli, "warning: this node is reachable only from its LAN or VPN%s",
                   json_is_false(json_object_get(info, "ready"))
                       ? ", because no bootstrap peer has responded yet. Run 'ghostnet doctor' for details"
                       : ". To share with another network, start both nodes with --mainline on, or with --bootstrap "
                         "and the same public node");
    json_decref(info);
}
