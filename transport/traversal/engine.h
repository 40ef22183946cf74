/* transport/traversal/engine.h - NAT traversal: relays, path searches and hole punching.
 *
 * A publicly reachable node is dialled directly and may relay for other nodes (relay_server.h). Nodes keep
 * reservations at relays and publish them in a signed record (relay_client.h). When the links need a connection,
 * the engine searches for paths (dial.h). A relayed connection then migrates to a direct path if possible
 * (hole_punch.h).
 *
 * Create the engine before any stream is opened, and free it after the links have stopped. The engine does no I/O of
 * its own. docs/design/transport.md describes the design and its limits.
 */
#ifndef GN_TRANSPORT_TRAVERSAL_ENGINE_H
#define GN_TRANSPORT_TRAVERSAL_ENGINE_H

#include "transport/nat/relay/relay.h"
#include "transport/traversal/env.h"
#include "transport/udp/demux.h"

struct gn_traversal_engine;

enum gn_traversal_relay {
    GN_TRAVERSAL_RELAY_AUTO, /* Relay for other nodes only while this node is a DHT server. */
    GN_TRAVERSAL_RELAY_ON,
    GN_TRAVERSAL_RELAY_OFF,
};

struct gn_traversal_engine_config {
    const struct gn_alloc *alloc;
    const struct gn_log *log;
    /* The connection manager, which the caller owns. The engine registers itself there to search for paths to peers. */
    struct gn_links *links;
    struct gn_id self;
    uint8_t rng_seed[32];
    const struct gn_traversal_calls *calls; /* The callbacks and `ctx` must outlive the engine. */
    void *ctx;
    enum gn_traversal_relay relay;
    uint64_t relay_rate;  /* Limit on all relayed traffic in bytes per second, or 0 for no limit. */
    uint64_t relay_month; /* Limit on the bytes relayed in any 30 days, or 0 for no limit. */
    bool own_network;     /* True in a private network, where circuits have no individual rate limit. */
    /* Receives a recording of all inputs and calls, for replay. Nothing is recorded if sink.put is NULL. The
     * recording contains the random seed and must be kept secret. */
    struct gn_traversal_sink sink;
};

/* The NAT traversal state that is shown to the user. */
struct gn_traversal_status {
    bool direct;                                            /* True if peers can dial this node directly. */
    struct gn_contact relays[GN_NAT_CANDIDATES_RELAYS_MAX]; /* The relays at which this node has a reservation. */
    size_t relays_len;
    struct gn_addr seen[GN_NAT_CANDIDATES_SEEN_MAX]; /* This node's addresses as those relays see them, newest last. */
    size_t seen_len;
    bool relaying;                     /* True if this node offers to relay for other nodes. */
    size_t reservations, circuits;     /* Reservations and circuits that this node holds for other nodes. */
    struct gn_relay_counters counters; /* Statistics of the traffic that this node has relayed. */
    /* Bytes that this node has received and sent on its own connections through relays. */
    uint64_t bytes_in, bytes_out;
    /* The daemon (node/traversal) fills in the following fields for networks that block UDP. */
    size_t exits;               /* Number of nodes that currently tunnel through this node. */
    const char *tunnel;         /* URL of the exit node that this node tunnels through, or NULL if UDP works. */
    const char *tunnel_failure; /* The URL and the error of the latest attempt while a tunnel is lacking, or NULL. */
};

GN_MUST_CHECK enum gn_err gn_traversal_engine_new(struct gn_traversal_engine **out,
                                                  const struct gn_traversal_engine_config *config);
/* Creates an engine that replays a recording, without any real connections or node. The recording must come from the
 * same build, and `record` must outlive the engine. Returns GN_E_MALFORMED if `record` is not a recording. */
GN_MUST_CHECK enum gn_err gn_traversal_engine_again(struct gn_traversal_engine **out, const struct gn_alloc *alloc,
                                                    const struct gn_log *log, struct gn_slice record);
/* Replays the next recorded input. Returns GN_E_NOT_FOUND at the end of the recording, GN_E_CHANGED if the engine's
 * calls differ from the recorded calls, and GN_E_MALFORMED if the recording is damaged. */
GN_MUST_CHECK enum gn_err gn_traversal_engine_repeat(struct gn_traversal_engine *e);
/* Detaches the engine from the connection manager, so that no new path searches start. */
void gn_traversal_engine_stop(struct gn_traversal_engine *e);
void gn_traversal_engine_free(struct gn_traversal_engine *e); /* `e` may be NULL. */

/* Runs the timers, and returns the time of the next call. calls->wake requests an earlier call. */
gn_time_us gn_traversal_engine_tick(struct gn_traversal_engine *e);
/* Handles a GN_DEMUX_RELAYED or GN_DEMUX_PROBE packet. Returns true if it belongs to a known circuit or hole
 * punching attempt. */
bool gn_traversal_engine_packet(struct gn_traversal_engine *e, enum gn_demux_kind kind,
                                const struct gn_udp_packet *packet);
/* Adds relay headers to a batch of QUIC packets for a relayed address. `buf` needs GN_CIRCUITS_TRAIN_ROOM spare
 * bytes. Returns false if the circuit no longer exists. */
bool gn_traversal_engine_train(struct gn_traversal_engine *e, struct gn_udp_train *train, uint8_t *buf);
/* These functions deliver the results of calls->probe, calls->look_up and calls->publish.
 * gn_traversal_engine_answered returns false if `cookie` is unknown. */
bool gn_traversal_engine_answered(struct gn_traversal_engine *e, uint64_t cookie, const struct gn_contact *from);
void gn_traversal_engine_record(struct gn_traversal_engine *e, const struct gn_id *peer, struct gn_slice candidates);
void gn_traversal_engine_record_over(struct gn_traversal_engine *e, const struct gn_id *peer);
void gn_traversal_engine_published(struct gn_traversal_engine *e, enum gn_err err);
/* Adds peer->addr to the search for the peer, and starts a search if none is running. */
void gn_traversal_engine_hint(struct gn_traversal_engine *e, const struct gn_contact *peer);

void gn_traversal_engine_status(const struct gn_traversal_engine *e, struct gn_traversal_status *out);
/* Returns the trace of recent connection attempts, which the engine owns. */
const struct gn_traversal_trace *gn_traversal_engine_trace(const struct gn_traversal_engine *e);
/* Adds a step that happened outside the engine to the trace. */
void gn_traversal_engine_add_step(struct gn_traversal_engine *e, const struct gn_traversal_step *step);
struct gn_relay *gn_traversal_engine_book(const struct gn_traversal_engine *e);
/* Returns the relay circuit that the virtual address `name` identifies, or NULL if the circuit has ended. */
const struct gn_circuit *gn_traversal_engine_circuit(const struct gn_traversal_engine *e, const struct gn_addr *name);

#endif
