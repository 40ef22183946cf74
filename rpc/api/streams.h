/* rpc/api/streams.h - requests, results and events for services, forwards and their streams. */
#ifndef GN_RPC_API_STREAMS_H
#define GN_RPC_API_STREAMS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/addr.h"
#include "base/id.h"
#include "base/slice.h"
#include "base/time.h"

struct gn_api_expose {
    struct gn_slice name, target;
    const struct gn_slice *allow; /* Ids or local names of peers. */
    size_t allow_len;
    bool tickets, anyone;
};
struct gn_api_forward_request {
    struct gn_slice listen;
    struct gn_slice peer;    /* An id, a local name, either of them followed by @HOST:PORT, or a ticket. */
    struct gn_slice service; /* May be empty if `peer` is a ticket. */
};
/* An event of a service or a forward. The first event has the type "ready". */
struct gn_api_stream_event {
    const char *type; /* "ready", "opened", "closed", "failed" or "denied". */
    uint64_t at_ms;
    struct gn_id peer; /* Zero in the first event of a service. */
    struct gn_slice peer_name;
    const char *service;
    const char *local;  /* The target of a service, or the listening address of a forward. */
    const char *detail; /* The reason for "failed" and "denied". */
};

struct gn_api_service_access {
    struct gn_slice service;
    struct gn_slice name; /* The name of a ticket, or the id or local name of a peer. */
    uint32_t ttl_s;       /* The lifetime of a ticket, or 0 to leave it unchanged. A new ticket then never expires. */
};
struct gn_api_service_ticket {
    const char *service, *name;
    gn_wall_s expires; /* UINT64_MAX if the ticket does not expire. */
    const char *text;  /* The secret text of the ticket. Listings leave it NULL. */
};

struct gn_api_exposed {
    const char *name, *target;
    const struct gn_id *allow;
    size_t allow_len;
    bool tickets, anyone, permanent;
};
struct gn_api_forward {
    struct gn_addr listen;
    struct gn_id peer;
    struct gn_slice peer_name;
    const char *service;
    bool permanent;
};
struct gn_api_stream {
    uint64_t number;
    struct gn_id peer;
    struct gn_slice peer_name;
    const char *service;
    bool inbound;
    const char *path; /* "connecting", "direct", "relayed" or "closing". */
    gn_time_us rtt_us, age_us;
    uint64_t sent, received;
};
struct gn_api_streams {
    struct gn_api_exposed *services;
    struct gn_api_service_ticket *tickets;
    struct gn_api_forward *forwards;
    struct gn_api_stream *streams;
    size_t services_len, tickets_len, forwards_len, streams_len;
};

/* In a WebSocket with credit, each side may send this many bytes that the other side has not acknowledged. */
#define GN_API_STREAM_WINDOW ((size_t)512 * 1024)
#define GN_API_STREAM_MESSAGE_MAX ((size_t)1024 * 1024) /* The largest message that a client may send. */
#define GN_API_STREAM_CLOSE_BASE 4000U /* The close code of a failed stream is this number plus an enum gn_err. */

struct gn_api_stream_open {
    struct gn_slice peer, service;
    struct gn_slice ticket; /* Empty, or a ticket for the same peer and service. */
    bool credit;            /* If true, the WebSocket uses acknowledgements for flow control. */
};
enum gn_api_stream_step { GN_API_STREAM_OPENED, GN_API_STREAM_WRITABLE, GN_API_STREAM_DATA, GN_API_STREAM_FIN };
/* For DATA, the caller sets `*accepted` to the number of bytes that it has taken. For FIN, it sets 1. If the caller
 * takes less, it later calls `on_room` to receive the rest. */
struct gn_api_stream_part {
    enum gn_api_stream_step step;
    struct gn_slice data;
    size_t *accepted;
};

#endif
