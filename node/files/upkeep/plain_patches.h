/* node/files/upkeep/plain_patches.h - deletes the stored patches of format 1, which show parts of their old versions.
 */
#ifndef GN_NODE_FILES_UPKEEP_PLAIN_PATCHES_H
#define GN_NODE_FILES_UPKEEP_PLAIN_PATCHES_H

#include "node/files/catalog/catalog.h"

/* Deletes the complete and the partial ones. Their links still download the versions. Call this function at every
 * start, because a backup can bring such patches back, and before any download resumes. */
void gn_files_plain_patches_delete(const struct gn_files_env *env, struct gn_files_catalog *catalog);

#endif
