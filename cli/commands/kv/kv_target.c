/* cli/commands/kv/kv_target.c - splits SPACE/KEY into the option --space and a key. */
#include "cli/commands/kv/kv_target.h"

#include <stdio.h>
#include <string.h>

#include "cli/commands/common/names.h"
#include "cli/commands/kv/own_keys.h"
#include "node/names/names.h"
#include "rpc/api/kv.h"

int gn_cli_kv_refuse_unknown_space(const char *argument)
{
    char shown[128];
    gn_cli_sanitize(shown, sizeof shown, argument);
    /* Scripts read GN_EXIT_NOT_FOUND as a missing key. */
    return gn_cli_fail(GN_EXIT_USAGE,
                       "no space has the name '%.*s'. Create or join that space, or see 'ghostnet kv space list'. For "
                       "the default space, write '" GN_API_DEFAULT_SPACE "/%s' or pass --space " GN_API_DEFAULT_SPACE,
                       (int)strcspn(shown, "/"), shown, shown);
}

int gn_cli_kv_split_space(struct gn_cli *cli, bool is_prefix)
{
    static const struct gn_cli_option option = {.name = "space"};
    char id[GN_ID_TEXT_LEN + 1U];
    struct gn_id parsed;
    if (cli->args_len == 0 || gn_cli_value(cli, "space") || cli->given_len == GN_CLI_GIVEN_MAX)
        return GN_EXIT_DONE;
    char *argument = cli->args[0];
    const size_t len = strcspn(argument, "/");
    const struct gn_slice name = gn_slice_of(argument, len);
    const bool has_slash = argument[len] == '/', is_name = gn_names_is_valid(name);
    const bool is_id =
        gn_id_parse(&parsed, argument, len) == GN_OK || gn_slice_eq(name, gn_slice_str(GN_API_DEFAULT_SPACE));
    const bool selects_space = has_slash ? is_id || is_name : is_id && is_prefix;
    if (!selects_space)
        return GN_EXIT_DONE;
    /* A backup has its own names, and is read without a node. */
    const int code = is_id || gn_cli_value(cli, "backup") ? GN_EXIT_DONE : gn_cli_find_prefix(cli, id, name);
    if (code)
        return code == GN_EXIT_NOT_FOUND ? gn_cli_kv_refuse_unknown_space(argument) : code;
    argument[len] = '\0';
    cli->args[0] = argument + len + has_slash;
    cli->given[cli->given_len].option = &option;
    cli->given[cli->given_len++].value = argument;
    return GN_EXIT_DONE;
}

int gn_cli_kv_warn_of_mistyped_space(struct gn_cli *cli, const char *key)
{
    char typed[64], shown[64];
    bool has_spaces = false;
    if (gn_cli_value(cli, "space") || !strchr(key, '/'))
        return GN_EXIT_DONE;
    const int code = gn_cli_has_spaces(cli, &has_spaces);
    if (code || !has_spaces)
        return code;
    (void)snprintf(typed, sizeof typed, "%.*s", (int)strcspn(key, "/"), key);
    gn_cli_sanitize(shown, sizeof shown, typed);
    gn_cli_warn("'%s' is not the name of a space, so the key goes into this node's default space. See 'ghostnet kv "
                "space list' for the names, or pass --space " GN_API_DEFAULT_SPACE,
                shown);
    return GN_EXIT_DONE;
}

/* Warns if `prefix`, which has no slash, matches no key of the default space and may be a mistyped name of a space.
 * Returns an exit code. */
static int warn_if_unknown_space(struct gn_cli *cli, const char *prefix)
{
    bool has_spaces = false, has_keys = false;
    int code = gn_names_is_valid(gn_slice_str(prefix)) ? gn_cli_has_spaces(cli, &has_spaces) : GN_EXIT_DONE;
    if (!code && has_spaces)
        code = gn_cli_find_key_prefix(cli, &has_keys, GN_API_DEFAULT_SPACE, prefix);
    if (!code && has_spaces && !has_keys)
        gn_cli_warn("no space has the name '%s', and no key of the default space matches. See 'ghostnet kv space "
                    "list' for the names, or add --space " GN_API_DEFAULT_SPACE,
                    prefix);
    return code;
}

int gn_cli_kv_split_prefix(struct gn_cli *cli)
{
    static const struct gn_cli_option option = {.name = "space"};
    char id[GN_ID_TEXT_LEN + 1U];
    bool has_keys = false;
    int code = gn_cli_kv_split_space(cli, true);
    if (code || cli->args_len == 0 || !*cli->args[0] || gn_cli_value(cli, "space") ||
        cli->given_len == GN_CLI_GIVEN_MAX)
        return code;
    char *name = cli->args[0];
    code = gn_cli_find_name(cli, id, gn_slice_str(name), "space");
    if (code)
        return code == GN_EXIT_NOT_FOUND ? warn_if_unknown_space(cli, name) : code;
    cli->is_optional = true; /* A node without default spaces must still list the space of that name. */
    (void)gn_cli_find_key_prefix(cli, &has_keys, GN_API_DEFAULT_SPACE, name);
    cli->is_optional = false;
    if (has_keys) {
        gn_cli_warn("using the keys of the default space that start with '%s', not the space of that name. Write "
                    "'%s/' for the space, or add --space " GN_API_DEFAULT_SPACE,
                    name, name);
    } else {
        cli->args[0] = name + strlen(name);
        cli->given[cli->given_len].option = &option;
        cli->given[cli->given_len++].value = name;
    }
    return GN_EXIT_DONE;
}
