/* tests/unit/node/test_spaces_whole.c - member 1 shows member 0's batches whole after every step of the event loop. */
#include <stdio.h>

#include "base/os_clock.h"
#include "node/spaces/sync/first_sync.h"
#include "node/spaces/sync/outgoing.h"
#include "node/spaces/write/batch.h"
#include "rpc/api/replicas.h"
#include "tests/support/gn_cmocka.h"
#include "tests/support/spaces_world.h"

#define KEYS_MAX 12288U
#define BATCHES_MAX 4096U

/* A batch writes `len` keys, whose numbers are `stride` apart. */
struct batch {
    unsigned first, len, stride;
    size_t value_len;
    uint64_t version;
};

static struct spaces_world sw;
static struct spaces_answer a;
static struct gn_id space;
static char names[KEYS_MAX][8];
static struct batch batches[BATCHES_MAX];
static size_t batches_len;
static unsigned keys_len; /* The keys below this number have been written. */
static unsigned steps_behind;

static struct gn_spaces_parts parts(unsigned member)
{
    return spaces_parts(&sw, member, &space);
}

static struct gn_api_replica_state state_of_reader(void)
{
    return gn_spaces_state(sw.members[1].spaces, &space);
}

static uint64_t version_of(unsigned member, unsigned key)
{
    struct gn_kv_entry e;
    return gn_replica_get(parts(member).replica, &e, gn_slice_str(names[key])) ? 0 : e.version;
}

/* ---- Writing ---- */

static struct gn_api_kv_batch_request request_for(const struct batch *b)
{
    static const uint8_t value[60000];
    static struct gn_api_kv_operation items[GN_API_KV_BATCH_MAX];
    for (unsigned i = 0; i < b->len; i++) {
        const unsigned key = b->first + i * b->stride;
        items[i] = (struct gn_api_kv_operation){.key = gn_slice_str(names[key]), .value = {value, b->value_len}};
        keys_len = key < keys_len ? keys_len : key + 1U;
    }
    return (struct gn_api_kv_batch_request){.space = space, .items = items, .len = b->len, .is_whole = true};
}

static void remember_batch(struct batch b)
{
    assert_true(batches_len < BATCHES_MAX);
    b.version = version_of(0, b.first);
    batches[batches_len++] = b;
}

/* Writes a batch that is neither gossiped nor pushed. */
static void write_silently(struct batch b)
{
    static uint64_t versions[GN_API_KV_BATCH_MAX];
    struct gn_replica *r = parts(0).replica;
    const struct gn_api_kv_batch_request req = request_for(&b);
    char why[GN_API_DETAIL_MAX];
    struct gn_batch *batch = NULL;
    size_t written = 0;
    assert_int_equal(gn_batch_new(&batch, why, gn_replica_env(r), r, &req), GN_OK);
    gn_batch_forgo_turn(batch);
    assert_int_equal(gn_batch_store(batch, versions, &written, why, r), GN_OK);
    gn_batch_free(batch);
    assert_int_equal(gn_spaces_store_commit(gn_replica_store(r)), GN_OK);
    remember_batch(b);
}

static void on_written(struct gn_api_call *call, enum gn_err err, const char *, const void *)
{
    assert_int_equal(err, GN_OK);
    call->finish = NULL;
}

static void start_write(struct gn_api_call *call, struct gn_api_kv_batch_request req)
{
    req.is_immediate = true;
    req.wait = 2; /* The write is pushed. */
    *call = (struct gn_api_call){.finish = on_written};
    gn_spaces_apply_batch(sw.members[0].spaces, call, &req);
}

static void write_batch(struct gn_api_call *call, struct batch b)
{
    start_write(call, request_for(&b));
    remember_batch(b);
}

static void request_sync(void)
{
    gn_members_want(parts(0).members, gn_host_id(sw.w.nodes[1].host), true);
}

/* ---- Reading ---- */

/* A renewal shows its batch with the next version. */
static void check_batch(const struct batch *b, const uint64_t *versions)
{
    unsigned shown = 0, missing = 0;
    for (unsigned i = 0; i < b->len; i++) {
        const uint64_t version = versions[b->first + i * b->stride];
        shown += version == b->version || version == b->version + 1U;
        missing += version < b->version;
    }
    if (shown > 0 && missing > 0)
        fail_msg("batch %td shows %u keys, and lacks %u", b - batches, shown, missing);
}

static void check_whole(void)
{
    static uint64_t versions[KEYS_MAX];
    if (state_of_reader().behind) {
        struct gn_slice note;
        assert_int_equal(gn_replica_note(parts(1).replica, &note, "parts"), GN_OK);
        assert_true(gn_slice_eq(note, gn_slice_str("\1")));
        steps_behind++;
        return;
    }
    for (unsigned key = 0; key < keys_len; key++)
        versions[key] = version_of(1, key);
    for (size_t i = 0; i < batches_len; i++)
        check_batch(&batches[i], versions);
}

static bool are_equal(void *)
{
    uint64_t marks[2] = {0};
    check_whole();
    for (unsigned i = 0; i < 2; i++)
        (void)gn_replica_count(parts(i).replica, &marks[i]);
    return marks[0] == marks[1] && !state_of_reader().behind;
}

static bool has_finished(void *call)
{
    check_whole();
    return !((struct gn_api_call *)call)->finish;
}

static bool is_calm(const struct gn_member *m)
{
    return gn_os_clock_now() >= m->push_after && m->schedule.synced_at && !m->schedule.behind && !m->schedule.meeting;
}

/* No sync is due then, so that only the route under test delivers the next batch. */
static bool have_settled(void *)
{
    return are_equal(NULL) && gn_members_len(parts(0).members) == 1 && gn_members_len(parts(1).members) == 1 &&
           is_calm(gn_members_at(parts(0).members, 0)) && is_calm(gn_members_at(parts(1).members, 0)) &&
           !state_of_reader().incomplete;
}

static int start(void **)
{
    for (unsigned key = 0; key < KEYS_MAX; key++)
        (void)snprintf(names[key], sizeof names[key], "k%u", key);
    batches_len = keys_len = steps_behind = 0;
    spaces_world_start(&sw, NULL);
    assert_int_equal(spaces_make(&sw, 0, &a, false), GN_OK);
    space = a.space.id;
    assert_int_equal(spaces_invite(&sw, 0, &a, &space, GN_API_SPACE_WRITE), GN_OK);
    assert_int_equal(spaces_join(&sw, 1, &a, a.ticket), GN_OK);
    assert_true(world_run_until(&sw.w, have_settled, NULL));
    return 0;
}

static int end(void **)
{
    spaces_world_end(&sw);
    return 0;
}

/* ---- Conversations ---- */

static void a_sync_stores_a_batch_of_many_groups_in_one_step(void **)
{
    write_silently((struct batch){.len = 200, .stride = 1, .value_len = 2000});
    request_sync();
    assert_true(world_run_until(&sw.w, are_equal, NULL));
    assert_int_equal(steps_behind, 0);
}

static void overwrite_two_keys(struct gn_rng *rng)
{
    write_silently((struct batch){.first = (unsigned)gn_rng_below(rng, 100),
                                  .len = 2,
                                  .stride = 1U + (unsigned)gn_rng_below(rng, 100),
                                  .value_len = 9000});
}

static bool write_until_synced(void *rng)
{
    check_whole();
    const struct gn_member *m = gn_members_at(parts(0).members, 0);
    for (unsigned i = 0; m->schedule.meeting && i < 5; i++)
        overwrite_two_keys(rng);
    return is_calm(m);
}

static void a_sync_ends_with_the_writes_that_have_overtaken_it(void **)
{
    struct gn_rng rng;
    gn_rng_init_test(&rng, 1, 0);
    for (unsigned i = 0; i < 200; i++)
        overwrite_two_keys(&rng);
    request_sync();
    assert_true(world_run_until(&sw.w, write_until_synced, &rng));
    assert_true(batches_len > 200 && steps_behind == 0);
    assert_true(gn_members_at(parts(0).members, 0)->has > 200);
}

static void a_replica_is_behind_while_it_has_more_parts_than_it_can_hold(void **)
{
    for (unsigned first = 0; first < KEYS_MAX; first += GN_API_KV_BATCH_MAX)
        write_silently((struct batch){.first = first, .len = GN_API_KV_BATCH_MAX, .stride = 1, .value_len = 1});
    /* Reading all keys in each step would take long, so a batch is judged by a sample. */
    batches[0].len = keys_len = 300;
    batches_len = 1;
    request_sync();
    assert_true(world_run_until(&sw.w, are_equal, NULL));
    assert_true(steps_behind > 0);
}

static uint64_t last_change_of_reader(void)
{
    return gn_spaces_store_last_change(gn_replica_store(parts(1).replica));
}

/* Writes twice as many entries as the reader has stored. The reader can store late, so each step of a sync also writes
 * two batches. The sender would otherwise catch up. */
static bool outrun_until_complete(void *first_change)
{
    const uint64_t stored = last_change_of_reader() - *(const uint64_t *)first_change;
    const unsigned len = 10;
    assert_true(stored < 2000);
    const size_t least = batches_len + (gn_members_at(parts(0).members, 0)->schedule.meeting ? 2U : 0U);
    while (batches_len < least || batches_len * len < 100U + 2U * stored)
        write_silently(
            (struct batch){.first = (unsigned)batches_len * len % 100U, .len = len, .stride = 1, .value_len = 60000});
    assert_true(sw.members[0].equal < 2);
    return !state_of_reader().incomplete;
}

static void a_first_sync_ends_although_the_writer_outruns_it(void **)
{
    sw.members[0].equal = 0;
    spaces_member_stop(&sw, 1);
    spaces_member_start(&sw, 1);
    assert_int_equal(gn_first_sync_require(gn_spaces_first_sync(sw.members[1].spaces, &space)), GN_OK);
    request_sync();
    uint64_t first_change = last_change_of_reader();
    assert_true(world_run_until(&sw.w, outrun_until_complete, &first_change));
    assert_non_null(state_of_reader().behind);
    assert_string_equal(state_of_reader().behind, GN_API_SPACE_PARTS);
    assert_true(world_run_until(&sw.w, are_equal, NULL));
}

static void a_replica_with_parts_stays_behind_after_a_restart(void **)
{
    spaces_member_stop(&sw, 0);
    assert_int_equal(gn_replica_set_note(parts(1).replica, "parts", gn_slice_str("\1")), GN_OK);
    spaces_member_stop(&sw, 1);
    spaces_member_start(&sw, 1);
    assert_non_null(state_of_reader().behind);
    spaces_member_start(&sw, 0);
    assert_true(world_run_until(&sw.w, are_equal, NULL));
}

/* ---- Pushes ---- */

/* Returns the number of entries that syncs have sent meanwhile. */
static uint64_t deliver_batches(unsigned count, struct batch b, unsigned step)
{
    struct gn_api_call calls[3];
    const uint64_t given = sw.members[0].given;
    for (unsigned i = 0; i < count; i++, b.first += step)
        write_batch(&calls[i], b);
    assert_true(world_run_until(&sw.w, has_finished, &calls[count - 1U]));
    assert_true(world_run_until(&sw.w, have_settled, NULL));
    return sw.members[0].given - given;
}

static void a_push_ends_only_between_batches(void **)
{
    assert_int_equal(deliver_batches(1, (struct batch){.len = 100, .stride = 1, .value_len = 2000}, 0), 0);
    /* These batches need several pushes, each of which ends between two batches. */
    assert_int_equal(deliver_batches(3, (struct batch){.first = 100, .len = 10, .stride = 1, .value_len = 60000}, 10),
                     0);
    /* The second batch has a key of the first, so one larger push must carry both. */
    assert_int_equal(deliver_batches(2, (struct batch){.first = 200, .len = 30, .stride = 1, .value_len = 60000}, 29),
                     0);
    assert_true(deliver_batches(1, (struct batch){.first = 300, .len = 100, .stride = 1, .value_len = 60000}, 0) > 0);
}

static bool select_every_row(void *, const struct gn_space_entry *)
{
    return true;
}

static bool accept_every_item(void *, struct gn_slice, size_t)
{
    return true;
}

static bool needs_sync_after(uint64_t change)
{
    struct gn_outgoing walk = {
        .select = select_every_row, .add = accept_every_item, .change = change, .after = change, .rows_left = SIZE_MAX};
    assert_int_equal(gn_outgoing_walk(&walk, parts(0).replica, gn_alloc_default()), GN_OK);
    return walk.needs_sync;
}

static bool has_foreign_key(void *)
{
    return version_of(0, 0) > batches[0].version;
}

static void no_shortcut_carries_a_batch_whose_key_another_member_has_replaced(void **)
{
    const uint64_t before = gn_spaces_store_last_change(gn_replica_store(parts(0).replica));
    write_silently((struct batch){.len = 3, .stride = 1});
    write_silently((struct batch){.first = 2, .len = 2, .stride = 1});
    assert_false(needs_sync_after(before));
    world_run_for(&sw.w, 3); /* The next write gets a later version. */
    assert_int_equal(spaces_put(&sw, 1, &a, &space, names[0], "other"), GN_OK);
    assert_true(world_run_until(&sw.w, has_foreign_key, NULL));
    assert_true(needs_sync_after(before));
}

static void a_renewal_arrives_only_with_its_batch(void **)
{
    const struct gn_api_kv_expiry renewal = {.at_ms = gn_os_clock_wall_ms() + 600000U, .is_renewal = true};
    struct gn_api_call call;
    write_silently((struct batch){.len = 2, .stride = 1});
    for (unsigned key = 0; key < 2; key++) {
        struct gn_api_kv_batch_request req = request_for(&(struct batch){.first = key, .len = 1});
        const uint64_t given = sw.members[0].given;
        req.is_direct = true;
        req.expiries = &renewal;
        start_write(&call, req);
        assert_true(world_run_until(&sw.w, has_finished, &call));
        assert_true(world_run_until(&sw.w, have_settled, NULL));
        assert_int_equal(sw.members[0].given > given, key == 0); /* The second renewal needs no sync. */
    }
}

/* ---- Turns ---- */

static void a_turn_waits_for_the_rest_of_a_batch(void **)
{
    struct gn_api_call call = {.finish = on_written};
    write_silently((struct batch){.len = 3, .stride = 1});
    write_silently((struct batch){.first = 2, .len = 2, .stride = 1});
    const struct gn_api_kv_write_request req = {
        .space = space, .key = gn_slice_str(names[0]), .cond = GN_API_KV_IF_VERSION, .version = batches[0].version};
    gn_spaces_write_key(sw.members[1].spaces, &call, &req, false);
    assert_true(world_run_until(&sw.w, has_finished, &call));
    assert_int_equal(version_of(1, 2), batches[1].version);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(a_sync_stores_a_batch_of_many_groups_in_one_step, start, end),
        cmocka_unit_test_setup_teardown(a_sync_ends_with_the_writes_that_have_overtaken_it, start, end),
        cmocka_unit_test_setup_teardown(a_replica_is_behind_while_it_has_more_parts_than_it_can_hold, start, end),
        cmocka_unit_test_setup_teardown(a_first_sync_ends_although_the_writer_outruns_it, start, end),
        cmocka_unit_test_setup_teardown(a_replica_with_parts_stays_behind_after_a_restart, start, end),
        cmocka_unit_test_setup_teardown(a_push_ends_only_between_batches, start, end),
        cmocka_unit_test_setup_teardown(no_shortcut_carries_a_batch_whose_key_another_member_has_replaced, start, end),
        cmocka_unit_test_setup_teardown(a_renewal_arrives_only_with_its_batch, start, end),
        cmocka_unit_test_setup_teardown(a_turn_waits_for_the_rest_of_a_batch, start, end),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
