/* node/folders/group_cache.h - remembers the hashes of the 4 MiB groups of large contents.
 *
 * Scans and downloads add the hashes that they have computed or verified, so that the server need not read a file to
 * send them. An entry never becomes stale, because the root and the length determine all of its hashes. The cache holds
 * 4 MiB in addition to its newest entry, and evicts the least recently used entries. All functions are thread-safe.
 */
#ifndef GN_NODE_FOLDERS_GROUP_CACHE_H
#define GN_NODE_FOLDERS_GROUP_CACHE_H

#include "base/alloc.h"
#include "storage/blob/merkle.h"

struct gn_group_cache;

/* Borrows `alloc`, which must be thread-safe. Returns NULL if memory has run out. */
struct gn_group_cache *gn_group_cache_new(const struct gn_alloc *alloc);
void gn_group_cache_free(struct gn_group_cache *c); /* `c` may be NULL. */

/* Copies the hashes of all groups of a content, which must produce `root`. Does nothing if memory has run out. */
void gn_group_cache_put(struct gn_group_cache *c, const struct gn_merkle_hash *root, uint64_t length,
                        const struct gn_merkle_hash *groups);
/* Fills `out` with the hashes of `count` groups, starting at `first`. The content must have these groups. Returns false
 * if the content is not cached. */
bool gn_group_cache_get(struct gn_group_cache *c, struct gn_merkle_hash *out, const struct gn_merkle_hash *root,
                        uint64_t length, uint64_t first, size_t count);

#endif
