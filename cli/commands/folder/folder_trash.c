/* cli/commands/folder/folder_trash.c - the `folder` commands that list, restore and delete old versions of files. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "base/check.h"
#include "base/os_clock.h"
#include "base/units.h"
#include "cli/commands/common/same_path.h"
#include "cli/commands/folder/folder_id.h"

/* Fills `target` with the folder's trash and the filter of the command line. Sets `*is_filtered`. */
static int find_trash(struct gn_cli *cli, struct gn_rpc_target *target, bool *is_filtered)
{
    struct gn_cli_folder folder;
    char relative[PATH_MAX], seconds[32];
    const char *age = gn_cli_value(cli, "older-than");
    gn_time_us age_us = 0;
    if (age && gn_units_parse_duration(&age_us, age, strlen(age)))
        return gn_cli_fail(GN_EXIT_USAGE, "invalid --older-than '%s': expected a duration such as 12h or 7d", age);
    const char *path = NULL;
    int code = gn_cli_folder_target(cli, target, &folder, "/trash");
    if (!code && !gn_cli_value(cli, "list")) /* `folder restore --list` always lists the whole trash. */
        code = gn_cli_folder_path(cli, &path, relative, &folder);
    if (code)
        return code;
    if (path && cli->args_len == 2 && !*cli->args[1]) /* An unset variable must not empty the whole trash. */
        return gn_cli_fail(GN_EXIT_USAGE, "invalid path '': expected a file or directory of the folder");
    if (path)
        gn_rpc_target_query(target, "path", gn_slice_str(path));
    (void)snprintf(seconds, sizeof seconds, "%llu", gn_cli_whole_seconds(age_us));
    if (age)
        gn_rpc_target_query(target, "older_than", gn_slice_str(seconds));
    *is_filtered = path || age;
    return GN_EXIT_DONE;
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
        gn_cli_say(cli, "only %zu of the versions in the trash are listed", i);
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
    if (!code)
        gn_cli_print_result(cli, answer, "deleted %.0f version%s from the trash", files, gn_cli_plural(files));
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

/* Parses "Z", or an offset such as "+01:00" into the seconds east of UTC. After a date alone, "-05" is a slip. */
static bool parse_zone(long *out, const char *text, bool has_clock_time)
{
    struct tm zone = {0};
    const char *end = has_clock_time || *text == 'Z' ? strptime(text, "%z", &zone) : NULL;
    *out = zone.tm_gmtoff;
    return end && !*end && labs(*out) < 24L * 3600;
}

bool gn_cli_parse_time(json_int_t *out, const char *text)
{
    static const char *const formats[] = {"%Y-%m-%d %H:%M:%S", "%Y-%m-%dT%H:%M:%S", "%Y-%m-%d %H:%M", "%Y-%m-%dT%H:%M",
                                          "%Y-%m-%d"};
    gn_time_us ago = 0;
    if (*text == '@' && text[1] && strlen(text) <= 12U && !text[1U + strspn(text + 1, "0123456789")]) {
        *out = strtoll(text + 1, NULL, 10);
        return true;
    }
    for (size_t i = 0; i < GN_ARRAY_LEN(formats); i++) {
        struct tm local = {.tm_isdst = -1};
        const char *end = strptime(text, formats[i], &local);
        const int day = local.tm_mday;
        long offset = 0;
        if (end && (!*end || parse_zone(&offset, end, strchr(formats[i], 'H') != NULL))) {
            *out = (json_int_t)(*end ? timegm(&local) - offset : mktime(&local));
            return *out >= 0 && local.tm_mday == day; /* mktime turns February 30 into a day of March. */
        }
    }
    if (gn_units_parse_duration(&ago, text, strlen(text)) || ago / GN_SECONDS(1) > gn_os_clock_wall())
        return false;
    *out = (json_int_t)(gn_os_clock_wall() - ago / GN_SECONDS(1));
    return true;
}

/* The path of a directory ends with a slash. */
static size_t count_listed_files(const json_t *result)
{
    const json_t *changes = json_object_get(result, "changes");
    size_t count = 0;
    for (size_t i = 0; i < json_array_size(changes); i++) {
        const char *slash = strrchr(gn_cli_text(json_array_get(changes, i), "path"), '/');
        count += !slash || slash[1] != '\0';
    }
    return count;
}

static const char *mention_dirs(const json_t *result)
{
    return count_listed_files(result) < json_array_size(json_object_get(result, "changes"))
               ? ". The restore also changes directories"
               : "";
}

static void print_plan(const struct gn_cli *cli, const json_t *plan)
{
    const double files = gn_cli_number(plan, "files"), removed = gn_cli_number(plan, "removed");
    json_t *change = NULL;
    size_t i = 0;
    json_array_foreach(json_object_get(plan, "changes"), i, change)
    {
        char path[PATH_MAX];
        gn_cli_sanitize(path, sizeof path, gn_cli_text(change, "path"));
        (void)printf("%-9s %s\n", gn_cli_text(change, "action"), path);
    }
    const double unlisted = files + removed - (double)count_listed_files(plan);
    if (unlisted > 0)
        (void)printf("%-9s and %.0f more\n", "", unlisted);
    (void)fflush(stdout);
    gn_cli_say(cli, "would restore %.0f file%s, and move %.0f newer file%s to the trash", files, gn_cli_plural(files),
               removed, gn_cli_plural(removed));
}

static int restore_state(struct gn_cli *cli, const char *when)
{
    struct gn_cli_folder folder;
    struct gn_rpc_target target;
    char relative[PATH_MAX] = "";
    json_t *answer = NULL;
    json_int_t at = 0;
    if (!gn_cli_parse_time(&at, when))
        return gn_cli_fail(GN_EXIT_USAGE,
                           "invalid --at '%s': expected a time such as '2026-03-01 14:30', or an age such as 2h", when);
    const char *path = NULL;
    int code = gn_cli_folder_target(cli, &target, &folder, "/restore");
    if (!code)
        code = gn_cli_folder_path(cli, &path, relative, &folder);
    if (code)
        return code;
    json_t *body = json_pack("{sIsbsb}", "at", at, "dry_run", gn_cli_value(cli, "dry-run") != NULL, "force",
                             gn_cli_value(cli, "force") != NULL);
    code = gn_cli_folder_post(cli, target.text, gn_cli_with_path(body, path ? path : ""), &answer);
    const double files = gn_cli_number(answer, "files"), skipped = gn_cli_number(answer, "skipped");
    if (!code && cli->json)
        gn_cli_print_json(answer);
    else if (!code && gn_cli_value(cli, "dry-run"))
        print_plan(cli, answer);
    else if (!code)
        gn_cli_say(cli, "restored %.0f file%s, and moved %.0f newer file%s to the trash%s", files, gn_cli_plural(files),
                   gn_cli_number(answer, "removed"), gn_cli_plural(gn_cli_number(answer, "removed")),
                   mention_dirs(answer));
    if (!code && !cli->json)
        gn_cli_folder_print_problems(stderr, json_object_get(answer, "problems"), skipped);
    if (!code && skipped > 0)
        code = gn_cli_fail(GN_EXIT_FAILED,
                           "cannot restore %.0f path%s. Try another member, which was in sync at that time and did not "
                           "make the changes",
                           skipped, gn_cli_plural(skipped));
    json_decref(answer);
    return code;
}

static int cmd_folder_restore(struct gn_cli *cli)
{
    struct gn_cli_folder folder;
    struct gn_rpc_target target;
    char relative[PATH_MAX] = "";
    json_t *answer = NULL;
    const char *version = gn_cli_value(cli, "trash-version");
    const json_int_t number = version && !version[strspn(version, "0123456789")] ? strtoll(version, NULL, 10) : 0;
    if (version && (number == 0 || gn_cli_value(cli, "at")))
        return gn_cli_fail(
            GN_EXIT_USAGE,
            "invalid --trash-version '%.40s': expected a version from 'ghostnet folder trash --json', and no --at",
            version);
    if (gn_cli_value(cli, "list"))
        return list_trash(cli);
    if (gn_cli_value(cli, "at"))
        return restore_state(cli, gn_cli_value(cli, "at"));
    if (gn_cli_value(cli, "dry-run") || gn_cli_value(cli, "force"))
        return gn_cli_fail(GN_EXIT_USAGE, "--dry-run and --force require --at TIME");
    int code = gn_cli_folder_target(cli, &target, &folder, "/restore");
    if (code)
        return code;
    const char *path = gn_cli_folder_path_from_root(cli, relative, &folder);
    json_t *body = version ? json_pack("{sI}", "version", number) : json_object();
    code = gn_cli_folder_post(cli, target.text, path ? gn_cli_with_path(body, path) : body, &answer);
    const double files = gn_cli_number(answer, "files");
    if (!code)
        gn_cli_print_result(cli, answer,
                            path ? "restored %.0f file%s"
                                 : "cancelled %.0f deletion%s. The files will be downloaded again",
                            files, gn_cli_plural(files));
    json_decref(answer);
    return code;
}

static const struct gn_cli_option folder_restore_options[] = {
    {"list", 0, NULL, "list the files in the trash, and restore nothing"},
    {"trash-version", 0, "N", "restore this version of the file, from 'folder trash --json'"},
    {"at", 0, "TIME", "return PATH or the folder to its state at '2026-03-01 14:30', or 2h ago with '2h'"},
    {"dry-run", 0, NULL, "with --at, list the changes without making them"},
    {"force", 0, NULL, "with --at, use the state of this machine even if it was not in sync at that time"},
    {0},
};

const struct gn_cli_command gn_cli_cmd_folder_restore = {
    .name = "folder restore",
    .args = "FOLDER [PATH]",
    .summary = "bring back deleted or replaced files",
    .help = "Brings the newest version of PATH back from the trash. PATH is a file or a directory, relative to the\n"
            "folder. The trash holds the files that the sync has deleted or replaced on this machine, so restore a\n"
            "file on another member than the one where it was deleted.\n\n"
            "With --at, files get the names, content and modes that they had at that time, and newer files move to\n"
            "the trash. The other members follow. The command lists the paths that it cannot restore.\n\n"
            "Without PATH or --at, cancels the deletions of a folder in the state 'held', and downloads the\n"
            "files again.\n\n" GN_CLI_FOLDER_HELP,
    .options = folder_restore_options,
    .args_min = 1,
    .args_max = 2,
    .run = cmd_folder_restore,
};

static int cmd_folder_revert(struct gn_cli *cli)
{
    struct gn_cli_folder folder;
    struct gn_rpc_target target;
    char relative[PATH_MAX] = "";
    json_t *answer = NULL;
    const char *path = NULL;
    int code = gn_cli_folder_target(cli, &target, &folder, "/revert");
    if (!code)
        code = gn_cli_folder_path(cli, &path, relative, &folder);
    if (code)
        return code;
    code = gn_cli_folder_post(cli, target.text, gn_cli_with_path(json_object(), path ? path : ""), &answer);
    const double files = gn_cli_number(answer, "files");
    if (!code)
        gn_cli_print_result(cli, answer, "reverted %.0f local change%s%s", files, gn_cli_plural(files),
                            files > 0 ? ". An edited file stays until another member has sent its version" : "");
    json_decref(answer);
    return code;
}

const struct gn_cli_command gn_cli_cmd_folder_revert = {
    .name = "folder revert",
    .args = "FOLDER [PATH]",
    .summary = "drop the local edits of a read-only member",
    .help = "Moves the files that were added or changed on this read-only member to the trash, and downloads the\n"
            "versions of the other members. PATH selects a file or a directory, relative to the "
            "folder.\n\n" GN_CLI_FOLDER_HELP,
    .args_min = 1,
    .args_max = 2,
    .run = cmd_folder_revert,
};
