/* tests/unit/node/test_limits.c - hours at which other rates hold, the bytes of a month, and what the profile sets. */
#include <string.h>

#include "node/config/config.h"
#include "node/config/schedule.h"
#include "node/limits/memory.h"
#include "node/limits/relay_month.h"
#include "node/limits/usage.h"
#include "tests/support/gn_cmocka.h"

#define MONDAY 0U
#define DAY UINT64_C(86400)

static bool holds(const char *text, unsigned weekday, unsigned hour, unsigned minute)
{
    struct gn_schedule_slot slot;
    assert_int_equal(gn_schedule_parse(&slot, text), GN_OK);
    return gn_schedule_holds(&slot, weekday, hour * 60U + minute);
}

static void a_schedule_holds_at_its_hours_and_days(void **state)
{
    (void)state;
    assert_true(holds("08:00-18:00 up=1", MONDAY, 8, 0));
    assert_false(holds("08:00-18:00 up=1", MONDAY, 18, 0));
    assert_true(holds("mon-fri 00:00-24:00 up=1", 4, 23, 59));
    assert_false(holds("mon-fri 00:00-24:00 up=1", 5, 12, 0));
    assert_true(holds("sat-mon 10:00-11:00 up=1", MONDAY, 10, 30));
    assert_false(holds("sat-mon 10:00-11:00 up=1", 1, 10, 30));
    assert_true(holds("Sun 22:00-06:00 up=1", 6, 23, 0)); /* into the next day, though that is not named */
    assert_true(holds("Sun 22:00-06:00 up=1", MONDAY, 5, 59));
    assert_false(holds("Sun 22:00-06:00 up=1", MONDAY, 23, 0));
    assert_false(holds("Sun 22:00-06:00 up=1", 6, 5, 0));
}

static void a_schedule_has_the_rates_that_it_names(void **state)
{
    struct gn_schedule_slot slot;
    (void)state;
    assert_int_equal(gn_schedule_parse(&slot, " mon-fri\t08:00-18:00  down=1MB up=200kB "), GN_OK);
    assert_int_equal(slot.rate[GN_BUDGET_UP], 200000);
    assert_int_equal(slot.rate[GN_BUDGET_DOWN], 1000000);
    assert_int_equal(gn_schedule_parse(&slot, "08:00-18:00 down=0"), GN_OK);
    assert_false(slot.given[GN_BUDGET_UP]);
    assert_true(slot.given[GN_BUDGET_DOWN]);
}

static void what_is_no_schedule_is_refused(void **state)
{
    static const char *const wrong[] = {
        "",
        "08:00-18:00",
        "up=1",
        "8:00-18:00 up=1",
        "08:00-25:00 up=1",
        "08:60-18:00 up=1",
        "08:00-08:00 up=1",
        "monday 08:00-18:00 up=1",
        "mon- 08:00-18:00 up=1",
        "mon-fri",
        "08:00-18:00 up=",
        "08:00-18:00 up=fast",
        "08:00-18:00 up=1 up=2",
        "08:00-18:00 up=1 left=2",
        "08:00-18:00up=1",
    };
    struct gn_schedule_slot slot;
    (void)state;
    for (size_t i = 0; i < sizeof wrong / sizeof wrong[0]; i++)
        if (gn_schedule_parse(&slot, wrong[i]) != GN_E_INVALID)
            fail_msg("'%s' was taken", wrong[i]);
}

static void a_month_is_thirty_days(void **state)
{
    struct gn_usage u = {.day = 0};
    (void)state;
    for (uint64_t day = 100; day < 140; day++)
        gn_usage_add(&u, 1000 + day, day * DAY + 5);
    assert_int_equal(gn_usage_month(&u, 139 * DAY + 6), 30 * 1000 + (110 + 139) * 15);
    assert_int_equal(gn_usage_month(&u, 140 * DAY), 29 * 1000 + (111 + 139) * 29 / 2);
    gn_usage_add(&u, 7, 130 * DAY); /* the clock went back: nothing is forgotten, nor counted for an old day */
    assert_int_equal(gn_usage_month(&u, 168 * DAY), 1139 + 7);
}

static void a_clock_that_stood_wrong_spoils_no_month(void **state)
{
    const uint64_t today = 20500 * DAY, later = 40000 * DAY, never = 5 * DAY;
    struct gn_usage u = {.day = 0};
    (void)state;
    gn_usage_add(&u, 1000, today - 3 * DAY);
    gn_usage_add(&u, 1, later); /* for some minutes: the month is what it was */
    gn_usage_add(&u, 1, later + 500);
    assert_int_equal(gn_usage_month(&u, today), 1002);
    gn_usage_add(&u, 1, never);
    assert_int_equal(gn_usage_month(&u, today), 1003);
    gn_usage_add(&u, 1, later); /* for hours: what is counted then ends a month after it was, and not in 2079 */
    gn_usage_add(&u, 5, later + 3600);
    assert_int_equal(gn_usage_month(&u, later + 3600), 5);
    assert_int_equal(gn_usage_month(&u, today), 5);
    assert_int_equal(gn_usage_month(&u, today + 3600), 5);
    assert_int_equal(gn_usage_month(&u, today + 29 * DAY), 5);
    assert_int_equal(gn_usage_month(&u, today + 30 * DAY), 0);
}

static void only_quiet_intervals_count_as_idle(void **state)
{
    const struct gn_usage_work before = {.file_bytes = 7, .stream_bytes = 1000, .dht_requests = 50};
    const struct gn_usage_work quiet = {.file_bytes = 7, .stream_bytes = 9000, .dht_requests = 90};
    struct gn_usage_work sharing = quiet, syncing = quiet, serving = quiet;
    (void)state;
    sharing.dht_requests += 20000;
    syncing.stream_bytes += 1000000;
    serving.file_bytes++;
    assert_true(gn_usage_was_idle(&before, &quiet, GN_SECONDS(30)));
    assert_false(gn_usage_was_idle(&before, &sharing, GN_SECONDS(30)));
    assert_false(gn_usage_was_idle(&before, &syncing, GN_SECONDS(30)));
    assert_false(gn_usage_was_idle(&before, &serving, GN_SECONDS(30)));
}

static void usage_is_saved_sooner_when_a_crash_would_lose_much(void **state)
{
    (void)state;
    assert_true(gn_usage_save_is_due(200000, GN_SECONDS(1), 20000000));
    assert_false(gn_usage_save_is_due(2000000, GN_SECONDS(1), 0));
    assert_true(gn_usage_save_is_due(2000000, GN_SECONDS(10), 0));
    assert_false(gn_usage_save_is_due(300, GN_MINUTES(9), 1000));
    assert_true(gn_usage_save_is_due(300, GN_MINUTES(10), 0));
}

static void idling_is_reckoned_for_a_month(void **state)
{
    struct gn_usage u = {.day = 0};
    (void)state;
    gn_usage_add_idle(&u, 6000, GN_SECONDS(30));
    assert_int_equal(gn_usage_idle_month(&u), 0);
    for (int i = 0; i < 10000; i++)
        gn_usage_add_idle(&u, 6000, GN_SECONDS(30));
    assert_in_range(gn_usage_idle_month(&u), 200 * 30 * DAY - 1000, 200 * 30 * DAY + 1000);
    u.idle_bytes = UINT64_MAX;
    assert_int_equal(gn_usage_idle_month(&u), UINT64_MAX);
}

static void what_was_used_is_read_as_it_was_written(void **state)
{
    struct gn_usage u = {.day = 0}, back;
    uint8_t bytes[GN_USAGE_BYTES];
    (void)state;
    for (uint64_t day = 100; day < 140; day++)
        gn_usage_add(&u, day, day * DAY);
    gn_usage_add_idle(&u, 6000, GN_SECONDS(30));
    gn_usage_encode(bytes, &u);
    gn_usage_decode(&back, gn_slice_of(bytes, sizeof bytes));
    assert_memory_equal(&back, &u, sizeof u);
    gn_usage_decode(&back, gn_slice_of(bytes, sizeof bytes - 1));
    assert_int_equal(gn_usage_month(&back, 139 * DAY), 0);
}

static void a_profile_changes_what_nobody_has_set(void **state)
{
    struct gn_config c;
    char why[GN_CONF_WHY_MAX];
    (void)state;
    assert_int_equal(gn_config_init(&c), GN_OK);
    assert_int_equal(gn_config_set(&c, why, GN_CONF_LIMIT_UP, "5MB", GN_CONF_FROM_FILE), GN_OK);
    assert_int_equal(gn_config_set(&c, why, GN_CONF_LIMIT_PROFILE, "gentle", GN_CONF_FROM_FILE), GN_OK);
    assert_int_equal(gn_config_number(&c, GN_CONF_LIMIT_UP), 5000000);
    assert_int_equal(gn_config_number(&c, GN_CONF_LIMIT_DOWN), 2000000);
    assert_string_equal(gn_config_text(&c, GN_CONF_RELAY), "off");
    assert_string_equal(gn_config_source_name(c.values[GN_CONF_RELAY].source), "profile");
    assert_int_equal(gn_config_set(&c, why, GN_CONF_RELAY, "on", GN_CONF_FROM_FILE), GN_OK);
    assert_int_equal(gn_config_set(&c, why, GN_CONF_LIMIT_PROFILE, "normal", GN_CONF_FROM_FLAG), GN_OK);
    assert_int_equal(gn_config_number(&c, GN_CONF_LIMIT_DOWN), 0);
    assert_string_equal(gn_config_text(&c, GN_CONF_RELAY), "on");
    gn_config_fini(&c);
}

static void no_more_memory_is_given_than_was_set(void **state)
{
    struct gn_memory *m = NULL;
    void *small[64] = {NULL}, *large[64] = {NULL};
    size_t larges = 0, smalls = 0;
    (void)state;
    assert_int_equal(gn_memory_new(&m, 4U << 20), GN_OK);
    const struct gn_alloc *a = gn_memory_alloc(m);
    while (larges < 64 && (large[larges] = gn_alloc_zeroed(a, 1, 256U * 1024U)))
        larges++;
    assert_in_range(larges, 11, 12); /* 12 fill three quarters, if each takes no more than was asked for */
    while (smalls < 64 && (small[smalls] = gn_alloc_resize(a, NULL, 60000)))
        smalls++;
    assert_in_range(smalls, 17, 21);
    assert_true(gn_memory_used(m) <= 4U << 20);
    assert_null(gn_alloc_resize(a, large[0], 2U << 20)); /* and large[0] is as it was */
    assert_int_equal(gn_memory_refused(m), 3);
    for (size_t i = 0; i < 64; i++) {
        gn_alloc_free(a, large[i]);
        gn_alloc_free(a, small[i]);
    }
    assert_int_equal(gn_memory_used(m), 0);
    gn_memory_free(m);
}

static void relayed_bytes_of_both_saved_formats_count_for_thirty_days(void **state)
{
    uint8_t first[17] = {1}, second[GN_RELAY_MONTH_BYTES];
    struct gn_usage u;

    (void)state;
    gn_store_u64(first + 1, 100 * DAY + 5);
    gn_store_u64(first + 9, 7000);
    gn_relay_month_decode(&u, gn_slice_of(first, sizeof first));
    gn_usage_add(&u, 50, 110 * DAY);
    gn_relay_month_encode(second, &u);
    gn_relay_month_decode(&u, gn_slice_of(second, sizeof second));
    assert_int_equal(gn_usage_month(&u, 129 * DAY), 7050);
    assert_int_equal(gn_usage_month(&u, 130 * DAY), 50);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_schedule_holds_at_its_hours_and_days),
        cmocka_unit_test(a_schedule_has_the_rates_that_it_names),
        cmocka_unit_test(what_is_no_schedule_is_refused),
        cmocka_unit_test(a_month_is_thirty_days),
        cmocka_unit_test(relayed_bytes_of_both_saved_formats_count_for_thirty_days),
        cmocka_unit_test(a_clock_that_stood_wrong_spoils_no_month),
        cmocka_unit_test(only_quiet_intervals_count_as_idle),
        cmocka_unit_test(usage_is_saved_sooner_when_a_crash_would_lose_much),
        cmocka_unit_test(idling_is_reckoned_for_a_month),
        cmocka_unit_test(what_was_used_is_read_as_it_was_written),
        cmocka_unit_test(no_more_memory_is_given_than_was_set),
        cmocka_unit_test(a_profile_changes_what_nobody_has_set),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
