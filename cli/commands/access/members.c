/* cli/commands/access/members.c - the output that `members` and `revoke` share between spaces and folders. */
#include "cli/commands/access/members.h"

#include <string.h>

#include "cli/commands/access/rekey.h"
#include "cli/commands/common/names.h"
#include "node/names/names.h"

const char *gn_cli_members_writer_name(const json_t *writers, const char *id)
{
    const json_t *writer = NULL;
    for (size_t i = 0; i < json_array_size(writers); i++)
        if (strcmp(gn_cli_text(json_array_get(writers, i), "id"), id) == 0)
            writer = json_array_get(writers, i);
    const char *name = gn_cli_text(writer, "name");
    for (size_t i = 0; i < json_array_size(writers); i++) {
        const json_t *other = json_array_get(writers, i);
        const bool is_revoked = json_is_true(json_object_get(other, "revoked"));
        if (other != writer && !is_revoked && strcmp(gn_cli_text(other, "name"), name) == 0)
            return "";
    }
    return gn_names_is_valid(gn_slice_str(name)) ? name : "";
}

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
        const char *key = gn_cli_text(writer, "id");
        const struct gn_cli_label label =
            gn_cli_label(cli, stderr, key, gn_cli_members_writer_name(json_object_get(response, "writers"), key));
        gn_cli_sanitize(name, sizeof name, gn_cli_text(writer, "name"));
        const bool is_named = strcmp(label.text, name) == 0;
        gn_cli_say(cli, "%s  %s%s%s%s", i == 0 ? "invited writers, which 'revoke' accepts by id or name:\n" : "",
                   label.text, is_named ? "" : "  ", is_named ? "" : name,
                   json_is_true(json_object_get(writer, "revoked")) ? " (revoked)" : "");
    }
    json_decref(response);
    if (!code)
        gn_cli_rekey_print_pending(cli, collection, id);
    return code;
}

void gn_cli_members_explain_revocation(struct gn_cli *cli, const char *kind, const char *group, const char *id)
{
    gn_cli_say(cli,
               "revoked the permission to write, for every node that uses this writer's ticket. Those nodes can still "
               "read the %s, including future changes, and can invite readers. To end that access too, run "
               "'ghostnet %s rekey %s --without PEER'",
               kind, group, gn_cli_label(cli, stderr, id, NULL).text);
}
