/* tests/bench/bench_lines.c - emulates Internet access lines between network namespaces, without netem.
 *
 *   bench_lines NAMESPACE-FILE IPV4 [NAMESPACE-FILE IPV4]...
 *
 * It creates the TUN device "line0" in each namespace; hosts are numbered from 0. A packet passes the sender's uplink
 * and then the receiver's downlink. Each of them is a drop-tail queue, a bottleneck, loss, and delay with jitter.
 * Packets to other addresses are dropped. The emulator exits at the end of its standard input. It reads one command per
 * line, and replies with one line:
 *
 *   set HOST DIRECTION MBIT DELAY-MS QUEUE-MS JITTER-MS LOSS-% BURST   direction 0 is up, 1 is down; 0 Mbit/s: no limit
 *   sent HOST                                                          bytes that the host has sent, including drops
 */
#include <arpa/inet.h>
#include <fcntl.h>
#include <linux/if.h>
#include <linux/if_tun.h>
#include <poll.h>
#include <sched.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <time.h>
#include <unistd.h>

#include "base/check.h"
#include "base/heap.h"

enum { HOSTS_MAX = 64, MTU = 1500, PACKETS_MAX = 1 << 17, BATCH = 256, UP = 0, DOWN = 1 };
#define MS 1e6        /* in nanoseconds, the unit of all times here */
#define TICK 250000.0 /* while packets flow, the loop runs at most this often and works in batches */

struct direction {
    double mbit, delay_ms, queue_ms, jitter_ms, loss_percent, burst;
    double busy_until, last_arrival, jitter, jitter_until;
    bool in_burst;
};

struct host {
    struct in_addr ip;
    int fd;
    uint64_t sent;
    struct direction directions[2];
};

struct packet {
    struct gn_heap_node node;
    double due;
    uint64_t number; /* keeps the order of packets that are due at the same time */
    struct host *to;
    int stage;
    size_t len;
    uint8_t data[MTU];
};

struct emulator {
    struct host hosts[HOSTS_MAX];
    size_t hosts_len, packets;
    struct gn_heap travelling;
    uint64_t numbered;
    unsigned short random[3];
};

static void die(const char *what)
{
    perror(what);
    exit(1);
}

static double now_ns(void)
{
    struct timespec t;

    (void)clock_gettime(CLOCK_MONOTONIC, &t);
    return (double)t.tv_sec * 1e9 + (double)t.tv_nsec;
}

static struct timespec timespec_of(double ns)
{
    const int64_t whole = ns > 0 ? (int64_t)ns : 0;

    return (struct timespec){.tv_sec = whole / 1000000000, .tv_nsec = whole % 1000000000};
}

static bool is_due_earlier(const struct gn_heap_node *a, const struct gn_heap_node *b)
{
    const struct packet *x = GN_CONTAINER_OF_CONST(a, struct packet, node);
    const struct packet *y = GN_CONTAINER_OF_CONST(b, struct packet, node);

    return x->due < y->due || (x->due <= y->due && x->number < y->number);
}

static struct packet *next_packet(const struct emulator *e)
{
    struct gn_heap_node *n = gn_heap_peek(&e->travelling);

    return n ? GN_CONTAINER_OF(n, struct packet, node) : NULL;
}

static void free_packet(struct emulator *e, struct packet *p)
{
    e->packets--;
    free(p);
}

/* With a burst length above 1, losses follow Gilbert's two-state model with the same mean rate. */
static bool is_lost(struct emulator *e, struct direction *d)
{
    const double p = d->loss_percent / 100, draw = erand48(e->random);

    if (d->burst <= 1 || p >= 1) {
        return draw < p;
    }
    d->in_burst = d->in_burst ? draw >= 1 / d->burst : draw < p / (1 - p) / d->burst;
    return d->in_burst;
}

/* Takes the packet, which enters the direction at time `t`. */
static void transmit(struct emulator *e, struct direction *d, struct packet *p, double t)
{
    if (d->mbit > 0) {
        if (d->busy_until - t > d->queue_ms * MS) {
            free_packet(e, p);
            return;
        }
        t = d->busy_until = (d->busy_until > t ? d->busy_until : t) + (double)p->len * 8000 / d->mbit;
    }
    if (is_lost(e, d)) {
        free_packet(e, p);
        return;
    }
    if (t >= d->jitter_until) { /* The order is kept, so packets arrive in clumps as they do on radio links. */
        d->jitter = erand48(e->random) * d->jitter_ms * MS;
        d->jitter_until = t + 20 * MS;
    }
    t += d->delay_ms * MS + d->jitter;
    p->due = d->last_arrival = t > d->last_arrival ? t : d->last_arrival;
    p->number = e->numbered++;
    gn_heap_insert(&e->travelling, &p->node);
}

static struct host *destination_of(struct emulator *e, const uint8_t *data, ssize_t len)
{
    for (size_t i = 0; len >= 20 && data[0] >> 4U == 4 && i < e->hosts_len; i++) {
        if (memcmp(&e->hosts[i].ip, data + 16, 4) == 0) {
            return &e->hosts[i];
        }
    }
    return NULL;
}

/* Returns how many packets it has read, at most BATCH. */
static int read_packets(struct emulator *e, struct host *from)
{
    uint8_t data[MTU];
    int count = 0;

    for (ssize_t len; count < BATCH && (len = read(from->fd, data, sizeof data)) > 0; count++) {
        struct host *to = destination_of(e, data, len);
        struct packet *p = to && e->packets < PACKETS_MAX ? malloc(sizeof *p) : NULL;

        if (p) {
            e->packets++;
            p->node = (struct gn_heap_node){0};
            p->to = to;
            p->stage = UP;
            p->len = (size_t)len;
            memcpy(p->data, data, p->len);
            from->sent += p->len;
            transmit(e, &from->directions[UP], p, now_ns());
        }
    }
    return count;
}

static int deliver_packets(struct emulator *e)
{
    const double now = now_ns();
    int count = 0;

    for (struct packet *p; (p = next_packet(e)) != NULL && p->due <= now; count++) {
        gn_heap_remove(&e->travelling, &p->node);
        if (p->stage == UP) {
            p->stage = DOWN;
            transmit(e, &p->to->directions[DOWN], p, p->due);
            continue;
        }
        if (write(p->to->fd, p->data, p->len) < 0) {
            perror("delivering a packet");
        }
        free_packet(e, p);
    }
    return count;
}

/* Returns false at the end of the input. The caller sends a command only after the reply to the previous one. */
static bool run_command(struct emulator *e)
{
    char line[256];
    double v[8] = {0};
    size_t count = 0;

    if (!fgets(line, sizeof line, stdin)) {
        return false;
    }
    for (char *at = strchr(line, ' '); at && *at == ' ' && count < 8; count++) {
        v[count] = strtod(at + 1, &at);
    }
    struct host *h = v[0] >= 0 && v[0] < (double)e->hosts_len ? &e->hosts[(size_t)v[0]] : NULL;

    if (h && count == 8 && strncmp(line, "set ", 4) == 0) {
        h->directions[v[1] > 0] = (struct direction){
            .mbit = v[2], .delay_ms = v[3], .queue_ms = v[4], .jitter_ms = v[5], .loss_percent = v[6], .burst = v[7]};
        (void)puts("ok");
    } else if (h && count == 1 && strncmp(line, "sent ", 5) == 0) {
        (void)printf("%llu\n", (unsigned long long)h->sent);
    } else {
        (void)puts("error: expected 'set' with eight numbers, or 'sent' with a host number");
    }
    return fflush(stdout) == 0;
}

static void add_host(struct emulator *e, const char *namespace, const char *ip)
{
    struct host *h = &e->hosts[e->hosts_len++];
    struct ifreq request = {.ifr_name = "line0", .ifr_flags = IFF_TUN | IFF_NO_PI};
    const int fd = open(namespace, O_RDONLY);

    if (fd < 0 || setns(fd, CLONE_NEWNET) != 0) {
        die(namespace);
    }
    (void)close(fd);
    h->fd = open("/dev/net/tun", O_RDWR | O_NONBLOCK);
    if (h->fd < 0 || ioctl(h->fd, TUNSETIFF, &request) != 0) {
        die("/dev/net/tun");
    }
    if (inet_pton(AF_INET, ip, &h->ip) != 1) {
        (void)fprintf(stderr, "expected an IPv4 address, got '%s'\n", ip);
        exit(2);
    }
}

int main(int argc, char **argv)
{
    static struct emulator e;
    struct pollfd fds[HOSTS_MAX + 1] = {{.fd = STDIN_FILENO, .events = POLLIN}};

    if (argc < 3 || argc % 2 == 0 || argc > 1 + 2 * HOSTS_MAX) {
        (void)fputs("usage: bench_lines NAMESPACE-FILE IPV4 [NAMESPACE-FILE IPV4]...\n", stderr);
        return 2;
    }
    gn_heap_init(&e.travelling, is_due_earlier);
    e.random[1] = (unsigned short)getpid();
    for (int i = 1; i < argc; i += 2) {
        add_host(&e, argv[i], argv[i + 1]);
        fds[e.hosts_len] = (struct pollfd){.fd = e.hosts[e.hosts_len - 1].fd, .events = POLLIN};
    }
    if (sched_setscheduler(0, SCHED_FIFO, &(struct sched_param){.sched_priority = 1}) != 0) {
        perror("no real-time priority, so delays may be too long");
    }
    for (;;) {
        const struct packet *next = next_packet(&e);
        const struct timespec wait = timespec_of(next ? next->due - now_ns() : 1000 * MS);
        bool busy = false, more = false;

        (void)ppoll(fds, e.hosts_len + 1, &wait, NULL);
        const struct timespec tick = timespec_of(now_ns() + TICK);

        for (size_t i = 0; i < e.hosts_len; i++) {
            if (fds[i + 1].revents & POLLERR) { /* the device was deleted */
                return 1;
            }
            const int count = fds[i + 1].revents ? read_packets(&e, &e.hosts[i]) : 0;

            busy = busy || count > 0;
            more = more || count == BATCH;
        }
        busy = deliver_packets(&e) > 0 || busy;
        if (fds[0].revents && !run_command(&e)) {
            return 0;
        }
        if (busy && !more) {
            (void)clock_nanosleep(CLOCK_MONOTONIC, TIMER_ABSTIME, &tick, NULL);
        }
    }
}
