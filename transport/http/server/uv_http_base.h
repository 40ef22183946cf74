/* transport/http/server/uv_http_base.h - the state that a server's connections share: settings, allocators, counters
 * and deferred work.
 *
 * uv_http_server.c owns this state, which outlives all connections. It is used only on the event loop's thread.
 */
#ifndef GN_TRANSPORT_HTTP_SERVER_UV_HTTP_BASE_H
#define GN_TRANSPORT_HTTP_SERVER_UV_HTTP_BASE_H

#include <stddef.h>
#include <stdint.h>
#include <uv.h>

#include "base/list.h"
#include "transport/http/h1/h1_write.h"
#include "transport/http/pool.h"
#include "transport/http/server/os_blocks.h"
#include "transport/http/stream.h"
#include "transport/tls/tls_cred.h"
#include <ghostnet/http_server.h>

/* Work that is deferred to the next event loop iteration. Zero the struct and set `run`. */
struct gn_uv_http_turn {
    struct gn_list_node node;
    void (*run)(struct gn_uv_http_turn *t);
};

struct gn_uv_http_batch;

/* Returns the most TCP connections that the client at `peer` may have. `app` is from the server's configuration. */
typedef size_t (*gn_uv_http_client_max_fn)(void *app, const struct gn_addr *peer);

struct gn_uv_http_base {
    struct gn_uv_http_server_config config;
    struct gn_http_pool pool;         /* Caching allocator on top of config.alloc, for connections and their buffers. */
    struct gn_http_pool library_pool; /* Caching allocator on top of the C library's allocator, for nghttp2. */
    struct gn_os_blocks h2_arenas;    /* Allocates the memory blocks of HTTP/2 connections. */
    struct gn_tls_cred *cred;         /* Credentials for new TLS connections. */
    char server_name[64];
    char alt_svc[40]; /* Alt-Svc value for responses over TLS, or empty to omit it. */
    /* Index of this server's thread among the threads that share the listening ports. It is 0 if there is only one
     * thread. */
    unsigned thread;
    gn_uv_http_client_max_fn client_max; /* NULL means no limit. */
    bool evicts_idle;                    /* See gn_uv_http_server_evict_idle. */
    bool shares_fairly;                  /* See gn_uv_http_server_share_fairly. */
    bool admits_plaintext;               /* See gn_uv_http_server_admit_plaintext. */
    size_t exempt[2]; /* Number of TCP ([0]) and Unix socket ([1]) connections that connections_max does not count. */
    struct gn_uv_http_server_counters counters;
    struct gn_http_traffic traffic;
    bool draining;
    size_t window_growth;           /* The bytes by which the HTTP/2 windows of all connections have grown. */
    struct gn_list conns;           /* uv_http_conn.c manages this list and the next three fields. */
    struct gn_uv_http_batch *batch; /* Batch I/O state, or NULL if libuv reads each connection separately. */
    size_t open[2];                 /* Number of open TCP ([0]) and Unix socket ([1]) connections. */
    /* Read buffer that all connections share, so that idle connections need no buffer of their own. */
    uint8_t read_buffer[GN_UV_HTTP_READ_MAX];
    struct gn_list quics; /* The HTTP/3 listeners, as struct gn_uv_http_quic. */
    unsigned handles;     /* Number of open libuv handles. */
    /* Callbacks that the server provides. */
    void (*on_opened)(struct gn_uv_http_base *b); /* Called for each new connection, to start the timeout checks. */
    void (*on_closed)(struct gn_uv_http_base *b); /* Called after a handle has closed and `handles` was decremented. */
    /* The remaining fields are private to uv_http_base.c. */
    struct gn_list turns;
    uv_idle_t idle; /* Idle handle that runs the deferred tasks. It is active while the list `turns` is not empty. */
    struct gn_uv_http_turn *after_poll;
    uv_check_t check; /* Check handle that runs the task in `after_poll` after each poll for I/O. */
    uint64_t date_s;  /* The Unix time that `date` represents. */
    uint64_t date_ms; /* Loop time at which `date` was last checked. */
    char date[GN_H1_DATE_LEN + 1];
};

/* Sets the server's index among the threads that share its ports, and borrows the sum of their traffic. Call it
 * before the server listens. */
void gn_uv_http_server_set_thread(struct gn_uv_http_server *s, unsigned thread, struct gn_http_traffic_sum *sum);
/* Protects a server that is open to the internet. Each client (gn_addr_client) may have `client_max` TCP
 * connections. When connections_max is reached, the oldest connection without a running request is closed in favor
 * of a new one. Each accept scans the open connections, so this suits hundreds of connections but not thousands. */
void gn_uv_http_server_limit_clients(struct gn_uv_http_server *s, gn_uv_http_client_max_fn client_max);
/* Limits the TCP segments of later connections to the present listeners, in both directions. Errors are ignored. */
void gn_uv_http_server_limit_segments(struct gn_uv_http_server *s, int bytes);
/* Opens the idle and check handles and adds them to b->handles. */
void gn_uv_http_base_begin(struct gn_uv_http_base *b);
/* Closes the idle and check handles. */
void gn_uv_http_base_end(struct gn_uv_http_base *b);
/* Reports that one of the server's handles has closed. This may free `b`. */
void gn_uv_http_base_closed(struct gn_uv_http_base *b);
void gn_uv_http_base_enqueue(struct gn_uv_http_base *b, struct gn_uv_http_turn *t);
/* Runs `t` once after libuv has reported all ready sockets, and before any timer or close callback. Only one such
 * task can be pending. */
void gn_uv_http_base_after_poll(struct gn_uv_http_base *b, struct gn_uv_http_turn *t);
/* Returns the current value of the Date field. */
const char *gn_uv_http_base_date(struct gn_uv_http_base *b);
/* Returns the stream configuration for a connection. The caller fills in kick, conn, peer and local. Set `extra` for
 * a connection that exceeds connections_max. While the server is full, only urgent requests are served on such a
 * connection. */
struct gn_http_streams_config gn_uv_http_base_streams(struct gn_uv_http_base *b, bool secure, bool extra);

#endif
