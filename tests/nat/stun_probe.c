/* tests/nat/stun_probe.c - our STUN server and client on a UDP port, for tests against other people's.
 *
 * usage: nat_stun_probe serve ADDRESS:PORT          answers until it is killed
 *        nat_stun_probe ask ADDRESS:PORT CHANGE     prints "MAPPED OTHER", "refused CODE" or "silence"
 * CHANGE: 0, or from where the server shall answer: 2 another port, 4 another address, 6 both. */
#include <arpa/inet.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/check.h"
#include "base/os_clock.h"
#include "base/os_random.h"
#include "transport/nat/stun/stun_client.h"
#include "transport/nat/stun/stun_server.h"

#define PATIENCE GN_SECONDS(2)

static struct sockaddr_in to_system(const struct gn_addr *a)
{
    struct sockaddr_in out = {.sin_family = AF_INET, .sin_port = htons(a->port)};
    memcpy(&out.sin_addr, a->ip, 4);
    return out;
}

static ssize_t receive(int fd, uint8_t *out, size_t cap, struct gn_addr *from)
{
    struct sockaddr_in source = {0};
    socklen_t len = sizeof source;
    ssize_t got = recvfrom(fd, out, cap, 0, (struct sockaddr *)&source, &len);
    *from = (struct gn_addr){.family = GN_ADDR_V4, .port = ntohs(source.sin_port)};
    memcpy(from->ip, &source.sin_addr, 4);
    return got;
}

static void send_to(int fd, const struct gn_addr *to, const uint8_t *data, size_t len)
{
    const struct sockaddr_in target = to_system(to);
    if (sendto(fd, data, len, 0, (const struct sockaddr *)&target, sizeof target) < 0)
        perror("sendto");
}

static int serve(int fd, const struct gn_addr *own)
{
    const struct sockaddr_in name = to_system(own);
    uint8_t in[2048], out[GN_STUN_ANSWER_MAX];
    struct gn_stun_server server;
    struct gn_addr from;
    if (bind(fd, (const struct sockaddr *)&name, sizeof name) != 0) {
        perror("bind");
        return 1;
    }
    gn_stun_server_init(&server, gn_alloc_default(), 1);
    puts("ready");
    for (;;) {
        ssize_t got = receive(fd, in, sizeof in, &from);
        size_t len = got > 0 ? gn_stun_server_answer(&server, out, in, (size_t)got, &from, gn_os_clock_now()) : 0;
        if (len > 0)
            send_to(fd, &from, out, len);
    }
}

static void print_answer(const struct gn_stun_event *ev)
{
    char mapped[GN_ADDR_TEXT_MAX], other[GN_ADDR_TEXT_MAX] = "-";
    if (ev->error) {
        printf("refused %u\n", ev->error);
        return;
    }
    gn_addr_print(mapped, &ev->mapped);
    if (ev->other.family != GN_ADDR_NONE)
        gn_addr_print(other, &ev->other);
    printf("%s %s\n", mapped, other);
}

static int ask(int fd, const struct gn_addr *server, uint32_t change)
{
    gn_time_us end = gn_os_clock_now() + PATIENCE;
    struct gn_stun_client client;
    struct gn_stun_event ev;
    struct gn_addr from;
    struct gn_rng rng;
    uint8_t in[2048];
    GN_CHECK(gn_os_random_seed(&rng) == GN_OK);
    gn_stun_client_init(&client, &rng);
    GN_CHECK(gn_stun_client_request(&client, server, change) == GN_OK);
    for (gn_time_us now = gn_os_clock_now(); now < end; now = gn_os_clock_now()) {
        struct pollfd polled = {.fd = fd, .events = POLLIN};
        for (gn_stun_client_step(&client, &ev, now); ev.type == GN_STUN_SEND_TO; gn_stun_client_step(&client, &ev, now))
            send_to(fd, &ev.server, ev.packet, ev.len);
        gn_time_us next = gn_time_min(end, gn_stun_client_deadline(&client));
        if (poll(&polled, 1, (int)(gn_time_sub(next, now) / GN_MS(1)) + 1) <= 0)
            continue;
        ssize_t got = receive(fd, in, sizeof in, &from);
        gn_stun_client_receive(&client, &ev, in, got > 0 ? (size_t)got : 0, &from);
        if (ev.type == GN_STUN_ANSWER) {
            print_answer(&ev);
            return 0;
        }
    }
    puts("silence");
    return 0;
}

int main(int argc, char **argv)
{
    int fd = socket(AF_INET, SOCK_DGRAM, 0);
    struct gn_addr a;
    (void)setvbuf(stdout, NULL, _IOLBF, 0);
    if (fd >= 0 && argc > 2 && gn_addr_parse(&a, argv[2], strlen(argv[2])) == GN_OK && a.family == GN_ADDR_V4) {
        if (strcmp(argv[1], "serve") == 0)
            return serve(fd, &a);
        if (strcmp(argv[1], "ask") == 0 && argc == 4)
            return ask(fd, &a, (uint32_t)strtoul(argv[3], NULL, 10));
    }
    fputs("usage: nat_stun_probe serve ADDRESS:PORT | ask ADDRESS:PORT CHANGE\n", stderr);
    return 2;
}
