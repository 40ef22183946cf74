/* node/folders/driver.h - connects the engine of one folder to the real disk, its database and inotify.
 *
 * The driver turns messages and file system events into calls of the engine, and the engine's outputs into messages.
 * All functions block, and must be called on the folder's worker thread.
 */
#ifndef GN_NODE_FOLDERS_DRIVER_H
#define GN_NODE_FOLDERS_DRIVER_H

#include <stdatomic.h>

#include "node/folders/message.h"
#include "node/folders/state.h"
#include "node/folders/watch.h"
#include "overlay/folder/engine.h"
#include "rpc/api/folders.h"
#include "storage/folder/lmdb_folder.h"

#define GN_FOLDERS_TEXT_BYTES 262144U /* Space for the texts of a list. A list ends early if they do not fit. */

struct gn_folders_trash_list {
    char path[GN_FOLDER_PATH_MAX + 1U]; /* The path of the request, which is the start of a message's data. */
    struct gn_api_folder_trashed items[GN_API_FOLDER_TRASH_MAX];
    size_t len, text_len;
    bool more;
    char text[GN_FOLDERS_TEXT_BYTES];
};

struct gn_folders_conflict_list {
    struct gn_api_folder_conflict items[GN_API_FOLDER_CONFLICTS_MAX];
    size_t len, text_len;
    uint64_t total;
    char text[GN_FOLDERS_TEXT_BYTES];
};

struct gn_folders_comparison {
    char path[GN_FOLDER_PATH_MAX + 1U]; /* The path of the request, which is the start of a message's data. */
    struct gn_folder_side original, copy;
    struct gn_api_folder_comparison result; /* Points into the two sides. */
};

struct gn_folders_problem_list {
    struct gn_api_folder_problem items[GN_API_FOLDER_PROBLEMS_MAX];
    enum gn_folders_cause cause; /* Summarizes the problems for other members. */
    size_t len, text_len;
    char text[GN_FOLDERS_TEXT_BYTES / 4U];
};

struct gn_folders_rewind {
    char path[GN_FOLDER_PATH_MAX + 1U]; /* The path of the request, which is the start of a message's data. */
    bool dry_run, force;
    struct gn_folders_problem_list skipped;
    uint64_t removed, skipped_total;
    struct gn_api_folder_change changes[GN_API_FOLDER_CHANGES_MAX];
    size_t changes_len, text_len;
    char text[GN_FOLDERS_TEXT_BYTES];
};

struct gn_folders_driver_config {
    const struct gn_alloc *alloc; /* The allocator, which must be thread-safe. */
    struct gn_blob_guard *guard;  /* The node's secret files, which are not synced. May be NULL. */
    struct gn_group_cache *group_cache;
    struct gn_commit_meter *meter; /* May be NULL. */
    const char *root, *db_path;
    struct gn_id folder, member;
    bool writable, joined; /* See struct gn_folder_config. */
    bool is_successor;     /* See struct gn_folder_config. */
    uint64_t removed_ms;   /* See struct gn_folder_config. */
    bool is_paused;        /* The worker discards the index, and only runs surveys. */
    bool is_new;           /* The folder was just added or joined, so the repair of its database is not reported. */
    uint64_t trash_age_s, trash_size;
    struct gn_slice only;
};

struct gn_folders_driver;

/* Opens the database and creates the engine. Borrows `watch`, `cancel` and the pointers in `config`. Returns the errors
 * of gn_lmdb_folder_open, with details in `why`. */
GN_MUST_CHECK enum gn_err gn_folders_driver_new(struct gn_folders_driver **out, char why[GN_LMDB_STORE_WHY_MAX],
                                                const struct gn_folders_driver_config *config,
                                                struct gn_folders_watch *watch, const atomic_bool *cancel);
void gn_folders_driver_free(struct gn_folders_driver *d); /* `d` may be NULL. */

/* Handles the list `in`, reads file system events, and runs the engine once if it is due. Commands that wait for a scan
 * stay in `in`. Appends requests and responses to `out`. Returns GN_E_NO_MEMORY if a message was lost, and
 * GN_E_CORRUPT if the database is damaged. The driver must then be freed. */
GN_MUST_CHECK enum gn_err gn_folders_driver_run(struct gn_folders_driver *d, struct gn_list *in, struct gn_list *out);
/* Returns the time at which gn_folders_driver_run must be called, even without messages or events. */
gn_time_us gn_folders_driver_deadline(const struct gn_folders_driver *d);

void gn_folders_driver_status(const struct gn_folders_driver *d, struct gn_folder_status *out);
/* Returns true once GN_FOLDERS_LOADED has been handled. The engine takes no step before that message. */
bool gn_folders_driver_is_loaded(const struct gn_folders_driver *d);
/* Returns the number of changes of the index that the engine has not accepted yet. */
size_t gn_folders_driver_backlog(const struct gn_folders_driver *d);
/* Lists the paths that have problems. The caller frees the list. Returns NULL if there is no memory. */
struct gn_folders_problem_list *gn_folders_driver_problems(struct gn_folders_driver *d);
struct gn_lmdb_folder *gn_folders_driver_db(const struct gn_folders_driver *d);

#endif
