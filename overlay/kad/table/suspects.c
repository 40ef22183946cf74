/* overlay/kad/table/suspects.c - an unordered array of the routing table entries that have timed out. */
#include "overlay/kad/table/suspects.h"

#include "base/check.h"

#define STEP 4U

struct gn_suspect *gn_suspects_find(const struct gn_suspects *d, gn_book_handle contact)
{
    for (unsigned i = 0; i < d->len; i++) {
        if (d->list[i].contact == contact) {
            return &d->list[i];
        }
    }
    return NULL;
}

struct gn_suspect *gn_suspects_add(struct gn_suspects *d, const struct gn_alloc *alloc, gn_book_handle contact)
{
    GN_CHECK_SLOW(!gn_suspects_find(d, contact));
    if (d->len == d->cap) {
        struct gn_suspect *grown = gn_alloc_resize(alloc, d->list, (d->cap + STEP) * sizeof *grown);

        if (!grown) {
            return NULL;
        }
        d->list = grown;
        d->cap = (uint16_t)(d->cap + STEP);
    }
    d->list[d->len] = (struct gn_suspect){.contact = contact};
    return &d->list[d->len++];
}

void gn_suspects_remove(struct gn_suspects *d, const struct gn_alloc *alloc, gn_book_handle contact)
{
    struct gn_suspect *suspect = gn_suspects_find(d, contact);

    GN_CHECK(suspect);
    *suspect = d->list[--d->len];
    if (d->len == 0) {
        gn_alloc_free(alloc, d->list);
        *d = (struct gn_suspects){0};
    }
}
