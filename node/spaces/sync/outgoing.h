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
    uint64_t change;  /* The walk starts after this change number, and advances it past each row that it has handled. */
    size_t rows_left; /* The walk stops after examining this many rows. */
    bool is_stopped;  /* Set to true if `add` has stopped the walk. */
};

/* Walks through the replica's changes in order. Returns the errors of the store. */
GN_MUST_CHECK enum gn_err gn_outgoing_walk(struct gn_outgoing *out, struct gn_replica *r, const struct gn_alloc *alloc);

#endif
