/* tests/support/failing_disk.c - writing calls that fail on demand. */
#include "tests/support/failing_disk.h"

#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <stdatomic.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <unistd.h>

#include "tests/support/sanitizer.h"

static _Atomic int countdown;
static _Atomic int fail_error;
static _Atomic bool fail_forever;
static _Atomic bool failed;
static _Atomic bool old_fallocate;
static _Atomic bool old_rename;

void gn_failing_disk_arm(int n, int error, bool forever)
{
    fail_error = error;
    fail_forever = forever;
    failed = false;
    countdown = n;
}

bool gn_failing_disk_disarm(void)
{
    countdown = 0;
    fail_forever = false;
    return failed;
}

void gn_failing_disk_old(bool no_fallocate, bool no_renameat2)
{
    old_fallocate = no_fallocate;
    old_rename = no_renameat2;
}

static bool fails(void)
{
    bool now = countdown > 0 && atomic_fetch_sub(&countdown, 1) == 1;
    if (!now && !(failed && fail_forever))
        return false;
    failed = true;
    errno = fail_error;
    return true;
}

/* Offsets are passed through the C library, because syscall() does not split them as each 32-bit system requires. */
static ssize_t real_pread(int fd, void *buf, size_t len, off_t offset)
{
    return preadv(fd, &(struct iovec){.iov_base = buf, .iov_len = len}, 1, offset);
}

static ssize_t real_pwrite(int fd, const void *buf, size_t len, off_t offset)
{
    struct iovec iov = {.iov_len = len};
    memcpy(&iov.iov_base, &buf, sizeof buf);
    return pwritev(fd, &iov, 1, offset);
}

/* Sets the function pointer `out` to the C library's function `name`. */
static void find_real(void *out, const char *name)
{
    void *found = dlsym(RTLD_NEXT, name);
    memcpy(out, &found, sizeof found);
}

/* ---- one file, and what the disk has of it ---- */

#define PAGE 4096U
#define PAGES_MAX 16384U
#define FDS_MAX 1024

static struct {
    int file, disk; /* 0: none is followed */
    dev_t dev;
    ino_t ino;
    unsigned random;
    bool dirty[PAGES_MAX];
    bool untold[FDS_MAX]; /* this descriptor does not know yet that pages were lost */
    int cut_in;
    char cut_path[512];
    bool was_cut;
} followed;

static bool is_followed(int fd)
{
    struct stat st;
    return followed.file && fstat(fd, &st) == 0 && st.st_dev == followed.dev && st.st_ino == followed.ino;
}

static bool chance(void)
{
    followed.random = followed.random * 1103515245U + 12345U;
    return (followed.random >> 16) & 1U;
}

/* False: the file ends before it. */
static bool copy_page(int to, int from, size_t page)
{
    uint8_t bytes[PAGE];
    ssize_t len = real_pread(from, bytes, sizeof bytes, (off_t)(page * PAGE));
    if (len > 0)
        (void)real_pwrite(to, bytes, (size_t)len, (off_t)(page * PAGE));
    return len > 0;
}

static void copy_file(int to, int from)
{
    for (size_t i = 0; copy_page(to, from, i);)
        i++;
}

/* What is in memory alone goes to the disk; not `all` of it: some. */
static void write_back(size_t from, size_t end, bool all)
{
    for (size_t i = from; i < end && i < PAGES_MAX; i++)
        if (followed.dirty[i] && (all || chance())) {
            (void)copy_page(followed.disk, followed.file, i);
            followed.dirty[i] = false;
        }
}

static void note_call(void)
{
    if (!failed || followed.cut_in == 0 || --followed.cut_in > 0)
        return;
    write_back(0, PAGES_MAX, false);
    int cut = open(followed.cut_path, O_RDWR | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
    copy_file(cut, followed.disk);
    (void)syscall(SYS_close, cut);
    followed.was_cut = true;
}

static void note_write(off_t at, size_t len)
{
    for (size_t i = (size_t)at / PAGE; i <= ((size_t)at + len - 1U) / PAGE && i < PAGES_MAX; i++)
        followed.dirty[i] = true;
}

/* A sync of some pages. */
static int sync_followed(int fd, size_t from, size_t end)
{
    note_call();
    if (fails()) {
        write_back(from, end, false);
        for (size_t i = from; i < end && i < PAGES_MAX; i++)
            followed.dirty[i] = false; /* lost, and forgotten */
        memset(followed.untold, true, sizeof followed.untold);
    } else {
        write_back(from, end, true);
    }
    if (fd >= FDS_MAX || !followed.untold[fd])
        return 0;
    followed.untold[fd] = false;
    errno = fail_error;
    return -1;
}

bool gn_failing_disk_follow(const char *path, const char *disk, unsigned seed)
{
    struct stat st;
    memset(&followed, 0, sizeof followed);
    int file = open(path, O_RDWR | O_CLOEXEC);
    followed.disk = open(disk, O_RDWR | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
    if (file < 0 || followed.disk < 0 || fstat(file, &st) != 0)
        return false;
    followed.file = file;
    followed.dev = st.st_dev;
    followed.ino = st.st_ino;
    followed.random = seed;
    copy_file(followed.disk, file);
    return true;
}

void gn_failing_disk_cut(int n, const char *path)
{
    followed.cut_in = n;
    followed.was_cut = false;
    (void)snprintf(followed.cut_path, sizeof followed.cut_path, "%s", path);
}

bool gn_failing_disk_was_cut(void)
{
    return followed.was_cut;
}

void gn_failing_disk_unfollow(void)
{
    int file = followed.file, disk = followed.disk;
    followed.file = 0;
    (void)syscall(SYS_close, file);
    (void)syscall(SYS_close, disk);
}

/* What memory no longer keeps is read from the disk. */
int posix_fadvise(int fd, off_t offset, off_t len, int advice)
{
    int (*real)(int, off_t, off_t, int);
    find_real(&real, "posix_fadvise64");
    if (!is_followed(fd) || advice != POSIX_FADV_DONTNEED)
        return real(fd, offset, len, advice);
    for (size_t i = 0; followed.dirty[i] || copy_page(fd, followed.disk, i);)
        i++;
    return 0;
}

int close(int fd)
{
    if (fd >= 0 && fd < FDS_MAX && followed.untold[fd])
        followed.untold[fd] = false; /* a program that opens the file later is told of later losses */
#ifdef GN_THREAD_SANITIZER
    __sanitizer_syscall_pre_close(fd); /* The sanitizer would otherwise report the reuse of the number as a race. */
#endif
    return (int)syscall(SYS_close, fd);
}

/* ---- the calls ---- */

static ssize_t write_followed(int fd, const void *buf, size_t len, off_t offset)
{
    note_call();
    const bool synced = (fcntl(fd, F_GETFL) & O_DSYNC) != 0;
    if (!synced && fails())
        return -1;
    ssize_t n = real_pwrite(followed.file, buf, len, offset); /* the real disk need not be waited for */
    if (n <= 0)
        return n;
    note_write(offset, (size_t)n);
    if (!synced)
        return n;
    return sync_followed(fd, (size_t)offset / PAGE, ((size_t)offset + len - 1U) / PAGE + 1U) == 0 ? n : -1;
}

ssize_t write(int fd, const void *buf, size_t len)
{
    return fd > 2 && fails() ? -1 : syscall(SYS_write, fd, buf, len);
}

ssize_t pwrite(int fd, const void *buf, size_t len, off_t offset)
{
    if (is_followed(fd))
        return write_followed(fd, buf, len, offset);
    return fails() ? -1 : real_pwrite(fd, buf, len, offset);
}

#if SIZE_MAX == UINT32_MAX
/* The function above is linked as pwrite64 here, but Debian's LMDB calls the variant with a 32-bit offset. */
ssize_t gn_failing_disk_pwrite32(int fd, const void *buf, size_t len, long offset) __asm__("pwrite");
ssize_t gn_failing_disk_pwrite32(int fd, const void *buf, size_t len, long offset)
{
    return pwrite(fd, buf, len, offset);
}
#endif

ssize_t writev(int fd, const struct iovec *iov, int count)
{
    if (is_followed(fd)) {
        note_call();
        const off_t at = lseek(fd, 0, SEEK_CUR);
        ssize_t n = fails() ? -1 : syscall(SYS_writev, fd, iov, count);
        if (n > 0)
            note_write(at, (size_t)n);
        return n;
    }
    return fd > 2 && fails() ? -1 : syscall(SYS_writev, fd, iov, count);
}

int fsync(int fd)
{
    if (is_followed(fd))
        return sync_followed(fd, 0, PAGES_MAX);
    return fails() ? -1 : (int)syscall(SYS_fsync, fd);
}

int fdatasync(int fd)
{
    if (is_followed(fd))
        return sync_followed(fd, 0, PAGES_MAX);
    return fails() ? -1 : (int)syscall(SYS_fdatasync, fd);
}

int ftruncate(int fd, off_t len)
{
    int (*real)(int, off_t);
    find_real(&real, "ftruncate64");
    return fails() ? -1 : real(fd, len);
}

int fallocate(int fd, int mode, off_t offset, off_t len)
{
    if (old_fallocate) {
        errno = EOPNOTSUPP;
        return -1;
    }
    int (*real)(int, int, off_t, off_t);
    find_real(&real, "fallocate64");
    return fails() ? -1 : real(fd, mode, offset, len);
}

int renameat(int from_fd, const char *from, int to_fd, const char *to)
{
    return fails() ? -1 : (int)syscall(SYS_renameat2, from_fd, from, to_fd, to, 0);
}

int renameat2(int from_fd, const char *from, int to_fd, const char *to, unsigned flags)
{
    if (old_rename) {
        errno = EINVAL;
        return -1;
    }
    return fails() ? -1 : (int)syscall(SYS_renameat2, from_fd, from, to_fd, to, flags);
}
