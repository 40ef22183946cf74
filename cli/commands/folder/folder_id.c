/* cli/commands/folder/folder_id.c - finds a synced folder by its id or a path, and sends requests about it. */
#include "cli/commands/folder/folder_id.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/name.h"
#include "node/access/offers.h"

#define PREFIX_MIN 4U

/* Resolves the symbolic links in the part of `path` that exists, because the node knows a folder by its real path.
 * The last component is resolved only if `follows_last` is true. */
static bool resolve_path(char out[PATH_MAX], const char *path, bool follows_last)
{
    char head[PATH_MAX], real[PATH_MAX];
    if (!*path || (*path != '/' && !getcwd(real, sizeof real)))
        return false;
    const int len = snprintf(head, sizeof head, "%s/%s", *path == '/' ? "" : real, path);
    if (len < 0 || len >= PATH_MAX)
        return false;
    size_t end = (size_t)len;
    while (end > 1 && head[end - 1] == '/')
        head[--end] = '\0';
    for (size_t cut = follows_last ? end : end - 1U; cut > 0; cut--) {
        const char next = head[cut];
        if (next != '/' && next != '\0')
            continue;
        head[cut] = '\0';
        const bool exists = realpath(head, real) != NULL;
        head[cut] = next;
        if (exists)
            return snprintf(out, PATH_MAX, "%s%s", strcmp(real, "/") == 0 && next ? "" : real, head + cut) < PATH_MAX;
    }
    memcpy(out, head, end + 1U);
    return true;
}

/* Returns the rest of `path` below `root`, or NULL if `path` is not inside `root`. */
static const char *path_below(const char *root, const char *path)
{
    const size_t len = strlen(root);
    if (strncmp(path, root, len) != 0 || (path[len] != '/' && path[len] != '\0'))
        return NULL;
    return path + len + (path[len] == '/');
}

bool gn_cli_folder_relative(char out[PATH_MAX], const struct gn_cli_folder *folder, const char *path)
{
    char real[PATH_MAX];
    struct stat st;
    /* A symbolic link inside the folder is an entry of its own, and does not stand for its target. */
    const bool is_link = lstat(path, &st) == 0 && S_ISLNK(st.st_mode);
    const char *rest = is_link && resolve_path(real, path, false) ? path_below(folder->root, real) : NULL;
    if (!rest && resolve_path(real, path, true))
        rest = path_below(folder->root, real);
    if (rest)
        (void)snprintf(out, PATH_MAX, "%s", rest);
    return rest != NULL;
}

/* Returns true if `path` is inside `folder`. The API escapes a root that is not printable text, so the root is also
 * tried in its unescaped form. */
static bool contains_path(struct gn_cli_folder *folder, const char *path)
{
    char plain[PATH_MAX];
    size_t len = 0;
    if (path_below(folder->root, path))
        return true;
    if (gn_name_unescape((uint8_t *)plain, &len, sizeof plain - 1U, gn_slice_str(folder->root)))
        return false;
    plain[len] = '\0';
    if (!path_below(plain, path))
        return false;
    memcpy(folder->root, plain, len + 1U);
    return true;
}

static size_t id_prefix_len(const char *text)
{
    const size_t len = strspn(text, "abcdefghijklmnopqrstuvwxyz234567");
    /* A prefix that was copied from a listing may end in an ellipsis. */
    return len >= PREFIX_MIN && (!text[len] || strcmp(text + len, "\u2026") == 0) ? len : 0;
}

int gn_cli_folder_get_list(struct gn_cli *cli, json_t **list, const char *name)
{
    json_auto_t *response = NULL;
    const int code = gn_cli_requestf(cli, &response, GN_SECONDS(15), "GET", "/v1/%s", name);
    *list = json_incref(json_object_get(response, name));
    return code;
}

const char *gn_cli_folder_name(const char *root)
{
    const char *slash = strrchr(root, '/');
    return slash ? slash + 1 : root;
}

int gn_cli_folder_look_up(struct gn_cli *cli, struct gn_cli_folder *out, const char *text)
{
    struct gn_cli_folder by_path = {0}, by_name = {0};
    char path[PATH_MAX], id[GN_ID_TEXT_LEN + 1], shown[128];
    json_auto_t *folders = NULL;
    json_t *item = NULL;
    size_t i = 0, matches = 0, namesakes = 0;
    *out = by_path;
    const int code = gn_cli_folder_get_list(cli, &folders, "folders");
    if (code)
        return code;
    const char *prefix = gn_cli_read_id(id, text) == GN_OK ? id : text;
    const size_t prefix_len = id_prefix_len(prefix);
    const bool is_path = prefix != id && resolve_path(path, text, true);
    json_array_foreach(folders, i, item)
    {
        struct gn_cli_folder folder = {.is_reader = strcmp(gn_cli_text(item, "role"), "reader") == 0};
        (void)snprintf(folder.id, sizeof folder.id, "%s", gn_cli_text(item, "id"));
        (void)snprintf(folder.root, sizeof folder.root, "%s", gn_cli_text(item, "path"));
        if (is_path && contains_path(&folder, path))
            by_path = folder;
        if (strcmp(gn_cli_folder_name(folder.root), text) == 0 && namesakes++ == 0)
            by_name = folder;
        if (prefix_len > 0 && strncmp(folder.id, prefix, prefix_len) == 0) {
            *out = folder;
            matches++;
        }
    }
    by_path.by_path = true;
    gn_cli_sanitize(shown, sizeof shown, text);
    /* In a synced folder, every word is a path inside that folder, so a word that looks like an id must exist. */
    if (*by_path.id &&
        (prefix_len == 0 || access(text, F_OK) == 0 || (matches == 0 && strcmp(path, by_path.root) == 0)))
        *out = by_path;
    else if (matches == 0 && namesakes == 1 && access(text, F_OK) != 0)
        *out = by_name;
    else if (matches > 1)
        return gn_cli_fail(GN_EXIT_USAGE, "several folders have an id that starts with '%s'. Give more of the id",
                           shown);
    return GN_EXIT_DONE;
}

int gn_cli_folder_find(struct gn_cli *cli, struct gn_cli_folder *out, const char *text)
{
    char shown[128];
    const int code = gn_cli_folder_look_up(cli, out, text);
    if (code || *out->id)
        return code;
    gn_cli_sanitize(shown, sizeof shown, text);
    return gn_cli_fail(GN_EXIT_NOT_FOUND, "no synced folder has the id or path '%s'. See 'ghostnet folder list'",
                       shown);
}

const char *gn_cli_folder_device_name(const json_t *names, const char *id, const char *fallback)
{
    for (size_t i = 0; *id && i < json_array_size(names); i++)
        if (strncmp(gn_cli_text(json_array_get(names, i), "id"), id, strlen(id)) == 0)
            return gn_cli_text(json_array_get(names, i), "name");
    return fallback;
}

bool gn_cli_folder_is_plain(const char *text)
{
    const size_t len = strspn(text, "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789._-/");
    return len > 0 && len <= GN_OFFER_NAME_MAX && !text[len] && *text != '-';
}

int gn_cli_folder_post(struct gn_cli *cli, const char *target, json_t *body, json_t **answer)
{
    return gn_cli_post(cli, &(struct gn_rpc_request){.target = target}, GN_CLI_FOLDER_SLOW, body, answer);
}

int gn_cli_folder_target(struct gn_cli *cli, struct gn_rpc_target *target, struct gn_cli_folder *folder,
                         const char *suffix)
{
    const int code = gn_cli_folder_find(cli, folder, cli->args[0]);
    if (code)
        return code;
    gn_rpc_target_init(target, "/v1/folders/");
    gn_rpc_target_raw(target, folder->id);
    gn_rpc_target_raw(target, suffix);
    return GN_EXIT_DONE;
}

const char *gn_cli_folder_path_from_root(const struct gn_cli *cli, char buffer[PATH_MAX],
                                         const struct gn_cli_folder *folder)
{
    if (cli->args_len < 2)
        return folder->by_path && gn_cli_folder_relative(buffer, folder, cli->args[0]) && *buffer ? buffer : NULL;
    return *cli->args[1] == '/' && gn_cli_folder_relative(buffer, folder, cli->args[1]) ? buffer : cli->args[1];
}

int gn_cli_folder_path(struct gn_cli *cli, const char **out, char buffer[PATH_MAX], const struct gn_cli_folder *folder)
{
    char dir[128], shown[128];
    const char *path = cli->args_len < 2 ? "/" : cli->args[1];
    /* The user may mean a path in that subdirectory. A permanent deletion allows no doubt at all. */
    if (*path != '/' && folder->by_path && gn_cli_folder_relative(buffer, folder, cli->args[0]) && *buffer &&
        (!path_below(buffer, path) || gn_cli_value(cli, "empty"))) {
        gn_cli_sanitize(dir, sizeof dir, buffer);
        gn_cli_sanitize(shown, sizeof shown, path);
        return gn_cli_fail(GN_EXIT_USAGE,
                           "ambiguous path '%s': it can start at the folder's root or at '%s'. Give the path as the "
                           "only argument, or give the folder's root as FOLDER",
                           shown, dir);
    }
    *out = gn_cli_folder_path_from_root(cli, buffer, folder);
    return GN_EXIT_DONE;
}

void gn_cli_folder_print_problems(FILE *out, const json_t *list, double total)
{
    json_t *problem = NULL;
    size_t i = 0;
    json_array_foreach(list, i, problem)
    {
        char path[PATH_MAX], reason[512];
        gn_cli_sanitize(path, sizeof path, gn_cli_text(problem, "path"));
        gn_cli_sanitize(reason, sizeof reason, gn_cli_text(problem, "reason"));
        (void)fprintf(out, "%-9s %s: %s\n", i == 0 ? "problems" : "", path, reason);
    }
    if (total > (double)i)
        (void)fprintf(out, "%-9s and %.0f more\n", "", total - (double)i);
}

int gn_cli_folder_select(json_t *body, const char *path)
{
    if (!json_object_get(body, "only"))
        (void)json_object_set_new(body, "only", json_array());
    if (*path && json_array_append_new(json_object_get(body, "only"), json_string(path)) == 0)
        return GN_EXIT_DONE;
    return gn_cli_fail(GN_EXIT_USAGE, "invalid selection: expected a path in UTF-8, relative to the folder");
}

int gn_cli_folder_check_offer(const char *text)
{
    return *text
               ? GN_EXIT_DONE
               : gn_cli_fail(GN_EXIT_USAGE, "invalid offer '': expected a name or an id from 'ghostnet folder offers'");
}
