/* sim/testbed/oracle.c - a sorted array of ids. The nodes closest to a target share its prefix, so they are adjacent.
 */
#include "sim/testbed/oracle.h"

#include <stdlib.h>
#include <string.h>

#include "base/array.h"
#include "base/check.h"
#include "base/slice.h"

void gn_oracle_init(struct gn_oracle *o, const struct gn_alloc *alloc)
{
    *o = (struct gn_oracle){.alloc = alloc};
}

void gn_oracle_fini(struct gn_oracle *o)
{
    gn_alloc_free(o->alloc, o->entries);
    gn_oracle_init(o, o->alloc);
}

/* Returns the index of the first entry whose id prefix is at least `head`. */
static size_t find_by_head(const struct gn_oracle *o, uint64_t head)
{
    size_t low = 0, high = o->len;

    while (low < high) {
        size_t middle = low + (high - low) / 2U;
        if (o->entries[middle].head < head) {
            low = middle + 1U;
        } else {
            high = middle;
        }
    }
    return low;
}

enum gn_err gn_oracle_add(struct gn_oracle *o, const struct gn_id *id, uint32_t place)
{
    uint64_t head = gn_load_u64(id->b);
    size_t at = o->cluster ? o->len : find_by_head(o, head);

    if (GN_ARRAY_RESERVE(o->alloc, &o->entries, &o->cap, o->len + 1U, 64U, SIZE_MAX)) {
        return GN_E_NO_MEMORY;
    }
    memmove(&o->entries[at + 1U], &o->entries[at], (o->len - at) * sizeof *o->entries);
    o->entries[at] = (struct gn_oracle_entry){.head = head, .place = place};
    o->len++;
    return GN_OK;
}

void gn_oracle_remove(struct gn_oracle *o, const struct gn_id *id)
{
    GN_CHECK(!o->cluster);
    uint64_t head = gn_load_u64(id->b);
    size_t at = find_by_head(o, head);

    if (at < o->len && o->entries[at].head == head) {
        memmove(&o->entries[at], &o->entries[at + 1U], (o->len - at - 1U) * sizeof *o->entries);
        o->len--;
    }
}

uint32_t gn_oracle_find(const struct gn_oracle *o, const struct gn_id *id)
{
    GN_CHECK(!o->cluster);
    uint64_t head = gn_load_u64(id->b);
    size_t at = find_by_head(o, head);

    return at < o->len && o->entries[at].head == head ? o->entries[at].place : GN_ORACLE_NONE;
}

static int by_head(const void *a, const void *b)
{
    const struct gn_oracle_entry *x = a, *y = b;

    if (x->head != y->head) {
        return x->head < y->head ? -1 : 1;
    }
    return x->place < y->place ? -1 : 1;
}

void gn_oracle_cluster_begins(struct gn_oracle *o)
{
    GN_CHECK(!o->cluster);
    o->cluster = true;
}

void gn_oracle_cluster_ends(struct gn_oracle *o)
{
    GN_CHECK(o->cluster);
    o->cluster = false;
    if (o->len > 0) {
        qsort(o->entries, o->len, sizeof *o->entries, by_head);
    }
}

void gn_oracle_range(const struct gn_oracle *o, size_t *first, size_t *end, uint64_t head, unsigned bits)
{
    GN_CHECK(!o->cluster);
    uint64_t rest = bits == 0 ? UINT64_MAX : bits >= 64U ? 0 : UINT64_MAX >> bits;

    *first = find_by_head(o, head & ~rest);
    *end = (head | rest) == UINT64_MAX ? o->len : find_by_head(o, (head | rest) + 1U);
}

size_t gn_oracle_nearest(const struct gn_oracle *o, uint32_t *out, size_t cap, const struct gn_id *target)
{
    uint64_t head = gn_load_u64(target->b), best[GN_ORACLE_MOST];
    size_t first = 0, end = 0, len = 0;

    GN_CHECK(cap > 0 && cap <= GN_ORACLE_MOST);
    /* Start with a prefix so long that about cap / 16 random ids share it, then shorten the prefix. */
    unsigned deep = o->len > cap ? 68U - (unsigned)__builtin_clzll(o->len / cap) : 4U;
    for (unsigned bits = deep < 64U ? deep : 64U; bits > 0; bits--) {
        gn_oracle_range(o, &first, &end, head, bits);
        if (end - first >= cap) {
            break;
        }
    }
    if (end - first < cap) {
        first = 0;
        end = o->len;
    }
    for (size_t i = first; i < end; i++) {
        uint64_t distance = o->entries[i].head ^ head;
        size_t at;
        if (len == cap && distance >= best[cap - 1U]) {
            continue;
        }
        len += len < cap;
        for (at = len - 1U; at > 0 && best[at - 1U] > distance; at--) {
            best[at] = best[at - 1U];
            out[at] = out[at - 1U];
        }
        best[at] = distance;
        out[at] = o->entries[i].place;
    }
    return len;
}
