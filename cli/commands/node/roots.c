/* cli/commands/node/roots.c - the options of `dashboard` that choose the directories which the dashboard may use. */
#include "cli/commands/node/roots.h"

#include <stdlib.h>
#include <string.h>

#include "base/name.h"
#include "cli/commands/common/cmd.h"

#define ROOTS_TIMEOUT GN_SECONDS(10)

const struct gn_cli_option gn_cli_roots_options[] = {
    {"allow", 0, "DIR", "let the dashboard share, sync and save files under this directory; can be repeated"},
    {"disallow", 0, "DIR", "withdraw that permission; existing shares and synced folders continue"},
    {"roots", 0, NULL, "list the allowed directories"},
    {0},
};

static int allow_root(struct gn_cli *cli, json_t **result, const char *path)
{
    char escaped[3U * PATH_MAX];
    if (gn_name_escape(escaped, sizeof escaped, gn_slice_str(path), true))
        return gn_cli_fail(GN_EXIT_USAGE, "the path is too long");
    json_t *doc = json_pack("{s:s,s:b}", "path", escaped, "escaped", 1);
    const int code = gn_cli_post(cli, &(struct gn_rpc_request){.target = "/v1/roots"}, ROOTS_TIMEOUT, doc, result);
    if (!code)
        gn_cli_say(cli, "anyone who has a dashboard login or the API token can now read and write the files under %s",
                   path);
    return code;
}

static int disallow_root(struct gn_cli *cli, json_t **result, const char *path)
{
    char target[3U * PATH_MAX + 32U] = "/v1/roots?path=";
    size_t len = strlen(target);
    for (const char *c = path; *c; c++)
        len += (size_t)snprintf(target + len, sizeof target - len, *c == '/' ? "%c" : "%%%02X", (unsigned char)*c);
    const int code = gn_cli_request(cli, &(struct gn_rpc_request){.method = "DELETE", .target = target}, ROOTS_TIMEOUT,
                                    NULL, result);
    if (!code)
        gn_cli_say(cli, "the dashboard may no longer use %s. Existing shares, transfers and synced folders continue",
                   path);
    return code;
}

static void print_roots(const struct gn_cli *cli, const json_t *result)
{
    char shown[PATH_MAX];
    const json_t *roots = json_object_get(result, "roots");
    for (size_t i = 0; i < json_array_size(roots); i++) {
        const json_t *root = json_array_get(roots, i);
        const char *problem = gn_cli_text(root, "problem");
        gn_cli_sanitize(shown, sizeof shown, gn_cli_text(root, "path"));
        (void)printf("%s%s%s%s\n", shown, strcmp(gn_cli_text(root, "source"), "settings") == 0 ? "  (settings)" : "",
                     *problem ? "  unusable: " : "", problem);
    }
    if (json_array_size(roots) == 0)
        gn_cli_say(cli, "no directory is allowed. To allow one, run 'ghostnet dashboard --allow DIR'");
}

int gn_cli_roots(struct gn_cli *cli)
{
    char path[PATH_MAX] = "";
    json_t *result = NULL;
    int code = GN_EXIT_DONE;
    for (size_t i = 0; !code && i < cli->given_len; i++) {
        const char *name = cli->given[i].option->name, *value = cli->given[i].value;
        if (!value)
            continue;
        json_decref(result);
        result = NULL;
        /* An unset shell variable must not allow the current directory. */
        code = *value ? gn_cli_absolute(path, value) : gn_cli_fail(GN_EXIT_USAGE, "--%s: the path is empty", name);
        if (!code)
            code = strcmp(name, "allow") == 0 ? allow_root(cli, &result, path) : disallow_root(cli, &result, path);
    }
    if (!code && !result)
        code = gn_cli_request(cli, &(struct gn_rpc_request){.method = "GET", .target = "/v1/roots"}, ROOTS_TIMEOUT,
                              NULL, &result);
    if (!code && cli->json)
        gn_cli_print_json(result);
    else if (!code && gn_cli_value(cli, "roots"))
        print_roots(cli, result);
    json_decref(result);
    return code;
}
