/* tests/unit/node/test_spaces_restart.c - when a restarted member delays or refuses conditional writes. */
#include "node/spaces/sync/restart.h"
#include "tests/support/gn_cmocka.h"

#define NEVER GN_TIME_NEVER

enum { CATCHING_UP = 1, STARTING = 2, RECEIVING = 4 };

static void the_facts_decide_whether_requests_wait_or_fail(void **state)
{
    static const struct {
        const char *name;
        struct gn_restart_facts facts;
        int expected;
    } rows[] = {
        {"no other member", {0, false, false, NEVER, false, NEVER}, 0},
        {"all members have synced", {GN_MS(100), true, false, NEVER, false, NEVER}, 0},
        {"no member responds", {GN_MS(9499), false, true, NEVER, false, NEVER}, CATCHING_UP | STARTING},
        {"the wait ends before the search", {GN_MS(9500), false, true, NEVER, false, NEVER}, CATCHING_UP},
        {"the search ends", {GN_SECONDS(10), false, true, NEVER, false, NEVER}, 0},
        {"a second member may respond", {GN_MS(1499), true, true, NEVER, false, NEVER}, CATCHING_UP | STARTING},
        {"a second member is off", {GN_MS(1500), true, true, NEVER, false, NEVER}, 0},
        {"a second member is syncing", {GN_SECONDS(6), true, true, GN_MS(3999), true, NEVER}, CATCHING_UP | STARTING},
        {"that member falls silent", {GN_SECONDS(6), true, true, GN_SECONDS(4), true, NEVER}, 0},
        {"entries arrive early", {GN_SECONDS(2), false, true, 0, true, 0}, CATCHING_UP | STARTING | RECEIVING},
        {"their sender pauses", {GN_SECONDS(6), true, true, GN_SECONDS(5), true, GN_SECONDS(5)}, STARTING | RECEIVING},
        {"entries arrive late", {GN_SECONDS(299), false, true, 0, true, 0}, CATCHING_UP | RECEIVING},
        {"the refusals have a bound", {GN_MINUTES(5), false, true, 0, true, 0}, CATCHING_UP},
        {"missed entries are rare", {GN_SECONDS(20), true, true, 0, true, GN_MS(7999)}, CATCHING_UP | RECEIVING},
        {"only a backlog follows", {GN_SECONDS(20), true, true, 0, true, GN_SECONDS(8)}, CATCHING_UP},
        {"the sender has finished", {GN_SECONDS(20), true, false, NEVER, false, 0}, 0},
        {"the other member is off", {GN_SECONDS(20), true, true, NEVER, false, 0}, 0},
        {"this node only sends", {GN_SECONDS(20), false, true, 0, true, NEVER}, CATCHING_UP},
    };
    (void)state;
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        const struct gn_restart_state s = gn_restart_decide(&rows[i].facts);
        const int found = s.is_catching_up * CATCHING_UP + s.is_starting * STARTING + s.is_receiving * RECEIVING;
        if (found != rows[i].expected)
            fail_msg("%s: expected the state %d, got %d", rows[i].name, rows[i].expected, found);
    }
}

static void only_an_entry_from_the_absence_is_missed_unless_a_clock_is_wrong(void **state)
{
    static const struct {
        struct gn_restart_absence absence;
        uint64_t entry_ms;
        enum gn_restart_date expected;
    } rows[] = {
        {{1000, 2000, false}, 999, GN_RESTART_EARLIER}, {{1000, 2000, false}, 1000, GN_RESTART_MISSED},
        {{1000, 2000, false}, 2000, GN_RESTART_MISSED}, {{1000, 2000, false}, 2001, GN_RESTART_LATER},
        {{1000, 2000, false}, 13000, GN_RESTART_LATER}, {{1000, 2000, false}, 13001, GN_RESTART_MISSED},
        {{0, 2000, false}, 1, GN_RESTART_MISSED},       {{2001, 2000, false}, 1, GN_RESTART_MISSED},
        {{1000, 2000, true}, 999, GN_RESTART_MISSED},   {{1000, 2000, true}, 2001, GN_RESTART_MISSED},
    };
    (void)state;
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++)
        if (gn_restart_classify(&rows[i].absence, rows[i].entry_ms, 3000) != rows[i].expected)
            fail_msg("row %zu: expected the result %d", i, rows[i].expected);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_facts_decide_whether_requests_wait_or_fail),
        cmocka_unit_test(only_an_entry_from_the_absence_is_missed_unless_a_clock_is_wrong),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
