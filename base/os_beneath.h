/* base/os_beneath.h - opens paths without leaving a directory.
 *
 * This module is a security barrier: peers choose the paths, and other programs may change the directories at any time.
 * Every path is relative to an open directory, the root, which has the path "". Under every policy, a path must not be
 * absolute or have the component "..".
 *
 * All functions block and are thread-safe. They return -1 and set errno on failure. The refusals are:
 *
 *   EXDEV   The path or a symbolic link leaves the root, or the path enters a mount that the policy forbids.
 *   ELOOP   A component is a symbolic link that may not be followed.
 *
 * The caller closes a returned descriptor, which has O_CLOEXEC.
 */
#ifndef GN_BASE_OS_BENEATH_H
#define GN_BASE_OS_BENEATH_H

#include <sys/stat.h>
#include <sys/types.h>

/* A zeroed policy is the strictest. */
struct gn_os_beneath_policy {
    /* Follows a relative symbolic link that never leaves the root. Without openat2, every link is refused anyway. */
    bool follows_inner_links;
    bool enters_mounts;
};

/* Returns false if openat2 is unavailable, so that every policy refuses every symbolic link. Does not block. */
bool gn_os_beneath_can_follow_links(void);
/* Opens the directory `path`. `access` is O_RDONLY, or O_PATH if the result serves only as the base of other paths. */
int gn_os_beneath_open_dir(int root, const char *path, int access, struct gn_os_beneath_policy policy);
/* Opens the directory that contains `path` with O_PATH, and points `*name` at the last component of `path`, or at "."
 * if `path` is empty. That component is not examined, so the caller must use it without following a symbolic link. */
int gn_os_beneath_open_parent(int root, const char **name, const char *path, struct gn_os_beneath_policy policy);
/* Opens the single component `name` in `parent` with the `flags` of open(2), and never follows a symbolic link. A link
 * gives ENOTDIR with O_DIRECTORY. The descriptor has O_NONBLOCK, so a FIFO cannot block. A new file gets mode 0600. */
int gn_os_beneath_open_name(int parent, const char *name, int flags);
/* Works like lstat for the single component `name` in `parent`, but leaves the owners, the access time and the blocks
 * unspecified. Sets `*is_mount` if the entry is a mount point, or a directory on another device than `root_device`. */
int gn_os_beneath_stat_name(int parent, struct stat *out, bool *is_mount, const char *name, dev_t root_device);

#endif
