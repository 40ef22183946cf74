/* node/folders/folder.c - one synced folder of this node.
 *
 * Every event leads to update_folder, which compares the wanted situation with the present one and acts on the
 * difference. This file collects the facts about the folder, and state.c decides the state from those facts.
 */
#include "node/folders/folder.h"

#include <errno.h>
#include <sodium.h>
#include <stdio.h>
#include <unistd.h>

#include "base/check.h"
#include "base/os_clock.h"
#include "base/os_file.h"
#include "node/folders/delivery.h"
#include "node/folders/index.h"
#include "node/folders/lineage.h"
#include "node/folders/place.h"
#include "node/loop/loop.h"
#include "node/spaces/spaces.h"
#include "node/spaces/sync/first_sync.h"

#define IDLE_TICK GN_SECONDS(1)
#define BUSY_TICK GN_MS(50)
#define RESTART_AFTER GN_SECONDS(5)
#define STATUS_WAIT GN_SECONDS(3)  /* A request for the status waits this long for the members' reports. */
#define HISTORY_WAIT GN_MINUTES(2) /* A takeover waits this long until the new space has the history. */
#define WAITERS_MAX 64U
#define KEEPS_UP_AFTER GN_SECONDS(10)
#define NOTE_READY "was-ready" /* This note of the space has one byte, the format 1. */
#define MARKER_MAX 1024U

/* A call that is finished with the folder's description. */
struct waiter {
    struct gn_api_call *call;
    gn_time_us since;    /* When the members were asked, or 0 if the call waits for the next worker to start. */
    const char *warning; /* A static sentence, the folder's `warning`, or NULL. */
    bool has_started_scan;
};

struct gn_synced_folder {
    const struct gn_folders_env *env;
    struct gn_id id;
    struct gn_folders_settings settings;
    struct gn_attachment *space;
    struct gn_probes *probes;
    struct gn_folders_delivery *delivery;
    struct gn_group group; /* The worker holds the group. */
    struct gn_alarm update;
    char db_path[PATH_MAX];

    struct gn_folders_worker *worker; /* NULL unless the thread exists. */
    struct gn_folders_index *index;   /* `index` and `contents` are NULL while the worker is stopping. */
    struct gn_folders_contents *contents;
    struct gn_folders_settings worker_settings; /* The worker borrows these. */
    bool worker_writes;
    uint64_t worker_removed_ms;
    gn_time_us worker_started_at;

    bool is_new;       /* True from adding or joining until the first worker starts. */
    bool was_joined;   /* True if the folder was added or joined since the node started. */
    bool was_ready;    /* True if gn_synced_folder_is_behind has ever found the folder up to date. */
    bool is_successor; /* True if the folder has received its database from a takeover since the node started. */
    bool is_restored;  /* True if the folder has no database, and waits for the user to resume it. */
    enum gn_err err;   /* Why the last worker could not start or has ended. */
    char fault[GN_API_DETAIL_MAX];
    gn_time_us restart_at, repair_due;
    gn_time_us first_caught_up_at, last_caught_up_at; /* When the disk had all known changes, or 0. */
    struct gn_folder_status last;                     /* The last status of a worker. */
    uint64_t received, sent;                          /* Bytes that earlier workers have transferred. */
    enum gn_folders_state logged;                     /* The last lasting state that was written to the log. */
    uint64_t logged_damage, logged_conflicts;         /* The counts of `last` that the log has seen. */
    bool logged_repair;
    struct waiter waiters[WAITERS_MAX];
    size_t waiters_len;
    char warning[512]; /* Names the unsent files of the last forced deselection. */

    bool forget;            /* The database is deleted when no worker uses it. */
    struct gn_id successor; /* The folder that gets the database instead, or zero. */
};

static void update_soon(void *data)
{
    gn_alarm_soon(&((struct gn_synced_folder *)data)->update);
}

/* ---- The state ---- */

/* A snapshot of this member alone. */
struct local {
    struct gn_attachment_view space;
    struct gn_folders_worker_view worker; /* Zeroed unless the engine is running. */
    struct gn_folders_local own;
};

static bool has_unseen_input(const struct gn_synced_folder *f, const struct local *l)
{
    if (l->worker.is_stale || l->space.has_unread || gn_folders_index_is_busy(f->index))
        return true;
    return gn_folders_index_awaits_sync(f->index) && gn_probes_may_reach_member(f->probes);
}

static bool is_dropping_files(const struct gn_synced_folder *f)
{
    return gn_folders_delivery_has_request(f->delivery) || gn_folders_delivery_is_departing(f->delivery);
}

static bool is_established(const struct gn_synced_folder *f)
{
    return f->was_ready || f->first_caught_up_at;
}

static void examine_folder(struct gn_synced_folder *f, struct local *l)
{
    *l = (struct local){0};
    gn_attachment_view(f->space, &l->space);
    struct gn_folders_local_facts facts = {.is_restored = f->is_restored,
                                           .is_paused = f->settings.paused,
                                           .is_removed = l->space.is_removed,
                                           .is_partial = f->settings.only_len > 0,
                                           .is_dropping_files = is_dropping_files(f),
                                           .start_error = f->err ? f->fault : NULL,
                                           .receive_error = *l->space.fault ? l->space.fault : NULL};
    const bool is_running = f->index && !f->is_restored && !f->settings.paused && !f->worker_settings.paused;
    if (is_running) {
        gn_folders_worker_view(f->worker, &l->worker);
        f->last = l->worker.status;
        facts.engine = &f->last;
        facts.has_unseen_input = has_unseen_input(f, l);
        if (l->worker.problems)
            facts.problem_cause = l->worker.problems->cause;
        if (*gn_folders_index_fault(f->index))
            facts.publish_error = gn_folders_index_fault(f->index);
    }
    l->own = gn_folders_state_local(&facts);
}

static struct gn_probe_report make_report(const struct gn_synced_folder *f, const struct local *l)
{
    return (struct gn_probe_report){.mark = l->space.mark,
                                    .state = is_dropping_files(f) ? GN_FOLDERS_SYNCING : l->own.state,
                                    .cause = l->own.cause,
                                    .is_departing = gn_folders_delivery_is_departing(f->delivery),
                                    .is_established = is_established(f)};
}

static void report_own_state(void *data, struct gn_probe_report *out)
{
    struct local l;
    examine_folder(data, &l);
    *out = make_report(data, &l);
    if (l.own.is_settling) {
        out->state = GN_FOLDERS_SYNCING;
        out->cause = GN_FOLDERS_CAUSE_UNKNOWN;
    }
}

static bool member_lacks_rekey(void *data, const struct gn_id *member)
{
    return gn_attachment_lacks_rekey(((const struct gn_synced_folder *)data)->space, member);
}

static bool refuses_member(void *data, const struct gn_id *peer)
{
    return gn_attachment_refuses(((const struct gn_synced_folder *)data)->space, peer);
}

/* Gets the name from the member's ticket, which is "" for a reader. */
static void name_member(const struct gn_synced_folder *f, char out[GN_KV_GRANT_NAME_MAX + 1U], const struct gn_id *id)
{
    const struct gn_member *m = gn_members_find(gn_attachment_members(f->space), id);
    const struct gn_slice name = !m                             ? gn_slice_str("")
                                 : gn_id_eq(&m->writer, &f->id) ? gn_slice_str("owner")
                                                                : gn_attachment_writer_name(f->space, &m->writer);
    (void)snprintf(out, GN_KV_GRANT_NAME_MAX + 1U, "%.*s", (int)name.len, (const char *)name.data);
}

static bool lacks_source(const struct gn_synced_folder *f)
{
    const struct gn_first_sync *first_sync = gn_spaces_first_sync(f->env->spaces, &f->id);
    return first_sync && gn_first_sync_lacks_source(first_sync);
}

/* Combines the local state with the members' reports, and explains the result in `detail`. */
static enum gn_folders_state describe_state(const struct gn_synced_folder *f, const struct local *l, gn_time_us since,
                                            struct gn_synced_folder_texts *texts, struct gn_id *blocked_by)
{
    struct gn_folders_facts facts = {.local = l->own,
                                     .pending = f->last.pending,
                                     .undelivered = f->last.undelivered,
                                     .unsent_names = gn_folders_delivery_unsent_names(f->delivery),
                                     .lacks_source = lacks_source(f),
                                     .held = f->last.held,
                                     .is_owner = l->space.is_owner,
                                     .was_repaired = f->last.was_repaired,
                                     .is_polling = f->last.polling};
    gn_probes_summarize(f->probes, &facts.members, l->space.mark, since);
    const struct gn_folders_decision decision = gn_folders_state_decide(&facts);

    char member[GN_NAMES_LABEL_MAX], ticket[GN_KV_GRANT_NAME_MAX + 1U];
    const struct gn_id *lagging = facts.members.waiting ? &facts.members.waiting_for : &facts.members.stuck;
    name_member(f, ticket, lagging);
    (void)gn_names_label(f->env->names, member, lagging, ticket);
    gn_folders_state_explain(texts->detail, sizeof texts->detail, &facts, decision.reason, member);
    *blocked_by = decision.reason == GN_FOLDERS_REASON_MEMBER_STUCK ? facts.members.stuck : (struct gn_id){{0}};
    return decision.state;
}

static struct gn_api_folder_check describe_check(const struct gn_folder_check *check)
{
    static const char *const states[] = {
        [GN_FOLDER_CHECK_NONE] = "none", [GN_FOLDER_CHECK_RUNNING] = "running", [GN_FOLDER_CHECK_DONE] = "done"};
    return (struct gn_api_folder_check){.state = states[check->state],
                                        .files = check->files,
                                        .bytes = check->bytes,
                                        .damaged = check->damaged,
                                        .unreadable = check->unreadable};
}

static struct gn_api_folder_settings describe_settings(const struct gn_folders_settings *s,
                                                       const char *only[GN_API_FOLDER_ONLY_MAX])
{
    size_t len = 0;
    for (size_t at = 0; at < s->only_len && len < GN_API_FOLDER_ONLY_MAX; at += strlen(s->only + at) + 1U)
        only[len++] = s->only + at;
    return (struct gn_api_folder_settings){.only = only,
                                           .only_len = len,
                                           .trash_age_s =
                                               s->trash_age_s ? s->trash_age_s : GN_FOLDER_TRASH_AGE_DEFAULT_S,
                                           .trash_size = s->trash_size ? s->trash_size : GN_FOLDER_TRASH_BYTES_DEFAULT};
}

static enum gn_folders_state describe_folder(struct gn_synced_folder *f, struct gn_api_folder *out,
                                             struct gn_synced_folder_texts *texts, gn_time_us since)
{
    struct local l;
    examine_folder(f, &l);
    struct gn_id blocked_by;
    const enum gn_folders_state state = describe_state(f, &l, since, texts, &blocked_by);
    *out = (struct gn_api_folder){.id = f->id,
                                  .path = f->settings.root,
                                  .role = l.space.is_owner    ? "owner"
                                          : l.space.can_write ? "writer"
                                                              : "reader",
                                  .state = gn_folders_state_name(state),
                                  .detail = texts->detail,
                                  .cancelled_removals = f->last.cancelled_removals,
                                  .blocked_by = blocked_by,
                                  .files = f->last.files,
                                  .bytes = f->last.bytes,
                                  .pending = l.worker.status.pending,
                                  .pending_bytes = l.worker.status.fetch_bytes,
                                  .held = l.worker.status.held,
                                  .conflicts = f->last.conflicts,
                                  .damaged = f->last.damaged,
                                  .check = describe_check(&l.worker.status.check),
                                  .trash_files = f->last.trash_files,
                                  .trash_bytes = f->last.trash_bytes,
                                  .settings = describe_settings(&f->settings, texts->only),
                                  .received_bytes = f->received,
                                  .sent_bytes = f->sent,
                                  .problems_total = l.worker.status.problems,
                                  .problems = l.worker.problems ? l.worker.problems->items : NULL,
                                  .problems_len = l.worker.problems ? l.worker.problems->len : 0,
                                  .members = texts->members,
                                  .members_len = gn_probes_list(f->probes, texts->members)};
    for (size_t i = 0; i < out->members_len; i++) {
        name_member(f, texts->names[i], &texts->members[i].id);
        texts->members[i].name = texts->names[i];
    }
    gn_folders_contents_count(f->contents, &out->received_bytes, &out->sent_bytes);
    return state;
}

enum gn_folders_state gn_synced_folder_describe(struct gn_synced_folder *f, struct gn_api_folder *out,
                                                struct gn_synced_folder_texts *texts)
{
    return describe_folder(f, out, texts, 0);
}

static void note_catching_up(struct gn_synced_folder *f, const struct local *l)
{
    const bool has_fault = l->own.fault || *l->space.fault;
    if (!l->worker.status.has_applied_all || has_fault)
        return;
    if (f->last.lacks_batches || has_unseen_input(f, l) || lacks_source(f))
        return;
    f->last_caught_up_at = gn_os_clock_now();
    if (f->first_caught_up_at == 0)
        f->first_caught_up_at = f->last_caught_up_at;
}

static bool lags_members(struct gn_synced_folder *f)
{
    struct gn_synced_folder_texts texts;
    struct gn_probe_summary members;
    struct gn_id blocked_by;
    struct local l;
    examine_folder(f, &l);
    gn_probes_summarize(f->probes, &members, l.space.mark, 0);
    const bool was_established = is_established(f);
    /* The members of a folder that changes steadily are never all synced, so catching up repeatedly is enough. */
    note_catching_up(f, &l);
    if (f->last_caught_up_at - f->first_caught_up_at >= KEEPS_UP_AFTER)
        return false;
    if (f->settings.paused && !f->is_restored) /* The user has chosen to do without the latest files. */
        return f->was_joined;
    /* A lost file must not keep a fleet unready, but a first download waits for all members that may have it, unless an
     * established member lacks a file too. */
    if (l.own.cause == GN_FOLDERS_CAUSE_UNAVAILABLE)
        return l.own.is_settling || members.waiting || members.complete > 0 ||
               (!was_established && members.lacking == 0 && members.reached < members.known);
    const enum gn_folders_state state = describe_state(f, &l, 0, &texts, &blocked_by);
    return state != GN_FOLDERS_SYNCED && state != GN_FOLDERS_ALONE && gn_id_is_zero(&blocked_by);
}

bool gn_synced_folder_is_behind(struct gn_synced_folder *f)
{
    struct gn_spaces_parts parts;
    if (lags_members(f))
        return true;
    if (!f->was_ready && !f->settings.paused && gn_spaces_parts(f->env->spaces, &f->id, &parts))
        f->was_ready = gn_replica_set_urgent_note(parts.replica, NOTE_READY, gn_slice_str("\x01")) == GN_OK;
    return false;
}

const char *gn_synced_folder_why_incomplete(struct gn_synced_folder *f)
{
    struct local l;
    examine_folder(f, &l);
    if (f->settings.only_len > 0)
        return "it keeps only selected paths";
    if (l.own.state == GN_FOLDERS_PAUSED || l.own.state == GN_FOLDERS_MISSING)
        return "the folder is paused or missing";
    if (l.worker.status.held > 0)
        return "deletions wait for confirmation";
    if (!l.worker.status.has_applied_all || l.worker.status.damaged > 0 || lacks_source(f))
        return "some files are not scanned, downloaded or repaired yet";
    return NULL;
}

static bool has_ready_note(const struct gn_synced_folder *f)
{
    struct gn_spaces_parts parts;
    struct gn_slice note;
    return gn_spaces_parts(f->env->spaces, &f->id, &parts) &&
           gn_replica_note(parts.replica, &note, NOTE_READY) == GN_OK;
}

static void log_state(struct gn_synced_folder *f, const struct local *l)
{
    struct gn_synced_folder_texts texts;
    struct gn_id blocked_by;
    const enum gn_folders_state state = describe_state(f, l, 0, &texts, &blocked_by);
    if (state == f->logged || state == GN_FOLDERS_SCANNING || state == GN_FOLDERS_SYNCING)
        return;
    f->logged = state;
    const bool needs_user = state == GN_FOLDERS_HELD || state == GN_FOLDERS_BLOCKED || state == GN_FOLDERS_MISSING;
    GN_LOG(f->env->log, needs_user ? GN_LOG_WARN : GN_LOG_INFO, "folder.state", GN_F_ID("folder", &f->id),
           GN_F_STR("state", gn_folders_state_name(state)), GN_F_STR("detail", texts.detail));
}

static void log_findings(struct gn_synced_folder *f)
{
    if (f->last.was_repaired && !f->logged_repair)
        GN_LOG(f->env->log, GN_LOG_WARN, "folder.repair", GN_F_ID("folder", &f->id));
    f->logged_repair = f->last.was_repaired;
    if (f->last.damage_found > f->logged_damage)
        GN_LOG(f->env->log, GN_LOG_WARN, "folder.damage", GN_F_ID("folder", &f->id),
               GN_F_U64("files", f->last.damage_found - f->logged_damage));
    f->logged_damage = f->last.damage_found;
    if (f->last.conflicts > f->logged_conflicts)
        GN_LOG(f->env->log, GN_LOG_WARN, "folder.conflict", GN_F_ID("folder", &f->id),
               GN_F_U64("conflicts", f->last.conflicts));
    f->logged_conflicts = f->last.conflicts;
}

/* ---- Calls that wait ---- */

static void add_waiter(struct gn_synced_folder *f, struct waiter w)
{
    if (f->waiters_len == WAITERS_MAX) {
        gn_api_fail(w.call, GN_E_FULL, "too many requests are waiting for this folder. Try again");
        return;
    }
    f->waiters[f->waiters_len++] = w;
    if (w.since > 0)
        gn_folders_delivery_recheck(f->delivery);
    update_soon(f);
}

static bool must_wait(const struct gn_synced_folder *f, const struct local *l, const struct waiter *w)
{
    /* A read-only member that joined too early would regard the missing records as withdrawn. */
    if (w->since == 0 && f->is_successor && l->space.is_owner && !l->own.fault &&
        (l->worker.is_starting || l->worker.status.is_publishing))
        return gn_os_clock_now() - f->worker_started_at < HISTORY_WAIT;
    if (w->since == 0) /* Later commands recognize a synced folder by its marker, but a disk may hang. */
        return (f->worker && !f->index) ||
               (l->worker.is_starting && gn_os_clock_now() - f->worker_started_at < STATUS_WAIT);
    const bool is_busy = gn_folders_state_is_busy(l->own.state);
    return gn_os_clock_now() - w->since < STATUS_WAIT &&
           (l->own.is_settling || gn_folders_delivery_is_surveying(f->delivery) ||
            (l->own.state == GN_FOLDERS_SCANNING && (f->last.polling || w->has_started_scan)) ||
            (!is_busy && gn_probes_are_pending(f->probes, w->since)));
}

static void finish_waiters(struct gn_synced_folder *f, const struct local *l)
{
    struct gn_synced_folder_texts texts;
    struct gn_api_folder folder;
    for (size_t i = 0; i < f->waiters_len;) {
        const struct waiter w = f->waiters[i];
        if (!gn_group_is_closing(&f->group) && must_wait(f, l, &w)) {
            i++;
            continue;
        }
        char warning[512] = "";
        (void)describe_folder(f, &folder, &texts, w.since);
        if (w.since == 0 && f->env->warn)
            f->env->warn(f->env->owner, warning, sizeof warning, f->settings.root);
        folder.warning = w.warning ? w.warning : *warning ? warning : NULL;
        f->waiters[i] = f->waiters[--f->waiters_len];
        gn_api_done(w.call, &folder);
    }
}

/* Returns false if there is no memory. */
static bool notify_worker(struct gn_synced_folder *f, enum gn_folders_message_type type, uint64_t number)
{
    return !f->index || gn_folders_worker_notify(f->worker, type, number);
}

static void scan_unwatched(void *data)
{
    struct gn_synced_folder *f = data;
    if (f->last.polling)
        (void)notify_worker(f, GN_FOLDERS_CHECK, true);
}

void gn_synced_folder_status(struct gn_synced_folder *f, struct gn_api_call *call, bool scan)
{
    const gn_time_us since = gn_os_clock_now();
    /* Only this node scans all files. Otherwise, each member's requests would keep the slowest member scanning. */
    gn_probes_refresh(f->probes, scan);
    if (notify_worker(f, scan ? GN_FOLDERS_RESCAN : GN_FOLDERS_CHECK, false))
        add_waiter(f, (struct waiter){.call = call, .since = since, .has_started_scan = scan});
    else
        gn_api_fail(call, GN_E_NO_MEMORY, NULL);
}

/* ---- Commands ---- */

static const char *why_resolving_failed(enum gn_err err)
{
    return err == GN_E_NOT_FOUND ? "the path is not a conflict copy. See 'ghostnet folder conflicts'"
           : err == GN_E_EXISTS  ? "cannot keep the copy, because a directory has the original's name"
           : err == GN_E_LIMIT
               ? "cannot keep the copy, because the original's name was shortened. Rename the copy yourself"
           : err == GN_E_CORRUPT ? "cannot keep the copy, because it is damaged. Try again after its repair"
                                 : NULL;
}

static const char *why_undoing_failed(enum gn_err err)
{
    return err == GN_E_NOT_FOUND ? "the folder has never had this path"
           : err == GN_E_EXPIRED ? "this machine has no history for that time: expected a past time since it began to "
                                   "sync the folder with this release, or last rebuilt its database"
           : err == GN_E_REFUSED ? "only a read-only member has local changes to revert. To undo edits, use 'ghostnet "
                                   "folder restore --at TIME'"
                                 : NULL;
}

static const char *why_command_failed(const struct gn_folders_message *m)
{
    if (m->err == GN_E_AGAIN)
        return "the folder is still starting, or is rebuilding its database. See 'ghostnet folder status'";
    if (m->err == GN_E_UNREACHABLE)
        return "the folder's directory is missing. Mount its disk, or create the directory and run 'ghostnet folder "
               "confirm'";
    if (m->err == GN_E_CHANGED)
        return "some files have changed since they were scanned. Try again in a moment";
    if (m->type == GN_FOLDERS_RESOLVE || m->type == GN_FOLDERS_COMPARE)
        return why_resolving_failed(m->err);
    if (m->type == GN_FOLDERS_REWIND || m->type == GN_FOLDERS_REVERT)
        return why_undoing_failed(m->err);
    if (m->type == GN_FOLDERS_RESTORE && m->err == GN_E_CORRUPT)
        return "a file was not restored, because its copy in .ghostnet/trash is damaged. Restore it on another member";
    if (m->err != GN_E_NOT_FOUND)
        return NULL;
    return m->type == GN_FOLDERS_CONFIRM    ? "the folder has nothing that waits for confirmation"
           : m->type == GN_FOLDERS_UNDELETE ? "the folder has no held deletions. To restore a file, give its path"
                                            : "the trash has nothing to restore at this path. See 'ghostnet folder "
                                              "restore --list', also on the other members";
}

static void finish_command(struct gn_synced_folder *f, struct gn_folders_message *m)
{
    const struct gn_folders_trash_list *trash = (const void *)m->data;
    const struct gn_folders_conflict_list *conflicts = (const void *)m->data;
    const struct gn_folders_comparison *comparison = (const void *)m->data;
    const struct gn_folders_rewind *rewind = (const void *)m->data;
    if (m->type == GN_FOLDERS_CONFIRM && (m->err == GN_E_NOT_FOUND || m->err == GN_E_AGAIN) && lacks_source(f))
        m->err = gn_first_sync_allow_offline(gn_spaces_first_sync(f->env->spaces, &f->id));
    if (m->err)
        gn_api_fail(m->call, m->err == GN_E_EXPIRED ? GN_E_INVALID : m->err, why_command_failed(m));
    else if (m->type == GN_FOLDERS_CONFIRM || m->type == GN_FOLDERS_VERIFY || m->type == GN_FOLDERS_RESOLVE)
        add_waiter(f, (struct waiter){.call = m->call});
    else if (m->type == GN_FOLDERS_UNDELETE || m->type == GN_FOLDERS_RESTORE)
        gn_api_done(m->call, &(struct gn_api_folder_restored){.files = m->number});
    else if (m->type == GN_FOLDERS_REWIND)
        gn_api_done(m->call, &(struct gn_api_folder_restored){.files = m->number,
                                                              .removed = rewind->removed,
                                                              .skipped = rewind->skipped_total,
                                                              .problems = rewind->skipped.items,
                                                              .problems_len = rewind->skipped.len,
                                                              .changes = rewind->changes,
                                                              .changes_len = rewind->changes_len});
    else if (m->type == GN_FOLDERS_CONFLICTS)
        gn_api_done(m->call, &(struct gn_api_folder_conflicts){
                                 .items = conflicts->items, .len = conflicts->len, .total = conflicts->total});
    else if (m->type == GN_FOLDERS_COMPARE)
        gn_api_done(m->call, &comparison->result);
    else if (m->type == GN_FOLDERS_TRASH)
        gn_api_done(m->call,
                    &(struct gn_api_folder_trash){.items = trash->items, .len = trash->len, .more = trash->more});
    else
        gn_api_done(m->call, &(struct gn_api_folder_count){.files = m->number});
    gn_alloc_free(f->env->alloc, m);
}

void gn_synced_folder_command(struct gn_synced_folder *f, struct gn_api_call *call, const char *path,
                              struct gn_folders_command command)
{
    const enum gn_folders_message_type type = command.type;
    if (!f->index || f->worker_settings.paused) {
        gn_api_fail(call, GN_E_REFUSED,
                    f->settings.paused || f->is_restored ? "the folder is paused. Run 'ghostnet folder resume' first"
                                                         : "the folder is not running. See 'ghostnet folder status'");
        return;
    }
    const size_t path_len = strlen(path);
    const struct gn_slice data = {.len = type == GN_FOLDERS_TRASH       ? sizeof(struct gn_folders_trash_list)
                                         : type == GN_FOLDERS_CONFLICTS ? sizeof(struct gn_folders_conflict_list)
                                         : type == GN_FOLDERS_COMPARE   ? sizeof(struct gn_folders_comparison)
                                         : type == GN_FOLDERS_REWIND    ? sizeof(struct gn_folders_rewind)
                                                                        : path_len};
    GN_CHECK(path_len <= GN_FOLDER_PATH_MAX);
    struct gn_folders_message *m = gn_folders_message_new(f->env->alloc, type, data);
    if (!m || (type == GN_FOLDERS_REWIND && !notify_worker(f, GN_FOLDERS_RESCAN, 0))) {
        gn_alloc_free(f->env->alloc, m);
        gn_api_fail(call, GN_E_NO_MEMORY, NULL);
        return;
    }
    memcpy(m->data, path, path_len);
    m->call = call;
    m->number = command.number;
    if (type == GN_FOLDERS_REWIND) {
        struct gn_folders_rewind *rewind = (void *)m->data;
        rewind->dry_run = command.dry_run;
        rewind->force = command.force;
    }
    gn_folders_worker_send(f->worker, m);
}

/* ---- Settings ---- */

static enum gn_err store_settings(const struct gn_synced_folder *f, const struct gn_folders_settings *settings)
{
    uint8_t bytes[GN_FOLDERS_SETTINGS_MAX];
    return gn_spaces_reserve(f->env->spaces, &f->id, gn_folders_settings_encode(bytes, settings));
}

/* The call gets the `warning`, which may be NULL, only if paths leave the selection. */
static void apply_settings(struct gn_synced_folder *f, struct gn_api_call *call,
                           const struct gn_folders_settings *settings, const char *warning)
{
    const bool warns = gn_folders_settings_deselects(&f->settings, settings);
    f->settings = *settings;
    f->is_restored &= settings->paused;
    f->restart_at = 0;
    add_waiter(f, (struct waiter){.call = call, .warning = warns ? warning : NULL});
}

static void save_settings(struct gn_synced_folder *f, struct gn_api_call *call,
                          const struct gn_folders_settings *settings, const char *warning)
{
    const enum gn_err err = store_settings(f, settings);
    if (err)
        gn_api_fail(call, err, "cannot save the folder's settings. Check the disk that holds the data folder");
    else
        apply_settings(f, call, settings, warning);
}

static void start_worker(struct gn_synced_folder *f);

/* Returns false if the folder cannot be surveyed now. A paused folder gets a worker for the time of the survey. */
static bool start_request(struct gn_synced_folder *f, const struct gn_folders_delivery_request *request)
{
    const gn_time_us now = gn_os_clock_now();
    if (gn_folders_delivery_has_request(f->delivery))
        return false;
    if (f->settings.paused && !f->worker && !f->is_restored && !f->is_new && !f->forget &&
        !gn_group_is_closing(&f->group))
        start_worker(f);
    if (!f->index)
        return false;
    if (gn_folders_delivery_is_departing(
            f->delivery)) /* A full scan could outlast the time that a node has for its stop. */
        scan_unwatched(f);
    else if (!notify_worker(f, GN_FOLDERS_RESCAN, 0))
        return false;
    gn_folders_delivery_start(f->delivery, request, now);
    update_soon(f);
    return true;
}

void gn_synced_folder_save(struct gn_synced_folder *f, struct gn_api_call *call,
                           const struct gn_folders_settings *settings, bool force)
{
    const bool deselects = gn_folders_settings_deselects(&f->settings, settings),
               is_forced = force || f->settings.paused;
    const gn_time_us wait = is_forced ? GN_DELIVERY_REPORT_WAIT : GN_DELIVERY_SEND_WAIT;
    const struct gn_folders_delivery_request request = {.phase =
                                                            is_forced ? GN_DELIVERY_FORCING : GN_DELIVERY_DESELECTING,
                                                        .call = call,
                                                        .settings = settings,
                                                        .until = gn_os_clock_now() + wait};
    if (deselects && !is_forced && gn_folders_delivery_has_request(f->delivery))
        gn_api_fail(call, GN_E_IN_USE, "another change of the selection is running. Try again");
    else if (!deselects || !start_request(f, &request))
        save_settings(f, call, settings, GN_DELIVERY_UNCHECKED_WARNING);
}

static bool lacks_file(const char *dir, const char *name)
{
    char path[PATH_MAX + NAME_MAX];
    (void)snprintf(path, sizeof path, "%s/%s", dir, name);
    return access(path, F_OK) != 0 && errno == ENOENT;
}

void gn_synced_folder_join(struct gn_synced_folder *f, struct gn_api_call *call,
                           const struct gn_folders_settings *settings)
{
    /* The unchanged root of a running folder may be a mount point whose disk is absent. */
    f->forget = (f->settings.paused || strcmp(f->settings.root, settings->root) != 0) &&
                lacks_file(settings->root, GN_FOLDER_MARKER);
    const struct gn_folders_delivery_request request = {.phase = GN_DELIVERY_FORCING,
                                                        .call = call,
                                                        .settings = settings,
                                                        .until = gn_os_clock_now() + GN_DELIVERY_REPORT_WAIT};
    if (f->forget || !gn_folders_settings_deselects(&f->settings, settings) || !start_request(f, &request))
        apply_settings(f, call, settings, f->forget ? NULL : GN_DELIVERY_UNCHECKED_WARNING);
}

static void follow_move(struct gn_synced_folder *f, struct gn_folders_message *m)
{
    struct gn_folders_settings settings = f->settings;
    if (settings.only_len > 0) {
        const enum gn_err err =
            gn_folders_settings_select(&settings, m->data) ? store_settings(f, &settings) : GN_E_LIMIT;
        if (!err)
            f->settings = settings;
        GN_LOG(f->env->log, err ? GN_LOG_WARN : GN_LOG_INFO, "folder.select", GN_F_ID("folder", &f->id),
               GN_F_STR("path", m->data), GN_F_ERR("err", err));
    }
    gn_alloc_free(f->env->alloc, m);
}

/* ---- Leaving and deselecting ---- */

static void finish_leaving(struct gn_synced_folder *f, struct gn_api_call *call,
                           const struct gn_folders_delivery_result *result)
{
    struct gn_synced_folder_texts texts;
    struct gn_api_folder folder;
    char warning[512];
    (void)describe_folder(f, &folder, &texts, 0);
    folder.warning = gn_folders_delivery_warn_leaving(f->delivery, warning, sizeof warning, result);
    gn_api_done(call, &folder);
}

static void start_leaving(struct gn_synced_folder *f, struct gn_api_call *call, gn_time_us until)
{
    if (!start_request(
            f, &(struct gn_folders_delivery_request){.phase = GN_DELIVERY_LEAVING, .call = call, .until = until}))
        finish_leaving(f, call, &(struct gn_folders_delivery_result){.unsent.err = GN_E_AGAIN});
}

void gn_synced_folder_find_unsent(struct gn_synced_folder *f, struct gn_api_call *call)
{
    start_leaving(f, call, gn_os_clock_now() + GN_DELIVERY_SEND_WAIT);
}

void gn_synced_folder_depart(struct gn_synced_folder *f, struct gn_api_call *call, gn_time_us until)
{
    gn_folders_delivery_depart(f->delivery);
    start_leaving(f, call, until);
}

static void refuse_deselection(struct gn_api_call *call, const struct gn_folders_paths *unsent)
{
    char why[GN_API_DETAIL_MAX];
    (void)snprintf(why, sizeof why,
                   "cannot deselect %llu file%s that no reachable member has. Try again when the folder is synced, or "
                   "force the change: %s",
                   (unsigned long long)unsent->count, unsent->count == 1 ? "" : "s", unsent->names);
    gn_api_fail(call, GN_E_REFUSED, why);
}

static void on_request_ended(void *data, const struct gn_folders_delivery_request *request,
                             const struct gn_folders_delivery_result *result)
{
    struct gn_synced_folder *f = data;
    struct gn_api_call *call = request->call;
    /* A forced change must not undo a later command. */
    const bool is_forced = request->phase == GN_DELIVERY_FORCING && !gn_group_is_closing(&f->group) &&
                           gn_folders_settings_eq(&f->settings, &f->worker_settings);
    if (!is_forced && call->gone)
        gn_api_fail(call, GN_E_CANCELLED, NULL);
    else if (request->phase == GN_DELIVERY_LEAVING)
        finish_leaving(f, call, result);
    else if (!is_forced && result->unsent.err)
        gn_api_fail(call, result->unsent.err,
                    "cannot check for unsent files, because the folder is scanning or has stopped. Try again, or force "
                    "the change");
    else if (!is_forced && result->unsent.files.count > 0)
        refuse_deselection(call, &result->unsent.files);
    else
        save_settings(f, call, request->settings,
                      gn_folders_delivery_warn_deselected(f->warning, sizeof f->warning, result));
}

/* ---- The worker ---- */

static struct gn_folders_contents_config contents_config(const struct gn_synced_folder *f)
{
    return (struct gn_folders_contents_config){.alloc = f->env->alloc,
                                               .server = f->env->server,
                                               .puller = f->env->puller,
                                               .space = f->space,
                                               .worker = f->worker,
                                               .guard = f->env->guard,
                                               .root = f->worker_settings.root};
}

static void note_failure(struct gn_synced_folder *f, enum gn_err err, const char *why)
{
    f->err = err;
    f->restart_at = err == GN_E_VERSION ? GN_TIME_NEVER : gn_os_clock_now() + RESTART_AFTER;
    (void)snprintf(f->fault, sizeof f->fault, "%s", why);
}

static void stop_worker(struct gn_synced_folder *f)
{
    gn_folders_contents_count(f->contents, &f->received, &f->sent);
    gn_folders_contents_free(f->contents);
    gn_folders_index_free(f->index);
    gn_folders_delivery_detach(f->delivery);
    f->contents = NULL;
    f->index = NULL;
    gn_folders_worker_stop(f->worker);
    gn_folders_delivery_abort(f->delivery);
}

static void on_worker_wake(void *data)
{
    struct gn_synced_folder *f = data;
    if (f->index)
        f->err = GN_OK;
    for (struct gn_folders_message *m; (m = gn_folders_worker_receive(f->worker));) {
        if (m->call)
            finish_command(f, m);
        else if (m->type == GN_FOLDERS_SELECT && !gn_group_is_closing(&f->group))
            follow_move(f, m);
        else if (!f->index) /* The next worker repeats the request. */
            gn_alloc_free(f->env->alloc, m);
        else if (m->type == GN_FOLDERS_PUBLISH || m->type == GN_FOLDERS_RETRACT)
            gn_folders_index_queue(f->index, m);
        else if (m->type == GN_FOLDERS_UNSENT || m->type == GN_FOLDERS_DELETED || m->type == GN_FOLDERS_SURVEY)
            gn_folders_delivery_receive(f->delivery, m);
        else
            gn_folders_contents_request(f->contents, m);
    }
    update_soon(f);
}

static void on_worker_ended(void *data, enum gn_err err, const char *why)
{
    struct gn_synced_folder *f = data;
    stop_worker(f);
    f->worker = NULL;
    /* The next worker repairs a damaged database. It starts immediately, unless the damage keeps returning. */
    if (err == GN_E_CORRUPT && gn_os_clock_now() >= f->repair_due)
        f->repair_due = gn_os_clock_now() + RESTART_AFTER;
    else if (err)
        note_failure(f, err, why);
    update_soon(f);
    gn_group_release(&f->group);
}

/* A directory that has just been added or joined may have the marker of another folder, which does not count. */
static bool was_synced_before(const struct gn_synced_folder *f)
{
    char path[PATH_MAX + sizeof GN_FOLDER_MARKER], id[GN_ID_TEXT_LEN + 1];
    uint8_t *text = NULL;
    size_t len = 0;
    if (!f->is_new)
        return !lacks_file(f->settings.root, GN_FOLDER_MARKER);
    gn_id_print(id, &f->id);
    (void)snprintf(path, sizeof path, "%s/" GN_FOLDER_MARKER, f->settings.root);
    const bool has_id =
        gn_os_file_read(f->env->alloc, &text, &len, path, MARKER_MAX) == GN_OK && strstr((const char *)text, id);
    gn_alloc_free(f->env->alloc, text);
    return has_id;
}

static void start_worker(struct gn_synced_folder *f)
{
    struct gn_attachment_view view;
    gn_attachment_view(f->space, &view);
    const struct gn_folders_env *env = f->env;
    const struct gn_folders_worker_owner owner = {.wake = on_worker_wake, .ended = on_worker_ended, .data = f};
    const bool was_synced = was_synced_before(f);
    const bool has_lost_space = was_synced && gn_first_sync_state(gn_spaces_first_sync(env->spaces, &f->id)).incomplete;
    f->worker_settings = f->settings;
    const struct gn_folders_driver_config config = {
        .alloc = env->alloc,
        .guard = env->guard,
        .group_cache = env->group_cache,
        .root = f->worker_settings.root,
        .db_path = f->db_path,
        .meter = gn_spaces_meter(env->spaces),
        .folder = f->id,
        .member = *gn_host_id(env->host),
        .writable = view.can_write,
        .removed_ms = view.removed_ms,
        .is_successor = f->is_new ? f->is_successor : gn_folders_lineage_explains_losses(f->env->spaces, &f->id),
        .is_paused = f->settings.paused,
        .is_new = f->is_new,
        .trash_age_s = f->settings.trash_age_s,
        .trash_size = f->settings.trash_size,
        .only = gn_slice_of(f->worker_settings.only, f->worker_settings.only_len),
        /* An owner that has lost its database must also learn the members' changes before it merges. */
        .joined = !view.is_owner || has_lost_space || gn_members_len(gn_attachment_members(f->space)) > 0};
    char why[GN_API_DETAIL_MAX] = "";

    GN_CHECK(!f->worker && !f->index && !f->contents);
    f->worker_writes = view.can_write;
    f->worker_removed_ms = view.removed_ms;
    f->worker_started_at = gn_os_clock_now();
    enum gn_err err = gn_folders_place_check(why, f->worker_settings.root, env->data_dir);
    if (!err && f->forget)
        err = gn_lmdb_folder_remove(f->db_path);
    f->forget &= err != GN_OK;
    if (!err)
        err = gn_os_file_mkdirs(f->db_path, 0700);
    /* The marker is created after the database, so a marker without a database shows a loss. */
    if (!err && was_synced)
        err = gn_lmdb_folder_mark_lost(f->db_path);
    f->is_new &= err != GN_OK;
    if (!err)
        err = gn_folders_worker_start(&f->worker, env->loop, &config, &owner);
    if (err) {
        note_failure(f, err, *why ? why : gn_err_text(err));
        return;
    }
    gn_group_hold(&f->group);
    f->index = gn_folders_index_new(env->alloc, f->space, f->worker);
    const struct gn_folders_contents_config contents = contents_config(f);
    f->contents = gn_folders_contents_new(&contents);
    gn_folders_delivery_attach(f->delivery, &contents);
    if (!f->index || !f->contents) {
        note_failure(f, GN_E_NO_MEMORY, gn_err_text(GN_E_NO_MEMORY));
        stop_worker(f);
    }
}

/* Starts or stops the worker. A worker is replaced when the settings or the permission to write change. */
static void manage_worker(struct gn_synced_folder *f)
{
    struct gn_attachment_view view;
    gn_attachment_view(f->space, &view);
    const bool has_request = gn_folders_delivery_has_request(f->delivery);
    const bool wanted = !gn_group_is_closing(&f->group) && (!f->settings.paused || has_request) && !f->is_restored;
    const bool is_overdue = gn_folders_delivery_is_overdue(f->delivery, gn_os_clock_now());
    if (f->index &&
        (!wanted || is_overdue || view.can_write != f->worker_writes || view.removed_ms != f->worker_removed_ms ||
         !gn_folders_settings_eq(&f->worker_settings, &f->settings)))
        stop_worker(f);
    if (wanted && !f->worker && gn_os_clock_now() >= f->restart_at) {
        start_worker(f);
        gn_attachment_view(f->space, &view); /* The new worker has not read any batch of the space yet. */
    }
    if (f->index && !f->settings.paused)
        gn_folders_index_pump(f->index, &view, f->last.lacks_batches);
}

static void on_folder_rekeyed(void *data)
{
    struct gn_synced_folder *f = data;
    uint8_t key[32];
    gn_attachment_channel_key(f->space, key);
    gn_probes_rekey(f->probes, key);
    sodium_memzero(key, sizeof key);
    gn_folders_contents_count(f->contents, &f->received, &f->sent);
    /* A running survey uses the old key. */
    if (f->contents && (gn_folders_contents_rekey(f->contents) || gn_folders_delivery_is_surveying(f->delivery)))
        stop_worker(f);
    update_soon(f);
}

/* ---- Life cycle ---- */

static void free_folder(struct gn_synced_folder *f)
{
    gn_folders_delivery_free(f->delivery);
    gn_probes_free(f->probes);
    gn_attachment_free(f->space);
    gn_alloc_free(f->env->alloc, f);
}

static void name_database(const struct gn_folders_env *env, char out[PATH_MAX], const struct gn_id *folder)
{
    char name[GN_ID_TEXT_LEN + 1];
    gn_id_print(name, folder);
    (void)snprintf(out, PATH_MAX, "%s/folders/%s", env->data_dir, name);
}

/* A successor that gets no database merges the directory, as any join does. */
static void move_database(const struct gn_synced_folder *f)
{
    char path[PATH_MAX];
    name_database(f->env, path, &f->successor);
    enum gn_err err = gn_lmdb_folder_remove(path);
    if (!err && rename(f->db_path, path) != 0)
        err = gn_err_from_errno(errno);
    *strrchr(path, '/') = '\0';
    if (!err)
        err = gn_os_file_sync_dir(path);
    GN_LOG(f->env->log, err ? GN_LOG_WARN : GN_LOG_INFO, "folder.takeover", GN_F_ID("folder", &f->successor),
           GN_F_ERR("err", err));
}

static void destroy_folder(void *data)
{
    struct gn_synced_folder *f = data;
    struct local l;
    GN_CHECK(!f->worker && !f->index && !f->contents);
    examine_folder(f, &l);
    finish_waiters(f, &l); /* The worker may have answered commands while it was stopping. */
    if (!gn_id_is_zero(&f->successor))
        move_database(f);
    if (f->forget) /* A database that cannot be deleted now is deleted when the node joins the folder again. */
        (void)!gn_lmdb_folder_remove(f->db_path);
    free_folder(f);
}

static void update_folder(void *data)
{
    struct gn_synced_folder *f = data;
    struct local l;
    manage_worker(f);
    if (gn_folders_delivery_collect(f->delivery))
        manage_worker(f); /* The selection may have changed. */
    examine_folder(f, &l);
    const struct gn_probe_report own = make_report(f, &l);
    const bool soon = gn_probes_tick(f->probes, &own);
    note_catching_up(f, &l);
    log_state(f, &l);
    log_findings(f);
    gn_folders_delivery_update(f->delivery, &l.own, &l.space, f->waiters_len > 0);
    if (f->waiters_len > 0) /* A message to the worker makes its status stale. */
        examine_folder(f, &l);
    finish_waiters(f, &l);
    const bool is_busy = gn_folders_state_is_busy(l.own.state) || gn_folders_delivery_is_surveying(f->delivery);
    const bool has_calls = gn_folders_delivery_has_request(f->delivery) || f->waiters_len > 0;
    gn_alarm_within(&f->update, soon || is_busy || has_calls ? BUSY_TICK : IDLE_TICK);
}

struct gn_synced_folder *gn_synced_folder_new(const struct gn_folders_env *env, const struct gn_id *id,
                                              const struct gn_folders_settings *settings, enum gn_folders_start start)
{
    const bool is_new = start != GN_FOLDERS_START_STORED;
    struct gn_synced_folder *f = gn_alloc_zeroed(env->alloc, 1, sizeof *f);
    if (!f)
        return NULL;
    f->env = env;
    f->id = *id;
    f->settings = *settings;
    f->logged = GN_FOLDERS_SCANNING;
    f->space = gn_attachment_new(env->spaces, env->alloc, id);
    if (f->space) {
        const struct gn_probe_owner owner = {.report = report_own_state,
                                             .lacks_rekey = member_lacks_rekey,
                                             .refuses = refuses_member,
                                             .changed = update_soon,
                                             .scan = scan_unwatched,
                                             .data = f};
        uint8_t key[32];
        gn_attachment_channel_key(f->space, key);
        f->probes = gn_probes_new(env->probes, gn_attachment_members(f->space), key, &owner);
        gn_attachment_on_rekey(f->space, on_folder_rekeyed, f);
        sodium_memzero(key, sizeof key);
    }
    if (f->probes) {
        const struct gn_folders_delivery_owner owner = {
            .status = &f->last, .settings = &f->settings, .ended = on_request_ended, .data = f};
        f->delivery = gn_folders_delivery_new(env->alloc, f->probes, &owner);
    }
    if (!f->delivery) {
        free_folder(f);
        return NULL;
    }
    name_database(env, f->db_path, id);
    if (start == GN_FOLDERS_START_NEW)
        (void)!gn_lmdb_folder_remove(f->db_path);
    if (is_new)
        (void)!gn_os_file_mkdirs(f->db_path, 0700); /* start_worker tries again, and reports an error. */
    f->is_successor = start == GN_FOLDERS_START_SUCCESSOR;
    f->is_new = f->was_joined = is_new;
    f->was_ready = has_ready_note(f);
    f->is_restored = !is_new && access(f->db_path, F_OK) != 0;
    gn_group_init(&f->group, env->loop, NULL, destroy_folder, f);
    gn_alarm_init(&f->update, &f->group, update_folder, f);
    update_soon(f);
    return f;
}

void gn_synced_folder_close(struct gn_synced_folder *f, bool forget, void (*closed)(void *data), void *data)
{
    f->forget = forget;
    gn_group_close(&f->group, closed, data);
    update_folder(f);
}

void gn_synced_folder_hand_over(struct gn_synced_folder *f, const struct gn_id *successor)
{
    f->successor = *successor;
}

const struct gn_folders_settings *gn_synced_folder_settings(const struct gn_synced_folder *f)
{
    return &f->settings;
}

struct gn_attachment *gn_synced_folder_space(const struct gn_synced_folder *f)
{
    return f->space;
}
