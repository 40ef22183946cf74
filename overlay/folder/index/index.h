/* overlay/folder/index/index.h - the rows of all paths, the tables that are derived from them, and the planner's queue.
 *
 * The records of a row form a set that only grows, except that obsolete records are dropped. The order in which records
 * arrive therefore does not matter. Rows are loaded into scratch memory. Saving a row can change the rows of its
 * parents, so a caller must not hold one row while it saves another.
 *
 * A row that holds only a removal is stored in GN_FOLDER_T_REMOVED, so a cursor over GN_FOLDER_T_ROWS does not visit
 * it.
 */
#ifndef GN_OVERLAY_FOLDER_INDEX_INDEX_H
#define GN_OVERLAY_FOLDER_INDEX_INDEX_H

#include "overlay/folder/index/actors.h"
#include "overlay/folder/index/row.h"

#define GN_FOLDER_ROW_RECORDS_MAX 400U /* Further concurrent records of one path are dropped and reported. */

/* The second byte of a key in the queue. A new directory may be the new name of a removed one, so it precedes the
 * removals. New files follow them, so that a moved file is found in the trash. */
enum gn_folder_priority {
    GN_FOLDER_PRIORITY_RULES,
    GN_FOLDER_PRIORITY_NEW_DIR,
    GN_FOLDER_PRIORITY_REMOVAL,
    GN_FOLDER_PRIORITY_STAGED,
    GN_FOLDER_PRIORITY_NORMAL,
};

/* The byte after the root in a key of GN_FOLDER_T_ROOTS. */
enum gn_folder_place { GN_FOLDER_IN_TRASH, GN_FOLDER_IN_TREE };

struct gn_folder_plan;

struct gn_folder_index {
    struct gn_folder_store *store;
    struct gn_folder_actors actors;
    uint64_t arrival; /* The serial number that dates the records that are being merged, or 0. */
    /* The ids of recently used directories. The length of a path selects its slot, and longer paths are not cached. */
    struct gn_folder_cached_dir {
        struct gn_folder_path_id id;
        size_t len;
        char path[256];
    } dirs[16];
};

/* Loads the row of `path`, which the row borrows. An unknown path has an empty row. */
void gn_folder_index_load(struct gn_folder_index *x, struct gn_folder_row *row, const char *path);
/* Loads the row that a rebuild has set aside, which must not be saved. Returns false if there is none. */
bool gn_folder_index_load_old(struct gn_folder_index *x, struct gn_folder_row *row, const char *path);
/* Stores a changed row, and queues every path that may need an action as a result. */
void gn_folder_index_save(struct gn_folder_index *x, struct gn_folder_row *row);

/* Brings a row of format 1 up to date. */
void gn_folder_index_migrate(struct gn_folder_index *x, struct gn_folder_row *row);
/* Adds one copy of `record` to the row in memory. All actors that the record mentions must be known. */
void gn_folder_index_add(struct gn_folder_index *x, struct gn_folder_row *row, const struct gn_folder_record *record);
/* Returns the row's entry for `record`, or NULL if the record is obsolete or unknown. */
struct gn_folder_row_record *gn_folder_index_find(const struct gn_folder_index *x, const struct gn_folder_row *row,
                                                  const struct gn_folder_record *record);

/* Returns true if the base is a directory that is believed to be on the disk. */
bool gn_folder_base_is_dir(const struct gn_folder_base *base);
/* Returns true if the parent of `path` is the root, or has such a base. */
bool gn_folder_index_has_parent(struct gn_folder_index *x, const char *path);
/* Returns the path of the row to which a cursor over gn_folder_key_children(GN_FOLDER_T_ROWS, dir) points. */
const char *gn_folder_index_child(struct gn_folder_index *x, const char *dir, const struct gn_folder_cursor *c);
/* Loads the row whose base most recently had the inode number. Returns false if there is none. */
bool gn_folder_index_by_inode(struct gn_folder_index *x, struct gn_folder_row *row, uint64_t inode);
/* Returns true if the plan needs content that neither the tree nor the trash is believed to have. */
bool gn_folder_index_lacks_goal(struct gn_folder_index *x, const struct gn_folder_plan *plan);
/* Calls `fn` for `path` and every path below it that has a base, parents first, until `fn` returns false. */
void gn_folder_index_walk(struct gn_folder_index *x, const char *path,
                          bool (*fn)(struct gn_folder_index *x, struct gn_folder_row *row, void *data), void *data);
/* Calls `fn` for the rows at and below `path`, parents first, including those of removed paths. */
void gn_folder_index_walk_rows(struct gn_folder_index *x, const char *path,
                               void (*fn)(void *data, const struct gn_folder_row *row), void *data);
/* Marks the bases of `path` and everything below it as missing. Directories that are missing already are skipped. */
void gn_folder_index_mark_missing(struct gn_folder_index *x, const char *path);
/* Erases the bases of `path` and everything below it, without publishing anything. `path` may be the root. */
void gn_folder_index_forget(struct gn_folder_index *x, const char *path);

void gn_folder_index_enqueue(struct gn_folder_index *x, const char *path, enum gn_folder_priority priority);
/* Returns true if the path is queued with the normal priority, waits or has failed. */
bool gn_folder_index_is_pending(struct gn_folder_index *x, const char *path);
/* Queues the row's path if it needs an action, or if it waits or has failed. */
void gn_folder_index_review(struct gn_folder_index *x, const struct gn_folder_row *row);
void gn_folder_index_review_path(struct gn_folder_index *x, const char *path);
void gn_folder_index_review_children(struct gn_folder_index *x, const char *dir);

#endif
