/* transport/meeting/volunteers.c - schedules get_peers and announce_peer for the swarm of volunteers. */
#include "transport/meeting/volunteers.h"

#include <nettle/sha1.h>

#include "base/check.h"
#include "base/nettle_digest.h"

#define ANNOUNCE_EVERY GN_MINUTES(15)
#define ANNOUNCE_RETRY GN_MINUTES(1)
#define MERGE_EVERY GN_MINUTES(60)
#define FORGET_AFTER GN_MINUTES(10)
#define LOOKUP_MIN GN_SECONDS(10)
#define LOOKUP_DIVISOR 5U /* The pause between lookups is the time without a network divided by this number. */
/* One network must not fill the list, but a volunteer that has moved is listed with its old and its new address. */
#define PER_NETWORK_MAX 2U

static bool is_own_addr(const struct gn_meeting_env *env, const struct gn_addr *addr)
{
    return gn_addr_eq(addr, &env->endpoint.v4) || gn_addr_eq(addr, &env->endpoint.v6);
}

static void remember_volunteer(struct gn_meeting_volunteers *v, const struct gn_addr *addr)
{
    for (size_t i = 0; i < GN_ARRAY_LEN(v->known); i++)
        if (gn_addr_eq(&v->known[i], addr))
            return;
    v->known[v->known_next++ % GN_ARRAY_LEN(v->known)] = *addr;
}

/* An isolated node would retry its last contacts for ever. A volunteer that returns is found in Mainline again. */
static void forget_volunteers(const struct gn_meeting_volunteers *v)
{
    for (size_t i = 0; i < GN_ARRAY_LEN(v->known) && i < v->known_next; i++)
        v->env->calls->forget(v->env->ctx, &v->known[i]);
}

/* Contacts addresses until the limit is reached. The start is random, so that the load spreads over all volunteers. */
static void contact_volunteers(struct gn_meeting_volunteers *v, const struct gn_addr *addrs, size_t len)
{
    const struct gn_meeting_env *env = v->env;
    const size_t first = len > 0 ? (size_t)gn_rng_below(env->rng, len) : 0;
    uint64_t groups[GN_MEETING_VOLUNTEERS_MAX] = {0};

    for (size_t i = 0; i < len && v->found < GN_MEETING_VOLUNTEERS_MAX; i++) {
        const struct gn_addr *addr = &addrs[(first + i) % len];
        size_t same = 0;
        for (size_t j = 0; j < v->found; j++)
            same += groups[j] == gn_addr_wide_group(addr);
        if (same >= PER_NETWORK_MAX || is_own_addr(env, addr))
            continue;
        groups[v->found++] = gn_addr_wide_group(addr);
        remember_volunteer(v, addr);
        env->calls->volunteer(env->ctx, addr);
    }
}

/* A node with only one IP version finds only the announcements in that version. */
static bool lacks_family(const struct gn_meeting_env *env, const struct gn_mainline_event *ev)
{
    return (env->endpoint.v4.family != GN_ADDR_NONE && ev->nodes == ev->nodes_v6) ||
           (env->endpoint.v6.family != GN_ADDR_NONE && ev->nodes_v6 == 0);
}

static void on_swarm(void *owner, const struct gn_mainline_event *ev)
{
    struct gn_meeting_volunteers *v = owner;
    const struct gn_meeting_env *env = v->env;

    v->has_searched = true;
    if (ev->op == GN_MAINLINE_ANNOUNCE) {
        v->is_announced = !ev->err;
        /* If the address has changed meanwhile, the next announcement is already due. */
        if (ev->err || lacks_family(env, ev))
            v->announce_at = gn_time_min(v->announce_at, gn_time_add(env->now, gn_backoff_next(&v->retry, env->rng)));
        else
            gn_backoff_reset(&v->retry);
        return;
    }
    v->search_at =
        gn_time_add(env->now, gn_time_max(LOOKUP_MIN, gn_time_sub(env->now, v->alone_since) / LOOKUP_DIVISOR));
    v->merge_at = gn_time_add(env->now, MERGE_EVERY);
    if (ev->err != GN_E_UNREACHABLE && gn_time_sub(env->now, v->alone_since) >= FORGET_AFTER)
        forget_volunteers(v);
    v->found = 0;
    contact_volunteers(v, ev->peers, ev->peers_len);
}

void gn_meeting_volunteers_tick(struct gn_meeting_volunteers *v)
{
    const struct gn_meeting_env *env = v->env;

    if (!gn_meeting_slot_is_idle(&v->slot))
        return;
    v->is_announced = v->is_announced && env->node.may_volunteer;
    if (env->node.has_network || !v->has_searched)
        v->alone_since = env->now;
    if (env->now >= v->merge_at || (!env->node.has_network && env->now >= v->search_at)) {
        gn_mainline_get_peers(env->mainline, v->slot.target, env->now);
    } else if (env->node.may_volunteer && env->now >= v->announce_at) {
        v->announce_at = gn_time_add(env->now, ANNOUNCE_EVERY);
        gn_mainline_announce(env->mainline, v->slot.target, env->node.port, env->now);
    }
}

void gn_meeting_volunteers_restart(struct gn_meeting_volunteers *v)
{
    if (!v->has_searched)
        return;
    gn_backoff_reset(&v->retry);
    v->alone_since = v->env->now;
    v->search_at = v->announce_at = 0;
}

enum gn_err gn_meeting_volunteers_init(struct gn_meeting_volunteers *v, struct gn_meeting_env *env)
{
    static const char label[] = "ghostnet/1 volunteers";
    uint8_t info_hash[GN_MAINLINE_ID];
    struct sha1_ctx sha1;

    sha1_init(&sha1);
    sha1_update(&sha1, sizeof label - 1U, (const uint8_t *)label);
    sha1_update(&sha1, sizeof env->net_id, env->net_id);
    GN_NETTLE_DIGEST(sha1_digest, &sha1, sizeof info_hash, info_hash);
    *v = (struct gn_meeting_volunteers){.env = env, .slot = {.on_event = on_swarm, .owner = v}};
    gn_backoff_init(&v->retry, ANNOUNCE_RETRY, MERGE_EVERY);
    v->slot.target = gn_mainline_open_swarm(env->mainline, info_hash, &v->slot);
    return v->slot.target ? GN_OK : GN_E_NO_MEMORY;
}
