/* base/slab.h - a pool of equally sized objects that are addressed by 32-bit handles.
 *
 * A handle consists of a 24-bit slot number and an 8-bit generation, and is never 0. The handle of a released object
 * stays invalid until its slot has been reused 256 times. Slots are reused in FIFO order to delay that. Objects
 * never move, so a pointer is valid until its object is released. A new slab has allocated no memory.
 */
#ifndef GN_BASE_SLAB_H
#define GN_BASE_SLAB_H

#include <stddef.h>
#include <stdint.h>

#include "base/alloc.h"
#include "base/err.h"

#define GN_SLAB_LIMIT_MAX UINT32_C(0x00fffffe)

struct gn_slab_objects;

/* The counters are stored with the objects, so that an empty slab needs only these 32 bytes. */
struct gn_slab {
    const struct gn_alloc *alloc;
    struct gn_slab_objects *objects; /* The counters and the first chunk of objects, or NULL if nothing is allocated. */
    uint32_t object_len;             /* Size of an object including its header, rounded up to a multiple of 8. */
    uint32_t chunk_objects;
    uint32_t limit;
    uint8_t age;  /* The initial value of a new slot's generation counter, which detects stale handles. */
    uint8_t span; /* The highest generation counter in use, minus `age`. */
};

/* Initializes an empty slab that borrows `alloc`. Objects are aligned to 8 bytes, and are allocated in chunks of
 * `chunk_objects`, which must be at least 1. `limit` is the maximum number of objects, and 0 selects
 * GN_SLAB_LIMIT_MAX. */
void gn_slab_init(struct gn_slab *s, const struct gn_alloc *alloc, size_t object_len, uint32_t chunk_objects,
                  uint32_t limit);
/* Frees all objects. The slab can be used again, but may then issue the same handles as before. */
void gn_slab_fini(struct gn_slab *s);
/* Allocates a zeroed object, and returns it in `*handle` and `*object`. `object` may be NULL. Returns GN_E_FULL if
 * the slab has reached its limit. The only other error is GN_E_NO_MEMORY. After an error, `*handle` is 0 and
 * `*object` is NULL. */
GN_MUST_CHECK enum gn_err gn_slab_take(struct gn_slab *s, uint32_t *handle, void **object);
/* Returns the object for `handle`, or NULL if the handle is 0, stale or otherwise invalid. */
void *gn_slab_get(const struct gn_slab *s, uint32_t handle);
/* Returns the handle of `object`, which must be a live object in a slab. */
uint32_t gn_slab_handle(const void *object);
/* Releases the object for `handle`. Returns GN_E_INVALID and does nothing if the handle is not valid. */
enum gn_err gn_slab_release(struct gn_slab *s, uint32_t handle);
/* Frees the slab's memory if it has no live object. Unlike with gn_slab_fini, old handles stay invalid until at
 * least 256 more objects have been allocated. */
void gn_slab_trim(struct gn_slab *s);
uint32_t gn_slab_len(const struct gn_slab *s);
/* Returns the handle of the next live object in slot order, or 0 at the end. Set `*cursor` to 0 before the first
 * call. Objects may be released during the iteration. An object that is allocated during the iteration may or may
 * not be visited. */
uint32_t gn_slab_next(const struct gn_slab *s, uint32_t *cursor);

#endif
