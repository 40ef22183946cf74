/* node/traversal/traversal.h - how others reach this node, and how it reaches them: relays, circuits, probes.
 *
 * Life: gn_traversal_new, before anything opens streams .. gn_traversal_close, before the host closes, ..
 * gn_traversal_free, after that. Threads: the loop's. Purity: none. Design and limits: docs/design/transport.md.
 *
 * A node that serves the DHT is dialled directly, and relays for others (serve.h). One that cannot be dialled keeps
 * reservations at relays and names them in a signed record (home.h). Connections are asked of the links, which ask here
 * for ways (find.h).
 */
#ifndef GN_NODE_TRAVERSAL_TRAVERSAL_H
#define GN_NODE_TRAVERSAL_TRAVERSAL_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/alloc.h"
#include "base/log.h"
#include "node/host/host.h"
#include "transport/nat/relay/tunnel.h"
#include "transport/traversal/engine.h"

struct gn_traversal;

struct gn_traversal_config {
    uv_loop_t *loop;
    struct gn_host *host; /* borrowed, as crypto */
    const struct gn_alloc *alloc;
    const struct gn_log *log;
    const struct gn_crypto *crypto;
    enum gn_traversal_relay relay;
    uint64_t relay_rate;  /* bytes per second for all that it relays; 0: no limit */
    uint64_t relay_month; /* bytes for the same in any 30 days; 0: no limit */
    bool search;          /* look for paths among many ports, where one NAT has another port for each peer */
    bool own_network;     /* only people with our key get here: a circuit has no limit of its own */
    struct gn_host_journal
        *journal; /* how peers are reached is recorded there; borrowed until gn_traversal_free; NULL */
    /* For nodes whose network blocks UDP, and for ourselves in one: node/traversal/tunnel_server.h,
     * node/traversal/tunnel.h. */
    struct gn_uv_udp_pool *pool;    /* borrowed, until close */
    struct gn_addr exits;           /* TCP port where others are let out; family NONE: nowhere */
    const char *cert, *key;         /* of that port; not copied: needed until gn_traversal_new returns */
    bool own_cert;                  /* made where it is missing */
    struct gn_tunnel_config tunnel; /* net_id, hidden, private_peers */
    const char *const *peers;       /* of the settings; the strings are borrowed, until close */
    size_t peers_len;
    const char
        *turn; /* HOST:PORT of a TURN server of one's own, for a network that lets UDP out to no other host; NULL */
    struct gn_slice turn_user, turn_password; /* until gn_traversal_new returns */
    void (*network_changed)(void *owner);     /* packets take another way out now */
    /* Fills `out` and returns true if local discovery has found the peer in the LAN. May be NULL. */
    bool (*find_neighbour)(void *owner, struct gn_addr *out, const struct gn_id *peer);
    void *owner;
};

GN_MUST_CHECK enum gn_err gn_traversal_new(struct gn_traversal **out, const struct gn_traversal_config *config);
void gn_traversal_status(const struct gn_traversal *r, struct gn_traversal_status *out);
/* The reservations, circuits and limits of this node as a relay. Borrowed until gn_traversal_free. */
struct gn_relay *gn_traversal_relay_book(const struct gn_traversal *r);
/* What was tried lately. Borrowed. */
const struct gn_traversal_trace *gn_traversal_trace(const struct gn_traversal *r);
/* The relay behind an address of a connection (gn_addr_is_relayed), and where it sees the peer. False: there is none
 * any more. */
bool gn_traversal_relay_of(const struct gn_traversal *r, struct gn_contact *relay, struct gn_addr *seen,
                           const struct gn_addr *name);
/* This address may lead to a peer that a connection is wanted to: it is tried, too. */
void gn_traversal_hint(struct gn_traversal *r, const struct gn_contact *peer);
/* Nothing new begins. The host may close after it. NULL is fine. */
void gn_traversal_close(struct gn_traversal *r);
/* After the host has closed. NULL is fine. */
void gn_traversal_free(struct gn_traversal *r);

#endif
