/* tests/unit/overlay/test_rtt.c - soft timeouts follow what was measured; addresses are voted on. */
#include "tests/support/gn_cmocka.h"

#include <string.h>

#include "overlay/kad/reach/observed.h"
#include "overlay/kad/rtt.h"

static void soft_timeout_follows_the_path(void **state)
{
    struct gn_rtt r = {0};

    (void)state;
    gn_rtt_sample(&r, GN_MS(100));
    assert_int_equal(r.srtt_us, 100000);
    assert_int_equal(r.rttvar_us, 50000);
    assert_int_equal(gn_rtt_soft(&r), GN_MS(300));
    for (unsigned i = 0; i < 100; i++) {
        gn_rtt_sample(&r, GN_MS(100));
    }
    assert_in_range(r.srtt_us, 99900, 100100);
    assert_true(gn_rtt_soft(&r) < GN_MS(105)); /* a steady path needs little patience */
    gn_rtt_sample(&r, GN_MS(300));
    assert_true(gn_rtt_soft(&r) > GN_MS(300));
}

static void soft_timeout_stays_within_its_limits(void **state)
{
    struct gn_rtt quick = {0};
    struct gn_rtt slow = {0};

    (void)state;
    gn_rtt_sample(&quick, 0);
    assert_int_equal(quick.srtt_us, 1);
    for (unsigned i = 0; i < 50; i++) {
        gn_rtt_sample(&quick, 3);
    }
    assert_true(quick.srtt_us >= 1);
    assert_int_equal(gn_rtt_soft(&quick), GN_RTT_SOFT_MIN_US);
    gn_rtt_sample(&slow, GN_TIME_NEVER);
    assert_int_equal(slow.srtt_us, GN_MINUTES(1));
    assert_int_equal(gn_rtt_soft(&slow), GN_RTT_SOFT_MAX_US);
}

static void first_contacts_use_the_ninety_fifth_percentile(void **state)
{
    struct gn_rtt_first f;

    (void)state;
    gn_rtt_first_init(&f);
    assert_int_equal(gn_rtt_first_soft(&f), GN_MS(350));
    for (unsigned i = 0; i < 7; i++) {
        gn_rtt_first_sample(&f, GN_MS(500));
    }
    assert_int_equal(gn_rtt_first_soft(&f), GN_MS(350)); /* seven are too few to tell */
    gn_rtt_first_sample(&f, GN_MS(500));
    assert_in_range(gn_rtt_first_soft(&f), GN_MS(499), GN_MS(501));
    for (unsigned i = 0; i < 31; i++) {
        gn_rtt_first_sample(&f, GN_MS(200));
    }
    gn_rtt_first_sample(&f, GN_MS(900)); /* one outlier of 32 */
    assert_in_range(gn_rtt_first_soft(&f), GN_MS(199), GN_MS(201));
    for (unsigned i = 0; i < 40; i++) {
        gn_rtt_first_sample(&f, 10);
    }
    assert_int_equal(gn_rtt_first_soft(&f), GN_RTT_FIRST_MIN_US);
    for (unsigned i = 0; i < 40; i++) {
        gn_rtt_first_sample(&f, GN_SECONDS(60));
    }
    assert_int_equal(gn_rtt_first_soft(&f), GN_RTT_FIRST_MAX_US);
}

static struct gn_addr address(uint8_t n)
{
    return (struct gn_addr){.family = GN_ADDR_V4, .ip = {20, 0, 0, n}, .port = 1000};
}

static void our_address_needs_three_equal_votes_and_a_majority(void **state)
{
    struct gn_observed o;
    struct gn_addr a = address(1);
    struct gn_addr lie = address(66);
    struct gn_addr none = {0};

    (void)state;
    gn_observed_init(&o, 5);
    gn_observed_vote(&o, 1, &a, 10);
    gn_observed_vote(&o, 1, &a, 11); /* the same voter has one voice */
    gn_observed_vote(&o, 2, &a, 12);
    assert_int_equal(o.majority.family, GN_ADDR_NONE);
    gn_observed_vote(&o, 3, &none, 13); /* cannot be ours */
    gn_observed_vote(&o, 3, &a, 14);
    assert_true(gn_addr_eq(&o.majority, &a));
    assert_int_equal(o.since, 14);
    for (uint64_t malicious_node = 10; malicious_node < 13; malicious_node++) {
        gn_observed_vote(&o, malicious_node, &lie, 20);
    }
    assert_true(gn_addr_eq(&o.majority, &a)); /* three against three is no majority */
    assert_int_equal(o.since, 14);
    for (uint64_t voter = 20; voter < 28; voter++) {
        gn_observed_vote(&o, voter, &lie, 30);
    }
    assert_true(gn_addr_eq(&o.majority, &lie)); /* the address has changed */
    assert_true(o.since > 14);
}

static void kept_form_is_near_to_what_was_measured(void **state)
{
    (void)state;
    for (uint32_t us = 1; us < 1048000U; us += 1U + us / 7U) {
        struct gn_rtt r = {.srtt_us = us, .rttvar_us = us}, back = gn_rtt_of(gn_rtt_keep(&r));

        assert_in_range(back.srtt_us, us < 24U ? 16U : us - 8U, us < 16U ? 16U : us + 8U);
        assert_in_range(back.rttvar_us, us - us / 16U < 8U ? 0 : us - us / 16U - 8U, us + us / 16U + 8U);
    }
    struct gn_rtt most = {.srtt_us = UINT32_MAX, .rttvar_us = UINT32_MAX / 2U}, none = {0};
    assert_true(gn_rtt_soft(&(struct gn_rtt){.srtt_us = gn_rtt_of(gn_rtt_keep(&most)).srtt_us}) == GN_RTT_SOFT_MAX_US);
    assert_true(gn_rtt_of(gn_rtt_keep(&most)).rttvar_us > GN_SECONDS(7));
    assert_true(gn_rtt_of(gn_rtt_keep(&none)).srtt_us == 0 && gn_rtt_of(gn_rtt_keep(&none)).rttvar_us == 0);
}

static void kept_estimate_settles_where_the_exact_one_does(void **state)
{
    struct gn_rtt exact = {0};
    struct gn_rtt_kept kept = {0};

    (void)state;
    for (unsigned i = 0; i < 400; i++) {
        gn_time_us us = GN_MS(80) + (i * 7919U) % 20000U + (i > 200 ? GN_MS(60) : 0);
        struct gn_rtt r = gn_rtt_of(kept);

        gn_rtt_sample(&exact, us);
        gn_rtt_sample(&r, us);
        kept = gn_rtt_keep(&r);
        assert_in_range(gn_rtt_of(kept).srtt_us, exact.srtt_us - exact.srtt_us / 50U,
                        exact.srtt_us + exact.srtt_us / 50U);
        assert_in_range(gn_rtt_soft(&r), gn_rtt_soft(&exact) * 3U / 4U, gn_rtt_soft(&exact) * 5U / 4U);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(kept_form_is_near_to_what_was_measured),
        cmocka_unit_test(kept_estimate_settles_where_the_exact_one_does),
        cmocka_unit_test(soft_timeout_follows_the_path),
        cmocka_unit_test(soft_timeout_stays_within_its_limits),
        cmocka_unit_test(first_contacts_use_the_ninety_fifth_percentile),
        cmocka_unit_test(our_address_needs_three_equal_votes_and_a_majority),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
