/* node/files/fetch/zeros.c - compares the hashes of a proof with the hashes of zeros. */
#include "node/files/fetch/zeros.h"

#include "storage/blob/os_sparse.h"

/* Shorter runs are downloaded, because each gap in a block costs a request and a write. */
#define ZERO_RUN_MIN 16U

uint64_t gn_files_zeros_count(struct gn_merkle_range group, const struct gn_merkle_hash *leaves)
{
    uint64_t count = 0;
    for (size_t i = 0, run; i < group.count; i += run + 1U) {
        run = gn_os_sparse_run(group, leaves, i);
        count += run >= ZERO_RUN_MIN ? run : 0;
    }
    return count;
}

static bool lacks_any_leaf(const struct gn_blob_part *part, uint64_t first, uint64_t count)
{
    while (count > 0 && gn_blob_part_have(part, first + count - 1U))
        count--;
    return count > 0;
}

static uint64_t fill_subtree(const struct gn_os_part *g, uint64_t first, unsigned level)
{
    const uint64_t end = first + (UINT64_C(1) << level);
    uint64_t at = first, run = 0, stored = 0;
    if (end > g->what.length / GN_MERKLE_LEAF || gn_blob_part_have(g->part, end - 1U))
        return 0;
    struct gn_merkle_hash zeros[GN_MERKLE_GROUP_LEAVES];
    for (size_t i = 0; i < GN_MERKLE_GROUP_LEAVES; i++)
        gn_merkle_zero_leaf_hash(&zeros[i]);
    for (; gn_blob_part_missing(g->part, &at, &run, at, 1) && at < end; at += GN_MERKLE_GROUP_LEAVES) {
        at -= at % GN_MERKLE_GROUP_LEAVES;
        if (atomic_load(&g->is_cancelled) || gn_blob_part_store(g->part, at, GN_MERKLE_GROUP_LEAVES, zeros, NULL))
            break;
        stored += GN_MERKLE_GROUP_LEAVES;
    }
    return stored;
}

uint64_t gn_files_zeros_fill(const struct gn_os_part *g, struct gn_merkle_range group,
                             const struct gn_merkle_hash *leaves, const struct gn_merkle_hash *uncles)
{
    struct gn_merkle_hash zero;
    uint64_t stored = 0;
    for (size_t i = 0, run; i < group.count; i += run + 1U) {
        run = gn_os_sparse_run(group, leaves, i);
        if (run >= ZERO_RUN_MIN && lacks_any_leaf(g->part, group.first + i, run) &&
            !gn_blob_part_store(g->part, group.first + i, run, &leaves[i], NULL))
            stored += run;
    }
    for (unsigned level = GN_MERKLE_GROUP_LEVEL; level < gn_merkle_height(group.length); level++) {
        const uint64_t sibling = ((group.first >> level) ^ 1U) << level;
        gn_os_sparse_hash(&zero, level);
        /* A sibling that covers only padding is not part of the proof. */
        if (sibling < gn_merkle_leaves(group.length) && gn_merkle_hash_eq(uncles++, &zero))
            stored += fill_subtree(g, sibling, level);
    }
    return stored;
}
