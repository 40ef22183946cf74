/* tests/unit/storage/test_tree_rename.c - renames in a synced folder on a system without RENAME_NOREPLACE. */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/syscall.h>

#include "storage/folder/os_tree.h"
#include "tests/support/failing_disk.h"
#include "tests/unit/storage/fixtures.h"

static const char *saved_path; /* An editor saves this file immediately after the next hard link has been created. */

static void save_in_editor(void)
{
    char temporary[600];
    if (!saved_path)
        return;
    (void)snprintf(temporary, sizeof temporary, "%s~", saved_path);
    write_file(temporary, "edited", 6);
    assert_int_equal(rename(temporary, saved_path), 0);
    saved_path = NULL;
}

/* Replaces the function of the C library. */
/* NOLINTNEXTLINE(readability-inconsistent-declaration-parameter-name) */
int linkat(int from_dir, const char *from, int to_dir, const char *to, int flags)
{
    const int result = (int)syscall(SYS_linkat, from_dir, from, to_dir, to, flags);
    const int error = errno;
    save_in_editor();
    errno = error;
    return result;
}

static off_t size_of(struct gn_os_tree *tree, const char *path)
{
    struct stat st;
    bool is_mount = false;
    return gn_os_tree_stat(tree, &st, &is_mount, path) == GN_OK ? st.st_size : -1;
}

static void a_rename_neither_deletes_a_concurrent_save_nor_replaces_a_file(void **state)
{
    struct temp_dir dir;
    char path[512];
    (void)state;
    gn_failing_disk_old(false, true);
    temp_dir_make(&dir);
    assert_int_equal(mkdir(temp_dir_join(&dir, path, "own"), 0700), 0);
    write_file(temp_dir_join(&dir, path, "own/download"), "new!", 4);
    write_file(temp_dir_join(&dir, path, "owner"), "old", 3);
    struct gn_os_tree tree = {.root = dir.path, .own_dir = "own", .fd = -1};
    assert_int_equal(gn_os_tree_attach(&tree), GN_OK);

    saved_path = path;
    assert_int_equal(gn_os_tree_rename(&tree, "owner", "own/trash"), GN_OK);
    save_in_editor(); /* If the rename was a single step, the editor saves after it. */
    assert_int_equal(size_of(&tree, "owner"), 6);
    assert_int_equal(size_of(&tree, "own/trash"), 3);

    assert_int_equal(gn_os_tree_rename(&tree, "own/download", "owner"), GN_E_EXISTS);
    assert_int_equal(gn_os_tree_rename(&tree, "owner", "own/trash"), GN_E_EXISTS);
    assert_int_equal(gn_os_tree_rename(&tree, "own/download", "file"), GN_OK);
    assert_int_equal(size_of(&tree, "file"), 4);
    assert_int_equal(size_of(&tree, "own/download"), -1);
    gn_os_tree_detach(&tree);
    temp_dir_remove(&dir);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_rename_neither_deletes_a_concurrent_save_nor_replaces_a_file),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
