/* tests/unit/sim/test_groups.c - which node reaches which. */
#include "tests/support/gn_cmocka.h"

#include "sim/engine/draw.h"
#include "sim/testbed/groups.h"

static void a_whole_network_blocks_no_node(void **state)
{
    struct gn_groups g = {0};

    (void)state;
    assert_int_equal(gn_groups_of(&g, 12345), 0);
    assert_false(gn_groups_is_shut(&g, 0, 0, 5));
    assert_int_equal(gn_groups_delay(&g, 0, 0, 5), 0);
}

static void islands_reach_only_themselves(void **state)
{
    struct gn_groups g;

    (void)state;
    gn_groups_make(&g, GN_GROUPS_ISLANDS, 3, 0, 100);
    for (unsigned i = 0; i < 3; i++) {
        for (unsigned j = 0; j < 3; j++) {
            assert_int_equal(gn_groups_is_shut(&g, i, j, 100), i != j);
        }
    }
}

static void two_groups_are_told_by_one_bit_and_many_evenly(void **state)
{
    unsigned count[GN_GROUPS_MAX] = {0};
    struct gn_groups g;

    (void)state;
    gn_groups_make(&g, GN_GROUPS_ISLANDS, 2, 0, 0);
    assert_int_equal(gn_groups_of(&g, 6), 0);
    assert_int_equal(gn_groups_of(&g, 7), 1);
    gn_groups_make(&g, GN_GROUPS_ISLANDS, 8, 0, 0);
    for (uint32_t i = 0; i < 8000; i++) {
        count[gn_groups_of(&g, gn_draw(1, i, GN_DRAW_FAULT, 0))]++;
    }
    for (unsigned i = 0; i < 8; i++) {
        assert_in_range(count[i], 880, 1120);
    }
}

static void one_way_means_that_one_group_is_not_heard(void **state)
{
    struct gn_groups g;

    (void)state;
    gn_groups_make(&g, GN_GROUPS_ONE_WAY, 3, 0, 0);
    assert_true(gn_groups_is_shut(&g, 0, 1, 0) && gn_groups_is_shut(&g, 0, 2, 0));
    assert_false(gn_groups_is_shut(&g, 1, 0, 0) || gn_groups_is_shut(&g, 2, 1, 0) || gn_groups_is_shut(&g, 0, 0, 0));
}

static void a_flapping_partition_comes_and_goes(void **state)
{
    struct gn_groups g;

    (void)state;
    gn_groups_make(&g, GN_GROUPS_FLAPPING, 2, 10, 1000);
    assert_true(gn_groups_is_shut(&g, 0, 1, 1000) && gn_groups_is_shut(&g, 0, 1, 1009));
    assert_false(gn_groups_is_shut(&g, 0, 1, 1010) || gn_groups_is_shut(&g, 0, 1, 1019));
    assert_true(gn_groups_is_shut(&g, 1, 0, 1020));
}

static void clogged_links_lose_nothing_and_take_longer(void **state)
{
    struct gn_groups g;

    (void)state;
    gn_groups_make(&g, GN_GROUPS_CLOGGED, 2, 700, 0);
    assert_false(gn_groups_is_shut(&g, 0, 1, 0));
    assert_int_equal(gn_groups_delay(&g, 0, 1, 0), 700);
    assert_int_equal(gn_groups_delay(&g, 1, 1, 0), 0);
}

static void in_a_chain_neighbours_reach_each_other(void **state)
{
    struct gn_groups g;

    (void)state;
    gn_groups_make(&g, GN_GROUPS_CHAIN, 4, 0, 0);
    assert_false(gn_groups_is_shut(&g, 1, 2, 0) || gn_groups_is_shut(&g, 2, 1, 0));
    assert_true(gn_groups_is_shut(&g, 0, 2, 0) && gn_groups_is_shut(&g, 3, 0, 0));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_whole_network_blocks_no_node),
        cmocka_unit_test(islands_reach_only_themselves),
        cmocka_unit_test(two_groups_are_told_by_one_bit_and_many_evenly),
        cmocka_unit_test(one_way_means_that_one_group_is_not_heard),
        cmocka_unit_test(a_flapping_partition_comes_and_goes),
        cmocka_unit_test(clogged_links_lose_nothing_and_take_longer),
        cmocka_unit_test(in_a_chain_neighbours_reach_each_other),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
