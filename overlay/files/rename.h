/* overlay/files/rename.h - finds the removed file that an added file has probably replaced.
 *
 * Two paths resemble each other if they differ only in one version number, or in one hash of a constant length. The
 * rule is narrow, because a patch reveals parts of its base. The functions do no I/O.
 */
#ifndef GN_OVERLAY_FILES_RENAME_H
#define GN_OVERLAY_FILES_RENAME_H

#include "overlay/files/manifest.h"

#define GN_RENAME_RUNS_MAX 8U      /* Only the first numbers and hashes of a path are compared. */
#define GN_RENAME_KEYS_MAX 262144U /* Maximum number of runs in a set. Further runs are ignored. */

/* A set of removed files. A struct that is zeroed except for `alloc` is empty. */
struct gn_renames {
    const struct gn_alloc *alloc;
    struct gn_rename_key *keys;
    size_t len, cap;
};

/* Adds the file `e`, and borrows its path. `handle` identifies the file to the caller. Returns GN_E_NO_MEMORY on
 * failure. */
GN_MUST_CHECK enum gn_err gn_renames_add(struct gn_renames *r, const struct gn_manifest_entry *e, size_t handle);
/* Call this function between the last gn_renames_add and the first gn_renames_find. */
void gn_renames_sort(struct gn_renames *r);
/* Sets *handle to the file whose path resembles that of `e`, and whose length is nearest. Returns false if there is no
 * such file. */
bool gn_renames_find(const struct gn_renames *r, size_t *handle, const struct gn_manifest_entry *e);
void gn_renames_fini(struct gn_renames *r);

#endif
