/* tests/unit/base/test_os_compat_file.c - the POSIX fallbacks for files, which a Linux build otherwise omits. */
#define GN_PORTABLE 1
#include "base/os_compat.c"      /* NOLINT(bugprone-suspicious-include) */
#include "base/os_compat_file.c" /* NOLINT(bugprone-suspicious-include) */

#include "tests/support/failing_disk.h"
#include "tests/support/gn_cmocka.h"

#define NOBODY 65534

static unsigned global_syncs;

/* Replaces the function of the C library, which would flush every disk of the machine. */
void sync(void)
{
    global_syncs++;
}

static void an_unreadable_file_does_not_fail_a_sync_but_a_disk_error_does(void **state)
{
    char path[] = "/tmp/gn-compat-XXXXXX";
    const bool was_root = geteuid() == 0; /* Root could read the file. */

    (void)state;
    if (was_root && seteuid(NOBODY) != 0)
        skip();
    assert_non_null(mkdtemp(path));
    const int dir = open(path, O_RDONLY | O_DIRECTORY);
    const int file = openat(dir, "file", O_WRONLY | O_CREAT, 0600);
    assert_int_equal(syncfs(dir), 0);
    assert_int_equal(global_syncs, 0);

    assert_int_equal(fchmod(file, 0), 0);
    assert_int_equal(syncfs(dir), 0);
    assert_int_equal(global_syncs, 1);

    gn_failing_disk_arm(1, EINTR, false);
    assert_int_equal(syncfs(dir), 0);
    assert_true(gn_failing_disk_disarm());
    gn_failing_disk_arm(1, EIO, false);
    assert_true(syncfs(dir) == -1 && errno == EIO);
    assert_true(gn_failing_disk_disarm());

    assert_true(close(file) == 0 && unlinkat(dir, "file", 0) == 0 && close(dir) == 0 && rmdir(path) == 0);
    assert_true(!was_root || seteuid(0) == 0);
}

static void the_error_of_freebsd_for_a_symbolic_link_becomes_eloop(void **state)
{
    (void)state;
    assert_true(gn_os_compat_opened(gn_os_compat_fail(EMLINK)) == -1 && errno == ELOOP);
    assert_true(openat(AT_FDCWD, "", O_RDONLY) == -1 && errno == ENOENT);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(an_unreadable_file_does_not_fail_a_sync_but_a_disk_error_does),
        cmocka_unit_test(the_error_of_freebsd_for_a_symbolic_link_becomes_eloop),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
