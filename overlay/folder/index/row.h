/* overlay/folder/index/row.h - everything that the engine knows about one path: its base and its records. */
#ifndef GN_OVERLAY_FOLDER_INDEX_ROW_H
#define GN_OVERLAY_FOLDER_INDEX_ROW_H

#include "overlay/folder/record.h"

/* A ctime that no file has. A base with this ctime matches no file, so the file is hashed again. */
#define GN_FOLDER_UNVERIFIED INT64_MIN

/* The state of a path when the engine last examined or changed it on this disk. If a path has a base, its parent has
 * the base of a directory. */
struct gn_folder_base {
    struct gn_folder_content content; /* The kind is GN_FOLDER_ABSENT if the disk held nothing. */
    struct gn_folder_stat stat;       /* The fingerprint, as the disk reported it. */
    struct gn_folder_vector vector;   /* All versions that this disk has held. A deletion keeps the vector. */
    bool missing;                     /* The path has left the disk, but its removal is not published yet. */
    bool unpublished;                 /* A read-only member created or changed the content. */
    bool damaged;                     /* The file has the fingerprint of the content, but other bytes. */
    bool doubtful;                    /* The bytes of a damaged file may also be an edit, so they stay in the tree. */
};

struct gn_folder_row_record {
    struct gn_folder_record record;
    uint32_t copies; /* Number of merged batches and unsent records that contain the record. */
    bool live;       /* True for a version that no record of the path replaces. */
};

struct gn_folder_row {
    const char *path;
    struct gn_folder_base base;
    struct gn_folder_row_record *records; /* The records that are not obsolete. */
    size_t records_len;
    uint32_t live_children; /* Number of entries that have a live version, or a live version below them. */
    uint8_t dir_mode; /* The mode of the last directory at this path, for when the directory must be created again. */

    /* When this disk first had the path, and when a file or link at the path last arrived, changed or left. The times
     * are seconds since 1970, or 0 if they are unknown. They serve only to restore an earlier state. */
    uint32_t created_at, changed_at;
    uint32_t made_at;       /* When the change of `changed_at`, or else of `created_at`, was made on any member. */
    uint32_t pending_since; /* When the oldest change that this disk lacks was made, or 0. */
    bool is_own_change;     /* The unsaved change was made on this disk, so no second clock has dated it. */
    uint32_t fixed_rank;    /* The rank of the version that is about to be published, or 0 for the usual rank. */

    struct gn_folder_base stored_base; /* The base when the row was loaded. */
    bool stored_live;                  /* True if the path counted in its parent's `live_children` then. */
    bool stored_full, stored_short;    /* The table that held the row then, if any. */
};

#endif
