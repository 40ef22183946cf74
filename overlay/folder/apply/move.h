/* overlay/folder/apply/move.h - recognizes a directory that another member has moved, so that one rename can move it
 * here.
 *
 * Records describe only single paths. A new directory counts as the new name of a removed one if it has every file of
 * that directory under the same relative path. In all other cases, files move one by one through the trash.
 */
#ifndef GN_OVERLAY_FOLDER_APPLY_MOVE_H
#define GN_OVERLAY_FOLDER_APPLY_MOVE_H

#include "overlay/folder/local.h"

/* Returns the removed directory that can be renamed to the new directory `path`, or NULL. The result is in scratch
 * memory. */
const char *gn_folder_move_find_source(const struct gn_folder_local *local, const char *path);
/* Moves the bases of a directory and its contents, after the directory was renamed on the disk. */
void gn_folder_move_bases(struct gn_folder_index *x, const char *from, const char *to);
/* Returns the path to which another member has moved `path`, or NULL. `path` must still have its bases. The search
 * reads all rows. */
const char *gn_folder_move_find_destination(struct gn_folder_index *x, const char *path);

#endif
