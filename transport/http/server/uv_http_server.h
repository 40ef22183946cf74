/* transport/http/server/uv_http_server.h - a server of HTTP/1.1, HTTP/2 and HTTP/3 on libuv: Unix sockets, TCP and UDP,
 * bounded everywhere.
 *
 * Life: new, listen, ..., drain, and when its callback has come free. Threads: the loop's thread. Purity: none; SIGPIPE
 * is ignored from new on.
 *
 * A connection that begins with HTTP/2's preface speaks HTTP/2, see transport/http/h2/h2.h. What follows is about
 * HTTP/1.1. Requests of one connection are handled one after the other. While a handler works the connection is still
 * read, so that a client that leaves is noticed; at most GN_UV_HTTP_STASH_MAX bytes of pipelined requests are kept,
 * then reading stops. A client that ends its side of the connection before it has its answer counts as gone. Answers
 * wait in a queue of write_queue_max bytes; a client that takes nothing for write_timeout is cut off.
 */
#ifndef GN_TRANSPORT_HTTP_SERVER_UV_HTTP_SERVER_H
#define GN_TRANSPORT_HTTP_SERVER_UV_HTTP_SERVER_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/addr.h"
#include "base/alloc.h"
#include "base/err.h"
#include "base/log.h"
#include "base/time.h"
#include "transport/http/exchange.h"
#include "transport/http/h1/h1.h"

struct gn_uv_http_server;
struct gn_tls_cred;
struct uv_loop_s;

#define GN_UV_HTTP_READ_MAX 65536U
#define GN_UV_HTTP_STASH_MAX 65536U

struct gn_uv_http_server_config {
    const struct gn_alloc *alloc; /* borrowed, outlives the server */
    const struct gn_log *log;     /* borrowed; NULL: silent */
    struct uv_loop_s *loop;       /* borrowed */
    struct gn_h1_limits limits;
    const char *server;          /* value of the Server field, copied (at most 63 bytes); NULL: none */
    size_t connections_max;      /* of TCP, and again of Unix sockets, so that strangers cannot shut out
                                  * the owner; 0 = 10,000; more are answered 503 and closed */
    bool share_ports;            /* other servers of this user may listen on the same ports (SO_REUSEPORT) */
    size_t write_queue_max;      /* 0 = 256 KiB */
    uint64_t drop_max;           /* bytes of an unwanted body that are read to keep the connection; 0 = 64 KiB */
    gn_time_us head_timeout_us;  /* from a request's first byte to the end of its head; 0 = 10 s */
    gn_time_us idle_timeout_us;  /* without a request; 0 = 60 s */
    gn_time_us body_timeout_us;  /* without a byte of the body; 0 = 30 s */
    gn_time_us write_timeout_us; /* without a byte taken by the client; 0 = 60 s */
    gn_time_us linger_us;        /* after the last answer, until the client has closed too; 0 = 1 s */
    /* A request's head is there: set x->handler (on_close at least), answer now or later. */
    void (*on_request)(struct gn_exchange *x);
    void *app; /* x->server_app */
    /* Requests that are answered even while connections_max are open, such as health checks. NULL: none. */
    bool (*is_urgent)(const struct gn_exchange_request *request);
};

struct gn_uv_http_server_counters {
    uint64_t accepted;
    uint64_t rejected; /* connections_max */
    uint64_t requests;
    uint64_t refused;     /* malformed, too big */
    uint64_t timeouts;    /* head, body, write, idle */
    uint64_t gone;        /* clients that left before their answer was complete */
    uint64_t connections; /* open now */
    uint64_t bytes_in;
    uint64_t bytes_out;
};

/* Fills *out. NO_MEMORY. */
GN_MUST_CHECK enum gn_err gn_uv_http_server_new(struct gn_uv_http_server **out,
                                                const struct gn_uv_http_server_config *config);
/* Mode 0600; a stale socket file is removed. Errors as gn_uv_http_socket_unix. */
GN_MUST_CHECK enum gn_err gn_uv_http_server_listen_unix(struct gn_uv_http_server *s, const char *path);
/* Port 0 picks one. Fills *bound. IN_USE, PERMISSION, ... */
GN_MUST_CHECK enum gn_err gn_uv_http_server_listen_tcp(struct gn_uv_http_server *s, struct gn_addr *bound,
                                                       const struct gn_addr *addr);
/* The same with TLS; its ALPN decides between HTTP/2 and HTTP/1.1, both of which are offered unless the credentials
 * name something else. INVALID: there are no credentials yet (gn_uv_http_server_set_tls). The handshake must be over
 * within head_timeout. */
GN_MUST_CHECK enum gn_err gn_uv_http_server_listen_tls(struct gn_uv_http_server *s, struct gn_addr *bound,
                                                       const struct gn_addr *addr);
/* HTTP/3 on a UDP port, with the same credentials; browsers expect it on the port number of the TLS listener. Answers
 * over TLS announce it from now on (Alt-Svc, RFC 7838). */
GN_MUST_CHECK enum gn_err gn_uv_http_server_listen_quic(struct gn_uv_http_server *s, struct gn_addr *bound,
                                                        const struct gn_addr *addr);
/* Both, on the same port number; port 0 picks one that is free for both. After an error one of them may listen. */
GN_MUST_CHECK enum gn_err gn_uv_http_server_listen_https(struct gn_uv_http_server *s, struct gn_addr *bound,
                                                         const struct gn_addr *addr);
/* Credentials of a server, for all connections that come from now on: call it again when certificates have changed.
 * Takes a share. */
void gn_uv_http_server_set_tls(struct gn_uv_http_server *s, struct gn_tls_cred *cred);
/* From now on connections that are ready at the same time are read and written together, 32 with one system call
 * (io_uring): a quarter less processor time for small requests and messages on many connections. It is not the default
 * because a filter of system calls may end a process that tries. UNSUPPORTED: the system refuses; DESCRIPTORS,
 * NO_MEMORY: the server works as before. */
GN_MUST_CHECK enum gn_err gn_uv_http_server_batch(struct gn_uv_http_server *s);
/* Stops accepting, closes at once connections that are idle or whose request has not come whole, lets requests that are
 * being answered finish (with Connection: close), closes WebSockets with 1001 (going away), cuts the rest after
 * timeout_us. done(data) comes once, from the loop,
 * when every handle is closed. May be called again to shorten. */
void gn_uv_http_server_drain(struct gn_uv_http_server *s, gn_time_us timeout_us, void (*done)(void *data), void *data);
/* Only after drain's callback, or if no listen ever succeeded. NULL is fine. */
void gn_uv_http_server_free(struct gn_uv_http_server *s);
const struct gn_uv_http_server_counters *gn_uv_http_server_counters(const struct gn_uv_http_server *s);

#endif
