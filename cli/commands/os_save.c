/* cli/commands/os_save.c - checks, writes, verifies and renames a downloaded file. */
#include "cli/commands/os_save.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/os_compat_file.h"
#include "base/os_io.h"
#include "storage/blob/os_blob_folder.h"

static enum gn_err hash_rest(struct gn_merkle_builder *hash, int fd)
{
    uint8_t buffer[4U * GN_MERKLE_LEAF];
    enum gn_err err = GN_OK;
    for (ssize_t n; !err && (n = read(fd, buffer, sizeof buffer)) != 0;) {
        if (n > 0)
            err = gn_merkle_builder_add(hash, buffer, (size_t)n);
        else if (errno != EINTR)
            err = gn_err_from_errno(errno);
    }
    return err;
}

static bool has_id(struct gn_merkle_builder *hash, const struct gn_id *expected)
{
    struct gn_id id;
    gn_merkle_builder_end(hash, NULL, &id);
    return gn_id_eq(&id, expected);
}

static bool has_content(int folder, const struct gn_save_target *t)
{
    struct gn_merkle_builder hash;
    const int fd = openat(folder, gn_blob_folder_name(t->path), O_RDONLY | O_CLOEXEC | O_NOFOLLOW | O_NONBLOCK);
    if (fd < 0)
        return false;
    gn_merkle_builder_init(&hash, NULL, NULL);
    const bool same = hash_rest(&hash, fd) == GN_OK && has_id(&hash, &t->id);
    (void)close(fd);
    return same;
}

static enum gn_err check_in(bool *present, int folder, const struct gn_save_target *t)
{
    struct stat st;
    if (fstatat(folder, gn_blob_folder_name(t->path), &st, t->folder ? 0 : AT_SYMLINK_NOFOLLOW) != 0)
        return errno == ENOENT && faccessat(folder, ".", W_OK, 0) == 0 ? GN_OK : gn_err_from_errno(errno);
    if (t->folder ? !S_ISDIR(st.st_mode)
                  : S_ISDIR(st.st_mode) || gn_blob_folder_is_special(folder, gn_blob_folder_name(t->path)))
        return GN_E_INVALID;
    *present = t->folder || ((t->size == UINT64_MAX || t->size == (uint64_t)st.st_size) && has_content(folder, t));
    return *present || t->overwrite ? GN_OK : GN_E_EXISTS;
}

enum gn_err gn_os_save_check(bool *present, const struct gn_save_target *target)
{
    int folder = -1;
    *present = false;
    enum gn_err err = gn_blob_folder_open(&folder, target->path, target->root_len, false);
    if (err)
        return err == GN_E_NOT_FOUND ? GN_OK : err == GN_E_EXISTS ? GN_E_INVALID : err;
    err = check_in(present, folder, target);
    (void)close(folder);
    return err;
}

enum gn_err gn_os_save_folder(const struct gn_save_target *target)
{
    char inside[GN_BLOB_PATH_MAX + 3U];
    int fd = -1;
    (void)snprintf(inside, sizeof inside, "%s/x", target->path);
    const enum gn_err err = gn_blob_folder_open(&fd, inside, target->root_len, true);
    if (!err)
        (void)close(fd);
    return err == GN_E_EXISTS ? GN_E_INVALID : err;
}

/* Locks the temporary file. In a folder that others can write to, the name could belong to another user's file. */
static enum gn_err lock_temporary(const struct gn_save *s, int fd, bool created)
{
    struct stat st, named;
    if (flock(fd, LOCK_EX | LOCK_NB) != 0 && errno == EWOULDBLOCK)
        return GN_E_LOCKED;
    if (fstat(fd, &st) != 0 || fstatat(s->folder, s->name, &named, AT_SYMLINK_NOFOLLOW) != 0 ||
        st.st_ino != named.st_ino)
        return GN_E_LOCKED; /* The command that held the lock has just renamed the file. */
    return created || (S_ISREG(st.st_mode) && st.st_uid == geteuid() && st.st_nlink == 1) ? GN_OK : GN_E_PERMISSION;
}

/* Derives the temporary name from the content, the permissions and a hash of the target's name, which may be too long
 * to include. */
static void name_temporary(struct gn_save *s)
{
    char id[GN_ID_TEXT_LEN + 1U];
    struct gn_merkle_hash hash;
    const char *name = gn_blob_folder_name(s->target->path);
    gn_id_print(id, &s->target->id);
    gn_merkle_leaf_hash(&hash, (const uint8_t *)name, strnlen(name, GN_MERKLE_LEAF));
    (void)snprintf(s->name, sizeof s->name, ".%.16s-%02x%02x%02x%02x%s%s.ghostnet-part", id, hash.b[0], hash.b[1],
                   hash.b[2], hash.b[3], s->target->is_private ? "p" : "", s->target->executable ? "x" : "");
}

enum gn_err gn_os_save_open(struct gn_save *s, const struct gn_save_target *target)
{
    const int flags = O_RDWR | O_CLOEXEC | O_NOFOLLOW | O_NONBLOCK;
    *s = (struct gn_save){.target = target, .folder = -1, .fd = -1};
    gn_merkle_builder_init(&s->hash, NULL, NULL);
    name_temporary(s);
    enum gn_err err = gn_blob_folder_open(&s->folder, target->path, target->root_len, true);
    if (err)
        return err == GN_E_EXISTS ? GN_E_INVALID : err;
    const mode_t mode = (target->executable ? 0777U : 0666U) & (target->is_private ? 0700U : 0777U);
    int fd = openat(s->folder, s->name, flags | O_CREAT | O_EXCL, mode);
    const bool created = fd >= 0;
    if (!created && errno == EEXIST)
        fd = openat(s->folder, s->name, flags);
    if (fd < 0)
        return gn_err_from_errno(errno);
    err = lock_temporary(s, fd, created);
    if (err) {
        (void)close(fd);
        return err;
    }
    s->fd = fd;
    return hash_rest(&s->hash, fd);
}

enum gn_err gn_os_save_write(struct gn_save *s, struct gn_slice bytes)
{
    const enum gn_err err = gn_os_io_write_at(s->fd, bytes.data, bytes.len, s->hash.length);
    return err ? err : gn_merkle_builder_add(&s->hash, bytes.data, bytes.len);
}

/* Renames the temporary file over the target, whose read and write permissions are kept. Returns an errno value. */
static int replace_target(const struct gn_save *s, const char *name)
{
    struct stat old;
    if (fstatat(s->folder, name, &old, AT_SYMLINK_NOFOLLOW) == 0 && S_ISREG(old.st_mode)) {
        const mode_t run = s->target->executable ? (old.st_mode & 0444U) >> 2U : 0U;
        /* Errors are ignored, because some file systems have no permissions. */
        (void)fchmod(s->fd, ((old.st_mode & 0666U) | run) & (s->target->is_private ? 0700U : 0777U));
    }
    /* A power cut must leave either the old or the new content. */
    return fsync(s->fd) == 0 && renameat(s->folder, s->name, s->folder, name) == 0 ? 0 : errno;
}

enum gn_err gn_os_save_finish(struct gn_save *s)
{
    const char *name = gn_blob_folder_name(s->target->path);
    const bool single = s->target->root_len == 0;
    if (!has_id(&s->hash, &s->target->id))
        return GN_E_CORRUPT;
    int error = single && fsync(s->fd) != 0 ? errno : gn_blob_folder_rename(s->folder, s->name, s->folder, name);
    if (error == EEXIST && s->target->overwrite)
        error = replace_target(s, name);
    if (error == EEXIST)
        return has_content(s->folder, s->target) ? GN_OK : GN_E_EXISTS;
    if (error)
        return gn_err_from_errno(error);
    const int fd = s->fd;
    s->fd = -1;
    if (close(fd) != 0)
        return gn_err_from_errno(errno);
    return single ? gn_blob_folder_sync(s->folder) : GN_OK;
}

void gn_os_save_close(struct gn_save *s, bool resumable)
{
    if (s->fd >= 0 && (!resumable || s->hash.length == 0))
        (void)unlinkat(s->folder, s->name, 0);
    if (s->fd >= 0)
        (void)close(s->fd);
    if (s->folder >= 0)
        (void)close(s->folder);
}

enum gn_err gn_os_save_sync(const char *path)
{
    const int fd = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    const enum gn_err err = fd >= 0 && syncfs(fd) == 0 ? GN_OK : gn_err_from_errno(errno);
    if (fd >= 0)
        (void)close(fd);
    return err;
}
