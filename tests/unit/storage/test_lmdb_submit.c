/* tests/unit/storage/test_lmdb_submit.c - commits of the record store that overlap with the next batch. */
#include <errno.h>
#include <pthread.h>

#include "storage/store/lmdb_store.h"
#include "storage/store/store.h"
#include "tests/support/failing_disk.h"
#include "tests/unit/storage/fixtures.h"

static struct temp_dir dir;
static struct gn_store *s;

static void reopen(void)
{
    char why[GN_LMDB_STORE_WHY_MAX];
    gn_store_close(s);
    assert_int_equal(gn_lmdb_store_open(&s, why, NULL, &(struct gn_lmdb_store_options){.path = dir.path}), GN_OK);
}

static int setup(void **state)
{
    (void)state;
    temp_dir_make(&dir);
    reopen();
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    gn_store_close(s);
    s = NULL;
    temp_dir_remove(&dir);
    return 0;
}

static struct gn_store_key key_numbered(uint8_t number)
{
    return (struct gn_store_key){.kind = GN_STORE_IMMUTABLE, .target = {{number}}};
}

static void put_numbered(uint8_t number)
{
    static const uint8_t bytes[900];
    const struct gn_store_record r = {.key = key_numbered(number), .data = {bytes, sizeof bytes}, .expires_at = 9};
    assert_int_equal(gn_store_put(s, &r), GN_OK);
}

static void assert_records(uint8_t len)
{
    struct gn_store_stats stats;
    struct gn_store_record r;
    for (uint8_t i = 0; i <= len; i++) {
        const struct gn_store_key key = key_numbered(i);
        assert_int_equal(gn_store_get(s, &r, &key), i < len ? GN_OK : GN_E_NOT_FOUND);
    }
    assert_int_equal(gn_store_stats(s, &stats), GN_OK);
    assert_int_equal(stats.all.count, len);
}

static void *commit_on_thread(void *store)
{
    gn_lmdb_store_work(store);
    return NULL;
}

static void reads_and_writes_continue_while_a_thread_commits(void **state)
{
    (void)state;
    assert_int_equal(gn_store_begin(s), GN_OK);
    put_numbered(0);
    for (uint8_t i = 1; i <= 30; i++) {
        pthread_t thread;
        assert_true(gn_lmdb_store_submit(s));
        assert_int_equal(pthread_create(&thread, NULL, commit_on_thread, s), 0);
        put_numbered(i);
        put_numbered(i / 2U);
        assert_records((uint8_t)(i + 1U));
        assert_int_equal(gn_lmdb_store_finish(s), GN_OK);
        assert_int_equal(pthread_join(thread, NULL), 0);
    }
    reopen();
    assert_records(30);
}

static void a_failed_commit_also_fails_the_next_batch(void **state)
{
    (void)state;
    put_numbered(0);
    assert_int_equal(gn_store_begin(s), GN_OK);
    put_numbered(1);
    assert_true(gn_lmdb_store_submit(s));
    put_numbered(2);
    gn_failing_disk_arm(1, EIO, false);
    assert_int_equal(gn_lmdb_store_finish(s), GN_E_IO);
    assert_true(gn_failing_disk_disarm());
    assert_int_equal(gn_store_commit(s), GN_E_IO);
    assert_records(1);
    put_numbered(1);
    reopen();
    assert_records(2);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(reads_and_writes_continue_while_a_thread_commits, setup, teardown),
        cmocka_unit_test_setup_teardown(a_failed_commit_also_fails_the_next_batch, setup, teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
