/* base/os_replace.h - replaces a file atomically, by renaming a complete temporary file over it.
 *
 * Readers see either the old file or the new file. A symbolic link is replaced, not followed. The functions block, and
 * convert system errors with gn_err_from_errno. Only one thread may use a replacement.
 */
#ifndef GN_BASE_OS_REPLACE_H
#define GN_BASE_OS_REPLACE_H

#include <linux/limits.h>
#include <sys/types.h>

#include "base/err.h"

/* The guarantee after a power cut. */
enum gn_os_replace_sync {
    GN_OS_REPLACE_UNSYNCED, /* The file may be empty or incomplete. */
    GN_OS_REPLACE_INTACT,   /* The file is either the complete old file or the complete new file. */
    GN_OS_REPLACE_DURABLE,  /* After a successful commit, the file is the complete new file. */
};

struct gn_os_replacement {
    int dir;                  /* The borrowed directory to which the paths are relative, or AT_FDCWD. */
    int fd;                   /* The temporary file, which the caller fills but does not close. */
    char temporary[PATH_MAX]; /* The path of the temporary file. */
};

/* Creates an empty file with the first unused name `path`.partN, and with `mode` as modified by the umask. After a
 * success, the caller must commit or discard the replacement. A failure also sets errno. */
GN_MUST_CHECK enum gn_err gn_os_replace_begin(struct gn_os_replacement *r, int dir, const char *path, mode_t mode);
/* Closes the temporary file and renames it to `path`, which must be on the same file system. After an error, the
 * temporary file is deleted and the old file is unchanged, unless only the final sync of the directory has failed. */
GN_MUST_CHECK enum gn_err gn_os_replace_commit(struct gn_os_replacement *r, const char *path,
                                               enum gn_os_replace_sync sync);
/* Closes and deletes the temporary file. */
void gn_os_replace_discard(struct gn_os_replacement *r);

#endif
