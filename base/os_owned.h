/* base/os_owned.h - replaces files of settings and secrets, so that a service's user can still read them.
 *
 * A file is replaced atomically and durably, and keeps its group, mode and ACL. It also keeps its owner if the process
 * may set one. A new file has mode 0600, and if root creates it, it belongs to the owner of its directory. A symbolic
 * link is replaced, not followed. All functions block and are thread-safe.
 */
#ifndef GN_BASE_OS_OWNED_H
#define GN_BASE_OS_OWNED_H

#include <stddef.h>
#include <sys/stat.h>

#include "base/err.h"

enum gn_owned_kind {
    GN_OWNED_SETTINGS,
    GN_OWNED_SECRET, /* Users outside the file's group lose their permissions. */
};

/* Replaces the file `name` in the open directory `dir`. Returns GN_E_PERMISSION, and changes nothing, if the owner or
 * the group of settings would lose its access. A secret is replaced anyway. Can also return any other file error. */
GN_MUST_CHECK enum gn_err gn_os_owned_write_at(int dir, const char *name, const void *data, size_t len,
                                               enum gn_owned_kind kind);
/* Works like gn_os_owned_write_at for a path. */
GN_MUST_CHECK enum gn_err gn_os_owned_write(const char *path, const void *data, size_t len, enum gn_owned_kind kind);
/* Gives root's open file `fd`, which is `name` in `dir`, the owner and group of `like`. Root keeps the file if it lacks
 * the privilege to change the owner or to use the file afterwards, as in some containers. */
void gn_os_owned_give(int fd, int dir, const char *name, const struct stat *like);
/* Gives the open file `fd` this ACL, in the form in which Linux stores it. If `len` is 0, removes the ACL that the file
 * has inherited from its directory. Returns false and sets errno on failure. */
bool gn_os_owned_set_acl(int fd, const void *acl, size_t len);

#endif
