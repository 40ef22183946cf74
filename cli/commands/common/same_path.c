/* cli/commands/common/same_path.c - compares the device and inode numbers that the command and the node see at a path.
 */
#include "cli/commands/common/same_path.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "base/name.h"
#include "base/utf8.h"
#include "cli/args/service.h"
#include "cli/commands/common/cmd.h"

#define PATH_SHOWN 200U

json_t *gn_cli_with_path(json_t *body, const char *path)
{
    char text[3 * PATH_MAX];
    const bool plain = gn_utf8_is_valid((const uint8_t *)path, strlen(path));
    if (!plain && gn_name_escape(text, sizeof text, gn_slice_str(path), true))
        text[0] = '\0'; /* The buffer is large enough for any path. */
    if (!json_object_set_new(body, "path", json_string(plain ? path : text)) &&
        (plain || !json_object_set_new(body, "escaped", json_true())))
        return body;
    json_decref(body);
    return NULL;
}

/* The node's view of a path. */
struct view {
    bool same;   /* The node finds the same file as this command. */
    bool denied; /* The node may not examine the path. */
    bool readable, writable;
};

/* Compares the node's view of `path` with the file that `st` describes. Returns an exit code. */
static int compare_with_node(struct gn_cli *cli, struct view *view, const char *path, const struct stat *st)
{
    char identity[48];
    json_t *response = NULL, *body = gn_cli_with_path(json_object(), path);
    const int code = gn_cli_post(cli, &(struct gn_rpc_request){.target = "/v1/storage/stat", .is_query = true},
                                 GN_MINUTES(2), body, &response);
    (void)snprintf(identity, sizeof identity, "%" PRIu64 ":%" PRIu64, (uint64_t)st->st_dev, (uint64_t)st->st_ino);
    view->same = strcmp(gn_cli_text(response, "identity"), identity) == 0;
    view->denied = json_is_true(json_object_get(response, "denied"));
    view->readable = view->same && json_is_true(json_object_get(response, "readable"));
    view->writable = view->same && json_is_true(json_object_get(response, "writable"));
    json_decref(response);
    return code;
}

static int require_same(struct gn_cli *cli, const char *path, const struct stat *st, const char *advice)
{
    char shown[PATH_SHOWN];
    struct view view = {0};
    const int code = compare_with_node(cli, &view, path, st);
    if (code || view.same || view.denied) /* If access is denied, the actual operation reports that error. */
        return code;
    gn_cli_sanitize(shown, sizeof shown, path);
    return gn_cli_fail(GN_EXIT_FAILED,
                       "%s: the node does not see the same %s as this command, because it runs in a sandbox or "
                       "container. %s",
                       cli->command->name, shown, advice);
}

/* Reports a missing file itself if the node may not look for the file, because the node would blame its permissions. */
static int check_missing_source(struct gn_cli *cli, const char *path)
{
    char shown[PATH_SHOWN];
    struct view view = {0};
    const int code = compare_with_node(cli, &view, path, &(struct stat){0});
    if (code || !view.denied)
        return code;
    gn_cli_sanitize(shown, sizeof shown, path);
    return gn_cli_fail(GN_EXIT_NOT_FOUND, "%s: %s: no such file or folder", cli->command->name, shown);
}

int gn_cli_same_path_source(struct gn_cli *cli, const char *path)
{
    struct stat st;
    if (stat(path, &st) != 0)
        return errno == ENOENT && gn_cli_service_is_other_user(cli) ? check_missing_source(cli, path) : GN_EXIT_DONE;
    return require_same(cli, path, &st, "Move the file to a folder that both can see");
}

int gn_cli_same_path_readable(struct gn_cli *cli, bool *readable, const char *path)
{
    struct stat st;
    struct view view = {0};
    const int code = stat(path, &st) == 0 ? compare_with_node(cli, &view, path, &st) : GN_EXIT_DONE;
    *readable = view.readable;
    return code;
}

/* Finds the closest existing folder that is or contains `path`. Returns false if there is none. */
static bool find_ancestor(char out[PATH_MAX], struct stat *st, const char *path)
{
    (void)snprintf(out, PATH_MAX, "%s", path);
    while (stat(out, st) != 0 || !S_ISDIR(st->st_mode)) {
        char *slash = strrchr(out, '/');
        if (!slash || out[1] == '\0')
            return false;
        slash[slash == out ? 1 : 0] = '\0';
    }
    return true;
}

int gn_cli_same_path_target(struct gn_cli *cli, const char *path)
{
    char ancestor[PATH_MAX];
    struct stat st;
    if (!find_ancestor(ancestor, &st, path))
        return GN_EXIT_DONE;
    return require_same(cli, ancestor, &st, "Choose a folder that both can see, or use 'fetch LINK -o - > FILE'");
}

int gn_cli_same_path_synced(struct gn_cli *cli, const char *path)
{
    char ancestor[PATH_MAX], shown[PATH_SHOWN];
    struct stat st;
    struct view view = {0};
    if (!gn_cli_service_is_other_user(cli) || !find_ancestor(ancestor, &st, path))
        return GN_EXIT_DONE;
    const int code = compare_with_node(cli, &view, ancestor, &st);
    if (code || (view.readable && view.writable))
        return code;
    gn_cli_sanitize(shown, sizeof shown, path);
    return gn_cli_fail(GN_EXIT_REFUSED,
                       "%s: the node runs as another user, and cannot write to %s. To sync your own folders, start "
                       "your own node with 'systemctl --user enable --now ghostnet', and run this command again",
                       cli->command->name, shown);
}
