/* sim/run/testbed.c - helpers for alarms, random choices and routing tables that all parts of a run use. */
#include "sim/engine/draw.h"
#include "sim/run/state.h"

enum gn_err gn_sim_alarm(struct gn_sim *s, gn_time_us at, uint32_t place, enum gn_sim_alarm_kind what,
                         uint32_t argument)
{
    uint32_t most = GN_TESTBED_WHAT_MAX >> GN_SIM_WHAT_BITS;

    return gn_testbed_alarm(s->testbed, at, place, (argument & most) << GN_SIM_WHAT_BITS | (uint32_t)what);
}

uint64_t gn_sim_draw(struct gn_sim *s, uint32_t place)
{
    return gn_draw(s->head.seed, place, GN_DRAW_WORKLOAD, s->places[place].draws++);
}

gn_time_us gn_sim_now(const struct gn_sim *s)
{
    return gn_testbed_now(s->testbed) - s->origin;
}

size_t gn_sim_peers(struct gn_sim *s, uint32_t place, unsigned bucket)
{
    const struct gn_peer_info *peers = s->inspectors[0].peers;
    size_t len =
        gn_overlay_bucket(gn_testbed_overlay(s->testbed, place), bucket, s->inspectors[0].peers, GN_SIM_PEERS_MAX);

    len = len < GN_SIM_PEERS_MAX ? len : GN_SIM_PEERS_MAX;
    while (len > 0 && peers[len - 1U].replacement) {
        len--;
    }
    return len;
}

#define TRIES 64U

bool gn_sim_is_ready(const struct gn_sim *s, uint32_t place)
{
    const struct gn_sim_place *p = &s->places[place];

    return p->joined || (p->has_tried && gn_testbed_is_awake(s->testbed, place));
}

static bool is_node_there(const struct gn_sim *s, uint32_t place, bool listed)
{
    return listed ? s->places[place].listed : gn_sim_is_ready(s, place);
}

uint32_t gn_sim_random_node(struct gn_sim *s, uint32_t except, bool listed)
{
    uint32_t place = 0;

    for (unsigned i = 0; i < TRIES; i++) {
        place = gn_draw_below(gn_sim_draw(s, except), s->head.nodes);
        if (is_node_there(s, place, listed) && place != except) {
            return place;
        }
    }
    for (uint32_t i = 0; i < s->head.nodes; i++) {
        place = place + 1U < s->head.nodes ? place + 1U : 0;
        if (is_node_there(s, place, listed) && place != except) {
            return place;
        }
    }
    return except;
}

void gn_sim_disturbed(struct gn_sim *s)
{
    s->calm_from = gn_testbed_now(s->testbed);
    s->is_recovery_checked = false;
}
