/* cli/commands/folder/folder_conflicts.c - the command `folder conflicts`, which lists and resolves conflict copies. */
#include <stdio.h>
#include <string.h>
#include <time.h>

#include "cli/commands/common/same_path.h"
#include "cli/commands/folder/folder_id.h"

static int list_conflicts(struct gn_cli *cli, const char *target)
{
    json_t *answer = NULL, *conflict = NULL;
    size_t i = 0;
    const int code = gn_cli_request(cli, &(struct gn_rpc_request){.method = "GET", .target = target},
                                    GN_CLI_FOLDER_SLOW, NULL, &answer);
    json_array_foreach(json_object_get(answer, "conflicts"), i, conflict)
    {
        char path[PATH_MAX];
        gn_cli_sanitize(path, sizeof path, gn_cli_text(conflict, "path"));
        if (cli->json)
            gn_cli_print_json(conflict);
        else
            (void)printf("%s\n", path);
    }
    if (!code && gn_cli_number(answer, "total") > (double)i)
        gn_cli_say(cli, "only %zu of %.0f conflict copies are listed", i, gn_cli_number(answer, "total"));
    else if (!code && i == 0)
        gn_cli_say(cli, "the folder has no conflicts");
    json_decref(answer);
    return code;
}

static void print_side(const json_t *comparison, const char *name, const json_t *names, const char *self)
{
    const json_t *side = json_object_get(comparison, name);
    const time_t modified = (time_t)gn_cli_number(side, "modified");
    const char *device = gn_cli_text(side, "device");
    const bool is_local = *device && strncmp(self, device, strlen(device)) == 0;
    char when[32] = "";
    struct tm local;
    if (localtime_r(&modified, &local))
        (void)strftime(when, sizeof when, "%Y-%m-%d %H:%M:%S", &local);
    if (json_is_true(json_object_get(side, "exists")))
        (void)printf("%-8s  %-8s  %s  %.0f bytes\n", name,
                     gn_cli_folder_device_name(names, device, is_local ? "(local)" : device), when,
                     gn_cli_number(side, "size"));
    else
        (void)printf("%-8s  deleted\n", name);
}

static int print_sides(struct gn_cli *cli, const json_t *comparison)
{
    json_auto_t *names = NULL, *node = NULL;
    int code = gn_cli_folder_get_list(cli, &names, "names");
    if (!code)
        code = gn_cli_requestf(cli, &node, GN_SECONDS(15), "GET", "/v1/node");
    if (code)
        return code;
    print_side(comparison, "original", names, gn_cli_text(node, "id"));
    print_side(comparison, "copy", names, gn_cli_text(node, "id"));
    return GN_EXIT_DONE;
}

static int show_conflict(struct gn_cli *cli)
{
    struct gn_cli_folder folder;
    struct gn_rpc_target target;
    char relative[PATH_MAX];
    const char *path = NULL;
    json_t *response = NULL;
    int code = gn_cli_folder_target(cli, &target, &folder, "/comparison");
    if (!code)
        code = gn_cli_folder_path(cli, &path, relative, &folder);
    if (code)
        return code;
    if (!path || gn_cli_value(cli, "choose"))
        return gn_cli_fail(GN_EXIT_USAGE, "--show requires the path of a conflict copy, and excludes --choose");
    gn_rpc_target_query(&target, "path", gn_slice_str(path));
    code = gn_cli_request(cli, &(struct gn_rpc_request){.method = "GET", .target = target.text}, GN_CLI_FOLDER_SLOW,
                          NULL, &response);
    if (!code && cli->json)
        gn_cli_print_json(response);
    else if (!code)
        code = print_sides(cli, response);
    json_decref(response);
    return code;
}

static int cmd_folder_conflicts(struct gn_cli *cli)
{
    struct gn_cli_folder folder;
    struct gn_rpc_target target;
    char relative[PATH_MAX];
    json_t *answer = NULL;
    const char *keep = gn_cli_value(cli, "choose");
    if (gn_cli_value(cli, "show"))
        return show_conflict(cli);
    if (keep && strcmp(keep, "original") != 0 && strcmp(keep, "copy") != 0)
        return gn_cli_fail(GN_EXIT_USAGE, "invalid --choose '%s': expected 'original' or 'copy'", keep);
    int code = gn_cli_folder_target(cli, &target, &folder, "/conflicts");
    if (code || (!keep && cli->args_len == 1))
        return code ? code : list_conflicts(cli, target.text);
    const char *path = NULL;
    code = gn_cli_folder_path(cli, &path, relative, &folder);
    if (code)
        return code;
    if (!keep || !path)
        return gn_cli_fail(GN_EXIT_USAGE, "folder conflicts: expected both the path of a conflict copy and --choose");
    code = gn_cli_folder_post(cli, target.text, gn_cli_with_path(json_pack("{ss}", "keep", keep), path), &answer);
    if (!code)
        gn_cli_print_result(cli, answer, "kept the %s. The other version is in the trash", keep);
    json_decref(answer);
    return code;
}

static const struct gn_cli_option folder_conflicts_options[] = {
    {"show", 0, NULL, "print the device, time and size of the original and of COPY"},
    {"choose", 0, "SIDE", "keep the 'original', or give its name to the 'copy'"},
    {0},
};

const struct gn_cli_command gn_cli_cmd_folder_conflicts = {
    .name = "folder conflicts",
    .args = "FOLDER [COPY]",
    .summary = "list the conflicts of a folder, or keep one side",
    .help = "Lists up to 1000 conflict copies. With COPY and --choose, resolves that conflict on all members, and\n"
            "moves the other version to the trash. COPY is relative to the folder.\n\n" GN_CLI_FOLDER_HELP,
    .options = folder_conflicts_options,
    .args_min = 1,
    .args_max = 2,
    .run = cmd_folder_conflicts,
};
