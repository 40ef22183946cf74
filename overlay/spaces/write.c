/* overlay/spaces/write.c - compare-and-set conditions and version numbers for local writes. */
#include "overlay/spaces/write.h"

#include <inttypes.h>
#include <stdio.h>

#include "overlay/spaces/conflict.h"
#include "overlay/spaces/history.h"
#include "overlay/spaces/whole.h"

uint64_t gn_kv_write_current(const struct gn_kv_entry *stored, gn_wall_s wall)
{
    return stored && gn_kv_entry_is_live(stored, wall) ? stored->version : 0;
}

bool gn_kv_write_allows(const struct gn_kv_change *change, uint64_t current)
{
    switch (change->cond) {
    case GN_KV_IF_VERSION:
        return current == change->version;
    case GN_KV_IF_EXISTS:
        return current != 0;
    case GN_KV_IF_ABSENT:
        return current == 0;
    case GN_KV_ALWAYS:
        break;
    }
    return true;
}

void gn_kv_write_explain(char out[GN_KV_CONFLICT_MAX], const struct gn_kv_change *change, uint64_t current)
{
    if (change->cond == GN_KV_IF_EXISTS)
        (void)snprintf(out, GN_KV_CONFLICT_MAX, "there is no such key");
    else if (change->cond == GN_KV_IF_ABSENT || change->version == 0)
        (void)snprintf(out, GN_KV_CONFLICT_MAX, "the key already exists, with version %" PRIu64, current);
    else if (current == 0)
        (void)snprintf(out, GN_KV_CONFLICT_MAX, "version mismatch: expected %" PRIu64 ", but the key does not exist",
                       change->version);
    else
        (void)snprintf(out, GN_KV_CONFLICT_MAX, "version mismatch: expected %" PRIu64 ", found %" PRIu64,
                       change->version, current);
}

void gn_kv_write_stamp(struct gn_kv_entry *e, uint64_t *seen, const struct gn_kv_change *change,
                       const struct gn_kv_entry *stored, uint64_t wall_ms)
{
    const gn_wall_s wall = wall_ms / 1000U;
    e->flags = change->del ? GN_KV_TOMBSTONE : 0;
    gn_kv_entry_set_expiry(e, change->del || change->ttl_s ? 0 : change->expires_ms);
    if (change->del || change->ttl_s)
        e->expires = wall + (change->del ? 0 : change->ttl_s);
    e->version = gn_kv_version_next(seen, wall_ms);
    if (stored && stored->version + 2U > e->version)
        e->version = stored->version + 2U; /* Only a renewal gets the version between. */
    if (!gn_kv_version_is_ahead(e->version, wall_ms))
        *seen = e->version;
    if (stored && change->is_renewal) {
        e->version = stored->version + 1U;
        gn_kv_conflict_mark_renewal(e, stored);
    } else if (change->is_conditional) {
        gn_kv_conflict_mark_conditional(e);
    }
    if (change->del && stored && gn_kv_history_is_expiring(stored))
        gn_kv_history_mark_expiring(e);
    /* A renewal shows the value of a batch, so no member may store it without the rest of that batch. */
    const bool repeats_batch = stored && change->is_renewal && gn_kv_whole_mark(stored) != GN_KV_UNMARKED;
    gn_kv_whole_set_mark(e, repeats_batch ? GN_KV_MARK_RENEWAL : GN_KV_UNMARKED);
    gn_kv_conflict_inherit(e, stored);
}

bool gn_kv_write_must_wait(const struct gn_kv_change *change, const struct gn_kv_entry *stored)
{
    return change->lacks_turn && stored && gn_kv_conflict_is_conditional(stored);
}

enum gn_err gn_kv_write_check(const struct gn_kv_change *change, const struct gn_kv_entry *stored, gn_wall_s wall)
{
    const uint64_t current = gn_kv_write_current(stored, wall);
    if (gn_kv_write_must_wait(change, stored))
        return GN_E_STALE;
    if (change->del && current == 0)
        return GN_E_NOT_FOUND;
    return gn_kv_write_allows(change, current) ? GN_OK : GN_E_CONFLICT;
}

enum gn_err gn_kv_write_decide(struct gn_kv_entry *e, uint64_t *seen, const struct gn_kv_change *change,
                               const struct gn_kv_entry *stored, uint64_t wall_ms)
{
    const enum gn_err err = gn_kv_write_check(change, stored, wall_ms / 1000U);
    if (err)
        return err;
    gn_kv_write_stamp(e, seen, change, stored, wall_ms);
    return GN_OK;
}
