/* node/folders/folder.c - one synced folder of this node.
 *
 * Every event leads to update_folder, which compares the wanted situation with the present one and acts on the
 * difference.
 */
#include "node/folders/folder.h"

#include <errno.h>
#include <sodium.h>
#include <stdio.h>
#include <unistd.h>

#include "base/check.h"
#include "base/os_clock.h"
#include "base/os_file.h"
#include "node/folders/index.h"
#include "node/folders/lineage.h"
#include "node/folders/place.h"
#include "node/folders/survey.h"
#include "node/loop/loop.h"
#include "node/spaces/reserve.h"
#include "node/spaces/service.h"
#include "node/spaces/sync/first_sync.h"

#define IDLE_TICK GN_SECONDS(1)
#define BUSY_TICK GN_MS(50)
#define RESTART_AFTER GN_SECONDS(5)
#define STATUS_WAIT GN_SECONDS(3)  /* A request for the status waits this long for the members' reports. */
#define SEND_WAIT GN_SECONDS(20)   /* A smaller selection waits this long for running transfers of unsent files. */
#define HISTORY_WAIT GN_MINUTES(2) /* A takeover waits this long until the new space has the history. */
#define SURVEY_PAUSE GN_SECONDS(1)
#define WAITERS_MAX 64U
#define KEEPS_UP_AFTER GN_SECONDS(10)
#define NOTE_READY "was-ready" /* This note of the space has one byte, the format 1. */
#define MARKER_MAX 1024U
#define UNCHECKED_WARNING \
    "the paths that have left the selection may have changes that no other member has. Check that before you delete " \
    "them"

/* A call that is finished with the folder's description. */
struct waiter {
    struct gn_api_call *call;
    gn_time_us since;    /* When the members were asked, or 0 if the call waits for the next worker to start. */
    const char *warning; /* A static sentence, the folder's `warning`, or NULL. */
};

enum deselection_mode {
    CHECKED, /* Unsent files prevent the change. */
    FORCED,  /* Unsent files are named in a warning. */
    QUERY,   /* The call only asks for the unsent files, and changes no setting. */
};

/* A change of the settings that waits until other members have the files that leave the selection. The node
 * reports that it is busy before it asks the members, so two members never rely on each other's copies. */
struct deselection {
    struct gn_api_call *call; /* NULL if no change waits. */
    struct gn_folders_settings settings;
    gn_time_us began_at, asked_at; /* When the call arrived, and when the members were last asked. */
    gn_time_us until;              /* The end of the wait for running transfers. */
    enum deselection_mode mode;
    bool is_surveyed;   /* The running survey belongs to this change. */
    bool was_sending;   /* Transfers were running when that survey started. */
    bool needs_index;   /* The node is leaving, and no member is known to have its published deletions. */
    bool is_contested;  /* That survey may rely on a busy member, which may be dropping the same files. */
    bool is_conclusive; /* That survey includes the received files, or a synced member keeps all paths. */
};

struct gn_synced_folder {
    const struct gn_folders_env *env;
    struct gn_id id;
    struct gn_folders_settings settings;
    struct gn_attachment *space;
    struct gn_probes *probes;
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
    bool is_departing;
    bool is_restored; /* True if the folder has no database, and waits for the user to resume it. */
    enum gn_err err;  /* Why the last worker could not start or has ended. */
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

    struct gn_folders_survey *survey; /* NULL unless a survey is running. */
    gn_time_us survey_began_at, survey_due;
    bool doubts_delivery; /* True from a new waiter until members with selections have been asked again. */
    uint64_t surveyed;    /* The value of last.undelivered when the latest survey of all paths started, or 0. */
    struct gn_folders_unsent unsent; /* The result of that survey. */
    struct deselection deselection;
    char warning[512]; /* Names the unsent files of the last forced deselection. */

    bool forget;            /* The database is deleted when no worker uses it. */
    struct gn_id successor; /* The folder that gets the database instead, or zero. */
};

static void update_soon(void *data)
{
    gn_alarm_soon(&((struct gn_synced_folder *)data)->update);
}

/* ---- The state ---- */

/* The state of this member alone. */
struct local {
    struct gn_attachment_view space;
    struct gn_folders_worker_view worker;
    enum gn_folders_state state;
    bool is_partial; /* True if this node keeps only selected paths. */
    bool is_deselecting, is_departing, is_established;
    bool is_settling; /* True if the engine has no work, but has not seen all of its inputs yet. */
    const char *reason, *cause;
};

static enum gn_folders_state convert_state(enum gn_folder_state state)
{
    static const enum gn_folders_state states[] = {
        [GN_FOLDER_SYNCED] = GN_FOLDERS_SYNCED,   [GN_FOLDER_SCANNING] = GN_FOLDERS_SCANNING,
        [GN_FOLDER_SYNCING] = GN_FOLDERS_SYNCING, [GN_FOLDER_HELD] = GN_FOLDERS_HELD,
        [GN_FOLDER_BLOCKED] = GN_FOLDERS_BLOCKED, [GN_FOLDER_PAUSED] = GN_FOLDERS_PAUSED,
        [GN_FOLDER_MISSING] = GN_FOLDERS_MISSING};
    return states[state];
}

static bool awaits_sync(const struct gn_synced_folder *f)
{
    return gn_folders_index_awaits_sync(f->index) && gn_probes_may_reach_member(f->probes);
}

static void examine_running(struct gn_synced_folder *f, struct local *l)
{
    gn_folders_worker_view(f->worker, &l->worker);
    f->last = l->worker.status;
    l->state = convert_state(f->last.state);
    l->reason = f->last.reason;
    l->cause = f->last.reason && f->last.error ? gn_err_text(f->last.error) : NULL;
    if (l->state == GN_FOLDERS_MISSING || l->state == GN_FOLDERS_PAUSED)
        return;
    if (*gn_folders_index_fault(f->index)) {
        l->state = GN_FOLDERS_BLOCKED;
        l->reason = "cannot publish the local changes";
        l->cause = gn_folders_index_fault(f->index);
    } else if (l->state == GN_FOLDERS_SYNCED && *l->space.fault) {
        l->state = GN_FOLDERS_BLOCKED;
        l->reason = "cannot receive all changes";
        l->cause = l->space.fault;
    } else if (l->state != GN_FOLDERS_SCANNING && l->state != GN_FOLDERS_SYNCING) {
        l->is_settling =
            l->worker.is_stale || l->space.has_unread || gn_folders_index_is_busy(f->index) || awaits_sync(f);
        if ((l->is_settling || f->last.lacks_batches) && l->state == GN_FOLDERS_SYNCED)
            l->state = GN_FOLDERS_SYNCING;
    }
}

static void examine_folder(struct gn_synced_folder *f, struct local *l)
{
    *l = (struct local){.state = GN_FOLDERS_SCANNING,
                        .is_partial = f->settings.only_len > 0,
                        .is_departing = f->is_departing,
                        .is_established = f->was_ready || f->first_caught_up_at,
                        .is_deselecting = f->deselection.call || f->is_departing};
    gn_attachment_view(f->space, &l->space);
    if (f->is_restored) {
        l->state = GN_FOLDERS_PAUSED;
        l->reason = "the folder has no database, for example because the node was restored from a backup. Check the "
                    "path, then run 'ghostnet folder resume'";
    } else if (f->settings.paused) {
        l->state = GN_FOLDERS_PAUSED;
    } else if (f->index && !f->worker_settings.paused) {
        examine_running(f, l);
    }
    if (l->space.is_removed && l->state != GN_FOLDERS_PAUSED && l->state != GN_FOLDERS_MISSING) {
        l->state = GN_FOLDERS_BLOCKED;
        l->reason = "the folder was rekeyed without this device, or after its ticket was issued. Ask the owner for "
                    "'rekey --with'. Unless this device was removed, a new ticket works too";
        l->cause = NULL;
    } else if (f->err && l->state == GN_FOLDERS_SCANNING) {
        l->state = GN_FOLDERS_BLOCKED;
        l->reason = "cannot start the folder";
        l->cause = f->fault;
    }
}

static struct gn_probe_report make_report(const struct local *l, enum gn_folders_state state)
{
    struct gn_probe_report report = {
        .mark = l->space.mark, .state = state, .is_departing = l->is_departing, .is_established = l->is_established};
    if (l->is_deselecting)
        report.state = GN_FOLDERS_SYNCING;
    else if (state == GN_FOLDERS_BLOCKED && l->worker.status.error == GN_E_NO_SPACE)
        report.cause = GN_FOLDERS_CAUSE_DISK_FULL;
    else if (state == GN_FOLDERS_BLOCKED && !l->reason && l->worker.problems)
        report.cause = l->worker.problems->cause;
    else if (state == GN_FOLDERS_SYNCED && l->is_partial)
        report.cause = GN_FOLDERS_CAUSE_PARTIAL;
    else if (state == GN_FOLDERS_SYNCED && l->worker.status.has_local_rules)
        report.cause = GN_FOLDERS_CAUSE_LOCAL_RULES;
    return report;
}

static void report_own_state(void *data, struct gn_probe_report *out)
{
    struct local l;
    examine_folder(data, &l);
    *out = make_report(&l, l.is_settling ? GN_FOLDERS_SYNCING : l.state);
}

static bool member_lacks_rekey(void *data, const struct gn_id *member, bool *needs_upgrade)
{
    return gn_attachment_lacks_rekey(((const struct gn_synced_folder *)data)->space, member, needs_upgrade);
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

/* Returns true if all work is done, but the reachable members may have left out some of this node's changes. */
static bool may_have_unsent(const struct gn_synced_folder *f, const struct local *l, const struct gn_probe_summary *m)
{
    return l->state == GN_FOLDERS_SYNCED && f->last.undelivered && m->reached > 0 && m->complete == 0 && !m->waiting &&
           !m->stuck_reason;
}

static bool lacks_source(const struct gn_synced_folder *f)
{
    const struct gn_first_sync *first_sync = gn_spaces_first_sync(f->env->spaces, &f->id);
    return first_sync && gn_first_sync_lacks_source(first_sync);
}

/* Combines the local state with the members' reports, and explains the result in `detail`. */
static enum gn_folders_state decide_state(const struct gn_synced_folder *f, const struct local *l, gn_time_us since,
                                          struct gn_synced_folder_texts *texts, struct gn_id *blocked_by)
{
    struct gn_probe_summary members;
    char member[GN_NAMES_LABEL_MAX], ticket[GN_KV_GRANT_NAME_MAX + 1U], *detail = texts->detail;
    const size_t cap = sizeof texts->detail;
    gn_probes_summarize(f->probes, &members, l->space.mark, since);
    const struct gn_id *lagging = members.waiting ? &members.waiting_for : &members.stuck;
    name_member(f, ticket, lagging);
    (void)gn_names_label(f->env->names, member, lagging, ticket);
    const bool is_idle = l->state == GN_FOLDERS_SYNCED;
    const bool is_alone = (is_idle || (l->state == GN_FOLDERS_SYNCING && !l->is_settling && f->last.pending == 0)) &&
                          members.reached == 0 && !members.waiting;
    const bool is_held_up = is_idle && !members.waiting && members.stuck_reason;
    *blocked_by = is_held_up ? members.stuck : (struct gn_id){{0}};
    detail[0] = '\0';
    const bool is_unsure = may_have_unsent(f, l, &members);
    const bool has_unsent = is_unsure && f->surveyed == f->last.undelivered && f->unsent.files.count > 0;
    if (l->reason)
        (void)snprintf(detail, cap, "%s%s%s", l->reason, l->cause ? ": " : "", l->cause ? l->cause : "");
    else if (l->state == GN_FOLDERS_HELD)
        (void)snprintf(detail, cap,
                       "%llu deletions were not sent. Run 'ghostnet folder confirm' to send them, or 'ghostnet folder "
                       "restore' to get the files back",
                       (unsigned long long)f->last.held);
    else if (l->state == GN_FOLDERS_BLOCKED)
        (void)snprintf(detail, cap, "%s",
                       make_report(l, l->state).cause == GN_FOLDERS_CAUSE_LOCAL_CHANGES
                           ? "this member is read-only, so its local changes are not sent"
                           : "some paths cannot be synced");
    else if (is_held_up)
        (void)snprintf(detail, cap, "the member %s is not in sync, because %s", member, members.stuck_reason);
    else if (is_alone)
        (void)snprintf(detail, cap, "%s",
                       members.known > 0   ? "no other member is reachable"
                       : l->space.is_owner ? "no other member has joined yet, or all have left"
                                           : "no other member was found yet");
    else if (is_idle && members.waiting)
        (void)snprintf(detail, cap, "waiting for the member %s", member);
    else if (lacks_source(f))
        (void)snprintf(detail, cap, "waiting for a member that has a complete copy%s",
                       is_idle ? ". If none is left, run 'ghostnet folder confirm'" : "");
    else if (has_unsent)
        (void)snprintf(detail, cap, "no reachable member keeps some files of this machine, such as %s",
                       f->unsent.files.names);
    else if (f->last.was_repaired)
        (void)snprintf(detail, cap, "the folder's database was damaged or lost, and has been repaired");
    else if (f->last.polling)
        (void)snprintf(detail, cap, "some directories cannot be watched, so the folder is scanned once a minute");
    if (is_held_up)
        return GN_FOLDERS_BLOCKED;
    if (is_unsure)
        return has_unsent ? GN_FOLDERS_ALONE : GN_FOLDERS_SYNCING;
    return is_alone                                          ? GN_FOLDERS_ALONE
           : is_idle && (members.waiting || lacks_source(f)) ? GN_FOLDERS_SYNCING
                                                             : l->state;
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
    const enum gn_folders_state state = decide_state(f, &l, since, texts, &blocked_by);
    *out = (struct gn_api_folder){.id = f->id,
                                  .path = f->settings.root,
                                  .role = l.space.is_owner    ? "owner"
                                          : l.space.can_write ? "writer"
                                                              : "reader",
                                  .state = gn_folders_state_name(state),
                                  .detail = texts->detail,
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
    if (!l->worker.status.has_applied_all || l->reason || l->worker.is_stale || l->space.has_unread ||
        *l->space.fault || f->last.lacks_batches || gn_folders_index_is_busy(f->index) || awaits_sync(f) ||
        lacks_source(f))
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
    /* The members of a folder that changes steadily are never all synced, so catching up repeatedly is enough. */
    note_catching_up(f, &l);
    if (f->last_caught_up_at - f->first_caught_up_at >= KEEPS_UP_AFTER)
        return false;
    if (f->settings.paused && !f->is_restored) /* The user has chosen to do without the latest files. */
        return f->was_joined;
    /* A lost file must not keep a fleet unready, but a first download waits for all members that may have it, unless an
     * established member lacks a file too. */
    if (make_report(&l, l.state).cause == GN_FOLDERS_CAUSE_UNAVAILABLE)
        return l.is_settling || members.waiting || members.complete > 0 ||
               (!l.is_established && members.lacking == 0 && members.reached < members.known);
    const enum gn_folders_state state = decide_state(f, &l, 0, &texts, &blocked_by);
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
    if (l.is_partial)
        return "it keeps only selected paths";
    if (l.state == GN_FOLDERS_PAUSED || l.state == GN_FOLDERS_MISSING)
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
    const enum gn_folders_state state = decide_state(f, l, 0, &texts, &blocked_by);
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

static void add_waiter(struct gn_synced_folder *f, struct gn_api_call *call, gn_time_us since, const char *warning)
{
    if (f->waiters_len == WAITERS_MAX) {
        gn_api_fail(call, GN_E_FULL, "too many requests are waiting for this folder. Try again");
        return;
    }
    f->waiters[f->waiters_len++] = (struct waiter){.call = call, .since = since, .warning = warning};
    f->doubts_delivery |= since > 0;
    update_soon(f);
}

static bool must_wait(const struct gn_synced_folder *f, const struct local *l, const struct waiter *w)
{
    /* A read-only member that joined too early would regard the missing records as withdrawn. */
    if (w->since == 0 && f->is_successor && l->space.is_owner && !l->reason &&
        (l->worker.is_starting || l->worker.status.is_publishing))
        return gn_os_clock_now() - f->worker_started_at < HISTORY_WAIT;
    if (w->since == 0) /* Later commands recognize a synced folder by its marker, but a disk may hang. */
        return (f->worker && !f->index) ||
               (l->worker.is_starting && gn_os_clock_now() - f->worker_started_at < STATUS_WAIT);
    const bool is_busy = l->state == GN_FOLDERS_SCANNING || l->state == GN_FOLDERS_SYNCING;
    return gn_os_clock_now() - w->since < STATUS_WAIT &&
           (l->is_settling || f->survey || (l->state == GN_FOLDERS_SCANNING && f->last.polling) ||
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
    if (!f->index)
        return true;
    struct gn_folders_message *m = gn_folders_message_new(f->env->alloc, type, gn_slice_str(""));
    if (!m)
        return false;
    m->number = number;
    gn_folders_worker_send(f->worker, m);
    return true;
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
    gn_probes_refresh(f->probes, scan);
    if (notify_worker(f, GN_FOLDERS_CHECK, scan))
        add_waiter(f, call, since, NULL);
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
        add_waiter(f, m->call, 0, NULL);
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
    add_waiter(f, call, 0, warns ? warning : NULL);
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
static bool start_deselection(struct gn_synced_folder *f, struct gn_api_call *call,
                              const struct gn_folders_settings *settings, enum deselection_mode mode, gn_time_us until)
{
    const gn_time_us now = gn_os_clock_now();
    if (f->deselection.call)
        return false;
    if (f->settings.paused && !f->worker && !f->is_restored && !f->is_new && !f->forget &&
        !gn_group_is_closing(&f->group))
        start_worker(f);
    if (!f->index)
        return false;
    if (f->is_departing) /* A full scan could outlast the time that a node has for its stop. */
        scan_unwatched(f);
    else if (!notify_worker(f, GN_FOLDERS_RESCAN, 0))
        return false;
    f->deselection = (struct deselection){.call = call,
                                          .settings = *settings,
                                          .began_at = now,
                                          .until = f->settings.paused ? gn_time_min(until, now + STATUS_WAIT) : until,
                                          .mode = mode};
    f->survey_due = f->deselection.began_at;
    update_soon(f);
    return true;
}

void gn_synced_folder_save(struct gn_synced_folder *f, struct gn_api_call *call,
                           const struct gn_folders_settings *settings, bool force)
{
    const bool deselects = gn_folders_settings_deselects(&f->settings, settings),
               is_forced = force || f->settings.paused;
    const gn_time_us until = gn_os_clock_now() + (is_forced ? STATUS_WAIT : SEND_WAIT);
    if (deselects && !is_forced && f->deselection.call)
        gn_api_fail(call, GN_E_IN_USE, "another change of the selection is running. Try again");
    else if (!deselects || !start_deselection(f, call, settings, is_forced ? FORCED : CHECKED, until))
        save_settings(f, call, settings, UNCHECKED_WARNING);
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
    if (f->forget || !gn_folders_settings_deselects(&f->settings, settings) ||
        !start_deselection(f, call, settings, FORCED, gn_os_clock_now() + STATUS_WAIT))
        apply_settings(f, call, settings, f->forget ? NULL : UNCHECKED_WARNING);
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

/* ---- Unsent files ---- */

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

static void report_unsent(struct gn_synced_folder *f, struct gn_api_call *call, const struct gn_folders_unsent *unsent)
{
    struct gn_synced_folder_texts texts;
    struct gn_api_folder folder;
    const struct gn_folders_paths *files = &unsent->files, *deletions = &unsent->deletions;
    char warning[512] = "";
    (void)describe_folder(f, &folder, &texts, 0);
    if (files->count > 0)
        (void)snprintf(warning, sizeof warning, "this machine has %llu file%s that no reachable member has: %s",
                       (unsigned long long)files->count, files->count == 1 ? "" : "s", files->names);
    const size_t len = strlen(warning);
    if (deletions->count > 0)
        (void)snprintf(warning + len, sizeof warning - len,
                       "%s discards %llu deletion%s that no member has confirmed: %s",
                       len > 0 ? ". Leaving also" : "leaving", (unsigned long long)deletions->count,
                       deletions->count == 1 ? "" : "s", deletions->names);
    if (unsent->err || ((f->last.reason || f->settings.paused) && !*warning))
        folder.warning = "this machine may have files or deletions that no other member has, because the folder is "
                         "paused, stopped or busy";
    else if (*warning)
        folder.warning = warning;
    else if (f->deselection.is_contested)
        folder.warning =
            "another member is busy, and may be dropping its copies too. Check that before you delete the files";
    gn_api_done(call, &folder);
}

static void query_unsent(struct gn_synced_folder *f, struct gn_api_call *call, gn_time_us until)
{
    struct gn_folders_settings nothing = {.only_len = sizeof GN_FOLDER_OWN_DIR}; /* No synced path is selected. */
    memcpy(nothing.only, GN_FOLDER_OWN_DIR, sizeof GN_FOLDER_OWN_DIR);
    if (!start_deselection(f, call, &nothing, QUERY, until))
        report_unsent(f, call, &(struct gn_folders_unsent){.err = GN_E_AGAIN});
}

void gn_synced_folder_find_unsent(struct gn_synced_folder *f, struct gn_api_call *call)
{
    query_unsent(f, call, gn_os_clock_now() + SEND_WAIT);
}

void gn_synced_folder_depart(struct gn_synced_folder *f, struct gn_api_call *call, gn_time_us until)
{
    f->is_departing = true;
    gn_probes_depart(f->probes);
    query_unsent(f, call, until);
}

/* Returns the warning for a deselection that takes effect, or NULL. */
static const char *describe_risk(struct gn_synced_folder *f, const struct gn_folders_unsent *unsent)
{
    if (unsent->files.count > 0) {
        (void)snprintf(f->warning, sizeof f->warning, "deselected %llu file%s that no reachable member has: %s",
                       (unsigned long long)unsent->files.count, unsent->files.count == 1 ? "" : "s",
                       unsent->files.names);
        return f->warning;
    }
    const bool is_unchecked = unsent->err || !f->deselection.is_conclusive || f->deselection.is_contested;
    if (unsent->held.count == 0)
        return is_unchecked ? UNCHECKED_WARNING : NULL;
    (void)snprintf(
        f->warning, sizeof f->warning,
        "the unsent deletions outside the selection were discarded, so the other members keep %llu file%s: %s%s",
        (unsigned long long)unsent->held.count, unsent->held.count == 1 ? "" : "s", unsent->held.names,
        is_unchecked ? ". Also, " UNCHECKED_WARNING : "");
    return f->warning;
}

static void end_deselection(struct gn_synced_folder *f, const struct gn_folders_unsent *unsent)
{
    char why[GN_API_DETAIL_MAX];
    struct gn_api_call *call = f->deselection.call;
    GN_CHECK(call);
    f->deselection.call = NULL;
    f->deselection.is_surveyed = false;
    (void)snprintf(why, sizeof why,
                   "cannot deselect %llu file%s that no reachable member has. Try again when the folder is synced, or "
                   "force the change: %s",
                   (unsigned long long)unsent->files.count, unsent->files.count == 1 ? "" : "s", unsent->files.names);
    /* A forced change must not undo a later command. */
    if (f->deselection.mode == FORCED && !gn_group_is_closing(&f->group) &&
        gn_folders_settings_eq(&f->settings, &f->worker_settings))
        save_settings(f, call, &f->deselection.settings, describe_risk(f, unsent));
    else if (call->gone)
        gn_api_fail(call, GN_E_CANCELLED, NULL);
    else if (f->deselection.mode == QUERY)
        report_unsent(f, call, unsent);
    else if (unsent->err)
        gn_api_fail(call, unsent->err,
                    "cannot check for unsent files, because the folder is scanning or has stopped. Try again, or force "
                    "the change");
    else if (unsent->files.count > 0)
        gn_api_fail(call, GN_E_REFUSED, why);
    else
        save_settings(f, call, &f->deselection.settings, describe_risk(f, unsent));
}

static void end_survey(struct gn_synced_folder *f, struct gn_folders_unsent unsent)
{
    const gn_time_us now = gn_os_clock_now();
    struct deselection *d = &f->deselection;
    gn_folders_survey_free(f->survey);
    f->survey = NULL;
    f->survey_due =
        d->call ? gn_time_min(now + SURVEY_PAUSE, d->until) : now + SURVEY_PAUSE + 10U * (now - f->survey_began_at);
    if (!d->needs_index)
        unsent.deletions = unsent.held;
    const bool is_sent = unsent.files.count == 0 && (d->mode != QUERY || unsent.deletions.count == 0);
    const gn_time_us wait = is_sent          ? (d->is_contested ? STATUS_WAIT : 0)
                            : d->was_sending ? gn_time_sub(d->until, d->began_at)
                                             : 0;
    if (!d->is_surveyed) {
        f->unsent = unsent;
        if (unsent.err)
            f->surveyed = 0;
        else if (unsent.files.count == 0)
            (void)notify_worker(f, GN_FOLDERS_DELIVERED, f->surveyed);
    } else if (now >= gn_time_min(d->began_at + wait, d->until)) {
        end_deselection(f, &unsent);
    }
}

static void start_survey(struct gn_synced_folder *f, struct gn_slice only, bool all)
{
    const struct gn_folders_contents_config config = contents_config(f);
    GN_CHECK(f->index && !f->survey);
    f->survey_began_at = gn_os_clock_now();
    f->survey = gn_folders_survey_new(&config, only, all); /* Without memory, the next update tries again. */
}

/* A member that keeps all paths proves the delivery by being synced. Other members are asked for the files. */
static void track_delivery(struct gn_synced_folder *f, const struct local *l)
{
    struct deselection *d = &f->deselection;
    struct gn_probe_summary members;
    if (!f->index || f->survey)
        return;
    const bool is_due = gn_os_clock_now() >= f->survey_due, is_new = f->surveyed != f->last.undelivered;
    if (d->call && is_due && d->asked_at < f->survey_due) {
        d->asked_at = gn_os_clock_now();
        gn_probes_refresh(f->probes, false);
    }
    if (d->call && d->mode == QUERY &&
        !f->is_departing) /* A user is waiting, and a silent member causes only a warning. */
        gn_probes_expire(f->probes, STATUS_WAIT);
    gn_probes_summarize(f->probes, &members, l->space.mark, d->call ? d->began_at : 0);
    if (d->call && is_due && (!gn_probes_are_pending(f->probes, d->asked_at) || gn_os_clock_now() >= d->until)) {
        d->is_contested = members.complete == 0 && members.waiting;
        d->is_surveyed = true;
        d->was_sending =
            members.waiting || (members.reached > 0 &&
                                (l->is_settling || l->state == GN_FOLDERS_SCANNING || l->state == GN_FOLDERS_SYNCING));
        /* A departing node that may have the last copies also waits for an absent member. */
        d->was_sending |= f->is_departing && (members.known > 0 || !l->space.is_owner) &&
                          (members.were_complete == 0 || l->state == GN_FOLDERS_SCANNING);
        /* Without a complete member, this node may have the last copy of any file. An absent member probably has
         * the received files, so its absence causes a warning instead of a refusal. */
        const bool all =
            members.complete == 0 && (d->mode == QUERY || d->was_sending || members.partial == members.known);
        d->needs_index = d->mode == QUERY && members.known > 0 && members.complete == 0 &&
                         (members.reached == 0 || members.stuck_reason || d->was_sending);
        /* A stuck engine does not scan, and a paused engine reads no contents. */
        d->is_conclusive = (all || members.complete > 0) && !f->last.reason && !f->settings.paused;
        start_survey(f, gn_slice_of(d->settings.only, d->settings.only_len), all);
    } else if (l->state == GN_FOLDERS_SYNCED && f->last.undelivered && members.complete > 0) {
        (void)notify_worker(f, GN_FOLDERS_DELIVERED, f->last.undelivered);
    } else if (f->doubts_delivery && members.reached > 0 && members.partial == members.known) {
        /* Those members may have deselected files since they received them. */
        f->doubts_delivery = false;
        f->surveyed = 0;
        (void)notify_worker(f, GN_FOLDERS_DELIVERED, 0);
    } else if (!d->call && may_have_unsent(f, l, &members) &&
               (f->waiters_len > 0 ? is_new || is_due : is_new && is_due)) {
        if (is_new)
            f->unsent.files.count = 0;
        f->surveyed = f->last.undelivered;
        start_survey(f, gn_slice_str(""), false);
    }
}

/* ---- The worker ---- */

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
    gn_folders_survey_free(f->survey);
    f->survey = NULL;
    f->surveyed = 0;
    f->contents = NULL;
    f->index = NULL;
    gn_folders_worker_stop(f->worker);
    if (f->deselection.call)
        end_deselection(f, &(struct gn_folders_unsent){.err = GN_E_CHANGED});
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
            gn_folders_survey_receive(f->survey, m);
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
        .expects_loss = f->is_new,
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
    const struct deselection *d = &f->deselection;
    const bool wanted = !gn_group_is_closing(&f->group) && (!f->settings.paused || d->call) && !f->is_restored;
    const bool is_overdue = d->call && d->mode == FORCED && gn_os_clock_now() > d->began_at + SEND_WAIT;
    if (f->index &&
        (!wanted || is_overdue || view.can_write != f->worker_writes || view.removed_ms != f->worker_removed_ms ||
         !gn_folders_settings_eq(&f->worker_settings, &f->settings)))
        stop_worker(f);
    if (wanted && !f->worker && gn_os_clock_now() >= f->restart_at)
        start_worker(f);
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
    if (f->contents && (gn_folders_contents_rekey(f->contents) || f->survey)) /* A survey uses the old key. */
        stop_worker(f);
    update_soon(f);
}

/* ---- Life cycle ---- */

static void free_folder(struct gn_synced_folder *f)
{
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
    const struct gn_folders_unsent *unsent = f->survey ? gn_folders_survey_result(f->survey) : NULL;
    if (unsent) {
        end_survey(f, *unsent);
        manage_worker(f); /* The selection may have changed. */
    }
    examine_folder(f, &l);
    const struct gn_probe_report own = make_report(&l, l.state);
    const bool soon = gn_probes_tick(f->probes, &own);
    note_catching_up(f, &l);
    log_state(f, &l);
    log_findings(f);
    track_delivery(f, &l);
    if (f->waiters_len > 0) /* A message to the worker makes its status stale. */
        examine_folder(f, &l);
    finish_waiters(f, &l);
    const bool is_busy = l.state == GN_FOLDERS_SCANNING || l.state == GN_FOLDERS_SYNCING;
    gn_alarm_within(&f->update,
                    soon || is_busy || f->survey || f->deselection.call || f->waiters_len > 0 ? BUSY_TICK : IDLE_TICK);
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
    if (!f->probes) {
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

void gn_synced_folder_freeze(struct gn_synced_folder *f, bool freeze)
{
    if (f->worker)
        gn_folders_worker_freeze(f->worker, freeze);
}

struct gn_attachment *gn_synced_folder_space(const struct gn_synced_folder *f)
{
    return f->space;
}
