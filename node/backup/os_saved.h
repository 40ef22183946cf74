/* node/backup/os_saved.h - finds the files of a data folder that a backup contains. */
#ifndef GN_NODE_BACKUP_OS_SAVED_H
#define GN_NODE_BACKUP_OS_SAVED_H

#include "base/err.h"
#include "node/system/layout.h"

/* Receives a path relative to the folder, and its row of the layout. `entry` is NULL for a top-level name that does not
 * belong to the node. The function may remove or rename the file. */
typedef enum gn_err (*gn_saved_fn)(void *data, const char *path, const struct gn_layout_entry *entry);

/* Calls `fn` for each file in `folder` that gn_layout_saved accepts, and for each foreign top-level name. Returns the
 * first error of `fn` or of the listing. A missing folder counts as empty. */
GN_MUST_CHECK enum gn_err gn_saved_each(const char *folder, gn_saved_fn fn, void *data);

bool gn_saved_is_database(const struct gn_layout_entry *entry); /* `entry` may be NULL. */

#endif
