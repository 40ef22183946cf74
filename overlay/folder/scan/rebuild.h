/* overlay/folder/scan/rebuild.h - rebuilds the index after the database has lost rows.
 *
 * The surviving rows are set aside, and the records are merged again from the space, as in a join. Each path then gets
 * its old base back, so that the scanner still recognizes edits and deletions. A path without a usable old row is in
 * doubt: its file is kept, and the user is notified.
 */
#ifndef GN_OVERLAY_FOLDER_SCAN_REBUILD_H
#define GN_OVERLAY_FOLDER_SCAN_REBUILD_H

#include "overlay/folder/local.h"

/* The values of meta.rebuild. They are part of the stored format. */
enum gn_folder_rebuild {
    GN_FOLDER_REBUILD_NONE,
    GN_FOLDER_REBUILD_RECORDS,
    GN_FOLDER_REBUILD_DOUBTS,
    GN_FOLDER_REBUILD_ACCEPTED, /* The user has accepted another directory, so all of its files are in doubt. */
};

/* Enters GN_FOLDER_REBUILD_RECORDS if the database has GN_FOLDER_DB_LOSS_KEY. Call this before loading any state. */
void gn_folder_rebuild_start(struct gn_folder_store *s);
/* Restores the bases, and enters GN_FOLDER_REBUILD_DOUBTS. All batches of the space must have been merged. */
void gn_folder_rebuild_restore(struct gn_folder_local *local);
/* Settles the paths that are in doubt, and ends the rebuild. Call this before the first scan, with the ignore rules. */
void gn_folder_rebuild_settle(struct gn_folder_local *local);
/* Discards the old rows, and enters GN_FOLDER_REBUILD_ACCEPTED. */
void gn_folder_rebuild_accept(struct gn_folder_store *s);

#endif
