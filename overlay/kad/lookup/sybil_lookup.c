/* overlay/kad/lookup/sybil_lookup.c - detects a Sybil cluster around a target, and runs the side lookups that bypass
 * it. */
#include "overlay/kad/lookup/sybil_lookup.h"

#include "base/check.h"
#include "overlay/kad/kad.h"

#define SIDES 2U

static unsigned top_bit(uint32_t x)
{
    unsigned bit = 0;

    while (x >>= 1U) {
        bit++;
    }
    return bit;
}

/* Chooses a random target for the next auxiliary lookup, near the main target but away from the Sybil cluster. The
 * first bit in which the two targets differ is the highest bit of the main lookup's search radius, or the following
 * bit for the second auxiliary lookup. Returns the width of the chosen id range as a 32-bit distance. */
static uint32_t side_target(struct gn_kad *k, const struct gn_sybil_lookup *b, const struct gn_lookup *l,
                            struct gn_id *out)
{
    unsigned bit = 31U - top_bit(l->goal.reach | 2U) + b->started;

    gn_rng_bytes(k->env->rng, out->b, sizeof out->b);
    for (unsigned i = 0; i < bit; i++) {
        gn_id_set_bit(out, i, gn_id_bit(&l->goal.target, i));
    }
    gn_id_set_bit(out, bit, !gn_id_bit(&l->goal.target, bit));
    return UINT32_C(1) << (31U - bit);
}

static bool is_crowded(const struct gn_kad *k, const struct gn_lookup *l)
{
    uint8_t slots[GN_LOOKUP_NODES_WIDE];
    uint32_t distance[GN_LOOKUP_NODES_WIDE];
    size_t len = gn_lookup_closest(l, slots, GN_LOOKUP_NODES_WIDE);

    for (size_t i = 0; i < len; i++) {
        distance[i] = l->nodes[slots[i]].distance;
    }
    return (k->without & GN_WITHOUT_ALARM) == 0 && gn_netsize_is_crowded(&k->size, distance, len);
}

void gn_sybil_lookup_detect(struct gn_kad *k, struct gn_sybil_lookup *b, const struct gn_lookup *l)
{
    if (b->crowded || !is_crowded(k, l)) {
        return;
    }
    b->crowded = true;
    k->counters->density_alarms++;
    GN_LOG(k->env->log, GN_LOG_WARN, "kad.density.alarm", GN_F_ID("target", &l->goal.target),
           GN_F_U64("network_size", gn_netsize_estimate(&k->size)), GN_F_U64("answers", l->answers));
}

bool gn_sybil_lookup_widen(struct gn_kad *k, struct gn_sybil_lookup *b, const struct gn_lookup *l)
{
    struct gn_lookup_goal goal = {.method = GN_MSG_FIND_NODE, .is_side = true, .paths = GN_LOOKUP_PATHS};

    if (!b->crowded || b->started == SIDES || l->goal.reach == 0) {
        return false;
    }
    GN_CHECK(b->lookup == NULL); /* Only one auxiliary lookup runs at a time. */
    b->lookup = gn_alloc_zeroed(k->env->alloc, 1, sizeof *b->lookup);
    if (!b->lookup) {
        return false;
    }
    goal.reach = side_target(k, b, l, &goal.target);
    goal.cell = UINT32_C(1) << top_bit(gn_netsize_reach(&k->size, 10));
    goal.alpha = GN_LOOKUP_PATHS * GN_LOOKUP_ALPHA_PATH;
    goal.op = l->goal.op;
    goal.why = l->goal.why;
    gn_lookup_start(k, b->lookup, &goal);
    b->started++;
    return true;
}

void gn_sybil_lookup_end(struct gn_kad *k, struct gn_sybil_lookup *b)
{
    if (b->lookup) {
        gn_lookup_end(k, b->lookup);
        gn_alloc_free(k->env->alloc, b->lookup);
        b->lookup = NULL;
    }
}

bool gn_sybil_lookup_pump(struct gn_kad *k, struct gn_sybil_lookup *b, struct gn_lookup *l)
{
    if (!b->lookup) {
        return false;
    }
    gn_lookup_pump(k, b->lookup);
    if (b->lookup->starved || !gn_lookup_is_finished(b->lookup)) {
        return true;
    }
    l->queries = (uint16_t)(l->queries + b->lookup->queries);
    l->answers = (uint16_t)(l->answers + b->lookup->answers);
    l->timeouts = (uint16_t)(l->timeouts + b->lookup->timeouts);
    gn_lookup_join(k, l, b->lookup);
    gn_sybil_lookup_end(k, b);
    return gn_sybil_lookup_widen(k, b, l) ? gn_sybil_lookup_pump(k, b, l) : false;
}

bool gn_sybil_lookup_is_starved(const struct gn_sybil_lookup *b)
{
    return b->lookup && b->lookup->starved;
}

void gn_sybil_lookup_replied(struct gn_kad *k, struct gn_sybil_lookup *b, const struct gn_call *call,
                             const struct gn_msg_reply *reply)
{
    GN_CHECK(b->lookup != NULL);
    if (reply) {
        gn_lookup_answered(k, b->lookup, call->purpose.slot, call, reply, false);
    } else {
        gn_lookup_invalid_reply(k, b->lookup, call->purpose.slot);
    }
}

void gn_sybil_lookup_stalled(struct gn_kad *k, struct gn_sybil_lookup *b, const struct gn_call *call)
{
    GN_CHECK(b->lookup != NULL);
    gn_lookup_stalled(k, b->lookup, call->purpose.slot, call);
}
