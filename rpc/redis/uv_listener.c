/* rpc/redis/uv_listener.c - accepts Redis connections, and moves bytes between their sockets and sessions. */
#include "rpc/redis/uv_listener.h"

#include <errno.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>
#include <uv.h>

#include "base/minmax.h"
#include "base/os_clock.h"
#include "rpc/redis/scripts/commands.h"
#include "rpc/redis/session.h"
#include "transport/http/uv_http_socket.h"

#define GRACE_S 10U     /* A client has this long to authenticate, and to close the connection after its session. */
#define STALLED_S 60U   /* A client that accepts no output or keepalive probe for this long is disconnected. */
#define DEADLOCK_S 10U  /* A client that accepts no output for this long may be blocked in sending. */
#define ACCEPTS_MAX 64U /* The number of connections that one loop iteration accepts. */
#define SENDS_MAX 64U   /* The number of pieces that one loop iteration sends to a connection. */
/* A pipe closes together with its last command, whereas a client that times out closes later. */
#define PIPE_CLOSE GN_MS(50)
/* Each connection can need milliseconds for a script or a transaction. After this time in one phase of the event loop,
 * the other connections wait in the queue `woken`, so that the node keeps answering its peers. */
#define PHASE_TIME GN_MS(20)

struct gn_redis_listener {
    struct gn_redis_backend backend;
    struct gn_uv_http_server_counters *counters;
    int fd; /* -1 after gn_redis_listener_close. */
    uv_poll_t poll;
    uv_idle_t resume; /* Runs while `woken` is not empty. */
    uv_timer_t tick;
    struct gn_list connections, woken;
    char address[108];
    uint64_t dev, ino; /* These numbers identify the socket file. */
    uint8_t received[65536];
};

struct connection {
    struct gn_list_node node, woken_node;
    struct gn_redis_listener *listener;
    struct gn_redis_session *session;
    int fd, events;
    uv_poll_t poll;
    enum {
        OPEN,
        HALF_CLOSED, /* The client has sent its last command, and may still read. */
        LINGERING,   /* All output is sent. Closing with unread input could destroy the last reply. */
        DROPPED,     /* The connection closes as soon as its session has ended. */
    } state;
    unsigned grace_s, stalled_s;
    gn_time_us received_at;
    bool is_pipe;
    struct gn_rpc_holder holder;
    size_t reserved; /* The bytes of further input that the budget has granted. */
    bool is_throttled;
};

static void on_socket_ready(uv_poll_t *poll, int status, int events);
static void on_resume(uv_idle_t *idle);

/* ---- One connection ---- */

static void wake_connection(void *owner)
{
    struct connection *c = owner;
    if (!gn_list_is_linked(&c->woken_node))
        gn_list_push_back(&c->listener->woken, &c->woken_node);
    (void)uv_idle_start(&c->listener->resume, on_resume);
}

static void drop_connection(struct connection *c)
{
    if (c->state == DROPPED)
        return;
    c->state = DROPPED;
    gn_rpc_budget_withdraw(&c->listener->backend.api->budget, &c->holder);
    gn_redis_session_end(c->session);
    wake_connection(c);
}

/* ---- The budget ---- */

static void disconnect_holder(struct gn_rpc_holder *h)
{
    struct connection *c = GN_CONTAINER_OF(h, struct connection, holder);
    (void)shutdown(c->fd, SHUT_RDWR); /* No reply may follow the discarded output. */
    gn_redis_session_discard_output(c->session);
    drop_connection(c);
}

static void refresh_holder(struct gn_rpc_holder *h)
{
    struct connection *c = GN_CONTAINER_OF(h, struct connection, holder);
    if (c->is_throttled && h->wanted == 0)
        wake_connection(c);
}

static size_t next_input_size(const struct connection *c)
{
    return (size_t)gn_max(gn_redis_session_missing_bytes(c->session), sizeof c->listener->received);
}

static void resume_holder(struct gn_rpc_holder *h, bool is_granted)
{
    struct connection *c = GN_CONTAINER_OF(h, struct connection, holder);
    c->reserved = is_granted ? next_input_size(c) : 0;
    gn_redis_session_end_wait(c->session, is_granted);
    wake_connection(c);
}

/* Returns the number of bytes that may be read now, or 0 if the connection has to wait for its turn. */
static size_t reserve_input(struct connection *c)
{
    struct gn_rpc_budget *budget = &c->listener->backend.api->budget;
    const size_t input = gn_redis_session_input_bytes(c->session);
    if (input < GN_RPC_BUDGET_SMALL && gn_rpc_budget_has_used(budget, 2))
        return GN_RPC_BUDGET_SMALL - input;
    if (input >= GN_RPC_BUDGET_SMALL && c->reserved == 0) {
        if (!gn_rpc_budget_reserve(budget, &c->holder, gn_redis_session_buffer_bytes(c->session) + next_input_size(c)))
            return 0;
        c->reserved = next_input_size(c);
    }
    return sizeof c->listener->received;
}

static void charge_connection(struct connection *c)
{
    struct gn_rpc_budget *budget = &c->listener->backend.api->budget;
    if (gn_redis_session_input_bytes(c->session) < GN_RPC_BUDGET_SMALL) {
        gn_rpc_budget_withdraw(budget, &c->holder);
        c->reserved = 0;
    }
    gn_rpc_budget_hold(budget, &c->holder, gn_redis_session_buffer_bytes(c->session) + c->reserved);
    /* A small session is throttled too, because one pipeline could otherwise produce megabytes of replies. */
    const bool is_throttled = budget->favoured != &c->holder && gn_rpc_budget_is_contended(budget);
    if (c->is_throttled && !is_throttled)
        wake_connection(c);
    c->is_throttled = is_throttled;
    gn_redis_session_throttle(c->session, is_throttled);
}

/* While the budget is contended, a session that has work does not read ahead. */
static bool should_read(const struct connection *c, bool is_busy)
{
    if (c->state == HALF_CLOSED || c->holder.wanted > 0)
        return false;
    if (gn_redis_session_input_bytes(c->session) < GN_RPC_BUDGET_SMALL ||
        !gn_rpc_budget_is_contended(&c->listener->backend.api->budget) ||
        !gn_redis_session_is_authenticated(c->session))
        return gn_redis_session_wants_input(c->session);
    /* A throttled client may be blocked in sending. The attempt to read makes it wait instead of stall. */
    return !is_busy && (c->is_throttled || gn_redis_session_wants_input(c->session));
}

/* ---- Serving a connection ---- */

static void free_connection(uv_handle_t *poll)
{
    struct connection *c = poll->data;
    (void)close(c->fd);
    gn_alloc_free(NULL, c);
}

static void finish_closing(struct gn_redis_listener *l)
{
    if (l->fd < 0 && gn_list_is_empty(&l->connections))
        uv_close((uv_handle_t *)&l->resume, NULL);
}

static void close_connection(struct connection *c)
{
    struct gn_redis_listener *l = c->listener;
    GN_CHECK(l->counters->connections > 0);
    l->counters->connections--;
    l->counters->gone += gn_redis_session_output(c->session)->len > 0;
    gn_redis_session_free(c->session);
    gn_rpc_budget_hold(&l->backend.api->budget, &c->holder, 0);
    gn_list_remove(&c->node);
    gn_list_remove(&c->woken_node);
    uv_close((uv_handle_t *)&c->poll, free_connection);
    finish_closing(l);
}

static void receive_input(struct connection *c)
{
    struct gn_redis_listener *l = c->listener;
    const size_t size = c->state == DROPPED ? 0 : reserve_input(c);
    if (size == 0)
        return;
    const ssize_t len = recv(c->fd, l->received, size, 0);
    if (len > 0) {
        c->received_at = gn_os_clock_now();
        l->counters->bytes_in += (size_t)len;
        gn_rpc_budget_progress(&c->holder, (size_t)len);
        gn_redis_session_receive(c->session, gn_slice_of(l->received, (size_t)len));
        c->reserved = (size_t)gn_min(c->reserved, gn_redis_session_missing_bytes(c->session));
    } else if (len == 0 && c->state == OPEN) {
        c->state = HALF_CLOSED;
        c->is_pipe = gn_os_clock_now() - c->received_at < PIPE_CLOSE;
    } else if (len == 0 || (errno != EAGAIN && errno != EINTR)) {
        drop_connection(c);
    }
}

/* Returns true if the socket has accepted a complete piece. */
static bool send_output(struct connection *c)
{
    const struct gn_slice output = gn_buffer_slice(gn_redis_session_output(c->session));
    const ssize_t len = output.len > 0 ? send(c->fd, output.data, output.len, MSG_NOSIGNAL) : 0;
    if (len > 0) {
        c->listener->counters->bytes_out += (size_t)len;
        c->stalled_s = 0;
        gn_rpc_budget_progress(&c->holder, (size_t)len);
        gn_redis_session_sent(c->session, (size_t)len);
    } else if (len < 0 && errno != EAGAIN && errno != EINTR) {
        drop_connection(c);
    }
    return len > 0 && (size_t)len == output.len;
}

static bool has_client_hung_up(const struct connection *c)
{
    return c->state == HALF_CLOSED || gn_uv_http_socket_has_hung_up(c->fd);
}

static bool has_client_given_up(void *connection)
{
    const struct connection *c = connection;
    return !c->is_pipe && has_client_hung_up(c);
}

/* May close the connection. */
static void serve_connection(struct connection *c)
{
    gn_list_remove(&c->woken_node);
    /* A client that has timed out cannot be distinguished from a half-closed client, and may repeat its commands. */
    if (gn_redis_session_has_waited(c->session) && has_client_hung_up(c))
        gn_redis_session_abandon(c->session);
    charge_connection(c);
    const enum gn_redis_state state = gn_redis_session_run(c->session);
    for (unsigned i = 0; i < SENDS_MAX && send_output(c); i++)
        continue;
    const bool has_output = gn_redis_session_output(c->session)->len > 0;
    charge_connection(c);
    if (c->state == DROPPED && state == GN_REDIS_ENDED) {
        close_connection(c);
        return;
    }
    if (c->state == HALF_CLOSED && state == GN_REDIS_WAITING)
        wake_connection(c);
    if (c->state == HALF_CLOSED && !has_output && state != GN_REDIS_COMMITTING && !gn_list_is_linked(&c->woken_node))
        drop_connection(c);
    if (c->state == OPEN && !has_output && state == GN_REDIS_ENDED) {
        (void)shutdown(c->fd, SHUT_WR);
        c->state = LINGERING;
    }
    const bool reads = should_read(c, state != GN_REDIS_READY || gn_list_is_linked(&c->woken_node));
    if (state == GN_REDIS_COMMITTING || (!has_output && (!reads || state != GN_REDIS_READY)))
        gn_rpc_budget_progress(&c->holder, SIZE_MAX);
    const int events = c->state == DROPPED ? 0 : (reads ? UV_READABLE : 0) | (has_output ? UV_WRITABLE : 0);
    if (events != c->events)
        (void)uv_poll_start(&c->poll, events, on_socket_ready);
    c->events = events;
}

/* The socket is not read meanwhile, because only serve_connection limits the input. */
static void postpone_connection(struct connection *c)
{
    charge_connection(c);
    c->events = 0;
    (void)uv_poll_stop(&c->poll);
    wake_connection(c);
}

static void on_socket_ready(uv_poll_t *poll, int status, int events)
{
    struct connection *c = poll->data;
    const gn_time_us phase_end = GN_MS(uv_now(poll->loop)) + PHASE_TIME;
    if (status < 0)
        drop_connection(c);
    else if (events & UV_READABLE)
        receive_input(c);
    if (gn_os_clock_now() > phase_end)
        postpone_connection(c);
    else
        serve_connection(c);
}

static void on_resume(uv_idle_t *idle)
{
    struct gn_redis_listener *l = idle->data;
    const struct gn_list_node *last = gn_list_last(&l->woken);
    const gn_time_us phase_end = gn_os_clock_now() + PHASE_TIME;
    (void)uv_idle_stop(idle);
    /* A connection that is woken again waits for the next loop iteration. */
    for (struct gn_list_node *n = NULL; n != last && (n = gn_list_first(&l->woken));) {
        serve_connection(GN_CONTAINER_OF(n, struct connection, woken_node));
        if (gn_os_clock_now() > phase_end && !gn_list_is_empty(&l->woken)) {
            (void)uv_idle_start(idle, on_resume);
            return;
        }
    }
}

/* ---- Accepting ---- */

static bool make_room(struct gn_redis_listener *l)
{
    if (l->counters->connections < l->backend.api->config.connections_max)
        return true;
    GN_LIST_FOR (n, &l->connections) {
        struct connection *c = GN_CONTAINER_OF(n, struct connection, node);
        if (c->state != DROPPED && !gn_redis_session_is_authenticated(c->session)) {
            drop_connection(c);
            return true;
        }
    }
    return false;
}

/* Takes `fd`. */
static void open_connection(struct gn_redis_listener *l, int fd)
{
    static const char refusal[] = "-ERR max number of clients reached\r\n";
    struct connection *c = make_room(l) ? gn_alloc_zeroed(NULL, 1, sizeof *c) : NULL;
    if (!c || uv_poll_init(l->poll.loop, &c->poll, fd) != 0) {
        (void)!send(fd, refusal, strlen(refusal), MSG_NOSIGNAL | MSG_DONTWAIT);
        (void)close(fd);
        gn_alloc_free(NULL, c);
        return;
    }
    c->listener = l;
    c->fd = fd;
    c->holder =
        (struct gn_rpc_holder){.disconnect = disconnect_holder, .refresh = refresh_holder, .resume = resume_holder};
    c->poll.data = c;
    c->session = gn_redis_session_new(&l->backend, wake_connection, has_client_given_up, c);
    if (!c->session) {
        uv_close((uv_handle_t *)&c->poll, free_connection);
        return;
    }
    if (l->address[0] != '/') {
        (void)setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &(int){1}, sizeof(int));
        gn_uv_http_socket_probe(fd, STALLED_S, false);
    }
    gn_list_push_back(&l->connections, &c->node);
    l->counters->connections++;
    serve_connection(c);
}

static void on_acceptable(uv_poll_t *poll, int status, int events)
{
    struct gn_redis_listener *l = poll->data;
    (void)status;
    (void)events;
    for (unsigned i = 0; i < ACCEPTS_MAX; i++) {
        const int fd = accept4(l->fd, NULL, NULL, SOCK_CLOEXEC | SOCK_NONBLOCK);
        if (fd < 0 && errno != EAGAIN && errno != EINTR && errno != ECONNABORTED)
            (void)uv_poll_stop(poll); /* The process lacks descriptors or memory, so the next tick tries again. */
        if (fd < 0)
            return;
        open_connection(l, fd);
    }
}

static void on_second(uv_timer_t *timer)
{
    struct gn_redis_listener *l = timer->data;
    if (!uv_is_active((uv_handle_t *)&l->poll))
        (void)uv_poll_start(&l->poll, UV_READABLE, on_acceptable);
    GN_LIST_FOR (n, &l->connections) {
        struct connection *c = GN_CONTAINER_OF(n, struct connection, node);
        c->grace_s = c->state == LINGERING || !gn_redis_session_is_authenticated(c->session) ? c->grace_s + 1U : 0;
        c->stalled_s += c->holder.wanted == 0 && gn_redis_session_output(c->session)->len > 0;
        if (c->stalled_s > DEADLOCK_S)
            gn_redis_session_break_deadlock(c->session);
        if (c->grace_s > GRACE_S || c->stalled_s > STALLED_S) {
            l->counters->timeouts++;
            drop_connection(c);
        }
        wake_connection(c); /* An idle session must also notice a revoked token or a hangup. */
    }
}

/* ---- Lifetime ---- */

static enum gn_err open_socket(struct gn_redis_listener *l, const char *address)
{
    struct gn_addr addr, bound;
    (void)snprintf(l->address, sizeof l->address, "%s", address);
    if (address[0] == '/')
        return gn_uv_http_socket_unix(&l->fd, &l->dev, &l->ino, address);
    enum gn_err err = gn_addr_parse(&addr, address, strlen(address));
    if (!err)
        err = gn_uv_http_socket_tcp(&l->fd, &bound, &addr, false);
    if (err)
        return err;
    gn_addr_print(l->address, &bound);
    if (!gn_addr_is_loopback(&bound))
        GN_LOG(
            l->backend.api->config.log, GN_LOG_WARN, "redis.clear_text", GN_F_STR("redis", l->address),
            GN_F_STR(
                "hint",
                "the Redis protocol is not encrypted, so anyone who can see the traffic can read tokens and values"));
    return GN_OK;
}

static void close_socket(struct gn_redis_listener *l)
{
    if (l->address[0] == '/')
        gn_uv_http_socket_remove(l->address, l->dev, l->ino);
    (void)close(l->fd);
    l->fd = -1;
}

enum gn_err gn_redis_listener_new(struct gn_redis_listener **out, struct gn_rpc_server *api, const char *address,
                                  const char *default_space, bool is_primary)
{
    struct gn_redis_listener *l = gn_alloc_zeroed(NULL, 1, sizeof *l);
    *out = NULL;
    if (!l)
        return GN_E_NO_MEMORY;
    gn_redis_backend_init(&l->backend, api, default_space, is_primary);
    enum gn_err err = open_socket(l, address);
    if (!err && uv_poll_init(api->config.loop, &l->poll, l->fd) != 0) {
        close_socket(l);
        err = GN_E_SYSTEM;
    }
    if (err) {
        gn_alloc_free(NULL, l);
        return err;
    }
    l->counters = &api->redis;
    gn_list_init(&l->connections);
    gn_list_init(&l->woken);
    (void)uv_idle_init(api->config.loop, &l->resume);
    (void)uv_timer_init(api->config.loop, &l->tick);
    l->poll.data = l->resume.data = l->tick.data = l;
    (void)uv_timer_start(&l->tick, on_second, 0, 1000);
    *out = l;
    return GN_OK;
}

const char *gn_redis_listener_address(const struct gn_redis_listener *l)
{
    return l->address;
}

void gn_redis_listener_close(struct gn_redis_listener *l)
{
    if (!l || l->fd < 0)
        return;
    uv_close((uv_handle_t *)&l->poll, NULL);
    uv_close((uv_handle_t *)&l->tick, NULL);
    close_socket(l);
    GN_LIST_FOR (n, &l->connections)
        drop_connection(GN_CONTAINER_OF(n, struct connection, node));
    finish_closing(l);
}

void gn_redis_listener_free(struct gn_redis_listener *l)
{
    GN_CHECK(!l || (l->fd < 0 && gn_list_is_empty(&l->connections)));
    if (l)
        gn_redis_scripts_free(l->backend.scripts);
    gn_alloc_free(NULL, l);
}
