/* overlay/folder/scan/scan.h - compares the disk with the bases, and publishes new and changed paths.
 *
 * A path that has left the disk is only marked as missing. deletions.h decides whether its removal is published.
 */
#ifndef GN_OVERLAY_FOLDER_SCAN_SCAN_H
#define GN_OVERLAY_FOLDER_SCAN_SCAN_H

#include "overlay/folder/local.h"

struct gn_folder_scan {
    struct gn_folder_local local;
    struct gn_buffer stack; /* Paths that the current pass still has to examine. It is empty between passes. */
    /* The ids of the directories that the pass has reached since it last took dirty paths. Events name every directory
     * of a new or removed tree, and each of them must be examined only once. The value is true if the directory was
     * examined, and false if it was left to its parent. */
    struct gn_map reached;
    struct gn_map touched; /* The ids of the pass's dirty paths that had events, but no write. */
    /* The earlier roots of the private and protected files that were replaced on a disk without permissions, with their
     * modes. They are kept until no path is dirty. */
    struct gn_map replaced_private;
    bool has_dirty;        /* The pass has taken dirty paths, so it can reach a directory twice. */
    bool full;             /* The pass covers the whole folder. */
    bool found_moves;      /* The pass found moved files. Their removals must share a group with their versions. */
    bool found_missing;    /* The pass found a path whose base has left the disk. */
    uint64_t files_before; /* Number of files when the pass started. */
    gn_time_us moves_due;  /* Until this time, a renamed file waits to be read, and needs the base of its old path. */
    gn_time_us full_at;    /* The time at which the latest full pass ended. */
    uint32_t full_wall_s;  /* The wall-clock time at which the latest full pass started. */
    struct gn_folder_check check; /* While the check runs, the full pass reads every file. */
    bool check_started;           /* The current full pass belongs to the check. */
};

void gn_folder_scan_init(struct gn_folder_scan *s, const struct gn_folder_local *local);
/* Ends the current pass, and frees its memory. */
void gn_folder_scan_reset(struct gn_folder_scan *s);
/* Examines some of the dirty paths. Returns true if that has finished a pass. */
bool gn_folder_scan_step(struct gn_folder_scan *s);
/* Examines only the file `path`, while the rules for the other paths are unknown. Returns the time at which the call
 * must be repeated because the file is dirty, or GN_TIME_NEVER. */
gn_time_us gn_folder_scan_rules(struct gn_folder_scan *s, const char *path);
/* Reports the files and links whose fingerprints differ from their bases, and the unreadable paths. A deleted file has
 * the reason GN_FOLDER_MAYBE_DELETED and the error GN_E_NOT_FOUND. Changes nothing. */
void gn_folder_scan_preview(const struct gn_folder_local *local, gn_folder_problem_fn fn, void *data);
/* Returns the time at which the scanner has work. */
gn_time_us gn_folder_scan_deadline(const struct gn_folder_scan *s);

#endif
