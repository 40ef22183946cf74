/* overlay/folder/index/tree.h - the folder's directory as a whole: its marker, its properties, and durable commits.
 *
 * The marker GN_FOLDER_MARKER names the folder, a random epoch and the database's generation. It advances before every
 * commit that changes a base. A disk that was swapped, or restored from a backup, therefore has a marker that differs
 * from the database or is older, and its missing files are never mistaken for deletions.
 */
#ifndef GN_OVERLAY_FOLDER_INDEX_TREE_H
#define GN_OVERLAY_FOLDER_INDEX_TREE_H

#include "base/map.h"
#include "base/time.h"
#include "overlay/folder/index/row.h"
#include "overlay/folder/index/store.h"

#define GN_FOLDER_STEP_PATHS 4096U                  /* Paths that one step scans, and paths that it plans. */
#define GN_FOLDER_STEP_BYTES (UINT64_C(256) << 20U) /* A step starts to read no further file after this many bytes. */

struct gn_folder_tree {
    struct gn_folder_disk disk;
    struct gn_folder_store *store;
    struct gn_id folder;
    gn_time_us now;        /* The time of the current step. */
    uint64_t bytes_read;   /* Bytes that the current step has hashed. */
    uint64_t damage_found; /* Number of files that were found to be damaged in this run. */
    int64_t granularity_ns;
    const char *missing;       /* The reason why the directory cannot be used, or NULL. */
    enum gn_err missing_error; /* The error behind `missing`. */
    bool protects_all;         /* The umask protects every new path, as 027 does. */
    bool newer;                /* The marker was far ahead, so the database was restored from a backup. */
    bool folds_names;          /* The disk treats some different names as equal. */
    bool stores_attributes;    /* The disk reports the modes and times that were set. */
    bool stores_modes;         /* The disk stores permissions. Otherwise they come from its mount options. */
    bool probed;               /* False if an error interrupted gn_folder_tree_probe. */
    gn_time_us probed_at;
    int64_t clock_offset_s;   /* The wall-clock time minus the monotonic time, before any recent setback. */
    gn_time_us setback_until; /* A clock that is still set back at this time counts as correct. */
    bool lacks_exchange;
    bool polling;             /* A directory could not be watched. */
    struct gn_map listed;     /* Ids of the directories that the step has listed, and of their entries. */
    struct gn_buffer touched; /* Paths to sync before the next commit, as consecutive strings. */
    size_t touched_len;       /* The number of those paths, including duplicates. */
};

void gn_folder_tree_init(struct gn_folder_tree *t, struct gn_folder_store *store, const struct gn_folder_disk *disk,
                         const struct gn_id *folder);
void gn_folder_tree_fini(struct gn_folder_tree *t);

/* Updates `wall_s` of the store. gn_folder_tree_open does so too. */
void gn_folder_tree_read_clock(struct gn_folder_tree *t);
/* Checks the marker, and creates the engine's directories. Returns false and sets `missing` if the disk is unusable. */
bool gn_folder_tree_open(struct gn_folder_tree *t);
/* Makes the existing root the folder's directory, by writing a marker with a new non-zero `epoch`. */
bool gn_folder_tree_claim(struct gn_folder_tree *t, uint64_t epoch);
/* Returns true if another folder has synced the directory before. */
bool gn_folder_tree_has_other_marker(struct gn_folder_tree *t);
/* Finds out whether the disk stores attributes, and whether it folds case or normalizes Unicode. */
void gn_folder_tree_probe(struct gn_folder_tree *t);

/* Makes the trash look like a repository of its own, which "git clean -x" leaves alone. */
void gn_folder_tree_guard_trash(struct gn_folder_tree *t);

/* Notes that `path`, or the directory that contains it, must be durable before the database describes it. */
void gn_folder_tree_touch(struct gn_folder_tree *t, struct gn_slice path);
void gn_folder_tree_touch_parent(struct gn_folder_tree *t, const char *path);
/* Ends the store's transaction. If the transaction describes the disk, first checks and advances the marker and syncs
 * the touched paths. Returns false if the transaction was aborted. */
bool gn_folder_tree_commit(struct gn_folder_tree *t);

/* Works like the disk's `stat`, but reports an absent path as the kind GN_FOLDER_ABSENT. */
enum gn_err gn_folder_tree_stat(struct gn_folder_tree *t, const char *path, struct gn_folder_stat *out);
/* Works like gn_folder_tree_stat, but a path is absent unless the disk spells it in exactly the same way. */
enum gn_err gn_folder_tree_stat_exact(struct gn_folder_tree *t, const char *path, struct gn_folder_stat *out);
/* Appends the directory's names to `names` as consecutive strings, and sets `*count`. */
enum gn_err gn_folder_tree_list(struct gn_folder_tree *t, const char *dir, struct gn_buffer *names, size_t *count);
enum gn_err gn_folder_tree_hash(struct gn_folder_tree *t, const char *path, struct gn_folder_root *root,
                                struct gn_folder_stat *st);
/* Calls the disk's `inherit_attributes`, or `set_attributes` if `like` is NULL. A disk that stores no permissions may
 * refuse them. */
enum gn_err gn_folder_tree_set_attributes(struct gn_folder_tree *t, const char *path, const char *like, uint8_t mode,
                                          int64_t mtime_ns);
/* Renames a path, and touches both parents. Does nothing if the store has failed. */
enum gn_err gn_folder_tree_rename(struct gn_folder_tree *t, const char *from, const char *to);
/* Returns true if `time_ns` is so close to the present that a further write might not change the timestamp. The
 * interval is at least `at_least_ns`. */
bool gn_folder_tree_is_recent(const struct gn_folder_tree *t, int64_t time_ns, int64_t at_least_ns);

/* Compares two fingerprints. Only the kind and the mode count for a directory. GN_FOLDER_MODE_PROTECTED does not count,
 * because the fingerprints that 0.9.0 has stored lack it. */
bool gn_folder_stat_eq(const struct gn_folder_stat *a, const struct gn_folder_stat *b);
/* Compares two fingerprints without the ctime, which a rename changes. */
bool gn_folder_stat_eq_moved(const struct gn_folder_stat *a, const struct gn_folder_stat *b);

#endif
