/* node/folders/hasher.h - computes the Merkle root of a folder's file, on two threads if the file is large. */
#ifndef GN_NODE_FOLDERS_HASHER_H
#define GN_NODE_FOLDERS_HASHER_H

#include <stdatomic.h>

#include "node/folders/group_cache.h"

/* All pointers are borrowed. */
struct gn_folders_hasher {
    const struct gn_alloc *alloc;
    struct gn_group_cache *group_cache; /* Receives the group hashes of files that have several groups. */
    const atomic_bool *cancel;          /* Another thread sets this flag to interrupt the hashing. */
    enum gn_sha256_variant sha256;
    bool has_second_core;
};

/* Hashes the first `length` bytes of `fd`, and blocks meanwhile. Returns GN_E_CHANGED if the file is shorter,
 * GN_E_LIMIT, GN_E_CANCELLED, GN_E_NO_MEMORY or the error of a read, which is never GN_E_NOT_FOUND. */
GN_MUST_CHECK enum gn_err gn_folders_hasher_run(const struct gn_folders_hasher *h, struct gn_merkle_hash *root, int fd,
                                                uint64_t length);

#endif
