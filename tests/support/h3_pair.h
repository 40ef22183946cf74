/* tests/support/h3_pair.h - an HTTP/3 client and server of ours on two QUIC endpoints under virtual time.
 *
 * Life: begin, ask ..., run, look, finish. Threads: one. Purity: tests only.
 *
 * Handlers by path: /hello 13 bytes at once; /echo collects at most 1,000 bytes; /stream `wanted` bytes in pieces with
 * back-pressure; /upload counts what comes; /late is kept for the test; /tunnel echoes raw bytes; /ignore answers 200
 * without looking at the body; /abort gives up in the middle; anything else is 404.
 */
#ifndef GN_TESTS_SUPPORT_H3_PAIR_H
#define GN_TESTS_SUPPORT_H3_PAIR_H

#include "tests/support/quic_pair.h"
#include "transport/http/client/session/session_h3.h"
#include "transport/http/h3/h3.h"
#include "transport/tls/tls_cred.h"

#define H3_PAIR_ASKS 160U

struct h3_pair;

/* A request of the client, and what came of it. */
struct h3_pair_ask {
    struct gn_session_stream stream;
    struct h3_pair *p;
    unsigned status;
    unsigned interim; /* the last one, before it */
    char fields[512]; /* "name: value\n" ... */
    size_t got;       /* bytes of body */
    char body[256];   /* the first of them */
    size_t to_send;   /* bytes of 'x' */
    bool streamed;
    bool ended;
    enum gn_err err;
    bool untouched;
};

struct h3_pair {
    struct quic_pair quic;
    struct gn_tls_cert cert;
    struct gn_h3_config config; /* of the server; change it before start */
    struct gn_h3_quic_conn at[2];
    struct gn_h3 *server;
    struct gn_session *client;
    struct h3_pair_ask asks[H3_PAIR_ASKS];
    size_t asks_len;
    bool raw;               /* there is no client: the test writes streams itself */
    bool is_hostile;        /* The other side may make an engine fail to start, or send unsuitable requests. */
    uint8_t raw_answer[64]; /* then: how the latest answer begins */
    size_t raw_len;
    /* of the handlers */
    unsigned requests, closed, incomplete, rooms;
    size_t wanted, produced, received;
    bool upload_ended, pause_uploads;
    struct gn_exchange *late, *upload;
};

void h3_pair_begin(struct h3_pair *p, uint64_t seed); /* change config after this ... */
bool h3_pair_start(struct h3_pair *p);                /* ... and before this, which connects */
/* Sends a request; body: bytes of it; extra: NULL-ended names and values, or NULL. */
struct h3_pair_ask *h3_pair_ask(struct h3_pair *p, const char *method, const char *path, size_t body,
                                const char *const *extra);
/* Goes on for us of virtual time. */
void h3_pair_run(struct h3_pair *p, gn_time_us us);
void h3_pair_finish(struct h3_pair *p);

#endif
