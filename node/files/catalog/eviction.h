/* node/files/catalog/eviction.h - evicts fetched files from the data folder.
 *
 * The least recently used item is evicted first. Pinned items are never evicted. Unless eviction is forced, an item
 * is evicted only if a peer has all of it and promises to keep it. Files outside the data folder are never deleted.
 * All functions must be called on the event loop's thread.
 */
#ifndef GN_NODE_FILES_CATALOG_EVICTION_H
#define GN_NODE_FILES_CATALOG_EVICTION_H

#include "node/files/catalog/unshare.h"
#include "node/files/fetch/channel.h"
#include "node/files/ops.h"

struct gn_files_eviction;

enum gn_files_eviction_result {
    GN_FILES_REMOVED,   /* The item was evicted, or would have been in a dry run. */
    GN_FILES_ONLY_HERE, /* The item stays, because no peer promised to keep it or a peer relies on this copy. */
};

/* A request to clean up the data folder. The caller owns the struct until `done` is called or the request is
 * cancelled. */
struct gn_files_clean {
    struct gn_list_node node;
    uint64_t max_bytes; /* Eviction stops when the cached files take at most this many bytes. */
    bool dry;           /* Only report the items that would be evicted. */
    bool force;         /* Also evict items that no peer has. */
    /* Called with the decision about each item that was considered for eviction. `item` is valid only during the
     * call. The callback may be NULL. */
    void (*decided)(struct gn_files_clean *c, const struct gn_files_item *item, enum gn_files_eviction_result result);
    /* Called when the clean-up ends. May be NULL. `err` is GN_OK on success, and GN_E_QUOTA if too little could be
     * evicted. Other errors are GN_E_CLOSED and GN_E_NO_MEMORY. */
    void (*done)(struct gn_files_clean *c, enum gn_err err);
};

GN_MUST_CHECK enum gn_err gn_files_eviction_new(struct gn_files_eviction **out, const struct gn_files_env *env,
                                                struct gn_files_catalog *catalog,
                                                const struct gn_files_unsharer *unsharer, struct gn_files_parts *parts);
void gn_files_eviction_close(struct gn_files_eviction *k); /* Ends all clean-ups with GN_E_CLOSED. */
void gn_files_eviction_free(struct gn_files_eviction *k);
/* Advances the current clean-up. Returns true while any clean-up is queued. */
bool gn_files_eviction_tick(struct gn_files_eviction *k);

/* Handles a request from a peer that wants to evict its copy. Returns true if this node promises not to evict the
 * content for GN_FILE_WIRE_PROMISE. A forced clean-up ignores the promise. */
bool gn_files_eviction_promise(struct gn_files_eviction *k, const struct gn_id *content, const struct gn_id *peer);
/* Returns the total size of the files that were fetched into the data folder. */
uint64_t gn_files_cached_bytes(struct gn_files_catalog *catalog);
/* Queues a clean-up, which starts when all earlier clean-ups have ended. */
void gn_files_eviction_start(struct gn_files_eviction *k, struct gn_files_clean *c);
/* Cancels a clean-up without calling `done`. Does nothing if the clean-up has ended. */
void gn_files_eviction_cancel(struct gn_files_eviction *k, struct gn_files_clean *c);

#endif
