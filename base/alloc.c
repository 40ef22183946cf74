/* base/alloc.c - the allocation functions and the default allocator, which uses the C library. */
#include "base/alloc.h"

#include <stdint.h>
#include <stdlib.h>

#include "base/check.h"

static void *libc_calloc(void *ctx, size_t n, size_t size)
{
    (void)ctx;
    return calloc(n, size);
}

static void *libc_realloc(void *ctx, void *p, size_t size)
{
    (void)ctx;
    return realloc(p, size);
}

static void libc_free(void *ctx, void *p)
{
    (void)ctx;
    free(p);
}

static const struct gn_alloc libc_alloc = {.calloc = libc_calloc, .realloc = libc_realloc, .free = libc_free};

const struct gn_alloc *gn_alloc_default(void)
{
    return &libc_alloc;
}

static const struct gn_alloc *alloc_or_default(const struct gn_alloc *a)
{
    return a ? a : &libc_alloc;
}

/* A size of 0 is forbidden, because allocators handle it inconsistently. */
void *gn_alloc_zeroed(const struct gn_alloc *a, size_t n, size_t size)
{
    GN_CHECK(n > 0 && size > 0);
    a = alloc_or_default(a);
    return n > SIZE_MAX / size ? NULL : a->calloc(a->ctx, n, size);
}

void *gn_alloc_resize(const struct gn_alloc *a, void *p, size_t size)
{
    GN_CHECK(size > 0);
    a = alloc_or_default(a);
    return a->realloc(a->ctx, p, size);
}

void gn_alloc_free(const struct gn_alloc *a, void *p)
{
    if (p) {
        a = alloc_or_default(a);
        a->free(a->ctx, p);
    }
}
