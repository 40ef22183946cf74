/* overlay/gossip/core.c - appends effects and frames to the outbox of the current step. */
#include "overlay/gossip/core.h"

#include "base/check.h"
#include "base/map.h"
#include "overlay/gossip/outbox.h"

#define TURN_SLACK GN_MS(25) /* A late timer or retry of up to this time does not lower the rate of the turns. */

void gn_gossip_core_key_map(const struct gn_gossip_core *c, struct gn_map *m)
{
    uint8_t key[16];
    gn_rng_bytes(c->env->rng, key, sizeof key);
    gn_map_set_hash_key(m, key);
}

gn_time_us gn_gossip_core_take_turn(const struct gn_gossip_core *c, gn_time_us *last_end, gn_time_us span)
{
    *last_end = gn_time_max(*last_end, gn_time_sub(c->now, TURN_SLACK)) + span;
    return *last_end;
}

void gn_gossip_emit(struct gn_gossip_core *c, const struct gn_gossip_effect *fx, struct gn_slice bytes)
{
    struct gn_gossip_effect e = *fx;
    size_t at = 0;
    GN_CHECK(c->out != NULL); /* Effects may be emitted only during a step. */
    if (e.type == GN_GOSSIP_FX_DELIVER)
        e.message.data.len = bytes.len;
    else
        e.data.len = bytes.len;
    if (!gn_gossip_outbox_bytes(c->out, &at, bytes) || !gn_gossip_outbox_push(c->out, &e, at))
        c->counters.effects_lost++;
}

void gn_gossip_send(struct gn_gossip_core *c, const struct gn_contact *to, const struct gn_gossip_frame *f)
{
    GN_CHECK(!gn_id_eq(&to->id, &c->config.self));
    uint8_t *bytes = gn_gossip_outbox_scratch(c->out);
    size_t len = gn_gossip_frame_write(bytes, GN_GOSSIP_LONG_FRAME_MAX, f);
    GN_CHECK(len > 0);
    struct gn_gossip_effect fx = {.type = GN_GOSSIP_FX_SEND, .peer = *to};
    gn_gossip_emit(c, &fx, gn_slice_of(bytes, len));
}

void gn_gossip_send_plain(struct gn_gossip_core *c, const struct gn_contact *to, enum gn_gossip_frame_type type,
                          uint64_t topic, uint8_t flags)
{
    struct gn_gossip_frame f = {.type = type, .topic = topic, .flags = flags};
    gn_gossip_send(c, to, &f);
}
