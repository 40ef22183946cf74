/* sim/models/spaces/history.h - what users of a replicated space did and saw, and whether the promises of
 * docs/guides/spaces.md hold.
 *
 * Life: gn_khist_init .. gn_khist_fini. Threads: one owner. Purity: pure.
 *
 * It knows replicas only from outside: versions that users were given. Promised is:
 *
 *   kv.session    a user never sees a key go back, always finds his own acknowledged writes, and whoever writes after
 *                 having read wins over what he read
 *   kv.once       of the writes at one replica that name the same version one at most is acknowledged
 *   kv.kept       in the end each key has an acknowledged write, or one that ranks higher than all of them
 *   kv.issued     and nothing that was never written
 *   kv.converged  on all replicas the same
 */
#ifndef GN_SIM_MODELS_SPACES_HISTORY_H
#define GN_SIM_MODELS_SPACES_HISTORY_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/alloc.h"
#include "base/err.h"
#include "overlay/spaces/entry.h"
#include "sim/report/invariants.h"

struct gn_khist_write {
    uint32_t member, key;
    uint64_t named; /* the version that it named, 0: none */
    struct gn_kv_rank rank;
    bool acked;
};

struct gn_khist {
    const struct gn_alloc *alloc;
    struct gn_khist_write *writes;
    size_t len, cap;
    uint64_t *shown; /* the highest version that the user of each member was shown of each key, */
    uint64_t *named; /* and the last one that an acknowledged write there named */
    uint32_t members, keys;
    struct gn_sim_claims claims;
};

/* NO_MEMORY. Borrows alloc. */
GN_MUST_CHECK enum gn_err gn_khist_init(struct gn_khist *h, const struct gn_alloc *alloc, uint32_t members,
                                        uint32_t keys);
void gn_khist_fini(struct gn_khist *h);

/* A replica took a write of its user; its number is h->len - 1. NO_MEMORY. */
GN_MUST_CHECK enum gn_err gn_khist_wrote(struct gn_khist *h, gn_time_us now, const struct gn_khist_write *w);
/* The user was told that it is safe. */
void gn_khist_acked(struct gn_khist *h, gn_time_us now, size_t write);
/* version 0: there was never anything. A deleted key has the version of its mark. */
void gn_khist_read(struct gn_khist *h, gn_time_us now, uint32_t member, uint32_t key, uint64_t version);
/* In the end: what the first member has for a key (NULL: nothing); */
void gn_khist_end(struct gn_khist *h, gn_time_us now, uint32_t key, const struct gn_kv_rank *has);
/* and another one, beside the first. */
void gn_khist_compare(struct gn_khist *h, gn_time_us now, uint32_t member, uint32_t key, const struct gn_kv_rank *has,
                      const struct gn_kv_rank *first);

#endif
