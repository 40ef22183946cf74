/* transport/http/server/os_blocks.c - allocates blocks from slabs of 64, tracked by bitmaps. */
#include "transport/http/server/os_blocks.h"

#include <stdint.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "base/check.h"

#define SLAB_BLOCKS 64U
#define ALL_FREE UINT64_MAX

struct slab {
    struct gn_list_node node;
    uint8_t *at;
    uint64_t free;
    uint64_t warm; /* Bitmap of the free blocks whose pages are still resident. */
};

/* Header that precedes the memory returned to the caller. */
struct block_head {
    alignas(max_align_t) struct slab *slab;
};

static struct slab *map_slab(struct gn_os_blocks *b)
{
    const size_t len = SLAB_BLOCKS * b->stride;
    struct slab *s = gn_alloc_zeroed(NULL, 1, sizeof *s);
    if (!s)
        return NULL;
    void *at = mmap(NULL, len, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
    if (at == MAP_FAILED) {
        gn_alloc_free(NULL, s);
        return NULL;
    }
    (void)madvise(at, len, MADV_NOHUGEPAGE); /* Huge pages would make the unused parts of the slab resident. */
    s->at = at;
    s->free = ALL_FREE;
    gn_list_push_back(&b->open, &s->node);
    b->empty++;
    return s;
}

static void unmap_slab(struct gn_os_blocks *b, struct slab *s)
{
    GN_CHECK(s->free == ALL_FREE);
    b->warm -= (unsigned)__builtin_popcountll(s->warm);
    b->empty--;
    gn_list_remove(&s->node);
    (void)munmap(s->at, SLAB_BLOCKS * b->stride);
    gn_alloc_free(NULL, s);
}

static struct slab *slab_with_free_block(struct gn_os_blocks *b)
{
    struct gn_list_node *first = gn_list_first(&b->open);
    return first ? GN_CONTAINER_OF(first, struct slab, node) : map_slab(b);
}

static void *alloc_block(struct gn_os_blocks *b, size_t size)
{
    struct slab *s = size <= b->size ? slab_with_free_block(b) : NULL;
    if (!s)
        return NULL;
    const unsigned i = (unsigned)__builtin_ctzll(s->free & s->warm ? s->free & s->warm : s->free);
    const uint64_t bit = UINT64_C(1) << i;
    b->empty -= s->free == ALL_FREE;
    b->warm -= (s->warm & bit) != 0;
    s->free &= ~bit;
    s->warm &= ~bit;
    if (!s->free) {
        gn_list_remove(&s->node);
        gn_list_push_back(&b->full, &s->node);
    }
    struct block_head *head = (struct block_head *)(void *)(s->at + i * b->stride);
    head->slab = s;
    return head + 1;
}

static void blocks_free(void *ctx, void *p)
{
    struct gn_os_blocks *b = ctx;
    if (!p)
        return;
    struct block_head *head = (struct block_head *)p - 1;
    struct slab *s = head->slab;
    const size_t i = (size_t)((uint8_t *)head - s->at) / b->stride;
    const uint64_t bit = UINT64_C(1) << i;
    GN_CHECK(i < SLAB_BLOCKS && !(s->free & bit));
    if (!s->free) {
        gn_list_remove(&s->node);
        gn_list_push_back(&b->open, &s->node);
    }
    s->free |= bit;
    if (b->warm < GN_OS_BLOCKS_WARM) {
        s->warm |= bit;
        b->warm++;
    } else {
        (void)madvise(head, b->stride, MADV_DONTNEED);
    }
    b->empty += s->free == ALL_FREE;
    if (b->empty > 1)
        unmap_slab(b, s);
}

static void *blocks_calloc(void *ctx, size_t n, size_t size)
{
    void *p = n <= SIZE_MAX / size ? alloc_block(ctx, n * size) : NULL;
    if (p)
        memset(p, 0, n * size);
    return p;
}

static void *blocks_realloc(void *ctx, void *p, size_t size)
{
    const struct gn_os_blocks *b = ctx;
    if (!p)
        return alloc_block(ctx, size);
    return size <= b->size ? p : NULL;
}

void gn_os_blocks_init(struct gn_os_blocks *b, size_t size)
{
    const size_t page = (size_t)sysconf(_SC_PAGESIZE);
    memset(b, 0, sizeof *b);
    b->alloc = (struct gn_alloc){.calloc = blocks_calloc, .realloc = blocks_realloc, .free = blocks_free, .ctx = b};
    b->size = size;
    b->stride = (sizeof(struct block_head) + size + page - 1) / page * page;
    gn_list_init(&b->open);
    gn_list_init(&b->full);
}

void gn_os_blocks_fini(struct gn_os_blocks *b)
{
    GN_CHECK(gn_list_is_empty(&b->full));
    GN_LIST_FOR_SAFE (node, after, &b->open)
        unmap_slab(b, GN_CONTAINER_OF(node, struct slab, node));
}
