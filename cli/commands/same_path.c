/* cli/commands/same_path.c - compares the device and inode numbers that the command and the node see at a path. */
#include "cli/commands/same_path.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "base/name.h"
#include "base/utf8.h"
#include "cli/commands/cmd.h"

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

/* Sets *same to true if the node finds the file that `st` describes at `path`. Returns an exit code. */
static int compare_with_node(struct gn_cli *cli, bool *same, const char *path, const struct stat *st)
{
    char identity[48];
    json_t *response = NULL, *body = gn_cli_with_path(json_object(), path);
    char *text = body ? json_dumps(body, JSON_COMPACT) : NULL;
    json_decref(body);
    if (!text)
        return gn_cli_fail(GN_EXIT_FAILED, "out of memory");
    struct gn_rpc_request request = {.method = "POST", .target = "/v1/storage/stat", .body = gn_slice_str(text)};
    cli->allow_not_found = true;
    const int code = gn_cli_request(cli, &request, GN_MINUTES(2), NULL, &response);
    cli->allow_not_found = false;
    free(text);
    (void)snprintf(identity, sizeof identity, "%" PRIu64 ":%" PRIu64, (uint64_t)st->st_dev, (uint64_t)st->st_ino);
    /* Accept the path if the node is too old to have this API route. Also accept it if access is denied, because the
     * actual operation reports that error. */
    *same = code == GN_EXIT_NOT_FOUND || json_is_true(json_object_get(response, "denied")) ||
            strcmp(gn_cli_text(response, "identity"), identity) == 0;
    json_decref(response);
    return code == GN_EXIT_NOT_FOUND ? GN_EXIT_DONE : code;
}

static int require_same(struct gn_cli *cli, const char *path, const struct stat *st, const char *advice)
{
    char shown[PATH_SHOWN];
    bool same = false;
    const int code = compare_with_node(cli, &same, path, st);
    if (code || same)
        return code;
    gn_cli_sanitize(shown, sizeof shown, path);
    return gn_cli_fail(GN_EXIT_FAILED,
                       "%s: the node does not see the same %s as this command, because it runs in a sandbox or "
                       "container. %s",
                       cli->command->name, shown, advice);
}

int gn_cli_same_path_source(struct gn_cli *cli, const char *path)
{
    struct stat st;
    if (stat(path, &st) != 0)
        return GN_EXIT_DONE;
    return require_same(cli, path, &st, "Move the file to a folder that both can see");
}

int gn_cli_same_path_target(struct gn_cli *cli, const char *path)
{
    char ancestor[PATH_MAX];
    struct stat st;
    (void)snprintf(ancestor, sizeof ancestor, "%s", path);
    while (stat(ancestor, &st) != 0 || !S_ISDIR(st.st_mode)) {
        char *slash = strrchr(ancestor, '/');
        if (!slash || ancestor[1] == '\0')
            return GN_EXIT_DONE;
        slash[slash == ancestor ? 1 : 0] = '\0';
    }
    return require_same(cli, ancestor, &st, "Choose a folder that both can see, or use 'fetch LINK -o - > FILE'");
}
