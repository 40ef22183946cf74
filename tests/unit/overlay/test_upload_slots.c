/* tests/unit/overlay/test_upload_slots.c - a provider serves as few downloaders at a time as fill its uplink. */
#include "tests/support/gn_cmocka.h"

#include "overlay/files/upload_slots.h"

#define DOWNLOADERS 100U
#define BLOCK (256 * 1024)
#define STEPS 20 /* per second */

struct provider {
    struct gn_upload_slots slots;
    int64_t left[DOWNLOADERS];
    uint32_t busy;
    uint64_t delivered;
    gn_time_us now;
};

/* Every idle downloader requests a block in each step. The arguments and the result are in bytes per second. */
static uint64_t serve_for_30_seconds(struct provider *p, int64_t uplink, int64_t downlink)
{
    const uint64_t before = p->delivered;
    for (unsigned step = 0; step < 30 * STEPS; step++, p->now += GN_SECONDS(1) / STEPS) {
        const int64_t share = (p->busy * downlink > uplink ? uplink / p->busy : downlink) / STEPS;
        p->delivered += p->busy * (uint64_t)share;
        for (unsigned i = 0; i < DOWNLOADERS; i++) {
            if (p->left[i] > 0) {
                p->left[i] -= share;
                p->busy -= p->left[i] <= 0;
            }
            if (p->left[i] <= 0 && gn_upload_slots_admit(&p->slots, p->busy, p->delivered, p->now)) {
                p->left[i] = BLOCK;
                p->busy++;
            }
        }
    }
    return (p->delivered - before) / 30U;
}

static void a_slow_uplink_serves_three_downloaders_at_a_time(void **state)
{
    struct provider p = {0};
    (void)state;
    assert_in_range(serve_for_30_seconds(&p, 600000, 6000000), 590000, 600000);
    assert_int_equal(p.busy, GN_UPLOAD_SLOTS_MIN);
}

static void a_fast_uplink_serves_all_downloaders(void **state)
{
    struct provider p = {0};
    (void)state;
    assert_in_range(serve_for_30_seconds(&p, 100000000, 2000000), 95000000, 100000000);
    assert_int_equal(p.busy, DOWNLOADERS);
}

static void slow_downloaders_do_not_leave_the_uplink_idle(void **state)
{
    struct provider p = {0};
    (void)state;
    (void)serve_for_30_seconds(&p, 100000000, 50000);
    assert_in_range(serve_for_30_seconds(&p, 100000000, 50000), 4500000, 5000000);
}

static void downloaders_that_stop_reading_do_not_block_the_others(void **state)
{
    struct provider p = {0};
    (void)state;
    (void)serve_for_30_seconds(&p, 600000, 6000000);
    (void)serve_for_30_seconds(&p, 600000, 0);
    assert_int_equal(p.busy, DOWNLOADERS);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_slow_uplink_serves_three_downloaders_at_a_time),
        cmocka_unit_test(a_fast_uplink_serves_all_downloaders),
        cmocka_unit_test(slow_downloaders_do_not_leave_the_uplink_idle),
        cmocka_unit_test(downloaders_that_stop_reading_do_not_block_the_others),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
