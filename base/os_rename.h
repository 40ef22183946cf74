/* base/os_rename.h - renames without replacing, and swaps two names.
 *
 * Each name is relative to an open directory, or to AT_FDCWD. Both functions block, are thread-safe, and return 0 or an
 * errno value.
 */
#ifndef GN_BASE_OS_RENAME_H
#define GN_BASE_OS_RENAME_H

#include "base/err.h"

/* The substitutes for RENAME_NOREPLACE that a caller permits. Linux before 3.15, NFS and many FUSE file systems lack
 * that flag. The substitutes are tried in this order. If none applies, the target is checked and the source is then
 * renamed, which overwrites a file that is created between those two steps. */
enum gn_os_rename_fallback {
    GN_OS_RENAME_CHECK_ONLY = 0,
    /* Creates a hard link, and removes the old name. Never permit this for a user's file: the removal would delete a
     * file that an editor has just saved under the old name. */
    GN_OS_RENAME_MAY_LINK = 1U << 0U,
    /* Claims the target with an empty file or directory, and renames over that placeholder. Other programs can see the
     * placeholder, and a crash can leave it behind. */
    GN_OS_RENAME_MAY_CLAIM = 1U << 1U,
};

/* Renames `from` to `to`. Returns EEXIST, and changes nothing, if `to` exists. `fallbacks` is a combination of enum
 * gn_os_rename_fallback. */
GN_MUST_CHECK int gn_os_rename_no_replace(int from_dir, const char *from, int to_dir, const char *to,
                                          unsigned fallbacks);
/* Swaps `a` and `b` atomically. Returns EOPNOTSUPP if the kernel or the file system cannot do that. */
GN_MUST_CHECK int gn_os_rename_exchange(int a_dir, const char *a, int b_dir, const char *b);

#endif
