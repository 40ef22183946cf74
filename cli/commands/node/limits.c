/* cli/commands/node/limits.c - the command `limits`, which shows and changes the limits of a running node. */
#include <float.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/units.h"
#include "cli/commands/common/cmd.h"
#include "cli/commands/node/config_edit.h"
#include "cli/term/table.h"

/* Writes `bytes` in the largest power of `base` that is not above it, and returns the length of the number. */
static int show_in_powers(char out[GN_UNITS_TEXT_MAX], double bytes, double base, int digits)
{
    static const char *const units[] = {"B", "kB", "MB", "GB", "TB"};
    size_t power = 0;
    for (; bytes >= base && power + 1U < GN_ARRAY_LEN(units); power++)
        bytes /= base;
    (void)snprintf(out, GN_UNITS_TEXT_MAX, "%.*g %s", digits, bytes, units[power]);
    return (int)strcspn(out, " ");
}

/* The node does not keep the unit of a limit. The user has typed the unit in which the number is shorter. */
static bool is_decimal_limit(const json_t *limit)
{
    char text[GN_UNITS_TEXT_MAX];
    const double bytes = gn_cli_number(limit, "value");
    const int decimal_len = show_in_powers(text, bytes, 1000, DBL_DIG);
    return decimal_len < show_in_powers(text, bytes, 1024, DBL_DIG);
}

/* Formats the field "value" or "used" of a limit. */
static void show_amount(const struct gn_cli *cli, char out[GN_UNITS_TEXT_MAX], const json_t *limit, const char *field)
{
    char size[GN_UNITS_TEXT_MAX];
    const char *unit = gn_cli_text(limit, "unit");
    const double amount = gn_cli_number(limit, field);
    if (strncmp(unit, "bytes", 5) != 0)
        (void)snprintf(size, sizeof size, "%.0f", amount);
    else if (gn_cli_is_brief(cli, stdout) && is_decimal_limit(limit))
        (void)show_in_powers(size, amount, 1000, 4);
    else
        gn_units_show_size(size, (uint64_t)amount);
    (void)snprintf(out, GN_UNITS_TEXT_MAX, "%.30s%s", size, strchr(unit, '/') ? "/s" : "");
}

static void show_limit(const struct gn_cli *cli, char out[GN_UNITS_TEXT_MAX], const json_t *limit)
{
    if (gn_cli_number(limit, "value") > 0)
        show_amount(cli, out, limit, "value");
    else
        (void)snprintf(out, GN_UNITS_TEXT_MAX, "none");
}

static void print_limits(const struct gn_cli *cli, const json_t *answer)
{
    char value[GN_UNITS_TEXT_MAX], used[GN_UNITS_TEXT_MAX];
    const json_t *limit = NULL;
    size_t i = 0;
    json_array_foreach(json_object_get(answer, "limits"), i, limit)
    {
        show_limit(cli, value, limit);
        used[0] = '\0';
        if (json_is_integer(json_object_get(limit, "used")))
            show_amount(cli, used, limit, "used");
        (void)printf("%-12s %-12s %s%s%s%s\n", gn_cli_text(limit, "name"), value, *used ? "used " : "", used,
                     json_is_true(json_object_get(limit, "scheduled")) ? "at this hour" : "",
                     json_is_true(json_object_get(limit, "binds")) ? "  reached" : "");
    }
}

void gn_cli_print_limits(const struct gn_cli *cli, const json_t *answer)
{
    char value[GN_UNITS_TEXT_MAX];
    const json_t *limit = NULL;
    size_t i = 0;
    json_array_foreach(json_object_get(answer, "limits"), i, limit)
    {
        if (!json_is_true(json_object_get(limit, "binds")))
            continue;
        show_limit(cli, value, limit);
        (void)printf("limit        %s: %s, reached in the last minute (see 'ghostnet limits')\n",
                     gn_cli_text(limit, "name"), value);
    }
    const json_t *idle = json_object_get(answer, "idle_month");
    if (json_is_integer(idle)) {
        gn_units_show_size(value, (uint64_t)json_integer_value(idle));
        (void)printf("idle traffic %s per month (estimated)\n", value);
    } else if (answer) {
        (void)printf("idle traffic not measured yet (needs two minutes without transfers or lookups)\n");
    }
}

/* Changes the limit that `text` names, such as "up=200kB". */
static int change_limit(struct gn_cli *cli, const char *text, json_t **answer)
{
    const char *equals = strchr(text, '=');
    if (!equals || equals == text)
        return gn_cli_fail(GN_EXIT_USAGE,
                           "invalid argument '%.60s': expected NAME=VALUE, such as up=200kB, or up=0 for no limit",
                           text);
    json_t *body = json_pack("{s:s%,s:s}", "name", text, (size_t)(equals - text), "value", equals + 1);
    if (gn_cli_value(cli, "save"))
        (void)json_object_set_new(body, "save", json_true());
    const int code = gn_cli_post(cli, &(struct gn_rpc_request){.target = "/v1/limits"}, GN_SECONDS(5), body, answer);
    if (!code && json_is_true(json_object_get(*answer, "needs_restart")))
        gn_cli_say(cli, "saved %.60s, which takes effect when the node restarts", text);
    for (unsigned k = 0; !code && k < GN_CONF_KEYS; k++) {
        const char *name = gn_config_row((enum gn_config_key)k)->name;
        if (strlen(name) == (size_t)(equals - text) && strncmp(name, text, strlen(name)) == 0)
            gn_cli_config_warn_of_slip(cli, (enum gn_config_key)k, equals + 1);
    }
    return code;
}

static int cmd_limits(struct gn_cli *cli)
{
    json_t *answer = NULL;
    int code = GN_EXIT_DONE;
    if (gn_cli_value(cli, "save") && cli->args_len == 0)
        return gn_cli_fail(GN_EXIT_USAGE, "limits: --save needs at least one NAME=VALUE, such as up=200kB");
    for (int i = 0; !code && i < cli->args_len; i++) {
        json_decref(answer);
        answer = NULL;
        code = change_limit(cli, cli->args[i], &answer);
    }
    if (!code && !answer)
        code = gn_cli_request(cli, &(struct gn_rpc_request){.method = "GET", .target = "/v1/limits"}, GN_SECONDS(5),
                              NULL, &answer);
    if (!code && cli->json)
        gn_cli_print_json(answer);
    else if (!code)
        print_limits(cli, answer);
    json_decref(answer);
    return code;
}

static const struct gn_cli_option limits_options[] = {
    {"save", 0, NULL, "also save the changes in config.ini, or in limits.ini if config.ini is read-only"},
    {0},
};

const struct gn_cli_command gn_cli_cmd_limits = {
    .name = "limits",
    .args = "[NAME=VALUE...]",
    .summary = "show or change resource limits",
    .help = "Prints each limit, its current usage, and whether the limit was reached in the last minute.\n\n"
            "To change a limit until the node stops, pass NAME=VALUE, such as up=200kB. The value 0 removes\n"
            "the limit. To keep a change after a restart, add --save.",
    .options = limits_options,
    .args_max = -1,
    .run = cmd_limits,
};
