/* overlay/folder/scan/changes.h - publishes a scanned change together with its consequences for related files. */
#ifndef GN_OVERLAY_FOLDER_SCAN_CHANGES_H
#define GN_OVERLAY_FOLDER_SCAN_CHANGES_H

#include "overlay/folder/local.h"

/* Returns true if `path` is a log whose database must be scanned first, and requests that scan. */
bool gn_folder_changes_await_database(const struct gn_folder_local *local, const char *path);
/* These functions work like gn_folder_author_change and gn_folder_author_remove, and also apply the rules of
 * companion.h. */
void gn_folder_changes_publish(const struct gn_folder_local *local, struct gn_folder_row *row,
                               const struct gn_folder_content *content, struct gn_slice target);
void gn_folder_changes_remove(const struct gn_folder_local *local, struct gn_folder_row *row);
/* Publishes the present start of a text file that is being written without a pause, if the file grows as
 * slowly as a log. */
void gn_folder_changes_sample(const struct gn_folder_local *local, const char *path);
/* Returns the synced mode of a path with the fingerprint `st`. A bit that the disk reports as it did for `base` keeps
 * its synced value, and so does a mode that comes from mount options. */
uint8_t gn_folder_changes_mode(const struct gn_folder_tree *tree, const struct gn_folder_stat *st,
                               const struct gn_folder_base *base);

#endif
