/* node/spaces/replica/hidden.h - reads the entries in which the members of a space keep their own metadata.
 *
 * A hidden entry replicates like any other entry, but no client can see or write it. Its key (overlay/spaces/hidden.h)
 * and its value are never encrypted, so a storage-only replica can read them. gn_writes_hidden writes such an entry.
 * Data that is read stays valid until the next call on the store.
 */
#ifndef GN_NODE_SPACES_REPLICA_HIDDEN_H
#define GN_NODE_SPACES_REPLICA_HIDDEN_H

#include "node/spaces/replica/store.h"
#include "overlay/spaces/hidden.h"

/* Reads the entry with this key, which may be a tombstone. Returns GN_E_NOT_FOUND if there is none. */
GN_MUST_CHECK enum gn_err gn_hidden_get(struct gn_replica *r, struct gn_kv_entry *out,
                                        const struct gn_kv_hidden_key *key);

/* Receives a hidden entry, which may be a tombstone, and its row. Must not call the store. */
typedef void (*gn_hidden_visit_fn)(void *data, const struct gn_kv_entry *e, const struct gn_space_entry *row);
/* Visits all hidden entries. Returns the errors of the store. */
GN_MUST_CHECK enum gn_err gn_hidden_list(struct gn_replica *r, gn_hidden_visit_fn visit, void *data);

/* Works like gn_replica_count, but neither the number nor `*mark` covers the hidden entries. */
uint64_t gn_hidden_count_others(struct gn_replica *r, uint64_t *mark);

#endif
