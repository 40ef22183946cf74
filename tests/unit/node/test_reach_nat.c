/* tests/unit/node/test_reach_nat.c - a node on loopback looks for no neighbours, asks no router, and says so. */
#include <string.h>

#include "node/traversal/nat.h"
#include "tests/support/failing_alloc.h"
#include "tests/support/files_world.h"
#include "tests/support/gn_cmocka.h"

static struct world w;

static int start(void **state)
{
    const struct gn_addr listen = {.family = GN_ADDR_V4, .ip = {127, 0, 0, 1}};
    (void)state;
    world_start(&w);
    return world_host_start(&w, 0, &listen) == GN_OK ? 0 : -1;
}

static int finish(void **state)
{
    (void)state;
    world_end(&w);
    return 0;
}

static struct gn_traversal_nat_config config_of(const struct gn_alloc *alloc)
{
    return (struct gn_traversal_nat_config){
        .loop = &w.loop, .host = w.nodes[0].host, .alloc = alloc, .mdns = true, .portmap = true};
}

static void on_loopback_nothing_is_found_and_nothing_is_needed(void **state)
{
    const struct gn_traversal_nat_config config = config_of(gn_alloc_default());
    struct gn_traversal_nat_report report;
    struct gn_traversal_nat *n = NULL;
    (void)state;
    assert_int_equal(gn_traversal_nat_new(&n, &config), GN_OK);
    for (unsigned i = 0; i < 2; i++) {
        gn_traversal_nat_report(n, &report);
        assert_string_equal(gn_traversal_nat_kind_name(report.kind), "unknown");
        assert_int_equal(report.mapping.state, GN_PORTMAP_NOT_NEEDED);
        assert_int_equal(report.neighbours_len, 0);
        assert_int_equal(report.seen.family, GN_ADDR_NONE);
        assert_true(report.mdns && report.portmap);
        assert_false(report.carrier_nat || report.mapping_reached);
        gn_traversal_nat_network_changed(n);
        world_run_for(&w, 50);
    }
    gn_traversal_nat_close(n);
    world_run_for(&w, 50);
}

static void the_nat_probe_without_memory_says_so_and_leaks_nothing(void **state)
{
    static struct gn_failing_alloc failing;
    uint64_t at = 1;
    (void)state;
    for (;; at++) {
        struct gn_traversal_nat *n = NULL;
        gn_failing_alloc_init(&failing, at);
        const struct gn_traversal_nat_config config = config_of(&failing.alloc);
        const enum gn_err err = gn_traversal_nat_new(&n, &config);
        assert_int_equal(err, failing.failed ? GN_E_NO_MEMORY : GN_OK);
        gn_traversal_nat_close(n);
        assert_true(world_run_until(&w, gn_failing_alloc_is_balanced, &failing));
        if (!failing.failed)
            break;
    }
    assert_true(at > 3); /* itself, neighbours, mapping */
}

int main(void)
{
    const struct CMUnitTest tests[] = {
#define TEST(name) cmocka_unit_test_setup_teardown(name, start, finish)
        TEST(on_loopback_nothing_is_found_and_nothing_is_needed),
        TEST(the_nat_probe_without_memory_says_so_and_leaks_nothing),
#undef TEST
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
