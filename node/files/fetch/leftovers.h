/* node/files/fetch/leftovers.h - finds the part files that failed downloads have kept for a later attempt.
 *
 * All functions must be called on the event loop's thread.
 */
#ifndef GN_NODE_FILES_FETCH_LEFTOVERS_H
#define GN_NODE_FILES_FETCH_LEFTOVERS_H

#include "node/files/env.h"
#include "storage/blob/blob_state.h"

/* Maximum number of tracked part files. Further ones are found at a later start. */
#define GN_FILES_LEFTOVERS_MAX 256U

struct gn_files_leftover_ids {
    size_t len;
    struct gn_id ids[GN_FILES_LEFTOVERS_MAX];
};

/* The owner sets `env`, and leaves the other fields zero. */
struct gn_files_leftovers {
    const struct gn_files_env *env;
    struct gn_job work;
    struct gn_files_leftover_ids known, found; /* Only the worker thread uses `found` while it scans. */
};

/* Starts to scan the blob folder for the downloads of earlier runs. */
void gn_files_leftovers_scan(struct gn_files_leftovers *l);
void gn_files_leftovers_add(struct gn_files_leftovers *l, const struct gn_id *id);
/* Reads the state of the next part file that still exists. *cursor must start at 0. Returns false at the end. */
bool gn_files_leftovers_next(struct gn_files_leftovers *l, struct gn_blob_state *out, size_t *cursor);

#endif
