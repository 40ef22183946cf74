/* node/spaces/rekey/epochs.c - the stored records of a replica's rekeys.
 *
 * The note "epochs" commits the records:
 *
 *   format 1 u8 | bank u8 | for each record: secret 32 | length u32
 *
 * The records themselves are split into the notes "eBANK.RECORD.PART". A change writes the other bank first, so a
 * crash leaves the old records intact. The note "rejoin" holds the state of a node that a rekey has left out:
 *
 *   format 1 u8 | id of the withheld record 32 | offered read key 32 | this node's former writer keys, 32 bytes each
 *
 * For each replaced read key of a space that this node has left, the space number 0 has a note. Its name is a hash of
 * the key, and its value is the byte "format 1".
 */
#include "node/spaces/rekey/epochs.h"

#include <sodium.h>
#include <stdio.h>
#include <string.h>

#include "base/check.h"
#include "base/hash.h"
#include "base/os_clock.h"
#include "node/spaces/rekey/box.h"
#include "node/spaces/write/author.h"

#define NOTE_EPOCHS "epochs"
#define NOTE_REJOIN "rejoin"
#define NOTE_OFFERED "offered-epoch" /* format 1 u8 | epoch of the last ticket u64 */
#define LEFT_SPACES 0U               /* No replica has this number. */
#define NOTE_FORMAT 1U
#define NOTE_NAME_MAX 32U
#define FORMER_BYTES (GN_REPLICA_FORMER_MAX * sizeof(struct gn_id))
#define PART ((size_t)GN_SPACE_INFO_MAX)
#define BATCH_BYTES (256U * PART) /* A longer record is written in several batches. */

static_assert(GN_KV_EPOCH_GRANT == GN_KV_GRANT_MAX, "every grant must fit into a record");

struct gn_epochs {
    const struct gn_spaces_env *env;
    struct gn_replica *replica;
    gn_epochs_changed_fn changed;
    void *owner;
    struct gn_kv_epochs set;
    uint8_t bank;
    uint64_t offered_epoch;
    struct gn_id withheld, offered; /* Each is zero if there is none. */
    struct gn_id unsaved;           /* A record that has arrived but could not be stored, or zero. */
};

void gn_epochs_discard(struct gn_kv_epochs *set, const struct gn_alloc *alloc)
{
    for (size_t i = 0; i < set->len; i++)
        gn_alloc_free(alloc, set->items[i].bytes);
    sodium_memzero(set, sizeof *set);
}

/* ---- Saving and loading ---- */

static void name_part(char out[NOTE_NAME_MAX], unsigned bank, size_t record, size_t offset)
{
    (void)snprintf(out, NOTE_NAME_MAX, "e%u.%u.%u", bank, (unsigned)record, (unsigned)(offset / PART));
}

/* Writes the records of `set` to a bank, or empties their notes if `erases` is true. */
static enum gn_err write_bank(struct gn_epochs *ep, const struct gn_kv_epochs *set, unsigned bank, bool erases)
{
    char name[NOTE_NAME_MAX];
    enum gn_err err = GN_OK;
    for (size_t i = 0; i < set->len; i++) {
        const struct gn_kv_epoch *e = &set->items[i];
        for (size_t at = 0; at < e->len && !err; at += PART) {
            const size_t len = e->len - at < PART ? e->len - at : PART;
            name_part(name, bank, i, at);
            err = gn_replica_set_urgent_note(ep->replica, name, gn_slice_of(e->bytes + at, erases ? 0 : len));
            if (!err && (at + PART) % BATCH_BYTES == 0)
                err = gn_spaces_store_commit(gn_replica_store(ep->replica));
        }
    }
    return err;
}

static enum gn_err save_records(struct gn_epochs *ep, const struct gn_kv_epochs *set)
{
    struct gn_spaces_store *store = gn_replica_store(ep->replica);
    uint8_t note[2U + GN_KV_EPOCHS_MAX * 36U];
    struct gn_writer w;
    const uint8_t bank = ep->bank ^ 1U;
    gn_writer_init(&w, note, sizeof note);
    gn_writer_u8(&w, NOTE_FORMAT);
    gn_writer_u8(&w, bank);
    for (size_t i = 0; i < set->len; i++) {
        gn_writer_bytes(&w, set->items[i].secret, sizeof set->items[i].secret);
        gn_writer_u32(&w, (uint32_t)set->items[i].len);
    }
    (void)gn_spaces_store_commit(store);
    const uint64_t lost = gn_spaces_store_lost(store);
    enum gn_err err = write_bank(ep, set, bank, false);
    if (!err)
        (void)gn_spaces_store_commit(store);
    if (!err && gn_spaces_store_lost(store) != lost)
        err = gn_spaces_store_why_lost(store);
    if (!err)
        err = gn_replica_set_urgent_note(ep->replica, NOTE_EPOCHS, gn_slice_of(note, w.len));
    sodium_memzero(note, sizeof note);
    if (!err) {
        gn_replica_check_again(ep->replica); /* The same commit records that the entries must be checked. */
        err = gn_replica_commit_rights(ep->replica);
    }
    if (!err && gn_spaces_store_lost(store) != lost)
        err = gn_spaces_store_why_lost(store);
    if (err)
        return err;
    (void)!write_bank(ep, &ep->set, ep->bank, true); /* The old notes only take up space. */
    ep->bank = bank;
    return GN_OK;
}

static enum gn_err load_record(struct gn_epochs *ep, struct gn_kv_epoch *e, size_t index, size_t len)
{
    char name[NOTE_NAME_MAX];
    struct gn_slice part;
    name_part(name, ep->bank, index, 0);
    if (gn_replica_note(ep->replica, &part, name) || part.len < GN_KV_EPOCH_HEADER ||
        gn_kv_epoch_decode_header(e, part.data, &gn_replica_ticket(ep->replica)->space,
                                  gn_replica_crypto(ep->replica)) ||
        e->len != len)
        return GN_E_CORRUPT;
    e->bytes = gn_alloc_zeroed(ep->env->alloc, 1, len);
    if (!e->bytes)
        return GN_E_NO_MEMORY;
    for (size_t at = 0; at < len; at += PART) {
        name_part(name, ep->bank, index, at);
        if (gn_replica_note(ep->replica, &part, name) || part.len != (len - at < PART ? len - at : PART))
            return GN_E_CORRUPT;
        memcpy(e->bytes + at, part.data, part.len);
    }
    return gn_kv_epoch_decode_body(e, e->bytes) ? GN_E_CORRUPT : GN_OK;
}

static enum gn_err load_records(struct gn_epochs *ep)
{
    uint8_t copy[2U + GN_KV_EPOCHS_MAX * 36U];
    struct gn_slice note;
    struct gn_reader in;
    struct gn_id hash;
    enum gn_err err = gn_replica_note(ep->replica, &note, NOTE_EPOCHS);
    if (err)
        return err == GN_E_NOT_FOUND ? GN_OK : err;
    if (note.len < 2U || note.len > sizeof copy || note.data[0] != NOTE_FORMAT)
        return GN_E_CORRUPT;
    memcpy(copy, note.data, note.len);
    ep->bank = copy[1] & 1U;
    gn_reader_init(&in, gn_slice_of(copy + 2, note.len - 2U));
    while (!err && gn_reader_left(&in) >= 36U) {
        const struct gn_slice secret = gn_reader_take(&in, 32);
        struct gn_kv_epoch *e = &ep->set.items[ep->set.len];
        err = load_record(ep, e, ep->set.len++, gn_reader_u32(&in));
        memcpy(e->secret, secret.data, sizeof e->secret);
        gn_kv_epoch_hash_secret(&hash, e->secret);
        err = !err && !gn_id_eq(&hash, &e->secret_hash) ? GN_E_CORRUPT : err;
    }
    sodium_memzero(copy, sizeof copy);
    return err;
}

static enum gn_err save_rejoin(struct gn_epochs *ep)
{
    uint8_t note[1U + (2U + GN_REPLICA_FORMER_MAX) * GN_ID_BYTES];
    struct gn_writer w;
    gn_writer_init(&w, note, sizeof note);
    gn_writer_u8(&w, NOTE_FORMAT);
    gn_writer_bytes(&w, ep->withheld.b, GN_ID_BYTES);
    gn_writer_bytes(&w, ep->offered.b, GN_ID_BYTES);
    gn_writer_bytes(&w, gn_author_former_writers(ep->replica), FORMER_BYTES);
    const enum gn_err err = gn_replica_set_urgent_note(ep->replica, NOTE_REJOIN, gn_slice_of(note, w.len));
    return err ? err : gn_spaces_store_commit(gn_replica_store(ep->replica));
}

static void load_rejoin(struct gn_epochs *ep)
{
    struct gn_slice note;
    struct gn_reader in;
    if (gn_replica_note(ep->replica, &note, NOTE_OFFERED) == GN_OK && note.len == 9U && note.data[0] == NOTE_FORMAT)
        ep->offered_epoch = gn_load_u64(note.data + 1);
    if (gn_replica_note(ep->replica, &note, NOTE_REJOIN) || note.len != 1U + 2U * GN_ID_BYTES + FORMER_BYTES)
        return;
    gn_reader_init(&in, note);
    if (gn_reader_u8(&in) != NOTE_FORMAT)
        return;
    gn_reader_copy(&in, ep->withheld.b, GN_ID_BYTES);
    gn_reader_copy(&in, ep->offered.b, GN_ID_BYTES);
    gn_author_read_former_writers(ep->replica, &in);
}

/* ---- This node's writer key ---- */

/* Remembers the writer key before it is replaced, so that recheck.c recognizes this node's unsent writes. */
static enum gn_err remember_writer(struct gn_epochs *ep)
{
    gn_author_remember_writer(ep->replica);
    return save_rejoin(ep);
}

static enum gn_err decode_successor(struct gn_kv_grant *out, const uint8_t *item)
{
    struct gn_reader in;
    gn_reader_init(&in, gn_slice_of(item + GN_ID_BYTES + GN_KV_EPOCH_SEALED, GN_KV_EPOCH_GRANT));
    return gn_kv_grant_decode(out, &in);
}

struct gn_id gn_epochs_current_writer(const struct gn_epochs *ep, const struct gn_id *writer)
{
    struct gn_kv_grant grant = {.writer = *writer};
    const uint8_t *item = NULL;
    /* One record names the newest successor directly, but a concurrent record may have retired that key, too. */
    for (size_t i = 0; i < ep->set.len && (item = gn_kv_epochs_find(&ep->set, GN_KV_EPOCH_SUCCESSORS, grant.writer.b));
         i++)
        if (decode_successor(&grant, item))
            return *writer;
    return grant.writer;
}

bool gn_epochs_is_successor(const struct gn_kv_epochs *set, const struct gn_id *writer)
{
    struct gn_kv_grant grant;
    for (size_t i = 0; set && i < set->len; i++) {
        const struct gn_slice list = set->items[i].lists[GN_KV_EPOCH_SUCCESSORS];
        for (size_t at = 0; at < list.len; at += gn_kv_epoch_item_size(GN_KV_EPOCH_SUCCESSORS))
            if (decode_successor(&grant, list.data + at) == GN_OK && gn_id_eq(&grant.writer, writer))
                return true;
    }
    return false;
}

static void take_successor_grants(struct gn_epochs *ep)
{
    struct gn_kv_grant grant;
    for (size_t i = 0; i < ep->set.len; i++) {
        const struct gn_slice list = ep->set.items[i].lists[GN_KV_EPOCH_SUCCESSORS];
        for (size_t at = 0; at < list.len; at += gn_kv_epoch_item_size(GN_KV_EPOCH_SUCCESSORS))
            if (decode_successor(&grant, list.data + at) == GN_OK) /* After an error, a sync delivers the grant. */
                (void)!gn_replica_take_grant(ep->replica, &grant);
    }
}

/* Replaces this node's writer key if `e` has a successor for it. After an error, the next start tries again. */
static void take_successor(struct gn_epochs *ep, const struct gn_kv_epoch *e)
{
    const struct gn_kv_ticket *ours = gn_replica_ticket(ep->replica);
    const uint8_t *item = gn_kv_epoch_find(e, GN_KV_EPOCH_SUCCESSORS, gn_replica_writer(ep->replica)->b);
    struct gn_kv_ticket ticket = {.space = ours->space, .can_write = true};
    if (!item || !ours->can_write || ours->is_owner || decode_successor(&ticket.grant, item) ||
        gn_box_open(ticket.writer_seed, item + GN_ID_BYTES, gn_replica_identity(ep->replica)))
        return;
    gn_kv_epoch_mask_seed(ticket.writer_seed, e->secret, gn_replica_writer(ep->replica));
    gn_replica_check_again(ep->replica);
    if (remember_writer(ep) == GN_OK)
        (void)!gn_replica_improve(ep->replica, &ticket);
    gn_kv_ticket_wipe(&ticket);
}

/* ---- Replaced read keys ---- */

static bool lacks_record(const struct gn_epochs *ep, const struct gn_id *id)
{
    return !gn_id_is_zero(id) && !gn_kv_epochs_covers(&ep->set, id);
}

static void name_read_key(char out[GN_ID_TEXT_LEN + 1U], const struct gn_epochs *ep, const uint8_t key[32])
{
    const struct gn_slice pieces[] = {gn_slice_str("ghostnet/1 replaced"),
                                      gn_slice_of(gn_replica_ticket(ep->replica)->space.b, GN_ID_BYTES)};
    struct gn_id hash;
    gn_hash_pieces(hash.b, sizeof hash.b, key, 32, pieces, GN_ARRAY_LEN(pieces));
    gn_id_print(out, &hash);
}

static enum gn_err save_replaced(struct gn_epochs *ep, struct gn_slice keys)
{
    static const uint8_t format = NOTE_FORMAT;
    struct gn_spaces_store *store = gn_replica_store(ep->replica);
    char name[GN_ID_TEXT_LEN + 1U];
    enum gn_err err = gn_replica_reserve_urgent(ep->replica);
    for (size_t at = 0; at < keys.len && !err; at += 32U) {
        name_read_key(name, ep, keys.data + at);
        err = gn_spaces_store_fail_on(
            store, gn_lmdb_space_set_info(gn_spaces_store_db(store), LEFT_SPACES, name, gn_slice_of(&format, 1)));
    }
    return err ? err : gn_spaces_store_commit(store);
}

enum gn_err gn_epochs_save_replaced_keys(struct gn_epochs *ep)
{
    /* A node that has joined after a rekey may lack the very record from which its key follows. */
    const bool is_outdated =
        !gn_epochs_are_missing(ep) && (lacks_record(ep, &ep->withheld) || lacks_record(ep, &ep->unsaved));
    enum gn_err err =
        is_outdated ? save_replaced(ep, gn_slice_of(gn_replica_ticket(ep->replica)->read_key, 32)) : GN_OK;
    for (size_t i = 0; i < ep->set.len && !err; i++)
        err = save_replaced(ep, ep->set.items[i].lists[GN_KV_EPOCH_OLD_KEYS]);
    return err;
}

static bool has_replaced_key(const struct gn_epochs *ep)
{
    char name[GN_ID_TEXT_LEN + 1U];
    struct gn_slice note;
    name_read_key(name, ep, gn_replica_ticket(ep->replica)->read_key);
    return gn_lmdb_space_info(gn_spaces_store_db(gn_replica_store(ep->replica)), &note, LEFT_SPACES, name) == GN_OK;
}

/* ---- Adopting records ---- */

/* Suspends the read key while this node knows of a record that it lacks. Returns true if that state has changed. */
static bool update_key_state(struct gn_epochs *ep)
{
    const bool was_current = gn_replica_key_state(ep->replica) == GN_REPLICA_KEY_CURRENT;
    /* A member may pass a record on even to a node that the record removes. */
    const bool is_left_out =
        lacks_record(ep, &ep->withheld) || gn_kv_epochs_remove(&ep->set, gn_host_id(ep->env->host));
    const bool is_behind = lacks_record(ep, &ep->unsaved) ||
                           ep->offered_epoch > gn_replica_ticket(ep->replica)->epoch || has_replaced_key(ep);
    const enum gn_replica_key_state state = is_left_out ? GN_REPLICA_KEY_WITHHELD
                                            : is_behind ? GN_REPLICA_KEY_AWAITED
                                                        : GN_REPLICA_KEY_CURRENT;
    gn_replica_set_key_state(ep->replica, state);
    return was_current != (state == GN_REPLICA_KEY_CURRENT);
}

/* Gives the replica its keys. The saved ticket may lag behind the records, so this also runs at each start. */
static void apply_records(struct gn_epochs *ep)
{
    gn_replica_set_epochs(ep->replica, &ep->set);
    take_successor_grants(ep);
    /* A readmitted device dates its writes back to the removal, so later writes must follow the owner's clock. */
    for (const struct gn_kv_epoch *e = ep->set.items; e < ep->set.items + ep->set.len; e++)
        if (e->time > gn_os_clock_wall() && e->time - gn_os_clock_wall() < GN_KV_DRIFT_MS / 1000U)
            gn_replica_see(ep->replica, gn_kv_version_at((e->time + 1U) * 1000U));
    /* A node that has joined after the rekey has only the rights of its new ticket. */
    if (!gn_kv_epochs_find(&ep->set, GN_KV_EPOCH_BOXES, gn_host_id(ep->env->host)->b))
        return;
    for (size_t i = 0; i < ep->set.len * ep->set.len; i++) /* A successor may have a successor in any other record. */
        take_successor(ep, &ep->set.items[i % ep->set.len]);
}

/* A node that has joined after a rekey must not fall back to a record from which its ticket's key does not follow. */
static bool weakens_ticket(const struct gn_epochs *ep, const struct gn_kv_epochs *set, const uint8_t key[32])
{
    const uint8_t *ours = gn_replica_ticket(ep->replica)->read_key;
    return ep->set.len == 0 && !gn_hash_equal(key, ours, 32) && !gn_hash_equal(key, ep->offered.b, 32) &&
           !gn_kv_epochs_find(set, GN_KV_EPOCH_OLD_KEYS, ours);
}

/* Frees the records of `set` that are not in `kept`, and removes them from `set`. */
static void drop_superseded(struct gn_kv_epochs *set, const struct gn_kv_epochs *kept, const struct gn_alloc *alloc)
{
    for (size_t i = set->len; i-- > 0;) {
        bool is_kept = false;
        for (size_t k = 0; k < kept->len; k++)
            is_kept |= kept->items[k].bytes == set->items[i].bytes;
        if (is_kept)
            continue;
        gn_alloc_free(alloc, set->items[i].bytes);
        set->items[i] = set->items[--set->len];
    }
}

enum gn_err gn_epochs_commit(struct gn_epochs *ep, struct gn_kv_epochs *fresh)
{
    struct gn_kv_epochs merged;
    uint8_t key[32];
    bool has_news = false;
    for (size_t i = 0; i < fresh->len; i++)
        has_news |= !gn_kv_epochs_covers(&ep->set, &fresh->items[i].id);
    enum gn_err err = has_news ? gn_kv_epochs_merge(&merged, &ep->set, fresh) : GN_E_STALE;
    if (!err) {
        gn_kv_epochs_read_key(key, merged.items, merged.len);
        err = weakens_ticket(ep, &merged, key) ? GN_E_STALE : save_records(ep, &merged);
    }
    if (err) {
        gn_epochs_discard(fresh, ep->env->alloc);
        return err;
    }
    const bool is_new_key = !gn_hash_equal(key, gn_replica_ticket(ep->replica)->read_key, sizeof key);
    drop_superseded(&ep->set, &merged, ep->env->alloc);
    drop_superseded(fresh, &merged, ep->env->alloc);
    ep->set = merged;
    apply_records(ep);
    (void)!gn_replica_commit_rights(ep->replica);
    GN_LOG(ep->env->log, GN_LOG_INFO, "spaces.rekeyed", GN_F_ID("space", &gn_replica_ticket(ep->replica)->space),
           GN_F_U64("epoch", gn_kv_epochs_number(&ep->set)));
    if (update_key_state(ep) && !is_new_key)
        ep->changed(ep->owner, NULL, true);
    ep->changed(ep->owner, fresh, is_new_key);
    sodium_memzero(key, sizeof key);
    sodium_memzero(&merged, sizeof merged);
    sodium_memzero(fresh, sizeof *fresh);
    return GN_OK;
}

enum gn_err gn_epochs_adopt(struct gn_epochs *ep, struct gn_kv_epochs *fresh)
{
    GN_CHECK(fresh->len > 0);
    const struct gn_id id = fresh->items[0].id;
    const enum gn_err err = gn_epochs_commit(ep, fresh);
    if (!err || err == GN_E_STALE)
        return err;
    ep->unsaved = id;
    if (update_key_state(ep))
        ep->changed(ep->owner, NULL, true);
    return err;
}

const struct gn_kv_epochs *gn_epochs_records(const struct gn_epochs *ep)
{
    return &ep->set;
}

bool gn_epochs_are_missing(const struct gn_epochs *ep)
{
    return ep->set.len == 0 && gn_replica_ticket(ep->replica)->epoch > 0;
}

/* ---- Being left out, and returning ---- */

void gn_epochs_note_withheld(struct gn_epochs *ep, const struct gn_id *id)
{
    if ((gn_epochs_is_removed(ep) && gn_id_eq(&ep->withheld, id)) || gn_kv_epochs_covers(&ep->set, id))
        return;
    if (!gn_epochs_is_removed(ep))
        GN_LOG(ep->env->log, GN_LOG_WARN, "spaces.removed", GN_F_ID("space", &gn_replica_ticket(ep->replica)->space));
    ep->withheld = *id;
    (void)!save_rejoin(ep); /* After an error, the next refused sync brings the notice again. */
    if (update_key_state(ep))
        ep->changed(ep->owner, NULL, true);
    GN_CHECK(gn_epochs_is_removed(ep));
}

bool gn_epochs_is_removed(const struct gn_epochs *ep)
{
    return gn_replica_key_state(ep->replica) == GN_REPLICA_KEY_WITHHELD;
}

bool gn_epochs_is_removed_by(const struct gn_kv_epochs *set, const struct gn_id *device, const struct gn_id *remover)
{
    return gn_kv_epochs_remove(set, device) && gn_kv_epochs_marked_at(set, device, remover) != 0;
}

/* A ticket with a later epoch suspends the old key. That number has no signature, so the next ticket replaces it. */
static enum gn_err note_offered_epoch(struct gn_epochs *ep, uint64_t epoch)
{
    uint8_t note[9] = {NOTE_FORMAT};
    if (epoch == ep->offered_epoch)
        return GN_OK;
    ep->offered_epoch = epoch;
    if (update_key_state(ep))
        ep->changed(ep->owner, NULL, true);
    gn_store_u64(note + 1, epoch);
    return gn_replica_set_urgent_note(ep->replica, NOTE_OFFERED, gn_slice_of(note, sizeof note));
}

enum gn_err gn_epochs_offer(struct gn_epochs *ep, const struct gn_kv_ticket *ticket)
{
    const struct gn_kv_ticket *ours = gn_replica_ticket(ep->replica);
    const enum gn_err err = note_offered_epoch(ep, ticket->epoch);
    if (err)
        return err;
    if (ticket->epoch == 0 && ours->epoch == 0)
        return ours->can_write && (ticket->can_write || ticket->is_owner) ? remember_writer(ep) : GN_OK;
    if (ticket->epoch >= ours->epoch && !gn_hash_equal(ticket->read_key, ours->read_key, sizeof ours->read_key)) {
        memcpy(ep->offered.b, ticket->read_key, sizeof ticket->read_key);
        if (gn_epochs_is_removed(ep))
            gn_replica_set_key_state(ep->replica, GN_REPLICA_KEY_AWAITED);
    }
    if (ticket->can_write || ticket->is_owner)
        gn_replica_check_again(ep->replica);
    return remember_writer(ep);
}

const uint8_t *gn_epochs_offered_key(const struct gn_epochs *ep)
{
    const bool is_reached = gn_hash_equal(ep->offered.b, gn_replica_ticket(ep->replica)->read_key, 32) ||
                            gn_kv_epochs_find(&ep->set, GN_KV_EPOCH_OLD_KEYS, ep->offered.b);
    return gn_id_is_zero(&ep->offered) || is_reached ? NULL : ep->offered.b;
}

/* ---- Life cycle ---- */

struct gn_epochs *gn_epochs_new(const struct gn_spaces_env *env, struct gn_replica *replica,
                                gn_epochs_changed_fn changed, void *owner)
{
    struct gn_epochs *ep = gn_alloc_zeroed(env->alloc, 1, sizeof *ep);
    if (!ep)
        return NULL;
    *ep = (struct gn_epochs){.env = env, .replica = replica, .changed = changed, .owner = owner};
    load_rejoin(ep);
    const enum gn_err err = load_records(ep);
    if (err == GN_E_NO_MEMORY) {
        gn_epochs_free(ep);
        return NULL;
    }
    if (err) { /* The ticket still has the read key, with which this node fetches the records again. */
        GN_LOG(env->log, GN_LOG_ERROR, "spaces.store.failed", GN_F_ERR("err", err),
               GN_F_STR("why", "the record of a rekey is damaged"));
        gn_epochs_discard(&ep->set, env->alloc);
    }
    if (ep->set.len > 0)
        apply_records(ep);
    (void)update_key_state(ep);
    return ep;
}

void gn_epochs_free(struct gn_epochs *ep)
{
    if (!ep)
        return;
    const struct gn_alloc *alloc = ep->env->alloc;
    gn_epochs_discard(&ep->set, alloc);
    sodium_memzero(ep, sizeof *ep);
    gn_alloc_free(alloc, ep);
}
