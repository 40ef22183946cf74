/* transport/http/h1/h1_server.h - the server side of an HTTP/1.1 connection, without I/O (RFC 9112).
 *
 * The driver passes received bytes to gn_h1_server_read and keeps the unconsumed rest, so pipelined requests wait
 * until earlier ones have their responses. The driver sends the contents of struct gn_h1_output and then calls
 * gn_h1_server_sent. Freeing the server closes any open exchange.
 */
#ifndef GN_TRANSPORT_HTTP_H1_H1_SERVER_H
#define GN_TRANSPORT_HTTP_H1_H1_SERVER_H

#include <stddef.h>
#include <stdint.h>

#include "base/buffer.h"
#include "base/err.h"
#include "base/log.h"
#include "transport/http/h1/h1.h"
#include "transport/http/stream.h"

struct gn_h1_server;

/* The connection's pending output. The code that owns the socket also owns this struct, frees its buffer and closes
 * its file. */
struct gn_h1_output {
    struct gn_buffer bytes; /* Bytes that are waiting to be sent. */
    /* Number of bytes that were taken from `bytes` for writing, but that the kernel has not accepted yet. */
    size_t flight;
    int file; /* File to send after `bytes`. It is valid while file_left > 0. */
    uint64_t file_at;
    uint64_t file_left;
};

struct gn_h1_server_config {
    struct gn_http_streams_config http;
    const struct gn_log *log;
    struct gn_h1_output *out;
    /* True if the owner of the socket can send directly from a file, using the `file` field of struct gn_h1_output. */
    bool sends_files;
    /* Called when a request asks for a protocol upgrade. To take over the connection, the callback calls
     * gn_h1_server_switch and returns true. No more input may then be passed to this server. May be NULL. */
    bool (*upgrade)(void *conn, const struct gn_h1_head *head);
};

/* The action that the owner of the socket must take on the connection. */
enum gn_h1_disposition {
    GN_H1_KEEP_OPEN,
    GN_H1_CLOSE_AFTER_RESPONSE, /* Accept no further request. */
    GN_H1_ABORT,                /* Close the connection immediately. */
};

/* Creates the HTTP/1.1 state for a connection. Returns GN_E_NO_MEMORY if allocation fails. */
GN_MUST_CHECK enum gn_err gn_h1_server_new(struct gn_h1_server **out, const struct gn_h1_server_config *config,
                                           uint64_t now_ms);
void gn_h1_server_free(struct gn_h1_server *h); /* Does nothing if the argument is NULL. */
/* Consumes as much of *in as possible. Returns false if the connection must be aborted. */
bool gn_h1_server_read(struct gn_h1_server *h, struct gn_slice *in, uint64_t now_ms);
/* Notifies the handler of free queue space and finishes a fully sent response. Call it after each attempt to send.
 * Returns true if the next request can be read. */
bool gn_h1_server_sent(struct gn_h1_server *h, uint64_t now_ms);
/* Queues a 101 response that switches to `protocol`. Returns GN_E_NO_MEMORY if allocation fails. */
GN_MUST_CHECK enum gn_err gn_h1_server_switch(struct gn_h1_server *h, const char *protocol);
/* Stops accepting requests and calls on_drain for an unfinished exchange. May be called repeatedly. */
void gn_h1_server_drain(struct gn_h1_server *h);
/* Returns what the caller must do with the connection now. `eof` means that the client has closed its side. */
enum gn_h1_disposition gn_h1_server_disposition(const struct gn_h1_server *h, bool eof);
/* Returns true if a handler is working on a request. */
bool gn_h1_server_is_busy(const struct gn_h1_server *h);
/* Returns true if an HTTP/1.0 client would mistake a normal close for the end of an unfinished response. */
bool gn_h1_server_needs_reset(const struct gn_h1_server *h);
/* Returns true if the current response is exempt from the write timeout. */
bool gn_h1_server_is_lasting(const struct gn_h1_server *h);
/* Returns true if the handler has paused the request body. */
bool gn_h1_server_is_paused(const struct gn_h1_server *h);
/* Pointers to the parts of a connection's state. They are stored together so that all parts can be prefetched into
 * the CPU cache without following a chain of pointers. */
struct gn_h1_prefetch_hints {
    /* These pointers may be dangling, so they are only used for CPU cache prefetching and are never dereferenced. */
    const struct gn_h1_server *server;
    const struct gn_http_stream *stream;
    const void *app;
};
void gn_h1_server_get_hints(const struct gn_h1_server *h, struct gn_h1_prefetch_hints *out);
void gn_h1_server_prefetch(const struct gn_h1_prefetch_hints *hints);
/* Enforces the timeouts for an idle connection, incomplete request headers and a stalled body. Calls the `kick`
 * callback if the connection then needs to be processed. */
void gn_h1_server_sweep(struct gn_h1_server *h, uint64_t now_ms, uint64_t idle_ms, uint64_t head_ms, uint64_t body_ms);

#endif
