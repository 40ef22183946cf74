/* cli/commands/folder/folder_set.c - the command `folder set`, which shows and changes the settings of a synced folder.
 */
#include <stdio.h>
#include <string.h>

#include "base/units.h"
#include "cli/commands/folder/folder_id.h"

/* Adds one NAME=VALUE to the request, and returns an exit code. */
static int read_setting(json_t *body, const char *text)
{
    const size_t name_len = strcspn(text, "=");
    const char *value = text + name_len + (text[name_len] ? 1U : 0U);
    const bool is_age = strncmp(text, "trash-age=", name_len + 1U) == 0;
    uint64_t number = 0;
    if (strncmp(text, "only=", strlen("only=")) == 0)
        return gn_cli_folder_select(body, strcmp(value, "default") == 0 ? "." : value);
    if (!text[name_len] || (!is_age && strncmp(text, "trash-size=", name_len + 1U) != 0))
        return gn_cli_fail(GN_EXIT_USAGE, "invalid setting '%s': expected trash-age=TIME, trash-size=SIZE or only=PATH",
                           text);
    if (strcmp(value, "default") != 0) {
        const enum gn_err err = is_age ? gn_units_parse_duration(&number, value, strlen(value))
                                       : gn_units_parse_size(&number, value, strlen(value));
        number = is_age ? gn_cli_whole_seconds(number) : number;
        if (err || number == 0 || number > INT64_MAX)
            return gn_cli_fail(GN_EXIT_USAGE, "invalid setting '%s': expected 'default' or %s", text,
                               is_age ? "a duration of 1h to 3650d" : "a size above 0, such as 2GiB");
    }
    (void)json_object_set_new(body, is_age ? "trash_age_s" : "trash_size", json_integer((json_int_t)number));
    return GN_EXIT_DONE;
}

static void print_settings(const json_t *settings)
{
    char age[GN_UNITS_TEXT_MAX], size[GN_UNITS_TEXT_MAX];
    gn_units_print_duration(age, GN_SECONDS((uint64_t)gn_cli_number(settings, "trash_age_s")));
    gn_units_print_size(size, (uint64_t)gn_cli_number(settings, "trash_size"));
    (void)printf("trash-age   %s\ntrash-size  %s\n", age, size);
    const json_t *only = json_object_get(settings, "only");
    for (size_t i = 0; i < json_array_size(only); i++) {
        char path[PATH_MAX];
        gn_cli_sanitize(path, sizeof path, json_string_value(json_array_get(only, i)));
        (void)printf("only        %s\n", path);
    }
}

static int cmd_folder_set(struct gn_cli *cli)
{
    struct gn_cli_folder folder;
    struct gn_rpc_target target;
    json_t *answer = NULL, *body = json_object();
    int code = GN_EXIT_DONE;
    for (int i = 1; !code && i < cli->args_len; i++)
        code = read_setting(body, cli->args[i]);
    if (gn_cli_value(cli, "force"))
        (void)json_object_set_new(body, "force", json_true());
    if (!code)
        code = gn_cli_folder_target(cli, &target, &folder, cli->args_len > 1 ? "/settings" : "");
    if (!code && cli->args_len > 1)
        code = gn_cli_folder_post(cli, target.text, json_incref(body), &answer);
    else if (!code)
        code = gn_cli_request(cli, &(struct gn_rpc_request){.method = "GET", .target = target.text}, GN_CLI_FOLDER_SLOW,
                              NULL, &answer);
    if (!code && cli->json)
        gn_cli_print_json(json_object_get(answer, "settings"));
    else if (!code)
        print_settings(json_object_get(answer, "settings"));
    char warning[512];
    gn_cli_sanitize(warning, sizeof warning, gn_cli_text(answer, "warning"));
    if (*warning)
        gn_cli_warn("%s", warning);
    json_decref(body);
    json_decref(answer);
    return code;
}

static const struct gn_cli_option folder_set_options[] = {
    {"force", 0, NULL, "deselect paths even if they have changes that no other member has"},
    {0},
};

const struct gn_cli_command gn_cli_cmd_folder_set = {
    .name = "folder set",
    .args = "FOLDER [NAME=VALUE...]",
    .summary = "show or change the settings of a synced folder",
    .help = "Changes settings of the folder on this machine, and prints all of them. The value 'default' resets one.\n"
            "  trash-age=TIME   how long the trash keeps a file, from 1h to 3650d (default 30d)\n"
            "  trash-size=SIZE  above this size, the trash keeps a file for only a day (default 10GiB)\n"
            "  only=PATH        keep only this subdirectory; repeat it for each path of the "
            "selection\n\n" GN_CLI_FOLDER_HELP,
    .options = folder_set_options,
    .args_min = 1,
    .args_max = -1,
    .run = cmd_folder_set,
};
