/* node/folders/delivery_plan.c - decides when to survey the members of a folder, and for which files. */
#include "node/folders/delivery_plan.h"

#include "base/check.h"

static bool are_all_partial(const struct gn_probe_summary *members)
{
    return members->partial == members->known;
}

static bool is_request_survey_due(const struct gn_folders_delivery_facts *facts, gn_time_us now)
{
    if (facts->phase == GN_DELIVERY_TRACKING || now < facts->survey_due)
        return false;
    return !facts->awaits_reports || now >= facts->until;
}

static bool is_change_survey_due(const struct gn_folders_delivery_facts *facts, gn_time_us now)
{
    const bool has_new_changes = facts->surveyed != facts->undelivered;
    const bool has_pause_ended = now >= facts->survey_due;
    if (facts->phase != GN_DELIVERY_TRACKING || !gn_folders_state_needs_survey(&facts->members, facts->undelivered))
        return false;
    if (facts->has_waiters)
        return has_new_changes || has_pause_ended;
    return has_new_changes && has_pause_ended;
}

enum gn_folders_delivery_step gn_folders_delivery_plan_step(const struct gn_folders_delivery_facts *facts,
                                                            gn_time_us now)
{
    const struct gn_probe_summary *members = &facts->members;
    const bool is_idle = facts->local.state == GN_FOLDERS_SYNCED;
    GN_CHECK(members->complete <= members->reached && members->partial <= members->known);
    if (is_request_survey_due(facts, now))
        return GN_DELIVERY_SURVEY_REQUEST;
    /* A member that keeps all paths proves the delivery by being synced. */
    if (is_idle && facts->undelivered > 0 && members->complete > 0)
        return GN_DELIVERY_CONFIRM;
    /* Members with selections may have deselected files since they received them. */
    if (facts->wants_recheck && members->reached > 0 && are_all_partial(members))
        return GN_DELIVERY_RECHECK;
    if (is_idle && is_change_survey_due(facts, now))
        return GN_DELIVERY_SURVEY_CHANGES;
    return GN_DELIVERY_WAIT;
}

static bool may_be_sending(const struct gn_folders_delivery_facts *facts)
{
    const bool has_work = facts->local.is_settling || gn_folders_state_is_busy(facts->local.state);
    return facts->members.waiting || (facts->members.reached > 0 && has_work);
}

static bool waits_for_absent_member(const struct gn_folders_delivery_facts *facts)
{
    const bool has_members = facts->members.known > 0 || !facts->is_owner;
    const bool may_have_last_copies = facts->members.were_complete == 0 || facts->local.state == GN_FOLDERS_SCANNING;
    return facts->is_departing && has_members && may_have_last_copies;
}

struct gn_folders_delivery_plan gn_folders_delivery_plan_survey(const struct gn_folders_delivery_facts *facts)
{
    const struct gn_probe_summary *members = &facts->members;
    GN_CHECK(facts->phase != GN_DELIVERY_TRACKING);
    struct gn_folders_delivery_plan plan = {.may_improve = may_be_sending(facts) || waits_for_absent_member(facts)};
    if (members->complete > 0) {
        plan.is_conclusive = !facts->is_stopped;
        return plan;
    }

    /* Without a complete member, this node may have the last copy of any file. An absent member probably has the
     * received files, so its absence causes a warning instead of a refusal. */
    const bool is_leaving = facts->phase == GN_DELIVERY_LEAVING;
    const bool members_may_lack_index = members->reached == 0 || members->stuck_reason || plan.may_improve;
    plan.includes_received = is_leaving || plan.may_improve || are_all_partial(members);
    plan.needs_index = is_leaving && members->known > 0 && members_may_lack_index;
    plan.is_contested = members->waiting;
    plan.is_conclusive = plan.includes_received && !facts->is_stopped;
    return plan;
}
