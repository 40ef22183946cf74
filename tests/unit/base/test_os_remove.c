/* tests/unit/base/test_os_remove.c - the removal of a tree stops at symbolic links and at mounted volumes. */
#include <sched.h>
#include <sys/mount.h>

#include "base/os_remove.h"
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

static bool exists(const char *path)
{
    struct stat st;
    return lstat(path, &st) == 0;
}

/* Skips the test if this process may not mount. No other process sees the mount. */
static void mount_volume(const char *path)
{
    assert_int_equal(mkdir(path, 0700), 0);
    if (unshare(CLONE_NEWNS) != 0 || mount("none", "/", "none", MS_REC | MS_PRIVATE, NULL) != 0 ||
        mount("tmpfs", path, "tmpfs", 0, NULL) != 0)
        skip();
}

static void the_target_of_a_symbolic_link_stays(void **state)
{
    (void)state;
    assert_true(mkdir("tree", 0700) == 0 && mkdir("tree/inner", 0700) == 0 && mkdir("outside", 0700) == 0);
    write_file("tree/inner/file", "x", 1);
    write_file("outside/file", "x", 1);
    assert_true(symlink("../outside", "tree/link") == 0 && symlink("outside", "link") == 0);
    gn_os_remove_tree("tree");
    gn_os_remove_tree("link");
    assert_true(!exists("tree") && !exists("link") && exists("outside/file"));
}

static void a_mounted_volume_stays(void **state)
{
    (void)state;
    assert_int_equal(mkdir("tree", 0700), 0);
    mount_volume("tree/volume");
    write_file("tree/file", "x", 1);
    write_file("tree/volume/file", "x", 1);
    gn_os_remove_tree("tree");
    assert_true(!exists("tree/file") && exists("tree/volume/file"));
    assert_int_equal(umount("tree/volume"), 0);
}

static void files_with_the_device_of_an_overlay_layer_are_removed(void **state)
{
    (void)state;
    mount_volume("lower");
    mount_volume("top");
    assert_true(mkdir("top/upper", 0700) == 0 && mkdir("top/work", 0700) == 0 && mkdir("merged", 0700) == 0);
    const bool has_overlay =
        mount("overlay", "merged", "overlay", 0, "lowerdir=lower,upperdir=top/upper,workdir=top/work,xino=off") == 0;
    if (has_overlay) {
        assert_true(mkdir("merged/tree", 0700) == 0 && mkdir("merged/tree/inner", 0700) == 0);
        write_file("merged/tree/inner/file", "x", 1);
        gn_os_remove_tree("merged/tree");
        assert_false(exists("merged/tree"));
        assert_int_equal(umount("merged"), 0);
    }
    assert_true(umount("top") == 0 && umount("lower") == 0);
    if (!has_overlay)
        skip();
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(the_target_of_a_symbolic_link_stays, enter_folder, remove_folder),
        cmocka_unit_test_setup_teardown(a_mounted_volume_stays, enter_folder, remove_folder),
        cmocka_unit_test_setup_teardown(files_with_the_device_of_an_overlay_layer_are_removed, enter_folder,
                                        remove_folder),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
