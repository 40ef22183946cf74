/* transport/http/server/uv_http_threads.h - runs one event loop and HTTP server per core, all on the same ports.
 *
 * The kernel distributes the connections (SO_REUSEPORT), and the threads share no mutable state. A handler runs on
 * the thread of its connection, and x->server_app points to that thread's struct gn_uv_http_thread. Do not call the
 * functions in this file from a server thread.
 */
#ifndef GN_TRANSPORT_HTTP_SERVER_UV_HTTP_THREADS_H
#define GN_TRANSPORT_HTTP_SERVER_UV_HTTP_THREADS_H

#include <stdbool.h>
#include <stddef.h>

#include "base/addr.h"
#include "base/err.h"
#include "base/time.h"
#include "transport/http/server/uv_http_server.h"
#include "transport/tls/tls_cred.h"

struct gn_uv_http_threads;

#define GN_UV_HTTP_THREADS_MAX 256U

/* The per-thread context that handlers find in x->server_app. */
struct gn_uv_http_thread {
    struct uv_loop_s *loop;
    struct gn_uv_http_server *server;
    unsigned index; /* The thread's number, starting at 0. */
    void *app;      /* The `app` pointer from the server configuration. */
};

struct gn_uv_http_listen {
    struct gn_addr addr; /* Port 0 selects a free port, which gn_uv_http_threads_start stores here. */
    bool tls;
    /* With `tls`, also serve HTTP/3 on the UDP port with the same number. The kernel distributes datagrams by
     * address, so a client whose address changes may reach a thread that does not know its connection. That
     * connection then times out, and the client reconnects. */
    bool quic;
};

struct gn_uv_http_threads_config {
    /* Configuration of each server. `loop` is ignored, and connections_max applies per thread. `alloc` and `log`
     * must be thread-safe. */
    struct gn_uv_http_server_config server;
    unsigned threads;                     /* Number of threads. 0 means one for each core that the process may use. */
    const struct gn_tls_cred_config *tls; /* TLS configuration, or NULL if no listener uses TLS. */
};

/* Starts the threads and stores the bound addresses in `listen`. Returns GN_E_LIMIT for more than
 * GN_UV_HTTP_THREADS_MAX threads, GN_E_DESCRIPTORS, GN_E_NO_MEMORY, or an error of gn_uv_http_server_listen_tcp or
 * gn_tls_cred_new. */
GN_MUST_CHECK enum gn_err gn_uv_http_threads_start(struct gn_uv_http_threads **out,
                                                   const struct gn_uv_http_threads_config *config,
                                                   struct gn_uv_http_listen *listen, size_t listen_len);
/* Returns the number of server threads. */
unsigned gn_uv_http_threads_count(const struct gn_uv_http_threads *t);
/* Replaces the TLS credentials for future connections on every thread. Returns the errors of gn_tls_cred_new. An
 * invalid configuration changes nothing. */
GN_MUST_CHECK enum gn_err gn_uv_http_threads_set_tls(struct gn_uv_http_threads *t,
                                                     const struct gn_tls_cred_config *config);
/* Asks each thread to call gn_uv_http_server_batch, and returns that function's errors. A thread that later lacks
 * memory or a descriptor continues without batching. */
GN_MUST_CHECK enum gn_err gn_uv_http_threads_batch(struct gn_uv_http_threads *t);
/* Drains every server as gn_uv_http_server_drain does, waits for the threads and frees `t`. `t` may be NULL. */
void gn_uv_http_threads_stop(struct gn_uv_http_threads *t, gn_time_us timeout_us);

#endif
