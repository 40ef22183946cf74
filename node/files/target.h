/* node/files/target.h - the name and the path of a download. */
#ifndef GN_NODE_FILES_TARGET_H
#define GN_NODE_FILES_TARGET_H

#include "node/files/env.h"
#include "overlay/files/link.h"

/* Gives a link without a name the last component of `path`, which may be NULL, or else a name from its id. */
void gn_files_target_name(struct gn_file_link *link, const char *path);
/* Sets `*out` to the path of the result, which the caller must free. A file that is fetched into an existing folder
 * keeps its name. A folder becomes the path itself, unless the path ends in a slash. A link cannot name a hidden
 * folder, because programs read their settings from such folders. */
GN_MUST_CHECK enum gn_err gn_files_target_choose(char **out, const struct gn_files_env *env, struct gn_file_link *link,
                                                 const char *path);

#endif
