/* tests/unit/overlay/test_kv_whole.c - the marks of batches, and the decision when to hold and when to commit. */
#include <string.h>

#include "overlay/spaces/conflict.h"
#include "overlay/spaces/whole.h"
#include "overlay/spaces/write.h"
#include "tests/support/gn_cmocka.h"

#define CONVERSATION .route = GN_KV_BY_CONVERSATION
#define SHORTCUT .route = GN_KV_BY_SHORTCUT
#define TURN .route = GN_KV_BY_TURN

static void each_arrival_gets_the_action_of_its_row(void **)
{
    static const struct {
        struct gn_kv_delivery delivery;
        enum gn_kv_action whole, part, renewal, end;
    } rows[] = {
        {{CONVERSATION, .has_room = true}, GN_KV_STORE, GN_KV_HOLD, GN_KV_HOLD, GN_KV_COMMIT},
        {{CONVERSATION}, GN_KV_STORE, GN_KV_SPILL, GN_KV_SPILL, GN_KV_COMMIT},
        {{CONVERSATION, .has_room = true, .has_spilled = true}, GN_KV_STORE, GN_KV_STORE, GN_KV_STORE, GN_KV_COMMIT},
        {{CONVERSATION, .has_room = true, .is_first_sync = true}, GN_KV_STORE, GN_KV_STORE, GN_KV_STORE, GN_KV_COMMIT},
        {{CONVERSATION, .has_room = true, .is_cut = true}, GN_KV_STORE, GN_KV_HOLD, GN_KV_HOLD, GN_KV_DROP},
        {{SHORTCUT, .has_room = true}, GN_KV_STORE, GN_KV_HOLD, GN_KV_REFUSE, GN_KV_COMMIT},
        {{SHORTCUT}, GN_KV_STORE, GN_KV_REFUSE, GN_KV_REFUSE, GN_KV_COMMIT},
        {{SHORTCUT, .has_room = true, .is_cut = true}, GN_KV_STORE, GN_KV_REFUSE, GN_KV_REFUSE, GN_KV_DROP},
        {{SHORTCUT, .is_first_sync = true}, GN_KV_STORE, GN_KV_STORE, GN_KV_STORE, GN_KV_COMMIT},
        {{TURN, .has_room = true}, GN_KV_STORE, GN_KV_REFUSE, GN_KV_REFUSE, GN_KV_COMMIT},
        {{TURN, .is_first_sync = true}, GN_KV_STORE, GN_KV_STORE, GN_KV_STORE, GN_KV_COMMIT},
    };
    for (size_t i = 0; i < GN_ARRAY_LEN(rows); i++) {
        const struct gn_kv_delivery *d = &rows[i].delivery;
        if (gn_kv_whole_decide(d, GN_KV_ARRIVES_WHOLE) != rows[i].whole ||
            gn_kv_whole_decide(d, GN_KV_ARRIVES_PART) != rows[i].part ||
            gn_kv_whole_decide(d, GN_KV_ARRIVES_RENEWAL) != rows[i].renewal ||
            gn_kv_whole_decide(d, GN_KV_ARRIVES_END) != rows[i].end)
            fail_msg("row %zu gets another action", i);
    }
}

static void only_a_renewal_inherits_a_mark_and_no_salt_imitates_one(void **)
{
    struct gn_kv_entry stored = {.is_grouped = true, .version = 100};
    gn_kv_whole_set_mark(&stored, GN_KV_MARK_ONE_GROUP);
    struct gn_kv_entry e = stored;
    uint64_t seen = 0;
    gn_kv_write_stamp(&e, &seen, &(struct gn_kv_change){0}, &stored, 1000);
    assert_int_equal(gn_kv_whole_mark(&e), GN_KV_UNMARKED);

    gn_kv_conflict_mark_conditional(&stored);
    gn_kv_write_stamp(&e, &seen, &(struct gn_kv_change){.is_renewal = true, .expires_ms = 5001}, &stored, 1000);
    assert_int_equal(gn_kv_whole_mark(&e), GN_KV_MARK_RENEWAL);
    assert_true(gn_kv_conflict_is_conditional(&e));
    assert_int_equal(gn_kv_entry_expiry_ms(&e), 5001);
    assert_memory_equal(e.salt + 4, "\xba\x03", 2); /* These bytes are stored and sent. */
}

static void only_a_complete_group_proves_a_small_batch_whole(void **)
{
    static const enum gn_kv_mark marks[] = {GN_KV_MARK_ONE_GROUP, GN_KV_UNMARKED, GN_KV_MARK_SPREAD,
                                            GN_KV_MARK_RENEWAL};
    uint8_t bytes[GN_ARRAY_LEN(marks)][128];
    struct gn_kv_item item = {.is_group = true, .proof.size = GN_ARRAY_LEN(marks), .len = GN_ARRAY_LEN(marks)};
    for (size_t i = 0; i < item.len; i++) {
        struct gn_kv_entry e = {.is_grouped = true, .version = 10U + i, .key = gn_slice_str("key")};
        gn_kv_whole_set_mark(&e, marks[i]);
        assert_int_equal(gn_kv_entry_encode_grouped(&e, bytes[i], sizeof bytes[i]), GN_OK);
        item.entries[i] = e.bytes;
    }
    const struct gn_kv_parts parts = gn_kv_whole_find_parts(&item);
    assert_int_equal(parts.writes, 4);
    assert_int_equal(parts.renewals, 8);
    assert_int_equal(parts.spread_version, 12);
    item.entries[1].len = 0;
    item.len--;
    assert_int_equal(gn_kv_whole_find_parts(&item).writes, 5);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_arrival_gets_the_action_of_its_row),
        cmocka_unit_test(only_a_renewal_inherits_a_mark_and_no_salt_imitates_one),
        cmocka_unit_test(only_a_complete_group_proves_a_small_batch_whole),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
