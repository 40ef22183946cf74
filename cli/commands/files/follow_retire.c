/* cli/commands/files/follow_retire.c - unshares old versions, deletes their releases' files, and saves the rest. */
#include "cli/commands/files/follow_retire.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "base/check.h"
#include "base/os_io.h"
#include "base/path.h"
#include "cli/commands/files/follow_files.h"
#include "cli/commands/files/transfer.h"
#include "storage/folder/os_tree.h"

#define SAVED_NAME "saved"
#define SAVED_NAME_MAX 128U
#define REQUEST_TIMEOUT GN_SECONDS(30)
#define CACHE_TAG_SIGNATURE "Signature: 8a477f597d28d172789f06886806bc55" /* The start of every CACHEDIR.TAG. */
#define COMPARED_LEN 65536U

struct sweep {
    struct gn_os_tree tree;
    char path[PATH_MAX];          /* The entry that is being examined, relative to the directory. */
    struct gn_follow_files files; /* The list of the version that is being removed, or else of `model`. */
    /* A version that 0.9.0 has installed has no list. It is compared with this version, which is otherwise NULL. */
    const char *model;
};

/* ---- Deleting the files that a download or a tool can create again ---- */

/* Returns the path of the examined entry inside its version, which is empty for the version itself. */
static const char *path_in_version(const struct sweep *s)
{
    const char *slash = strchr(s->path, '/');
    return slash ? slash + 1 : "";
}

static bool have_same_bytes(int a, int b)
{
    uint8_t left[COMPARED_LEN], right[COMPARED_LEN];
    size_t left_len = 0, right_len = 0;
    do {
        if (gn_os_io_read(a, left, sizeof left, &left_len) || gn_os_io_read(b, right, sizeof right, &right_len) ||
            left_len != right_len || memcmp(left, right, left_len) != 0)
            return false;
    } while (left_len > 0);
    return true;
}

/* Returns true if the examined file equals the file that the model's release has at the same path. */
static bool is_in_model(struct sweep *s, const struct stat *st)
{
    char path[PATH_MAX + GN_FOLLOW_NAME_MAX];
    struct stat other;
    bool is_mount = false;
    int fds[2] = {-1, -1};
    (void)snprintf(path, sizeof path, "%s/%s", s->model, path_in_version(s));
    const bool is_equal = S_ISREG(st->st_mode) && !gn_os_tree_stat(&s->tree, &other, &is_mount, path) &&
                          other.st_size == st->st_size &&
                          gn_follow_files_is_unchanged(&s->files, path_in_version(s), &other) &&
                          !gn_os_tree_open(&s->tree, &fds[0], s->path, O_RDONLY) &&
                          !gn_os_tree_open(&s->tree, &fds[1], path, O_RDONLY) && have_same_bytes(fds[0], fds[1]);
    for (size_t i = 0; i < GN_ARRAY_LEN(fds); i++)
        if (fds[i] >= 0)
            (void)close(fds[i]);
    return is_equal;
}

static bool is_disposable(struct sweep *s, const struct stat *st)
{
    if (S_ISSOCK(st->st_mode) || S_ISFIFO(st->st_mode)) /* These entries hold no data. */
        return true;
    return s->model ? is_in_model(s, st) : gn_follow_files_is_unchanged(&s->files, path_in_version(s), st);
}

/* Returns true if the examined directory has the file `name`, which starts with `start`. A marker that was added to a
 * directory of the release does not count, because `python3 -m venv .` leaves a program's data beside its marker. */
static bool has_marker(struct sweep *s, const char *name, const char *start)
{
    char path[PATH_MAX + NAME_MAX], text[sizeof CACHE_TAG_SIGNATURE];
    size_t len = 0;
    int fd = -1;
    GN_CHECK(strlen(start) <= sizeof text);
    (void)snprintf(path, sizeof path, "%s/%s", s->path, name);
    const bool was_added =
        gn_follow_files_has(&s->files, path_in_version(s)) && !gn_follow_files_has(&s->files, strchr(path, '/') + 1);
    if (was_added || gn_os_tree_open(&s->tree, &fd, path, O_RDONLY | O_NONBLOCK))
        return false;
    const bool was_read = gn_os_io_read(fd, text, sizeof text, &len) == GN_OK;
    (void)close(fd);
    return was_read && len >= strlen(start) && memcmp(text, start, strlen(start)) == 0;
}

/* Returns true if the examined directory has the link or the executable file `bin/python`. */
static bool has_interpreter(struct sweep *s)
{
    char path[PATH_MAX + NAME_MAX];
    struct stat st;
    bool is_mount = false;
    (void)snprintf(path, sizeof path, "%s/bin/python", s->path);
    return !gn_os_tree_stat(&s->tree, &st, &is_mount, path) && !S_ISDIR(st.st_mode) && (st.st_mode & S_IXUSR);
}

/* Returns true for a directory that a tool creates again whenever it is missing. A marker alone proves nothing, because
 * anyone can upload one into a directory of the program's data. */
static bool is_regenerated(struct sweep *s, const char *name)
{
    if (!*path_in_version(s))
        return false;
    if (strcmp(name, "__pycache__") == 0 || strcmp(name, "node_modules") == 0 || strcmp(name, ".venv") == 0)
        return true;
    if (has_marker(s, "pyvenv.cfg", "") && has_interpreter(s))
        return true;
    const bool is_named_like_cache = strcasestr(name, "cache") || strcmp(name, "target") == 0;
    return is_named_like_cache && has_marker(s, "CACHEDIR.TAG", CACHE_TAG_SIGNATURE);
}

/* Lets the owner change a directory that a command has made read-only. Returns true if the mode must be restored. */
static bool make_writable(int parent, const char *name, const struct stat *st)
{
    if (!S_ISDIR(st->st_mode) || faccessat(parent, name, R_OK | W_OK | X_OK, AT_EACCESS) == 0)
        return false;
    return fchmodat(parent, name, (st->st_mode & 07777U) | S_IRWXU, AT_SYMLINK_NOFOLLOW) == 0;
}

/* A failure is harmless, because it only leaves the directory writable for its owner. */
static void restore_mode(int parent, const char *name, const struct stat *st)
{
    (void)!fchmodat(parent, name, st->st_mode & 07777U, AT_SYMLINK_NOFOLLOW);
}

static void sweep_entry(struct sweep *s, int parent, const char *name, bool deletes_all);

/* NOLINTNEXTLINE(misc-no-recursion): PATH_MAX limits the depth. */
static void sweep_contents(struct sweep *s, bool deletes_all)
{
    const size_t len = strlen(s->path);
    int fd = -1;
    if (gn_os_tree_open(&s->tree, &fd, s->path, O_RDONLY | O_DIRECTORY))
        return;
    DIR *dir = fdopendir(fd);
    if (!dir) {
        (void)close(fd);
        return;
    }
    for (const struct dirent *entry; (entry = readdir(dir)); s->path[len] = '\0') {
        const char *name = entry->d_name;
        const bool fits = (size_t)snprintf(s->path + len, sizeof s->path - len, "/%s", name) < sizeof s->path - len;
        if (fits && strcmp(name, ".") != 0 && strcmp(name, "..") != 0)
            sweep_entry(s, fd, name, deletes_all);
    }
    (void)closedir(dir);
}

/* Deletes the disposable files at s->path, and the directories that become empty. Follows no symbolic link, and enters
 * no mount. An entry that cannot be examined or deleted stays, and is saved with the program's files. */
static void sweep_entry(struct sweep *s, int parent, const char *name, /* NOLINT(misc-no-recursion) */
                        bool deletes_all)
{
    struct stat st;
    bool is_mount = false;
    if (gn_os_tree_stat(&s->tree, &st, &is_mount, s->path) || is_mount)
        return;
    if (!S_ISDIR(st.st_mode)) {
        if (deletes_all || is_disposable(s, &st))
            (void)unlinkat(parent, name, 0);
        return;
    }
    const bool was_read_only = make_writable(parent, name, &st);
    sweep_contents(s, deletes_all || is_regenerated(s, name));
    if (unlinkat(parent, name, AT_REMOVEDIR) != 0 && was_read_only)
        restore_mode(parent, name, &st);
}

/* Returns false if the version stays whole, because no list identifies the release's files. */
static bool sweep_version(struct sweep *s, const struct gn_follow_state *state, const char *name)
{
    const struct gn_follow_version *record = gn_follow_state_find(state, name);
    const bool is_unused = record && !record->is_used; /* No program has written into such a version. */
    const bool has_period = record && record->installed_from != 0;
    enum gn_err err = gn_follow_files_load(&s->files, s->tree.root, name);
    s->model = err && has_period ? state->current : NULL;
    if (s->model) {
        gn_follow_files_fini(&s->files);
        err = gn_follow_files_load(&s->files, s->tree.root, s->model);
    }
    if (is_unused || !err)
        sweep_entry(s, s->tree.fd, s->path, is_unused);
    gn_follow_files_fini(&s->files);
    return is_unused || !err;
}

/* Deletes the lists of the removed versions, and the temporary files of an interrupted download's list. */
static void delete_unused_lists(struct sweep *s, const struct gn_follow_dir *d)
{
    int fd = -1;
    DIR *dir = gn_os_tree_open(&s->tree, &fd, GN_FOLLOW_FILES_DIR, O_RDONLY | O_DIRECTORY) ? NULL : fdopendir(fd);
    for (const struct dirent *entry; dir && (entry = readdir(dir));)
        if (!gn_follow_is_version_name(entry->d_name) || !gn_follow_dir_has_remains(d, entry->d_name))
            (void)unlinkat(fd, entry->d_name, 0);
    if (dir)
        (void)closedir(dir);
    else if (fd >= 0)
        (void)close(fd);
}

/* ---- Saving the rest ---- */

/* The name has only the start of the version's name, which can be a content id. */
static void choose_saved_name(char out[SAVED_NAME_MAX], const char *name)
{
    char date[32] = "";
    const time_t now = time(NULL);
    struct tm utc;
    if (gmtime_r(&now, &utc))
        (void)strftime(date, sizeof date, "%Y-%m-%dT%H%M%SZ", &utc);
    (void)snprintf(out, SAVED_NAME_MAX, SAVED_NAME "/%s-%.8s%.8s", date, name, name + GN_ID_TEXT_LEN);
}

static enum gn_err move_to_saved(struct sweep *s, const struct stat *st, const char *saved)
{
    if (mkdirat(s->tree.fd, SAVED_NAME, 0700) != 0 && errno != EEXIST)
        return gn_err_from_errno(errno);
    /* A directory must be writable to get another parent. */
    const bool was_read_only = make_writable(s->tree.fd, s->path, st);
    const enum gn_err err = gn_os_tree_rename(&s->tree, s->path, saved);
    if (was_read_only)
        restore_mode(s->tree.fd, err ? s->path : saved, st);
    return err;
}

/* `entry` is the version's directory, which either has the name `name` or is already retired. */
static int retire_version(struct sweep *s, const struct gn_cli *cli, const struct gn_follow_state *state,
                          const char *entry, const char *name)
{
    char saved[SAVED_NAME_MAX];
    struct stat st;
    (void)snprintf(s->path, sizeof s->path, "%s" GN_FOLLOW_RETIRED_SUFFIX, name);
    enum gn_err err = strcmp(entry, name) == 0 ? gn_os_tree_rename(&s->tree, name, s->path) : GN_OK;
    if (!err) /* A power cut must not restore the name of a version that has lost files. */
        err = gn_os_tree_sync(&s->tree, (const char *const[]){""}, 1);
    if (err)
        return gn_cli_fail(gn_cli_exit_of(err), "follow: cannot rename %s/%s: %s", s->tree.root, entry,
                           gn_err_text(err));

    const bool was_swept = sweep_version(s, state, name);
    if (fstatat(s->tree.fd, s->path, &st, AT_SYMLINK_NOFOLLOW) != 0 && errno == ENOENT)
        return GN_EXIT_DONE;

    choose_saved_name(saved, name);
    err = move_to_saved(s, &st, saved);
    if (err)
        return gn_cli_fail(gn_cli_exit_of(err), "follow: cannot move %s/%s to %s: %s", s->tree.root, s->path, saved,
                           gn_err_text(err));
    gn_cli_say(cli, "%s in %s/%s. Delete that directory if you do not need it",
               was_swept && !s->model ? "saved the files that were written into an old version"
                                      : "saved an old version whose installation was not recorded",
               s->tree.root, saved);
    return GN_EXIT_DONE;
}

/* ---- Choosing the versions ---- */

static bool keeps_content(const struct gn_follow_dir *d, const char *id, const struct gn_follow_release *wanted)
{
    const struct gn_follow_state *state = gn_follow_dir_state(d);
    for (size_t i = 0; i < state->versions_len; i++)
        if (strcmp(state->versions[i].id, id) == 0 && gn_follow_dir_keeps(d, state->versions[i].name, wanted))
            return true;
    return false;
}

/* Returns the version at the path of a file or a transfer of the node, or NULL. */
static const char *version_at_path(const struct gn_follow_dir *d, const json_t *item)
{
    const char *name = gn_path_below(gn_follow_dir_path(d), gn_cli_text(item, "path"));
    return name && gn_follow_is_version_name(name) ? name : NULL;
}

/* The download of a part outlives its `fetch`, and would write into a removed version, or search for it forever. */
static int cancel_old_downloads(const struct gn_follow_dir *d, struct gn_cli *cli,
                                const struct gn_follow_release *wanted)
{
    json_auto_t *listing = NULL;
    int code = gn_cli_requestf(cli, &listing, REQUEST_TIMEOUT, "GET", "/v1/transfers");
    const json_t *transfers = json_object_get(listing, "transfers");
    for (size_t i = 0; !code && i < json_array_size(transfers); i++) {
        const json_t *transfer = json_array_get(transfers, i);
        const char *name = version_at_path(d, transfer);
        if (name && gn_cli_transfer_is_running(transfer) && !gn_follow_dir_keeps(d, name, wanted))
            code = gn_cli_requestf(cli, NULL, REQUEST_TIMEOUT, "DELETE", "/v1/transfers/%.0f",
                                   gn_cli_number(transfer, "id"));
    }
    return code;
}

/* Returns the version that holds a finished download of the node's list, or NULL. A publisher's own share also lists
 * the path of a version after a download, but has the state "shared". */
static const char *version_of_download(const struct gn_follow_dir *d, const json_t *file)
{
    const char *state = gn_cli_text(file, "state");
    const bool is_download = strcmp(state, "fetching") != 0 && strcmp(state, "shared") != 0;
    return is_download ? version_at_path(d, file) : NULL;
}

static int unshare_old_versions(const struct gn_follow_dir *d, struct gn_cli *cli,
                                const struct gn_follow_release *wanted)
{
    json_auto_t *listing = NULL;
    int code = gn_cli_requestf(cli, &listing, REQUEST_TIMEOUT, "GET", "/v1/files");
    const json_t *files = json_object_get(listing, "files");
    for (size_t i = 0; !code && i < json_array_size(files); i++) {
        const json_t *file = json_array_get(files, i);
        const char *name = version_of_download(d, file), *id = gn_cli_text(file, "root");
        /* Two versions have the same content if only their permissions differ. */
        if (name && !gn_follow_dir_keeps(d, name, wanted) && !keeps_content(d, id, wanted))
            code = gn_cli_delete(cli, "/v1/files/", id);
    }
    return code;
}

int gn_follow_retire_download(const struct gn_follow_dir *d, struct gn_cli *cli, const char *id, const char *name)
{
    json_auto_t *listing = NULL;
    const int code = gn_cli_requestf(cli, &listing, REQUEST_TIMEOUT, "GET", "/v1/files");
    const json_t *files = json_object_get(listing, "files");
    for (size_t i = 0; i < json_array_size(files); i++) {
        const json_t *file = json_array_get(files, i);
        const char *holder = version_of_download(d, file);
        if (holder && strcmp(holder, name) != 0 && strcmp(gn_cli_text(file, "root"), id) == 0)
            return gn_cli_delete(cli, "/v1/files/", id);
    }
    return code;
}

/* Returns true if `entry` is a version that must be removed, and fills `name` with the name of that version. */
static bool is_old_version(const struct gn_follow_dir *d, char name[GN_FOLLOW_NAME_MAX], const char *entry,
                           const struct gn_follow_release *wanted)
{
    const char *dot = strrchr(entry, '.');
    const bool is_retired = dot && strcmp(dot, GN_FOLLOW_RETIRED_SUFFIX) == 0;
    const size_t len = is_retired ? (size_t)(dot - entry) : strlen(entry);
    if (len >= GN_FOLLOW_NAME_MAX)
        return false;
    memcpy(name, entry, len);
    name[len] = '\0';
    return gn_follow_is_version_name(name) && (is_retired || !gn_follow_dir_keeps(d, name, wanted));
}

int gn_follow_retire_versions(const struct gn_follow_dir *d, struct gn_cli *cli, const struct gn_follow_release *wanted)
{
    struct sweep s = {.tree = {.root = gn_follow_dir_path(d), .fd = -1}};
    struct dirent **entries = NULL;
    bool has_unshared = false;
    GN_CHECK(gn_follow_dir_is_settled(d));
    int code = gn_follow_dir_state(d)->only[0] ? cancel_old_downloads(d, cli, wanted) : GN_EXIT_DONE;
    /* The list is read first, because the loop renames entries. */
    const int len = gn_os_tree_attach(&s.tree) ? -1 : scandir(s.tree.root, &entries, NULL, NULL);
    if (len < 0)
        code = gn_cli_fail(GN_EXIT_FAILED, "follow: cannot read %s: %s", s.tree.root, strerror(errno));
    for (int i = 0; i < len; i++) {
        char name[GN_FOLLOW_NAME_MAX];
        const char *entry = entries[i]->d_name;
        if (!code && is_old_version(d, name, entry, wanted)) {
            if (!has_unshared)
                code = unshare_old_versions(d, cli, wanted);
            has_unshared = true;
            if (!code)
                code = retire_version(&s, cli, gn_follow_dir_state(d), entry, name);
        }
        free(entries[i]);
    }
    free((void *)entries);
    delete_unused_lists(&s, d);
    gn_os_tree_detach(&s.tree);
    return code;
}
