/* node/files/share/os_unpack.h - stores the files of an uploaded bundle (overlay/files/bundle.h) in the blob folder.
 *
 * Each file is written under a numbered temporary name, so a path from the client never reaches the file system. The
 * functions block, and only one thread at a time may call those that change the struct.
 */
#ifndef GN_NODE_FILES_SHARE_OS_UNPACK_H
#define GN_NODE_FILES_SHARE_OS_UNPACK_H

#include "node/files/env.h"
#include "node/files/share/os_walk.h"

struct gn_unpack;

/* `number` distinguishes the temporary files of concurrent uploads. Returns NULL if memory has run out. */
struct gn_unpack *gn_os_unpack_new(const struct gn_files_env *env, uint64_t number);
/* Stores the next bytes of the bundle. Returns GN_E_INVALID and sets *problem if the bundle is malformed. */
GN_MUST_CHECK enum gn_err gn_os_unpack_write(struct gn_unpack *u, const char **problem, struct gn_slice bytes);
/* Moves the list of entries to `out`. Returns GN_E_INVALID if the bundle has ended inside a record. */
GN_MUST_CHECK enum gn_err gn_os_unpack_end(struct gn_unpack *u, struct gn_walk *out);
/* Writes the temporary path of the entry `index`. */
void gn_os_unpack_path(const struct gn_unpack *u, char out[GN_BLOB_PATH_MAX + 1U], size_t index);
/* Makes the contents of all temporary files durable. */
GN_MUST_CHECK enum gn_err gn_os_unpack_sync(struct gn_unpack *u);
/* Renames the temporary file of the entry `index` to `path`. Entries must be renamed in ascending order. */
GN_MUST_CHECK enum gn_err gn_os_unpack_keep(struct gn_unpack *u, size_t index, const char *path);
/* Deletes the remaining temporary files. Without this call, they are deleted when the node starts again. */
void gn_os_unpack_discard(struct gn_unpack *u);
void gn_os_unpack_free(struct gn_unpack *u);
/* Returns the bundle's record of patterns, or an empty slice. */
struct gn_slice gn_os_unpack_patterns(const struct gn_unpack *u);

#endif
