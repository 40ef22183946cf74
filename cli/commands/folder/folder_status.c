/* cli/commands/folder/folder_status.c - the commands `folder list`, `folder status` and `folder check`. */
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/os_clock.h"
#include "base/units.h"
#include "cli/commands/access/members.h"
#include "cli/commands/access/rekey.h"
#include "cli/commands/common/names.h"
#include "cli/commands/folder/folder_id.h"
#include "cli/commands/folder/folder_names.h"
#include "cli/commands/kv/replicas.h"
#include "cli/commands/network/reach.h"
#include "cli/term/progress.h"
#include "cli/term/table.h"
#include "overlay/folder/engine.h"

#define REQUEST_TIMEOUT GN_SECONDS(30)
#define START_TIMEOUT GN_MINUTES(5) /* The node may be hashing a large file. */
#define POLL_US 200000U
#define MEMBER_GRACE GN_SECONDS(5) /* A member is often blocked only until its next attempt. */
#define TEXT_MAX 1024U

static void list_folder(struct gn_listing *listing, const json_t *folder, bool on_terminal)
{
    char path[PATH_MAX], files[32], size[GN_UNITS_TEXT_MAX];
    gn_cli_sanitize(path, sizeof path, gn_cli_text(folder, "path"));
    (void)snprintf(files, sizeof files, "%.0f", gn_cli_number(folder, "files"));
    gn_units_show_size(size, (uint64_t)gn_cli_number(folder, "bytes"));
    const char *const cells[] = {
        gn_cli_text(folder, "id"), gn_cli_text(folder, "state"), gn_cli_text(folder, "role"), files, size, path};
    if (on_terminal)
        gn_listing_add(listing, cells);
    else
        (void)printf("%s  %-8s  %-6s  %s\n", cells[0], cells[1], cells[2], path);
}

static int cmd_folder_list(struct gn_cli *cli)
{
    static const struct gn_listing_column columns[] = {{.title = "folder", .id = true, .drop = 4},
                                                       {.title = "state"},
                                                       {.title = "role", .drop = 2},
                                                       {.title = "files", .right = true, .drop = 3},
                                                       {.title = "size", .right = true, .drop = 1},
                                                       {.title = "path"},
                                                       {0}};
    const size_t width = cli->json ? 0 : gn_listing_width();
    struct gn_listing listing;
    json_t *answer = NULL, *folder = NULL;
    size_t i = 0;
    const int code = gn_cli_request(cli, &(struct gn_rpc_request){.method = "GET", .target = "/v1/folders"},
                                    REQUEST_TIMEOUT, NULL, &answer);
    if (code)
        return code;
    gn_listing_init(&listing, columns);
    json_array_foreach(json_object_get(answer, "folders"), i, folder)
    {
        if (cli->json)
            gn_cli_print_json(folder);
        else
            list_folder(&listing, folder, width > 0);
    }
    gn_listing_print(&listing, stdout, width);
    gn_listing_fini(&listing);
    if (!gn_cli_warn_of_storage(cli) && i == 0 && !cli->json)
        gn_cli_say(cli, "this node has no synced folders. Add one with 'ghostnet folder add DIR'");
    if (!cli->json && !cli->quiet) {
        (void)fflush(stdout);
        (void)gn_cli_folder_print_received(cli, stderr, "", NULL);
        gn_cli_folder_print_sent(cli, stderr, "", NULL);
    }
    json_decref(answer);
    return GN_EXIT_DONE;
}

const struct gn_cli_command gn_cli_cmd_folder_list = {
    .name = "folder list",
    .args = "",
    .summary = "list the synced folders",
    .help = "Prints the id, state, role and path of each synced folder.",
    .run = cmd_folder_list,
};

static void print_problems(const json_t *folder)
{
    gn_cli_folder_print_problems(stdout, json_object_get(folder, "problems"), gn_cli_number(folder, "problems_total"));
}

static void print_members(struct gn_cli *cli, const json_t *folder, bool labelled)
{
    json_t *names = NULL, *member = NULL;
    size_t i = 0;
    if (json_array_size(json_object_get(folder, "members")) > 0)
        (void)gn_cli_folder_get_list(cli, &names, "names");
    json_array_foreach(json_object_get(folder, "members"), i, member)
    {
        char name[160], ago[GN_UNITS_TEXT_MAX];
        const char *reason = gn_cli_text(member, "reason");
        gn_cli_sanitize(name, sizeof name,
                        gn_cli_folder_device_name(names, gn_cli_text(member, "id"), gn_cli_text(member, "name")));
        gn_units_show_duration(ago, GN_MS((uint64_t)gn_cli_number(member, "last_contact_ms")));
        if (labelled)
            (void)printf("%-9s ", i == 0 ? "members" : "");
        const struct gn_cli_label label = gn_cli_label(cli, stdout, gn_cli_text(member, "id"), NULL);
        (void)printf("%s  ", label.text);
        if (*name && strcmp(label.text, name) != 0) /* Several members can share the name of a ticket. */
            (void)printf("%s  ", name);
        if (json_is_true(json_object_get(member, "reached")))
            (void)printf("%s%s%s\n", gn_cli_text(member, "state"), *reason ? ": " : "", reason);
        else if (json_is_number(json_object_get(member, "last_contact_ms")))
            (void)printf("not reached, last contact %s ago\n", ago);
        else
            (void)printf("not reached since this node started\n");
    }
    json_decref(names);
}

static void print_status(struct gn_cli *cli, const json_t *folder)
{
    char path[PATH_MAX], detail[TEXT_MAX], size[GN_UNITS_TEXT_MAX];
    gn_cli_sanitize(path, sizeof path, gn_cli_text(folder, "path"));
    gn_cli_sanitize(detail, sizeof detail, gn_cli_text(folder, "detail"));
    gn_units_show_size(size, (uint64_t)gn_cli_number(folder, "bytes"));
    (void)printf("folder    %s\npath      %s\nrole      %s\n",
                 gn_cli_label(cli, stdout, gn_cli_text(folder, "id"), gn_cli_folder_name(path)).text, path,
                 gn_cli_text(folder, "role"));
    (void)printf("state     %s%s%s\n", gn_cli_text(folder, "state"), *detail ? ": " : "", detail);
    (void)printf("files     %.0f (%s)\n", gn_cli_number(folder, "files"), size);
    gn_units_show_size(size, (uint64_t)gn_cli_number(folder, "pending_bytes"));
    if (gn_cli_number(folder, "pending") > 0)
        (void)printf("pending   %.0f path%s, %s to download\n", gn_cli_number(folder, "pending"),
                     gn_cli_plural(gn_cli_number(folder, "pending")), size);
    const size_t selected = json_array_size(json_object_get(json_object_get(folder, "settings"), "only"));
    if (selected > 0)
        (void)printf("only      %zu selected path%s (see 'ghostnet folder set %.8s')\n", selected,
                     gn_cli_plural((double)selected), gn_cli_text(folder, "id"));
    if (gn_cli_number(folder, "conflicts") > 0)
        (void)printf("conflicts %.0f (see 'ghostnet folder conflicts %.8s')\n", gn_cli_number(folder, "conflicts"),
                     gn_cli_text(folder, "id"));
    gn_units_show_size(size, (uint64_t)gn_cli_number(folder, "trash_bytes"));
    if (gn_cli_number(folder, "trash_files") > 0)
        (void)printf("trash     %.0f (%s)\n", gn_cli_number(folder, "trash_files"), size);
    print_members(cli, folder, true);
    (void)gn_cli_folder_print_received(cli, stdout, "offer     ", gn_cli_text(folder, "id"));
    gn_cli_folder_print_sent(cli, stdout, "offer     ", gn_cli_text(folder, "id"));
    gn_cli_folder_insert_names(cli, json_object_get(folder, "problems"), "reason");
    gn_cli_rekey_print_status(cli, "folders", gn_cli_text(folder, "id"), "warning   ");
    print_problems(folder);
}

static size_t count_reached(const json_t *folder)
{
    const json_t *members = json_object_get(folder, "members");
    size_t count = 0;
    for (size_t i = 0; i < json_array_size(members); i++)
        count += json_is_true(json_object_get(json_array_get(members, i), "reached"));
    return count;
}

/* Returns true if the reachable members are synced, but none of them keeps some files of this machine. */
static bool has_only_unselected_left(const json_t *folder)
{
    return count_reached(folder) > 0 && strcmp(gn_cli_text(folder, "state"), "alone") == 0;
}

/* Returns true if no unreachable member can keep those files either. */
static bool has_unkept_files(const json_t *folder)
{
    return has_only_unselected_left(folder) &&
           count_reached(folder) == json_array_size(json_object_get(folder, "members"));
}

static bool is_wait_fulfilled(const struct gn_cli *cli, const json_t *folder)
{
    return strcmp(gn_cli_text(folder, "state"), "synced") == 0 ||
           (gn_cli_value(cli, "selected") && has_only_unselected_left(folder));
}

/* Returns true while the folder can still become synced without the user's help. */
static bool is_progressing(const json_t *folder)
{
    const char *state = gn_cli_text(folder, "state");
    return strcmp(state, "scanning") == 0 || strcmp(state, "syncing") == 0 ||
           (strcmp(state, "alone") == 0 && !has_unkept_files(folder));
}

/* Finds the changes that cause no event, such as an edit through a hard link. */
static int request_scan(struct gn_cli *cli, const struct gn_cli_folder *folder)
{
    char target[GN_ID_TEXT_LEN + 32];
    (void)snprintf(target, sizeof target, "/v1/folders/%s/scan", folder->id);
    struct gn_rpc_request request = {.method = "POST", .target = target};
    return gn_cli_request(cli, &request, REQUEST_TIMEOUT, NULL, NULL);
}

static bool lacks_content(const json_t *folder)
{
    const json_t *problems = json_object_get(folder, "problems");
    for (size_t i = 0; i < json_array_size(problems); i++)
        if (strstr(gn_cli_text(json_array_get(problems, i), "reason"), gn_folder_reason_text(GN_FOLDER_UNAVAILABLE)))
            return strcmp(gn_cli_text(folder, "state"), "blocked") == 0;
    return false;
}

/* `*blocked_since` is the time since which another member, or its absence, has blocked the folder, or 0. */
static bool is_worth_waiting(const json_t *folder, gn_time_us *blocked_since)
{
    if (!*gn_cli_text(folder, "blocked_by") && !has_unkept_files(folder) && !lacks_content(folder))
        return is_progressing(folder);
    if (*blocked_since == 0)
        *blocked_since = gn_os_clock_now();
    return gn_os_clock_now() - *blocked_since < MEMBER_GRACE;
}

/* Warns once if the folder is still alone at the time `*warn_at`, and other networks cannot reach this node. */
static void warn_if_alone(struct gn_cli *cli, const json_t *folder, gn_time_us *warn_at)
{
    if (gn_os_clock_now() < *warn_at || strcmp(gn_cli_text(folder, "state"), "alone") != 0 || has_unkept_files(folder))
        return;
    *warn_at = GN_TIME_NEVER;
    gn_progress_end(cli->bar);
    gn_cli_warn_if_only_lan_reaches(cli);
}

/* An estimate of a download's progress. The node counts a file as pending until its last byte has arrived. */
struct download_meter {
    double received, pending, bytes; /* The counters of the previous status. */
    double done;                     /* The bytes that have arrived during the wait. */
    double partial;                  /* The part of `done` that belongs to pending files. */
};

static double larger(double a, double b)
{
    return a > b ? a : b;
}

static void show_wait(struct gn_progress *bar, struct download_meter *m, const json_t *folder)
{
    char text[TEXT_MAX];
    const double received = gn_cli_number(folder, "received_bytes"), pending = gn_cli_number(folder, "pending_bytes");
    const double bytes = gn_cli_number(folder, "bytes");
    const double arrived = m->pending > 0 ? larger(received - m->received, 0) : 0;
    const double finished = larger(larger(m->pending - pending, bytes - m->bytes), 0);
    *m = (struct download_meter){received, pending, bytes, m->done + arrived,
                                 larger(m->partial + arrived - finished, 0)};
    if (pending > 0) {
        /* The node knows the sizes of only the requested files, so the other files count as equally large. */
        const double all = pending * larger(gn_cli_number(folder, "pending") / GN_FOLDER_FETCHES_MAX, 1);
        gn_cli_sanitize(text, sizeof text, gn_cli_folder_name(gn_cli_text(folder, "path")));
        gn_progress_update(bar, text, (uint64_t)m->done, (uint64_t)(m->done + larger(all - m->partial, 1)), 0);
    } else {
        gn_cli_sanitize(text, sizeof text, gn_cli_text(folder, *gn_cli_text(folder, "detail") ? "detail" : "state"));
        gn_progress_wait(bar, text);
    }
}

static int cmd_folder_status(struct gn_cli *cli)
{
    struct gn_cli_folder folder;
    struct gn_progress bar;
    struct download_meter meter = {0};
    char target[GN_ID_TEXT_LEN + 16], text[TEXT_MAX];
    json_t *answer = NULL;
    const bool waits = gn_cli_value(cli, "wait") || gn_cli_value(cli, "selected");
    const gn_time_us deadline = cli->timeout_us ? gn_os_clock_now() + cli->timeout_us : GN_TIME_NEVER;
    const char *name = cli->args_len > 0 ? cli->args[0] : ".";
    int code =
        cli->args_len > 0 || waits ? gn_cli_folder_find(cli, &folder, name) : gn_cli_folder_look_up(cli, &folder, name);
    if (!code && !*folder.id)
        return cmd_folder_list(cli);
    if (!code && waits)
        code = request_scan(cli, &folder);
    if (code)
        return code;
    (void)snprintf(target, sizeof target, "/v1/folders/%s", folder.id);
    gn_progress_init(&bar, cli);
    bar.on &= waits;
    cli->bar = &bar;
    gn_time_us warn_at = gn_time_min(gn_os_clock_now() + MEMBER_GRACE, deadline);
    for (gn_time_us blocked_since = 0;;) {
        struct gn_rpc_request request = {.method = "GET", .target = target};
        code = gn_cli_request(cli, &request, REQUEST_TIMEOUT, NULL, &answer);
        if (!code && waits)
            warn_if_alone(cli, answer, &warn_at);
        if (code || !waits || is_wait_fulfilled(cli, answer) || !is_worth_waiting(answer, &blocked_since) ||
            gn_os_clock_now() >= deadline)
            break;
        show_wait(&bar, &meter, answer);
        json_decref(answer);
        answer = NULL;
        (void)usleep(POLL_US);
    }
    cli->bar = NULL;
    gn_progress_end(&bar);
    if (!code && cli->json)
        gn_cli_print_json(answer);
    else if (!code)
        print_status(cli, answer);
    gn_cli_sanitize(text, sizeof text, gn_cli_text(answer, "detail"));
    if (!code && waits && !is_wait_fulfilled(cli, answer))
        code = gn_cli_fail(
            is_progressing(answer) ? GN_EXIT_TIMEOUT : GN_EXIT_FAILED,
            "the folder is not synced: its state is '%s'%s%s%s", gn_cli_text(answer, "state"), *text ? ": " : "", text,
            has_only_unselected_left(answer) ? ". To wait only for the files that the members keep, pass --selected"
                                             : "");
    json_decref(answer);
    return code;
}

static const struct gn_cli_option folder_status_options[] = {
    {"wait", 0, NULL, "scan the folder, and wait until it is synced; fail if it needs attention or --timeout expires"},
    {"selected", 0, NULL, "like --wait, but only for the files that the other members have selected"},
    {0},
};

const struct gn_cli_command gn_cli_cmd_folder_status = {
    .name = "folder status",
    .args = "[FOLDER]",
    .summary = "show whether a folder is in sync",
    .help = "Asks the other members for their state, and prints the state of the folder:\n"
            "  synced    this node and all reachable members have exchanged every change\n"
            "  scanning  the node is looking for local changes\n"
            "  syncing   changes are being sent or received\n"
            "  alone     no other member is reachable, or none that keeps the changed files\n"
            "  held      most files were deleted, and the deletions wait for 'folder confirm' or 'folder restore'\n"
            "  blocked   some paths cannot be synced, or a reachable member is stuck; the reasons are listed\n"
            "  paused    'folder pause' has stopped the sync\n"
            "  missing   the directory is gone or was replaced, for example because its disk is not "
            "mounted\n\n" GN_CLI_FOLDER_HELP " The default\n"
            "is the current directory. Outside a folder, the command lists all folders.",
    .options = folder_status_options,
    .args_max = 1,
    .run = cmd_folder_status,
};

/* ---- check ---- */

static bool is_checking(const json_t *folder)
{
    const char *state = gn_cli_text(folder, "state"), *check = gn_cli_text(json_object_get(folder, "check"), "state");
    const bool works = strcmp(state, "scanning") == 0 || strcmp(state, "syncing") == 0;
    return works && (strcmp(check, "running") == 0 || gn_cli_number(folder, "damaged") > 0);
}

static int report_check(struct gn_cli *cli, const json_t *folder)
{
    const json_t *check = json_object_get(folder, "check");
    const double files = gn_cli_number(check, "files"), left = gn_cli_number(folder, "damaged");
    const double unreadable = gn_cli_number(check, "unreadable");
    char size[GN_UNITS_TEXT_MAX];
    gn_units_show_size(size, (uint64_t)gn_cli_number(check, "bytes"));
    if (cli->json) {
        gn_cli_print_json(folder);
    } else {
        (void)printf("checked   %.0f file%s (%s)\ndamaged   %.0f\n", files, gn_cli_plural(files), size,
                     gn_cli_number(check, "damaged"));
        print_problems(folder);
    }
    if (is_checking(folder))
        return gn_cli_fail(GN_EXIT_TIMEOUT, "the check has not finished, and continues in the background");
    if (strcmp(gn_cli_text(check, "state"), "done") != 0)
        return gn_cli_fail(GN_EXIT_FAILED,
                           "the check has not finished, because the folder was stopped or restarted. Its state is '%s'",
                           gn_cli_text(folder, "state"));
    if (left > 0)
        return gn_cli_fail(GN_EXIT_FAILED, "cannot repair %.0f damaged file%s now. The node keeps trying", left,
                           gn_cli_plural(left));
    if (unreadable > 0)
        return gn_cli_fail(GN_EXIT_FAILED, "cannot read %.0f path%s", unreadable, gn_cli_plural(unreadable));
    return GN_EXIT_DONE;
}

static int cmd_folder_check(struct gn_cli *cli)
{
    struct gn_cli_folder folder;
    struct gn_progress bar;
    char target[GN_ID_TEXT_LEN + 32], text[TEXT_MAX];
    json_t *answer = NULL;
    const gn_time_us deadline = cli->timeout_us ? gn_os_clock_now() + cli->timeout_us : GN_TIME_NEVER;
    int code = gn_cli_folder_find(cli, &folder, cli->args_len > 0 ? cli->args[0] : ".");
    if (code)
        return code;
    (void)snprintf(target, sizeof target, "/v1/folders/%s/check", folder.id);
    code =
        gn_cli_request(cli, &(struct gn_rpc_request){.method = "POST", .target = target}, START_TIMEOUT, NULL, &answer);
    (void)snprintf(target, sizeof target, "/v1/folders/%s", folder.id);
    gn_progress_init(&bar, cli);
    cli->bar = &bar;
    while (!code && is_checking(answer) && gn_os_clock_now() < deadline) {
        (void)snprintf(text, sizeof text, "checked %.0f of %.0f files",
                       gn_cli_number(json_object_get(answer, "check"), "files"), gn_cli_number(answer, "files"));
        gn_progress_wait(&bar, text);
        json_decref(answer);
        answer = NULL;
        (void)usleep(POLL_US);
        code = gn_cli_request(cli, &(struct gn_rpc_request){.method = "GET", .target = target}, REQUEST_TIMEOUT, NULL,
                              &answer);
    }
    cli->bar = NULL;
    gn_progress_end(&bar);
    if (!code)
        code = report_check(cli, answer);
    json_decref(answer);
    return code;
}

const struct gn_cli_command gn_cli_cmd_folder_check = {
    .name = "folder check",
    .args = "[FOLDER]",
    .summary = "read all files of a folder, and repair damaged ones",
    .help = "Reads every synced file from the disk. A file whose bytes have changed although nobody wrote to it is\n"
            "damaged. The node replaces it with a good copy from another member, and moves the damaged bytes to\n"
            "the trash. The command fails if a file cannot be read or repaired. The folder syncs meanwhile.",
    .args_max = 1,
    .run = cmd_folder_check,
};

static int cmd_folder_members(struct gn_cli *cli)
{
    struct gn_cli_folder folder;
    struct gn_rpc_target target;
    json_t *response = NULL;
    int code = gn_cli_folder_target(cli, &target, &folder, "");
    if (!code)
        code = gn_cli_request(cli, &(struct gn_rpc_request){.method = "GET", .target = target.text}, REQUEST_TIMEOUT,
                              NULL, &response);
    if (code)
        return code;
    const json_t *members = json_object_get(response, "members");
    for (size_t i = 0; cli->json && i < json_array_size(members); i++)
        gn_cli_print_json(json_array_get(members, i));
    if (!cli->json)
        print_members(cli, response, false);
    if (json_array_size(members) == 0)
        gn_cli_say(cli, "the folder has no other members");
    json_decref(response);
    return gn_cli_members_print_writers(cli, "folders", folder.id);
}

const struct gn_cli_command gn_cli_cmd_folder_members = {
    .name = "folder members",
    .args = "FOLDER",
    .summary = "list the other members of a synced folder",
    .help = "Prints each other member with its state, followed by the invited writers.\n\n" GN_CLI_FOLDER_HELP,
    .args_min = 1,
    .args_max = 1,
    .run = cmd_folder_members,
};
