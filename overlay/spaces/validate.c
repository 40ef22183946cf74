/* overlay/spaces/validate.c - decides whether a replica accepts an entry. */
#include "overlay/spaces/validate.h"

struct gn_kv_rank gn_kv_rank_of(const struct gn_kv_entry *e, const struct gn_id *hash)
{
    return (struct gn_kv_rank){.version = e->version, .writer = e->writer, .is_grouped = e->is_grouped, .hash = *hash};
}

bool gn_kv_judge_replaces(const struct gn_kv_entry *e, const struct gn_kv_rank *stored,
                          const struct gn_kv_writers *writers)
{
    return stored && e->version > stored->version && gn_kv_writers_may_keep(writers, &stored->writer, stored->version);
}

enum gn_err gn_kv_judge_unsigned(const struct gn_kv_rank *rank, const struct gn_kv_entry *e,
                                 const struct gn_kv_rank *stored, const struct gn_kv_writers *writers,
                                 uint64_t latest_ms)
{
    const bool has_stored = stored && gn_kv_writers_may_keep(writers, &stored->writer, stored->version);
    if (gn_kv_version_is_ahead(e->version, latest_ms))
        return GN_E_LIMIT;
    if (has_stored && e->version <= stored->version && gn_kv_writers_is_frozen(writers, &e->writer))
        return GN_E_STALE;
    enum gn_err err = gn_kv_writers_check_entry(writers, e);
    if (err || !has_stored)
        return err;
    if (e->version == stored->version && gn_kv_writers_is_frozen(writers, &stored->writer))
        /* The owner has signed a revoked writer's entry again, and this copy replaces the original entry. */
        return GN_OK;
    return gn_kv_rank_cmp(rank, stored) <= 0 ? GN_E_STALE : GN_OK;
}

enum gn_err gn_kv_judge(struct gn_kv_rank *rank, const struct gn_kv_entry *e, const struct gn_kv_rank *stored,
                        const struct gn_kv_writers *writers, const struct gn_crypto *crypto, uint64_t wall_ms)
{
    struct gn_id hash;
    gn_kv_entry_hash(&hash, e, crypto);
    *rank = gn_kv_rank_of(e, &hash);
    if (gn_kv_entry_ends(e) <= wall_ms / 1000U && !gn_kv_judge_replaces(e, stored, writers))
        return GN_E_EXPIRED;
    const uint64_t latest_ms = gn_time_max(wall_ms, stored ? gn_kv_version_ms(stored->version) : 0);
    enum gn_err err = gn_kv_judge_unsigned(rank, e, stored, writers, latest_ms);
    if (err)
        return err;
    return gn_kv_entry_verify(e, &writers->space, crypto) ? GN_OK : GN_E_AUTH;
}
