/* tests/unit/base/test_os_beneath.c - no path leaves the root, with openat2 and without it. */
#include <errno.h>
#include <limits.h>
#include <pthread.h>
#include <sched.h>
#include <stdatomic.h>
#include <sys/mount.h>
#include <sys/syscall.h>

#include "base/check.h"
#include "base/os_beneath.h"
#include "base/os_rename.h"
#include "tests/support/blocked_call.h"
#include "tests/unit/storage/fixtures.h"

#define RACE_OPENS 5000U

static const struct gn_os_beneath_policy strict = {.follows_inner_links = false, .enters_mounts = false};
static const struct gn_os_beneath_policy lenient = {.follows_inner_links = true, .enters_mounts = true};

static struct temp_dir dir;
static int root = -1;
static atomic_bool stops_swapping;

static int make_tree(void **state)
{
    static const char *const folders[] = {"outside", "outside/sub", "root", "root/d", "root/d/sub", "root/..d"};
    static const char *const links[][2] = {
        {"root/in", "d"},           {"root/d/back", "../d/sub"},         {"root/up", ".."},
        {"root/out", "../outside"}, {"root/chain", "in/../out"},         {"root/returning", "../root/d"},
        {"root/loop", "loop"},      {"root/dangling", "../outside/new"}, {"root/proc", "/proc/self/cwd"}};
    char path[512];
    (void)state;
    temp_dir_make(&dir);
    assert_int_equal(chdir(dir.path), 0);
    for (size_t i = 0; i < GN_ARRAY_LEN(folders); i++)
        assert_int_equal(mkdir(folders[i], 0700), 0);
    for (size_t i = 0; i < GN_ARRAY_LEN(links); i++)
        assert_int_equal(symlink(links[i][1], links[i][0]), 0);
    assert_int_equal(symlink(temp_dir_join(&dir, path, "root/d"), "root/absolute"), 0);
    write_file("root/d/file", "x", 1);
    root = open("root", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    return root < 0;
}

static int remove_tree(void **state)
{
    (void)state;
    (void)close(root);
    temp_dir_remove(&dir);
    return 0;
}

/* Closes `fd`, and returns true if it was the file `path`. */
static bool close_is(int fd, const char *path)
{
    struct stat opened, expected;
    assert_true(fd >= 0);
    assert_int_equal(fstat(fd, &opened), 0);
    assert_int_equal(stat(path, &expected), 0);
    assert_int_equal(fcntl(fd, F_GETFD), FD_CLOEXEC);
    assert_int_equal(close(fd), 0);
    return opened.st_dev == expected.st_dev && opened.st_ino == expected.st_ino;
}

static int error_of(int fd)
{
    return fd < 0 ? errno : 0;
}

static bool has_openat2(void)
{
    return syscall(SYS_openat2, -1, NULL, NULL, (size_t)INT_MAX) < 0 && errno == E2BIG;
}

static void check_plain_paths(struct gn_os_beneath_policy policy, int access)
{
    static const char *const leaving[] = {"..", "../outside", "d/../..", "d/..", "d//../d", "/", "/tmp", "missing/.."};
    static char too_long[PATH_MAX + 2];
    const char *name = NULL;
    assert_true(close_is(gn_os_beneath_open_dir(root, "", access, policy), "root"));
    assert_true(close_is(gn_os_beneath_open_dir(root, "./d//sub/", access, policy), "root/d/sub"));
    assert_true(close_is(gn_os_beneath_open_dir(root, "..d", access, policy), "root/..d"));
    assert_int_equal(error_of(gn_os_beneath_open_dir(root, "d/missing", access, policy)), ENOENT);
    assert_int_equal(error_of(gn_os_beneath_open_dir(root, "d/file", access, policy)), ENOTDIR);
    for (size_t i = 0; i < GN_ARRAY_LEN(leaving); i++) {
        assert_int_equal(error_of(gn_os_beneath_open_dir(root, leaving[i], access, policy)), EXDEV);
        assert_int_equal(error_of(gn_os_beneath_open_parent(root, &name, leaving[i], policy)), EXDEV);
    }
    memset(too_long, 'a', PATH_MAX);
    too_long[PATH_MAX] = '/';
    assert_int_equal(error_of(gn_os_beneath_open_dir(root, too_long, access, policy)), ENAMETOOLONG);
    assert_int_equal(error_of(gn_os_beneath_open_parent(root, &name, too_long, policy)), ENAMETOOLONG);
}

static void check_links(struct gn_os_beneath_policy policy, int access)
{
    static const char *const leaving[] = {"up",    "out",       "out/",     "out/.",    "out/sub",
                                          "chain", "returning", "absolute", "dangling", "proc"};
    static const char *const inner[] = {"in/sub", "d/back"};
    const bool follows = policy.follows_inner_links && has_openat2();
    assert_int_equal(gn_os_beneath_can_follow_links(), has_openat2());
    for (size_t i = 0; i < GN_ARRAY_LEN(leaving); i++)
        assert_int_equal(error_of(gn_os_beneath_open_dir(root, leaving[i], access, policy)), follows ? EXDEV : ELOOP);
    for (size_t i = 0; i < GN_ARRAY_LEN(inner); i++) {
        const int fd = gn_os_beneath_open_dir(root, inner[i], access, policy);
        assert_true(follows ? close_is(fd, "root/d/sub") : error_of(fd) == ELOOP);
    }
    assert_int_equal(error_of(gn_os_beneath_open_dir(root, "loop", access, policy)), ELOOP);
}

static void check_last_component(void)
{
    const char *name = NULL;
    assert_true(close_is(gn_os_beneath_open_parent(root, &name, "", strict), "root"));
    assert_string_equal(name, ".");
    const int parent = gn_os_beneath_open_parent(root, &name, "d/file", strict);
    assert_true(close_is(gn_os_beneath_open_name(parent, name, O_RDONLY), "root/d/file"));
    assert_true(close_is(parent, "root/d"));
    assert_int_equal(error_of(gn_os_beneath_open_name(root, "dangling", O_WRONLY | O_CREAT)), ELOOP);
    assert_int_equal(error_of(gn_os_beneath_open_name(root, "out", O_RDONLY | O_DIRECTORY)), ENOTDIR);
    assert_int_not_equal(access("outside/new", F_OK), 0);
    const int readable = gn_os_beneath_open_dir(root, "d", O_RDONLY, strict);
    assert_int_equal(fsync(readable), 0); /* A descriptor with O_PATH cannot be synced. */
    assert_true(close_is(readable, "root/d"));
}

static void *swap_directory_and_link(void *data)
{
    (void)data;
    while (!stops_swapping)
        (void)!gn_os_rename_exchange(root, "d", root, "out");
    return NULL;
}

/* Another program keeps swapping a directory with a link that leaves the root. */
static void check_race(struct gn_os_beneath_policy policy)
{
    pthread_t thread;
    unsigned escapes = 0;
    stops_swapping = false;
    assert_int_equal(pthread_create(&thread, NULL, swap_directory_and_link, NULL), 0);
    for (unsigned i = 0; i < RACE_OPENS; i++) {
        const int fd = gn_os_beneath_open_dir(root, "d/sub", O_PATH, policy);
        escapes += fd >= 0 && close_is(fd, "outside/sub");
    }
    stops_swapping = true;
    assert_int_equal(pthread_join(thread, NULL), 0);
    assert_int_equal(escapes, 0);
}

static void check_confinement(void)
{
    const int first_free = dup(root);
    assert_int_equal(close(first_free), 0);
    for (unsigned i = 0; i < 4; i++) {
        check_plain_paths(i & 1U ? lenient : strict, i & 2U ? O_RDONLY : O_PATH);
        check_links(i & 1U ? lenient : strict, i & 2U ? O_RDONLY : O_PATH);
    }
    check_last_component();
    check_race(strict);
    check_race(lenient);
    assert_int_equal(fcntl(first_free, F_GETFD), -1); /* No descriptor has leaked. */
    assert_int_equal(fcntl(first_free + 1, F_GETFD), -1);
}

/* Skips the test if this process may not mount. No other process sees the mounts. */
static void check_mounts(void)
{
    if (unshare(CLONE_NEWNS) != 0 || mount("none", "/", "none", MS_REC | MS_PRIVATE, NULL) != 0 ||
        mount("tmpfs", "root/d/sub", "tmpfs", 0, NULL) != 0)
        skip();
    assert_int_equal(mount("outside", "root/..d", "none", MS_BIND, NULL), 0);
    const int top = open("root", O_PATH | O_CLOEXEC), volume = open("root/d/sub", O_PATH | O_CLOEXEC);
    assert_int_equal(error_of(gn_os_beneath_open_dir(top, "d/sub", O_PATH, strict)), EXDEV);
    assert_int_equal(error_of(gn_os_beneath_open_dir(top, "..d/sub", O_PATH, strict)), EXDEV);
    assert_true(close_is(gn_os_beneath_open_dir(top, "d/sub", O_PATH, lenient), "root/d/sub"));
    assert_true(close_is(gn_os_beneath_open_dir(top, "..d/sub", O_PATH, lenient), "outside/sub"));
    assert_true(close_is(gn_os_beneath_open_dir(volume, ".", O_PATH, strict), "root/d/sub"));
    assert_true(close(top) == 0 && close(volume) == 0);
    assert_true(umount("root/d/sub") == 0 && umount("root/..d") == 0);
}

static void block_openat2(int error)
{
    if (!gn_blocked_call_add(SYS_openat2, error))
        skip();
    assert_true(!has_openat2() && errno == error);
}

static void no_path_leaves_the_root(void **state)
{
    (void)state;
    check_confinement();
}

static void only_the_policy_admits_a_mount(void **state)
{
    (void)state;
    check_mounts();
}

static void no_path_leaves_the_root_without_openat2(void **state)
{
    block_openat2(*(const int *)*state);
    check_confinement();
}

static void only_the_policy_admits_a_mount_without_openat2(void **state)
{
    (void)state;
    block_openat2(ENOSYS);
    check_mounts();
}

static void an_endless_race_is_reported_instead_of_repeated(void **state)
{
    (void)state;
    block_openat2(EAGAIN);
    assert_int_equal(error_of(gn_os_beneath_open_dir(root, "d/back", O_PATH, lenient)), EAGAIN);
}

int main(void)
{
    static int old_kernel = ENOSYS, sandbox = EPERM, other_sandbox = EINVAL;
    /* A blocked call stays blocked, so the tests that use openat2 come first. */
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(no_path_leaves_the_root, make_tree, remove_tree),
        cmocka_unit_test_setup_teardown(only_the_policy_admits_a_mount, make_tree, remove_tree),
        cmocka_unit_test_prestate_setup_teardown(no_path_leaves_the_root_without_openat2, make_tree, remove_tree,
                                                 &old_kernel),
        cmocka_unit_test_prestate_setup_teardown(no_path_leaves_the_root_without_openat2, make_tree, remove_tree,
                                                 &sandbox),
        cmocka_unit_test_prestate_setup_teardown(no_path_leaves_the_root_without_openat2, make_tree, remove_tree,
                                                 &other_sandbox),
        cmocka_unit_test_setup_teardown(only_the_policy_admits_a_mount_without_openat2, make_tree, remove_tree),
        cmocka_unit_test_setup_teardown(an_endless_race_is_reported_instead_of_repeated, make_tree, remove_tree),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
