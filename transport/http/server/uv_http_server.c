/* transport/http/server/uv_http_server.c - the HTTP server's listeners, timeout timer and graceful shutdown. */
#include <ghostnet/http_server.h>
#include <netinet/tcp.h>

#include <stdio.h>
#include <string.h>
#include <unistd.h>
#include <uv.h>

#include "base/check.h"
#include "base/os_io.h"
#include "transport/http/h2/h2.h"
#include "transport/http/server/admission.h"
#include "transport/http/server/os_port.h"
#include "transport/http/server/uv_http_conn.h"
#include "transport/http/server/uv_http_quic.h"
#include "transport/http/uv_http_socket.h"
#include "transport/tls/tls_cred.h"
#include <ghostnet/http.h>

#define SWEEP_MIN_MS 10U
#define SWEEP_MAX_MS 1000U
/* Number of connections that can wait to be accepted while the loop is busy. The kernel may allow fewer. */
#define BACKLOG 4096
/* The streams multiply the size of the send queue, and the result must not overflow. */
#define WRITE_QUEUE_MAX (SIZE_MAX / 16U)

struct gn_uv_http_server {
    struct gn_uv_http_base base;
    struct gn_list listeners;
    uv_timer_t sweep; /* Checks the timeouts while there are connections. */
    bool closed;
    uint64_t drain_until_ms;
    void (*done)(void *data);
    void *done_data;
};

/* NOLINTNEXTLINE(bugprone-tagged-union-member-count): libuv's handles begin with their base types. */
struct listener {
    union {
        uv_stream_t stream;
        uv_pipe_t pipe;
        uv_tcp_t tcp;
        uv_handle_t handle;
    } u;
    struct gn_uv_http_server *server;
    struct gn_list_node node;
    enum gn_uv_http_kind kind;
    /* Spare handle that is used to accept and drop a connection when memory runs out. libuv stops listening until
     * the pending connection is accepted. */
    uv_tcp_t spare_tcp;
    uv_pipe_t spare_pipe;
    bool spare_busy;
    bool spare_wanted;
    bool closed;
    uint64_t dev;
    uint64_t ino;
    char *path; /* Path of a Unix socket, owned by the listener. */
};

static struct gn_uv_http_server *server_of(struct gn_uv_http_base *b)
{
    return GN_CONTAINER_OF(b, struct gn_uv_http_server, base);
}

static void set_default(uint64_t *value, uint64_t fallback)
{
    if (*value == 0)
        *value = fallback;
    if (*value > INT64_MAX) /* A larger value, such as GN_TIME_NEVER, would overflow when it is rounded up. */
        *value = INT64_MAX;
}

static void fill_defaults(struct gn_uv_http_server_config *c)
{
    if (c->connections_max == 0)
        c->connections_max = 10000;
    if (c->write_queue_max == 0)
        c->write_queue_max = (size_t)256 * 1024;
    if (c->write_queue_max > WRITE_QUEUE_MAX)
        c->write_queue_max = WRITE_QUEUE_MAX;
    set_default(&c->drop_max, UINT64_C(64) * 1024);
    set_default(&c->head_timeout_us, GN_SECONDS(10));
    set_default(&c->idle_timeout_us, GN_SECONDS(60));
    set_default(&c->body_timeout_us, GN_SECONDS(30));
    set_default(&c->write_timeout_us, GN_SECONDS(60));
    set_default(&c->linger_us, GN_SECONDS(1));
}

static void on_sweep(uv_timer_t *handle)
{
    struct gn_uv_http_server *s = handle->data;
    uint64_t now = uv_now(s->base.config.loop);
    bool force = s->base.draining && now >= s->drain_until_ms;
    gn_uv_http_conn_sweep_all(&s->base, force);
    size_t quic_conns = 0;
    GN_LIST_FOR (quic, &s->base.quics) { /* Check the HTTP/3 connections too. */
        gn_uv_http_quic_sweep(gn_uv_http_quic_of(quic), now, force);
        quic_conns += gn_uv_http_quic_conns(gn_uv_http_quic_of(quic));
    }
    gn_http_traffic_publish(&s->base.traffic);
    if (gn_list_is_empty(&s->base.conns) && quic_conns == 0 && !s->base.draining)
        (void)uv_timer_stop(handle); /* Stop the timer so that an idle node does not wake up. */
}

static uint64_t sweep_interval_ms(const struct gn_uv_http_server *s)
{
    const struct gn_uv_http_server_config *c = &s->base.config;
    gn_time_us shortest = gn_time_min(gn_time_min(c->head_timeout_us, c->idle_timeout_us),
                                      gn_time_min(c->body_timeout_us, c->write_timeout_us));
    uint64_t ms = gn_time_min(shortest, c->linger_us) / 4000;
    return ms < SWEEP_MIN_MS ? SWEEP_MIN_MS : ms > SWEEP_MAX_MS ? SWEEP_MAX_MS : ms;
}

static void on_conn_opened(struct gn_uv_http_base *b)
{
    struct gn_uv_http_server *s = server_of(b);
    uint64_t ms = sweep_interval_ms(s);
    if (!uv_is_active((const uv_handle_t *)&s->sweep))
        (void)uv_timer_start(&s->sweep, on_sweep, ms, ms);
}

/* ---- Shutdown ---- */

static bool is_unused(const struct gn_uv_http_server *s)
{
    return gn_list_is_empty(&s->base.conns) && gn_list_is_empty(&s->listeners) && gn_list_is_empty(&s->base.quics);
}

static void on_sweep_closed(uv_handle_t *handle)
{
    struct gn_uv_http_server *s = handle->data;
    gn_uv_http_base_closed(&s->base);
}

static void close_service_handles(struct gn_uv_http_server *s)
{
    if (s->closed)
        return;
    s->closed = true;
    uv_close((uv_handle_t *)&s->sweep, on_sweep_closed);
    gn_uv_http_base_end(&s->base);
}

static void on_handle_closed(struct gn_uv_http_base *b)
{
    struct gn_uv_http_server *s = server_of(b);
    if (b->draining && is_unused(s))
        close_service_handles(s);
    if (b->handles == 0 && b->draining && s->done) {
        void (*done)(void *) = s->done;
        s->done = NULL;
        done(s->done_data); /* The callback may free the server. */
    }
}

static void free_listener(struct listener *l)
{
    const struct gn_alloc *alloc = l->server->base.config.alloc;
    if (!l->closed || l->spare_busy)
        return; /* One of the listener's handles is still open. */
    gn_list_remove(&l->node);
    gn_alloc_free(alloc, l->path);
    gn_alloc_free(alloc, l);
}

static void on_listener_closed(uv_handle_t *handle)
{
    struct listener *l = handle->data;
    struct gn_uv_http_server *s = l->server;
    l->closed = true;
    free_listener(l);
    gn_uv_http_base_closed(&s->base);
}

void gn_uv_http_server_drain(struct gn_uv_http_server *s, gn_time_us timeout_us, void (*done)(void *data), void *data)
{
    bool again = s->base.draining;
    s->base.draining = true;
    s->done = done;
    s->done_data = data;
    if (s->base.handles == 0) { /* The server never listened, so there is nothing to wait for. */
        s->done = NULL;
        if (done)
            done(data);
        return;
    }
    s->drain_until_ms = uv_now(s->base.config.loop) + timeout_us / 1000;
    GN_LIST_FOR (node, &s->listeners) {
        struct listener *l = GN_CONTAINER_OF(node, struct listener, node);
        if (uv_is_closing(&l->u.handle))
            continue;
        if (l->path)
            gn_uv_http_socket_remove(l->path, l->dev, l->ino);
        uv_close(&l->u.handle, on_listener_closed);
    }
    gn_uv_http_conn_drain_all(&s->base);
    GN_LIST_FOR (quic, &s->base.quics)
        gn_uv_http_quic_drain(gn_uv_http_quic_of(quic));
    if (is_unused(s)) /* Every attempt to listen has failed. */
        close_service_handles(s);
    else if (!again && !s->closed)
        (void)uv_timer_start(&s->sweep, on_sweep, SWEEP_MIN_MS, SWEEP_MIN_MS);
}

/* ---- Accepting connections ---- */

static void drop_connection(struct listener *l);

static void on_spare_closed(uv_handle_t *handle)
{
    struct listener *l = handle->data;
    struct gn_uv_http_server *s = l->server;
    bool again = l->spare_wanted && !uv_is_closing(&l->u.handle);
    l->spare_busy = false;
    l->spare_wanted = false;
    if (again)
        drop_connection(l);
    free_listener(l);
    gn_uv_http_base_closed(&s->base);
}

/* Accepts and closes the pending connection without allocating memory. */
static void drop_connection(struct listener *l)
{
    uv_loop_t *loop = l->server->base.config.loop;
    uv_handle_t *spare = l->kind == GN_UV_HTTP_UNIX ? (uv_handle_t *)&l->spare_pipe : (uv_handle_t *)&l->spare_tcp;
    if (l->spare_busy) {
        l->spare_wanted = true;
        return;
    }
    int rc = l->kind == GN_UV_HTTP_UNIX ? uv_pipe_init(loop, &l->spare_pipe, 0) : uv_tcp_init(loop, &l->spare_tcp);
    if (rc != 0)
        return;
    spare->data = l;
    l->spare_busy = true;
    l->server->base.handles++;
    l->server->base.counters.rejected++;
    (void)uv_accept(&l->u.stream, (uv_stream_t *)spare);
    uv_close(spare, on_spare_closed);
}

static void on_connection(uv_stream_t *stream, int status)
{
    struct listener *l = stream->data;
    if (status < 0)
        return; /* libuv has dropped the connection, for example because descriptors ran out. */
    if (gn_uv_http_conn_accept(&l->server->base, stream, l->kind) == GN_E_NO_MEMORY)
        drop_connection(l);
}

/* ---- Creation and destruction ---- */

enum gn_err gn_uv_http_server_new(struct gn_uv_http_server **out, const struct gn_uv_http_server_config *config)
{
    *out = NULL;
    if (!config->loop || !config->on_request)
        return GN_E_INVALID;
    struct gn_uv_http_server *s = gn_alloc_zeroed(config->alloc, 1, sizeof *s);
    if (!s)
        return GN_E_NO_MEMORY;
    s->base.config = *config;
    fill_defaults(&s->base.config);
    if (config->server && strlen(config->server) < sizeof s->base.server_name)
        memcpy(s->base.server_name, config->server, strlen(config->server) + 1);
    gn_http_pool_init(&s->base.pool, s->base.config.alloc);
    gn_http_pool_init(&s->base.library_pool, NULL);
    gn_os_blocks_init(&s->base.h2_arenas, GN_H2_ARENA);
    s->base.traffic.counters = &s->base.counters;
    s->base.on_opened = on_conn_opened;
    s->base.on_closed = on_handle_closed;
    gn_os_io_reserve_standard_streams();
    gn_uv_http_socket_ignore_sigpipe();
    gn_list_init(&s->listeners);
    gn_list_init(&s->base.conns);
    gn_list_init(&s->base.turns);
    gn_list_init(&s->base.quics);
    *out = s;
    return GN_OK;
}

static void free_server(void *data)
{
    struct gn_uv_http_server *s = data;
    gn_uv_http_conn_end_batches(&s->base);
    gn_tls_cred_free(s->base.cred);
    gn_http_pool_fini(&s->base.pool);
    gn_http_pool_fini(&s->base.library_pool);
    gn_os_blocks_fini(&s->base.h2_arenas);
    gn_alloc_free(s->base.config.alloc, s);
}

void gn_uv_http_server_free(struct gn_uv_http_server *s)
{
    if (s)
        gn_uv_http_server_drain(s, 0, free_server, s);
}

enum gn_err gn_uv_http_server_batch(struct gn_uv_http_server *s)
{
    return gn_uv_http_conn_begin_batches(&s->base);
}

const struct gn_uv_http_server_counters *gn_uv_http_server_counters(const struct gn_uv_http_server *s)
{
    return &s->base.counters;
}

/* ---- Listening ---- */

static void start_service_handles(struct gn_uv_http_server *s)
{
    if (s->base.handles > 0)
        return;
    (void)uv_timer_init(s->base.config.loop, &s->sweep); /* This call cannot fail. */
    s->sweep.data = s;
    s->base.handles++;
    gn_uv_http_base_begin(&s->base);
}

/* Starts to accept connections on `fd`. Takes ownership of `fd` and `l`, even on error. */
static enum gn_err listen_on(struct gn_uv_http_server *s, struct listener *l, int fd)
{
    l->server = s;
    int rc = l->kind == GN_UV_HTTP_UNIX ? uv_pipe_init(s->base.config.loop, &l->u.pipe, 0)
                                        : uv_tcp_init(s->base.config.loop, &l->u.tcp);
    if (rc != 0) {
        (void)close(fd);
        gn_alloc_free(s->base.config.alloc, l->path);
        gn_alloc_free(s->base.config.alloc, l);
        return gn_uv_http_socket_err(rc);
    }
    start_service_handles(s);
    s->base.handles++;
    l->u.handle.data = l;
    gn_list_push_back(&s->listeners, &l->node);
    rc = l->kind == GN_UV_HTTP_UNIX ? uv_pipe_open(&l->u.pipe, fd) : uv_tcp_open(&l->u.tcp, fd);
    if (rc != 0)
        (void)close(fd);
    else
        rc = uv_listen(&l->u.stream, BACKLOG, on_connection);
    if (rc != 0)
        uv_close(&l->u.handle, on_listener_closed);
    return gn_uv_http_socket_err(rc);
}

enum gn_err gn_uv_http_server_listen_unix(struct gn_uv_http_server *s, const char *path)
{
    if (!path)
        return GN_E_INVALID;
    if (s->base.draining)
        return GN_E_CLOSED;
    const struct gn_alloc *alloc = s->base.config.alloc;
    struct listener *l = gn_alloc_zeroed(alloc, 1, sizeof *l);
    char *copy = gn_alloc_zeroed(alloc, 1, strlen(path) + 1);
    enum gn_err err = GN_E_NO_MEMORY;
    int fd = -1;
    if (!l || !copy)
        goto fail;
    memcpy(copy, path, strlen(path));
    err = gn_uv_http_socket_unix(&fd, &l->dev, &l->ino, path);
    if (err)
        goto fail;
    l->kind = GN_UV_HTTP_UNIX;
    l->path = copy;
    return listen_on(s, l, fd);
fail:
    gn_alloc_free(alloc, copy);
    gn_alloc_free(alloc, l);
    return err;
}

void gn_uv_http_server_set_thread(struct gn_uv_http_server *s, unsigned thread, struct gn_http_traffic_sum *sum)
{
    s->base.thread = thread;
    s->base.traffic.sum = sum;
}

void gn_uv_http_server_limit_clients(struct gn_uv_http_server *s, gn_uv_http_client_max_fn client_max)
{
    s->base.client_max = client_max;
}

void gn_uv_http_server_evict_idle(struct gn_uv_http_server *s)
{
    s->base.evicts_idle = true;
}

void gn_uv_http_server_share_fairly(struct gn_uv_http_server *s)
{
    s->base.shares_fairly = true;
}

void gn_uv_http_server_admit_plaintext(struct gn_uv_http_server *s)
{
    s->base.admits_plaintext = true;
}

void gn_uv_http_server_set_exempt(struct gn_uv_http_server *s, bool is_unix, size_t count)
{
    s->base.exempt[is_unix] = count;
}

void gn_uv_http_server_set_tls(struct gn_uv_http_server *s, struct gn_tls_cred *cred)
{
    if (!cred)
        return;
    struct gn_tls_cred *old = s->base.cred;
    const char *const *alpn;
    size_t alpn_len = gn_http_alpn(&alpn);
    gn_tls_cred_default_alpn(cred, alpn, alpn_len);
    s->base.cred = gn_tls_cred_share(cred);
    gn_tls_cred_free(old);
    GN_LIST_FOR (quic, &s->base.quics)
        gn_uv_http_quic_set_tls(gn_uv_http_quic_of(quic), cred);
}

static enum gn_err listen_ip(struct gn_uv_http_server *s, struct gn_addr *bound, const struct gn_addr *addr,
                             enum gn_uv_http_kind kind)
{
    if (s->base.draining)
        return GN_E_CLOSED;
    struct listener *l = gn_alloc_zeroed(s->base.config.alloc, 1, sizeof *l);
    int fd = -1;
    if (!l)
        return GN_E_NO_MEMORY;
    enum gn_err err = gn_uv_http_socket_tcp(&fd, bound, addr, s->base.config.share_ports);
    if (err) {
        gn_alloc_free(s->base.config.alloc, l);
        return err;
    }
    l->kind = kind;
    return listen_on(s, l, fd);
}

enum gn_err gn_uv_http_server_listen_tcp(struct gn_uv_http_server *s, struct gn_addr *bound, const struct gn_addr *addr)
{
    return listen_ip(s, bound, addr, GN_UV_HTTP_TCP);
}

enum gn_err gn_uv_http_server_listen_tls(struct gn_uv_http_server *s, struct gn_addr *bound, const struct gn_addr *addr)
{
    return s->base.cred ? listen_ip(s, bound, addr, GN_UV_HTTP_TLS) : GN_E_INVALID;
}

void gn_uv_http_server_limit_segments(struct gn_uv_http_server *s, int bytes)
{
    GN_LIST_FOR (node, &s->listeners) {
        uv_os_fd_t fd = -1;
        if (uv_fileno(&GN_CONTAINER_OF(node, struct listener, node)->u.handle, &fd) == 0)
            (void)setsockopt(fd, IPPROTO_TCP, TCP_MAXSEG, &bytes, sizeof bytes);
    }
}

enum gn_err gn_uv_http_server_listen_quic(struct gn_uv_http_server *s, struct gn_addr *bound,
                                          const struct gn_addr *addr)
{
    if (s->base.draining)
        return GN_E_CLOSED;
    enum gn_err err = s->base.cred ? gn_uv_http_quic_open(&s->base, bound, addr) : GN_E_INVALID;
    if (err)
        return err;
    start_service_handles(s);
    s->base.handles++;
    (void)snprintf(s->base.alt_svc, sizeof s->base.alt_svc, "h3=\":%u\"; ma=86400", bound->port);
    return GN_OK;
}

enum gn_err gn_uv_http_server_listen_https(struct gn_uv_http_server *s, struct gn_addr *bound,
                                           const struct gn_addr *addr)
{
    struct gn_addr at = *addr, udp;
    enum gn_err err = at.port == 0 && gn_http_speaks(GN_HTTP_3) ? gn_os_port_pick(&at) : GN_OK;
    if (!err)
        err = gn_uv_http_server_listen_tls(s, bound, &at);
    return err || !gn_http_speaks(GN_HTTP_3) ? err : gn_uv_http_server_listen_quic(s, &udp, bound);
}
