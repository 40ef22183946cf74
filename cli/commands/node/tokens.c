/* cli/commands/node/tokens.c - the commands `token new`, `token list` and `token revoke`. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/units.h"
#include "cli/commands/common/cmd.h"
#include "cli/commands/common/secret_output.h"

#define REQUEST_TIMEOUT GN_SECONDS(15)

/* Adds all values of the repeatable option `option` to `body` as the array `field`. Returns false for invalid UTF-8. */
static bool add_values(const struct gn_cli *cli, json_t *body, const char *field, const char *option)
{
    bool valid = !gn_cli_value(cli, option) || json_object_set_new(body, field, json_array()) == 0;
    for (size_t i = 0; valid && i < cli->given_len; i++)
        if (strcmp(cli->given[i].option->name, option) == 0)
            valid = json_array_append_new(json_object_get(body, field), json_string(cli->given[i].value)) == 0;
    return valid;
}

static void print_lifetime(const struct gn_cli *cli, gn_time_us ttl)
{
    char text[GN_UNITS_TEXT_MAX];
    gn_units_show_duration(text, ttl);
    if (ttl > 0)
        gn_cli_say(cli, "The token expires in %s", text);
    else
        gn_cli_say(cli, "The token never expires. To create a token that expires, pass --ttl");
}

static int cmd_token_new(struct gn_cli *cli)
{
    const bool read_only = gn_cli_value(cli, "read-only") != NULL, files = gn_cli_value(cli, "files") != NULL;
    const bool metrics = gn_cli_value(cli, "metrics") != NULL;
    json_t *response = NULL;
    if (!read_only && !files && !metrics && !gn_cli_value(cli, "space") && !gn_cli_value(cli, "topic"))
        return gn_cli_fail(GN_EXIT_USAGE,
                           "token new: expected at least one of --read-only, --space, --topic, --files and --metrics");
    int code = GN_EXIT_DONE;
    if (gn_cli_skips_existing(cli, &code, "/v1/tokens", "tokens", cli->args[0]))
        return code;
    const char *ttl_text = gn_cli_value(cli, "ttl");
    gn_time_us ttl = 0;
    if (ttl_text && (gn_units_parse_duration(&ttl, ttl_text, strlen(ttl_text)) || ttl < GN_SECONDS(1)))
        return gn_cli_fail(GN_EXIT_USAGE, "invalid --ttl '%.40s': expected a duration such as 10m, 12h or 30d",
                           ttl_text);
    json_t *body = json_pack("{s:s, s:b}", "name", cli->args[0], "read_only", read_only);
    const bool valid =
        body && add_values(cli, body, "spaces", "space") && add_values(cli, body, "topics", "topic") &&
        add_values(cli, body, "origins", "origin") &&
        (!files || json_object_set_new(body, "files", json_true()) == 0) &&
        (!metrics || json_object_set_new(body, "metrics", json_true()) == 0) &&
        (!ttl_text || json_object_set_new(body, "ttl", json_integer((json_int_t)(ttl / GN_SECONDS(1)))) == 0);
    if (!valid)
        json_decref(body);
    code = gn_cli_post(cli, &(struct gn_rpc_request){.target = "/v1/tokens"}, REQUEST_TIMEOUT, valid ? body : NULL,
                       &response);
    if (!code)
        gn_cli_protect_secret_output(stdout);
    if (!code && cli->json) {
        gn_cli_print_json(response);
    } else if (!code) {
        (void)printf("%s\n", gn_cli_text(response, "token"));
        gn_cli_say(cli, "Save this token now. The node stores only its hash and cannot show it again");
        print_lifetime(cli, ttl);
    }
    json_decref(response);
    return code;
}

static const struct gn_cli_option token_new_options[] = {
    {"read-only", 0, NULL, "forbid writing and publishing"},
    {"space", 0, "SPACE",
     "allow access to this space (an id, a name, _default, or 'own' for the own keys); can be repeated"},
    {"topic", 0, "TOPIC", "allow access to this topic; can be repeated"},
    {"files", 0, NULL, "allow uploading files, and reading this node's unrestricted files by their links"},
    {"metrics", 0, NULL, "allow reading /metrics"},
    {"origin", 0, "URL", "let the web pages of this origin use the token; can be repeated"},
    {"if-missing", 0, NULL, "print no token and succeed if NAME exists; save the output with >>, not >"},
    {"ttl", 0, "T", "time until the token expires, from 1s to 3650d (default: never)"},
    {0},
};

const struct gn_cli_command gn_cli_cmd_token_new = {
    .name = "token new",
    .args = "NAME",
    .summary = "create an API token with limited permissions",
    .help = "Prints a new token for the control API on TCP. A program sends the token in the header\n"
            "'Authorization: Bearer TOKEN'. NAME identifies the token when you list or revoke tokens.\n\n"
            "At least one of --read-only, --space, --topic, --files and --metrics is required.\n"
            "With --space, --topic, --files or --metrics, the token can use nothing else. With --read-only\n"
            "alone, it can read all keys, topics and files, and the node's status, logs and metrics. A limited\n"
            "token can never change settings, create tickets or manage tokens.\n\n"
            "A web page can use the token only if --origin names the page's site, such as http://localhost:8000.",
    .options = token_new_options,
    .args_min = 1,
    .args_max = 1,
    .run = cmd_token_new,
};

static void print_scopes(const json_t *scopes, const char *kind)
{
    const json_t *scope = NULL;
    size_t i = 0;
    json_array_foreach(scopes, i, scope)
    {
        char text[256];
        gn_cli_sanitize(text, sizeof text, json_is_string(scope) ? json_string_value(scope) : "");
        (void)printf("  %s %s", kind, text);
    }
}

static void print_token(const json_t *token)
{
    const json_t *spaces = json_object_get(token, "spaces"), *topics = json_object_get(token, "topics");
    (void)printf("%-20s  %-10s", gn_cli_text(token, "name"),
                 json_is_true(json_object_get(token, "read_only")) ? "read-only" : "read-write");
    char expiry[GN_CLI_EXPIRY_MAX] = "never expires";
    if (json_is_integer(json_object_get(token, "expires")))
        gn_cli_format_expiry(expiry, json_integer_value(json_object_get(token, "expires")));
    (void)printf("  %-14s", expiry);
    print_scopes(spaces, "space");
    print_scopes(topics, "topic");
    const bool metrics = json_is_true(json_object_get(token, "metrics"));
    if (metrics)
        (void)printf("  metrics");
    if (json_is_true(json_object_get(token, "files")))
        (void)printf("  files");
    else if (!metrics && json_array_size(spaces) + json_array_size(topics) == 0)
        (void)printf("  entire node");
    print_scopes(json_object_get(token, "origins"), "origin");
    (void)puts(json_is_true(json_object_get(token, "shared")) ? "  (from token-list)" : "");
}

static int cmd_token_list(struct gn_cli *cli)
{
    return gn_cli_list(cli, "tokens", print_token,
                       "this node has no limited tokens. Create one with 'ghostnet token new'", NULL);
}

const struct gn_cli_command gn_cli_cmd_token_list = {
    .name = "token list",
    .args = "",
    .summary = "list the limited API tokens",
    .help = "Prints the name, the permissions and the expiry of each limited token.",
    .run = cmd_token_list,
};

static int cmd_token_revoke(struct gn_cli *cli)
{
    const int code = gn_cli_delete(cli, "/v1/tokens/", cli->args[0]);
    if (!code)
        gn_cli_say(cli, "revoked the token");
    return code;
}

const struct gn_cli_command gn_cli_cmd_token_revoke = {
    .name = "token revoke",
    .args = "NAME",
    .summary = "revoke a limited API token",
    .help = "Revokes a token immediately. Its watches, subscriptions, held keys and dashboard sessions end.",
    .args_min = 1,
    .args_max = 1,
    .run = cmd_token_revoke,
};
