/* node/spaces/write/writes.c - takes local writes through their commit and their wait for replicas. */
#include "node/spaces/write/writes.h"

#include <stdio.h>

#include "base/check.h"
#include "base/os_clock.h"
#include "node/spaces/replica/held_read.h"
#include "node/spaces/write/author.h"
#include "node/spaces/write/batch.h"
#include "node/spaces/write/batch_queue.h"
#include "overlay/spaces/conflict.h"

/* Maximum number of writes that are queued or in the open batch. The budget of the API's clients limits their bytes. */
#define WRITES_MAX 1024U
#define SIGNING_MAX 64U    /* Maximum number of batches that are being signed. */
#define AWAITING_MAX 1024U /* Maximum number of writes that wait for other replicas. */
#define BULK_MIN 1024U     /* A batch with this many entries is pushed to each member instead of being gossiped. */
#define FLUSH_MS 1500U

struct gn_writes_space {
    struct gn_list_node node, busy_node;
    struct gn_writes *writes;
    struct gn_replica *replica;
    struct gn_members *members;
    struct gn_pushes *pushes;
    struct gn_announce_space *announce;
    struct gn_turns *turns;
    struct gn_alarm *progress;
    bool leaving;
    bool has_undelivered;  /* True if a committed write must still be pushed to the members. */
    uint64_t last_written; /* The last change of a committed local write since the node started, or 0. */
    uint64_t bulk_change;  /* The changes up to this number include writes that gossip has not carried. */
    /* First change of the oldest write that has not been submitted and will wait for replicas, or 0. */
    uint64_t first_unsubmitted;
    uint64_t first_syncing; /* The same for the batch that is being synced. */
};

struct gn_writes {
    const struct gn_spaces_env *env;
    struct gn_spaces_store *store;
    gn_writes_find_fn find;
    void *owner;
    struct gn_list spaces;
    struct gn_list busy;    /* The spaces that a commit concerns. They have writes to push, or pushes in flight. */
    size_t writes_len;      /* Number of writes that wait for their commit. */
    size_t unsubmitted_len; /* Number of those writes that have not been submitted. */
    struct gn_list queue;   /* The writes that wait for room in a batch. */
    size_t queue_len;
    bool is_syncing;    /* True from the start of a sync on a worker thread until its writes have been finished. */
    size_t signing_len; /* Number of batches that are being signed or wait in `large_batches`. */
    struct gn_batch_queue large_batches;
    struct gn_list awaiting; /* Committed writes that are waiting for other replicas. */
    size_t awaiting_len;
    uint64_t lost_delivered; /* Value of gn_spaces_store_lost when writes were last pushed. */
    gn_time_us flush_until;
    void (*flushed)(void *data); /* The callback of gn_writes_flush while that function waits, otherwise NULL. */
    void *flushed_data;
};

static void mark_writes_busy(struct gn_writes_space *sp)
{
    if (!gn_list_is_linked(&sp->busy_node))
        gn_list_push_back(&sp->writes->busy, &sp->busy_node);
}

static void request_delivery(struct gn_writes_space *sp)
{
    sp->has_undelivered = true;
    mark_writes_busy(sp);
}

/* ---- Waiting until enough replicas have stored a write ---- */

/* A member counts as having stored a write in two cases. It has acknowledged a message that contained the write
 * (push.h), or it refused nothing in a sync that began after the write. */

#define WAIT_DEFAULT_S 10U
#define WAIT_MAX_S 3600U

/* This copy uses the default allocator, because the clients' budget has already counted the request. */
struct queued_key {
    struct gn_api_kv_write_request req;
    bool del;
    uint8_t bytes[]; /* The key and the value. */
};

struct write {
    struct gn_spaces_waiter waiter; /* Links the write into the store's list of waiters, and later into `awaiting`. */
    struct gn_writes_space *space;
    struct gn_api_call *call;
    struct gn_api_kv_value result;
    uint64_t first_change, change; /* Change numbers of the write's first and last entry. */
    uint64_t wanted;   /* Number of replicas that must store the write. With 0 or 1, the local replica is enough. */
    uint64_t within_s; /* Timeout in seconds for reaching that many replicas, or 0 for the default. */
    gn_time_us until;
    bool only_counts;  /* True if a timeout is not an error. */
    bool skips_gossip; /* True if the write is pushed to every member instead of being gossiped. */
    struct gn_writes *writes;
    struct gn_id space_id;     /* The space is looked up again after a delay, because the node may have left it. */
    struct queued_key *queued; /* The request of a queued write that is not a batch. */
    struct gn_api_call turn;   /* The wait for the turn. */
    bool is_turn_optional;     /* True if the write is plain, so that it continues when that wait fails. */
    struct gn_turn_use use;    /* The turn under which the entries were written, or zero. */
    /* The remaining fields are used only by a batch. */
    bool is_batch;
    bool is_direct;         /* The caller waits for the turn by itself. */
    struct gn_batch *batch; /* The entries, until they are in the store. */
    size_t versions_len;
    uint64_t versions[];
};

static void report_written(const struct write *w)
{
    const struct gn_api_kv_batch_result batch = {
        .versions = w->versions, .len = w->versions_len, .replicas = w->result.replicas};
    gn_api_done(w->call, w->is_batch ? (const void *)&batch : &w->result);
}

#define LEFT_OUT "no member will accept the write, because the space was rekeyed without this node"

static bool is_left_out(const struct gn_writes_space *sp)
{
    return gn_replica_key_state(sp->replica) == GN_REPLICA_KEY_WITHHELD;
}

#define REVOKED "this node's write permission was revoked by the owner of the space"

static bool is_revoked(const struct gn_writes_space *sp)
{
    return gn_kv_writers_check(gn_replica_writers(sp->replica), gn_replica_writer(sp->replica),
                               gn_kv_version_at(gn_os_clock_wall_ms())) == GN_E_PERMISSION;
}

/* Returns the number of replicas that have stored the write, including the local replica. The syncs of a revoked
 * writer confirm nothing, because they omit the writes that have become conflicts. */
static uint32_t count_holders(const struct write *w)
{
    return is_revoked(w->space) ? 1U : 1U + (uint32_t)gn_members_have(w->space->members, w->change);
}

/* Finishes the call of a write that was waiting for replicas, and frees the write. */
static void end_write(struct write *w, enum gn_err err)
{
    struct gn_writes *s = w->space->writes;
    struct gn_api_call *call = w->call;
    char why[GN_API_DETAIL_MAX];
    GN_CHECK(s->awaiting_len > 0);
    gn_list_remove(&w->waiter.node);
    s->awaiting_len--;
    call->cancel = NULL;
    w->result.replicas = count_holders(w);
    (void)snprintf(why, sizeof why, "%u of %llu replicas have stored the write%s", (unsigned)w->result.replicas,
                   (unsigned long long)w->wanted,
                   is_left_out(w->space)  ? ", and " LEFT_OUT
                   : is_revoked(w->space) ? ", and " REVOKED
                   : err == GN_E_TIMEOUT  ? ". The other members will receive it when they next sync"
                                          : "");
    if (err)
        gn_api_fail(call, err, why);
    else
        report_written(w);
    gn_alloc_free(s->env->alloc, w);
}

static void on_write_cancel(struct gn_api_call *call)
{
    end_write(call->work, GN_E_CANCELLED);
}

/* Makes a committed write wait for other replicas. */
static void await_members(struct write *w)
{
    struct gn_writes *s = w->space->writes;
    const uint64_t within_s = w->within_s ? w->within_s : WAIT_DEFAULT_S;
    w->until = gn_os_clock_now() + GN_SECONDS(within_s < WAIT_MAX_S ? within_s : WAIT_MAX_S);
    request_delivery(w->space);
    gn_list_push_back(&s->awaiting, &w->waiter.node);
    if (count_holders(w) >= w->wanted)
        gn_alarm_soon(w->space->progress);
    s->awaiting_len++;
    w->call->work = w;
    w->call->cancel = on_write_cancel;
}

/* Pushes the writes that wait for replicas to the members that lack them. The changes from `first` to `last` are
 * pushed too. */
static void deliver_writes(struct gn_writes_space *sp, uint64_t first, uint64_t last)
{
    GN_LIST_FOR (n, &sp->writes->awaiting) {
        const struct write *w = GN_CONTAINER_OF(n, struct write, waiter.node);
        if (w->space != sp)
            continue;
        first = w->first_change < first ? w->first_change : first;
        last = w->change > last ? w->change : last;
    }
    if (last == 0 || sp->leaving)
        return;
    if (sp->first_syncing || sp->first_unsubmitted) /* A push also covers the later writes. */
        first = gn_time_min(first, sp->first_syncing ? sp->first_syncing : sp->first_unsubmitted);
    (void)gn_spaces_store_settle(sp->writes->store);
    mark_writes_busy(sp);
    gn_pushes_deliver(sp->pushes, first, last);
}

/* Pushes the writes whose batch has ended. */
static void deliver_committed_writes(struct gn_writes *s)
{
    const bool lost = s->lost_delivered != gn_spaces_store_lost(s->store);
    s->lost_delivered = gn_spaces_store_lost(s->store);
    if (lost)
        GN_LIST_FOR (n, &s->spaces)
            request_delivery(GN_CONTAINER_OF(n, struct gn_writes_space, node));
    GN_LIST_FOR_SAFE (n, after, &s->busy) {
        struct gn_writes_space *sp = GN_CONTAINER_OF(n, struct gn_writes_space, busy_node);
        if (lost) /* The change numbers of a failed batch are reused, so their acknowledgements must not count. */
            gn_pushes_close(sp->pushes);
        sp->first_syncing = 0;
        gn_pushes_committed(sp->pushes);
        if (sp->has_undelivered)
            deliver_writes(sp, UINT64_MAX, sp->bulk_change);
        sp->has_undelivered = false;
        if (sp->first_unsubmitted == 0 && gn_pushes_are_idle(sp->pushes))
            gn_list_remove(n);
    }
    s->is_syncing = false;
}

static void fail_uncommitted_write(struct gn_writes *s, const struct write *w)
{
    char why[GN_API_DETAIL_MAX];
    (void)snprintf(why, sizeof why, "%.140s. Other members may have the write, so it may still take effect",
                   gn_spaces_store_error(s->store));
    if (s->is_syncing && w->change == w->first_change && gn_members_len(w->space->members) > 0)
        gn_api_fail(w->call, w->waiter.err, why);
    else
        gn_spaces_store_fail_call(s->store, w->call, w->waiter.err);
}

static void keep_waiting(const struct write *w, gn_time_us now)
{
    if (w->wanted > GN_MEMBERS_MIN + 1U)
        gn_members_widen(w->space->members);
    if (w->only_counts) /* This timeout is given in milliseconds. */
        gn_alarm_within(w->space->progress, w->until - now);
}

/* Finishes the waiting writes that have enough replicas or have timed out. Also fails the writes to the space
 * `leaving`, which may be NULL. */
static void check_awaiting(struct gn_writes *s, const struct gn_writes_space *leaving)
{
    const gn_time_us now = gn_os_clock_now();
    GN_LIST_FOR_SAFE (n, after, &s->awaiting) {
        struct write *w = GN_CONTAINER_OF(n, struct write, waiter.node);
        if (count_holders(w) >= w->wanted)
            end_write(w, GN_OK);
        else if (gn_group_is_closing(s->env->group) || w->space == leaving)
            end_write(w, GN_E_CLOSED);
        else if (now >= w->until)
            end_write(w, w->only_counts ? GN_OK : GN_E_TIMEOUT);
        else
            keep_waiting(w, now);
    }
}

static void on_write_committed(struct gn_spaces_waiter *waiter)
{
    struct write *w = GN_CONTAINER_OF(waiter, struct write, waiter);
    struct gn_writes *s = w->space->writes;
    GN_CHECK(s->writes_len > 0);
    s->writes_len--;
    w->space->last_written = waiter->err ? w->space->last_written : w->change;
    if (w->skips_gossip || s->flushed || w->change <= gn_announce_left_to_pushes(w->space->announce)) {
        w->space->bulk_change = gn_spaces_store_last_durable(s->store);
        request_delivery(w->space);
    }
    const bool has_lapsed = !waiter->err && gn_turns_has_lapsed(w->space->turns, w->use);
    const bool waits = !waiter->err && !has_lapsed && w->wanted > 1U;
    if (waits && !w->call->gone && s->awaiting_len < AWAITING_MAX) {
        await_members(w);
        return;
    }
    if (waiter->err)
        fail_uncommitted_write(s, w);
    else if (has_lapsed)
        gn_api_fail(w->call, GN_E_TIMEOUT,
                    "this node or its disk has stood still during the write, so another member may have written the "
                    "key concurrently. The write may still take effect");
    else if (!waits)
        report_written(w);
    else if (w->call->gone) /* The client disconnected before a cancel handler was installed. */
        gn_api_fail(w->call, GN_E_CANCELLED, NULL);
    else
        gn_api_fail(w->call, GN_E_FULL,
                    "the value is stored on this node, but too many other writes are already waiting for replicas");
    gn_alloc_free(s->env->alloc, w);
}

void gn_writes_finish_committed(struct gn_writes *s)
{
    gn_spaces_store_report(s->store);
    deliver_committed_writes(s);
}

void gn_writes_check_waits(struct gn_writes *s)
{
    check_awaiting(s, NULL);
}

void gn_writes_continue_pushes(struct gn_writes_space *sp)
{
    if (gn_pushes_tick(sp->pushes))
        deliver_writes(sp, UINT64_MAX, gn_time_max(sp->bulk_change, sp->first_syncing));
}

/* ---- Writing ---- */

/* Returns the reason why this node cannot write to the space now, or NULL if it can. */
static const char *why_not_write(const struct gn_writes_space *sp, enum gn_err *err)
{
    const struct gn_kv_ticket *ticket = gn_replica_ticket(sp->replica);
    *err = GN_E_REFUSED;
    if (is_left_out(sp) && !gn_replica_conflicts(sp->replica)->is_reserved) /* A folder reports this in its state. */
        return LEFT_OUT ". See 'ghostnet doctor'";
    if (!ticket->can_write && !ticket->is_owner)
        return "this node has read-only access to the space. Ask the owner for a ticket from 'kv space invite --write'";
    if (is_revoked(sp))
        return REVOKED;
    if (gn_members_clock_off(sp->members) < 0)
        return "this node's clock is ahead of the other members' clocks, so they would refuse the entry. Correct the "
               "clock";
    return NULL;
}

static bool is_overloaded(const struct gn_writes *s)
{
    return s->unsubmitted_len + s->queue_len >= WRITES_MAX || s->signing_len == SIGNING_MAX;
}

/* Returns true if a value with this lifetime may be written. Otherwise fails the call. A lifetime of 0 never ends. */
static bool admit_lifetime(const struct gn_writes_space *sp, struct gn_api_call *call, uint64_t ttl_s)
{
    if (ttl_s == 0 || ttl_s > GN_API_KV_TTL_MAX_S ||
        gn_members_vote_ahead(sp->members, (int64_t)gn_time_max(ttl_s / 2U, GN_MEMBERS_CLOCK_SLACK_S) * 1000) <= 0)
        return true;
    gn_api_fail(call, GN_E_REFUSED,
                "this node's clock is behind the other members' clocks, so the value would expire too early there. "
                "Correct the clocks");
    return false;
}

static uint64_t shortest_lifetime(const struct gn_api_kv_batch_request *req)
{
    const gn_wall_s now = gn_os_clock_wall();
    uint64_t shortest = UINT64_MAX;
    for (size_t i = 0; i < req->len; i++) {
        const struct gn_api_kv_operation *op = &req->items[i];
        const uint64_t ttl_s =
            op->ttl_s || !req->expiries ? op->ttl_s : gn_time_sub((req->expiries[i].at_ms + 999U) / 1000U, now);
        shortest = ttl_s > 0 && !op->del ? gn_time_min(shortest, ttl_s) : shortest;
    }
    return shortest;
}

/* Returns true if a write that waits for `wait` replicas may start. Otherwise fails the call. */
static bool admit_write(const struct gn_writes_space *sp, struct gn_api_call *call, uint64_t wait, bool is_held)
{
    enum gn_err err = GN_E_FULL;
    const char *why =
        is_overloaded(sp->writes) && !is_held ? "too many writes are in progress. Try again" : why_not_write(sp, &err);
    if (!why && wait > GN_MEMBERS_MAX + 1U) {
        err = GN_E_INVALID;
        why = "cannot wait for more than 33 replicas, because a node tracks at most 32 other members";
    }
    if (why)
        gn_api_fail(call, err, why);
    return !why;
}

/* Makes a write wait for the commit. Its `entries` entries are the last ones in the open batch. */
static void await_commit(struct write *w, struct gn_writes_space *sp, size_t entries)
{
    struct gn_writes *s = sp->writes;
    w->space = sp;
    w->change = gn_spaces_store_last_change(s->store);
    w->first_change = w->change + 1U - entries;
    s->writes_len++;
    s->unsubmitted_len++;
    mark_writes_busy(sp);
    gn_announce_wrote(sp->announce, w->first_change);
    if (w->wanted > 1U && sp->first_unsubmitted == 0)
        sp->first_unsubmitted = w->first_change;
    w->skips_gossip = entries >= BULK_MIN || (w->wanted > 1U && gn_pushes_reach_all(sp->pushes));
    if (w->skips_gossip)
        gn_announce_skip_gossip(sp->announce);
    gn_spaces_store_wait(s->store, &w->waiter, on_write_committed);
}

/* Returns a write that has a copy of the request. On an error, fails the call and returns NULL. */
static struct write *copy_key_request(struct gn_writes *s, struct gn_api_call *call,
                                      const struct gn_api_kv_write_request *req, bool del)
{
    const size_t value_len = del ? 0 : req->value.len;
    struct queued_key *q = gn_alloc_resize(NULL, NULL, sizeof *q + req->key.len + value_len);
    struct write *w = q ? gn_alloc_zeroed(s->env->alloc, 1, sizeof *w) : NULL;
    struct gn_writer copy;
    if (!w) {
        gn_alloc_free(NULL, q);
        gn_api_fail(call, GN_E_NO_MEMORY, NULL);
        return NULL;
    }
    *q = (struct queued_key){.req = *req, .del = del};
    gn_writer_init(&copy, q->bytes, req->key.len + value_len);
    gn_writer_bytes(&copy, req->key.data, req->key.len);
    gn_writer_bytes(&copy, req->value.data, value_len);
    q->req.key.data = q->bytes;
    q->req.value = gn_slice_of(q->bytes + req->key.len, value_len);
    *w = (struct write){.call = call, .writes = s, .space_id = req->space, .queued = q};
    return w;
}

/* ---- Waiting for the turn ---- */

static void resume_write(struct write *w, enum gn_err err, const char *detail);

static void on_turn_finished(struct gn_api_call *turn, enum gn_err err, const char *detail, const void *result)
{
    struct write *w = turn->asker;
    (void)result;
    w->call->cancel = NULL;
    /* A plain write never fails for lack of a turn. */
    const bool forgoes_turn = err && w->is_turn_optional && !gn_group_is_closing(w->writes->env->group);
    if (forgoes_turn && w->is_batch)
        gn_batch_forgo_turn(w->batch);
    else if (forgoes_turn)
        w->queued->req.stays_local = true;
    resume_write(w, forgoes_turn ? GN_OK : err, forgoes_turn ? NULL : detail);
}

static void on_turn_cancel(struct gn_api_call *call)
{
    struct write *w = call->work;
    w->turn.gone = true;
    w->is_turn_optional = false;
    w->turn.cancel(&w->turn);
}

static void await_turn(struct write *w, const struct gn_writes_space *sp, const struct gn_api_kv_turn *turn)
{
    w->turn = (struct gn_api_call){.finish = on_turn_finished, .asker = w};
    w->is_turn_optional = turn->use == GN_API_TURN_PLAIN;
    w->call->work = w;
    w->call->cancel = on_turn_cancel;
    gn_turns_wait(sp->turns, &w->turn, turn);
}

/* A client whose version was outdated reads and tries again, and would lose again if the turn moved on meanwhile. */
static void keep_turn_for_retry(const struct gn_writes_space *sp, struct gn_api_kv_turn turn)
{
    turn.use = GN_API_TURN_READ;
    (void)gn_turns_hold(sp->turns, &turn);
}

static struct gn_api_kv_turn turn_of_key(const struct gn_api_kv_write_request *req, bool del)
{
    const bool requires_absence =
        req->cond == GN_API_KV_IF_ABSENT || (req->cond == GN_API_KV_IF_VERSION && req->version == 0);
    const enum gn_api_turn_use use = req->cond == GN_API_KV_ALWAYS ? GN_API_TURN_PLAIN
                                     : requires_absence && !del    ? GN_API_TURN_CLAIM
                                                                   : GN_API_TURN_WRITE;
    return (struct gn_api_kv_turn){
        .space = req->space, .keys = &req->key, .len = 1, .use = use, .timeout_s = req->timeout_s};
}

/* ---- Storing ---- */

/* Fails the call of a write for which gn_replica_write has returned `err`. */
static void fail_key_write(struct gn_writes_space *sp, struct gn_api_call *call, enum gn_err err,
                           const struct gn_kv_entry *e, const struct gn_kv_change *change,
                           const struct gn_api_kv_write_request *req)
{
    char why[GN_KV_CONFLICT_MAX] = "there is no such key";
    struct gn_kv_entry old;
    const bool is_unmet = err == GN_E_NOT_FOUND || err == GN_E_CONFLICT;
    if (err == GN_E_CONFLICT) {
        const bool found = gn_replica_find(sp->replica, &old, e->key) == GN_OK;
        gn_kv_write_explain(why, change, gn_kv_write_current(found ? &old : NULL, gn_os_clock_wall()));
    }
    if (err == GN_E_CONFLICT && change->is_conditional && change->cond == GN_KV_IF_VERSION && change->version != 0)
        keep_turn_for_retry(sp, turn_of_key(req, change->del));
    /* A client that retries takes an unmet condition for success, so that result must be on disk. */
    if (is_unmet && gn_replica_is_key_pending(sp->replica, req->key))
        gn_held_read_fail(sp->writes->store, call, err, why);
    else if (is_unmet)
        gn_api_fail(call, err, why);
    else
        gn_spaces_store_fail_call(sp->writes->store, call, err);
}

/* Writes the key to the open batch, or fails the call. Does neither and returns false if the write must wait for its
 * turn. `use` is NULL unless this node has that turn. */
static bool write_key(struct gn_writes_space *sp, struct gn_api_call *call, const struct gn_api_kv_write_request *req,
                      bool del, const struct gn_turn_use *use)
{
    struct gn_writes *s = sp->writes;
    struct gn_kv_change change = gn_batch_change_of(
        &(struct gn_api_kv_operation){.del = del, .cond = req->cond, .version = req->version, .ttl_s = req->ttl_s});
    struct gn_kv_entry e = {.flags = del ? GN_KV_TOMBSTONE : 0, .value = del ? gn_slice_of(NULL, 0) : req->value};
    change.is_conditional &= !req->stays_local;
    change.lacks_turn = !use && !req->stays_local;
    change.dated_ms = use ? use->dated_ms : 0;
    if (change.is_conditional && change.lacks_turn)
        return false;
    if (gn_replica_seal(sp->replica, &e, req->key)) {
        char why[GN_BATCH_PROBLEM_MAX];
        const bool is_too_large =
            gn_batch_exceeds_limits(why, gn_replica_ticket(sp->replica), req->key.len, e.value.len);
        gn_api_fail(call, GN_E_LIMIT, is_too_large ? why : NULL);
        return true;
    }
    struct write *w = gn_alloc_zeroed(s->env->alloc, 1, sizeof *w);
    if (!w) {
        gn_api_fail(call, GN_E_NO_MEMORY, NULL);
        return true;
    }
    const enum gn_err err = gn_replica_write(sp->replica, &e, &change);
    if (err) {
        gn_alloc_free(s->env->alloc, w);
        if (err != GN_E_STALE)
            fail_key_write(sp, call, err, &e, &change, req);
        return err != GN_E_STALE;
    }
    *w = (struct write){.call = call,
                        .result = {.version = e.version, .expires = e.expires, .replicas = 1},
                        .wanted = req->wait,
                        .within_s = req->timeout_s,
                        .use = use ? *use : (struct gn_turn_use){0}};
    await_commit(w, sp, 1);
    return true;
}

/* A write takes the turn if it has a condition, or if its key's entry has the conditional mark. Only the write's own
 * lookup finds that mark, so the write is first tried without the turn. */
static void store_key(struct gn_writes_space *sp, struct gn_api_call *call, const struct gn_api_kv_write_request *req,
                      bool del, bool is_held)
{
    if (!admit_write(sp, call, req->wait, is_held) || !admit_lifetime(sp, call, del ? 0 : req->ttl_s))
        return;
    if (write_key(sp, call, req, del, NULL))
        return;
    const struct gn_api_kv_turn turn = turn_of_key(req, del);
    if (gn_turns_hold(sp->turns, &turn)) {
        const struct gn_turn_use use = gn_turns_last_use(sp->turns);
        const bool has_ended = write_key(sp, call, req, del, &use);
        GN_CHECK(has_ended);
        return;
    }
    struct write *waiting = copy_key_request(sp->writes, call, req, del);
    if (waiting)
        await_turn(waiting, sp, &turn);
}

static bool must_queue(const struct gn_writes *s, size_t entries)
{
    return (s->queue_len > 0 || gn_spaces_store_is_congested(s->store, entries)) && !gn_group_is_closing(s->env->group);
}

static void queue_write(struct write *w)
{
    struct gn_writes *s = w->writes;
    gn_list_push_back(&s->queue, &w->waiter.node);
    s->queue_len++;
    gn_spaces_store_commit_soon(s->store);
}

static void queue_key(struct gn_writes *s, struct gn_api_call *call, const struct gn_api_kv_write_request *req,
                      bool del)
{
    struct write *w = copy_key_request(s, call, req, del);
    if (w)
        queue_write(w);
}

void gn_writes_start(struct gn_writes_space *sp, struct gn_api_call *call, const struct gn_api_kv_write_request *req,
                     bool del, bool is_held)
{
    if (!must_queue(sp->writes, 1))
        store_key(sp, call, req, del, is_held);
    else if (admit_write(sp, call, req->wait, is_held))
        queue_key(sp->writes, call, req, del);
}

static void on_hidden_committed(struct gn_spaces_waiter *waiter)
{
    struct write *w = GN_CONTAINER_OF(waiter, struct write, waiter);
    w->writes->writes_len--;
    gn_alloc_free(w->writes->env->alloc, w);
}

enum gn_err gn_writes_hidden(struct gn_writes_space *sp, const struct gn_kv_hidden_key *key,
                             const struct gn_slice *value)
{
    struct gn_writes *s = sp->writes;
    struct gn_kv_entry e = {.key = gn_slice_of(key->b, sizeof key->b), .value = value ? *value : gn_slice_of(NULL, 0)};
    enum gn_err err = GN_OK;
    if (sp->leaving || gn_group_is_closing(s->env->group) || why_not_write(sp, &err))
        return GN_E_REFUSED;
    struct write *w = gn_alloc_zeroed(s->env->alloc, 1, sizeof *w);
    err = w ? gn_replica_write(sp->replica, &e, &(struct gn_kv_change){.del = !value}) : GN_E_NO_MEMORY;
    if (err) {
        gn_alloc_free(s->env->alloc, w);
        return err;
    }
    w->writes = s;
    s->writes_len++;
    gn_announce_wrote(sp->announce, gn_spaces_store_last_change(s->store));
    gn_spaces_store_wait(s->store, &w->waiter, on_hidden_committed);
    return GN_OK;
}

/* Returns the waiting request. On an error, fails the call and returns NULL. */
static struct write *await_earlier_writes(struct gn_writes_space *sp, struct gn_api_call *call,
                                          const struct gn_api_kv_write_request *req)
{
    struct gn_writes *s = sp->writes;
    if (!admit_write(sp, call, req->wait, false))
        return NULL;
    if (s->awaiting_len >= AWAITING_MAX) {
        gn_api_fail(call, GN_E_FULL, "too many writes are already waiting for replicas. Try again");
        return NULL;
    }
    struct write *w = gn_alloc_zeroed(s->env->alloc, 1, sizeof *w);
    if (!w) {
        gn_api_fail(call, GN_E_NO_MEMORY, NULL);
        return NULL;
    }
    const uint64_t change = gn_spaces_store_last_durable(s->store);
    *w = (struct write){.space = sp,
                        .call = call,
                        .first_change = change + 1U,
                        .change = change,
                        .wanted = req->wait,
                        .within_s = req->timeout_s};
    await_members(w);
    deliver_writes(sp, w->first_change, change);
    gn_alarm_soon(sp->progress); /* keep_waiting then sets the alarm for a short timeout. */
    return w;
}

void gn_writes_confirm(struct gn_writes_space *sp, struct gn_api_call *call, const struct gn_api_kv_write_request *req)
{
    (void)await_earlier_writes(sp, call, req);
}

void gn_writes_count_replicas(struct gn_writes_space *sp, struct gn_api_call *call,
                              const struct gn_api_kv_count_replicas *req)
{
    struct write *w =
        await_earlier_writes(sp, call, &(struct gn_api_kv_write_request){.wait = req->wait, .timeout_s = WAIT_MAX_S});
    if (!w)
        return;
    w->only_counts = true;
    if (req->timeout_ms > 0 && req->timeout_ms / 1000U < WAIT_MAX_S)
        w->until = gn_os_clock_now() + GN_MS(req->timeout_ms);
}

/* Works like gn_batch_store under the turn that the batch needs. Returns GN_E_STALE if this node lacks that turn. */
static enum gn_err write_batch(struct write *w, struct gn_writes_space *sp, size_t *written,
                               char why[GN_API_DETAIL_MAX])
{
    const struct gn_api_kv_turn turn = gn_batch_turn(w->batch);
    if (turn.len > 0 && !gn_turns_hold(sp->turns, &turn))
        return GN_E_STALE;
    if (turn.len > 0 && w->use.dated_ms == 0) /* If the caller has used a turn too, its earlier date counts. */
        w->use = gn_turns_last_use(sp->turns);
    gn_batch_set_date(w->batch, w->use.dated_ms);
    return gn_batch_store(w->batch, w->versions, written, why, sp->replica);
}

static void store_batch(struct write *w)
{
    struct gn_writes *s = w->writes;
    char why[GN_API_DETAIL_MAX];
    size_t written = 0;
    why[0] = '\0';
    struct gn_writes_space *sp = s->find(s->owner, w->call, &w->space_id);
    if (sp && !admit_write(sp, w->call, w->wanted, true))
        sp = NULL;
    const bool knew_its_turn = gn_batch_turn(w->batch).len > 0;
    enum gn_err err = sp ? write_batch(w, sp, &written, why) : GN_OK;
    if (err == GN_E_STALE && !knew_its_turn) /* This node may have the turn that the plain writes turn out to need. */
        err = write_batch(w, sp, &written, why);
    struct gn_api_kv_turn turn = gn_batch_turn(w->batch);
    turn.timeout_s = w->within_s;
    if (err == GN_E_STALE && !w->is_direct) {
        await_turn(w, sp, &turn);
        return;
    }
    if (err == GN_E_CONFLICT && gn_batch_has_version_condition(w->batch))
        keep_turn_for_retry(sp, turn);
    const bool awaits_disk = err == GN_E_CONFLICT && gn_batch_has_pending_condition(w->batch, sp->replica);
    gn_batch_free(w->batch);
    w->batch = NULL;
    if (sp && !err && (written > 0 || gn_spaces_store_is_pending(s->store))) {
        /* Even if nothing was written, wait for the commit, because the conditions may depend on earlier writes that
         * are not on disk yet. */
        w->wanted = written > 0 ? w->wanted : 0;
        if (w->is_direct)
            gn_api_part(w->call, NULL);
        await_commit(w, sp, written);
        return;
    }
    if (awaits_disk)
        gn_held_read_fail(s->store, w->call, err, why);
    else if (err && *why)
        gn_api_fail(w->call, err, why);
    else if (err)
        gn_spaces_store_fail_call(s->store, w->call, err);
    else if (sp)
        report_written(w);
    gn_alloc_free(s->env->alloc, w);
}

static void store_signed_batch(struct gn_list_node *node)
{
    struct write *w = GN_CONTAINER_OF(node, struct write, waiter.node);
    w->writes->signing_len--;
    if (must_queue(w->writes, w->versions_len))
        queue_write(w);
    else
        store_batch(w);
}

/* Stores a write that has waited for room or for its turn, or fails it with `err`. */
static void resume_write(struct write *w, enum gn_err err, const char *detail)
{
    struct gn_writes *s = w->writes;
    if (err || w->call->gone) {
        gn_batch_free(w->batch);
        gn_api_fail(w->call, err ? err : GN_E_CANCELLED, detail);
    } else if (w->is_batch) {
        store_batch(w);
        return;
    } else {
        struct gn_writes_space *sp = s->find(s->owner, w->call, &w->space_id);
        if (sp)
            store_key(sp, w->call, &w->queued->req, w->queued->del, true);
    }
    gn_alloc_free(NULL, w->queued);
    gn_alloc_free(s->env->alloc, w);
}

static void store_queued_writes(struct gn_writes *s)
{
    for (struct gn_list_node *n; (n = gn_list_first(&s->queue));) {
        struct write *w = GN_CONTAINER_OF(n, struct write, waiter.node);
        if (gn_spaces_store_is_congested(s->store, w->is_batch ? w->versions_len : 1U))
            return;
        gn_list_remove(n);
        s->queue_len--;
        resume_write(w, GN_OK, NULL);
    }
}

void gn_writes_submitted(struct gn_writes *s)
{
    s->is_syncing = gn_spaces_store_is_pending(s->store);
    s->unsubmitted_len = 0;
    GN_LIST_FOR (n, &s->busy) {
        struct gn_writes_space *sp = GN_CONTAINER_OF(n, struct gn_writes_space, busy_node);
        sp->first_syncing = sp->first_unsubmitted;
        sp->first_unsubmitted = 0;
        if (sp->first_syncing && s->is_syncing)
            deliver_writes(sp, UINT64_MAX, gn_spaces_store_last_change(s->store));
    }
    store_queued_writes(s);
}

/* Returns true if earlier writes are about to be pushed, or their pushes still have unsent bytes. */
static bool is_sending_writes(void *owner)
{
    const struct gn_writes *s = owner;
    GN_LIST_FOR (n, &s->spaces) {
        const struct gn_writes_space *sp = GN_CONTAINER_OF(n, struct gn_writes_space, node);
        if (sp->has_undelivered || gn_pushes_are_sending(sp->pushes))
            return true;
    }
    return s->writes_len > 0;
}

static void on_batch_signed(void *data)
{
    struct write *w = data;
    if (w->versions_len >= BULK_MIN)
        gn_batch_queue_add(&w->writes->large_batches, &w->waiter.node);
    else
        store_signed_batch(&w->waiter.node);
}

/* Returns true if a read-only member deletes only keys that it lacks. Such a batch succeeds without any effect. */
static bool is_void_deletion(const struct gn_writes_space *sp, const struct gn_api_kv_batch_request *req)
{
    const struct gn_kv_ticket *ticket = gn_replica_ticket(sp->replica);
    bool is_void = req->deletes_absent_keys && !ticket->can_write && !ticket->is_owner;
    for (size_t i = 0; i < req->len && is_void; i++) {
        const struct gn_api_kv_operation *op = &req->items[i];
        struct gn_kv_entry e;
        const enum gn_err err = op->del ? gn_replica_get(sp->replica, &e, op->key) : GN_E_REFUSED;
        is_void = err == GN_E_NOT_FOUND || (!err && !gn_kv_entry_is_live(&e, gn_os_clock_wall()));
    }
    return is_void;
}

/* A direct caller keeps its own copy of a value for as long as the batch may turn out to need a turn. That would double
 * the memory of the values that wait for a stalled disk, so the mark of such a value's key is checked in advance. */
static void release_caller_of_queued_value(const struct gn_writes_space *sp, struct write *w, struct gn_slice key)
{
    struct gn_kv_entry e;
    if (gn_replica_skim_key(sp->replica, &e, key) == GN_OK && gn_kv_conflict_is_conditional(&e))
        return;
    gn_batch_forgo_turn(w->batch);
    gn_api_part(w->call, NULL);
}

void gn_writes_start_batch(struct gn_writes_space *sp, struct gn_api_call *call,
                           const struct gn_api_kv_batch_request *req)
{
    struct gn_writes *s = sp->writes;
    char why[GN_API_DETAIL_MAX];
    struct gn_batch *batch = NULL;
    if (is_void_deletion(sp, req)) {
        if (req->depends_on_pending)
            gn_held_read_await(s->store, call);
        else
            gn_api_done(call, &(struct gn_api_kv_batch_result){0});
        return;
    }
    if (!admit_write(sp, call, req->wait, false) || !admit_lifetime(sp, call, shortest_lifetime(req)))
        return;
    const enum gn_err err = gn_batch_new(&batch, why, s->env, sp->replica, req);
    struct write *w = err ? NULL : gn_alloc_zeroed(s->env->alloc, 1, sizeof *w + req->len * sizeof *w->versions);
    if (!w) {
        gn_batch_free(batch);
        gn_api_fail(call, err ? err : GN_E_NO_MEMORY, *why ? why : NULL);
        return;
    }
    *w = (struct write){.call = call,
                        .result = {.replicas = 1},
                        .wanted = req->wait,
                        .within_s = req->timeout_s,
                        .use = req->has_turn ? gn_turns_last_use(sp->turns) : (struct gn_turn_use){0},
                        .is_batch = true,
                        .is_direct = req->is_direct,
                        .writes = s,
                        .space_id = req->space,
                        .batch = batch,
                        .versions_len = req->len};
    if (req->is_immediate) { /* Entries that were not signed in advance are signed as they are stored. */
        store_batch(w);
        return;
    }
    if (req->is_direct && req->len == 1 && must_queue(s, 1))
        release_caller_of_queued_value(sp, w, req->items[0].key);
    s->signing_len++;
    gn_batch_sign(batch, on_batch_signed, w);
}

/* ---- Delivering the last writes before the node stops ---- */

/* Returns true if a connected member lacks a local write. Other members are dialled only if no member has the write,
 * because they will otherwise receive it from that member. */
static bool has_unconfirmed_write(const struct gn_writes_space *sp)
{
    const bool is_only_copy = gn_members_have(sp->members, sp->last_written) == 0;
    for (size_t i = 0; i < gn_members_len(sp->members) && !sp->leaving; i++) {
        const struct gn_member *m = gn_members_at(sp->members, i);
        if (m->has < sp->last_written && !m->candidate && m->schedule.failures == 0 && !m->last.refused_there &&
            (is_only_copy || gn_links_connected(gn_host_links(sp->writes->env->host), &m->id)))
            return true;
    }
    return false;
}

static void warn_of_only_copy(const struct gn_writes_space *sp)
{
    if (sp->last_written > 0 && gn_members_len(sp->members) > 0 && gn_members_have(sp->members, sp->last_written) == 0)
        GN_LOG(sp->writes->env->log, GN_LOG_WARN, "spaces.unsent",
               GN_F_ID("space", &gn_replica_ticket(sp->replica)->space));
}

void gn_writes_check_flush(struct gn_writes *s)
{
    void (*done)(void *data) = s->flushed;
    bool must_wait = s->writes_len + s->queue_len > 0;
    if (!done)
        return;
    GN_LIST_FOR (n, &s->spaces)
        must_wait = must_wait || has_unconfirmed_write(GN_CONTAINER_OF(n, struct gn_writes_space, node));
    if (must_wait && gn_os_clock_now() < s->flush_until) {
        gn_alarm_within(s->env->tick, GN_SPACES_SOON);
        return;
    }
    GN_LIST_FOR (n, &s->spaces)
        warn_of_only_copy(GN_CONTAINER_OF(n, struct gn_writes_space, node));
    s->flushed = NULL;
    done(s->flushed_data);
}

void gn_writes_flush(struct gn_writes *s, void (*done)(void *data), void *data)
{
    s->flushed = done;
    s->flushed_data = data;
    s->flush_until = gn_os_clock_now() + GN_MS(FLUSH_MS);
    GN_LIST_FOR (n, &s->spaces) {
        struct gn_writes_space *sp = GN_CONTAINER_OF(n, struct gn_writes_space, node);
        sp->bulk_change = sp->last_written > sp->bulk_change ? sp->last_written : sp->bulk_change;
        request_delivery(sp);
    }
    gn_spaces_store_commit_soon(s->store);
    gn_writes_check_flush(s);
}

/* ---- Startup and shutdown ---- */

struct gn_writes_space *gn_writes_add(struct gn_writes *s, const struct gn_writes_parts *parts)
{
    struct gn_writes_space *sp = gn_alloc_zeroed(s->env->alloc, 1, sizeof *sp);
    if (!sp)
        return NULL;
    *sp = (struct gn_writes_space){.writes = s,
                                   .replica = parts->replica,
                                   .members = parts->members,
                                   .pushes = parts->pushes,
                                   .announce = parts->announce,
                                   .turns = parts->turns,
                                   .progress = parts->progress};
    gn_list_push_back(&s->spaces, &sp->node);
    return sp;
}

void gn_writes_leave(struct gn_writes_space *sp)
{
    sp->leaving = true;
    gn_writes_finish_committed(sp->writes);
    check_awaiting(sp->writes, sp);
}

void gn_writes_remove(struct gn_writes_space *sp)
{
    if (!sp)
        return;
    gn_list_remove(&sp->node);
    gn_list_remove(&sp->busy_node);
    gn_alloc_free(sp->writes->env->alloc, sp);
}

struct gn_writes *gn_writes_new(const struct gn_spaces_env *env, struct gn_spaces_store *store, gn_writes_find_fn find,
                                void *owner)
{
    struct gn_writes *s = gn_alloc_zeroed(env->alloc, 1, sizeof *s);
    if (!s)
        return NULL;
    *s = (struct gn_writes){.env = env, .store = store, .find = find, .owner = owner};
    gn_list_init(&s->spaces);
    gn_list_init(&s->busy);
    gn_list_init(&s->awaiting);
    gn_list_init(&s->queue);
    gn_batch_queue_init(&s->large_batches, env->group, is_sending_writes, store_signed_batch, s);
    return s;
}

void gn_writes_close(struct gn_writes *s)
{
    gn_batch_queue_close(&s->large_batches);
    store_queued_writes(s);
    gn_writes_finish_committed(s);
    check_awaiting(s, NULL);
}

void gn_writes_free(struct gn_writes *s)
{
    if (s)
        gn_alloc_free(s->env->alloc, s);
}
