/* sim/models/gossip/publishers.c - lets publishers join a topic, publish and leave again. */
#include "sim/models/gossip/publishers.h"

#include "sim/engine/draw.h"

#define POLL GN_MS(5) /* The shortest time between two scans of the publishers. */

/* As in node/topics, a publisher is listed as a member only after a minute, or briefly if it finds no neighbour. */
#define MEMBER_AFTER GN_MINUTES(1)
#define LISTED_BRIEFLY GN_SECONDS(150)

struct publisher {
    gn_time_us post_at;   /* When the next message is handed to the node, or GN_TIME_NEVER after the last round. */
    gn_time_us joined_at; /* When the node joined the topic, or GN_TIME_NEVER if it is not a member. */
    gn_time_us leave_at;
    gn_time_us listed_until; /* When the node's record in the directory expires. */
    uint32_t round;
};

struct gn_gpublishers {
    struct gn_gnet *net;
    struct gn_gpublishers_config config;
    gn_time_us due; /* When a publisher may next act. */
    struct publisher *list;
};

static void schedule_post(struct gn_gpublishers *p, uint32_t index)
{
    const struct gn_gpublishers_config *c = &p->config;
    struct publisher *one = &p->list[index];
    const gn_time_us round_at = c->from + c->every * one->round;
    const uint64_t draw = gn_draw(c->seed, c->first + index, GN_DRAW_CHURN, one->round++);

    one->post_at = round_at + GN_MS((gn_time_us)gn_draw_below(draw, (uint32_t)(c->spread / GN_MS(1)) + 1U));
    if (one->post_at > c->until)
        one->post_at = GN_TIME_NEVER;
}

static void announce_publisher(struct gn_gpublishers *p, struct publisher *one, uint32_t place, gn_time_us now)
{
    const bool is_member = now > one->joined_at + MEMBER_AFTER;

    if (one->listed_until <= now && (is_member || !gn_gnet_has_neighbour(p->net, place))) {
        one->listed_until = now + (is_member ? GN_GNET_RECORD_TTL : LISTED_BRIEFLY);
        gn_gnet_announce(p->net, place, one->listed_until - now);
    }
}

static enum gn_err step_publisher(struct gn_gpublishers *p, uint32_t index, gn_time_us now)
{
    struct publisher *one = &p->list[index];
    const uint32_t place = p->config.first + index;

    if (now < one->post_at) {
        if (now < one->leave_at)
            return GN_OK;
        one->joined_at = one->leave_at = GN_TIME_NEVER;
        return gn_gnet_set_joined(p->net, place, false);
    }
    if (one->joined_at == GN_TIME_NEVER) {
        one->joined_at = now;
        return gn_gnet_set_joined(p->net, place, true);
    }
    if (!gn_gnet_has_neighbour(p->net, place) && now < one->joined_at + GN_GPUBLISHERS_WAIT)
        return GN_OK;
    announce_publisher(p, one, place, now);
    one->leave_at = now + p->config.stay;
    schedule_post(p, index);
    return gn_gnet_publish(p->net, place, p->config.bytes);
}

enum gn_err gn_gpublishers_run(struct gn_gpublishers *p, gn_time_us until)
{
    enum gn_err err = GN_OK;

    while (!err && p->due <= until) {
        const gn_time_us now = p->due;
        gn_time_us next = GN_TIME_NEVER;
        err = gn_gnet_run(p->net, now);
        for (uint32_t i = 0; !err && i < p->config.count; i++) {
            err = step_publisher(p, i, now);
            next = gn_time_min(next, gn_time_min(p->list[i].post_at, p->list[i].leave_at));
        }
        p->due = gn_time_max(next, now + POLL);
    }
    return err ? err : gn_gnet_run(p->net, until);
}

enum gn_err gn_gpublishers_new(struct gn_gpublishers **out, struct gn_gnet *net,
                               const struct gn_gpublishers_config *config)
{
    struct gn_gpublishers *p = gn_alloc_zeroed(gn_alloc_default(), 1, sizeof *p);
    struct publisher *list = p ? gn_alloc_zeroed(gn_alloc_default(), config->count + 1U, sizeof *list) : NULL;

    *out = NULL;
    if (!list) {
        gn_alloc_free(gn_alloc_default(), p);
        return GN_E_NO_MEMORY;
    }
    *p = (struct gn_gpublishers){.net = net, .config = *config, .due = config->from, .list = list};
    for (uint32_t i = 0; i < config->count; i++) {
        list[i].joined_at = list[i].leave_at = GN_TIME_NEVER;
        schedule_post(p, i);
    }
    *out = p;
    return GN_OK;
}

void gn_gpublishers_free(struct gn_gpublishers *p)
{
    if (p)
        gn_alloc_free(gn_alloc_default(), p->list);
    gn_alloc_free(gn_alloc_default(), p);
}
