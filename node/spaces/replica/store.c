/* node/spaces/replica/store.c - encryption, signing and permissions for the replicas on disk. */
#include "node/spaces/replica/store.h"

#include <sodium.h>
#include <stdio.h>
#include <string.h>

#include "base/check.h"
#include "base/hash.h"
#include "base/minmax.h"
#include "base/os_clock.h"
#include "node/names/names.h"
#include "node/spaces/conflicts/renewals.h"
#include "node/spaces/replica/default_note.h"
#include "node/spaces/replica/sealing.h"
#include "node/spaces/sync/source.h"
#include "overlay/spaces/conflict.h"
#include "overlay/spaces/epoch.h"
#include "overlay/spaces/hidden.h"
#include "overlay/spaces/validate.h"
#include "storage/spaces/lmdb_repair.h"
#include "storage/spaces/lmdb_tables.h"

/* An estimate of the bytes that a deletion adds. On a full disk, deleting smaller values would use up the reserve, and
 * the node could then no longer leave the space. */
#define DELETION_COST 256U
/* The checksum of a shorter value costs little more than the checks of is_consistent_row. */
#define SKIMMED_ABOVE 400U

/* Names of the metadata values that are stored for each space. */
#define NOTE_TICKET "ticket" /* This node's ticket. An empty value means that the node is leaving the space. */
#define NOTE_WRITERS "writers"
#define NOTE_CHECKING "checking" /* A non-empty value means that a check of all entries is unfinished. */

static_assert(GN_KV_LIMIT(GN_KV_GROUPED_MAX, true) <= GN_SPACE_BYTES_MAX, "an entry must fit into a row");

/* The loaded replicas of one store, and the buffers that they share. */
struct gn_replica_set {
    const struct gn_spaces_env *env;
    struct gn_lmdb_store_options options;
    struct gn_list replicas;
    size_t replicas_len;
    uint8_t name[GN_KV_ENTRY_KEY_MAX]; /* Scratch buffer for the name that is being written. */
    struct gn_buffer text;             /* Scratch buffer for encrypting or decrypting a value. */
    struct gn_buffer entry;            /* Scratch buffer for the entry or group that is being encoded or copied. */
};

struct gn_replica {
    struct gn_list_node node;
    struct gn_replica_set *set;
    struct gn_spaces_store *store;
    struct gn_space_store *db;
    uint32_t number; /* The number that identifies this space in the LMDB store. */
    struct gn_kv_ticket ticket;
    enum gn_default_state default_state;
    enum gn_replica_key_state key_state;
    uint8_t unshared_key[32]; /* See gn_replica_traffic_key. */
    /* The keys that encrypt names and values. They are valid only if ticket.seal is GN_KV_SEAL_OPEN. */
    struct gn_cipher cipher;
    struct gn_kv_writers writers;
    struct gn_sodium_identity writer; /* Key pair that signs local writes. It is zero if this node is read-only. */
    struct gn_crypto crypto;
    struct gn_spaces_source source;
    uint64_t seen;   /* The highest entry version seen so far. */
    uint64_t author; /* The author of this node's entries (entry.h). */
    struct gn_replica_check_request check;
    void (*on_check)(struct gn_replica *r);
    struct {
        void *data;
        size_t size;
    } states[GN_REPLICA_MODULES];
    struct gn_space_groups groups;
    struct gn_conflict_store losers;
    gn_replica_replace_fn on_replace; /* May be NULL. */
    gn_replica_put_fn on_put;
    void *on_put_owner;
    struct gn_replica_gaps gaps;
    uint64_t hidden_changes;
    bool news;
    bool has_deletions; /* See gn_replica_take_deletions. */
};

/* ---- Batches ---- */

/* Signs the open groups, and adds their records to the batch. */
static enum gn_err close_groups(struct gn_replica_set *set)
{
    enum gn_err err = GN_OK;
    GN_LIST_FOR (n, &set->replicas)
        err = err ? err : gn_space_groups_close(&GN_CONTAINER_OF(n, struct gn_replica, node)->groups);
    return err;
}

static void on_batch_rolled_back(struct gn_replica_set *set)
{
    GN_LIST_FOR (n, &set->replicas) {
        gn_space_groups_forget(&GN_CONTAINER_OF(n, struct gn_replica, node)->groups);
        gn_conflict_store_invalidate(&GN_CONTAINER_OF(n, struct gn_replica, node)->losers);
    }
}

/* Prepares the open batch for one more write, and starts a new batch if necessary. */
static enum gn_err open_batch(struct gn_spaces_store *s)
{
    return gn_commit_join(s, false);
}

/* Works like open_batch, for a write that frees space or allows space to be freed. Such a write may use the space
 * that a full store keeps in reserve. */
static enum gn_err open_reserve_batch(struct gn_spaces_store *s)
{
    /* Unless the store is nearly full, the write shares a batch with ordinary writes. */
    return gn_commit_join(s, gn_lmdb_space_is_tight(gn_spaces_store_db(s)));
}

/* ---- Encryption ---- */

static const struct gn_cipher *cipher_of(const struct gn_replica *r)
{
    return r->ticket.seal == GN_KV_SEAL_OPEN ? &r->cipher : NULL;
}

enum gn_err gn_replica_seal(struct gn_replica *r, struct gn_kv_entry *e, struct gn_slice name)
{
    if (e->value.len > gn_sealing_value_max(&r->ticket))
        return GN_E_LIMIT;
    enum gn_err err = gn_sealing_hide_name(cipher_of(r), r->set->name, &e->key, name);
    return err ? err : gn_sealing_hide_value(cipher_of(r), &r->set->text, e, r->set->env->rng);
}

enum gn_err gn_replica_unseal(struct gn_replica *r, struct gn_kv_entry *e)
{
    return gn_sealing_show_value(cipher_of(r), &r->set->text, e);
}

struct gn_slice gn_replica_show_name(struct gn_replica *r, uint8_t out[GN_KV_ENTRY_KEY_MAX], struct gn_slice key)
{
    uint8_t place[GN_KV_PLACE];
    gn_kv_entry_place(place, &r->ticket.space, key, &r->crypto);
    return gn_sealing_show_name(cipher_of(r), out, key, place);
}

/* ---- Reading ---- */

enum gn_err gn_replica_sum(const struct gn_replica *r, struct gn_set_sum *out)
{
    static const struct gn_sync_range everything;
    struct gn_set_sum sums[16];
    const enum gn_err err = gn_lmdb_space_sums(r->db, sums, r->number, everything.place, everything.depth);
    *out = (struct gn_set_sum){0};
    for (size_t i = 0; i < 16 && !err; i++)
        gn_set_sum_join(out, &sums[i]);
    return err;
}

uint64_t gn_replica_mark_of(const struct gn_set_sum *sum)
{
    uint8_t bytes[GN_SET_SUM_BYTES];
    gn_set_sum_write(bytes, sum);
    return gn_hash_table(bytes, sizeof bytes);
}

uint64_t gn_replica_count(const struct gn_replica *r, uint64_t *mark)
{
    struct gn_set_sum sum;
    if (gn_replica_sum(r, &sum))
        return 0;
    *mark = gn_replica_mark_of(&sum);
    return sum.count;
}

uint64_t gn_replica_hidden_changes(const struct gn_replica *r)
{
    return r->hidden_changes + gn_spaces_store_lost(r->store);
}

enum gn_err gn_replica_read_slot(struct gn_replica *r, struct gn_replica_slot *slot)
{
    struct gn_space_entry row;
    const enum gn_err err = gn_lmdb_space_get(r->db, &row, r->number, slot->place);
    slot->found = err == GN_OK;
    slot->is_seen = false;
    slot->group = 0;
    if (err)
        return err == GN_E_NOT_FOUND ? GN_OK : err;
    if (gn_kv_entry_decode(&slot->entry, row.bytes))
        return GN_E_CORRUPT;
    slot->rank = gn_kv_rank_of(&slot->entry, &row.hash);
    slot->group = row.group;
    slot->change = row.change;
    return GN_OK;
}

enum gn_err gn_replica_lookup(struct gn_replica *r, struct gn_replica_slot *out, struct gn_slice key)
{
    gn_kv_entry_place(out->place, &r->ticket.space, key, &r->crypto);
    return gn_replica_read_slot(r, out);
}

static enum gn_err peek_key(struct gn_replica *r, struct gn_space_entry *row, struct gn_slice key)
{
    uint8_t place[GN_KV_PLACE];
    gn_kv_entry_place(place, &r->ticket.space, key, &r->crypto);
    return gn_lmdb_space_peek(r->db, row, r->number, place);
}

enum gn_err gn_replica_find(struct gn_replica *r, struct gn_kv_entry *out, struct gn_slice key)
{
    struct gn_space_entry row;
    const enum gn_err err = peek_key(r, &row, key);
    return !err && gn_kv_entry_decode(out, row.bytes) ? GN_E_CORRUPT : err;
}

static bool is_skimmed(const struct gn_kv_entry *e)
{
    return e->value.len > SKIMMED_ABOVE;
}

/* Returns true if each field that describes a long value agrees with a second copy, so that damage to one would show.
 * The index in which the row was found confirms its name or its place. */
static bool is_consistent_row(const void *replica, const struct gn_space_entry *row)
{
    const struct gn_replica *r = replica;
    struct gn_kv_entry e;
    size_t len = 0;
    if (gn_kv_entry_decode(&e, row->bytes) || !is_skimmed(&e))
        return false;
    const bool has_right_times = e.version == row->version && gn_kv_entry_ends(&e) == row->ends;
    const bool has_known_writer = gn_kv_writers_check(&r->writers, &e.writer, e.version) != GN_E_NOT_FOUND;
    const bool has_padding = !cipher_of(r) || gn_cipher_measure_value(cipher_of(r), &len, e.value) == GN_OK;
    return has_right_times && has_known_writer && has_padding;
}

/* Works like is_consistent_row for a reader that finds a row by its place, and then uses its name. */
static bool is_consistent_named_row(const void *replica, const struct gn_space_entry *row)
{
    const struct gn_replica *r = replica;
    struct gn_kv_entry e;
    uint8_t place[GN_KV_PLACE];
    if (!is_consistent_row(r, row) || gn_kv_entry_decode(&e, row->bytes))
        return false;
    gn_kv_entry_place(place, &r->ticket.space, e.key, &r->crypto);
    return memcmp(place, row->place, GN_KV_PLACE) == 0 && gn_replica_is_indexed(r, row, e.key);
}

bool gn_replica_is_key_pending(struct gn_replica *r, struct gn_slice name)
{
    uint8_t hidden[GN_KV_ENTRY_KEY_MAX];
    struct gn_space_entry row;
    struct gn_slice key;
    if (!gn_spaces_store_is_pending(r->store) || gn_sealing_hide_name(cipher_of(r), hidden, &key, name))
        return false;
    gn_lmdb_space_skim(r->db, is_consistent_row, r);
    const enum gn_err err = peek_key(r, &row, key);
    gn_lmdb_space_skim(r->db, NULL, NULL);
    return err ? gn_spaces_store_has_retraction(r->store) : row.change > gn_spaces_store_last_durable(r->store);
}

bool gn_replica_settle_key(struct gn_replica *r, struct gn_slice name)
{
    return gn_replica_is_key_pending(r, name) && gn_spaces_store_settle(r->store);
}

/* A cached read neither encrypts nor hashes the name. */
static enum gn_err find_name(struct gn_replica *r, struct gn_kv_entry *out, struct gn_slice name, bool skims)
{
    uint8_t hidden[GN_KV_ENTRY_KEY_MAX];
    struct gn_space_entry row;
    struct gn_slice key;
    if (!gn_lmdb_space_get_cached(r->db, &row.bytes, r->number, name)) {
        const enum gn_err err =
            gn_sealing_hide_name(cipher_of(r), hidden, &key, name) ? GN_E_NOT_FOUND : peek_key(r, &row, key);
        if (err)
            return err;
        const bool is_verified = !skims || row.bytes.len <= SKIMMED_ABOVE;
        /* A row keeps its encrypted name for a while after the key has arrived. */
        if (is_verified && gn_slice_eq(row.key, name))
            gn_lmdb_space_cache(r->db, r->number, &row);
    }
    return gn_kv_entry_decode(out, row.bytes) ? GN_E_CORRUPT : GN_OK;
}

enum gn_err gn_replica_get(struct gn_replica *r, struct gn_kv_entry *out, struct gn_slice name)
{
    const enum gn_err err = find_name(r, out, name, false);
    if (err == GN_E_NOT_FOUND)
        return gn_lmdb_space_confirm_miss(r->db, r->number, name);
    return err ? err : gn_sealing_show_value(cipher_of(r), &r->set->text, out);
}

enum gn_err gn_replica_list(struct gn_replica *r, struct gn_slice prefix, struct gn_slice after,
                            gn_space_visit_fn visit, void *data)
{
    return gn_lmdb_space_list(r->db, r->number, prefix, after, visit, data);
}

enum gn_err gn_replica_count_names(struct gn_replica *r, struct gn_name_count *count, size_t limit)
{
    return gn_lmdb_names_count(gn_lmdb_space_tables(r->db), count, r->number, limit);
}

enum gn_err gn_replica_changes(struct gn_replica *r, uint64_t after, gn_space_visit_fn visit, void *data)
{
    return gn_lmdb_space_changes(r->db, r->number, after, visit, data);
}

enum gn_err gn_replica_events(struct gn_replica *r, uint64_t after, gn_space_visit_fn visit, void *data)
{
    return gn_lmdb_space_events(r->db, r->number, after, visit, data);
}

enum gn_err gn_replica_horizon(struct gn_replica *r, uint64_t *out)
{
    return gn_lmdb_space_horizon(r->db, out, r->number);
}

enum gn_err gn_replica_check_cursor(struct gn_replica *r, uint64_t cursor)
{
    uint64_t horizon = 0;
    enum gn_err err = gn_lmdb_space_check_change(r->db, cursor);
    if (!err)
        err = gn_replica_horizon(r, &horizon);
    return !err && cursor < horizon ? GN_E_EXPIRED : err;
}

enum gn_err gn_replica_read(struct gn_replica *r, struct gn_kv_entry *out, const struct gn_space_entry *row)
{
    if (row->removed && row->bytes.len == GN_ID_BYTES) {
        *out = (struct gn_kv_entry){
            .flags = GN_KV_TOMBSTONE, .version = row->version, .expires = row->ends - GN_KV_MARK_S};
        memcpy(out->writer.b, row->bytes.data, GN_ID_BYTES);
        return GN_OK;
    }
    return gn_kv_entry_decode(out, row->bytes) ? GN_E_CORRUPT : gn_sealing_show_value(cipher_of(r), &r->set->text, out);
}

/* ---- Reading without long values ---- */

static enum gn_err skim_value(struct gn_replica *r, struct gn_kv_entry *e)
{
    const struct gn_slice stored = e->value;
    if (!is_skimmed(e))
        return gn_replica_unseal(r, e);
    e->value.data = NULL;
    return cipher_of(r) ? gn_cipher_measure_value(cipher_of(r), &e->value.len, stored) : GN_OK;
}

enum gn_err gn_replica_skim_key(struct gn_replica *r, struct gn_kv_entry *out, struct gn_slice name)
{
    gn_lmdb_space_skim(r->db, is_consistent_row, r);
    const enum gn_err err = find_name(r, out, name, true);
    gn_lmdb_space_skim(r->db, NULL, NULL);
    if (err == GN_E_NOT_FOUND)
        return gn_lmdb_space_confirm_miss(r->db, r->number, name);
    return err ? err : skim_value(r, out);
}

enum gn_err gn_replica_skim_list(struct gn_replica *r, struct gn_slice prefix, struct gn_slice after,
                                 gn_space_visit_fn visit, void *data)
{
    gn_lmdb_space_skim(r->db, is_consistent_row, r);
    const enum gn_err err = gn_replica_list(r, prefix, after, visit, data);
    gn_lmdb_space_skim(r->db, NULL, NULL);
    return err;
}

enum gn_err gn_replica_skim_next_row(struct gn_replica *r, struct gn_space_entry *out, const uint8_t from[GN_KV_PLACE])
{
    gn_lmdb_space_skim(r->db, is_consistent_named_row, r);
    const enum gn_err err = gn_replica_next_row(r, out, from);
    gn_lmdb_space_skim(r->db, NULL, NULL);
    return err;
}

enum gn_err gn_replica_skim(struct gn_replica *r, struct gn_kv_entry *out, const struct gn_space_entry *row)
{
    return gn_kv_entry_decode(out, row->bytes) ? GN_E_CORRUPT : skim_value(r, out);
}

/* ---- Writing ---- */

size_t gn_replica_deletion_gain(struct gn_replica *r, struct gn_slice key)
{
    struct gn_kv_entry e;
    if (!gn_spaces_store_is_full(r->store) && !gn_lmdb_space_is_tight(r->db))
        return 0;
    if (!gn_lmdb_space_is_disk_full(r->db))
        return DELETION_COST; /* A purge frees the room of the tombstone. */
    return gn_replica_find(r, &e, key) == GN_OK ? e.value.len : 0;
}

unsigned gn_replica_make_room(struct gn_replica *r, size_t len, size_t gain)
{
    const bool use_reserve = len <= GN_SPACE_DROP && gain > 0 && gain >= len * DELETION_COST;
    gn_commit_make_room(r->store, len, use_reserve);
    return use_reserve ? GN_REPLICA_FREES_SPACE : 0U;
}

enum gn_err gn_replica_reserve(struct gn_replica *r, size_t len, unsigned flags)
{
    return gn_commit_reserve(r->store, len, flags & GN_REPLICA_FREES_SPACE, flags & GN_REPLICA_ATOMIC);
}

enum gn_err gn_replica_reserve_urgent(struct gn_replica *r)
{
    return open_reserve_batch(r->store);
}

void gn_replica_on_put(struct gn_replica *r, gn_replica_put_fn on_put, void *owner)
{
    r->on_put = on_put;
    r->on_put_owner = owner;
}

void gn_replica_on_replace(struct gn_replica *r, gn_replica_replace_fn on_replace)
{
    r->on_replace = on_replace;
}

static void record_gaps(struct gn_replica *r, const struct gn_replica_slot *old, const struct gn_kv_entry *e,
                        uint64_t change)
{
    const bool is_own = gn_kv_conflict_is_same_node(e->author, r->author);
    if (old->found && gn_kv_conflict_is_same_node(old->entry.author, r->author)) {
        r->gaps.replaced = gn_max(r->gaps.replaced, old->change);
        r->gaps.displaced = gn_max(r->gaps.displaced, is_own ? 0 : old->change);
    }
    if (is_own && r->groups.is_signed) /* A node that was restored from a backup receives its own entries. */
        r->gaps = (struct gn_replica_gaps){change, change};
}

struct gn_replica_gaps gn_replica_gaps(const struct gn_replica *r)
{
    return r->gaps;
}

enum gn_err gn_replica_put(struct gn_replica *r, const struct gn_replica_slot *slot, const struct gn_kv_entry *e,
                           const struct gn_id *hash, unsigned index)
{
    const bool is_same = slot->found && gn_id_eq(hash, &slot->rank.hash);
    const uint64_t group = is_same         ? slot->group
                           : e->is_grouped ? gn_space_groups_keep(&r->groups, index, slot->place)
                                           : 0;
    uint8_t name[GN_KV_ENTRY_KEY_MAX];
    struct gn_space_entry row = {.key = gn_sealing_show_name(cipher_of(r), name, e->key, slot->place),
                                 .hash = *hash,
                                 .version = e->version,
                                 .ends = gn_kv_entry_ends(e),
                                 .bytes = e->bytes,
                                 .group = group,
                                 .is_hash_derived = true};
    memcpy(row.place, slot->place, GN_KV_PLACE);
    gn_commit_add_bytes(r->store, e->bytes.len);
    r->hidden_changes += gn_kv_is_hidden(e->key);
    enum gn_err err =
        gn_conflict_store_replace(&r->losers, slot->place, slot->found && !slot->is_seen ? &slot->entry : NULL, e);
    if (!err && slot->found && r->on_replace)
        err = r->on_replace(r, slot, row.key, e);
    if (!err && !is_same)
        err = gn_space_groups_release(&r->groups, slot->group, &slot->rank.hash);
    if (!err)
        err = gn_lmdb_space_put(r->db, r->number, &row);
    if (!err)
        record_gaps(r, slot, e, row.change);
    if (!err && r->on_put)
        r->on_put(r->on_put_owner, row.change, slot);
    if (!err && slot->found)
        err = gn_renewals_follow(&r->losers, slot->place, &slot->entry, e);
    if (!err)
        gn_replica_see(r, e->version);
    r->has_deletions |= !err && (e->flags & GN_KV_TOMBSTONE);
    return gn_spaces_store_fail_on(r->store, err);
}

enum gn_err gn_replica_pack(struct gn_replica *r, struct gn_slice *item, struct gn_space_groups_packed *packed,
                            uint64_t number)
{
    struct gn_writer out;
    gn_writer_init(&out, r->set->entry.data, r->set->entry.cap);
    enum gn_err err =
        number == r->groups.open ? gn_spaces_store_fail_on(r->store, gn_space_groups_close(&r->groups)) : GN_OK;
    if (!err)
        err = gn_space_groups_pack(&r->groups, &out, packed, number);
    *item = gn_slice_of(out.data, out.len);
    return err;
}

void gn_replica_see(struct gn_replica *r, uint64_t version)
{
    if (r->seen < version)
        r->seen = version;
}

uint64_t gn_replica_next_version(struct gn_replica *r)
{
    return gn_kv_version_next(&r->seen, gn_os_clock_wall_ms());
}

void gn_replica_stamp_version(struct gn_replica *r, struct gn_kv_entry *e, const struct gn_kv_change *change,
                              const struct gn_kv_entry *stored, uint64_t wall_ms)
{
    gn_kv_write_stamp(e, &r->seen, change, stored, wall_ms);
}

/* ---- Metadata of a space ---- */

enum gn_err gn_replica_note(const struct gn_replica *r, struct gn_slice *out, const char *name)
{
    return gn_lmdb_space_info(r->db, out, r->number, name);
}

static enum gn_err write_note(struct gn_replica *r, const char *name, struct gn_slice value)
{
    enum gn_err err = gn_lmdb_space_set_info(r->db, r->number, name, value);
    if (err)
        gn_spaces_store_fail(r->store, err);
    return err;
}

enum gn_err gn_replica_set_note(struct gn_replica *r, const char *name, struct gn_slice value)
{
    enum gn_err err = open_batch(r->store);
    return err ? err : write_note(r, name, value);
}

enum gn_err gn_replica_set_urgent_note(struct gn_replica *r, const char *name, struct gn_slice value)
{
    enum gn_err err = open_reserve_batch(r->store);
    return err ? err : write_note(r, name, value);
}

/* Writes the ticket, the grants, the `checking` flag and the note of a default space to the open batch, so that no
 * crash separates them. Rolls the batch back on an error. */
static enum gn_err save_rights(struct gn_replica *r)
{
    struct gn_spaces_store *s = r->store;
    char text[GN_KV_TICKET_MAX + 1U];
    const size_t cap = r->writers.len * GN_KV_GRANT_MAX + 1U;
    uint8_t *grants = gn_alloc_zeroed(r->set->env->alloc, 1, cap);
    enum gn_err err = grants ? GN_OK : GN_E_NO_MEMORY;
    gn_lmdb_space_bypass_log(r->db); /* A damaged log must not undo a revocation or a rekey. */
    if (r->ticket.has_large_values)
        gn_lmdb_space_allow_large(r->db);
    gn_kv_ticket_print(text, &r->ticket);
    if (!err)
        err = gn_lmdb_space_set_info(r->db, r->number, NOTE_TICKET, gn_slice_str(text));
    if (!err)
        err = gn_lmdb_space_set_info(r->db, r->number, NOTE_WRITERS,
                                     gn_slice_of(grants, gn_kv_writers_encode(&r->writers, grants, cap)));
    if (!err)
        err = gn_lmdb_space_set_info(r->db, r->number, NOTE_CHECKING, gn_slice_str(r->check.active ? "1" : ""));
    if (!err && gn_replica_is_default(r))
        err = gn_default_note_write(r->db, r->number, &r->ticket.space, r->default_state);
    memset(text, 0, sizeof text);
    gn_alloc_free(r->set->env->alloc, grants);
    if (err)
        gn_spaces_store_fail(s, err);
    return err;
}

enum gn_err gn_replica_save(struct gn_replica *r)
{
    enum gn_err err = open_batch(r->store);
    return err ? err : save_rights(r);
}

enum gn_err gn_replica_save_new(struct gn_replica *r)
{
    enum gn_err err = gn_replica_save(r);
    if (err)
        return err;
    err = gn_lmdb_space_forget(r->db, r->number);
    if (err)
        gn_spaces_store_fail(r->store, err);
    return err;
}

enum gn_err gn_replica_commit_rights(struct gn_replica *r)
{
    enum gn_err err = open_reserve_batch(r->store);
    if (!err)
        err = save_rights(r);
    return err ? err : gn_spaces_store_commit(r->store);
}

/* ---- The default space ---- */

bool gn_replica_is_default(const struct gn_replica *r)
{
    return r->default_state != GN_DEFAULT_NONE;
}

bool gn_replica_is_unshared(const struct gn_replica *r)
{
    return r->default_state == GN_DEFAULT_UNSHARED;
}

void gn_replica_mark_shared(struct gn_replica *r)
{
    if (!gn_replica_is_unshared(r))
        return;
    r->default_state = GN_DEFAULT_SHARED;
    /* A full disk must not prevent a ticket. If the change is lost, the first sync with a member repeats it. */
    (void)!gn_replica_commit_rights(r);
}

/* ---- Permissions ---- */

const struct gn_kv_ticket *gn_replica_ticket(const struct gn_replica *r)
{
    return &r->ticket;
}

const struct gn_kv_writers *gn_replica_writers(const struct gn_replica *r)
{
    return &r->writers;
}

const struct gn_id *gn_replica_writer(const struct gn_replica *r)
{
    return &r->writer.id;
}

const struct gn_sodium_identity *gn_replica_identity(const struct gn_replica *r)
{
    return &r->writer;
}

const struct gn_crypto *gn_replica_crypto(const struct gn_replica *r)
{
    return &r->crypto;
}

const struct gn_kv_source *gn_replica_source(const struct gn_replica *r)
{
    return &r->source.calls;
}

/* Derives the signing and encryption keys from r->ticket. */
static void use_ticket(struct gn_replica *r)
{
    const struct gn_kv_ticket *t = &r->ticket;
    if (t->is_owner || t->can_write)
        gn_sodium_crypto_identity(&r->writer, t->is_owner ? t->owner_seed : t->writer_seed);
    if (t->seal == GN_KV_SEAL_OPEN)
        gn_cipher_init(&r->cipher, &t->space, t->seal_key);
}

static bool is_revoked(const struct gn_replica *r, const struct gn_id *writer)
{
    return gn_kv_writers_check(&r->writers, writer, gn_kv_version_at(gn_os_clock_wall_ms())) == GN_E_PERMISSION;
}

/* Merges the permissions of `t` into the replica's ticket. An encryption key is never dropped, because `t` can lack
 * it only if the ticket was truncated. A valid writer key is never replaced by a revoked key from an old ticket. */
static void merge_rights(struct gn_replica *r, const struct gn_kv_ticket *t)
{
    struct gn_kv_ticket *ours = &r->ticket;
    if (t->seal > ours->seal) {
        ours->seal = t->seal;
        memcpy(ours->seal_key, t->seal_key, sizeof ours->seal_key);
    }
    if (t->is_owner) {
        ours->is_owner = true;
        memcpy(ours->owner_seed, t->owner_seed, sizeof ours->owner_seed);
    } else if (t->can_write && !ours->is_owner &&
               (!ours->can_write || !is_revoked(r, &t->grant.writer) || is_revoked(r, &ours->grant.writer))) {
        ours->can_write = true;
        ours->grant = t->grant;
        memcpy(ours->writer_seed, t->writer_seed, sizeof ours->writer_seed);
    }
}

enum gn_err gn_replica_improve(struct gn_replica *r, const struct gn_kv_ticket *t)
{
    struct gn_kv_ticket before = r->ticket;
    GN_CHECK(gn_id_eq(&t->space, &r->ticket.space));
    merge_rights(r, t);
    if (r->ticket.seal != before.seal || r->ticket.is_owner != before.is_owner)
        /* Recheck all entries, because this node can now decrypt their names, or has become an owner and must
         * re-sign the entries of revoked writers. */
        gn_replica_check_again(r);
    if (t->can_write)
        (void)!gn_kv_writers_take(&r->writers, &t->grant, &r->crypto);
    enum gn_err err = gn_replica_save(r);
    if (!err)
        err = gn_spaces_store_commit(r->store);
    if (err)
        r->ticket = before;
    else if (r->ticket.seal != before.seal)
        gn_lmdb_space_trim(r->db); /* The cached names now refer to different entries. */
    gn_kv_ticket_wipe(&before);
    use_ticket(r);
    return err;
}

void gn_replica_set_epochs(struct gn_replica *r, const struct gn_kv_epochs *epochs)
{
    r->writers.epochs = epochs;
    r->ticket.epoch = gn_kv_epochs_number(epochs);
    gn_kv_epochs_read_key(r->ticket.read_key, epochs->items, epochs->len);
}

void gn_replica_request_sync(struct gn_replica *r)
{
    r->news = true;
    gn_alarm_within(r->set->env->tick, GN_SPACES_SOON);
}

void gn_replica_set_key_state(struct gn_replica *r, enum gn_replica_key_state state)
{
    r->key_state = state;
}

enum gn_replica_key_state gn_replica_key_state(const struct gn_replica *r)
{
    return r->key_state;
}

bool gn_replica_refuses(const struct gn_replica *r, const struct gn_id *peer)
{
    const struct gn_names *names = r->set->env->names;
    return gn_kv_epochs_remove(r->writers.epochs, peer) || (names && gn_names_is_removed(names, peer));
}

const uint8_t *gn_replica_traffic_key(const struct gn_replica *r, const struct gn_id *peer)
{
    const bool is_open = r->key_state == GN_REPLICA_KEY_CURRENT && !(peer && gn_replica_refuses(r, peer));
    return is_open ? r->ticket.read_key : r->unshared_key;
}

bool gn_replica_take_news(struct gn_replica *r)
{
    const bool news = r->news;
    r->news = false;
    return news;
}

bool gn_replica_take_deletions(struct gn_replica *r)
{
    const bool has_deletions = r->has_deletions;
    r->has_deletions = false;
    return has_deletions;
}

enum gn_err gn_replica_take_grant(struct gn_replica *r, const struct gn_kv_grant *grant)
{
    const struct gn_kv_grant *old = gn_kv_writers_find(&r->writers, &grant->writer);
    /* Use 0 for a writer that was unknown until now, because this replica has no entries of that writer to remove. */
    const uint64_t until = old ? old->until : 0;
    enum gn_err err = gn_kv_writers_take(&r->writers, grant, &r->crypto);
    if (err)
        return err;
    const bool revokes = grant->until < until || (old && gn_kv_grant_is_frozen(grant));
    if (revokes)
        gn_replica_check_again(r);
    /* The owner's clock may be fast, and later writes must replace all entries that the frozen grant covers. */
    if (gn_kv_grant_is_frozen(grant) && gn_kv_version_ms(grant->until) < gn_os_clock_wall_ms() + GN_KV_DRIFT_MS)
        gn_replica_see(r, grant->until);
    gn_replica_request_sync(r);
    err = revokes ? open_reserve_batch(r->store) : open_batch(r->store);
    return err ? err : save_rights(r);
}

enum gn_err gn_replica_issue_grant(struct gn_replica *r, struct gn_kv_grant *grant)
{
    GN_CHECK(r->ticket.is_owner);
    enum gn_err err = gn_kv_grant_sign(grant, &r->ticket.space, &r->crypto);
    return err ? err : gn_replica_take_grant(r, grant);
}

enum gn_err gn_replica_grant(struct gn_replica *r, struct gn_kv_grant *grant)
{
    enum gn_err err = gn_replica_issue_grant(r, grant);
    return err ? err : gn_spaces_store_commit(r->store);
}

/* ---- Rechecking all entries ---- */

void gn_replica_check_again(struct gn_replica *r)
{
    r->check.active = true;
    r->check.began = gn_os_clock_now();
    r->check.lost = gn_spaces_store_lost(r->store);
    if (r->on_check)
        r->on_check(r);
}

void gn_replica_on_check(struct gn_replica *r, void (*on_check)(struct gn_replica *r))
{
    r->on_check = on_check;
}

const struct gn_replica_check_request *gn_replica_check_request(const struct gn_replica *r)
{
    return &r->check;
}

void gn_replica_suspend_check(struct gn_replica *r)
{
    r->check.active = false;
}

bool gn_replica_is_checking(const struct gn_replica *r)
{
    return r->check.active;
}

void gn_replica_end_check(struct gn_replica *r)
{
    struct gn_spaces_store *s = r->store;
    r->check.active = false;
    enum gn_err err = open_reserve_batch(s);
    if (!err)
        err = gn_lmdb_space_set_info(r->db, r->number, NOTE_CHECKING, gn_slice_of(NULL, 0));
    if (err)
        gn_spaces_store_fail(s, err);
}

/* ---- Operations for the other modules of a replica ---- */

enum gn_err gn_replica_open_state(struct gn_replica *r, enum gn_replica_module module, size_t size)
{
    GN_CHECK(!r->states[module].data);
    r->states[module].data = gn_alloc_zeroed(r->set->env->alloc, 1, size);
    r->states[module].size = size;
    return r->states[module].data ? GN_OK : GN_E_NO_MEMORY;
}

void gn_replica_close_state(struct gn_replica *r, enum gn_replica_module module)
{
    if (!r->states[module].data)
        return;
    sodium_memzero(r->states[module].data, r->states[module].size);
    gn_alloc_free(r->set->env->alloc, r->states[module].data);
    r->states[module].data = NULL;
}

void *gn_replica_state(const struct gn_replica *r, enum gn_replica_module module)
{
    return r->states[module].data;
}

const struct gn_spaces_env *gn_replica_env(const struct gn_replica *r)
{
    return r->set->env;
}

const struct gn_buffer *gn_replica_scratch(const struct gn_replica *r)
{
    return &r->set->entry;
}

uint64_t gn_replica_author_id(const struct gn_replica *r)
{
    return r->author;
}

void gn_replica_renew_author(struct gn_replica *r)
{
    r->author ^= gn_rng_below(r->set->env->rng, GN_KV_RUN_BITS) & GN_KV_RUN_BITS;
}

struct gn_space_groups *gn_replica_groups(struct gn_replica *r)
{
    return &r->groups;
}

struct gn_conflict_store *gn_replica_conflicts(struct gn_replica *r)
{
    return &r->losers;
}

struct gn_spaces_store *gn_replica_store(const struct gn_replica *r)
{
    return r->store;
}

enum gn_err gn_replica_add_unsaved_grant(struct gn_replica *r, struct gn_kv_grant *grant)
{
    const enum gn_err err = gn_kv_grant_sign(grant, &r->ticket.space, &r->crypto);
    return err ? err : gn_kv_writers_take(&r->writers, grant, &r->crypto);
}

enum gn_err gn_replica_next_row(struct gn_replica *r, struct gn_space_entry *out, const uint8_t from[GN_KV_PLACE])
{
    return gn_lmdb_space_next(r->db, out, r->number, from);
}

bool gn_replica_is_indexed(const struct gn_replica *r, const struct gn_space_entry *row, struct gn_slice key)
{
    uint8_t name[GN_KV_ENTRY_KEY_MAX];
    return gn_slice_eq(gn_sealing_show_name(cipher_of(r), name, key, row->place), row->key);
}

enum gn_err gn_replica_retract(struct gn_replica *r, const uint8_t place[GN_KV_PLACE])
{
    struct gn_replica_slot slot;
    memcpy(slot.place, place, GN_KV_PLACE);
    enum gn_err err = open_reserve_batch(r->store);
    if (!err)
        err = gn_replica_read_slot(r, &slot);
    if (err || !slot.found)
        return err;
    gn_commit_add_retraction(r->store);
    r->hidden_changes += gn_kv_is_hidden(slot.entry.key);
    err = gn_conflict_store_add(&r->losers, &slot.entry);
    if (!err || err == GN_E_STALE)
        err = gn_space_groups_release(&r->groups, slot.group, &slot.rank.hash);
    if (!err)
        err = gn_renewals_follow(&r->losers, place, &slot.entry, NULL);
    return err ? err
               : gn_lmdb_space_retract(r->db, r->number, place, &slot.entry.writer, gn_os_clock_wall() + GN_KV_MARK_S);
}

enum gn_err gn_spaces_store_renumber(struct gn_spaces_store *s, struct gn_space_entry *row, uint32_t space)
{
    struct gn_replica_set *set = gn_commit_replicas(s);
    uint8_t *copy = gn_buffer_room(&set->entry, set->env->alloc, row->bytes.len); /* The replica may not be loaded. */
    if (!copy)
        return GN_E_NO_MEMORY;
    row->key.data = memcpy(set->name, row->key.data, row->key.len);
    row->bytes.data = memcpy(copy, row->bytes.data, row->bytes.len);
    return gn_lmdb_space_put(gn_spaces_store_db(s), space, row);
}

/* ---- Creating, loading and removing replicas ---- */

static enum gn_err pack_for_session(void *replica, struct gn_slice *item, uint64_t number)
{
    struct gn_space_groups_packed packed;
    return gn_replica_pack(replica, item, &packed, number);
}

static enum gn_err add_replica(struct gn_spaces_store *s, struct gn_replica **out, uint32_t number,
                               const struct gn_kv_ticket *ticket)
{
    struct gn_replica_set *set = gn_commit_replicas(s);
    *out = NULL;
    if (set->replicas_len == GN_REPLICAS_MAX)
        return GN_E_LIMIT;
    const size_t item_max = GN_KV_LIMIT(GN_KV_ITEM_MAX, ticket->has_large_values);
    if (!gn_buffer_room(&set->text, set->env->alloc, item_max) ||
        !gn_buffer_room(&set->entry, set->env->alloc, item_max))
        return GN_E_NO_MEMORY;
    struct gn_replica *r = gn_alloc_zeroed(set->env->alloc, 1, sizeof *r);
    if (!r)
        return GN_E_NO_MEMORY;
    r->set = set;
    r->store = s;
    r->db = gn_spaces_store_db(s);
    r->number = number;
    r->ticket = *ticket;
    r->ticket.peers_len = 0;
    use_ticket(r);
    gn_sodium_crypto_init(&r->crypto, &r->writer);
    gn_kv_writers_init(&r->writers, set->env->alloc, &ticket->space);
    gn_spaces_source_init(&r->source, r->db, number, &r->writers, pack_for_session, r);
    gn_space_groups_init(&r->groups, r->db, number, &ticket->space);
    gn_conflict_store_init(&r->losers, r->db, number, &r->ticket, &r->cipher, &r->writers);
    gn_rng_bytes(set->env->rng, r->unshared_key, sizeof r->unshared_key);
    r->author = gn_kv_conflict_author(&ticket->space, gn_host_id(set->env->host), &r->crypto);
    gn_conflict_store_set_node(&r->losers, r->author, set->env->log);
    gn_replica_renew_author(r);
    r->gaps.replaced = r->gaps.displaced = gn_spaces_store_last_change(s); /* The earlier runs are unknown. */
    gn_list_push_back(&set->replicas, &r->node);
    set->replicas_len++;
    *out = r;
    return GN_OK;
}

static enum gn_err new_replica(struct gn_replica **out, struct gn_spaces_store *s, const struct gn_kv_ticket *ticket)
{
    uint32_t number = 0;
    enum gn_err err = GN_OK;
    *out = NULL;
    GN_CHECK(gn_spaces_store_is_open(s));
    while (!err)
        err = gn_lmdb_space_number(gn_spaces_store_db(s), &number, number);
    if (err == GN_E_NOT_FOUND)
        err = add_replica(s, out, number + 1U, ticket);
    if (!err && ticket->can_write)
        err = gn_kv_writers_take(&(*out)->writers, &ticket->grant, &(*out)->crypto);
    if (err && *out) {
        gn_replica_free(*out);
        *out = NULL;
    }
    return err;
}

enum gn_err gn_replica_new(struct gn_replica **out, struct gn_spaces_store *s, const struct gn_kv_ticket *ticket)
{
    size_t ordinary = 0;
    GN_LIST_FOR (n, &gn_commit_replicas(s)->replicas)
        ordinary += !gn_replica_is_default(GN_CONTAINER_OF(n, struct gn_replica, node));
    *out = NULL;
    return ordinary < GN_SPACES_MAX ? new_replica(out, s, ticket) : GN_E_LIMIT;
}

enum gn_err gn_replica_new_default(struct gn_replica **out, struct gn_spaces_store *s,
                                   const struct gn_kv_ticket *ticket)
{
    const enum gn_err err = new_replica(out, s, ticket);
    if (!err)
        (*out)->default_state = GN_DEFAULT_UNSHARED;
    return err;
}

void gn_replica_free(struct gn_replica *r)
{
    struct gn_replica_set *set = r->set;
    GN_CHECK(set->replicas_len > 0);
    gn_list_remove(&r->node);
    set->replicas_len--;
    gn_kv_writers_fini(&r->writers);
    gn_kv_ticket_wipe(&r->ticket);
    gn_sodium_crypto_wipe(&r->writer);
    for (enum gn_replica_module module = 0; module < GN_REPLICA_MODULES; module++)
        gn_replica_close_state(r, module);
    gn_space_groups_forget(&r->groups);
    gn_cipher_wipe(&r->cipher);
    gn_alloc_free(set->env->alloc, r);
}

enum gn_err gn_replica_leave(struct gn_replica *r)
{
    enum gn_err err = open_reserve_batch(r->store);
    if (err)
        return err;
    gn_lmdb_space_bypass_log(r->db);
    err = gn_lmdb_space_set_info(r->db, r->number, NOTE_TICKET, gn_slice_of(NULL, 0));
    if (err)
        gn_spaces_store_fail(r->store, err);
    return err ? err : gn_spaces_store_commit(r->store);
}

/* Each removal can copy several pages, so a full store may have room for only a few removals in one commit. */
static enum gn_err drop_entries_of_space(struct gn_spaces_store *s, bool *done, uint32_t number)
{
    struct gn_space_store *db = gn_spaces_store_db(s);
    enum gn_err err = GN_E_NO_SPACE;
    *done = false;
    (void)gn_spaces_store_commit(s);
    for (size_t limit = GN_SPACE_DROP / 2U; err == GN_E_NO_SPACE && limit > 0; limit /= 4U) {
        err = gn_lmdb_space_begin(db, true);
        if (!err)
            err = gn_lmdb_space_drop(db, done, number, limit);
        if (!err)
            err = gn_commit_directly(s);
        gn_lmdb_space_rollback(db);
    }
    gn_spaces_store_notify(s);
    return err;
}

enum gn_err gn_replica_drop(struct gn_replica *r, bool *done)
{
    return drop_entries_of_space(r->store, done, r->number);
}

enum gn_err gn_spaces_store_discard(struct gn_spaces_store *s, uint32_t number)
{
    enum gn_err err = GN_OK;
    for (bool done = false; !done && !err;)
        err = drop_entries_of_space(s, &done, number);
    return err;
}

bool gn_spaces_store_is_locked(struct gn_spaces_store *s, uint32_t number)
{
    struct gn_space_store *db = gn_spaces_store_db(s);
    struct gn_slice info;
    return gn_lmdb_space_info(db, &info, number, NOTE_TICKET) == GN_E_NOT_FOUND ||
           gn_lmdb_space_info(db, &info, number, NOTE_WRITERS) == GN_E_NOT_FOUND;
}

bool gn_spaces_store_is_empty(struct gn_spaces_store *s, uint32_t number)
{
    static const uint8_t first[GN_KV_PLACE];
    struct gn_space_entry row;
    return gn_lmdb_space_next(gn_spaces_store_db(s), &row, number, first) == GN_E_NOT_FOUND;
}

/* Uses `spare`, which may be NULL, if the stored ticket is missing. */
static enum gn_err load_replica(struct gn_spaces_store *s, struct gn_replica **out, uint32_t number,
                                const struct gn_kv_ticket *spare)
{
    struct gn_space_store *db = gn_spaces_store_db(s);
    struct gn_kv_ticket ticket;
    struct gn_slice info;
    struct gn_reader in;
    struct gn_kv_grant grant;
    enum gn_err err = gn_lmdb_space_info(db, &info, number, NOTE_TICKET);
    if (!err && gn_kv_ticket_parse(&ticket, (const char *)info.data, info.len))
        err = GN_E_CORRUPT;
    if (!err || (err == GN_E_NOT_FOUND && spare))
        err = add_replica(s, out, number, err ? spare : &ticket);
    gn_kv_ticket_wipe(&ticket);
    if (err)
        return err;
    struct gn_replica *r = *out;
    r->default_state = gn_default_note_read(db, number, &r->ticket.space);
    err = gn_lmdb_space_info(db, &info, number, NOTE_WRITERS);
    if (err)
        return err == GN_E_NOT_FOUND ? GN_OK : err; /* A sync delivers the grants again. */
    gn_reader_init(&in, info);
    while (gn_reader_left(&in) > 0 && gn_kv_grant_decode(&grant, &in) == GN_OK)
        /* The signature is verified again, because the data on disk may have been altered. */
        (void)!gn_kv_writers_take(&r->writers, &grant, &r->crypto);
    if (gn_lmdb_space_info(db, &info, number, NOTE_CHECKING) == GN_OK && info.len > 0)
        gn_replica_check_again(r); /* The node stopped before the check had finished. */
    return GN_OK;
}

enum gn_err gn_replica_unlock(struct gn_replica **out, struct gn_spaces_store *s, uint32_t number,
                              const struct gn_kv_ticket *ticket)
{
    *out = NULL;
    const enum gn_err err = load_replica(s, out, number, ticket);
    if (err && *out)
        gn_replica_free(*out);
    return err;
}

/* Loads a replica unless it is locked. Deletes a replica that the node was leaving, or a lost one whose report the
 * user has ended (repair.h). */
static enum gn_err resume_replica(struct gn_spaces_store *s, uint32_t number)
{
    struct gn_space_store *db = gn_spaces_store_db(s);
    struct gn_replica *r = NULL;
    struct gn_slice ticket;
    if (gn_lmdb_space_info(db, &ticket, number, NOTE_TICKET) == GN_OK && ticket.len == 0)
        return gn_spaces_store_discard(s, number);
    if (!gn_spaces_store_is_locked(s, number))
        return load_replica(s, &r, number, NULL);
    if (gn_spaces_store_is_empty(s, number) && !gn_lmdb_repair_has_copy(db))
        return gn_spaces_store_discard(s, number);
    GN_LOG(gn_commit_replicas(s)->env->log, GN_LOG_ERROR, "spaces.locked",
           GN_F_STR("why", "damage has destroyed a space's ticket or grants"));
    return GN_OK;
}

/* Advances the change counter to the current time in microseconds. If the folder was restored from an older copy,
 * the watch cursors that were issued after the copy was made fall into the skipped range and are recognized as
 * invalid. */
static void skip_changes(struct gn_spaces_store *s)
{
    struct gn_space_store *db = gn_spaces_store_db(s);
    enum gn_err err = gn_lmdb_space_begin(db, true);
    if (!err)
        err = gn_lmdb_space_skip(db, gn_os_clock_wall_ms() * 1000U);
    if (!err)
        err = gn_commit_directly(s);
    gn_lmdb_space_rollback(db);
    if (err) /* Only log the error, because the replicas must remain readable on a full disk. */
        GN_LOG(gn_commit_replicas(s)->env->log, GN_LOG_ERROR, "spaces.store.failed", GN_F_ERR("err", err),
               GN_F_STR("why", gn_lmdb_space_error(db)));
}

enum gn_err gn_spaces_store_open(struct gn_spaces_store *s, char why[GN_LMDB_STORE_WHY_MAX])
{
    uint32_t number = 0;
    why[0] = '\0';
    if (gn_spaces_store_is_open(s))
        return GN_OK;
    const struct gn_lmdb_store_options *options = &gn_commit_replicas(s)->options;
    enum gn_err err = gn_commit_open(s, why, options);
    while (!err && (err = gn_lmdb_space_number(gn_spaces_store_db(s), &number, number)) == GN_OK) {
        err = resume_replica(s, number);
        if (err)
            (void)snprintf(why, GN_LMDB_STORE_WHY_MAX, "%.200s: the metadata of a space is damaged", options->path);
    }
    if (err == GN_E_NOT_FOUND)
        skip_changes(s);
    return err == GN_E_NOT_FOUND ? GN_OK : err;
}

struct gn_replica *gn_spaces_store_next(const struct gn_spaces_store *s, const struct gn_replica *after)
{
    struct gn_replica_set *set = gn_commit_replicas(s);
    struct gn_list_node *n = after ? gn_list_next(&set->replicas, &after->node) : gn_list_first(&set->replicas);
    return n ? GN_CONTAINER_OF(n, struct gn_replica, node) : NULL;
}

struct gn_spaces_store *gn_spaces_store_new(const struct gn_spaces_env *env,
                                            const struct gn_lmdb_store_options *options,
                                            const struct gn_spaces_store_listener *listener)
{
    struct gn_replica_set *set = gn_alloc_zeroed(env->alloc, 1, sizeof *set);
    if (!set)
        return NULL;
    set->env = env;
    set->options = *options;
    gn_list_init(&set->replicas);
    const struct gn_commit_hooks hooks = {.flush = close_groups, .rolled_back = on_batch_rolled_back, .replicas = set};
    struct gn_spaces_store *s = gn_commit_new(env, listener, &hooks);
    if (!s)
        gn_alloc_free(env->alloc, set);
    return s;
}

void gn_spaces_store_free(struct gn_spaces_store *s)
{
    if (!s)
        return;
    struct gn_replica_set *set = gn_commit_replicas(s);
    while (set->replicas_len > 0)
        gn_replica_free(GN_CONTAINER_OF(gn_list_first(&set->replicas), struct gn_replica, node));
    gn_commit_free(s);
    gn_buffer_fini(&set->text, set->env->alloc);
    gn_buffer_fini(&set->entry, set->env->alloc);
    gn_alloc_free(set->env->alloc, set);
}
