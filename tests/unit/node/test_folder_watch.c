/* tests/unit/node/test_folder_watch.c - the watches of a synced folder follow directories that are moved. */
#include "tests/support/gn_cmocka.h"

#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "node/folders/watch.h"

#define EVENTS_SIZE 256U

static char root[] = "/tmp/gn-watch-XXXXXX";
static int root_fd;

static void watch_dir(struct gn_folders_watch *w, const char *path)
{
    const int fd = openat(root_fd, *path ? path : ".", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    assert_true(fd >= 0);
    assert_int_equal(gn_folders_watch_add(w, fd, root, path), GN_OK);
    assert_int_equal(close(fd), 0);
}

static void list_event(void *data, const char *path, bool written)
{
    char *out = data;
    const size_t len = strlen(out);
    (void)written;
    (void)snprintf(out + len, EVENTS_SIZE - len, "%s%s", len ? " " : "", path ? path : "*");
}

static const char *read_events(struct gn_folders_watch *w)
{
    static char text[EVENTS_SIZE];
    text[0] = '\0';
    gn_folders_watch_read(w, list_event, text);
    return text;
}

static void a_move_ends_only_the_watches_below_the_moved_directory(void **state)
{
    static const char *const before[] = {"a", "a/b", "a/b/c", "ab"};
    static const char *const after[] = {"ab/x", "ab", "c/x", "c/y", "c", "z/b", "z"};
    struct gn_folders_watch *w = gn_folders_watch_new(NULL);
    (void)state;
    assert_non_null(mkdtemp(root));
    root_fd = open(root, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    watch_dir(w, "");
    for (size_t i = 0; i < sizeof before / sizeof before[0]; i++) {
        assert_int_equal(mkdirat(root_fd, before[i], 0700), 0);
        watch_dir(w, before[i]);
    }
    assert_int_equal(renameat(root_fd, "a", root_fd, "z"), 0);
    assert_string_equal(read_events(w), "a a/b a/b/c ab a z");
    assert_int_equal(mkdirat(root_fd, "z/b/c/x", 0700) + mkdirat(root_fd, "ab/x", 0700), 0);
    assert_string_equal(read_events(w), "ab/x");

    /* A scan can list a directory under its new path before the events of its move are read. */
    watch_dir(w, "z");
    watch_dir(w, "z/b");
    watch_dir(w, "z/b/c");
    assert_int_equal(renameat(root_fd, "z/b/c", root_fd, "c"), 0);
    watch_dir(w, "c");
    assert_int_equal(mkdirat(root_fd, "c/y", 0700), 0);
    assert_string_equal(read_events(w), "z/b/c c c/y");

    for (size_t i = 0; i < sizeof after / sizeof after[0]; i++)
        assert_int_equal(unlinkat(root_fd, after[i], AT_REMOVEDIR), 0);
    assert_string_equal(read_events(w), "ab/x ab c/x c/y c z/b z");
    gn_folders_watch_free(w);
    assert_int_equal(close(root_fd) + rmdir(root), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(a_move_ends_only_the_watches_below_the_moved_directory)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
