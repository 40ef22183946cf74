/* sim/run/partition.c - measures the time and traffic that the network needs to reconnect after a partition.
 *
 * The network counts as reconnected when 99% of the nodes know their closest peer. Lookups and storage depend on
 * that, and the closest peer was often on the other side of the partition. Nodes that have just started are ignored.
 */
#include "base/check.h"
#include "sim/run/state.h"

#define WITHIN GN_MINUTES(10)
#define SETTLED GN_MINUTES(2)
#define TABLES 2048U /* At most this many routing tables are sampled to decide whether the network has reconnected. */
#define MISSING_PERCENT 1U

static bool is_settled(const struct gn_sim *s, uint32_t place)
{
    return s->places[place].listed && s->places[place].since + SETTLED <= gn_testbed_now(s->testbed);
}

static bool knows_place(struct gn_sim *s, uint32_t place, uint32_t other)
{
    const struct gn_overlay *o = gn_testbed_overlay(s->testbed, place);
    const struct gn_id *id = &gn_testbed_contact(s->testbed, other)->id;
    unsigned bucket = gn_id_common_bits(&gn_testbed_contact(s->testbed, place)->id, id);
    size_t len = bucket < gn_overlay_buckets_len(o) ? gn_sim_peers(s, place, bucket) : 0;

    for (size_t i = 0; i < len; i++) {
        if (gn_id_eq(&s->inspectors[0].peers[i].contact.id, id)) {
            return true;
        }
    }
    return false;
}

static bool knows_nearest(struct gn_sim *s, uint32_t place)
{
    uint32_t near[2];
    size_t len = gn_oracle_nearest(&s->oracle, near, 2, &gn_testbed_contact(s->testbed, place)->id);
    uint32_t other = len > 0 && near[0] != place ? near[0] : near[len > 1];

    return len < 2 || !is_settled(s, other) || knows_place(s, place, other);
}

/* Returns the number of sampled nodes that do not know their closest peer, and stores the sample size in *settled. */
static uint32_t count_apart(struct gn_sim *s, uint32_t *settled)
{
    uint32_t step = s->head.nodes / TABLES + 1U, apart = 0;

    *settled = 0;
    for (uint32_t i = 0; i < s->head.nodes; i += step) {
        if (is_settled(s, i)) {
            ++*settled;
            apart += !knows_nearest(s, i);
        }
    }
    return apart;
}

static uint64_t bytes_so_far(const struct gn_sim *s)
{
    struct gn_testbed_totals totals;

    gn_testbed_totals(s->testbed, &totals);
    return totals.bytes;
}

void gn_sim_partition_changes(struct gn_sim *s, bool cut)
{
    s->healing = !cut && s->cut;
    if (s->healing) {
        s->healed_at = gn_testbed_now(s->testbed);
        s->healed_bytes = bytes_so_far(s);
        s->heals.ended++;
    }
}

void gn_sim_partition_tick(struct gn_sim *s)
{
    gn_time_us took = s->healing ? gn_testbed_now(s->testbed) - s->healed_at : 0;
    uint32_t settled;

    if (!s->healing) {
        return;
    }
    uint32_t apart = count_apart(s, &settled);
    bool whole = apart * 100U <= settled * MISSING_PERCENT;
    if (!whole && took < WITHIN) {
        return;
    }
    GN_CHECK(!s->cut && s->heals.whole < s->heals.ended);
    s->healing = false;
    (void)gn_sim_holds(s, whole, "network.whole",
                       "%u of %u nodes do not know their closest peer %u s after the partition ended", apart, settled,
                       (unsigned)(took / GN_SECONDS(1)));
    if (whole && s->joined > 0) {
        uint64_t each = (bytes_so_far(s) - s->healed_bytes) / s->joined;
        s->heals.whole++;
        s->heals.most_us = gn_time_max(s->heals.most_us, took);
        s->heals.bytes = each > s->heals.bytes ? each : s->heals.bytes;
    }
}
