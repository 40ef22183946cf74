/* node/doctor/locks.c - the checks of the voters of each space. */
#include "node/doctor/subjects.h"

#include <stdlib.h>

#include "node/api/replicas.h"
#include "node/spaces/locks/locks.h"
#include "node/spaces/members/members.h"
#include "node/spaces/spaces.h"

#define VOTERS_ADVICE "name the voters again with 'ghostnet kv space voters' on an owner's node"
#define DOWN_ADVICE "start the voters' nodes. If they are retired, an owner must name other voters"
#define REPLY_POLL GN_MS(20)

/* ---- Waiting for the voters ---- */

struct voters_wait {
    struct gn_wait wait;
    struct gn_node *node;
    void (*resume)(void *node, struct gn_api_call *call);
};

bool gn_doctor_has_pending_voters(struct gn_node *n)
{
    struct gn_api_members list = {0};
    struct gn_locks *locks = NULL;
    for (size_t i = 0; n->spaces && (locks = gn_spaces_locks_at(n->spaces, i)); i++)
        gn_locks_list_voters(locks, &list, true);
    return list.pending > 0;
}

static void poll_voters(struct gn_wait *wait)
{
    const struct voters_wait *w = GN_CONTAINER_OF(wait, struct voters_wait, wait);
    if (gn_wait_is_overdue(wait) || !gn_doctor_has_pending_voters(w->node)) {
        const struct voters_wait ended = *w;
        ended.resume(ended.node, gn_wait_end(wait));
    }
}

void gn_doctor_await_voters(struct gn_node *n, struct gn_api_call *call,
                            void (*resume)(void *node, struct gn_api_call *call))
{
    static const struct gn_wait_kind kind = {
        .size = sizeof(struct voters_wait), .interval = REPLY_POLL, .check = poll_voters};
    if (!gn_doctor_has_pending_voters(n)) {
        resume(n, call);
        return;
    }
    struct voters_wait *w = gn_wait_new(&n->waits, call, &kind, GN_LOCK_SURVEY_PATIENCE);
    if (!w)
        return;
    w->node = n;
    w->resume = resume;
}

/* ---- The findings ---- */

/* Not every report waits for the replies, so a voter without a recent reply is judged by its syncs. */
static bool is_voter_down(const struct gn_api_voter *voter, const struct gn_api_replica *r,
                          const struct gn_members *members)
{
    if (voter->state != GN_API_VOTER_UNKNOWN)
        return voter->state == GN_API_VOTER_UNREACHABLE;
    for (size_t i = 0; i < r->members_len; i++)
        if (gn_id_eq(&r->members[i].id, &voter->id))
            return gn_api_member_is_down(&r->members[i]);
    const struct gn_member *record = gn_members_record(members, &voter->id); /* A forgotten member is not listed. */
    return record && gn_members_has_left(record);
}

static void check_voters(struct gn_machine_report *report, const struct gn_api_replica *r,
                         const struct gn_spaces_parts *parts, bool is_sample)
{
    char id[GN_ID_TEXT_LEN + 1U];
    struct gn_api_members list = {0};
    size_t lost = 0, down = 0;
    bool has_lost_own_vote = false;
    if (is_sample)
        gn_locks_sample_voters(parts->locks, &list);
    else
        gn_locks_list_voters(parts->locks, &list, false);
    const struct gn_api_voters voters = list.voters;
    for (size_t i = 0; i < voters.len; i++) {
        const bool is_lost = voters.items[i].state == GN_API_VOTER_LOST;
        lost += is_lost;
        down += is_voter_down(&voters.items[i], r, parts->members);
        has_lost_own_vote |= is_lost && voters.items[i].is_self;
    }
    const bool has_majority = 2U * (lost + down) < voters.len;
    /* Without a majority, the programs of this machine get no lock, even if the missing voters are no longer listed. */
    const bool concerns_this_machine = has_lost_own_vote || !has_majority;
    if (lost + down == 0 || (report->is_for_members && !concerns_this_machine))
        return;
    gn_id_print(id, &r->id);
    id[8] = '\0';
    gn_machine_say(report, "locks", has_majority ? "warn" : "fail", lost ? VOTERS_ADVICE : DOWN_ADVICE,
                   "of the %zu voters of the space %s, %zu %s unreachable and %zu %s stopped voting%s%s", voters.len,
                   *r->name ? r->name : id, down, down == 1 ? "is" : "are", lost, lost == 1 ? "has" : "have",
                   has_majority ? "" : ", so no lock is granted",
                   has_lost_own_vote
                       ? ". This node was restored or copied, cannot write to its disk, or has retired in "
                         "an unfinished change"
                       : "");
}

void gn_doctor_check_voters(struct gn_node *n, struct gn_machine_report *r, bool is_sample)
{
    size_t len = 0;
    struct gn_spaces_parts parts;
    struct gn_api_replica *items = gn_api_list_replicas(n, &len);
    for (size_t i = 0; items && i < len; i++)
        if (gn_spaces_parts(n->spaces, &items[i].id, &parts))
            check_voters(r, &items[i], &parts, is_sample);
    free(items);
}
