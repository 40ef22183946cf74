/* tests/unit/node/test_os_walk.c - what is in a folder that is to be shared, and what never is. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/os_file.h"
#include "node/files/share/os_walk.h"
#include "tests/support/gn_cmocka.h"

static void the_folder_with_the_keys_is_never_shared(void **state)
{
    static const char *const names[] = {"a/x",    "a/node/identity.key", "a/node-2/y", "b/identity.key",
                                        "b/lock", "b/store/data.mdb",    "b/mine"};
    char top[] = "/tmp/gn-walk-XXXXXX", path[256], never[256], command[64];
    const atomic_bool stop = false;
    (void)state;
    assert_non_null(mkdtemp(top));
    for (size_t i = 0; i < sizeof names / sizeof *names; i++) {
        (void)snprintf(path, sizeof path, "%s/%s", top, names[i]);
        *strrchr(path, '/') = '\0';
        assert_int_equal(gn_os_file_mkdirs(path, 0700), GN_OK);
        (void)snprintf(path, sizeof path, "%s/%s", top, names[i]);
        assert_int_equal(gn_os_file_write(path, "z", 1, 0600), GN_OK);
    }
    (void)snprintf(never, sizeof never, "%s/a/node", top);
    struct gn_walk w = {.alloc = gn_alloc_default(), .never = never};
    assert_int_equal(gn_os_walk(&w, top, &stop), GN_OK);
    assert_true(w.len == 2 && w.skipped == 2);
    assert_string_equal(w.files[0].path, "a/node-2/y");
    assert_string_equal(w.files[1].path, "a/x");
    gn_os_walk_free(&w);
    (void)snprintf(path, sizeof path, "%s/a/node/identity.key", top);
    assert_int_equal(gn_os_walk(&w, never, &stop), GN_E_PERMISSION);
    assert_int_equal(gn_os_walk(&w, path, &stop), GN_E_PERMISSION);
    assert_non_null(strstr(w.detail, "keys"));
    for (size_t i = 3; i < sizeof names / sizeof *names; i++) { /* The folder b belongs to another node. */
        (void)snprintf(path, sizeof path, "%s/%s", top, names[i]);
        assert_int_equal(gn_os_walk(&w, path, &stop), strcmp(names[i], "b/mine") == 0 ? GN_OK : GN_E_PERMISSION);
    }
    gn_os_walk_free(&w);
    (void)snprintf(command, sizeof command, "rm -rf '%s'", top);
    assert_int_equal(system(command), 0); /* NOLINT(cert-env33-c): our own temporary folder */
}

static void what_is_left_out_is_counted_and_named(void **state)
{
    char top[] = "/tmp/gn-walk-XXXXXX", path[512], command[64], name[201];
    const atomic_bool stop = false;
    (void)state;
    assert_non_null(mkdtemp(top));
    for (char c = 'a'; c < 'a' + 26; c++) {
        (void)snprintf(path, sizeof path, "%s/%c\x01", top, c);
        if (c % 2)
            assert_int_equal(symlink("/nowhere", path), 0);
        else
            assert_int_equal(gn_os_file_write(path, "z", 1, 0600), GN_OK);
    }
    memset(name, 0xe9, sizeof name - 1U); /* three times as long in a manifest */
    name[sizeof name - 1U] = '\0';
    (void)snprintf(path, sizeof path, "%s/%s", top, name);
    assert_int_equal(gn_os_file_write(path, "z", 1, 0600), GN_OK);
    struct gn_walk w = {.alloc = gn_alloc_default()};
    assert_int_equal(gn_os_walk(&w, top, &stop), GN_OK);
    assert_int_equal(w.len, 13);
    assert_int_equal(w.skipped, 14);
    assert_int_equal(w.unreadable, 1);
    size_t links = 0, names = 0;
    for (size_t i = 0; i < w.skipped; i++) {
        links += strstr(w.left_out[i], "%01: receivers omit a symbolic link") != NULL;
        names += strstr(w.left_out[i], "too long") != NULL;
    }
    assert_true(links == 13 && names == 1);
    gn_os_walk_free(&w);
    struct gn_walk device = {.alloc = gn_alloc_default()};
    assert_int_equal(gn_os_walk(&device, "/dev/null", &stop), GN_E_INVALID);
    assert_non_null(strstr(device.detail, "/dev/null: "));
    (void)snprintf(command, sizeof command, "rm -rf '%s'", top);
    assert_int_equal(system(command), 0); /* NOLINT(cert-env33-c): our own temporary folder */
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_folder_with_the_keys_is_never_shared),
        cmocka_unit_test(what_is_left_out_is_counted_and_named),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
