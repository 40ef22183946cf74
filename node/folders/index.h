/* node/folders/index.h - carries batches of records between a folder's space and its worker.
 *
 * A batch is stored under its hash in hexadecimal. All functions must be called on the event loop's thread.
 */
#ifndef GN_NODE_FOLDERS_INDEX_H
#define GN_NODE_FOLDERS_INDEX_H

#include "node/folders/worker.h"
#include "node/spaces/attachment.h"

struct gn_folders_index;

/* Starts to send all batches of the space to `worker`. Borrows all arguments. Returns NULL if there is no memory. */
struct gn_folders_index *gn_folders_index_new(const struct gn_alloc *alloc, struct gn_attachment *space,
                                              struct gn_folders_worker *worker);
void gn_folders_index_free(struct gn_folders_index *x); /* `x` may be NULL. */

/* Takes a GN_FOLDERS_PUBLISH or GN_FOLDERS_RETRACT request, which gn_folders_index_pump writes to the space. */
void gn_folders_index_queue(struct gn_folders_index *x, struct gn_folders_message *m);
/* Starts the next write, continues the delivery of batches, and reports finished syncs to the worker. With
 * `needs_sync`, also requests a sync with the reachable members. */
void gn_folders_index_pump(struct gn_folders_index *x, const struct gn_attachment_view *view, bool needs_sync);
/* Returns true if requests have not been written yet. */
bool gn_folders_index_is_busy(const struct gn_folders_index *x);
/* Returns true if a batch has left the space since the last sync. The engine publishes or drops the batch's records
 * only after the next sync, so equal replicas do not yet mean equal trees. */
bool gn_folders_index_awaits_sync(const struct gn_folders_index *x);
/* Returns why the last write has failed, or "". A failed write is repeated. */
const char *gn_folders_index_fault(const struct gn_folders_index *x);

#endif
