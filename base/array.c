/* base/array.c - grows an array. */
#include "base/array.h"

#include <string.h>

#include "base/check.h"

enum gn_err gn_array_reserve(const struct gn_alloc *alloc, void *items, size_t *cap, size_t need,
                             struct gn_array_shape shape)
{
    if (need <= *cap)
        return GN_OK;
    if (need > shape.limit)
        return GN_E_FULL;
    GN_CHECK(shape.size > 0 && shape.first > 0);
    size_t grown = *cap > 0 ? *cap : shape.first;
    while (grown < need)
        grown = grown > SIZE_MAX / 2U ? SIZE_MAX : grown * 2U;
    grown = grown < shape.limit ? grown : shape.limit;
    void *block;
    memcpy(&block, items, sizeof block); /* The caller's pointer has another type, so it is copied as bytes. */
    block = grown <= SIZE_MAX / shape.size ? gn_alloc_resize(alloc, block, grown * shape.size) : NULL;
    if (!block)
        return GN_E_NO_MEMORY;
    memcpy(items, &block, sizeof block);
    *cap = grown;
    return GN_OK;
}
