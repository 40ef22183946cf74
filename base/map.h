/* base/map.h - a bounded hash map with fixed-size keys and values.
 *
 * Entries are stored in numbered slots, and the most recently freed slot is reused first. Iteration follows the slot
 * numbers, so its order depends only on the sequence of calls, never on addresses or on the hash key.
 *
 * A pointer to a value stays valid until its entry is removed or another entry is added. An empty map has allocated
 * no memory.
 */
#ifndef GN_BASE_MAP_H
#define GN_BASE_MAP_H

#include <stddef.h>
#include <stdint.h>

#include "base/alloc.h"
#include "base/err.h"

#define GN_MAP_LIMIT_MAX (UINT32_C(1) << 30)

struct gn_map {
    const struct gn_alloc *alloc;
    uint8_t *slots;       /* Array of `slots_cap` slots. Each slot holds a value, a tag and a key. */
    uint32_t *index;      /* Open-addressing hash table. Each element is a slot number + 1, or 0 if it is empty. */
    uint8_t hash_key[16]; /* Key for SipHash. */
    size_t value_len;
    size_t key_len;
    size_t slot_len;
    uint32_t index_cap; /* Number of elements in `index`, which is a power of two or 0. */
    uint32_t slots_cap;
    uint32_t slots_used; /* Number of slots that have ever been used. */
    uint32_t free_head;  /* The number of the most recently freed slot plus 1, or 0 if no slot is free. */
    uint32_t len;
    uint32_t limit;
};

/* Initializes an empty map that borrows `alloc`. `key_len` must be 1 to 1024. `value_len` may be 0, which makes the
 * map a set. Values are aligned to 8 bytes. `limit` is the maximum number of entries, and 0 selects
 * GN_MAP_LIMIT_MAX. */
void gn_map_init(struct gn_map *m, const struct gn_alloc *alloc, size_t key_len, size_t value_len, uint32_t limit);
/* Frees all entries, but not any memory that their values point to. The map is then empty and can be used again. */
void gn_map_fini(struct gn_map *m);
/* Replaces the fixed default hash key. Set a secret key if untrusted peers choose the map's keys. The map must be
 * empty. */
void gn_map_set_hash_key(struct gn_map *m, const uint8_t key[16]);

uint32_t gn_map_len(const struct gn_map *m);
/* Returns a pointer to the key's value, or NULL if the key is not in the map. In a set, the pointer only indicates
 * that the key is present. */
void *gn_map_get(const struct gn_map *m, const void *key);
/* Adds a copy of `key`, and points `*value` at its zeroed value. If the key is already present, returns GN_E_EXISTS
 * and points `*value` at the existing value. Other errors are GN_E_FULL (the map has reached its limit) and
 * GN_E_NO_MEMORY. After these two errors, the map is unchanged and `*value` is NULL. */
GN_MUST_CHECK enum gn_err gn_map_add(struct gn_map *m, void **value, const void *key);
/* Stores copies of `key` and `value`, replacing any existing value. After GN_E_FULL or GN_E_NO_MEMORY, the map is
 * unchanged. */
GN_MUST_CHECK enum gn_err gn_map_set(struct gn_map *m, const void *key, const void *value);
/* Removes the entry for `key`. Returns false if the key was not in the map. */
bool gn_map_remove(struct gn_map *m, const void *key);

/* Advances an iteration over all entries, and returns false at the end. Set `*cursor` to 0 before the first call.
 * `key` and `value` may be NULL. During the iteration, entries may be removed and values may be changed. An entry
 * that is added during the iteration may or may not be visited, and adding it invalidates pointers into the map. */
bool gn_map_next(const struct gn_map *m, uint32_t *cursor, const void **key, void **value);

#endif
