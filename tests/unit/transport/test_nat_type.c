/* tests/unit/transport/test_nat_type.c - the type of a NAT, from what peers say. */
#include "tests/support/gn_cmocka.h"
#include "transport/nat/stun/nat_type.h"

static struct gn_addr peer(unsigned network)
{
    return (struct gn_addr){.ip = {80, (uint8_t)network, 1, 1}, .port = 4747, .family = GN_ADDR_V4};
}

static struct gn_addr us(unsigned port)
{
    return (struct gn_addr){.ip = {50, 1, 2, 3}, .port = (uint16_t)port, .family = GN_ADDR_V4};
}

/* Four peers of different networks, a second apart; each sees us `step` ports further. */
static void hear_four(struct gn_nat_type *t, gn_time_us *now, unsigned step)
{
    for (unsigned i = 0; i < 4; i++) {
        const struct gn_addr by = peer(i), addr = us(5000 + i * step);
        gn_nat_type_hear(t, &by, &addr, *now);
        *now += GN_SECONDS(1);
    }
}

static void one_port_for_all_is_independent_and_one_for_each_dependent(void **state)
{
    struct gn_nat_type t = {0};
    gn_time_us now = 1;
    (void)state;
    hear_four(&t, &now, 0);
    assert_int_equal(t.mapping, GN_NAT_INDEPENDENT);
    gn_nat_type_reset(&t);
    hear_four(&t, &now, 1);
    assert_int_equal(t.mapping, GN_NAT_DEPENDENT);
    assert_int_equal(t.last[3].addr.port - t.last[2].addr.port, 1);
}

static void three_results_in_a_row_change_the_nat_type(void **state)
{
    struct gn_nat_type t = {0};
    gn_time_us now = 1;
    (void)state;
    hear_four(&t, &now, 0);
    hear_four(&t, &now, 1);
    hear_four(&t, &now, 1);
    assert_int_equal(t.mapping, GN_NAT_INDEPENDENT);
    hear_four(&t, &now, 0); /* the row ends */
    hear_four(&t, &now, 1);
    hear_four(&t, &now, 1);
    assert_int_equal(t.mapping, GN_NAT_INDEPENDENT);
    hear_four(&t, &now, 1);
    assert_int_equal(t.mapping, GN_NAT_DEPENDENT);
}

static void one_malicious_node_changes_nothing_and_one_network_has_one_voice(void **state)
{
    struct gn_nat_type t = {0};
    const struct gn_addr other = us(9), same = us(5000);
    (void)state;
    for (unsigned i = 0; i < 100; i++) { /* all from one /16 */
        const struct gn_addr by = peer(7);
        gn_nat_type_hear(&t, &by, &other, i + 1);
    }
    assert_int_equal(t.mapping, GN_NAT_UNKNOWN);
    for (unsigned i = 0; i < 3; i++) {
        const struct gn_addr by = peer(i);
        gn_nat_type_hear(&t, &by, &same, 200);
    }
    assert_int_equal(t.mapping, GN_NAT_INDEPENDENT);
}

static void what_was_heard_long_ago_or_in_the_lan_does_not_count(void **state)
{
    struct gn_nat_type t = {0};
    const struct gn_addr addr = us(5000), lan = {.ip = {192, 168, 1, 2}, .port = 1, .family = GN_ADDR_V4};
    (void)state;
    for (unsigned i = 0; i < 50; i++) {
        const struct gn_addr by = peer(i);
        gn_nat_type_hear(&t, &by, &addr, GN_SECONDS(1 + 25 * i)); /* three within a minute at most */
        gn_nat_type_hear(&t, &lan, &addr, GN_SECONDS(1 + 25 * i));
        gn_nat_type_hear(&t, &by, &lan, GN_SECONDS(1 + 25 * i));
    }
    assert_int_equal(t.mapping, GN_NAT_UNKNOWN);
}

#define TEST(fn) cmocka_unit_test(fn)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(one_port_for_all_is_independent_and_one_for_each_dependent),
        TEST(three_results_in_a_row_change_the_nat_type),
        TEST(one_malicious_node_changes_nothing_and_one_network_has_one_voice),
        TEST(what_was_heard_long_ago_or_in_the_lan_does_not_count),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
