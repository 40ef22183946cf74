/* storage/blob/os_blob_guard.h - keeps shares and downloads away from the node's own files in its data folder.
 *
 * A user of the node chooses the paths, and can replace a part of a path with a symbolic link at any time. The checks
 * therefore examine open folders, and compare inodes instead of paths. Any thread may call them.
 */
#ifndef GN_STORAGE_BLOB_OS_BLOB_GUARD_H
#define GN_STORAGE_BLOB_OS_BLOB_GUARD_H

#include <stdbool.h>
#include <sys/stat.h>

#include "base/err.h"

struct gn_blob_dir;

/* The position of a folder relative to the data folder. */
enum gn_blob_zone {
    GN_BLOB_ZONE_OUTSIDE,
    GN_BLOB_ZONE_TOP,   /* The data folder itself. */
    GN_BLOB_ZONE_USER,  /* A subfolder that a user has created. */
    GN_BLOB_ZONE_BLOBS, /* The blob folder. */
    GN_BLOB_ZONE_NODE,  /* Any other subfolder that belongs to the node. */
};

/* Turns the checks on. Borrows the absolute path `data_folder`. Without this call, every folder is outside. */
void gn_blob_guard_enable(struct gn_blob_dir *d, const char *data_folder);
/* Returns the zone of the open `folder`. */
enum gn_blob_zone gn_blob_guard_zone(const struct gn_blob_dir *d, int folder);
/* Returns true if the entry `name` of a folder in `zone` belongs to the node, whether or not it exists. */
bool gn_blob_guard_is_reserved(enum gn_blob_zone zone, const char *name);
/* Checks the absolute `path` before its missing parent folders are created. Returns GN_E_REFUSED if a reserved name
 * would be used. Returns GN_E_NOT_FOUND if ".." follows a missing folder, because the destination cannot be checked in
 * advance. */
GN_MUST_CHECK enum gn_err gn_blob_guard_check_new(const struct gn_blob_dir *d, const char *path);
/* Checks the file that was opened at `path`, and has the status `st`. Returns GN_E_CHANGED if the path now leads to one
 * of the node's secrets or to a different file, or a system error. */
GN_MUST_CHECK enum gn_err gn_blob_guard_check_read(const struct gn_blob_dir *d, const char *path,
                                                   const struct stat *st);

#endif
