/* overlay/spaces/write.c - compare-and-set conditions and version numbers for local writes. */
#include "overlay/spaces/write.h"

/* `version` is the key's current version, or 0 if the key is missing, deleted or expired. */
static bool is_condition_met(const struct gn_kv_change *change, uint64_t version)
{
    switch (change->cond) {
    case GN_KV_IF_VERSION:
        return version == change->version;
    case GN_KV_IF_EXISTS:
        return version != 0;
    case GN_KV_IF_ABSENT:
        return version == 0;
    case GN_KV_ALWAYS:
        break;
    }
    return true;
}

enum gn_err gn_kv_write_decide(struct gn_kv_entry *e, uint64_t *seen, const struct gn_kv_change *change,
                               const struct gn_kv_entry *stored, uint64_t wall_ms)
{
    const gn_wall_s wall = wall_ms / 1000U;
    const uint64_t version = stored && gn_kv_entry_is_live(stored, wall) ? stored->version : 0;
    if (stored && stored->version > *seen)
        *seen = stored->version;
    if (change->del && version == 0)
        return GN_E_NOT_FOUND;
    if (!is_condition_met(change, version))
        return GN_E_CONFLICT;
    e->flags = change->del ? GN_KV_TOMBSTONE : 0;
    e->expires = change->del ? wall : change->ttl_s ? wall + change->ttl_s : 0;
    e->version = gn_kv_version_next(seen, wall_ms);
    return GN_OK;
}
