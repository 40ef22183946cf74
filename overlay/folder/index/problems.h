/* overlay/folder/index/problems.h - the tables of paths that could not be synced, with the reason for each.
 *
 * `table` is GN_FOLDER_T_FAILED, GN_FOLDER_T_UNREADABLE, GN_FOLDER_T_SKIPPED, GN_FOLDER_T_LOCAL, GN_FOLDER_T_DAMAGED
 * or GN_FOLDER_T_REPAIRED.
 */
#ifndef GN_OVERLAY_FOLDER_INDEX_PROBLEMS_H
#define GN_OVERLAY_FOLDER_INDEX_PROBLEMS_H

#include "overlay/folder/engine.h"
#include "overlay/folder/index/store.h"

void gn_folder_problems_set(struct gn_folder_store *s, enum gn_folder_table table, struct gn_folder_problem problem);
/* Decodes a value of one of the tables. The path points into `value`. */
struct gn_folder_problem gn_folder_problems_decode(struct gn_folder_store *s, struct gn_slice value);
/* Returns the entry of `path` in GN_FOLDER_T_FAILED, or zeros. */
struct gn_folder_problem gn_folder_problems_failure(struct gn_folder_store *s, const char *path);
/* These two functions also work for the other tables that have entry keys. */
bool gn_folder_problems_has(struct gn_folder_store *s, enum gn_folder_table table, const char *path);
void gn_folder_problems_clear(struct gn_folder_store *s, enum gn_folder_table table, const char *path);
/* Clears the problems that scans found among the children of `dir`. */
void gn_folder_problems_clear_children(struct gn_folder_store *s, const char *dir);

#endif
