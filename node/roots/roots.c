/* node/roots/roots.c - the rules for paths that arrive over TCP, and the list of roots. */
#include "node/roots/roots.h"

#include <errno.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "base/name.h"
#include "base/utf8.h"
#include "node/codes/codes.h"
#include "node/files/files.h"
#include "node/folders/folders.h"
#include "node/folders/place.h"
#include "node/roots/saved.h"
#include "node/system/os_datadir.h"
#include "node/system/own_files.h"
#include "rpc/api/roots.h"

#define ALLOW_ADVICE "run 'ghostnet dashboard --allow DIR' on the node's machine"
#define SHOWN_MAX 100U /* Buffer size for a path in a message. */
#define ALL_ROOTS_MAX (GN_CONF_VALUES_MAX + GN_API_ROOTS_MAX)

/* Writes "cannot use PATH: REASON". A long path is shown by its end, so that the reason always fits. */
static enum gn_err refuse_path(char why[GN_API_DETAIL_MAX], enum gn_err err, const char *path, const char *reason)
{
    const size_t len = strlen(path);
    const char *end = len < SHOWN_MAX ? path : path + len - SHOWN_MAX + 4U;
    while (end > path && ((unsigned char)*end & 0xc0U) == 0x80U)
        end++;
    (void)snprintf(why, GN_API_DETAIL_MAX, "cannot use %s%s: %s", end > path ? "..." : "", end, reason);
    gn_name_mask(why, true);
    return err;
}

/* ---- The list of roots ---- */

static size_t count_roots(const struct gn_roots_env *env, const json_t *saved)
{
    return gn_config_len(env->config, GN_CONF_DASHBOARD_ROOT) + json_array_size(saved);
}

/* The roots of the settings precede the saved roots. */
static const char *root_at(const struct gn_roots_env *env, const json_t *saved, size_t i)
{
    const size_t configured = gn_config_len(env->config, GN_CONF_DASHBOARD_ROOT);
    return i < configured ? gn_config_text_at(env->config, GN_CONF_DASHBOARD_ROOT, i)
                          : json_string_value(json_array_get(saved, i - configured));
}

/* Returns the part of `path` after `root`, or NULL if the text of `path` is not `root` or under it. */
static const char *below_root(const char *path, const char *root)
{
    size_t len = strlen(root);
    while (len > 0 && root[len - 1U] == '/')
        len--;
    return root[0] == '/' && path[0] == '/' && strncmp(path, root, len) == 0 && (path[len] == '/' || !path[len])
               ? path + len
               : NULL;
}

/* Returns why a root cannot be used, or NULL. */
static const char *find_root_problem(const char *root)
{
    char real[PATH_MAX];
    struct stat st;
    if (!realpath(root, real) || stat(real, &st) != 0)
        return errno == ENOENT ? "the directory does not exist" : "the node cannot open the directory";
    if (!S_ISDIR(st.st_mode))
        return "the path is not a directory";
    return below_root(root, real) && below_root(real, root)
               ? NULL
               : "the path contains a symbolic link, '.' or '..'. Allow the directory by its real path";
}

static bool is_in_data_folder(const struct gn_roots_env *env, const char *path)
{
    char real[PATH_MAX];
    return gn_folders_place_contains(realpath(env->data_dir, real) ? real : env->data_dir, path) ||
           gn_own_files_is_data_folder(path) || gn_own_files_belongs_to_node("", path);
}

/* Returns the path of ~/Synced in `out`, or NULL if the node has no usable home directory. */
static const char *find_new_folders(char out[PATH_MAX], const struct gn_roots_env *env)
{
    char real[PATH_MAX];
    const char *home = getenv("HOME");
    const bool found =
        home && home[0] == '/' && realpath(home, real) && real[1] && gn_datadir_join(out, real, "Synced") == GN_OK;
    return found && gn_utf8_is_printable(out) && !is_in_data_folder(env, out) ? out : NULL;
}

void gn_roots_list(const struct gn_roots_env *env, struct gn_api_call *call)
{
    char why[GN_API_DETAIL_MAX], parent[PATH_MAX];
    struct gn_api_root items[ALL_ROOTS_MAX];
    json_t *saved = NULL;
    const enum gn_err err = gn_saved_roots_load(&saved, why, env->data_dir);
    if (err) {
        gn_api_fail(call, err, why);
        return;
    }
    const size_t len = count_roots(env, saved);
    for (size_t i = 0; i < len; i++)
        items[i] = (struct gn_api_root){.path = root_at(env, saved, i),
                                        .source = i < len - json_array_size(saved) ? "settings" : "socket",
                                        .problem = find_root_problem(root_at(env, saved, i))};
    gn_api_done(call, &(struct gn_api_roots){.items = items, .len = len, .new_folders = find_new_folders(parent, env)});
    json_decref(saved);
}

static size_t find_saved_root(const json_t *saved, const char *path)
{
    size_t i = 0;
    for (; i < json_array_size(saved); i++) {
        const char *root = json_string_value(json_array_get(saved, i));
        if (below_root(path, root) && below_root(root, path))
            break;
    }
    return i;
}

enum gn_err gn_roots_add(const struct gn_roots_env *env, char why[GN_API_DETAIL_MAX], const char *path)
{
    char real[PATH_MAX];
    json_t *saved = NULL;
    if (!realpath(path, real))
        return refuse_path(why, gn_err_from_errno(errno), path, find_root_problem(path));
    const char *problem = !gn_utf8_is_printable(real)    ? "the path has control characters, or is not UTF-8"
                          : is_in_data_folder(env, real) ? "a node's data folder holds secret keys"
                                                         : find_root_problem(real);
    if (problem)
        return refuse_path(why, GN_E_INVALID, path, problem);
    enum gn_err err = gn_saved_roots_load(&saved, why, env->data_dir);
    if (!err && find_saved_root(saved, real) == json_array_size(saved)) {
        if (json_array_size(saved) == GN_API_ROOTS_MAX)
            err = refuse_path(why, GN_E_LIMIT, path, "64 directories are already allowed, which is the limit");
        else if (json_array_append_new(saved, json_string(real)) != 0)
            err = refuse_path(why, GN_E_NO_MEMORY, path, "out of memory");
        else
            err = gn_saved_roots_store(why, env->data_dir, saved);
    }
    json_decref(saved);
    return err;
}

/* Explains why `path` is not in the saved list. */
static enum gn_err refuse_removal(const struct gn_roots_env *env, char why[GN_API_DETAIL_MAX], const json_t *saved,
                                  const char *path)
{
    for (size_t i = 0; i < count_roots(env, saved); i++) {
        if (!below_root(path, root_at(env, saved, i)))
            continue;
        (void)snprintf(why, GN_API_DETAIL_MAX, "the directory stays allowed, because %s allows %.140s",
                       i < gn_config_len(env->config, GN_CONF_DASHBOARD_ROOT) ? "the setting 'root' in [dashboard]"
                                                                              : "another entry",
                       root_at(env, saved, i));
        return GN_E_REFUSED;
    }
    (void)snprintf(why, GN_API_DETAIL_MAX, "the directory is not allowed. See 'ghostnet dashboard --roots'");
    return GN_E_NOT_FOUND;
}

enum gn_err gn_roots_remove(const struct gn_roots_env *env, char why[GN_API_DETAIL_MAX], const char *path)
{
    char real[PATH_MAX];
    json_t *saved = NULL;
    enum gn_err err = gn_saved_roots_load(&saved, why, env->data_dir);
    if (err)
        return err;
    if (find_saved_root(saved, path) == json_array_size(saved) && realpath(path, real))
        path = real;
    const bool was_saved = json_array_remove(saved, find_saved_root(saved, path)) == 0;
    if (was_saved)
        err = gn_saved_roots_store(why, env->data_dir, saved);
    if (!err)
        err = refuse_removal(env, why, saved, path);
    json_decref(saved);
    return err == GN_E_NOT_FOUND && was_saved ? GN_OK : err;
}

/* ---- The rules for a path ---- */

/* Refuses hidden names under the root. They include "." and "..", and directories such as .ssh. */
static enum gn_err check_is_under_root(const struct gn_roots_env *env, char why[GN_API_DETAIL_MAX], const char *path)
{
    json_t *saved = NULL;
    bool is_under = false, is_visible = false;
    const enum gn_err err = gn_saved_roots_load(&saved, why, env->data_dir);
    if (err)
        return err;
    const size_t len = count_roots(env, saved);
    for (size_t i = 0; i < len && !is_visible; i++) {
        const char *rest = below_root(path, root_at(env, saved, i));
        is_under = is_under || rest;
        is_visible = rest && !strstr(rest, "/.");
    }
    json_decref(saved);
    if (is_visible)
        return GN_OK;
    if (len > 0)
        return refuse_path(why, GN_E_PERMISSION, path,
                           is_under ? "the dashboard may not use a name that starts with a dot"
                                    : "the path is not in an allowed directory. To allow one, " ALLOW_ADVICE);
    (void)snprintf(why, GN_API_DETAIL_MAX,
                   "a local path is accepted only on the Unix socket, because no directory is allowed. To allow one, "
                   "%s",
                   ALLOW_ADVICE);
    return GN_E_PERMISSION;
}

/* Checks the root's own components too, because a root can be inside a synced folder. The check stops at the first
 * symbolic link, so the result reveals nothing about the link's target. */
static bool has_symbolic_link(const char *path)
{
    char prefix[PATH_MAX];
    struct stat st;
    for (size_t len = 0; path[len];) {
        len += 1U + strcspn(path + len + 1U, "/");
        (void)snprintf(prefix, sizeof prefix, "%.*s", (int)len, path);
        if (lstat(prefix, &st) != 0)
            return false;
        if (S_ISLNK(st.st_mode))
            return true;
    }
    return false;
}

/* Returns true if `file` is under `path`, by its own name or after its symbolic links are resolved. */
static bool holds_file(const char *path, const char *file)
{
    char real[PATH_MAX];
    return gn_folders_place_contains(path, file) || (realpath(file, real) && gn_folders_place_contains(path, real));
}

static enum gn_err match_secret_file(void *path, const char *secret)
{
    return holds_file(path, secret) ? GN_E_EXISTS : GN_OK;
}

/* A client that could replace the configuration file could allow any root. */
static bool holds_own_files(const struct gn_roots_env *env, char *path)
{
    return holds_file(path, env->data_dir) || (env->config->file && holds_file(path, env->config->file)) ||
           gn_own_files_each_recorded(env->data_dir, match_secret_file, path) == GN_E_EXISTS;
}

struct overlap_search {
    const char *path;
    bool is_inside, holds;       /* The path is strictly inside another path, or it is or contains another path. */
    bool is_folder, is_writable; /* The path is a synced folder, and this node may write to that folder. */
};

static void compare_path(void *search, const char *other)
{
    struct overlap_search *s = search;
    if (gn_folders_place_contains(s->path, other))
        s->holds = true;
    else if (gn_folders_place_contains(other, s->path))
        s->is_inside = true;
}

static void compare_folder(void *search, const struct gn_api_folder *folder, enum gn_folders_state state)
{
    struct overlap_search *s = search;
    (void)state;
    compare_path(s, folder->path);
    if (strcmp(s->path, folder->path) == 0) {
        s->is_folder = true;
        s->is_writable = strcmp(folder->role, "reader") != 0;
    }
}

static enum gn_err check_overlap(const struct gn_roots_env *env, char why[GN_API_DETAIL_MAX], const char *path,
                                 enum gn_roots_use use)
{
    struct overlap_search synced = {.path = path}, used = {.path = path};
    gn_folders_visit(env->folders, compare_folder, &synced);
    if (synced.is_inside)
        return refuse_path(why, GN_E_PERMISSION, path,
                           "the path is inside a synced folder, whose members could redirect it with a symbolic "
                           "link. Choose another path, or use the command line");
    if (use == GN_ROOTS_CONTENT)
        return !synced.holds ? GN_OK
                             : refuse_path(why, GN_E_PERMISSION, path,
                                           "the path is or contains a synced folder. Choose or create a subdirectory "
                                           "that is not synced, or use the command line");
    if (env->files)
        gn_files_visit_busy_paths(env->files, compare_path, &used);
    gn_codes_visit_busy_paths(env->codes, compare_path, &used);
    return used.is_inside || used.holds
               ? refuse_path(why, GN_E_IN_USE, path,
                             "a transfer is using the directory, or a share is being hashed. Wait until it has ended")
               : GN_OK;
}

static bool may_sync_without_root(const struct gn_roots_env *env, const char *path)
{
    char parent[PATH_MAX];
    struct stat st;
    struct overlap_search synced = {.path = path};
    const char *rest = find_new_folders(parent, env) ? below_root(path, parent) : NULL;
    gn_folders_visit(env->folders, compare_folder, &synced);
    if (rest && rest[0] && rest[1] && rest[1] != '.' && !strchr(rest + 1, '/'))
        return synced.is_folder || (lstat(path, &st) != 0 && errno == ENOENT);
    return synced.is_writable;
}

enum gn_err gn_roots_check(const struct gn_roots_env *env, char why[GN_API_DETAIL_MAX], const char *path,
                           enum gn_roots_use use)
{
    char clean[PATH_MAX];
    const enum gn_err err =
        use == GN_ROOTS_SYNC && may_sync_without_root(env, path) ? GN_OK : check_is_under_root(env, why, path);
    if (err)
        return err;
    if (strlen(path) >= sizeof clean || strstr(path, "//"))
        return refuse_path(why, GN_E_PERMISSION, path, "expected at most 4095 bytes, without repeated slashes");
    size_t len = (size_t)snprintf(clean, sizeof clean, "%s", path);
    if (len > 1U && clean[len - 1U] == '/')
        clean[len - 1U] = '\0';
    if (has_symbolic_link(clean))
        return refuse_path(why, GN_E_PERMISSION, path, "the dashboard does not follow symbolic links");
    if (is_in_data_folder(env, clean))
        return refuse_path(why, GN_E_PERMISSION, path, "a node's data folder holds secret keys");
    if (use == GN_ROOTS_BROWSE)
        return GN_OK;
    if (holds_own_files(env, clean))
        return refuse_path(why, GN_E_PERMISSION, path,
                           "the path holds the node's data folder, settings or keys. Choose a subdirectory");
    return check_overlap(env, why, clean, use);
}
