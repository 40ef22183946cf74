/* cli/commands/access/invite.c - creates and revokes invitations. */
#include "cli/commands/access/invite.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/units.h"
#include "cli/commands/common/secret_output.h"

#define REQUEST_TIMEOUT GN_SECONDS(15)

bool gn_cli_wants_invitation(const struct gn_cli *cli)
{
    return gn_cli_value(cli, "expires") || gn_cli_value(cli, "once");
}

int gn_cli_read_lifetime(const struct gn_cli *cli, json_int_t *seconds, const char *option)
{
    const char *text = gn_cli_value(cli, option);
    gn_time_us ttl = 0;
    if (text && (gn_units_parse_duration(&ttl, text, strlen(text)) || ttl == 0 || ttl > GN_SECONDS(UINT32_MAX)))
        return gn_cli_fail(GN_EXIT_USAGE, "invalid --%s '%.60s': expected a duration such as 30m or 7d", option, text);
    *seconds = (json_int_t)gn_cli_whole_seconds(ttl);
    return GN_EXIT_DONE;
}

static void print_invitation(const struct gn_cli *cli, const json_t *invitation)
{
    char expiry[GN_CLI_EXPIRY_MAX];
    (void)printf("%s\n", gn_cli_text(invitation, "ticket"));
    gn_cli_format_expiry(expiry, json_integer_value(json_object_get(invitation, "expires")));
    if (fflush(stdout) == 0)
        gn_cli_say(cli,
                   "%s can join with this invitation (%s), while this node is running. A device that has joined stays "
                   "a member.\nTo withdraw the invitation, run 'ghostnet access revoke %s'",
                   gn_cli_value(cli, "once") ? "One device" : "Up to 32 devices", expiry,
                   gn_cli_text(invitation, "id"));
}

int gn_cli_invite(struct gn_cli *cli, const char *id, const char *right, const char *name)
{
    json_t *response = NULL;
    json_int_t ttl = 0;
    if (gn_cli_read_lifetime(cli, &ttl, "expires"))
        return GN_EXIT_USAGE;
    json_t *body = json_pack("{s:s, s:s, s:s, s:I, s:b}", "space", id, "right", right, "name", name ? name : "",
                             "ttl_s", ttl, "once", gn_cli_value(cli, "once") != NULL);
    if (!body)
        return gn_cli_fail(GN_EXIT_USAGE, "invalid --name: expected UTF-8 text");
    const int code =
        gn_cli_post(cli, &(struct gn_rpc_request){.target = "/v1/invitations"}, REQUEST_TIMEOUT, body, &response);
    if (!code)
        gn_cli_protect_secret_output(stdout);
    if (!code && cli->json)
        gn_cli_print_json(response);
    else if (!code)
        print_invitation(cli, response);
    json_decref(response);
    return code;
}

/* ---- access revoke ---- */

static int cmd_access_revoke(struct gn_cli *cli)
{
    if (!*cli->args[0] || strchr(cli->args[0], ':'))
        return gn_cli_fail(GN_EXIT_USAGE, "expected the id of an invitation, which 'ghostnet access' lists");
    const int code = gn_cli_delete(cli, "/v1/invitations/", cli->args[0]);
    if (!code)
        gn_cli_say(cli, "revoked the invitation. A device that has already joined stays a member until you run "
                        "'ghostnet access remove'");
    return code;
}

const struct gn_cli_command gn_cli_cmd_access_revoke = {
    .name = "access revoke",
    .args = "INVITATION",
    .summary = "withdraw an invitation to a space or folder",
    .help = "INVITATION is an id from 'ghostnet access'. No further device can join with that invitation.\n"
            "A device that has already joined stays a member.",
    .args_min = 1,
    .args_max = 1,
    .run = cmd_access_revoke,
};
