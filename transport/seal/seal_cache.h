/* transport/seal/seal_cache.h - a bounded LRU cache of secrets with 32-byte keys.
 *
 * Unlike in base/map.h, entries never move, because a move would leave a copy of the secret. Entries are wiped on
 * removal. The hash is keyed, because untrusted peers choose the keys.
 */
#ifndef GN_TRANSPORT_SEAL_SEAL_CACHE_H
#define GN_TRANSPORT_SEAL_SEAL_CACHE_H

#include <stddef.h>
#include <stdint.h>

#include "base/alloc.h"
#include "base/err.h"

/* The header of every cache entry. Its links to other entries are array indexes plus 1, and 0 means no entry. */
struct gn_seal_cache_entry {
    uint32_t place;
    uint32_t chain; /* The next entry in the hash chain or the free list. */
    uint32_t older;
    uint32_t newer;
    uint8_t key[32];
};

struct gn_seal_cache {
    const struct gn_alloc *alloc;
    uint8_t **chunks;
    uint32_t *heads; /* The hash buckets, whose number is a power of two. */
    uint8_t hash_key[16];
    size_t entry_len;
    uint32_t heads_len;
    uint32_t chunks_len;
    uint32_t limit;
    uint32_t used; /* Number of array positions that have been used at least once. */
    uint32_t len;
    uint32_t free_first;
    uint32_t oldest;
    uint32_t newest;
};

/* Initializes a cache of `limit` entries (at least 1). `entry_len` is a multiple of 8 and includes the struct
 * gn_seal_cache_entry header. */
void gn_seal_cache_init(struct gn_seal_cache *c, const struct gn_alloc *alloc, size_t entry_len, uint32_t limit,
                        const uint8_t hash_key[16]);
void gn_seal_cache_fini(struct gn_seal_cache *c);
/* Returns the entry for `key` and marks it as recently used, or returns NULL. The entry is valid until the next add
 * or remove. */
void *gn_seal_cache_find(struct gn_seal_cache *c, const uint8_t key[32]);
/* Returns the entry for `key`, creating a zeroed one and evicting the oldest if necessary. Returns NULL if memory is
 * exhausted. */
void *gn_seal_cache_add(struct gn_seal_cache *c, const uint8_t key[32]);
/* Removes and wipes an entry. */
void gn_seal_cache_remove(struct gn_seal_cache *c, void *entry);
/* Iterates over the entries, starting with `*cursor` set to 0. Returns NULL at the end. The returned entry may be
 * removed. */
void *gn_seal_cache_next(const struct gn_seal_cache *c, uint32_t *cursor);

#endif
