/* tests/nat/mainline_probe.c - runs the Mainline client on a UDP port, for tests against other implementations.
 *
 * usage: nat_mainline_probe 4|6|46 BOOTSTRAP...
 *
 * Each line of input is an operation on one fixed item or swarm: "get", "poll", "put VALUE", "cas VALUE", "get_peers"
 * or "announce". Its result is printed as one line of JSON. */
#include <netinet/in.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>

#include "base/check.h"
#include "base/hex.h"
#include "base/os_clock.h"
#include "base/os_random.h"
#include "transport/mainline/krpc.h"
#include "transport/udp/os_sockaddr.h"

#define PORT 4747U

static const uint8_t item_seed[32] = {1};

struct probe {
    struct gn_mainline *client;
    struct gn_mainline_target *item, *swarm;
    struct pollfd sockets[2]; /* IPv4 is first. */
};

static struct pollfd open_socket(enum gn_addr_family family)
{
    const int fd = socket(family == GN_ADDR_V4 ? AF_INET : AF_INET6, SOCK_DGRAM | SOCK_NONBLOCK, 0), on = 1;
    struct sockaddr_storage name;
    const socklen_t len = gn_os_sockaddr_set(&name, &(struct gn_addr){.family = (uint8_t)family, .port = PORT});
    GN_CHECK(fd >= 0 && (family == GN_ADDR_V4 || setsockopt(fd, IPPROTO_IPV6, IPV6_V6ONLY, &on, sizeof on) == 0));
    GN_CHECK(bind(fd, (const struct sockaddr *)&name, len) == 0);
    return (struct pollfd){.fd = fd, .events = POLLIN};
}

static void receive(struct probe *p, int fd)
{
    uint8_t data[GN_KRPC_RESPONSE_MAX];
    struct sockaddr_storage source;
    socklen_t source_len = sizeof source;
    struct gn_mainline_event ev;
    struct gn_addr from;
    const ssize_t len = recvfrom(fd, data, sizeof data, 0, (struct sockaddr *)&source, &source_len);
    if (len > 0 && gn_os_sockaddr_get(&from, &source))
        (void)gn_mainline_receive(p->client, &ev, gn_slice_of(data, (size_t)len), &from, gn_os_clock_now());
}

/* Runs the client until an operation ends. */
static void run(struct probe *p, struct gn_mainline_event *ev)
{
    for (;;) {
        const gn_time_us now = gn_os_clock_now();
        gn_mainline_step(p->client, ev, now);
        if (ev->type == GN_MAINLINE_DONE)
            return;
        if (ev->type == GN_MAINLINE_SEND) {
            struct sockaddr_storage to;
            const socklen_t len = gn_os_sockaddr_set(&to, &ev->to);
            const int fd = p->sockets[ev->to.family == GN_ADDR_V6].fd;
            (void)sendto(fd, ev->packet.data, ev->packet.len, 0, (const struct sockaddr *)&to, len);
        } else if (ev->type == GN_MAINLINE_NOTHING) {
            (void)poll(p->sockets, 2, (int)(gn_time_sub(gn_mainline_deadline(p->client), now) / GN_MS(1)) + 1);
            for (size_t i = 0; i < 2; i++)
                receive(p, p->sockets[i].fd);
        }
    }
}

static void print_addresses(const char *name, const struct gn_addr *addrs, size_t len)
{
    const char *separator = "";
    printf(", \"%s\": [", name);
    for (size_t i = 0; i < len; i++) {
        char text[GN_ADDR_TEXT_MAX];
        if (addrs[i].family == GN_ADDR_NONE)
            continue;
        gn_addr_print(text, &addrs[i]);
        printf("%s\"%s\"", separator, text);
        separator = ", ";
    }
    printf("]");
}

static void print_result(const struct probe *p, const struct gn_mainline_event *ev)
{
    const struct gn_mainline_stats stats = gn_mainline_stats(p->client);
    const struct gn_mainline_address v4 = gn_mainline_address(p->client, GN_ADDR_V4);
    const struct gn_addr own[] = {v4.addr, gn_mainline_address(p->client, GN_ADDR_V6).addr};
    struct gn_mainline_versions keys;
    char key[2 * GN_MAINLINE_KEY + 1];
    gn_mainline_item_init(&keys, item_seed);
    gn_hex_encode(key, sizeof key, keys.key, sizeof keys.key);
    printf("{\"result\": \"%s\", \"nodes\": %u, \"key\": \"%s\", \"seq\": %lld, \"value\": \"%.*s\"",
           gn_err_name(ev->err), ev->nodes, key, (long long)ev->item.seq, (int)ev->item.value.len,
           ev->item.value.len ? (const char *)ev->item.value.data : "");
    print_addresses("peers", ev->peers, ev->peers_len);
    print_addresses("addresses", own, 2);
    printf(", \"ports_vary\": %d, \"queries\": %llu, \"bytes\": %llu}\n", v4.ports_vary,
           (unsigned long long)stats.queries, (unsigned long long)stats.bytes_sent + stats.bytes_received);
}

static void start(struct probe *p, const char *line)
{
    const gn_time_us now = gn_os_clock_now();
    if (strcmp(line, "get") == 0) {
        gn_mainline_get(p->client, p->item, now);
    } else if (strcmp(line, "poll") == 0) {
        gn_mainline_poll(p->client, p->item, 1, now);
    } else if (strcmp(line, "get_peers") == 0) {
        gn_mainline_get_peers(p->client, p->swarm, now);
    } else if (strcmp(line, "announce") == 0) {
        gn_mainline_announce(p->client, p->swarm, 1, now);
    } else {
        GN_CHECK(strncmp(line, "put ", 4) == 0 || strncmp(line, "cas ", 4) == 0);
        const struct gn_mainline_put put = {.value = gn_slice_str(line + 4), .cas = line[0] == 'c'};
        gn_mainline_put(p->client, p->item, &put, now);
    }
}

int main(int argc, char **argv)
{
    struct gn_addr bootstrap[GN_MAINLINE_BOOTSTRAP_MAX];
    struct gn_mainline_event ev;
    struct gn_rng rng;
    char line[GN_MAINLINE_VALUE_MAX + 8];
    if (argc < 3 || argc - 2 > (int)GN_MAINLINE_BOOTSTRAP_MAX) {
        fputs("usage: nat_mainline_probe 4|6|46 BOOTSTRAP...\n", stderr);
        return 2;
    }
    for (int i = 2; i < argc; i++)
        GN_CHECK(gn_addr_parse(&bootstrap[i - 2], argv[i], strlen(argv[i])) == GN_OK);
    GN_CHECK(gn_os_random_seed(&rng) == GN_OK);
    struct probe p = {.client = gn_mainline_new(NULL, &rng),
                      .sockets = {open_socket(GN_ADDR_V4), open_socket(GN_ADDR_V6)}};
    GN_CHECK(p.client);
    p.item = gn_mainline_open_item(p.client, item_seed, NULL);
    p.swarm = gn_mainline_open_swarm(p.client, item_seed, NULL);
    gn_mainline_set_families(p.client, strchr(argv[1], '4') != NULL, strchr(argv[1], '6') != NULL);
    gn_mainline_set_bootstrap(p.client, bootstrap, (size_t)argc - 2);
    (void)setvbuf(stdout, NULL, _IOLBF, 0);
    while (fgets(line, sizeof line, stdin)) {
        line[strcspn(line, "\n")] = '\0';
        start(&p, line);
        run(&p, &ev);
        print_result(&p, &ev);
    }
    gn_mainline_free(p.client);
    return 0;
}
