/* tests/unit/base/test_os_owned.c - a replaced file has exactly the ACL that it had before. */
#include <stdio.h>
#include <stdlib.h>
#include <sys/xattr.h>
#include <unistd.h>

#include "base/os_owned.h"
#include "tests/support/gn_cmocka.h"

#define ACCESS "system.posix_acl_access"

/* The owner may read and write. The user 4242, the group and the mask may read. */
static const char acl[] = "\2\0\0\0"
                          "\1\0\6\0\377\377\377\377"
                          "\2\0\4\0\222\20\0\0"
                          "\4\0\4\0\377\377\377\377"
                          "\20\0\4\0\377\377\377\377"
                          "\40\0\0\0\377\377\377\377";

static void a_replaced_file_keeps_its_acl_and_inherits_none(void **state)
{
    char dir[] = "/tmp/gn-owned-XXXXXX", path[64];

    (void)state;
    assert_non_null(mkdtemp(dir));
    (void)snprintf(path, sizeof path, "%s/config.ini", dir);
    assert_int_equal(gn_os_owned_write(path, "1", 1, GN_OWNED_SETTINGS), GN_OK);
    assert_int_equal(chmod(path, 0640), 0);
    const bool has_acls = setxattr(dir, "system.posix_acl_default", acl, sizeof acl - 1U, 0) == 0;

    if (has_acls) {
        assert_int_equal(gn_os_owned_write(path, "2", 1, GN_OWNED_SETTINGS), GN_OK);
        assert_int_equal(getxattr(path, ACCESS, NULL, 0), -1);
        assert_int_equal(setxattr(path, ACCESS, acl, sizeof acl - 1U, 0), 0);
        assert_int_equal(gn_os_owned_write(path, "3", 1, GN_OWNED_SETTINGS), GN_OK);
        assert_int_equal(getxattr(path, ACCESS, NULL, 0), sizeof acl - 1U);
    }
    assert_true(unlink(path) == 0 && rmdir(dir) == 0);
    if (!has_acls)
        skip();
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(a_replaced_file_keeps_its_acl_and_inherits_none)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
