/* cli/commands/access/members.c - the output that `members` and `revoke` share between spaces and folders. */
#include "cli/commands/access/members.h"

#include "cli/commands/access/rekey.h"

int gn_cli_members_print_writers(struct gn_cli *cli, const char *collection, const char *id)
{
    char target[GN_ID_TEXT_LEN + 32], name[160];
    json_t *response = NULL, *writer = NULL;
    size_t i = 0;
    if (cli->json || cli->quiet)
        return GN_EXIT_DONE;
    (void)fflush(stdout);
    (void)snprintf(target, sizeof target, "/v1/%s/%s/writers", collection, id);
    const int code = gn_cli_request(cli, &(struct gn_rpc_request){.method = "GET", .target = target}, GN_SECONDS(15),
                                    NULL, &response);
    json_array_foreach(json_object_get(response, "writers"), i, writer)
    {
        gn_cli_sanitize(name, sizeof name, gn_cli_text(writer, "name"));
        gn_cli_say(cli, "%s  %s  %s%s", i == 0 ? "invited writers, which 'revoke' accepts by id or name:\n" : "",
                   gn_cli_text(writer, "id"), name,
                   json_is_true(json_object_get(writer, "revoked")) ? " (revoked)" : "");
    }
    json_decref(response);
    if (!code)
        gn_cli_rekey_print_pending(cli, collection, id);
    return code;
}

void gn_cli_members_explain_revocation(const struct gn_cli *cli, const char *kind, const char *group, const char *id)
{
    gn_cli_say(cli,
               "revoked the permission to write, for every node that uses this writer's ticket. Those nodes can still "
               "read the %s, including future changes, and can invite readers. To end that access too, run "
               "'ghostnet %s rekey %s --without PEER'",
               kind, group, id);
}
