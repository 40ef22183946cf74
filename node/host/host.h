/* node/host/host.h - runs one DHT overlay on real sockets, with a UDP port, sealed datagrams, QUIC and a record
 * store.
 *
 * The host turns datagrams, stream queries, timers and commands into inputs of gn_overlay_step, and executes the
 * resulting effects. A node has one host, but many hosts can share an event loop.
 *
 * The loop, pool, store, log and allocator in the configuration must stay valid until the callback of gn_host_close
 * has run. All functions must be called on the event loop's thread.
 */
#ifndef GN_NODE_HOST_HOST_H
#define GN_NODE_HOST_HOST_H

#include <stdint.h>
#include <uv.h>

#include "base/alloc.h"
#include "base/contact.h"
#include "base/list.h"
#include "base/log.h"
#include "overlay/msg/msg.h"
#include "overlay/overlay.h"
#include "overlay/sodium_crypto.h"
#include "storage/store/store.h"
#include "transport/link/links.h"
#include "transport/nat/stun/nat_type.h"
#include "transport/seal/seal.h"
#include "transport/udp/demux.h"
#include "transport/udp/uv_udp.h"

#define GN_HOST_ADDRS_MAX GN_SELF_ADDRS_MAX
#define GN_HOST_OUTER_MAX GN_SELF_OUTER_MAX

struct gn_host_config {
    uv_loop_t *loop;
    struct gn_uv_udp_pool *pool;
    const struct gn_alloc *alloc;
    const struct gn_log *log;
    struct gn_store *store;
    uint8_t identity_seed[32];
    uint8_t net_id[16];
    /* Sequence number of the host's first short-lived encryption key. It must exceed the numbers used in earlier
     * runs. 0 means the current time. */
    gn_wall_s epoch;
    const struct gn_addr *listen; /* The UDP addresses to bind, at most one per family. Port 0 picks a free port. */
    size_t listen_len;
    /* The addresses to advertise, at most one per family. Each replaces all automatically detected addresses of its
     * family. The array is copied. */
    const struct gn_addr *announce;
    size_t announce_len;
    struct gn_overlay_config overlay; /* The DHT's settings. The host fills in `self`. */
    bool links;                       /* Enables QUIC, which large values and files need. */
    uint32_t connections_max;
    struct gn_budget *budget; /* Limits the bandwidth of the connections. Must outlive the host. NULL means no limit. */
    enum gn_qengine_cc congestion;
    bool hidden; /* Hides membership from eavesdroppers. All nodes of a network must use the same value. */
    bool stun;   /* Answers STUN requests from anyone. A private network should leave this off. */
    struct gn_host_journal *journal; /* Records the overlay's inputs. Must outlive the host. NULL disables recording. */
};

typedef void (*gn_host_op_fn)(void *data, const struct gn_op_event *event);

struct gn_host_counters {
    struct gn_os_udp_counters udp;
    struct gn_demux_counters demux;
    struct gn_qengine_counters quic; /* The QUIC counters, which are all zero if QUIC is disabled. */
    uint64_t store_commits, store_errors;
    enum gn_err store_last_error; /* The latest write error. A successful commit resets it to GN_OK. */
};

/* An observer of the host's operations and stored records. The callbacks must not call the host. */
struct gn_host_watcher {
    /* Called when an operation starts. Returns true to receive an event for every hop of its lookup. */
    bool (*on_command)(void *data, const struct gn_command *command);
    void (*on_event)(void *data, enum gn_command_type type, const struct gn_op_event *event);
    /* Called when a record has been written, before the commit. */
    void (*on_stored)(void *data, const struct gn_store_entry *entry);
    void *data;
};

/* The callbacks of a service that manages relays and hole punching (node/traversal). They run on the event loop's
 * thread. */
struct gn_host_paths {
    /* Receives a packet of kind GN_DEMUX_RELAYED or GN_DEMUX_PROBE. The packet is valid only during the call. */
    void (*receive)(void *data, enum gn_demux_kind kind, const struct gn_udp_packet *packet);
    /* Receives each encrypted reply with its sender. Returns true if `cookie` belongs to a probe from gn_host_probe,
     * and false to pass the reply on to the DHT. */
    bool (*answered)(void *data, uint64_t cookie, const struct gn_contact *from);
    /* Called when QUIC sends a batch of packets to a relayed address. See struct gn_uv_quic_config. */
    bool (*relay)(void *data, struct gn_udp_train *train, uint8_t *buf);
    void *data;
};

struct gn_budget;
struct gn_host;

/* Creates a host, opens its sockets and restores the saved routing table.
 *
 * Returns GN_E_IN_USE, GN_E_PERMISSION or GN_E_UNSUPPORTED (for the address family) if a socket cannot be opened,
 * and stores that address in *failed unless `failed` is NULL. Other errors are GN_E_NO_MEMORY and GN_E_SYSTEM. After
 * any error, the caller must run the event loop once more to release the resources.
 */
GN_MUST_CHECK enum gn_err gn_host_new(struct gn_host **out, struct gn_addr *failed,
                                      const struct gn_host_config *config);
/* Saves the routing table, cancels all operations and closes the connections and sockets. The event loop later frees
 * the host and calls `closed`, which may be NULL. */
void gn_host_close(struct gn_host *h, void (*closed)(void *data), void *data);

/* Starts a DHT operation and stores its id in *op. The command and its record are copied, and `command->op` is
 * ignored.
 *
 * `fn` receives the operation's events, of which GN_OPEV_DONE is the last. It may be NULL, and is never called from
 * inside this function. Returns GN_E_FULL if too many operations are running, GN_E_CLOSED if the host is closing, or
 * GN_E_NO_MEMORY.
 */
GN_MUST_CHECK enum gn_err gn_host_command(struct gn_host *h, gn_op_id *op, const struct gn_command *command,
                                          gn_host_op_fn fn, void *data);
/* Cancels a running operation. Its callback later receives GN_OPEV_DONE with GN_E_CANCELLED. */
void gn_host_cancel(struct gn_host *h, gn_op_id op);
/* Cancels a running operation, and never calls its callback again, so the caller may free the callback's data. */
void gn_host_abandon(struct gn_host *h, gn_op_id op);

/* Sets the host's observer, or removes it if `watcher` is NULL. `watcher` must stay valid until it is replaced. */
void gn_host_watch(struct gn_host *h, const struct gn_host_watcher *watcher);

/* Saves the routing table now, for use at the next start. The overlay also saves it every five minutes. Errors are
 * logged. */
void gn_host_save_table(struct gn_host *h);
/* Commits the overlay's pending writes, so that the caller can start its own transaction on the store. */
void gn_host_flush(struct gn_host *h);

/* Sets the NAT traversal callbacks, or removes them if `paths` is NULL. `paths` must stay valid until it is
 * replaced. */
void gn_host_set_paths(struct gn_host *h, const struct gn_host_paths *paths);
/* Sends a minimal encrypted PING without involving the DHT. The reply is passed to gn_host_paths.answered with
 * `cookie`. A send error is treated as packet loss. */
void gn_host_probe(struct gn_host *h, uint64_t cookie, const struct gn_contact *to);
/* Works like gn_host_probe, but sends from a second UDP port, so that the peer's NAT creates no state for the main
 * port. */
void gn_host_probe_aside(struct gn_host *h, uint64_t cookie, const struct gn_contact *to);
/* Passes a QUIC packet that arrived through a relay to the host's QUIC endpoint. The packet need only be valid
 * during the call. */
void gn_host_deliver(struct gn_host *h, const struct gn_udp_packet *packet);
/* Sets the callback for STUN responses that arrive on the host's port. If `receive` is NULL, the responses are
 * dropped. */
void gn_host_set_stun_client(struct gn_host *h, void (*receive)(void *owner, const struct gn_udp_packet *packet),
                             void *owner);
/* The callbacks of the Mainline client. */
struct gn_host_mainline {
    /* Receives a datagram that may be a response of the Mainline DHT. Its first byte is also valid in QUIC, so the
     * callback returns false to pass the datagram on. */
    bool (*receive)(void *owner, const struct gn_udp_packet *packet);
    /* Returns false to drop a sealed query of `len` bytes. */
    bool (*admit_query)(void *owner, const struct gn_contact *to, size_t len);
    void (*on_sealed)(void *owner, const struct gn_addr *from); /* A sealed datagram has arrived. */
};

/* Borrows `calls`, or removes the callbacks if `calls` is NULL. */
void gn_host_set_mainline_client(struct gn_host *h, const struct gn_host_mainline *calls, void *owner);
bool gn_host_has_mainline_client(const struct gn_host *h);
/* While `is_muted` is true, the overlay's queries are dropped, so the node joins no DHT. It still responds. */
void gn_host_mute_overlay(struct gn_host *h, bool is_muted);
/* Sets or removes a callback that receives each key whose provider records are read. It must not call the host. */
void gn_host_watch_providers(struct gn_host *h, void (*on_read)(void *owner, const struct gn_id *key), void *owner);
/* Makes the host forward the datagrams of `ghostnet pair` for the members of its network (transport/pake/lobby.h).
 * Returns GN_E_NO_MEMORY on failure. */
GN_MUST_CHECK enum gn_err gn_host_serve_lobbies(struct gn_host *h);
/* Returns how the NAT in front of this host maps its port, according to peers or STUN servers. A STUN client reports
 * its result with gn_host_set_nat_mapping. */
const struct gn_nat_type *gn_host_nat_type(const struct gn_host *h);
void gn_host_set_nat_mapping(struct gn_host *h, enum gn_nat_mapping mapping, const struct gn_addr *seen);
/* Returns true if the host listens only on loopback, or if the machine has no default route. */
bool gn_host_is_local(const struct gn_host *h);
/* Returns the host's UDP socket, so that other protocols can send from the same port. */
struct gn_uv_udp *gn_host_udp(const struct gn_host *h);

const struct gn_id *gn_host_id(const struct gn_host *h);
const struct gn_sodium_identity *gn_host_identity(const struct gn_host *h); /* Returns the node's key pair. */
/* Fills `out` with the bound addresses, including their actual ports, and returns their number. */
size_t gn_host_listen(const struct gn_host *h, struct gn_addr out[2]);
/* Fills `out` with the addresses to advertise, best first, and returns their number. Links, tickets, records and the
 * API all use this list. Announced addresses are first and replace all others of their family. The verified
 * external, observed and interface addresses follow, alternating between families and between public and private
 * addresses. */
size_t gn_host_addrs(const struct gn_host *h, struct gn_addr out[GN_HOST_ADDRS_MAX]);
/* Fills `out` with the peer's address in the routing table. Returns false if the peer is not in the table. */
bool gn_host_table_addr(const struct gn_host *h, struct gn_addr *out, const struct gn_id *peer);
/* Returns true if one of the interfaces that the host listens on has the IP address of `addr`. The port is ignored. */
bool gn_host_is_own_ip(const struct gn_host *h, const struct gn_addr *addr);
/* Returns true if one of those interfaces has a public address of the family. */
bool gn_host_has_public_ip(const struct gn_host *h, uint8_t family);

/* Offers an external address that leads to the host's port, such as a port mapping in a router.
 *
 * Peers are asked to dial the address. Once a dial-back has succeeded, gn_host_is_proved returns true, the address
 * is advertised and the node can become a DHT server. The address is verified again after a network change. Offering
 * the same address again has no effect. Call gn_host_withdraw_addr when the address is no longer valid.
 *
 * Returns GN_E_INVALID if the address is private or unusable, or if gn_host_is_local is true. Returns GN_E_FULL if
 * the host already has GN_HOST_OUTER_MAX external addresses.
 */
GN_MUST_CHECK enum gn_err gn_host_offer_addr(struct gn_host *h, const struct gn_addr *addr);
void gn_host_withdraw_addr(struct gn_host *h, const struct gn_addr *addr);
bool gn_host_is_proved(const struct gn_host *h, const struct gn_addr *addr);
/* Records that a packet other than a DHT query, such as a hole punch, was sent to or received from `addr`. A later
 * query from that address then does not count as proof that this host is publicly reachable. The host records QUIC
 * traffic itself. */
void gn_host_note_sent(struct gn_host *h, const struct gn_addr *addr);
struct gn_overlay *gn_host_overlay(struct gn_host *h); /* Returns the overlay, for inspection only. */
struct gn_links *gn_host_links(struct gn_host *h);     /* Returns the QUIC connections, or NULL if QUIC is disabled. */
void gn_host_counters(const struct gn_host *h, struct gn_host_counters *out);
const struct gn_seal_counters *gn_host_seal_counters(const struct gn_host *h);
/* Fills `out` with a comparison of this machine's clock and the times that peers report. */
void gn_host_time(struct gn_host *h, struct gn_seal_time *out);
/* Returns the wall-clock time to use in messages to peers. If the local clock is known to be wrong, this is the time
 * that the peers agree on. */
gn_wall_s gn_host_wall(struct gn_host *h);
/* Returns a time that is in the past according to both the local clock and the peers. Use it to expire data, so that
 * neither a wrong clock nor lying peers can empty a store. Returns 0 during the first ten minutes after startup,
 * unless a peer has reported its time. */
gn_wall_s gn_host_wall_past(struct gn_host *h);
/* Notifies the host that the machine's clock was set. The host checks whether it needs a new short-lived key, and
 * republishes its records if the clock went back. */
void gn_host_clock_changed(struct gn_host *h);
/* Notifies the host of changed addresses or routes, or of a resume from suspend. The host reopens its sockets where
 * necessary, renews its keys and pings the peers in its routing table. */
void gn_host_network_changed(struct gn_host *h);
/* Returns the number of network changes so far, for modules that poll for changes. */
uint64_t gn_host_network_changes(const struct gn_host *h);

/* ---- Observing sealed datagrams, and sending queries without the overlay ---- */

/* Each callback may be NULL. The callbacks must neither call the host nor remove an observer. */
struct gn_host_observer {
    struct gn_list_node node;
    void (*on_query_sent)(void *owner, const struct gn_addr *to);
    void (*on_received)(void *owner, const struct gn_seal_event *ev); /* Receives each query and each reply. */
    void *owner;
};

/* Borrows `observer`. Remove it with gn_list_remove before the host closes. */
void gn_host_observe(struct gn_host *h, struct gn_host_observer *observer);
/* Sends a PING or a PROBE_ME once, without the overlay. `query->txid` must be random, and is the reply's cookie. */
void gn_host_send_query(struct gn_host *h, const struct gn_msg_query *query, const struct gn_contact *to);
/* Sets the value of `from_relay` for this host's replies. A reply omits the flag if its datagram is full. */
void gn_host_set_relay(struct gn_host *h, bool is_relay);
enum gn_overlay_mode gn_host_configured_mode(const struct gn_host *h);

/* ---- Learning which node responds at an address ---- */

/* `from` is authenticated, and can be this host itself. The callbacks may only queue commands. */
struct gn_host_responders {
    /* Receives the sender of each DHT reply in a datagram, and the address that the sender saw, before the overlay
     * does. */
    void (*on_reply)(void *owner, const struct gn_contact *from, const struct gn_addr *observed);
    /* Receives the reply to gn_host_sample, which the overlay never sees. */
    void (*on_sample)(void *owner, const struct gn_contact *from, const struct gn_msg_reply *reply);
    /* Reports that a peer has announced its departure. */
    void (*on_departure)(void *owner);
};

/* NULL removes the callbacks. */
void gn_host_watch_responders(struct gn_host *h, const struct gn_host_responders *calls, void *owner);
/* Asks any node at `addr` once for its own address and this host's neighbours, and abandons the previous sample. The
 * query leaves from a new port, because a load balancer sends all packets of one port to the same node. `txid` must be
 * random. */
void gn_host_sample(struct gn_host *h, uint64_t txid, const struct gn_addr *addr);
/* A newcomer marks its replies as such. It stops being a newcomer at the first reply without that mark. */
void gn_host_set_newcomer(struct gn_host *h, bool is_newcomer);
bool gn_host_is_newcomer(const struct gn_host *h);
/* Records that a bootstrap name has an address of this host. */
void gn_host_note_listed(struct gn_host *h);
/* Notifies the neighbours that this host is stopping, and answers no further DHT query. Commands still work. */
void gn_host_leave(struct gn_host *h);

#endif
