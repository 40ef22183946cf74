/* overlay/locks/change.c - the phases of a change of the voters.
 *
 * A change signs a list only after a majority of the current voters has retired in its favour, and after their keys
 * have reached its ready voters. Whenever the node adopts a list, the change starts again with a survey. That survey
 * delivers the list, and ends the change if the wanted voters serve. An interrupted change is finished in the same way.
 */
#include "overlay/locks/change.h"

#include <stdlib.h>

#include "base/check.h"
#include "base/minmax.h"

#define RESEND GN_MS(250)
#define PHASE_PATIENCE GN_SECONDS(8)
#define PASSES_MAX 4U
/* Lost voters may have granted numbers that no survivor has seen. Those numbers followed the clock. */
#define FORCE_MARGIN gn_kv_version_at(86400000)

enum change_phase {
    SURVEYING,    /* No voter retires before the change is likely to succeed. */
    RETIRING,     /* The current voters store one successor, and stop granting. */
    COLLECTING,   /* This node syncs with the retired voters. */
    DISTRIBUTING, /* This node syncs with the new voters. The retired voters confirm that they were not restored. */
};

/* A STATUS that was requested in the current phase. */
struct reply {
    bool has_arrived;
    enum gn_lock_role role;
    uint64_t token, bound;
    struct gn_voter_list successor;
};

struct gn_voter_change {
    const struct gn_lock_env *env;
    const struct gn_voter_list *latest;
    const struct gn_crypto *owner;
    bool may_force, is_forced;
    unsigned passes;
    struct gn_voter_list old, wanted, next;
    enum change_phase phase;
    uint64_t query;
    gn_time_us resend_at, gives_up_at;
    struct reply old_replies[GN_VOTERS_MAX], wanted_replies[GN_VOTERS_MAX];
    unsigned retired; /* The seats of `old` whose bounds and keys are carried over. */
    uint64_t floor;
};

static struct gn_voter_change_result result_of(enum gn_voter_change_state state)
{
    return (struct gn_voter_change_result){.state = state};
}

static unsigned all_seats(const struct gn_voter_list *list)
{
    return (1U << list->len) - 1U;
}

static unsigned synced_seats(const struct gn_voter_change *c, const struct gn_voter_list *list)
{
    unsigned seats = 0;
    for (size_t i = 0; i < list->len; i++)
        seats |= (unsigned)c->env->has_synced(c->env->data, &list->seats[i].id) << i;
    return seats;
}

/* Returns the seats of `old` that have replied with at least this role. */
static unsigned seats_with_role(const struct gn_voter_change *c, enum gn_lock_role role)
{
    unsigned seats = 0;
    for (size_t i = 0; i < c->old.len; i++)
        seats |= (unsigned)(c->old_replies[i].has_arrived && c->old_replies[i].role >= role) << i;
    return seats;
}

static struct gn_voter_change_result enter_phase(struct gn_voter_change *c, enum change_phase phase, gn_time_us now)
{
    c->phase = phase;
    c->query = gn_rng_u64(c->env->rng);
    c->resend_at = now;
    c->gives_up_at = now + PHASE_PATIENCE;
    for (size_t i = 0; i < GN_VOTERS_MAX; i++)
        c->old_replies[i].has_arrived = c->wanted_replies[i].has_arrived = false;
    c->env->forget_syncs(c->env->data);
    return result_of(GN_CHANGE_RUNNING);
}

static void request_syncs(const struct gn_voter_change *c, const struct gn_voter_list *list, unsigned seats)
{
    seats &= ~synced_seats(c, list);
    for (size_t i = 0; i < list->len; i++)
        if (seats >> i & 1U)
            c->env->sync(c->env->data, &list->seats[i].id);
}

static void send_requests(const struct gn_voter_change *c)
{
    struct gn_lock_message m = {.type = GN_LOCK_QUERY, .request = c->query, .list = c->old};
    if (c->phase == RETIRING) {
        m.type = GN_LOCK_RETIRE;
        m.successor = c->next;
    }
    for (size_t i = 0; i < c->old.len && c->phase != COLLECTING; i++)
        c->env->send(c->env->data, &c->old.seats[i].id, &m);
    for (size_t i = 0; i < c->wanted.len && c->phase == SURVEYING; i++)
        c->env->send(c->env->data, &c->wanted.seats[i].id, &m);

    if (c->phase == SURVEYING && c->old.len == 0)
        c->env->sync(c->env->data, NULL);
    if (c->phase == SURVEYING)
        request_syncs(c, &c->wanted, all_seats(&c->wanted));
    else if (c->phase == COLLECTING)
        request_syncs(c, &c->old, c->retired);
    else if (c->phase == DISTRIBUTING)
        request_syncs(c, &c->next, all_seats(&c->next));
}

void gn_voter_change_receive(struct gn_voter_change *c, const struct gn_id *from, const struct gn_lock_message *m,
                             struct gn_lock_time t)
{
    const size_t old = gn_voter_list_find(&c->old, from), wanted = gn_voter_list_find(&c->wanted, from);
    if (m->request != c->query || gn_voter_list_cmp(&m->list, &c->old) != 0)
        return;
    /* A lying voter must neither choose its successors nor use up the numbers. */
    const bool is_plausible = m->number <= gn_voter_list_ceiling(&c->old, t.wall_ms) + FORCE_MARGIN;
    const bool is_proved = m->successor.generation == c->old.generation + 1U && m->role == GN_LOCK_RETIRED &&
                           gn_voter_list_verify(&m->successor, &c->env->space, c->env->crypto);
    if (!is_plausible || (m->role == GN_LOCK_RETIRED && !is_proved))
        return;
    const struct reply reply = {
        .has_arrived = true, .role = m->role, .token = m->token, .bound = m->number, .successor = m->successor};
    if (old < c->old.len)
        c->old_replies[old] = reply;
    if (wanted < c->wanted.len)
        c->wanted_replies[wanted] = reply;
}

/* ---- The phases ---- */

static bool wanted_voters_have_seats(const struct gn_voter_change *c)
{
    bool have_seats = c->old.len == c->wanted.len;
    for (size_t i = 0; i < c->wanted.len; i++)
        have_seats &= c->wanted_replies[i].role == GN_LOCK_WAITING || c->wanted_replies[i].role == GN_LOCK_VOTING;
    return have_seats;
}

/* Returns the first problem of a wanted voter, or GN_CHANGE_RUNNING if there is none. */
static struct gn_voter_change_result check_wanted_voters(const struct gn_voter_change *c)
{
    const unsigned synced = synced_seats(c, &c->wanted);
    for (size_t i = 0; i < c->wanted.len; i++) {
        const struct reply *reply = &c->wanted_replies[i];
        struct gn_voter_change_result problem = {.culprit = c->wanted.seats[i].id};
        if (reply->has_arrived && reply->role == GN_LOCK_EPHEMERAL)
            problem.state = GN_CHANGE_EPHEMERAL;
        else if (reply->has_arrived && reply->role == GN_LOCK_UNSAVED)
            problem.state = GN_CHANGE_UNSAVED;
        else if (!reply->has_arrived || !(synced >> i & 1U))
            problem.state = GN_CHANGE_SILENT;
        if (problem.state != GN_CHANGE_RUNNING)
            return problem;
    }
    return result_of(GN_CHANGE_RUNNING);
}

static struct gn_voter_change_result step_survey(struct gn_voter_change *c, bool is_overdue, gn_time_us now)
{
    const struct gn_voter_change_result problem = check_wanted_voters(c);
    if (problem.state != GN_CHANGE_RUNNING)
        return problem.state == GN_CHANGE_SILENT && !is_overdue ? result_of(GN_CHANGE_RUNNING) : problem;
    if (wanted_voters_have_seats(c)) {
        const unsigned voting = seats_with_role(c, GN_LOCK_VOTING);
        /* The first voters start within a second, and the user's first lock should find them ready. */
        const bool are_starting = c->old.generation == 1 && voting != all_seats(&c->old) && !is_overdue;
        return (struct gn_voter_change_result){.state = are_starting ? GN_CHANGE_RUNNING : GN_CHANGE_DONE,
                                               .voting = voting};
    }
    const bool has_quorum = c->old.len ? gn_voter_list_is_majority(&c->old, seats_with_role(c, GN_LOCK_WAITING))
                                       : c->env->has_synced(c->env->data, NULL);
    if (!has_quorum && !is_overdue)
        return result_of(GN_CHANGE_RUNNING);
    if (!has_quorum && !c->may_force)
        return result_of(c->old.len ? GN_CHANGE_NO_MAJORITY : GN_CHANGE_UNSYNCED);
    c->is_forced = !has_quorum;
    c->wanted.generation = c->old.generation + 1U;
    for (size_t i = 0; i < c->wanted.len; i++)
        c->wanted.seats[i].token = c->wanted_replies[i].token;
    gn_voter_list_sign(&c->wanted, c->owner);
    c->next = c->wanted;
    for (size_t i = 0; i < c->old.len; i++) /* A voter cannot take back the successor of an interrupted change. */
        if (seats_with_role(c, GN_LOCK_RETIRED) >> i & 1U)
            c->next = c->old_replies[i].successor;
    c->retired = (c->is_forced ? seats_with_role(c, GN_LOCK_WAITING) : 0);
    return enter_phase(c, c->old.len ? RETIRING : DISTRIBUTING, now);
}

static unsigned seats_retired_for(const struct gn_voter_change *c, const struct gn_voter_list *successor)
{
    unsigned seats = seats_with_role(c, GN_LOCK_RETIRED);
    for (size_t i = 0; i < c->old.len; i++)
        if ((seats >> i & 1U) && gn_voter_list_cmp(&c->old_replies[i].successor, successor) != 0)
            seats &= ~(1U << i);
    return seats;
}

static struct gn_voter_change_result start_collection(struct gn_voter_change *c, unsigned retired, gn_time_us now)
{
    c->retired = retired;
    for (size_t i = 0; i < c->old.len; i++)
        if (retired >> i & 1U)
            c->floor = gn_max(c->floor, c->old_replies[i].bound);
    return enter_phase(c, COLLECTING, now);
}

/* Fails the change, unless the user lets it continue with the wanted voters and the keys of the survivors. */
static struct gn_voter_change_result force_or_fail(struct gn_voter_change *c, unsigned survivors, gn_time_us now)
{
    if (!c->may_force)
        return result_of(GN_CHANGE_NO_MAJORITY);
    c->is_forced = true;
    c->next = c->wanted;
    return start_collection(c, survivors, now);
}

static struct gn_voter_change_result step_retirement(struct gn_voter_change *c, bool is_overdue, gn_time_us now)
{
    const unsigned retired = seats_with_role(c, GN_LOCK_RETIRED);
    for (size_t i = 0; i < c->old.len && !c->is_forced; i++) {
        const unsigned agreeing = retired >> i & 1U ? seats_retired_for(c, &c->old_replies[i].successor) : 0;
        if (gn_voter_list_is_majority(&c->old, agreeing)) {
            c->next = c->old_replies[i].successor;
            return start_collection(c, agreeing, now);
        }
    }
    const bool survivors_have_retired = c->is_forced && (c->retired & ~retired) == 0;
    return survivors_have_retired || is_overdue ? force_or_fail(c, retired, now) : result_of(GN_CHANGE_RUNNING);
}

static struct gn_voter_change_result step_collection(struct gn_voter_change *c, bool is_overdue, gn_time_us now)
{
    const unsigned collected = c->retired & synced_seats(c, &c->old);
    if (collected != c->retired && !is_overdue)
        return result_of(GN_CHANGE_RUNNING);
    if (!c->is_forced && !gn_voter_list_is_majority(&c->old, collected))
        return force_or_fail(c, collected, now);
    c->retired = collected;
    return enter_phase(c, DISTRIBUTING, now);
}

static struct gn_voter_change_result step_distribution(struct gn_voter_change *c, bool is_overdue,
                                                       struct gn_lock_time t)
{
    const unsigned confirmed = c->retired & seats_with_role(c, GN_LOCK_RETIRED);
    const bool is_confirmed = c->is_forced || c->old.len == 0 || gn_voter_list_is_majority(&c->old, confirmed);
    struct gn_voter_change_result out = {.state = GN_CHANGE_SIGNED, .list = c->next};
    out.list.ready = synced_seats(c, &c->next);
    if ((!is_confirmed || out.list.ready != all_seats(&c->next)) && !is_overdue)
        return result_of(GN_CHANGE_RUNNING);
    if (!is_confirmed || !gn_voter_list_is_majority(&c->next, out.list.ready))
        return c->is_forced ? result_of(GN_CHANGE_NO_MAJORITY) : force_or_fail(c, confirmed, t.now);
    out.list.floor = gn_max(c->floor, c->old.floor);
    if (c->is_forced) {
        out.list.generation++; /* This list must outrank the successor that the lost voters may have chosen. */
        out.list.floor = gn_max(out.list.floor, gn_kv_version_at(t.wall_ms)) + FORCE_MARGIN;
    }
    out.list.floor = gn_min(out.list.floor, GN_KV_VERSION_MAX);
    GN_CHECK(gn_voter_list_cmp(&out.list, &c->old) > 0);
    gn_voter_list_sign(&out.list, c->owner);
    return out;
}

struct gn_voter_change_result gn_voter_change_step(struct gn_voter_change *c, struct gn_lock_time t)
{
    if (c->passes == 0 || gn_voter_list_cmp(c->latest, &c->old) != 0) {
        if (c->passes++ == PASSES_MAX || c->latest->generation >= UINT32_MAX - 2U)
            return result_of(GN_CHANGE_CONTENDED);
        c->old = *c->latest;
        (void)enter_phase(c, SURVEYING, t.now);
    }
    const bool is_overdue = t.now >= c->gives_up_at;
    const struct gn_voter_change_result result = c->phase == SURVEYING    ? step_survey(c, is_overdue, t.now)
                                                 : c->phase == RETIRING   ? step_retirement(c, is_overdue, t.now)
                                                 : c->phase == COLLECTING ? step_collection(c, is_overdue, t.now)
                                                                          : step_distribution(c, is_overdue, t);
    if (result.state == GN_CHANGE_RUNNING && t.now >= c->resend_at) {
        c->resend_at = t.now + RESEND;
        send_requests(c);
    }
    return result;
}

static int compare_seats(const void *a, const void *b)
{
    return gn_id_cmp(&((const struct gn_voter_seat *)a)->id, &((const struct gn_voter_seat *)b)->id);
}

struct gn_voter_change *gn_voter_change_new(const struct gn_lock_env *env, const struct gn_voter_list *current,
                                            const struct gn_voter_change_request *request)
{
    GN_CHECK(request->len > 0 && request->len <= GN_VOTERS_MAX);
    struct gn_voter_change *c = gn_alloc_zeroed(env->alloc, 1, sizeof *c);
    if (!c)
        return NULL;
    c->env = env;
    c->latest = current;
    c->owner = request->owner;
    c->may_force = request->force;
    c->wanted.len = request->len;
    for (size_t i = 0; i < request->len; i++)
        c->wanted.seats[i].id = request->ids[i];
    qsort(c->wanted.seats, c->wanted.len, sizeof c->wanted.seats[0], compare_seats);
    return c;
}

void gn_voter_change_free(struct gn_voter_change *c)
{
    if (c)
        gn_alloc_free(c->env->alloc, c);
}
