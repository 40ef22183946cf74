/* node/streams/bridge.h - copies bytes between a stream to a peer and a local end, such as a socket.
 *
 * Each direction ends separately. A bridge succeeds only if both directions have finished, the peer has acknowledged
 * all bytes, and the local end has accepted all bytes. Any other outcome aborts both sides.
 *
 * The peer gets flow control credit only for bytes that the local end has accepted, and the local end sends only
 * while the stream has space. QUIC's windows therefore bound the memory of a bridge.
 *
 * All functions must be called on the event loop's thread. No function frees a bridge. The loop does that later,
 * after it has called the end's `closed` callback.
 */
#ifndef GN_NODE_STREAMS_BRIDGE_H
#define GN_NODE_STREAMS_BRIDGE_H

#include <uv.h>

#include "base/buffer.h"
#include "base/list.h"
#include "node/streams/spec.h"
#include "transport/link/links.h"

#define GN_BRIDGES_MAX 1024U       /* Bridges per node. A low limit on open files reduces this number. */
#define GN_BRIDGES_PER_PEER 192U   /* Bridges per peer and direction. The connection's other streams stay available. */
#define GN_BRIDGES_OPENING_MAX 48U /* Outbound bridges per peer that wait for their response. */
#define GN_BRIDGE_WHY_MAX 124U     /* The size of an explanation, which fits a WebSocket Close frame. */

struct gn_bridge;

/* The local end of a bridge. */
struct gn_bridge_end {
    /* Offers bytes from the peer, and returns the number that the end has accepted. If that is less than data.len,
     * the end calls gn_bridge_flush when it can accept more. */
    size_t (*write)(void *end, struct gn_slice data);
    /* Reports that the peer has finished sending. Returns false if the end will call gn_bridge_flush to get this
     * report again. */
    bool (*finish)(void *end);
    void (*opened)(void *end); /* Reports that the service has admitted the stream. May be NULL. */
    /* Reports that gn_bridge_room may have become positive. */
    void (*resume)(void *end);
    /* The last callback. b->err and b->why hold the outcome. */
    void (*closed)(void *end, const struct gn_bridge *b);
};

enum gn_bridge_event_type { GN_BRIDGE_OPENED, GN_BRIDGE_CLOSED, GN_BRIDGE_FAILED, GN_BRIDGE_DENIED };

/* Receives the events of a service or a forward. `notify` may be NULL, and must not change any service or forward. */
struct gn_bridge_observer {
    void (*notify)(void *data, enum gn_bridge_event_type type, const struct gn_id *peer, const char *why);
    void *data;
};

/* Other modules may read the fields. They may write only `expires`. */
struct gn_bridge {
    struct gn_list_node node;
    struct gn_bridges *all;
    uint64_t number;
    struct gn_id peer;
    struct gn_service_request request;
    bool inbound;
    bool open;     /* The response GN_SERVICE_OPEN has been sent or received. */
    bool declined; /* The target is unreachable, and the bridge only waits for the peer to receive that response. */
    bool ended;
    bool fin_received, fin_delivered, fin_sent;
    const struct gn_bridge_observer *owner; /* The observer of the service or forward, or NULL. */
    struct gn_link_stream *link;            /* NULL after the stream has ended. */
    const struct gn_bridge_end *ops;
    void *end;
    struct gn_buffer pending; /* Bytes from the peer that the local end has not accepted yet. */
    uint64_t sent, received;
    gn_time_us started;
    gn_wall_s expires; /* The time at which the caller's access ends, or UINT64_MAX. */
    enum gn_err err;
    char why[GN_BRIDGE_WHY_MAX];
};

struct gn_bridge_counters {
    uint64_t sent, received;    /* Payload bytes. */
    uint64_t completed, failed; /* Bridges that have ended. */
};

/* All bridges of a node. The owner sets the fields up to `data` before gn_bridges_init, and may read the others. */
struct gn_bridges {
    uv_loop_t *loop;
    const struct gn_alloc *alloc;
    const struct gn_log *log;
    struct gn_links *links;
    struct gn_id self;
    void (*on_capacity)(void *data); /* Called when gn_bridges_has_capacity may have become true. */
    void *data;
    struct gn_list list;
    size_t len, max;
    uint64_t last_number;
    struct gn_bridge_counters counters;
    uv_timer_t timer;
};

void gn_bridges_init(struct gn_bridges *all);
/* Aborts and frees all bridges, and closes the timer. The struct must stay valid until `closed` has run. */
void gn_bridges_close(struct gn_bridges *all, uv_close_cb closed);
/* Returns true if the limits allow another bridge with `peer`. */
bool gn_bridges_has_capacity(const struct gn_bridges *all, const struct gn_id *peer, bool inbound);
/* Aborts the bridges that belong to `owner`, which is not notified again. */
void gn_bridges_abort_owned(struct gn_bridges *all, const struct gn_bridge_observer *owner, const char *why);

/* Opens a stream to a remote service. The caller must call gn_bridge_attach next. Returns GN_E_FULL at a limit,
 * GN_E_NO_MEMORY, or an error of gn_links_open. */
GN_MUST_CHECK enum gn_err gn_bridge_dial(struct gn_bridges *all, struct gn_bridge **out,
                                         const struct gn_service_remote *remote,
                                         const struct gn_bridge_observer *owner);
/* Takes over an inbound stream whose request has passed the access check. The caller must call gn_bridge_attach next.
 * Returns GN_E_FULL at a limit, or GN_E_NO_MEMORY. */
GN_MUST_CHECK enum gn_err gn_bridge_accept(struct gn_bridges *all, struct gn_bridge **out, struct gn_link_stream *link,
                                           const struct gn_service_request *request,
                                           const struct gn_bridge_observer *owner);
/* Sets the local end. Borrows `ops`. */
void gn_bridge_attach(struct gn_bridge *b, const struct gn_bridge_end *ops, void *end);
/* Passes bytes from the peer to an inbound bridge, if they arrived together with the request. */
void gn_bridge_receive(struct gn_bridge *b, struct gn_slice data, bool fin);
/* Sends the response of an inbound bridge. `failure` is NULL if the target is connected, and the reason otherwise. */
void gn_bridge_respond(struct gn_bridge *b, const char *failure);

/* Returns the number of bytes that the local end may send now. */
uint64_t gn_bridge_room(const struct gn_bridge *b);
/* Sends a copy of `data`, and ends this direction if `fin` is set. gn_bridge_room must be positive, but one call may
 * exceed it. An error aborts the bridge. */
void gn_bridge_send(struct gn_bridge *b, struct gn_slice data, bool fin);
/* Offers the pending bytes to the local end again. */
void gn_bridge_flush(struct gn_bridge *b);
/* Aborts both sides. With GN_E_PERMISSION, the peer learns that its access has ended. */
void gn_bridge_abort(struct gn_bridge *b, enum gn_err err, const char *why);

#endif
