/* node/files/overlap.h - warns about private files in a directory that is about to be synced. */
#ifndef GN_NODE_FILES_OVERLAP_H
#define GN_NODE_FILES_OVERLAP_H

#include <stddef.h>

struct gn_files;

/* Writes a warning that names a secret file under the canonical `root`, and a restricted share that overlaps `root`.
 * Writes an empty string if there is neither. */
void gn_files_overlap_warn(struct gn_files *f, char *out, size_t cap, const char *data_folder, const char *root);

#endif
