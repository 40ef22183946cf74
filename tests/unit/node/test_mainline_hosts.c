/* tests/unit/node/test_mainline_hosts.c - the addresses of Mainline's bootstrap hosts, with a mock resolver. */
#include "node/mainline/hosts.h"
#include "tests/support/gn_cmocka.h"

#define ADDRS 40U

static bool is_resolver_silent;

enum gn_err gn_resolve_begin(struct gn_resolve **out, uv_loop_t *loop, const struct gn_alloc *alloc, const char *text,
                             gn_resolve_fn fn, void *owner)
{
    static const struct gn_addr addrs[ADDRS];
    (void)out, (void)loop, (void)alloc, (void)text;
    if (!is_resolver_silent)
        fn(owner, GN_OK, addrs, ADDRS);
    return GN_OK;
}

void gn_resolve_cancel(struct gn_resolve *r)
{
    (void)r;
}

static void count_addrs(void *count, const struct gn_addr *addrs, size_t len)
{
    (void)addrs;
    *(size_t *)count = len;
}

static void the_hosts_share_all_slots_for_bootstrap_addresses(void **state)
{
    static const size_t expected[GN_MAINLINE_HOSTS_MAX] = {40, 80, 120, 128, 125, 126, 126, 128};
    (void)state;
    for (size_t len = 1; len <= GN_MAINLINE_HOSTS_MAX; len++) {
        size_t count = 0;
        struct gn_mainline_hosts hosts = {.resolved = count_addrs, .owner = &count};
        while (hosts.len < len)
            gn_mainline_hosts_add(&hosts, "host.test:6881");
        gn_mainline_hosts_resolve(&hosts);
        assert_int_equal(count, expected[len - 1U]);
    }
}

static void numeric_addresses_do_not_wait_for_the_resolver(void **state)
{
    size_t count = 0;
    struct gn_mainline_hosts hosts = {.resolved = count_addrs, .owner = &count};
    (void)state;
    gn_mainline_hosts_add(&hosts, "host.test:6881");
    gn_mainline_hosts_add(&hosts, "192.0.2.1:6881");
    gn_mainline_hosts_add(&hosts, "[2001:db8::1]:6881");
    is_resolver_silent = true;
    gn_mainline_hosts_resolve(&hosts);
    is_resolver_silent = false;
    assert_int_equal(count, 2);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(the_hosts_share_all_slots_for_bootstrap_addresses),
                                       cmocka_unit_test(numeric_addresses_do_not_wait_for_the_resolver)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
