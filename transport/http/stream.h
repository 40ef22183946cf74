/* transport/http/stream.h - a request and its answer at the server: the rules that hold for every version of HTTP.
 *
 * Life: new .. free, within the gn_http_streams of a connection, which needs no end. Threads: one owner. Purity: pure.
 *
 * A wire (h1_server.c, h2.c, h3.c) reads the client's bytes and tells a stream what has come: begin, body ..., end. It
 * sends what the stream gives to its struct gn_http_wire, and says how much of it still waits. Everything between that
 * and the handler is here: bodies and their limits, pauses, back-pressure, refusals, time. HTTP/1.1 has one stream at a
 * time and uses it again. Handlers are called from these functions and from gn_http_streams_turn, never inside a call
 * that they make.
 */
#ifndef GN_TRANSPORT_HTTP_STREAM_H
#define GN_TRANSPORT_HTTP_STREAM_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/alloc.h"
#include "base/err.h"
#include "base/list.h"
#include "base/slice.h"
#include "transport/http/exchange.h"

struct gn_http_stream;

enum gn_http_count {
    GN_HTTP_REFUSED,   /* a request, by us */
    GN_HTTP_TIMED_OUT, /* something did not move for too long */
    GN_HTTP_ABORTED,   /* an exchange ended without its whole answer */
};

struct gn_http_streams_config {
    const struct gn_alloc *alloc;   /* borrowed, outlives the connection */
    size_t head_max;                /* bytes of a request's fields, in HTTP/2 and 3 32 more for each; 0 = 16 KiB */
    size_t target_max;              /* 0 = 8 KiB */
    size_t queue_max;               /* bytes of an answer that wait; 0 = 64 KiB; fewer when others wait */
    uint64_t drop_max;              /* bytes of an unwanted body that are read; 0 = 64 KiB */
    uint64_t linger_ms;             /* how long the rest of a body is dropped after the answer; 0 = 1 s */
    const char *server;             /* value of the Server field, borrowed; NULL: none */
    const char *alt_svc;            /* the same of Alt-Svc */
    const char *(*date)(void *ctx); /* value of the Date field; NULL: none */
    void (*on_request)(void *ctx, struct gn_exchange *x); /* as in struct gn_uv_http_server_config */
    void (*count)(void *ctx, enum gn_http_count what);    /* NULL: nobody counts */
    void *ctx;                                            /* of these three */
    void (*kick)(void *conn); /* a call of a handler made something to send or to do: see to it soon */
    void *conn;
    void *server_app;       /* x->server_app */
    bool from_unix, secure; /* as in struct gn_exchange_request */
    struct gn_addr peer, local;
};

enum gn_http_reset {
    GN_HTTP_CANCEL,        /* it is of no use any more */
    GN_HTTP_INTERNAL,      /* we could not */
    GN_HTTP_BODY_UNWANTED, /* the answer is complete: the rest of the request is not wanted */
};

/* What a version does with an answer. None of these calls back into the stream. */
struct gn_http_wire {
    /* Queues the head. status 101: agrees to what x->request.tunnel asks for. INVALID: a field that cannot be sent, and
     * nothing was queued; NO_MEMORY. */
    enum gn_err (*start)(struct gn_http_stream *s, unsigned status, struct gn_http_headers headers, uint64_t length);
    bool (*write)(struct gn_http_stream *s, struct gn_slice data); /* queues; false: out of memory, nothing queued */
    bool (*end)(struct gn_http_stream *s);                         /* queues the end; false: out of memory */
    void (*reset)(struct gn_http_stream *s, enum gn_http_reset why);
    /* NULL, or as gn_exchange_file. */
    enum gn_err (*file)(struct gn_http_stream *s, int fd, uint64_t at, uint64_t len);
    /* Queues an interim answer, 100 for example. Errors as start. */
    enum gn_err (*inform)(struct gn_http_stream *s, unsigned status, struct gn_http_headers headers);
    void (*want)(struct gn_http_stream *s, uint64_t max);  /* NULL, or: the handler wants so much of the body at most */
    void (*consume)(struct gn_http_stream *s, size_t len); /* NULL, or: the client may send as many more */
    bool in_order; /* the next request comes behind this one's body: what is missing of it holds up the connection */
};

/* One connection. Its wire may read the first three; the rest is private to stream.c. */
struct gn_http_streams {
    struct gn_http_streams_config config; /* with its defaults filled in */
    size_t len;                           /* streams that there are */
    uint64_t now_ms;
    const struct gn_http_wire *wire;
    struct gn_list all;
    struct gn_list turns;
    size_t waiting; /* bytes of all answers */
    bool inside;
};

void gn_http_streams_init(struct gn_http_streams *m, const struct gn_http_streams_config *config,
                          const struct gn_http_wire *wire);
/* One after the other; s: NULL is before the first, and comes behind the last. */
struct gn_http_stream *gn_http_streams_next(const struct gn_http_streams *m, const struct gn_http_stream *s);
/* Around what a wire does with the client's bytes or its own: now_ms is the time, and no kick is needed. */
void gn_http_streams_enter(struct gn_http_streams *m, uint64_t now_ms);
void gn_http_streams_leave(struct gn_http_streams *m);
static inline bool gn_http_streams_want_turn(const struct gn_http_streams *m)
{
    return !gn_list_is_empty(&m->turns);
}
void gn_http_streams_take_turns(struct gn_http_streams *m); /* of the next one */
/* Calls handlers about bodies that waited, about room, and about answers that have left. */
static inline void gn_http_streams_turn(struct gn_http_streams *m)
{
    if (gn_http_streams_want_turn(m))
        gn_http_streams_take_turns(m);
}
/* Tells tunnels that the server drains, each once. */
void gn_http_streams_drain(struct gn_http_streams *m);
/* Ends streams whose head, whose body (while its handler waits for it) or whose answer has not moved for so long, and
 * those that have lingered long enough. */
void gn_http_streams_sweep(struct gn_http_streams *m, uint64_t now_ms, uint64_t body_ms, uint64_t write_ms);

/* What has come of the request. */
enum gn_http_request_phase {
    GN_REQUEST_HEAD, /* not all of its fields */
    GN_REQUEST_BODY,
    GN_REQUEST_COMPLETE,
    GN_REQUEST_DELIVERED, /* and its handler, which waited for the end, knows */
};

/* How far the answer is. */
enum gn_http_response_phase {
    GN_RESPONSE_AWAITED, /* from the handler */
    GN_RESPONSE_STARTED,
    GN_RESPONSE_ENDED,     /* by the handler; some of it may wait */
    GN_RESPONSE_SENT,      /* to its end */
    GN_RESPONSE_LINGERING, /* the same, and the rest of the request is dropped */
    GN_RESPONSE_RESET,
};

/* wire: for gn_http_stream_wire. NULL: out of memory. */
struct gn_http_stream *gn_http_stream_new(struct gn_http_streams *m, void *wire);
void gn_http_stream_free(struct gn_http_stream *s, bool complete); /* ends its exchange */
/* For the next request, when the exchange is over. */
void gn_http_stream_reuse(struct gn_http_stream *s);
void gn_http_stream_prefetch(const struct gn_http_stream *s); /* as gn_prefetch */
void *gn_http_stream_wire(const struct gn_http_stream *s);
/* The wire fills in the request, but for what is the same for the whole connection. */
struct gn_exchange *gn_http_stream_exchange(struct gn_http_stream *s);

enum gn_http_request_phase gn_http_stream_request(const struct gn_http_stream *s);
enum gn_http_response_phase gn_http_stream_response(const struct gn_http_stream *s);
bool gn_http_stream_has_ended(const struct gn_http_stream *s); /* the answer, and not by a reset */
bool gn_http_stream_is_live(const struct gn_http_stream *s);   /* a handler has it */
bool gn_http_stream_is_tunnel(const struct gn_http_stream *s); /* or was one */
bool gn_http_stream_is_paused(const struct gn_http_stream *s);
bool gn_http_stream_wants_body(const struct gn_http_stream *s); /* its handler does, for its answer */

/* The request's head is there; awaits_continue: the client may hold its body back until it hears that it is wanted. */
void gn_http_stream_begin(struct gn_http_stream *s, bool awaits_continue);
void gn_http_stream_body(struct gn_http_stream *s, struct gn_slice data);
void gn_http_stream_end(struct gn_http_stream *s);
/* The rest of the request cannot be had: it is refused, unless its answer does not depend on that. */
void gn_http_stream_fail(struct gn_http_stream *s, unsigned status, const char *why);
/* Answers in the place of the handler, which is told that it is over. */
void gn_http_stream_refuse(struct gn_http_stream *s, unsigned status, const char *why);

/* So many bytes of the answer wait for the client. */
void gn_http_stream_waits(struct gn_http_stream *s, size_t len);
/* The answer has left, to its end: the handler hears so with the next turn, though the stream may live on. */
void gn_http_stream_finish(struct gn_http_stream *s);
/* The same, while the client still sends: many clients drop an answer that a reset follows at once. Up to drop_max
 * bytes are dropped for linger_ms, then the stream is reset. */
void gn_http_stream_linger(struct gn_http_stream *s);

#endif
