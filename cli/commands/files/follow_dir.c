/* cli/commands/files/follow_dir.c - locks the directory of `follow`, switches `current`, and deletes old versions. */
#include "cli/commands/files/follow_dir.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/os_file.h"
#include "base/os_io.h"
#include "base/utf8.h"
#include "cli/commands/common/cmd.h"
#include "storage/folder/os_tree.h"

#define STATE_NAME ".ghostnet-follow"
#define NEW_LINK_NAME ".current.new"
#define PATH_LEN_MAX 1000U /* `fetch --reuse` accepts 1,024 bytes. */
#define REQUEST_TIMEOUT GN_SECONDS(30)

/* The bytes of the state file that are locked. A child process does not inherit such a lock. */
enum lock { FOLLOWER_LOCK, COMMAND_LOCK };

static bool set_lock(const struct gn_follow_dir *d, enum lock byte, int operation, short type)
{
    struct flock range = {.l_type = type, .l_whence = SEEK_SET, .l_start = byte, .l_len = 1};
    return fcntl(d->state_fd, operation, &range) == 0;
}

bool gn_follow_dir_lock_command(const struct gn_follow_dir *d)
{
    return set_lock(d, COMMAND_LOCK, F_SETLKW, F_WRLCK);
}

static bool is_dot_entry(const struct dirent *entry)
{
    return strcmp(entry->d_name, ".") == 0 || strcmp(entry->d_name, "..") == 0;
}

/* A directory that cannot be read does not count as empty. */
static bool is_empty(const char *path)
{
    DIR *dir = opendir(path);
    bool empty = dir != NULL;
    for (const struct dirent *entry; empty && (entry = readdir(dir));)
        empty = is_dot_entry(entry) || strcmp(entry->d_name, "lost+found") == 0;
    if (dir)
        (void)closedir(dir);
    return empty;
}

static bool has_version(const struct gn_follow_dir *d, const char *id)
{
    struct stat st;
    return gn_follow_is_id(id) && fstatat(d->fd, id, &st, AT_SYMLINK_NOFOLLOW) == 0 && S_ISDIR(st.st_mode);
}

static int lock_state(struct gn_follow_dir *d, const struct gn_cli *cli)
{
    const int create = is_empty(d->path) ? O_CREAT : 0;
    d->state_fd = openat(d->fd, STATE_NAME, O_RDWR | O_NOFOLLOW | O_CLOEXEC | create, 0600);
    if (d->state_fd < 0 && errno == ENOENT)
        return gn_cli_fail(GN_EXIT_REFUSED,
                           "follow: %s is not empty, and has no file " STATE_NAME ". Use a new or empty directory",
                           d->path);
    if (d->state_fd < 0)
        return gn_cli_fail(gn_cli_exit_of(gn_err_from_errno(errno)), "follow: cannot open %s/" STATE_NAME ": %s",
                           d->path, strerror(errno));
    bool locked = set_lock(d, FOLLOWER_LOCK, F_SETLK, F_WRLCK);
    if (!locked && (errno == EAGAIN || errno == EACCES))
        return gn_cli_fail(GN_EXIT_REFUSED, "follow: another 'ghostnet follow' is using %s", d->path);
    if (locked && !set_lock(d, COMMAND_LOCK, F_SETLK, F_WRLCK)) {
        gn_cli_say(cli, "waiting for the command that an earlier 'ghostnet follow' has started");
        locked = gn_follow_dir_lock_command(d);
    }
    if (!locked || !set_lock(d, COMMAND_LOCK, F_SETLK, F_UNLCK))
        return gn_cli_fail(GN_EXIT_FAILED, "follow: cannot lock %s/" STATE_NAME ": %s", d->path, strerror(errno));
    return GN_EXIT_DONE;
}

static int read_state(struct gn_follow_dir *d)
{
    char text[GN_FOLLOW_STATE_MAX], target[GN_ID_TEXT_LEN + 2U] = "";
    size_t len = 0;
    enum gn_err err = gn_os_io_read_at(d->state_fd, text, sizeof text, &len, 0);
    if (!err)
        err = gn_os_file_sync_dir(d->path); /* A new state file must be durable before any other entry is. */
    if (err)
        return gn_cli_fail(GN_EXIT_FAILED, "follow: cannot read %s/" STATE_NAME ": %s", d->path, gn_err_text(err));
    err = len > 0 ? gn_follow_state_parse(&d->state, text, len) : GN_OK;
    if (err == GN_E_UNSUPPORTED)
        return gn_cli_fail(GN_EXIT_REFUSED,
                           "follow: a later release has written %s/" STATE_NAME
                           ": expected format %d. Upgrade ghostnet",
                           d->path, GN_FOLLOW_FORMAT);
    if (err)
        gn_cli_warn("%s/" STATE_NAME " is damaged, so the latest version will be installed again", d->path);
    if (readlinkat(d->fd, "current", target, sizeof target - 1U) > 0 && has_version(d, target))
        memcpy(d->current, target, sizeof d->current);
    return GN_EXIT_DONE;
}

int gn_follow_dir_open(struct gn_follow_dir *d, const struct gn_cli *cli, const char *path)
{
    *d = (struct gn_follow_dir){.fd = -1, .state_fd = -1};
    enum gn_err err = gn_os_file_mkdirs(path, 0777);
    if (!err && (!realpath(path, d->path) || (d->fd = open(d->path, O_RDONLY | O_DIRECTORY | O_CLOEXEC)) < 0))
        err = gn_err_from_errno(errno);
    if (err)
        return gn_cli_fail(gn_cli_exit_of(err), "follow: cannot use '%s' as a directory: %s", path, gn_err_text(err));
    if (strlen(d->path) > PATH_LEN_MAX || !gn_utf8_is_text((const uint8_t *)d->path, strlen(d->path)))
        return gn_cli_fail(GN_EXIT_USAGE, "follow: invalid path '%.200s': expected UTF-8 text of at most %u bytes",
                           d->path, PATH_LEN_MAX);
    const int code = lock_state(d, cli);
    return code ? code : read_state(d);
}

void gn_follow_dir_close(struct gn_follow_dir *d)
{
    if (d->state_fd >= 0)
        (void)close(d->state_fd);
    if (d->fd >= 0)
        (void)close(d->fd);
}

bool gn_follow_dir_was_deleted(const struct gn_follow_dir *d)
{
    char path[GN_FOLLOW_PATH_MAX];
    struct stat named, locked;
    gn_follow_dir_join(d, path, STATE_NAME);
    if (lstat(path, &named) != 0)
        return errno == ENOENT;
    return fstat(d->state_fd, &locked) == 0 && (named.st_dev != locked.st_dev || named.st_ino != locked.st_ino);
}

void gn_follow_dir_join(const struct gn_follow_dir *d, char out[GN_FOLLOW_PATH_MAX], const char *name)
{
    (void)snprintf(out, GN_FOLLOW_PATH_MAX, "%s/%.52s", d->path, name);
}

/* ---- Switching ---- */

/* Overwrites the file in place, because a rename would lose its locks. A torn write only repeats the switch. */
static enum gn_err write_state(const struct gn_follow_dir *d, const struct gn_follow_state *state)
{
    char text[GN_FOLLOW_STATE_MAX];
    const size_t len = gn_follow_state_print(text, state);
    const enum gn_err err = gn_os_io_write_at(d->state_fd, text, len, 0);
    if (!err && (ftruncate(d->state_fd, (off_t)len) != 0 || fsync(d->state_fd) != 0))
        return gn_err_from_errno(errno);
    return err;
}

bool gn_follow_dir_is_switched(const struct gn_follow_dir *d)
{
    return d->current[0] && strcmp(d->current, d->state.version.id) == 0;
}

bool gn_follow_dir_is_settled(const struct gn_follow_dir *d)
{
    return gn_follow_dir_is_switched(d) ? d->state.done : !d->current[0] && !d->state.version.link[0];
}

enum gn_err gn_follow_dir_switch(struct gn_follow_dir *d, const struct gn_follow_version *version)
{
    struct gn_follow_state next = {.version = *version};
    if (!has_version(d, version->id))
        return GN_E_NOT_FOUND;
    const bool moves = d->current[0] && strcmp(d->current, version->id) != 0;
    memcpy(next.previous, moves ? d->current : d->state.previous, sizeof next.previous);
    /* The state is written first, so that no crash leaves a new `current` with an earlier success. */
    d->state.version.id[0] = '\0';
    enum gn_err err = write_state(d, &next);
    if (err)
        return err;
    (void)unlinkat(d->fd, NEW_LINK_NAME, 0);
    if (symlinkat(version->id, d->fd, NEW_LINK_NAME) != 0 || renameat(d->fd, NEW_LINK_NAME, d->fd, "current") != 0)
        return gn_err_from_errno(errno);
    memcpy(d->current, version->id, sizeof d->current);
    memcpy(d->state.previous, next.previous, sizeof next.previous);
    err = gn_os_file_sync_dir(d->path);
    if (!err)
        d->state = next;
    return err;
}

enum gn_err gn_follow_dir_mark_done(struct gn_follow_dir *d)
{
    d->state.done = true;
    const enum gn_err err = write_state(d, &d->state);
    d->state.done = !err;
    return err;
}

/* ---- Deleting ---- */

struct removal {
    struct gn_os_tree tree;
    char path[PATH_MAX];   /* The entry that is being removed, relative to the directory. */
    char failed[PATH_MAX]; /* The first entry that could not be removed. */
    enum gn_err err;       /* The reason for `failed`, which is GN_E_REFUSED for a mount. */
};

static void remove_entry(struct removal *r);

static enum gn_err remove_contents(struct removal *r) /* NOLINT(misc-no-recursion): PATH_MAX limits the depth. */
{
    const size_t len = strlen(r->path);
    int fd = -1;
    enum gn_err err = gn_os_tree_open(&r->tree, &fd, r->path, O_RDONLY | O_DIRECTORY);
    DIR *dir = err ? NULL : fdopendir(fd);
    if (!dir) {
        if (!err)
            (void)close(fd);
        return err ? err : GN_E_NO_MEMORY;
    }
    for (const struct dirent *entry; (entry = readdir(dir)); r->path[len] = '\0') {
        if (is_dot_entry(entry))
            continue;
        if ((size_t)snprintf(r->path + len, sizeof r->path - len, "/%s", entry->d_name) < sizeof r->path - len)
            remove_entry(r);
        else
            err = GN_E_LIMIT;
    }
    (void)closedir(dir);
    return err;
}

/* Removes r->path with its contents. Follows no symbolic link, and enters no mount. */
static void remove_entry(struct removal *r) /* NOLINT(misc-no-recursion) */
{
    struct stat st = {0};
    const char *name = NULL;
    bool is_mount = false;
    int parent = -1;
    enum gn_err err = gn_os_tree_stat(&r->tree, &st, &is_mount, r->path);
    if (!err && (is_mount || S_ISDIR(st.st_mode)))
        err = is_mount ? GN_E_REFUSED : remove_contents(r);
    if (!err)
        err = gn_os_tree_parent(&r->tree, &parent, &name, r->path);
    if (!err) {
        err = unlinkat(parent, name, S_ISDIR(st.st_mode) ? AT_REMOVEDIR : 0) ? gn_os_tree_error(errno) : GN_OK;
        (void)close(parent);
    }
    if (err && err != GN_E_NOT_FOUND && !r->err) {
        r->err = err;
        memcpy(r->failed, r->path, sizeof r->failed);
    }
}

/* Unshares `id` only if it is a download to this directory. A publisher's own share also lists that path after a
 * download, but has the state "shared". */
static int unshare_version(const struct gn_follow_dir *d, struct gn_cli *cli, const json_t *files, const char *id)
{
    char path[GN_FOLLOW_PATH_MAX];
    gn_follow_dir_join(d, path, id);
    for (size_t i = 0; i < json_array_size(files); i++) {
        const json_t *file = json_array_get(files, i);
        const char *state = gn_cli_text(file, "state");
        if (strcmp(gn_cli_text(file, "root"), id) == 0 && strcmp(gn_cli_text(file, "path"), path) == 0 &&
            strcmp(state, "fetching") != 0 && strcmp(state, "shared") != 0)
            return gn_cli_delete(cli, "/v1/files/", id);
    }
    return GN_EXIT_DONE;
}

int gn_follow_dir_prune(const struct gn_follow_dir *d, struct gn_cli *cli, const char *wanted)
{
    struct removal r = {.tree = {.root = d->path, .fd = -1}};
    json_auto_t *listing = NULL;
    DIR *dir = gn_os_tree_attach(&r.tree) ? NULL : opendir(d->path);
    int code = dir ? GN_EXIT_DONE : gn_cli_fail(GN_EXIT_FAILED, "follow: cannot read %s: %s", d->path, strerror(errno));
    for (const struct dirent *entry; dir && !code && (entry = readdir(dir));) {
        const char *id = entry->d_name;
        if (!gn_follow_is_id(id) || strcmp(id, d->current) == 0 || strcmp(id, d->state.previous) == 0 ||
            strcmp(id, wanted) == 0)
            continue;
        if (!listing)
            code = gn_cli_requestf(cli, &listing, REQUEST_TIMEOUT, "GET", "/v1/files");
        if (!code)
            code = unshare_version(d, cli, json_object_get(listing, "files"), id);
        (void)snprintf(r.path, sizeof r.path, "%s", id);
        if (!code)
            remove_entry(&r);
    }
    if (dir)
        (void)closedir(dir);
    gn_os_tree_detach(&r.tree);
    if (code || !r.err)
        return code;
    return gn_cli_fail(gn_cli_exit_of(r.err), "follow: cannot delete %s/%s: %s", d->path, r.failed,
                       r.err == GN_E_REFUSED ? "it is a mount point" : gn_err_text(r.err));
}
