/* tests/unit/node/test_spaces_schedule.c - the choice of a member's next sync, from tables of facts and times. */
#include "base/check.h"
#include "node/spaces/members/schedule.h"
#include "tests/support/gn_cmocka.h"

#define START GN_HOURS(10)
/* These fields describe a member whose last sync has succeeded or failed at START. */
#define SYNCED .reach = GN_MEMBER_REACHED, .synced_at = START, .active_at = START
#define FAILED .failures = 1, .behind = true, .begun_at = START, .lost_at = START
#define LOST FAILED, .reach = GN_MEMBER_UNREACHABLE, .after = START + GN_SECONDS(1)

static const struct gn_schedule_facts distant = {.neighbours = 3};

static void the_state_follows_from_the_facts_and_the_time(void **state)
{
    const struct gn_schedule_facts neighbour = {.neighbours = 3, .is_neighbour = true, .is_connected = true};
    const struct gn_schedule_facts connected = {.neighbours = 3, .is_connected = true};
    const struct gn_schedule_facts unsettled = {.neighbours = 3, .is_unsettled = true};
    const struct gn_schedule_facts isolated = {.neighbours = 2, .is_isolated = true};
    const struct gn_schedule returned = {FAILED, .reach = GN_MEMBER_UNREACHABLE, .silent = true};
    const struct gn_schedule refusing = {FAILED, .reach = GN_MEMBER_REFUSING, .silent = true, .after = START};
    const struct {
        const char *name;
        struct gn_schedule schedule;
        struct gn_schedule_facts facts;
        unsigned seconds;
        enum gn_schedule_state expected;
    } rows[] = {
        {"first contact", {.reach = GN_MEMBER_REPORTED}, distant, 0, GN_SCHEDULE_DUE},
        {"within the interval", {SYNCED}, neighbour, 59, GN_SCHEDULE_IDLE},
        {"after the interval", {SYNCED}, neighbour, 60, GN_SCHEDULE_DUE},
        {"not a partner", {SYNCED}, distant, 60, GN_SCHEDULE_SPOT_CHECK},
        {"connected, but not a partner", {SYNCED}, connected, 60, GN_SCHEDULE_SPOT_CHECK},
        {"too few neighbours", {SYNCED}, isolated, 60, GN_SCHEDULE_DIAL},
        {"unsettled", {SYNCED}, unsettled, 60, GN_SCHEDULE_DIAL},
        {"lagging partner", {SYNCED, .differs_at = START}, isolated, 60, GN_SCHEDULE_DUE},
        {"requested", {SYNCED, .behind = true}, distant, 0, GN_SCHEDULE_DUE},
        {"requested for a partner", {SYNCED, .behind = true}, isolated, 0, GN_SCHEDULE_DUE},
        {"in the back-off", {LOST}, distant, 0, GN_SCHEDULE_DELAYED},
        {"after the back-off", {LOST}, distant, 1, GN_SCHEDULE_DIAL},
        {"retry on an open connection", {LOST}, connected, 1, GN_SCHEDULE_DUE},
        {"fresh outage", {LOST, .silent = true}, isolated, 44, GN_SCHEDULE_DUE},
        {"older outage", {LOST, .silent = true}, isolated, 45, GN_SCHEDULE_DIAL},
        {"silent", {LOST, .silent = true}, distant, 1799, GN_SCHEDULE_PING_ONLY},
        {"silent for 30 minutes", {LOST, .silent = true}, distant, 1800, GN_SCHEDULE_DIAL},
        {"silent, but required", {LOST, .silent = true, .must_sync = true}, distant, 1, GN_SCHEDULE_DIAL},
        {"silent and refusing", refusing, distant, 1, GN_SCHEDULE_DIAL},
        {"cancelled back-off", returned, distant, 0, GN_SCHEDULE_DUE},
    };
    (void)state;
    for (size_t i = 0; i < GN_ARRAY_LEN(rows); i++) {
        const enum gn_schedule_state got =
            gn_schedule_decide(&rows[i].schedule, &rows[i].facts, START + GN_SECONDS(rows[i].seconds));
        if (got != rows[i].expected)
            fail_msg("%s: expected state %d, got %d", rows[i].name, (int)rows[i].expected, (int)got);
    }
}

static void a_spot_check_consumes_the_turn_but_a_requested_sync_does_not(void **state)
{
    struct gn_schedule requested = {SYNCED, .behind = true}, checked = {SYNCED};
    struct gn_schedule_turns turns = {0};
    (void)state;
    gn_schedule_begin(&requested, &turns, &distant, START);
    assert_true(gn_schedule_is_turn_free(&turns, false, START));
    gn_schedule_begin(&checked, &turns, &distant, START);
    assert_false(gn_schedule_is_turn_free(&turns, false, START + GN_SECONDS(89)));
    assert_true(gn_schedule_is_turn_free(&turns, false, START + GN_SECONDS(90)));
    assert_false(gn_schedule_is_turn_free(&turns, true, START + GN_SECONDS(14)));
    assert_true(gn_schedule_is_turn_free(&turns, true, START + GN_SECONDS(15)));
}

static void a_longer_wait_and_fewer_failures_win_the_turn(void **state)
{
    const struct gn_schedule later = {.reach = GN_MEMBER_REACHED, .synced_at = START + GN_SECONDS(10)};
    const struct {
        struct gn_schedule schedule;
        bool precedes;
    } rows[] = {
        {{SYNCED}, true}, {{SYNCED, .meeting = true}, false}, {{LOST}, false}, {{LOST, .must_sync = true}, true},
        {later, false},
    };
    (void)state;
    for (size_t i = 0; i < GN_ARRAY_LEN(rows); i++)
        assert_int_equal(gn_schedule_precedes(&rows[i].schedule, &later, START + GN_SECONDS(100)), rows[i].precedes);
}

static void the_backoff_doubles_up_to_a_limit_that_depends_on_the_failure(void **state)
{
    static const struct {
        unsigned failures, outage_minutes;
        bool was_refused, is_candidate;
        unsigned seconds;
    } rows[] = {
        {1, 0, false, false, 1},     {3, 0, false, false, 4},   {20, 59, false, false, 12},
        {20, 60, false, false, 300}, {20, 0, true, false, 300}, {20, 0, false, true, 300},
    };
    struct gn_rng rng;
    (void)state;
    gn_rng_init_test(&rng, 1, 0);
    for (size_t i = 0; i < GN_ARRAY_LEN(rows); i++) {
        const struct gn_schedule_backoff backoff = {.rng = &rng, .is_candidate = rows[i].is_candidate};
        const gn_time_us now = START + GN_MINUTES(rows[i].outage_minutes);
        struct gn_schedule s = {SYNCED};
        for (unsigned n = 0; n < rows[i].failures; n++)
            gn_schedule_failed(&s, backoff, rows[i].was_refused, n == 0 ? START : now);
        assert_int_equal(gn_schedule_decide(&s, &distant, now), GN_SCHEDULE_DELAYED);
        assert_in_range(s.after - now, rows[i].seconds * GN_MS(750), rows[i].seconds * GN_MS(1250));
    }
}

static void further_changes_postpone_the_forwarding_for_a_limited_time(void **state)
{
    static const struct {
        bool is_import, is_requested;
        unsigned seconds;
        enum gn_schedule_state expected;
    } rows[] = {
        {false, false, 4, GN_SCHEDULE_DELAYED}, {false, false, 5, GN_SCHEDULE_DUE},
        {true, false, 29, GN_SCHEDULE_DELAYED}, {true, false, 30, GN_SCHEDULE_DUE},
        {true, true, 2, GN_SCHEDULE_DUE},
    };
    struct gn_rng rng;
    (void)state;
    gn_rng_init_test(&rng, 1, 0);
    for (size_t i = 0; i < GN_ARRAY_LEN(rows); i++) {
        const gn_time_us now = START + GN_SECONDS(rows[i].seconds);
        struct gn_schedule s = {SYNCED};
        gn_schedule_forward(&s, &rng, 0, START);
        if (rows[i].is_requested)
            gn_schedule_request(&s, false);
        if (rows[i].is_import)
            gn_schedule_note_import(&s);
        gn_schedule_forward(&s, &rng, 0, now);
        assert_int_equal(gn_schedule_decide(&s, &distant, now), rows[i].expected);
    }
}

static void sync_at(struct gn_schedule *s, gn_time_us now, bool lacks_room)
{
    gn_schedule_begin(s, &(struct gn_schedule_turns){0}, &distant, now);
    gn_schedule_note_session(s, false);
    gn_schedule_synced(s, &(struct gn_schedule_outcome){.lacks_room = lacks_room}, now);
    gn_schedule_check(s);
}

static void a_full_store_delays_syncs_until_progress_is_possible(void **state)
{
    struct gn_schedule s = {SYNCED};
    (void)state;
    sync_at(&s, START, true);
    assert_int_equal(gn_schedule_interval(&s), GN_MINUTES(1));
    sync_at(&s, START + GN_MINUTES(1), true);
    assert_int_equal(gn_schedule_interval(&s), GN_MINUTES(4));
    assert_true(gn_schedule_hold_entries(&s) && !s.behind);

    gn_schedule_expect_progress(&s);
    assert_true(s.behind && !gn_schedule_hold_entries(&s));
    assert_int_equal(gn_schedule_interval(&s), GN_MINUTES(1));
    sync_at(&s, START + GN_MINUTES(10), true);
    assert_int_equal(gn_schedule_interval(&s), GN_MINUTES(30));

    assert_true(gn_schedule_hold_entries(&s));
    sync_at(&s, START + GN_MINUTES(40), false);
    assert_true(s.behind && !gn_schedule_hold_entries(&s));
    assert_int_equal(gn_schedule_interval(&s), GN_MINUTES(1));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_state_follows_from_the_facts_and_the_time),
        cmocka_unit_test(a_spot_check_consumes_the_turn_but_a_requested_sync_does_not),
        cmocka_unit_test(a_longer_wait_and_fewer_failures_win_the_turn),
        cmocka_unit_test(the_backoff_doubles_up_to_a_limit_that_depends_on_the_failure),
        cmocka_unit_test(a_full_store_delays_syncs_until_progress_is_possible),
        cmocka_unit_test(further_changes_postpone_the_forwarding_for_a_limited_time),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
