/* storage/blob/os_blob_guard.h - keeps shares and downloads away from the node's own files.
 *
 * A user of the node chooses the paths, and can replace a part of a path with a symbolic link at any time. The checks
 * therefore examine open folders, and compare inodes instead of paths. Any thread may call them.
 */
#ifndef GN_STORAGE_BLOB_OS_BLOB_GUARD_H
#define GN_STORAGE_BLOB_OS_BLOB_GUARD_H

#include <sys/stat.h>

#include "base/err.h"

#define GN_BLOB_GUARD_NAMES_MAX 64U

struct gn_blob_dir;
struct gn_blob_guard;

/* The position of a folder relative to the data folder. */
enum gn_blob_zone {
    GN_BLOB_ZONE_OUTSIDE,
    GN_BLOB_ZONE_TOP,   /* The data folder itself. */
    GN_BLOB_ZONE_USER,  /* A subfolder that a user has created. */
    GN_BLOB_ZONE_BLOBS, /* The blob folder. */
    GN_BLOB_ZONE_NODE,  /* Any other subfolder that belongs to the node. */
};

/* Creates a guard that protects nothing yet. Copies the absolute path `data_folder`. Returns GN_E_NO_MEMORY on failure.
 */
GN_MUST_CHECK enum gn_err gn_blob_guard_new(struct gn_blob_guard **out, const char *data_folder);
void gn_blob_guard_free(struct gn_blob_guard *g);
/* Reserves an entry of the data folder, before other threads use the guard. Borrows `name`, in which a leading '*'
 * matches any text. `zone` is the zone of a subfolder, or GN_BLOB_ZONE_TOP for a file. */
void gn_blob_guard_reserve(struct gn_blob_guard *g, const char *name, enum gn_blob_zone zone);
/* Adds a file that the node uses, and which need not exist yet. Copies `path`. The guard recognizes the file that is
 * at `path` now, even after a rename, and any file that is there later. Returns GN_E_NO_MEMORY on failure. */
GN_MUST_CHECK enum gn_err gn_blob_guard_add(struct gn_blob_guard *g, const char *path, bool is_secret);
/* Returns true if `st` describes a secret file of the node. `g` may be NULL. */
bool gn_blob_guard_is_secret(struct gn_blob_guard *g, const struct stat *st);

/* Turns the checks of `d` on. Borrows `g`. Without a guard, every folder is outside. */
void gn_blob_guard_enable(struct gn_blob_dir *d, struct gn_blob_guard *g);
/* Returns the zone of the open `folder`. */
enum gn_blob_zone gn_blob_guard_zone(const struct gn_blob_dir *d, int folder);
/* Returns true if the entry `name` of a folder in `zone` belongs to the node, whether or not it exists. */
bool gn_blob_guard_is_reserved(const struct gn_blob_dir *d, enum gn_blob_zone zone, const char *name);
/* Returns true if the entry `name` of the open `folder` leads to a file that was added with gn_blob_guard_add. */
bool gn_blob_guard_is_in_use(const struct gn_blob_dir *d, int folder, const char *name);
/* Works like gn_blob_guard_is_in_use without a blob folder. `g` may be NULL. */
bool gn_blob_guard_uses(struct gn_blob_guard *g, int folder, const char *name);
/* Checks the absolute `path` before its missing parent folders are created. Returns GN_E_REFUSED if a reserved name
 * would be used. Returns GN_E_NOT_FOUND if ".." follows a missing folder, because the destination cannot be checked in
 * advance. */
GN_MUST_CHECK enum gn_err gn_blob_guard_check_new(const struct gn_blob_dir *d, const char *path);
/* Checks the file that was opened at `path`, and has the status `st`. Returns GN_E_CHANGED if the path now leads to one
 * of the node's secrets or to a different file, or a system error. */
GN_MUST_CHECK enum gn_err gn_blob_guard_check_read(const struct gn_blob_dir *d, const char *path,
                                                   const struct stat *st);

#endif
