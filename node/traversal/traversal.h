/* node/traversal/traversal.h - NAT traversal for a node: relays, hole punching and tunnels.
 *
 * A DHT server is dialled directly and can relay for other nodes. Nodes keep reservations
 * at relays and list those relays in a signed DHT record. When a connection is requested, this service finds a path
 * to the peer. docs/design/transport.md describes the design and its limits.
 *
 * Create the service before any stream is opened. All functions must be called on the event loop's thread.
 */
#ifndef GN_NODE_TRAVERSAL_TRAVERSAL_H
#define GN_NODE_TRAVERSAL_TRAVERSAL_H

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
    struct gn_host *host; /* The host, which must stay open until gn_traversal_close. */
    const struct gn_alloc *alloc;
    const struct gn_log *log;
    const struct gn_crypto *crypto;
    enum gn_traversal_relay relay;
    uint64_t relay_rate;  /* The limit for all relayed traffic, in bytes per second. 0 means unlimited. */
    uint64_t relay_month; /* The limit for relayed bytes in any 30 days. 0 means unlimited. */
    bool search;          /* Enables hole punching with many ports, for NATs that use a different port for each peer. */
    /* True if the network has a key. Its members are trusted, so individual circuits are not limited. */
    bool own_network;
    struct gn_host_journal
        *journal; /* Records the engine's inputs for replay. Must stay valid until gn_traversal_free. May be NULL. */
    /* The next fields configure the tunnels for networks that block UDP (tunnel.h and tunnel_server.h). */
    struct gn_uv_udp_pool *pool; /* The UDP buffer pool, which must stay open until gn_traversal_close. */
    struct gn_addr exits;   /* The TCP address of the tunnel server. The family GN_ADDR_NONE disables the server. */
    const char *cert, *key; /* The tunnel server's PEM files. The strings are needed only during gn_traversal_new. */
    bool own_cert;          /* Creates a self-signed certificate if the PEM files are missing. */
    /* The tunnel server's packet filter. The caller sets `net_id`, `hidden` and `private_peers`. */
    struct gn_tunnel_config tunnel;
    const char *const *peers; /* The bootstrap nodes. The strings must stay valid until gn_traversal_close. */
    size_t peers_len;
    const char
        *turn; /* The HOST:PORT of a TURN server, for a network that allows UDP only to that server. May be NULL. */
    struct gn_slice turn_user, turn_password;                    /* The TURN login, which is copied. */
    bool (*is_bootstrap)(void *owner, const struct gn_id *peer); /* Identifies the bootstrap nodes. May be NULL. */
    /* Called when a tunnel opens or closes, which changes the node's external address. */
    void (*network_changed)(void *owner);
    /* Fills `out` and returns true if local discovery has found the peer in the LAN. May be NULL. */
    bool (*find_neighbour)(void *owner, struct gn_addr *out, const struct gn_id *peer);
    /* Returns true if background work can use another peer, so that `peer` is not worth a lookup. May be NULL. */
    bool (*can_spare)(void *owner, const struct gn_id *peer);
    void *owner;
};

GN_MUST_CHECK enum gn_err gn_traversal_new(struct gn_traversal **out, const struct gn_traversal_config *config);
void gn_traversal_status(const struct gn_traversal *r, struct gn_traversal_status *out);
/* Returns the reservations, circuits and limits of this node's relay. The pointer is valid until gn_traversal_free. */
struct gn_relay *gn_traversal_relay_book(const struct gn_traversal *r);
/* Returns the trace of recent connection attempts, which `r` owns. */
const struct gn_traversal_trace *gn_traversal_trace(const struct gn_traversal *r);
/* Looks up the relayed address `name` (see gn_addr_is_relayed). Stores the relay in `relay`, and the peer's address
 * as the relay sees it in `seen`. Returns false if the circuit no longer exists. */
bool gn_traversal_relay_of(const struct gn_traversal *r, struct gn_contact *relay, struct gn_addr *seen,
                           const struct gn_addr *name);
/* Adds an address to try for a peer to which a connection is being established. */
void gn_traversal_hint(struct gn_traversal *r, const struct gn_contact *peer);

/* ---- Support for node/mainline ---- */

struct gn_traversal_meeting_calls {
    /* Works like its namesake in struct gn_traversal_calls. */
    enum gn_traversal_meeting (*meet)(void *owner, const struct gn_id *peer, gn_time_us search);
    /* Receives a hole punching probe that the engine does not know. Returns true if the probe is authentic. */
    bool (*probe)(void *owner, const struct gn_udp_packet *packet);
    /* Fills `out` and returns true if a path to the peer is probably still open. */
    bool (*find_hole)(void *owner, struct gn_addr *out, const struct gn_id *peer);
    void *owner;
};

/* Sets the callbacks, or removes them if `meeting` is NULL. `meeting` must stay valid until it is replaced. */
void gn_traversal_set_meeting(struct gn_traversal *r, const struct gn_traversal_meeting_calls *meeting);
/* Sends a datagram from the node's port. A `ttl` of 0 selects the default TTL. */
void gn_traversal_send(struct gn_traversal *r, const struct gn_addr *to, uint8_t ttl, struct gn_slice datagram);
/* Passes the encoded addresses and relays of a peer to the search for that peer, if one is running. */
void gn_traversal_add_record(struct gn_traversal *r, const struct gn_id *peer, struct gn_slice candidates);
void gn_traversal_add_step(struct gn_traversal *r, const struct gn_traversal_step *step);
/* Works like `ports` in struct gn_punch_calls. `traversal` is a struct gn_traversal. */
bool gn_traversal_request_ports(void *traversal, const struct gn_punch_request *request);

/* Stops the service. Call this before gn_host_close. `r` may be NULL. */
void gn_traversal_close(struct gn_traversal *r);
/* Releases the service. Call this after the host has closed. `r` may be NULL. */
void gn_traversal_free(struct gn_traversal *r);

#endif
