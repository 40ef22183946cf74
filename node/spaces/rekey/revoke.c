/* node/spaces/rekey/revoke.c - the steps of a revocation on the owner's node, and the offer of uncollected entries. */
#include "node/spaces/rekey/revoke.h"

#include <stdio.h>
#include <string.h>

#include "base/check.h"
#include "base/os_clock.h"
#include "node/spaces/rekey/revoked_writers.h"
#include "node/spaces/replica/recheck.h"
#include "rpc/api/spaces.h"

/* A revocation step stops waiting when none of the members that it waits for has sent anything for this long. */
#define QUIET GN_SECONDS(8)
#define STEP_MAX GN_SECONDS(60) /* Maximum duration of one revocation step, even if a member keeps sending. */
/* Time to wait after a restart, so that members that joined while this node was stopped can be discovered. */
#define DISCOVERY GN_SECONDS(4)
/* Maximum time in seconds to wait for an offline member. A member that is offline for longer must join the space
 * again anyway. */
#define PENDING_S GN_KV_MARK_S
#define REFUSAL_MAX GN_SECONDS(60) /* A member that refuses to sync for this long has left the space. */
#define NOTE_NAME_MAX 17U
#define NOTE_FORMAT 1U
#define SAVED_MAX 2000U /* A restart forgets further pending members, whose entries then become conflicts. */
#define NOTE_MAX (2U + 8U + SAVED_MAX * GN_ID_BYTES)
static_assert(NOTE_MAX <= GN_SPACE_INFO_MAX, "the pending members must fit into a note");

enum step {
    SYNCING,    /* Step 1: syncing with the members before the writer's permission to write is suspended. */
    COLLECTING, /* Step 3: collecting entries from all pending members, including the writer's own node. */
    WAITING,    /* Waiting for the members that were unreachable during step 3. */
};

struct revocation {
    struct gn_list_node node;
    struct gn_revocations *all;
    struct gn_id writer;
    struct gn_writer_scan scan;
    enum step step;
    struct gn_api_call *call; /* The API call that is waiting for the result, or NULL. */
    bool force;
    bool unsaved;
    bool surveyed;          /* True if the initial sync (step 1) has run since the node started. */
    bool missed_writer;     /* True if the initial sync did not fetch all entries of the writer's own node. */
    uint64_t lost;          /* Value of gn_spaces_store_lost when the call began. */
    gn_time_us started_at;  /* When the revocation was started or resumed. */
    gn_time_us step_at;     /* When the current step began. */
    gn_time_us progress_at; /* When a member that the step is waiting for last sent data. */
    /* Time at which this node finished signing the writer's entries again with a replacement key (the heir key), or
     * 0 until then. */
    gn_time_us signed_at;
    gn_time_us rtt;           /* The longest round-trip time among the members that the step is waiting for. */
    gn_time_us refused_since; /* Since when all pending members have refused to sync, or 0. */
    gn_wall_s deadline;       /* When the revocation stops waiting for pending members. */
    struct gn_id pending[GN_MEMBERS_KNOWN_MAX];
    size_t pending_len;
};

struct gn_revocations {
    const struct gn_spaces_env *env;
    struct gn_spaces_store *store;
    struct gn_replica *replica;
    struct gn_members *members;
    struct gn_list list;
    /* When the space was loaded from disk, or 0 if it was created or joined after the node started. */
    gn_time_us loaded_at;
    bool offers_again; /* True if the members must be synced after the running check of all entries. */
};

/* ---- The list of revocations ---- */

static struct revocation *find_revocation(const struct gn_revocations *all, const struct gn_id *writer)
{
    GN_LIST_FOR (n, &all->list) {
        struct revocation *r = GN_CONTAINER_OF(n, struct revocation, node);
        if (gn_id_eq(&r->writer, writer))
            return r;
    }
    return NULL;
}

static void begin_step(struct revocation *r, enum step step)
{
    r->step = step;
    r->step_at = r->progress_at = gn_os_clock_now();
    gn_alarm_within(r->all->env->tick, GN_SPACES_SOON);
}

static struct revocation *add_revocation(struct gn_revocations *all, const struct gn_id *writer, enum step step)
{
    struct revocation *r = gn_alloc_zeroed(all->env->alloc, 1, sizeof *r);
    if (!r)
        return NULL;
    r->all = all;
    r->writer = r->scan.writer = *writer;
    r->started_at = gn_os_clock_now();
    begin_step(r, step);
    gn_list_push_back(&all->list, &r->node);
    return r;
}

static void remove_revocation(struct revocation *r)
{
    GN_CHECK(!r->call);
    gn_list_remove(&r->node);
    gn_alloc_free(r->all->env->alloc, r);
}

static const struct gn_kv_grant *grant_of(const struct revocation *r)
{
    return gn_kv_writers_find(gn_replica_writers(r->all->replica), &r->writer);
}

/* ---- Members from which entries must still be collected ---- */

/* Returns the member's index in r->pending, or r->pending_len if the member is not pending. */
static size_t pending_index(const struct revocation *r, const struct gn_id *member)
{
    size_t i = 0;
    while (i < r->pending_len && !gn_id_eq(&r->pending[i], member))
        i++;
    return i;
}

static bool is_pending(const struct revocation *r, const struct gn_id *member)
{
    return pending_index(r, member) < r->pending_len;
}

static void remove_pending(struct revocation *r, size_t i)
{
    r->pending[i] = r->pending[--r->pending_len];
    r->unsaved = true;
}

static bool is_writers_node(const struct revocation *r, const struct gn_id *member)
{
    const struct gn_member *m = gn_members_record(r->all->members, member);
    return m && gn_id_eq(&m->writer, &r->writer);
}

static bool has_departed(const struct gn_member *m)
{
    return (m->flags & (GN_ROSTER_REMOVED | GN_ROSTER_FORGOTTEN)) != 0;
}

static void list_pending(struct revocation *r)
{
    r->deadline = gn_os_clock_wall() + PENDING_S;
    r->unsaved = true;
    r->pending_len = 0;
    for (size_t i = gn_members_known_len(r->all->members); i-- > 0;) {
        const struct gn_member *m = gn_members_record_at(r->all->members, i);
        if (!has_departed(m))
            r->pending[r->pending_len++] = m->id;
    }
}

/* Removes the revoked writer's own node from the pending members. Returns true if that node was still pending. */
static bool exclude_writers_node(struct revocation *r)
{
    const size_t before = r->pending_len;
    for (size_t i = r->pending_len; i-- > 0;)
        if (is_writers_node(r, &r->pending[i]))
            remove_pending(r, i);
    return r->pending_len < before;
}

/* ---- The saved state of a revocation: format u8 | collecting u8 | deadline u64 | ids of pending members ---- */

static void note_name(char out[NOTE_NAME_MAX], const struct gn_id *writer)
{
    char id[GN_ID_TEXT_LEN + 1U];
    gn_id_print(id, writer);
    (void)snprintf(out, NOTE_NAME_MAX, "r:%.14s", id);
}

/* Writes the state of the revocation to the open batch. */
static enum gn_err write_note(const struct revocation *r)
{
    char name[NOTE_NAME_MAX];
    uint8_t *bytes = gn_alloc_resize(r->all->env->alloc, NULL, NOTE_MAX);
    struct gn_writer w;
    if (!bytes)
        return GN_E_NO_MEMORY;
    gn_writer_init(&w, bytes, NOTE_MAX);
    gn_writer_u8(&w, NOTE_FORMAT);
    gn_writer_u8(&w, r->step == COLLECTING);
    gn_writer_u64(&w, r->deadline);
    for (size_t i = 0; i < r->pending_len && i < SAVED_MAX; i++)
        gn_writer_bytes(&w, r->pending[i].b, GN_ID_BYTES);
    note_name(name, &r->writer);
    const enum gn_err err = gn_replica_set_urgent_note(r->all->replica, name, gn_slice_of(bytes, w.len));
    gn_alloc_free(r->all->env->alloc, bytes);
    return err;
}

static enum gn_err save_revocation(struct revocation *r)
{
    enum gn_err err = write_note(r);
    if (!err)
        err = gn_replica_commit_rights(r->all->replica);
    r->unsaved = err != GN_OK;
    return err;
}

/* Resumes the revocation of `writer` from its saved state. If there is no saved state, a different owner started the
 * revocation and is responsible for finishing it. */
static enum gn_err load_revocation(struct gn_revocations *all, const struct gn_id *writer)
{
    char name[NOTE_NAME_MAX];
    struct gn_slice note;
    struct gn_reader in;
    note_name(name, writer);
    if (gn_replica_note(all->replica, &note, name))
        return GN_OK;
    gn_reader_init(&in, note);
    if (gn_reader_u8(&in) != NOTE_FORMAT)
        return GN_OK;
    struct revocation *r = add_revocation(all, writer, gn_reader_u8(&in) ? COLLECTING : WAITING);
    if (!r)
        return GN_E_NO_MEMORY;
    r->deadline = gn_reader_u64(&in);
    while (gn_reader_left(&in) >= GN_ID_BYTES && r->pending_len < SAVED_MAX)
        gn_reader_copy(&in, r->pending[r->pending_len++].b, GN_ID_BYTES);
    return GN_OK;
}

/* Resumes a revocation that an earlier release started but did not finish. The writer may have been able to backdate
 * entries since then, so no more entries are collected from members. */
static enum gn_err resume_old_revocation(struct gn_revocations *all, const struct gn_id *writer)
{
    struct revocation *r = add_revocation(all, writer, WAITING);
    if (!r)
        return GN_E_NO_MEMORY;
    r->unsaved = write_note(r) != GN_OK;
    r->unsaved |= gn_replica_freeze(all->replica, &r->scan) != GN_OK;
    return GN_OK;
}

enum gn_err gn_revocations_load(struct gn_revocations *all)
{
    const struct gn_kv_writers *writers = gn_replica_writers(all->replica);
    enum gn_err err = GN_OK;
    all->loaded_at = gn_os_clock_now();
    for (size_t i = 0; i < writers->len && !err && gn_replica_ticket(all->replica)->is_owner; i++) {
        const struct gn_kv_grant g = writers->items[i];
        if (gn_kv_grant_is_frozen(&g))
            err = load_revocation(all, &g.writer);
        else if (gn_kv_grant_has_past(&g))
            err = resume_old_revocation(all, &g.writer);
    }
    return err;
}

/* ---- The waiting API call ---- */

static struct gn_api_call *take_call(struct revocation *r)
{
    struct gn_api_call *call = r->call;
    r->call = NULL;
    if (call)
        call->cancel = NULL;
    return call;
}

/* Fails the waiting call with the message `why`, which may be NULL. Frees the revocation if it has not suspended the
 * writer's permission yet. */
static void fail_revocation(struct revocation *r, enum gn_err err, const char *why)
{
    struct gn_api_call *call = take_call(r);
    if (r->step == SYNCING)
        remove_revocation(r);
    if (call)
        gn_api_fail(call, err, why && *why ? why : NULL);
}

static void on_revocation_cancel(struct gn_api_call *call)
{
    fail_revocation(call->work, GN_E_CANCELLED, NULL);
}

/* Notes the progress of a member for which the current step is waiting. */
static void await_member(struct revocation *r, const struct gn_member *m)
{
    r->progress_at = gn_time_max(r->progress_at, m->heard_at);
    r->rtt = gn_time_max(r->rtt, m->rtt);
}

static bool is_step_expired(const struct revocation *r)
{
    const gn_time_us now = gn_os_clock_now();
    return now - r->progress_at > QUIET + 3U * r->rtt || now - r->step_at > STEP_MAX;
}

/* ---- Steps 1 and 2: sync with the members, then freeze the grant ---- */

struct survey {
    size_t known, synced;
    bool knows_writers_node, has_writers_entries;
    bool writer_is_sending; /* True if the writer's node was reached, but no session with it has completed. */
};

static struct survey survey_members(struct revocation *r)
{
    struct survey s = {0};
    for (size_t i = 0; i < gn_members_known_len(r->all->members); i++) {
        const struct gn_member *m = gn_members_record_at(r->all->members, i);
        if (!m->is_active && !m->schedule.meeting && m->last.began_at < r->started_at)
            continue;
        const bool synced = m->last.began_at >= r->started_at && !m->last.cut;
        const bool is_writer = gn_id_eq(&m->writer, &r->writer);
        s.known++;
        s.synced += synced;
        s.knows_writers_node |= is_writer;
        s.has_writers_entries |= is_writer && synced && m->last.refused_here == GN_KV_REFUSALS;
        s.writer_is_sending |= is_writer && !synced && m->schedule.meeting && m->heard_at >= r->started_at;
        if (!synced)
            await_member(r, m);
        /* The requested sync may have given way to one that began before the revocation. */
        if (!synced && !m->schedule.meeting && !m->schedule.behind)
            gn_members_want(r->all->members, &m->id, false);
    }
    return s;
}

/* Returns the message with which the revocation is refused, or NULL if it may proceed. */
static const char *why_refuse(const struct revocation *r, const struct survey *s)
{
    if (gn_members_why_incomplete(r->all->members) == GN_KV_REFUSED_SPACE)
        return "the writer was not revoked, because this replica is full and cannot store all of the writer's entries. "
               "Raise 'spaces-max' or free disk space, or use --erase or --force";
    if (s->writer_is_sending)
        return "the writer was not revoked, because its node has not finished sending entries. Try again, or use "
               "--force to discard the entries that no other member has";
    if (s->known > 0 && s->synced == 0)
        return "the writer was not revoked, because no member is reachable and this node may lack entries of the "
               "writer. Try again when a member is online, or use --force to discard the entries that only the "
               "writer's node has";
    return NULL;
}

static void freeze_writer(struct revocation *r)
{
    struct gn_revocations *all = r->all;
    /* A writer that keeps sending entries must not delay its revocation for ever. */
    if (gn_os_clock_now() - r->step_at < STEP_MAX && gn_replica_scan_writer(all->replica, &r->scan) == GN_E_AGAIN) {
        gn_alarm_at(all->env->tick, gn_os_clock_now() + GN_SPACES_SOON);
        return;
    }
    list_pending(r);
    begin_step(r, COLLECTING);
    enum gn_err err = write_note(r);
    if (!err)
        err = gn_replica_freeze(all->replica, &r->scan);
    r->unsaved = err != GN_OK;
    if (!gn_kv_grant_is_frozen(grant_of(r)))
        r->step = SYNCING;
    if (err)
        fail_revocation(r, err, gn_spaces_store_error(all->store));
}

static void tick_syncing(struct revocation *r)
{
    if (gn_kv_grant_is_frozen(grant_of(r))) { /* Another owner has revoked the writer, too. */
        list_pending(r);
        (void)exclude_writers_node(r);
        begin_step(r, COLLECTING);
        return;
    }
    const struct survey s = survey_members(r);
    const gn_time_us loaded_at = r->all->loaded_at;
    const bool discovering = !s.knows_writers_node && loaded_at && gn_os_clock_now() - loaded_at < DISCOVERY;
    if (discovering || (s.synced < s.known && !is_step_expired(r)))
        return;
    r->surveyed = true;
    r->missed_writer = !s.has_writers_entries;
    const char *why = r->force ? NULL : why_refuse(r, &s);
    if (why)
        fail_revocation(r, GN_E_REFUSED, why);
    else
        freeze_writer(r);
}

/* ---- Entries that no owner has collected from this node ---- */

static bool has_frozen_writer(const struct gn_kv_writers *writers)
{
    for (size_t i = 0; i < writers->len; i++)
        if (gn_kv_grant_is_frozen(&writers->items[i]))
            return true;
    return false;
}

bool gn_revocations_has_uncollected(const struct gn_revocations *all)
{
    for (size_t i = 0; i < gn_members_len(all->members); i++) {
        const struct gn_member *m = gn_members_at(all->members, i);
        if (m->schedule.reach == GN_MEMBER_REACHED && m->last.refused_revoked)
            return has_frozen_writer(gn_replica_writers(all->replica));
    }
    return false;
}

/* Syncs with each owner that has not refused the entries since `since`. Returns false if there is no such owner. The
 * issuer of this node's ticket counts as an owner until a sync has revealed its key. */
static bool offer_to_owners(struct gn_members *members, gn_time_us since)
{
    bool has_offered = false;
    for (size_t i = 0; i < gn_members_known_len(members); i++) {
        const struct gn_member *m = gn_members_record_at(members, i);
        const bool may_collect = ((m->flags & GN_ROSTER_OWNER) || m->schedule.must_sync) && !has_departed(m);
        if (!may_collect || (m->last.refused_revoked && !m->last.cut && m->last.began_at >= since))
            continue;
        gn_members_require_sync(members, m);
        has_offered = true;
    }
    return has_offered;
}

static void handle_refusal(struct gn_revocations *all, const struct gn_member_sync *sync)
{
    const struct gn_kv_writers *writers = gn_replica_writers(all->replica);
    const gn_time_us checked_at = gn_recheck_ended_at(all->replica);
    const uint64_t grants = gn_kv_writers_mark(writers);
    if (!has_frozen_writer(writers) || gn_recheck_has_abandoned(all->replica, grants) ||
        sync->refused_here == GN_KV_REFUSED_SPACE)
        return;
    if (gn_replica_is_checking(all->replica) || sync->began_at < checked_at) {
        all->offers_again = true; /* The refusal may concern only entries that the check removes anyway. */
    } else if (!offer_to_owners(all->members, checked_at)) {
        gn_recheck_abandon(all->replica, grants);
    }
    gn_alarm_within(all->env->tick, GN_SPACES_SOON);
}

/* ---- Steps 3 and 4: collect the writer's entries, then end the grant ---- */

gn_wall_s gn_revocations_collects_until(const struct gn_revocations *all, const struct gn_id *writer,
                                        const struct gn_id *member)
{
    const struct revocation *r = find_revocation(all, writer);
    const bool collects = r && is_pending(r, member) && gn_kv_grant_is_frozen(grant_of(r)) &&
                          (r->step == COLLECTING || !is_writers_node(r, member));
    return collects ? gn_time_sub(r->deadline, PENDING_S) : 0;
}

/* A revocation stops waiting for a member after a sync that meets three conditions. The member knew of the
 * revocation before it compared entries, it had nothing left to deliver, and it stored the re-signed entries. Only a
 * sync that this node started guarantees the first condition. */
void gn_revocations_synced(struct gn_revocations *all, const struct gn_id *member, const struct gn_member_sync *sync)
{
    if (sync->refused_revoked)
        handle_refusal(all, sync);
    GN_LIST_FOR (n, &all->list) {
        struct revocation *r = GN_CONTAINER_OF(n, struct revocation, node);
        const size_t i = pending_index(r, member);
        gn_alarm_within(all->env->tick, GN_SPACES_SOON);
        if (i == r->pending_len || !r->signed_at)
            continue;
        r->progress_at = gn_os_clock_now();
        if (r->step == WAITING && is_writers_node(r, member))
            remove_pending(r, i);
        else if (!sync->initiated || sync->began_at < r->signed_at || sync->adopted > 0 || sync->cut)
            gn_members_want(all->members, member, false);
        else if (!sync->refused_there && sync->refused_here == GN_KV_REFUSALS)
            remove_pending(r, i);
    }
}

/* In a large space, the pending members become active in turn. Returns true if a member still waits for a slot. */
static bool activate_pending(const struct revocation *r)
{
    for (size_t i = gn_members_known_len(r->all->members); i-- > 0;) {
        const struct gn_member *m = gn_members_record_at(r->all->members, i);
        const bool is_due = m->schedule.begun_at < r->started_at ||
                            (m->schedule.behind && !m->schedule.meeting && m->schedule.failures == 0);
        if (!m->is_active && is_due && !has_departed(m) && is_pending(r, &m->id) &&
            !gn_members_activate_now(r->all->members, m))
            return true;
    }
    return false;
}

static bool is_collecting(struct revocation *r)
{
    gn_members_widen(r->all->members);
    bool waits = activate_pending(r);
    for (size_t i = 0; i < gn_members_len(r->all->members); i++) {
        const struct gn_member *m = gn_members_at(r->all->members, i);
        const bool was_awaited = r->surveyed && m->listed_at < r->signed_at;
        if (!is_pending(r, &m->id) || (was_awaited && m->heard_at < r->started_at))
            continue; /* The initial sync has already waited for a silent member. */
        await_member(r, m);
        waits = true;
    }
    return waits && !is_step_expired(r);
}

static void finish_collecting(struct revocation *r)
{
    struct gn_api_space_revoked report = {.writer_unreached = exclude_writers_node(r)};
    report.pending = r->pending_len;
    report.writer_unreached |= r->missed_writer;
    begin_step(r, WAITING);
    enum gn_err err = save_revocation(r);
    if (err) {
        fail_revocation(r, err, gn_spaces_store_error(r->all->store));
        return;
    }
    GN_LOG(r->all->env->log, report.writer_unreached ? GN_LOG_WARN : GN_LOG_INFO, "spaces.revoked",
           GN_F_ID("writer", &r->writer), GN_F_U64("pending", report.pending),
           GN_F_BOOL("writer_unreached", report.writer_unreached));
    struct gn_api_call *call = take_call(r);
    if (call)
        gn_api_done(call, &report);
}

/* Returns true if no pending member is left in the space. One refusal proves nothing, because a busy member refuses
 * too. */
static bool have_all_left(struct revocation *r)
{
    const gn_time_us now = gn_os_clock_now();
    const struct gn_member *earliest = NULL;
    for (size_t i = 0; i < r->pending_len; i++) {
        const struct gn_member *m = gn_members_record(r->all->members, &r->pending[i]);
        if (!m || m->schedule.reach != GN_MEMBER_REFUSING) {
            r->refused_since = 0;
            return false;
        }
        earliest = earliest && earliest->refused_at < m->refused_at ? earliest : m;
    }
    r->refused_since = r->refused_since ? r->refused_since : now;
    if (!earliest || earliest->refused_at >= r->refused_since + REFUSAL_MAX)
        return true;
    if (now >= r->refused_since + REFUSAL_MAX)
        gn_members_want(r->all->members, &earliest->id, true);
    return false;
}

static void tick_waiting(struct revocation *r)
{
    if (have_all_left(r) || gn_host_wall_past(r->all->env->host) > r->deadline)
        /* An error is ignored, because ending the writer's permission is repeated after a restart. */
        (void)!gn_replica_end_grant(r->all->replica, &r->writer);
    else if (r->unsaved)
        (void)!save_revocation(r);
}

static void tick_revocation(struct revocation *r)
{
    if (grant_of(r)->until == 0) { /* The grant has been ended or the writer was erased, so nothing is left to do. */
        struct gn_api_call *call = take_call(r);
        remove_revocation(r);
        if (call)
            gn_api_done(call, &(struct gn_api_space_revoked){0});
        return;
    }
    if (r->step == SYNCING) {
        tick_syncing(r);
        return;
    }
    if (!r->signed_at && gn_replica_is_checking(r->all->replica)) {
        if (r->call && gn_spaces_store_lost(r->all->store) != r->lost)
            fail_revocation(
                r, GN_E_NO_SPACE,
                "the writer is revoked, but this node could not store the writer's entries under the owner's "
                "signature. Free disk space or raise 'spaces-max', and the node will complete the revocation");
        return;
    }
    if (!r->signed_at) {
        r->signed_at = gn_os_clock_now();
        begin_step(r, r->step);
        for (size_t i = 0; i < r->pending_len; i++)
            gn_members_want(r->all->members, &r->pending[i], true);
    }
    if (r->step == WAITING && !r->call)
        tick_waiting(r);
    else if (!is_collecting(r))
        finish_collecting(r);
}

void gn_revocations_tick(struct gn_revocations *all)
{
    if (all->offers_again && !gn_replica_is_checking(all->replica)) {
        all->offers_again = false;
        gn_replica_request_sync(all->replica);
    }
    GN_LIST_FOR_SAFE (n, after, &all->list) {
        struct revocation *r = GN_CONTAINER_OF(n, struct revocation, node);
        if (r->call)
            gn_members_widen(all->members);
        tick_revocation(r);
    }
}

/* In a large space, the writer's own nodes may be inactive. They get up to half of the slots. */
static void activate_sources(struct gn_members *members, const struct gn_id *writer)
{
    size_t added = 0;
    for (size_t i = gn_members_known_len(members); i-- > 0 && added < GN_MEMBERS_MAX / 2U;) {
        const struct gn_member *m = gn_members_record_at(members, i);
        if (gn_id_eq(&m->writer, writer) && !has_departed(m))
            added += gn_members_activate_now(members, m);
    }
    gn_members_widen(members);
}

static void begin_survey(struct revocation *r)
{
    struct gn_members *members = r->all->members;
    r->lost = gn_spaces_store_lost(r->all->store);
    begin_step(r, r->step);
    activate_sources(members, &r->writer);
    for (size_t i = 0; i < gn_members_len(members); i++)
        gn_members_want(members, &gn_members_at(members, i)->id, true);
}

void gn_revocations_force(struct gn_revocations *all, const struct gn_id *writer)
{
    struct revocation *r = find_revocation(all, writer) ? NULL : add_revocation(all, writer, SYNCING);
    if (!r)
        return;
    r->force = true;
    begin_survey(r);
}

void gn_revocations_start(struct gn_revocations *all, struct gn_api_call *call, const struct gn_id *writer, bool force)
{
    struct revocation *r = find_revocation(all, writer);
    if (r && r->call) {
        gn_api_fail(call, GN_E_IN_USE, "another request is already revoking this writer");
        return;
    }
    r = r ? r : add_revocation(all, writer, SYNCING);
    if (!r) {
        gn_api_fail(call, GN_E_NO_MEMORY, NULL);
        return;
    }
    r->call = call;
    r->force = force;
    call->work = r;
    call->cancel = on_revocation_cancel;
    begin_survey(r);
}

/* ---- Startup and shutdown ---- */

struct gn_revocations *gn_revocations_new(const struct gn_spaces_env *env, struct gn_spaces_store *store,
                                          struct gn_replica *replica, struct gn_members *members)
{
    struct gn_revocations *all = gn_alloc_zeroed(env->alloc, 1, sizeof *all);
    if (!all)
        return NULL;
    *all = (struct gn_revocations){.env = env, .store = store, .replica = replica, .members = members};
    gn_list_init(&all->list);
    return all;
}

void gn_revocations_close(struct gn_revocations *all)
{
    GN_LIST_FOR_SAFE (n, after, &all->list)
        fail_revocation(GN_CONTAINER_OF(n, struct revocation, node), GN_E_CLOSED, NULL);
}

void gn_revocations_free(struct gn_revocations *all)
{
    if (!all)
        return;
    GN_LIST_FOR_SAFE (n, after, &all->list)
        remove_revocation(GN_CONTAINER_OF(n, struct revocation, node));
    gn_alloc_free(all->env->alloc, all);
}
