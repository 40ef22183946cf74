/* node/files/eviction.h - fetched copies in the node's own folder: how much room they may take, and which leave first.
 *
 * Life: gn_files_keep_new .. gn_files_keep_free; a cleaning from gn_files_keep_clean until `done`, or cancelled.
 * Threads: the loop's; folders are read on the pool. Purity: none.
 *
 * What was not used for the longest time goes first. What is pinned stays. What nobody else is found to have, whole,
 * and keeps for a while, stays too, unless the cleaning is told to remove it all the same. Files that lie where the
 * user put them are never touched.
 */
#ifndef GN_NODE_FILES_EVICTION_H
#define GN_NODE_FILES_EVICTION_H

#include "node/files/channel.h"
#include "node/files/unshare.h"

struct gn_files_eviction;

enum gn_files_eviction_result {
    GN_FILES_REMOVED,   /* or would be, in a dry run */
    GN_FILES_ONLY_HERE, /* nobody else has all of it and will keep it, or another node counts on this copy */
};

/* One cleaning; embedded in what asked for it. */
struct gn_files_clean {
    struct gn_list_node node;
    uint64_t max_bytes; /* bytes that may stay */
    bool dry;           /* only say what would be removed */
    bool force;         /* also what nobody else has */
    /* Both may be NULL. item is borrowed for the call. */
    void (*decided)(struct gn_files_clean *c, const struct gn_files_item *item, enum gn_files_eviction_result result);
    /* The last call. OK: what is left has room. QUOTA: it does not. CLOSED, NO_MEMORY. */
    void (*done)(struct gn_files_clean *c, enum gn_err err);
};

GN_MUST_CHECK enum gn_err gn_files_eviction_new(struct gn_files_eviction **out, const struct gn_files_env *env,
                                                struct gn_files_pool *pool, struct gn_files_catalog *catalog,
                                                const struct gn_files_unsharer *unsharer, struct gn_files_parts *parts);
void gn_files_eviction_close(struct gn_files_eviction *k); /* ends all cleanings with CLOSED */
void gn_files_eviction_free(struct gn_files_eviction *k);
bool gn_files_eviction_tick(struct gn_files_eviction *k); /* true: one is at work */

/* `asker` wants to remove its copy. True: ours stays for GN_FILE_WIRE_PROMISE, whatever is cleaned without force. */
bool gn_files_eviction_promise(struct gn_files_eviction *k, const struct gn_id *content, const struct gn_id *peer);
/* Bytes that such copies take. */
uint64_t gn_files_cached_bytes(struct gn_files_catalog *catalog);
/* Begins when those before it are done. */
void gn_files_eviction_start(struct gn_files_eviction *k, struct gn_files_clean *c);
void gn_files_eviction_cancel(struct gn_files_eviction *k,
                              struct gn_files_clean *c); /* no `done`. One that has ended is fine */

#endif
