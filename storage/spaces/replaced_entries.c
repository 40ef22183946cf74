/* storage/spaces/replaced_entries.c - an array of copied entries, which is sorted when it is read. */
#include "storage/spaces/replaced_entries.h"

#include <stdlib.h>
#include <string.h>

#include "base/array.h"

struct gn_replaced_entry {
    uint32_t space;
    struct gn_space_entry entry;
    uint8_t *copy; /* Holds the key and the bytes of `entry`. */
};

void gn_replaced_entries_add(struct gn_replaced_entries *r, const struct gn_alloc *alloc, uint32_t space,
                             const struct gn_space_entry *e)
{
    const size_t len = e->key.len + e->bytes.len;
    const bool fits = !r->is_incomplete && r->bytes + len <= GN_REPLACED_ENTRIES_BYTES &&
                      GN_ARRAY_RESERVE(alloc, &r->items, &r->cap, r->len + 1U, 4, SIZE_MAX) == GN_OK;
    uint8_t *copy = fits ? gn_alloc_resize(alloc, NULL, len + 1U) : NULL;
    r->is_incomplete = !copy;
    if (!copy)
        return;
    struct gn_replaced_entry *item = &r->items[r->len++];
    *item = (struct gn_replaced_entry){.space = space, .entry = *e, .copy = copy};
    item->entry.key.data = memcpy(copy, e->key.data, e->key.len);
    item->entry.bytes.data = memcpy(copy + e->key.len, e->bytes.data, e->bytes.len);
    r->bytes += len + sizeof *item;
    r->is_sorted = false;
}

static int compare_replaced(const void *left, const void *right)
{
    const struct gn_replaced_entry *a = left, *b = right;
    if (a->space != b->space)
        return a->space < b->space ? -1 : 1;
    return (a->entry.change > b->entry.change) - (a->entry.change < b->entry.change);
}

const struct gn_space_entry *gn_replaced_entries_next(struct gn_replaced_entries *r, uint32_t space, uint64_t after)
{
    size_t low = 0;
    if (r->len == 0)
        return NULL;
    if (!r->is_sorted)
        qsort(r->items, r->len, sizeof *r->items, compare_replaced);
    r->is_sorted = true;
    const struct gn_replaced_entry last = {.space = space, .entry.change = after};
    for (size_t high = r->len; low < high;) {
        const size_t middle = low + (high - low) / 2U;
        if (compare_replaced(&r->items[middle], &last) <= 0)
            low = middle + 1U;
        else
            high = middle;
    }
    return low < r->len && r->items[low].space == space ? &r->items[low].entry : NULL;
}

void gn_replaced_entries_clear(struct gn_replaced_entries *r, const struct gn_alloc *alloc)
{
    for (size_t i = 0; i < r->len; i++)
        gn_alloc_free(alloc, r->items[i].copy);
    gn_alloc_free(alloc, r->items);
    *r = (struct gn_replaced_entries){0};
}
