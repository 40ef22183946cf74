/* node/spaces/replica/purged_keys.h - remembers the names of purged keys while a client lists the replica.
 *
 * A listing ends with the changes since its first page, and a full store purges a deletion sooner than a client can
 * read it. Delaying the purge would make writes fail, so the names stay in memory instead. All functions must be called
 * on the event loop's thread.
 */
#ifndef GN_NODE_SPACES_REPLICA_PURGED_KEYS_H
#define GN_NODE_SPACES_REPLICA_PURGED_KEYS_H

#include "node/spaces/replica/store.h"

#define GN_PURGED_KEYS_TIME GN_SECONDS(60)
#define GN_PURGED_KEYS_BYTES ((size_t)4 << 20U) /* At this size, the older half of a replica's names is dropped. */

/* This must precede all other calls. Returns GN_E_NO_MEMORY on failure. */
GN_MUST_CHECK enum gn_err gn_purged_keys_open(struct gn_replica *r);
void gn_purged_keys_close(struct gn_replica *r); /* Does nothing unless gn_purged_keys_open has succeeded. */

/* Starts or continues to remember names, until GN_PURGED_KEYS_TIME has passed without another call. */
void gn_purged_keys_note_reader(struct gn_replica *r);
void gn_purged_keys_tick(struct gn_replica *r);
/* Call this before gn_lmdb_space_discard removes `row`, which is an entry or the record of a removal. */
void gn_purged_keys_add(struct gn_replica *r, const struct gn_space_entry *row);

/* Works like gn_replica_events, but also visits each remembered key as the record of a removal. Returns the errors of
 * gn_replica_check_cursor, unless all deletions that the store has forgotten since `after` are remembered. */
GN_MUST_CHECK enum gn_err gn_purged_keys_events(struct gn_replica *r, uint64_t after, gn_space_visit_fn visit,
                                                void *data);

#endif
