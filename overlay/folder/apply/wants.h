/* overlay/folder/apply/wants.h - the content that the engine has requested, and the paths that wait for content or a
 * scan.
 *
 * A staging file is named after the path that has requested it. A path therefore has at most one staging file, and each
 * version reuses the blocks of the previous one, even after a restart. An interrupted download follows a rename.
 */
#ifndef GN_OVERLAY_FOLDER_APPLY_WANTS_H
#define GN_OVERLAY_FOLDER_APPLY_WANTS_H

#include "overlay/folder/local.h"

struct gn_folder_wants {
    struct gn_folder_local local;
    struct gn_map wants;     /* Open requests and staged files, by root. Surplus staged files are forgotten. */
    struct gn_map occupants; /* Maps the id of a path to the root in `wants` that uses its staging file. */
    gn_time_us sweep_at;     /* While paths are unfinished, litter is not deleted before this time. */
    uint32_t open;           /* Number of requests without an answer. */
    uint64_t open_bytes;
    bool has_answers;   /* Some answers have not been processed. */
    bool has_abandoned; /* Some open requests may have lost their last path. */
    bool has_litter;    /* GN_FOLDER_TMP_DIR may contain files that nothing needs. */
};

void gn_folder_wants_init(struct gn_folder_wants *w, const struct gn_folder_local *local);
void gn_folder_wants_fini(struct gn_folder_wants *w);

/* Returns the staging file of `root` in scratch memory if the content has arrived, and otherwise NULL. */
const char *gn_folder_wants_staged(struct gn_folder_wants *w, const struct gn_folder_root *root);
/* Returns the content that uses the staging file of `path`, or NULL. A request for `path` may overwrite that file. */
const struct gn_folder_root *gn_folder_wants_occupant(const struct gn_folder_wants *w, const char *path);
/* Returns the version in the finished staging file of `path` if the file has since grown to `version`, and otherwise
 * NULL. The result has only a content and a stamp. */
const struct gn_folder_record *gn_folder_wants_finished_start(const struct gn_folder_wants *w, const char *path,
                                                              const struct gn_folder_record *version);
/* Forgets a staging file, because it has moved or is unusable. */
void gn_folder_wants_drop(struct gn_folder_wants *w, const struct gn_folder_root *root);
/* Makes the row's path wait for the content of `version`, and requests the content if necessary. Returns false if
 * GN_FOLDER_FETCHES_MAX requests are open. */
bool gn_folder_wants_request(struct gn_folder_wants *w, const struct gn_folder_row *row,
                             const struct gn_folder_record *version);
/* Requests a scan of `path`, and makes the path wait for it. */
void gn_folder_wants_await_scan(struct gn_folder_wants *w, const char *path);
/* Ends the wait of `path`, if it has one. */
void gn_folder_wants_stop_waiting(struct gn_folder_wants *w, const char *path);
/* Queues the paths that wait for a scan, and also those that wait for content if `all` is true. */
void gn_folder_wants_requeue(struct gn_folder_wants *w, bool all);

/* Records an answer in memory. */
void gn_folder_wants_answer(struct gn_folder_wants *w, const struct gn_folder_root *root, enum gn_err result);
/* Queues the paths whose content has arrived, and reports the paths whose request has failed. */
void gn_folder_wants_process_answers(struct gn_folder_wants *w);
/* Cancels the requests that no path waits for, and deletes litter. Call this when the planner's queue is empty. */
void gn_folder_wants_tidy(struct gn_folder_wants *w);

#endif
