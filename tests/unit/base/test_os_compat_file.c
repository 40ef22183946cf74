/* tests/unit/base/test_os_compat_file.c - the POSIX fallbacks for files, which a Linux build otherwise omits. */
#define GN_PORTABLE 1
#include "base/os_compat.c"      /* NOLINT(bugprone-suspicious-include) */
#include "base/os_compat_file.c" /* NOLINT(bugprone-suspicious-include) */

#include "tests/support/failing_disk.h"
#include "tests/support/gn_cmocka.h"

static void an_interrupted_sync_is_repeated_but_a_disk_error_is_reported(void **state)
{
    FILE *file = tmpfile();

    (void)state;
    assert_non_null(file);
    gn_failing_disk_arm(1, EINTR, false);
    assert_int_equal(gn_os_compat_fsync(fileno(file)), 0);
    assert_true(gn_failing_disk_disarm());
    gn_failing_disk_arm(1, EIO, false);
    assert_true(gn_os_compat_fsync(fileno(file)) == -1 && errno == EIO);
    assert_true(gn_failing_disk_disarm());
    assert_int_equal(fclose(file), 0);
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
        cmocka_unit_test(an_interrupted_sync_is_repeated_but_a_disk_error_is_reported),
        cmocka_unit_test(the_error_of_freebsd_for_a_symbolic_link_becomes_eloop),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
