/* rpc/api/streams.h - requests, results and events for services, forwards and their streams. */
#ifndef GN_RPC_API_STREAMS_H
#define GN_RPC_API_STREAMS_H

#include <stddef.h>
#include <stdint.h>

#include "base/addr.h"
#include "base/id.h"
#include "base/slice.h"
#include "base/time.h"

struct gn_api_expose {
    struct gn_slice name, target;
    const struct gn_slice *allow; /* The peers that may use the service, each given by its id or local name. */
    size_t allow_len;
    bool tickets, anyone;
    bool accept; /* If true, the service has no target, and the caller accepts its streams with stream_accept. */
    bool once;   /* If true, the service admits only one stream. */
    /* If true, the ticket "default" ends with this call, and an event "state" follows each change of that ticket or of
     * the allowed peers. */
    bool resumable;
    struct gn_slice state; /* The last state of an earlier call, which replaces `allow`, or an empty text. */
};
struct gn_api_forward_request {
    struct gn_slice listen;
    /* The peer that offers the service, given by its id or local name, optionally followed by @HOST:PORT. May
     * instead be an access ticket. */
    struct gn_slice peer;
    /* The name of the peer's service. May be empty if `peer` is an access ticket, which includes the name. */
    struct gn_slice service;
};
/* An event of an exposed service or a port forward. The first event has the type "ready". */
struct gn_api_stream_event {
    const char *type; /* "ready", "incoming", "opened", "closed", "failed", "denied", "delayed" or "state". */
    uint64_t at_ms;
    uint64_t stream;   /* The number of the stream that is waiting if the type is "incoming", and 0 otherwise. */
    struct gn_id peer; /* The remote peer. The id is all zeros in the "ready" event of an exposed service. */
    struct gn_slice peer_name;
    const char *service;
    const char *local;  /* The local socket that a service exposes, or the address on which a port forward listens. */
    const char *detail; /* The reason of "failed", "denied" and "delayed", the secret text of "state", or NULL. */
};

/* A request to revoke a ticket of a service, or a peer's access to the service. */
struct gn_api_service_access {
    struct gn_slice service;
    struct gn_slice name; /* The name of the ticket, or the peer's id or local name. */
};
/* A request to create a ticket of a service. */
struct gn_api_service_issue {
    struct gn_slice service;
    struct gn_slice name; /* The name of the ticket. */
    /* Seconds until the ticket expires. With 0, an existing ticket keeps its expiry time, and a new ticket never
     * expires. */
    uint32_t ttl_s;
    bool once; /* Only the first device that uses the ticket is admitted. */
};
struct gn_api_service_ticket {
    const char *service, *name;
    gn_wall_s expires; /* Expiry time in Unix seconds, or UINT64_MAX if the ticket does not expire. */
    const char *text;  /* The secret text of the ticket, or NULL when tickets are only being listed. */
    bool single_use;   /* True if the ticket ends with the command that offers its service. */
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
    const char *path; /* The state of the stream's network path: "connecting", "direct", "relayed" or "closing". */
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

/* Flow control window of a stream's WebSocket. If acknowledgements are enabled (?credit=1), each side may have this
 * many unacknowledged bytes in flight. */
#define GN_API_STREAM_WINDOW ((size_t)512 * 1024)
#define GN_API_STREAM_MESSAGE_MAX ((size_t)1024 * 1024) /* Maximum size of a WebSocket message from a client. */
/* When a stream fails, its WebSocket close code is this number plus the enum gn_err value. */
#define GN_API_STREAM_CLOSE_BASE 4000U

struct gn_api_stream_open {
    struct gn_slice peer, service;
    /* An optional access ticket, which must be for `peer` and `service`. Empty if there is none. */
    struct gn_slice ticket;
    uint64_t number; /* The stream to accept. stream_accept uses this field instead of `peer` and `ticket`. */
    bool credit;     /* If true, the WebSocket uses acknowledgements for flow control. */
    bool confirm;    /* If true, the peer's data counts as delivered only when the client has confirmed its end. */
};
enum gn_api_stream_step { GN_API_STREAM_OPENED, GN_API_STREAM_WRITABLE, GN_API_STREAM_DATA, GN_API_STREAM_FIN };
/* A stream event that the node passes to the API client. For GN_API_STREAM_DATA, the receiver sets `*accepted` to
 * the number of bytes that it consumed. For GN_API_STREAM_FIN, it sets `*accepted` to 1. A receiver that cannot
 * accept everything calls `on_room` later to get the rest. */
struct gn_api_stream_part {
    enum gn_api_stream_step step;
    struct gn_slice data;
    size_t *accepted;
};

#endif
