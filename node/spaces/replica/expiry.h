/* node/spaces/replica/expiry.h - removes old tombstones, and reports expired keys as changes.
 *
 * A watch must report an expired key as a change, although no node has written the key. The unchanged entry
 * therefore gets a new change number in this replica. A watcher that resumes from an older cursor then sees the
 * expiry, too.
 */
#ifndef GN_NODE_SPACES_REPLICA_EXPIRY_H
#define GN_NODE_SPACES_REPLICA_EXPIRY_H

#include "node/spaces/replica/store.h"

/* The owner sets `env` and `store`, which are borrowed. The other fields start as zero. */
struct gn_spaces_expiry {
    const struct gn_spaces_env *env;
    struct gn_spaces_store *store;
    struct gn_space_due passed; /* The last row that the current pass over the expiry index has examined, or zero. */
    uint64_t kept;              /* Number of rows that the current or last pass has kept. */
    uint64_t change;            /* The store's last change at the start of that pass. */
    bool has_freed;             /* True if the current pass has removed anything. */
    bool awaits_clock; /* True if that pass has kept an expired entry, because no peer has confirmed the time. */
    char advice[176];  /* The text for gn_spaces_store_set_advice. */
    enum gn_err last_err;
    gn_time_us pass_ended;
    unsigned halvings; /* Number of times that a batch of this pass has not fitted into the reserve of a full store. */
    /* Position in the expiry index of the last key whose expiry was reported to watches. It is zero until it has
     * been loaded. */
    struct gn_space_due cursor;
    gn_time_us retry_at;
    struct gn_spaces_waiter saving; /* Waits until `cursor` is on disk. */
};

/* Discards entries whose retention time has passed, and records newly expired keys as changes. */
void gn_spaces_expiry_tick(struct gn_spaces_expiry *x);

#endif
