/* transport/http/server/uv_http_base.h - what the connections of a server share: its settings, the date, the counters,
 * and turns of the loop.
 *
 * Life: zeroed and begun by uv_http_server.c, which outlives all connections. Threads: the loop's thread. Purity: none.
 */
#ifndef GN_TRANSPORT_HTTP_SERVER_UV_HTTP_BASE_H
#define GN_TRANSPORT_HTTP_SERVER_UV_HTTP_BASE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <uv.h>

#include "base/list.h"
#include "transport/http/h1/h1_write.h"
#include "transport/http/pool.h"
#include "transport/http/server/os_blocks.h"
#include "transport/http/server/uv_http_server.h"
#include "transport/http/stream.h"
#include "transport/tls/tls_cred.h"

/* Something to do in the next turn of the loop. Zeroed, but for `run`. */
struct gn_uv_http_turn {
    struct gn_list_node node;
    void (*run)(struct gn_uv_http_turn *t);
};

struct gn_uv_http_batch;

struct gn_uv_http_base {
    struct gn_uv_http_server_config config;
    struct gn_http_pool pool;         /* of config.alloc, for connections and what belongs to them */
    struct gn_http_pool library_pool; /* of the C library, for nghttp2 */
    struct gn_os_blocks h2_arenas;    /* of connections of HTTP/2 */
    struct gn_tls_cred *cred;         /* of the next connection with TLS */
    char server_name[64];
    char alt_svc[40];  /* value of Alt-Svc in answers over TLS; empty: none */
    unsigned thread;   /* of those that listen on the same ports; 0: the first one, or the only one */
    size_t client_max; /* see gn_uv_http_server_limit_clients; 0: no limit */
    struct gn_uv_http_server_counters counters;
    bool draining;
    struct gn_list conns;                     /* of uv_http_conn.c, as the next three */
    struct gn_uv_http_batch *batch;           /* NULL: libuv reads each connection by itself */
    size_t open[2];                           /* connections: of TCP, of Unix sockets */
    uint8_t read_buffer[GN_UV_HTTP_READ_MAX]; /* of whichever connection reads: idle ones hold no memory */
    struct gn_list quics;                     /* struct gn_uv_http_quic: listeners with their connections */
    unsigned handles;                         /* of libuv, still open */
    /* Given by the server. */
    void (*on_opened)(struct gn_uv_http_base *b); /* a connection is there: its deadlines are to be looked at */
    void (*on_closed)(struct gn_uv_http_base *b); /* one of `handles` is closed, and not counted any more */
    /* Of uv_http_base.c alone. */
    struct gn_list turns;
    uv_idle_t idle; /* runs while `turns` is not empty */
    struct gn_uv_http_turn *after_poll;
    uv_check_t check; /* runs that */
    uint64_t date_s;  /* of `date` */
    uint64_t date_ms; /* of the loop, when it was made or found to be good */
    char date[GN_H1_DATE_LEN + 1];
};

/* Before it listens. */
void gn_uv_http_server_set_thread(struct gn_uv_http_server *s, unsigned thread);
/* For a server that is open to the internet. One client (gn_addr_client) may have client_max TCP connections, and when
 * connections_max are open, the oldest connection without a running request is closed in favor of a new one. Each
 * accept scans the open connections, so this suits servers with hundreds of connections, not thousands. */
void gn_uv_http_server_limit_clients(struct gn_uv_http_server *s, size_t client_max);
void gn_uv_http_base_begin(struct gn_uv_http_base *b);  /* opens its handles, counted */
void gn_uv_http_base_end(struct gn_uv_http_base *b);    /* closes them */
void gn_uv_http_base_closed(struct gn_uv_http_base *b); /* a handle is */
void gn_uv_http_base_enqueue(struct gn_uv_http_base *b, struct gn_uv_http_turn *t);
/* Runs t once, as soon as libuv has told of all sockets that are ready: before any timer, and before a handle is
 * closed. There is room for one. */
void gn_uv_http_base_after_poll(struct gn_uv_http_base *b, struct gn_uv_http_turn *t);
const char *gn_uv_http_base_date(struct gn_uv_http_base *b); /* value of the Date field */
/* For a connection; kick, conn, peer and local are the caller's to fill in. extra: it is above connections_max, and
 * only urgent requests are answered while that is so. */
struct gn_http_streams_config gn_uv_http_base_streams(struct gn_uv_http_base *b, bool secure, bool extra);

#endif
