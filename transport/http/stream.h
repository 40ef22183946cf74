/* transport/http/stream.h - the server's state for one request and response, shared by all HTTP versions.
 *
 * A wire is the version-specific layer: h1_server.c, h2.c or h3.c. It parses the client's bytes and calls
 * gn_http_stream_begin, _body and _end. It sends the output that it receives through struct gn_http_wire, and
 * reports how much is still queued. This module handles everything between the wire and the handler: body limits,
 * pausing, back-pressure, error responses and timeouts. HTTP/1.1 reuses a single stream for all requests.
 *
 * A turn is deferred work on a stream. Handlers are called from the functions in this file and from
 * gn_http_streams_turn, but not from inside their own calls.
 */
#ifndef GN_TRANSPORT_HTTP_STREAM_H
#define GN_TRANSPORT_HTTP_STREAM_H

#include <stddef.h>
#include <stdint.h>

#include "base/alloc.h"
#include "base/err.h"
#include "base/list.h"
#include "base/slice.h"
#include "transport/http/exchange.h"
#include "transport/http/receipt.h"
#include "transport/http/traffic.h"

struct gn_http_stream;

enum gn_http_count {
    GN_HTTP_REFUSED,   /* The server rejected a request. */
    GN_HTTP_TIMED_OUT, /* A request or response made no progress in time. */
    GN_HTTP_ABORTED,   /* An exchange ended before its response was complete. */
};

struct gn_http_streams_config {
    const struct gn_alloc *alloc; /* The allocator. It is not copied and must outlive the connection. */
    /* Maximum size of a request's header section. HTTP/2 and HTTP/3 count 32 extra bytes per field. 0 means 16 KiB. */
    size_t head_max;
    size_t target_max; /* Maximum length of the request target in bytes. 0 means 8 KiB. */
    /* Size of a response's send queue. 0 means 64 KiB. The limit shrinks when other streams have full queues. */
    size_t queue_max;
    uint64_t drop_max;              /* Maximum bytes of an unwanted request body to read and discard. 0 means 64 KiB. */
    uint64_t linger_ms;             /* How long to keep discarding the request body after the response. 0 means 1 s. */
    const char *server;             /* Borrowed value of the Server field, or NULL to omit it. */
    const char *alt_svc;            /* Borrowed value of the Alt-Svc field, or NULL to omit it. */
    const char *(*date)(void *ctx); /* Returns the value of the Date field. NULL omits the field. */
    void (*on_request)(void *ctx, struct gn_exchange *x); /* Called for each request. See gn_uv_http_server_config. */
    void (*count)(void *ctx, enum gn_http_count what);    /* Increments a server counter. May be NULL. */
    void *ctx;                                            /* Passed to date, on_request and count. */
    /* Asks the owner of the socket to process the connection soon, because a handler produced output or other work. */
    void (*kick)(void *conn);
    /* Implements gn_http_stream_probe. May be NULL. */
    void (*probe)(void *conn, unsigned seconds, bool strict);
    /* Implements gn_http_stream_request_receipt. May be NULL. */
    bool (*request_receipt)(void *conn, struct gn_http_receipt *r);
    /* Returns the bytes of the connection's output that the client has not acknowledged. May be NULL. */
    uint64_t (*backlog)(void *conn);
    /* Implements gn_http_stream_has_hung_up. May be NULL. */
    bool (*has_hung_up)(void *conn);
    /* Returns the client's verified certificate in DER, or an empty slice if it has none. May be NULL. */
    struct gn_slice (*client_cert)(void *conn);
    void *conn;
    size_t *window_growth;           /* The total that gn_window_consume updates, or NULL for fixed HTTP/2 windows. */
    struct gn_http_traffic *traffic; /* The counts of the server. May be NULL. */
    void *server_app;                /* Application pointer that handlers receive as x->server_app. */
    /* Whether the connection uses a Unix socket, and whether it uses TLS. Both are copied into each
     * gn_exchange_request. */
    bool from_unix, secure;
    struct gn_addr peer, local;
};

enum gn_http_reset {
    GN_HTTP_CANCEL,        /* The stream is no longer needed. */
    GN_HTTP_INTERNAL,      /* The server failed to produce the response. */
    GN_HTTP_BODY_UNWANTED, /* The response is complete, and the rest of the request is not needed. */
};

/* The output operations that each HTTP version implements. None of them calls back into the stream. */
struct gn_http_wire {
    /* Queues the response status and headers. Status 101 accepts the tunnel in x->request.tunnel. Returns
     * GN_E_INVALID, without queuing anything, if a field cannot be sent. Returns GN_E_NO_MEMORY if allocation fails. */
    enum gn_err (*start)(struct gn_http_stream *s, unsigned status, struct gn_http_headers headers, uint64_t length);
    /* Queues body bytes. Returns false, without queuing anything, if memory runs out. */
    bool (*write)(struct gn_http_stream *s, struct gn_slice data);
    bool (*end)(struct gn_http_stream *s); /* Queues the end of the response. Returns false if memory runs out. */
    void (*reset)(struct gn_http_stream *s, enum gn_http_reset why);
    /* Implements gn_exchange_file. May be NULL. */
    enum gn_err (*file)(struct gn_http_stream *s, int fd, uint64_t at, uint64_t len);
    /* Queues an interim response, such as 100 Continue. Returns the same errors as `start`. */
    enum gn_err (*inform)(struct gn_http_stream *s, unsigned status, struct gn_http_headers headers);
    /* Reports that the handler accepts up to `max` body bytes. May be NULL. */
    void (*want)(struct gn_http_stream *s, uint64_t max);
    /* Gives the client flow control credit for `len` bytes. May be NULL. */
    void (*consume)(struct gn_http_stream *s, size_t len);
    /* Returns the last time at which the response of `s` advanced, or a response for which it waits. May be NULL. */
    uint64_t (*advanced_ms)(const struct gn_http_stream *s);
    /* True if requests arrive one after another, as in HTTP/1.1, so that an unfinished body blocks the entire
     * connection. */
    bool in_order;
};

/* The streams of one connection. The HTTP/1.1, HTTP/2 and HTTP/3 code may read `config`, `len` and `now_ms`. The
 * other fields are private to stream.c. */
struct gn_http_streams {
    struct gn_http_streams_config config; /* The configuration with its defaults filled in. */
    size_t len;                           /* Number of open streams. */
    uint64_t now_ms;
    const struct gn_http_wire *wire;
    struct gn_list all;
    struct gn_list turns;
    size_t waiting; /* Queued response bytes of all streams. */
    bool inside;
};

void gn_http_streams_init(struct gn_http_streams *m, const struct gn_http_streams_config *config,
                          const struct gn_http_wire *wire);
/* Returns the stream after `s`, or the first stream if `s` is NULL. Returns NULL after the last stream. */
struct gn_http_stream *gn_http_streams_next(const struct gn_http_streams *m, const struct gn_http_stream *s);
/* The protocol layer calls gn_http_streams_enter before it processes input or output, and gn_http_streams_leave
 * afterwards. In between, `now_ms` is the current time and the `kick` callback is not called. */
void gn_http_streams_enter(struct gn_http_streams *m, uint64_t now_ms);
void gn_http_streams_leave(struct gn_http_streams *m);
static inline bool gn_http_streams_want_turn(const struct gn_http_streams *m)
{
    return !gn_list_is_empty(&m->turns);
}
/* Runs all deferred work. This is the slow path of gn_http_streams_turn. */
void gn_http_streams_take_turns(struct gn_http_streams *m);
/* Runs the deferred handler callbacks for buffered bodies, freed queue space and finished responses. */
static inline void gn_http_streams_turn(struct gn_http_streams *m)
{
    if (gn_http_streams_want_turn(m))
        gn_http_streams_take_turns(m);
}
/* Calls on_drain once for each exchange whose response has not ended. */
void gn_http_streams_drain(struct gn_http_streams *m);
/* Enforces the stream timeouts. A stream times out if its request headers, or a body that the handler waits for,
 * make no progress for `body_ms`. It also times out if its response makes no progress for `write_ms`, unless it only
 * waits for other responses that do. Streams that have discarded an unwanted body for linger_ms are reset. */
void gn_http_streams_sweep(struct gn_http_streams *m, uint64_t now_ms, uint64_t body_ms, uint64_t write_ms);

/* How much of the request has arrived. */
enum gn_http_request_phase {
    GN_REQUEST_HEAD, /* The header section is incomplete. */
    GN_REQUEST_BODY,
    GN_REQUEST_COMPLETE,
    GN_REQUEST_DELIVERED, /* The request is complete and the handler has been notified. */
};

/* The progress of the response. */
enum gn_http_response_phase {
    GN_RESPONSE_AWAITED, /* The handler has not started the response. */
    GN_RESPONSE_STARTED,
    GN_RESPONSE_ENDED,     /* The handler has ended the response, but some bytes may still be queued. */
    GN_RESPONSE_SENT,      /* The entire response was sent. */
    GN_RESPONSE_LINGERING, /* The entire response was sent, and the rest of the request is being discarded. */
    GN_RESPONSE_RESET,
};

/* Creates a stream. gn_http_stream_wire later returns `wire`. Returns NULL if memory runs out. */
struct gn_http_stream *gn_http_stream_new(struct gn_http_streams *m, void *wire);
/* Frees the stream and ends its request, which calls the handler's on_close. */
void gn_http_stream_free(struct gn_http_stream *s, bool complete);
/* Resets the stream for the next request. The previous exchange must have ended. */
void gn_http_stream_reuse(struct gn_http_stream *s);
/* Prefetches the stream into the CPU cache. */
void gn_http_stream_prefetch(const struct gn_http_stream *s);
void *gn_http_stream_wire(const struct gn_http_stream *s);
/* Returns the stream's exchange. The protocol layer fills in its request, except for the fields that are the same
 * for the entire connection. */
struct gn_exchange *gn_http_stream_exchange(struct gn_http_stream *s);

enum gn_http_request_phase gn_http_stream_request(const struct gn_http_stream *s);
enum gn_http_response_phase gn_http_stream_response(const struct gn_http_stream *s);
/* Returns true if the response ended normally, without a reset. */
bool gn_http_stream_has_ended(const struct gn_http_stream *s);
/* Returns true if a handler is attached to the stream. */
bool gn_http_stream_is_live(const struct gn_http_stream *s);
/* Returns true if the stream is or was a tunnel. */
bool gn_http_stream_is_tunnel(const struct gn_http_stream *s);
bool gn_http_stream_is_paused(const struct gn_http_stream *s);
/* Returns true if the handler asked for the request body and has not ended its response. */
bool gn_http_stream_wants_body(const struct gn_http_stream *s);

/* Returns true if an exchange that has the carrier `inner` without middleware is a stream of this module. */
bool gn_http_stream_is_carrier(const struct gn_exchange_carrier *inner);
/* Returns config.traffic of the connection of `x`. */
struct gn_http_traffic *gn_http_stream_traffic(const struct gn_exchange *x);
/* Exempts the response of `x` from the write timeout, because it lasts for as long as the client likes. */
void gn_http_stream_set_lasting(struct gn_exchange *x);
bool gn_http_stream_is_lasting(const struct gn_http_stream *s);
/* Returns true if the send queue of `x` is empty or has space for `len` bytes. Otherwise, on_room is called later. */
bool gn_http_stream_admit(struct gn_exchange *x, size_t len);
/* Returns the number of bytes in the send queue of `x`. */
size_t gn_http_stream_unsent(const struct gn_exchange *x);
/* Returns the number of bytes of the request body of `x` that have arrived. */
uint64_t gn_http_stream_received(const struct gn_exchange *x);
/* Applies gn_uv_http_socket_has_hung_up to the connection of `x`. The server does not read a paused connection. */
bool gn_http_stream_has_hung_up(const struct gn_exchange *x);
/* Lowers the size of the send queue of `x`. */
void gn_http_stream_limit_queue(struct gn_exchange *x, size_t bytes);
/* Applies gn_uv_http_socket_probe to the connection of `x`, if that is a TCP connection. */
void gn_http_stream_probe(struct gn_exchange *x, unsigned seconds, bool strict);

/* Passes the request to the handler after its header section has arrived. `awaits_continue` means that the client
 * sent Expect: 100-continue. */
void gn_http_stream_begin(struct gn_http_stream *s, bool awaits_continue);
void gn_http_stream_body(struct gn_http_stream *s, struct gn_slice data);
void gn_http_stream_end(struct gn_http_stream *s);
/* Reports that the rest of the request cannot be read. Rejects the request with `status`, unless the response does
 * not depend on the rest. */
void gn_http_stream_fail(struct gn_http_stream *s, unsigned status, const char *why);
/* Closes the handler, if there is one, and responds with an error in its place. */
void gn_http_stream_refuse(struct gn_http_stream *s, unsigned status, const char *why);

/* The queue length that stands for a pending gn_exchange_file_part. It exceeds every queue, which delays on_room. */
#define GN_HTTP_STREAM_FILE_PENDING (SIZE_MAX / 4U)

/* Reports that `len` response bytes are still queued. */
void gn_http_stream_waits(struct gn_http_stream *s, size_t len);
/* Reports that the entire response was sent. The handler is closed when deferred work next runs, although the stream
 * may stay open. */
void gn_http_stream_finish(struct gn_http_stream *s);
/* Works like gn_http_stream_finish while the client is still sending. Many clients drop a response that is
 * immediately followed by a reset. The stream therefore discards up to drop_max bytes for linger_ms before it is
 * reset. */
void gn_http_stream_linger(struct gn_http_stream *s);

#endif
