/* node/files/fetch/plan.h - describes where a transfer will write, and finds the transfers that contradict each other.
 */
#ifndef GN_NODE_FILES_FETCH_PLAN_H
#define GN_NODE_FILES_FETCH_PLAN_H

#include "node/files/selection.h"
#include "storage/blob/blob_entry.h"

/* The nearest folder in a target's path that existed when the download was requested. If that folder is later missing
 * or is a bare mount point, the download waits for its disk. */
struct gn_files_anchor {
    uint64_t ino; /* The folder's inode, or 0 if no folder was recorded. */
    uint16_t len; /* The length of the folder's path, which is a prefix of the target. */
};

/* The writes of a running transfer. All pointers are borrowed. */
struct gn_files_plan {
    const char *path; /* The resolved target, or NULL for the data folder. */
    const struct gn_id *id;
    const struct gn_files_selection *selection; /* The entries of a folder, or NULL for a single file. */
    bool lacks_entries;                         /* The folder's manifest has not been read yet. */
    bool prunes;                                /* Entries at the target that the folder does not list are deleted. */
    bool is_repair;                             /* The node has started the transfer to restore a damaged copy. */
    bool may_be_refused;                        /* Existing files may still make the transfer fail. */
    bool is_complete;
};

/* The effect of a newer transfer on an older one. */
enum gn_files_plan_outcome {
    GN_FILES_PLAN_CONTINUES,
    GN_FILES_PLAN_STOPS_OVERWRITING,
    GN_FILES_PLAN_IS_REPLACED,
};

struct gn_files_anchor gn_files_plan_anchor(const char *target);
bool gn_files_plan_is_away(const char *target, struct gn_files_anchor anchor);
/* Resolves the symbolic links in the existing folders of an absolute path. The root folder becomes an empty string. */
void gn_files_plan_resolve(char out[GN_BLOB_PATH_MAX + 1U], const char *path);
/* Returns true if one of two resolved paths is or contains the other. */
bool gn_files_plan_overlaps(const char *a, const char *b);
/* Decides, without any I/O, whether the `older` transfer must give way, so that it cannot undo the `newer` one. */
enum gn_files_plan_outcome gn_files_plan_compete(const struct gn_files_plan *older, const struct gn_files_plan *newer);

#endif
