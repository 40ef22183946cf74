/* node/spaces/sync/verify.h - verifies the signatures of received items in batches, on worker threads.
 *
 * Verifying a signature costs several times as much as all other work on an entry. On the event loop's thread, the
 * first sync of a large space with one signature for each entry would block the node for a minute. All functions must
 * be called on the event loop's thread.
 */
#ifndef GN_NODE_SPACES_SYNC_VERIFY_H
#define GN_NODE_SPACES_SYNC_VERIFY_H

#include "node/spaces/env.h"
#include "node/spaces/replica/store.h"

#define GN_VERIFY_BATCH_MAX 256U /* Entries per batch. Verifying or storing this many takes a few milliseconds. */

struct gn_verify_batch {
    struct gn_list_node node;
    struct gn_job job;
    struct gn_verifier *verifier;
    void *owner;
    struct gn_id space;
    const struct gn_crypto *crypto;
    size_t len, hashes_len, bytes_len, bytes_cap;
    struct {
        struct gn_slice bytes;
        struct gn_id *hashes; /* The hashes of a valid item's present entries, in order. */
        bool is_valid;
    } items[GN_VERIFY_BATCH_MAX];
    struct gn_id hashes[GN_VERIFY_BATCH_MAX];
    uint8_t bytes[];
};

struct gn_verifier {
    const struct gn_spaces_env *env;
    void (*done)(struct gn_verify_batch *batch); /* Takes the batch, and frees it with env->alloc. */
    struct gn_list queue;                        /* Batches that are waiting for a worker thread. */
    unsigned running;
};

void gn_verifier_init(struct gn_verifier *v, const struct gn_spaces_env *env, void (*done)(struct gn_verify_batch *));
/* Finishes the batches that no worker has started, without verifying them. */
void gn_verifier_close(struct gn_verifier *v);

/* Creates an empty batch with room for an item of `item_len` bytes. The replica must exist until the batch is done.
 * Returns NULL if there is no memory. */
struct gn_verify_batch *gn_verifier_begin(struct gn_verifier *v, const struct gn_replica *replica, size_t item_len,
                                          void *owner);
/* Takes the owner's last batch out of the queue, so that more items can be added. Returns NULL if there is none. */
struct gn_verify_batch *gn_verifier_reopen(struct gn_verifier *v, const void *owner);
/* Copies a well-formed item into the batch. Returns false if the item does not fit. */
bool gn_verifier_add(struct gn_verify_batch *batch, struct gn_slice item);
/* Takes the batch and verifies it. If `may_finish` is true, a small batch is done before this function returns. */
void gn_verifier_submit(struct gn_verify_batch *batch, bool may_finish);

#endif
