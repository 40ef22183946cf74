/* node/doctor/replicas.c - the checks of the node's spaces and their members. */
#include "node/doctor/subjects.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/units.h"
#include "node/api/replicas.h"
#include "node/spaces/spaces.h"
#include "rpc/api/replicas.h"

#define LAG_WARNING GN_MINUTES(5)
#define UNPROTECTED_WARNING GN_MINUTES(10) /* An unprotected write is reported for this long. */
#define EVICTION_WARNING GN_HOURS(24)
#define CHECKS_MAX 6U

/* Returns the name, or else the start of the id. */
static const char *label_of(char out[GN_ID_TEXT_LEN + 1U], const char *name, const struct gn_id *id)
{
    gn_id_print(out, id);
    out[8] = '\0';
    return *name ? name : out;
}

static const char *describe_fault(const struct gn_api_member *m)
{
    if (m->state == GN_API_MEMBER_UNREACHABLE)
        return "is unreachable";
    if (m->state == GN_API_MEMBER_OUTDATED)
        return "is outdated";
    if (m->is_full)
        return "is full";
    return m->state == GN_API_MEMBER_REFUSING ? "refuses to sync" : "is behind";
}

static void report_member(struct gn_machine_report *report, const char *space, const struct gn_api_member *m,
                          size_t others)
{
    char id[GN_ID_TEXT_LEN + 1U], ago[GN_UNITS_TEXT_MAX], lag[GN_UNITS_TEXT_MAX];
    char contact[GN_UNITS_TEXT_MAX + 32U] = "no contact since this node started", more[64] = "";
    gn_units_show_duration(lag, m->lag_us);
    if (m->contact_ago_us != GN_TIME_NEVER) {
        gn_units_show_duration(ago, m->contact_ago_us);
        (void)snprintf(contact, sizeof contact, "last contact %s ago", ago);
    }
    if (others > 0)
        (void)snprintf(more, sizeof more, ". %zu more member%s affected", others, others > 1 ? "s are" : " is");
    gn_machine_say(report, "spaces", "warn",
                   gn_api_member_is_down(m)
                       ? "check that member's node. If it was shut down permanently, run 'ghostnet kv space forget'"
                       : "run 'ghostnet doctor' on that member",
                   "member %s of the space %s %s (id %.8s%s%s, %s, lag %s)%s", label_of(id, m->name, &m->id), space,
                   describe_fault(m), id, *m->host ? ", host " : "", m->host, contact, lag, more);
}

/* A member that is not a neighbour syncs rarely, so its lag is a fault only if a later contact has not ended the lag.
 */
static bool is_lagging(const struct gn_api_member *m)
{
    return m->lag_us > LAG_WARNING && (m->contact_ago_us < m->lag_us || m->state != GN_API_MEMBER_REACHED);
}

static bool has_problem(const struct gn_api_member *m)
{
    return gn_api_member_is_down(m) || m->is_full || is_lagging(m);
}

/* Reports the worst problem of a replica, and returns false if it has none. */
static bool check_replica(struct gn_machine_report *report, const struct gn_api_replica *r)
{
    char id[GN_ID_TEXT_LEN + 1U];
    const char *space = label_of(id, r->name, &r->id);
    const struct gn_api_member *first = NULL;
    size_t affected = 0;
    for (size_t i = 0; i < r->members_len; i++)
        if (has_problem(&r->members[i]) && affected++ == 0)
            first = &r->members[i];
    const char *behind = r->state.behind ? r->state.behind : "";
    if (strcmp(behind, GN_API_SPACE_RECEIVING) == 0 || strcmp(behind, GN_API_SPACE_PARTS) == 0)
        gn_machine_say(report, "spaces", "warn", "wait with 'ghostnet kv space wait'",
                       "the space %s may return outdated values, because %s", space, r->state.behind);
    else if (r->state.behind)
        gn_machine_say(report, "spaces", r->is_full ? "fail" : "warn",
                       r->is_full ? "delete keys, free disk space, or raise spaces-max and restart the node"
                                  : "correct the clocks",
                       "the space %s lacks entries that this node could not store, because %s", space, r->state.behind);
    else if (r->state.incomplete && !r->state.offline)
        gn_machine_say(report, "spaces", "warn", "start a member that has the keys, or run 'ghostnet kv space offline'",
                       "the space %s is incomplete, because it has never synced", space);
    else if (first && !report->is_for_members)
        report_member(report, space, first, affected - 1U);
    else
        return false;
    return true;
}

/* Reports the conflicts of all spaces in one line, which names the first affected space. */
static void check_conflicts(struct gn_machine_report *report, const struct gn_api_replica *items, size_t len)
{
    char id[GN_ID_TEXT_LEN + 1U], more[64] = "";
    const struct gn_api_replica *first = NULL;
    size_t affected = 0;
    for (size_t i = 0; i < len; i++)
        if (items[i].conflicts > 0 && affected++ == 0)
            first = &items[i];
    if (affected > 1)
        (void)snprintf(more, sizeof more, ". %zu more space%s affected", affected - 1U, affected > 2 ? "s are" : " is");
    if (first)
        gn_machine_say(report, "spaces", "warn", "review the losing writes with 'ghostnet kv conflicts SPACE'",
                       "the space %s has %llu conflict%s%s", label_of(id, first->name, &first->id),
                       (unsigned long long)first->conflicts, first->conflicts == 1 ? "" : "s", more);
}

static void report_unprotected(struct gn_machine_report *report, const char *space, const struct gn_api_replica *r)
{
    char id[GN_ID_TEXT_LEN + 1U], ago[GN_UNITS_TEXT_MAX], reason[96] = "no other member has lent the turn";
    const char *name = "";
    for (size_t i = 0; i < r->members_len; i++)
        name = gn_id_eq(&r->members[i].id, &r->turns.skipped) ? r->members[i].name : name;
    if (!gn_id_is_zero(&r->turns.skipped))
        (void)snprintf(reason, sizeof reason, "the decider %s did not respond", label_of(id, name, &r->turns.skipped));
    gn_units_show_duration(ago, r->turns.unprotected_ago_us);
    gn_machine_say(report, "spaces", "warn",
                   "check the connections between the members, and 'ghostnet kv conflicts SPACE'",
                   "a conditional write to the space %s was unprotected %s ago, because %s", space, ago, reason);
}

/* Reports why the conditional writes of a space are not exact, and returns false if they are. */
static bool check_turns(struct gn_machine_report *report, const struct gn_api_replica *r)
{
    char space_id[GN_ID_TEXT_LEN + 1U], id[GN_ID_TEXT_LEN + 1U];
    const char *space = label_of(space_id, r->name, &r->id);
    for (size_t i = 0; i < r->members_len; i++) {
        const struct gn_api_member *m = &r->members[i];
        if (!m->lacks_turns)
            continue;
        gn_machine_say(
            report, "spaces", "warn", "upgrade that member",
            "the conditional writes of member %s of the space %s are not exact, because it runs 0.8.0 or earlier",
            label_of(id, m->name, &m->id), space);
        return true;
    }
    const bool is_recent = r->turns.unprotected_ago_us < UNPROTECTED_WARNING;
    if (is_recent)
        report_unprotected(report, space, r);
    return is_recent;
}

static void check_history(struct gn_machine_report *report, const struct gn_spaces *spaces)
{
    static const char advice[] = "raise spaces-max, free disk space, or choose longer prefixes in storage.history";
    const struct gn_history_status status = gn_spaces_history_status(spaces);
    char ago[GN_UNITS_TEXT_MAX];
    if (status.has_unknown_space)
        gn_machine_say(report, "history", "warn", "compare the setting with 'ghostnet kv space list'",
                       "a value of storage.history names no space that this node can read");
    if (status.evicted_ago_us < EVICTION_WARNING) {
        gn_units_show_duration(ago, status.evicted_ago_us);
        gn_machine_say(report, "history", "warn", advice, "the store needed room %s ago, and discarded old values",
                       ago);
    }
    if (status.is_paused)
        gn_machine_say(report, "history", "warn", advice,
                       "replaced values are not kept, because the history has no room");
}

void gn_doctor_check_replicas(struct gn_node *n, struct gn_machine_report *r)
{
    size_t len = 0, reported = 0;
    struct gn_api_replica *items = gn_api_list_replicas(n, &len);
    for (size_t i = 0; items && i < len && reported < CHECKS_MAX; i++)
        reported += check_replica(r, &items[i]);
    bool tracks_all = true;
    for (size_t i = 0; items && i < len; i++)
        tracks_all &= items[i].members_len == items[i].members_total;
    if (reported == 0 && !tracks_all)
        gn_machine_say(
            r, "spaces", "ok", NULL,
            "the members that this node tracks are reachable. 'ghostnet kv space members' checks all members");
    else if (len > 0 && reported == 0)
        gn_machine_say(r, "spaces", "ok", NULL, "%zu space%s, and no member is unreachable or behind", len,
                       len == 1 ? "" : "s");
    for (size_t i = 0; items && !r->is_for_members && i < len && !check_turns(r, &items[i]); i++)
        continue;                    /* One line is enough, because the spaces usually share their members. */
    if (items && !r->is_for_members) /* All members list the same conflicts. */
        check_conflicts(r, items, len);
    if (n->spaces)
        check_history(r, n->spaces);
    free(items);
}
