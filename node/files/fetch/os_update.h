/* node/files/fetch/os_update.h - the steps of a folder's download that concern the whole target directory.
 *
 * Before the first file is written, the directory is checked for conflicts. After the last file, unlisted entries are
 * deleted and symbolic links are created. Both steps can be repeated after an interruption. The functions block.
 */
#ifndef GN_NODE_FILES_FETCH_OS_UPDATE_H
#define GN_NODE_FILES_FETCH_OS_UPDATE_H

#include <stdatomic.h>

#include "node/files/selection.h"
#include "storage/blob/os_blob_guard.h"

/* All pointers are borrowed. */
struct gn_update {
    const char *root; /* The absolute path of the fetched folder, without a final slash. */
    const struct gn_files_selection *selection;
    struct gn_blob_guard *guard;   /* The node's own files, or NULL. */
    const struct gn_blob_dir *dir; /* The node's blob folder, or NULL outside a node. */
    bool overwrite;
    bool prunes;       /* Unlisted entries are deleted. This needs `overwrite`, and a selection of all entries. */
    bool trusts_files; /* The caller decides whether an existing file is a conflict. */
    atomic_bool stop;  /* Any thread may set this field to end a step with GN_E_CANCELLED. */
    char message[256]; /* Explains an error. After a success, reports the deleted entries and the omitted links. */
};

/* Returns GN_E_REFUSED if unlisted entries must not be deleted under the root. Needs no selection. */
GN_MUST_CHECK enum gn_err gn_os_update_check_root(struct gn_update *u);
/* Changes nothing and returns GN_E_EXISTS or GN_E_REFUSED if the download would be refused. Otherwise removes or
 * renames the entries that change their type. Can also return a system error. */
GN_MUST_CHECK enum gn_err gn_os_update_begin(struct gn_update *u);
/* Completes a directory whose files are all in place and durable. Returns the errors of gn_os_update_begin. */
GN_MUST_CHECK enum gn_err gn_os_update_finish(struct gn_update *u);

typedef void (*gn_update_list_fn)(void *data, const char *path);
/* Changes nothing, and calls `list` with each absolute path that the update would delete. */
GN_MUST_CHECK enum gn_err gn_os_update_preview(struct gn_update *u, gn_update_list_fn list, void *data);

#endif
