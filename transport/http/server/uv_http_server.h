/* transport/http/server/uv_http_server.h - an HTTP/1.1, HTTP/2 and HTTP/3 server on libuv, for Unix sockets, TCP and
 * UDP.
 *
 * Create the server, add listeners, and run the loop. To stop, call gn_uv_http_server_drain and free the server
 * after its callback. All functions must be called on the event loop's thread. Creating a server makes the process
 * ignore SIGPIPE, unless the program handles or blocks that signal.
 *
 * A connection that starts with the HTTP/2 preface uses HTTP/2. On an HTTP/1.1 connection, requests are handled one
 * at a time. The server keeps reading while a handler works, so that it notices a disconnect. It buffers up to
 * GN_UV_HTTP_STASH_MAX bytes of pipelined requests and then stops reading. A client that half-closes the connection
 * before it has its response counts as disconnected.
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
    const struct gn_alloc *alloc; /* Borrowed. It must outlive the server. */
    const struct gn_log *log;     /* Borrowed. NULL disables logging. */
    struct uv_loop_s *loop;       /* Borrowed. It must outlive the object that uses it. */
    struct gn_h1_limits limits;
    const char *server; /* Value of the Server field, at most 63 bytes, or NULL to omit it. The string is copied. */
    /* Maximum number of connections. 0 means 10,000. Further connections get 503 and are closed. TCP and Unix
     * sockets are counted separately, so that remote clients cannot lock out the local user. */
    size_t connections_max;
    bool share_ports;       /* Lets other servers of this user listen on the same ports (SO_REUSEPORT). */
    size_t write_queue_max; /* Size of a response's send queue in bytes. 0 means 256 KiB. */
    /* Maximum bytes of an unwanted request body to discard in order to keep the connection. 0 means 64 KiB. */
    uint64_t drop_max;
    /* Time limit from a request's first byte to the end of its header section. 0 means 10 s. */
    gn_time_us head_timeout_us;
    gn_time_us idle_timeout_us;  /* Time after which a connection without a request is closed. 0 means 60 s. */
    gn_time_us body_timeout_us;  /* Maximum time without receiving a byte of the request body. 0 means 30 s. */
    gn_time_us write_timeout_us; /* Maximum time without the client reading a byte of the response. 0 means 60 s. */
    gn_time_us linger_us;        /* Time to wait for the client to close after the last response. 0 means 1 s. */
    /* Called when a request's header section has arrived. The callback must set x->handler, and may respond
     * immediately or later. */
    void (*on_request)(struct gn_exchange *x);
    void *app; /* Application pointer that handlers receive as x->server_app. */
    /* Returns true for requests, such as health checks, that are served even when connections_max is reached. May be
     * NULL. */
    bool (*is_urgent)(const struct gn_exchange_request *request);
};

struct gn_uv_http_server_counters {
    uint64_t accepted;
    uint64_t rejected; /* Connections turned away, usually because connections_max was reached. */
    uint64_t requests;
    uint64_t refused;     /* Requests rejected as malformed or too large. */
    uint64_t timeouts;    /* Header, body, write and idle timeouts. */
    uint64_t gone;        /* Exchanges that ended before the response was complete. */
    uint64_t connections; /* Connections that are currently open. */
    uint64_t bytes_in;
    uint64_t bytes_out;
};

/* Creates a server without listeners. Copies `config`. Returns GN_E_NO_MEMORY if allocation fails. */
GN_MUST_CHECK enum gn_err gn_uv_http_server_new(struct gn_uv_http_server **out,
                                                const struct gn_uv_http_server_config *config);
/* Listens on a Unix socket (see gn_uv_http_socket_unix) with mode 0600, replacing a stale socket file. Returns
 * GN_E_IN_USE if another process listens there, and GN_E_INVALID if `path` is empty, too long or an existing file of
 * another type. Other errors include GN_E_PERMISSION and GN_E_NOT_FOUND. */
GN_MUST_CHECK enum gn_err gn_uv_http_server_listen_unix(struct gn_uv_http_server *s, const char *path);
/* Listens on a TCP address and stores the bound address in *bound. Port 0 selects a free port. Returns GN_E_IN_USE
 * if the port is taken, GN_E_PERMISSION if it is privileged, GN_E_INVALID if the address is not local, or another
 * system error. */
GN_MUST_CHECK enum gn_err gn_uv_http_server_listen_tcp(struct gn_uv_http_server *s, struct gn_addr *bound,
                                                       const struct gn_addr *addr);
/* Works like gn_uv_http_server_listen_tcp, but with TLS. ALPN offers HTTP/2 and HTTP/1.1 unless the credentials have
 * their own list. The handshake must finish within head_timeout_us. Returns GN_E_INVALID if
 * gn_uv_http_server_set_tls has not been called. */
GN_MUST_CHECK enum gn_err gn_uv_http_server_listen_tls(struct gn_uv_http_server *s, struct gn_addr *bound,
                                                       const struct gn_addr *addr);
/* Listens for HTTP/3 on a UDP address, using the server's TLS credentials. Browsers expect the port number of the
 * TLS listener. Later responses over TLS advertise the port in Alt-Svc (RFC 7838). Returns the errors of
 * gn_uv_http_server_listen_tls, or GN_E_UNSUPPORTED if this build has no HTTP/3. */
GN_MUST_CHECK enum gn_err gn_uv_http_server_listen_quic(struct gn_uv_http_server *s, struct gn_addr *bound,
                                                        const struct gn_addr *addr);
/* Listens with both TLS and QUIC on the same port number. Port 0 selects a number that is free for both. After an
 * error, the TLS listener may be open. */
GN_MUST_CHECK enum gn_err gn_uv_http_server_listen_https(struct gn_uv_http_server *s, struct gn_addr *bound,
                                                         const struct gn_addr *addr);
/* Sets the TLS credentials for future connections. Call it again to replace the certificates. The server takes its
 * own reference to `cred`. */
void gn_uv_http_server_set_tls(struct gn_uv_http_server *s, struct gn_tls_cred *cred);
/* Enables batched I/O with io_uring, which reads or writes up to 32 ready connections per system call. This saves
 * about 25% of CPU time for small messages on many connections. Batching is off by default because a system call
 * filter may kill a process that uses io_uring.
 *
 * Returns GN_E_UNSUPPORTED if the kernel refuses io_uring, GN_E_DESCRIPTORS or GN_E_NO_MEMORY. After an error, the
 * server works as before.
 */
GN_MUST_CHECK enum gn_err gn_uv_http_server_batch(struct gn_uv_http_server *s);
/* Shuts the server down gracefully. The server stops accepting and closes connections that are idle or have an
 * incomplete request. Responses in progress may finish, and WebSockets are closed with code 1001. Connections that
 * remain after `timeout_us` are aborted.
 *
 * done(data) is called once, when every handle is closed. If the server never listened, that happens before this
 * function returns. Calling the function again replaces the deadline and the callback.
 */
void gn_uv_http_server_drain(struct gn_uv_http_server *s, gn_time_us timeout_us, void (*done)(void *data), void *data);
/* Frees the server. Call it only after the drain callback, or if no listen call ever succeeded. `s` may be NULL. */
void gn_uv_http_server_free(struct gn_uv_http_server *s);
/* Returns the server's live counters. The pointer is valid until the server is freed. */
const struct gn_uv_http_server_counters *gn_uv_http_server_counters(const struct gn_uv_http_server *s);

#endif
