/* tests/bench/bench_ws_load.c - load for a WebSocket echo server: bench_ws_load PORT PATH CONNECTIONS SECONDS RATE
 *
 * RATE 0: each connection sends its next message when the last one has come back. What has come is read first, then all
 * of the next are sent: to wake a sleeping server on another core costs the sender as much as a message does, and if
 * that happened for each one, a server that is done sooner would get fewer. Else RATE messages a second in all, one
 * after the other on all connections; the latency counts from when a message was due, so that a server that stalls does
 * not hide it. Sockets are read and written in batches (io_uring), or this program would be slower than the servers.
 * Messages have 64 bytes. Prints one line: connect_ms messages seconds p50_us p99_us max_us
 */
#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <netinet/tcp.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <time.h>
#include <unistd.h>

#include "transport/http/server/os_ring.h"

#define PAYLOAD 64U
#define SENT (6U + PAYLOAD)
#define CAME (2U + PAYLOAD)
#define BUCKETS 2000000U /* of a microsecond */
#define EVENTS 1024
#define IN_FLIGHT 64U /* on one connection; then the server is far behind, and these show it */

struct conn {
    int fd;
    size_t have;             /* bytes of the message that is coming */
    uint64_t due[IN_FLIGHT]; /* when messages in flight were due */
    unsigned head, tail;
};

static uint32_t histogram[BUCKETS];
static uint64_t messages;
static struct gn_os_ring *ring; /* NULL: the system has none */

static uint64_t now_us(void)
{
    struct timespec t;
    clock_gettime(CLOCK_MONOTONIC, &t);
    return (uint64_t)t.tv_sec * 1000000 + (uint64_t)t.tv_nsec / 1000;
}

[[noreturn]] static void die(const char *what)
{
    (void)fprintf(stderr, "bench_ws_load: %s: %s\n", what, strerror(errno));
    exit(1);
}

static void dial(struct conn *c, uint16_t port, const char *path)
{
    const struct sockaddr_in to = {
        .sin_family = AF_INET, .sin_port = htons(port), .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    char text[512];
    int on = 1;
    size_t have = 0;
    c->fd = socket(AF_INET, SOCK_STREAM, 0);
    if (c->fd < 0 || connect(c->fd, (const struct sockaddr *)&to, sizeof to) != 0)
        die("connect");
    int n = snprintf(text, sizeof text,
                     "GET %s HTTP/1.1\r\nHost: 127.0.0.1\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n"
                     "Sec-WebSocket-Version: 13\r\nSec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\n\r\n",
                     path);
    if (write(c->fd, text, (size_t)n) != n)
        die("write");
    do { /* nothing comes behind the answer's head before we have sent something */
        ssize_t got = read(c->fd, text + have, sizeof text - 1 - have);
        if (got <= 0)
            die("no handshake");
        have += (size_t)got;
        text[have] = '\0';
    } while (!strstr(text, "\r\n\r\n"));
    if (!strstr(text, " 101 "))
        die(text);
    (void)setsockopt(c->fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
    if (fcntl(c->fd, F_SETFL, O_NONBLOCK) != 0)
        die("fcntl");
}

/* A message on each of at most GN_OS_RING_MAX connections. */
static void send_on(struct conn *const *conns, size_t count, uint64_t due)
{
    static const uint8_t frame[SENT] = {0x82, 0x80 | PAYLOAD}; /* masked with zeros */
    struct gn_os_ring_transfer sends[GN_OS_RING_MAX];
    size_t len = 0;
    for (size_t i = 0; i < count; i++) {
        struct conn *c = conns[i];
        if (c->head - c->tail == IN_FLIGHT)
            continue;
        c->due[c->head++ % IN_FLIGHT] = due;
        sends[len++] = (struct gn_os_ring_transfer){.fd = c->fd, .from = frame, .len = sizeof frame};
    }
    gn_os_ring_send(ring, sends, len);
    for (size_t i = 0; i < len; i++) {
        errno = sends[i].result < 0 ? (int)-sends[i].result : 0;
        if (sends[i].result != (ssize_t)sizeof frame)
            die("write");
    }
}

static void receive_on(struct conn *const *conns, size_t count)
{
    static uint8_t
        bytes[IN_FLIGHT * CAME]; /* all that can be in flight: with EPOLLET a rest would lie there unnoticed */
    struct gn_os_ring_transfer reads[GN_OS_RING_MAX];
    for (size_t i = 0; i < count; i++) /* they are counted, not looked at */
        reads[i] = (struct gn_os_ring_transfer){.fd = conns[i]->fd, .to = bytes, .len = sizeof bytes};
    gn_os_ring_receive(ring, reads, count);
    const uint64_t now = now_us();
    for (size_t i = 0; i < count; i++) {
        struct conn *c = conns[i];
        errno = reads[i].result < 0 ? (int)-reads[i].result : 0;
        if (reads[i].result <= 0 && errno != EAGAIN)
            die("read");
        for (c->have += errno ? 0 : (size_t)reads[i].result; c->have >= CAME; c->have -= CAME) {
            uint64_t took = now - c->due[c->tail++ % IN_FLIGHT];
            histogram[took < BUCKETS ? took : BUCKETS - 1]++;
            messages++;
        }
    }
}

static size_t batch_of(size_t left)
{
    return left < GN_OS_RING_MAX ? left : GN_OS_RING_MAX;
}

/* closed: what has come back whole makes place for the next. */
static void take_ready(const struct epoll_event *events, size_t count, bool closed)
{
    struct conn *ready[EVENTS];
    size_t idle = 0;
    for (size_t i = 0; i < count; i++)
        ready[i] = events[i].data.ptr;
    for (size_t at = 0; at < count; at += GN_OS_RING_MAX)
        receive_on(ready + at, batch_of(count - at));
    for (size_t i = 0; i < count && closed; i++) {
        if (ready[i]->head == ready[i]->tail)
            ready[idle++] = ready[i];
    }
    for (size_t at = 0; at < idle; at += GN_OS_RING_MAX)
        send_on(ready + at, batch_of(idle - at), now_us());
}

static uint64_t percentile(double share)
{
    uint64_t want = (uint64_t)((double)messages * share);
    uint64_t seen = 0;
    for (uint32_t us = 0; us < BUCKETS; us++) {
        seen += histogram[us];
        if (seen > want)
            return us;
    }
    return BUCKETS;
}

static void run(struct conn *conns, size_t count, int poll, uint64_t seconds, uint64_t rate)
{
    struct epoll_event events[EVENTS];
    uint64_t begin = now_us();
    uint64_t end = begin + seconds * 1000000;
    uint64_t sent = 0;
    for (size_t i = 0; rate == 0 && i < count; i++)
        send_on(&(struct conn *){&conns[i]}, 1, begin);
    for (uint64_t now = begin; now < end; now = now_us()) {
        for (; rate > 0 && begin + sent * 1000000 / rate <= now; sent++)
            send_on(&(struct conn *){&conns[sent % count]}, 1, begin + sent * 1000000 / rate);
        int n = epoll_wait(poll, events, EVENTS, rate > 0 ? 0 : 100); /* a pace needs a core of its own */
        take_ready(events, n > 0 ? (size_t)n : 0, rate == 0);
    }
}

int main(int argc, char **argv)
{
    if (argc != 6) {
        (void)fprintf(stderr, "bench_ws_load PORT PATH CONNECTIONS SECONDS RATE\n");
        return 2;
    }
    size_t count = strtoul(argv[3], NULL, 10);
    uint64_t seconds = strtoul(argv[4], NULL, 10);
    struct conn *conns = calloc(count, sizeof *conns);
    int poll = epoll_create1(0);
    if (!conns || poll < 0)
        die("start");
    if (gn_os_ring_new(&ring, NULL))
        (void)fprintf(stderr, "bench_ws_load: no io_uring, so this program may be the limit\n");
    uint64_t began = now_us();
    for (size_t i = 0; i < count; i++)
        dial(&conns[i], (uint16_t)strtoul(argv[1], NULL, 10), argv[2]);
    uint64_t connected = now_us() - began;
    for (size_t i = 0; i < count; i++) {
        struct epoll_event want = {.events = EPOLLIN | EPOLLET, .data.ptr = &conns[i]};
        if (epoll_ctl(poll, EPOLL_CTL_ADD, conns[i].fd, &want) != 0)
            die("epoll");
    }
    run(conns, count, poll, seconds, strtoul(argv[5], NULL, 10));
    (void)printf("%.1f %llu %llu %llu %llu %llu\n", (double)connected / 1000, (unsigned long long)messages,
                 (unsigned long long)seconds, (unsigned long long)percentile(0.5), (unsigned long long)percentile(0.99),
                 (unsigned long long)percentile(0.999999));
    gn_os_ring_free(ring);
    free(conns);
    return 0;
}
