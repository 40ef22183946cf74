#include "transport/quic/qheap.h"

#include <stdalign.h>
#include <stdint.h>

/* The header that precedes each block that ngtcp2 allocates. */
struct block {
    alignas(max_align_t) struct gn_list_node node;
    unsigned char bytes[];
};

static struct block *block_of(void *bytes)
{
    return GN_CONTAINER_OF(bytes, struct block, bytes);
}

static void *link_heap_block(struct gn_qheap *h, struct block *b)
{
    if (!b) {
        return NULL;
    }
    b->node = (struct gn_list_node){0};
    gn_list_push_back(&h->blocks, &b->node);
    return b->bytes;
}

static void *heap_realloc(void *p, size_t size, void *user)
{
    struct gn_qheap *h = user;
    struct block *old = p ? block_of(p) : NULL;

    if (size > SIZE_MAX - sizeof *old) {
        return NULL;
    }
    if (old) {
        gn_list_remove(&old->node);
    }
    struct block *b = gn_alloc_resize(h->alloc, old, sizeof *b + size);

    if (!b && old) {
        (void)link_heap_block(h, old);
    }
    return link_heap_block(h, b);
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
    return link_heap_block(h, gn_alloc_zeroed(h->alloc, 1, sizeof(struct block) + n * size));
}

static void heap_free(void *p, void *user)
{
    const struct gn_qheap *h = user;

    if (p) {
        gn_list_remove(&block_of(p)->node);
        gn_alloc_free(h->alloc, block_of(p));
    }
}

void gn_qheap_init(struct gn_qheap *h, const struct gn_alloc *alloc)
{
    h->alloc = alloc;
    gn_list_init(&h->blocks);
    h->mem = (ngtcp2_mem){
        .user_data = h, .malloc = heap_malloc, .free = heap_free, .calloc = heap_calloc, .realloc = heap_realloc};
}

void gn_qheap_fini(struct gn_qheap *h)
{
    struct gn_list_node *n;

    while ((n = gn_list_pop_front(&h->blocks)) != NULL) {
        gn_alloc_free(h->alloc, GN_CONTAINER_OF(n, struct block, node));
    }
}
