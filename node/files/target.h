/* node/files/target.h - the name and the path of a download. */
#ifndef GN_NODE_FILES_TARGET_H
#define GN_NODE_FILES_TARGET_H

#include "overlay/files/link.h"
#include "storage/blob/blob_entry.h"

/* Gives a link without a name the last component of `path`, which may be NULL, or else a name from its id. */
void gn_files_target_name(struct gn_file_link *link, const char *path);
/* Writes the path of the result. A file that is fetched into an existing folder
 * keeps its name. A folder becomes the path itself, unless the path ends in a slash. A link cannot name a hidden
 * folder, because programs read their settings from such folders. Returns GN_E_INVALID if the result is relative or too
 * long. */
GN_MUST_CHECK enum gn_err gn_files_target_choose(char out[GN_BLOB_PATH_MAX + 1U], struct gn_file_link *link,
                                                 const char *path);

#endif
