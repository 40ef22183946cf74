/* node/spaces/replica/renewal_filter.c - compares a change with the last state of its key that the watcher knows. */
#include "node/spaces/replica/renewal_filter.h"

#include "base/check.h"
#include "base/hash.h"

void gn_renewal_filter_init(struct gn_renewal_filter *f, const struct gn_alloc *alloc, bool is_enabled)
{
    f->is_enabled = is_enabled;
    gn_map_init(&f->known, alloc, GN_ID_BYTES, GN_ID_BYTES, GN_RENEWAL_FILTER_MAX);
}

void gn_renewal_filter_fini(struct gn_renewal_filter *f)
{
    gn_map_fini(&f->known);
}

/* Returns false, and hashes only the key, if the key is deleted or never expires. */
static bool hash_change(struct gn_id *key, struct gn_id *state, const struct gn_api_kv_change *change)
{
    const struct gn_slice pieces[] = {gn_slice_of(change->writer.b, GN_ID_BYTES), change->value};
    gn_hash_256(key, change->key);
    if (change->deleted || change->expires == 0)
        return false;
    gn_hash_pieces(state->b, sizeof state->b, NULL, 0, pieces, GN_ARRAY_LEN(pieces));
    return true;
}

bool gn_renewal_filter_omits(const struct gn_renewal_filter *f, const struct gn_api_kv_change *change)
{
    struct gn_id key, state;
    const struct gn_id *known = f->is_enabled && hash_change(&key, &state, change) ? gn_map_get(&f->known, &key) : NULL;
    return known && gn_id_eq(known, &state);
}

void gn_renewal_filter_record(struct gn_renewal_filter *f, const struct gn_api_kv_change *change)
{
    struct gn_id key, state;
    if (f->is_enabled && (!hash_change(&key, &state, change) || gn_map_set(&f->known, &key, &state)))
        (void)gn_map_remove(&f->known, &key);
}
