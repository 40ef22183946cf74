/* base/alloc.h - a replaceable memory allocator, with which tests can make any allocation fail.
 *
 * Wherever a function accepts an allocator, NULL selects the C library's allocator, which is thread-safe. An object
 * borrows its allocator, so the allocator must outlive the object.
 */
#ifndef GN_BASE_ALLOC_H
#define GN_BASE_ALLOC_H

#include <stddef.h>

#include <ghostnet/types.h>

/* Allocates `n` * `size` zeroed bytes, which the caller frees with gn_alloc_free. Neither argument may be 0. Returns
 * NULL if there is no memory or if the product overflows. */
void *gn_alloc_zeroed(const struct gn_alloc *a, size_t n, size_t size);
/* Resizes the block `p` like realloc. `size` must not be 0. Returns NULL and leaves `p` valid if there is no memory. */
void *gn_alloc_resize(const struct gn_alloc *a, void *p, size_t size);
/* Frees a block that was allocated from `a`. `p` may be NULL. */
void gn_alloc_free(const struct gn_alloc *a, void *p);

#endif
