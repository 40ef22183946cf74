/* node/spaces/conflicts/undo_store.h - keeps the entries that another node has replaced, in case a removal undoes that.
 *
 * A node that has not learned of a rekey or revocation still accepts writes of the removed device. The entry that such
 * a write replaces may exist nowhere else, so its author keeps it for GN_KV_MARK_S as an auxiliary record under the
 * key's place. Renewals of the value extend that time (renewals.h). The author may have left or been restored, so
 * the other members keep the entry too. They cannot sign it again, and can only list it as a conflict.
 * A store that needs room keeps no such copies. Any member can start a purge (purge.h), so a store with room keeps
 * its copies then, together with the purged entry that has replaced them.
 *
 * A device that shares this node's write ticket can imitate this node's entries. The hash of such a received entry is
 * therefore recorded too, which costs nothing for local writes.
 */
#ifndef GN_NODE_SPACES_CONFLICTS_UNDO_STORE_H
#define GN_NODE_SPACES_CONFLICTS_UNDO_STORE_H

#include "node/spaces/replica/store.h"

/* Attaches this module's state to the replica, which frees it. Call this first. May return GN_E_NO_MEMORY. */
GN_MUST_CHECK enum gn_err gn_undo_store_open(struct gn_replica *r);

/* Returns true if this node has written `e`, with its current key or an earlier one. Data that was read from the
 * store stays valid. */
bool gn_undo_store_is_own(struct gn_replica *r, const struct gn_kv_entry *e);
/* Call this in an open batch, before the received entry `e` is stored in `slot`. May read `slot` again. Rolls
 * the batch back on an error. */
GN_MUST_CHECK enum gn_err gn_undo_store_keep(struct gn_replica *r, struct gn_replica_slot *slot,
                                             const struct gn_kv_entry *e);
/* Call this before a purge turns the value of `key` into a conflict. That counts as a deletion by the purge's `signer`,
 * so erasing the signer restores the value. `key` must not point into the store. Rolls the batch back on an error. */
GN_MUST_CHECK enum gn_err gn_undo_store_keep_withdrawn(struct gn_replica *r, struct gn_slice key,
                                                       const struct gn_id *signer);
/* Reads the kept entry for `place`, which is valid until the next call on the store. Returns false if there is none. */
bool gn_undo_store_find(struct gn_replica *r, struct gn_kv_entry *out, const uint8_t place[GN_KV_PLACE]);
/* Advances `place` to the next purged entry, and reads that entry. Returns GN_E_STALE if the entry has ended or its key
 * was written again, and GN_E_NOT_FOUND after the last entry. */
GN_MUST_CHECK enum gn_err gn_undo_store_next_purged(struct gn_replica *r, struct gn_kv_entry *out,
                                                    uint8_t place[GN_KV_PLACE]);
/* These three functions write to the caller's open transaction. Call the first before the entry at `place` is discarded
 * early, and the second after that entry was undone. The third removes copies until `*removed` reaches `limit`. */
GN_MUST_CHECK enum gn_err gn_undo_store_keep_purged(struct gn_replica *r, const uint8_t place[GN_KV_PLACE]);
GN_MUST_CHECK enum gn_err gn_undo_store_remove_purged(struct gn_replica *r, const uint8_t place[GN_KV_PLACE]);
GN_MUST_CHECK enum gn_err gn_undo_store_evict(struct gn_replica *r, size_t *removed, size_t limit);
/* Call this after the entry `removed` has left `place`. If that entry had replaced a third node's entry, lists the
 * latter as a conflict, which ends when its author restores it, unless the entry now at `place` has seen it. The slices
 * of `removed` need not be valid. */
GN_MUST_CHECK enum gn_err gn_undo_store_list_other(struct gn_replica *r, const uint8_t place[GN_KV_PLACE],
                                                   const struct gn_kv_entry *removed);

#endif
