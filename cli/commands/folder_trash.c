/* cli/commands/folder_trash.c - the `folder` commands that list, restore and delete old versions of files. */
#include <stdio.h>
#include <string.h>
#include <time.h>

#include "base/units.h"
#include "cli/commands/folder_id.h"
#include "cli/commands/same_path.h"

/* Fills `target` with the folder's trash and the filter of the command line. Sets `*is_filtered`. */
static int find_trash(struct gn_cli *cli, struct gn_rpc_target *target, bool *is_filtered)
{
    struct gn_cli_folder folder;
    char relative[PATH_MAX], seconds[32];
    const char *age = gn_cli_value(cli, "older-than");
    gn_time_us age_us = 0;
    if (age && gn_units_parse_duration(&age_us, age, strlen(age)))
        return gn_cli_fail(GN_EXIT_USAGE, "invalid --older-than '%s': expected a duration such as 12h or 7d", age);
    const int code = gn_cli_folder_target(cli, target, &folder, "/trash");
    /* `folder restore --list` always lists the whole trash. */
    const char *path = code || gn_cli_value(cli, "list") ? NULL : gn_cli_folder_path(cli, relative, &folder);
    if (path && cli->args_len == 2 && !*cli->args[1]) /* An unset variable must not empty the whole trash. */
        return gn_cli_fail(GN_EXIT_USAGE, "invalid path '': expected a file or directory of the folder");
    if (path)
        gn_rpc_target_query(target, "path", gn_slice_str(path));
    (void)snprintf(seconds, sizeof seconds, "%llu", gn_cli_whole_seconds(age_us));
    if (!code && age)
        gn_rpc_target_query(target, "older_than", gn_slice_str(seconds));
    *is_filtered = path || age;
    return code;
}

static int list_trash(struct gn_cli *cli)
{
    struct gn_rpc_target target;
    bool is_filtered = false;
    json_t *answer = NULL, *file = NULL;
    size_t i = 0;
    int code = find_trash(cli, &target, &is_filtered);
    if (!code)
        code = gn_cli_request(cli, &(struct gn_rpc_request){.method = "GET", .target = target.text}, GN_CLI_FOLDER_SLOW,
                              NULL, &answer);
    json_array_foreach(json_object_get(answer, "files"), i, file)
    {
        char path[PATH_MAX], when[32] = "";
        const time_t at = (time_t)gn_cli_number(file, "trashed_at");
        struct tm local;
        if (localtime_r(&at, &local))
            (void)strftime(when, sizeof when, "%Y-%m-%d %H:%M:%S", &local);
        gn_cli_sanitize(path, sizeof path, gn_cli_text(file, "path"));
        if (cli->json)
            gn_cli_print_json(file);
        else
            (void)printf("%s  %12.0f  %s%s\n", when, gn_cli_number(file, "size"), path,
                         json_is_true(json_object_get(file, "damaged")) ? " (damaged)" : "");
    }
    if (!code && i == 0)
        gn_cli_say(cli, is_filtered ? "no file in the trash matches" : "the trash is empty");
    if (json_is_true(json_object_get(answer, "more")))
        gn_cli_say(cli, "only %zu of the files in the trash are listed", i);
    json_decref(answer);
    return code;
}

static int cmd_folder_trash(struct gn_cli *cli)
{
    struct gn_rpc_target target;
    bool is_filtered = false;
    json_t *answer = NULL;
    if (!gn_cli_value(cli, "empty"))
        return list_trash(cli);
    int code = find_trash(cli, &target, &is_filtered);
    if (!code)
        code = gn_cli_request(cli, &(struct gn_rpc_request){.method = "DELETE", .target = target.text},
                              GN_CLI_FOLDER_SLOW, NULL, &answer);
    const double files = gn_cli_number(answer, "files");
    if (!code && cli->json)
        gn_cli_print_json(answer);
    else if (!code)
        gn_cli_say(cli, "deleted %.0f file%s from the trash", files, gn_cli_plural(files));
    json_decref(answer);
    return code;
}

static const struct gn_cli_option folder_trash_options[] = {
    {"older-than", 0, "TIME", "only files that have been in the trash for this long, such as 7d"},
    {"empty", 0, NULL, "delete the files permanently instead of listing them"},
    {0},
};

const struct gn_cli_command gn_cli_cmd_folder_trash = {
    .name = "folder trash",
    .args = "FOLDER [PATH]",
    .summary = "list or empty the trash of a synced folder",
    .help = "Lists the files that the sync has deleted or replaced on this machine, up to the newest 1000. PATH\n"
            "selects a file or a directory, relative to the folder.\n\n" GN_CLI_FOLDER_HELP,
    .options = folder_trash_options,
    .args_min = 1,
    .args_max = 2,
    .run = cmd_folder_trash,
};

static int cmd_folder_restore(struct gn_cli *cli)
{
    struct gn_cli_folder folder;
    struct gn_rpc_target target;
    char relative[PATH_MAX] = "";
    json_t *answer = NULL;
    if (gn_cli_value(cli, "list"))
        return list_trash(cli);
    int code = gn_cli_folder_target(cli, &target, &folder, "/restore");
    if (code)
        return code;
    const char *path = gn_cli_folder_path(cli, relative, &folder);
    code = gn_cli_folder_post(cli, target.text, path ? gn_cli_with_path(json_object(), path) : json_object(), &answer);
    const double files = gn_cli_number(answer, "files");
    if (!code && cli->json)
        gn_cli_print_json(answer);
    else if (!code)
        gn_cli_say(cli, path ? "restored %.0f file%s" : "cancelled %.0f deletion%s. The files will be downloaded again",
                   files, gn_cli_plural(files));
    json_decref(answer);
    return code;
}

static const struct gn_cli_option folder_restore_options[] = {
    {"list", 0, NULL, "list the files in the trash, and restore nothing"},
    {0},
};

const struct gn_cli_command gn_cli_cmd_folder_restore = {
    .name = "folder restore",
    .args = "FOLDER [PATH]",
    .summary = "bring back deleted or replaced files",
    .help = "Brings the newest version of PATH back from the trash. PATH is a file or a directory, relative to the\n"
            "folder. The trash holds the files that the sync has deleted or replaced on this machine, so restore a\n"
            "file on another member than the one where it was deleted.\n\n"
            "Without PATH, cancels the deletions of a folder in the state 'held', and downloads the files "
            "again.\n\n" GN_CLI_FOLDER_HELP,
    .options = folder_restore_options,
    .args_min = 1,
    .args_max = 2,
    .run = cmd_folder_restore,
};
