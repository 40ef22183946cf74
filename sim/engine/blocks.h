/* sim/engine/blocks.h - a pool of fixed-size items that are addressed by number.
 *
 * Unlike the slab in base/, this pool does not validate handles. It reuses the most recently freed slot first,
 * because that slot is still in the CPU cache. A pool is not thread-safe.
 */
#ifndef GN_SIM_ENGINE_BLOCKS_H
#define GN_SIM_ENGINE_BLOCKS_H

#include <stddef.h>
#include <stdint.h>

#include "base/alloc.h"
#include "base/err.h"

/* An item number has the item's position within its block in this many low bits, and the block index above them. */
#define GN_BLOCKS_PLACE_BITS 5U
#define GN_BLOCKS_PLACE_MASK ((UINT32_C(1) << GN_BLOCKS_PLACE_BITS) - 1U)

struct gn_block {
    uint8_t *items; /* The block's memory, or NULL if the block is not allocated. */
    uint32_t len;   /* Number of items in use. */
    uint32_t used;  /* Number of item positions in this block that have ever been used. */
    uint32_t free;  /* Position of the block's first free item plus 1, or 0 if the free list is empty. */
    uint32_t next;  /* Index of the next block in the same list plus 1, or 0 at the end. */
};

struct gn_blocks {
    const struct gn_alloc *alloc;
    struct gn_block *blocks;
    uint32_t blocks_len;
    uint32_t room;     /* Head of the list of blocks that have space for more items. */
    uint32_t absent;   /* Head of the list of unallocated blocks. */
    uint32_t item_len; /* Size of an item in bytes. */
    uint32_t places;   /* Number of items per block. */
};

/* Initializes a pool with `places` items per block, at most 32. `item_len` must be at least 4 and a multiple of the
 * items' alignment. Borrows `alloc` until gn_blocks_fini. */
void gn_blocks_init(struct gn_blocks *p, const struct gn_alloc *alloc, uint32_t item_len, uint32_t places);
void gn_blocks_fini(struct gn_blocks *p);
/* Allocates an uninitialized item and returns its number and address. After GN_E_NO_MEMORY the pool is unchanged. */
GN_MUST_CHECK enum gn_err gn_blocks_take(struct gn_blocks *p, uint32_t *number, void **item);
/* Frees an item. `number` must refer to an item that is in use. */
void gn_blocks_drop(struct gn_blocks *p, uint32_t number);
/* Frees the empty blocks. They are kept until this call so that a steady load needs no allocations. */
void gn_blocks_trim(struct gn_blocks *p);

static inline void *gn_blocks_at(const struct gn_blocks *p, uint32_t number)
{
    return p->blocks[number >> GN_BLOCKS_PLACE_BITS].items + (size_t)(number & GN_BLOCKS_PLACE_MASK) * p->item_len;
}

#endif
