/* base/array.h - grows an array whose owner stores a pointer and a capacity. Both start as zero. */
#ifndef GN_BASE_ARRAY_H
#define GN_BASE_ARRAY_H

#include <stddef.h>
#include <stdint.h>

#include "base/alloc.h"
#include "base/err.h"

/* Makes space for `need` elements in the array `*items`, which has space for `*cap` elements and may move. The capacity
 * starts at `first`, doubles, and never exceeds `limit`. New elements are not initialized. Returns GN_E_FULL if `need`
 * exceeds `limit`, or GN_E_NO_MEMORY. After an error, the array is unchanged. */
#define GN_ARRAY_RESERVE(alloc, items, cap, need, first, limit) \
    gn_array_reserve(alloc, items, cap, need, (struct gn_array_shape){sizeof **(items), first, limit})

struct gn_array_shape {
    size_t size, first, limit;
};
/* Implements GN_ARRAY_RESERVE. `items` is the address of the pointer to the first element. */
GN_MUST_CHECK enum gn_err gn_array_reserve(const struct gn_alloc *alloc, void *items, size_t *cap, size_t need,
                                           struct gn_array_shape shape);

#endif
