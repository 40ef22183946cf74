/* storage/spaces/lmdb_sums.h - maintains the sums of entry hashes for each prefix of one to four hex digits.
 *
 * Changes are collected in memory, and are written just before LMDB commits. A sum over many changed entries is
 * therefore written once. This module is internal to storage/spaces.
 */
#ifndef GN_STORAGE_SPACES_LMDB_SUMS_H
#define GN_STORAGE_SPACES_LMDB_SUMS_H

#include "base/set_sum.h"
#include "storage/store/lmdb_env.h"

#define GN_SPACE_SUMMED 4U /* Sums are stored for key hash prefixes of up to this many hex digits. */

struct gn_space_sum_change {
    uint32_t space;
    uint16_t digits; /* The first four digits of the entry's key hash. */
    bool removed;
    struct gn_id hash;
};

struct gn_space_sums {
    struct gn_lmdb_env *env;
    unsigned table;
    struct gn_space_deltas *spaces; /* A list with the changes of each space. */
    size_t len;                     /* An upper estimate of the number of changed sums. */
};

/* Records that an entry was added or removed. Returns false if memory is exhausted. */
GN_MUST_CHECK bool gn_lmdb_sums_change(struct gn_space_sums *s, const struct gn_space_sum_change *change);
/* Reads the sums of the 16 ranges that follow the first `depth` of `digits`, including the unwritten changes. `depth`
 * must be less than GN_SPACE_SUMMED. */
GN_MUST_CHECK enum gn_err gn_lmdb_sums_read(const struct gn_space_sums *s, MDB_txn *txn, struct gn_set_sum out[16],
                                            uint32_t space, uint16_t digits, unsigned depth);
/* Applies the changes to the write transaction and forgets them. After an error, the transaction must be aborted. */
GN_MUST_CHECK enum gn_err gn_lmdb_sums_write(struct gn_space_sums *s);
/* Forgets the changes and frees their memory. */
void gn_lmdb_sums_clear(struct gn_space_sums *s);

#endif
