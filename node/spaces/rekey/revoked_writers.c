/* node/spaces/rekey/revoked_writers.c - derives the replacement keys (heir keys) of revoked writers, and manages their
 * grants. */
#include "node/spaces/rekey/revoked_writers.h"

#include <string.h>

#include "base/check.h"
#include "base/hash.h"
#include "base/os_clock.h"
#include "node/spaces/write/author.h"

/* The state of revoked_writers.c for one replica. */
struct gn_replica_heirs {
    /* Cached replacement key (heir key) with which the owner re-signs the entries of the revoked writer `of`. */
    struct gn_sodium_identity key;
    struct gn_id of;
    /* True if the write permission for a revoked writer's replacement key (heir key) may not be on disk yet. */
    bool unsaved;
};

static struct gn_replica_heirs *heirs_of(const struct gn_replica *r)
{
    return gn_replica_state(r, GN_REPLICA_HEIRS);
}

enum gn_err gn_revoked_writers_open(struct gn_replica *r)
{
    return gn_replica_open_state(r, GN_REPLICA_HEIRS, sizeof(struct gn_replica_heirs));
}

/* Returns the replacement key (heir key) that re-signs the entries of the revoked `writer`. Every owner derives the
 * same key. The result is valid until the next call. */
static struct gn_sodium_identity *heir_of(struct gn_replica *r, const struct gn_id *writer)
{
    struct gn_replica_heirs *heirs = heirs_of(r);
    const struct gn_slice pieces[] = {gn_slice_str("ghostnet/1 x"), gn_slice_of(writer->b, GN_ID_BYTES)};
    const struct gn_kv_ticket *ticket = gn_replica_ticket(r);
    uint8_t seed[32];
    if (gn_id_eq(&heirs->of, writer)) /* The key is cached, because consecutive entries often have the same writer. */
        return &heirs->key;
    gn_hash_pieces(seed, sizeof seed, ticket->owner_seed, sizeof ticket->owner_seed, pieces, GN_ARRAY_LEN(pieces));
    gn_sodium_crypto_identity(&heirs->key, seed);
    memset(seed, 0, sizeof seed);
    heirs->of = *writer;
    return &heirs->key;
}

static const struct gn_kv_grant *grant_of_heir(struct gn_replica *r, const struct gn_id *writer)
{
    return gn_kv_writers_find(gn_replica_writers(r), &heir_of(r, writer)->id);
}

bool gn_replica_is_after_revocation(struct gn_replica *r, const struct gn_kv_entry *e)
{
    const struct gn_kv_grant *g = gn_kv_writers_find(gn_replica_writers(r), &e->writer);
    return g && gn_kv_grant_is_frozen(g) && e->version > g->until;
}

bool gn_replica_inherits_from(struct gn_replica *r, const struct gn_id *writer)
{
    const struct gn_kv_grant *g =
        gn_replica_ticket(r)->is_owner ? gn_kv_writers_find(gn_replica_writers(r), writer) : NULL;
    if (!g || (g->seq & (GN_KV_SEQ_FROZEN | GN_KV_SEQ_ERASED)) != GN_KV_SEQ_FROZEN)
        return false;
    const struct gn_kv_grant *heir = grant_of_heir(r, writer);
    return heir ? heir->until == GN_KV_UNTIL_HEIR : gn_kv_grant_is_frozen(g);
}

/* Grants write permission to the revoked writer's replacement key (heir key) if that has not been done. The grant
 * must be on disk before any entry with that key, or the entry would have an unknown writer after a restart. Returns
 * GN_E_AGAIN if a batch was committed, which invalidates everything that was read from the store. */
static enum gn_err prepare_heir(struct gn_replica *r, const struct gn_id *writer)
{
    struct gn_replica_heirs *heirs = heirs_of(r);
    if (!grant_of_heir(r, writer) && gn_replica_writers(r)->len < GN_KV_WRITERS_MAX) {
        struct gn_kv_grant g = *gn_kv_writers_find(gn_replica_writers(r), writer);
        g.writer = heir_of(r, writer)->id;
        g.seq = 1;
        g.until = GN_KV_UNTIL_HEIR;
        enum gn_err err = gn_replica_add_unsaved_grant(r, &g);
        if (err)
            return err;
        heirs->unsaved = true;
        gn_replica_request_sync(r);
    }
    if (!heirs->unsaved)
        return GN_OK;
    enum gn_err err = gn_replica_commit_rights(r);
    heirs->unsaved = err != GN_OK;
    return err ? err : GN_E_AGAIN;
}

enum gn_err gn_replica_inherit(struct gn_replica *r, struct gn_kv_entry *e)
{
    struct gn_replica_heirs *heirs = heirs_of(r);
    enum gn_err err = prepare_heir(r, &e->writer);
    if (err)
        return err;
    const struct gn_sodium_identity *signer = grant_of_heir(r, &e->writer) ? &heirs->key : gn_replica_identity(r);
    e->writer = signer->id;
    return gn_replica_sign(r, e, signer);
}

const struct gn_sodium_identity *gn_replica_key_of(struct gn_replica *r, const struct gn_id *writer)
{
    const struct gn_kv_writers *writers = gn_replica_writers(r);
    const struct gn_kv_grant *g = gn_kv_writers_find(writers, writer);
    const struct gn_sodium_identity *heir = &heirs_of(r)->key;
    if (gn_id_eq(writer, gn_replica_writer(r)))
        return g && gn_kv_grant_is_frozen(g) ? NULL : gn_replica_identity(r);
    if (!gn_replica_ticket(r)->is_owner || !g || g->until != GN_KV_UNTIL_HEIR)
        return NULL;
    for (size_t i = 0; i < writers->len && !gn_id_eq(&heir->id, writer); i++)
        if (writers->items[i].seq & GN_KV_SEQ_FROZEN)
            heir = heir_of(r, &writers->items[i].writer);
    return gn_id_eq(&heir->id, writer) ? heir : NULL;
}

gn_wall_s gn_replica_revoked_at(struct gn_replica *r, const struct gn_id *writer)
{
    const struct gn_kv_grant *g = gn_kv_writers_find(gn_replica_writers(r), writer);
    if (!g || g->until >= GN_KV_UNTIL_HEIR)
        return 0;
    return g->until == 0 ? (uint32_t)g->seq : gn_kv_version_ms(g->until) / 1000U;
}

/* Replaces the writer's grant in the open batch. When a grant ends, the counter in `seq` jumps to the time of the
 * revocation, which `until` no longer holds. */
static enum gn_err change_grant(struct gn_replica *r, const struct gn_id *writer, uint64_t seq_bits, uint64_t until)
{
    const struct gn_kv_grant *old = gn_kv_writers_find(gn_replica_writers(r), writer);
    GN_CHECK(old != NULL);
    struct gn_kv_grant g = *old;
    g.seq = (g.seq + 1U) | seq_bits;
    if (until == 0 && g.until > 0) {
        const gn_wall_s at = gn_kv_grant_has_past(old) ? gn_replica_revoked_at(r, writer) : gn_os_clock_wall();
        const uint32_t counter = (uint32_t)g.seq;
        g.seq += at > counter && at < UINT32_MAX ? at - counter : 0;
    }
    g.until = until < g.until ? until : g.until;
    return gn_replica_issue_grant(r, &g);
}

static bool cover_row(void *data, const struct gn_space_entry *row)
{
    struct gn_writer_scan *scan = data;
    struct gn_kv_entry e;
    if (row->version > scan->latest && gn_kv_entry_decode(&e, row->bytes) == GN_OK &&
        gn_id_eq(&e.writer, &scan->writer))
        scan->latest = row->version;
    scan->change = row->change;
    scan->cost += row->bytes.len + GN_REPLICA_ROW_COST;
    return scan->cost < GN_REPLICA_STEP_BYTES;
}

static enum gn_err continue_writer_scan(struct gn_replica *r, struct gn_writer_scan *scan)
{
    scan->cost = 0;
    const enum gn_err err = gn_replica_changes(r, scan->change, cover_row, scan);
    return !err && scan->cost >= GN_REPLICA_STEP_BYTES ? GN_E_AGAIN : err;
}

enum gn_err gn_replica_scan_writer(struct gn_replica *r, struct gn_writer_scan *scan)
{
    (void)gn_spaces_store_commit(gn_replica_store(r)); /* A failed batch would reuse its change numbers. */
    return continue_writer_scan(r, scan);
}

enum gn_err gn_replica_freeze(struct gn_replica *r, struct gn_writer_scan *scan)
{
    enum gn_err err = GN_E_AGAIN;
    while (err == GN_E_AGAIN)
        err = continue_writer_scan(r, scan);
    /* The grant must cover all stored entries of the writer, whose clock may be ahead of the local clock. */
    const uint64_t until = gn_time_max(gn_replica_next_version(r), scan->latest);
    gn_replica_see(r, until);
    if (!err)
        err = change_grant(r, &scan->writer, GN_KV_SEQ_FROZEN, until);
    return err ? err : gn_spaces_store_commit(gn_replica_store(r));
}

enum gn_err gn_replica_end_grant(struct gn_replica *r, const struct gn_id *writer)
{
    enum gn_err err = change_grant(r, writer, 0, 0);
    return err ? err : gn_spaces_store_commit(gn_replica_store(r));
}

static enum gn_err erase_heir(struct gn_replica *r, const struct gn_id *writer)
{
    const struct gn_kv_grant *heir = grant_of_heir(r, writer);
    return heir && heir->until > 0 ? change_grant(r, &heir_of(r, writer)->id, GN_KV_SEQ_ERASED, 0) : GN_OK;
}

enum gn_err gn_replica_erase(struct gn_replica *r, const struct gn_id *writer)
{
    enum gn_err err = erase_heir(r, writer);
    if (!err)
        err = change_grant(r, writer, GN_KV_SEQ_ERASED, 0);
    return err ? err : gn_spaces_store_commit(gn_replica_store(r));
}

void gn_replica_erase_orphans(struct gn_replica *r)
{
    for (size_t i = 0; i < gn_replica_writers(r)->len && gn_replica_ticket(r)->is_owner; i++) {
        const struct gn_kv_grant g = gn_replica_writers(r)->items[i];
        if (g.seq & GN_KV_SEQ_ERASED)
            /* An error is ignored, because the store logs it and the change is saved together with the next change
             * to the writers. */
            (void)!erase_heir(r, &g.writer);
    }
}
