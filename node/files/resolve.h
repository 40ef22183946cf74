/* node/files/resolve.h - resolves a symbolic link of a folder as text. The function does no I/O, and may be called on
 * any thread. */
#ifndef GN_NODE_FILES_RESOLVE_H
#define GN_NODE_FILES_RESOLVE_H

#include "base/name.h"
#include "base/slice.h"

#define GN_FILES_RESOLVED_MAX (GN_NAME_PATH_MAX + 2U)

/* Returns the target of the symbolic link at the relative `path`, or an empty slice if that path has no link. */
typedef struct gn_slice (*gn_files_link_fn)(void *data, struct gn_slice path);

/* Follows the link at the relative `path`, and calls `read_link` with each path through which the link leads. Fills
 * `out` with the relative path of the destination, which need not exist, and is empty for the folder itself. Returns
 * false for a loop, and unless every link on the way is relative and stays inside the folder. A ".." is accepted only
 * at the start of a target, because a later version could replace the name before it with a link. */
bool gn_files_resolve_link(char out[GN_FILES_RESOLVED_MAX], const char *path, struct gn_slice target,
                           gn_files_link_fn read_link, void *data);

#endif
