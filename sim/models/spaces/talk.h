/* sim/models/spaces/talk.h - two replicas in conversation, a flight of bytes at a time: in between users write, and it
 * may be cut.
 *
 * Life: gn_ktalk_new .. gn_ktalk_free; borrows both replicas. Threads: one owner. Purity: pure.
 */
#ifndef GN_SIM_MODELS_SPACES_TALK_H
#define GN_SIM_MODELS_SPACES_TALK_H

#include "sim/models/spaces/replica.h"

struct gn_ktalk;

/* wall_ms: the clock of each of the two. NO_MEMORY. */
GN_MUST_CHECK enum gn_err gn_ktalk_new(struct gn_ktalk **out, const struct gn_alloc *alloc,
                                       struct gn_krep *const replicas[2], const uint64_t wall_ms[2], uint64_t nonce);
void gn_ktalk_free(struct gn_ktalk *t); /* NULL is fine */
/* Side `from` says all that it can, and the other hears it. *moved: there was something. Errors of gn_kv_session. */
GN_MUST_CHECK enum gn_err gn_ktalk_transfer(struct gn_ktalk *t, bool *moved, size_t from, const uint64_t wall_ms[2]);
/* What side `i` took must be on its disk before it says the next thing. */
bool gn_ktalk_must_commit(const struct gn_ktalk *t, size_t i);
bool gn_ktalk_is_over(const struct gn_ktalk *t);

#endif
