/* transport/http/server/uv_http_threads.h - one event loop per core, each with an HTTP server of its own on the same
 * ports (SO_REUSEPORT): the kernel deals out connections, and no request touches what another thread writes.
 *
 * Life: start, ..., stop, which waits for the threads. Threads: the caller's, another one than those that it starts.
 * Purity: none.
 *
 * Handlers run in the thread of their connection; x->server_app is its struct gn_uv_http_thread.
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

/* What a handler finds in x->server_app. */
struct gn_uv_http_thread {
    struct uv_loop_s *loop;
    struct gn_uv_http_server *server;
    unsigned index; /* 0.. */
    void *app;      /* of the configuration */
};

struct gn_uv_http_listen {
    struct gn_addr addr; /* port 0 picks one; start fills in which */
    bool tls;
    /* With tls: HTTP/3 on the UDP port of the same number, too. The kernel deals out datagrams by their addresses: a
     * client that moves may reach a thread that does not know it. Its connection then ends by its idle timer, and it
     * dials again. */
    bool quic;
};

struct gn_uv_http_threads_config {
    struct gn_uv_http_server_config server; /* loop is ignored; connections_max is for each thread; alloc and log must
                                             * bear several threads */
    unsigned threads;                       /* 0 = as many as cores that this process may use */
    const struct gn_tls_cred_config *tls;   /* NULL: no listener has TLS */
};

/* Fills the addresses of `listen`. Errors as gn_uv_http_server_listen_tcp, gn_tls_cred_new; DESCRIPTORS, NO_MEMORY. */
GN_MUST_CHECK enum gn_err gn_uv_http_threads_start(struct gn_uv_http_threads **out,
                                                   const struct gn_uv_http_threads_config *config,
                                                   struct gn_uv_http_listen *listen, size_t listen_len);
unsigned gn_uv_http_threads_count(const struct gn_uv_http_threads *t);
/* New credentials for connections that come from now on. Errors as gn_tls_cred_new: then nothing has changed. */
GN_MUST_CHECK enum gn_err gn_uv_http_threads_set_tls(struct gn_uv_http_threads *t,
                                                     const struct gn_tls_cred_config *config);
/* gn_uv_http_server_batch for each thread, soon; one that lacks the memory or a descriptor then works as before. Errors
 * as there. */
GN_MUST_CHECK enum gn_err gn_uv_http_threads_batch(struct gn_uv_http_threads *t);
/* Drains every server as gn_uv_http_server_drain does, waits, frees. NULL is fine. */
void gn_uv_http_threads_stop(struct gn_uv_http_threads *t, gn_time_us timeout_us);

#endif
