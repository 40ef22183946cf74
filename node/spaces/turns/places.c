/* node/spaces/turns/places.c - converts the names of keys to places. */
#include "node/spaces/turns/places.h"

#include <stdlib.h>
#include <string.h>

static int compare_places(const void *left, const void *right)
{
    return memcmp(left, right, sizeof(struct gn_turn_place));
}

enum gn_err gn_turn_places_init(struct gn_turn_places *p, struct gn_replica *r, const struct gn_slice *names,
                                size_t len)
{
    size_t valid = 0;
    *p = (struct gn_turn_places){.items = gn_alloc_zeroed(gn_replica_env(r)->alloc, len + 1U, sizeof *p->items)};
    if (!p->items)
        return GN_E_NO_MEMORY;
    for (size_t i = 0; i < len; i++) {
        struct gn_kv_entry e = {.flags = GN_KV_TOMBSTONE};
        if (names[i].len > 0 && gn_replica_seal(r, &e, names[i]) == GN_OK)
            gn_kv_entry_place(p->items[valid++].b, &gn_replica_ticket(r)->space, e.key, gn_replica_crypto(r));
    }
    qsort(p->items, valid, sizeof *p->items, compare_places);
    for (size_t i = 0; i < valid; i++)
        if (p->len == 0 || compare_places(&p->items[p->len - 1U], &p->items[i]) != 0)
            p->items[p->len++] = p->items[i];
    return p->len <= GN_TURN_PLACES_MAX ? GN_OK : GN_E_LIMIT;
}

void gn_turn_places_fini(struct gn_turn_places *p, const struct gn_replica *r)
{
    gn_alloc_free(gn_replica_env(r)->alloc, p->items);
    *p = (struct gn_turn_places){0};
}

bool gn_turn_places_cover(const struct gn_turn_places *p, const struct gn_turn_places *part)
{
    for (size_t i = 0; i < part->len; i++)
        if (!bsearch(&part->items[i], p->items, p->len, sizeof *p->items, compare_places))
            return false;
    return true;
}
