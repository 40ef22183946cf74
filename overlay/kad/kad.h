/* overlay/kad/kad.h - the state that all parts of one node's Kademlia implementation share.
 *
 * `now`, `wall` and `out` belong to the current step. `out` is NULL between steps.
 *
 * Terms used throughout this folder:
 * - A call is a query that awaits its reply (rpc.h).
 * - A mark is a 16-bit fingerprint of a contact or record (overlay/msg/msg.h).
 * - An address group is a /24 or /48, and a wide group is a /16 or /32.
 * - A 32-bit distance is the first 32 bits of the XOR distance. The mean gap is the key space divided by the number
 *   of nodes. A reach is a radius around a key, often given in tenths of the mean gap (netsize.h).
 * - An owned record is published by this node. A held record is stored for another node.
 */
#ifndef GN_OVERLAY_KAD_KAD_H
#define GN_OVERLAY_KAD_KAD_H

#include <stddef.h>
#include <stdint.h>

#include "base/slab.h"
#include "base/timer.h"
#include "overlay/env.h"
#include "overlay/io.h"
#include "overlay/kad/address_book.h"
#include "overlay/kad/alarms.h"
#include "overlay/kad/lookup/growth.h"
#include "overlay/kad/lookup/netsize.h"
#include "overlay/kad/pace.h"
#include "overlay/kad/recent_sends.h"
#include "overlay/kad/rpc.h"
#include "overlay/kad/rtt.h"
#include "overlay/kad/table/candidates.h"
#include "overlay/kad/table/lost_peers.h"
#include "overlay/kad/table/table.h"
#include "overlay/overlay.h"

/* The kinds of timers in gn_kad.timers, which overlay.c dispatches. */
enum gn_kad_timer {
    GN_KAD_TIMER_CALL,
    GN_KAD_TIMER_OP_DEADLINE,
    GN_KAD_TIMER_OP_WAKE,
    GN_KAD_TIMER_MERGE,
    GN_KAD_TIMERS,
};

struct gn_failed_peers;
struct gn_merge;
struct gn_providers;
struct gn_publish;
struct gn_reach_probe;
struct gn_region;

/* The fields that every step reads are placed first, because cache misses dominate the time of a large simulation. */
struct gn_kad {
    gn_time_us now;
    gn_wall_s wall;
    struct gn_outbox *out;
    const struct gn_env *env;
    struct gn_book *book;
    struct gn_publish *publish;
    struct gn_timers timers;    /* The timers of pending queries and running operations. */
    bool all_private;           /* The network appears to consist only of private addresses (probe.h). */
    bool server;                /* This node acts as a DHT server, so it sends its contact with its queries. */
    bool has_left;              /* This node has sent its LEAVING notices. */
    bool has_reported_outdated; /* The event kad.peer.outdated is logged only once. */
    /* A value of enum gn_overlay_mode. This field and the next three are copied from struct gn_overlay_config. */
    uint8_t mode;
    uint8_t paths;
    uint8_t without;
    /* The tuning settings. Unlike in the configuration, `refresh_s` is never 0 in this copy. */
    struct gn_overlay_tuning tuning;
    uint32_t lookups_max;
    uint32_t next_req; /* Counter from which store requests are numbered. */
    struct gn_table table;
    struct gn_rpc rpc;
    struct gn_slab ops; /* The running operations (struct gn_op). */
    struct gn_overlay_counters *counters;
    struct gn_alarms alarms; /* The fixed timers for maintenance tasks. */

    struct gn_candidates candidates;
    struct gn_rtt_first first;
    struct gn_netsize size;
    struct gn_addr addr;      /* This node's preferred address, if known. Its id is `table.self`. */
    struct gn_book *own_book; /* The address book if this node owns it, or NULL if it is shared with other nodes. */
    /* Recent destinations, for the reachability test. NULL in a simulated node with a fixed mode. */
    struct gn_recent_sends *sent;
    /* Cache of the nodes in one part of the key space, used for republishing nearby keys. May be NULL. */
    struct gn_region *region;
    struct gn_reach_probe *probe;         /* State of the reachability test. NULL until it is needed. */
    struct gn_failed_peers *failed_peers; /* The peers that have failed recently, or NULL if there are none. */
    struct gn_merge *merge;               /* NULL until this node has seen an update of a mutable record. */
    struct gn_providers *providers;       /* NULL until this node has used a long list of providers. */
    struct gn_lost_peers missing;
    struct gn_growth growth;
    struct gn_pace pace;
};

#endif
