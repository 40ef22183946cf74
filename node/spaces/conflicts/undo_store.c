/* node/spaces/conflicts/undo_store.c - stores and reads replaced entries. */
#include "node/spaces/conflicts/undo_store.h"

#include <string.h>

#include "base/os_clock.h"
#include "node/spaces/write/author.h"
#include "storage/spaces/lmdb_aux.h"

#define WARN_INTERVAL GN_HOURS(24)

struct undo_state {
    gn_time_us warn_after; /* Limits the rate of the warnings about evictions. */
};

static struct undo_state *undo_state_of(const struct gn_replica *r)
{
    return gn_replica_state(r, GN_REPLICA_UNDO);
}

enum gn_err gn_undo_store_open(struct gn_replica *r)
{
    return gn_replica_open_state(r, GN_REPLICA_UNDO, sizeof(struct undo_state));
}

static struct gn_space_aux_id displaced_id(struct gn_replica *r, enum gn_space_aux_kind kind,
                                           const uint8_t place[GN_KV_PLACE])
{
    return (struct gn_space_aux_id){
        .space = gn_replica_groups(r)->number, .kind = kind, .key = gn_slice_of(place, GN_KV_PLACE)};
}

static struct gn_space_tables *displaced_tables(struct gn_replica *r)
{
    return gn_lmdb_space_tables(gn_spaces_store_db(gn_replica_store(r)));
}

/* Any holder of this node's write ticket can create an entry for which this is true. */
static bool looks_like_own(struct gn_replica *r, const struct gn_kv_entry *e)
{
    bool has_own_key = gn_id_eq(&e->writer, gn_replica_writer(r));
    for (size_t i = 0; i < GN_REPLICA_FORMER_MAX; i++)
        has_own_key |= gn_id_eq(&e->writer, &gn_author_former_writers(r)[i]);
    return has_own_key && (!e->is_grouped || gn_kv_conflict_is_same_node(e->author, gn_replica_author_id(r)));
}

static bool copy_foreign_hash(void *data, const struct gn_space_aux *record)
{
    if (record->value.len == GN_ID_BYTES)
        memcpy(data, record->value.data, GN_ID_BYTES);
    return false;
}

bool gn_undo_store_is_own(struct gn_replica *r, const struct gn_kv_entry *e)
{
    uint8_t place[GN_KV_PLACE];
    struct gn_id foreign = {{0}}, hash;
    if (!looks_like_own(r, e))
        return false;
    gn_kv_entry_place(place, &gn_replica_ticket(r)->space, e->key, gn_replica_crypto(r));
    const struct gn_space_aux_id id = displaced_id(r, GN_SPACE_AUX_FOREIGN, place);
    if (gn_lmdb_aux_list_nested(displaced_tables(r), &id, gn_slice_of(NULL, 0), copy_foreign_hash, foreign.b) ||
        gn_id_is_zero(&foreign))
        return true;
    gn_kv_entry_hash(&hash, e, gn_replica_crypto(r));
    return !gn_id_eq(&hash, &foreign);
}

static enum gn_err mark_foreign(struct gn_replica *r, const uint8_t place[GN_KV_PLACE], const struct gn_kv_entry *e)
{
    struct gn_id hash;
    gn_kv_entry_hash(&hash, e, gn_replica_crypto(r));
    const struct gn_space_aux record = {.id = displaced_id(r, GN_SPACE_AUX_FOREIGN, place),
                                        .value = gn_slice_of(hash.b, GN_ID_BYTES),
                                        .ends = gn_kv_entry_ends(e)};
    return gn_lmdb_aux_put(displaced_tables(r), &record);
}

static bool is_same_write(const struct gn_kv_entry *a, const struct gn_kv_entry *b)
{
    return a->version == b->version && a->flags == b->flags && a->expires == b->expires &&
           gn_slice_eq(a->value, b->value);
}

/* A folder has its own history, and a node's own earlier writes need no protection from that node. */
static bool replaces_other_node(struct gn_replica *r, const struct gn_replica_slot *slot, const struct gn_kv_entry *e)
{
    const struct gn_kv_entry *old = &slot->entry;
    return slot->found && !gn_replica_conflicts(r)->is_reserved && !is_same_write(e, old) &&
           (old->is_grouped && e->is_grouped ? !gn_kv_conflict_is_same_node(old->author, e->author)
                                             : !gn_id_eq(&old->writer, &e->writer));
}

/* A value that has expired is never listed as a conflict. */
static gn_wall_s listable_until(const struct gn_kv_entry *e)
{
    return e->expires == 0 || (e->flags & GN_KV_TOMBSTONE) ? gn_kv_entry_ends(e) : e->expires;
}

static void warn_of_eviction(struct gn_replica *r)
{
    if (gn_os_clock_now() < undo_state_of(r)->warn_after)
        return;
    undo_state_of(r)->warn_after = gn_os_clock_now() + WARN_INTERVAL;
    GN_LOG(
        gn_replica_env(r)->log, GN_LOG_WARN, "spaces.copies.evicted", GN_F_ID("space", &gn_replica_ticket(r)->space),
        GN_F_STR("why", "a store needs room, so a revocation may not restore the values that its writer has replaced"));
}

static enum gn_err remove_kept(struct gn_replica *r, enum gn_space_aux_kind kind, const uint8_t place[GN_KV_PLACE])
{
    const struct gn_space_aux_id id = displaced_id(r, kind, place);
    const enum gn_err err = gn_lmdb_aux_remove(displaced_tables(r), &id);
    if (!err && (kind == GN_SPACE_AUX_DISPLACED || kind == GN_SPACE_AUX_REPLACED))
        warn_of_eviction(r);
    return err == GN_E_NOT_FOUND ? GN_OK : err;
}

enum gn_err gn_undo_store_keep(struct gn_replica *r, struct gn_replica_slot *slot, const struct gn_kv_entry *e)
{
    if (gn_id_eq(&e->writer, &gn_replica_ticket(r)->space)) /* The owner's key is never retired. */
        return GN_OK;
    const bool replaces_own = slot->found && gn_undo_store_is_own(r, &slot->entry), imitates = looks_like_own(r, e);
    const bool keeps = replaces_own || replaces_other_node(r, slot, e);
    if (replaces_own ? is_same_write(e, &slot->entry) : !imitates && !keeps)
        return GN_OK;
    enum gn_err err = GN_OK;
    const enum gn_space_aux_kind kind = replaces_own ? GN_SPACE_AUX_DISPLACED : GN_SPACE_AUX_REPLACED;
    if (keeps && gn_spaces_store_needs_room(gn_replica_store(r))) {
        warn_of_eviction(r);
        err = remove_kept(r, kind, slot->place); /* An earlier copy would restore an outdated value. */
    } else if (keeps) {
        const gn_wall_s ends = gn_os_clock_wall() + GN_KV_MARK_S;
        err = gn_lmdb_aux_put(
            displaced_tables(r),
            &(struct gn_space_aux){.id = displaced_id(r, kind, slot->place),
                                   .value = slot->entry.bytes,
                                   .ends = replaces_own ? ends : gn_time_min(ends, listable_until(&slot->entry))});
    }
    if (!err && imitates)
        err = mark_foreign(r, slot->place, e);
    return gn_spaces_store_fail_on(gn_replica_store(r), err ? err : gn_replica_lookup(r, slot, e->key));
}

enum gn_err gn_undo_store_keep_withdrawn(struct gn_replica *r, struct gn_slice key, const struct gn_id *signer)
{
    uint8_t bytes[GN_KV_GROUPED_FIXED + GN_KV_ENTRY_KEY_MAX];
    struct gn_replica_slot slot;
    struct gn_kv_entry e = {
        .flags = GN_KV_TOMBSTONE, .writer = *signer, .expires = gn_os_clock_wall(), .key = key, .is_grouped = true};
    enum gn_err err = gn_replica_reserve_urgent(r);
    err = err ? err : gn_replica_lookup(r, &slot, key);
    if (err || !slot.found || !gn_undo_store_is_own(r, &slot.entry) || gn_spaces_store_needs_room(gn_replica_store(r)))
        return err;
    e.version = slot.entry.version;
    e.author = ~gn_replica_author_id(r) | 1U; /* This differs from every author of this node. */
    err = gn_kv_entry_encode_grouped(&e, bytes, sizeof bytes);
    err = err ? err : gn_undo_store_keep(r, &slot, &e);
    const struct gn_space_aux record = {displaced_id(r, GN_SPACE_AUX_PURGED, slot.place), e.bytes,
                                        gn_kv_entry_ends(&e)};
    return err ? err : gn_spaces_store_fail_on(gn_replica_store(r), gn_lmdb_aux_put(displaced_tables(r), &record));
}

static bool find_kept(struct gn_replica *r, struct gn_kv_entry *out, enum gn_space_aux_kind kind,
                      const uint8_t place[GN_KV_PLACE])
{
    const struct gn_space_aux_id id = displaced_id(r, kind, place);
    struct gn_space_aux record;
    return gn_lmdb_aux_get(displaced_tables(r), &record, &id) == GN_OK &&
           gn_kv_entry_decode(out, record.value) == GN_OK && gn_kv_entry_ends(out) > gn_os_clock_wall();
}

bool gn_undo_store_find(struct gn_replica *r, struct gn_kv_entry *out, const uint8_t place[GN_KV_PLACE])
{
    return find_kept(r, out, GN_SPACE_AUX_DISPLACED, place);
}

static enum gn_err discard_copies(struct gn_replica *r, const uint8_t place[GN_KV_PLACE])
{
    enum gn_err err = remove_kept(r, GN_SPACE_AUX_DISPLACED, place);
    err = err ? err : remove_kept(r, GN_SPACE_AUX_REPLACED, place);
    err = err ? err : remove_kept(r, GN_SPACE_AUX_PURGED, place);
    return err ? err : remove_kept(r, GN_SPACE_AUX_FOREIGN, place);
}

enum gn_err gn_undo_store_keep_purged(struct gn_replica *r, const uint8_t place[GN_KV_PLACE])
{
    const struct gn_space_aux_id id = displaced_id(r, GN_SPACE_AUX_PURGED, place);
    struct gn_space_entry row;
    struct gn_kv_entry old;
    if (gn_spaces_store_needs_room(gn_replica_store(r)) ||
        !(gn_undo_store_find(r, &old, place) || find_kept(r, &old, GN_SPACE_AUX_REPLACED, place)) ||
        gn_lmdb_space_get(gn_spaces_store_db(gn_replica_store(r)), &row, id.space, place))
        return discard_copies(r, place);
    const enum gn_err err = gn_lmdb_aux_put(displaced_tables(r), &(struct gn_space_aux){id, row.bytes, row.ends});
    return err ? err : remove_kept(r, GN_SPACE_AUX_FOREIGN, place);
}

static bool copy_record_place(void *data, const struct gn_space_aux *record)
{
    if (record->id.key.len == GN_KV_PLACE)
        memcpy(data, record->id.key.data, GN_KV_PLACE);
    return false;
}

enum gn_err gn_undo_store_next_purged(struct gn_replica *r, struct gn_kv_entry *out, uint8_t place[GN_KV_PLACE])
{
    const struct gn_space_aux_id all = {gn_replica_groups(r)->number, GN_SPACE_AUX_PURGED, gn_slice_str("")};
    struct gn_space_entry row;
    uint8_t after[GN_KV_PLACE];
    memcpy(after, place, sizeof after);
    enum gn_err err =
        gn_lmdb_aux_list(displaced_tables(r), &all, gn_slice_of(after, sizeof after), copy_record_place, place);
    if (err || memcmp(after, place, sizeof after) == 0)
        return err ? err : GN_E_NOT_FOUND;
    err = gn_lmdb_space_get(gn_spaces_store_db(gn_replica_store(r)), &row, all.space, place);
    return err == GN_E_NOT_FOUND && find_kept(r, out, GN_SPACE_AUX_PURGED, place) ? GN_OK : GN_E_STALE;
}

enum gn_err gn_undo_store_remove_purged(struct gn_replica *r, const uint8_t place[GN_KV_PLACE])
{
    return remove_kept(r, GN_SPACE_AUX_PURGED, place);
}

enum gn_err gn_undo_store_evict(struct gn_replica *r, size_t *removed, size_t limit)
{
    const size_t before = *removed;
    const uint32_t space = gn_replica_groups(r)->number;
    enum gn_err err = gn_lmdb_aux_drop(displaced_tables(r), removed, space, GN_SPACE_AUX_REPLACED, limit);
    err = err ? err : gn_lmdb_aux_drop(displaced_tables(r), removed, space, GN_SPACE_AUX_DISPLACED, limit);
    err = err ? err : gn_lmdb_aux_drop(displaced_tables(r), removed, space, GN_SPACE_AUX_PURGED, limit);
    if (*removed > before)
        warn_of_eviction(r);
    return err;
}

enum gn_err gn_undo_store_list_other(struct gn_replica *r, const uint8_t place[GN_KV_PLACE],
                                     const struct gn_kv_entry *removed)
{
    struct gn_space_entry row;
    struct gn_kv_entry old, restored;
    const bool is_restored = gn_lmdb_space_get(gn_spaces_store_db(gn_replica_store(r)), &row,
                                               gn_replica_groups(r)->number, place) == GN_OK &&
                             gn_kv_entry_decode(&restored, row.bytes) == GN_OK;
    if (!find_kept(r, &old, GN_SPACE_AUX_REPLACED, place))
        return GN_OK;
    const struct gn_kv_seen write = {old.author, old.version};
    if (!gn_kv_conflict_is_resolved(removed, write) || (is_restored && gn_kv_conflict_is_resolved(&restored, write)))
        return GN_OK;
    for (size_t i = 0; i < removed->seen_len; i++)
        if (removed->seen[i].version > old.version && removed->seen[i].version < removed->version &&
            !gn_kv_conflict_is_same_node(removed->seen[i].author, removed->author))
            return GN_OK; /* Another node's write had replaced the kept entry. */
    const enum gn_err err = gn_conflict_store_add(gn_replica_conflicts(r), &old);
    return err == GN_E_STALE ? GN_OK : err;
}
