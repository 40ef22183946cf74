/* node/host/readiness.c - keeps a starting server unready until it has reached its network and fetched its records. */
#include "node/host/readiness.h"

#include "base/os_clock.h"
#include "node/host/host.h"
#include "overlay/overlay.h"

/* The node waits this long for the next record. Behind a firewall, a node with a public address never gets one. */
#define RECORDS_WAIT GN_SECONDS(15)
/* The node waits this long after a failed write, so that the next key transfer has fetched the record again. */
#define FAILED_WRITE_WAIT GN_MINUTES(7)
#define LOOKUP_EVERY GN_SECONDS(3)

void gn_readiness_init(struct gn_readiness *r, struct gn_host *host, bool is_new)
{
    *r = (struct gn_readiness){
        .host = host, .is_new = is_new, .wait_until = gn_time_add(gn_os_clock_now(), RECORDS_WAIT)};
    gn_host_set_newcomer(host, is_new);
}

bool gn_readiness_is_waiting(const struct gn_readiness *r)
{
    return gn_os_clock_now() < r->wait_until;
}

/* The silent addresses may be outdated. They are current if the members name servers that this node cannot reach. */
bool gn_readiness_is_separate(const struct gn_readiness *r, const struct gn_readiness_names *names)
{
    struct gn_overlay_health health;
    const struct gn_overlay *overlay = gn_host_overlay(r->host);
    if (!r->is_new || !gn_readiness_is_waiting(r) || !gn_overlay_is_server(overlay))
        return false;
    gn_overlay_health(overlay, &health);
    return (gn_host_is_newcomer(r->host) || health.is_cut_off) && names->is_mostly_silent;
}

/* If most nodes of a name are unknown, those nodes may hold all of the records. */
bool gn_readiness_awaits_nodes(const struct gn_readiness *r, const struct gn_readiness_names *names)
{
    const bool is_minority = names->nodes > 2U * gn_overlay_peers_len(gn_host_overlay(r->host));
    return gn_readiness_is_waiting(r) && (is_minority || gn_readiness_is_separate(r, names));
}

static bool has_failing_store(struct gn_readiness *r, gn_time_us now)
{
    struct gn_host_counters counters;
    gn_host_counters(r->host, &counters);
    if (counters.store_errors != r->store_errors)
        r->failing_until = gn_time_add(now, FAILED_WRITE_WAIT);
    r->store_errors = counters.store_errors;
    return now < r->failing_until;
}

static void update_wait(struct gn_readiness *r, const struct gn_readiness_names *names)
{
    const gn_time_us now = gn_os_clock_now();
    struct gn_overlay_health health;
    gn_overlay_health(gn_host_overlay(r->host), &health);
    const bool is_failing = has_failing_store(r, now);
    const bool has_share = health.has_fetched && !is_failing && !gn_readiness_awaits_nodes(r, names);
    if (names->is_done && (!health.may_serve || !names->has_others || has_share))
        r->wait_until = 0;
    else if (!names->is_done || is_failing || gn_readiness_is_separate(r, names) ||
             (!health.has_fetched && health.records_fetched != r->records_fetched))
        r->wait_until = gn_time_add(now, RECORDS_WAIT);
    r->records_fetched = health.records_fetched;
}

bool gn_readiness_update(struct gn_readiness *r, const struct gn_readiness_names *names)
{
    if (gn_readiness_is_waiting(r))
        update_wait(r, names);
    const bool is_ready = names->is_done && !gn_readiness_is_waiting(r);
    if (is_ready && !names->is_mostly_silent)
        gn_host_set_newcomer(r->host, false);
    return is_ready;
}

/* The lookups of a separate node show whether a peer has become a member, and which servers it can reach. */
bool gn_readiness_tick(struct gn_readiness *r, const struct gn_readiness_names *names)
{
    const gn_time_us now = gn_os_clock_now();
    if (!r->is_new || r->is_member)
        return false;
    if (gn_readiness_is_waiting(r) && names->has_joined && names->is_mostly_silent && now >= r->lookup_at) {
        gn_op_id op = 0;
        const struct gn_command command = {.type = GN_CMD_FIND, .target = *gn_host_id(r->host)};
        r->lookup_at = gn_time_add(now, LOOKUP_EVERY);
        (void)!gn_host_command(r->host, &op, &command, NULL, NULL); /* A later tick tries again. */
    }
    r->is_member = !gn_readiness_is_waiting(r) && !gn_host_is_newcomer(r->host);
    return r->is_member;
}
