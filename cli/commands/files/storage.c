/* cli/commands/files/storage.c - the options of `files` that manage disk space: --pin, --unpin, --gc and --check. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/os_clock.h"
#include "base/units.h"
#include "cli/commands/common/cmd.h"

#define NAME_SHOWN 256U
#define REPAIR_POLL_US 100000U
/* How long --repair waits for a provider. The repair then continues in the background. */
#define REPAIR_SEARCH_TIMEOUT GN_SECONDS(15)

bool gn_cli_is_storage(const struct gn_cli *cli)
{
    return gn_cli_value(cli, "pin") || gn_cli_value(cli, "unpin") || gn_cli_value(cli, "gc") ||
           gn_cli_value(cli, "check");
}

static int pin_file(struct gn_cli *cli, const char *which, bool pinned)
{
    char target[128], root[GN_ID_TEXT_LEN + 1] = "";
    int code = gn_cli_resolve_id(cli, root, which, &gn_cli_file_ids);
    (void)snprintf(target, sizeof target, "/v1/files/%.52s/pin", root);
    return code ? code
                : gn_cli_post(cli, &(struct gn_rpc_request){.target = target}, GN_SECONDS(10),
                              json_pack("{s:b}", "pinned", (int)pinned), NULL);
}

static void print_list(const json_t *files, const char *what)
{
    char size[GN_UNITS_TEXT_MAX], name[NAME_SHOWN];
    const json_t *file = NULL;
    size_t i = 0;
    json_array_foreach(files, i, file)
    {
        gn_units_show_size(size, (uint64_t)gn_cli_number(file, "size"));
        gn_cli_sanitize(name, sizeof name, gn_cli_text(file, "name"));
        (void)printf("%s  %-9s %10s  %s\n", gn_cli_text(file, "root"), what, size, name);
    }
}

static int collect_garbage(struct gn_cli *cli)
{
    const bool dry = gn_cli_value(cli, "dry-run") != NULL;
    json_t *answer = NULL;
    json_t *body = json_pack("{s:b,s:b,s:s*}", "dry_run", (int)dry, "force", gn_cli_value(cli, "force") != NULL, "keep",
                             gn_cli_value(cli, "down-to"));
    const int code =
        gn_cli_post(cli, &(struct gn_rpc_request){.target = "/v1/storage/clean"}, GN_MINUTES(30), body, &answer);
    if (code)
        return code;
    const json_t *only_here = json_object_get(answer, "only_here");
    if (cli->json) {
        gn_cli_print_json(answer);
    } else {
        /* Output to a pipe keeps the wording "would go", because scripts read it. */
        const char *planned = isatty(STDOUT_FILENO) ? "to remove" : "would go";
        print_list(json_object_get(answer, "removed"), dry ? planned : "removed");
        print_list(only_here, "only here");
    }
    if (json_array_size(only_here) > 0)
        gn_cli_say(cli, "kept %zu file%s that no peer has. Use --force to remove such files too",
                   json_array_size(only_here), gn_cli_plural((double)json_array_size(only_here)));
    else if (json_array_size(json_object_get(answer, "removed")) == 0)
        gn_cli_say(cli, "nothing to remove");
    json_decref(answer);
    return GN_EXIT_DONE;
}

/* Waits until the repair transfer `id` ends, or until *give_up_at passes while it has no provider. Returns an exit
 * code. */
static int wait_for_repair(struct gn_cli *cli, json_int_t id, gn_time_us *give_up_at)
{
    char target[64], name[NAME_SHOWN], why[2U * NAME_SHOWN];
    int code = -1;
    (void)snprintf(target, sizeof target, "/v1/transfers/%lld", (long long)id);
    while (code < 0) {
        json_t *transfer = NULL;
        struct gn_rpc_request request = {.method = "GET", .target = target};
        const int failed = gn_cli_request(cli, &request, GN_SECONDS(10), NULL, &transfer);
        if (failed)
            return failed;
        const char *state = gn_cli_text(transfer, "state");
        const json_t *error = json_object_get(transfer, "error");
        gn_cli_sanitize(name, sizeof name, gn_cli_text(transfer, "name"));
        gn_cli_sanitize(why, sizeof why, gn_cli_text(json_is_object(error) ? error : transfer, "detail"));
        if (strcmp(state, "done") == 0)
            code = GN_EXIT_DONE;
        else if (json_is_object(error))
            code = gn_cli_fail(GN_EXIT_FAILED, "cannot repair %s: %s", name, why);
        else if (strcmp(state, "searching") != 0)
            *give_up_at = gn_os_clock_now() + REPAIR_SEARCH_TIMEOUT;
        else if (gn_os_clock_now() >= *give_up_at)
            code = gn_cli_fail(GN_EXIT_FAILED, "%s is not repaired yet, and the node keeps trying: %s", name, why);
        json_decref(transfer);
        if (code < 0)
            (void)usleep(REPAIR_POLL_US);
    }
    return code;
}

static int wait_for_repairs(struct gn_cli *cli, const json_t *transfers)
{
    gn_time_us give_up_at = gn_os_clock_now() + REPAIR_SEARCH_TIMEOUT;
    const json_t *id = NULL;
    size_t i = 0;
    int code = GN_EXIT_DONE;
    json_array_foreach(transfers, i, id)
    {
        const int one = wait_for_repair(cli, json_integer_value(id), &give_up_at);
        if (one && one != GN_EXIT_FAILED)
            return one;
        code = one ? one : code;
    }
    if (!code && i > 0)
        gn_cli_say(cli, "the repair is complete. Each replaced file was kept as NAME.before-repair");
    return code;
}

static int check_files(struct gn_cli *cli)
{
    char size[GN_UNITS_TEXT_MAX], path[PATH_MAX];
    json_t *answer = NULL;
    const json_t *item = NULL;
    size_t i = 0;
    int code = gn_cli_post(cli, &(struct gn_rpc_request){.target = "/v1/storage/check"}, GN_HOURS(24),
                           json_pack("{s:b}", "repair", gn_cli_value(cli, "repair") != NULL), &answer);
    if (code)
        return code;
    const double damaged = gn_cli_number(answer, "damaged_files"), repairing = gn_cli_number(answer, "repairing");
    gn_units_show_size(size, (uint64_t)gn_cli_number(answer, "bytes"));
    if (cli->json)
        gn_cli_print_json(answer);
    json_array_foreach(json_object_get(answer, "damaged"), i, item)
    {
        gn_cli_sanitize(path, sizeof path, gn_cli_text(item, "path"));
        if (!cli->json)
            (void)printf("%s  damaged  %s\n", gn_cli_text(item, "root"), path);
    }
    gn_cli_say(cli, "checked %.0f file%s (%s): %.0f damaged%s", gn_cli_number(answer, "files"),
               gn_cli_plural(gn_cli_number(answer, "files")), size, damaged,
               repairing > 0 ? ". Downloading the damaged files again"
               : damaged > 0 && !gn_cli_value(cli, "repair")
                   ? ". Run 'ghostnet files --check --repair' to download the damaged files again"
                   : "");
    code = damaged > 0 && repairing == 0 ? GN_EXIT_FAILED : wait_for_repairs(cli, json_object_get(answer, "transfers"));
    if (gn_cli_number(answer, "unrepaired") > 0)
        code =
            gn_cli_fail(GN_EXIT_FAILED, "some files are not repaired. A repair writes neither into an empty directory, "
                                        "which may be a mount point, nor into the path of another version, and at most "
                                        "100 run at a time. Mount the disk and repeat the command, fetch the link "
                                        "again, or unshare the version that you no longer need");
    json_decref(answer);
    return code;
}

int gn_cli_storage(struct gn_cli *cli)
{
    if (gn_cli_value(cli, "pin"))
        return pin_file(cli, gn_cli_value(cli, "pin"), true);
    if (gn_cli_value(cli, "unpin"))
        return pin_file(cli, gn_cli_value(cli, "unpin"), false);
    return gn_cli_value(cli, "gc") ? collect_garbage(cli) : check_files(cli);
}
