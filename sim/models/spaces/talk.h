/* sim/models/spaces/talk.h - a sync between two replicas that advances one transfer at a time.
 *
 * Between transfers, users may write to the replicas, and the sync may be aborted.
 */
#ifndef GN_SIM_MODELS_SPACES_TALK_H
#define GN_SIM_MODELS_SPACES_TALK_H

#include "sim/models/spaces/replica.h"

struct gn_ktalk;

/* Starts a sync that borrows both replicas. `wall_ms` holds the wall clock of each side. May return GN_E_NO_MEMORY. */
GN_MUST_CHECK enum gn_err gn_ktalk_new(struct gn_ktalk **out, const struct gn_alloc *alloc,
                                       struct gn_krep *const replicas[2], const uint64_t wall_ms[2], uint64_t nonce);
void gn_ktalk_free(struct gn_ktalk *t); /* Frees the sync. `t` may be NULL. */
/* Transfers the pending output of side `from` to the other side. Sets *moved to true if there was any. Returns the
 * errors of the sync session. */
GN_MUST_CHECK enum gn_err gn_ktalk_transfer(struct gn_ktalk *t, bool *moved, size_t from, const uint64_t wall_ms[2]);
/* Returns true if side `i` must commit the entries that it has received before it sends anything else. */
bool gn_ktalk_must_commit(const struct gn_ktalk *t, size_t i);
bool gn_ktalk_is_over(const struct gn_ktalk *t);

#endif
