/* rpc/server/server.h - the HTTP server of the control API, version 1.
 *
 * Create the server with gn_rpc_server_new and add listeners. To stop it, call gn_rpc_server_drain, wait for the
 * callback, and call gn_rpc_server_free. All functions must be called on the event loop's thread.
 *
 * The file mode controls access to the Unix socket. On TCP, a route requires `Authorization: Bearer TOKEN` unless it
 * is marked GN_RPC_RIGHT_NONE. On both, the Host header must name the listener, and the Origin header must be absent
 * or match the host. These checks stop web pages from controlling a node through DNS rebinding or cross-site
 * requests. On TCP, /healthz, /readyz and requests with a valid bearer token may have any Host.
 */
#ifndef GN_RPC_SERVER_SERVER_H
#define GN_RPC_SERVER_SERVER_H

#include <stddef.h>
#include <stdint.h>

#include "base/addr.h"
#include "base/alloc.h"
#include "base/err.h"
#include "base/log.h"
#include "base/time.h"
#include "rpc/api/api.h"

struct gn_api_peek_ops;
struct gn_rpc_server;
struct gn_tls_cred;
struct uv_loop_s;

#define GN_RPC_TOKEN_MIN 16U
#define GN_RPC_TOKEN_MAX 128U

struct gn_rpc_server_config {
    const struct gn_alloc *alloc; /* Borrowed. Must outlive the server. */
    const struct gn_log *log;     /* The log, which is borrowed. NULL disables logging. */
    struct uv_loop_s *loop;       /* Borrowed. Must outlive the server. */
    /* The services that implement the operations. The array is borrowed, and ends with an entry without `ops`. */
    const struct gn_api_service *services;
    const struct gn_api_peek_ops *peek; /* Borrowed. Only Redis connections need these operations. */
    void *node;                         /* Passed to the services. */
    /* The API token, which is copied. It must be 16 to 128 printable ASCII characters. NULL forbids TCP listeners. */
    const char *token;
    const char *version;        /* The program version, which is copied into the Server response header. */
    size_t connections_max;     /* Maximum connections, apart from lasting responses. 0 selects 256 to 1,024. */
    size_t body_max;            /* Maximum size of a value in a request. 0 selects 1 MiB. Uploads are not limited. */
    gn_time_us idle_timeout_us; /* Timeout for idle keep-alive connections. 0 selects 60 s. */
    /* These callbacks connect the budget of uv_budget.h to the node's memory limit, which is 0 if there is none. They
     * may be NULL. */
    uint64_t (*memory_limit)(void *node);
    void (*set_memory_used)(void *node, uint64_t bytes);
    void (*count_dropped)(void *node, uint64_t messages); /* Counts the losses of slow subscribers. May be NULL. */
};

/* Creates a server without listeners. Returns GN_E_INVALID if the token is invalid. The only other error is
 * GN_E_NO_MEMORY. */
GN_MUST_CHECK enum gn_err gn_rpc_server_new(struct gn_rpc_server **out, const struct gn_rpc_server_config *config);
/* Loads the limited tokens from the file at `path`, which need not exist yet, and saves later changes there. Call this
 * at most once. Returns GN_E_CORRUPT, GN_E_VERSION or a file error. */
GN_MUST_CHECK enum gn_err gn_rpc_server_load_tokens(struct gn_rpc_server *s, const char *path);
/* Listens on a Unix socket with mode 0600, and replaces a stale socket file. Returns GN_E_IN_USE if a process is
 * listening on `path`, and GN_E_INVALID if `path` is too long or is not a socket. Can also return GN_E_PERMISSION or
 * GN_E_SYSTEM. */
GN_MUST_CHECK enum gn_err gn_rpc_server_listen_unix(struct gn_rpc_server *s, const char *path);
/* Listens on TCP and stores the actual address in `bound`. Port 0 selects a free port. Returns GN_E_INVALID if the
 * server has no token. Can also return GN_E_IN_USE or GN_E_PERMISSION. */
GN_MUST_CHECK enum gn_err gn_rpc_server_listen_tcp(struct gn_rpc_server *s, struct gn_addr *bound,
                                                   const struct gn_addr *addr);
/* Sets the TLS credentials for future connections. The server takes its own reference to `cred`. */
void gn_rpc_server_set_tls(struct gn_rpc_server *s, struct gn_tls_cred *cred);
/* Works like gn_rpc_server_listen_tcp, but serves HTTPS, and HTTP/3 on the same UDP port. Call gn_rpc_server_set_tls
 * first. */
GN_MUST_CHECK enum gn_err gn_rpc_server_listen_tls(struct gn_rpc_server *s, struct gn_addr *bound,
                                                   const struct gn_addr *addr);
/* Stops accepting connections, removes the socket file and lets requests in flight finish. Connections that are
 * still open after `timeout_us` are closed, and their calls are cancelled. The event loop then calls `done` once,
 * even if no connection was open. The node must finish all cancelled calls before gn_rpc_server_free. */
void gn_rpc_server_drain(struct gn_rpc_server *s, gn_time_us timeout_us, void (*done)(void *data), void *data);
/* Frees the server after the drain callback has run. `s` may be NULL. */
void gn_rpc_server_free(struct gn_rpc_server *s);

#endif
