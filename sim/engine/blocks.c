/* sim/engine/blocks.c - a pool allocator with a free list in each block, and a list of the blocks that have free
 * slots. */
#include "sim/engine/blocks.h"

#include <string.h>

#include "base/check.h"

void gn_blocks_init(struct gn_blocks *p, const struct gn_alloc *alloc, uint32_t item_len, uint32_t places)
{
    GN_CHECK(places <= GN_BLOCKS_PLACE_MASK + 1U);
    *p = (struct gn_blocks){.alloc = alloc, .item_len = item_len, .places = places};
}

void gn_blocks_fini(struct gn_blocks *p)
{
    for (uint32_t i = 0; i < p->blocks_len; i++) {
        gn_alloc_free(p->alloc, p->blocks[i].items);
    }
    gn_alloc_free(p->alloc, p->blocks);
    gn_blocks_init(p, p->alloc, p->item_len, p->places);
}

static void push_block(struct gn_blocks *p, uint32_t *list, uint32_t block)
{
    p->blocks[block].next = *list;
    *list = block + 1U;
}

static bool grow_table(struct gn_blocks *p)
{
    uint32_t was = p->blocks_len, len = was > 0 ? was * 2U : 4U;
    struct gn_block *blocks = gn_alloc_resize(p->alloc, p->blocks, len * sizeof *blocks);

    if (!blocks) {
        return false;
    }
    p->blocks = blocks;
    p->blocks_len = len;
    for (uint32_t i = len; i-- > was;) {
        p->blocks[i] = (struct gn_block){0};
        push_block(p, &p->absent, i);
    }
    return true;
}

/* Allocates a new block. Called when all existing blocks are full. */
static enum gn_err add_block(struct gn_blocks *p)
{
    if (p->absent == 0 && !grow_table(p)) {
        return GN_E_NO_MEMORY;
    }
    struct gn_block *b = &p->blocks[p->absent - 1U];
    uint8_t *items = gn_alloc_zeroed(p->alloc, p->places, p->item_len);
    if (!items) {
        return GN_E_NO_MEMORY;
    }
    p->room = p->absent;
    p->absent = b->next;
    *b = (struct gn_block){.items = items};
    return GN_OK;
}

enum gn_err gn_blocks_take(struct gn_blocks *p, uint32_t *number, void **item)
{
    enum gn_err err = p->room == 0 ? add_block(p) : GN_OK;

    if (err != GN_OK) {
        return err;
    }
    struct gn_block *b = &p->blocks[p->room - 1U];
    uint32_t place = b->free != 0 ? b->free - 1U : b->used++;
    GN_CHECK_SLOW(b->len < p->places && place < p->places);
    *number = (p->room - 1U) << GN_BLOCKS_PLACE_BITS | place;
    *item = b->items + (size_t)place * p->item_len;
    if (b->free != 0) {
        memcpy(&b->free, *item, sizeof b->free);
    }
    if (++b->len == p->places) {
        p->room = b->next;
    }
    return GN_OK;
}

void gn_blocks_drop(struct gn_blocks *p, uint32_t number)
{
    uint32_t place = number & GN_BLOCKS_PLACE_MASK;
    struct gn_block *b = &p->blocks[number >> GN_BLOCKS_PLACE_BITS];

    GN_CHECK_SLOW(b->len > 0 && place < b->used);
    if (b->len-- == p->places) {
        push_block(p, &p->room, number >> GN_BLOCKS_PLACE_BITS);
    }
    memcpy(b->items + (size_t)place * p->item_len, &b->free, sizeof b->free);
    b->free = place + 1U;
}

/* Also rebuilds the block lists with the lowest indexes first, so that the blocks with the highest indexes become
 * empty over time. */
void gn_blocks_trim(struct gn_blocks *p)
{
    p->room = p->absent = 0;
    for (uint32_t i = p->blocks_len; i-- > 0;) {
        struct gn_block *b = &p->blocks[i];
        if (b->len == 0) {
            gn_alloc_free(p->alloc, b->items);
            b->items = NULL;
            push_block(p, &p->absent, i);
        } else if (b->len < p->places) {
            push_block(p, &p->room, i);
        }
    }
}
