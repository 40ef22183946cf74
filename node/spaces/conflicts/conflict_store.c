/* node/spaces/conflicts/conflict_store.c - stores, finds and removes the records of losing writes. */
#include "node/spaces/conflicts/conflict_store.h"

#include <string.h>

#include "base/base64.h"
#include "base/check.h"
#include "base/os_clock.h"
#include "base/utf8.h"
#include "overlay/spaces/hidden.h"
#include "storage/spaces/lmdb_aux.h"

/* The key of a record is: name | 0 u8 | id u64. A name contains no NUL, so the records sort by name. */
#define SUFFIX 9U
#define OPAQUE_PREFIX "sealed:"
#define WARN_INTERVAL GN_MINUTES(1)
#define CLOCK_LEAD_MAX_S (UINT64_C(100) * 365U * 86400U) /* A machine without a clock starts in 1970. */
#define RECORD_KEY_MAX (GN_KV_ENTRY_KEY_MAX + SUFFIX)

static_assert(RECORD_KEY_MAX <= GN_SPACE_AUX_KEY_MAX &&
                  GN_KV_LOSER_FIXED + GN_KV_LIMIT(GN_KV_GROUPED_MAX, true) <= GN_SPACE_AUX_VALUE_MAX,
              "a loser must fit into an auxiliary record");

/* The id of a record is even, and combines the author and the version. Release 0.2.0 used the author, which is odd. */
static uint64_t id_of_write(const struct gn_kv_entry *e)
{
    return (e->author | 1U) + 2U * e->version + 1U;
}

static uint64_t author_of_record(uint64_t id, const struct gn_kv_loser *loser)
{
    if (loser->state != GN_KV_LOSER_DISMISSED)
        return loser->entry.author;
    return (id & 1U) ? id : id - 2U * loser->version - 1U;
}

static struct gn_space_aux_id loser_id(const struct gn_conflict_store *l, uint8_t key[RECORD_KEY_MAX],
                                       struct gn_slice name, uint64_t id)
{
    GN_CHECK(name.len <= GN_KV_ENTRY_KEY_MAX);
    if (name.len > 0)
        memcpy(key, name.data, name.len);
    key[name.len] = 0;
    gn_store_u64(key + name.len + 1U, id);
    return (struct gn_space_aux_id){l->number, GN_SPACE_AUX_CONFLICT, gn_slice_of(key, name.len + SUFFIX)};
}

static bool is_listable(struct gn_slice name)
{
    return name.len > 0 && name.len <= GN_KV_ENTRY_KEY_MAX && gn_utf8_is_text(name.data, name.len);
}

/* Returns the plaintext name of an entry's key, which is empty if it is hidden or cannot be decrypted. A storage-only
 * replica uses an opaque name with the key's IV. The name is a copy. */
static struct gn_slice name_of(const struct gn_conflict_store *l, uint8_t out[GN_KV_ENTRY_KEY_MAX], struct gn_slice key)
{
    struct gn_slice name = gn_slice_of(out, key.len);
    if (gn_kv_is_hidden(key))
        return gn_slice_of(out, 0);
    if (l->ticket->seal == GN_KV_SEAL_OPEN)
        return gn_cipher_show_name(l->cipher, out, &name, key) ? gn_slice_of(out, 0) : name;
    if (l->ticket->seal == GN_KV_SEAL_CLOSED && key.len >= GN_CIPHER_NONCE) {
        memcpy(out, OPAQUE_PREFIX, sizeof OPAQUE_PREFIX);
        gn_base64_encode((char *)out + strlen(OPAQUE_PREFIX), gn_slice_of(key.data, GN_CIPHER_NONCE));
        return gn_slice_str((const char *)out);
    }
    memcpy(out, key.data, key.len);
    return name;
}

/* ---- Reading ---- */

struct loser_scan {
    const struct gn_conflict_store *losers;
    bool includes_hidden, includes_expired;
    gn_conflict_store_visit_fn visit;
    void *data;
    enum gn_err err;
};

static bool is_discarded(const struct gn_conflict_store *l, const struct gn_conflict_store_item *item)
{
    return item->loser.state == GN_KV_LOSER_DISMISSED || gn_kv_writers_is_erased(l->writers, &item->loser.entry.writer);
}

static bool is_visible(const struct gn_conflict_store *l, const struct gn_conflict_store_item *item)
{
    const bool is_extended = l->doubts_clock && item->ends != item->loser.entry.expires;
    return (is_extended || item->ends > gn_os_clock_wall()) && !is_discarded(l, item);
}

static bool visit_record(void *data, const struct gn_space_aux *record)
{
    struct loser_scan *scan = data;
    const struct gn_slice key = record->id.key;
    struct gn_conflict_store_item item = {.ends = record->ends};
    if (key.len <= SUFFIX || key.len > RECORD_KEY_MAX || gn_kv_loser_decode(&item.loser, record->value)) {
        scan->err = GN_E_CORRUPT;
        return false;
    }
    item.name = gn_slice_of(key.data, key.len - SUFFIX);
    item.id = gn_load_u64(key.data + key.len - 8U);
    item.author = author_of_record(item.id, &item.loser);
    const bool is_hidden =
        scan->includes_expired ? is_discarded(scan->losers, &item) : !is_visible(scan->losers, &item);
    return (!scan->includes_hidden && is_hidden) || scan->visit(scan->data, &item);
}

static enum gn_err scan_losers(struct loser_scan *scan, struct gn_slice prefix, bool is_exact, struct gn_slice after,
                               bool is_nested)
{
    const struct gn_conflict_store *l = scan->losers;
    uint8_t first[RECORD_KEY_MAX], last[RECORD_KEY_MAX];
    if (prefix.len > GN_KV_ENTRY_KEY_MAX)
        return GN_OK;
    after.len = after.len < GN_KV_ENTRY_KEY_MAX ? after.len : GN_KV_ENTRY_KEY_MAX;
    struct gn_space_aux_id id = loser_id(l, first, prefix, 0);
    id.key.len = prefix.len + is_exact;
    const struct gn_slice from = after.len > 0 ? loser_id(l, last, after, UINT64_MAX).key : after;
    const enum gn_err err = (is_nested ? gn_lmdb_aux_list_nested : gn_lmdb_aux_list)(gn_lmdb_space_tables(l->db), &id,
                                                                                     from, visit_record, scan);
    return err ? err : scan->err;
}

static bool note_found(void *data, const struct gn_conflict_store_item *item)
{
    (void)item;
    *(bool *)data = true;
    return false;
}

static bool may_have_losers(struct gn_conflict_store *l)
{
    if (l->presence == GN_CONFLICT_STORE_UNKNOWN) {
        bool found = false;
        struct loser_scan scan = {.losers = l, .includes_hidden = true, .visit = note_found, .data = &found};
        const enum gn_err err = scan_losers(&scan, gn_slice_of(NULL, 0), false, gn_slice_of(NULL, 0), true);
        l->presence = err || found ? GN_CONFLICT_STORE_SOME : GN_CONFLICT_STORE_NONE;
    }
    return l->presence == GN_CONFLICT_STORE_SOME;
}

enum gn_err gn_conflict_store_list(struct gn_conflict_store *l, struct gn_slice prefix, bool is_exact,
                                   struct gn_slice after, gn_conflict_store_visit_fn visit, void *data)
{
    return scan_losers(&(struct loser_scan){.losers = l, .visit = visit, .data = data}, prefix, is_exact, after, false);
}

enum gn_err gn_conflict_store_list_stored(struct gn_conflict_store *l, gn_conflict_store_visit_fn visit, void *data)
{
    struct loser_scan scan = {.losers = l, .includes_expired = true, .visit = visit, .data = data};
    return scan_losers(&scan, gn_slice_of(NULL, 0), false, gn_slice_of(NULL, 0), false);
}

bool gn_conflict_store_exist(struct gn_conflict_store *l, struct gn_slice name)
{
    bool found = false;
    struct loser_scan scan = {.losers = l, .visit = note_found, .data = &found};
    return may_have_losers(l) && scan_losers(&scan, name, true, gn_slice_of(NULL, 0), true) == GN_OK && found;
}

static bool count_loser(void *data, const struct gn_conflict_store_item *item)
{
    struct gn_conflict_store *l = data;
    l->count_until = item->ends < l->count_until ? item->ends : l->count_until;
    return ++l->count < GN_CONFLICT_STORE_COUNT_MAX;
}

uint64_t gn_conflict_store_count(struct gn_conflict_store *l)
{
    if (!may_have_losers(l))
        return 0;
    const uint64_t writers = gn_kv_writers_mark(l->writers);
    if (gn_os_clock_wall() < l->count_until && writers == l->count_writers)
        return l->count;
    l->count = 0;
    l->count_until = UINT64_MAX;
    l->count_writers = writers;
    if (gn_conflict_store_list(l, gn_slice_of(NULL, 0), false, gn_slice_of(NULL, 0), count_loser, l))
        l->count_until = 0;
    return l->count;
}

void gn_conflict_store_invalidate(struct gn_conflict_store *l)
{
    l->presence = GN_CONFLICT_STORE_UNKNOWN;
    l->count_until = 0;
}

/* ---- The losers of one key ---- */

struct key_loser {
    uint64_t id;
    struct gn_kv_seen write;
    enum { HIDDEN, FOREIGN, OWN } priority; /* A full key discards the lowest priority first. */
    bool is_dismissed;
    bool is_same;      /* The loser is the same write as `compared`. */
    bool has_replaced; /* The loser has directly replaced `compared`, and its writer was allowed to do so. */
};

struct key_losers {
    const struct gn_conflict_store *losers;
    const struct gn_kv_entry *compared; /* May be NULL. */
    struct key_loser items[GN_CONFLICT_STORE_PER_KEY + 1U];
    size_t len;
};

static bool collect_key_loser(void *data, const struct gn_conflict_store_item *item)
{
    struct key_losers *k = data;
    struct key_loser *out = &k->items[k->len];
    const struct gn_kv_entry *e = k->compared;
    *out = (struct key_loser){.id = item->id,
                              .write = {item->author, item->loser.version},
                              .is_dismissed = item->loser.state == GN_KV_LOSER_DISMISSED};
    if (is_visible(k->losers, item))
        out->priority = gn_kv_conflict_is_same_node(item->author, k->losers->author) ? OWN : FOREIGN;
    if (e) {
        out->is_same = out->is_dismissed
                           ? e->version == item->loser.version && (e->author == item->author || !e->is_grouped)
                           : gn_kv_conflict_is_same_write(e, &item->loser.entry);
        out->has_replaced =
            gn_kv_conflict_is_resolved(&item->loser.entry, (struct gn_kv_seen){e->author, e->version}) &&
            gn_kv_writers_check_entry(k->losers->writers, &item->loser.entry) == GN_OK;
    }
    return ++k->len < GN_ARRAY_LEN(k->items);
}

/* Does not invalidate data that was read from the store. */
static enum gn_err read_key_losers(struct gn_conflict_store *l, struct key_losers *out, struct gn_slice name,
                                   const struct gn_kv_entry *compared)
{
    struct loser_scan scan = {.losers = l, .includes_hidden = true, .visit = collect_key_loser, .data = out};
    out->losers = l;
    out->compared = compared;
    out->len = 0;
    return may_have_losers(l) && is_listable(name) ? scan_losers(&scan, name, true, gn_slice_of(NULL, 0), true) : GN_OK;
}

static enum gn_err write_loser(struct gn_conflict_store *l, const struct gn_conflict_store_item *item)
{
    uint8_t key[RECORD_KEY_MAX];
    uint8_t *bytes = gn_alloc_zeroed(l->alloc, 1, GN_KV_LOSER_FIXED + item->loser.entry.bytes.len);
    if (!bytes)
        return GN_E_NO_MEMORY;
    const struct gn_space_aux record = {.id = loser_id(l, key, item->name, item->id),
                                        .value = gn_kv_loser_encode(bytes, &item->loser),
                                        .ends = item->ends};
    const enum gn_err err = gn_lmdb_aux_put(gn_lmdb_space_tables(l->db), &record);
    gn_alloc_free(l->alloc, bytes);
    l->presence = GN_CONFLICT_STORE_SOME;
    l->count_until = 0;
    return err;
}

static enum gn_err remove_loser(struct gn_conflict_store *l, struct gn_slice name, uint64_t record_id)
{
    uint8_t key[RECORD_KEY_MAX];
    const struct gn_space_aux_id id = loser_id(l, key, name, record_id);
    l->count_until = 0;
    return gn_lmdb_aux_remove(gn_lmdb_space_tables(l->db), &id);
}

bool gn_conflict_store_have_equal_values(const struct gn_conflict_store *l, const struct gn_kv_entry *a,
                                         const struct gn_kv_entry *b)
{
    struct gn_slice x, y;
    if (l->ticket->seal != GN_KV_SEAL_OPEN || a->value.len != b->value.len)
        return gn_slice_eq(a->value, b->value);
    uint8_t *plain = gn_alloc_zeroed(l->alloc, 2, a->value.len + 1U);
    const bool equal = plain && gn_cipher_show_value(l->cipher, plain, &x, a->key, a->value) == GN_OK &&
                       gn_cipher_show_value(l->cipher, plain + a->value.len, &y, b->key, b->value) == GN_OK &&
                       gn_slice_eq(x, y);
    gn_alloc_free(l->alloc, plain);
    return equal;
}

static bool have_different_effects(const struct gn_conflict_store *l, const struct gn_kv_entry *loser,
                                   const struct gn_kv_entry *winner)
{
    if (!gn_kv_conflict_has_effect(loser, winner, gn_os_clock_wall()) || gn_kv_conflict_is_lost_renewal(loser, winner))
        return false;
    /* Two increments that give the same number have still lost one of them. */
    const bool is_conditional = gn_kv_conflict_is_conditional(loser) || gn_kv_conflict_is_conditional(winner);
    /* A write that is signed again with another date or key keeps its salt. */
    const bool is_repeated = memcmp(loser->salt, winner->salt, sizeof loser->salt) == 0;
    if (is_conditional && !is_repeated && gn_kv_conflict_order(loser, winner) == GN_KV_CONCURRENT)
        return true;
    return !gn_kv_conflict_depends_on_values(loser, winner) || !gn_conflict_store_have_equal_values(l, loser, winner);
}

/* An uncertain order is left to the replicas that have stored the loser, because duplicates often arrive late. */
bool gn_conflict_store_is_conflict(const struct gn_conflict_store *l, const struct gn_kv_entry *loser,
                                   const struct gn_kv_entry *winner)
{
    return !l->is_reserved && gn_kv_conflict_order(loser, winner) == GN_KV_CONCURRENT &&
           have_different_effects(l, loser, winner);
}

static enum gn_err enforce_limit(struct gn_conflict_store *l, struct gn_slice name)
{
    struct key_losers k;
    const enum gn_err err = read_key_losers(l, &k, name, NULL);
    if (err || k.len <= GN_CONFLICT_STORE_PER_KEY)
        return err;
    const struct key_loser *least = k.items;
    for (const struct key_loser *at = k.items; at < k.items + k.len; at++)
        if (at->priority == least->priority ? at->write.version < least->write.version : at->priority < least->priority)
            least = at;
    if (least->priority != HIDDEN && gn_os_clock_now() >= l->warn_after) {
        l->warn_after = gn_os_clock_now() + WARN_INTERVAL;
        GN_LOG(l->log, GN_LOG_WARN, "spaces.conflicts.limit", GN_F_ID("space", &l->ticket->space),
               GN_F_U64("limit", GN_CONFLICT_STORE_PER_KEY),
               GN_F_STR("why", "a key has too many conflicts, so its oldest conflict was discarded"));
    }
    return remove_loser(l, name, least->id);
}

/* Removes the losers that k->compared has replaced knowingly, and that entry itself if it has returned to the replica.
 */
static enum gn_err remove_resolved(struct gn_conflict_store *l, const struct key_losers *k, struct gn_slice name)
{
    enum gn_err err = GN_OK;
    for (size_t i = 0; i < k->len && !err; i++)
        if (k->items[i].is_same || gn_kv_conflict_is_resolved(k->compared, k->items[i].write))
            err = remove_loser(l, name, k->items[i].id);
    return err;
}

void gn_conflict_store_note_clock(struct gn_conflict_store *l, int64_t ahead_ms)
{
    const gn_wall_s lead = ahead_ms > 0 ? gn_time_min((uint64_t)ahead_ms / 1000U, CLOCK_LEAD_MAX_S) : 0;
    l->member_time = gn_time_max(l->member_time, gn_os_clock_wall() + lead);
}

enum gn_err gn_conflict_store_add(struct gn_conflict_store *l, const struct gn_kv_entry *loser)
{
    uint8_t buffer[GN_KV_ENTRY_KEY_MAX];
    struct key_losers k;
    /* A slow clock must not shorten the time for which the loser is kept. */
    const gn_wall_s now = gn_time_max(gn_os_clock_wall(), gn_kv_version_ms(loser->version) / 1000U);
    struct gn_conflict_store_item item = {.name = name_of(l, buffer, loser->key),
                                          .id = id_of_write(loser),
                                          .loser = {.version = loser->version, .entry = *loser},
                                          .ends = gn_time_max(now, l->member_time) + GN_KV_MARK_S};
    if (!(loser->flags & GN_KV_TOMBSTONE) && loser->expires != 0 && loser->expires < item.ends)
        item.ends = loser->expires;
    if (l->is_reserved || !is_listable(item.name) || !is_visible(l, &item))
        return GN_E_STALE;
    enum gn_err err = read_key_losers(l, &k, item.name, loser);
    for (size_t i = 0; i < k.len && !err; i++)
        if (k.items[i].is_same || k.items[i].has_replaced)
            return GN_E_STALE;
    if (!err)
        err = write_loser(l, &item);
    if (!err)
        err = remove_resolved(l, &k, item.name);
    l->total += err == GN_OK;
    return err || k.len < GN_CONFLICT_STORE_PER_KEY ? err : enforce_limit(l, item.name);
}

static bool has_loser_of(const struct key_losers *k, uint64_t author)
{
    for (size_t i = 0; i < k->len; i++)
        if (k->items[i].write.author == author)
            return true;
    return false;
}

void gn_conflict_store_resolve(struct gn_conflict_store *l, struct gn_kv_entry *e)
{
    uint8_t buffer[GN_KV_ENTRY_KEY_MAX];
    struct gn_kv_seen dismissed[GN_KV_SEEN_MAX];
    struct key_losers k;
    size_t len = 0;
    if (!e->is_grouped || !may_have_losers(l) || read_key_losers(l, &k, name_of(l, buffer, e->key), NULL))
        return;
    for (size_t i = 0; i < k.len && len < GN_KV_SEEN_MAX; i++)
        if (k.items[i].is_dismissed)
            dismissed[len++] = k.items[i].write;
    gn_kv_conflict_resolve(e, dismissed, len);
    while (has_loser_of(&k, e->author))
        e->author = (e->author & ~GN_KV_RUN_BITS) | ((e->author + 2U) & GN_KV_RUN_BITS);
}

enum gn_err gn_conflict_store_replace(struct gn_conflict_store *l, const uint8_t place[GN_KV_PLACE],
                                      const struct gn_kv_entry *stored, const struct gn_kv_entry *e)
{
    struct gn_space_entry row;
    struct gn_kv_entry loser;
    enum gn_err err = GN_OK;
    if (may_have_losers(l)) {
        uint8_t buffer[GN_KV_ENTRY_KEY_MAX];
        struct key_losers k;
        const struct gn_slice name = name_of(l, buffer, e->key);
        err = read_key_losers(l, &k, name, e);
        if (!err)
            err = remove_resolved(l, &k, name);
    }
    if (err || !stored || gn_kv_conflict_order(stored, e) == GN_KV_SEEN)
        return err;
    err = gn_lmdb_space_get(l->db, &row, l->number, place);
    if (!err && gn_kv_entry_decode(&loser, row.bytes))
        err = GN_E_CORRUPT;
    /* A revoked entry is always listed, because the older entry that replaces it may be outdated. */
    if (!err && (have_different_effects(l, &loser, e) ||
                 (e->version < loser.version && !gn_kv_writers_may_keep(l->writers, &loser.writer, loser.version))))
        err = gn_conflict_store_add(l, &loser);
    return err == GN_E_STALE ? GN_OK : err;
}

static enum gn_err dismiss_loser(struct gn_conflict_store *l, struct gn_slice name, uint64_t record_id)
{
    uint8_t key[RECORD_KEY_MAX];
    const struct gn_space_aux_id id = loser_id(l, key, name, record_id);
    struct gn_space_aux record;
    struct gn_conflict_store_item item = {.name = name, .id = record_id};
    const enum gn_err err = gn_lmdb_aux_get(gn_lmdb_space_tables(l->db), &record, &id);
    if (err || gn_kv_loser_decode(&item.loser, record.value))
        return err ? err : GN_E_CORRUPT;
    item.ends = record.ends;
    item.loser = (struct gn_kv_loser){.state = GN_KV_LOSER_DISMISSED, .version = item.loser.version};
    return write_loser(l, &item);
}

enum gn_err gn_conflict_store_dismiss(struct gn_conflict_store *l, uint64_t *changed, struct gn_slice name,
                                      uint64_t version)
{
    struct key_losers k;
    enum gn_err err = read_key_losers(l, &k, name, NULL);
    for (size_t i = 0; i < k.len && !err; i++) {
        if (k.items[i].priority == HIDDEN || (version && version != k.items[i].write.version))
            continue;
        err = dismiss_loser(l, name, k.items[i].id);
        *changed += err == GN_OK;
    }
    return err;
}

/* ---- Opaque names ---- */

struct renaming {
    const struct gn_conflict_store *losers;
    struct gn_conflict_store_item item; /* The loser under its plaintext name. */
    struct gn_slice opaque;             /* Empty until a loser has been found. */
    uint8_t name_bytes[GN_KV_ENTRY_KEY_MAX], opaque_bytes[GN_KV_ENTRY_KEY_MAX];
};

static bool find_opaque_name(void *data, const struct gn_conflict_store_item *item)
{
    struct renaming *r = data;
    r->item = *item;
    r->item.name = name_of(r->losers, r->name_bytes, item->loser.entry.key);
    if (is_listable(r->item.name) && !gn_slice_eq(r->item.name, item->name))
        r->opaque = gn_slice_of(memcpy(r->opaque_bytes, item->name.data, item->name.len), item->name.len);
    return r->opaque.len == 0;
}

enum gn_err gn_conflict_store_reveal_next(struct gn_conflict_store *l)
{
    struct renaming r = {.losers = l};
    enum gn_err err =
        gn_conflict_store_list(l, gn_slice_str(OPAQUE_PREFIX), false, gn_slice_str(""), find_opaque_name, &r);
    if (!err)
        err = r.opaque.len > 0 ? write_loser(l, &r.item) : GN_E_NOT_FOUND;
    return err ? err : remove_loser(l, r.opaque, r.item.id);
}

void gn_conflict_store_init(struct gn_conflict_store *l, struct gn_space_store *db, uint32_t number,
                            const struct gn_kv_ticket *ticket, const struct gn_cipher *cipher,
                            const struct gn_kv_writers *writers)
{
    *l = (struct gn_conflict_store){
        .alloc = writers->alloc, .db = db, .number = number, .ticket = ticket, .cipher = cipher, .writers = writers};
}

void gn_conflict_store_set_node(struct gn_conflict_store *l, uint64_t author, const struct gn_log *log)
{
    l->author = author;
    l->log = log;
}

void gn_conflict_store_configure(struct gn_conflict_store *l, bool is_reserved)
{
    l->is_reserved = is_reserved;
}

void gn_conflict_store_restore_clock(struct gn_conflict_store *l, gn_wall_s member_time)
{
    l->member_time = member_time;
}

void gn_conflict_store_doubt_clock(struct gn_conflict_store *l, bool doubts_clock)
{
    if (l->doubts_clock != doubts_clock)
        gn_conflict_store_invalidate(l);
    l->doubts_clock = doubts_clock;
}
