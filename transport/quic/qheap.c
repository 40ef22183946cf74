#include "transport/quic/qheap.h"

#include <stdint.h>

/* The header that precedes each block that ngtcp2 allocates. */
struct block {
    struct gn_list_node node;
    size_t size; /* The size of the block with this header. */
    alignas(max_align_t) unsigned char bytes[];
};

static struct block *block_of(void *bytes)
{
    return GN_CONTAINER_OF(bytes, struct block, bytes);
}

static void *link_heap_block(struct gn_qheap *h, struct block *b, size_t size)
{
    if (!b) {
        return NULL;
    }
    b->node = (struct gn_list_node){0};
    b->size = size;
    gn_list_push_back(&h->blocks, &b->node);
    h->bytes += size;
    *h->total += size;
    return b->bytes;
}

static void unlink_heap_block(struct gn_qheap *h, struct block *b)
{
    gn_list_remove(&b->node);
    h->bytes -= b->size;
    *h->total -= b->size;
}

static void *heap_realloc(void *p, size_t size, void *user)
{
    struct gn_qheap *h = user;
    struct block *old = p ? block_of(p) : NULL;

    if (size > SIZE_MAX - sizeof *old) {
        return NULL;
    }
    if (old) {
        unlink_heap_block(h, old);
    }
    struct block *b = gn_alloc_resize(h->alloc, old, sizeof *b + size);

    if (!b && old) {
        (void)link_heap_block(h, old, old->size);
    }
    return link_heap_block(h, b, sizeof *b + size);
}

static void *heap_malloc(size_t size, void *user)
{
    return heap_realloc(NULL, size, user);
}

static void *heap_calloc(size_t n, size_t size, void *user)
{
    struct gn_qheap *h = user;

    if (size != 0 && n > (SIZE_MAX - sizeof(struct block)) / size) {
        return NULL;
    }
    const size_t bytes = sizeof(struct block) + n * size;

    return link_heap_block(h, gn_alloc_zeroed(h->alloc, 1, bytes), bytes);
}

static void heap_free(void *p, void *user)
{
    struct gn_qheap *h = user;

    if (p) {
        unlink_heap_block(h, block_of(p));
        gn_alloc_free(h->alloc, block_of(p));
    }
}

void gn_qheap_init(struct gn_qheap *h, const struct gn_alloc *alloc, uint64_t *total)
{
    h->alloc = alloc;
    h->bytes = 0;
    h->total = total;
    gn_list_init(&h->blocks);
    h->mem = (ngtcp2_mem){
        .user_data = h, .malloc = heap_malloc, .free = heap_free, .calloc = heap_calloc, .realloc = heap_realloc};
}

void gn_qheap_fini(struct gn_qheap *h)
{
    struct gn_list_node *n;

    while ((n = gn_list_first(&h->blocks)) != NULL) {
        heap_free(GN_CONTAINER_OF(n, struct block, node)->bytes, h);
    }
}
