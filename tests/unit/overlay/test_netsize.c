/* tests/unit/overlay/test_netsize.c - the estimate follows the truth, resists those that bend it, and knows what is no
 * chance. */
#include "tests/support/gn_cmocka.h"

#include <string.h>

#include "base/rng.h"
#include "overlay/kad/lookup/netsize.h"

/* The k-th nearest of `nodes` random ids: a sum of k gaps, here by sorting. */
static void draw_distances(struct gn_rng *rng, uint32_t *out, unsigned k, unsigned nodes)
{
    unsigned len = 0;

    for (unsigned i = 0; i < nodes; i++) {
        uint32_t far = gn_rng_u32(rng);
        unsigned at = len;

        if (len == k && far >= out[k - 1U]) {
            continue;
        }
        at = len < k ? len++ : k - 1U;
        for (; at > 0 && out[at - 1U] > far; at--) {
            out[at] = out[at - 1U];
        }
        out[at] = far;
    }
}

static void add_lookup(struct gn_netsize *s, struct gn_rng *rng, unsigned nodes, gn_time_us now)
{
    uint32_t far[16];
    struct gn_id target;
    struct gn_netsize_found found = {.target = &target, .answered = 16};

    gn_rng_bytes(rng, target.b, sizeof target.b);
    draw_distances(rng, far, 16, nodes);
    found.distance = far[15];
    gn_netsize_add(s, &found, now);
}

static void estimate_is_near_the_truth_from_a_hundred_to_ten_thousand_nodes(void **state)
{
    static const unsigned sizes[] = {100, 300, 1000, 3000, 10000};
    struct gn_rng rng;

    (void)state;
    gn_rng_init_test(&rng, 1, 1);
    for (size_t i = 0; i < sizeof sizes / sizeof sizes[0]; i++) {
        uint64_t sum = 0;
        unsigned wrong = 0;

        for (unsigned run = 0; run < 100; run++) {
            struct gn_netsize s = {0};

            for (unsigned j = 0; j < GN_NETSIZE_SAMPLES; j++) {
                add_lookup(&s, &rng, sizes[i], GN_SECONDS(100));
            }
            uint32_t n = gn_netsize_estimate(&s);
            sum += n;
            wrong += n < sizes[i] * 3U / 4U || n > sizes[i] * 5U / 4U;
        }
        print_message("%u nodes: estimated %u on average, %u of 100 off by more than a quarter\n", sizes[i],
                      (unsigned)(sum / 100U), wrong);
        assert_in_range(sum / 100U, sizes[i] * 97U / 100U, sizes[i] * 103U / 100U);
        assert_true(wrong <= 3);
    }
}

static void nothing_is_known_before_the_first_lookup(void **state)
{
    struct gn_netsize s = {0};
    uint32_t near[16] = {0};

    (void)state;
    assert_int_equal(gn_netsize_estimate(&s), 0);
    assert_false(gn_netsize_is_trusted(&s));
    assert_int_equal(gn_netsize_reach(&s, 160), 0);
    assert_false(gn_netsize_is_crowded(&s, near, 16));
}

static void lookup_that_finds_fewer_than_sixteen_has_found_all(void **state)
{
    struct gn_netsize s = {0};
    struct gn_id target = {{1}};
    struct gn_netsize_found found = {.target = &target, .answered = 7, .distance = 5};

    (void)state;
    gn_netsize_add(&s, &found, GN_SECONDS(100));
    assert_int_equal(gn_netsize_estimate(&s), 8);
    found.answered = 1;
    gn_netsize_add(&s, &found, GN_SECONDS(100)); /* the same region: in place of the first */
    assert_int_equal(s.len, 1);
    assert_int_equal(gn_netsize_estimate(&s), 2);
}

static void four_bent_lookups_of_sixteen_change_little(void **state)
{
    struct gn_netsize s = {0};
    struct gn_rng rng;

    (void)state;
    gn_rng_init_test(&rng, 2, 1);
    for (unsigned i = 0; i < 12; i++) {
        add_lookup(&s, &rng, 1000, GN_SECONDS(100));
    }
    for (unsigned i = 0; i < 4; i++) { /* nodes cluster around these targets */
        struct gn_id target = {{(uint8_t)(200U + i)}};
        struct gn_netsize_found found = {.target = &target, .answered = 16, .distance = 3};

        gn_netsize_add(&s, &found, GN_SECONDS(100));
    }
    assert_int_equal(s.len, 16);
    assert_in_range(gn_netsize_estimate(&s), 750, 1350);
}

static void old_samples_no_longer_count(void **state)
{
    struct gn_netsize s = {0};
    struct gn_rng rng;

    (void)state;
    gn_rng_init_test(&rng, 3, 1);
    for (unsigned i = 0; i < 16; i++) {
        add_lookup(&s, &rng, 10000, GN_SECONDS(100));
    }
    add_lookup(&s, &rng, 100, GN_SECONDS(100) + GN_HOURS(3));
    assert_int_equal(s.len, 1);
    assert_in_range(gn_netsize_estimate(&s), 40, 250);
}

static void our_own_place_among_the_sixteen_counts(void **state)
{
    struct gn_netsize with = {0}, without = {0};
    struct gn_id target = {{1}};
    struct gn_netsize_found found = {.target = &target, .answered = 16, .distance = UINT32_MAX / 4U};

    (void)state;
    gn_netsize_add(&without, &found, GN_SECONDS(100));
    found.self_inside = true;
    gn_netsize_add(&with, &found, GN_SECONDS(100));
    assert_int_equal(gn_netsize_estimate(&without), 64);
    assert_int_equal(gn_netsize_estimate(&with), 68);
}

static void cluster_is_noticed_and_chance_is_not(void **state)
{
    struct gn_netsize s = {0};
    struct gn_rng rng;
    unsigned false_alarms = 0, noticed = 0;

    (void)state;
    gn_rng_init_test(&rng, 4, 1);
    for (unsigned i = 0; i < 16; i++) {
        add_lookup(&s, &rng, 1000, GN_SECONDS(100));
    }
    for (unsigned i = 0; i < 5000; i++) {
        uint32_t far[40];

        draw_distances(&rng, far, 32, 1000);
        false_alarms += gn_netsize_is_crowded(&s, far, 32);
        uint32_t nearest = far[0];
        memmove(&far[20], &far[0], 12 * sizeof far[0]); /* twenty between the target and its nearest node */
        for (unsigned j = 0; j < 20; j++) {
            far[j] = (uint32_t)((uint64_t)nearest * (j + 1U) / 21U);
        }
        noticed += gn_netsize_is_crowded(&s, far, 32);
    }
    print_message("%u of 5000 false alarms; %u of 5000 crowds noticed\n", false_alarms, noticed);
    assert_true(false_alarms <= 5);
    assert_true(noticed >= 4950);

    uint32_t spread[20]; /* These ids fill a natural hole of six mean gaps, so the first 16 are not improbable. */
    for (unsigned i = 0; i < 20; i++) {
        spread[i] = gn_netsize_reach(&s, 3U * (i + 1U));
    }
    assert_false(gn_netsize_is_crowded(&s, spread, 16));
    assert_true(gn_netsize_is_crowded(&s, spread, 20));
}

static void reach_holds_as_many_as_are_asked_for(void **state)
{
    struct gn_netsize s = {0};
    struct gn_rng rng;
    uint64_t inside = 0;

    (void)state;
    gn_rng_init_test(&rng, 5, 1);
    for (unsigned i = 0; i < 16; i++) {
        add_lookup(&s, &rng, 2000, GN_SECONDS(100));
    }
    for (unsigned i = 0; i < 500; i++) {
        uint32_t far[64];

        draw_distances(&rng, far, 64, 2000);
        for (unsigned j = 0; j < 64 && far[j] < gn_netsize_reach(&s, 160); j++) {
            inside++;
        }
    }
    assert_in_range(inside / 500U, 12, 20);
    assert_int_equal(gn_netsize_reach(&s, UINT32_MAX), UINT32_MAX); /* all of the space */
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(estimate_is_near_the_truth_from_a_hundred_to_ten_thousand_nodes),
        cmocka_unit_test(nothing_is_known_before_the_first_lookup),
        cmocka_unit_test(lookup_that_finds_fewer_than_sixteen_has_found_all),
        cmocka_unit_test(four_bent_lookups_of_sixteen_change_little),
        cmocka_unit_test(old_samples_no_longer_count),
        cmocka_unit_test(our_own_place_among_the_sixteen_counts),
        cmocka_unit_test(cluster_is_noticed_and_chance_is_not),
        cmocka_unit_test(reach_holds_as_many_as_are_asked_for),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
