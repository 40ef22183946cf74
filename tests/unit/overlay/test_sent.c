/* tests/unit/overlay/test_sent.c - which address is a stranger's: never one that something was sent to in the last
 * period. */
#include "tests/support/gn_cmocka.h"

#include "overlay/kad/recent_sends.h"

static struct gn_addr addr(uint32_t n, uint16_t port)
{
    struct gn_addr a = {.family = GN_ADDR_V4, .port = port};

    a.ip[0] = 20;
    a.ip[1] = (uint8_t)(n >> 16U);
    a.ip[2] = (uint8_t)(n >> 8U);
    a.ip[3] = (uint8_t)n;
    return a;
}

static void an_address_that_was_sent_to_is_known_for_a_period_and_forgotten_after_two(void **state)
{
    struct gn_recent_sends s = {0};
    struct gn_addr a = addr(7, 4747), other = addr(7, 5000), b = addr(8, 4747);

    (void)state;
    for (gn_time_us begin = 0; begin < GN_HOURS(1); begin += GN_SECONDS(37)) {
        s = (struct gn_recent_sends){0};
        assert_false(gn_recent_sends_lately(&s, &a, begin));
        gn_recent_sends_note(&s, &a, begin);
        assert_true(gn_recent_sends_lately(&s, &a, begin));
        assert_true(gn_recent_sends_lately(&s, &other, begin)); /* whatever the port */
        assert_false(gn_recent_sends_lately(&s, &b, begin));
        assert_true(gn_recent_sends_lately(&s, &a, begin + GN_RECENT_SENDS_PERIOD_US));
        assert_false(gn_recent_sends_lately(&s, &a, begin + 2U * GN_RECENT_SENDS_PERIOD_US));
    }
}

static void no_address_that_was_sent_to_is_taken_for_a_stranger(void **state)
{
    struct gn_recent_sends s = {0};
    unsigned wrong = 0;

    (void)state;
    for (uint32_t i = 0; i < 60; i++) {
        struct gn_addr a = addr(i * 7919U, 4747);
        gn_recent_sends_note(&s, &a, GN_SECONDS(i));
    }
    for (uint32_t i = 0; i < 60; i++) {
        struct gn_addr a = addr(i * 7919U, 4747);
        assert_true(gn_recent_sends_lately(&s, &a, GN_SECONDS(60)));
    }
    for (uint32_t i = 0; i < 1000; i++) {
        struct gn_addr a = addr(1000000U + i * 31U, 4747);
        wrong += gn_recent_sends_lately(&s, &a, GN_SECONDS(60));
    }
    assert_true(wrong < 250); /* the other mistake costs a probe: 60 of 512 bits are set */
}

static void a_long_pause_forgets_all_addresses(void **state)
{
    struct gn_recent_sends s = {0};
    struct gn_addr a = addr(7, 4747);

    (void)state;
    gn_recent_sends_note(&s, &a, GN_SECONDS(1));
    assert_false(gn_recent_sends_lately(&s, &a, GN_HOURS(9)));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(an_address_that_was_sent_to_is_known_for_a_period_and_forgotten_after_two),
        cmocka_unit_test(no_address_that_was_sent_to_is_taken_for_a_stranger),
        cmocka_unit_test(a_long_pause_forgets_all_addresses),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
