/* node/spaces/sync/outgoing.h - reads a replica's changes as items that can be sent to other members. */
#ifndef GN_NODE_SPACES_SYNC_OUTGOING_H
#define GN_NODE_SPACES_SYNC_OUTGOING_H

#include "node/spaces/replica/store.h"

struct gn_outgoing {
    /* Returns true if the entry in `row` should be sent. Its whole group is then sent, once. Must not call the store.
     */
    bool (*select)(void *data, const struct gn_space_entry *row);
    /* Receives an item that has `entries` entries. Returns false to stop before this item. Must not call the store. */
    bool (*add)(void *data, struct gn_slice item, size_t entries);
    void *data;
    uint64_t change; /* The walk starts after this change number, and advances it past each row that it has handled. */
    uint64_t after;  /* The change number at which the delivery starts, which may take several walks. */
    bool has_earlier_changes; /* True if the receiver is known to have this node's writes up to `after`. */
    size_t rows_left;         /* The walk stops after examining this many rows. */
    bool is_stopped;          /* Set to true if `add` has stopped the walk. */
    /* A receiver stores the parts of batches (overlay/spaces/whole.h) only if one delivery has all of them. The walk
     * sets the remaining fields, which start as zero. It omits the parts that other nodes have written. */
    bool has_parts;   /* True if an added item has a part of a batch. */
    bool needs_sync;  /* True if only a sync can deliver the batches of these changes whole. */
    uint64_t version; /* The version of the last batch with several groups. */
    /* The last point before such a batch. If the walk has stopped, its items up to that point can be delivered alone.
     */
    struct gn_outgoing_boundary {
        uint64_t change;
        size_t items;
    } boundary;
    size_t items; /* The number of added items. */
};

/* Walks through the replica's changes in order. Returns the errors of the store. */
GN_MUST_CHECK enum gn_err gn_outgoing_walk(struct gn_outgoing *out, struct gn_replica *r, const struct gn_alloc *alloc);

/* Returns true if the items before out->boundary contain their batches whole. */
bool gn_outgoing_may_end_at_boundary(const struct gn_outgoing *out, const struct gn_replica *r);

#endif
