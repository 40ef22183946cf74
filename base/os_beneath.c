/* base/os_beneath.c - resolves a path with openat2, or one component at a time if that call is unavailable. */
#include "base/os_beneath.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <linux/openat2.h>
#include <string.h>
#include <sys/syscall.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include "base/check.h"

#define RACE_TRIES_MAX 100U

static int fail_with(int error)
{
    errno = error;
    return -1;
}

/* Closes `parent` without changing errno, and returns `child`. */
static int leave_parent(int parent, int child)
{
    const int error = errno;
    (void)close(parent);
    errno = error;
    return child;
}

/* openat2 would accept a ".." that stays inside the root. The walk cannot prove that, because another program may move
 * a directory meanwhile. Both methods therefore refuse it, so that a path has the same meaning on every kernel. */
static bool may_leave_root(const char *path)
{
    if (*path == '/')
        return true;
    for (const char *name = path; *name; name += strspn(name, "/")) {
        const size_t len = strcspn(name, "/");
        if (len == 2 && memcmp(name, "..", 2) == 0)
            return true;
        name += len;
    }
    return false;
}

/* ---- Single components ---- */

static bool is_single_component(const char *name)
{
    return !strchr(name, '/') && strcmp(name, "..") != 0;
}

int gn_os_beneath_open_name(int parent, const char *name, int flags)
{
    GN_CHECK(is_single_component(name));
    return openat(parent, name, flags | O_NOFOLLOW | O_NONBLOCK | O_NOCTTY | O_CLOEXEC, 0600);
}

/* Only statx reports a bind mount within one file system, and only from Linux 5.8. */
static int stat_with_mount_flag(int parent, struct stat *out, bool *is_mount, const char *name)
{
#ifdef STATX_ATTR_MOUNT_ROOT /* Older versions of musl have no statx. */
    struct statx x;
    if (statx(parent, name, AT_SYMLINK_NOFOLLOW | AT_NO_AUTOMOUNT, STATX_BASIC_STATS, &x) == 0) {
        *out = (struct stat){.st_dev = makedev(x.stx_dev_major, x.stx_dev_minor),
                             .st_ino = x.stx_ino,
                             .st_mode = x.stx_mode,
                             .st_nlink = x.stx_nlink,
                             .st_size = (off_t)x.stx_size,
                             .st_mtim = {.tv_sec = (time_t)x.stx_mtime.tv_sec, .tv_nsec = (long)x.stx_mtime.tv_nsec},
                             .st_ctim = {.tv_sec = (time_t)x.stx_ctime.tv_sec, .tv_nsec = (long)x.stx_ctime.tv_nsec}};
        *is_mount = (x.stx_attributes & STATX_ATTR_MOUNT_ROOT) != 0;
        return 0;
    }
    if (errno != ENOSYS && errno != EPERM) /* Linux before 4.11 has no statx, and some sandboxes block it. */
        return -1;
#endif
    *is_mount = false;
    return fstatat(parent, name, out, AT_SYMLINK_NOFOLLOW);
}

int gn_os_beneath_stat_name(int parent, struct stat *out, bool *is_mount, const char *name, dev_t root_device)
{
    GN_CHECK(is_single_component(name));
    *is_mount = false;
    if (stat_with_mount_flag(parent, out, is_mount, name) != 0)
        return -1;
    /* Only the devices of directories are compared, because overlayfs reports other devices for files. */
    if (S_ISDIR(out->st_mode) && out->st_dev != root_device)
        *is_mount = true;
    return 0;
}

/* ---- Walking. The walk follows no link at all, so it opens nothing that openat2 would refuse for a link. ---- */

/* Fails with EXDEV if `name` is a mount point. An entry that cannot be examined is not entered either. */
static int refuse_mount(int parent, const char *name, dev_t root_device)
{
    struct stat st;
    bool is_mount = false;
    if (gn_os_beneath_stat_name(parent, &st, &is_mount, name, root_device) != 0)
        return -1;
    return is_mount ? fail_with(EXDEV) : 0;
}

static int enter_directory(int parent, const char *name)
{
    struct stat st;
    GN_CHECK(is_single_component(name));
    const int fd = openat(parent, name, O_PATH | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    if (fd >= 0 || errno != ENOTDIR)
        return fd;
    /* With O_DIRECTORY, a symbolic link gives the same error as a file. This check only selects the error. */
    const bool is_link = fstatat(parent, name, &st, AT_SYMLINK_NOFOLLOW) == 0 && S_ISLNK(st.st_mode);
    return fail_with(is_link ? ELOOP : ENOTDIR);
}

static int open_by_walking(int root, const char *path, int access, struct gn_os_beneath_policy policy)
{
    char names[PATH_MAX], *rest = NULL;
    struct stat top = {0};
    GN_CHECK(strlen(path) < sizeof names);
    memcpy(names, path, strlen(path) + 1U);
    if (!policy.enters_mounts && fstat(root, &top) != 0)
        return -1;
    int at = fcntl(root, F_DUPFD_CLOEXEC, 0);
    for (const char *name = strtok_r(names, "/", &rest); name && at >= 0; name = strtok_r(NULL, "/", &rest)) {
        if (strcmp(name, ".") == 0) /* This component enters nothing, even if the root is a mount point. */
            continue;
        if (!policy.enters_mounts && refuse_mount(at, name, top.st_dev) != 0)
            return leave_parent(at, -1);
        at = leave_parent(at, enter_directory(at, name));
    }
    if (at < 0 || access == O_PATH)
        return at;
    return leave_parent(at, openat(at, ".", access | O_DIRECTORY | O_CLOEXEC));
}

/* ---- Directories ---- */

static int open_in_kernel(int root, const char *path, int access, struct gn_os_beneath_policy policy)
{
    struct open_how how = {.flags = (unsigned)(access | O_DIRECTORY | O_CLOEXEC),
                           .resolve = RESOLVE_BENEATH | RESOLVE_NO_MAGICLINKS};
    if (!policy.follows_inner_links)
        how.resolve |= RESOLVE_NO_SYMLINKS;
    if (!policy.enters_mounts)
        how.resolve |= RESOLVE_NO_XDEV;
    /* The kernel gives up with EAGAIN if any rename on the machine races with a ".." in the target of a link. */
    for (unsigned tries = 0; tries < RACE_TRIES_MAX; tries++) {
        const int fd = (int)syscall(SYS_openat2, root, path, &how, sizeof how);
        if (fd >= 0 || errno != EAGAIN)
            return fd;
    }
    return -1;
}

/* Linux before 5.6 has no openat2, and sandboxes block it with any of these errors. If such an error is about the path
 * instead, the walk meets it again. */
static bool lacks_openat2(int error)
{
    return error == ENOSYS || error == EPERM || error == EINVAL;
}

bool gn_os_beneath_can_follow_links(void)
{
    /* A kernel that has the call refuses this descriptor with EBADF, and reads no disk. */
    const int fd = open_in_kernel(-1, ".", O_PATH, (struct gn_os_beneath_policy){.follows_inner_links = true});
    GN_CHECK(fd < 0);
    return !lacks_openat2(errno);
}

int gn_os_beneath_open_dir(int root, const char *path, int access, struct gn_os_beneath_policy policy)
{
    GN_CHECK(access == O_RDONLY || access == O_PATH);
    if (strlen(path) >= PATH_MAX)
        return fail_with(ENAMETOOLONG);
    if (may_leave_root(path))
        return fail_with(EXDEV);
    if (*path == '\0' && access == O_PATH)
        return fcntl(root, F_DUPFD_CLOEXEC, 0);
    const int fd = open_in_kernel(root, *path ? path : ".", access, policy);
    if (fd >= 0 || !lacks_openat2(errno))
        return fd;
    return open_by_walking(root, path, access, policy);
}

int gn_os_beneath_open_parent(int root, const char **name, const char *path, struct gn_os_beneath_policy policy)
{
    char parent[PATH_MAX];
    const char *slash = strrchr(path, '/');
    const size_t len = slash ? (size_t)(slash - path) : 0;
    *name = slash ? slash + 1 : path;
    if (*path == '\0')
        *name = ".";
    if (len >= sizeof parent)
        return fail_with(ENAMETOOLONG);
    if (may_leave_root(path)) /* This check includes the last component, which the caller passes to the kernel. */
        return fail_with(EXDEV);
    memcpy(parent, path, len);
    parent[len] = '\0';
    return gn_os_beneath_open_dir(root, parent, O_PATH, policy);
}
