/* transport/http/client/uv_http_quic.c - the client's UDP socket and its HTTP/3 connections.
 *
 * If a server has advertised HTTP/3 in Alt-Svc, QUIC is tried first and TCP follows after HEAD_START. The connection
 * that is ready first gets the requests. After a failure, QUIC is not tried for a period that doubles each time.
 */
#include <stdio.h>
#include <string.h>

#include "base/check.h"
#include "base/delay.h"
#include "transport/http/client/rules/alt_svc.h"
#include "transport/http/client/session/session_h3.h"
#include "transport/http/client/uv_http_state.h"
#include "transport/quic/uv_qport.h"

#define HEAD_START GN_MS(250)
#define BACKOFF_FIRST GN_MINUTES(5)
#define BACKOFF_MAX GN_MINUTES(320)
#define PING_AFTER GN_SECONDS(15) /* Send a keep-alive after this much silence during a request. */

struct gn_http_quic {
    struct gn_http_client *client;
    struct gn_uv_qport port;
    size_t busy; /* Number of QUIC connections that are busy or connecting. They keep the event loop running. */
};

/* ---- UDP socket ---- */

static void on_event(void *owner, const struct gn_qengine_event *e);

static enum gn_err open_client_port(struct gn_http_quic *q)
{
    const struct gn_http_client_config *c = &q->client->config;
    const uint64_t conns = (uint64_t)c->links_max * GN_EYEBALLS_MAX;
    const struct gn_qengine_config engine = {
        .alloc = c->alloc,
        .conns_max = conns < GN_H3_QUIC_CONNS_MAX ? (uint32_t)conns : GN_H3_QUIC_CONNS_MAX,
        .idle_timeout = gn_time_min(c->idle_timeout_us, GN_H3_QUIC_TIMEOUT_MAX),
        .handshake_timeout = gn_time_min(c->connect_timeout_us, GN_H3_QUIC_TIMEOUT_MAX),
        .no_inbound = true,
        .alpn = "h3"};
    struct gn_uv_qport_config config = {.loop = c->loop, .engine = engine, .event = on_event, .owner = q};
    struct gn_addr bound;
    const enum gn_err err = gn_http_link_cred(&config.engine.foreign, q->client, GN_HTTP_3);
    return err ? err : gn_uv_qport_open(&q->port, &bound, &config);
}

static enum gn_err get_port(struct gn_http_client *c)
{
    if (c->quic)
        return GN_OK;
    struct gn_http_quic *q = gn_alloc_zeroed(c->config.alloc, 1, sizeof *q);
    if (!q)
        return GN_E_NO_MEMORY;
    q->client = c;
    const enum gn_err err = open_client_port(q);
    if (err) {
        gn_alloc_free(c->config.alloc, q);
        return err;
    }
    c->quic = q;
    return GN_OK;
}

static void on_port_closed(void *data)
{
    struct gn_http_quic *q = data;
    struct gn_http_client *c = q->client;
    gn_alloc_free(c->config.alloc, q);
    c->quic = NULL;
    c->part_closed(c);
}

void gn_http_quic_close(struct gn_http_client *c)
{
    if (c->quic && !c->quic->port.closing)
        gn_uv_qport_close(&c->quic->port, on_port_closed, c->quic);
}

/* Enables keep-alives while a response is awaited, so that the connection does not reach its idle timeout (RFC 9114
 * section 5.1). */
static void ping_while_busy(const struct gn_http_link *l)
{
    if (l->state == GN_HTTP_LINK_READY)
        (void)gn_qengine_set_keep_alive(l->client->quic->port.engine, l->quic[0], l->quic_busy ? PING_AFTER : 0);
}

/* Marks the connection as busy or idle. Only busy connections keep the event loop running. */
static void set_busy(struct gn_http_link *l, bool busy)
{
    struct gn_http_quic *q = l->client->quic;
    if (l->quic_busy == busy)
        return;
    l->quic_busy = busy;
    q->busy = busy ? q->busy + 1 : q->busy - 1;
    gn_uv_qport_ref(&q->port, q->busy > 0);
    ping_while_busy(l);
}

/* ---- Connections ----
 *
 * A QUIC link has no libuv handle, so closing it frees it immediately. A function that may close the link indirectly
 * increments l->handles to keep it alive.
 */

static void close_quic_attempt(struct gn_http_link *l, size_t i)
{
    struct gn_qengine *quic = l->client->quic->port.engine;
    (void)gn_qengine_set_user(quic, l->quic[i], NULL);
    (void)gn_qengine_close(quic, l->quic[i], 0x100, gn_uv_quic_now()); /* 0x100 is H3_NO_ERROR. */
    l->quic[i] = l->quic[--l->quic_len];
}

static void hang_up_quic(struct gn_http_link *l)
{
    if (!l->client->quic)
        return;
    while (l->quic_len > 0)
        close_quic_attempt(l, 0);
    set_busy(l, false);
    gn_uv_quic_pump(l->client->quic->port.driver);
}

void gn_http_quic_failed(struct gn_http_origin *o)
{
    const gn_time_us delay = gn_delay_doubled(BACKOFF_FIRST, o->quic_failures++, BACKOFF_MAX);
    o->quic_retry_at = gn_time_add(gn_http_turns_now(&o->client->turns), delay);
}

static void dial_due_quic_addrs(struct gn_http_link *l)
{
    const gn_time_us now = gn_http_turns_now(&l->client->turns);
    const struct gn_addr *addr;
    struct gn_qengine *quic = l->client->quic->port.engine;
    while (l->quic_len < GN_EYEBALLS_MAX && (addr = gn_eyeballs_next(&l->eyeballs, now)) != NULL) {
        gn_qengine_conn conn;
        if (gn_qengine_dial_host(quic, &conn, l->origin->tls_name, addr, NULL, gn_uv_quic_now())) {
            gn_eyeballs_fail(&l->eyeballs, now);
            continue;
        }
        (void)gn_qengine_set_user(quic, conn, l);
        l->quic[l->quic_len++] = conn;
    }
    if (gn_eyeballs_is_over(&l->eyeballs)) {
        gn_http_link_close(l, l->last_err, "cannot connect to the server over QUIC");
        return;
    }
    gn_time_us due = gn_time_min(gn_eyeballs_deadline(&l->eyeballs), l->give_up_at);
    if (!l->origin->quic_raced)
        due = gn_time_min(due, l->quic_race_at);
    gn_http_turns_set(&l->client->turns, &l->timer, due);
}

static void dial_quic(struct gn_http_link *l)
{
    struct gn_tls_cred *cred = NULL;
    enum gn_err err = gn_http_link_cred(&cred, l->client, GN_HTTP_3);
    if (!err)
        err = get_port(l->client);
    if (err) {
        gn_http_link_close(l, err, gn_http_link_cred_why(err));
        return;
    }
    gn_qengine_set_foreign(l->client->quic->port.engine, cred); /* The client certificate may have changed. */
    l->handles++;
    set_busy(l, true);
    l->origin->quic_raced = false;
    l->quic_race_at = gn_time_add(gn_http_turns_now(&l->client->turns), HEAD_START);
    dial_due_quic_addrs(l);
    if (l->state == GN_HTTP_LINK_DIALING)
        gn_uv_quic_pump(l->client->quic->port.driver);
    gn_http_link_unref(l);
}

static void on_connected(struct gn_http_link *l, const struct gn_qengine_event *e)
{
    const struct gn_http_client_config *c = &l->client->config;
    const struct gn_session_config config = {.alloc = c->alloc,
                                             .kick = gn_http_link_kick,
                                             .ctx = l,
                                             .head_max = c->head_max,
                                             .queue_max = c->write_queue_max,
                                             .streams = c->streams_max};
    for (size_t i = l->quic_len; i-- > 0;)
        if (l->quic[i] != e->conn)
            close_quic_attempt(l, i);
    l->at = (struct gn_h3_quic_conn){.quic = l->client->quic->port.engine, .id = e->conn, .now = gn_uv_quic_now};
    const struct gn_h3_quic quic = gn_h3_quic_on(&l->at);
    const enum gn_err err = gn_session_h3(&l->session, &config, &quic);
    if (err) {
        gn_http_link_close(l, err, gn_err_text(err));
        return;
    }
    l->origin->good = e->addr;
    l->origin->quic_failures = 0;
    gn_http_link_ready(l, GN_HTTP_3);
    ping_while_busy(l);
}

static void on_closed(struct gn_http_link *l, const struct gn_qengine_event *e)
{
    for (size_t i = l->quic_len; i-- > 0;)
        if (l->quic[i] == e->conn)
            l->quic[i] = l->quic[--l->quic_len];
    if (l->state == GN_HTTP_LINK_READY) {
        if (e->err == GN_E_TIMEOUT && l->busy > 0)
            gn_http_quic_failed(l->origin); /* QUIC packets are being lost, so fall back to TCP. */
        if (e->err == GN_E_REFUSED) /* The server checks the certificate after the client's handshake has ended. */
            gn_http_link_close(l, GN_E_AUTH,
                               "the server rejected the TLS handshake. It may require a valid client certificate");
        else
            gn_http_link_close(l, GN_E_CLOSED, "the server closed the connection");
        return;
    }
    l->last_err = e->err == GN_E_AUTH ? GN_E_AUTH : GN_E_UNREACHABLE;
    gn_eyeballs_fail(&l->eyeballs, gn_http_turns_now(&l->client->turns));
    dial_due_quic_addrs(l);
}

static void handle_link_event(struct gn_http_link *l, const struct gn_qengine_event *e)
{
    l->heard_at = gn_http_turns_now(&l->client->turns);
    l->moved_at = l->heard_at;
    if (e->type == GN_QENGINE_CONNECTED) {
        on_connected(l, e);
    } else if (e->type == GN_QENGINE_CLOSED) {
        on_closed(l, e);
    } else if (l->session) {
        gn_session_h3_event(l->session, e);
        if (l->state == GN_HTTP_LINK_READY)
            gn_http_link_kick(l);
    }
}

static void on_event(void *owner, const struct gn_qengine_event *e)
{
    struct gn_http_link *l = e->conn_user;
    (void)owner;
    if (!l)
        return;
    l->handles++;
    handle_link_event(l, e);
    gn_http_link_unref(l);
}

static void run_quic_link_turn(struct gn_http_link *l)
{
    gn_session_h3_write(l->session);
    l->on_link(l, GN_HTTP_LINK_ROOM, GN_OK, "");
    if (l->state != GN_HTTP_LINK_READY)
        return;
    gn_session_h3_write(l->session);
    gn_uv_quic_pump(l->client->quic->port.driver);
    if (l->state != GN_HTTP_LINK_READY)
        return;
    set_busy(l, l->busy > 0);
    if (l->session->type->is_over(l->session) || (l->dropped && l->busy == 0))
        gn_http_link_close(l, GN_E_CLOSED, "");
    else
        gn_http_turns_set(&l->client->turns, &l->timer,
                          l->busy > 0 ? GN_TIME_NEVER : gn_time_add(l->moved_at, l->client->config.idle_timeout_us));
}

static void take_quic_turn(struct gn_http_link *l)
{
    l->handles++;
    run_quic_link_turn(l);
    gn_http_link_unref(l);
}

static void on_quic_timer(struct gn_http_link *l)
{
    const gn_time_us now = gn_http_turns_now(&l->client->turns);
    if (l->state == GN_HTTP_LINK_READY) {
        if (l->busy == 0)
            gn_http_link_close(l, GN_E_CLOSED, "");
    } else if (now >= l->give_up_at) {
        gn_http_link_close(l, GN_E_TIMEOUT, "cannot connect to the server over QUIC");
    } else {
        l->handles++;
        if (!l->origin->quic_raced && now >= l->quic_race_at) {
            l->origin->quic_raced = true;
            l->on_link(l, GN_HTTP_LINK_ROOM, GN_OK, "");
        }
        if (l->state == GN_HTTP_LINK_DIALING)
            dial_due_quic_addrs(l);
        gn_http_link_unref(l);
    }
}

static gn_time_us quic_unanswered_for(const struct gn_http_link *l)
{
    struct gn_qengine_info info;
    if (gn_qengine_conn_info(l->at.quic, &info, l->at.id) || info.in_flight == 0)
        return 0;
    return gn_time_sub(gn_uv_quic_now(), info.heard_at);
}

enum gn_err gn_http_quic_link(struct gn_http_origin *o, gn_http_link_event_fn *on_link)
{
    static const struct gn_http_link_ops ops = {.dial = dial_quic,
                                                .take_turn = take_quic_turn,
                                                .on_timer = on_quic_timer,
                                                .hang_up = hang_up_quic,
                                                .unanswered_for = quic_unanswered_for};
    return gn_http_link_new(o, &ops, on_link);
}

/* ---- Tracking HTTP/3 support ---- */

static void leave_quic_links(struct gn_http_origin *o)
{
    o->quic_port = 0;
    GN_LIST_FOR (node, &o->links) {
        struct gn_http_link *l = GN_CONTAINER_OF(node, struct gn_http_link, node);
        l->dropped = l->dropped || (l->is_quic && o->version != GN_HTTP_3);
    }
}

void gn_http_quic_drop(struct gn_http_origin *o)
{
    leave_quic_links(o);
    gn_http_quic_failed(o);
}

void gn_http_quic_learn(struct gn_http_origin *o, struct gn_http_headers headers)
{
    struct gn_slice value;
    struct gn_alt_svc alt;
    if (!o->secure || gn_http_headers_one(&value, headers, "alt-svc") || !gn_alt_svc_read(&alt, value))
        return;
    if (alt.port == 0)
        leave_quic_links(o);
    o->quic_port = alt.port;
    o->quic_until = gn_time_add(gn_http_turns_now(&o->client->turns), GN_SECONDS(alt.max_age_s));
}

bool gn_http_quic_is_wanted(const struct gn_http_origin *o)
{
    const gn_time_us now = gn_http_turns_now(&o->client->turns);
    if (o->version == GN_HTTP_3)
        return true;
    return o->version == GN_HTTP_ANY && !o->proxy && o->quic_port != 0 && now < o->quic_until &&
           now >= o->quic_retry_at;
}
