/* transport/traversal/env.h - the state that the traversal modules share, and their callbacks to the real or
 * simulated node. */
#ifndef GN_TRANSPORT_TRAVERSAL_ENV_H
#define GN_TRANSPORT_TRAVERSAL_ENV_H

#include <stddef.h>
#include <stdint.h>

#include "base/alloc.h"
#include "base/log.h"
#include "base/rng.h"
#include "transport/link/link_paths.h"
#include "transport/nat/candidates.h"
#include "transport/nat/punch_attempt.h"
#include "transport/nat/relay/circuits.h"
#include "transport/traversal/trace.h"
#include "transport/udp/packet.h"

/* The state of an attempt to reach a peer through the Mainline DHT (transport/meeting). */
enum gn_traversal_meeting {
    GN_TRAVERSAL_MEETING_NONE,   /* This node or the peer does not use Mainline. */
    GN_TRAVERSAL_MEETING_PAUSED, /* The attempt has failed, and will be repeated later. */
    GN_TRAVERSAL_MEETING_RUNNING,
};

/* The reservations that a node keeps. */
enum gn_traversal_need {
    GN_TRAVERSAL_NEEDS_NOTHING,
    GN_TRAVERSAL_NEEDS_SPARE, /* The node seems reachable, and keeps one reservation that a full relay may displace. */
    GN_TRAVERSAL_NEEDS_RELAYS,
};

/* Callbacks to the node. Only `deliver` may call back into the engine. */
struct gn_traversal_calls {
    /* Sends a small encrypted query to test an address. The node reports the response with
     * gn_traversal_engine_answered. */
    void (*probe)(void *ctx, uint64_t cookie, const struct gn_contact *to);
    /* Works like `probe`, but sends from a second local port. If this is NULL, `probe` is used. */
    void (*probe_aside)(void *ctx, uint64_t cookie, const struct gn_contact *to);
    /* Sends one datagram from the node's port. A `ttl` of 0 selects the default TTL. */
    void (*send)(void *ctx, const struct gn_addr *to, uint8_t ttl, struct gn_slice datagram);
    /* Forwards a relayed packet to the other end of its circuit, with that end's token in the header. */
    void (*forward)(void *ctx, const struct gn_addr *to, uint64_t token, const struct gn_udp_packet *packet);
    /* Passes a packet that arrived through a relay to QUIC. */
    void (*deliver)(void *ctx, const struct gn_udp_packet *packet);
    /* Fills `out` with nodes that responded recently and could act as relays for the current need. Returns their
     * number. */
    size_t (*relays)(void *ctx, struct gn_contact *out, size_t cap);
    /* Works like `relays`, but lists only relays that have both IPv4 and IPv6. May be NULL. */
    size_t (*dual_stack_relays)(void *ctx, struct gn_contact *out, size_t cap);
    /* Returns true if the peer is one of this node's bootstrap nodes. May be NULL. */
    bool (*is_bootstrap)(void *ctx, const struct gn_id *peer);
    /* Fills `out` with this node's own addresses, including LAN addresses. Returns their number. */
    size_t (*addrs)(void *ctx, struct gn_addr out[GN_NAT_CANDIDATES_ADDRS_MAX]);
    /* Returns this node's public address as most peers report it, with family GN_ADDR_NONE if it is unknown. */
    struct gn_addr (*observed)(void *ctx);
    /* Returns true if peers can dial this node directly. */
    bool (*is_dialled)(void *ctx);
    /* If this is NULL, the node needs relays unless `is_dialled` is true, and keeps no spare. */
    enum gn_traversal_need (*need)(void *ctx);
    /* Starts a lookup of the peer's signed record. The node calls gn_traversal_engine_record for each result, and
     * then gn_traversal_engine_record_over. Returns false if the lookup cannot start. `is_frugal` is true if the record
     * probably does not exist. */
    bool (*look_up)(void *ctx, const struct gn_id *peer, bool is_frugal);
    /* Starts a DHT lookup of the peer's node id and passes the addresses that it finds to gn_links_hint. May be
     * NULL. */
    void (*find_node)(void *ctx, const struct gn_id *peer);
    /* Requests a path through Mainline for the search that began at `search`. The search repeats the call several
     * times a second until an address responds. May be NULL. */
    enum gn_traversal_meeting (*meet)(void *ctx, const struct gn_id *peer, gn_time_us search);
    /* Publishes this node's addresses and relays, and later calls gn_traversal_engine_published. Returns false if
     * publishing cannot start. */
    bool (*publish)(void *ctx, struct gn_slice candidates);
    /* Works like its namesake in struct gn_punch_calls. If this is NULL, hole punching uses no extra ports. */
    bool (*ports)(void *ctx, const struct gn_punch_request *request);
    /* Requests a call of gn_traversal_engine_tick as soon as possible. */
    void (*wake)(void *ctx);
};

/* Receives the recording of an engine, piece by piece. */
struct gn_traversal_sink {
    void (*put)(void *owner, struct gn_slice piece);
    void *owner;
};

struct gn_traversal_io;

struct gn_traversal_env {
    const struct gn_alloc *alloc;
    const struct gn_log *log;
    struct gn_traversal_io *io;
    struct gn_circuits *circuits;
    struct gn_traversal_trace *trace;
    struct gn_rng *rng;
    struct gn_id self;
    bool has_network_key; /* The limits per subnet apply to each IP address instead (gn_addr_limit_group). */
};

#endif
