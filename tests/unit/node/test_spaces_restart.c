/* tests/unit/node/test_spaces_restart.c - how long a restarted member waits for its missed writes. */
#include "base/os_clock.h"
#include "node/spaces/sync/first_sync.h"
#include "node/spaces/sync/restart.h"
#include "tests/support/gn_cmocka.h"
#include "tests/support/spaces_world.h"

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
        {"the receiving has a bound", {GN_MINUTES(5), false, true, 0, true, 0}, CATCHING_UP},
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

static struct spaces_world sw;
static struct gn_id space;

static int start(void **state)
{
    static struct spaces_answer answer;
    (void)state;
    spaces_world_start(&sw, NULL);
    assert_int_equal(spaces_make(&sw, 0, &answer, false), GN_OK);
    space = answer.space.id;
    return 0;
}

static int end(void **state)
{
    (void)state;
    spaces_world_end(&sw);
    return 0;
}

static void hear_from(uint8_t number, bool has_synced)
{
    const struct gn_contact peer = {.id = {{number}}};
    struct gn_members *members = spaces_parts(&sw, 0, &space).members;
    gn_members_add(members, &peer);
    gn_members_heard(members, &peer.id, GN_MS(1));
    if (has_synced)
        gn_members_synced(members, &peer.id, &(struct gn_member_sync){.refused_here = GN_KV_REFUSALS});
}

static void store_absence(uint8_t format, uint64_t from_ms)
{
    uint8_t note[9] = {format};
    gn_store_u64(note + 1, from_ms);
    assert_int_equal(
        gn_replica_set_urgent_note(spaces_parts(&sw, 0, &space).replica, "absent-from", gn_slice_of(note, sizeof note)),
        GN_OK);
}

/* Restarts the member, and returns the stored start of its absence. */
static uint64_t restart_member(void)
{
    struct gn_slice note;
    spaces_member_stop(&sw, 0);
    spaces_member_start(&sw, 0);
    assert_int_equal(gn_replica_note(spaces_parts(&sw, 0, &space).replica, &note, "absent-from"), GN_OK);
    assert_int_equal(note.len, 9);
    assert_int_equal(note.data[0], 1);
    return gn_load_u64(note.data + 1);
}

static void a_stop_keeps_the_older_absence_until_the_member_has_caught_up(void **state)
{
    (void)state;
    store_absence(1, 5000);
    hear_from(1, false);
    assert_int_equal(restart_member(), 5000);
    hear_from(1, true);
    hear_from(2, false);
    assert_int_equal(restart_member(), 5000);
    const uint64_t before_ms = gn_os_clock_wall_ms();
    hear_from(1, true);
    hear_from(2, true);
    const uint64_t from_ms = restart_member(); /* The conversion between the clocks rounds by a millisecond. */
    assert_in_range(from_ms, before_ms - 1U, gn_os_clock_wall_ms() + 1U);
}

static void an_absence_in_an_unknown_format_is_ignored(void **state)
{
    const struct gn_spaces_env env = {.alloc = gn_alloc_default()};
    const struct gn_spaces_parts parts = spaces_parts(&sw, 0, &space);
    (void)state;
    for (uint8_t format = 1; format <= 2; format++) {
        store_absence(format, 5000);
        struct gn_first_sync *f =
            gn_first_sync_new(&env, gn_replica_store(parts.replica), parts.replica, parts.members);
        assert_non_null(f);
        assert_int_equal(gn_first_sync_classify(f, 4999), format == 1 ? GN_RESTART_EARLIER : GN_RESTART_MISSED);
        assert_int_equal(gn_first_sync_classify(f, 5000), GN_RESTART_MISSED);
        gn_first_sync_free(f);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_facts_decide_whether_requests_wait_or_fail),
        cmocka_unit_test(only_an_entry_from_the_absence_is_missed_unless_a_clock_is_wrong),
        cmocka_unit_test_setup_teardown(a_stop_keeps_the_older_absence_until_the_member_has_caught_up, start, end),
        cmocka_unit_test_setup_teardown(an_absence_in_an_unknown_format_is_ignored, start, end),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
