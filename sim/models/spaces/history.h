/* sim/models/spaces/history.h - checks the reads and writes of a replicated space against docs/guides/spaces.md.
 *
 * The checker sees only the versions that were returned to users. It verifies these invariants:
 *
 *   kv.session    A user never reads an older version than before, sees their own acknowledged writes, and
 *                 always writes a newer version than they have read.
 *   kv.once       At one replica, at most one conditional write that requires a given version succeeds.
 *   kv.kept       At the end, each key holds an entry that ranks at least as high as every acknowledged write.
 *   kv.issued     At the end, no key holds an entry that was never written.
 *   kv.converged  At the end, all replicas hold the same entries.
 */
#ifndef GN_SIM_MODELS_SPACES_HISTORY_H
#define GN_SIM_MODELS_SPACES_HISTORY_H

#include <stddef.h>
#include <stdint.h>

#include "base/alloc.h"
#include "base/err.h"
#include "overlay/spaces/entry.h"
#include "sim/report/invariants.h"

struct gn_khist_write {
    uint32_t member, key;
    uint64_t named; /* The version that a conditional write required, or 0 for an unconditional write. */
    struct gn_kv_rank rank;
    bool acked;
};

struct gn_khist {
    const struct gn_alloc *alloc;
    struct gn_khist_write *writes;
    size_t len, cap;
    uint64_t *shown; /* Highest version that each member's user has seen of each key. */
    uint64_t *named; /* Version that the last successful conditional write required, for each member and key. */
    uint32_t members, keys;
    struct gn_sim_claims claims;
};

/* Initializes an empty history that borrows `alloc`. May return GN_E_NO_MEMORY. */
GN_MUST_CHECK enum gn_err gn_khist_init(struct gn_khist *h, const struct gn_alloc *alloc, uint32_t members,
                                        uint32_t keys);
void gn_khist_fini(struct gn_khist *h);

/* Records a write that a replica accepted. Afterwards, the write's index is h->len - 1. May return GN_E_NO_MEMORY. */
GN_MUST_CHECK enum gn_err gn_khist_wrote(struct gn_khist *h, gn_time_us now, const struct gn_khist_write *w);
/* Records that the write with this index was acknowledged to the user as durable. */
void gn_khist_acked(struct gn_khist *h, gn_time_us now, size_t write);
/* Records a read. `version` is 0 if the key was never written. A deleted key has the version of its tombstone. */
void gn_khist_read(struct gn_khist *h, gn_time_us now, uint32_t member, uint32_t key, uint64_t version);
/* Checks the first member's final entry for a key against all writes. `has` is NULL if the member has no entry. */
void gn_khist_end(struct gn_khist *h, gn_time_us now, uint32_t key, const struct gn_kv_rank *has);
/* Checks that a member's final entry for a key, `has`, equals the first member's entry. */
void gn_khist_compare(struct gn_khist *h, gn_time_us now, uint32_t member, uint32_t key, const struct gn_kv_rank *has,
                      const struct gn_kv_rank *first);

#endif
