/* tests/unit/storage/test_folder_access.c - permissions change under the restrictions of the system service. */
#include <errno.h>
#include <stdio.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "storage/folder/os_access.h"
#include "tests/support/gn_cmocka.h"

/* Replaces the C library's function, and behaves as under systemd's RestrictSUIDSGID. */
int fchmod(int fd, mode_t mode)
{
    errno = EPERM;
    return mode & (S_ISUID | S_ISGID) ? -1 : (int)syscall(SYS_fchmod, fd, mode);
}

static void a_path_becomes_private_even_if_it_cannot_keep_its_setgid_bit(void **state)
{
    FILE *file = tmpfile();
    struct stat st = {.st_mode = S_IFDIR | S_ISGID | 0775};
    (void)state;
    assert_non_null(file);
    assert_int_equal(gn_os_access_change(fileno(file), &st, (struct gn_os_access_bits){.is_private = true}, 022),
                     GN_OK);
    assert_int_equal(fstat(fileno(file), &st), 0);
    assert_int_equal(st.st_mode & 07777, 0700);
    assert_int_equal(fclose(file), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(a_path_becomes_private_even_if_it_cannot_keep_its_setgid_bit)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
