/* node/spaces/replica/commit.c - collects writes in batches, commits the batches, and notifies their waiters. */
#include "node/spaces/replica/commit.h"

#include <stdio.h>
#include <string.h>

#include "base/check.h"
#include "base/minmax.h"
#include "base/os_clock.h"
#include "node/spaces/replica/checkpoint.h"
#include "storage/spaces/lmdb_repair.h"
#include "storage/spaces/lmdb_tables.h"
#include "storage/store/os_commit_meter.h"

#define REPLICATED_MS 250U                   /* Maximum delay before a commit that no caller is waiting for. */
#define ROOM_GAIN_MIN (UINT64_C(64) * 1024U) /* Ordinary commits change the room by a few pages. */
#define FULL_FOR GN_MINUTES(5) /* The store counts as full for this long after a batch has found no room. */
#define FULL_LOG_INTERVAL GN_MINUTES(1)
/* A batch is committed when its entries reach this size, so that it always fits into the mapped address space. */
#define BATCH_BYTES_MAX ((size_t)16 << 20U)
#define CONGESTED_BYTES ((size_t)4 << 20U)
#define LARGE_BATCH 2048U /* Storing this many entries fills one turn of the event loop. */

/* A batch that is not on disk yet. */
struct pending_batch {
    struct gn_list waiters; /* The waiters move to `decided` when the batch finishes. */
    size_t len, bytes;      /* The number of writes, and the total size of their entries. */
    bool is_atomic;         /* True if entries were reserved as atomic. */
    bool has_retraction;
    bool is_pinned; /* True if `len` already counts the following writes. */
};

struct gn_spaces_store {
    const struct gn_spaces_env *env;
    struct gn_commit_hooks hooks;
    struct gn_spaces_store_listener listener;
    struct gn_space_store *db; /* The database, or NULL until the store is opened. */
    struct gn_alarm commit;    /* Timer that commits the open batch. */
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
    gn_time_us full_until, log_full_after, reclaim_until;
    bool is_crowded;
    uint64_t capacity;
    bool stays_full;     /* True if the store has gained no room since a batch has last found none. */
    uint64_t least_room; /* The lowest room in bytes since gn_spaces_store_await_room has last returned true. */
    const char *advice;
    char why_failed[GN_LMDB_STORE_WHY_MAX]; /* The details of a failed batch, until its waiters have been notified. */
    char why_full[GN_LMDB_STORE_WHY_MAX];
    enum gn_err why_last; /* Result of the last batch. */
    struct gn_spaces_checkpoint checkpoint;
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
    s->hooks.rolled_back(s->hooks.replicas);
    s->why_lost = err;
    const char *why = gn_spaces_store_error(s);
    memmove(s->why_failed, why, strlen(why) + 1U);
    if (err == GN_E_NO_SPACE) {
        s->full_until = gn_os_clock_now() + FULL_FOR;
        s->stays_full = true;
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

/* Adds the writes that the replicas have buffered to the open batch. Rolls the batch back on an error. */
static enum gn_err flush_replicas(struct gn_spaces_store *s)
{
    return gn_spaces_store_fail_on(s, s->hooks.flush(s->hooks.replicas));
}

enum gn_err gn_commit_directly(struct gn_spaces_store *s)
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
    enum gn_err err = has_open_batch(s) ? flush_replicas(s) : GN_OK;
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
    return gn_min(CONGESTED_BYTES, gn_lmdb_space_tables(s->db)->log.limit / 6U);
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

void gn_commit_make_room(struct gn_spaces_store *s, size_t len, bool use_reserve)
{
    if (!s->open.is_pinned && !fits_batch(s, len, use_reserve))
        (void)gn_spaces_store_commit(s);
}

enum gn_err gn_commit_join(struct gn_spaces_store *s, bool use_reserve)
{
    GN_CHECK(s->open.len <= GN_SPACE_ATOMIC_MAX);
    if (s->open.is_pinned)
        return GN_OK;
    gn_commit_make_room(s, 1, use_reserve);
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

enum gn_err gn_commit_reserve(struct gn_spaces_store *s, size_t len, bool use_reserve, bool is_atomic)
{
    GN_CHECK(len > 0 && len <= (use_reserve ? GN_SPACE_DROP : GN_SPACE_ATOMIC_MAX));
    gn_commit_make_room(s, len, use_reserve);
    const enum gn_err err = gn_commit_join(s, use_reserve);
    if (err || s->open.is_pinned)
        return err;
    s->open.len += len - 1U;
    s->open.is_atomic |= is_atomic;
    return GN_OK;
}

enum gn_err gn_spaces_store_pin(struct gn_spaces_store *s, size_t len)
{
    GN_CHECK(!s->open.is_pinned);
    const enum gn_err err = gn_commit_reserve(s, (size_t)gn_min(len, GN_SPACE_ATOMIC_MAX), false, true);
    s->open.is_pinned = !err;
    return err;
}

void gn_spaces_store_unpin(struct gn_spaces_store *s)
{
    s->open.is_pinned = false;
}

void gn_commit_add_bytes(struct gn_spaces_store *s, size_t bytes)
{
    s->open.bytes += bytes;
}

void gn_commit_add_retraction(struct gn_spaces_store *s)
{
    s->open.has_retraction = true;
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

bool gn_spaces_store_await_room(struct gn_spaces_store *s)
{
    const uint64_t capacity = gn_lmdb_space_capacity(s->db);
    const uint64_t room = capacity - gn_min(capacity, gn_lmdb_space_occupied(s->db));
    const bool has_gained = room >= s->least_room + ROOM_GAIN_MIN;
    s->least_room = has_gained ? room : gn_min(room, s->least_room);
    s->stays_full = s->stays_full && !has_gained;
    if (s->stays_full)
        s->full_until = gn_os_clock_now() + FULL_FOR;
    return has_gained;
}

bool gn_spaces_store_needs_room(const struct gn_spaces_store *s)
{
    return s->is_crowded || gn_spaces_store_is_full(s);
}

void gn_spaces_store_measure(struct gn_spaces_store *s)
{
    s->capacity = gn_lmdb_space_capacity(s->db);
    s->is_crowded = gn_lmdb_space_is_crowded(s->db, s->capacity) ||
                    (gn_os_clock_now() < s->reclaim_until && gn_lmdb_space_occupied(s->db) > s->capacity / 2U);
}

void gn_spaces_store_reclaim(struct gn_spaces_store *s)
{
    s->reclaim_until = gn_time_add(gn_os_clock_now(), GN_SPACES_RECLAIM_TIME);
    if (s->db)
        gn_spaces_store_measure(s);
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
    return has_open_batch(s) ? flush_replicas(s) : gn_lmdb_space_begin(s->db, true);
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
        err = gn_commit_directly(s);
    gn_lmdb_space_rollback(s->db); /* The rollback does nothing after a successful commit. */
    return err;
}

struct gn_space_store *gn_spaces_store_db(const struct gn_spaces_store *s)
{
    return s->db;
}

void gn_spaces_store_notify(struct gn_spaces_store *s)
{
    gn_alarm_soon(&s->commit);
}

/* ---- Opening and closing ---- */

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

void gn_spaces_store_fail_call(struct gn_spaces_store *s, struct gn_api_call *call, enum gn_err err)
{
    const char *why = gn_spaces_store_error(s);
    gn_api_fail(call, err, *why ? why : NULL);
}

void gn_spaces_store_trim(struct gn_spaces_store *s)
{
    if (s->db)
        gn_lmdb_space_trim(s->db);
}

enum gn_err gn_commit_open(struct gn_spaces_store *s, char why[GN_LMDB_STORE_WHY_MAX],
                           const struct gn_lmdb_store_options *options)
{
    GN_CHECK(!s->db);
    bool repaired = false;
    enum gn_err err = gn_lmdb_repair_open(&s->db, &repaired, why, s->env->alloc, options);
    if (repaired)
        GN_LOG(s->env->log, GN_LOG_WARN, "spaces.store.repaired", GN_F_STR("found", "at the start"));
    if (!err && gn_lmdb_space_has_dropped_record(s->db))
        GN_LOG(s->env->log, GN_LOG_WARN, "spaces.log.truncated",
               GN_F_STR("why", "the last record of spaces/log is incomplete or damaged, and its writes were dropped"));
    return err;
}

struct gn_replica_set *gn_commit_replicas(const struct gn_spaces_store *s)
{
    return s->hooks.replicas;
}

struct gn_spaces_store *gn_commit_new(const struct gn_spaces_env *env, const struct gn_spaces_store_listener *listener,
                                      const struct gn_commit_hooks *hooks)
{
    struct gn_spaces_store *s = gn_alloc_zeroed(env->alloc, 1, sizeof *s);
    if (!s)
        return NULL;
    s->env = env;
    s->hooks = *hooks;
    s->listener = *listener;
    gn_list_init(&s->open.waiters);
    gn_list_init(&s->submitted.waiters);
    gn_list_init(&s->decided);
    gn_alarm_init(&s->commit, env->group, on_commit_alarm, s);
    return s;
}

void gn_commit_free(struct gn_spaces_store *s)
{
    GN_CHECK(gn_list_is_empty(&s->open.waiters) && !s->is_job_running && gn_list_is_empty(&s->decided));
    gn_lmdb_space_close(s->db);
    gn_alloc_free(s->env->alloc, s);
}
