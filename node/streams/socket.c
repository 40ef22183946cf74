/* node/streams/socket.c - reads and writes the local socket that a stream to a peer is connected to.
 *
 * The socket is polled directly instead of through a libuv stream. libuv reports a write error in a later callback,
 * and a read before that callback would mistake a reset connection for a normal end of file.
 */
#include "node/streams/socket.h"

#include <errno.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <stdio.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include "base/os_clock.h"
#include "transport/udp/os_sockaddr.h"

#define READ_BYTES 65536U
/* Maximum number of reads per poll event, so that one busy socket does not delay the others. */
#define READS_PER_EVENT 4U
/* Maximum number of reads from a failed socket. They can empty the largest receive buffer that Linux uses by default.
 */
#define LAST_READS_MAX 512U
#define CHECK_INTERVAL GN_MS(900)
/* Time for which a stream outlives its closed socket. Linux keeps a closed TCP connection for the same time. */
#define CLOSED_TIMEOUT GN_SECONDS(60)

struct local_socket {
    uv_poll_t poll;
    const struct gn_alloc *alloc;
    struct gn_bridge *bridge;
    const struct gn_bridge_socket_watcher *watcher; /* NULL unless `fd` is one end of a socket pair. */
    void *watcher_data;
    int fd;
    int events;                      /* The events that `poll` is waiting for. */
    int error;                       /* The errno value with which the socket has failed, or 0. */
    struct gn_service_target target; /* The destination of an inbound stream, and otherwise zero. */
    gn_time_us checked_at, eof_at;
    bool connecting;
    bool queued;  /* True while the backlog of the Unix target is full. */
    bool busy;    /* True if the last read filled its buffer, so that the next read is likely to be large. */
    bool blocked; /* True if the last write was incomplete because the socket's send buffer was full. */
};

/* A buffer that QUIC sends from directly, and that is freed when the peer has acknowledged its data. */
struct block {
    struct gn_link_lend lend;
    const struct gn_alloc *alloc;
    uint8_t data[READ_BYTES];
};

void gn_bridge_socket_reset_on_close(int fd, bool reset)
{
    const struct linger linger = {.l_onoff = reset, .l_linger = 0};
    (void)setsockopt(fd, SOL_SOCKET, SO_LINGER, &linger, sizeof linger);
}

static bool is_aborted(const struct local_socket *s)
{
    return s->watcher && s->watcher->is_aborted(s->watcher_data);
}

/* Sends the data that the program wrote before its socket failed, and then fails the stream. */
static void fail(struct local_socket *s, int error)
{
    char why[GN_BRIDGE_WHY_MAX];
    uint8_t data[READ_BYTES];
    struct gn_bridge *b = s->bridge;
    ssize_t len = 1;
    s->error = error;
    if (is_aborted(s)) {
        gn_bridge_abort(b, GN_E_CANCELLED, "the local program aborted the stream");
        return;
    }
    for (unsigned i = 0; i < LAST_READS_MAX && len > 0 && b->link && b->outgoing == GN_BRIDGE_FLOWING; i++) {
        len = recv(s->fd, data, sizeof data, 0);
        /* A failed socket always reports end of file. Only EPIPE shows that the program has really sent FIN. */
        if (len > 0 || (len == 0 && error == EPIPE))
            gn_bridge_send(b, gn_slice_of(data, (size_t)len), len == 0);
    }
    (void)snprintf(why, sizeof why, "the local connection failed: %s", uv_strerror(-error));
    gn_bridge_fail(b, GN_E_IO, why);
}

static void on_poll(uv_poll_t *poll, int status, int events);

static void update_events(struct local_socket *s)
{
    const int writable = s->connecting || s->blocked ? UV_WRITABLE : 0;
    const int events = s->bridge->ended || s->error ? 0 : writable | (gn_bridge_room(s->bridge) > 0 ? UV_READABLE : 0);
    if (events != s->events)
        (void)uv_poll_start(&s->poll, events, on_poll);
    s->events = events;
}

static void free_block(struct gn_link_lend *lend)
{
    struct block *block = GN_CONTAINER_OF(lend, struct block, lend);
    gn_alloc_free(block->alloc, block);
}

/* Enables TCP keep-alives, to which the kernel responds with a reset once it has forgotten a closed socket. */
static void watch_for_close(struct local_socket *s)
{
    const int on = 1, interval_s = 5, probes = 60;
    s->eof_at = gn_os_clock_now();
    (void)setsockopt(s->fd, IPPROTO_TCP, TCP_KEEPIDLE, &interval_s, sizeof interval_s);
    (void)setsockopt(s->fd, IPPROTO_TCP, TCP_KEEPINTVL, &interval_s, sizeof interval_s);
    (void)setsockopt(s->fd, IPPROTO_TCP, TCP_KEEPCNT, &probes, sizeof probes);
    (void)setsockopt(s->fd, SOL_SOCKET, SO_KEEPALIVE, &on, sizeof on);
}

/* Reads once, and sends the data to the peer. A short read is copied, so that it does not occupy a whole block. */
static void read_once(struct local_socket *s)
{
    uint8_t small[READ_BYTES];
    struct block *block = s->busy ? gn_alloc_resize(s->alloc, NULL, sizeof *block) : NULL;
    uint8_t *data = block ? block->data : small;
    const ssize_t len = recv(s->fd, data, READ_BYTES, 0);
    s->busy = len == (ssize_t)READ_BYTES;
    if (block && s->busy) {
        block->lend.released = free_block;
        block->alloc = s->alloc;
        if (gn_bridge_lend(s->bridge, gn_slice_of(data, READ_BYTES), &block->lend))
            return;
    } else if (len == 0 && is_aborted(s)) {
        gn_bridge_abort(s->bridge, GN_E_CANCELLED, "the local program aborted the stream");
    } else if (len >= 0) {
        if (len == 0 && s->bridge->incoming != GN_BRIDGE_FINISHED)
            watch_for_close(s);
        else if (len == 0)
            s->eof_at = gn_os_clock_now();
        gn_bridge_send(s->bridge, gn_slice_of(data, (size_t)len), len == 0);
    } else if (errno != EAGAIN && errno != EINTR) {
        fail(s, errno);
    }
    gn_alloc_free(s->alloc, block);
}

static void read_socket(struct local_socket *s)
{
    for (unsigned i = 0; i < READS_PER_EVENT && (i == 0 || s->busy) && !s->error && gn_bridge_room(s->bridge) > 0; i++)
        read_once(s);
}

static int socket_error(int fd)
{
    int error = 0;
    socklen_t len = sizeof error;
    return getsockopt(fd, SOL_SOCKET, SO_ERROR, &error, &len) == 0 ? error : 0;
}

static int pending_error(int fd)
{
    const int error = socket_error(fd);
    return error ? error : ECONNRESET;
}

static void handle_connect_error(struct local_socket *s, int error);

static void on_poll(uv_poll_t *poll, int status, int events)
{
    struct local_socket *s = poll->data;
    if (status < 0)
        s->events = 0; /* libuv stops polling the socket after an error. */
    if (s->connecting && status < 0) {
        handle_connect_error(s, pending_error(s->fd));
        return;
    }
    if (s->connecting) {
        s->connecting = false;
        gn_bridge_respond(s->bridge, NULL);
    } else if (status < 0) {
        fail(s, pending_error(s->fd));
    } else {
        if (events & UV_WRITABLE) {
            s->blocked = false;
            gn_bridge_flush(s->bridge);
        }
        if (events & UV_READABLE)
            read_socket(s);
    }
    update_events(s);
}

static size_t write_socket(void *end, struct gn_slice data)
{
    struct local_socket *s = end;
    if (s->error)
        return 0;
    const ssize_t len = send(s->fd, data.data, data.len, MSG_NOSIGNAL);
    if (len < 0 && errno != EAGAIN && errno != EINTR)
        fail(s, errno);
    s->blocked = len < (ssize_t)data.len;
    update_events(s);
    return len < 0 ? 0 : (size_t)len;
}

static bool finish_socket(void *end)
{
    struct local_socket *s = end;
    if (s->error)
        return false;
    if (s->watcher)
        s->watcher->input_complete(s->watcher_data);
    if (shutdown(s->fd, SHUT_WR) != 0)
        fail(s, pending_error(s->fd));
    return !s->error;
}

static bool is_unix(const struct local_socket *s)
{
    return s->watcher || s->target.path[0];
}

static size_t count_unflushed(void *end)
{
    const struct local_socket *s = end;
    int len = 0;
    return !is_unix(s) && ioctl(s->fd, TIOCOUTQ, &len) == 0 && len > 0 ? (size_t)len : 0;
}

static void connect_socket(struct local_socket *s);

/* Repeats a delayed connect, and detects the failure or the end of a socket that is not being polled. */
static bool check_socket(void *end, gn_time_us now)
{
    struct local_socket *s = end;
    if (s->queued) {
        connect_socket(s);
        return s->queued || s->connecting;
    }
    if (s->events || s->error || gn_time_sub(now, s->checked_at) < CHECK_INTERVAL)
        return s->connecting && is_unix(s);
    s->checked_at = now;
    const int error = socket_error(s->fd);
    const bool overdue = s->eof_at && !s->watcher && gn_time_sub(now, s->eof_at) > CLOSED_TIMEOUT;
    if (error)
        fail(s, error);
    else if (overdue && !s->bridge->failure && !s->bridge->finished_at &&
             (s->bridge->incoming == GN_BRIDGE_FINISHED ||
              (is_unix(s) && send(s->fd, "", 0, MSG_NOSIGNAL) < 0 && errno == EPIPE)))
        gn_bridge_fail(s->bridge, GN_E_TIMEOUT, "the local connection has ended, but the other side has not finished");
    return false;
}

static void on_opened(void *end)
{
    const struct local_socket *s = end;
    if (s->watcher)
        s->watcher->opened(s->watcher_data);
}

static void resume_socket(void *end)
{
    update_events(end);
}

static void on_poll_closed(uv_handle_t *handle)
{
    struct local_socket *s = handle->data;
    gn_alloc_free(s->alloc, s);
}

static void release_socket(struct local_socket *s)
{
    uv_close((uv_handle_t *)&s->poll, on_poll_closed);
    (void)close(s->fd);
}

static void close_socket(void *end, const struct gn_bridge *b)
{
    struct local_socket *s = end;
    if (s->watcher) {
        s->watcher->closed(s->watcher_data, b);
        (void)shutdown(s->fd, SHUT_RDWR); /* A child process may still have a copy of the descriptor. */
    }
    if (!b->err)
        gn_bridge_socket_reset_on_close(s->fd, false);
    release_socket(s);
}

static struct local_socket *attach_socket(struct gn_bridge *b, int fd)
{
    static const struct gn_bridge_end ops = {.write = write_socket,
                                             .finish = finish_socket,
                                             .opened = on_opened,
                                             .resume = resume_socket,
                                             .check = check_socket,
                                             .unflushed = count_unflushed,
                                             .closed = close_socket};
    const int on = 1;
    struct local_socket *s = gn_alloc_zeroed(b->all->alloc, 1, sizeof *s);
    (void)setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
    if (!s || uv_poll_init(b->all->loop, &s->poll, fd) != 0) {
        gn_alloc_free(b->all->alloc, s);
        (void)close(fd);
        gn_bridge_abort(b, GN_E_NO_MEMORY, "the node is out of memory");
        return NULL;
    }
    s->poll.data = s;
    s->alloc = b->all->alloc;
    s->bridge = b;
    s->fd = fd;
    gn_bridge_attach(b, &ops, s);
    update_events(s);
    return s;
}

void gn_bridge_socket_adopt(struct gn_bridge *b, int fd)
{
    gn_bridge_socket_reset_on_close(fd, true);
    struct local_socket *s = attach_socket(b, fd);
    if (!s)
        return;
    read_socket(s); /* If the client has already sent data, that data shares a packet with the request. */
    update_events(s);
}

bool gn_bridge_socket_adopt_pair(struct gn_bridge *b, int fd, const struct gn_bridge_socket_watcher *watcher,
                                 void *data)
{
    struct local_socket *s = attach_socket(b, fd);
    if (s) {
        s->watcher = watcher;
        s->watcher_data = data;
    }
    return s != NULL;
}

static bool leads_to_this_process(int fd)
{
    struct ucred listener;
    socklen_t len = sizeof listener;
    return getsockopt(fd, SOL_SOCKET, SO_PEERCRED, &listener, &len) != 0 || listener.pid == getpid();
}

static void handle_connect_error(struct local_socket *s, int error)
{
    struct gn_bridge *b = s->bridge;
    const struct gn_service_target next = {.addr = s->target.fallback};
    s->connecting = false;
    s->error = error;
    if (error == ECONNRESET || error == EPIPE) { /* The target has accepted the connection, and may have replied. */
        gn_bridge_respond(b, NULL);
        fail(s, error);
    } else if (next.addr.family != GN_ADDR_NONE && !b->ended) {
        gn_bridge_attach(b, NULL, NULL);
        release_socket(s);
        gn_bridge_socket_connect(b, &next);
    } else {
        gn_bridge_respond(b, uv_strerror(-error));
    }
}

static void connect_socket(struct local_socket *s)
{
    union {
        struct sockaddr any;
        struct sockaddr_storage ip;
        struct sockaddr_un local;
    } to = {.local.sun_family = AF_UNIX};
    const socklen_t len = is_unix(s) ? sizeof to.local : gn_os_sockaddr_set(&to.ip, &s->target.addr);
    if (is_unix(s))
        memcpy(to.local.sun_path, s->target.path, sizeof to.local.sun_path);
    const int error = connect(s->fd, &to.any, len) == 0 || errno == EINPROGRESS ? 0 : errno;
    s->queued = error == EAGAIN && is_unix(s);
    if (s->queued)
        return;
    if (error) {
        handle_connect_error(s, error);
    } else if (is_unix(s) && leads_to_this_process(s->fd)) {
        gn_bridge_respond(s->bridge, "the socket belongs to the node itself");
    } else {
        gn_bridge_socket_reset_on_close(s->fd, true);
        s->connecting = true;
        update_events(s);
    }
}

void gn_bridge_socket_connect(struct gn_bridge *b, const struct gn_service_target *target)
{
    const int family = target->path[0] ? AF_UNIX : target->addr.family == GN_ADDR_V6 ? AF_INET6 : AF_INET;
    const int fd = socket(family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    if (fd < 0)
        gn_bridge_respond(b, uv_strerror(-errno));
    struct local_socket *s = fd < 0 ? NULL : attach_socket(b, fd);
    if (!s)
        return;
    s->target = *target;
    connect_socket(s);
}
