/* overlay/folder/apply/undo.h - the commands that discard changes on this disk.
 *
 * The commands move and copy files, as a user would, and the scanner publishes the result. A revert leaves replacements
 * to the planner. Each file that is removed or replaced goes to the trash. engine.h describes the functions that have
 * the same names.
 */
#ifndef GN_OVERLAY_FOLDER_APPLY_UNDO_H
#define GN_OVERLAY_FOLDER_APPLY_UNDO_H

#include "overlay/folder/apply/trash.h"

enum gn_err gn_folder_undo_resolve(struct gn_folder_trash *t, const char *copy, bool keep_copy);
enum gn_err gn_folder_undo_rewind(struct gn_folder_trash *t, const char *path, gn_wall_s at,
                                  struct gn_folder_rewound *out);
enum gn_err gn_folder_undo_revert(struct gn_folder_trash *t, const char *path, uint64_t *count);

#endif
