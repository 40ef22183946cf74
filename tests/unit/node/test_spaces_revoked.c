/* tests/unit/node/test_spaces_revoked.c - a revoked writer that dates its entries back, and what it has left. */
#include <string.h>

#include "base/os_clock.h"
#include "node/spaces/conflicts/absence.h"
#include "node/spaces/conflicts/purge.h"
#include "node/spaces/rekey/revoked_writers.h"
#include "node/spaces/replica/hidden.h"
#include "node/spaces/spaces.h"
#include "node/spaces/sync/intake.h"
#include "node/spaces/write/author.h"
#include "overlay/sodium_crypto.h"
#include "storage/spaces/lmdb_aux.h"
#include "tests/support/gn_cmocka.h"
#include "tests/support/spaces_world.h"

static struct spaces_world sw;
static struct spaces_answer a;
static struct gn_id space, writer;
static struct gn_kv_ticket ticket; /* of the writer */
static uint64_t between;           /* a version after the first entries, and before the revocation */

static struct gn_replica *replica(unsigned i)
{
    return spaces_parts(&sw, i, &space).replica;
}

static bool has(unsigned i, const char *key, const char *value)
{
    enum gn_err err = spaces_get(&sw, i, &a, &space, key);
    return value ? err == GN_OK && strcmp(a.value, value) == 0 : err == GN_E_NOT_FOUND;
}

static bool both_have_all(void *data)
{
    (void)data;
    for (unsigned i = 0; i < SPACES_MEMBERS; i++)
        if (!has(i, "of the owner", "1") || !has(i, "of the writer", "2") || !has(i, "new", NULL))
            return false;
    return gn_replica_writers(replica(1))->len == gn_replica_writers(replica(0))->len;
}

/* Member 0 owns a space into which member 1 has written. */
static int start(void **state)
{
    (void)state;
    spaces_world_start(&sw, NULL);
    assert_int_equal(spaces_make(&sw, 0, &a, false), GN_OK);
    space = a.space.id;
    assert_int_equal(spaces_invite(&sw, 0, &a, &space, GN_API_SPACE_WRITE), GN_OK);
    writer = a.writer;
    assert_int_equal(gn_kv_ticket_parse(&ticket, a.ticket, strlen(a.ticket)), GN_OK);
    assert_int_equal(spaces_join(&sw, 1, &a, a.ticket), GN_OK);
    assert_int_equal(spaces_put(&sw, 0, &a, &space, "of the owner", "1"), GN_OK);
    assert_int_equal(spaces_put(&sw, 1, &a, &space, "of the writer", "2"), GN_OK);
    assert_true(world_run_until(&sw.w, both_have_all, NULL));
    world_run_for(&sw.w, 5);
    between = gn_kv_version_at(gn_os_clock_wall_ms());
    world_run_for(&sw.w, 5);
    return 0;
}

static int end(void **state)
{
    (void)state;
    spaces_world_end(&sw);
    return 0;
}

static bool is_inherited(void *data)
{
    (void)data;
    for (unsigned i = 0; i < SPACES_MEMBERS; i++)
        if (gn_kv_writers_find(gn_replica_writers(replica(i)), &writer)->until != 0 ||
            gn_replica_is_checking(replica(i)))
            return false;
    return both_have_all(NULL);
}

/* Gives member i an entry of the writer, which claims to have shared the entry's date. */
static enum gn_err send_dated(unsigned i, const char *key, uint64_t version)
{
    static uint8_t bytes[GN_KV_ENTRY_MAX];
    struct gn_sodium_identity identity;
    struct gn_crypto crypto;
    gn_sodium_crypto_identity(&identity, ticket.writer_seed);
    gn_sodium_crypto_init(&crypto, &identity);
    struct gn_kv_entry e = {
        .writer = identity.id, .version = version, .key = gn_slice_str(key), .value = gn_slice_str("forged")};
    assert_int_equal(gn_kv_entry_sign(&e, bytes, sizeof bytes, &space, &crypto), GN_OK);
    struct gn_intake in = {.shared_date = gn_kv_version_ms(version) / 1000U};
    assert_int_equal(gn_kv_item_decode(&in.item, e.bytes), GN_OK);
    return gn_intake_store(replica(i), &in);
}

static enum gn_err date_back(unsigned i, const char *key)
{
    return send_dated(i, key, between);
}

static void check_refused(void)
{
    static const char *const keys[] = {"of the owner", "of the writer", "new"};
    for (unsigned i = 0; i < SPACES_MEMBERS; i++)
        for (size_t k = 0; k < GN_ARRAY_LEN(keys); k++)
            assert_int_equal(date_back(i, keys[k]), GN_E_PERMISSION);
}

static void a_revoked_writer_changes_nothing_that_is_older(void **state)
{
    (void)state;
    (void)has(0, "of the writer", "2");
    const uint64_t version = a.version;
    assert_int_equal(spaces_revoke(&sw, 0, &a, &space, &writer, false), GN_OK);
    assert_int_equal(date_back(0, "of the owner"), GN_E_PERMISSION); /* from that moment on */
    assert_true(world_run_until(&sw.w, is_inherited, NULL));
    check_refused();
    assert_true(both_have_all(NULL));
    assert_int_equal(spaces_get(&sw, 1, &a, &space, "of the writer"), GN_OK);
    assert_int_equal(a.version, version); /* a caller that compares and sets notices nothing */
}

static void entries_that_only_the_writer_has_are_collected_before_it_is_revoked(void **state)
{
    (void)state;
    assert_int_equal(date_back(1, "unsent"), GN_OK);
    assert_int_equal(spaces_revoke(&sw, 0, &a, &space, &writer, false), GN_OK);
    assert_true(world_run_until(&sw.w, is_inherited, NULL));
    assert_true(has(0, "unsent", "forged") && has(1, "unsent", "forged"));
}

static bool is_erased(void *data)
{
    (void)data;
    return has(0, "of the writer", NULL) && has(1, "of the writer", NULL) && has(0, "of the owner", "1") &&
           has(1, "of the owner", "1");
}

static void a_revoked_writer_can_be_erased_later(void **state)
{
    (void)state;
    assert_int_equal(spaces_put(&sw, 1, &a, &space, "of the owner", "1"), GN_OK); /* A renewal has this effect. */
    assert_int_equal(spaces_revoke(&sw, 0, &a, &space, &writer, false), GN_OK);
    assert_true(world_run_until(&sw.w, is_inherited, NULL));
    assert_int_equal(spaces_revoke(&sw, 0, &a, &space, &writer, true), GN_OK);
    assert_true(world_run_until(&sw.w, is_erased, NULL));
}

static gn_wall_s displaced_until(const char *key)
{
    struct gn_replica_slot slot;
    struct gn_space_aux record;
    const struct gn_conflict_store *l = gn_replica_conflicts(replica(0));
    assert_int_equal(gn_replica_lookup(replica(0), &slot, gn_slice_str(key)), GN_OK);
    const struct gn_space_aux_id id = {l->number, GN_SPACE_AUX_DISPLACED, gn_slice_of(slot.place, GN_KV_PLACE)};
    return gn_lmdb_aux_get(gn_lmdb_space_tables(l->db), &record, &id) ? 0 : record.ends;
}

static bool is_displaced(void *key)
{
    return displaced_until(key) != 0;
}

static bool is_overwritten(void *key)
{
    return has(0, key, "3");
}

static void a_renewed_value_is_kept_until_it_is_overwritten(void **state)
{
    char key[] = "of the owner";
    struct gn_kv_entry e = {.key = gn_slice_str(key), .value = gn_slice_str("1")};
    const struct gn_kv_change renewal = {.expires_ms = (gn_os_clock_wall() + 10U * GN_KV_MARK_S) * 1000U,
                                         .is_renewal = true};
    (void)state;
    assert_int_equal(gn_replica_write(replica(1), &e, &renewal), GN_OK);
    gn_replica_request_sync(replica(1));
    assert_true(world_run_until(&sw.w, is_displaced, key));
    assert_true(displaced_until(key) >= renewal.expires_ms / 1000U);
    assert_int_equal(spaces_put(&sw, 1, &a, &space, key, "3"), GN_OK);
    assert_true(world_run_until(&sw.w, is_overwritten, key));
    assert_true(displaced_until(key) <= gn_os_clock_wall() + GN_KV_MARK_S);
}

/* As a node does that was ended right after the revocation, or was of a version that did no more. */
static void a_restart_goes_on_with_what_a_revocation_has_begun(void **state)
{
    (void)state;
    assert_int_equal(spaces_revoke(&sw, 0, &a, &space, &writer, false), GN_OK);
    assert_int_not_equal(gn_kv_writers_find(gn_replica_writers(replica(0)), &writer)->until, 0);
    spaces_member_stop(&sw, 0);
    spaces_member_start(&sw, 0);
    assert_int_equal(date_back(0, "of the owner"), GN_E_PERMISSION);
    assert_true(world_run_until(&sw.w, is_inherited, NULL));
    check_refused();
    spaces_member_stop(&sw, 0);
    spaces_member_start(&sw, 0);
    assert_true(both_have_all(NULL));
}

static bool third_has_synced(void *data)
{
    (void)data;
    const struct gn_members *members = spaces_parts(&sw, 2, &space).members;
    for (unsigned i = 0; i < 2; i++) {
        const struct gn_member *m = gn_members_find(members, gn_host_id(sw.w.nodes[i].host));
        if (!m || !m->schedule.synced_at)
            return false;
    }
    return true;
}

static bool third_awaits_owner(void *data)
{
    (void)data;
    spaces_look(&sw, 2, &a, &space);
    return strstr(a.trouble, "revoked writer") && a.space.equal_ago_us == GN_TIME_NEVER;
}

static void join_third(void)
{
    assert_int_equal(world_node_start(&sw.w, 2, false), GN_OK);
    spaces_member_start(&sw, 2);
    assert_int_equal(spaces_invite(&sw, 0, &a, &space, GN_API_SPACE_READ), GN_OK);
    assert_int_equal(spaces_join(&sw, 2, &a, a.ticket), GN_OK);
    assert_true(world_run_until(&sw.w, third_has_synced, NULL));
}

/* Only member 2 has an entry of the frozen writer. The owner is offline, and will not collect from that member. */
static void strand_entry(void)
{
    join_third();
    assert_int_equal(date_back(2, "stranded"), GN_OK);
    assert_int_equal(gn_replica_freeze(replica(0), &(struct gn_writer_scan){.writer = writer}), GN_OK);
    for (unsigned i = 1; i <= 2; i++)
        assert_int_equal(gn_replica_take_grant(replica(i), gn_kv_writers_find(gn_replica_writers(replica(0)), &writer)),
                         GN_OK);
    spaces_member_stop(&sw, 0);
    assert_true(world_run_until(&sw.w, third_awaits_owner, NULL));
    assert_true(has(2, "stranded", "forged"));
}

static bool third_lists_conflict(void *data)
{
    return has(2, "stranded", NULL) && has(2, "of the writer", "2") && !third_awaits_owner(data) &&
           gn_conflict_store_count(gn_replica_conflicts(replica(2))) == 1;
}

static void an_entry_that_the_owner_does_not_collect_becomes_a_conflict(void **state)
{
    (void)state;
    strand_entry();
    spaces_member_start(&sw, 0);
    assert_true(world_run_until(&sw.w, third_lists_conflict, NULL));
    spaces_member_stop(&sw, 2);
}

static bool third_has_value(void *value)
{
    return has(2, "of the owner", value);
}

static bool count_loser(void *count, const struct gn_conflict_store_item *item)
{
    (void)item;
    ++*(unsigned *)count;
    return true;
}

static unsigned count_third_losers(void)
{
    unsigned count = 0;
    assert_int_equal(gn_conflict_store_list(gn_replica_conflicts(replica(2)), gn_slice_str("of the owner"), true,
                                            gn_slice_str(""), count_loser, &count),
                     GN_OK);
    return count;
}

static bool third_lists_both_writes(void *data)
{
    (void)data;
    return third_has_value(NULL) && count_third_losers() == 2;
}

static bool third_has_restored_value(void *data)
{
    (void)data;
    return third_has_value("1") && count_third_losers() == 1;
}

static void a_replaced_write_survives_a_revocation_without_its_author(void **state)
{
    (void)state;
    assert_int_equal(world_node_start(&sw.w, 2, false), GN_OK);
    spaces_member_start(&sw, 2);
    assert_int_equal(spaces_invite(&sw, 0, &a, &space, GN_API_SPACE_READ), GN_OK);
    assert_int_equal(spaces_join(&sw, 2, &a, a.ticket), GN_OK);
    assert_true(world_run_until(&sw.w, third_has_synced, NULL));
    assert_int_equal(gn_replica_end_grant(replica(0), &writer), GN_OK);
    const struct gn_kv_grant ended = *gn_kv_writers_find(gn_replica_writers(replica(0)), &writer);
    spaces_member_stop(&sw, 0);
    assert_int_equal(spaces_put(&sw, 1, &a, &space, "of the owner", "late"), GN_OK);
    assert_true(world_run_until(&sw.w, third_has_value, "late"));
    assert_int_equal(gn_replica_take_grant(replica(2), &ended), GN_OK);
    assert_true(world_run_until(&sw.w, third_lists_both_writes, NULL));
    spaces_member_start(&sw, 0);
    assert_true(world_run_until(&sw.w, third_has_restored_value, NULL));
    spaces_member_stop(&sw, 2);
}

static bool is_frozen(void *data)
{
    (void)data;
    return gn_kv_writers_is_frozen(gn_replica_writers(replica(0)), &writer);
}

static gn_wall_s expiry_at(unsigned i)
{
    struct gn_replica_slot slot;
    assert_int_equal(gn_replica_lookup(replica(i), &slot, gn_slice_str("of the owner")), GN_OK);
    return slot.found ? slot.entry.expires : UINT64_MAX;
}

static bool third_has_renewal(void *data)
{
    (void)data;
    return expiry_at(2) != 0;
}

static bool third_has_dropped_renewal(void *data)
{
    assert_int_equal(expiry_at(0), 0);
    return expiry_at(2) == 0 && third_has_restored_value(data);
}

static void a_renewal_after_a_revocation_becomes_a_conflict(void **state)
{
    struct gn_kv_entry e = {.key = gn_slice_str("of the owner"), .value = gn_slice_str("1")};
    (void)state;
    join_third();
    spaces_member_stop(&sw, 1);
    spaces_member_stop(&sw, 2);
    a = (struct spaces_answer){.call = {.finish = spaces_ignore}};
    gn_spaces_revoke_writer(sw.members[0].spaces, &a.call,
                            &(struct gn_api_space_revoke_request){.space = space, .writer = writer, .force = true});
    assert_true(world_run_until(&sw.w, is_frozen, NULL));
    spaces_member_stop(&sw, 0);
    spaces_member_start(&sw, 1);
    spaces_member_start(&sw, 2);
    assert_int_equal(gn_replica_write(replica(1), &e, &(struct gn_kv_change){.ttl_s = 3600, .is_renewal = true}),
                     GN_OK);
    gn_replica_request_sync(replica(1));
    assert_true(world_run_until(&sw.w, third_has_renewal, NULL));
    spaces_member_stop(&sw, 1);
    spaces_member_start(&sw, 0);
    assert_true(world_run_until(&sw.w, third_has_dropped_renewal, NULL));
    spaces_member_start(&sw, 1);
    spaces_member_stop(&sw, 2);
}

static void on_left(struct gn_api_call *call, enum gn_err err, const char *detail, const void *result)
{
    (void)call;
    (void)detail;
    assert_int_equal(err, GN_OK);
    assert_true(((const struct gn_api_space_left *)result)->writes > 0);
    a.over = true;
}

static void leaving_saves_an_uncollected_entry(void **state)
{
    (void)state;
    strand_entry();
    a = (struct spaces_answer){.call = {.finish = on_left}};
    gn_spaces_leave(sw.members[2].spaces, &a.call, &(struct gn_api_space_leave){.space = space});
    assert_true(world_run(&sw.w, &a.over));
    spaces_member_stop(&sw, 2);
}

static void a_sync_does_not_confirm_the_write_of_a_revoked_writer(void **state)
{
    struct world_answer put;
    (void)state;
    world_answer_init(&put);
    put.call.finish = world_plain;
    assert_int_equal(gn_replica_end_grant(replica(0), &writer), GN_OK);
    gn_spaces_write_key(
        sw.members[1].spaces, &put.call,
        &(struct gn_api_kv_write_request){
            .space = space, .key = gn_slice_str("new"), .value = gn_slice_str("3"), .wait = 2, .timeout_s = 1},
        false);
    assert_true(world_run(&sw.w, &put.over));
    assert_int_equal(put.err, GN_E_TIMEOUT);
}

static uint64_t days_ahead(uint64_t days)
{
    return gn_kv_version_at(gn_os_clock_wall_ms() + days * 86400000U);
}

static bool third_has_decided(void *data)
{
    (void)data;
    return has(0, "of the owner", "forged") ||
           (has(2, "of the owner", "3") && has(2, "future", "forged") && count_third_losers() > 0);
}

static void a_future_date_does_not_postpone_a_revocation(void **state)
{
    (void)state;
    join_third();
    spaces_member_stop(&sw, 2);
    assert_int_equal(send_dated(0, "future", days_ahead(1000)), GN_OK);
    assert_int_equal(spaces_revoke(&sw, 0, &a, &space, &writer, false), GN_OK);
    assert_int_equal(spaces_put(&sw, 0, &a, &space, "of the owner", "3"), GN_OK);
    spaces_member_start(&sw, 2);
    assert_int_equal(send_dated(2, "of the owner", days_ahead(7)), GN_OK);
    assert_true(world_run_until(&sw.w, third_has_decided, NULL));
    assert_true(has(0, "of the owner", "3"));
    spaces_member_stop(&sw, 2);
}

static void a_future_date_does_not_prolong_the_tombstones_of_other_keys(void **state)
{
    struct gn_kv_entry e = {.key = gn_slice_str("of the owner")};
    (void)state;
    assert_int_equal(send_dated(0, "future", days_ahead(1000)), GN_OK);
    assert_int_equal(gn_replica_write(replica(0), &e, &(struct gn_kv_change){.del = true}), GN_OK);
    assert_true(e.expires <= gn_os_clock_wall());
}

static void the_highest_accepted_version_can_be_overwritten(void **state)
{
    char key[] = "future";
    uint64_t version = 0;
    (void)state;
    for (uint64_t bit = (GN_KV_VERSION_MAX + 1U) / 2U; bit > 0; bit /= 2U)
        version |= send_dated(1, key, version | bit) == GN_OK ? bit : 0;
    assert_in_range(version, days_ahead(1000), GN_KV_VERSION_MAX - UINT32_MAX);
    world_run_for(&sw.w, 20); /* The limit advances every 16 ms. */
    assert_int_equal(spaces_put(&sw, 1, &a, &space, key, "3"), GN_OK);
    gn_replica_request_sync(replica(1));
    assert_true(world_run_until(&sw.w, is_overwritten, key));
}

static bool both_have_entries(void *count)
{
    uint64_t mark = 0;
    return gn_hidden_count_others(replica(0), &mark) == *(uint64_t *)count &&
           gn_hidden_count_others(replica(1), &mark) == *(uint64_t *)count;
}

/* Stores the dates in the note of member i, and loads that note. */
static void set_purge_dates(unsigned i, struct gn_kv_purge dates)
{
    uint8_t note[1U + GN_KV_PURGE_MAX] = {2};
    struct gn_writer out;
    gn_writer_init(&out, note + 1, GN_KV_PURGE_MAX);
    gn_kv_purge_write(&out, &dates);
    assert_int_equal(gn_replica_set_note(replica(i), "purge", gn_slice_of(note, 1U + out.len)), GN_OK);
    gn_purge_close(replica(i));
    assert_int_equal(gn_purge_open(replica(i)), GN_OK);
}

/* The writer deletes the owner's key, and both members purge the tombstone. */
static void delete_and_purge(void)
{
    struct gn_kv_entry e = {.key = gn_slice_str("of the owner")};
    assert_int_equal(gn_replica_write(replica(1), &e, &(struct gn_kv_change){.del = true}), GN_OK);
    assert_int_equal(gn_spaces_store_commit(gn_replica_store(replica(1))), GN_OK);
    gn_replica_request_sync(replica(1));
    set_purge_dates(1, (struct gn_kv_purge){.proposed = gn_replica_next_version(replica(1))});
    assert_true(world_run_until(&sw.w, both_have_entries, &(uint64_t){1}));
    assert_in_range(gn_purge_dates(replica(1))->purged, 1, gn_replica_next_version(replica(1)) - 1U);
    assert_true(has(0, "of the owner", NULL));
}

static bool is_restored(void *data)
{
    (void)data;
    return has(0, "of the owner", "1") && has(1, "of the owner", "1");
}

static void erasing_a_writer_undoes_its_purged_deletion(void **state)
{
    (void)state;
    delete_and_purge();
    assert_int_equal(spaces_revoke(&sw, 0, &a, &space, &writer, false), GN_OK);
    assert_true(has(0, "of the owner", NULL));
    assert_int_equal(spaces_revoke(&sw, 0, &a, &space, &writer, true), GN_OK);
    assert_true(world_run_until(&sw.w, is_restored, NULL));
}

static bool third_has_sent(void *data)
{
    (void)data;
    return sw.members[2].equal > 0 && sw.members[2].given > 0;
}

static uint64_t count_conflicts(unsigned i)
{
    return gn_conflict_store_count(gn_replica_conflicts(replica(i)));
}

/* Gives member i a date that no member has confirmed. A writer then signs that date. */
static void claim_purge(unsigned i, uint64_t date)
{
    set_purge_dates(i, (struct gn_kv_purge){.purged = date, .confirmed = date, .scope.floor = date});
    spaces_member_stop(&sw, i);
    spaces_member_start(&sw, i);
    assert_int_equal(gn_purge_dates(replica(i))->purged, date);
}

static void a_reader_cannot_replay_purged_values(void **state)
{
    (void)state;
    join_third();
    spaces_member_stop(&sw, 1);
    claim_purge(0, between);
    assert_int_equal(date_back(2, "purged"), GN_OK);
    struct gn_kv_purge dates = *gn_purge_dates(replica(2));
    dates.confirmed = between;
    set_purge_dates(2, dates);
    sw.members[2].given = sw.members[2].equal = 0;
    gn_replica_request_sync(replica(2));
    assert_true(world_run_until(&sw.w, third_has_sent, NULL));
    assert_true(has(0, "purged", NULL));
    assert_int_equal(count_conflicts(0), 0);
    spaces_member_stop(&sw, 2);
    spaces_member_start(&sw, 1);
}

static bool third_is_refilled(void *data)
{
    (void)data;
    return has(2, "of the owner", "1");
}

static void a_reader_cannot_forge_a_purge(void **state)
{
    (void)state;
    join_third();
    assert_int_equal(gn_absence_withdraw(replica(2), gn_slice_str("of the owner")), GN_E_STALE);
    set_purge_dates(2, (struct gn_kv_purge){.purged = between, .signer = space});
    gn_replica_request_sync(replica(2));
    assert_true(world_run_until(&sw.w, third_is_refilled, NULL));
    assert_int_equal(gn_purge_dates(replica(0))->purged + gn_purge_dates(replica(1))->purged, 0);
    spaces_member_stop(&sw, 2);
}

static bool has_confirmed(void *member)
{
    return gn_purge_dates(replica(*(unsigned *)member))->confirmed >= between;
}

static bool owner_has_conflict(void *data)
{
    (void)data;
    return count_conflicts(0) == 1;
}

static void an_owner_learns_a_missed_purge_from_a_reader(void **state)
{
    (void)state;
    join_third();
    spaces_member_stop(&sw, 0);
    for (unsigned i = 1; i < 3; i++)
        assert_int_equal(gn_absence_withdraw(replica(i), gn_slice_str("of the owner")), GN_E_STALE);
    claim_purge(1, between);
    assert_true(world_run_until(&sw.w, has_confirmed, &(unsigned){2}));
    spaces_member_stop(&sw, 1);
    spaces_member_start(&sw, 0);
    assert_true(world_run_until(&sw.w, owner_has_conflict, NULL));
    assert_true(has(0, "of the owner", NULL) && has(2, "of the owner", NULL) && has(0, "of the writer", "2"));
    assert_false(has_confirmed(&(unsigned){0}));
    spaces_member_stop(&sw, 2);
    spaces_member_start(&sw, 1);
}

static void erasing_a_writer_undoes_its_false_purge(void **state)
{
    (void)state;
    spaces_member_stop(&sw, 0);
    assert_int_equal(gn_absence_withdraw(replica(1), gn_slice_str("of the owner")), GN_E_STALE);
    claim_purge(1, between);
    spaces_member_start(&sw, 0);
    assert_true(world_run_until(&sw.w, has_confirmed, &(unsigned){0}));
    assert_int_equal(count_conflicts(0), 1);
    assert_int_equal(spaces_revoke(&sw, 0, &a, &space, &writer, true), GN_OK);
    assert_true(world_run_until(&sw.w, is_restored, NULL));
    assert_int_equal(count_conflicts(0), 0);
}

static bool has_spread_or_is_withdrawn(void *key)
{
    return (has(0, key, "3") && has(1, key, "3")) || count_conflicts(0) + count_conflicts(1) > 0;
}

/* First the writer purges without the owner, and then the owner purges without the writer. */
static void a_purge_keeps_the_writes_of_a_member_that_was_alone(void **state)
{
    char keys[][2] = {"a", "b"};
    (void)state;
    for (unsigned i = 0; i < 2; i++) {
        spaces_member_stop(&sw, 1U - i);
        spaces_member_stop(&sw, i);
        spaces_member_start(&sw, i);
        assert_int_equal(spaces_put(&sw, i, &a, &space, keys[i], "3"), GN_OK);
        spaces_member_start(&sw, 1U - i);
        struct gn_kv_purge dates = *gn_purge_dates(replica(1U - i));
        dates.purged = dates.confirmed = dates.scope.floor = gn_replica_next_version(replica(i));
        dates.signer = *gn_replica_writer(replica(1U - i));
        gn_kv_purge_sign(&dates, &space, gn_replica_crypto(replica(1U - i)));
        set_purge_dates(1U - i, dates);
        assert_true(world_run_until(&sw.w, has_spread_or_is_withdrawn, keys[i]));
        assert_int_equal(count_conflicts(0) + count_conflicts(1), 0);
    }
}

static bool is_refilled_or_withdrawn(void *data)
{
    return is_restored(data) || count_conflicts(0) > 0;
}

static void a_false_date_removes_nothing_even_after_a_restart(void **state)
{
    (void)state;
    spaces_member_stop(&sw, 0);
    assert_int_equal(gn_absence_withdraw(replica(1), gn_slice_str("of the owner")), GN_E_STALE);
    struct gn_kv_purge dates = {.confirmed = between, .purged = between, .signer = writer, .complete = between};
    gn_kv_purge_sign(&dates, &space, gn_replica_crypto(replica(1)));
    set_purge_dates(1, dates);
    spaces_member_start(&sw, 0);
    assert_true(world_run_until(&sw.w, is_refilled_or_withdrawn, NULL));
    assert_int_equal(count_conflicts(0), 0);
}

static void a_full_scope_still_includes_every_deleted_value(void **state)
{
    struct gn_kv_purge dates = {.purged = 100}, copy;
    uint8_t bytes[GN_KV_PURGE_MAX + 16U] = {0};
    struct gn_writer out;
    struct gn_reader in;
    (void)state;
    for (uint64_t i = 1; i <= GN_KV_PURGE_AUTHORS + 2U; i++) {
        const struct gn_kv_entry e = {.is_grouped = true, .author = i << 32U, .version = i, .expires = 1};
        gn_kv_purge_scope_add(&dates.scope, &e);
    }
    gn_writer_init(&out, bytes, sizeof bytes);
    gn_kv_purge_write(&out, &dates);
    assert_int_equal(out.len, GN_KV_PURGE_MAX);
    gn_reader_init(&in, gn_slice_of(bytes, out.len));
    gn_kv_purge_read(&copy, &in);
    for (uint64_t i = 1; i <= GN_KV_PURGE_AUTHORS + 2U; i++) {
        struct gn_kv_entry e = {.is_grouped = true, .author = i << 32U, .version = i};
        assert_true(gn_kv_purge_doubts(&copy, &e));
        e.version++;
        assert_int_equal(gn_kv_purge_doubts(&copy, &e), i == 1); /* The floor is 2. */
    }
    bytes[GN_KV_PURGE_MAX - 16U * GN_KV_PURGE_AUTHORS - 1U]++;
    gn_reader_init(&in, gn_slice_of(bytes, sizeof bytes));
    gn_kv_purge_read(&copy, &in);
    assert_true(in.failed);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(a_revoked_writer_changes_nothing_that_is_older, start, end),
        cmocka_unit_test_setup_teardown(entries_that_only_the_writer_has_are_collected_before_it_is_revoked, start,
                                        end),
        cmocka_unit_test_setup_teardown(a_revoked_writer_can_be_erased_later, start, end),
        cmocka_unit_test_setup_teardown(a_renewed_value_is_kept_until_it_is_overwritten, start, end),
        cmocka_unit_test_setup_teardown(a_restart_goes_on_with_what_a_revocation_has_begun, start, end),
        cmocka_unit_test_setup_teardown(an_entry_that_the_owner_does_not_collect_becomes_a_conflict, start, end),
        cmocka_unit_test_setup_teardown(a_replaced_write_survives_a_revocation_without_its_author, start, end),
        cmocka_unit_test_setup_teardown(a_renewal_after_a_revocation_becomes_a_conflict, start, end),
        cmocka_unit_test_setup_teardown(leaving_saves_an_uncollected_entry, start, end),
        cmocka_unit_test_setup_teardown(a_sync_does_not_confirm_the_write_of_a_revoked_writer, start, end),
        cmocka_unit_test_setup_teardown(a_future_date_does_not_postpone_a_revocation, start, end),
        cmocka_unit_test_setup_teardown(a_future_date_does_not_prolong_the_tombstones_of_other_keys, start, end),
        cmocka_unit_test_setup_teardown(the_highest_accepted_version_can_be_overwritten, start, end),
        cmocka_unit_test_setup_teardown(erasing_a_writer_undoes_its_purged_deletion, start, end),
        cmocka_unit_test_setup_teardown(a_reader_cannot_replay_purged_values, start, end),
        cmocka_unit_test_setup_teardown(a_reader_cannot_forge_a_purge, start, end),
        cmocka_unit_test_setup_teardown(an_owner_learns_a_missed_purge_from_a_reader, start, end),
        cmocka_unit_test_setup_teardown(erasing_a_writer_undoes_its_false_purge, start, end),
        cmocka_unit_test_setup_teardown(a_purge_keeps_the_writes_of_a_member_that_was_alone, start, end),
        cmocka_unit_test_setup_teardown(a_false_date_removes_nothing_even_after_a_restart, start, end),
        cmocka_unit_test(a_full_scope_still_includes_every_deleted_value),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
