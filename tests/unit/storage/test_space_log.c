/* tests/unit/storage/test_space_log.c - the write-ahead log of spaces, after kills, damage and errors of the disk. */
#include <errno.h>
#include <lmdb.h>
#include <pthread.h>

#include "base/os_file.h"
#include "storage/spaces/lmdb_space.h"
#include "storage/spaces/wal_record.h"
#include "tests/support/failing_disk.h"
#include "tests/unit/storage/fixtures.h"

#define SPACE 7U

static struct temp_dir live, killed;
static struct gn_space_store *s;
static bool syncs; /* Only the tests of a failing disk wait for it. */
static char why[GN_LMDB_STORE_WHY_MAX];

static enum gn_err open_in(struct gn_space_store **out, const struct temp_dir *d, uint64_t limit)
{
    const struct gn_lmdb_store_options options = {
        .path = d->path, .limit_bytes = limit, .no_sync = d == &killed || !syncs};
    return gn_lmdb_space_open(out, why, gn_alloc_default(), &options);
}

static int setup(void **state)
{
    syncs = *state != NULL;
    temp_dir_make(&live);
    temp_dir_make(&killed);
    return open_in(&s, &live, 0) != GN_OK;
}

static int teardown(void **state)
{
    (void)state;
    gn_lmdb_space_close(s);
    temp_dir_remove(&live);
    temp_dir_remove(&killed);
    return 0;
}

static enum gn_err put_key(uint32_t key, size_t size)
{
    static uint8_t bytes[60000];
    struct gn_space_entry e = {.version = 1, .ends = UINT64_MAX, .bytes = gn_slice_of(bytes, size)};
    gn_store_u32(e.place, key * 2654435761U);
    gn_store_u32(e.hash.b, key);
    e.key = gn_slice_of(e.hash.b, 4);
    return gn_lmdb_space_put(s, SPACE, &e);
}

static enum gn_err commit_key(uint32_t key, size_t size)
{
    enum gn_err err = gn_lmdb_space_begin(s, false);
    if (!err)
        err = put_key(key, size);
    if (!err)
        err = gn_lmdb_space_commit(s);
    gn_lmdb_space_rollback(s);
    return err;
}

static void commit_keys(uint32_t first, uint32_t end)
{
    for (uint32_t key = first; key < end; key++)
        assert_int_equal(commit_key(key, 100), GN_OK);
}

static bool count_key(void *data, const struct gn_space_entry *e)
{
    uint32_t *count = data;
    assert_int_equal(gn_load_u32(e->key.data), (*count)++);
    return true;
}

/* The store must hold the keys from 0 to `expected` - 1, and its sums must count them. */
static void assert_keys(struct gn_space_store *store, uint32_t expected)
{
    struct gn_set_sum sums[16], all = {0};
    uint32_t count = 0;
    assert_int_equal(gn_lmdb_space_changes(store, SPACE, 0, count_key, &count), GN_OK);
    assert_int_equal(count, expected);
    assert_int_equal(gn_lmdb_space_sums(store, sums, SPACE, (uint8_t[GN_SPACE_PLACE]){0}, 0), GN_OK);
    for (size_t i = 0; i < 16; i++)
        gn_set_sum_join(&all, &sums[i]);
    assert_int_equal(all.count, expected);
}

/* Copies the files as a killed process leaves them. If `damaged` is not 0, that byte of the first record is changed. */
static void copy_files(size_t damaged)
{
    static const char *const names[] = {"data.mdb", "log", "receipt"};
    for (size_t i = 0; i < 3; i++) {
        char path[512];
        uint8_t *bytes = NULL;
        size_t len = 0;
        (void)unlink(temp_dir_join(&killed, path, names[i]));
        if (gn_os_file_read(gn_alloc_default(), &bytes, &len, temp_dir_join(&live, path, names[i]), 1U << 30U))
            continue;
        if (i == 1 && damaged > 0)
            bytes[GN_WAL_BLOCK + damaged] ^= 1U;
        write_file(temp_dir_join(&killed, path, names[i]), bytes, len);
        gn_alloc_free(gn_alloc_default(), bytes);
    }
}

static void assert_copy_has_keys(uint32_t expected, uint64_t limit)
{
    struct gn_space_store *copy = NULL;
    assert_int_equal(open_in(&copy, &killed, limit), GN_OK);
    assert_keys(copy, expected);
    gn_lmdb_space_close(copy);
}

static unsigned format_of_copy(void)
{
    MDB_env *env = NULL;
    MDB_txn *txn = NULL;
    MDB_dbi table = 0;
    MDB_val format = {0};
    assert_int_equal(mdb_env_create(&env), 0);
    assert_int_equal(mdb_env_set_maxdbs(env, 8), 0);
    assert_int_equal(mdb_env_open(env, killed.path, MDB_NOLOCK | MDB_RDONLY, 0600), 0);
    assert_int_equal(mdb_txn_begin(env, NULL, MDB_RDONLY, &txn), 0);
    assert_int_equal(mdb_dbi_open(txn, "system", 0, &table), 0);
    assert_int_equal(mdb_get(txn, table, &(MDB_val){6, (char[]){"format"}}, &format), 0);
    const unsigned number = ((const uint8_t *)format.mv_data)[format.mv_size - 1U];
    mdb_txn_abort(txn);
    mdb_env_close(env);
    return number;
}

static void a_killed_store_has_the_newest_format_until_its_log_is_replayed(void **state)
{
    char path[512];
    (void)state;
    commit_keys(0, 5);
    assert_int_equal(gn_lmdb_space_backlog(s), GN_SPACE_BACKLOG_SMALL);
    copy_files(0);
    assert_int_equal(format_of_copy(), GN_SPACE_FORMAT_LOG);
    assert_copy_has_keys(5, 0);
    assert_int_equal(format_of_copy(), GN_SPACE_FORMAT_COMPACT);
    assert_int_not_equal(access(temp_dir_join(&killed, path, "log"), F_OK), 0);
    assert_copy_has_keys(5, 0);
}

static void the_records_of_an_earlier_generation_are_not_replayed(void **state)
{
    (void)state;
    commit_keys(0, 5);
    assert_int_equal(gn_lmdb_space_checkpoint(s, true), GN_OK);
    commit_keys(5, 6); /* The second record of the earlier generation directly follows this record. */
    copy_files(0);
    assert_copy_has_keys(6, 0);
}

static void a_rollback_keeps_the_earlier_batches_of_the_transaction(void **state)
{
    (void)state;
    commit_keys(0, 5);
    assert_int_equal(gn_lmdb_space_begin(s, false), GN_OK);
    assert_int_equal(put_key(99, 100), GN_OK);
    gn_lmdb_space_rollback(s);
    assert_keys(s, 5);
    commit_keys(5, 7);
    copy_files(0);
    assert_copy_has_keys(7, 0);
}

static void a_log_without_its_database_is_reported_and_kept(void **state)
{
    struct gn_space_store *copy = NULL;
    char database[512], log[512], saved[512];
    (void)state;
    commit_keys(0, 5);
    copy_files(0);
    assert_int_equal(unlink(temp_dir_join(&killed, database, "data.mdb")), 0);
    assert_int_equal(open_in(&copy, &killed, 0), GN_E_CORRUPT);
    assert_non_null(strstr(why, "/data.mdb is missing or empty"));
    assert_int_not_equal(access(database, F_OK), 0);

    assert_int_equal(rename(temp_dir_join(&killed, log, "log"), temp_dir_join(&killed, saved, "saved")), 0);
    assert_copy_has_keys(0, 0); /* This creates a database without rows. */
    assert_int_equal(rename(saved, log), 0);
    assert_int_equal(open_in(&copy, &killed, 0), GN_E_CORRUPT);
    assert_non_null(strstr(why, "/data.mdb is missing or empty"));
    assert_int_equal(access(log, F_OK), 0);
}

static void an_interrupted_last_record_is_dropped_and_reported(void **state)
{
    (void)state;
    commit_keys(0, 2); /* The first batch is committed by a checkpoint, so the log has one record. */
    for (size_t damaged = 0; damaged <= 40; damaged += 40) {
        struct gn_space_store *copy = NULL;
        char log[512];
        copy_files(damaged);
        assert_int_equal(unlink(temp_dir_join(&killed, log, "receipt")), 0);
        assert_int_equal(open_in(&copy, &killed, 0), GN_OK);
        assert_int_equal(gn_lmdb_space_has_dropped_record(copy), damaged > 0);
        assert_keys(copy, damaged > 0 ? 1 : 2);
        gn_lmdb_space_close(copy);
    }
}

static void a_log_that_was_truncated_between_records_is_damaged(void **state)
{
    struct gn_space_store *copy = NULL;
    char log[512];
    (void)state;
    commit_keys(0, 9);
    copy_files(0);
    assert_int_equal(truncate(temp_dir_join(&killed, log, "log"), 4 * GN_WAL_BLOCK), 0);
    assert_int_equal(unlink(temp_dir_join(&killed, log, "receipt")), 0);
    assert_int_equal(open_in(&copy, &killed, 0), GN_E_CORRUPT);
}

static void a_full_log_is_emptied_and_is_replayed_under_a_lower_size_limit(void **state)
{
    char path[512];
    struct stat st;
    (void)state;
    for (uint32_t key = 0; key < 490; key++)
        assert_int_equal(commit_key(key, 60000), GN_OK);
    assert_int_equal(gn_lmdb_space_backlog(s), GN_SPACE_BACKLOG_LARGE);
    copy_files(0);
    assert_copy_has_keys(490, GN_LMDB_STORE_LIMIT_MIN);
    while (gn_lmdb_space_backlog(s) != GN_SPACE_BACKLOG_NONE)
        assert_int_equal(gn_lmdb_space_checkpoint(s, true), GN_OK);
    assert_int_equal(stat(temp_dir_join(&live, path, "log"), &st), 0);
    assert_int_equal(st.st_size, 256U << 10U);
}

static void the_log_of_a_store_with_a_large_index_is_longer_and_is_replayed(void **state)
{
    const uint32_t small_keys = 40U * GN_SPACE_BATCH, all_keys = small_keys + 430U;
    char path[512];
    struct stat st;
    (void)state;
    for (uint32_t key = 0; key < small_keys;) {
        assert_int_equal(gn_lmdb_space_begin(s, false), GN_OK);
        for (unsigned i = 0; i < GN_SPACE_BATCH; i++)
            assert_int_equal(put_key(key++, 1), GN_OK);
        assert_int_equal(gn_lmdb_space_commit(s), GN_OK);
    }
    assert_int_equal(gn_lmdb_space_checkpoint(s, true), GN_OK);
    for (uint32_t key = small_keys; key < all_keys; key++)
        assert_int_equal(commit_key(key, 60000), GN_OK);
    assert_int_equal(stat(temp_dir_join(&live, path, "log"), &st), 0);
    assert_true(st.st_size > 24 << 20);
    copy_files(0);
    assert_copy_has_keys(all_keys, 0);
}

static void a_nearly_full_store_commits_without_the_log(void **state)
{
    (void)state;
    gn_lmdb_space_close(s);
    assert_int_equal(open_in(&s, &live, 32U << 20U), GN_OK);
    commit_keys(0, 3);
    assert_int_equal(gn_lmdb_space_backlog(s), GN_SPACE_BACKLOG_NONE);
    copy_files(0);
    assert_int_equal(format_of_copy(), GN_SPACE_FORMAT_COMPACT);
}

static void a_full_store_reuses_the_space_of_one_removal_immediately(void **state)
{
    uint32_t keys = 0;
    (void)state;
    gn_lmdb_space_close(s);
    assert_int_equal(open_in(&s, &live, 2U << 20U), GN_OK);
    while (commit_key(keys, 60000) == GN_OK)
        keys++;
    assert_int_equal(gn_lmdb_space_begin(s, true), GN_OK);
    while (keys > 0) {
        uint8_t place[GN_SPACE_PLACE] = {0};
        gn_store_u32(place, --keys * 2654435761U);
        assert_int_equal(gn_lmdb_space_remove(s, SPACE, place), GN_OK);
    }
    assert_int_equal(gn_lmdb_space_commit(s), GN_OK);
    assert_int_equal(commit_key(0, 60000), GN_OK);
}

static void *work_on_thread(void *store)
{
    gn_lmdb_space_work(store);
    return NULL;
}

static void assert_keys_survive_a_kill(uint32_t expected)
{
    assert_keys(s, expected);
    copy_files(0);
    assert_copy_has_keys(expected, 0);
}

static void batches_continue_during_each_step_of_a_background_checkpoint(void **state)
{
    uint32_t keys = 300, steps = 0;
    (void)state;
    commit_keys(0, keys);
    for (unsigned checkpoints = 0; checkpoints < 3; checkpoints += !gn_lmdb_space_is_busy(s), steps++) {
        pthread_t worker;
        assert_int_equal(gn_lmdb_space_advance(s), GN_OK);
        assert_int_equal(pthread_create(&worker, NULL, work_on_thread, s), 0);
        for (unsigned i = 0; i < 20; i++) {
            assert_int_equal(commit_key(keys++, 4000), GN_OK);
            assert_int_equal(gn_lmdb_space_backlog(s), GN_SPACE_BACKLOG_SMALL);
            assert_keys(s, keys);
        }
        assert_int_equal(pthread_join(worker, NULL), 0);
        assert_keys_survive_a_kill(keys);
    }
    assert_int_equal(steps, 3 * 6); /* Each checkpoint commits, catches up three times, closes and ends. */
}

static void a_rollback_or_a_batch_without_the_log_completes_a_background_checkpoint(void **state)
{
    uint32_t keys = 0;
    (void)state;
    for (unsigned variant = 0; variant < 8; variant++) {
        pthread_t worker = pthread_self();
        commit_keys(keys, keys + 3U);
        assert_int_equal(gn_lmdb_space_advance(s), GN_OK);
        if (variant & 4U)
            assert_int_equal(pthread_create(&worker, NULL, work_on_thread, s), 0);
        commit_keys(keys + 3U, keys + 5U);
        keys += 5U;
        assert_true(gn_lmdb_space_is_busy(s) && !gn_lmdb_space_begin(s, false) && !put_key(keys, 100));
        if (variant & 1U)
            gn_lmdb_space_work(s);
        if (variant & 2U) {
            gn_lmdb_space_bypass_log(s);
            assert_int_equal(gn_lmdb_space_commit(s), GN_OK);
            keys++;
        }
        gn_lmdb_space_rollback(s);
        assert_false(gn_lmdb_space_is_busy(s));
        if (variant & 4U)
            assert_int_equal(pthread_join(worker, NULL), 0);
        gn_lmdb_space_work(s); /* A worker that starts late finds no step. */
        assert_keys_survive_a_kill(keys);
    }
}

static void the_log_wraps_around_and_never_overwrites_a_record_that_the_database_lacks(void **state)
{
    struct gn_space_store *copy = NULL;
    uint32_t keys = 3100; /* Each record uses a block, so these records fill more than half of the smallest log. */
    (void)state;
    commit_keys(0, keys);
    do
        assert_int_equal(gn_lmdb_space_advance(s), GN_OK);
    while (gn_lmdb_space_is_busy(s));
    commit_keys(keys, keys + 5U);
    assert_int_equal(gn_lmdb_space_advance(s), GN_OK);
    commit_keys(keys + 5U, keys + 10U);
    assert_keys_survive_a_kill(keys += 10U);
    copy_files(40); /* The first block of the ring is in use again. */
    assert_int_equal(open_in(&copy, &killed, 0), GN_E_CORRUPT);

    commit_keys(keys, keys + 3094U);
    assert_true(gn_lmdb_space_is_busy(s));
    assert_keys_survive_a_kill(keys += 3094U);
    commit_keys(keys, keys + 1U); /* This record needs the block of the oldest frozen record. */
    assert_false(gn_lmdb_space_is_busy(s));
    assert_keys_survive_a_kill(keys + 1U);
}

/* Returns false if the script has fewer than `n` writes and syncs. */
static bool fail_call(int n, bool forever, const char *script)
{
    uint32_t stored = 2;
    commit_keys(0, stored);
    gn_failing_disk_arm(n, EIO, forever);
    for (const char *step = script; *step; step++) {
        if (*step == 'c')
            (void)!gn_lmdb_space_checkpoint(s, true);
        else if (*step == 'a')
            (void)!gn_lmdb_space_advance(s);
        else if (*step == 'w')
            gn_lmdb_space_work(s);
        else
            stored += commit_key(stored, 100) == GN_OK;
        assert_keys(s, stored);
    }
    const bool has_failed = gn_failing_disk_disarm();
    commit_keys(stored, stored + 2U);
    copy_files(0);
    assert_copy_has_keys(stored + 2U, 0);
    return has_failed;
}

static void a_failing_disk_loses_no_committed_batch_and_reads_continue(void **state)
{
    for (unsigned variant = 0; variant < 4; variant++) {
        int n = 1;
        while (fail_call(n, variant & 1U, variant & 2U ? "a.w.a." : ".c..")) {
            assert_int_equal(teardown(state) || setup(state), 0);
            n++;
        }
        assert_true(n > 8);
        assert_int_equal(teardown(state) || setup(state), 0);
    }
}

static void a_failed_sync_is_an_error_and_its_batch_is_not_replayed(void **state)
{
    (void)state;
    commit_keys(0, 3);
    gn_failing_disk_arm(2, EIO, false);
    assert_int_equal(commit_key(3, 100), GN_E_IO);
    assert_true(gn_failing_disk_disarm());
    assert_non_null(strstr(gn_lmdb_space_error(s), "writing the log"));
    copy_files(0);
    assert_copy_has_keys(3, 0);
}

/* Submits a batch with `key`, and opens the next batch with `next`. */
static void overlap_batches(uint32_t key, uint32_t next)
{
    assert_int_equal(gn_lmdb_space_begin(s, false), GN_OK);
    assert_int_equal(put_key(key, 100), GN_OK);
    assert_int_equal(gn_lmdb_space_submit(s), GN_OK);
    assert_true(gn_lmdb_space_is_syncing(s));
    assert_int_equal(gn_lmdb_space_begin(s, false), GN_OK);
    assert_int_equal(put_key(next, 100), GN_OK);
}

static void a_failed_sync_also_rolls_back_the_next_batch(void **state)
{
    (void)state;
    commit_keys(0, 3);
    overlap_batches(3, 4);
    gn_failing_disk_arm(1, EIO, false);
    assert_int_equal(gn_lmdb_space_finish_sync(s), GN_E_IO);
    assert_true(gn_failing_disk_disarm());
    assert_false(gn_lmdb_space_in_batch(s));
    assert_keys(s, 3);
    copy_files(0);
    assert_copy_has_keys(3, 0);
    commit_keys(3, 5);
    assert_keys(s, 5);
}

static bool append_digit(void *data, const struct gn_space_entry *e)
{
    *(uint32_t *)data = *(uint32_t *)data * 10U + gn_load_u32(e->key.data);
    return true;
}

static void assert_events(uint32_t expected)
{
    uint32_t digits = 0;
    assert_int_equal(gn_lmdb_space_events(s, SPACE, 0, append_digit, &digits), GN_OK);
    assert_int_equal(digits, expected);
}

static void events_show_the_durable_entries_that_pending_batches_have_replaced(void **state)
{
    (void)state;
    commit_keys(1, 5);
    overlap_batches(2, 2);
    assert_int_equal(put_key(1, 100), GN_OK);
    assert_events(1234);
    assert_int_equal(gn_lmdb_space_finish_sync(s), GN_OK);
    assert_events(1342);
    assert_int_equal(gn_lmdb_space_commit(s), GN_OK);
    assert_events(3421);
}

static void a_checkpoint_omits_the_open_batch_and_the_log_is_then_rewound(void **state)
{
    (void)state;
    for (uint32_t key = 0; key < 12; key++)
        assert_int_equal(commit_key(key, 50000), GN_OK);
    assert_int_equal(gn_lmdb_space_begin(s, false), GN_OK);
    assert_int_equal(put_key(12, 100), GN_OK);
    while (gn_lmdb_space_backlog(s) != GN_SPACE_BACKLOG_NONE) {
        struct gn_space_store *copy = NULL;
        assert_int_equal(gn_lmdb_space_advance(s), GN_OK);
        copy_files(0);
        assert_int_equal(open_in(&copy, &killed, 0), GN_OK);
        assert_false(gn_lmdb_space_has_dropped_record(copy));
        assert_keys(copy, 12);
        gn_lmdb_space_close(copy);
    }
    assert_int_equal(gn_lmdb_space_commit(s), GN_OK);
    assert_keys(s, 13);
    copy_files(0);
    assert_copy_has_keys(13, 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(a_killed_store_has_the_newest_format_until_its_log_is_replayed, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(the_records_of_an_earlier_generation_are_not_replayed, setup, teardown),
        cmocka_unit_test_setup_teardown(a_rollback_keeps_the_earlier_batches_of_the_transaction, setup, teardown),
        cmocka_unit_test_setup_teardown(a_log_without_its_database_is_reported_and_kept, setup, teardown),
        cmocka_unit_test_setup_teardown(an_interrupted_last_record_is_dropped_and_reported, setup, teardown),
        cmocka_unit_test_setup_teardown(a_log_that_was_truncated_between_records_is_damaged, setup, teardown),
        cmocka_unit_test_setup_teardown(a_full_log_is_emptied_and_is_replayed_under_a_lower_size_limit, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(the_log_of_a_store_with_a_large_index_is_longer_and_is_replayed, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(batches_continue_during_each_step_of_a_background_checkpoint, setup, teardown),
        cmocka_unit_test_setup_teardown(a_rollback_or_a_batch_without_the_log_completes_a_background_checkpoint, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(the_log_wraps_around_and_never_overwrites_a_record_that_the_database_lacks,
                                        setup, teardown),
        cmocka_unit_test_setup_teardown(a_nearly_full_store_commits_without_the_log, setup, teardown),
        cmocka_unit_test_setup_teardown(a_full_store_reuses_the_space_of_one_removal_immediately, setup, teardown),
        cmocka_unit_test_prestate_setup_teardown(a_failing_disk_loses_no_committed_batch_and_reads_continue, setup,
                                                 teardown, &syncs),
        cmocka_unit_test_prestate_setup_teardown(a_failed_sync_is_an_error_and_its_batch_is_not_replayed, setup,
                                                 teardown, &syncs),
        cmocka_unit_test_prestate_setup_teardown(a_failed_sync_also_rolls_back_the_next_batch, setup, teardown, &syncs),
        cmocka_unit_test_setup_teardown(events_show_the_durable_entries_that_pending_batches_have_replaced, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(a_checkpoint_omits_the_open_batch_and_the_log_is_then_rewound, setup, teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
