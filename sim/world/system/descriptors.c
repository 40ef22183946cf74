/* sim/world/system/descriptors.c - keeps the descriptor table, and replaces close, read and the timerfd calls. */
#include "sim/world/system/descriptors.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/timerfd.h>

#include "base/check.h"
#include "sim/world/system/volume.h"

#define FIRST_FD 0x40000000
#define DESCRIPTORS_MAX ((int)MACHINES_MAX * 512)
#define QUEUED_BYTES_MAX ((size_t)4 << 20U)

static struct descriptor *table[DESCRIPTORS_MAX];

struct gn_list *descriptors_of(const struct machine *m)
{
    static struct gn_list lists[MACHINES_MAX];
    static bool initialized;
    for (unsigned i = 0; !initialized && i < MACHINES_MAX; i++)
        gn_list_init(&lists[i]);
    initialized = true;
    return &lists[m->index];
}

struct descriptor *descriptor_open(enum descriptor_kind kind)
{
    int slot = 0;
    while (slot < DESCRIPTORS_MAX && table[slot])
        slot++;
    if (slot == DESCRIPTORS_MAX)
        world_fail("descriptors", "the nodes have opened more than %d sockets", DESCRIPTORS_MAX);
    struct descriptor *d = table[slot] = world_alloc(sizeof *d);
    d->fd = FIRST_FD + slot;
    d->kind = kind;
    d->machine = machine_caller();
    d->expires_at = GN_TIME_NEVER;
    gn_list_init(&d->packets);
    gn_list_push_back(descriptors_of(d->machine), &d->node);
    return d;
}

struct descriptor *descriptor_find(int fd)
{
    if (fd < FIRST_FD)
        return NULL;
    struct descriptor *d = fd - FIRST_FD < DESCRIPTORS_MAX ? table[fd - FIRST_FD] : NULL;
    if (!d || d->machine != machine_current())
        world_fail("descriptors", "node %u used a descriptor after closing it", machine_caller()->index);
    return d;
}

void descriptor_close(struct descriptor *d)
{
    while (!gn_list_is_empty(&d->packets))
        free(descriptor_dequeue(d));
    if (d->connection) {
        d->connection->node_closed = true;
        scheduler_add(&d->connection->readable, 0);
    }
    gn_list_remove(&d->node);
    table[d->fd - FIRST_FD] = NULL;
    free(d);
}

void descriptor_enqueue(struct descriptor *d, struct packet *p)
{
    if (d->queued_bytes + p->len > QUEUED_BYTES_MAX) {
        free(p);
        return;
    }
    d->queued_bytes += p->len;
    gn_list_push_back(&d->packets, &p->node);
    machine_wake(d->machine);
}

struct packet *descriptor_dequeue(struct descriptor *d)
{
    struct gn_list_node *first = gn_list_pop_front(&d->packets);
    struct packet *p = first ? GN_CONTAINER_OF(first, struct packet, node) : NULL;
    d->queued_bytes -= p ? p->len : 0;
    return p;
}

/* Keepalive probes end a connection to a dead machine. The last response is assumed to be as late as possible. */
static gn_time_us times_out_at(const struct connection *c)
{
    if (c->silent_since == 0 || !c->keepalive.is_on)
        return GN_TIME_NEVER;
    return gn_time_max(c->silent_since, c->keepalive.set_at) +
           GN_SECONDS(c->keepalive.idle_s + c->keepalive.interval_s * c->keepalive.count);
}

gn_time_us descriptor_readable_at(const struct descriptor *d)
{
    if (d->connection)
        return d->connection->to_node.len > 0 || d->connection->client_closed ? 0 : times_out_at(d->connection);
    return gn_list_is_empty(&d->packets) ? d->expires_at : 0;
}

WRAP(int, close, (int fd))
{
    struct descriptor *d = descriptor_find(fd);
    if (!d) {
        volume_note_close(fd);
        return real_close(fd);
    }
    descriptor_close(d);
    return 0;
}

/* Every timer counts boot time, which includes the time spent in suspend. */
WRAP(int, timerfd_create, (int clock, int flags))
{
    (void)clock;
    (void)flags;
    return descriptor_open(DESCRIPTOR_TIMER)->fd;
}

static gn_time_us microseconds_of(const struct timespec *t)
{
    return GN_SECONDS(t->tv_sec) + (gn_time_us)t->tv_nsec / 1000U;
}

WRAP(int, timerfd_settime, (int fd, int flags, const struct itimerspec *value, struct itimerspec *old))
{
    struct descriptor *d = descriptor_find(fd);
    const gn_time_us first = microseconds_of(&value->it_value);
    GN_CHECK(d && flags == 0 && !old);
    d->expires_at = first > 0 ? scheduler_now() + first : GN_TIME_NEVER;
    d->interval = microseconds_of(&value->it_interval);
    return 0;
}

WRAP(ssize_t, read, (int fd, void *out, size_t cap))
{
    struct descriptor *d = descriptor_find(fd);
    if (!d)
        return volume_read(fd, out, cap);
    GN_CHECK(d->kind == DESCRIPTOR_TIMER && cap >= sizeof(uint64_t));
    if (d->expires_at > scheduler_now()) {
        errno = EAGAIN;
        return -1;
    }
    const uint64_t expirations = 1 + (d->interval > 0 ? (scheduler_now() - d->expires_at) / d->interval : 0);
    d->expires_at = d->interval > 0 ? d->expires_at + expirations * d->interval : GN_TIME_NEVER;
    memcpy(out, &expirations, sizeof expirations);
    return sizeof expirations;
}
