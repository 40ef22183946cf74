/* overlay/gossip/core.h - what all parts of the engine work with: settings, timers, counters, and the step that runs.
 *
 * Life: lies in struct gn_gossip, which sets `out`, `now` and `wall` for each step. Threads, Purity: as
 * overlay/gossip/gossip.h. For overlay/gossip alone.
 *
 * Calls go down this list, never up:
 *
 *   gossip.c    life of the engine and its topics, dispatch of inputs, what others may see
 *   view.c      membership of one topic: neighbours, shuffles, searches in the DHT
 *   passive.c   members that are known besides the neighbours
 *   tree.c      broadcast in one topic: at once, announced, asked for
 *   order.c     delivery in the order of each publisher
 *   history.c   which messages were seen, and those that are kept
 *   peer.c      the peers that topics share; its callback is the only way up
 *   core.c      effects and frames into the outbox of the step
 */
#ifndef GN_OVERLAY_GOSSIP_CORE_H
#define GN_OVERLAY_GOSSIP_CORE_H

#include "base/timer.h"
#include "overlay/gossip/frame.h"

/* Places for links of a topic: neighbours, and those that were asked. A bit each in struct gn_gossip_seen. */
#define GN_GOSSIP_LINKS 12U
#define GN_GOSSIP_KEPT_S 600U /* how long a message is remembered, and accepted */

enum gn_gossip_timer { GN_GOSSIP_TIMER_PEERS, GN_GOSSIP_TIMER_VIEW, GN_GOSSIP_TIMER_TREE };

struct gn_gossip_core {
    struct gn_gossip_config config;
    const struct gn_env *env;
    struct gn_timers timers;
    struct gn_gossip_counters counters;
    struct gn_gossip_outbox *out; /* NULL between steps */
    gn_time_us now;
    gn_wall_s wall;
    gn_time_us second;      /* One second, stretched on a slow network. Timeouts are multiples of it. */
    uint32_t spent_session; /* of a topic that was left: no topic gets it again */
};

/* Strangers choose what is in this map: its hash gets a key. */
struct gn_map;
void gn_gossip_core_key_map(const struct gn_gossip_core *c, struct gn_map *m);
/* Copies `bytes` into the outbox. No room: counted, the effect is lost. */
void gn_gossip_emit(struct gn_gossip_core *c, const struct gn_gossip_effect *fx, struct gn_slice bytes);
void gn_gossip_send(struct gn_gossip_core *c, const struct gn_contact *to, const struct gn_gossip_frame *f);
/* A frame without anything but type and topic. */
void gn_gossip_send_plain(struct gn_gossip_core *c, const struct gn_contact *to, enum gn_gossip_frame_type type,
                          uint64_t topic, uint8_t flags);

#endif
