/* transport/quic_api/uv_endpoint.c - the endpoints and connections of <ghostnet/quic.h>. */
#include <ghostnet/quic.h>

#include <netdb.h>
#include <stdio.h>

#include "base/buffer.h"
#include "base/check.h"
#include "base/minmax.h"
#include "transport/http/client/rules/eyeballs.h"
#include "transport/http/client/uv_http_lookup.h"
#include "transport/quic/peer_cert.h"
#include "transport/quic_api/uv_streams.h"
#include "transport/tls/tls_cred.h"
#include "transport/tls/tls_identity.h"
#include "transport/udp/os_sockaddr.h"

#define HOST_MAX 255U
#define CONNECTIONS_DEFAULT 1024U
#define STREAMS_DEFAULT 128U
#define HANDSHAKE_DEFAULT GN_SECONDS(10)
#define INITIALS_PER_SECOND 1000U /* One subnet may contain many clients. */
#define CONN_WINDOW_FIRST (UINT64_C(16) << 20U)
#define CONN_SEND_BUFFER (UINT64_C(8) << 20U)

static_assert(GN_QUIC_REASON_MAX == GN_QENGINE_REASON_MAX);

/* The state of a client's connection until a handshake completes. */
struct dial {
    struct gn_list_node node;
    struct gn_quic_connection *connection;
    char host[HOST_MAX + 1];
    uint16_t port;
    struct gn_http_lookup *lookup; /* Not NULL until the resolver has called back. */
    struct gn_eyeballs eyeballs;
    gn_qengine_conn attempts[GN_EYEBALLS_MAX];
    size_t attempts_len;
    gn_time_us give_up_at;
    enum gn_err err; /* If this is not GN_OK, the dial has ended, and on_close is due. */
    char why[GN_QUIC_REASON_MAX + 1];
};

struct gn_quic_connection {
    struct gn_list_node node;
    struct gn_quic_endpoint *endpoint;
    struct dial *dial;
    struct gn_quic_streams streams;
    struct gn_addr peer;
    char alpn[GN_TLS_CRED_ALPN_LEN_MAX + 1];
    struct gn_buffer cert; /* This is a copy, because the engine frees its TLS session before on_close. */
    void *app;
};

struct gn_quic_endpoint {
    struct gn_quic_endpoint_config config;
    bool is_server;
    struct gn_uv_qport port;
    struct gn_http_resolver *resolver;
    uv_timer_t timer; /* Advances the dials and the close, so that no public function calls a callback. */
    struct gn_list connections, dials;
    uint32_t connections_len;
    bool is_closing;
    void (*done)(void *data);
    void *done_data;
};

static void on_endpoint_timer(uv_timer_t *timer);

static void schedule_endpoint(struct gn_quic_endpoint *e)
{
    (void)uv_timer_start(&e->timer, on_endpoint_timer, 0, 0);
}

/* ---- Life cycle of a connection ---- */

static struct gn_quic_connection *new_connection(struct gn_quic_endpoint *e, void *app)
{
    struct gn_quic_connection *c = gn_alloc_zeroed(e->config.alloc, 1, sizeof *c);

    if (!c) {
        return NULL;
    }
    c->endpoint = e;
    c->app = app;
    c->streams = (struct gn_quic_streams){.connection = c,
                                          .handler = e->config.handler,
                                          .alloc = e->config.alloc,
                                          .port = &e->port,
                                          .is_server = e->is_server};
    gn_list_init(&c->streams.list);
    gn_list_push_back(&e->connections, &c->node);
    e->connections_len++;
    return c;
}

/* Closes the engine's connection without waiting, and ignores its further events. */
static void discard_conn(struct gn_quic_endpoint *e, gn_qengine_conn conn)
{
    (void)gn_qengine_set_user(e->port.engine, conn, NULL);
    gn_qengine_abort(e->port.engine, conn, gn_uv_quic_now());
    gn_uv_quic_schedule(e->port.driver);
}

static void free_dial(struct gn_quic_connection *c)
{
    if (c->dial) {
        GN_CHECK(!c->dial->lookup && c->dial->attempts_len == 0);
        gn_list_remove(&c->dial->node);
        gn_alloc_free(c->endpoint->config.alloc, c->dial);
        c->dial = NULL;
    }
}

static void free_connection(struct gn_quic_connection *c)
{
    free_dial(c);
    gn_buffer_fini(&c->cert, c->endpoint->config.alloc);
    gn_alloc_free(c->endpoint->config.alloc, c);
}

static void unlink_connection(struct gn_quic_connection *c)
{
    gn_list_remove(&c->node);
    if (--c->endpoint->connections_len == 0) {
        schedule_endpoint(c->endpoint);
    }
}

/* The connection no longer counts during its last callbacks, so that they can connect again at connections_max. */
static void end_connection(struct gn_quic_connection *c, const struct gn_quic_end *end)
{
    unlink_connection(c);
    gn_quic_streams_end(&c->streams);
    c->endpoint->config.handler->on_close(c, end);
    free_connection(c);
}

/* ---- Dialling ---- */

static void discard_attempts(struct dial *d)
{
    while (d->attempts_len > 0) {
        discard_conn(d->connection->endpoint, d->attempts[--d->attempts_len]);
    }
}

static void fail_dial(struct dial *d, enum gn_err err, const char *why)
{
    if (d->err) {
        return;
    }
    d->err = err;
    (void)snprintf(d->why, sizeof d->why, "%s", why);
    discard_attempts(d);
    if (d->lookup) {
        gn_http_lookup_abandon(d->lookup);
    }
    schedule_endpoint(d->connection->endpoint);
}

static bool has_socket_for(const struct gn_quic_endpoint *e, const struct gn_addr *addr)
{
    struct gn_addr bound;

    return gn_uv_udp_bound(e->port.udp, &bound, addr->family) == GN_OK;
}

static void on_addresses(void *data, const struct addrinfo *results, int status)
{
    struct dial *d = data;
    struct gn_addr addrs[GN_EYEBALLS_MAX];
    char why[GN_QUIC_REASON_MAX + 1];
    size_t len = 0;

    d->lookup = NULL;
    for (const struct addrinfo *i = results; i && len < GN_EYEBALLS_MAX; i = i->ai_next) {
        struct sockaddr_storage address = {};

        memcpy(&address, i->ai_addr, i->ai_addrlen);
        if (gn_os_sockaddr_get(&addrs[len], &address)) {
            addrs[len++].port = d->port;
        }
    }
    if (len > 0) {
        gn_eyeballs_init(&d->eyeballs, addrs, len, &(struct gn_addr){});
    } else {
        (void)snprintf(why, sizeof why, "cannot resolve the host name: %s",
                       results ? "it has no address" : gai_strerror(status));
        fail_dial(d, GN_E_UNREACHABLE, why);
    }
    schedule_endpoint(d->connection->endpoint);
}

static void start_due_attempts(struct dial *d, gn_time_us now)
{
    struct gn_quic_endpoint *e = d->connection->endpoint;

    for (const struct gn_addr *addr; !d->err && (addr = gn_eyeballs_next(&d->eyeballs, now)) != NULL;) {
        gn_qengine_conn conn = 0;
        const enum gn_err err = has_socket_for(e, addr)
                                    ? gn_qengine_dial_host(e->port.engine, &conn, d->host, addr, NULL, now)
                                    : GN_E_INVALID;

        if (err == GN_E_INVALID) {
            gn_eyeballs_fail(&d->eyeballs, now);
        } else if (err) {
            fail_dial(d, err, gn_err_text(err));
        } else {
            (void)gn_qengine_set_user(e->port.engine, conn, d->connection);
            d->attempts[d->attempts_len++] = conn;
            d->connection->peer = *addr;
            gn_uv_quic_schedule(e->port.driver);
        }
    }
    if (gn_eyeballs_is_over(&d->eyeballs)) {
        fail_dial(d, GN_E_UNREACHABLE, "the host has no address that this endpoint can reach");
    }
}

/* Returns when the dial needs the timer again. It may end the connection. */
static gn_time_us advance_dial(struct dial *d, gn_time_us now)
{
    if (now >= d->give_up_at) {
        fail_dial(d, GN_E_TIMEOUT, d->lookup ? "the lookup of the host name timed out" : "the server did not respond");
    }
    if (d->lookup) {
        return d->err ? GN_TIME_NEVER : d->give_up_at;
    }
    if (!d->err) {
        start_due_attempts(d, now);
    }
    if (!d->err) {
        return gn_time_min(d->give_up_at, gn_eyeballs_deadline(&d->eyeballs));
    }
    end_connection(d->connection, &(struct gn_quic_end){.err = d->err, .why = d->why});
    return GN_TIME_NEVER;
}

static void forget_attempt(struct dial *d, gn_qengine_conn conn)
{
    for (size_t i = 0; i < d->attempts_len; i++) {
        if (d->attempts[i] == conn) {
            d->attempts[i] = d->attempts[--d->attempts_len];
            return;
        }
    }
}

/* ---- The engine's events ---- */

static const char *describe_close(const struct gn_qengine_event *event, bool was_closing)
{
    if (event->why) {
        return event->why;
    }
    switch ((int)event->err) {
    case GN_OK:
        return "the peer closed the connection";
    case GN_E_CANCELLED:
        return "this side closed the connection";
    case GN_E_TIMEOUT:
        return was_closing ? "the peer did not acknowledge all data in time" : "the peer did not respond";
    case GN_E_REFUSED:
        return "the peer refused the connection";
    case GN_E_CLOSED:
        return was_closing ? "the peer closed before it acknowledged all data" : "the peer aborted the connection";
    case GN_E_MALFORMED:
        return "the peer violated the QUIC protocol";
    default:
        return gn_err_text(event->err);
    }
}

/* A server that responds has given its verdict, so other addresses are not awaited. A silent address ends with the
 * whole dial, because both have the same timeout. */
static void on_attempt_closed(struct dial *d, const struct gn_qengine_event *event)
{
    forget_attempt(d, event->conn);
    fail_dial(d, event->err ? event->err : GN_E_REFUSED, describe_close(event, false));
}

static void on_conn_closed(struct gn_quic_connection *c, const struct gn_qengine_event *event)
{
    const bool is_own = event->err == GN_E_CANCELLED;
    struct gn_quic_end end = {.err = is_own ? GN_OK : event->err,
                              .code = is_own ? c->streams.close_code : event->app_error,
                              .why = describe_close(event, c->streams.is_closing)};

    if (end.err == GN_OK && c->streams.has_refused_data) {
        end.err = GN_E_CLOSED;
        end.why = "the peer stopped reading before it acknowledged all data";
    }
    end_connection(c, &end);
}

static void end_without_memory(struct gn_quic_connection *c)
{
    discard_conn(c->endpoint, c->streams.conn);
    end_connection(c, &(struct gn_quic_end){.err = GN_E_NO_MEMORY, .why = gn_err_text(GN_E_NO_MEMORY)});
}

/* Returns false if memory is exhausted. */
static bool adopt_conn(struct gn_quic_connection *c, const struct gn_qengine_event *event)
{
    struct gn_quic_endpoint *e = c->endpoint;
    const struct gn_slice cert = gn_qengine_peer_cert(e->port.engine, event->conn);
    struct gn_qengine_info info;

    c->streams.conn = event->conn;
    c->peer = event->addr;
    (void)gn_qengine_set_user(e->port.engine, event->conn, c);
    if (gn_qengine_conn_info(e->port.engine, &info, event->conn) == GN_OK) {
        memcpy(c->alpn, info.alpn, sizeof c->alpn - 1);
    }
    return gn_buffer_append(&c->cert, e->config.alloc, cert.data, cert.len);
}

static void report_open(struct gn_quic_connection *c)
{
    if (c->streams.handler->on_open) {
        c->streams.handler->on_open(c);
    }
}

static void on_accepted(struct gn_quic_endpoint *e, const struct gn_qengine_event *event)
{
    struct gn_quic_connection *c = e->is_closing ? NULL : new_connection(e, e->config.app);

    if (c && adopt_conn(c, event)) {
        report_open(c);
        return;
    }
    discard_conn(e, event->conn);
    if (c) {
        unlink_connection(c);
        free_connection(c);
    }
}

static void on_dialled(struct gn_quic_connection *c, const struct gn_qengine_event *event)
{
    forget_attempt(c->dial, event->conn);
    discard_attempts(c->dial);
    free_dial(c);
    schedule_endpoint(c->endpoint); /* The timer no longer needs the dial's deadline. */
    /* The engine reduces this interval to a part of the idle timeout. */
    (void)gn_qengine_set_keep_alive(c->endpoint->port.engine, event->conn, GN_TIME_NEVER);
    if (adopt_conn(c, event)) {
        report_open(c);
    } else {
        end_without_memory(c);
    }
}

static void on_connection_event(struct gn_quic_connection *c, const struct gn_qengine_event *event)
{
    const struct gn_quic_handler *handler = c->streams.handler;

    if (event->stream >= 0) {
        if (!gn_quic_streams_event(&c->streams, event)) {
            end_without_memory(c);
        }
    } else if (event->type == GN_QENGINE_CLOSED) {
        on_conn_closed(c, event);
    } else if (event->type == GN_QENGINE_DATAGRAM) {
        handler->on_datagram(c, event->data);
    } else if (event->type == GN_QENGINE_STREAMS_MORE && handler->on_more_streams && !c->streams.is_closing) {
        handler->on_more_streams(c);
    } else if (event->type == GN_QENGINE_PATH_CHANGED) {
        c->peer = event->addr;
    }
}

static void on_engine_event(void *owner, const struct gn_qengine_event *event)
{
    struct gn_quic_connection *c = event->conn_user;

    if (!c) {
        if (event->type == GN_QENGINE_CONNECTED && event->inbound) {
            on_accepted(owner, event);
        }
    } else if (!c->dial) {
        on_connection_event(c, event);
    } else if (event->type == GN_QENGINE_CONNECTED) {
        on_dialled(c, event);
    } else if (event->type == GN_QENGINE_CLOSED) {
        on_attempt_closed(c->dial, event);
    }
}

/* ---- Connections ---- */

static enum gn_err start_dial(struct dial *d, struct gn_quic_endpoint *e, const struct gn_addr *addr)
{
    d->give_up_at = gn_time_add(gn_uv_quic_now(), e->config.handshake_timeout_us);
    if (!addr) {
        return gn_http_lookup_start(&d->lookup, &e->resolver, e->config.loop, d->host, on_addresses, d);
    }
    struct gn_addr target = *addr;

    target.port = d->port;
    gn_eyeballs_init(&d->eyeballs, &target, 1, &(struct gn_addr){});
    return GN_OK;
}

enum gn_err gn_quic_connect(struct gn_quic_connection **out, struct gn_quic_endpoint *e, const char *host,
                            uint16_t port, const struct gn_addr *addr, void *app)
{
    const size_t host_len = host ? strlen(host) : 0;

    if (e->is_server || port == 0 || host_len == 0 || host_len > HOST_MAX) {
        return GN_E_INVALID;
    }
    if (e->is_closing || e->connections_len >= e->config.connections_max) {
        return e->is_closing ? GN_E_CLOSED : GN_E_FULL;
    }
    struct gn_quic_connection *c = new_connection(e, app);

    if (!c) {
        return GN_E_NO_MEMORY;
    }
    enum gn_err err = GN_E_NO_MEMORY;

    c->dial = gn_alloc_zeroed(e->config.alloc, 1, sizeof *c->dial);
    if (c->dial) {
        c->dial->connection = c;
        c->dial->port = port;
        memcpy(c->dial->host, host, host_len);
        gn_list_push_back(&e->dials, &c->dial->node);
        err = start_dial(c->dial, e, addr);
    }
    if (err) {
        unlink_connection(c);
        free_connection(c);
        return err;
    }
    schedule_endpoint(e);
    if (out) {
        *out = c;
    }
    return GN_OK;
}

static void close_connection(struct gn_quic_connection *c, uint64_t code, const char *reason, gn_time_us deadline)
{
    struct gn_quic_endpoint *e = c->endpoint;

    if (!c->streams.is_closing) {
        gn_quic_streams_close(&c->streams, code);
    }
    if (c->dial) {
        fail_dial(c->dial, GN_E_CANCELLED, "this side closed the connection during the handshake");
    } else {
        gn_qengine_finish(e->port.engine, c->streams.conn, code, reason, deadline, gn_uv_quic_now());
        gn_uv_quic_schedule(e->port.driver);
    }
}

void gn_quic_connection_close(struct gn_quic_connection *c, uint64_t code, const char *reason)
{
    close_connection(c, gn_quic_streams_code(code), reason ? reason : "", GN_TIME_NEVER);
}

void gn_quic_connection_info(const struct gn_quic_connection *c, struct gn_quic_connection_info *out)
{
    const struct gn_qengine *engine = c->endpoint->port.engine;
    struct gn_qengine_info info;

    *out = (struct gn_quic_connection_info){.peer = c->peer,
                                            .bytes_written = c->streams.bytes_written,
                                            .bytes_received = c->streams.bytes_received,
                                            .datagram_max = gn_qengine_datagram_max(engine, c->streams.conn)};
    memcpy(out->alpn, c->alpn, sizeof out->alpn);
    if (gn_qengine_conn_info(engine, &info, c->streams.conn) == GN_OK) {
        out->rtt_us = info.rtt;
    }
}

enum gn_err gn_quic_connection_peer_cert(const struct gn_quic_connection *c, struct gn_tls_identity *out)
{
    return gn_tls_identity_read(out, gn_buffer_slice(&c->cert));
}

void *gn_quic_connection_app(const struct gn_quic_connection *c)
{
    return c->app;
}

void gn_quic_connection_set_app(struct gn_quic_connection *c, void *app)
{
    c->app = app;
}

static enum gn_err check_is_open(const struct gn_quic_connection *c)
{
    return c->streams.is_closing ? GN_E_CLOSED : c->dial ? GN_E_AGAIN : GN_OK;
}

enum gn_err gn_quic_send_datagram(struct gn_quic_connection *c, struct gn_slice data)
{
    const enum gn_err err = check_is_open(c);

    if (err) {
        return err;
    }
    gn_uv_quic_schedule(c->endpoint->port.driver);
    return gn_qengine_send_datagram(c->endpoint->port.engine, c->streams.conn, data);
}

enum gn_err gn_quic_stream_open(struct gn_quic_stream **out, struct gn_quic_connection *c, bool oneway, void *app)
{
    const enum gn_err err = check_is_open(c);

    return err ? err : gn_quic_streams_open(&c->streams, out, oneway, app);
}

/* ---- Endpoints ---- */

static void on_endpoint_port_closed(void *data)
{
    struct gn_quic_endpoint *e = data;
    void (*done)(void *) = e->done;
    void *done_data = e->done_data;

    gn_http_resolver_release(e->resolver);
    gn_alloc_free(e->config.alloc, e);
    if (done) {
        done(done_data);
    }
}

static void on_endpoint_timer_closed(uv_handle_t *timer)
{
    struct gn_quic_endpoint *e = timer->data;

    gn_qengine_drain(e->port.engine, 0, gn_uv_quic_now()); /* Only incomplete handshakes remain. */
    gn_uv_qport_close(&e->port, on_endpoint_port_closed, e);
}

/* Returns when a dial needs the timer again. Dials that the callbacks start wait for the next call. */
static gn_time_us advance_dials(struct gn_quic_endpoint *e, gn_time_us now)
{
    gn_time_us next = GN_TIME_NEVER;
    struct gn_list due;

    gn_list_init(&due);
    for (struct gn_list_node *node; (node = gn_list_pop_front(&e->dials)) != NULL;) {
        gn_list_push_back(&due, node);
    }
    for (struct gn_list_node *node; (node = gn_list_pop_front(&due)) != NULL;) {
        gn_list_push_back(&e->dials, node);
        next = gn_time_min(next, advance_dial(GN_CONTAINER_OF(node, struct dial, node), now));
    }
    return next;
}

static void on_endpoint_timer(uv_timer_t *timer)
{
    struct gn_quic_endpoint *e = timer->data;
    const gn_time_us now = gn_uv_quic_now(), next = advance_dials(e, now);
    const bool is_needed = e->is_server || e->connections_len > 0;

    if (e->is_closing && e->connections_len == 0) {
        uv_close((uv_handle_t *)timer, on_endpoint_timer_closed);
        return;
    }
    gn_uv_qport_ref(&e->port, is_needed);
    if (!is_needed) { /* The loop may end now, so the last CONNECTION_CLOSE must not wait for it. */
        gn_uv_quic_pump(e->port.driver);
        gn_uv_udp_flush(e->port.udp);
    }
    /* The delay is at least 1 ms, because libuv 1.44 would otherwise repeat this call without polling. */
    const gn_time_us due = uv_is_active((uv_handle_t *)timer) ? now : next;

    if (due != GN_TIME_NEVER) {
        (void)uv_timer_start(timer, on_endpoint_timer, gn_time_sub(due, now) / GN_MS(1) + 1, 0);
    }
}

static bool is_all_null(void *const *pointers, size_t len)
{
    while (len > 0 && !pointers[len - 1]) {
        len--;
    }
    return len == 0;
}

static bool is_valid_endpoint_config(const struct gn_quic_endpoint_config *c)
{
    if (!c->loop || !c->tls || !c->handler || !c->handler->on_close || !gn_tls_cred_has_alpn(c->tls)) {
        return false;
    }
    return (c->addr.family != GN_ADDR_NONE || !gn_tls_cred_is_server(c->tls)) &&
           is_all_null(c->reserved, GN_ARRAY_LEN(c->reserved)) &&
           is_all_null(c->handler->reserved, GN_ARRAY_LEN(c->handler->reserved));
}

static struct gn_quic_endpoint_config with_defaults(struct gn_quic_endpoint_config c)
{
    c.alloc = c.alloc ? c.alloc : gn_alloc_default();
    c.connections_max = c.connections_max ? c.connections_max : CONNECTIONS_DEFAULT;
    c.streams_max = c.streams_max ? c.streams_max : STREAMS_DEFAULT;
    c.handshake_timeout_us = c.handshake_timeout_us ? c.handshake_timeout_us : HANDSHAKE_DEFAULT;
    return c;
}

/* The windows and a stream's send buffer keep the engine's defaults, which grow with the bandwidth-delay product. */
static struct gn_qengine_config engine_config_of(const struct gn_quic_endpoint *e)
{
    const struct gn_quic_endpoint_config *c = &e->config;
    const uint64_t attempts = e->is_server ? 1U : GN_EYEBALLS_MAX;

    return (struct gn_qengine_config){
        .alloc = c->alloc,
        .log = c->log,
        .foreign = c->tls,
        .no_inbound = !e->is_server,
        .conns_max = (uint32_t)gn_min(c->connections_max * attempts, UINT32_MAX),
        .initials_per_second = INITIALS_PER_SECOND,
        .streams_max = c->streams_max,
        .oneway_max = c->streams_max,
        .conn_window_first = CONN_WINDOW_FIRST,
        .conn_send_buffer = CONN_SEND_BUFFER,
        .idle_timeout = c->idle_timeout_us,
        .handshake_timeout = c->handshake_timeout_us,
        .accepts_datagrams = c->handler->on_datagram != NULL,
    };
}

enum gn_err gn_quic_endpoint_new(struct gn_quic_endpoint **out, struct gn_addr *bound,
                                 const struct gn_quic_endpoint_config *config)
{
    *out = NULL;
    if (!is_valid_endpoint_config(config)) {
        return GN_E_INVALID;
    }
    const struct gn_quic_endpoint_config c = with_defaults(*config);
    struct gn_quic_endpoint *e = gn_alloc_zeroed(c.alloc, 1, sizeof *e);
    struct gn_addr unused;

    if (!e) {
        return GN_E_NO_MEMORY;
    }
    e->config = c;
    e->is_server = gn_tls_cred_is_server(c.tls);
    const struct gn_uv_qport_config port = {.loop = c.loop,
                                            .engine = engine_config_of(e),
                                            .addr = c.addr,
                                            .server_label = e->is_server ? "ghostnet/1 quic" : NULL,
                                            .event = on_engine_event,
                                            .owner = e};
    const enum gn_err err = gn_uv_qport_open(&e->port, bound ? bound : &unused, &port);

    if (err) {
        gn_alloc_free(c.alloc, e);
        return err;
    }
    e->config.tls = NULL; /* The engine holds the reference. */
    gn_list_init(&e->connections);
    gn_list_init(&e->dials);
    gn_uv_qport_ref(&e->port, e->is_server);
    (void)uv_timer_init(c.loop, &e->timer); /* This call cannot fail. */
    e->timer.data = e;
    *out = e;
    return GN_OK;
}

enum gn_err gn_quic_endpoint_set_tls(struct gn_quic_endpoint *e, struct gn_tls_cred *tls)
{
    if (!tls || !gn_tls_cred_has_alpn(tls) || gn_tls_cred_is_server(tls) != e->is_server) {
        return GN_E_INVALID;
    }
    gn_qengine_set_foreign(e->port.engine, tls);
    return GN_OK;
}

void gn_quic_endpoint_close(struct gn_quic_endpoint *e, gn_time_us timeout_us, void (*done)(void *data), void *data)
{
    if (!e || e->is_closing) {
        return;
    }
    const gn_time_us deadline = timeout_us > 0 ? gn_time_add(gn_uv_quic_now(), timeout_us) : GN_TIME_NEVER;

    e->is_closing = true;
    e->done = done;
    e->done_data = data;
    GN_LIST_FOR (node, &e->connections) {
        close_connection(GN_CONTAINER_OF(node, struct gn_quic_connection, node), 0, "", deadline);
    }
    schedule_endpoint(e);
}
