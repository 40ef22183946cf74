/* storage/folder/os_tree.h - file system operations that cannot leave the root of a synced folder.
 *
 * Paths are relative to the root, which has the path "". They are resolved from a descriptor of the root, without
 * following symbolic links. GN_E_NOT_FOUND means only that the path or one of its parent directories does not exist.
 * GN_E_REFUSED means that a parent is another mount, or that the path is absolute or has the component "..".
 * GN_E_UNREACHABLE means that the tree is not attached. All functions block, and only one thread may use a tree.
 */
#ifndef GN_STORAGE_FOLDER_OS_TREE_H
#define GN_STORAGE_FOLDER_OS_TREE_H

#include <stddef.h>
#include <sys/stat.h>

#include "base/err.h"

/* Initialize the struct with the root's absolute path, which is borrowed, and with an `fd` of -1. */
struct gn_os_tree {
    const char *root;
    const char *own_dir; /* A directory in the root that no other program changes, or NULL. The name is borrowed. */
    int fd;
    struct stat attached; /* The root directory at the last gn_os_tree_attach, or zeros if that call has failed. */
};

/* Opens the directory that the root's path names now. */
GN_MUST_CHECK enum gn_err gn_os_tree_attach(struct gn_os_tree *t);
/* Closes the root, so that its file system can be unmounted. */
void gn_os_tree_detach(struct gn_os_tree *t);
/* Returns true if the root's path no longer names the directory of the last gn_os_tree_attach. */
bool gn_os_tree_was_replaced(const struct gn_os_tree *t);

/* Converts the errno of a failed call on a name in a directory of the tree. */
enum gn_err gn_os_tree_error(int errno_value);
/* Opens the directory that contains `path` with O_PATH, and points `*name` at the last component of `path`. The caller
 * closes `*fd`. */
GN_MUST_CHECK enum gn_err gn_os_tree_parent(struct gn_os_tree *t, int *fd, const char **name, const char *path);
/* Opens `path` with the flags of open(2). A new file gets mode 0600. Returns GN_E_INVALID if the path is a symbolic
 * link, or GN_E_NOT_FOUND if `flags` has O_DIRECTORY and the path is not a directory. */
GN_MUST_CHECK enum gn_err gn_os_tree_open(struct gn_os_tree *t, int *fd, const char *path, int flags);
/* Works like lstat, and sets `*is_mount` if the path belongs to another mount or file system than the root. */
GN_MUST_CHECK enum gn_err gn_os_tree_stat(struct gn_os_tree *t, struct stat *out, bool *is_mount, const char *path);
/* Returns the time at which the inode at `path` was created, or zero if the system does not report it. */
struct timespec gn_os_tree_birth(struct gn_os_tree *t, const char *path);

/* Renames without replacing. Returns GN_E_EXISTS if `to` exists. Without RENAME_NOREPLACE, that check is atomic only
 * if `from` is under `own_dir` and the file system has hard links. */
GN_MUST_CHECK enum gn_err gn_os_tree_rename(struct gn_os_tree *t, const char *from, const char *to);
/* Swaps two paths atomically. Returns GN_E_UNSUPPORTED if the file system cannot do that. */
GN_MUST_CHECK enum gn_err gn_os_tree_exchange(struct gn_os_tree *t, const char *a, const char *b);
/* Renames `from` over `to`. Returns GN_E_INVALID unless `to` is under `own_dir`, so no user's file is overwritten. */
GN_MUST_CHECK enum gn_err gn_os_tree_replace(struct gn_os_tree *t, const char *from, const char *to);
/* Makes each path durable, or its nearest parent if the path cannot be opened. */
GN_MUST_CHECK enum gn_err gn_os_tree_sync(struct gn_os_tree *t, const char *const *paths, size_t len);

#endif
