/* overlay/folder/scan/deletions.h - publishes the removal of missing paths, or holds it until the user decides.
 *
 * Deletions are held if they affect more than GN_FOLDER_HOLD_FILES files and more than half of all files. A file that
 * was moved within the folder does not count, nor does an object that git has packed. A hold does not delay the changes
 * of other members. Deletions are also held if a path was moved out of this member's selection.
 */
#ifndef GN_OVERLAY_FOLDER_SCAN_DELETIONS_H
#define GN_OVERLAY_FOLDER_SCAN_DELETIONS_H

#include "overlay/folder/local.h"

#define GN_FOLDER_HOLD_FILES 100U

struct gn_folder_deletions {
    struct gn_folder_local local;
    gn_time_us due;         /* The time of the next review, or GN_TIME_NEVER. */
    gn_time_us since;       /* The start of the current burst of deletions, or 0. */
    uint64_t files_before;  /* Number of files before that burst, or UINT64_MAX if it is unknown. */
    gn_time_us rests_until; /* While changes keep arriving, no review runs before this time. */
    bool found_more;        /* The argument of a review that was postponed. */
};

/* Decides about all missing paths. `found_more` is true if the scan that just ended found missing paths. */
void gn_folder_deletions_review(struct gn_folder_deletions *d, bool found_more, uint64_t files_before);
/* Publishes all held deletions. */
void gn_folder_deletions_confirm(struct gn_folder_deletions *d);
/* Forgets that the missing paths were ever on this disk, so that they are fetched again. */
void gn_folder_deletions_cancel(struct gn_folder_deletions *d);

#endif
