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
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include "base/os_compat_socket.h"
#include "transport/udp/os_sockaddr.h"

#define READ_BYTES 65536U
/* Maximum number of reads per poll event, so that one busy socket does not delay the others. */
#define READS_PER_EVENT 4U

struct local_socket {
    uv_poll_t poll;
    const struct gn_alloc *alloc;
    struct gn_bridge *bridge;
    const struct gn_bridge_socket_watcher *watcher; /* NULL unless `fd` is one end of a socket pair. */
    void *watcher_data;
    int fd;
    int events; /* The events that `poll` is waiting for. */
    bool connecting;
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

static void fail(struct local_socket *s, int error)
{
    char why[GN_BRIDGE_WHY_MAX];
    (void)snprintf(why, sizeof why, "the local connection failed: %s", uv_strerror(-error));
    gn_bridge_abort(s->bridge, GN_E_IO, why);
}

static void on_poll(uv_poll_t *poll, int status, int events);

static void update_events(struct local_socket *s)
{
    const int writable = s->connecting || s->blocked ? UV_WRITABLE : 0;
    const int events = s->bridge->ended ? 0 : writable | (gn_bridge_room(s->bridge) > 0 ? UV_READABLE : 0);
    if (events != s->events)
        (void)uv_poll_start(&s->poll, events, on_poll);
    s->events = events;
}

static void free_block(struct gn_link_lend *lend)
{
    struct block *block = GN_CONTAINER_OF(lend, struct block, lend);
    gn_alloc_free(block->alloc, block);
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
    } else if (len == 0 && s->watcher && s->watcher->is_aborted(s->watcher_data)) {
        gn_bridge_abort(s->bridge, GN_E_CANCELLED, "the local program aborted the stream");
    } else if (len >= 0) {
        gn_bridge_send(s->bridge, gn_slice_of(data, (size_t)len), len == 0);
    } else if (errno != EAGAIN && errno != EINTR) {
        fail(s, errno);
    }
    gn_alloc_free(s->alloc, block);
}

static void read_socket(struct local_socket *s)
{
    for (unsigned i = 0; i < READS_PER_EVENT && (i == 0 || s->busy) && gn_bridge_room(s->bridge) > 0; i++)
        read_once(s);
}

static int pending_error(int fd)
{
    int error = 0;
    socklen_t len = sizeof error;
    return getsockopt(fd, SOL_SOCKET, SO_ERROR, &error, &len) == 0 && error ? error : ECONNRESET;
}

static void on_poll(uv_poll_t *poll, int status, int events)
{
    struct local_socket *s = poll->data;
    if (status < 0)
        s->events = 0; /* libuv stops polling the socket after an error. */
    if (s->connecting) {
        s->connecting = false;
        gn_bridge_respond(s->bridge, status < 0 ? uv_strerror(-pending_error(s->fd)) : NULL);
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
    if (s->watcher)
        s->watcher->input_complete(s->watcher_data);
    if (shutdown(s->fd, SHUT_WR) != 0)
        fail(s, pending_error(s->fd));
    return true;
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

static void close_socket(void *end, const struct gn_bridge *b)
{
    struct local_socket *s = end;
    if (s->watcher) {
        s->watcher->closed(s->watcher_data, b);
        (void)shutdown(s->fd, SHUT_RDWR); /* A child process may still have a copy of the descriptor. */
    }
    if (!b->err)
        gn_bridge_socket_reset_on_close(s->fd, false);
    uv_close((uv_handle_t *)&s->poll, on_poll_closed);
    (void)close(s->fd);
}

static struct local_socket *attach_socket(struct gn_bridge *b, int fd, bool connecting)
{
    static const struct gn_bridge_end ops = {.write = write_socket,
                                             .finish = finish_socket,
                                             .opened = on_opened,
                                             .resume = resume_socket,
                                             .closed = close_socket};
    const int on = 1;
    struct local_socket *s = gn_alloc_zeroed(b->all->alloc, 1, sizeof *s);
    gn_bridge_socket_reset_on_close(fd, true);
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
    s->connecting = connecting;
    gn_bridge_attach(b, &ops, s);
    update_events(s);
    return s;
}

void gn_bridge_socket_adopt(struct gn_bridge *b, int fd)
{
    struct local_socket *s = attach_socket(b, fd, false);
    if (!s)
        return;
    read_socket(s); /* If the client has already sent data, that data shares a packet with the request. */
    update_events(s);
}

bool gn_bridge_socket_adopt_pair(struct gn_bridge *b, int fd, const struct gn_bridge_socket_watcher *watcher,
                                 void *data)
{
    struct local_socket *s = attach_socket(b, fd, false);
    if (s) {
        s->watcher = watcher;
        s->watcher_data = data;
    }
    return s != NULL;
}

static bool leads_to_this_process(int fd)
{
    const pid_t listener = gn_os_socket_peer_pid(fd);
    return listener < 0 || listener == getpid();
}

void gn_bridge_socket_connect(struct gn_bridge *b, const struct gn_service_target *target)
{
    union {
        struct sockaddr any;
        struct sockaddr_storage ip;
        struct sockaddr_un local;
    } to = {.local.sun_family = AF_UNIX};
    const bool is_unix = target->addr.family == GN_ADDR_NONE;
    const socklen_t len = is_unix ? sizeof to.local : gn_os_sockaddr_set(&to.ip, &target->addr);
    const char *failure = NULL;
    if (is_unix)
        memcpy(to.local.sun_path, target->path, sizeof to.local.sun_path);
    const int fd = socket(to.any.sa_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    if (fd < 0 || (connect(fd, &to.any, len) != 0 && errno != EINPROGRESS))
        failure = uv_strerror(-errno);
    else if (is_unix && leads_to_this_process(fd))
        failure = "the socket belongs to the node itself";
    if (!failure) {
        (void)attach_socket(b, fd, true);
        return;
    }
    if (fd >= 0)
        (void)close(fd);
    gn_bridge_respond(b, failure);
}
