/* overlay/kad/kad.h - what the parts of one node's Kademlia share: services, table, calls, clock of the step.
 *
 * Life: embedded in the overlay. Threads: one owner. Purity: pure.
 *
 * `now`, `wall` and `out` are those of the step that runs; outside a step `out` is NULL.
 */
#ifndef GN_OVERLAY_KAD_KAD_H
#define GN_OVERLAY_KAD_KAD_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/slab.h"
#include "base/timer.h"
#include "overlay/env.h"
#include "overlay/io.h"
#include "overlay/kad/address_book.h"
#include "overlay/kad/alarms.h"
#include "overlay/kad/candidates.h"
#include "overlay/kad/growth.h"
#include "overlay/kad/lost_peers.h"
#include "overlay/kad/netsize.h"
#include "overlay/kad/pace.h"
#include "overlay/kad/recent_sends.h"
#include "overlay/kad/rpc.h"
#include "overlay/kad/rtt.h"
#include "overlay/kad/table.h"
#include "overlay/overlay.h"

/* Kinds of timers in `timers`; overlay.c dispatches. */
enum gn_kad_timer {
    GN_KAD_TIMER_CALL,
    GN_KAD_TIMER_OP_DEADLINE,
    GN_KAD_TIMER_OP_WAKE,
    GN_KAD_TIMERS,
};

struct gn_failed_peers;
struct gn_probe;
struct gn_publish;
struct gn_region;

/* What every step needs stands in front: with many nodes in one process most of a step is waiting for memory. */
struct gn_kad {
    gn_time_us now;
    gn_wall_s wall;
    struct gn_outbox *out;
    const struct gn_env *env;
    struct gn_book *book;
    struct gn_publish *publish;
    struct gn_timers timers; /* of calls and operations */
    bool all_private;        /* a network of private addresses, as far as we know: see kad/probe.h */
    bool server;             /* we introduce ourselves and answer for keys */
    uint8_t mode;            /* enum gn_overlay_mode; this and the next three: as struct gn_overlay_config has them */
    uint8_t paths;
    uint8_t without;
    struct gn_overlay_tuning tuning; /* refresh_s is never 0 */
    uint32_t lookups_max;
    uint32_t next_req; /* of our requests to the store */
    struct gn_table table;
    struct gn_rpc rpc;
    struct gn_slab ops; /* struct gn_op */
    struct gn_overlay_counters *counters;
    struct gn_alarms alarms; /* timers that each node has */

    struct gn_candidates candidates;
    struct gn_rtt_first first;
    struct gn_netsize size;
    struct gn_addr addr;          /* where others find us, as far as we know; our id is in the table */
    struct gn_book *own_book;     /* NULL: the book is shared */
    struct gn_recent_sends *sent; /* kept while we do not know whether we are reached (GN_MODE_AUTO); else NULL */
    struct gn_region *region;     /* owned; NULL: none is known */
    struct gn_probe *probe;       /* owned; NULL: not needed yet */
    struct gn_failed_peers *failed_peers; /* owned; NULL: no node was silent lately (kad/failed_peers.h) */
    struct gn_lost_peers missing;
    struct gn_growth growth;
    struct gn_pace pace;
};

#endif
