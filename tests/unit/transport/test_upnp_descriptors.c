/* tests/unit/transport/test_upnp_descriptors.c - UPnP works in a process that has more than 1,024 open descriptors. */
#include <arpa/inet.h>
#include <fcntl.h>
#include <miniupnpc/miniupnpc.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/resource.h>
#include <sys/select.h>
#include <unistd.h>

#include "tests/support/gn_cmocka.h"
#include "transport/nat/portmap/uv_portmap_upnp.h"

#define URL_MAX 64U

static unsigned router_port, searches;

/* Replaces the multicast search, and finds a router on loopback. miniupnpc dictates the parameters.
 * NOLINTNEXTLINE(readability-function-size,readability-identifier-naming) */
struct UPNPDev *upnpDiscoverDevices(const char *const deviceTypes[], int delay, const char *multicastif,
                                    const char *minissdpdsock, int localport, int ipv6, unsigned char ttl, int *error,
                                    int searchalltypes)
{
    struct UPNPDev *router = calloc(1, sizeof *router + URL_MAX);

    (void)deviceTypes, (void)delay, (void)multicastif, (void)minissdpdsock, (void)localport, (void)ipv6, (void)ttl;
    (void)searchalltypes;
    *error = 0;
    searches++;
    if (router) {
        router->descURL = router->st = router->usn = (char *)(router + 1);
        (void)snprintf(router->descURL, URL_MAX, "http://127.0.0.1:%u/description.xml", router_port);
    }
    return router;
}

/* The listener's queue is full, so the kernel ignores further connections. */
static void open_silent_router(void)
{
    struct sockaddr_in addr = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    socklen_t len = sizeof addr;
    const int listener = socket(AF_INET, SOCK_STREAM, 0), client = socket(AF_INET, SOCK_STREAM, 0);

    assert_int_equal(bind(listener, (struct sockaddr *)&addr, len), 0);
    assert_int_equal(listen(listener, 0), 0);
    assert_int_equal(getsockname(listener, (struct sockaddr *)&addr, &len), 0);
    assert_int_equal(connect(client, (struct sockaddr *)&addr, len), 0);
    router_port = ntohs(addr.sin_port);
}

static void on_answer(void *owner, const struct gn_portmap_answer *answer)
{
    assert_int_equal(answer->err, GN_E_UNREACHABLE);
    uv_stop(owner);
}

static void a_silent_router_does_not_abort_a_busy_process(void **state)
{
    const struct gn_addr loopback = {.family = GN_ADDR_V4, .ip = {127, 0, 0, 1}, .port = 4747};
    const struct gn_portmap_question question = {
        .gateway = loopback, .client = loopback, .port = 4747, .lifetime_s = 60};
    const bool can_unshare = close_range(~0U, ~0U, 0) == 0;
    struct gn_uv_upnp *upnp = NULL;
    struct rlimit limit;
    uv_loop_t loop;
    int last = 0;

    (void)state;
    assert_int_equal(getrlimit(RLIMIT_NOFILE, &limit), 0);
    limit.rlim_cur = (rlim_t)2 * FD_SETSIZE;
    if (setrlimit(RLIMIT_NOFILE, &limit) != 0)
        skip();
    assert_int_equal(uv_loop_init(&loop), 0);
    open_silent_router();
    while (last >= 0 && last < FD_SETSIZE)
        last = dup(STDERR_FILENO);
    assert_int_equal(gn_uv_upnp_new(&upnp, &loop, on_answer, &loop), GN_OK);
    gn_uv_upnp_request(upnp, &question);
    (void)uv_run(&loop, UV_RUN_DEFAULT);
    assert_int_equal(searches, can_unshare);
    assert_true(fcntl(last, F_GETFD) >= 0);
    gn_uv_upnp_close(upnp);
    (void)uv_run(&loop, UV_RUN_DEFAULT);
    assert_int_equal(uv_loop_close(&loop), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(a_silent_router_does_not_abort_a_busy_process)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
