/* node/system/own_files.h - passes the list of a node's files to a guard (storage/blob/os_blob_guard.h).
 *
 * A node also lists the secret files that its settings name in the file secrets.path of its data folder. Other
 * processes, such as `ghostnet send`, can then guard a key that was given only on the node's command line. A key
 * stays in that list after it has been replaced, or after the node has left its network, for as long as the file
 * exists.
 */
#ifndef GN_NODE_SYSTEM_OWN_FILES_H
#define GN_NODE_SYSTEM_OWN_FILES_H

#include <limits.h>

#include "node/config/config.h"
#include "storage/blob/os_blob_guard.h"

/* Creates a guard that reserves the entries of node/system/layout.h in the absolute `data_folder`. Returns
 * GN_E_NO_MEMORY or GN_E_LIMIT on failure, as do the two functions that add files. */
GN_MUST_CHECK enum gn_err gn_own_files_guard(struct gn_blob_guard **out, const char *data_folder);
/* Adds every file that the settings name. */
GN_MUST_CHECK enum gn_err gn_own_files_add_settings(struct gn_blob_guard *g, const struct gn_config *config);
/* Adds the secret files of the node in `data_folder`, including those in its secrets.path. */
GN_MUST_CHECK enum gn_err gn_own_files_add_node(struct gn_blob_guard *g, const char *data_folder);

/* Updates secrets.path, which holds the format number "1" and absolute paths, each followed by a NUL. Returns the error
 * of the write. */
GN_MUST_CHECK enum gn_err gn_own_files_record(const char *data_folder, const struct gn_config *config);
/* Calls `fn` for each path in secrets.path, and returns its first error. An unreadable list, or one of another format,
 * counts as empty. */
GN_MUST_CHECK enum gn_err gn_own_files_each_recorded(const char *data_folder,
                                                     enum gn_err (*fn)(void *data, const char *path), void *data);
/* Returns true if a file of secrets.path is under the canonical `folder`, and stores its canonical path in `out`. */
bool gn_own_files_find_secret(char out[PATH_MAX], const char *data_folder, const char *folder);

/* Returns true if `path` is the data folder of any node, whether or not that node is running. */
bool gn_own_files_is_data_folder(const char *path);
/* Returns true if ROOT/PATH is, or is inside, an entry of node/system/layout.h in the data folder of any node. Only the
 * components of `path` are examined, and most paths need no system call. */
bool gn_own_files_belongs_to_node(const char *root, const char *path);
/* Returns true if the regular file ROOT/PATH has the name and the form of a node's key or stored data. The function
 * needs no other file, so it also recognizes the first files of a data folder that is being copied. */
bool gn_own_files_looks_secret(const char *root, const char *path);

#endif
