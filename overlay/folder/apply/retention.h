/* overlay/folder/apply/retention.h - decides when files leave the trash.
 *
 * A file stays until it reaches the maximum age. There are three exceptions:
 *
 * - While the trash exceeds its size limit, a file stays for one day.
 * - The replaced versions of a path are thinned out. The two newest stay, as do up to 32 that together have 1 MiB. Of
 * the others, one stays for every ten minutes of the last hour, every hour of the last day, and every earlier day.
 *   The last version of this member stays too, because a rekey may undo all later versions.
 * - If the disk is nearly full, replaced versions are deleted first, and then files that are older than a day. Younger
 *   files are deleted only if that lets a download fit.
 *
 * Files that were inherited from format 1 are not thinned out, and give up their space only for a download.
 */
#ifndef GN_OVERLAY_FOLDER_APPLY_RETENTION_H
#define GN_OVERLAY_FOLDER_APPLY_RETENTION_H

#include "overlay/folder/apply/trash.h"

struct gn_folder_retention {
    struct gn_folder_trash *trash;
    uint64_t age_max_s, bytes_max;
    gn_time_us sweep_due, review_due, space_due;
    uint64_t sweep_next; /* The serial number at which the sweep continues. */
    uint64_t reviewed;   /* The serial number up to which the new files have been reviewed. */
};

/* Makes the next step examine the whole trash. */
void gn_folder_retention_restart(struct gn_folder_retention *r);
void gn_folder_retention_step(struct gn_folder_retention *r);
gn_time_us gn_folder_retention_deadline(const struct gn_folder_retention *r);
/* Deletes files from the trash so that the paths which failed for lack of space will fit. */
void gn_folder_retention_make_room(struct gn_folder_retention *r);

#endif
