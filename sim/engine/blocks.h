/* sim/engine/blocks.h - things of one size, addressed by number, in blocks that can be given back.
 *
 * Life: gn_blocks_init .. gn_blocks_fini. Threads: one owner. Purity: pure.
 *
 * A slab of base/ checks each handle and uses places again as late as it can. This one trusts its owner, and uses the
 * place again that was left last: it is still in the cache.
 */
#ifndef GN_SIM_ENGINE_BLOCKS_H
#define GN_SIM_ENGINE_BLOCKS_H

#include <stddef.h>
#include <stdint.h>

#include "base/alloc.h"
#include "base/err.h"

/* A number is a place in a block, and above it the block. */
#define GN_BLOCKS_PLACE_BITS 5U
#define GN_BLOCKS_PLACE_MASK ((UINT32_C(1) << GN_BLOCKS_PLACE_BITS) - 1U)

struct gn_block {
    uint8_t *items; /* NULL: not there */
    uint32_t len;   /* things that are there */
    uint32_t used;  /* places ever taken */
    uint32_t free;  /* a place that was left, + 1 */
    uint32_t next;  /* of its list, + 1 */
};

struct gn_blocks {
    const struct gn_alloc *alloc;
    struct gn_block *blocks;
    uint32_t blocks_len;
    uint32_t room;     /* list of blocks with room */
    uint32_t absent;   /* list of those that are not there */
    uint32_t item_len; /* bytes */
    uint32_t places;   /* of a block */
};

/* thing_len: bytes, at least 4, a multiple of the alignment that things need. places: in a block, at most 32. Borrows
 * alloc until gn_blocks_fini. */
void gn_blocks_init(struct gn_blocks *p, const struct gn_alloc *alloc, uint32_t item_len, uint32_t places);
void gn_blocks_fini(struct gn_blocks *p);
/* Gives a thing, whose bytes are not set, and its number. NO_MEMORY: nothing has changed. */
GN_MUST_CHECK enum gn_err gn_blocks_take(struct gn_blocks *p, uint32_t *number, void **item);
/* The number was given and not dropped since. */
void gn_blocks_drop(struct gn_blocks *p, uint32_t number);
/* Gives back the blocks that are empty. They are kept until then, so that a steady state allocates nothing. */
void gn_blocks_trim(struct gn_blocks *p);

static inline void *gn_blocks_at(const struct gn_blocks *p, uint32_t number)
{
    return p->blocks[number >> GN_BLOCKS_PLACE_BITS].items + (size_t)(number & GN_BLOCKS_PLACE_MASK) * p->item_len;
}

#endif
