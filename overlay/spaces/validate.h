/* overlay/spaces/validate.h - the one rule for whether a replica keeps an entry; every replica comes to the same.
 *
 * Life: plain calls. Threads: any. Purity: pure; wall-clock time is an argument.
 */
#ifndef GN_OVERLAY_SPACES_VALIDATE_H
#define GN_OVERLAY_SPACES_VALIDATE_H

#include <stdint.h>

#include "base/err.h"
#include "overlay/env.h"
#include "overlay/spaces/entry.h"
#include "overlay/spaces/writers.h"

/* OK: keep it instead of `stored`, the rank of what is there for its key (NULL: nothing; one that is dated ahead counts
 * as nothing, and one whose writer has no right to it any more). Fills *rank in any case.
 * EXPIRED: even its mark has ended; LIMIT: dated more than GN_KV_DRIFT_MS ahead; NOT_FOUND: the writer was never named;
 * PERMISSION: revoked; STALE: what is there is the same or newer; AUTH: the signature is wrong. */
GN_MUST_CHECK enum gn_err gn_kv_judge(struct gn_kv_rank *rank, const struct gn_kv_entry *e,
                                      const struct gn_kv_rank *stored, const struct gn_kv_writers *writers,
                                      const struct gn_crypto *crypto, uint64_t wall_ms);
/* The same but for the signature, whose check takes longer than all else and may be done elsewhere: never AUTH. */
GN_MUST_CHECK enum gn_err gn_kv_judge_unsigned(struct gn_kv_rank *rank, const struct gn_kv_entry *e,
                                               const struct gn_kv_rank *stored, const struct gn_kv_writers *writers,
                                               const struct gn_crypto *crypto, uint64_t wall_ms);

#endif
