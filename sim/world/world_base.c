/* sim/world/world_base.c - helpers for time, node hashes and errors that all parts of a world use. */
#include "sim/engine/draw.h"
#include "sim/world/world_state.h"

#define WALL_START UINT64_C(1700000000)

uint32_t gn_world_place(const struct gn_world *w, const struct gn_world_node *n)
{
    return (uint32_t)(n - w->nodes);
}

void gn_world_fail(struct gn_shard *l, enum gn_err err)
{
    if (l->err == GN_OK) {
        l->err = err;
    }
}

void gn_world_hash_value(struct gn_shard *l, struct gn_world_node *n, uint64_t x)
{
    uint64_t was = n->hash;

    n->hash = gn_draw_mix(was ^ x) + l->now;
    l->sum += n->hash - was;
}

void gn_world_hash_event(struct gn_shard *l, const struct gn_event *e)
{
    gn_world_hash_value(l, &l->world->nodes[e->to],
                        (uint64_t)e->from << 32U ^ (uint64_t)e->seq << 3U ^ e->ref >> GN_WORLD_REF_BITS);
}

gn_time_us gn_world_now(const struct gn_world *w)
{
    /* Outside a parallel step, all shards have the same time, so the first shard's time is used. */
    return w->shards[0]->now;
}

gn_wall_s gn_world_wall_at(gn_time_us t)
{
    return WALL_START + t / GN_SECONDS(1);
}

gn_wall_s gn_world_wall(const struct gn_world *w)
{
    return gn_world_wall_at(gn_world_now(w));
}

uint64_t gn_world_events(const struct gn_world *w)
{
    uint64_t events = w->alarmed;

    for (unsigned i = 0; i < w->shards_len; i++) {
        events += w->shards[i]->totals.events;
    }
    return events;
}

uint64_t gn_world_sum(const struct gn_world *w)
{
    uint64_t sum = 0;

    for (unsigned i = 0; i < w->shards_len; i++) {
        sum += w->shards[i]->sum;
    }
    return sum;
}
