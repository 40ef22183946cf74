/* transport/traversal/env.h - what the parts of this folder share, and what they need of the node around them: the
 * daemon's (node/traversal/traversal.c) or a simulated one.
 *
 * Life: filled by gn_traversal_engine_new, before any part begins. Threads: one owner. Purity: pure.
 */
#ifndef GN_TRANSPORT_TRAVERSAL_ENV_H
#define GN_TRANSPORT_TRAVERSAL_ENV_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/alloc.h"
#include "base/log.h"
#include "base/rng.h"
#include "transport/link/link_paths.h"
#include "transport/nat/candidates.h"
#include "transport/nat/punch.h"
#include "transport/nat/relay/circuits.h"
#include "transport/traversal/trace.h"
#include "transport/udp/packet.h"

/* None of these calls back, but for deliver. */
struct gn_traversal_calls {
    /* A small sealed query; gn_traversal_engine_answered tells that it was answered. */
    void (*probe)(void *ctx, uint64_t cookie, const struct gn_contact *to);
    /* Sends the same query from a second port. If NULL, `probe` is used. */
    void (*probe_aside)(void *ctx, uint64_t cookie, const struct gn_contact *to);
    /* One datagram from the node's port; ttl 0: as usual. */
    void (*send)(void *ctx, const struct gn_addr *to, uint8_t ttl, struct gn_slice datagram);
    /* The same bytes go on to the other end of a circuit, with its token in their header. */
    void (*forward)(void *ctx, const struct gn_addr *to, uint64_t token, const struct gn_udp_packet *packet);
    /* A packet that came through a relay is QUIC's. */
    void (*deliver)(void *ctx, const struct gn_udp_packet *packet);
    /* Public nodes that have answered lately: one of them may relay for us. Returns how many. */
    size_t (*relays)(void *ctx, struct gn_contact *out, size_t cap);
    /* Addresses that others may dial us at, those of a LAN, too. Returns how many. */
    size_t (*addrs)(void *ctx, struct gn_addr out[GN_NAT_CANDIDATES_ADDRS_MAX]);
    /* Where most peers see us; family NONE: not known. */
    struct gn_addr (*observed)(void *ctx);
    /* Others dial us: we serve the DHT. */
    bool (*is_dialled)(void *ctx);
    /* Returns true if the node needs a relay although it is dialled, for another address family. May be NULL. */
    bool (*needs_relay)(void *ctx);
    /* Looks for the record of how this peer is reached: gn_traversal_engine_record for each that is found, then
     * ..._over. False: not now. */
    bool (*look_up)(void *ctx, const struct gn_id *peer);
    /* Starts a DHT lookup of the node itself and passes its addresses to gn_links_hint. May be NULL. */
    void (*find_node)(void *ctx, const struct gn_id *peer);
    /* Publishes how we are reached; gn_traversal_engine_published follows. False: not now. */
    bool (*publish)(void *ctx, struct gn_slice ways);
    /* Sends this from each of many ports that are held open, and closes them again. NULL, both: no search among ports.
     */
    bool (*hold)(void *ctx, const struct gn_punch_packet *packet);
    void (*release)(void *ctx);
    /* gn_traversal_engine_tick has something to do at once. */
    void (*wake)(void *ctx);
};

/* Takes what is written down of an engine, piece by piece. */
struct gn_traversal_sink {
    void (*put)(void *owner, struct gn_slice piece);
    void *owner;
};

struct gn_traversal_net;

struct gn_traversal_env {
    const struct gn_alloc *alloc;
    const struct gn_log *log;
    struct gn_traversal_net *net;
    struct gn_circuits *circuits;
    struct gn_traversal_trace *story;
    struct gn_rng *rng;
    struct gn_id self;
};

#endif
