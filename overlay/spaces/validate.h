/* overlay/spaces/validate.h - decides whether a replica accepts an entry. All replicas apply this same rule. */
#ifndef GN_OVERLAY_SPACES_VALIDATE_H
#define GN_OVERLAY_SPACES_VALIDATE_H

#include <stdint.h>

#include "base/err.h"
#include "overlay/env.h"
#include "overlay/spaces/entry.h"
#include "overlay/spaces/writers.h"

/* Returns GN_OK if `e` should replace the stored entry for its key. `stored` is the rank of the stored entry, or
 * NULL if there is none. A stored entry is ignored only if its writer's grant no longer
 * covers it. Always fills `*rank` with the rank of `e`.
 *
 * Errors:
 *   GN_E_EXPIRED     The entry was deleted or expired more than GN_KV_MARK_S ago, and replaces nothing.
 *   GN_E_LIMIT       The entry is dated more than GN_KV_DRIFT_MS after both the clock and the stored entry.
 *   GN_E_NOT_FOUND   The writer has no grant.
 *   GN_E_PERMISSION  The writer has been revoked.
 *   GN_E_STALE       The stored entry is identical or newer.
 *   GN_E_AUTH        The signature is invalid.
 */
GN_MUST_CHECK enum gn_err gn_kv_judge(struct gn_kv_rank *rank, const struct gn_kv_entry *e,
                                      const struct gn_kv_rank *stored, const struct gn_kv_writers *writers,
                                      const struct gn_crypto *crypto, uint64_t wall_ms);
/* Returns the rank of an entry whose hash is known. */
struct gn_kv_rank gn_kv_rank_of(const struct gn_kv_entry *e, const struct gn_id *hash);
/* Works like gn_kv_judge, but takes the rank of `e` as an input, and skips the signature. The caller can then verify a
 * whole group, or run that expensive check on another thread. The caller also decides whether the entry has expired,
 * and passes the latest plausible date. Never returns GN_E_AUTH or GN_E_EXPIRED. */
GN_MUST_CHECK enum gn_err gn_kv_judge_unsigned(const struct gn_kv_rank *rank, const struct gn_kv_entry *e,
                                               const struct gn_kv_rank *stored, const struct gn_kv_writers *writers,
                                               uint64_t latest_ms);
/* Returns true if `e` is newer than a valid stored entry, which it must then replace even if it has expired. */
bool gn_kv_judge_replaces(const struct gn_kv_entry *e, const struct gn_kv_rank *stored,
                          const struct gn_kv_writers *writers);

#endif
