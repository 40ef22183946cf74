/* cli/commands/files/follow_dir.c - locks the directory of `follow`, keeps its state, and switches `current`. */
#include "cli/commands/files/follow_dir.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/check.h"
#include "base/os_clock.h"
#include "base/os_file.h"
#include "base/os_io.h"
#include "base/utf8.h"
#include "cli/args/cli.h"

#define STATE_NAME ".ghostnet-follow"
#define NEW_LINK_NAME ".current.new"
#define PATH_LEN_MAX 1000U /* `fetch --reuse` accepts 1,024 bytes. */
#define NAME_NUMBER_MAX 1000U
#define TICK_MAX GN_MS(2100) /* The coarsest file systems count in steps of two seconds. */
#define TICK_POLL_US 500U

struct gn_follow_dir {
    char path[PATH_MAX];
    int fd, state_fd;
    char linked[GN_FOLLOW_NAME_MAX]; /* The version that the link `current` names, or an empty string. */
    struct gn_follow_state state;
    bool has_unsaved_changes;
};

/* ---- Opening ---- */

/* A directory that cannot be read does not count as empty. */
static bool is_empty(const char *path)
{
    DIR *dir = opendir(path);
    bool empty = dir != NULL;
    for (const struct dirent *entry; empty && (entry = readdir(dir));) {
        const char *name = entry->d_name;
        empty = strcmp(name, ".") == 0 || strcmp(name, "..") == 0 || strcmp(name, "lost+found") == 0;
    }
    if (dir)
        (void)closedir(dir);
    return empty;
}

static bool has_directory(const struct gn_follow_dir *d, const char *name)
{
    struct stat st;
    return fstatat(d->fd, name, &st, AT_SYMLINK_NOFOLLOW) == 0 && S_ISDIR(st.st_mode);
}

static int lock_state(struct gn_follow_dir *d)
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
    /* A child process does not inherit this kind of lock. */
    struct flock first_byte = {.l_type = F_WRLCK, .l_whence = SEEK_SET, .l_len = 1};
    if (fcntl(d->state_fd, F_SETLK, &first_byte) == 0)
        return GN_EXIT_DONE;
    if (errno == EAGAIN || errno == EACCES)
        return gn_cli_fail(GN_EXIT_REFUSED, "follow: another 'ghostnet follow' is using %s", d->path);
    return gn_cli_fail(GN_EXIT_FAILED, "follow: cannot lock %s/" STATE_NAME ": %s", d->path, strerror(errno));
}

static int read_state(struct gn_follow_dir *d)
{
    char text[GN_FOLLOW_STATE_MAX], target[GN_FOLLOW_NAME_MAX] = "";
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
    const bool is_linked = readlinkat(d->fd, "current", target, sizeof target - 1U) > 0;
    if (is_linked && gn_follow_is_version_name(target) && has_directory(d, target))
        memcpy(d->linked, target, sizeof d->linked);
    return GN_EXIT_DONE;
}

/* An existing version has the files of the recorded patterns, and would be reused as if it had other files. */
static int adopt_patterns(struct gn_follow_dir *d, const char *only)
{
    GN_CHECK(strlen(only) < sizeof d->state.only);
    for (size_t i = 0; strcmp(only, d->state.only) != 0 && i < d->state.versions_len; i++) {
        if (!has_directory(d, d->state.versions[i].name))
            continue;
        return gn_cli_fail(GN_EXIT_REFUSED, "follow: %s holds %s, or use a new directory", d->path,
                           d->state.only[0]
                               ? "the files of other patterns. Pass the --only that is recorded in its " STATE_NAME
                               : "whole versions. Omit --only");
    }
    memcpy(d->state.only, only, strlen(only) + 1U);
    return GN_EXIT_DONE;
}

int gn_follow_dir_open(struct gn_follow_dir **out, const char *path, const char *only)
{
    struct gn_follow_dir *d = *out = calloc(1, sizeof *d);
    if (!d)
        return gn_cli_fail(GN_EXIT_FAILED, "out of memory");
    d->fd = d->state_fd = -1;
    enum gn_err err = gn_os_file_mkdirs(path, 0777);
    if (!err && (!realpath(path, d->path) || (d->fd = open(d->path, O_RDONLY | O_DIRECTORY | O_CLOEXEC)) < 0))
        err = gn_err_from_errno(errno);
    if (err)
        return gn_cli_fail(gn_cli_exit_of(err), "follow: cannot use '%s' as a directory: %s", path, gn_err_text(err));
    if (strlen(d->path) > PATH_LEN_MAX || !gn_utf8_is_text((const uint8_t *)d->path, strlen(d->path)))
        return gn_cli_fail(GN_EXIT_USAGE, "follow: invalid path '%.200s': expected UTF-8 text of at most %u bytes",
                           d->path, PATH_LEN_MAX);
    int code = lock_state(d);
    if (!code)
        code = read_state(d);
    return code ? code : adopt_patterns(d, only);
}

void gn_follow_dir_close(struct gn_follow_dir *d)
{
    if (!d)
        return;
    if (d->state_fd >= 0)
        (void)close(d->state_fd);
    if (d->fd >= 0)
        (void)close(d->fd);
    free(d);
}

/* ---- Questions ---- */

const char *gn_follow_dir_path(const struct gn_follow_dir *d)
{
    return d->path;
}

void gn_follow_dir_join(const struct gn_follow_dir *d, char out[GN_FOLLOW_PATH_MAX], const char *name)
{
    GN_CHECK(strlen(name) < GN_FOLLOW_NAME_MAX);
    (void)snprintf(out, GN_FOLLOW_PATH_MAX, "%s/%.63s", d->path, name);
}

const struct gn_follow_state *gn_follow_dir_state(const struct gn_follow_dir *d)
{
    return &d->state;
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

const struct gn_follow_version *gn_follow_dir_current(const struct gn_follow_dir *d)
{
    return strcmp(d->linked, d->state.current) == 0 ? gn_follow_state_find(&d->state, d->linked) : NULL;
}

const struct gn_follow_version *gn_follow_dir_find_used(const struct gn_follow_dir *d,
                                                        const struct gn_follow_release *release)
{
    for (size_t i = d->state.versions_len; i-- > 0;) {
        const struct gn_follow_version *version = &d->state.versions[i];
        if (version->is_used && gn_follow_version_holds(version, release) && has_directory(d, version->name))
            return version;
    }
    return NULL;
}

bool gn_follow_dir_is_settled(const struct gn_follow_dir *d)
{
    const bool has_never_switched = !d->linked[0] && !d->state.current[0];
    return has_never_switched || (gn_follow_dir_current(d) && d->state.done);
}

static bool is_current_or_previous(const struct gn_follow_dir *d, const char *name)
{
    return strcmp(name, d->linked) == 0 || strcmp(name, d->state.current) == 0 || strcmp(name, d->state.previous) == 0;
}

bool gn_follow_dir_keeps(const struct gn_follow_dir *d, const char *name, const struct gn_follow_release *wanted)
{
    const struct gn_follow_version *version = gn_follow_state_find(&d->state, name);
    return is_current_or_previous(d, name) || (version && gn_follow_version_holds(version, wanted));
}

/* ---- The state file ---- */

enum durability { CACHED, SYNCED };

/* The file is overwritten in place, because a rename would lose the lock and would fail on a full disk. A torn write
 * only repeats the installation, and keeps the old versions whole. */
static enum gn_err write_state(struct gn_follow_dir *d, const struct gn_follow_state *state, enum durability durability)
{
    char text[GN_FOLLOW_STATE_MAX];
    const size_t len = gn_follow_state_print(text, state);
    const enum gn_err err = len > 0 ? gn_os_io_write_at(d->state_fd, text, len, 0) : GN_E_NO_MEMORY;
    if (err)
        return err;
    /* The truncation comes after the sync, so that a power cut cannot shorten the earlier text. */
    if (durability == SYNCED && (fdatasync(d->state_fd) != 0 || ftruncate(d->state_fd, (off_t)len) != 0))
        return gn_err_from_errno(errno);
    d->has_unsaved_changes = durability != SYNCED;
    return GN_OK;
}

/* Returns the time that a file would get now, or 0. A file server has its own clock, so the system's clock is no use.
 */
static int64_t read_file_clock(const struct gn_follow_dir *d)
{
    struct stat st;
    if (futimens(d->state_fd, NULL) != 0 || fstat(d->state_fd, &st) != 0)
        return 0;
    return (int64_t)st.st_ctim.tv_sec * 1000000000 + st.st_ctim.tv_nsec;
}

/* That clock advances in steps, and a file that is written after this call must not get the time `stamp`. */
static void await_later_time(const struct gn_follow_dir *d, int64_t stamp)
{
    const gn_time_us deadline = gn_os_clock_now() + TICK_MAX;
    while (stamp != 0 && read_file_clock(d) == stamp && gn_os_clock_now() < deadline)
        (void)usleep(TICK_POLL_US);
}

static struct gn_follow_version *version_to_change(struct gn_follow_state *state, const char *name)
{
    const struct gn_follow_version *version = gn_follow_state_find(state, name);
    GN_CHECK(version != NULL);
    return &state->versions[version - state->versions];
}

static void forget_version(struct gn_follow_dir *d, size_t index)
{
    struct gn_follow_state *state = &d->state;
    GN_CHECK(index < state->versions_len && !is_current_or_previous(d, state->versions[index].name));
    state->versions_len--;
    memmove(&state->versions[index], &state->versions[index + 1U],
            (state->versions_len - index) * sizeof *state->versions);
    d->has_unsaved_changes = true;
}

bool gn_follow_dir_has_remains(const struct gn_follow_dir *d, const char *name)
{
    char retired[GN_FOLLOW_NAME_MAX + sizeof GN_FOLLOW_RETIRED_SUFFIX];
    struct stat st;
    (void)snprintf(retired, sizeof retired, "%s" GN_FOLLOW_RETIRED_SUFFIX, name);
    if (fstatat(d->fd, name, &st, AT_SYMLINK_NOFOLLOW) == 0 || errno != ENOENT)
        return true;
    return fstatat(d->fd, retired, &st, AT_SYMLINK_NOFOLLOW) == 0 || errno != ENOENT;
}

static void forget_removed_versions(struct gn_follow_dir *d)
{
    for (size_t i = d->state.versions_len; i-- > 0;) {
        const char *name = d->state.versions[i].name;
        if (!is_current_or_previous(d, name) && !gn_follow_dir_has_remains(d, name))
            forget_version(d, i);
    }
}

enum gn_err gn_follow_dir_flush(struct gn_follow_dir *d)
{
    forget_removed_versions(d);
    return d->has_unsaved_changes ? write_state(d, &d->state, SYNCED) : GN_OK;
}

void gn_follow_dir_set_mark(struct gn_follow_dir *d, const struct gn_follow_mark *mark)
{
    const struct gn_follow_mark *old = &d->state.mark;
    if (strcmp(old->key, mark->key) != 0 || old->version != mark->version || old->cursor != mark->cursor)
        d->has_unsaved_changes = true;
    d->state.mark = *mark;
}

/* ---- An update ---- */

/* Other users can list the directory, and a content id would let them download the private files. */
static enum gn_err choose_name(const struct gn_follow_dir *d, char name[GN_FOLLOW_NAME_MAX],
                               const struct gn_follow_release *release)
{
    (void)snprintf(name, GN_FOLLOW_NAME_MAX, "%s", release->discovery_key);
    for (unsigned number = 2; number <= NAME_NUMBER_MAX; number++) {
        if (!gn_follow_state_find(&d->state, name) && !gn_follow_dir_has_remains(d, name))
            return GN_OK;
        (void)snprintf(name, GN_FOLLOW_NAME_MAX, "%s.%u", release->discovery_key, number);
    }
    return GN_E_EXISTS;
}

static const struct gn_follow_version *find_download(const struct gn_follow_dir *d,
                                                     const struct gn_follow_release *release)
{
    for (size_t i = 0; i < d->state.versions_len; i++) {
        const struct gn_follow_version *version = &d->state.versions[i];
        if (!version->is_used && gn_follow_version_holds(version, release) && has_directory(d, version->name))
            return version;
    }
    return NULL;
}

enum gn_err gn_follow_dir_prepare(struct gn_follow_dir *d, char name[GN_FOLLOW_NAME_MAX],
                                  const struct gn_follow_release *release)
{
    /* A download replaces and deletes files, so it never continues in a directory that a program has used. */
    const struct gn_follow_version *earlier = find_download(d, release);
    if (earlier) {
        memcpy(name, earlier->name, GN_FOLLOW_NAME_MAX);
        return GN_OK;
    }
    forget_removed_versions(d);
    const enum gn_err err = choose_name(d, name, release);
    if (err)
        return err;
    for (size_t i = 0; d->state.versions_len == GN_FOLLOW_VERSIONS_MAX; i++)
        if (!is_current_or_previous(d, d->state.versions[i].name))
            forget_version(d, i);

    struct gn_follow_version *version = &d->state.versions[d->state.versions_len++];
    *version = (struct gn_follow_version){.installed_from = read_file_clock(d)};
    memcpy(version->name, name, sizeof version->name);
    memcpy(version->id, release->id, sizeof version->id);
    memcpy(version->access, release->access, sizeof version->access);
    return write_state(d, &d->state, CACHED); /* Without this record, the download would merely be saved later. */
}

/* A rollback needs a version that has worked. A copy of the new version with other permissions is not such a version,
 * because it may expose the files that the publisher has just protected. */
static void choose_previous(const struct gn_follow_dir *d, struct gn_follow_state *next, const char *id)
{
    const struct gn_follow_version *replaced = gn_follow_dir_current(d);
    if (replaced && d->state.done && strcmp(replaced->id, id) != 0)
        memcpy(next->previous, replaced->name, sizeof next->previous);
    const struct gn_follow_version *previous = gn_follow_state_find(next, next->previous);
    if (previous && strcmp(previous->id, id) == 0)
        next->previous[0] = '\0';
}

enum gn_err gn_follow_dir_switch(struct gn_follow_dir *d, const char *name, const struct gn_follow_release *release)
{
    struct gn_follow_state next = d->state;
    if (!has_directory(d, name))
        return GN_E_NOT_FOUND;
    struct gn_follow_version *version = version_to_change(&next, name);
    GN_CHECK(gn_follow_version_holds(version, release));
    if (!version->is_used)
        version->installed_until = read_file_clock(d);
    version->is_used = true;
    memcpy(version->access, release->access, sizeof version->access);
    choose_previous(d, &next, release->id);
    memcpy(next.current, version->name, sizeof next.current);
    memcpy(next.link, release->link, sizeof next.link);
    next.done = false;
    next.process[0] = '\0';

    /* The state is written first, so that no crash leaves a new `current` with an earlier success. */
    enum gn_err err = write_state(d, &next, SYNCED);
    if (err)
        return err;
    d->state = next;
    await_later_time(d, version->installed_until);
    (void)unlinkat(d->fd, NEW_LINK_NAME, 0);
    if (symlinkat(next.current, d->fd, NEW_LINK_NAME) != 0 || renameat(d->fd, NEW_LINK_NAME, d->fd, "current") != 0)
        return gn_err_from_errno(errno);
    err = gn_os_file_sync_dir(d->path);
    /* After a failed sync, the link may name either version, so the switch must be repeated. */
    (void)snprintf(d->linked, sizeof d->linked, "%s", err ? "" : next.current);
    return err;
}

enum gn_err gn_follow_dir_begin_command(struct gn_follow_dir *d, const char *process)
{
    GN_CHECK(gn_follow_dir_current(d) && !d->state.done);
    (void)snprintf(d->state.process, sizeof d->state.process, "%s", process);
    return write_state(d, &d->state, CACHED); /* No process survives a power cut. */
}

enum gn_err gn_follow_dir_end_command(struct gn_follow_dir *d, bool has_succeeded)
{
    d->state.process[0] = '\0';
    d->state.done = has_succeeded;
    const enum gn_err err = write_state(d, &d->state, SYNCED);
    if (err)
        d->state.done = false;
    return err;
}
