/* tests/support/h2_peer.h - an HTTP/2 client (nghttp2's) and our server engine, mouth to ear, without sockets.
 *
 * Life: begin, ask ..., run, look, finish. Threads: one. Purity: tests only.
 *
 * Handlers by path: /hello 13 bytes at once; /echo collects at most 1,000 bytes; /stream `wanted` bytes in pieces with
 * back-pressure; /upload counts what comes, at most 1,000,000 bytes; /late is kept for the test; /tunnel echoes raw
 * bytes; /ignore answers 200 without looking at the body; anything else is 404.
 */
#ifndef GN_TESTS_SUPPORT_H2_PEER_H
#define GN_TESTS_SUPPORT_H2_PEER_H

#include <nghttp2/nghttp2.h>

#include "transport/http/h2/h2.h"

#define GN_H2_PEER_STREAMS 64U

/* What the client knows about a stream; number i has the stream id 2 i + 1. */
struct gn_h2_peer_stream {
    unsigned status;
    char fields[2048]; /* "name: value\n" ... */
    size_t got;        /* bytes of body */
    char body[4096];   /* the first of them */
    bool closed;
    uint32_t code; /* of its close */
    size_t to_send;
};

struct gn_h2_peer {
    struct gn_h2 *server;
    nghttp2_session *client;
    struct gn_h2_config config;
    struct gn_h2_peer_stream streams[GN_H2_PEER_STREAMS];
    size_t streams_len;
    bool hold_windows; /* the client gives no new window for answers */
    bool no_end;       /* its bodies do not end */
    bool goaway;
    uint32_t goaway_code;
    enum gn_err err; /* of the server's engine */
    bool dead;       /* err, or over: nothing moves any more */
    uint64_t now_ms;
    /* of the handlers */
    unsigned requests, closed, incomplete, rooms;
    size_t wanted, produced, received;
    bool upload_ended;
    bool pause_uploads;
    struct gn_exchange *late, *upload;
    char host[64];
    char path[64];
};

void gn_h2_peer_begin(struct gn_h2_peer *p);     /* change config after this ... */
void gn_h2_peer_start(struct gn_h2_peer *p);     /* ... and before this */
bool gn_h2_peer_try_start(struct gn_h2_peer *p); /* for failing allocators */
/* Sends a request; body: bytes of it, which come as 'x'; extra: up to eight more fields, NULL-ended pairs. Returns its
 * number. */
size_t gn_h2_peer_ask(struct gn_h2_peer *p, const char *method, const char *path, size_t body,
                      const char *const *extra);
/* Carries bytes both ways until nothing moves. */
void gn_h2_peer_run(struct gn_h2_peer *p);
void gn_h2_peer_finish(struct gn_h2_peer *p);

#endif
