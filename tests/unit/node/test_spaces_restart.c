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
        {"no other member", {0, false, false, NEVER, false}, 0},
        {"all members have synced", {GN_MS(100), true, false, NEVER, false}, 0},
        {"no member responds", {GN_MS(9499), false, true, NEVER, false}, CATCHING_UP | STARTING},
        {"the wait ends before the search", {GN_MS(9500), false, true, NEVER, false}, CATCHING_UP},
        {"the search ends", {GN_SECONDS(10), false, true, NEVER, false}, 0},
        {"a second member may respond", {GN_MS(1499), true, true, NEVER, false}, CATCHING_UP | STARTING},
        {"a second member is off", {GN_MS(1500), true, true, NEVER, false}, 0},
        {"a second member is syncing", {GN_SECONDS(6), true, true, GN_MS(3999), false}, CATCHING_UP | STARTING},
        {"that member falls silent", {GN_SECONDS(6), true, true, GN_SECONDS(4), false}, 0},
        {"entries arrive early", {GN_SECONDS(2), false, true, 0, true}, CATCHING_UP | STARTING | RECEIVING},
        {"their sender pauses", {GN_SECONDS(6), true, true, GN_SECONDS(5), true}, RECEIVING},
        {"entries arrive late", {GN_SECONDS(299), false, true, 0, true}, CATCHING_UP | RECEIVING},
        {"the refusals have a bound", {GN_MINUTES(5), false, true, 0, true}, CATCHING_UP},
        {"this node only sends", {GN_SECONDS(20), false, true, 0, false}, CATCHING_UP},
    };
    (void)state;
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        const struct gn_restart_state s = gn_restart_decide(&rows[i].facts);
        const int found = s.is_catching_up * CATCHING_UP + s.is_starting * STARTING + s.is_receiving * RECEIVING;
        if (found != rows[i].expected)
            fail_msg("%s: expected the state %d, got %d", rows[i].name, rows[i].expected, found);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_facts_decide_whether_requests_wait_or_fail),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
