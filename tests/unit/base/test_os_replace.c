/* tests/unit/base/test_os_replace.c - atomic replacement of a file, also when the disk fails. */
#include <errno.h>

#include "base/os_replace.h"
#include "tests/support/failing_disk.h"
#include "tests/unit/storage/fixtures.h"

static struct temp_dir dir;

static int enter_folder(void **state)
{
    (void)state;
    temp_dir_make(&dir);
    return chdir(dir.path);
}

static int remove_folder(void **state)
{
    (void)state;
    temp_dir_remove(&dir);
    return 0;
}

static off_t size_of(const char *path)
{
    struct stat st;
    return lstat(path, &st) == 0 ? st.st_size : -1;
}

/* Replaces a file of 3 bytes with one of 5 bytes, while the n-th sync or rename of the commit fails. */
static enum gn_err replace_with_failure(enum gn_os_replace_sync sync, int n)
{
    struct gn_os_replacement r;
    write_file("file", "old", 3);
    assert_int_equal(gn_os_replace_begin(&r, AT_FDCWD, "file", 0600), GN_OK);
    assert_int_equal(write(r.fd, "newer", 5), 5);
    assert_int_equal(size_of("file"), 3);
    gn_failing_disk_arm(n, EIO, false);
    const enum gn_err err = gn_os_replace_commit(&r, "file", sync);
    assert_int_equal(gn_failing_disk_disarm(), err != GN_OK);
    assert_int_equal(size_of("file.part0"), -1);
    return err;
}

static void each_guarantee_costs_only_its_own_syncs(void **state)
{
    static const struct {
        enum gn_os_replace_sync sync;
        int calls, renaming_call;
    } cases[] = {{GN_OS_REPLACE_UNSYNCED, 1, 1}, {GN_OS_REPLACE_INTACT, 2, 2}, {GN_OS_REPLACE_DURABLE, 3, 2}};
    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        for (int n = 1; n <= cases[i].calls + 1; n++) {
            assert_int_equal(replace_with_failure(cases[i].sync, n), n <= cases[i].calls ? GN_E_IO : GN_OK);
            assert_int_equal(size_of("file"), n <= cases[i].renaming_call ? 3 : 5);
        }
    }
}

static void a_taken_temporary_name_is_neither_followed_nor_removed(void **state)
{
    struct gn_os_replacement r;
    (void)state;
    write_file("victim", "old", 3);
    assert_int_equal(symlink("victim", "file.part0"), 0);
    assert_int_equal(gn_os_replace_begin(&r, AT_FDCWD, "file", 0600), GN_OK);
    assert_int_equal(write(r.fd, "newer", 5), 5);
    assert_int_equal(size_of("file.part1"), 5);
    gn_os_replace_discard(&r);
    assert_int_equal(size_of("file.part1"), -1);
    assert_int_equal(size_of("file.part0"), strlen("victim"));
    assert_int_equal(size_of("victim"), 3);
    assert_int_equal(size_of("file"), -1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(each_guarantee_costs_only_its_own_syncs, enter_folder, remove_folder),
        cmocka_unit_test_setup_teardown(a_taken_temporary_name_is_neither_followed_nor_removed, enter_folder,
                                        remove_folder),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
