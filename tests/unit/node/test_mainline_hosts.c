/* tests/unit/node/test_mainline_hosts.c - the addresses of Mainline's bootstrap hosts, with a mock resolver. */
#include "node/mainline/hosts.h"
#include "tests/support/gn_cmocka.h"

#define ADDRS 40U

enum gn_err gn_resolve_begin(struct gn_resolve **out, uv_loop_t *loop, const struct gn_alloc *alloc, const char *text,
                             gn_resolve_fn fn, void *owner)
{
    static const struct gn_addr addrs[ADDRS];
    (void)out, (void)loop, (void)alloc, (void)text;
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

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(the_hosts_share_all_slots_for_bootstrap_addresses)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
