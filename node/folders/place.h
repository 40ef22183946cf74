/* node/folders/place.h - decides whether a directory may be the root of a synced folder. */
#ifndef GN_NODE_FOLDERS_PLACE_H
#define GN_NODE_FOLDERS_PLACE_H

#include <limits.h>

#include "rpc/api/call.h"

/* Resolves the symbolic links in the absolute `path`. Unless `may_be_new` is true, the directory must exist. Returns an
 * error with details in `why` if the path is not a directory that this process can read and write. */
GN_MUST_CHECK enum gn_err gn_folders_place_resolve(char out[PATH_MAX], char why[GN_API_DETAIL_MAX], const char *path,
                                                   bool may_be_new);
/* Returns true if the resolved path `inner` is `outer` or is below it. Directories are also compared by their inodes,
 * so a bind mount does not hide the relation. */
bool gn_folders_place_contains(const char *outer, const char *inner);
/* Returns GN_E_REFUSED and fills `why` if the resolved `root` contains the data folder or is inside it. The
 * data folder of another node, and the entries which that node has created in it, are also refused. */
GN_MUST_CHECK enum gn_err gn_folders_place_check(char why[GN_API_DETAIL_MAX], const char *root, const char *data_dir);

#endif
