/* transport/http/server/uv_http_quic.c - serves HTTP/3 connections on a UDP port. */
#include "transport/http/server/uv_http_quic.h"

#include <stdio.h>

#include "base/buffer.h"
#include "base/check.h"
#include "transport/http/h3/h3.h"
#include "transport/http/server/uv_http_base.h"
#include "transport/quic/peer_cert.h"
#include "transport/quic/uv_qport.h"
#include "transport/tls/tls_cred.h"

#define STREAMS_MAX 128U
#define STREAM_WINDOW (UINT64_C(1024) * 1024U) /* Maximum flow control window of a request body. */
/* Initial window of a request body. It grows if the handler reads quickly. */
#define STREAM_WINDOW_FIRST (UINT64_C(256) * 1024U)
/* Flow control window of a connection. It is large enough that paused request bodies do not block other streams. */
#define CONN_WINDOW (STREAMS_MAX * STREAM_WINDOW_FIRST)
#define SEND_BUFFER (UINT64_C(512) * 1024U) /* Maximum unacknowledged bytes of one response. */
/* Maximum number of QUIC Initial packets per second from one subnet, which may contain many browsers. */
#define INITIALS_PER_SECOND 1000U

struct conn {
    struct gn_list_node node;
    struct gn_list_node kicked;
    struct gn_uv_http_quic *q;
    struct gn_h3_quic_conn at;
    struct gn_h3 *h3;
    struct gn_buffer client_cert; /* This is a copy, because QUIC frees its TLS session before the exchanges close. */
};

struct gn_uv_http_quic {
    struct gn_list_node node; /* Entry in the server's list of HTTP/3 listeners. */
    struct gn_uv_http_base *base;
    struct gn_uv_qport port;
    uv_idle_t kick; /* Idle handle that sends pending output. It is active while the list `kicked` is not empty. */
    struct gn_list conns;
    struct gn_list kicked;
    size_t conns_len;
    bool draining;
    bool closing;
};

struct gn_uv_http_quic *gn_uv_http_quic_of(struct gn_list_node *node)
{
    return GN_CONTAINER_OF(node, struct gn_uv_http_quic, node);
}

size_t gn_uv_http_quic_conns(const struct gn_uv_http_quic *q)
{
    return q->conns_len;
}

static uint64_t now_ms(const struct gn_uv_http_quic *q)
{
    return uv_now(q->base->config.loop);
}

/* ---- Connections ---- */

static void on_idle(uv_idle_t *handle)
{
    struct gn_uv_http_quic *q = handle->data;
    struct gn_list_node *node;
    (void)uv_idle_stop(handle);
    while ((node = gn_list_pop_front(&q->kicked)) != NULL)
        gn_h3_write(GN_CONTAINER_OF(node, struct conn, kicked)->h3, now_ms(q));
    gn_uv_quic_pump(q->port.driver);
}

/* Schedules a write after a handler has acted outside an HTTP/3 callback. */
static void on_kick(void *ctx)
{
    struct conn *c = ctx;
    if (!gn_list_is_linked(&c->kicked))
        gn_list_push_back(&c->q->kicked, &c->kicked);
    (void)uv_idle_start(&c->q->kick, on_idle); /* This call fails only if the callback is NULL. */
}

static struct gn_slice quic_client_cert(void *conn)
{
    const struct conn *c = conn;
    return gn_buffer_slice(&c->client_cert);
}

static bool begin_h3_conn(struct conn *c, const struct gn_qengine_event *e)
{
    struct gn_uv_http_base *b = c->q->base;
    struct gn_qengine_info info;
    if (gn_qengine_conn_info(c->q->port.engine, &info, e->conn) != GN_OK)
        return false;
    c->at = (struct gn_h3_quic_conn){.quic = c->q->port.engine, .id = e->conn, .now = gn_uv_quic_now};
    struct gn_h3_config h3 = {
        .http = gn_uv_http_base_streams(b, true, false), .quic = gn_h3_quic_on(&c->at), .streams_max = STREAMS_MAX};
    h3.http.alt_svc = NULL; /* The client already uses HTTP/3, so do not advertise it. */
    h3.http.kick = on_kick;
    h3.http.conn = c;
    h3.http.peer = e->addr;
    h3.http.local = info.local;
    h3.http.client_cert = quic_client_cert;
    const struct gn_slice cert = gn_qengine_peer_cert(c->q->port.engine, e->conn);
    if (gn_buffer_append(&c->client_cert, b->config.alloc, cert.data, cert.len) && gn_h3_new(&c->h3, &h3) == GN_OK)
        return true;
    gn_buffer_fini(&c->client_cert, b->config.alloc);
    return false;
}

static void on_connected(struct gn_uv_http_quic *q, const struct gn_qengine_event *e)
{
    struct gn_uv_http_base *b = q->base;
    struct conn *c = q->draining ? NULL : gn_alloc_zeroed(b->config.alloc, 1, sizeof *c);
    if (c)
        c->q = q;
    if (!c || !begin_h3_conn(c, e)) {
        gn_alloc_free(b->config.alloc, c);
        b->counters.rejected++;
        (void)gn_qengine_close(q->port.engine, e->conn, 0x100, gn_uv_quic_now()); /* 0x100 is H3_NO_ERROR. */
        return;
    }
    (void)gn_qengine_set_user(q->port.engine, e->conn, c);
    gn_list_push_back(&q->conns, &c->node);
    q->conns_len++;
    b->counters.accepted++;
    b->counters.connections++;
    b->on_opened(b);
    gn_h3_write(c->h3, now_ms(q));
}

static void end_h3_conn(struct conn *c)
{
    struct gn_uv_http_quic *q = c->q;
    gn_h3_free(c->h3);
    gn_buffer_fini(&c->client_cert, q->base->config.alloc);
    gn_list_remove(&c->kicked);
    gn_list_remove(&c->node);
    q->conns_len--;
    q->base->counters.connections--;
    gn_alloc_free(q->base->config.alloc, c);
}

static void on_event(void *owner, const struct gn_qengine_event *e)
{
    struct gn_uv_http_quic *q = owner;
    struct conn *c = e->conn_user;
    if (e->type == GN_QENGINE_CONNECTED) {
        on_connected(q, e);
    } else if (!c) {
        return;
    } else if (e->type == GN_QENGINE_CLOSED) {
        end_h3_conn(c);
    } else {
        gn_h3_event(c->h3, e, now_ms(q));
        gn_h3_write(c->h3, now_ms(q));
    }
}

/* ---- Closing ---- */

static void on_port_closed(void *data)
{
    struct gn_uv_http_quic *q = data;
    struct gn_uv_http_base *b = q->base;
    gn_list_remove(&q->node);
    gn_alloc_free(b->config.alloc, q);
    gn_uv_http_base_closed(b);
}

static void on_kick_closed(uv_handle_t *handle)
{
    struct gn_uv_http_quic *q = handle->data;
    gn_uv_qport_close(&q->port, on_port_closed, q);
}

static void close_h3_conns(struct gn_uv_http_quic *q)
{
    if (q->closing)
        return;
    q->closing = true;
    gn_qengine_drain(q->port.engine, 0x100, gn_uv_quic_now()); /* 0x100 is H3_NO_ERROR. */
    gn_uv_quic_pump(q->port.driver);                           /* This delivers the close event of every connection. */
    GN_CHECK(gn_list_is_empty(&q->conns));
    uv_close((uv_handle_t *)&q->kick, on_kick_closed);
}

void gn_uv_http_quic_drain(struct gn_uv_http_quic *q)
{
    q->draining = true;
    GN_LIST_FOR (node, &q->conns) {
        struct conn *c = GN_CONTAINER_OF(node, struct conn, node);
        gn_h3_drain(c->h3, now_ms(q));
        on_kick(c);
    }
}

void gn_uv_http_quic_sweep(struct gn_uv_http_quic *q, uint64_t now, bool force)
{
    const struct gn_uv_http_server_config *config = &q->base->config;
    GN_LIST_FOR (node, &q->conns) { /* A connection is freed only by its close event, so iterating is safe. */
        struct conn *c = GN_CONTAINER_OF(node, struct conn, node);
        gn_h3_sweep(c->h3, now, config->body_timeout_us / 1000, config->write_timeout_us / 1000);
        on_kick(c);
    }
    if (force || (q->draining && q->conns_len == 0))
        close_h3_conns(q);
}

/* ---- UDP socket ---- */

void gn_uv_http_quic_set_tls(struct gn_uv_http_quic *q, struct gn_tls_cred *cred)
{
    gn_qengine_set_foreign(q->port.engine, cred);
}

static enum gn_err open_server_port(struct gn_uv_http_quic *q, struct gn_addr *bound, const struct gn_addr *addr)
{
    const struct gn_uv_http_server_config *s = &q->base->config;
    const struct gn_qengine_config engine = {
        .alloc = s->alloc,
        .log = s->log,
        .conns_max = s->connections_max < GN_H3_QUIC_CONNS_MAX ? (uint32_t)s->connections_max : GN_H3_QUIC_CONNS_MAX,
        .initials_per_second = INITIALS_PER_SECOND,
        .streams_max = STREAMS_MAX,
        .conn_window = CONN_WINDOW,
        .conn_window_first = CONN_WINDOW,
        .stream_window = STREAM_WINDOW,
        .stream_window_first = STREAM_WINDOW_FIRST,
        .send_buffer = SEND_BUFFER,
        .conn_send_buffer = 4 * SEND_BUFFER,
        .idle_timeout = gn_time_min(s->idle_timeout_us, GN_H3_QUIC_TIMEOUT_MAX),
        .handshake_timeout = gn_time_min(s->head_timeout_us, GN_H3_QUIC_TIMEOUT_MAX),
        .alpn = "h3",
        .foreign = q->base->cred,
    };
    char label[48];
    (void)snprintf(label, sizeof label, "ghostnet/1 http quic %u", q->base->thread);
    const struct gn_uv_qport_config config = {.loop = s->loop,
                                              .engine = engine,
                                              .addr = *addr,
                                              .share_port = s->share_ports,
                                              .server_label = label,
                                              .event = on_event,
                                              .owner = q,
                                              .bytes_in = &q->base->counters.bytes_in};
    return addr->family == GN_ADDR_NONE ? GN_E_INVALID : gn_uv_qport_open(&q->port, bound, &config);
}

enum gn_err gn_uv_http_quic_open(struct gn_uv_http_base *b, struct gn_addr *bound, const struct gn_addr *addr)
{
    const struct gn_alloc *alloc = b->config.alloc;
    struct gn_uv_http_quic *q = gn_alloc_zeroed(alloc, 1, sizeof *q);
    if (!q)
        return GN_E_NO_MEMORY;
    q->base = b;
    gn_list_init(&q->conns);
    gn_list_init(&q->kicked);
    const enum gn_err err = open_server_port(q, bound, addr);
    if (err) {
        gn_alloc_free(alloc, q);
        return err;
    }
    (void)uv_idle_init(b->config.loop, &q->kick); /* This call cannot fail. */
    q->kick.data = q;
    gn_list_push_back(&b->quics, &q->node);
    return GN_OK;
}
