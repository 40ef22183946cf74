/* tests/support/gossip_bus.h - a few gossip engines whose frames arrive at once: for tests of what is said and done.
 *
 * Life: caller's memory, gossip_bus_init .. gossip_bus_fini. Threads: one. Purity: pure.
 *
 * For members by the thousand, with latencies, there is sim/models/gossip/net.h.
 */
#ifndef GN_TESTS_SUPPORT_GOSSIP_BUS_H
#define GN_TESTS_SUPPORT_GOSSIP_BUS_H

#include "overlay/gossip/gossip.h"

#define GOSSIP_BUS_MEMBERS 12U
#define GOSSIP_BUS_HEARD 256U

struct gossip_bus_heard {
    struct gn_gossip_message message; /* without its data */
    size_t len;
    uint8_t first; /* byte of the data */
};

struct gossip_bus_member {
    struct gn_gossip *engine; /* NULL: not there */
    struct gn_env env;
    struct gn_crypto crypto;
    struct gn_rng rng;
    struct gn_contact contact;
    struct gossip_bus_heard heard[GOSSIP_BUS_HEARD];
    size_t heard_len;
    unsigned up, down; /* neighbours that came and went */
    bool announced;
    bool silent; /* nothing reaches it, no member is told */
};

struct gossip_bus {
    struct gossip_bus_member members[GOSSIP_BUS_MEMBERS];
    size_t len;
    gn_time_us now;
    gn_wall_s wall;
    struct gn_id topic;
    /* What may be done to a frame on its way. False: it is lost. */
    bool (*meddle)(void *data, size_t from, size_t to, uint8_t *bytes, size_t len);
    void *meddle_data;
    struct gn_gossip_outbox *out;
    struct gossip_bus_frame *first, **last;
};

/* `len` members, which have not joined yet. alloc: of the engines. */
void gossip_bus_init(struct gossip_bus *b, size_t len, const struct gn_alloc *alloc);
void gossip_bus_fini(struct gossip_bus *b);
/* Fills in time and topic, gives it to the engine, carries everything that follows. */
enum gn_err gossip_bus_step(struct gossip_bus *b, size_t member, struct gn_gossip_input in);
enum gn_err gossip_bus_join(struct gossip_bus *b, size_t member);
enum gn_err gossip_bus_say(struct gossip_bus *b, size_t member, const void *data, size_t len);
/* Time goes on, timers are kept. */
void gossip_bus_run(struct gossip_bus *b, gn_time_us span);

#endif
