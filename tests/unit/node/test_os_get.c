/* tests/unit/node/test_os_get.c - what is here already is copied to where it is wanted, for good. */
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "node/files/fetch/os_part.h"
#include "tests/support/failing_disk.h"
#include "tests/support/files_world.h"
#include "tests/support/gn_cmocka.h"

static struct world w;
static struct gn_blob_dir *dir;
static struct gn_os_part get;

static int start(void **state)
{
    struct gn_blob_hash *h = NULL;
    (void)state;
    world_start(&w);
    world_file(world_path(&w, "here"), 300000, 1);
    assert_int_equal(gn_blob_dir_open(&dir, gn_alloc_default(), world_path(&w, "blobs")), GN_OK);
    assert_int_equal(gn_blob_hash_open(&h, dir, world_path(&w, "here")), GN_OK);
    assert_int_equal(gn_blob_hash_step(h, 300000), GN_OK);
    get = (struct gn_os_part){.dir = dir};
    assert_int_equal(gn_blob_hash_finish(h, &get.entry), GN_OK);
    gn_blob_hash_close(h);
    get.what = (struct gn_blob_state){.id = get.entry.id, .root = get.entry.root, .length = get.entry.length};
    (void)snprintf(get.what.target, sizeof get.what.target, "%s", world_path(&w, "there"));
    return 0;
}

static int end(void **state)
{
    (void)state;
    gn_blob_dir_close(dir);
    world_end(&w);
    return 0;
}

/* After a copy whose bytes or name did not reach the disk the file is fetched. */
static void a_copy_counts_when_it_is_on_the_disk(void **state)
{
    int failures = 0;
    (void)state;
    for (bool failed = true; failed; failures += failed) {
        get.copied = true;
        gn_failing_disk_arm(failures + 1, EIO, false);
        assert_int_equal(gn_os_part_open(&get), GN_OK);
        failed = gn_failing_disk_disarm();
        assert_int_equal(get.copied, !failed);
        assert_true(failed == (get.part != NULL));
        if (get.part) {
            gn_blob_part_discard(get.part);
            gn_blob_part_close(get.part);
            get.part = NULL;
            (void)unlink(get.what.target);
        }
    }
    assert_true(failures >= 2); /* the file, and the folder with its name */
    assert_true(world_same(world_path(&w, "here"), get.what.target));
}

static void a_file_that_reads_as_zeros_after_a_failed_sync_is_fetched_again(void **state)
{
    (void)state;
    world_file(get.what.target, 0, 1);
    assert_int_equal(truncate(get.what.target, 300000), 0);
    get.what.again = true;
    assert_int_equal(gn_os_part_open(&get), GN_OK);
    assert_non_null(get.part);
    assert_int_equal(get.policy, GN_PLACE_REPLACE);
    gn_blob_part_discard(get.part);
    gn_blob_part_close(get.part);
}

static void unexplained_bytes_after_a_failed_sync_are_not_a_success(void **state)
{
    (void)state;
    world_file(get.what.target, 300000, 2);
    get.what.again = true;
    assert_int_equal(gn_os_part_open(&get), GN_E_EXISTS);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(a_copy_counts_when_it_is_on_the_disk, start, end),
        cmocka_unit_test_setup_teardown(a_file_that_reads_as_zeros_after_a_failed_sync_is_fetched_again, start, end),
        cmocka_unit_test_setup_teardown(unexplained_bytes_after_a_failed_sync_are_not_a_success, start, end),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
