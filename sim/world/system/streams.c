/* sim/world/system/streams.c - accepts and reads API connections. Their send buffers have no limit, so a node never
 * needs uv_write. */
#include "sim/world/system/streams.h"

#include <string.h>
#include <unistd.h>

#include "base/check.h"
#include "sim/world/system/loop.h"

#define READ_SIZE 65536U

static struct listener {
    struct watcher *watcher;     /* NULL while nothing is listening. */
    struct connection *incoming; /* The connection that uv_accept returns. */
} listeners[MACHINES_MAX][2];    /* The Unix socket and the TCP socket. */

static struct listener *listener_of(const void *handle)
{
    return &listeners[machine_caller()->index][((const uv_handle_t *)handle)->type == UV_TCP];
}

bool streams_connect(struct machine *m, struct connection *c, bool over_tcp)
{
    struct listener *l = &listeners[m->index][over_tcp];
    if (!l->watcher || m->suspended)
        return false;
    machine_enter(m);
    uv_update_time(l->watcher->handle->loop);
    l->incoming = c;
    ((uv_connection_cb)l->watcher->callback)((uv_stream_t *)l->watcher->handle, 0);
    GN_CHECK(!l->incoming);
    machine_enter(NULL);
    machine_wake(m);
    return true;
}

void streams_kill(struct machine *m)
{
    struct listener *l = listeners[m->index];
    if (l[0].watcher) /* Only the Unix socket is real. */
        close(l[0].watcher->fd);
    l[0].watcher = l[1].watcher = NULL;
}

static void close_stream(struct watcher *w)
{
    struct listener *l = listener_of(w->handle);
    if (w->fd >= 0)
        close(w->fd);
    if (l->watcher == w)
        l->watcher = NULL;
    w->fd = -1;
}

static void dispatch_read(struct watcher *w)
{
    const struct descriptor *d = descriptor_find(w->fd);
    uv_buf_t buffer = {0};
    GN_CHECK(d);
    struct gn_buffer *input = &d->connection->to_node;
    w->on_alloc(w->handle, READ_SIZE, &buffer);
    GN_CHECK(buffer.len > 0);
    const size_t len = input->len < buffer.len ? input->len : buffer.len;
    if (len > 0) {
        memcpy(buffer.base, input->data + input->at, len);
        gn_buffer_consume(input, len);
    }
    w->active = len > 0;
    ((uv_read_cb)w->callback)((uv_stream_t *)w->handle,
                              len > 0                        ? (ssize_t)len
                              : d->connection->client_closed ? UV_EOF
                                                             : UV_ETIMEDOUT,
                              &buffer);
}

/* libuv's header leaves many parameters unnamed. */
/* NOLINTBEGIN(readability-inconsistent-declaration-parameter-name) */

int uv_pipe_init(uv_loop_t *loop, uv_pipe_t *handle, int ipc)
{
    (void)loop;
    (void)ipc;
    loop_add_handle((uv_handle_t *)handle, UV_NAMED_PIPE, PHASE_POLL, dispatch_read)->close = close_stream;
    return 0;
}

int uv_pipe_open(uv_pipe_t *handle, uv_file file)
{
    loop_watcher_of(handle)->fd = file;
    return 0;
}

int uv_listen(uv_stream_t *stream, int backlog, uv_connection_cb cb)
{
    struct watcher *w = listener_of(stream)->watcher = loop_watcher_of(stream);
    (void)backlog;
    w->callback = (void (*)(void))cb;
    w->active = true;
    return 0;
}

int uv_accept(uv_stream_t *server, uv_stream_t *client)
{
    struct listener *l = listener_of(server);
    if (!l->incoming)
        return UV_EAGAIN;
    struct descriptor *d = descriptor_open(DESCRIPTOR_STREAM);
    d->connection = l->incoming;
    d->connection->keepalive.idle_s = 7200; /* These are the defaults of Linux. */
    d->connection->keepalive.interval_s = 75;
    d->connection->keepalive.count = 9;
    l->incoming = NULL;
    loop_watcher_of(client)->fd = d->fd;
    return 0;
}

int uv_fileno(const uv_handle_t *handle, uv_os_fd_t *fd)
{
    *fd = loop_watcher_of(handle)->fd;
    return *fd < 0 ? UV_EBADF : 0;
}

int uv_read_start(uv_stream_t *stream, uv_alloc_cb alloc_cb, uv_read_cb read_cb)
{
    struct watcher *w = loop_watcher_of(stream);
    w->on_alloc = alloc_cb;
    w->callback = (void (*)(void))read_cb;
    w->active = true;
    return 0;
}

int uv_read_stop(uv_stream_t *stream)
{
    loop_watcher_of(stream)->active = false;
    return 0;
}

/* The client recognizes the end of a response from its framing, and then closes the connection. */
int uv_shutdown(uv_shutdown_t *req, uv_stream_t *handle, uv_shutdown_cb cb)
{
    (void)req;
    (void)handle;
    GN_CHECK(!cb);
    return 0;
}

/* ---- TCP ---- */

int uv_tcp_init(uv_loop_t *loop, uv_tcp_t *handle)
{
    (void)loop;
    loop_add_handle((uv_handle_t *)handle, UV_TCP, PHASE_POLL, dispatch_read)->close = close_stream;
    return 0;
}

int uv_tcp_open(uv_tcp_t *handle, uv_os_sock_t sock)
{
    loop_watcher_of(handle)->fd = sock;
    return 0;
}

static int write_ipv4(struct sockaddr *name, int *len, const char *ip, int port)
{
    *len = sizeof(struct sockaddr_in);
    return uv_ip4_addr(ip, port, (struct sockaddr_in *)(void *)name);
}

int uv_tcp_getsockname(const uv_tcp_t *handle, struct sockaddr *name, int *namelen)
{
    (void)handle;
    return write_ipv4(name, namelen, "127.0.0.1", STREAMS_API_PORT);
}

int uv_tcp_getpeername(const uv_tcp_t *handle, struct sockaddr *name, int *namelen)
{
    (void)handle;
    return write_ipv4(name, namelen, "192.0.2.1", 40000);
}

int uv_tcp_nodelay(uv_tcp_t *handle, int enable)
{
    (void)handle;
    (void)enable;
    return 0;
}

/* A node tries TCP when its UDP packets get no response. */
int uv_tcp_connect(uv_connect_t *req, uv_tcp_t *handle, const struct sockaddr *addr, uv_connect_cb cb)
{
    (void)req;
    (void)handle;
    (void)addr;
    (void)cb;
    return UV_ECONNREFUSED;
}

/* NOLINTEND(readability-inconsistent-declaration-parameter-name) */

/* The queue is always empty, because no node calls uv_write. */
size_t uv_stream_get_write_queue_size(const uv_stream_t *stream)
{
    (void)stream;
    return 0;
}
