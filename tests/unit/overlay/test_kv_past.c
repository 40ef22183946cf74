/* tests/unit/overlay/test_kv_past.c - which replaced writes a history keeps, and the stored form of such a write. */
#include "overlay/spaces/conflict.h"
#include "overlay/spaces/history.h"
#include "overlay/spaces/write.h"
#include "tests/support/gn_cmocka.h"

static void a_record_of_format_1_has_these_bytes(void **state)
{
    static const uint8_t stored[] = {1, 6, 0xaa, [33] = 0xbb, [41] = 7, [48] = 1, 2, 'o', 'n'};
    const struct gn_kv_entry old = {
        .writer.b = {0xaa, [31] = 0xbb}, .version = 5, .value = gn_slice_str("on"), .is_grouped = true, .author = 7};
    const struct gn_kv_entry next = {.version = 258, .is_grouped = true, .seen_len = 1, .seen = {{9, 6}}};
    struct gn_kv_past past = gn_kv_history_describe(&old, &next);
    uint8_t bytes[sizeof stored];
    (void)state;
    assert_true(gn_slice_eq(gn_kv_history_encode(bytes, &past), gn_slice_of(stored, sizeof stored)));
    assert_int_equal(gn_kv_history_decode(&past, gn_slice_of(stored, sizeof stored)), GN_OK);
    assert_true(past.is_first && past.has_gap_after && !past.is_deletion && gn_slice_eq(past.value, old.value));
    assert_true(past.author == 7 && past.replaced_by == 258 && gn_id_eq(&past.writer, &old.writer));

    assert_int_equal(gn_kv_history_decode(&past, gn_slice_of(stored, GN_KV_PAST_FIXED - 1U)), GN_E_MALFORMED);
    bytes[1] = 1; /* A deletion has no value. */
    assert_int_equal(gn_kv_history_decode(&past, gn_slice_of(bytes, sizeof bytes)), GN_E_MALFORMED);
    bytes[0] = 2;
    assert_int_equal(gn_kv_history_decode(&past, gn_slice_of(bytes, sizeof bytes)), GN_E_VERSION);
}

static void only_lasting_values_and_the_deletions_before_them_are_kept(void **state)
{
    enum { LASTING, EXPIRING, DELETION, KINDS };
    static const struct gn_kv_entry kinds[KINDS] = {
        [EXPIRING] = {.expires = 9}, [DELETION] = {.flags = GN_KV_TOMBSTONE, .expires = 9}};
    (void)state;
    for (unsigned from = 0; from < KINDS; from++) {
        for (unsigned to = 0; to < KINDS; to++) {
            struct gn_kv_entry old = kinds[from], next = kinds[to];
            old.version = 5;
            for (next.version = 4; next.version <= 6; next.version++)
                assert_int_equal(gn_kv_history_keeps(&old, &next),
                                 next.version == 6 && (from == LASTING || (from == DELETION && to == LASTING)));
        }
    }
}

static void a_gap_follows_a_write_unless_its_successor_has_seen_nothing_later(void **state)
{
    struct gn_kv_entry chain[3];
    (void)state;
    for (unsigned i = 0; i < 3; i++) {
        chain[i] = (struct gn_kv_entry){.version = UINT64_C(10) * (i + 1U), .is_grouped = true, .author = 1};
        gn_kv_conflict_inherit(&chain[i], i > 0 ? &chain[i - 1U] : NULL);
    }
    assert_false(gn_kv_history_describe(&chain[0], &chain[1]).has_gap_after);
    assert_true(gn_kv_history_describe(&chain[0], &chain[2]).has_gap_after);
    assert_false(gn_kv_history_describe(&chain[1], NULL).is_first);

    const struct gn_kv_entry format_1 = {.version = 40, .author = 1};
    assert_true(gn_kv_history_describe(&chain[2], &format_1).has_gap_after);
    assert_false(gn_kv_history_describe(&format_1, NULL).is_first);
    assert_int_equal(gn_kv_history_describe(&format_1, NULL).author, GN_KV_ANY_AUTHOR);
}

static void only_the_deletion_of_an_expiring_value_has_the_mark(void **state)
{
    const struct gn_kv_change deletion = {.del = true, .is_conditional = true}, put = {.del = false};
    (void)state;
    for (gn_wall_s expires = 0; expires <= 9; expires += 9) {
        struct gn_kv_entry chain[4] = {{.is_grouped = true, .expires = expires}};
        uint64_t seen = 0;
        for (unsigned i = 1; i < 4; i++) {
            chain[i].is_grouped = true;
            gn_kv_write_stamp(&chain[i], &seen, i < 3 ? &deletion : &put, &chain[i - 1U], 1000);
            assert_int_equal(gn_kv_history_is_expiring(&chain[i]), expires > 0 && i < 3);
        }
        assert_memory_equal(chain[1].salt, expires > 0 ? "expi" : "cond", 4);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_record_of_format_1_has_these_bytes),
        cmocka_unit_test(only_lasting_values_and_the_deletions_before_them_are_kept),
        cmocka_unit_test(a_gap_follows_a_write_unless_its_successor_has_seen_nothing_later),
        cmocka_unit_test(only_the_deletion_of_an_expiring_value_has_the_mark),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
