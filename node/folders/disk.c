/* node/folders/disk.c - implements the engine's file system operations on the real disk. */
#include "node/folders/disk.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/vfs.h>
#include <time.h>
#include <unistd.h>

#include "base/minmax.h"
#include "base/os_io.h"
#include "base/os_umask.h"
#include "base/os_writer.h"
#include "node/system/own_files.h"
#include "overlay/folder/path.h"

#define NS_PER_S INT64_C(1000000000)
#define FINE_STEP_NS \
    INT64_C(10000000) /* The kernel takes timestamps from a clock that ticks at least at this rate. \
                       */
#define COARSE_STEP_NS (2 * NS_PER_S)
#define FAT_MAGIC 0x4d44
#define EXFAT_MAGIC 0x2011bab0

/* Returns the result of a system call that has returned `rc`, and closes `fd`. */
static enum gn_err finish_call(int rc, int fd)
{
    const enum gn_err err = rc < 0 ? gn_os_tree_error(errno) : GN_OK;
    (void)close(fd);
    return err;
}

static int64_t to_ns(struct timespec t)
{
    const int64_t max_s = INT64_MAX / NS_PER_S - 1;
    return t.tv_sec > max_s ? INT64_MAX : t.tv_sec < -max_s ? INT64_MIN : t.tv_sec * NS_PER_S + t.tv_nsec;
}

static struct gn_folder_stat convert_stat(const struct stat *st)
{
    struct gn_folder_stat out = {.kind = S_ISREG(st->st_mode)   ? GN_FOLDER_FILE
                                         : S_ISDIR(st->st_mode) ? GN_FOLDER_DIR
                                         : S_ISLNK(st->st_mode) ? GN_FOLDER_SYMLINK
                                                                : GN_FOLDER_SPECIAL,
                                 .linked = S_ISREG(st->st_mode) && st->st_nlink > 1,
                                 .size = (uint64_t)st->st_size,
                                 .inode = st->st_ino,
                                 .mtime_ns = to_ns(st->st_mtim),
                                 .ctime_ns = to_ns(st->st_ctim)};
    if (out.kind == GN_FOLDER_FILE && (st->st_mode & S_IXUSR))
        out.mode |= GN_FOLDER_MODE_EXEC;
    if (out.kind != GN_FOLDER_SYMLINK && gn_os_access_is_private(st->st_mode))
        out.mode |= GN_FOLDER_MODE_PRIVATE;
    if (out.kind != GN_FOLDER_SYMLINK && gn_os_access_is_protected(st->st_mode))
        out.mode |= GN_FOLDER_MODE_PROTECTED;
    return out;
}

/* ---- Reading ---- */

static enum gn_err disk_attach(void *ctx, int64_t *granularity_ns)
{
    struct gn_folders_disk *d = ctx;
    struct statfs fs;
    const enum gn_err err = gn_os_tree_attach(&d->tree);
    d->has_like_dir = false;
    const bool is_fat = !err && fstatfs(d->tree.fd, &fs) == 0 && (fs.f_type == FAT_MAGIC || fs.f_type == EXFAT_MAGIC);
    *granularity_ns = is_fat || d->tree.attached.st_ctim.tv_nsec == 0 ? COARSE_STEP_NS : FINE_STEP_NS;
    return err;
}

static int64_t disk_clock(void *ctx)
{
    struct timespec now = {0};
    (void)ctx;
    (void)clock_gettime(CLOCK_REALTIME, &now);
    return to_ns(now);
}

static enum gn_err disk_space(void *ctx, uint64_t *free_bytes, uint64_t *total_bytes)
{
    const struct gn_folders_disk *d = ctx;
    struct statvfs fs;
    if (fstatvfs(d->tree.fd, &fs) != 0)
        return gn_os_tree_error(errno);
    *free_bytes = (uint64_t)fs.f_bavail * fs.f_frsize;
    *total_bytes = (uint64_t)fs.f_blocks * fs.f_frsize;
    return *total_bytes > 0 ? GN_OK : GN_E_UNSUPPORTED;
}

static enum gn_err disk_stat(void *ctx, const char *path, struct gn_folder_stat *out)
{
    struct gn_folders_disk *d = ctx;
    struct stat st;
    bool is_mount = false;
    const enum gn_err err = gn_os_tree_stat(&d->tree, &st, &is_mount, path);
    if (!err)
        *out = convert_stat(&st);
    /* The engine's own files are not published, and the guard makes several system calls for each new file. */
    if (!err && !gn_folder_path_within(path, GN_FOLDER_OWN_DIR) && S_ISREG(st.st_mode) &&
        (gn_blob_guard_is_secret(d->guard, &st) || gn_own_files_belongs_to_node(d->tree.root, path) ||
         gn_own_files_looks_secret(d->tree.root, path)))
        out->kind = GN_FOLDER_SPECIAL;
    if (!err && is_mount)
        out->kind = GN_FOLDER_MOUNT;
    return err;
}

static enum gn_err disk_list(void *ctx, const char *path, gn_folder_name_fn fn, void *data)
{
    struct gn_folders_disk *d = ctx;
    int fd = -1;
    enum gn_err err = gn_os_tree_open(&d->tree, &fd, path, O_RDONLY | O_DIRECTORY);
    if (err)
        return err;
    DIR *dir = fdopendir(fd);
    if (!dir)
        return finish_call(-1, fd);
    while (!err) {
        errno = 0;
        const struct dirent *entry = readdir(dir);
        if (!entry) {
            err = errno == 0 ? GN_OK : errno == ENOENT ? GN_E_IO : gn_os_tree_error(errno);
            break;
        }
        if (strcmp(entry->d_name, ".") != 0 && strcmp(entry->d_name, "..") != 0)
            fn(data, entry->d_name);
        err = atomic_load(d->cancel) ? GN_E_CANCELLED : GN_OK;
    }
    (void)closedir(dir);
    return err;
}

static enum gn_err disk_watch(void *ctx, const char *path)
{
    struct gn_folders_disk *d = ctx;
    int fd = -1;
    enum gn_err err = gn_os_tree_open(&d->tree, &fd, path, O_PATH | O_DIRECTORY);
    if (err)
        return err;
    err = gn_folders_watch_add(d->watch, fd, d->tree.root, path);
    (void)close(fd);
    return err;
}

/* Opens a regular file. Returns GN_E_INVALID if the path is anything else. */
static enum gn_err open_regular(struct gn_folders_disk *d, int *fd, struct stat *st, const char *path, int flags)
{
    enum gn_err err = gn_os_tree_open(&d->tree, fd, path, flags);
    if (err)
        return err;
    err = fstat(*fd, st) != 0 ? gn_os_tree_error(errno) : S_ISREG(st->st_mode) ? GN_OK : GN_E_INVALID;
    if (err)
        (void)close(*fd);
    return err;
}

/* Reads until `out` is full or the file ends. */
static enum gn_err read_fully(int fd, uint8_t *out, size_t cap, size_t *len)
{
    if (gn_os_io_read(fd, out, cap, len) == GN_OK)
        return GN_OK;
    return errno == ENOENT ? GN_E_IO : gn_os_tree_error(errno);
}

static enum gn_err disk_hash(void *ctx, const char *path, struct gn_folder_root *root, struct gn_folder_stat *st)
{
    struct gn_folders_disk *d = ctx;
    struct stat before, after = {0};
    struct gn_merkle_hash hash;
    int fd = -1;
    enum gn_err err = open_regular(d, &fd, &before, path, O_RDONLY);
    if (err)
        return err == GN_E_INVALID ? GN_E_CHANGED : err;
    *st = convert_stat(&before);
    err = gn_folders_hasher_run(&d->hasher, &hash, fd, st->size);
    memcpy(root->b, hash.b, sizeof root->b);
    if (!err && (fstat(fd, &after) != 0 || after.st_size != before.st_size || to_ns(after.st_mtim) != st->mtime_ns ||
                 to_ns(after.st_ctim) != st->ctime_ns))
        err = GN_E_CHANGED;
    if (err && after.st_size <= before.st_size)
        st->kind = GN_FOLDER_ABSENT;
    (void)close(fd);
    return err;
}

static void disk_uncache(void *ctx, const char *path)
{
    struct stat st;
    int fd = -1;
    if (open_regular(ctx, &fd, &st, path, O_RDONLY))
        return;
    (void)posix_fadvise(fd, 0, 0, POSIX_FADV_DONTNEED);
    (void)close(fd);
}

static int64_t disk_birth(void *ctx, const char *path)
{
    return to_ns(gn_os_tree_birth(&((struct gn_folders_disk *)ctx)->tree, path));
}

static bool disk_has_writer(void *ctx, const char *path)
{
    struct stat st;
    int fd = -1;
    if (open_regular(ctx, &fd, &st, path, O_RDONLY))
        return false;
    const bool has_writer = gn_os_writer_find(fd) == GN_OS_WRITER_EXISTS && !gn_folders_watch_is_remote(fd);
    (void)close(fd);
    return has_writer;
}

static enum gn_err disk_read(void *ctx, const char *path, uint8_t *out, size_t cap, size_t *len)
{
    struct stat st;
    uint8_t more = 0;
    size_t more_len = 0;
    int fd = -1;
    enum gn_err err = open_regular(ctx, &fd, &st, path, O_RDONLY);
    if (err)
        return err;
    err = read_fully(fd, out, cap, len);
    if (!err && *len == cap)
        err = read_fully(fd, &more, 1, &more_len);
    (void)close(fd);
    return more_len > 0 ? GN_E_LIMIT : err;
}

static enum gn_err disk_read_at(void *ctx, const char *path, uint64_t offset, uint8_t *out, size_t cap, size_t *len)
{
    struct stat st;
    int fd = -1;
    enum gn_err err = open_regular(ctx, &fd, &st, path, O_RDONLY);
    if (err)
        return err;
    err = gn_os_io_read_at(fd, out, cap, len, offset);
    (void)close(fd);
    return err;
}

static enum gn_err disk_read_link(void *ctx, const char *path, char out[GN_FOLDER_TARGET_MAX + 1U])
{
    struct gn_folders_disk *d = ctx;
    const char *name = NULL;
    int parent = -1;
    const enum gn_err err = gn_os_tree_parent(&d->tree, &parent, &name, path);
    if (err)
        return err;
    const ssize_t len = readlinkat(parent, name, out, GN_FOLDER_TARGET_MAX);
    out[len > 0 ? len : 0] = '\0';
    return finish_call(len < 0 ? -1 : 0, parent);
}

/* ---- Writing ---- */

static enum gn_err write_fully(int fd, struct gn_slice bytes)
{
    return gn_os_io_write(fd, bytes.data, bytes.len) ? gn_os_tree_error(errno) : GN_OK;
}

/* Closes a file that was written, because a remote file system may report a failed write only then. */
static enum gn_err close_written(int fd, enum gn_err err)
{
    return close(fd) != 0 && !err && errno != EINTR ? gn_os_tree_error(errno) : err;
}

static enum gn_err disk_write(void *ctx, const char *path, struct gn_slice bytes)
{
    struct stat st;
    int fd = -1;
    enum gn_err err = open_regular(ctx, &fd, &st, path, O_WRONLY | O_CREAT);
    if (err)
        return err;
    err = write_fully(fd, bytes);
    if (!err && (uint64_t)st.st_size > bytes.len && ftruncate(fd, (off_t)bytes.len) != 0)
        err = gn_os_tree_error(errno);
    return close_written(fd, err);
}

/* If `from` has a hole at `*offset`, extends `to` by that hole, and moves both files and `*offset` to its end. Returns
 * the offset of the next hole, but at most 64 MiB after `*offset`. */
static uint64_t skip_hole(int from, int to, uint64_t *offset, uint64_t length)
{
    off_t data = lseek(from, (off_t)*offset, SEEK_DATA);
    if (data < 0 && errno == ENXIO)
        data = lseek(from, 0, SEEK_END);
    if (data > (off_t)*offset && ftruncate(to, data) == 0)
        *offset = (uint64_t)data;
    const off_t hole = lseek(from, (off_t)*offset, SEEK_HOLE);
    (void)lseek(from, (off_t)*offset, SEEK_SET);
    (void)lseek(to, (off_t)*offset, SEEK_SET);
    return *offset + gn_min(hole > (off_t)*offset ? (uint64_t)hole - *offset : length, UINT64_C(1) << 26U);
}

static enum gn_err copy_bytes(struct gn_folders_disk *d, int from, int to, uint64_t length)
{
    /* copy_file_range shares blocks where the file system can. After any failure, plain reads and writes continue. */
    bool shares = true;
    for (uint64_t done = 0, run_end = 0; done < length;) {
        if (atomic_load(d->cancel))
            return GN_E_CANCELLED;
        if (done >= run_end)
            run_end = skip_hole(from, to, &done, length);
        const ssize_t copied = shares ? copy_file_range(from, NULL, to, NULL, (size_t)(run_end - done), 0) : 0;
        size_t len = copied > 0 ? (size_t)copied : 0;
        shares = copied > 0;
        enum gn_err err = shares ? GN_OK : read_fully(from, d->buffer, sizeof d->buffer, &len);
        if (!err && !shares)
            err = write_fully(to, gn_slice_of(d->buffer, len));
        if (err || len == 0)
            return err;
        done += len;
    }
    return GN_OK;
}

static enum gn_err disk_copy(void *ctx, const char *from, const char *to)
{
    struct gn_folders_disk *d = ctx;
    struct stat st;
    int source = -1, target = -1;
    enum gn_err err = open_regular(d, &source, &st, from, O_RDONLY);
    if (err)
        return err;
    err = gn_os_tree_open(&d->tree, &target, to, O_WRONLY | O_CREAT | O_EXCL);
    if (!err)
        err = close_written(target, copy_bytes(d, source, target, (uint64_t)st.st_size));
    (void)close(source);
    return err;
}

static enum gn_err disk_make_link(void *ctx, const char *path, const char *target)
{
    struct gn_folders_disk *d = ctx;
    const char *name = NULL;
    int parent = -1;
    const enum gn_err err = gn_os_tree_parent(&d->tree, &parent, &name, path);
    return err ? err : finish_call(symlinkat(target, parent, name), parent);
}

static enum gn_err disk_make_dir(void *ctx, const char *path, uint8_t mode)
{
    struct gn_folders_disk *d = ctx;
    const char *name = NULL;
    int parent = -1;
    const enum gn_err err = gn_os_tree_parent(&d->tree, &parent, &name, path);
    const mode_t allowed = mode & GN_FOLDER_MODE_NO_GROUP ? 0700 : mode & GN_FOLDER_MODE_PROTECTED ? 0770 : 0777;
    return err ? err : finish_call(mkdirat(parent, name, allowed), parent);
}

static struct gn_os_access_bits bits_of(uint8_t mode)
{
    return (struct gn_os_access_bits){.is_private = (mode & GN_FOLDER_MODE_NO_GROUP) != 0,
                                      .is_protected = (mode & GN_FOLDER_MODE_PROTECTED) != 0,
                                      .unprotects = (mode & GN_FOLDER_MODE_UNPROTECT) != 0,
                                      .is_executable = (mode & GN_FOLDER_MODE_EXEC) != 0};
}

/* Sets the mtime of a file, and closes `fd`. `err` is the result of the change of permissions. */
static enum gn_err finish_attributes(int fd, const struct stat *st, int64_t mtime_ns, enum gn_err err)
{
    const int64_t rest = mtime_ns % NS_PER_S;
    const struct timespec times[] = {
        {.tv_nsec = UTIME_OMIT},
        {.tv_sec = (time_t)(mtime_ns / NS_PER_S - (rest < 0)), .tv_nsec = (long)(rest + (rest < 0) * NS_PER_S)}};
    const bool failed = !S_ISDIR(st->st_mode) && to_ns(st->st_mtim) != mtime_ns && futimens(fd, times) != 0 &&
                        errno != EOPNOTSUPP && errno != ENOSYS && errno != EINVAL;
    const enum gn_err time_err = finish_call(failed ? -1 : 0, fd);
    return err ? err : time_err;
}

static enum gn_err disk_set_attributes(void *ctx, const char *path, uint8_t mode, int64_t mtime_ns)
{
    struct gn_folders_disk *d = ctx;
    struct stat st;
    int fd = -1;
    const enum gn_err err = gn_os_tree_open(&d->tree, &fd, path, O_RDONLY);
    if (err || fstat(fd, &st) != 0)
        return err ? err : finish_call(-1, fd);
    return finish_attributes(fd, &st, mtime_ns, gn_os_access_change(fd, &st, bits_of(mode), d->umask));
}

static enum gn_err read_like(struct gn_folders_disk *d, const char *like)
{
    int fd = -1;
    if (d->has_like_dir && strcmp(d->like_dir, like) == 0)
        return GN_OK;
    d->has_like_dir = false;
    enum gn_err err = gn_os_tree_open(&d->tree, &fd, like, O_RDONLY);
    if (err)
        return err;
    err = gn_os_access_read(&d->like, fd, d->umask);
    (void)close(fd);
    d->has_like_dir = !err && d->like.is_default;
    (void)snprintf(d->like_dir, sizeof d->like_dir, "%s", like);
    return err;
}

static enum gn_err disk_inherit_attributes(void *ctx, const char *path, const char *like, uint8_t mode,
                                           int64_t mtime_ns)
{
    struct gn_folders_disk *d = ctx;
    struct stat st;
    int fd = -1;
    enum gn_err err = read_like(d, like);
    if (!err)
        err = open_regular(d, &fd, &st, path, O_RDONLY);
    return err ? err : finish_attributes(fd, &st, mtime_ns, gn_os_access_copy(fd, &st, &d->like, bits_of(mode)));
}

static enum gn_err disk_rename(void *ctx, const char *from, const char *to)
{
    return gn_os_tree_rename(&((struct gn_folders_disk *)ctx)->tree, from, to);
}

static enum gn_err disk_exchange(void *ctx, const char *a, const char *b)
{
    return gn_os_tree_exchange(&((struct gn_folders_disk *)ctx)->tree, a, b);
}

static enum gn_err disk_replace(void *ctx, const char *from, const char *to)
{
    return gn_os_tree_replace(&((struct gn_folders_disk *)ctx)->tree, from, to);
}

static enum gn_err remove_path(struct gn_folders_disk *d, const char *path, int flags)
{
    const char *name = NULL;
    int parent = -1;
    const enum gn_err err = gn_os_tree_parent(&d->tree, &parent, &name, path);
    return err ? err : finish_call(unlinkat(parent, name, flags), parent);
}

static enum gn_err disk_remove_dir(void *ctx, const char *path)
{
    return remove_path(ctx, path, AT_REMOVEDIR);
}

static enum gn_err disk_remove_file(void *ctx, const char *path)
{
    return remove_path(ctx, path, 0);
}

static enum gn_err disk_sync(void *ctx, const char *const *paths, size_t paths_len)
{
    struct gn_folders_disk *d = ctx;
    return gn_os_tree_sync(&d->tree, paths, paths_len);
}

struct gn_folder_disk gn_folders_disk_init(struct gn_folders_disk *d, const char *root, struct gn_folders_watch *watch,
                                           const atomic_bool *cancel)
{
    d->tree = (struct gn_os_tree){.root = root, .own_dir = GN_FOLDER_OWN_DIR, .fd = -1};
    d->watch = watch;
    d->cancel = cancel;
    d->umask = gn_os_umask_read();
    return (struct gn_folder_disk){.ctx = d,
                                   .attach = disk_attach,
                                   .clock_ns = disk_clock,
                                   .space = disk_space,
                                   .stat = disk_stat,
                                   .list = disk_list,
                                   .watch = disk_watch,
                                   .hash = disk_hash,
                                   .uncache = disk_uncache,
                                   .birth_ns = disk_birth,
                                   .has_writer = disk_has_writer,
                                   .read = disk_read,
                                   .read_at = disk_read_at,
                                   .read_link = disk_read_link,
                                   .write = disk_write,
                                   .copy = disk_copy,
                                   .make_link = disk_make_link,
                                   .make_dir = disk_make_dir,
                                   .set_attributes = disk_set_attributes,
                                   .inherit_attributes = disk_inherit_attributes,
                                   .rename = disk_rename,
                                   .exchange = disk_exchange,
                                   .replace = disk_replace,
                                   .remove_dir = disk_remove_dir,
                                   .remove_file = disk_remove_file,
                                   .sync = disk_sync};
}
