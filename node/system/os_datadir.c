/* node/system/os_datadir.c - creates and locks the data folder, and loads the identity and the API token. */
#include "node/system/os_datadir.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <grp.h>
#include <limits.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/vfs.h>
#include <unistd.h>

#include "base/alloc.h"
#include "base/check.h"
#include "base/hex.h"
#include "base/os_clock.h"
#include "base/os_file.h"
#include "base/os_owned.h"
#include "base/os_random.h"
#include "node/config/secret_files.h"
#include "node/system/os_owner.h"

#define SECRET_HEX 64U
#define EPOCH_AHEAD_S 60U
#define SETTINGS_NOTE "config.path"
#define UNSENT_NOTE "topics.unsent"
/* An embedded node ends its pid in the lock file with an empty line, which scripts that read the pid ignore. */
#define EMBEDDED_MARK "\n\n"

enum lock_holder { HOLDER_COMMAND, HOLDER_NODE, HOLDER_EMBEDDED_NODE };

enum gn_err gn_datadir_join(char out[PATH_MAX], const char *dir, const char *name)
{
    int n = snprintf(out, PATH_MAX, "%s/%s", dir, name);
    return n > 0 && n < PATH_MAX ? GN_OK : GN_E_LIMIT;
}

const char *gn_datadir_system(void)
{
    const char *chosen = getenv("GHOSTNET_SYSTEM_DIR"), *path = chosen ? chosen : "/var/lib/ghostnet";
    return path[0] == '/' && access(path, F_OK) == 0 ? path : NULL;
}

enum gn_err gn_datadir_default(char path[PATH_MAX])
{
    const char *xdg = getenv("XDG_DATA_HOME");
    if (xdg && xdg[0] == '/')
        return gn_datadir_join(path, xdg, "ghostnet");
    const char *home = getenv("HOME");
    if (home && home[0] == '/')
        return gn_datadir_join(path, home, ".local/share/ghostnet");
    return GN_E_INVALID;
}

enum gn_err gn_datadir_cache(char out[PATH_MAX])
{
    const char *cache = getenv("XDG_CACHE_HOME"), *home = getenv("HOME");
    if (cache && cache[0] == '/')
        return gn_datadir_join(out, cache, "ghostnet");
    return home && home[0] == '/' ? gn_datadir_join(out, home, ".cache/ghostnet") : GN_E_INVALID;
}

static enum gn_err fail_datadir(char why[GN_DATADIR_WHY_MAX], enum gn_err err, const char *what, const char *path,
                                const char *advice)
{
    (void)snprintf(why, GN_DATADIR_WHY_MAX, "%s %.300s: %s%s%s", what, path, gn_err_text(err), *advice ? ": " : "",
                   advice);
    return err;
}

/* Returns GN_E_CORRUPT if the folder contains files but none of ghostnet's, because it then belongs to another
 * program. */
static enum gn_err check_folder_is_ours(const char *path)
{
    static const char *const ours[] = {"identity.key", "api.token",  "lock",     "store",
                                       "blobs",        "config.ini", "api.sock", "limits.ini"};
    DIR *dir = opendir(path);
    if (!dir)
        return gn_err_from_errno(errno);
    bool foreign = false, known = false;
    for (struct dirent *e; (e = readdir(dir));) {
        if (e->d_name[0] == '.' || strcmp(e->d_name, "lost+found") == 0 || strcmp(e->d_name, "spaces") == 0)
            continue; /* A newly created file system contains lost+found, and `spaces` may be a mount point. */
        bool is_ours = false;
        for (size_t i = 0; i < GN_ARRAY_LEN(ours); i++)
            is_ours = is_ours || strcmp(e->d_name, ours[i]) == 0;
        known = known || is_ours;
        foreign = foreign || !is_ours;
    }
    (void)closedir(dir);
    return foreign && !known ? GN_E_CORRUPT : GN_OK;
}

/* Removes group and world write permission from the folder. A user who can write to the folder could replace the
 * secrets in it. */
static void restrict_permissions(struct gn_datadir *d)
{
    struct stat st;
    if (stat(d->path, &st) == 0 && (st.st_mode & 022) != 0)
        d->open_to_others = chmod(d->path, st.st_mode & 07755U) != 0;
}

static enum gn_err explain_lock_holder(const struct gn_datadir *d, char why[GN_DATADIR_WHY_MAX])
{
    char text[32], pid[48] = "pid unknown, possibly on another machine";
    ssize_t len = pread(d->lock_fd, text, sizeof text - 1U, 0);
    text[len > 0 ? len : 0] = '\0';
    if (strtol(text, NULL, 10) > 0)
        (void)snprintf(pid, sizeof pid, "pid %ld", strtol(text, NULL, 10));
    (void)snprintf(
        why, GN_DATADIR_WHY_MAX, "a node is running on %.300s already (%s). %s", d->path, pid,
        strstr(text, EMBEDDED_MARK)
            ? "That node belongs to a program, and stops with it. A second node needs a different data folder"
            : "Stop it with 'ghostnet stop', or use a different --data-dir for a second node");
    return GN_E_LOCKED;
}

/* Returns the start time that identifies this run (its epoch). This is the current time, or later if the previous
 * run already used that second or a later one. The previous value is stored as the lock file's modification time. It
 * is ignored if it is a minute or more in the future, because the clock was then wrong. */
static gn_wall_s next_epoch(const struct stat *lock)
{
    const gn_wall_s wall = gn_os_clock_wall();
    const gn_wall_s last = lock->st_size > 0 && lock->st_mtime > 0 ? (gn_wall_s)lock->st_mtime : 0;
    return last >= wall && last - wall < EPOCH_AHEAD_S ? last + 1U : wall;
}

/* A node follows all links, because the folder's owner controls the node through its settings and its token anyway. */
static enum gn_err take_lock(struct gn_datadir *d, char why[GN_DATADIR_WHY_MAX], enum lock_holder holder)
{
    char path[PATH_MAX], pid[32];
    enum gn_err err = gn_datadir_join(path, d->path, "lock");
    if (err)
        return fail_datadir(why, err, "cannot use the data folder", d->path, "use a shorter path");
    d->lock_fd = open(path, O_RDWR | O_CREAT | O_CLOEXEC | O_NOFOLLOW, 0600);
    if (d->lock_fd < 0)
        return fail_datadir(why, gn_err_from_errno(errno), "cannot open", path, "check the owner of the data folder");
    /* Use an open file description lock. A process would lose a classic POSIX lock whenever it closed any other
     * descriptor for this file. */
    if (fcntl(d->lock_fd, F_OFD_SETLK, &(struct flock){.l_type = F_WRLCK, .l_whence = SEEK_SET}) != 0) {
        if (errno == EAGAIN || errno == EACCES)
            return explain_lock_holder(d, why);
        return fail_datadir(why, errno == EIO ? GN_E_IO : GN_E_UNSUPPORTED, "cannot lock", path,
                            "the file system does not support locks, its lock server is down, or Linux is older than "
                            "3.17. Choose a folder on a local disk with --data-dir");
    }
    struct stat st = {.st_size = 0};
    (void)fstat(d->lock_fd, &st);
    d->epoch = next_epoch(&st);
    int n = snprintf(pid, sizeof pid, "%ld%s", (long)getpid(), holder == HOLDER_EMBEDDED_NODE ? EMBEDDED_MARK : "\n");
    if (ftruncate(d->lock_fd, 0) != 0 || pwrite(d->lock_fd, pid, (size_t)n, 0) != n)
        return fail_datadir(why, gn_err_from_errno(errno), "cannot write", path, "check whether the disk is full");
    (void)fstat(d->lock_fd, &st);
    d->has_lock = true;
    d->locked_at = st.st_mtime; /* The file system's clock also dates the other files. */
    const bool is_safe = gn_os_owner_hand_over(d->path, d->locked_at) || holder != HOLDER_COMMAND;
    const struct timespec times[] = {{.tv_nsec = UTIME_OMIT}, {.tv_sec = (time_t)d->epoch}};
    (void)futimens(d->lock_fd, times);
    if (gn_datadir_join(path, d->path, UNSENT_NOTE) == GN_OK)
        (void)unlink(path);
    return is_safe ? GN_OK
                   : fail_datadir(why, GN_E_REFUSED, "root cannot use the data folder", d->path,
                                  "a symbolic link leads a database to a path that the folder's owner cannot write. "
                                  "Run the command as that user");
}

const char *gn_datadir_remote(const char *path)
{
    static const struct {
        uint32_t magic; /* The value of `f_type` in statfs(2). */
        const char *name;
    } known[] = {
        {0x6969U, "NFS"},      {0x517bU, "SMB"},      {0xff534d42U, "SMB"},    {0xfe534d42U, "SMB"},
        {0x01021997U, "9P"},   {0x00c36400U, "Ceph"}, {0x5346414fU, "AFS"},    {0x6b414653U, "AFS"},
        {0x73757245U, "Coda"}, {0x47504653U, "GPFS"}, {0x0bd00bd0U, "Lustre"},
    };
    struct statfs fs;
    if (statfs(path, &fs) != 0)
        return NULL;
    for (size_t i = 0; i < GN_ARRAY_LEN(known); i++)
        if (known[i].magic == (uint32_t)fs.f_type)
            return known[i].name;
    return NULL;
}

bool gn_datadir_is_locked(const char *path)
{
    char name[PATH_MAX];
    struct flock holder = {.l_type = F_WRLCK, .l_whence = SEEK_SET};
    if (gn_datadir_join(name, path, "lock"))
        return false;
    int fd = open(name, O_RDONLY | O_CLOEXEC | O_NOFOLLOW);
    if (fd < 0)
        return false;
    bool locked = fcntl(fd, F_GETLK, &holder) == 0 && holder.l_type != F_UNLCK;
    (void)close(fd);
    return locked;
}

bool gn_datadir_is_embedded(const char *path)
{
    char name[PATH_MAX], text[32] = "";
    const int fd = gn_datadir_join(name, path, "lock") ? -1 : open(name, O_RDONLY | O_CLOEXEC | O_NOFOLLOW);
    if (fd < 0)
        return false;
    (void)!read(fd, text, sizeof text - 1U);
    (void)close(fd);
    return strstr(text, EMBEDDED_MARK) != NULL;
}

void gn_datadir_note_unsent(const struct gn_datadir *d, struct gn_datadir_unsent unsent)
{
    char path[PATH_MAX], text[48];
    int len = snprintf(text, sizeof text, "%llu\n", (unsigned long long)unsent.slow);
    if (unsent.unreachable > 0)
        len += snprintf(text + len, sizeof text - (size_t)len, "%llu\n", (unsigned long long)unsent.unreachable);
    if (gn_datadir_join(path, d->path, UNSENT_NOTE) == GN_OK)
        (void)!gn_os_owned_write(path, text, (size_t)len, GN_OWNED_SECRET);
}

struct gn_datadir_unsent gn_datadir_unsent(const char *path)
{
    char name[PATH_MAX], text[48] = "", *rest = NULL;
    struct gn_datadir_unsent unsent = {0};
    const int fd = gn_datadir_join(name, path, UNSENT_NOTE) ? -1 : open(name, O_RDONLY | O_CLOEXEC | O_NOFOLLOW);
    if (fd < 0)
        return unsent;
    (void)!read(fd, text, sizeof text - 1U);
    (void)close(fd);
    unsent.slow = strtoull(text, &rest, 10);
    unsent.unreachable = strtoull(rest, NULL, 10);
    return unsent;
}

static enum gn_err check_not_moved(const struct gn_datadir *d, char why[GN_DATADIR_WHY_MAX])
{
    char path[PATH_MAX];
    if (gn_datadir_join(path, d->path, "moved") != GN_OK || access(path, F_OK) != 0)
        return GN_OK;
    (void)snprintf(why, GN_DATADIR_WHY_MAX,
                   "the node in %.300s has moved to another machine, and two nodes must not share one identity. If the "
                   "node will never run on that machine, remove the file 'moved' from this folder",
                   d->path);
    return GN_E_REFUSED;
}

enum gn_err gn_datadir_mark_moved(const struct gn_datadir *d)
{
    static const char text[] = "This node has moved to another machine (ghostnet backup --move).\n";
    char path[PATH_MAX];
    const enum gn_err err = gn_datadir_join(path, d->path, "moved");
    return err ? err : gn_os_owned_write(path, text, sizeof text - 1, GN_OWNED_SECRET);
}

static enum gn_err write_secret(const uint8_t secret[32], const char *path)
{
    char text[SECRET_HEX + 2];
    gn_hex_encode(text, sizeof text, secret, 32);
    text[SECRET_HEX] = '\n';
    const enum gn_err err = gn_os_owned_write(path, text, SECRET_HEX + 1, GN_OWNED_SECRET);
    sodium_memzero(text, sizeof text);
    return err;
}

static enum gn_err write_new_secret(uint8_t out[32], const char *path)
{
    const enum gn_err err = gn_os_random_fill(out, 32);
    return err ? err : write_secret(out, path);
}

/* Loads the secret in the folder's file `name`. A missing file gets the secret in the file `source`, or a random secret
 * if `source` is empty. Only an identity has a source. */
static enum gn_err load_or_make_secret(const struct gn_datadir *d, char why[GN_DATADIR_WHY_MAX], uint8_t out[32],
                                       const char *name, const char *source)
{
    char path[PATH_MAX];
    uint8_t stored[32];
    enum gn_err err = gn_datadir_join(path, d->path, name);
    if (err)
        return fail_datadir(why, err, "cannot use the data folder", d->path, "use a shorter path");
    err = *source ? gn_secret_file_read_key(out, why, source, true) : GN_OK;
    if (err)
        return err;
    err = gn_secret_file_read_key(*source ? stored : out, why, path, true);
    const bool differs = !err && *source && sodium_memcmp(stored, out, sizeof stored) != 0;
    sodium_memzero(stored, sizeof stored);
    if (differs)
        return gn_why_fail(why, GN_E_REFUSED, "cannot use --identity", source,
                           "the data folder belongs to a node with a different identity");
    if (err != GN_E_NOT_FOUND)
        return err;
    why[0] = '\0';
    err = *source ? write_secret(out, path) : write_new_secret(out, path);
    return err ? fail_datadir(why, err, "cannot write", path, "check the free disk space and the permissions") : GN_OK;
}

static enum gn_err make_folder(struct gn_datadir *d, char why[GN_DATADIR_WHY_MAX], const char *path)
{
    memset(d, 0, sizeof *d);
    d->lock_fd = -1;
    why[0] = '\0';
    enum gn_err err = gn_os_file_mkdirs(path, 0700);
    if (err)
        return fail_datadir(why, err, "cannot create the data folder", path, "choose another folder with --data-dir");
    if (!realpath(path, d->path))
        return fail_datadir(why, gn_err_from_errno(errno), "cannot open the data folder", path, "");
    return GN_OK;
}

enum gn_err gn_datadir_lock(struct gn_datadir *d, char why[GN_DATADIR_WHY_MAX], const char *path)
{
    enum gn_err err = make_folder(d, why, path);
    if (!err)
        err = take_lock(d, why, HOLDER_COMMAND);
    if (err)
        gn_datadir_close(d);
    return err;
}

static enum gn_err open_data_folder(struct gn_datadir *d, char why[GN_DATADIR_WHY_MAX], const char *path,
                                    const char *identity_file, const char *token_file, enum lock_holder holder)
{
    uint8_t token[32];
    enum gn_err err = make_folder(d, why, path);
    if (err)
        return err;
    err = check_folder_is_ours(d->path);
    if (err == GN_E_PERMISSION)
        return fail_datadir(why, err, "cannot read the data folder", d->path,
                            "the folder belongs to another user. Choose a different folder with --data-dir");
    if (err)
        return fail_datadir(why, err, "cannot use the folder", d->path,
                            "it contains other files and no ghostnet data. Choose an empty folder with --data-dir");
    restrict_permissions(d);
    err = take_lock(d, why, holder);
    if (!err)
        err = check_not_moved(d, why);
    if (!err)
        err = load_or_make_secret(d, why, d->seed, "identity.key", identity_file);
    if (!err)
        err = load_or_make_secret(d, why, token, "api.token", "");
    if (!err && *token_file) /* This token is never stored, so that it ends with its setting. */
        err = gn_secret_file_read_key(token, why, token_file, false);
    if (!err)
        gn_hex_encode(d->token, sizeof d->token, token, sizeof token);
    sodium_memzero(token, sizeof token);
    if (err)
        gn_datadir_close(d);
    return err;
}

enum gn_err gn_datadir_open(struct gn_datadir *d, char why[GN_DATADIR_WHY_MAX], const char *path)
{
    return open_data_folder(d, why, path, "", "", HOLDER_COMMAND);
}

enum gn_err gn_datadir_open_with(struct gn_datadir *d, char why[GN_DATADIR_WHY_MAX], const char *path,
                                 const char *identity_file, const char *token_file, bool is_embedded)
{
    return open_data_folder(d, why, path, identity_file, token_file, is_embedded ? HOLDER_EMBEDDED_NODE : HOLDER_NODE);
}

enum gn_err gn_datadir_read_identity(uint8_t seed[32], char why[GN_DATADIR_WHY_MAX], const char *path)
{
    char file[PATH_MAX];
    return gn_datadir_join(file, path, "identity.key") ? GN_E_NOT_FOUND
                                                       : gn_secret_file_read_key(seed, why, file, true);
}

enum gn_err gn_datadir_replace_identity(const char *path)
{
    char file[PATH_MAX];
    uint8_t seed[32];
    enum gn_err err = gn_datadir_join(file, path, "identity.key");
    if (!err)
        err = write_new_secret(seed, file);
    sodium_memzero(seed, sizeof seed);
    return err;
}

enum gn_err gn_datadir_note_settings(const struct gn_datadir *d, const char *file)
{
    char note[PATH_MAX], own[PATH_MAX], path[PATH_MAX];
    enum gn_err err = gn_datadir_join(note, d->path, SETTINGS_NOTE);
    if (!err)
        err = gn_datadir_join(own, d->path, "config.ini");
    if (err)
        return err;
    if (file && realpath(file, path) && strcmp(path, own) != 0)
        return gn_os_owned_write(note, path, strlen(path), GN_OWNED_SECRET);
    return unlink(note) == 0 || errno == ENOENT ? GN_OK : gn_err_from_errno(errno);
}

enum gn_err gn_datadir_settings(char out[PATH_MAX], const char *path)
{
    uint8_t *text = NULL;
    size_t len = 0;
    enum gn_err err = gn_datadir_join(out, path, SETTINGS_NOTE);
    if (err || gn_os_file_read(gn_alloc_default(), &text, &len, out, PATH_MAX - 1U))
        return err ? err : gn_datadir_join(out, path, "config.ini");
    memcpy(out, text, len);
    out[len] = '\0';
    gn_alloc_free(gn_alloc_default(), text);
    return GN_OK;
}

/* Assigns `path` to `group` and adds the permission bits in `mode`. */
static enum gn_err open_to_group(const char *path, gid_t group, mode_t mode)
{
    struct stat st;
    if (stat(path, &st) != 0)
        return gn_err_from_errno(errno);
    /* Call chown only if necessary, because a sandboxed service may not be allowed to use it. */
    if (st.st_gid != group && chown(path, (uid_t)-1, group) != 0)
        return gn_err_from_errno(errno);
    return chmod(path, (st.st_mode & 07777U) | mode) == 0 ? GN_OK : gn_err_from_errno(errno);
}

enum gn_err gn_datadir_admit_group(const struct gn_datadir *d, const char *socket, const char *name)
{
    errno = 0;
    const struct group *group = getgrnam(name);
    if (!group)
        return errno == 0 || errno == ENOENT ? GN_E_NOT_FOUND : gn_err_from_errno(errno);
    const gid_t id = group->gr_gid;
    enum gn_err err = open_to_group(socket, id, 0060);
    return err ? err : open_to_group(d->path, id, 0010);
}

void gn_datadir_close(struct gn_datadir *d)
{
    if (d->has_lock)
        (void)gn_os_owner_hand_over(d->path, d->locked_at);
    d->has_lock = false;
    if (d->lock_fd >= 0)
        (void)close(d->lock_fd);
    d->lock_fd = -1;
    sodium_memzero(d->seed, sizeof d->seed);
    sodium_memzero(d->token, sizeof d->token);
}
