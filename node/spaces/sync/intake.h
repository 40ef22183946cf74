/* node/spaces/sync/intake.h - validates and stores the items that other members send.
 *
 * An item (overlay/spaces/group.h) has one signature, but each of its entries is validated separately. The result for
 * an item is the most serious error among its entries, so some entries may have been stored despite an error. An entry
 * that is stale or has expired determines the result only if all entries are such entries. The errors are those of
 * gn_kv_item_decode, of gn_kv_judge and of the store. All functions must be called on the event loop's thread.
 */
#ifndef GN_NODE_SPACES_SYNC_INTAKE_H
#define GN_NODE_SPACES_SYNC_INTAKE_H

#include "node/spaces/replica/store.h"
#include "overlay/spaces/whole.h"

struct gn_purge_sync;

/* The entries of an item that gn_intake_store stores. */
enum gn_intake_scope {
    GN_INTAKE_ALL,       /* All entries. A full store gives the deletions a batch of their own. */
    GN_INTAKE_DELETIONS, /* Only those deletions. */
    GN_INTAKE_PINNED,    /* All entries, in the batch of gn_spaces_store_pin. */
};

struct gn_intake {
    struct gn_kv_item item;
    const struct gn_purge_sync *purge; /* NULL for a push and for gossip. */
    enum gn_intake_scope scope;
    bool is_verified;           /* True if the caller has already verified the signature. */
    const struct gn_id *hashes; /* The hashes of the present entries in order, or NULL if they are unknown. */
    /* 0 unless this node is an owner that collects the entries of the item's writer, whose revocation is in progress.
     * The entries up to this date are then signed again with the writer's heir key. */
    gn_wall_s adopts_until;
    gn_wall_s shared_date; /* The sender's shared date (dates.h), or 0. */
    size_t stored;         /* Set by gn_intake_store to the number of entries that it has stored. */
    uint64_t latest;       /* Raised by gn_intake_store to the latest version among those entries. */
};

/* Returns GN_OK if gn_intake_store would store an entry, assuming that the signature is valid. Stores nothing. */
GN_MUST_CHECK enum gn_err gn_intake_weigh(struct gn_replica *r, const struct gn_intake *in);
/* Returns true if the replica would accept entry `index`, assuming that the signature is valid, and decodes that entry.
 */
bool gn_intake_accepts(struct gn_replica *r, struct gn_kv_entry *out, const struct gn_intake *in, unsigned index);
/* Finds out whether storing the item would add a part of a batch to the replica. */
enum gn_kv_arrival gn_intake_classify(struct gn_replica *r, const struct gn_intake *in);
/* Fills `leaves` as gn_kv_item_hash does, but uses in->hashes if they are known. */
void gn_intake_hash(const struct gn_replica *r, const struct gn_intake *in, struct gn_id *leaves);
/* Writes the acceptable entries to the open batch. The item must not point into the store. */
GN_MUST_CHECK enum gn_err gn_intake_store(struct gn_replica *r, struct gn_intake *in);

/* Works like gn_kv_entry_decode, but also returns GN_E_MALFORMED if the value is too large for the space. */
GN_MUST_CHECK enum gn_err gn_intake_decode(const struct gn_replica *r, struct gn_kv_entry *out, struct gn_slice bytes);

#endif
