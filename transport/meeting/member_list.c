/* transport/meeting/member_list.c - merges, rewrites and polls the member list of each current day. */
#include "transport/meeting/member_list.h"

#include "base/backoff.h"

#define WRITE_EVERY GN_MINUTES(60)
#define MEMBER_LASTS_S (7200U + GN_MEETING_SKEW_S)
#define REWRITE_MIN GN_SECONDS(1)
#define REWRITE_MAX GN_MINUTES(5)
#define SEARCH_MIN GN_SECONDS(10)
#define SEARCH_MAX GN_MINUTES(15)

struct member_list_day {
    struct gn_meeting_members *members;
    struct gn_meeting_slot slot;
    gn_time_us write_at;
    gn_time_us check_at; /* Time of the poll that shows whether another member has overwritten the latest put. */
    struct gn_backoff retry;
};

struct gn_meeting_members {
    struct gn_meeting_env *env;
    struct member_list_day days[2];      /* The even and the odd day. */
    struct gn_meeting_member_list known; /* The other members in all versions that have been read. */
    struct gn_backoff search;
    gn_time_us search_at;
};

static bool is_live_member(const struct gn_meeting_member *member, gn_wall_s wall)
{
    return member->time <= wall + GN_MEETING_SKEW_S && member->time + MEMBER_LASTS_S > wall;
}

static bool is_listed(const struct gn_meeting_member_list *member_list, const struct gn_id *id)
{
    for (size_t i = 0; i < member_list->len; i++)
        if (gn_id_eq(&member_list->members[i].id, id))
            return true;
    return false;
}

static void drop_expired_members(struct gn_meeting_members *m)
{
    size_t len = 0;

    for (size_t i = 0; i < m->known.len; i++)
        if (is_live_member(&m->known.members[i], m->env->wall))
            m->known.members[len++] = m->known.members[i];
    m->known.len = len;
}

static void merge_member_list(struct member_list_day *d, struct gn_slice item)
{
    struct gn_meeting_members *m = d->members;
    const struct gn_meeting_env *env = m->env;
    struct gn_meeting_member_list member_list;

    if (gn_meeting_member_list_decode(&member_list, item, &d->slot.keys))
        return;
    /* A concurrent writer can have dropped this node. The next write replaces this time if it succeeds. */
    if (member_list.len < GN_MEETING_MEMBER_LIST_MAX && !is_listed(&member_list, &env->self.id))
        d->write_at = gn_time_min(d->write_at, gn_time_add(env->now, SEARCH_MIN));
    for (size_t i = 0; i < member_list.len; i++) {
        const struct gn_meeting_member *member = &member_list.members[i];
        if (!is_live_member(member, env->wall) || gn_id_eq(&member->id, &env->self.id))
            continue;
        const bool is_new = !is_listed(&m->known, &member->id);
        gn_meeting_member_list_add(&m->known, member);
        if (is_new && is_listed(&m->known, &member->id) && !env->node.has_network)
            env->calls->member(env->ctx, &member->id);
    }
}

static void write_member_list(const struct member_list_day *d)
{
    const struct gn_meeting_env *env = d->members->env;
    struct gn_meeting_member_list member_list = d->members->known;
    uint8_t item[GN_MEETING_MEMBER_LIST_BYTES];

    member_list.len -= member_list.len == GN_MEETING_MEMBER_LIST_MAX;
    gn_meeting_member_list_add(&member_list, &(struct gn_meeting_member){.id = env->self.id, .time = env->wall});
    gn_meeting_member_list_encode(item, &member_list, &d->slot.keys, env->rng);
    gn_meeting_slot_put(&d->slot, env, gn_slice_of(item, sizeof item), true);
}

static void on_member_list(void *owner, const struct gn_mainline_event *ev)
{
    struct member_list_day *d = owner;
    const struct gn_meeting_env *env = d->members->env;

    merge_member_list(d, ev->item.value);
    if (ev->type != GN_MAINLINE_DONE || ev->op == GN_MAINLINE_POLL)
        return;
    if (ev->err && ev->err != GN_E_NOT_FOUND) {
        d->write_at = gn_time_add(env->now, gn_backoff_next(&d->retry, env->rng));
    } else if (ev->op == GN_MAINLINE_GET) {
        write_member_list(d);
    } else {
        gn_backoff_reset(&d->retry);
        d->check_at = gn_time_add(env->now, SEARCH_MIN);
        d->write_at = gn_time_add(env->now, gn_rng_jitter(env->rng, WRITE_EVERY, 10));
    }
}

static void tick_member_list_day(struct gn_meeting_members *m, unsigned parity, bool polls)
{
    static const struct gn_id no_topic;
    const struct gn_meeting_env *env = m->env;
    struct member_list_day *d = &m->days[parity];
    uint64_t day = 0;

    if (!gn_meeting_current_day(&day, env->wall, parity))
        gn_meeting_slot_close(&d->slot, env);
    else if ((!d->slot.target || d->slot.day != day) &&
             gn_meeting_slot_open(&d->slot, env, GN_MEETING_MEMBER_LIST, &no_topic, day))
        d->write_at = 0;
    if (!gn_meeting_slot_is_idle(&d->slot))
        return;
    if (env->now >= d->write_at)
        gn_mainline_get(env->mainline, d->slot.target, env->now);
    else if (polls || env->now >= d->check_at)
        gn_mainline_poll(env->mainline, d->slot.target, 2, env->now);
    if (env->now >= d->check_at)
        d->check_at = GN_TIME_NEVER;
}

void gn_meeting_member_list_tick(struct gn_meeting_members *m)
{
    const struct gn_meeting_env *env = m->env;
    const bool searches = !env->node.has_network && env->now >= m->search_at;

    drop_expired_members(m);
    if (env->node.has_network)
        gn_meeting_member_list_restart(m);
    if (searches)
        m->search_at = gn_time_add(env->now, gn_backoff_next(&m->search, env->rng));
    for (size_t i = 0; searches && i < m->known.len; i++)
        env->calls->member(env->ctx, &m->known.members[i].id);
    tick_member_list_day(m, 0, searches);
    tick_member_list_day(m, 1, searches);
}

void gn_meeting_member_list_restart(struct gn_meeting_members *m)
{
    gn_backoff_reset(&m->search);
    m->search_at = 0;
}

size_t gn_meeting_member_list_len(const struct gn_meeting_members *m)
{
    return m->known.len;
}

struct gn_meeting_members *gn_meeting_member_list_new(struct gn_meeting_env *env)
{
    struct gn_meeting_members *m = gn_alloc_zeroed(env->alloc, 1, sizeof *m);

    if (!m)
        return NULL;
    m->env = env;
    gn_backoff_init(&m->search, SEARCH_MIN, SEARCH_MAX);
    for (size_t i = 0; i < 2; i++) {
        m->days[i] = (struct member_list_day){.members = m, .slot = {.on_event = on_member_list, .owner = &m->days[i]}};
        gn_backoff_init(&m->days[i].retry, REWRITE_MIN, REWRITE_MAX);
    }
    return m;
}

void gn_meeting_member_list_free(struct gn_meeting_members *m)
{
    if (!m)
        return;
    gn_meeting_slot_close(&m->days[0].slot, m->env);
    gn_meeting_slot_close(&m->days[1].slot, m->env);
    gn_alloc_free(m->env->alloc, m);
}
