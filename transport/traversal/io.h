/* transport/traversal/io.h - the I/O boundary of the traversal engine, with recording and replay.
 *
 * A recording is a sequence of entries. An input entry holds the time and the data of an event. A call entry holds a
 * hash of the arguments of a call that the engine made, and the call's result. During replay there are no links and
 * no node: calls return the recorded results, and a call that differs from the recording is an error.
 */
#ifndef GN_TRANSPORT_TRAVERSAL_IO_H
#define GN_TRANSPORT_TRAVERSAL_IO_H

#include "base/codec.h"
#include "transport/link/links.h"
#include "transport/quic/qlimit.h"
#include "transport/traversal/env.h"

struct gn_traversal_io;
struct gn_traversal_stream;

/* The kinds of input that the node passes to the engine. */
enum gn_traversal_input {
    GN_TRAVERSAL_IN_TICK = 1,
    GN_TRAVERSAL_IN_PACKET,   /* `number` is the packet's enum gn_demux_kind. */
    GN_TRAVERSAL_IN_ANSWERED, /* `number` is the probe's cookie. */
    GN_TRAVERSAL_IN_RECORD,
    GN_TRAVERSAL_IN_RECORD_OVER,
    GN_TRAVERSAL_IN_PUBLISHED, /* `number` is the result of publishing, as an enum gn_err. */
    GN_TRAVERSAL_IN_HINT,
    GN_TRAVERSAL_INPUTS
};

struct gn_traversal_event {
    enum gn_traversal_input what;
    uint64_t number;
    struct gn_contact peer;
    struct gn_slice bytes;
};

struct gn_traversal_io_config {
    const struct gn_alloc *alloc;
    /* The connection manager, which the caller owns. If this is NULL, `record` is replayed instead of using real
     * connections. */
    struct gn_links *links;
    const struct gn_traversal_calls *calls;
    void *ctx;
    gn_time_us now;
    struct gn_traversal_sink sink; /* Receives the recording. Nothing is recorded if sink.put is NULL. */
    struct gn_slice record;        /* The recording to replay. Replay stops at the first error. */
    bool searches; /* During replay, true if the recorded node could open many ports for hole punching. */
    /* `wanted` reports that a connection needs a path to a peer. `take` delivers the next input during replay. */
    void (*wanted)(void *owner, const struct gn_contact *peer, enum gn_link_kind kind);
    void (*take)(void *owner, const struct gn_traversal_event *in);
    /* Looks up the rate limit of a relayed path. The callback only reads the engine's state, so its calls are not
     * recorded. */
    gn_qlimit_lookup_fn lookup_limit;
    void *owner;
};

typedef void *(*gn_traversal_accept_fn)(void *owner, struct gn_traversal_stream *stream, const struct gn_contact *peer,
                                        const struct gn_link_stream_ops **ops);

#define GN_TRAVERSAL_CANDIDATES 64U /* Maximum number of public nodes from which a relay is chosen. */

struct gn_traversal_link {
    struct gn_addr addr; /* The connection's current remote address. */
    gn_time_us since;    /* Time at which the connection was established. */
    gn_time_us path_since;
};

GN_MUST_CHECK enum gn_err gn_traversal_io_new(struct gn_traversal_io **out,
                                              const struct gn_traversal_io_config *config);
/* Ends the streams that are still open after a replay. In a live node, gn_links_stop ends the streams instead. */
void gn_traversal_io_close(struct gn_traversal_io *n);
void gn_traversal_io_free(struct gn_traversal_io *n); /* `n` may be NULL. */
/* Removes the engine's callbacks from the connection manager. */
void gn_traversal_io_stop(struct gn_traversal_io *n);

/* Records an input and updates the current time. Call this function before handling each input. */
void gn_traversal_io_record_input(struct gn_traversal_io *n, const struct gn_traversal_event *in);
/* Replays the next input. Returns GN_E_NOT_FOUND at the end of the recording, GN_E_MALFORMED if the recording is
 * damaged, and GN_E_CHANGED if the engine's calls differ from the recorded calls. */
GN_MUST_CHECK enum gn_err gn_traversal_io_replay(struct gn_traversal_io *n);

/* Returns the arrival time of the input that is being handled. */
gn_time_us gn_traversal_io_now(const struct gn_traversal_io *n);

/* Wrappers that record or replay calls to the functions of link/links.h, link/link_paths.h and link/link_info.h. */
bool gn_traversal_io_uses(struct gn_traversal_io *n, const struct gn_addr *addr);
bool gn_traversal_io_hears(struct gn_traversal_io *n, const struct gn_id *peer);
bool gn_traversal_io_connected(struct gn_traversal_io *n, const struct gn_id *peer);
bool gn_traversal_io_retry(struct gn_traversal_io *n);
bool gn_traversal_io_link(struct gn_traversal_io *n, struct gn_traversal_link *out, const struct gn_id *peer);
size_t gn_traversal_io_verified(struct gn_traversal_io *n, struct gn_addr out[GN_LINKS_VERIFIED_MAX],
                                const struct gn_id *peer);
void gn_traversal_io_way(struct gn_traversal_io *n, const struct gn_id *peer, const struct gn_addr *addr);
void gn_traversal_io_ways_over(struct gn_traversal_io *n, const struct gn_id *peer);

/* Wrappers that record or replay stream operations. Received data is consumed automatically. */
void gn_traversal_io_serve(struct gn_traversal_io *n, enum gn_link_kind kind, gn_traversal_accept_fn accept,
                           void *owner);
GN_MUST_CHECK enum gn_err gn_traversal_io_open(struct gn_traversal_io *n, struct gn_traversal_stream **out,
                                               const struct gn_contact *peer, enum gn_link_kind kind,
                                               const struct gn_link_stream_ops *ops, void *user);
GN_MUST_CHECK enum gn_err gn_traversal_stream_write(struct gn_traversal_stream *s, struct gn_slice data, bool fin);
void gn_traversal_stream_abort(struct gn_traversal_stream *s, enum gn_link_code code);
void gn_traversal_stream_keep_alive(struct gn_traversal_stream *s, gn_time_us interval);
const struct gn_id *gn_traversal_stream_peer(const struct gn_traversal_stream *s);
struct gn_addr gn_traversal_stream_addr(const struct gn_traversal_stream *s);

/* Wrappers that record or replay the callbacks in struct gn_traversal_calls. */
void gn_traversal_io_probe(struct gn_traversal_io *n, uint64_t cookie, const struct gn_contact *to, bool aside);
void gn_traversal_io_send(struct gn_traversal_io *n, const struct gn_punch_packet *packet);
void gn_traversal_io_forward(struct gn_traversal_io *n, const struct gn_addr *to, uint64_t token,
                             const struct gn_udp_packet *packet);
/* Passes a relayed packet to QUIC. This must be the last call for an input, because the packet may trigger further
 * inputs. */
void gn_traversal_io_deliver(struct gn_traversal_io *n, const struct gn_udp_packet *packet);
size_t gn_traversal_io_relays(struct gn_traversal_io *n, struct gn_contact out[GN_TRAVERSAL_CANDIDATES],
                              bool dual_stack);
bool gn_traversal_io_is_bootstrap(struct gn_traversal_io *n, const struct gn_id *peer);
size_t gn_traversal_io_addrs(struct gn_traversal_io *n, struct gn_addr out[GN_NAT_CANDIDATES_ADDRS_MAX]);
struct gn_addr gn_traversal_io_observed(struct gn_traversal_io *n);
bool gn_traversal_io_is_dialled(struct gn_traversal_io *n);
/* Works like gn_traversal_io_is_dialled, but the call is not recorded. Use it only for statistics. */
bool gn_traversal_io_peek_dialled(const struct gn_traversal_io *n);
enum gn_traversal_need gn_traversal_io_need(struct gn_traversal_io *n);
bool gn_traversal_io_lookup(struct gn_traversal_io *n, const struct gn_id *peer, bool is_frugal);
void gn_traversal_io_find_node(struct gn_traversal_io *n, const struct gn_id *peer);
enum gn_traversal_meeting gn_traversal_io_meet(struct gn_traversal_io *n, const struct gn_id *peer, gn_time_us search);
bool gn_traversal_io_publish(struct gn_traversal_io *n, struct gn_slice candidates);
/* Returns true if the node can open many ports for hole punching, so that the peer can probe random ports. */
bool gn_traversal_io_searches(const struct gn_traversal_io *n);
bool gn_traversal_io_ports(struct gn_traversal_io *n, const struct gn_punch_request *request);
void gn_traversal_io_wake(struct gn_traversal_io *n);

#endif
