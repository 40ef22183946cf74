/* cli/commands/files/os_save.c - checks, writes, verifies and renames a downloaded file. */
#include "cli/commands/files/os_save.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/os_io.h"
#include "base/os_sync.h"
#include "storage/blob/os_blob_folder.h"
#include "storage/blob/os_place.h"
#include "storage/blob/os_sparse.h"

static uint32_t flags_of(const struct gn_save_target *t)
{
    return (t->executable ? GN_BLOB_EXECUTABLE : 0U) | t->access;
}

static enum gn_err check_in(bool *present, int folder, const struct gn_save_target *t)
{
    const char *name = gn_blob_folder_name(t->path);
    struct stat st;
    if (fstatat(folder, name, &st, t->folder ? 0 : AT_SYMLINK_NOFOLLOW) != 0)
        return errno == ENOENT && faccessat(folder, ".", W_OK, 0) == 0 ? GN_OK : gn_err_from_errno(errno);
    if (t->folder ? !S_ISDIR(st.st_mode) : !gn_place_is_replaceable(folder, name))
        return GN_E_INVALID;
    *present = t->folder || ((t->size == UINT64_MAX || t->size == (uint64_t)st.st_size) &&
                             gn_place_has_content(folder, name, &t->id));
    if (*present && t->overwrite && !t->folder)
        gn_place_apply_flags(folder, name, flags_of(t), t->root_len > 0);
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

/* Locks the temporary file, and sets s->length. In a folder that others can write to, the name could belong to another
 * user's file. */
static enum gn_err lock_temporary(struct gn_save *s, int fd, bool created)
{
    struct stat st, named;
    if (flock(fd, LOCK_EX | LOCK_NB) != 0 && errno == EWOULDBLOCK)
        return GN_E_LOCKED;
    if (fstat(fd, &st) != 0 || fstatat(s->folder, s->name, &named, AT_SYMLINK_NOFOLLOW) != 0 ||
        st.st_ino != named.st_ino)
        return GN_E_LOCKED; /* The command that held the lock has just renamed the file. */
    s->length = (uint64_t)st.st_size;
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
    (void)snprintf(s->name, sizeof s->name, ".%.16s-%02x%02x%02x%02x%s%s%s" GN_PATH_PART_SUFFIX, id, hash.b[0],
                   hash.b[1], hash.b[2], hash.b[3], s->target->access & GN_BLOB_PRIVATE ? "p" : "",
                   s->target->access & GN_BLOB_PROTECTED ? "g" : "", s->target->executable ? "x" : "");
}

enum gn_err gn_os_save_open(struct gn_save *s, const struct gn_save_target *target)
{
    int fd = -1;
    *s = (struct gn_save){.target = target, .folder = -1, .fd = -1};
    name_temporary(s);
    enum gn_err err = gn_blob_folder_open(&s->folder, target->path, target->root_len, true);
    if (err)
        return err == GN_E_EXISTS ? GN_E_INVALID : err;
    err = gn_place_create(&fd, s->folder, s->name, flags_of(target));
    if (err == GN_E_EXISTS && (fd = openat(s->folder, s->name, O_RDWR | O_CLOEXEC | O_NOFOLLOW | O_NONBLOCK)) < 0)
        err = gn_err_from_errno(errno);
    if (fd < 0)
        return err;
    err = lock_temporary(s, fd, err == GN_OK);
    if (err) {
        (void)close(fd);
        return err;
    }
    s->fd = fd;
    return GN_OK;
}

enum gn_err gn_os_save_write(struct gn_save *s, struct gn_slice bytes)
{
    /* The bytes are appended, so extending the file turns zeros into a hole. */
    const bool is_hole = gn_os_sparse_is_zero(bytes) && ftruncate(s->fd, (off_t)(s->length + bytes.len)) == 0;
    const enum gn_err err = is_hole ? GN_OK : gn_os_io_write_at(s->fd, bytes.data, bytes.len, s->length);
    s->length += err ? 0U : bytes.len;
    return err;
}

enum gn_err gn_os_save_finish(struct gn_save *s)
{
    const struct gn_save_target *t = s->target;
    struct gn_id id;
    struct gn_place place = {.fd = s->fd,
                             .part_folder = s->folder,
                             .folder = s->folder,
                             .part = s->name,
                             .name = gn_blob_folder_name(t->path),
                             .policy = t->overwrite ? GN_PLACE_REPLACE : GN_PLACE_REFUSE,
                             .flags = flags_of(t),
                             .id = &t->id};
    /* A replacement is synced immediately, so that a power cut leaves either the old or the new content. */
    place.defers_sync = t->root_len > 0 && faccessat(s->folder, place.name, F_OK, 0) != 0;
    enum gn_err err = gn_place_identify(&id, s->folder, s->name, NULL, NULL);
    if (!err)
        err = gn_id_eq(&id, &t->id) ? gn_place_commit(&place) : GN_E_CORRUPT;
    if (place.stage != GN_PLACE_RENAMED)
        return err;
    if (place.defers_sync && (gn_os_sync_written(s->fd) != 0 || gn_os_sync_written(s->folder) != 0))
        err = gn_err_from_errno(errno);
    s->fd = -1;
    return close(place.fd) == 0 ? err : gn_err_from_errno(errno);
}

void gn_os_save_close(struct gn_save *s, bool resumable)
{
    if (s->fd >= 0 && (!resumable || s->length == 0))
        (void)unlinkat(s->folder, s->name, 0);
    if (s->fd >= 0)
        (void)close(s->fd);
    if (s->folder >= 0)
        (void)close(s->folder);
}

bool gn_os_save_reuse(const struct gn_save_target *target, const char *source)
{
    struct gn_save s;
    struct stat st;
    const int in =
        gn_place_has_content(AT_FDCWD, source, &target->id) ? open(source, O_RDONLY | O_CLOEXEC | O_NONBLOCK) : -1;
    if (in < 0)
        return false;
    const bool saved = !gn_os_save_open(&s, target) && fstat(in, &st) == 0 &&
                       !gn_blob_folder_copy(s.fd, in, (uint64_t)st.st_size) && !gn_os_save_finish(&s);
    gn_os_save_close(&s, false);
    (void)close(in);
    return saved;
}

enum gn_err gn_os_save_sync(const char *path)
{
    const int fd = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    const enum gn_err err = fd >= 0 && gn_os_sync_finish(fd) == 0 ? GN_OK : gn_err_from_errno(errno);
    if (fd >= 0)
        (void)close(fd);
    return err;
}
