/* storage/folder/os_access.h - sets the permissions, group and ACL of the files that a synced folder receives.
 *
 * Only three facts are synced: whether a file is executable, private or protected. All other permissions belong to
 * this machine. They come from the file that is replaced, or from the directory that receives a new file.
 */
#ifndef GN_STORAGE_FOLDER_OS_ACCESS_H
#define GN_STORAGE_FOLDER_OS_ACCESS_H

#include <stddef.h>
#include <stdint.h>
#include <sys/stat.h>

#include "base/err.h"

#define GN_OS_ACCESS_ACL_MAX 4096U /* An ACL of this size has about 500 entries. */

struct gn_os_access_bits {
    bool is_private, is_protected, is_executable;
    bool unprotects; /* gn_os_access_change opens a protected path to other users, as far as the umask allows. */
};

/* The access that a file should get. */
struct gn_os_access {
    bool is_default; /* The access describes new files in a directory, and not an existing file. */
    uid_t owner;
    gid_t group;
    mode_t mode;
    size_t acl_len; /* 0 if there is no ACL. */
    uint8_t acl[GN_OS_ACCESS_ACL_MAX];
};

/* Returns true if only the owner can read a file with this st_mode, or has any access to a directory. */
bool gn_os_access_is_private(mode_t mode);
/* Works like gn_os_access_is_private, but lets the group have access too. */
bool gn_os_access_is_protected(mode_t mode);

/* Reads the access of the open file `fd`. If `fd` is a directory, reads the access of a file that is created in it.
 * Returns GN_E_LIMIT if the ACL is too large, or a system error. */
GN_MUST_CHECK enum gn_err gn_os_access_read(struct gn_os_access *out, int fd, mode_t umask);

/* The next two functions change the open file `fd`, whose status is `st`. They return GN_E_PERMISSION if the process
 * may not change the file, and GN_E_UNSUPPORTED if the file system does not store the permissions. */

/* Gives a file the access `like`, restricted or extended by `bits`. If the group or the ACL of an existing file cannot
 * be copied, only the owner gets access. */
GN_MUST_CHECK enum gn_err gn_os_access_copy(int fd, const struct stat *st, const struct gn_os_access *like,
                                            struct gn_os_access_bits bits);
/* Changes only those permissions of a file or directory that contradict `bits`. */
GN_MUST_CHECK enum gn_err gn_os_access_change(int fd, const struct stat *st, struct gn_os_access_bits bits,
                                              mode_t umask);

#endif
