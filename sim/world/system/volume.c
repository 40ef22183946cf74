/* sim/world/system/volume.c - keeps a table of the volumes' inodes, and replaces the C library's file calls. */
#include "sim/world/system/volume.h"

#include <errno.h>
#include <fcntl.h>
#include <ftw.h>
#include <limits.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/inotify.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/syscall.h>
#include <sys/vfs.h>
#include <unistd.h>

#include "base/check.h"
#include "base/map.h"
#include "sim/run/whole.h"
#include "sim/world/system/memory.h"
#include "sim/world/system/power.h"
#include "sim/world/system/threads.h"

#define TICK_NS 4000000 /* The step of the timestamps. */
#define WRITEBACK_TIME GN_SECONDS(30)
#define INODES_MAX 1000000U
#define REAL_FDS_MAX 65536
#define EXFAT_MAGIC 0x2011bab0
#define BLOCK_BYTES 4096U
#define BLOCKS (1U << 24U)

REAL(int, inotify_add_watch, (int fd, const char *path, uint32_t mask));
REAL(int, fstat, (int fd, struct stat *out));
REAL(int, fstatat, (int dir, const char *path, struct stat *out, int flags));
REAL(int, openat, (int dir, const char *path, int flags, ...));
REAL(ssize_t, read, (int fd, void *out, size_t cap));
REAL(ssize_t, pread, (int fd, void *out, size_t cap, off_t offset));
REAL(ssize_t, pwrite, (int fd, const void *data, size_t len, off_t offset));

struct volume {
    struct machine *machine; /* NULL until the volume has been created. */
    char *path;
    struct volume_faults faults;
    mode_t fixed_mode;
    int inotify_fd;
    bool has_new_names; /* Another process has changed a directory. */
    uint64_t inodes, changes;
    uint64_t synced_changes; /* The value of `changes` at the last syncfs. */
};

struct inode {
    struct volume *volume;
    uint64_t number, real_number;
    struct timespec mtime, ctime;
    gn_time_us changed_at;
    /* The state before the first unsynced write. `bytes` is NULL if there is no such write. */
    struct {
        uint8_t *bytes;
        size_t len;
        struct timespec mtime, ctime;
        gn_time_us until;
        uint64_t changes;
    } durable;
};

static struct volume volumes[MACHINES_MAX];
static struct gn_map inodes; /* Maps a real inode number to its struct inode. */
static bool any_volume;
static dev_t device;
static int shared_fd = -1;    /* Watches every inode, if other processes can change the volumes. */
static struct gn_map watched; /* Maps a watch of shared_fd to its struct inode. */
static const struct machine *inotify_owners[REAL_FDS_MAX];

/* ---- Inodes ---- */

static struct inode *inode_of(const struct stat *st)
{
    const uint64_t key = st->st_ino;
    struct inode **found = any_volume && st->st_dev == device ? gn_map_get(&inodes, &key) : NULL;
    return found ? *found : NULL;
}

/* The next three functions return NULL for a file outside the volumes. */
static struct inode *inode_of_fd(int fd)
{
    struct stat st;
    return any_volume && real_fstat(fd, &st) == 0 ? inode_of(&st) : NULL;
}

static struct inode *inode_at(int dir, const char *path)
{
    struct stat st;
    return any_volume && real_fstatat(dir, path, &st, AT_SYMLINK_NOFOLLOW) == 0 ? inode_of(&st) : NULL;
}

static struct inode *parent_of(int dir, const char *path)
{
    char parent[PATH_MAX];
    const char *slash = strrchr(path, '/');
    if (!slash)
        return inode_of_fd(dir);
    snprintf(parent, sizeof parent, "%.*s/", (int)(slash - path), path);
    return inode_at(dir, parent);
}

/* Records a change of the attributes, or of the content too. `i` may be NULL. */
static void touch(struct inode *i, bool content)
{
    if (!i)
        return;
    i->ctime = machine_wall_clock(i->volume->machine);
    i->ctime.tv_nsec -= i->ctime.tv_nsec % TICK_NS;
    if (content)
        i->mtime = i->ctime;
    i->changed_at = scheduler_now();
    i->volume->changes++;
    threads_notify(i->volume->machine);
}

static void watch_inode(struct inode *i, int dir, const char *path, bool is_directory)
{
    char name[PATH_MAX];
    snprintf(name, sizeof name, "/proc/self/fd/%d/%s", dir, path);
    const int watch = real_inotify_add_watch(
        shared_fd, path[0] == '/' ? path : name,
        IN_DONT_FOLLOW | (is_directory ? IN_CREATE | IN_MOVE | IN_DELETE : IN_MODIFY | IN_ATTRIB));
    if (watch < 0)
        world_fail(GN_WHOLE_SETUP, "cannot watch a machine's file: %s. Check fs.inotify.max_user_watches",
                   strerror(errno));
    GN_CHECK(gn_map_set(&watched, &watch, &i) == GN_OK);
}

/* Enters a new file into the table. A file outside the volumes may have the number of a deleted file. */
static void add_inode(struct volume *v, int dir, const char *path)
{
    struct stat st;
    if (!any_volume || real_fstatat(dir, path, &st, AT_SYMLINK_NOFOLLOW) != 0)
        return;
    const uint64_t key = st.st_ino;
    struct inode *i = v ? gn_alloc_zeroed(&lasting_alloc, 1, sizeof *i) : NULL;
    if (i)
        *i = (struct inode){.volume = v, .number = ++v->inodes, .real_number = key};
    if (i && shared_fd >= 0)
        watch_inode(i, dir, path, S_ISDIR(st.st_mode));
    GN_CHECK(gn_map_set(&inodes, &key, &i) == GN_OK);
    touch(i, true);
}

/* Completes a call that has returned `rc` after it tried to create `path`. */
static int finish_creation(int rc, struct inode *parent, int dir, const char *path)
{
    if (rc >= 0) {
        add_inode(parent ? parent->volume : NULL, dir, path);
        touch(parent, true);
    }
    return rc;
}

/* Forgets a file whose last name is about to disappear, because another file can get its number. */
static void forget_inode(const struct stat *st)
{
    const uint64_t key = st->st_ino;
    if (inode_of(st) && (S_ISDIR(st->st_mode) || st->st_nlink == 1))
        gn_map_remove(&inodes, &key);
}

/* Returns true, and sets errno, if the node's call must fail. `i` may be NULL. */
static bool fails(const struct inode *i, enum file_call call)
{
    struct machine *m = machine_current();
    const struct volume_faults *f = i && m ? &i->volume->faults : NULL;
    if (!f || f->failing_percent == 0 || f->failing_call != call || gn_rng_below(&m->timing, 100) >= f->failing_percent)
        return false;
    errno = f->error;
    return true;
}

static bool sync_fails(const struct inode *i)
{
    if (machine_sync(machine_current()))
        return fails(i, CALL_SYNC);
    errno = EIO;
    return true;
}

/* ---- Unsynced writes ---- */

static bool is_unsynced(const struct inode *i)
{
    return i->durable.bytes && scheduler_now() < i->durable.until && i->durable.changes >= i->volume->synced_changes;
}

static void remember_content(struct inode *i, int fd, size_t len)
{
    char name[32];
    if (is_unsynced(i) || shared_fd >= 0)
        return;
    snprintf(name, sizeof name, "/proc/self/fd/%d", fd);
    const int copy = real_openat(AT_FDCWD, name, O_RDONLY | O_CLOEXEC);
    free(i->durable.bytes);
    i->durable.bytes = world_alloc(len + 1);
    GN_CHECK(copy >= 0 && real_pread(copy, i->durable.bytes, len, 0) == (ssize_t)len);
    close(copy);
    i->durable.len = len;
    i->durable.mtime = i->mtime;
    i->durable.ctime = i->ctime;
    i->durable.until = scheduler_now() + WRITEBACK_TIME;
    i->durable.changes = i->volume->changes;
}

static bool lacks_space(const struct inode *i, off_t size, off_t end)
{
    if (!i->volume->faults.is_full || !machine_current() || end <= size)
        return false;
    errno = ENOSPC;
    return true;
}

/* Prepares a change of `len` bytes at `offset`, which is negative for the file's position. Returns false on failure. */
static bool begin_write(int fd, off_t offset, size_t len)
{
    struct stat st;
    struct inode *i = any_volume && real_fstat(fd, &st) == 0 ? inode_of(&st) : NULL;
    if (!i)
        return true;
    if (fails(i, CALL_WRITE) || lacks_space(i, st.st_size, (offset < 0 ? lseek(fd, 0, SEEK_CUR) : offset) + (off_t)len))
        return false;
    remember_content(i, fd, (size_t)st.st_size);
    touch(i, true);
    return true;
}

static int revert_file(const char *path, const struct stat *st, int type, struct FTW *position)
{
    struct inode *i = type == FTW_F ? inode_of(st) : NULL;
    (void)position;
    if (!i || !is_unsynced(i))
        return 0;
    const int fd = real_openat(AT_FDCWD, path, O_WRONLY | O_TRUNC | O_CLOEXEC);
    GN_CHECK(fd >= 0 && real_pwrite(fd, i->durable.bytes, i->durable.len, 0) == (ssize_t)i->durable.len);
    close(fd);
    world_trace("the power cut undoes the writes to %s", path + strlen(i->volume->path) + 1);
    i->mtime = i->durable.mtime;
    i->ctime = i->durable.ctime;
    i->changed_at = scheduler_now();
    i->durable.until = 0;
    i->volume->changes++;
    return 0;
}

/* ---- The interface ---- */

bool volume_create(struct machine *m, const char *path)
{
    struct volume *v = &volumes[m->index];
    struct stat st;
    if (sizeof(long) < sizeof(off_t))
        return false;
    GN_CHECK(mkdir(path, 0755) == 0 && stat(path, &st) == 0);
    if (!any_volume)
        gn_map_init(&inodes, &lasting_alloc, sizeof(uint64_t), sizeof(struct inode *), INODES_MAX);
    any_volume = true;
    device = st.st_dev;
    v->machine = m;
    free(v->path);
    v->path = strdup(path);
    v->inotify_fd = -1;
    add_inode(v, AT_FDCWD, path);
    return true;
}

bool volume_exists(const struct machine *m)
{
    return volumes[m->index].machine != NULL;
}

struct volume_faults *volume_faults(const struct machine *m)
{
    return &volumes[m->index].faults;
}

void volume_fix_mode(const struct machine *m, mode_t mode)
{
    volumes[m->index].fixed_mode = mode;
}

bool volume_stores_modes(const struct machine *m)
{
    return volumes[m->index].fixed_mode == 0;
}

uint64_t volume_changes(const struct machine *m)
{
    return volumes[m->index].changes;
}

gn_time_us volume_changed_at(const char *path)
{
    const struct inode *i = inode_at(AT_FDCWD, path);
    GN_CHECK(i);
    return i->changed_at;
}

/* inotify reports a write only to the directory through which the file was opened, so a hard link hides the write. */
void volume_damage(const struct machine *m, const char *path)
{
    struct volume *v = &volumes[m->index];
    char hidden[PATH_MAX];
    uint8_t byte = 0;
    snprintf(hidden, sizeof hidden, "%s/sector", v->path);
    GN_CHECK(link(path, hidden) == 0);
    const int fd = real_openat(AT_FDCWD, hidden, O_RDWR | O_CLOEXEC);
    const off_t last = lseek(fd, -1, SEEK_END);
    GN_CHECK(real_pread(fd, &byte, 1, last) == 1);
    byte ^= 0xffU;
    GN_CHECK(real_pwrite(fd, &byte, 1, last) == 1 && close(fd) == 0 && unlink(hidden) == 0);
    v->changes++;
}

void volume_cut_power(const struct machine *m)
{
    if (volume_exists(m))
        nftw(volumes[m->index].path, revert_file, 16, FTW_PHYS);
}

/* A node could continue without inotify, but the run would then depend on the real machine. */
WRAP(int, inotify_init1, (int flags))
{
    const int fd = real_inotify_init1(flags);
    if (fd < 0 || fd >= REAL_FDS_MAX)
        world_fail(GN_WHOLE_SETUP,
                   "too many open files. Raise fs.inotify.max_user_instances, or use fewer nodes or jobs");
    inotify_owners[fd] = machine_current();
    return fd;
}

void volume_close_watches(const struct machine *m)
{
    for (int fd = 0; fd < REAL_FDS_MAX; fd++)
        if (inotify_owners[fd] == m)
            close(fd);
}

/* ---- Changes by other processes ---- */

void volume_share_all(void)
{
    shared_fd = wrap_inotify_init1(IN_NONBLOCK | IN_CLOEXEC);
    gn_map_init(&watched, &lasting_alloc, sizeof(int), sizeof(struct inode *), 0);
}

static int adopt_file(const char *path, const struct stat *st, int type, struct FTW *position)
{
    const struct inode *parent = type == FTW_NS || inode_of(st) ? NULL : parent_of(AT_FDCWD, path);
    (void)position;
    if (parent)
        add_inode(parent->volume, AT_FDCWD, path);
    return 0;
}

static void apply_event(const struct inotify_event *e, bool has_process_run)
{
    struct inode **found = gn_map_get(&watched, &e->wd), *i = found ? *found : NULL;
    if (has_process_run && (e->mask & IN_Q_OVERFLOW))
        world_fail(GN_WHOLE_SETUP, "a program changed more than fs.inotify.max_queued_events files without waiting");
    if (i && (e->mask & IN_IGNORED)) { /* The file is deleted, and another file may already have its number. */
        found = gn_map_get(&inodes, &i->real_number);
        if (found && *found == i)
            gn_map_remove(&inodes, &i->real_number);
        gn_map_remove(&watched, &e->wd);
        free(i);
    } else if (i && has_process_run) {
        touch(i, !(e->mask & IN_ATTRIB));
        i->volume->has_new_names |= e->len > 0;
    }
}

void volume_catch_up(bool has_process_run)
{
    alignas(struct inotify_event) char events[4096];
    bool has_changes = false;
    for (ssize_t len = 0; (len = real_read(shared_fd, events, sizeof events)) > 0; has_changes = true) {
        for (const char *at = events; at < events + len;) {
            const struct inotify_event *e = (const void *)at;
            apply_event(e, has_process_run);
            at += sizeof *e + e->len;
        }
    }
    for (struct volume *v = volumes; has_changes && v < volumes + MACHINES_MAX; v++) {
        if (v->has_new_names)
            nftw(v->path, adopt_file, 16, FTW_PHYS);
        v->has_new_names = false;
    }
}

/* ---- Events ---- */

WRAP(int, inotify_add_watch, (int fd, const char *path, uint32_t mask))
{
    struct volume *v = &volumes[machine_caller()->index];
    if (!(mask & IN_ONESHOT)) /* The events of part files are not interpreted. */
        v->inotify_fd = fd;
    errno = ENOSPC;
    return v->faults.is_unwatched ? -1 : real_inotify_add_watch(fd, path, mask);
}

void volume_note_close(int fd)
{
    if (fd < 0 || fd >= REAL_FDS_MAX || !inotify_owners[fd])
        return;
    if (volumes[inotify_owners[fd]->index].inotify_fd == fd)
        volumes[inotify_owners[fd]->index].inotify_fd = -1;
    inotify_owners[fd] = NULL;
}

/* ---- Reading ---- */

ssize_t volume_read(int fd, void *out, size_t cap)
{
    static const struct inotify_event overflow = {.wd = -1, .mask = IN_Q_OVERFLOW};
    struct volume *v = machine_current() ? &volumes[machine_current()->index] : NULL;
    if (v && v->faults.failing_percent > 0 && fails(inode_of_fd(fd), CALL_READ))
        return -1;
    const ssize_t len = real_read(fd, out, cap);
    if (len <= 0 || !v || !v->machine || !v->faults.overflows || fd != v->inotify_fd)
        return len;
    v->faults.overflows = false;
    memcpy(out, &overflow, sizeof overflow);
    return sizeof overflow;
}

WRAP(ssize_t, pread, (int fd, void *out, size_t cap, off_t offset))
{
    return fails(inode_of_fd(fd), CALL_READ) ? -1 : real_pread(fd, out, cap, offset);
}

static int virtualize(int rc, struct stat *st)
{
    const struct inode *i = rc == 0 ? inode_of(st) : NULL;
    if (!i)
        return rc;
    st->st_ino = (ino_t)1 << 40U | i->number; /* The real folders above the volume have lower numbers. */
    st->st_atim = st->st_mtim = i->mtime;
    st->st_ctim = i->ctime;
    if (i->volume->fixed_mode)
        st->st_mode = (st->st_mode & S_IFMT) | i->volume->fixed_mode;
    return rc;
}

WRAP(int, fstat, (int fd, struct stat *out))
{
    return virtualize(real_fstat(fd, out), out);
}

WRAP(int, fstatat, (int dir, const char *path, struct stat *out, int flags))
{
    return virtualize(real_fstatat(dir, path, out, flags), out);
}

WRAP(int, stat, (const char *path, struct stat *out))
{
    return wrap_fstatat(AT_FDCWD, path, out, 0);
}

WRAP(int, lstat, (const char *path, struct stat *out))
{
    return wrap_fstatat(AT_FDCWD, path, out, AT_SYMLINK_NOFOLLOW);
}

/* The callers fall back to fstatat. */
WRAP(int, statx, (void))
{
    errno = ENOSYS;
    return -1;
}

WRAP(int, fstatfs, (int fd, struct statfs *out))
{
    const struct inode *i = inode_of_fd(fd);
    const int rc = real_fstatfs(fd, out);
    if (rc != 0 || !i)
        return rc;
    if (i->volume->fixed_mode)
        out->f_type = EXFAT_MAGIC;
    out->f_bsize = out->f_frsize = BLOCK_BYTES;
    out->f_blocks = BLOCKS;
    out->f_bfree = out->f_bavail = i->volume->faults.is_full ? 0 : BLOCKS / 2;
    return 0;
}

WRAP(int, fstatvfs, (int fd, struct statvfs *out))
{
    const struct inode *i = inode_of_fd(fd);
    const int rc = real_fstatvfs(fd, out);
    if (rc != 0 || !i)
        return rc;
    out->f_bsize = out->f_frsize = BLOCK_BYTES;
    out->f_blocks = BLOCKS;
    out->f_bfree = out->f_bavail = i->volume->faults.is_full ? 0 : BLOCKS / 2;
    return 0;
}

/* ---- Writing ---- */

WRAP(ssize_t, write, (int fd, const void *data, size_t len))
{
    return begin_write(fd, -1, len) ? real_write(fd, data, len) : -1;
}

WRAP(ssize_t, pwrite, (int fd, const void *data, size_t len, off_t offset))
{
    return begin_write(fd, offset, len) ? real_pwrite(fd, data, len, offset) : -1;
}

WRAP(int, ftruncate, (int fd, off_t len))
{
    return begin_write(fd, 0, 0) ? real_ftruncate(fd, len) : -1;
}

WRAP(int, fallocate, (int fd, int mode, off_t offset, off_t len))
{
    struct stat st;
    const struct inode *i = real_fstat(fd, &st) == 0 ? inode_of(&st) : NULL;
    return i && lacks_space(i, st.st_size, offset + len) ? -1 : real_fallocate(fd, mode, offset, len);
}

/* The callers fall back to read and write. */
WRAP(ssize_t, copy_file_range, (int from, off_t *from_offset, int to, off_t *to_offset, size_t len, unsigned flags))
{
    if (!inode_of_fd(to))
        return real_copy_file_range(from, from_offset, to, to_offset, len, flags);
    errno = EXDEV;
    return -1;
}

WRAP(int, fchmod, (int fd, mode_t mode))
{
    struct inode *i = inode_of_fd(fd);
    if (fails(i, CALL_CHMOD))
        return -1;
    if (i && i->volume->fixed_mode)
        return 0;
    touch(i, false);
    return real_fchmod(fd, mode);
}

WRAP(int, futimens, (int fd, const struct timespec times[2]))
{
    struct inode *i = inode_of_fd(fd);
    touch(i, !times || times[1].tv_nsec == UTIME_NOW);
    if (i && times && times[1].tv_nsec != UTIME_NOW && times[1].tv_nsec != UTIME_OMIT)
        i->mtime = times[1];
    return real_futimens(fd, times);
}

/* ---- Names ---- */

static int open_truncated(int dir, const char *path, int flags)
{
    const int fd = real_openat(dir, path, flags & ~O_TRUNC, 0);
    if (fd < 0 || wrap_ftruncate(fd, 0) == 0)
        return fd;
    const int error = errno;
    close(fd);
    errno = error;
    return -1;
}

WRAP(int, openat, (int dir, const char *path, int flags, ...))
{
    va_list args;
    va_start(args, flags);
    const mode_t mode = (flags & O_CREAT) || (flags & O_TMPFILE) == O_TMPFILE ? va_arg(args, mode_t) : 0;
    va_end(args);
    if ((flags & O_TRUNC) && inode_at(dir, path))
        return open_truncated(dir, path, flags);
    if (!any_volume || !(flags & O_CREAT) || faccessat(dir, path, F_OK, 0) == 0)
        return real_openat(dir, path, flags, mode);
    struct inode *parent = parent_of(dir, path);
    return fails(parent, CALL_CREATE) ? -1 : finish_creation(real_openat(dir, path, flags, mode), parent, dir, path);
}

WRAP(int, mkdirat, (int dir, const char *path, mode_t mode))
{
    struct inode *parent = parent_of(dir, path);
    if (parent && !inode_at(dir, path) && (fails(parent, CALL_CREATE) || lacks_space(parent, 0, 1)))
        return -1;
    return finish_creation(real_mkdirat(dir, path, mode), parent, dir, path);
}

WRAP(int, mkdir, (const char *path, mode_t mode))
{
    return wrap_mkdirat(AT_FDCWD, path, mode);
}

WRAP(int, renameat2, (int from_dir, const char *from, int to_dir, const char *to, unsigned flags))
{
    struct inode *source = inode_at(from_dir, from), *target = inode_at(to_dir, to);
    struct stat replaced;
    const bool replaces = flags == 0 && target && real_fstatat(to_dir, to, &replaced, AT_SYMLINK_NOFOLLOW) == 0;
    if (fails(source, CALL_RENAME) || syscall(SYS_renameat2, from_dir, from, to_dir, to, flags) != 0)
        return -1;
    if (replaces && target != source)
        forget_inode(&replaced);
    touch(source, false);
    touch(target, false);
    touch(parent_of(from_dir, from), true);
    touch(parent_of(to_dir, to), true);
    return 0;
}

WRAP(int, renameat, (int from_dir, const char *from, int to_dir, const char *to))
{
    return wrap_renameat2(from_dir, from, to_dir, to, 0);
}

WRAP(int, unlinkat, (int dir, const char *path, int flags))
{
    struct stat st;
    struct inode *i = any_volume && real_fstatat(dir, path, &st, AT_SYMLINK_NOFOLLOW) == 0 ? inode_of(&st) : NULL;
    if (fails(i, CALL_REMOVE) || real_unlinkat(dir, path, flags) != 0)
        return -1;
    if (i)
        forget_inode(&st);
    touch(parent_of(dir, path), true);
    return 0;
}

/* These functions are defined under their own names, so that LMDB calls them too. None waits for the real disk. */
/* NOLINTBEGIN(readability-inconsistent-declaration-parameter-name) */

int fsync(int fd)
{
    struct inode *i = inode_of_fd(fd);
    if (sync_fails(i))
        return -1;
    if (i)
        i->durable.until = 0;
    power_note_sync(fd);
    return 0;
}

int fdatasync(int fd)
{
    return fsync(fd);
}

int syncfs(int fd)
{
    const struct inode *i = inode_of_fd(fd);
    if (sync_fails(i))
        return -1;
    if (i)
        i->volume->synced_changes = i->volume->changes;
    return 0;
}

/* NOLINTEND(readability-inconsistent-declaration-parameter-name) */
