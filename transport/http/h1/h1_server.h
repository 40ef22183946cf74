/* transport/http/h1/h1_server.h - a server's HTTP/1.1 connection: bytes in, one exchange after the other, bytes out
 * (RFC 9112).
 *
 * Life: new .. free, which ends the exchange that is still open. Threads: one owner. Purity: pure.
 *
 * The driver gives what it reads to gn_h1_server_read and keeps what is left of it: requests wait there until those
 * before them are answered. It sends what lies in struct gn_h1_output and calls gn_h1_server_sent afterwards.
 */
#ifndef GN_TRANSPORT_HTTP_H1_H1_SERVER_H
#define GN_TRANSPORT_HTTP_H1_H1_SERVER_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/buffer.h"
#include "base/err.h"
#include "base/log.h"
#include "transport/http/h1/h1.h"
#include "transport/http/stream.h"

struct gn_h1_server;

/* Shared with the driver, and the driver's: it frees the bytes and closes the file. */
struct gn_h1_output {
    struct gn_buffer bytes; /* to be sent */
    size_t flight;          /* the driver has taken so many out, and the system has not got them yet */
    int file;               /* goes behind the bytes, while file_left > 0 */
    uint64_t file_at;
    uint64_t file_left;
};

struct gn_h1_server_config {
    struct gn_http_streams_config http;
    const struct gn_log *log;
    struct gn_h1_output *out;
    bool sends_files; /* the driver does */
    /* A request without a body asks to go on in another protocol. True: the driver does, behind gn_h1_server_switch,
     * and reads nothing more here. NULL: it stays HTTP/1.1. */
    bool (*upgrade)(void *conn, const struct gn_h1_head *head);
};

/* What is to become of the connection. */
enum gn_h1_disposition {
    GN_H1_KEEP_OPEN,
    GN_H1_CLOSE_AFTER_RESPONSE, /* after the answer: no further request */
    GN_H1_ABORT,                /* at once */
};

/* NO_MEMORY. */
GN_MUST_CHECK enum gn_err gn_h1_server_new(struct gn_h1_server **out, const struct gn_h1_server_config *config,
                                           uint64_t now_ms);
void gn_h1_server_free(struct gn_h1_server *h); /* NULL is fine */
/* Consumes from *in as far as it goes. False: the connection is to be cut. */
bool gn_h1_server_read(struct gn_h1_server *h, struct gn_slice *in, uint64_t now_ms);
/* Something was sent, or could not be: makes room known and ends what is answered. True: the next request may be read.
 */
bool gn_h1_server_sent(struct gn_h1_server *h, uint64_t now_ms);
/* Queues 101 for this protocol. NO_MEMORY. */
GN_MUST_CHECK enum gn_err gn_h1_server_switch(struct gn_h1_server *h, const char *protocol);
/* No request is begun from now on; tunnels are told. May be called again. */
void gn_h1_server_drain(struct gn_h1_server *h);
/* eof: the client will send nothing more. */
enum gn_h1_disposition gn_h1_server_disposition(const struct gn_h1_server *h, bool eof);
bool gn_h1_server_is_busy(const struct gn_h1_server *h);   /* a handler has a request */
bool gn_h1_server_is_paused(const struct gn_h1_server *h); /* its handler takes no more of the body */
/* Where the state of a connection lies, so that it can be fetched into the cache without waiting for any of it. */
struct gn_h1_prefetch_hints {
    const struct gn_h1_server *server; /* none of these is ever read: they may be gone */
    const struct gn_http_stream *stream;
    const void *app;
};
void gn_h1_server_get_hints(const struct gn_h1_server *h, struct gn_h1_prefetch_hints *out);
void gn_h1_server_prefetch(const struct gn_h1_prefetch_hints *hints);
/* The time limits: without a request, for a head, between bytes of a body. What has to be done is kicked for. */
void gn_h1_server_sweep(struct gn_h1_server *h, uint64_t now_ms, uint64_t idle_ms, uint64_t head_ms, uint64_t body_ms);

#endif
