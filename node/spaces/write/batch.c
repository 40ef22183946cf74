/* node/spaces/write/batch.c - prepares, signs and stores the entries for an atomic write of several keys. */
#include "node/spaces/write/batch.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/os_clock.h"
#include "base/utf8.h"
#include "node/spaces/replica/sealing.h"
#include "node/spaces/write/author.h"
#include "overlay/sodium_crypto.h"
#include "overlay/spaces/whole.h"

#define SIGNERS_MAX 4U /* Maximum number of worker threads for one batch. */
/* Minimum number of entries per signing thread. A smaller batch is signed on the event loop's thread. */
#define SIGNER_ENTRIES_MIN 32U
#define SEAL_OVERHEAD 160U /* Upper bound on the bytes that encryption adds to a key and its value. */
#define KEY_SHOWN 60U      /* Maximum number of bytes of a key that an error message quotes. */
/* Deletions of absent keys free nothing, so they may exceed the limit of a full store by only this many bytes. */
#define TOMBSTONES_MARGIN (UINT64_C(8) << 20U)

struct item {
    struct gn_kv_change change;
    struct gn_slice name; /* The plaintext key. */
    bool writes;          /* False if the operation needs no entry. */
    bool is_whole;        /* True if every member must show the write together with the other such writes. */
    struct gn_kv_entry entry;
    uint8_t *encoded;  /* Buffer for an entry of format 1 that is signed in advance. */
    struct gn_id hash; /* The hash of that entry. */
};

struct signer {
    struct gn_job job;
    struct gn_batch *batch;
    size_t first, end;
};

struct gn_batch {
    const struct gn_spaces_env *env;
    struct gn_id space;
    enum gn_kv_seal seal;
    /* A copy of the writer's key pair, because the node may leave the space while the workers are signing. */
    struct gn_sodium_identity writer;
    struct gn_crypto crypto;
    size_t len;
    struct item *items;
    struct gn_slice *turn_keys; /* The names of the keys whose turn the batch needs. */
    size_t turn_len;
    bool has_condition;
    bool checks_marks; /* True if the batch may still turn out to need the turn of a marked entry. */
    uint64_t dated_ms;
    bool is_whole;        /* See struct gn_api_kv_batch_request. */
    enum gn_kv_mark mark; /* The mark of the items with `is_whole`, if at least two of them are written. */
    uint64_t version;     /* The version of the marked entries. */
    bool deletes_absent_keys;
    bool depends_on_pending;
    bool is_grouped; /* True if the entries have format 2, so that none is signed in advance. */
    uint8_t *bytes;  /* Storage for the keys, values and signed entries. */
    size_t bytes_len, bytes_cap;
    struct signer signers[SIGNERS_MAX];
    size_t signing;
    void (*done)(void *data);
    void *data;
};

static void describe_operation(char why[GN_API_DETAIL_MAX], size_t index, struct gn_slice key, const char *problem)
{
    const size_t shown = gn_utf8_is_text(key.data, key.len) ? gn_utf8_cut(key.data, key.len, KEY_SHOWN) : 0;
    (void)snprintf(why, GN_API_DETAIL_MAX, "operations[%zu], key '%.*s%s': %.130s. Nothing was written", index,
                   (int)shown, shown ? (const char *)key.data : "", shown < key.len ? "..." : "", problem);
}

/* ---- Preparing ---- */

static uint8_t *reserve_bytes(struct gn_batch *b, size_t len)
{
    GN_CHECK(len <= b->bytes_cap - b->bytes_len);
    b->bytes_len += len;
    return b->bytes + b->bytes_len - len;
}

static struct gn_slice copy_bytes(struct gn_batch *b, struct gn_slice from)
{
    uint8_t *to = reserve_bytes(b, from.len);
    if (from.len > 0)
        memcpy(to, from.data, from.len);
    return gn_slice_of(to, from.len);
}

bool gn_batch_exceeds_limits(char problem[GN_BATCH_PROBLEM_MAX], const struct gn_kv_ticket *ticket, size_t key_len,
                             size_t value_len)
{
    const size_t key_max = gn_sealing_name_max(ticket), value_max = gn_sealing_value_max(ticket);
    if (key_len > key_max)
        (void)snprintf(problem, GN_BATCH_PROBLEM_MAX, "the key has %zu bytes, and the limit is %zu", key_len, key_max);
    else if (value_len > value_max)
        (void)snprintf(problem, GN_BATCH_PROBLEM_MAX, "the value has %zu bytes, and the limit is %zu. %s", value_len,
                       value_max,
                       value_len <= GN_KV_LARGE_VALUE_MAX ? GN_KV_LARGE_ADVICE : "Share larger data as a file");
    return key_len > key_max || value_len > value_max;
}

static enum gn_err check_operation(char why[GN_API_DETAIL_MAX], const struct gn_api_kv_operation *op, size_t index,
                                   const struct gn_kv_ticket *ticket)
{
    char problem[GN_BATCH_PROBLEM_MAX];
    enum gn_err err = GN_E_INVALID;
    if (op->key.len == 0 || !gn_utf8_is_text(op->key.data, op->key.len)) {
        (void)snprintf(problem, sizeof problem, "invalid key: expected non-empty UTF-8 text without NUL");
    } else if (gn_batch_exceeds_limits(problem, ticket, op->key.len, op->del ? 0 : op->value.len)) {
        err = GN_E_LIMIT;
    } else if (op->ttl_s > GN_API_KV_TTL_MAX_S) {
        (void)snprintf(problem, sizeof problem, "invalid ttl: expected at most %u seconds", GN_API_KV_TTL_MAX_S);
    } else {
        return GN_OK;
    }
    describe_operation(why, index, op->key, problem);
    return err;
}

static enum gn_err add_operation(struct gn_batch *b, struct gn_replica *replica, const struct gn_api_kv_operation *op,
                                 struct gn_api_kv_expiry expiry)
{
    struct item *item = &b->items[b->len];
    struct gn_kv_entry *e = &item->entry;
    item->change = gn_batch_change_of(op);
    b->has_condition |= op->cond != GN_API_KV_ALWAYS;
    item->change.expires_ms = expiry.at_ms;
    item->change.is_renewal = expiry.is_renewal;
    item->change.is_conditional |= expiry.is_derived;
    /* A renewal keeps its low version, and format 1 has no room for a mark. */
    item->is_whole = (b->is_whole || expiry.is_whole) && !expiry.is_renewal && b->is_grouped;
    e->flags = op->del ? GN_KV_TOMBSTONE : 0;
    if (!b->is_grouped)
        gn_replica_stamp(replica, e, &item->change, NULL);
    e->value = op->del ? gn_slice_of(NULL, 0) : op->value;
    enum gn_err err = gn_replica_seal(replica, e, op->key);
    if (err)
        return err;
    item->name = copy_bytes(b, op->key);
    e->key = copy_bytes(b, e->key);
    e->value = copy_bytes(b, e->value);
    item->encoded = reserve_bytes(b, b->is_grouped ? 0 : GN_KV_ENTRY_FIXED + e->key.len + e->value.len);
    b->len++;
    return GN_OK;
}

struct indexed_name {
    struct gn_slice name;
    size_t index;
};

static int compare_names(const void *left, const void *right)
{
    const struct indexed_name *x = left, *y = right;
    if (x->name.len != y->name.len)
        return x->name.len < y->name.len ? -1 : 1;
    const int order = memcmp(x->name.data, y->name.data, x->name.len);
    return order ? order : (x->index > y->index) - (x->index < y->index);
}

/* Rejects a batch that contains the same key twice, because all conditions are checked against the state before the
 * batch. */
static enum gn_err check_unique(const struct gn_batch *b, char why[GN_API_DETAIL_MAX])
{
    struct indexed_name *names = gn_alloc_zeroed(b->env->alloc, b->len + 1U, sizeof *names);
    enum gn_err err = GN_OK;
    if (!names)
        return GN_E_NO_MEMORY;
    for (size_t i = 0; i < b->len; i++)
        names[i] = (struct indexed_name){.name = b->items[i].name, .index = i};
    qsort(names, b->len, sizeof *names, compare_names);
    for (size_t i = 1; i < b->len && !err; i++) {
        if (!gn_slice_eq(names[i].name, names[i - 1U].name))
            continue;
        describe_operation(why, names[i].index, names[i].name, "the key appears twice in the batch");
        err = GN_E_INVALID;
    }
    gn_alloc_free(b->env->alloc, names);
    return err;
}

static enum gn_err add_turn_key(struct gn_batch *b, struct gn_slice name)
{
    if (!b->turn_keys)
        b->turn_keys = gn_alloc_zeroed(b->env->alloc, b->len, sizeof *b->turn_keys);
    if (!b->turn_keys)
        return GN_E_NO_MEMORY;
    GN_CHECK(b->turn_len < b->len);
    b->turn_keys[b->turn_len++] = name;
    return GN_OK;
}

struct gn_api_kv_turn gn_batch_turn(const struct gn_batch *b)
{
    return (struct gn_api_kv_turn){.space = b->space,
                                   .keys = b->turn_keys,
                                   .len = b->turn_len,
                                   .use = b->has_condition ? GN_API_TURN_WRITE : GN_API_TURN_PLAIN};
}

void gn_batch_forgo_turn(struct gn_batch *b)
{
    GN_CHECK(!b->has_condition);
    b->turn_len = 0;
    b->checks_marks = false;
}

void gn_batch_set_date(struct gn_batch *b, uint64_t dated_ms)
{
    b->dated_ms = dated_ms;
}

bool gn_batch_has_version_condition(const struct gn_batch *b)
{
    for (size_t i = 0; i < b->len; i++)
        if (b->items[i].change.cond == GN_KV_IF_VERSION && b->items[i].change.version != 0)
            return true;
    return false;
}

struct gn_kv_change gn_batch_change_of(const struct gn_api_kv_operation *op)
{
    static const enum gn_kv_if conds[] = {[GN_API_KV_ALWAYS] = GN_KV_ALWAYS,
                                          [GN_API_KV_IF_VERSION] = GN_KV_IF_VERSION,
                                          [GN_API_KV_IF_EXISTS] = GN_KV_IF_EXISTS,
                                          [GN_API_KV_IF_ABSENT] = GN_KV_IF_ABSENT};
    return (struct gn_kv_change){.del = op->del,
                                 .cond = conds[op->cond],
                                 .version = op->version,
                                 .ttl_s = op->del ? 0 : op->ttl_s,
                                 .is_conditional = op->cond != GN_API_KV_ALWAYS};
}

enum gn_err gn_batch_new(struct gn_batch **out, char why[GN_API_DETAIL_MAX], const struct gn_spaces_env *env,
                         struct gn_replica *replica, const struct gn_api_kv_batch_request *req)
{
    const struct gn_kv_ticket *ticket = gn_replica_ticket(replica);
    const bool sealed = ticket->seal != GN_KV_SEAL_NONE;
    const bool is_grouped = gn_replica_writes_groups(replica);
    size_t cap = 1;
    enum gn_err err = GN_OK;
    *out = NULL;
    why[0] = '\0';
    for (size_t i = 0; i < req->len && !err; i++) {
        const struct gn_api_kv_operation *op = &req->items[i];
        err = check_operation(why, op, i, ticket);
        cap += GN_KV_ENTRY_FIXED + 3U * op->key.len + (is_grouped ? 1U : 2U) * (op->del ? 0 : op->value.len) +
               (sealed ? 2U * SEAL_OVERHEAD : 0);
    }
    struct gn_batch *b = err ? NULL : gn_alloc_zeroed(env->alloc, 1, sizeof *b);
    if (!b)
        return err ? err : GN_E_NO_MEMORY;
    *b = (struct gn_batch){.env = env,
                           .space = ticket->space,
                           .seal = ticket->seal,
                           .writer = *gn_replica_identity(replica),
                           .items = gn_alloc_zeroed(env->alloc, req->len + 1U, sizeof *b->items),
                           .is_whole = req->is_whole,
                           .deletes_absent_keys = req->deletes_absent_keys,
                           .depends_on_pending = req->depends_on_pending,
                           .is_grouped = is_grouped,
                           .bytes = gn_alloc_resize(NULL, NULL, cap), /* The clients' budget limits the values. */
                           .bytes_cap = cap};
    gn_sodium_crypto_init(&b->crypto, &b->writer);
    err = b->items && b->bytes ? GN_OK : GN_E_NO_MEMORY;
    for (size_t i = 0; i < req->len && !err; i++)
        err =
            add_operation(b, replica, &req->items[i], req->expiries ? req->expiries[i] : (struct gn_api_kv_expiry){0});
    if (!err)
        err = check_unique(b, why);
    for (size_t i = 0; i < b->len && b->has_condition && !err; i++)
        err = add_turn_key(b, b->items[i].name);
    b->checks_marks = !b->has_condition && !req->forgoes_turn;
    if (err)
        gn_batch_free(b);
    else
        *out = b;
    return err;
}

void gn_batch_free(struct gn_batch *b)
{
    if (!b)
        return;
    const struct gn_alloc *alloc = b->env->alloc;
    GN_CHECK(b->signing == 0);
    gn_sodium_crypto_wipe(&b->writer);
    gn_alloc_free(alloc, b->items);
    gn_alloc_free(alloc, b->turn_keys);
    gn_alloc_free(NULL, b->bytes);
    gn_alloc_free(alloc, b);
}

/* ---- Signing ---- */

/* Signs the entries from `first` up to `end`. This may run on a worker thread, so it changes only those entries. */
static void sign_entries(struct gn_batch *b, size_t first, size_t end)
{
    for (size_t i = first; i < end; i++) {
        struct gn_kv_entry *e = &b->items[i].entry;
        const enum gn_err err = gn_kv_entry_sign(e, b->items[i].encoded, GN_KV_ENTRY_FIXED + e->key.len + e->value.len,
                                                 &b->space, &b->crypto);
        if (err)
            e->bytes.len = 0;
        else
            gn_kv_entry_hash(&b->items[i].hash, e, &b->crypto);
    }
}

static void on_sign_work(struct gn_job *job)
{
    const struct signer *s = GN_CONTAINER_OF(job, struct signer, job);
    sign_entries(s->batch, s->first, s->end);
}

static void on_sign_done(struct gn_job *job)
{
    struct gn_batch *b = GN_CONTAINER_OF(job, struct signer, job)->batch;
    if (--b->signing == 0)
        b->done(b->data);
}

void gn_batch_sign(struct gn_batch *b, void (*done)(void *data), void *data)
{
    const size_t wanted = b->len / SIGNER_ENTRIES_MIN, signers = wanted < SIGNERS_MAX ? wanted : SIGNERS_MAX;
    if (b->is_grouped || signers == 0) {
        sign_entries(b, 0, b->is_grouped ? 0 : b->len);
        done(data);
        return;
    }
    b->done = done;
    b->data = data;
    b->signing = signers;
    for (size_t i = 0; i < signers; i++) {
        struct signer *s = &b->signers[i];
        *s = (struct signer){.batch = b, .first = b->len * i / signers, .end = b->len * (i + 1U) / signers};
        gn_job_start(&s->job, b->env->group, GN_JOB_NORMAL, on_sign_work, on_sign_done);
    }
}

/* ---- Storing ---- */

static const struct gn_kv_entry *stored_entry_of(const struct gn_replica_slot *slot)
{
    return slot->found ? &slot->entry : NULL;
}

/* Returns GN_E_STALE if plain writes must wait, and adds their keys to the batch's turn. */
static enum gn_err find_waiting_writes(struct gn_batch *b, const struct gn_replica_slot *slots)
{
    for (size_t i = 0; i < b->len && b->checks_marks; i++) {
        struct item *item = &b->items[i];
        item->change.lacks_turn = !item->change.is_conditional; /* The caller of a derived write has its turn. */
        if (gn_kv_write_must_wait(&item->change, stored_entry_of(&slots[i])) && add_turn_key(b, item->name))
            return GN_E_NO_MEMORY;
    }
    const bool must_wait = b->checks_marks && b->turn_len > 0;
    b->checks_marks = false;
    return must_wait ? GN_E_STALE : GN_OK;
}

/* Checks the condition of operation `i`. Sets `*writes` to false if the operation deletes a key that does not exist. */
static enum gn_err check_condition(const struct gn_batch *b, bool *writes, char why[GN_API_DETAIL_MAX],
                                   const struct gn_replica_slot *slot, size_t i)
{
    const struct item *item = &b->items[i];
    char problem[GN_KV_CONFLICT_MAX];
    *writes = true;
    if (item->change.cond == GN_KV_ALWAYS && (!item->change.del || b->deletes_absent_keys))
        return GN_OK;
    const uint64_t current = gn_kv_write_current(stored_entry_of(slot), gn_os_clock_wall());
    *writes = !item->change.del || current != 0;
    if (gn_kv_write_allows(&item->change, current))
        return GN_OK;
    gn_kv_write_explain(problem, &item->change, current);
    describe_operation(why, i, item->name, problem);
    return GN_E_CONFLICT;
}

bool gn_batch_has_pending_condition(const struct gn_batch *b, struct gn_replica *replica)
{
    for (size_t i = 0; i < b->len; i++)
        if (b->items[i].change.cond != GN_KV_ALWAYS && gn_replica_is_key_pending(replica, b->items[i].name))
            return true;
    return false;
}

/* Chooses one version for the writes that belong together, so that of two concurrent batches, one wins every key that
 * they share. Also chooses their mark, and starts a new group unless they fit into the open one. Rolls the batch back
 * on an error. */
static enum gn_err prepare_whole_writes(struct gn_batch *b, const struct gn_replica_slot *slots, size_t writes_len,
                                        struct gn_replica *replica)
{
    size_t whole_len = 0, bytes_max = 0;
    uint64_t replaced = 0;
    for (size_t i = 0; i < b->len; i++) {
        const struct item *item = &b->items[i];
        if (!item->writes)
            continue;
        bytes_max += GN_KV_GROUPED_FIXED + sizeof item->entry.seen + item->entry.key.len + item->entry.value.len;
        whole_len += item->is_whole;
        if (item->is_whole && slots[i].found && slots[i].entry.version > replaced)
            replaced = slots[i].entry.version;
    }
    if (whole_len < 2U)
        return GN_OK;
    const bool fits_one_group = writes_len <= GN_KV_GROUP_MAX && bytes_max <= GN_KV_GROUP_BYTES;
    b->version = gn_author_batch_version(replica, replaced, b->dated_ms);
    b->mark = fits_one_group ? GN_KV_MARK_ONE_GROUP : GN_KV_MARK_SPREAD;
    return gn_spaces_store_fail_on(gn_replica_store(replica),
                                   gn_space_groups_make_room(gn_replica_groups(replica), writes_len, bytes_max));
}

/* Writes the entry of one operation to the reserved batch. Rolls the batch back on an error. */
static enum gn_err store_operation(const struct gn_batch *b, struct item *item, struct gn_replica_slot *slot,
                                   struct gn_replica *replica)
{
    struct gn_kv_entry *e = &item->entry;
    slot->is_seen = true;
    /* An entry that was signed in advance needs a later version if the other members would prefer the stored entry. */
    if (e->bytes.len > 0 && !item->change.is_renewal && (!slot->found || slot->entry.version < e->version))
        return gn_replica_put(replica, slot, e, &item->hash, 0);
    item->change.dated_ms = b->dated_ms;
    gn_replica_stamp(replica, e, &item->change, stored_entry_of(slot));
    if (item->is_whole && b->mark != GN_KV_UNMARKED) {
        e->version = b->version;
        gn_kv_whole_set_mark(e, b->mark);
    }
    return gn_replica_put_own(replica, slot, e);
}

static size_t deletion_gain(const struct gn_batch *b, struct gn_replica *replica)
{
    struct gn_kv_entry stored;
    size_t gain = 0;
    for (size_t i = 0; i < b->len; i++) {
        if (!b->items[i].change.del)
            return 0;
        gain += gn_replica_deletion_gain(replica, b->items[i].entry.key);
    }
    if (gain == 0 || !gn_lmdb_space_exceeds_limit(gn_spaces_store_db(gn_replica_store(replica)), TOMBSTONES_MARGIN))
        return gain;
    for (size_t i = 0; i < b->len; i++)
        if (gn_replica_find(replica, &stored, b->items[i].entry.key) == GN_OK)
            return gain;
    return 0;
}

/* Reads each key once, before anything is written. No key appears twice, so no write changes the slot of another
 * operation, and a write does not use the slices of the entry that it replaces. */
static enum gn_err check_operations(struct gn_batch *b, struct gn_replica_slot *slots, size_t *writes_len,
                                    char why[GN_API_DETAIL_MAX], struct gn_replica *replica)
{
    enum gn_err err = GN_OK;
    for (size_t i = 0; i < b->len && !err; i++)
        err = gn_replica_lookup(replica, &slots[i], b->items[i].entry.key);
    if (!err)
        err = find_waiting_writes(b, slots);
    for (size_t i = 0; i < b->len && !err; i++) {
        err = check_condition(b, &b->items[i].writes, why, &slots[i], i);
        *writes_len += b->items[i].writes;
    }
    return err;
}

enum gn_err gn_batch_store(struct gn_batch *b, uint64_t *versions, size_t *written, char why[GN_API_DETAIL_MAX],
                           struct gn_replica *replica)
{
    size_t writes_len = 0;
    *written = 0;
    why[0] = '\0';
    if (!gn_id_eq(&b->writer.id, gn_replica_writer(replica)) || b->seal != gn_replica_ticket(replica)->seal) {
        (void)snprintf(why, GN_API_DETAIL_MAX, "this node's ticket for the space changed during the batch. Try again");
        return GN_E_AGAIN;
    }
    const struct gn_spaces_store *store = gn_replica_store(replica);
    const uint64_t lost = gn_spaces_store_lost(store);
    const unsigned flags = gn_replica_make_room(replica, b->len, deletion_gain(b, replica));
    if (b->depends_on_pending && gn_spaces_store_lost(store) != lost)
        return gn_spaces_store_why_lost(store);
    /* The slots exist only during this call, so they do not count towards the node's limit. */
    struct gn_replica_slot *slots = gn_alloc_resize(NULL, NULL, b->len * sizeof *slots + 1U);
    enum gn_err err = slots ? check_operations(b, slots, &writes_len, why, replica) : GN_E_NO_MEMORY;
    if (!err && writes_len > 0)
        err = gn_replica_reserve(replica, writes_len, flags | (writes_len > 1U ? GN_REPLICA_ATOMIC : 0U));
    if (!err && writes_len > 1U)
        err = prepare_whole_writes(b, slots, writes_len, replica);
    for (size_t i = 0; i < b->len && !err; i++) {
        struct item *item = &b->items[i];
        err = item->writes ? store_operation(b, item, &slots[i], replica) : GN_OK;
        *written += item->writes;
        versions[i] = item->writes ? item->entry.version : 0;
    }
    gn_alloc_free(NULL, slots);
    return err;
}
