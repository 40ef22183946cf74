/* storage/spaces/entry_cache.h - keeps verified copies of small entries while a store is read often.
 *
 * gn_lmdb_space_trim clears the cache, after which a read finds any damage to the stored entry. The cache then ignores
 * the first 1,000 entries, so a store with few reads uses no memory for it. It also ignores entries above 4 KiB, and
 * all entries once it holds 16 MiB. This module is internal to storage/spaces.
 */
#ifndef GN_STORAGE_SPACES_ENTRY_CACHE_H
#define GN_STORAGE_SPACES_ENTRY_CACHE_H

#include "base/buffer.h"
#include "base/slice.h"

#define GN_ENTRY_CACHE_IGNORED 1000U

struct gn_entry_cache {
    const struct gn_alloc *alloc;
    uint32_t *chains; /* A hash table of links to the copies by name, or NULL. */
    struct gn_buffer copies;
    uint64_t offered; /* Number of calls of gn_entry_cache_add since the cache was cleared. */
};

void gn_entry_cache_init(struct gn_entry_cache *c, const struct gn_alloc *alloc);
void gn_entry_cache_clear(struct gn_entry_cache *c); /* Frees all memory. The cache stays usable. */

/* Returns false if the name is not cached. The encoded entry in `*out` is valid until the next add or clear. */
bool gn_entry_cache_get(const struct gn_entry_cache *c, struct gn_slice *out, uint32_t space, struct gn_slice name);
/* Copies a committed entry, unless a limit or a lack of memory prevents that. */
void gn_entry_cache_add(struct gn_entry_cache *c, uint32_t space, struct gn_slice name, struct gn_slice entry);
void gn_entry_cache_remove(struct gn_entry_cache *c, uint32_t space, struct gn_slice name);

#endif
