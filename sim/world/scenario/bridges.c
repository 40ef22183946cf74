/* sim/world/scenario/bridges.c - accepts the programs' connections, and moves their bytes between the turns. */
#include "sim/world/scenario/bridges.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#include "base/check.h"
#include "sim/run/whole.h"
#include "sim/world/nodes.h"
#include "sim/world/system/loop.h"
#include "sim/world/system/streams.h"

#define UNREAD_MAX 262144U /* A program's socket is not read while the node has this many unread bytes. */
#define FULL_RETRY GN_MS(2)

/* A bridge is freed when both of its ends are closed. */
struct bridge {
    struct connection connection;
    struct gn_list_node node;
    struct bridges *owner; /* NULL after the real socket has been closed. */
    struct machine *machine;
    int fd;
};

static int listeners[MACHINES_MAX];

[[noreturn]] static void fail_to_connect(void)
{
    world_fail(GN_WHOLE_SETUP, "cannot connect a program to its node: %s", strerror(errno));
}

void bridges_listen(unsigned node)
{
    struct sockaddr_un name = {.sun_family = AF_UNIX};
    char path[DISK_PATH_MAX];
    if (listeners[node] > 0)
        return;
    nodes_path(path, node, "ghostnet");
    mkdir(path, 0700);
    nodes_path(path, node, "ghostnet/api.sock");
    GN_CHECK(strlen(path) < sizeof name.sun_path);
    memcpy(name.sun_path, path, strlen(path));
    const int fd = listeners[node] = socket(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    if (fd < 0 || bind(fd, (struct sockaddr *)&name, sizeof name) != 0 || listen(fd, SOMAXCONN) != 0)
        fail_to_connect();
}

static void on_readable(struct event *e)
{
    struct bridge *b = GN_CONTAINER_OF(e, struct bridge, connection.readable);
    if (b->owner) {
        scheduler_add(&b->owner->turn, scheduler_now() + BRIDGES_LATENCY);
    } else if (b->connection.node_closed) {
        gn_buffer_fini(&b->connection.to_node, gn_alloc_default());
        gn_buffer_fini(&b->connection.to_client, gn_alloc_default());
        free(b);
    }
}

void bridges_accept(struct bridges *b, unsigned node)
{
    if (listeners[node] == 0)
        return;
    for (int fd = 0; (fd = accept4(listeners[node], NULL, NULL, SOCK_NONBLOCK | SOCK_CLOEXEC)) >= 0;) {
        struct bridge *new = world_alloc(sizeof *new);
        *new =
            (struct bridge){.connection.readable.run = on_readable, .owner = b, .machine = machine_at(node), .fd = fd};
        gn_list_push_back(&b->list, &new->node);
        if (!streams_connect(new->machine, &new->connection, false))
            new->connection.node_closed = true;
    }
    if (errno != EAGAIN)
        fail_to_connect();
}

static void close_bridge(struct bridge *b)
{
    close(b->fd);
    gn_list_remove(&b->node);
    b->owner = NULL;
    b->connection.client_closed = true;
    machine_wake(b->machine);
    scheduler_add(&b->connection.readable, 0);
}

/* Returns true if the program has something new to read. */
static bool flush(struct bridge *b)
{
    struct gn_buffer *output = &b->connection.to_client;
    const gn_time_us stalled_until = loop_stalled_until(b->machine);
    if (stalled_until > 0) { /* The node may have written this output after the stalled sync. */
        scheduler_add(&b->owner->turn, stalled_until);
        return false;
    }
    const ssize_t sent = output->len > 0 ? send(b->fd, output->data + output->at, output->len, MSG_NOSIGNAL) : 0;
    if (sent > 0)
        gn_buffer_consume(output, (size_t)sent);
    if (output->len > 0 || !b->connection.node_closed)
        return sent > 0;
    close_bridge(b);
    return true;
}

void bridges_deliver(struct bridges *b)
{
    GN_LIST_FOR_SAFE (at, next, &b->list)
        flush(GN_CONTAINER_OF(at, struct bridge, node));
}

/* Returns false if the program has closed its end. */
static bool fill(struct bridge *b, size_t limit)
{
    static uint8_t bytes[65536];
    while (b->connection.to_node.len < limit) {
        const ssize_t len = recv(b->fd, bytes, sizeof bytes, 0);
        if (len <= 0)
            return len < 0 && errno == EAGAIN;
        GN_CHECK(gn_buffer_append(&b->connection.to_node, gn_alloc_default(), bytes, (size_t)len));
        machine_wake(b->machine);
    }
    scheduler_add(&b->owner->turn, scheduler_now() + FULL_RETRY);
    return true;
}

void bridges_collect(struct bridges *b)
{
    GN_LIST_FOR_SAFE (at, next, &b->list) {
        struct bridge *one = GN_CONTAINER_OF(at, struct bridge, node);
        if (!fill(one, UNREAD_MAX))
            close_bridge(one);
        else if (flush(one))
            scheduler_add(&b->turn, scheduler_now() + BRIDGES_LATENCY);
    }
}

void bridges_close(struct bridges *b)
{
    GN_LIST_FOR_SAFE (at, next, &b->list) {
        fill(GN_CONTAINER_OF(at, struct bridge, node), SIZE_MAX);
        close_bridge(GN_CONTAINER_OF(at, struct bridge, node));
    }
    scheduler_cancel(&b->turn);
}
