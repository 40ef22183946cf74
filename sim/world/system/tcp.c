/* sim/world/system/tcp.c - implements TCP on the loopback interface, with bounded buffers and half-close. */
#include "sim/world/system/tcp.h"

#include <errno.h>
#include <string.h>
#include <sys/socket.h>
#include <uv.h>

#include "base/check.h"
#include "sim/world/system/memory.h"

static struct connection *(*acceptor)(const struct machine *m, uint16_t port);

static int fail_with(int error)
{
    errno = error;
    return -1;
}

void tcp_set_acceptor(struct connection *(*accept)(const struct machine *m, uint16_t port))
{
    acceptor = accept;
}

bool tcp_connect_to_node(struct machine *m, uint16_t port, struct connection *c)
{
    GN_LIST_FOR (at, descriptors_of(m)) {
        struct descriptor *d = GN_CONTAINER_OF(at, struct descriptor, node);
        if (d->is_listening && d->bound.port == port && !d->connection) {
            d->connection = c;
            c->resets_on_close = true; /* Closing a listener resets the connections that it has not accepted. */
            machine_wake(m);
            return true;
        }
    }
    return false;
}

int tcp_connect(struct descriptor *d, const struct gn_addr *to)
{
    if (!gn_addr_is_loopback(to))
        world_fail("unsupported", "a node opened a TCP connection to another machine");
    d->connection = acceptor ? acceptor(d->machine, to->port) : NULL;
    return fail_with(d->connection ? EINPROGRESS : ECONNREFUSED);
}

ssize_t tcp_send(struct descriptor *d, const void *data, size_t len)
{
    struct connection *c = d->connection;
    const size_t space = TCP_BUFFER_BYTES - c->to_client.len, accepted = len < space ? len : space;
    if (c->node_finished)
        return fail_with(EPIPE);
    if (accepted == 0)
        return fail_with(EAGAIN);
    GN_CHECK(gn_buffer_append(&c->to_client, &lasting_alloc, data, accepted));
    scheduler_add(&c->readable, 0);
    return (ssize_t)accepted;
}

ssize_t tcp_receive(struct descriptor *d, void *out, size_t cap)
{
    struct connection *c = d->connection;
    const struct gn_slice input = gn_buffer_slice(&c->to_node);
    const size_t len = input.len < cap ? input.len : cap;
    if (len == 0)
        return c->client_closed ? 0 : fail_with(EAGAIN);
    memcpy(out, input.data, len);
    gn_buffer_consume(&c->to_node, len);
    scheduler_add(&c->readable, 0);
    return (ssize_t)len;
}

int tcp_ready_events(const struct descriptor *d)
{
    const struct connection *c = d->connection;
    if (!c || d->is_listening)
        return c ? UV_READABLE : 0;
    return (c->to_node.len > 0 || c->client_closed ? UV_READABLE : 0) |
           (c->to_client.len < TCP_BUFFER_BYTES ? UV_WRITABLE : 0);
}

WRAP(int, listen, (int fd, int backlog))
{
    struct descriptor *d = descriptor_find(fd);
    if (!d)
        return real_listen(fd, backlog);
    GN_CHECK(d->kind == DESCRIPTOR_TCP);
    d->is_listening = true;
    return 0;
}

WRAP(int, accept4, (int fd, struct sockaddr *name, socklen_t *len, int flags))
{
    struct descriptor *listener = descriptor_find(fd);
    if (!listener)
        return real_accept4(fd, name, len, flags);
    GN_CHECK(listener->is_listening && !name);
    if (!listener->connection)
        return fail_with(EAGAIN);
    struct descriptor *d = descriptor_open(DESCRIPTOR_TCP);
    d->connection = listener->connection;
    d->connection->resets_on_close = false;
    listener->connection = NULL;
    return d->fd;
}

WRAP(int, shutdown, (int fd, int how))
{
    struct descriptor *d = descriptor_find(fd);
    if (!d)
        return real_shutdown(fd, how);
    GN_CHECK(d->connection && how == SHUT_WR);
    d->connection->node_finished = true;
    scheduler_add(&d->connection->readable, 0);
    return 0;
}
