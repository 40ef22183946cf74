/* node/spaces/replica/prefix_changes.c - reads change numbers from the name index in steps. */
#include "node/spaces/replica/prefix_changes.h"

#include <stdlib.h>
#include <string.h>

#include "base/array.h"

struct prefix_step {
    struct gn_prefix_changes *p;
    size_t bytes;
    bool has_failed;
};

struct gn_prefix_changes *gn_prefix_changes_new(const struct gn_alloc *alloc, const struct gn_spaces_store *store)
{
    struct gn_prefix_changes *p = gn_alloc_zeroed(alloc, 1, sizeof *p);
    if (p)
        *p = (struct gn_prefix_changes){
            .alloc = alloc, .through = gn_spaces_store_last_durable(store), .lost = gn_spaces_store_lost(store)};
    return p;
}

void gn_prefix_changes_free(struct gn_prefix_changes *p)
{
    if (!p)
        return;
    gn_alloc_free(p->alloc, p->numbers);
    gn_alloc_free(p->alloc, p);
}

static bool add_change_number(void *data, const struct gn_space_entry *row)
{
    struct prefix_step *step = data;
    struct gn_prefix_changes *p = step->p;
    step->has_failed = GN_ARRAY_RESERVE(p->alloc, &p->numbers, &p->cap, p->len + 1U, 4, GN_PREFIX_CHANGES_MAX) != GN_OK;
    if (!step->has_failed && row->change <= p->through)
        p->numbers[p->len++] = row->change;
    p->newest = gn_time_max(p->newest, row->change);
    p->last_len = row->key.len;
    memcpy(p->last, row->key.data, row->key.len);
    step->bytes += row->bytes.len + GN_REPLICA_ROW_COST;
    return !step->has_failed && step->bytes < GN_REPLICA_STEP_BYTES;
}

static int compare_change_numbers(const void *left, const void *right)
{
    const uint64_t a = *(const uint64_t *)left, b = *(const uint64_t *)right;
    return (a > b) - (a < b);
}

bool gn_prefix_changes_step(struct gn_prefix_changes *p, size_t *work, struct gn_replica *r, struct gn_slice prefix)
{
    const struct gn_spaces_store *store = gn_replica_store(r);
    struct prefix_step step = {.p = p};
    if (p->is_ready)
        return true;
    /* A rollback restores entries that the listing has not seen. */
    if (p->lost != gn_spaces_store_lost(store) || gn_spaces_store_has_retraction(store))
        return false;
    if (!p->is_listed && gn_replica_list(r, prefix, gn_slice_of(p->last, p->last_len), add_change_number, &step))
        return false;
    *work += step.bytes / GN_REPLICA_ROW_COST;
    p->is_listed = step.bytes < GN_REPLICA_STEP_BYTES;
    p->is_ready = p->is_listed && p->newest <= gn_spaces_store_last_durable(store);
    if (p->is_ready && p->len > 1U)
        qsort(p->numbers, p->len, sizeof *p->numbers, compare_change_numbers);
    return !step.has_failed;
}
