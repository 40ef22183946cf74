/* node/spaces/conflicts/renewals.c - adjusts the time at which a displaced entry is discarded. */
#include "node/spaces/conflicts/renewals.h"

#include "base/os_clock.h"
#include "storage/spaces/lmdb_aux.h"

enum gn_err gn_renewals_follow(const struct gn_conflict_store *l, const uint8_t place[GN_KV_PLACE],
                               const struct gn_kv_entry *old, const struct gn_kv_entry *e)
{
    const bool may_renew = e && gn_kv_conflict_may_be_renewal(e);
    if (!may_renew && !gn_kv_conflict_may_be_renewal(old))
        return GN_OK;
    const struct gn_space_aux_id id = {l->number, GN_SPACE_AUX_DISPLACED, gn_slice_of(place, GN_KV_PLACE)};
    struct gn_space_tables *tables = gn_lmdb_space_tables(l->db);
    struct gn_space_aux record;
    struct gn_kv_entry own;
    const enum gn_err err = gn_lmdb_aux_get(tables, &record, &id);
    if (err || gn_kv_entry_decode(&own, record.value))
        return err == GN_E_NOT_FOUND ? GN_OK : err;
    const gn_wall_s ends = may_renew && gn_conflict_store_have_equal_values(l, &own, e)
                               ? gn_time_min(gn_kv_entry_ends(&own), gn_kv_entry_ends(e))
                               : gn_time_min(record.ends, gn_os_clock_wall() + GN_KV_MARK_S);
    return ends == record.ends ? GN_OK : gn_lmdb_aux_put(tables, &(struct gn_space_aux){id, record.value, ends});
}
