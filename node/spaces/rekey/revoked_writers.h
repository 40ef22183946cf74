/* node/spaces/rekey/revoked_writers.h - changes the grants of revoked writers, and signs their entries again.
 *
 * A writer chooses the versions of its entries, so a revoked writer could backdate new entries. An owner therefore
 * signs the writer's existing entries again with a replacement key, called the heir key, which only an owner can
 * derive. revoke.h describes when this happens.
 */
#ifndef GN_NODE_SPACES_REKEY_REVOKED_WRITERS_H
#define GN_NODE_SPACES_REKEY_REVOKED_WRITERS_H

#include "node/spaces/replica/store.h"

/* Attaches this module's state to the replica, which frees it. Call this first. May return GN_E_NO_MEMORY. */
GN_MUST_CHECK enum gn_err gn_revoked_writers_open(struct gn_replica *r);

/* The search for the highest version of a writer's stored entries. The caller sets `writer`, and the rest to zero. */
struct gn_writer_scan {
    struct gn_id writer;
    uint64_t change, latest;
    size_t cost; /* The work of the current step. */
};
/* Commits the open batch, and examines further entries. Returns GN_E_AGAIN if another call is needed. */
GN_MUST_CHECK enum gn_err gn_replica_scan_writer(struct gn_replica *r, struct gn_writer_scan *scan);

/* The next three functions require that this node is an owner and that `writer` has a grant. When they return GN_OK,
 * the new grant is on disk. */

/* Starts to revoke the writer by freezing its grant, so that members other than the owner accept no new entries from
 * it. Also starts a pass that signs the writer's entries again with a replacement key (the heir key, see writers.h).
 * First finishes `scan` in one step. */
GN_MUST_CHECK enum gn_err gn_replica_freeze(struct gn_replica *r, struct gn_writer_scan *scan);
/* Completes a revocation that gn_replica_freeze has started. Members then remove the entries that still carry the
 * writer's own signature. */
GN_MUST_CHECK enum gn_err gn_replica_end_grant(struct gn_replica *r, const struct gn_id *writer);
/* Ends the write permission of the writer and of its replacement key (heir key), so that members remove everything
 * that the writer wrote. */
GN_MUST_CHECK enum gn_err gn_replica_erase(struct gn_replica *r, const struct gn_id *writer);
/* Erases the replacement key (heir key) of every erased writer, if this node is an owner. Such a key is left over
 * when one owner creates it while another owner erases the writer. */
void gn_replica_erase_orphans(struct gn_replica *r);

/* Returns the key pair of `writer` if that is this node's key, or an heir key and this node is an owner. Returns NULL
 * for other writers, and for a writer that may no longer sign. The result is valid until the next call of this module.
 */
const struct gn_sodium_identity *gn_replica_key_of(struct gn_replica *r, const struct gn_id *writer);

/* Returns true if `e` is dated after the revocation of its writer. Such an entry could replace a later write of a valid
 * writer, so no replica keeps it. */
bool gn_replica_is_after_revocation(struct gn_replica *r, const struct gn_kv_entry *e);
/* Returns true if this node must sign the revoked writer's entries again. A second owner that was offline may learn
 * of a revocation only after it has been completed. That owner's entries are as trustworthy as those of the first
 * owner, so it still signs them. */
bool gn_replica_inherits_from(struct gn_replica *r, const struct gn_id *writer);
/* Re-signs a revoked writer's entry with the writer's replacement key, or with the owner's key if the list of
 * writers is full. Returns GN_E_AGAIN if a batch was committed first, in which case the caller must read the entry
 * again and retry. */
GN_MUST_CHECK enum gn_err gn_replica_inherit(struct gn_replica *r, struct gn_kv_entry *e);

/* Returns the time of the writer's revocation, or 0. If release 0.2.0 has ended the grant, the time is in 1970. */
gn_wall_s gn_replica_revoked_at(struct gn_replica *r, const struct gn_id *writer);

#endif
