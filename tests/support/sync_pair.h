/* tests/support/sync_pair.h - two sets in memory and a reconciliation between them, with its costs counted.
 *
 * Life: gn_sync_side_init .. _fini. Threads: one owner. Purity: pure.
 */
#ifndef GN_TESTS_SUPPORT_SYNC_PAIR_H
#define GN_TESTS_SUPPORT_SYNC_PAIR_H

#include <stddef.h>
#include <stdint.h>

#include "overlay/sync/ranges.h"

/* Items by place. Sums of ranges come from running sums, so that a million items are no trouble. */
struct gn_sync_side {
    struct gn_sync_item *items;
    size_t len, cap;
    struct gn_set_sum *running; /* of the items before each one; made when needed */
    struct gn_sync_set set;
};

void gn_sync_side_init(struct gn_sync_side *s);
void gn_sync_side_fini(struct gn_sync_side *s);
/* In any order, until gn_sync_side_sort; places differ. */
void gn_sync_side_add(struct gn_sync_side *s, const struct gn_sync_item *item);
void gn_sync_side_sort(struct gn_sync_side *s);
/* The items of a range: how many, and the first one's number. */
size_t gn_sync_side_find(const struct gn_sync_side *s, size_t *first, const struct gn_sync_range *range);

struct gn_sync_cost {
    uint64_t bytes;
    unsigned rounds; /* round trips; records are streamed, so their number does not matter */
    uint64_t given;  /* items sent, wherever they were newer */
};
/* Reconciles: afterwards both sides hold the newer item of every place. Returns false when the sides did not come to an
 * end within 1,000 rounds. */
bool gn_sync_pair_run(struct gn_sync_side *a, struct gn_sync_side *b, struct gn_sync_cost *cost);
/* The naive comparison. */
bool gn_sync_pair_equal(const struct gn_sync_side *a, const struct gn_sync_side *b);

#endif
