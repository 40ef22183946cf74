/* transport/http/client/uv_http_link.c - one client connection, which moves bytes between the socket, TLS and the
 * HTTP session. */
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>

#include "base/check.h"
#include "base/os_io.h"
#include "transport/http/client/uv_http_state.h"
#include "transport/http/uv_http_socket.h"
#include "transport/tls/tls_cred.h"
#include <ghostnet/http.h>

#define FLIGHT_MAX 65536U          /* Maximum bytes to take from the session for one libuv write. */
#define PROBE_AFTER GN_SECONDS(15) /* Send an HTTP/2 PING after this much silence during a request. */
#define CHECK_EVERY GN_SECONDS(5)  /* The interval between the checks of a silent HTTP/2 connection. */
#define PING_TIMEOUT GN_SECONDS(5) /* A PING is overdue if the server sends nothing in this time. */
#define VANISHED_MS 19000U         /* The first check after an unacknowledged PING finds this time exceeded. */

static const struct gn_alloc *alloc_of(const struct gn_http_link *l)
{
    return l->client->config.alloc;
}

static bool is_open(const struct gn_http_link *l)
{
    return l->state == GN_HTTP_LINK_TUNNELING || l->state == GN_HTTP_LINK_HANDSHAKING || l->state == GN_HTTP_LINK_READY;
}

enum gn_err gn_http_link_cred(struct gn_tls_cred **out, struct gn_http_client *c, enum gn_http_version version)
{
    const char *const *names;
    size_t len = gn_http_alpn(&names);
    const struct gn_tls_cred_config config = {
        .alloc = c->config.alloc,
        .certs = &c->cert,
        .certs_len = c->cert.chain.len > 0,
        .trust = c->config.trust,
        .insecure = c->config.insecure,
        .alpn = version == GN_HTTP_1 ? names + len - 1 : names,
        .alpn_len = version == GN_HTTP_ANY ? len : 1,
    };
    enum gn_err err = c->creds[version] ? GN_OK : gn_tls_cred_new(&c->creds[version], &config);
    *out = c->creds[version];
    return err;
}

const char *gn_http_link_cred_why(enum gn_err err)
{
    return err == GN_E_NOT_FOUND ? "no CA certificates were found: install the package ca-certificates"
                                 : gn_err_text(err);
}

/* ---- Closing ---- */

static void free_link(struct gn_http_link *l)
{
    struct gn_http_client *c = l->client;
    GN_CHECK(l->busy == 0);
    gn_list_remove(&l->turn.node);
    gn_http_turns_cancel(&c->turns, &l->timer);
    if (l->session)
        l->session->type->free(l->session);
    gn_tls_free(l->tls);
    if (l->tunnel.alloc)
        gn_h1_fini(&l->tunnel);
    gn_buffer_fini(&l->out, c->config.alloc);
    gn_buffer_fini(&l->flight, c->config.alloc);
    c->detached_len -= l->detached;
    gn_alloc_free(c->config.alloc, l);
    c->links_len--;
    c->part_closed(c);
}

void gn_http_link_unref(struct gn_http_link *l)
{
    l->handles--;
    if (l->state == GN_HTTP_LINK_CLOSED && l->handles == 0)
        free_link(l);
}

/* Saves the TLS session ticket, which shortens the next handshake with this origin. */
static void keep_ticket(struct gn_http_link *l)
{
    struct gn_http_origin *o = l->origin;
    if (!l->tls || !l->used)
        return;
    if (!o->ticket)
        o->ticket = gn_alloc_zeroed(alloc_of(l), 1, GN_TLS_TICKET_MAX);
    if (o->ticket)
        o->ticket_len = gn_tls_ticket(l->tls, o->ticket, GN_TLS_TICKET_MAX);
}

/* Sends close_notify (RFC 8446 section 6.1) if the socket accepts it immediately. */
static void send_close_alert(struct gn_http_link *l)
{
    if (!l->tls || l->state != GN_HTTP_LINK_READY || l->send_broken || l->flight.len > 0)
        return;
    gn_tls_close(l->tls);
    struct gn_slice out = gn_tls_out(l->tls);
    uintptr_t data = (uintptr_t)out.data; /* The cast drops const. libuv does not modify the data. */
    uv_buf_t buf = uv_buf_init((char *)data, (unsigned)out.len);
    (void)uv_try_write(&l->socket->u.stream, &buf, 1);
}

void gn_http_link_close(struct gn_http_link *l, enum gn_err err, const char *why)
{
    struct gn_http_origin *o = l->origin;
    bool was_ready = l->state == GN_HTTP_LINK_READY;
    if (l->state == GN_HTTP_LINK_CLOSED)
        return;
    GN_CHECK(o);
    keep_ticket(l);
    send_close_alert(l);
    l->state = GN_HTTP_LINK_CLOSED;
    gn_list_remove(&l->node);
    o->links_len -= !l->detached;
    gn_http_turns_cancel(&l->client->turns, &l->timer);
    l->handles++; /* Hold a reference, so that the connection is not freed before this function ends. */
    gn_http_dial_close_tries(l);
    if (l->socket)
        gn_http_dial_close_socket(l->socket);
    l->socket = NULL;
    if (l->is_quic)
        l->ops->hang_up(l);
    /* Hold a reference, so that the origin (the server's connection pool) is not freed during the callbacks. */
    o->transfers++;
    l->close_reason = why;
    if (l->session)
        l->session->type->eof(l->session, err, l->clean);
    l->close_reason = NULL;
    l->on_link(l, was_ready ? GN_HTTP_LINK_LOST : GN_HTTP_LINK_FAILED, err, why);
    o->transfers--;
    l->origin = NULL;
    gn_http_link_unref(l);
}

/* ---- Sending ---- */

static void flush_link(struct gn_http_link *l);

static void run_link_turn(struct gn_http_turn *t);

static void on_write(uv_write_t *req, int status)
{
    struct gn_http_link *l = GN_CONTAINER_OF(req, struct gn_http_link, write);
    gn_buffer_clear(&l->flight, alloc_of(l));
    if (!is_open(l))
        return;
    if (status != 0) {
        /* Sending failed, but keep reading, because the server may already have sent a response such as 413. */
        l->send_broken = true;
        return;
    }
    l->moved_at = gn_http_turns_now(&l->client->turns);
    run_link_turn(&l->turn);
}

/* Moves the pending TLS output to l->flight. Returns false if memory runs out. */
static bool take_encrypted(struct gn_http_link *l)
{
    struct gn_slice out = gn_tls_out(l->tls);
    if (!gn_buffer_append(&l->flight, alloc_of(l), out.data, out.len))
        return false;
    gn_tls_sent(l->tls, out.len);
    return true;
}

static bool fill_flight(struct gn_http_link *l)
{
    struct gn_buffer *plain = l->tls ? &l->out : &l->flight;
    if (l->state == GN_HTTP_LINK_TUNNELING) {
        struct gn_buffer spare = l->flight; /* Swap the buffers to send the CONNECT request to the proxy. */
        l->flight = l->out;
        l->out = spare;
        return true;
    }
    if (l->session && l->session->type->take(l->session, plain, FLIGHT_MAX))
        return false;
    if (!l->tls)
        return true;
    if (l->out.len > 0 && gn_tls_write(l->tls, gn_buffer_slice(&l->out)))
        return false;
    gn_buffer_clear(&l->out, alloc_of(l));
    return take_encrypted(l);
}

static void flush_link(struct gn_http_link *l)
{
    if (!is_open(l) || l->flight.len > 0 || l->send_broken)
        return;
    if (!fill_flight(l)) {
        gn_http_link_close(l, GN_E_NO_MEMORY, gn_err_text(GN_E_NO_MEMORY));
        return;
    }
    if (!is_open(l) || l->flight.len == 0) /* A callback of the session may have closed the connection. */
        return;
    uv_buf_t buf = uv_buf_init((char *)l->flight.data + l->flight.at, (unsigned)l->flight.len);
    if (uv_write(&l->write, &l->socket->u.stream, &buf, 1, on_write) != 0) {
        gn_buffer_clear(&l->flight, alloc_of(l));
        l->send_broken = true;
    }
}

/* ---- Receiving ---- */

static void on_read(uv_stream_t *stream, ssize_t n, const uv_buf_t *buf);

static void on_alloc(uv_handle_t *handle, size_t suggested, uv_buf_t *buf)
{
    struct gn_http_socket *s = handle->data;
    (void)suggested;
    *buf = uv_buf_init((char *)s->link->client->read_buffer, GN_HTTP_READ_MAX);
}

static void start_or_stop_reading(struct gn_http_link *l)
{
    bool wanted = !l->session || l->session->type->wants_read(l->session);
    if (wanted && !l->reading)
        l->reading = uv_read_start(&l->socket->u.stream, on_alloc, on_read) == 0;
    else if (!wanted && l->reading)
        l->reading = uv_read_stop(&l->socket->u.stream) != 0;
}

void gn_http_link_ready(struct gn_http_link *l, enum gn_http_version version)
{
    l->version = version;
    l->origin->negotiated = version;
    l->origin->may_be_paused = false;
    l->state = GN_HTTP_LINK_READY;
    l->client->counters.connects++;
    gn_http_turns_later(&l->client->turns, &l->turn);
}

static void become_ready(struct gn_http_link *l, enum gn_http_version version)
{
    const struct gn_http_client_config *c = &l->client->config;
    const struct gn_session_config config = {
        .alloc = c->alloc,
        .kick = gn_http_link_kick,
        .ctx = l,
        .head_max = c->head_max,
        .queue_max = c->write_queue_max,
        .streams = c->streams_max,
        .window_growth = &l->client->window_growth,
    };
    enum gn_err err = version == GN_HTTP_2 ? gn_session_h2(&l->session, &config) : gn_session_h1(&l->session, &config);
    if (err) {
        gn_http_link_close(l, err, gn_err_text(err));
        return;
    }
    gn_http_link_ready(l, version);
}

/* Starts the HTTP version that ALPN selected in the TLS handshake. */
static void on_opened(struct gn_http_link *l)
{
    struct gn_tls_info info;
    gn_tls_info(l->tls, &info);
    GN_CHECK(l->origin); /* l->origin is NULL only after the connection has closed. */
    bool two = gn_http_slice_is(info.alpn, "h2");
    if (!two && l->origin->version == GN_HTTP_2)
        gn_http_link_close(l, GN_E_UNSUPPORTED, "the server does not support HTTP/2");
    else
        become_ready(l, two ? GN_HTTP_2 : GN_HTTP_1);
}

static void tls_failed(struct gn_http_link *l, const struct gn_tls_event *ev)
{
    char why[GN_HTTP_WHY_MAX];
    bool handshaking = l->state == GN_HTTP_LINK_HANDSHAKING || ev->is_rejected;
    (void)snprintf(why, sizeof why, "%.80s: %.100s", l->origin->name, ev->reason);
    l->send_broken = false;
    flush_link(l); /* Send the TLS alert. libuv writes immediately if the socket has space. */
    gn_http_link_close(l, handshaking ? GN_E_AUTH : GN_E_MALFORMED, why);
}

static void read_tls(struct gn_http_link *l, struct gn_slice in)
{
    struct gn_tls_event ev;
    do {
        gn_tls_read(l->tls, &ev, &in);
        switch (ev.type) {
        case GN_TLS_MORE:
            return;
        case GN_TLS_OPENED:
            on_opened(l);
            break;
        case GN_TLS_DATA:
            l->session->type->read(l->session, ev.data, l->heard_at / 1000);
            break;
        case GN_TLS_CLOSED:
            l->clean = true;
            gn_http_link_close(l, GN_E_CLOSED, "the server closed the connection");
            return;
        case GN_TLS_FAILED:
            tls_failed(l, &ev);
            return;
        }
    } while (is_open(l));
}

/* Starts TLS, or the HTTP session for a plaintext origin, once the socket or proxy tunnel is open. */
static void open_link(struct gn_http_link *l)
{
    struct gn_http_origin *o = l->origin;
    struct gn_tls_cred *cred;
    l->state = GN_HTTP_LINK_HANDSHAKING;
    if (!o->secure) {
        become_ready(l, o->version == GN_HTTP_2 ? GN_HTTP_2 : GN_HTTP_1);
        return;
    }
    gn_http_turns_set(&l->client->turns, &l->timer, l->give_up_at);
    enum gn_err err = gn_http_link_cred(&cred, l->client, o->version);
    /* A resumed session would keep the identity of a client certificate that has been replaced since. */
    const size_t ticket_len = l->client->cert.chain.len > 0 ? 0 : o->ticket_len;
    if (!err)
        err = gn_tls_new(&l->tls, cred, o->tls_name, gn_slice_of(o->ticket, ticket_len));
    if (err) {
        gn_http_link_close(l, err, gn_http_link_cred_why(err));
        return;
    }
    read_tls(l, gn_slice_of(NULL, 0));
    if (is_open(l))
        run_link_turn(&l->turn);
}

static void read_proxy_response(struct gn_http_link *l, struct gn_slice in)
{
    char why[GN_HTTP_WHY_MAX];
    enum gn_err err = gn_http_proxy_read(l, why, in);
    if (!err)
        open_link(l);
    else if (err != GN_E_AGAIN)
        gn_http_link_close(l, err, why);
}

static void on_read(uv_stream_t *stream, ssize_t n, const uv_buf_t *buf)
{
    struct gn_http_socket *s = stream->data;
    struct gn_http_link *l = s->link;
    if (n == 0 || !is_open(l))
        return;
    if (n < 0) {
        l->clean = l->clean || (n == UV_EOF && !l->tls);
        gn_http_link_close(l, GN_E_CLOSED, "the server closed the connection");
        return;
    }
    l->heard_at = gn_http_turns_now(&l->client->turns);
    l->moved_at = l->heard_at;
    l->ping_due_at = GN_TIME_NEVER;
    if (l->state == GN_HTTP_LINK_TUNNELING)
        read_proxy_response(l, gn_slice_of(buf->base, (size_t)n));
    else if (l->tls)
        read_tls(l, gn_slice_of(buf->base, (size_t)n));
    else
        l->session->type->read(l->session, gn_slice_of(buf->base, (size_t)n), l->heard_at / 1000);
    if (is_open(l))
        run_link_turn(&l->turn);
}

/* ---- Signs of life ---- */

/* Only `is_broken` is set if the connection has no TCP socket. */
static struct gn_uv_http_socket_delivery link_delivery(const struct gn_http_link *l)
{
    uv_os_fd_t fd;
    if (!l->socket || l->origin->is_unix || uv_fileno(&l->socket->u.handle, &fd) != 0)
        return (struct gn_uv_http_socket_delivery){.is_broken = true};
    return gn_uv_http_socket_delivery(fd);
}

gn_time_us gn_http_link_moved_at(const struct gn_http_link *l)
{
    const struct gn_uv_http_socket_delivery delivery = link_delivery(l);
    const gn_time_us now = gn_http_turns_now(&l->client->turns);
    return gn_time_max(l->moved_at, delivery.is_broken ? 0 : gn_time_sub(now, GN_MS(delivery.quiet_ms)));
}

uint64_t gn_http_link_backlog(const struct gn_http_link *l)
{
    return l->socket ? uv_stream_get_write_queue_size(&l->socket->u.stream) + link_delivery(l).unacknowledged : 0;
}

bool gn_http_link_is_alive(const struct gn_http_link *l)
{
    uint8_t byte;
    uv_os_fd_t fd;
    if (l->send_broken || uv_fileno(&l->socket->u.handle, &fd) != 0)
        return false;
    ssize_t n = recv(fd, &byte, 1, MSG_PEEK | MSG_DONTWAIT);
    if (n > 0)
        /* Unread bytes on an idle connection can be TLS session tickets or HTTP/2 settings. A plaintext HTTP/1.1
         * server sends nothing without a request. */
        return (l->tls || l->version == GN_HTTP_2) && !link_delivery(l).is_finished;
    return n < 0 && (errno == EAGAIN || errno == EINTR);
}

static void send_ping(struct gn_http_link *l, gn_time_us now)
{
    l->ping_due_at = gn_time_min(l->ping_due_at, gn_time_add(now, PING_TIMEOUT));
    l->session->type->probe(l->session);
}

/* A load balancer that has lost the server still acknowledges each request, so only a PING reveals the loss. */
void gn_http_link_add_request(struct gn_http_link *l)
{
    const gn_time_us now = gn_http_turns_now(&l->client->turns);
    l->busy++;
    if (l->version == GN_HTTP_2 && l->ping_due_at == GN_TIME_NEVER && gn_time_sub(now, l->heard_at) >= CHECK_EVERY)
        send_ping(l, now);
}

/* ---- Timeouts ---- */

/* Sets the idle or PING timer. An idle connection is unreferenced so that it does not keep the event loop running. */
static void set_timer(struct gn_http_link *l)
{
    struct gn_http_client *c = l->client;
    gn_time_us due = GN_TIME_NEVER;
    if (l->busy == 0) {
        uv_unref(&l->socket->u.handle);
        due = gn_time_add(l->moved_at, c->config.idle_timeout_us);
    } else {
        uv_ref(&l->socket->u.handle);
        if (l->version == GN_HTTP_2)
            due = gn_time_add(gn_time_max(l->heard_at, l->checked_at), CHECK_EVERY);
    }
    gn_http_turns_set(&c->turns, &l->timer, l->detached ? due : gn_time_min(due, l->ping_due_at));
}

/* A busy server may respond late to a PING, but its kernel acknowledges the PING in time. An overdue response therefore
 * only diverts new requests, and a missing acknowledgement ends the running requests too. */
static void check_silent_link(struct gn_http_link *l)
{
    l->has_vanished = link_delivery(l).unanswered_ms >= VANISHED_MS;
    if (l->has_vanished) {
        gn_http_link_close(l, GN_E_CLOSED, "the connection was lost: the server no longer acknowledges data");
        return;
    }
    l->checked_at = gn_http_turns_now(&l->client->turns);
    if (l->checked_at >= l->ping_due_at && !l->detached) {
        l->dropped = true;
        gn_http_link_detach(l);
        gn_http_link_kick(l);
    }
    /* Half an interval allows for the rounding of the kernel's clock. */
    if (gn_time_sub(l->checked_at, gn_time_max(l->probed_at, gn_http_link_moved_at(l))) >=
        PROBE_AFTER - CHECK_EVERY / 2) {
        l->probed_at = l->checked_at;
        send_ping(l, l->checked_at);
    }
    set_timer(l);
}

static void on_link_timer(struct gn_http_timer *timer)
{
    struct gn_http_link *l = GN_CONTAINER_OF(timer, struct gn_http_link, timer);
    if (l->is_quic && l->quic_len > 0) {
        l->ops->on_timer(l);
    } else if (l->state == GN_HTTP_LINK_DIALING) {
        gn_http_dial_on_timer(l);
    } else if (l->state == GN_HTTP_LINK_TUNNELING) {
        gn_http_link_close(l, GN_E_TIMEOUT, "the proxy did not open the tunnel in time");
    } else if (l->state == GN_HTTP_LINK_HANDSHAKING) {
        gn_http_link_close(l, GN_E_TIMEOUT, "the server did not finish the TLS handshake in time");
    } else if (l->busy == 0) {
        gn_http_link_close(l, GN_E_CLOSED, "");
    } else {
        check_silent_link(l);
    }
}

/* ---- Deferred work ---- */

static void run_link_turn(struct gn_http_turn *t)
{
    struct gn_http_link *l = GN_CONTAINER_OF(t, struct gn_http_link, turn);
    if (l->state == GN_HTTP_LINK_DIALING) {
        gn_os_io_reserve_standard_streams();
        enum gn_err err = gn_http_dial(l);
        if (err)
            gn_http_link_close(l, err, gn_err_text(err));
        return;
    }
    if (l->is_quic) {
        if (l->state == GN_HTTP_LINK_READY)
            l->ops->take_turn(l);
        return;
    }
    if (l->state == GN_HTTP_LINK_READY) {
        l->session->type->room(l->session);
        l->on_link(l, GN_HTTP_LINK_ROOM, GN_OK, "");
    }
    flush_link(l);
    if (!is_open(l))
        return;
    start_or_stop_reading(l);
    if (l->state != GN_HTTP_LINK_READY)
        return;
    bool done = l->session->type->is_over(l->session) || (l->send_broken && l->busy == 0);
    if ((done && l->flight.len == 0) || (l->dropped && l->busy == 0))
        gn_http_link_close(l, GN_E_CLOSED, "");
    else
        set_timer(l);
}

void gn_http_link_kick(void *link)
{
    struct gn_http_link *l = link;
    gn_http_turns_later(&l->client->turns, &l->turn);
}

/* ---- Setup ---- */

static void use_socket(struct gn_http_link *l)
{
    l->heard_at = gn_http_turns_now(&l->client->turns);
    l->moved_at = l->heard_at;
    if (!l->origin->tunnels) {
        open_link(l);
        return;
    }
    l->state = GN_HTTP_LINK_TUNNELING;
    gn_http_turns_set(&l->client->turns, &l->timer, l->give_up_at);
    enum gn_err err = gn_http_proxy_request(l);
    if (err)
        gn_http_link_close(l, err, gn_err_text(err));
    else
        run_link_turn(&l->turn);
}

static void on_dial(struct gn_http_link *l, enum gn_http_dial_event event, const char *why)
{
    switch (event) {
    case GN_HTTP_DIAL_FOUND:
        l->ops->dial(l);
        break;
    case GN_HTTP_DIAL_CONNECTED:
        use_socket(l);
        break;
    case GN_HTTP_DIAL_FAILED:
        gn_http_link_close(l, l->last_err, why);
        break;
    case GN_HTTP_DIAL_RELEASED:
        gn_http_link_unref(l);
        break;
    }
}

enum gn_err gn_http_link_new(struct gn_http_origin *o, const struct gn_http_link_ops *ops,
                             gn_http_link_event_fn *on_link)
{
    struct gn_http_client *c = o->client;
    struct gn_http_link *l = gn_alloc_zeroed(c->config.alloc, 1, sizeof *l);
    if (!l)
        return GN_E_NO_MEMORY;
    l->client = c;
    l->origin = o;
    l->ops = ops;
    l->is_quic = ops != NULL;
    l->on_link = on_link;
    l->on_dial = on_dial;
    l->turn.run = run_link_turn;
    l->timer.fire = on_link_timer;
    l->heard_at = gn_http_turns_now(&c->turns);
    l->moved_at = l->heard_at;
    l->ping_due_at = GN_TIME_NEVER;
    gn_list_init(&l->tries);
    gn_list_push_back(&o->links, &l->node);
    o->links_len++;
    c->links_len++;
    /* Connect later, from the event loop, so that a failure callback does not run inside the calling function. */
    gn_http_turns_later(&c->turns, &l->turn);
    return GN_OK;
}

void gn_http_link_detach(struct gn_http_link *l)
{
    l->detached = true;
    gn_list_remove(&l->node);
    gn_list_push_back(&l->origin->detached, &l->node);
    l->origin->links_len--;
    l->client->detached_len++;
    l->on_link(l, GN_HTTP_LINK_DETACHED, GN_OK, "");
}

void gn_http_link_free_all(struct gn_http_client *c)
{
    GN_LIST_FOR (at, &c->origins) {
        struct gn_http_origin *o = GN_CONTAINER_OF(at, struct gn_http_origin, node);
        struct gn_list_node *node;
        while ((node = gn_list_first(gn_list_is_empty(&o->links) ? &o->detached : &o->links)) != NULL)
            gn_http_link_close(GN_CONTAINER_OF(node, struct gn_http_link, node), GN_E_CANCELLED, "");
    }
}
