/* node/spaces/conflicts/renewals.h - keeps a displaced entry (undo_store.h) for as long as other writers only renew its
 * value.
 *
 * A renewal makes its member the writer of the key. If that writer is erased, the displaced entry is the only copy of
 * the value that may return.
 */
#ifndef GN_NODE_SPACES_CONFLICTS_RENEWALS_H
#define GN_NODE_SPACES_CONFLICTS_RENEWALS_H

#include "node/spaces/conflicts/conflict_store.h"

/* Call this in the open batch after `e` has replaced `old` at `place`. `e` is NULL after a removal, and must not point
 * into the store. The slices of `old` need not be valid. The batch must be rolled back after an error. */
GN_MUST_CHECK enum gn_err gn_renewals_follow(const struct gn_conflict_store *l, const uint8_t place[GN_KV_PLACE],
                                             const struct gn_kv_entry *old, const struct gn_kv_entry *e);

#endif
