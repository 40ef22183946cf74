/* tests/unit/node/test_spaces_conflicts.c - losers that arrive after the winner, the limit per key, and a full disk. */
#include <stdio.h>
#include <string.h>

#include "base/os_clock.h"
#include "node/spaces/conflicts/absence.h"
#include "node/spaces/conflicts/conflicts.h"
#include "node/spaces/replica/unsent.h"
#include "node/spaces/spaces.h"
#include "storage/spaces/lmdb_aux.h"
#include "tests/support/gn_cmocka.h"
#include "tests/support/spaces_world.h"
#include "tests/unit/storage/fixtures.h"

static struct spaces_world sw;
static struct spaces_answer a;
static struct gn_id space;
static uint64_t winner_version;
static uint8_t buffer[GN_KV_GROUPED_MAX];

static struct gn_replica *replica(void)
{
    return spaces_parts(&sw, 0, &space).replica;
}

static int start(void **state)
{
    (void)state;
    spaces_world_start(&sw, NULL);
    assert_int_equal(spaces_make(&sw, 0, &a, false), GN_OK);
    space = a.space.id;
    assert_int_equal(spaces_put(&sw, 0, &a, &space, "key", "won"), GN_OK);
    winner_version = a.version;
    return 0;
}

static int end(void **state)
{
    (void)state;
    spaces_world_end(&sw);
    return 0;
}

static void on_listed(struct gn_api_call *call, enum gn_err err, const char *detail, const void *result)
{
    const struct gn_api_kv_conflicts *page = result;
    (void)detail;
    assert_int_equal(err, GN_OK);
    GN_CONTAINER_OF(call, struct spaces_answer, call)->version = page->len;
}

static uint64_t count_listed(void)
{
    a = (struct spaces_answer){.call = {.finish = on_listed}};
    gn_spaces_list_conflicts(sw.members[0].spaces, &a.call,
                             &(struct gn_api_kv_conflict_list){.space = space, .limit = 1});
    return a.version;
}

static struct gn_kv_entry earlier_entry(void)
{
    return (struct gn_kv_entry){
        .writer = space, .version = winner_version - 5000U, .key = gn_slice_str("key"), .value = gn_slice_str("lost")};
}

static void keep_loser_of(uint64_t author, uint64_t age)
{
    struct gn_kv_entry e = earlier_entry();
    e.author = author;
    e.version -= age;
    assert_int_equal(gn_kv_entry_encode_grouped(&e, buffer, sizeof buffer), GN_OK);
    assert_int_equal(gn_conflicts_keep(replica(), &e), GN_OK);
}

static void a_late_loser_needs_a_valid_signature_and_is_kept_once(void **state)
{
    struct gn_kv_entry e = earlier_entry();
    const uint64_t change = gn_spaces_store_last_change(gn_replica_store(replica()));
    (void)state;
    assert_int_equal(gn_kv_entry_sign(&e, buffer, sizeof buffer, &space, gn_replica_crypto(replica())), GN_OK);
    buffer[e.bytes.len - 1U] ^= 1U;
    assert_int_equal(spaces_take(replica(), e.bytes), GN_E_AUTH);
    assert_int_equal(count_listed(), 0);
    buffer[e.bytes.len - 1U] ^= 1U;
    for (unsigned i = 0; i < 2; i++)
        assert_int_equal(spaces_take(replica(), e.bytes), GN_E_STALE);
    assert_int_equal(count_listed(), 1);
    assert_int_equal(gn_spaces_store_last_change(gn_replica_store(replica())), change + 1U);
    assert_int_equal(spaces_get(&sw, 0, &a, &space, "key"), GN_OK);
    assert_string_equal(a.value, "won");

    a = (struct spaces_answer){.call = {.finish = spaces_ignore}};
    gn_spaces_dismiss_conflicts(sw.members[0].spaces, &a.call,
                                &(struct gn_api_kv_dismiss){.space = space, .key = e.key});
    assert_int_equal(spaces_take(replica(), e.bytes), GN_E_STALE);
    assert_int_equal(count_listed(), 0);
}

static void an_ordinary_space_keeps_no_large_value_as_winner_or_loser(void **state)
{
    static uint8_t value[GN_KV_ENTRY_VALUE_MAX + 1U];
    struct gn_kv_entry e = earlier_entry();
    (void)state;
    e.value = gn_slice_of(value, sizeof value);
    for (e.version = winner_version - 2U; e.version <= winner_version + 2U; e.version += 4U) {
        assert_int_equal(gn_kv_entry_sign(&e, buffer, sizeof buffer, &space, gn_replica_crypto(replica())), GN_OK);
        assert_int_equal(spaces_take(replica(), e.bytes), GN_E_MALFORMED);
    }
    assert_int_equal(count_listed(), 0);
}

static uint64_t dismiss(uint64_t version)
{
    uint64_t count = 0;
    assert_int_equal(gn_replica_reserve_urgent(replica()), GN_OK);
    assert_int_equal(gn_conflict_store_dismiss(gn_replica_conflicts(replica()), &count, gn_slice_str("key"), version),
                     GN_OK);
    return count;
}

static void store_record_of_release_0_2_0(gn_wall_s ends)
{
    static const uint8_t key[] = {'k', 'e', 'y', 0, 0, 0, 0, 0, 0, 0, 0, 7};
    uint8_t value[256];
    struct gn_conflict_store *losers = gn_replica_conflicts(replica());
    struct gn_kv_entry e = earlier_entry();
    e.author = 7;
    assert_int_equal(gn_kv_entry_encode_grouped(&e, buffer, sizeof buffer), GN_OK);
    const struct gn_space_aux record = {
        .id = {losers->number, GN_SPACE_AUX_CONFLICT, gn_slice_of(key, sizeof key)},
        .value = gn_kv_loser_encode(value, &(struct gn_kv_loser){.version = e.version, .entry = e}),
        .ends = ends};
    assert_int_equal(gn_replica_reserve_urgent(replica()), GN_OK);
    assert_int_equal(gn_lmdb_aux_put(gn_lmdb_space_tables(losers->db), &record), GN_OK);
    gn_conflict_store_invalidate(losers);
}

static void leaving_saves_a_conflict_that_only_the_local_clock_hides(void **state)
{
    struct gn_api_space_left left;
    struct temp_dir dir;
    char path[512];
    (void)state;
    keep_loser_of(1, 1);
    assert_int_equal(dismiss(0), 1);
    store_record_of_release_0_2_0(gn_os_clock_wall() - 1U);
    assert_int_equal(count_listed(), 0);
    temp_dir_make(&dir);
    assert_int_equal(gn_unsent_save(&(struct gn_unsent *){NULL}, &left, replica(), spaces_parts(&sw, 0, &space).members,
                                    0, temp_dir_join(&dir, path, "spaces")),
                     GN_OK);
    temp_dir_remove(&dir);
    assert_int_equal(left.conflicts, 1);
}

static void a_sync_in_which_this_node_refused_entries_confirms_no_write(void **state)
{
    struct gn_members *members = spaces_parts(&sw, 0, &space).members;
    const struct gn_contact peer = {.id = {{1}}, .addr.family = GN_ADDR_NONE};
    struct gn_api_space_left left;
    struct temp_dir dir;
    char path[512];
    (void)state;
    gn_members_add(members, &peer);
    gn_members_heard(members, &peer.id, 0);
    gn_members_note_has(members, &peer.id, UINT64_MAX);
    for (unsigned is_full = 0; is_full <= 1U; is_full++) {
        gn_members_synced(members, &peer.id,
                          &(struct gn_member_sync){.refused_here = is_full ? GN_KV_REFUSED_SPACE : GN_KV_REFUSALS});
        temp_dir_make(&dir);
        assert_int_equal(gn_unsent_save(&(struct gn_unsent *){NULL}, &left, replica(), members, 0,
                                        temp_dir_join(&dir, path, "spaces")),
                         GN_OK);
        temp_dir_remove(&dir);
        assert_int_equal(left.writes, is_full);
    }
}

static void a_record_of_release_0_2_0_is_listed_and_resolved(void **state)
{
    struct gn_kv_entry e;
    (void)state;
    store_record_of_release_0_2_0(UINT64_MAX);
    keep_loser_of(7, 0);
    keep_loser_of(7, 1);
    assert_int_equal(dismiss(0), 2);
    assert_int_equal(spaces_put(&sw, 0, &a, &space, "key", "merged"), GN_OK);
    assert_int_equal(gn_replica_get(replica(), &e, gn_slice_str("key")), GN_OK);
    for (uint64_t age = 0; age < 2; age++)
        assert_true(gn_kv_conflict_is_resolved(&e, (struct gn_kv_seen){7, earlier_entry().version - age}));
}

static void a_key_keeps_a_limited_number_of_losers_and_always_the_local_one(void **state)
{
    (void)state;
    keep_loser_of(gn_replica_conflicts(replica())->author, 1000);
    for (uint64_t age = 100; age > 0; age--)
        keep_loser_of(1, age);
    assert_int_equal(spaces_put(&sw, 0, &a, &space, "key", "merged"), GN_OK);
    assert_int_equal(count_listed(), GN_CONFLICT_STORE_PER_KEY);
    assert_int_equal(dismiss(earlier_entry().version - 100U), 0);
    assert_int_equal(dismiss(earlier_entry().version - 1U), 1);
    assert_int_equal(dismiss(earlier_entry().version - 1000U), 1);
    a = (struct spaces_answer){.call = {.finish = spaces_ignore}};
    gn_spaces_dismiss_conflicts(sw.members[0].spaces, &a.call,
                                &(struct gn_api_kv_dismiss){.space = space, .key = gn_slice_str("key")});
    assert_int_equal(count_listed(), 0);
}

static void conflicts_can_be_listed_on_a_full_disk(void **state)
{
    (void)state;
    keep_loser_of(1, 0);
    assert_int_equal(gn_spaces_store_commit(gn_replica_store(replica())), GN_OK);
    spaces_disk_is_full(true);
    const uint64_t listed = count_listed();
    spaces_disk_is_full(false);
    assert_int_equal(listed, 1);
    assert_int_equal(gn_conflict_store_count(gn_replica_conflicts(replica())), 1);
}

static bool has_met_owner(void *data)
{
    const struct gn_member *owner = gn_members_find(data, gn_host_id(sw.w.nodes[0].host));
    return owner && owner->schedule.synced_at;
}

static bool has_saved_refusal(void *r)
{
    struct gn_slice note;
    return gn_replica_note(r, &note, "refused") == GN_OK;
}

static void a_member_that_could_not_store_entries_completes_no_replica(void **state)
{
    const struct gn_contact source = {.id = {{1}}};
    struct gn_members *members = spaces_parts(&sw, 0, &space).members;
    (void)state;
    gn_members_add(members, &source);
    gn_members_synced(members, &source.id, &(struct gn_member_sync){.refused_here = GN_KV_REFUSED_SPACE});
    gn_members_failed(members, &source.id, GN_E_TIMEOUT);
    assert_true(world_run_until(&sw.w, has_saved_refusal, replica()));
    spaces_member_stop(&sw, 0);
    spaces_member_start(&sw, 0);
    assert_int_equal(spaces_invite(&sw, 0, &a, &space, GN_API_SPACE_READ), GN_OK);
    assert_int_equal(spaces_join(&sw, 1, &a, a.ticket), GN_OK);
    members = spaces_parts(&sw, 1, &space).members;
    assert_true(world_run_until(&sw.w, has_met_owner, members));
    assert_int_equal(spaces_get(&sw, 1, &a, &space, "key"), GN_OK);
    assert_false(gn_members_have_completed(members));
}

static bool is_complete(void *members)
{
    return !gn_members_is_incomplete(members);
}

static void a_replica_of_release_0_2_0_estimates_its_history(void **state)
{
    (void)state;
    assert_int_equal(spaces_invite(&sw, 0, &a, &space, GN_API_SPACE_READ), GN_OK);
    assert_int_equal(spaces_join(&sw, 1, &a, a.ticket), GN_OK);
    const struct gn_spaces_parts parts = spaces_parts(&sw, 1, &space);
    assert_true(world_run_until(&sw.w, is_complete, parts.members));
    spaces_member_stop(&sw, 0);
    assert_int_equal(gn_replica_set_urgent_note(parts.replica, "absence", gn_slice_of(NULL, 0)), GN_OK);
    spaces_member_stop(&sw, 1);
    spaces_member_start(&sw, 1);
    assert_in_range(gn_absence_synced_at(spaces_parts(&sw, 1, &space).replica),
                    gn_kv_version_ms(winner_version) / 1000U, gn_os_clock_wall());
    assert_in_range(gn_absence_claim(spaces_parts(&sw, 1, &space).replica) + GN_KV_MARK_S,
                    gn_kv_version_ms(winner_version) / 1000U, gn_os_clock_wall());
    spaces_member_start(&sw, 0);
}

static bool keeps_old_tombstone(void *r)
{
    const struct gn_kv_entry tombstone = {.flags = GN_KV_TOMBSTONE, .expires = 1};
    return gn_absence_keeps(r, &tombstone, gn_os_clock_wall(), false);
}

static bool discards_old_tombstone(void *r)
{
    return !keeps_old_tombstone(r);
}

static void no_tombstone_is_discarded_during_a_sync(void **state)
{
    (void)state;
    assert_true(world_run_until(&sw.w, discards_old_tombstone, replica()));
    assert_int_equal(spaces_invite(&sw, 0, &a, &space, GN_API_SPACE_READ), GN_OK);
    assert_int_equal(spaces_join(&sw, 1, &a, a.ticket), GN_OK);
    assert_true(world_run_until(&sw.w, keeps_old_tombstone, replica()));
    assert_true(world_run_until(&sw.w, discards_old_tombstone, replica()));
}

static void a_storage_only_member_keeps_a_dropped_entry_until_it_can_decrypt(void **state)
{
    static const uint8_t first[GN_KV_PLACE];
    static struct spaces_answer invitation;
    struct gn_space_entry row;
    (void)state;
    assert_int_equal(spaces_make(&sw, 0, &a, true), GN_OK);
    space = a.space.id;
    assert_int_equal(spaces_put(&sw, 0, &a, &space, "key", "last copy"), GN_OK);
    assert_int_equal(spaces_invite(&sw, 0, &invitation, &space, GN_API_SPACE_KEEP), GN_OK);
    assert_int_equal(spaces_join(&sw, 1, &a, invitation.ticket), GN_OK);
    const struct gn_spaces_parts parts = spaces_parts(&sw, 1, &space);
    struct gn_conflict_store *losers = gn_replica_conflicts(parts.replica);
    assert_true(world_run_until(&sw.w, is_complete, parts.members));
    assert_int_equal(spaces_invite(&sw, 0, &invitation, &space, GN_API_SPACE_READ), GN_OK);
    spaces_member_stop(&sw, 0);
    assert_int_equal(gn_replica_next_row(parts.replica, &row, first), GN_OK);
    assert_int_equal(gn_replica_retract(parts.replica, row.place), GN_OK);
    assert_int_equal(gn_conflict_store_count(losers), 1);
    assert_int_equal(spaces_join(&sw, 1, &a, invitation.ticket), GN_OK);
    assert_true(gn_conflict_store_exist(losers, gn_slice_str("key")));
    assert_int_equal(gn_conflict_store_count(losers), 1);
    spaces_member_start(&sw, 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(a_sync_in_which_this_node_refused_entries_confirms_no_write, start, end),
        cmocka_unit_test_setup_teardown(a_late_loser_needs_a_valid_signature_and_is_kept_once, start, end),
        cmocka_unit_test_setup_teardown(an_ordinary_space_keeps_no_large_value_as_winner_or_loser, start, end),
        cmocka_unit_test_setup_teardown(a_key_keeps_a_limited_number_of_losers_and_always_the_local_one, start, end),
        cmocka_unit_test_setup_teardown(conflicts_can_be_listed_on_a_full_disk, start, end),
        cmocka_unit_test_setup_teardown(leaving_saves_a_conflict_that_only_the_local_clock_hides, start, end),
        cmocka_unit_test_setup_teardown(a_record_of_release_0_2_0_is_listed_and_resolved, start, end),
        cmocka_unit_test_setup_teardown(a_member_that_could_not_store_entries_completes_no_replica, start, end),
        cmocka_unit_test_setup_teardown(a_replica_of_release_0_2_0_estimates_its_history, start, end),
        cmocka_unit_test_setup_teardown(no_tombstone_is_discarded_during_a_sync, start, end),
        cmocka_unit_test_setup_teardown(a_storage_only_member_keeps_a_dropped_entry_until_it_can_decrypt, start, end),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
