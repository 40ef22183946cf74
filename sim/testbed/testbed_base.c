/* sim/testbed/testbed_base.c - helpers for time, node hashes and errors that all parts of a testbed use. */
#include "sim/engine/draw.h"
#include "sim/testbed/testbed_state.h"

#define WALL_START UINT64_C(1700000000)

uint32_t gn_testbed_place(const struct gn_testbed *w, const struct gn_testbed_node *n)
{
    return (uint32_t)(n - w->nodes);
}

void gn_testbed_fail(struct gn_shard *l, enum gn_err err)
{
    if (l->err == GN_OK) {
        l->err = err;
    }
}

void gn_testbed_hash_value(struct gn_shard *l, struct gn_testbed_node *n, uint64_t x)
{
    uint64_t was = n->hash;

    n->hash = gn_draw_mix(was ^ x) + l->now;
    l->sum += n->hash - was;
}

void gn_testbed_hash_event(struct gn_shard *l, const struct gn_event *e)
{
    gn_testbed_hash_value(l, &l->testbed->nodes[e->to],
                          (uint64_t)e->from << 32U ^ (uint64_t)e->seq << 3U ^ e->ref >> GN_TESTBED_REF_BITS);
}

gn_time_us gn_testbed_now(const struct gn_testbed *w)
{
    /* Outside a parallel step, all shards have the same time, so the first shard's time is used. */
    return w->shards[0]->now;
}

gn_wall_s gn_testbed_wall_at(gn_time_us t)
{
    return WALL_START + t / GN_SECONDS(1);
}

gn_wall_s gn_testbed_wall(const struct gn_testbed *w)
{
    return gn_testbed_wall_at(gn_testbed_now(w));
}

uint64_t gn_testbed_events(const struct gn_testbed *w)
{
    uint64_t events = w->alarmed;

    for (unsigned i = 0; i < w->shards_len; i++) {
        events += w->shards[i]->totals.events;
    }
    return events;
}

uint64_t gn_testbed_sum(const struct gn_testbed *w)
{
    uint64_t sum = 0;

    for (unsigned i = 0; i < w->shards_len; i++) {
        sum += w->shards[i]->sum;
    }
    return sum;
}
