/* node/files/fetch/zeros.h - completes the leaves of a download that a proof shows to be zero. */
#ifndef GN_NODE_FILES_FETCH_ZEROS_H
#define GN_NODE_FILES_FETCH_ZEROS_H

#include "node/files/fetch/os_part.h"

/* Returns the number of leaves in the long runs of zeros of `group`. */
uint64_t gn_files_zeros_count(struct gn_merkle_range group, const struct gn_merkle_hash *leaves);
/* Stores the long runs of zeros in the accepted `group`, and the subtrees of zeros among its `uncles`. Returns the
 * number of stored leaves. An error only leaves more to download. Worker threads may call this function concurrently.
 */
uint64_t gn_files_zeros_fill(const struct gn_os_part *g, struct gn_merkle_range group,
                             const struct gn_merkle_hash *leaves, const struct gn_merkle_hash *uncles);

#endif
