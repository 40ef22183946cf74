/* node/folders/state.c - decides the state of a synced folder, and explains that state.
 *
 * A folder is `synced` if all of these conditions are true:
 *
 *   1. This node is idle. Its engine is running, has seen every input, and has neither work nor problems.
 *   2. Every reachable member has reported that it is idle too, and that it has the same index.
 *   3. At least one member is reachable.
 *   4. This node is not waiting for its first complete copy.
 *   5. This node's changes were delivered. Either a synced member keeps all paths, or a survey (delivery.h) has found
 *      the changed files on the members.
 *
 * gn_folders_state_local checks condition 1, gn_folders_state_count checks condition 2 for each member, and
 * decide_idle combines all five. The functions are pure.
 */
#include "node/folders/state.h"

#include <stdio.h>

#include "base/check.h"
#include "node/folders/report.h"
#include "overlay/folder/engine.h"

#define RESTORED_FAULT \
    "the folder has no database, for example because the node was restored from a backup. Check the path, then run " \
    "'ghostnet folder resume'"
#define REMOVED_FAULT \
    "the folder was rekeyed without this device, or after its ticket was issued. Ask the owner for 'rekey --with'. " \
    "Unless this device was removed, a new ticket works too"

/* ---- This node ---- */

static enum gn_folders_state convert_state(enum gn_folder_state state)
{
    static const enum gn_folders_state states[] = {
        [GN_FOLDER_SYNCED] = GN_FOLDERS_SYNCED,   [GN_FOLDER_SCANNING] = GN_FOLDERS_SCANNING,
        [GN_FOLDER_SYNCING] = GN_FOLDERS_SYNCING, [GN_FOLDER_HELD] = GN_FOLDERS_HELD,
        [GN_FOLDER_BLOCKED] = GN_FOLDERS_BLOCKED, [GN_FOLDER_PAUSED] = GN_FOLDERS_PAUSED,
        [GN_FOLDER_MISSING] = GN_FOLDERS_MISSING};
    GN_CHECK((size_t)state < GN_ARRAY_LEN(states));
    return states[state];
}

static bool is_suspended(enum gn_folders_state state)
{
    return state == GN_FOLDERS_PAUSED || state == GN_FOLDERS_MISSING;
}

static void block_folder(struct gn_folders_local *local, const char *fault, const char *error)
{
    local->state = GN_FOLDERS_BLOCKED;
    local->fault = fault;
    local->error = error;
}

static struct gn_folders_local decide_running(const struct gn_folders_local_facts *facts)
{
    const struct gn_folder_status *engine = facts->engine;
    struct gn_folders_local local = {.state = convert_state(engine->state), .fault = engine->reason};
    if (engine->reason && engine->error)
        local.error = gn_err_text(engine->error);
    if (is_suspended(local.state))
        return local;

    if (facts->publish_error) {
        block_folder(&local, "cannot publish the local changes", facts->publish_error);
    } else if (local.state == GN_FOLDERS_SYNCED && facts->receive_error) {
        block_folder(&local, "cannot receive all changes", facts->receive_error);
    } else if (!gn_folders_state_is_busy(local.state)) {
        local.is_settling = facts->has_unseen_input;
        if (local.state == GN_FOLDERS_SYNCED && (local.is_settling || engine->lacks_batches))
            local.state = GN_FOLDERS_SYNCING;
    }
    return local;
}

static enum gn_folders_cause decide_cause(const struct gn_folders_local_facts *facts,
                                          const struct gn_folders_local *local)
{
    if (!facts->engine || facts->is_dropping_files)
        return GN_FOLDERS_CAUSE_UNKNOWN;
    if (local->state == GN_FOLDERS_BLOCKED && facts->engine->error == GN_E_NO_SPACE)
        return GN_FOLDERS_CAUSE_DISK_FULL;
    if (local->state == GN_FOLDERS_BLOCKED && !local->fault)
        return facts->problem_cause;
    if (local->state == GN_FOLDERS_SYNCED && facts->is_partial)
        return GN_FOLDERS_CAUSE_PARTIAL;
    if (local->state == GN_FOLDERS_SYNCED && facts->engine->has_local_rules)
        return GN_FOLDERS_CAUSE_LOCAL_RULES;
    return GN_FOLDERS_CAUSE_UNKNOWN;
}

struct gn_folders_local gn_folders_state_local(const struct gn_folders_local_facts *facts)
{
    struct gn_folders_local local = {.state = GN_FOLDERS_SCANNING};
    if (facts->is_restored)
        local = (struct gn_folders_local){.state = GN_FOLDERS_PAUSED, .fault = RESTORED_FAULT};
    else if (facts->is_paused)
        local.state = GN_FOLDERS_PAUSED;
    else if (facts->engine)
        local = decide_running(facts);

    if (facts->is_removed && !is_suspended(local.state))
        block_folder(&local, REMOVED_FAULT, NULL);
    else if (facts->start_error && local.state == GN_FOLDERS_SCANNING)
        block_folder(&local, "cannot start the folder", facts->start_error);
    local.cause = decide_cause(facts, &local);

    GN_CHECK(local.state != GN_FOLDERS_SYNCED || (facts->engine && !facts->has_unseen_input));
    return local;
}

/* ---- The other members ---- */

static bool keeps_all_paths(const struct gn_probe_report *report)
{
    return report->cause != GN_FOLDERS_CAUSE_PARTIAL && report->cause != GN_FOLDERS_CAUSE_LOCAL_RULES;
}

static void wait_for_member(struct gn_probe_summary *summary, const struct gn_folders_member_facts *member)
{
    summary->waiting = true;
    summary->waiting_for = member->id;
}

static void count_known_member(struct gn_probe_summary *summary, const struct gn_probe_report *last, uint64_t mark)
{
    summary->known++;
    if (!last || last->state != GN_FOLDERS_SYNCED)
        return;
    if (!keeps_all_paths(last))
        summary->partial++;
    else if (last->mark == mark)
        summary->were_complete++;
}

static void count_current_report(struct gn_probe_summary *summary, const struct gn_folders_member_facts *member,
                                 uint64_t mark)
{
    const struct gn_probe_report *report = member->report;
    GN_CHECK(report);
    const bool has_same_index = report->mark == mark;
    if (gn_folders_state_is_stuck(report->state)) {
        summary->stuck_reason = gn_folders_state_reason(report->state, report->cause);
        summary->stuck = member->id;
        if (has_same_index && report->is_established && report->cause == GN_FOLDERS_CAUSE_UNAVAILABLE)
            summary->lacking++;
    } else if (!has_same_index || gn_folders_state_is_busy(report->state)) {
        wait_for_member(summary, member);
    } else if (keeps_all_paths(report)) {
        summary->complete++;
    }
}

void gn_folders_state_count(struct gn_probe_summary *summary, const struct gn_folders_member_facts *member,
                            uint64_t mark)
{
    switch (member->presence) {
    case GN_FOLDERS_MEMBER_IGNORED:
        break;
    case GN_FOLDERS_MEMBER_CUT_OFF:
        summary->stuck_reason = GN_FOLDERS_CUT_OFF_REASON;
        summary->stuck = member->id;
        break;
    case GN_FOLDERS_MEMBER_EXPECTED:
        wait_for_member(summary, member);
        break;
    case GN_FOLDERS_MEMBER_UNREACHABLE:
        count_known_member(summary, member->report, mark);
        break;
    case GN_FOLDERS_MEMBER_UNCONFIRMED:
        count_known_member(summary, member->report, mark);
        wait_for_member(summary, member);
        break;
    case GN_FOLDERS_MEMBER_OUTDATED:
        count_known_member(summary, member->report, mark);
        summary->reached++;
        wait_for_member(summary, member);
        break;
    case GN_FOLDERS_MEMBER_CURRENT:
        count_known_member(summary, member->report, mark);
        summary->reached++;
        count_current_report(summary, member, mark);
        break;
    }
    GN_CHECK(summary->complete + summary->lacking <= summary->reached);
    GN_CHECK(summary->reached <= summary->known);
}

/* ---- The folder ---- */

static bool are_members_synced(const struct gn_probe_summary *members)
{
    return members->reached > 0 && !members->waiting && !members->stuck_reason;
}

bool gn_folders_state_needs_survey(const struct gn_probe_summary *members, uint64_t undelivered)
{
    return undelivered > 0 && are_members_synced(members) && members->complete == 0;
}

static struct gn_folders_decision make_decision(enum gn_folders_state state, enum gn_folders_reason reason)
{
    return (struct gn_folders_decision){.state = state, .reason = reason};
}

/* Decides the state when this node is idle. No other function makes a folder synced. */
static struct gn_folders_decision decide_idle(const struct gn_folders_facts *facts)
{
    const struct gn_probe_summary *members = &facts->members;
    const bool is_delivered = !gn_folders_state_needs_survey(members, facts->undelivered);
    if (members->waiting)
        return make_decision(GN_FOLDERS_SYNCING, GN_FOLDERS_REASON_MEMBER_BUSY);
    if (members->stuck_reason)
        return make_decision(GN_FOLDERS_BLOCKED, GN_FOLDERS_REASON_MEMBER_STUCK);
    if (members->reached == 0)
        return make_decision(GN_FOLDERS_ALONE, GN_FOLDERS_REASON_NO_MEMBER);
    if (!is_delivered && facts->unsent_names)
        return make_decision(GN_FOLDERS_ALONE,
                             facts->lacks_source ? GN_FOLDERS_REASON_NO_SOURCE : GN_FOLDERS_REASON_UNSENT);
    if (facts->lacks_source)
        return make_decision(GN_FOLDERS_SYNCING, GN_FOLDERS_REASON_NO_SOURCE);
    if (!is_delivered)
        return make_decision(GN_FOLDERS_SYNCING, GN_FOLDERS_REASON_SURVEY);
    return make_decision(GN_FOLDERS_SYNCED, GN_FOLDERS_REASON_NONE);
}

/* Decides the state when this node has work or is stuck. */
static struct gn_folders_decision decide_unfinished(const struct gn_folders_facts *facts)
{
    const struct gn_folders_local *local = &facts->local;
    const bool only_needs_member = local->state == GN_FOLDERS_SYNCING && !local->is_settling && facts->pending == 0;
    const bool has_member = facts->members.reached > 0 || facts->members.waiting;
    const bool is_cut_off = !has_member && facts->members.stuck_reason; /* Each running member must be upgraded. */
    const bool awaits_first_sync =
        local->state == GN_FOLDERS_SYNCING && local->fault; /* No other fault has this state. */
    if (local->state == GN_FOLDERS_HELD)
        return make_decision(GN_FOLDERS_HELD, GN_FOLDERS_REASON_DELETIONS);
    if (local->state == GN_FOLDERS_BLOCKED)
        return make_decision(GN_FOLDERS_BLOCKED, GN_FOLDERS_REASON_PROBLEMS);
    if (is_cut_off && (only_needs_member || awaits_first_sync))
        return make_decision(GN_FOLDERS_BLOCKED, GN_FOLDERS_REASON_MEMBER_STUCK);
    if (only_needs_member && !has_member)
        return make_decision(GN_FOLDERS_ALONE, GN_FOLDERS_REASON_NO_MEMBER);
    return make_decision(local->state, facts->lacks_source ? GN_FOLDERS_REASON_NO_SOURCE : GN_FOLDERS_REASON_NONE);
}

struct gn_folders_decision gn_folders_state_decide(const struct gn_folders_facts *facts)
{
    GN_CHECK(facts->local.state != GN_FOLDERS_ALONE);
    const bool is_idle = facts->local.state == GN_FOLDERS_SYNCED;
    const struct gn_folders_decision decision = is_idle ? decide_idle(facts) : decide_unfinished(facts);
    if (decision.state == GN_FOLDERS_SYNCED) {
        GN_CHECK(is_idle && !facts->local.is_settling);
        GN_CHECK(are_members_synced(&facts->members));
        GN_CHECK(!facts->lacks_source);
        GN_CHECK(facts->undelivered == 0 || facts->members.complete > 0);
    }
    return decision;
}

/* ---- The explanation ---- */

static const char *explain_no_member(const struct gn_folders_facts *facts)
{
    if (facts->members.known > 0)
        return "no other member is reachable";
    return facts->is_owner ? "no other member has joined yet, or all have left" : "no other member was found yet";
}

static const char *choose_notice(const struct gn_folders_facts *facts)
{
    if (facts->was_repaired)
        return "the folder's database was damaged or lost, and has been repaired";
    return facts->is_polling ? "some directories cannot be watched, so the folder is scanned once a minute" : "";
}

void gn_folders_state_explain(char *out, size_t cap, const struct gn_folders_facts *facts,
                              enum gn_folders_reason reason, const char *member)
{
    const struct gn_folders_local *local = &facts->local;
    if (local->fault && reason != GN_FOLDERS_REASON_MEMBER_STUCK) { /* The member is the cause of that fault. */
        (void)snprintf(out, cap, "%s%s%s", local->fault, local->error ? ": " : "", local->error ? local->error : "");
        return;
    }
    switch (reason) {
    case GN_FOLDERS_REASON_NONE:
    case GN_FOLDERS_REASON_SURVEY:
        (void)snprintf(out, cap, "%s", choose_notice(facts));
        break;
    case GN_FOLDERS_REASON_DELETIONS:
        (void)snprintf(out, cap,
                       "%llu deletions were not sent. Run 'ghostnet folder confirm' to send them, or 'ghostnet folder "
                       "restore' to get the files back",
                       (unsigned long long)facts->held);
        break;
    case GN_FOLDERS_REASON_PROBLEMS:
        (void)snprintf(out, cap, "%s",
                       local->cause == GN_FOLDERS_CAUSE_LOCAL_CHANGES
                           ? "this member is read-only, so its local changes are not sent"
                           : "some paths cannot be synced");
        break;
    case GN_FOLDERS_REASON_MEMBER_BUSY:
        (void)snprintf(out, cap, "waiting for the member %s", member);
        break;
    case GN_FOLDERS_REASON_MEMBER_STUCK:
        (void)snprintf(out, cap, "the member %s is not in sync, because %s", member, facts->members.stuck_reason);
        break;
    case GN_FOLDERS_REASON_NO_MEMBER:
        (void)snprintf(out, cap, "%s", explain_no_member(facts));
        break;
    case GN_FOLDERS_REASON_NO_SOURCE:
        (void)snprintf(out, cap, "waiting for a member that has a complete copy%s",
                       local->state == GN_FOLDERS_SYNCED ? ". If none is left, run 'ghostnet folder confirm'" : "");
        break;
    case GN_FOLDERS_REASON_UNSENT:
        (void)snprintf(out, cap, "no reachable member keeps some files of this machine, such as %s",
                       facts->unsent_names);
        break;
    }
}
