#include "node/limits/memory.h"

#include <malloc.h>
#include <stdatomic.h>
#include <stdlib.h>

#include "base/check.h"

struct gn_memory {
    struct gn_alloc alloc;
    _Atomic uint64_t used, limit, refused;
    uint64_t external; /* The part of `used` that gn_memory_set_external has reported. */
};

/* Adds `more` bytes to the usage. Returns false, and adds nothing, if that would exceed the limit. */
static bool reserve_bytes(struct gn_memory *m, size_t more)
{
    const uint64_t limit = atomic_load(&m->limit);
    const uint64_t most = limit == 0 ? UINT64_MAX : more >= GN_MEMORY_LARGE ? limit / 4U * 3U : limit;
    const uint64_t before = atomic_fetch_add(&m->used, more);
    if (before <= most && more <= most - before)
        return true;
    (void)atomic_fetch_sub(&m->used, more);
    (void)atomic_fetch_add(&m->refused, 1);
    return false;
}

/* Replaces the reservation with the actual size of the block, because malloc may return more bytes than were
 * requested. */
static void count_given(struct gn_memory *m, void *p, size_t reserved)
{
    const size_t size = p ? malloc_usable_size(p) : 0;
    (void)atomic_fetch_add(&m->used, size);
    (void)atomic_fetch_sub(&m->used, reserved);
}

static void *memory_calloc(void *ctx, size_t n, size_t size)
{
    struct gn_memory *m = ctx;
    if (!reserve_bytes(m, n * size)) /* gn_alloc_zeroed has checked that the product does not overflow. */
        return NULL;
    void *p = calloc(n, size);
    count_given(m, p, n * size);
    return p;
}

static void *memory_realloc(void *ctx, void *p, size_t size)
{
    struct gn_memory *m = ctx;
    GN_CHECK(size > 0);
    const size_t old = p ? malloc_usable_size(p) : 0;
    const size_t more = size > old ? size - old : 0;
    if (!reserve_bytes(m, more))
        return NULL;
    void *grown = realloc(p, size);
    (void)atomic_fetch_sub(&m->used, more);
    if (grown) {
        (void)atomic_fetch_add(&m->used, malloc_usable_size(grown));
        (void)atomic_fetch_sub(&m->used, old);
    }
    return grown;
}

static void memory_free(void *ctx, void *p)
{
    struct gn_memory *m = ctx;
    if (!p)
        return;
    (void)atomic_fetch_sub(&m->used, malloc_usable_size(p));
    free(p);
}

enum gn_err gn_memory_new(struct gn_memory **out, uint64_t limit)
{
    struct gn_memory *m = calloc(1, sizeof *m);
    *out = m;
    if (!m)
        return GN_E_NO_MEMORY;
    m->alloc = (struct gn_alloc){.calloc = memory_calloc, .realloc = memory_realloc, .free = memory_free, .ctx = m};
    atomic_store(&m->limit, limit);
    return GN_OK;
}

void gn_memory_free(struct gn_memory *m)
{
    GN_CHECK_SLOW(!m || gn_memory_used(m) == m->external);
    free(m);
}

const struct gn_alloc *gn_memory_alloc(const struct gn_memory *m)
{
    return &m->alloc;
}

void gn_memory_set(struct gn_memory *m, uint64_t limit)
{
    atomic_store(&m->limit, limit);
}

uint64_t gn_memory_limit(const struct gn_memory *m)
{
    return atomic_load(&m->limit);
}

uint64_t gn_memory_limit_of(const struct gn_alloc *alloc)
{
    return alloc && alloc->calloc == memory_calloc ? gn_memory_limit(alloc->ctx) : 0;
}

void gn_memory_set_external(struct gn_memory *m, uint64_t bytes)
{
    (void)atomic_fetch_add(&m->used, bytes - m->external);
    m->external = bytes;
}

uint64_t gn_memory_used(const struct gn_memory *m)
{
    return atomic_load(&m->used);
}

uint64_t gn_memory_refused(const struct gn_memory *m)
{
    return atomic_load(&m->refused);
}
