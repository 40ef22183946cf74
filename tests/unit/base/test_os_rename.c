/* tests/unit/base/test_os_rename.c - renames that never replace, with and without the flags of renameat2. */
#include <errno.h>

#include "base/os_rename.h"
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
    gn_failing_disk_old(false, false);
    temp_dir_remove(&dir);
    return 0;
}

static off_t size_of(const char *path)
{
    struct stat st;
    return lstat(path, &st) == 0 ? st.st_size : -1;
}

static int move(const char *from, const char *to, unsigned fallbacks)
{
    return gn_os_rename_no_replace(AT_FDCWD, from, AT_FDCWD, to, fallbacks);
}

static void check_renames(unsigned fallbacks)
{
    assert_int_equal(move("file", "taken", fallbacks), EEXIST);
    assert_int_equal(move("file", "dangling", fallbacks), EEXIST);
    assert_int_equal(move("folder", "empty", fallbacks), EEXIST);
    assert_int_equal(move("missing", "free", fallbacks), ENOENT);
    assert_true(size_of("taken") == 5 && size_of("free") == -1);

    assert_int_equal(move("file", "free", fallbacks), 0);
    assert_true(size_of("free") == 3 && size_of("file") == -1);
    assert_int_equal(move("free", "file", fallbacks), 0);
    assert_int_equal(move("folder", "free", fallbacks), 0);
    assert_true(size_of("free/inner") == 1 && size_of("folder") == -1);
    assert_int_equal(move("free", "folder", fallbacks), 0);
}

static void no_fallback_replaces_an_existing_name(void **state)
{
    (void)state;
    write_file("file", "new", 3);
    write_file("taken", "older", 5);
    assert_true(mkdir("folder", 0700) == 0 && mkdir("empty", 0700) == 0 && symlink("nowhere", "dangling") == 0);
    write_file("folder/inner", "x", 1);
    check_renames(GN_OS_RENAME_CHECK_ONLY);
    gn_failing_disk_old(false, true);
    check_renames(GN_OS_RENAME_CHECK_ONLY);
    check_renames(GN_OS_RENAME_MAY_LINK);
    check_renames(GN_OS_RENAME_MAY_CLAIM);
    check_renames(GN_OS_RENAME_MAY_LINK | GN_OS_RENAME_MAY_CLAIM);
}

static void a_failed_rename_removes_its_placeholder(void **state)
{
    (void)state;
    write_file("file", "new", 3);
    assert_int_equal(mkdir("folder", 0700), 0);
    gn_failing_disk_old(false, true);
    gn_failing_disk_arm(1, EIO, true);
    const int file_error = move("file", "a", GN_OS_RENAME_MAY_CLAIM);
    const int folder_error = move("folder", "b", GN_OS_RENAME_MAY_CLAIM);
    assert_true(gn_failing_disk_disarm());
    assert_true(file_error == EIO && folder_error == EIO);
    assert_true(size_of("a") == -1 && size_of("b") == -1 && size_of("file") == 3);
}

static void an_exchange_is_atomic_or_unsupported(void **state)
{
    (void)state;
    write_file("a", "a", 1);
    write_file("b", "bb", 2);
    assert_int_equal(gn_os_rename_exchange(AT_FDCWD, "a", AT_FDCWD, "b"), 0);
    gn_failing_disk_old(false, true);
    assert_int_equal(gn_os_rename_exchange(AT_FDCWD, "a", AT_FDCWD, "b"), EOPNOTSUPP);
    assert_true(size_of("a") == 2 && size_of("b") == 1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(no_fallback_replaces_an_existing_name, enter_folder, remove_folder),
        cmocka_unit_test_setup_teardown(a_failed_rename_removes_its_placeholder, enter_folder, remove_folder),
        cmocka_unit_test_setup_teardown(an_exchange_is_atomic_or_unsupported, enter_folder, remove_folder),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
