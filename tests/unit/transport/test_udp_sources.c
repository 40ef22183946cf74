/* tests/unit/transport/test_udp_sources.c - datagrams leave from the local address that the peer contacted.
 *
 * The kernel chooses 127.0.0.1 as the source for all of 127/8, so 127.0.0.2 acts as a host's second address. The client
 * is a connected socket, which drops datagrams from any other address as a NAT does.
 */
#include <poll.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "tests/support/failing_alloc.h"
#include "tests/support/gn_cmocka.h"
#include "transport/udp/os_sockaddr.h"
#include "transport/udp/os_sources.h"
#include "transport/udp/uv_udp.h"

static const struct gn_addr first = {.family = GN_ADDR_V4, .ip = {127, 0, 0, 1}, .port = 4747};
static const struct gn_addr second = {.family = GN_ADDR_V4, .ip = {127, 0, 0, 2}, .port = 4747};
static const struct gn_addr peer = {.family = GN_ADDR_V4, .ip = {127, 0, 0, 9}, .port = 5000};

struct server {
    struct gn_uv_udp *udp;
    struct gn_addr client;
    unsigned received;
};

static void reply(void *owner, const struct gn_udp_packet *packet)
{
    struct server *s = owner;

    s->client = packet->remote;
    s->received++;
    assert_int_equal(gn_uv_udp_send_one(s->udp, &packet->remote, NULL, (const uint8_t *)"r", 1), GN_OK);
}

static void expect_byte(int fd, char expected)
{
    struct pollfd readable = {.fd = fd, .events = POLLIN};
    char byte = 0;

    assert_int_equal(poll(&readable, 1, 10000), 1);
    assert_int_equal(recv(fd, &byte, 1, 0), 1);
    assert_int_equal(byte, expected);
}

static void replies_and_later_datagrams_leave_from_the_contacted_address(void **state)
{
    uv_loop_t loop;
    struct gn_uv_udp_pool *pool = NULL;
    struct server server = {0};
    struct gn_addr target;
    struct sockaddr_storage ss;
    const int fd = socket(AF_INET, SOCK_DGRAM, 0);

    (void)state;
    assert_int_equal(uv_loop_init(&loop), 0);
    assert_int_equal(gn_uv_udp_pool_new(&pool, &loop, gn_alloc_default()), GN_OK);
    const struct gn_uv_udp_config config = {
        .pool = pool, .alloc = gn_alloc_default(), .receive = reply, .owner = &server};

    assert_int_equal(gn_uv_udp_new(&server.udp, &config), GN_OK);
    assert_int_equal(gn_uv_udp_open(server.udp, &(struct gn_addr){.family = GN_ADDR_V4}), GN_OK);
    assert_int_equal(gn_uv_udp_bound(server.udp, &target, GN_ADDR_V4), GN_OK);
    memcpy(target.ip, second.ip, sizeof target.ip);
    assert_int_equal(connect(fd, (const struct sockaddr *)(const void *)&ss, gn_os_sockaddr_set(&ss, &target)), 0);
    assert_int_equal(send(fd, "q", 1, 0), 1);
    while (server.received == 0) {
        (void)uv_run(&loop, UV_RUN_ONCE);
    }
    gn_uv_udp_flush(server.udp);
    expect_byte(fd, 'r');

    assert_int_equal(gn_uv_udp_send_one(server.udp, &server.client, NULL, (const uint8_t *)"l", 1), GN_OK);
    gn_uv_udp_flush(server.udp);
    expect_byte(fd, 'l');
    gn_uv_udp_send_now(server.udp, &server.client, 2, (const uint8_t *)"n", 1);
    expect_byte(fd, 'n');

    (void)close(fd);
    gn_uv_udp_close(server.udp, NULL, NULL);
    gn_uv_udp_pool_close(pool);
    assert_int_equal(uv_run(&loop, UV_RUN_DEFAULT), 0);
    assert_int_equal(uv_loop_close(&loop), 0);
}

static void only_an_address_that_the_kernel_would_not_choose_is_pinned_and_the_pin_expires(void **state)
{
    struct gn_os_sources s;

    (void)state;
    gn_os_sources_init(&s, gn_alloc_default(), 0);
    gn_os_sources_record(&s, &peer, &first, 1);
    assert_null(gn_os_sources_find(&s, &peer, 1));
    gn_os_sources_record(&s, &peer, &second, 2);
    assert_true(gn_addr_eq(gn_os_sources_find(&s, &peer, GN_OS_SOURCES_LIFE), &second));
    assert_null(gn_os_sources_find(&s, &first, 2));
    assert_null(gn_os_sources_find(&s, &peer, 2 + GN_OS_SOURCES_LIFE));
    gn_os_sources_record(&s, &peer, &first, 3);
    assert_null(gn_os_sources_find(&s, &peer, 3));
    gn_os_sources_fini(&s);
}

static void a_flood_of_senders_is_bounded_and_does_not_evict_a_known_peer(void **state)
{
    struct gn_failing_alloc memory;
    struct gn_os_sources s;
    struct gn_addr other = first;

    (void)state;
    gn_failing_alloc_init(&memory, 0);
    gn_os_sources_init(&s, &memory.alloc, 0);
    gn_os_sources_record(&s, &peer, &second, 1);
    for (other.port = 1; other.port < 2 * GN_OS_SOURCES_MAX; other.port++) {
        gn_os_sources_record(&s, &other, &second, 2);
    }
    assert_int_equal(gn_map_len(&s.peers), GN_OS_SOURCES_MAX);
    assert_non_null(gn_os_sources_find(&s, &peer, 2));
    gn_os_sources_record(&s, &other, &second, 2 + GN_OS_SOURCES_LIFE);
    assert_int_equal(gn_map_len(&s.peers), 1);
    gn_os_sources_fini(&s);
    assert_int_equal(memory.live, 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(replies_and_later_datagrams_leave_from_the_contacted_address),
        cmocka_unit_test(only_an_address_that_the_kernel_would_not_choose_is_pinned_and_the_pin_expires),
        cmocka_unit_test(a_flood_of_senders_is_bounded_and_does_not_evict_a_known_peer),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
