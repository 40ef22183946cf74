/* tests/world/users/disturbances.c - follows the outages, changes of path and stops that can affect a stream. */
#include "tests/world/users/disturbances.h"

#include "sim/world/faults.h"
#include "tests/world/users/users.h"

#define OUTAGE_MAX GN_SECONDS(20)
#define RECOVERY_TIME GN_SECONDS(30) /* Two disturbances count as separate if this much time lies between them. */
#define NOTICE_TIME GN_SECONDS(60)   /* A node notices a broken connection within this time. */

void disturbances_init(struct disturbances *d, unsigned a, unsigned b)
{
    *d = (struct disturbances){.nodes = {a, b}, .changed_at = scheduler_now(), .disturbed_at = faults_latest()};
}

static bool is_involved(const struct disturbances *d, unsigned node)
{
    return node == d->nodes[0] || node == d->nodes[1] ||
           (nodes_was_started(node) && network_uplink(network_site_of(machine_at(node)))->nat == GN_NAT_NONE);
}

static void excuse(struct disturbances *d)
{
    d->excused_until = scheduler_now() + NOTICE_TIME;
}

static void begin_disturbance(struct disturbances *d)
{
    if (scheduler_now() - d->disturbed_at < RECOVERY_TIME || !nodes_knows_seed(d->nodes[0]) ||
        !nodes_knows_seed(d->nodes[1]))
        excuse(d);
    d->disturbed_at = scheduler_now();
}

void disturbances_update(struct disturbances *d)
{
    const gn_time_us now = scheduler_now(), counted = d->changed_at;
    bool is_out = network_is_split(), is_lossy = false;
    for (unsigned node = 0; node < MACHINES_MAX; node++) {
        if (!is_involved(d, node))
            continue;
        const struct machine *m = machine_at(node);
        const struct uplink *u = network_uplink(network_site_of(m));
        const gn_time_us changed_at = faults_path_changed_at(node);
        is_out = is_out || u->down || u->dead_family != GN_ADDR_NONE || m->suspended;
        is_lossy = is_lossy || u->loss_ppm > 0;
        if (!nodes_is_up(node) && !m->suspended)
            disturbances_note_restart(d, node);
        if (changed_at > counted && changed_at != d->changed_at) {
            d->changed_at = gn_time_max(d->changed_at, changed_at);
            begin_disturbance(d);
        }
    }
    if (is_out && d->outage_since == 0)
        begin_disturbance(d);
    d->outage_since = !is_out ? 0 : d->outage_since > 0 ? d->outage_since : now;
    if (is_out && now - d->outage_since >= OUTAGE_MAX)
        excuse(d);
    if (is_out || is_lossy)
        d->disturbed_at = now;
}

void disturbances_note_restart(struct disturbances *d, unsigned node)
{
    if (!is_involved(d, node))
        return;
    excuse(d);
    d->disturbed_at = scheduler_now();
}

bool disturbances_may_break(const struct disturbances *d)
{
    return scheduler_now() < d->excused_until;
}
