/* transport/http/pool.c - an allocator with one free list per block size. */
#include "transport/http/pool.h"

#include <stdint.h>
#include <string.h>

#include "base/check.h"

/* Header that precedes the memory returned to the caller. */
struct gn_http_pool_block {
    /* Next block in the free list. A block that is in use points to itself. */
    alignas(max_align_t) struct gn_http_pool_block *next;
    size_t size; /* Usable size in bytes, excluding this header. */
};

#define HEAD sizeof(struct gn_http_pool_block)
#define SPARE_MIN ((size_t)32 << 10)
#define SPARE_MAX ((size_t)256 << 10)

static struct gn_http_pool_block *block_of(void *p)
{
    struct gn_http_pool_block *b = (struct gn_http_pool_block *)p - 1;
    GN_CHECK(b->next == b);
    return b;
}

static void *mark_in_use(struct gn_http_pool_block *b, size_t size)
{
    if (!b)
        return NULL;
    b->next = b;
    b->size = size;
    return b + 1;
}

/* Allocates a block from the underlying allocator, bypassing the free lists. */
static void *alloc_new_block(const struct gn_http_pool *p, size_t size, bool zeroed)
{
    if (size > SIZE_MAX - HEAD)
        return NULL;
    return mark_in_use(zeroed ? gn_alloc_zeroed(p->from, 1, HEAD + size) : gn_alloc_resize(p->from, NULL, HEAD + size),
                       size);
}

static bool is_spare_size(size_t size)
{
    return GN_HTTP_POOL_HELD != 0 && size >= SPARE_MIN && size <= SPARE_MAX;
}

/* A spare may be larger than `size`, which lets a buffer grow without being copied. */
static void *alloc_spare(struct gn_http_pool *p, size_t size)
{
    for (struct gn_http_pool_block **at = &p->spares, *b; (b = *at) != NULL; at = &b->next) {
        if (b->size < size)
            continue;
        *at = b->next;
        p->spares_len--;
        return mark_in_use(b, b->size);
    }
    return alloc_new_block(p, size, false);
}

static void *alloc_block(struct gn_http_pool *p, size_t size, bool zeroed)
{
    if (is_spare_size(size) && !zeroed)
        return alloc_spare(p, size);
    if (size > GN_HTTP_POOL_SIZE_MAX || GN_POISONS)
        return alloc_new_block(p, size, zeroed);
    size = size ? (size + GN_HTTP_POOL_STEP - 1) / GN_HTTP_POOL_STEP * GN_HTTP_POOL_STEP : GN_HTTP_POOL_STEP;
    struct gn_http_pool_block **list = &p->waiting[size / GN_HTTP_POOL_STEP], *b = *list;
    if (!b)
        return alloc_new_block(p, size, zeroed);
    *list = b->next;
    p->held -= size;
    void *out = mark_in_use(b, size);
    if (zeroed)
        memset(out, 0, size);
    return out;
}

static void pool_free(void *ctx, void *ptr)
{
    struct gn_http_pool *p = ctx;
    if (!ptr)
        return;
    struct gn_http_pool_block *b = block_of(ptr);
    b->next = NULL;
    if (is_spare_size(b->size) && p->spares_len < GN_HTTP_POOL_SPARES) {
        b->next = p->spares;
        p->spares = b;
        p->spares_len++;
        return;
    }
    if (GN_POISONS || b->size > GN_HTTP_POOL_SIZE_MAX || p->held + b->size > GN_HTTP_POOL_HELD) {
        gn_alloc_free(p->from, b);
        return;
    }
    struct gn_http_pool_block **list = &p->waiting[b->size / GN_HTTP_POOL_STEP];
    p->held += b->size;
    b->next = *list;
    *list = b;
}

static void *pool_calloc(void *ctx, size_t n, size_t size)
{
    return size > 0 && n > SIZE_MAX / size ? NULL : alloc_block(ctx, n * size, true);
}

static void *pool_realloc(void *ctx, void *ptr, size_t size)
{
    struct gn_http_pool *p = ctx;
    if (!ptr)
        return alloc_block(p, size, false);
    struct gn_http_pool_block *b = block_of(ptr);
    if (size <= b->size && (b->size <= GN_HTTP_POOL_SIZE_MAX || is_spare_size(b->size)))
        return ptr;
    if (b->size >= SPARE_MIN && size > GN_HTTP_POOL_SIZE_MAX && size <= SIZE_MAX - HEAD)
        return mark_in_use(gn_alloc_resize(p->from, b, HEAD + size), size);
    void *moved = alloc_block(p, size, false);
    if (!moved)
        return NULL;
    memcpy(moved, ptr, b->size < size ? b->size : size);
    pool_free(p, ptr);
    return moved;
}

void gn_http_pool_init(struct gn_http_pool *p, const struct gn_alloc *from)
{
    memset(p, 0, sizeof *p);
    p->alloc = (struct gn_alloc){.calloc = pool_calloc, .realloc = pool_realloc, .free = pool_free, .ctx = p};
    p->from = from;
}

void gn_http_pool_fini(struct gn_http_pool *p)
{
    for (size_t i = 0; i < GN_ARRAY_LEN(p->waiting); i++) {
        while (p->waiting[i]) {
            struct gn_http_pool_block *b = p->waiting[i];
            p->waiting[i] = b->next;
            gn_alloc_free(p->from, b);
        }
    }
    for (struct gn_http_pool_block *b; (b = p->spares) != NULL; p->spares_len--) {
        p->spares = b->next;
        gn_alloc_free(p->from, b);
    }
    p->held = 0;
}
