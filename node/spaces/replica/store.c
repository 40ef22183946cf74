/* node/spaces/replica/store.c - batching, encryption, signing and permissions for the replicas on disk. */
#include "node/spaces/replica/store.h"

#include <stdio.h>
#include <string.h>

#include "base/check.h"
#include "base/hash.h"
#include "base/os_clock.h"
#include "node/names/names.h"
#include "node/spaces/conflicts/renewals.h"
#include "node/spaces/replica/checkpoint.h"
#include "node/spaces/replica/sealing.h"
#include "node/spaces/sync/source.h"
#include "overlay/spaces/epoch.h"
#include "overlay/spaces/validate.h"
#include "storage/spaces/lmdb_repair.h"
#include "storage/spaces/lmdb_tables.h"
#include "storage/store/os_commit_meter.h"

#define REPLICATED_MS 250U /* Maximum delay before a commit that no caller is waiting for. */
/* An estimate of the bytes that a deletion adds. On a full disk, deleting smaller values would use up the reserve, and
 * the node could then no longer leave the space. */
#define DELETION_COST 256U
#define FULL_FOR GN_MINUTES(5) /* The store counts as full for this long after a batch has found no room. */
#define FULL_LOG_INTERVAL GN_MINUTES(1)
/* A batch is committed when its entries reach this size, so that it always fits into the mapped address space. */
#define BATCH_BYTES_MAX ((size_t)16 << 20U)
#define CONGESTED_BYTES ((size_t)4 << 20U)
#define LARGE_BATCH 2048U /* Storing this many entries fills one turn of the event loop. */

/* Names of the metadata values that are stored for each space. */
#define NOTE_TICKET "ticket" /* This node's ticket. An empty value means that the node is leaving the space. */
#define NOTE_WRITERS "writers"
#define NOTE_CHECKING "checking" /* A non-empty value means that a check of all entries is unfinished. */

_Static_assert(GN_KV_LIMIT(GN_KV_GROUPED_MAX, true) <= GN_SPACE_BYTES_MAX, "an entry must fit into a row");

struct gn_replica {
    struct gn_list_node node;
    struct gn_spaces_store *store;
    uint32_t number; /* The number that identifies this space in the LMDB store. */
    struct gn_kv_ticket ticket;
    enum gn_replica_key_state key_state;
    uint8_t unshared_key[32]; /* See gn_replica_traffic_key. */
    /* The keys that encrypt names and values. They are valid only if ticket.seal is GN_KV_SEAL_OPEN. */
    struct gn_cipher cipher;
    struct gn_kv_writers writers;
    struct gn_sodium_identity writer; /* Key pair that signs local writes. It is zero if this node is read-only. */
    struct gn_crypto crypto;
    struct gn_spaces_source source;
    struct gn_replica_author author;
    struct gn_replica_heirs heirs;
    struct gn_replica_recheck check;
    struct gn_replica_old_releases older;
    struct gn_replica_absence absence;
    struct gn_purge *purge;
    struct gn_space_groups groups;
    struct gn_conflict_store losers;
    gn_replica_put_fn on_put;
    void *on_put_owner;
    bool news;
};

/* A batch that is not on disk yet. */
struct pending_batch {
    struct gn_list waiters; /* The waiters move to `decided` when the batch finishes. */
    size_t len, bytes;      /* The number of writes, and the total size of their entries. */
    bool is_atomic;         /* True if entries were reserved as atomic. */
    bool has_retraction;
};

struct gn_spaces_store {
    const struct gn_spaces_env *env;
    struct gn_lmdb_store_options options;
    struct gn_spaces_store_listener listener;
    struct gn_space_store *db; /* The database, or NULL until the store is opened. */
    struct gn_list replicas;
    size_t replicas_len;
    struct gn_alarm commit; /* Timer that commits the open batch. */
    struct pending_batch open, submitted;
    struct gn_list decided;
    bool batch_uses_reserve; /* True if the open batch may use the space that a full store keeps in reserve. */
    struct gn_job sync;
    bool is_job_running; /* This stays true if a blocking commit finishes the job's sync. */
    bool is_commit_due;  /* The timer has fired while the job was running. */
    gn_time_us submitted_at;
    bool watched;
    uint64_t lost;
    enum gn_err why_lost;
    gn_time_us full_until, log_full_after;
    bool is_crowded;
    uint64_t capacity;
    const char *advice;
    char why_failed[GN_LMDB_STORE_WHY_MAX]; /* The details of a failed batch, until its waiters have been notified. */
    char why_full[GN_LMDB_STORE_WHY_MAX];
    enum gn_err why_last; /* Result of the last batch. */
    struct gn_spaces_checkpoint checkpoint;
    uint8_t name[GN_KV_ENTRY_KEY_MAX]; /* Scratch buffer for the name that is being written. */
    struct gn_buffer text;             /* Scratch buffer for encrypting or decrypting a value. */
    struct gn_buffer entry;            /* Scratch buffer for the entry or group that is being encoded or copied. */
};

/* ---- Batches ---- */

static bool has_open_batch(const struct gn_spaces_store *s)
{
    return s->db && gn_lmdb_space_in_batch(s->db);
}

static bool syncs_on_thread(const struct gn_spaces_store *s)
{
    return s->why_last == GN_OK && gn_lmdb_space_tables(s->db)->log.is_usable && !gn_spaces_store_needs_room(s);
}

static void arm_commit(struct gn_spaces_store *s, bool has_waiters)
{
    gn_alarm_within(&s->commit, has_waiters ? 0 : GN_MS(REPLICATED_MS));
}

/* Empties the batch, and moves its waiters to the list `to`. */
static void reset_batch(struct pending_batch *b, struct gn_list *to)
{
    for (struct gn_list_node *n; (n = gn_list_pop_front(&b->waiters));)
        gn_list_push_back(to, n);
    *b = (struct pending_batch){0};
    gn_list_init(&b->waiters);
}

static void decide_waiters(struct gn_spaces_store *s, struct pending_batch *b, enum gn_err err)
{
    GN_LIST_FOR (n, &b->waiters) {
        struct gn_spaces_waiter *w = GN_CONTAINER_OF(n, struct gn_spaces_waiter, node);
        GN_CHECK(err || w->change <= gn_lmdb_space_last_durable(s->db)); /* Invariant 1. */
        w->err = err;
    }
    reset_batch(b, &s->decided);
}

static void decide_batch(struct gn_spaces_store *s, struct pending_batch *b, enum gn_err err)
{
    decide_waiters(s, b, err);
    s->why_last = gn_commit_meter_check(s->env->meter, err);
    s->lost += err != GN_OK;
    if (!err)
        return;
    GN_LIST_FOR (n, &s->replicas) {
        gn_space_groups_forget(&GN_CONTAINER_OF(n, struct gn_replica, node)->groups);
        gn_conflict_store_invalidate(&GN_CONTAINER_OF(n, struct gn_replica, node)->losers);
    }
    s->why_lost = err;
    const char *why = gn_spaces_store_error(s);
    memmove(s->why_failed, why, strlen(why) + 1U);
    if (err == GN_E_NO_SPACE) {
        s->full_until = gn_os_clock_now() + FULL_FOR;
        if (gn_os_clock_now() < s->log_full_after)
            return;
        s->log_full_after = gn_os_clock_now() + FULL_LOG_INTERVAL;
    }
    GN_LOG(s->env->log, GN_LOG_ERROR, "spaces.store.failed", GN_F_ERR("err", err), GN_F_STR("why", why));
}

enum gn_err gn_spaces_store_fail_on(struct gn_spaces_store *s, enum gn_err err)
{
    if (err)
        gn_spaces_store_fail(s, err);
    return err;
}

/* Signs the open groups, and adds their records to the batch. Rolls the batch back on an error. */
static enum gn_err close_groups(struct gn_spaces_store *s)
{
    enum gn_err err = GN_OK;
    GN_LIST_FOR (n, &s->replicas)
        err = err ? err : gn_space_groups_close(&GN_CONTAINER_OF(n, struct gn_replica, node)->groups);
    return gn_spaces_store_fail_on(s, err);
}

/* Commits a batch that has no waiters, and whose failure loses no entry. */
static enum gn_err commit_db(struct gn_spaces_store *s)
{
    const gn_time_us began = gn_os_clock_now();
    const enum gn_err err = gn_lmdb_space_commit(s->db);
    gn_commit_meter_time(s->env->meter, began);
    return err;
}

static void end_submitted_batch(struct gn_spaces_store *s, enum gn_err err)
{
    gn_commit_meter_time(s->env->meter, s->submitted_at);
    decide_batch(s, &s->submitted, err);
    if (!err) {
        gn_spaces_store_measure(s);
        return;
    }
    GN_CHECK(!gn_spaces_store_is_pending(s)); /* Invariant 3. */
    decide_waiters(s, &s->open, err);
}

/* Blocks unless the worker has synced the submitted batch. */
static enum gn_err finish_sync(struct gn_spaces_store *s)
{
    if (!gn_lmdb_space_is_syncing(s->db))
        return GN_OK;
    const enum gn_err err = gn_lmdb_space_finish_sync(s->db);
    end_submitted_batch(s, err);
    return err;
}

static enum gn_err submit_open_batch(struct gn_spaces_store *s)
{
    enum gn_err err = has_open_batch(s) ? close_groups(s) : GN_OK;
    if (!has_open_batch(s))
        return err;
    GN_CHECK(gn_list_is_empty(&s->submitted.waiters));
    s->submitted.is_atomic = s->open.is_atomic;
    s->submitted.has_retraction = s->open.has_retraction;
    reset_batch(&s->open, &s->submitted.waiters);
    s->submitted_at = gn_os_clock_now();
    err = gn_lmdb_space_submit(s->db);
    if (!gn_lmdb_space_is_syncing(s->db))
        end_submitted_batch(s, err);
    return err;
}

enum gn_err gn_spaces_store_commit(struct gn_spaces_store *s)
{
    if (!gn_spaces_store_is_pending(s))
        return GN_OK;
    enum gn_err err = finish_sync(s);
    err = err ? err : submit_open_batch(s);
    err = err ? err : finish_sync(s);
    arm_commit(s, true); /* The alarm's callback notifies the waiters. */
    GN_CHECK(gn_list_is_empty(&s->open.waiters) && !gn_spaces_store_is_pending(s));
    return err;
}

static void step_checkpoint(struct gn_spaces_store *s)
{
    const enum gn_err err = gn_spaces_checkpoint_step(&s->checkpoint, &s->commit, s->db, s->env);
    if (err && has_open_batch(s))
        gn_spaces_store_fail(s, err);
}

static void report_commit(struct gn_spaces_store *s)
{
    s->listener.committed(s->listener.owner);
    if (gn_list_is_empty(&s->decided))
        s->why_failed[0] = '\0';
    step_checkpoint(s);
}

static void on_sync_work(struct gn_job *job)
{
    gn_lmdb_space_sync(GN_CONTAINER_OF(job, struct gn_spaces_store, sync)->db);
}

static void on_sync_done(struct gn_job *job)
{
    struct gn_spaces_store *s = GN_CONTAINER_OF(job, struct gn_spaces_store, sync);
    s->is_job_running = false;
    (void)finish_sync(s);
    if (s->is_commit_due)
        arm_commit(s, true);
    if (!gn_group_is_closing(s->env->group))
        report_commit(s);
}

static void on_commit_alarm(void *owner)
{
    struct gn_spaces_store *s = owner;
    s->is_commit_due = s->is_job_running;
    if (s->is_job_running)
        return;
    if (has_open_batch(s) && syncs_on_thread(s)) {
        step_checkpoint(s);
        if (s->checkpoint.working && has_open_batch(s) && !gn_lmdb_space_can_log(s->db))
            return; /* The checkpoint makes room in the log, and then sets the alarm. */
        (void)submit_open_batch(s);
    } else {
        (void)gn_spaces_store_commit(s);
    }
    gn_alarm_stop(&s->commit);
    s->is_job_running = gn_spaces_store_is_pending(s);
    if (s->is_job_running)
        gn_job_start(&s->sync, s->env->group, GN_JOB_NORMAL, on_sync_work, on_sync_done);
    s->listener.submitted(s->listener.owner);
    if (!s->is_job_running)
        report_commit(s);
}

bool gn_spaces_store_settle(struct gn_spaces_store *s)
{
    if (gn_spaces_store_is_pending(s) && !syncs_on_thread(s))
        (void)gn_spaces_store_commit(s);
    return gn_spaces_store_is_pending(s);
}

bool gn_spaces_store_has_atomic(const struct gn_spaces_store *s)
{
    return s->open.is_atomic || s->submitted.is_atomic;
}

bool gn_spaces_store_has_retraction(const struct gn_spaces_store *s)
{
    return s->open.has_retraction || s->submitted.has_retraction;
}

/* A node with little memory has a short log, which must still hold several batches. */
static uint64_t congested_bytes(const struct gn_spaces_store *s)
{
    return gn_time_min(CONGESTED_BYTES, gn_lmdb_space_tables(s->db)->log.limit / 6U);
}

bool gn_spaces_store_is_congested(const struct gn_spaces_store *s, size_t len)
{
    return s->open.len > 0 && (s->open.len + len > GN_SPACE_BATCH || s->open.bytes >= congested_bytes(s)) &&
           syncs_on_thread(s);
}

void gn_spaces_store_commit_soon(struct gn_spaces_store *s)
{
    arm_commit(s, true);
}

void gn_spaces_store_fail(struct gn_spaces_store *s, enum gn_err err)
{
    (void)finish_sync(s);
    decide_batch(s, &s->open, err);
    gn_lmdb_space_rollback(s->db);
    arm_commit(s, true);
}

/* Returns true if `len` more writes may join the open batch. A batch that uses the reserve is kept smaller. */
static bool fits_batch(const struct gn_spaces_store *s, size_t len, bool use_reserve)
{
    const size_t len_max = use_reserve ? GN_SPACE_DROP : syncs_on_thread(s) ? GN_SPACE_ATOMIC_MAX : GN_SPACE_BATCH;
    return s->batch_uses_reserve == use_reserve && s->open.bytes < BATCH_BYTES_MAX && s->open.len + len <= len_max;
}

static enum gn_err join_batch(struct gn_spaces_store *s, bool use_reserve)
{
    GN_CHECK(s->open.len <= GN_SPACE_ATOMIC_MAX);
    if (!fits_batch(s, 1, use_reserve))
        (void)gn_spaces_store_commit(s);
    if (!gn_lmdb_space_in_batch(s->db)) {
        enum gn_err err = gn_lmdb_space_begin(s->db, use_reserve);
        if (err) {
            s->why_last = gn_commit_meter_check(s->env->meter, err);
            return err;
        }
        s->batch_uses_reserve = use_reserve;
    }
    s->open.len++;
    arm_commit(s, s->watched); /* Commit promptly if there is a watch, because watches see only committed changes. */
    return GN_OK;
}

/* Prepares the open batch for one more write, and starts a new batch if necessary. */
static enum gn_err open_batch(struct gn_spaces_store *s)
{
    return join_batch(s, false);
}

/* Works like open_batch, for a write that frees space or allows space to be freed. Such a write may use the space
 * that a full store keeps in reserve. */
static enum gn_err open_reserve_batch(struct gn_spaces_store *s)
{
    /* Unless the store is nearly full, the write shares a batch with ordinary writes. */
    return join_batch(s, gn_lmdb_space_is_tight(s->db));
}

uint64_t gn_spaces_store_capacity(const struct gn_spaces_store *s)
{
    return s->capacity;
}

void gn_spaces_store_set_advice(struct gn_spaces_store *s, const char *advice)
{
    s->advice = advice;
}

bool gn_spaces_store_is_full(const struct gn_spaces_store *s)
{
    return gn_os_clock_now() < s->full_until;
}

bool gn_spaces_store_needs_room(const struct gn_spaces_store *s)
{
    return s->is_crowded || gn_spaces_store_is_full(s);
}

void gn_spaces_store_measure(struct gn_spaces_store *s)
{
    s->capacity = gn_lmdb_space_capacity(s->db);
    s->is_crowded = gn_lmdb_space_is_crowded(s->db, s->capacity);
}

bool gn_spaces_store_is_pending(const struct gn_spaces_store *s)
{
    return s->db && (gn_lmdb_space_in_batch(s->db) || gn_lmdb_space_is_syncing(s->db));
}

uint64_t gn_spaces_store_lost(const struct gn_spaces_store *s)
{
    return s->lost;
}

enum gn_err gn_spaces_store_why_lost(const struct gn_spaces_store *s)
{
    return s->why_lost;
}

enum gn_err gn_spaces_store_failure(const struct gn_spaces_store *s)
{
    if (s->db && gn_lmdb_space_is_damaged(s->db))
        return GN_E_CORRUPT;
    /* Other damage has been repaired since the batch failed. */
    return s->why_last && s->why_last != GN_E_CORRUPT ? s->why_last : s->checkpoint.err;
}

uint64_t gn_spaces_store_last_change(const struct gn_spaces_store *s)
{
    return s->db ? gn_lmdb_space_last_change(s->db) : 0;
}

uint64_t gn_spaces_store_last_durable(const struct gn_spaces_store *s)
{
    return gn_lmdb_space_last_durable(s->db);
}

uint64_t gn_spaces_store_cursor(const struct gn_spaces_store *s)
{
    return gn_lmdb_space_last_assigned(s->db);
}

void gn_spaces_store_set_watched(struct gn_spaces_store *s, bool watched)
{
    s->watched = watched;
}

void gn_spaces_store_wait(struct gn_spaces_store *s, struct gn_spaces_waiter *w,
                          void (*done)(struct gn_spaces_waiter *w))
{
    GN_CHECK(gn_spaces_store_is_pending(s));
    *w = (struct gn_spaces_waiter){.done = done, .change = gn_lmdb_space_last_change(s->db)};
    /* The loop serves other requests between a large batch and its commit, which also publishes the entries. */
    if (gn_list_is_empty(&s->open.waiters) && s->open.is_atomic && s->open.len >= LARGE_BATCH)
        gn_alarm_at(&s->commit, gn_os_clock_now() + GN_MS(1));
    else if (has_open_batch(s))
        arm_commit(s, true);
    gn_list_push_back(has_open_batch(s) ? &s->open.waiters : &s->submitted.waiters, &w->node);
}

void gn_spaces_store_report(struct gn_spaces_store *s)
{
    for (struct gn_list_node *n; (n = gn_list_pop_front(&s->decided));) {
        struct gn_spaces_waiter *w = GN_CONTAINER_OF(n, struct gn_spaces_waiter, node);
        w->done(w);
    }
}

enum gn_err gn_spaces_store_begin_upkeep(struct gn_spaces_store *s)
{
    if (!syncs_on_thread(s) || !fits_batch(s, GN_SPACE_DROP, false))
        (void)gn_spaces_store_commit(s);
    s->batch_uses_reserve = false;
    return has_open_batch(s) ? close_groups(s) : gn_lmdb_space_begin(s->db, true);
}

enum gn_err gn_spaces_store_end_upkeep(struct gn_spaces_store *s, enum gn_err err)
{
    const struct gn_space_tables *tables = gn_lmdb_space_tables(s->db);
    if (!err && tables->has_writes && syncs_on_thread(s) && !tables->uses_reserve) {
        s->open.len += GN_SPACE_DROP;
        arm_commit(s, true);
        return GN_OK;
    }
    if (s->open.len > 0 || (tables->has_writes && gn_lmdb_space_is_syncing(s->db)))
        return gn_spaces_store_fail_on(s, err);
    if (!err && tables->has_writes)
        err = commit_db(s);
    gn_lmdb_space_rollback(s->db); /* The rollback does nothing after a successful commit. */
    return err;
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
    enum gn_err err = gn_sealing_hide_name(cipher_of(r), r->store->name, &e->key, name);
    return err ? err : gn_sealing_hide_value(cipher_of(r), &r->store->text, e, r->store->env->rng);
}

/* ---- Reading ---- */

uint64_t gn_replica_count(const struct gn_replica *r, uint64_t *mark)
{
    static const struct gn_sync_range everything;
    struct gn_set_sum sums[16], all = {0};
    uint8_t bytes[GN_SET_SUM_BYTES];
    if (gn_lmdb_space_sums(r->store->db, sums, r->number, everything.place, everything.depth))
        return 0;
    for (size_t i = 0; i < 16; i++)
        gn_set_sum_join(&all, &sums[i]);
    gn_set_sum_write(bytes, &all);
    *mark = gn_hash_table(bytes, sizeof bytes);
    return all.count;
}

enum gn_err gn_replica_read_slot(struct gn_replica *r, struct gn_replica_slot *slot)
{
    struct gn_space_entry row;
    const enum gn_err err = gn_lmdb_space_get(r->store->db, &row, r->number, slot->place);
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
    return gn_lmdb_space_peek(r->store->db, row, r->number, place);
}

enum gn_err gn_replica_find(struct gn_replica *r, struct gn_kv_entry *out, struct gn_slice key)
{
    struct gn_space_entry row;
    const enum gn_err err = peek_key(r, &row, key);
    return !err && gn_kv_entry_decode(out, row.bytes) ? GN_E_CORRUPT : err;
}

bool gn_replica_is_key_pending(struct gn_replica *r, struct gn_slice name)
{
    uint8_t hidden[GN_KV_ENTRY_KEY_MAX];
    struct gn_space_entry row;
    struct gn_slice key;
    if (!gn_spaces_store_is_pending(r->store) || gn_sealing_hide_name(cipher_of(r), hidden, &key, name))
        return false;
    return peek_key(r, &row, key) ? gn_spaces_store_has_retraction(r->store)
                                  : row.change > gn_spaces_store_last_durable(r->store);
}

bool gn_replica_settle_key(struct gn_replica *r, struct gn_slice name)
{
    return gn_replica_is_key_pending(r, name) && gn_spaces_store_settle(r->store);
}

/* A cached read neither encrypts nor hashes the name. */
static enum gn_err find_name(struct gn_replica *r, struct gn_kv_entry *out, struct gn_slice name)
{
    uint8_t hidden[GN_KV_ENTRY_KEY_MAX];
    struct gn_space_entry row;
    struct gn_slice key;
    if (!gn_lmdb_space_get_cached(r->store->db, &row.bytes, r->number, name)) {
        const enum gn_err err =
            gn_sealing_hide_name(cipher_of(r), hidden, &key, name) ? GN_E_NOT_FOUND : peek_key(r, &row, key);
        if (err)
            return err;
        if (gn_slice_eq(row.key, name)) /* A row keeps its encrypted name for a while after the key has arrived. */
            gn_lmdb_space_cache(r->store->db, r->number, &row);
    }
    return gn_kv_entry_decode(out, row.bytes) ? GN_E_CORRUPT : GN_OK;
}

enum gn_err gn_replica_get(struct gn_replica *r, struct gn_kv_entry *out, struct gn_slice name)
{
    const enum gn_err err = find_name(r, out, name);
    if (err == GN_E_NOT_FOUND)
        return gn_lmdb_space_confirm_miss(r->store->db, r->number, name);
    return err ? err : gn_sealing_show_value(cipher_of(r), &r->store->text, out);
}

enum gn_err gn_replica_list(struct gn_replica *r, struct gn_slice prefix, struct gn_slice after,
                            gn_space_visit_fn visit, void *data)
{
    return gn_lmdb_space_list(r->store->db, r->number, prefix, after, visit, data);
}

enum gn_err gn_replica_count_names(struct gn_replica *r, struct gn_name_count *count, size_t limit)
{
    return gn_lmdb_names_count(gn_lmdb_space_tables(r->store->db), count, r->number, limit);
}

enum gn_err gn_replica_changes(struct gn_replica *r, uint64_t after, gn_space_visit_fn visit, void *data)
{
    return gn_lmdb_space_changes(r->store->db, r->number, after, visit, data);
}

enum gn_err gn_replica_events(struct gn_replica *r, uint64_t after, gn_space_visit_fn visit, void *data)
{
    return gn_lmdb_space_events(r->store->db, r->number, after, visit, data);
}

enum gn_err gn_replica_horizon(struct gn_replica *r, uint64_t *out)
{
    return gn_lmdb_space_horizon(r->store->db, out, r->number);
}

enum gn_err gn_replica_check_cursor(struct gn_replica *r, uint64_t cursor)
{
    uint64_t horizon = 0;
    enum gn_err err = gn_lmdb_space_check_change(r->store->db, cursor);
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
    return gn_kv_entry_decode(out, row->bytes) ? GN_E_CORRUPT
                                               : gn_sealing_show_value(cipher_of(r), &r->store->text, out);
}

/* ---- Writing ---- */

size_t gn_replica_deletion_gain(struct gn_replica *r, struct gn_slice key)
{
    struct gn_kv_entry e;
    if (!gn_spaces_store_is_full(r->store) && !gn_lmdb_space_is_tight(r->store->db))
        return 0;
    if (!gn_lmdb_space_is_disk_full(r->store->db))
        return DELETION_COST; /* A purge frees the room of the tombstone. */
    return gn_replica_find(r, &e, key) == GN_OK ? e.value.len : 0;
}

unsigned gn_replica_make_room(struct gn_replica *r, size_t len, size_t gain)
{
    const bool use_reserve = len <= GN_SPACE_DROP && gain > 0 && gain >= len * DELETION_COST;
    if (!fits_batch(r->store, len, use_reserve))
        (void)gn_spaces_store_commit(r->store);
    return use_reserve ? GN_REPLICA_FREES_SPACE : 0U;
}

enum gn_err gn_replica_reserve(struct gn_replica *r, size_t len, unsigned flags)
{
    const bool use_reserve = flags & GN_REPLICA_FREES_SPACE;
    GN_CHECK(len > 0 && len <= (use_reserve ? GN_SPACE_DROP : GN_SPACE_ATOMIC_MAX));
    if (!fits_batch(r->store, len, use_reserve))
        (void)gn_spaces_store_commit(r->store);
    const enum gn_err err = join_batch(r->store, use_reserve);
    if (err)
        return err;
    r->store->open.len += len - 1U;
    r->store->open.is_atomic |= (flags & GN_REPLICA_ATOMIC) != 0;
    return GN_OK;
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
    r->store->open.bytes += e->bytes.len;
    enum gn_err err =
        gn_conflict_store_replace(&r->losers, slot->place, slot->found && !slot->is_seen ? &slot->entry : NULL, e);
    if (!err && !is_same)
        err = gn_space_groups_release(&r->groups, slot->group, &slot->rank.hash);
    if (!err)
        err = gn_lmdb_space_put(r->store->db, r->number, &row);
    if (!err && r->on_put)
        r->on_put(r->on_put_owner, row.change, slot);
    if (!err && slot->found)
        err = gn_renewals_follow(&r->losers, slot->place, &slot->entry, e);
    if (!err)
        gn_replica_see(r, e->version);
    return gn_spaces_store_fail_on(r->store, err);
}

enum gn_err gn_replica_pack(struct gn_replica *r, struct gn_slice *item, struct gn_space_groups_packed *packed,
                            uint64_t number)
{
    struct gn_writer out;
    gn_writer_init(&out, r->store->entry.data, r->store->entry.cap);
    enum gn_err err =
        number == r->groups.open ? gn_spaces_store_fail_on(r->store, gn_space_groups_close(&r->groups)) : GN_OK;
    if (!err)
        err = gn_space_groups_pack(&r->groups, &out, packed, number);
    *item = gn_slice_of(out.data, out.len);
    return err;
}

void gn_replica_see(struct gn_replica *r, uint64_t version)
{
    if (r->author.seen < version)
        r->author.seen = version;
}

/* ---- Metadata of a space ---- */

enum gn_err gn_replica_note(const struct gn_replica *r, struct gn_slice *out, const char *name)
{
    return gn_lmdb_space_info(r->store->db, out, r->number, name);
}

static enum gn_err write_note(struct gn_replica *r, const char *name, struct gn_slice value)
{
    enum gn_err err = gn_lmdb_space_set_info(r->store->db, r->number, name, value);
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

/* Writes the ticket, the grants and the `checking` flag to the open batch. Rolls the batch back on an error. */
static enum gn_err save_rights(struct gn_replica *r)
{
    struct gn_spaces_store *s = r->store;
    char text[GN_KV_TICKET_MAX + 1U];
    const size_t cap = r->writers.len * GN_KV_GRANT_MAX + 1U;
    uint8_t *grants = gn_alloc_zeroed(s->env->alloc, 1, cap);
    enum gn_err err = grants ? GN_OK : GN_E_NO_MEMORY;
    gn_lmdb_space_bypass_log(s->db); /* A damaged log must not undo a revocation or a rekey. */
    if (r->ticket.has_large_values)
        gn_lmdb_space_allow_large(s->db);
    gn_kv_ticket_print(text, &r->ticket);
    if (!err)
        err = gn_lmdb_space_set_info(s->db, r->number, NOTE_TICKET, gn_slice_str(text));
    if (!err)
        err = gn_lmdb_space_set_info(s->db, r->number, NOTE_WRITERS,
                                     gn_slice_of(grants, gn_kv_writers_encode(&r->writers, grants, cap)));
    if (!err)
        err = gn_lmdb_space_set_info(s->db, r->number, NOTE_CHECKING, gn_slice_str(r->check.active ? "1" : ""));
    memset(text, 0, sizeof text);
    gn_alloc_free(s->env->alloc, grants);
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
    err = gn_lmdb_space_forget(r->store->db, r->number);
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
        gn_lmdb_space_trim(r->store->db); /* The cached names now refer to different entries. */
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
    gn_alarm_within(r->store->env->tick, GN_SPACES_SOON);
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
    const struct gn_names *names = r->store->env->names;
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
    r->check.repaired = r->check.in_purged = false;
    r->check.lost = r->store->lost;
    memset(r->check.from, 0, sizeof r->check.from);
}

bool gn_replica_is_checking(const struct gn_replica *r)
{
    return r->check.active;
}

void gn_replica_end_check(struct gn_replica *r)
{
    struct gn_spaces_store *s = r->store;
    r->check.active = r->check.converts = r->check.redates = false;
    enum gn_err err = open_reserve_batch(s);
    if (!err)
        err = gn_lmdb_space_set_info(s->db, r->number, NOTE_CHECKING, gn_slice_of(NULL, 0));
    if (err)
        gn_spaces_store_fail(s, err);
}

/* ---- Operations for author.c, revoked_writers.c, old_releases.c, recheck.c and expiry.c ---- */

struct gn_replica_author *gn_replica_author(struct gn_replica *r)
{
    return &r->author;
}

void gn_replica_renew_author(struct gn_replica *r)
{
    r->author.id ^= gn_rng_below(r->store->env->rng, GN_KV_RUN_BITS) & GN_KV_RUN_BITS;
}

struct gn_replica_absence *gn_replica_absence(struct gn_replica *r)
{
    return &r->absence;
}

struct gn_purge *gn_replica_purge(const struct gn_replica *r)
{
    return r->purge;
}

void gn_replica_set_purge(struct gn_replica *r, struct gn_purge *purge)
{
    r->purge = purge;
}

struct gn_space_groups *gn_replica_groups(struct gn_replica *r)
{
    return &r->groups;
}

struct gn_conflict_store *gn_replica_conflicts(struct gn_replica *r)
{
    return &r->losers;
}

struct gn_replica_old_releases *gn_replica_old_releases(struct gn_replica *r)
{
    return &r->older;
}

struct gn_replica_heirs *gn_replica_heirs(struct gn_replica *r)
{
    return &r->heirs;
}

struct gn_replica_recheck *gn_replica_recheck(struct gn_replica *r)
{
    return &r->check;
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
    return gn_lmdb_space_next(r->store->db, out, r->number, from);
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
    r->store->open.has_retraction = true;
    err = gn_conflict_store_add(&r->losers, &slot.entry);
    if (!err || err == GN_E_STALE)
        err = gn_space_groups_release(&r->groups, slot.group, &slot.rank.hash);
    if (!err)
        err = gn_renewals_follow(&r->losers, place, &slot.entry, NULL);
    return err ? err
               : gn_lmdb_space_retract(r->store->db, r->number, place, &slot.entry.writer,
                                       gn_os_clock_wall() + GN_KV_MARK_S);
}

enum gn_err gn_spaces_store_renumber(struct gn_spaces_store *s, struct gn_space_entry *row, uint32_t space)
{
    uint8_t *copy = gn_buffer_room(&s->entry, s->env->alloc, row->bytes.len); /* The replica may not be loaded. */
    if (!copy)
        return GN_E_NO_MEMORY;
    row->key.data = memcpy(s->name, row->key.data, row->key.len);
    row->bytes.data = memcpy(copy, row->bytes.data, row->bytes.len);
    return gn_lmdb_space_put(s->db, space, row);
}

struct gn_space_store *gn_spaces_store_db(const struct gn_spaces_store *s)
{
    return s->db;
}

void gn_spaces_store_notify(struct gn_spaces_store *s)
{
    gn_alarm_soon(&s->commit);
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
    *out = NULL;
    if (s->replicas_len == GN_SPACES_MAX)
        return GN_E_LIMIT;
    const size_t item_max = GN_KV_LIMIT(GN_KV_ITEM_MAX, ticket->has_large_values);
    if (!gn_buffer_room(&s->text, s->env->alloc, item_max) || !gn_buffer_room(&s->entry, s->env->alloc, item_max))
        return GN_E_NO_MEMORY;
    struct gn_replica *r = gn_alloc_zeroed(s->env->alloc, 1, sizeof *r);
    if (!r)
        return GN_E_NO_MEMORY;
    r->store = s;
    r->number = number;
    r->ticket = *ticket;
    r->ticket.peers_len = 0;
    use_ticket(r);
    gn_sodium_crypto_init(&r->crypto, &r->writer);
    gn_kv_writers_init(&r->writers, s->env->alloc, &ticket->space);
    gn_spaces_source_init(&r->source, s->db, number, &r->writers, pack_for_session, r);
    gn_space_groups_init(&r->groups, s->db, number, &ticket->space);
    r->author = (struct gn_replica_author){.env = s->env, .scratch = &s->entry};
    gn_conflict_store_init(&r->losers, s->db, number, &r->ticket, &r->cipher, &r->writers);
    gn_rng_bytes(s->env->rng, r->unshared_key, sizeof r->unshared_key);
    r->author.id = r->losers.author = gn_kv_conflict_author(&ticket->space, gn_host_id(s->env->host), &r->crypto);
    r->losers.log = s->env->log;
    gn_replica_renew_author(r);
    gn_list_push_back(&s->replicas, &r->node);
    s->replicas_len++;
    *out = r;
    return GN_OK;
}

enum gn_err gn_replica_new(struct gn_replica **out, struct gn_spaces_store *s, const struct gn_kv_ticket *ticket)
{
    uint32_t number = 0;
    enum gn_err err = GN_OK;
    *out = NULL;
    GN_CHECK(s->db != NULL);
    while (!err)
        err = gn_lmdb_space_number(s->db, &number, number);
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

void gn_replica_free(struct gn_replica *r)
{
    struct gn_spaces_store *s = r->store;
    GN_CHECK(s->replicas_len > 0);
    gn_list_remove(&r->node);
    s->replicas_len--;
    gn_kv_writers_fini(&r->writers);
    gn_kv_ticket_wipe(&r->ticket);
    gn_sodium_crypto_wipe(&r->writer);
    gn_sodium_crypto_wipe(&r->heirs.key);
    gn_space_groups_forget(&r->groups);
    gn_cipher_wipe(&r->cipher);
    gn_alloc_free(s->env->alloc, r);
}

enum gn_err gn_replica_leave(struct gn_replica *r)
{
    enum gn_err err = open_reserve_batch(r->store);
    if (err)
        return err;
    gn_lmdb_space_bypass_log(r->store->db);
    err = gn_lmdb_space_set_info(r->store->db, r->number, NOTE_TICKET, gn_slice_of(NULL, 0));
    if (err)
        gn_spaces_store_fail(r->store, err);
    return err ? err : gn_spaces_store_commit(r->store);
}

/* Each removal can copy several pages, so a full store may have room for only a few removals in one commit. */
static enum gn_err drop_entries_of_space(struct gn_spaces_store *s, bool *done, uint32_t number)
{
    enum gn_err err = GN_E_NO_SPACE;
    *done = false;
    (void)gn_spaces_store_commit(s);
    for (size_t limit = GN_SPACE_DROP / 2U; err == GN_E_NO_SPACE && limit > 0; limit /= 4U) {
        err = gn_lmdb_space_begin(s->db, true);
        if (!err)
            err = gn_lmdb_space_drop(s->db, done, number, limit);
        if (!err)
            err = commit_db(s);
        gn_lmdb_space_rollback(s->db);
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
    struct gn_slice info;
    return gn_lmdb_space_info(s->db, &info, number, NOTE_TICKET) == GN_E_NOT_FOUND ||
           gn_lmdb_space_info(s->db, &info, number, NOTE_WRITERS) == GN_E_NOT_FOUND;
}

bool gn_spaces_store_is_empty(struct gn_spaces_store *s, uint32_t number)
{
    static const uint8_t first[GN_KV_PLACE];
    struct gn_space_entry row;
    return gn_lmdb_space_next(s->db, &row, number, first) == GN_E_NOT_FOUND;
}

/* Uses `spare`, which may be NULL, if the stored ticket is missing. */
static enum gn_err load_replica(struct gn_spaces_store *s, struct gn_replica **out, uint32_t number,
                                const struct gn_kv_ticket *spare)
{
    struct gn_kv_ticket ticket;
    struct gn_slice info;
    struct gn_reader in;
    struct gn_kv_grant grant;
    enum gn_err err = gn_lmdb_space_info(s->db, &info, number, NOTE_TICKET);
    if (!err && gn_kv_ticket_parse(&ticket, (const char *)info.data, info.len))
        err = GN_E_CORRUPT;
    if (!err || (err == GN_E_NOT_FOUND && spare))
        err = add_replica(s, out, number, err ? spare : &ticket);
    gn_kv_ticket_wipe(&ticket);
    if (err)
        return err;
    struct gn_replica *r = *out;
    err = gn_lmdb_space_info(s->db, &info, number, NOTE_WRITERS);
    if (err)
        return err == GN_E_NOT_FOUND ? GN_OK : err; /* A sync delivers the grants again. */
    gn_reader_init(&in, info);
    while (gn_reader_left(&in) > 0 && gn_kv_grant_decode(&grant, &in) == GN_OK)
        /* The signature is verified again, because the data on disk may have been altered. */
        (void)!gn_kv_writers_take(&r->writers, &grant, &r->crypto);
    if (gn_lmdb_space_info(s->db, &info, number, NOTE_CHECKING) == GN_OK && info.len > 0)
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
    struct gn_replica *r = NULL;
    struct gn_slice ticket;
    if (gn_lmdb_space_info(s->db, &ticket, number, NOTE_TICKET) == GN_OK && ticket.len == 0)
        return gn_spaces_store_discard(s, number);
    if (!gn_spaces_store_is_locked(s, number))
        return load_replica(s, &r, number, NULL);
    if (gn_spaces_store_is_empty(s, number) && !gn_lmdb_repair_has_copy(s->db))
        return gn_spaces_store_discard(s, number);
    GN_LOG(s->env->log, GN_LOG_ERROR, "spaces.locked",
           GN_F_STR("why", "damage has destroyed a space's ticket or grants"));
    return GN_OK;
}

/* Advances the change counter to the current time in microseconds. If the folder was restored from an older copy,
 * the watch cursors that were issued after the copy was made fall into the skipped range and are recognized as
 * invalid. */
static void skip_changes(struct gn_spaces_store *s)
{
    enum gn_err err = gn_lmdb_space_begin(s->db, true);
    if (!err)
        err = gn_lmdb_space_skip(s->db, gn_os_clock_wall_ms() * 1000U);
    if (!err)
        err = commit_db(s);
    gn_lmdb_space_rollback(s->db);
    if (err) /* Only log the error, because the replicas must remain readable on a full disk. */
        GN_LOG(s->env->log, GN_LOG_ERROR, "spaces.store.failed", GN_F_ERR("err", err),
               GN_F_STR("why", gn_lmdb_space_error(s->db)));
}

enum gn_err gn_spaces_store_open(struct gn_spaces_store *s, char why[GN_LMDB_STORE_WHY_MAX])
{
    uint32_t number = 0;
    why[0] = '\0';
    if (s->db)
        return GN_OK;
    bool repaired = false;
    enum gn_err err = gn_lmdb_repair_open(&s->db, &repaired, why, s->env->alloc, &s->options);
    if (repaired)
        GN_LOG(s->env->log, GN_LOG_WARN, "spaces.store.repaired", GN_F_STR("found", "at the start"));
    if (!err && gn_lmdb_space_has_dropped_record(s->db))
        GN_LOG(s->env->log, GN_LOG_WARN, "spaces.log.truncated",
               GN_F_STR("why", "the last record of spaces/log is incomplete or damaged, and its writes were dropped"));
    while (!err && (err = gn_lmdb_space_number(s->db, &number, number)) == GN_OK) {
        err = resume_replica(s, number);
        if (err)
            (void)snprintf(why, GN_LMDB_STORE_WHY_MAX, "%.200s: the metadata of a space is damaged", s->options.path);
    }
    if (err == GN_E_NOT_FOUND)
        skip_changes(s);
    return err == GN_E_NOT_FOUND ? GN_OK : err;
}

bool gn_spaces_store_is_open(const struct gn_spaces_store *s)
{
    return s->db != NULL;
}

const char *gn_spaces_store_error(struct gn_spaces_store *s)
{
    const char *why = s->db ? gn_lmdb_space_error(s->db) : "";
    if (*why && s->why_last == GN_E_NO_SPACE && s->advice) {
        (void)snprintf(s->why_full, sizeof s->why_full, "%.80s. %s", why, s->advice);
        return s->why_full;
    }
    return *why ? why : s->why_failed;
}

void gn_spaces_store_trim(struct gn_spaces_store *s)
{
    if (s->db)
        gn_lmdb_space_trim(s->db);
}

struct gn_replica *gn_spaces_store_next(const struct gn_spaces_store *s, const struct gn_replica *after)
{
    struct gn_list_node *n = after ? gn_list_next(&s->replicas, &after->node) : gn_list_first(&s->replicas);
    return n ? GN_CONTAINER_OF(n, struct gn_replica, node) : NULL;
}

struct gn_spaces_store *gn_spaces_store_new(const struct gn_spaces_env *env,
                                            const struct gn_lmdb_store_options *options,
                                            const struct gn_spaces_store_listener *listener)
{
    struct gn_spaces_store *s = gn_alloc_zeroed(env->alloc, 1, sizeof *s);
    if (!s)
        return NULL;
    s->env = env;
    s->options = *options;
    s->listener = *listener;
    gn_list_init(&s->replicas);
    gn_list_init(&s->open.waiters);
    gn_list_init(&s->submitted.waiters);
    gn_list_init(&s->decided);
    gn_alarm_init(&s->commit, env->group, on_commit_alarm, s);
    return s;
}

void gn_spaces_store_free(struct gn_spaces_store *s)
{
    if (!s)
        return;
    GN_CHECK(gn_list_is_empty(&s->open.waiters) && !s->is_job_running && gn_list_is_empty(&s->decided));
    while (s->replicas_len > 0)
        gn_replica_free(GN_CONTAINER_OF(gn_list_first(&s->replicas), struct gn_replica, node));
    gn_lmdb_space_close(s->db);
    gn_buffer_fini(&s->text, s->env->alloc);
    gn_buffer_fini(&s->entry, s->env->alloc);
    gn_alloc_free(s->env->alloc, s);
}
