/* transport/http/h1/h1.h - an incremental HTTP/1.1 parser for servers and clients (RFC 9112).
 *
 * The parser does no I/O. The caller passes in bytes, and each call consumes some of them and produces one event. A
 * message produces GN_H1_HEAD, any number of GN_H1_BODY events and GN_H1_END. The "head" is the start line plus the
 * header section. After GN_H1_END, the parser consumes nothing until gn_h1_next. Pipelined requests therefore wait
 * in the caller's buffer and in the kernel, which provides back-pressure without a queue.
 *
 * After GN_H1_REFUSED, the connection must be closed. A server first responds as ev->refusal describes. A parser
 * must be used by one thread at a time.
 */
#ifndef GN_TRANSPORT_HTTP_H1_H1_H
#define GN_TRANSPORT_HTTP_H1_H1_H

#include <stddef.h>
#include <stdint.h>

#include <ghostnet/http_server.h>

#include "base/alloc.h"
#include "base/err.h"
#include "base/slice.h"
#include "transport/http/h1/h1_chunk.h"
#include "transport/http/h1/h1_head.h"

enum gn_h1_event_type {
    GN_H1_MORE,    /* All input was consumed. Call again when more input arrives. */
    GN_H1_HEAD,    /* ev->head holds the parsed head, which stays valid until gn_h1_next. */
    GN_H1_BODY,    /* ev->body holds a non-empty piece of the body, which points into the input. */
    GN_H1_END,     /* The message is complete. This event repeats until gn_h1_next. */
    GN_H1_REFUSED, /* The input was rejected, and ev->refusal says why. This event repeats on every later call. */
};

struct gn_h1_event {
    enum gn_h1_event_type type;
    const struct gn_h1_head *head;
    struct gn_slice body;
    struct gn_h1_refusal refusal;
};

enum gn_h1_state {
    GN_H1_STATE_HEAD,
    GN_H1_STATE_LENGTH,
    GN_H1_STATE_CHUNKS,
    GN_H1_STATE_TRAILER,
    GN_H1_STATE_CLOSE, /* The body ends when the connection closes. */
    GN_H1_STATE_END,
    GN_H1_STATE_REFUSED,
};

struct gn_h1_buffer {
    uint8_t *data;
    size_t len;
    size_t cap;
};

struct gn_h1 {
    const struct gn_alloc *alloc;
    struct gn_h1_limits limits;
    enum gn_h1_state state;
    bool server;
    bool to_head;              /* Client only: the request method was HEAD. */
    unsigned tunnel;           /* Client only: the status that turns the connection into a tunnel, or 0. */
    unsigned blank_lines;      /* Number of empty lines skipped before the start line. */
    unsigned interims;         /* Number of interim (1xx) responses skipped. */
    struct gn_h1_buffer lines; /* The raw bytes of the head. The parsed head points into this buffer. */
    struct gn_h1_buffer trailer;
    uint64_t left;     /* Body bytes still expected in GN_H1_STATE_LENGTH. */
    uint64_t body;     /* Body bytes delivered so far. */
    uint64_t body_max; /* Body size limit of the current message. */
    struct gn_h1_chunk chunk;
    struct gn_h1_refusal refusal;
    /* The parsed message head, which is reused for every message. Its allocation has space for only `head_fields`
     * header fields. */
    struct gn_h1_head *head;
    size_t head_fields;
    /* Client only: called for each interim (1xx) response, because gn_h1_read does not report them. Set it after
     * gn_h1_init, or leave it NULL. The callback must not call the parser. */
    void (*on_interim)(struct gn_h1 *h, const struct gn_h1_head *head);
};

/* Initializes a parser for requests if `server` is true, and for responses otherwise. Copies `limits` and allocates
 * nothing. `alloc` must outlive the parser. */
void gn_h1_init(struct gn_h1 *h, const struct gn_alloc *alloc, bool server, const struct gn_h1_limits *limits);
/* Frees the parser's buffers. */
void gn_h1_fini(struct gn_h1 *h);
/* Consumes bytes from *in and stores the next event in *ev. Running out of memory produces a refusal with status
 * 503. */
void gn_h1_read(struct gn_h1 *h, struct gn_h1_event *ev, struct gn_slice *in);
/* Tells the parser that the peer closed its side, and stores the result in *ev. GN_H1_MORE means that no message was
 * in progress. GN_H1_END means that the message is complete. GN_H1_REFUSED means that the message is truncated and
 * must not be treated as complete (RFC 9112 section 8). */
void gn_h1_eof(struct gn_h1 *h, struct gn_h1_event *ev);
/* Sets the body size limit of the current message. Call it after GN_H1_HEAD and before the next gn_h1_read. */
void gn_h1_body_max(struct gn_h1 *h, uint64_t max);
/* Prepares for the next message and invalidates the previous head. Call it only after GN_H1_END or while the parser
 * is idle. A client sets `to_head` if its next request uses the HEAD method. */
void gn_h1_next(struct gn_h1 *h, bool to_head);
/* Declares that the client's next request asks for a tunnel. Call it after gn_h1_next. Pass 101 for Upgrade, or 200
 * to accept any 2xx response to CONNECT (RFC 9110 section 9.3.6). All bytes after such a response are delivered as
 * its body. */
void gn_h1_expect_tunnel(struct gn_h1 *h, unsigned status);
/* Returns true if no byte of the current message has been read yet. */
bool gn_h1_is_idle(const struct gn_h1 *h);

#endif
