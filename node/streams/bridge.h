/* node/streams/bridge.h - a bridge copies bytes between a stream to a peer and a local endpoint, such as a socket.
 *
 * Each direction ends separately. A bridge succeeds only if both directions have finished, the local endpoint has
 * accepted all bytes, and the peer has confirmed the same of its endpoint. Any other outcome aborts both sides. When
 * one side fails, the bridge first delivers the data that this side has already sent, as TCP does before a reset.
 *
 * The peer gets flow control credit only for bytes that the local endpoint has accepted, and the local endpoint
 * sends only while the stream has buffer space. QUIC's windows therefore bound the memory of a bridge.
 *
 * All functions must be called on the event loop's thread. No function frees a bridge. The event loop frees it
 * later, after calling the endpoint's `closed` callback.
 */
#ifndef GN_NODE_STREAMS_BRIDGE_H
#define GN_NODE_STREAMS_BRIDGE_H

#include <uv.h>

#include "base/buffer.h"
#include "base/list.h"
#include "node/config/service_spec.h"
#include "node/loop/loop.h"
#include "transport/link/links.h"

/* Maximum number of service streams per node. The node uses a lower maximum if its limit on open files is low. */
#define GN_BRIDGES_MAX 1024U
/* Maximum number of service streams per peer in each direction. The limit leaves some of the connection's QUIC
 * streams free for other uses. */
#define GN_BRIDGES_PER_PEER 192U
/* Maximum number of outbound streams to one peer that may be waiting for the peer to accept them. */
#define GN_BRIDGES_OPENING_MAX 48U
/* Beyond each of the three limits above, this many streams are reserved for services that have few streams. A hung or
 * crowded service therefore cannot lock out the other services. The node's reserve is at most an eighth of its limit.
 */
#define GN_BRIDGES_RESERVE 16U
/* Maximum number of dials that wait until the limits above allow another stream. */
#define GN_BRIDGES_WAITING_MAX 2048U
/* Number of failed inbound streams whose nonces are remembered. A new nonce replaces the oldest. */
#define GN_BRIDGES_NONCES 256U
/* Buffer size for the message that explains why a stream ended. The message must fit into a WebSocket Close frame. */
#define GN_BRIDGE_WHY_MAX 124U

struct gn_bridge;

/* Callbacks of the local endpoint, such as a socket, that a stream to a peer is connected to. */
struct gn_bridge_end {
    /* Passes bytes from the peer to the local endpoint, and returns the number of bytes accepted. An endpoint that
     * accepts fewer than data.len must call gn_bridge_flush when it can accept more. */
    size_t (*write)(void *end, struct gn_slice data);
    /* Notifies the local endpoint that the peer has finished sending. If the endpoint cannot handle that yet, it
     * returns false and later calls gn_bridge_flush to be notified again. */
    bool (*finish)(void *end);
    void (*opened)(void *end); /* Called when the service has accepted the stream. May be NULL. */
    /* Called when the local endpoint may be able to send again. gn_bridge_room returns how many bytes it may send. */
    void (*resume)(void *end);
    /* Called at least once a second. Returns true while the endpoint waits for its target to have capacity, in which
     * case the next call follows within milliseconds. May be NULL. */
    bool (*check)(void *end, gn_time_us now);
    /* Returns the number of accepted bytes that a reset of the endpoint would still destroy. May be NULL. */
    size_t (*unflushed)(void *end);
    /* Called last, just before the bridge is freed. b->err and b->why describe how the stream ended. */
    void (*closed)(void *end, const struct gn_bridge *b);
};

enum gn_bridge_event_type { GN_BRIDGE_OPENED, GN_BRIDGE_CLOSED, GN_BRIDGE_FAILED, GN_BRIDGE_DENIED, GN_BRIDGE_DELAYED };

/* The side of a bridge that has failed. The bridge ends when the earlier data of that side has been delivered. */
enum gn_bridge_failure { GN_BRIDGE_HEALTHY, GN_BRIDGE_LOCAL_FAILED, GN_BRIDGE_PEER_FAILED };

/* The progress of one direction's payload. Only a redial sets the outgoing direction back. */
enum gn_bridge_flow {
    GN_BRIDGE_FLOWING,
    GN_BRIDGE_SOURCE_ENDED, /* The sender has finished, but the bridge has not passed that end on. */
    GN_BRIDGE_FINISHED,     /* The local endpoint has accepted the end, or this node has written FIN to the stream. */
};

/* Is notified when a stream of an exposed service or a port forward opens, closes, fails, is denied or must wait.
 * `notify` may be NULL. It must not change any service or port forward. */
struct gn_bridge_observer {
    void (*notify)(void *data, enum gn_bridge_event_type type, const struct gn_id *peer, const char *why);
    void *data;
};

/* Connects one stream to a peer with a local endpoint. Other modules may read all fields, but may write only
 * `expires`. */
struct gn_bridge {
    struct gn_list_node node;
    struct gn_bridges *all;
    uint64_t number;
    struct gn_id peer;
    struct gn_service_request request;
    struct gn_addr hints[GN_SPEC_HINTS_MAX]; /* The peer's addresses, until a dial sends its first request. */
    size_t hints_len;
    bool inbound;
    bool open; /* The response GN_SERVICE_OPEN has been sent or received. */
    /* True if connecting to the service's local socket failed. The stream stays open only until the error response
     * has been delivered to the peer. */
    bool declined;
    bool ended;
    enum gn_bridge_flow incoming, outgoing; /* The directions from the peer and to the peer. */
    bool confirmed;                         /* The peer has confirmed that its endpoint has accepted all bytes. */
    uint8_t redials;
    enum gn_bridge_failure failure;
    bool refused_data;    /* Data for the failed side has arrived, so its sender must learn of the failure soon. */
    uint64_t undelivered; /* The bytes of the failed side that were still undelivered at `progress_at`. */
    gn_time_us failed_at, progress_at;
    gn_time_us finished_at; /* When the confirmation started to wait for the target's acknowledgements, or 0. */
    struct gn_service_frames frames;
    /* Receives this stream's events on behalf of its service or port forward. May be NULL. */
    const struct gn_bridge_observer *owner;
    struct gn_link_stream *link; /* The stream to the peer, or NULL after that stream has ended. */
    const struct gn_bridge_end *ops;
    void *end;
    struct gn_buffer pending; /* Bytes from the peer that the local endpoint has not accepted yet. */
    struct gn_buffer unsent;  /* Bytes for which `link` had no space. */
    struct gn_buffer early;   /* A copy of the payload that was sent before the peer's response, for a redial. */
    uint64_t sent, received;
    gn_time_us started;
    /* The time at which the calling peer's access ticket expires, or UINT64_MAX if its access never expires. */
    gn_wall_s expires;
    enum gn_err err;
    char why[GN_BRIDGE_WHY_MAX];
};

struct gn_traversal_trace;

struct gn_bridge_counters {
    uint64_t sent, received;    /* Total payload bytes sent to peers and received from peers. */
    uint64_t completed, failed; /* Number of streams that ended successfully, and number that ended with an error. */
};

/* The set of all service streams (bridges) of a node. Set the fields from `loop` to `data` before calling
 * gn_bridges_init. The remaining fields are read-only for other modules. */
struct gn_bridges {
    uv_loop_t *loop;
    const struct gn_alloc *alloc;
    const struct gn_log *log;
    struct gn_links *links;
    const struct gn_traversal_trace *trace; /* Explains failed connections. May be NULL. */
    struct gn_id self;
    void (*on_capacity)(void *data); /* Called when gn_bridges_has_capacity may have become true. */
    void *data;
    struct gn_list list;
    size_t len, inbound_len, max;
    struct gn_list waiting; /* Dials that have no stream yet, oldest first. They are not in `list`. */
    size_t waiting_len;
    uint64_t last_number;
    struct gn_bridge_counters counters;
    uint8_t nonces[GN_BRIDGES_NONCES][GN_SERVICE_NONCE_BYTES];
    size_t nonces_added;
    struct gn_group group;
    struct gn_alarm timer;
    /* Consecutive packets of one stream are collected in `batch`, because a write to the local endpoint for each packet
     * is the largest cost of a download. `flusher` writes the batch before the event loop next waits. */
    struct gn_buffer batch;
    struct gn_bridge *batched; /* The bridge that the data in `batch` belongs to, or NULL if `batch` is empty. */
    uv_idle_t flusher;
};

void gn_bridges_init(struct gn_bridges *all);
/* Aborts and frees all bridges, and closes the group. The struct must stay valid until `closed` has run. */
void gn_bridges_close(struct gn_bridges *all, void (*closed)(void *data), void *data);
/* Returns true if another stream with `peer` for `service` would stay within the limits per node and per peer. */
bool gn_bridges_has_capacity(const struct gn_bridges *all, const struct gn_id *peer, const char *service, bool inbound);
/* Aborts all streams that report their events to the observer `owner`. The observer receives no further
 * notifications. */
void gn_bridges_abort_owned(struct gn_bridges *all, const struct gn_bridge_observer *owner, const char *why);

/* Opens a stream to a peer's service. The bridge dials again if the connection ends before the peer has
 * responded. Call gn_bridge_attach next. Returns GN_E_FULL if too many streams are open. Can also return GN_E_NO_MEMORY
 * or an error from gn_links_open. */
GN_MUST_CHECK enum gn_err gn_bridge_dial(struct gn_bridges *all, struct gn_bridge **out,
                                         const struct gn_service_remote *remote,
                                         const struct gn_bridge_observer *owner);
/* Works like gn_bridge_dial, but the bridge waits while too many streams are open. The wait counts towards the time
 * limit for opening. Returns GN_E_FULL if GN_BRIDGES_WAITING_MAX dials are waiting. */
GN_MUST_CHECK enum gn_err gn_bridge_dial_or_wait(struct gn_bridges *all, struct gn_bridge **out,
                                                 const struct gn_service_remote *remote);
/* Creates a bridge for an inbound stream whose request has passed the access check. Call gn_bridge_attach next.
 * Returns GN_E_FULL if too many streams are open, and GN_E_EXISTS if the request was admitted before. Can also return
 * GN_E_NO_MEMORY. */
GN_MUST_CHECK enum gn_err gn_bridge_accept(struct gn_bridges *all, struct gn_bridge **out, struct gn_link_stream *link,
                                           const struct gn_service_request *request,
                                           const struct gn_bridge_observer *owner);
/* Attaches the local endpoint `end` and its callbacks to the bridge. `ops` is not copied, so it must outlive the
 * bridge. */
void gn_bridge_attach(struct gn_bridge *b, const struct gn_bridge_end *ops, void *end);
/* Sends the response to the peer that opened the stream. `failure` is NULL if the node has connected to the
 * service's local socket. Otherwise it describes why connecting failed. */
void gn_bridge_respond(struct gn_bridge *b, const char *failure);

/* Returns the number of bytes that the local endpoint may currently send to the peer. */
uint64_t gn_bridge_room(const struct gn_bridge *b);
/* Sends a copy of `data` to the peer, and ends the sending direction if `fin` is set. Call this only if
 * gn_bridge_room is above 0, or just before gn_bridge_fail. `data` may be longer than that value. An error aborts the
 * bridge. */
void gn_bridge_send(struct gn_bridge *b, struct gn_slice data, bool fin);
/* Works like gn_bridge_send, but does not copy `data`. Returns true if lend->released will be called later. */
bool gn_bridge_lend(struct gn_bridge *b, struct gn_slice data, struct gn_link_lend *lend);
/* Tries again to write the buffered data from the peer to the local endpoint. */
void gn_bridge_flush(struct gn_bridge *b);
/* Reports that the local endpoint has failed. The stream is aborted when the peer has received the data that was sent
 * so far, or has stopped accepting that data. */
void gn_bridge_fail(struct gn_bridge *b, enum gn_err err, const char *why);
/* Aborts the stream and closes the local endpoint. If `err` is GN_E_PERMISSION, the peer is told that its access was
 * revoked. */
void gn_bridge_abort(struct gn_bridge *b, enum gn_err err, const char *why);

#endif
