/* overlay/folder/scan/shelf.h - remembers the bases of the paths that have become ignored or have left the selection.
 *
 * An ignored path has no base, so deleting it affects no member. If the path is synced again and has not changed, it
 * gets its base back. It then follows the edits and deletions that it has missed, instead of being merged as new.
 */
#ifndef GN_OVERLAY_FOLDER_SCAN_SHELF_H
#define GN_OVERLAY_FOLDER_SCAN_SHELF_H

#include "overlay/folder/local.h"

/* Moves the bases of `path` and everything below it to the shelf. */
void gn_folder_shelf_put(const struct gn_folder_local *local, const char *path);
/* Gives the shelved content and vector to a row without a base, and returns true, if the path still has that
 * `content` and the fingerprint `st`. The caller saves the row. */
bool gn_folder_shelf_take(const struct gn_folder_local *local, struct gn_folder_row *row,
                          const struct gn_folder_content *content, const struct gn_folder_stat *st);
/* Drops the bases of the paths that are no longer ignored. Call this after a full scan under new rules. */
void gn_folder_shelf_tidy(const struct gn_folder_local *local);

#endif
