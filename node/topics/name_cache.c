/* node/topics/name_cache.c - compares a name with each cached name. */
#include "node/topics/name_cache.h"

#include <string.h>

#include "base/check.h"

bool gn_name_cache_find(const struct gn_name_cache *c, struct gn_id *hash, struct gn_slice name)
{
    for (size_t i = 0; i < GN_ARRAY_LEN(c->entries) && name.len > 0; i++) {
        const struct gn_name_cache_entry *e = &c->entries[i];
        if (e->len == name.len && memcmp(e->name, name.data, name.len) == 0) {
            *hash = e->hash;
            return true;
        }
    }
    return false;
}

void gn_name_cache_add(struct gn_name_cache *c, struct gn_slice name, const struct gn_id *hash)
{
    struct gn_name_cache_entry *e = &c->entries[c->oldest];
    if (name.len == 0 || name.len > sizeof e->name)
        return;
    e->hash = *hash;
    e->len = (uint8_t)name.len;
    memcpy(e->name, name.data, name.len);
    c->oldest = (c->oldest + 1U) % GN_ARRAY_LEN(c->entries);
}
