/* tests/unit/node/test_files_moving.c - files that programs write, replace and remove while they are shared. */
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "rpc/api/api.h"
#include "tests/support/files_world.h"
#include "tests/support/gn_cmocka.h"

static struct world w;
static struct world_answer a;
static char src[1024], dst[1024], uri[4200], told[1024];

static int start_two(void **state)
{
    (void)state;
    world_start(&w);
    assert_int_equal(world_node_start(&w, 0, true), GN_OK);
    assert_int_equal(world_node_start(&w, 1, true), GN_OK);
    (void)snprintf(src, sizeof src, "%s", world_path(&w, "source"));
    (void)snprintf(dst, sizeof dst, "%s", world_path(&w, "fetched"));
    told[0] = '\0';
    return 0;
}

static int end_all(void **state)
{
    (void)state;
    world_end(&w);
    return 0;
}

/* A path in the folder that is shared. */
static const char *in(const char *folder, const char *name)
{
    static char paths[4][1200];
    static unsigned next;
    char *out = paths[next++ % 4U];
    (void)snprintf(out, sizeof paths[0], "%s/%s", folder, name);
    return out;
}

/* ---- while they are hashed ---- */

/* What another program does meanwhile. */
static void meddle(struct gn_api_call *call, const void *part)
{
    const struct gn_api_progress *p = part;
    const size_t len = strlen(told);
    (void)call;
    if (strcmp(p->stage, "scan") == 0) {
        assert_int_equal(unlink(in(src, "save.tmp")), 0);
        assert_int_equal(unlink(in(src, "full/only")), 0);
    } else if (strcmp(p->stage, "hash") == 0) {
        int fd = open(in(src, "log"), O_WRONLY | O_APPEND);
        assert_true(fd >= 0 && write(fd, "line\n", 5) == 5);
        (void)close(fd);
    } else if (strcmp(p->stage, "skip") == 0) {
        (void)snprintf(told + len, sizeof told - len, "%s\n", p->name);
    }
}

static void on_shared(struct gn_api_call *call, enum gn_err err, const char *detail, const void *result)
{
    const struct gn_api_file *f = result;
    world_plain(call, err, detail, result);
    (void)snprintf(uri, sizeof uri, "%s", f && f->link ? f->link : "");
}

static void what_vanishes_or_never_rests_is_left_out_and_told(void **state)
{
    struct stat st;
    (void)state;
    assert_int_equal(mkdir(src, 0755), 0);
    assert_int_equal(mkdir(in(src, "full"), 0755), 0);
    world_text(in(src, "kept"), "stays");
    world_text(in(src, "save.tmp"), "x");
    world_text(in(src, "full/only"), "x");
    world_file(in(src, "log"), UINT64_C(70) << 20U, 1); /* hashed in more than one go */
    world_answer_init(&a);
    a.call.part = meddle;
    a.call.finish = on_shared;
    gn_files_share(w.nodes[0].files, &a.call, &(struct gn_files_share){.path = src});
    assert_true(world_run(&w, &a.over));
    assert_int_equal(a.err, GN_OK);
    assert_non_null(strstr(told, "save.tmp: deleted while the folder was being read"));
    assert_non_null(strstr(told, "full/only: deleted while the folder was being read"));
    assert_non_null(strstr(told, "log: the file kept changing while it was read"));

    assert_int_equal(world_fetch_all(&w, 1, &a, uri, dst), GN_OK);
    assert_true(world_same(in(src, "kept"), in(dst, "kept")));
    assert_int_not_equal(access(in(dst, "log"), F_OK), 0);
    assert_int_not_equal(access(in(dst, "save.tmp"), F_OK), 0);
    assert_int_equal(stat(in(dst, "full"), &st), 0);
    assert_true(S_ISDIR(st.st_mode));
}

/* ---- afterwards ---- */

static struct gn_id root;

static void share(const char *path)
{
    assert_int_equal(world_share(&w, 0, &a, path), GN_OK);
    (void)snprintf(uri, sizeof uri, "%s", a.link);
    root = a.root;
}

static void assert_served(const char *like)
{
    static unsigned n;
    char name[32];
    (void)snprintf(name, sizeof name, "copy%u", n++);
    (void)snprintf(dst, sizeof dst, "%s", world_path(&w, name));
    assert_int_equal(world_fetch_all(&w, 1, &a, uri, dst), GN_OK);
    assert_true(world_same(like, dst));
    assert_int_equal(world_listed(&w, 0, &a, &root), GN_OK);
    assert_string_equal(a.state, "shared");
    world_node_stop(&w, 1); /* what it has does not count */
    world_node_wipe(&w, 1);
    assert_int_equal(world_node_start(&w, 1, true), GN_OK);
}

static void a_touched_file_and_an_equal_one_in_its_place_are_served(void **state)
{
    const char *other = world_path(&w, "other");
    (void)state;
    world_file(src, 5000000, 1);
    share(src);
    assert_int_equal(utimensat(AT_FDCWD, src, (struct timespec[2]){{1, 0}, {1, 0}}, 0), 0);
    a.bytes = malloc(5000000);
    assert_non_null(a.bytes);
    assert_int_equal(world_read(&w, 0, &a, &root), GN_OK); /* waits until it is sure */
    assert_int_equal(a.len, 5000000);
    free(a.bytes);
    a.bytes = NULL;
    assert_served(src);
    world_file(other, 5000000, 1);
    assert_int_equal(rename(other, src), 0);
    assert_served(src);
}

static void a_file_that_is_touched_while_it_is_looked_at_is_looked_at_again(void **state)
{
    const char *file = in(src, "one");
    (void)state;
    assert_int_equal(mkdir(src, 0755), 0);
    world_file(file, UINT64_C(150) << 20U, 1);
    share(file);
    const struct gn_id id = root;
    share(src);
    assert_int_equal(world_unshare(&w, 0, &a, &id), GN_OK); /* it is known by its place in the folder alone */
    file = in(src, "one");
    assert_int_equal(utimensat(AT_FDCWD, file, (struct timespec[2]){{1, 0}, {1, 0}}, 0), 0);
    world_answer_init(&a);
    a.call.finish = world_plain;
    gn_files_api_file_open(w.nodes[0].files, &a.call,
                           &(struct gn_api_file_open){.root = id}); /* waits until it is sure */
    world_run_for(&w, 30);
    assert_int_equal(utimensat(AT_FDCWD, file, (struct timespec[2]){{2, 0}, {2, 0}}, 0), 0);
    assert_true(world_run(&w, &a.over));
    assert_int_equal(a.err, GN_OK);
}

static void a_file_that_is_touched_while_it_is_sent_arrives(void **state)
{
    (void)state;
    world_file(src, UINT64_C(48) << 20U, 1);
    share(src);
    assert_int_equal(world_fetch(&w, 1, &a, uri, dst), GN_OK);
    const uint64_t id = a.id;
    while (world_transfer(&w, 1, &a, id) == GN_OK && a.have < 1U << 20U)
        world_run_for(&w, 1);
    assert_string_equal(a.state, "fetching");
    assert_int_equal(utimensat(AT_FDCWD, src, (struct timespec[2]){{1, 0}, {1, 0}}, 0), 0);
    assert_int_equal(world_wait(&w, 1, &a, id), GN_OK);
    assert_true(world_same(src, dst));
}

static void of_two_equal_files_either_may_go(void **state)
{
    char second[1024];
    (void)state;
    (void)snprintf(second, sizeof second, "%s", world_path(&w, "second"));
    world_file(src, 100000, 1);
    world_file(second, 100000, 1);
    share(src);
    share(second);
    assert_int_equal(unlink(second), 0);
    assert_served(src);
    world_file(second, 100000, 1);
    share(second);
    world_node_stop(&w, 0); /* what else is known of the file outlives the node */
    assert_int_equal(unlink(second), 0);
    assert_int_equal(world_node_start(&w, 0, true), GN_OK);
    assert_int_equal(world_listed(&w, 0, &a, &root), GN_OK);
    (void)snprintf(uri, sizeof uri, "%s", a.link);
    assert_served(src);
}

static void a_file_of_a_removed_folder_is_served_from_another(void **state)
{
    char other[1024];
    struct gn_id gone;
    (void)state;
    (void)snprintf(other, sizeof other, "%s", world_path(&w, "other"));
    assert_int_equal(mkdir(src, 0755), 0);
    assert_int_equal(mkdir(other, 0755), 0);
    world_file(in(src, "caf\xe9"), 100000, 1);
    world_file(in(other, "same"), 100000, 1);
    world_file(in(other, "more"), 1000, 2);
    share(other);
    gone = root;
    share(src);
    char link[sizeof uri];
    (void)snprintf(link, sizeof link, "%s", uri);
    share(other); /* the index has the path of the latest */
    assert_int_equal(world_unshare(&w, 0, &a, &gone), GN_OK);
    world_remove(other);
    assert_int_equal(world_fetch_all(&w, 1, &a, link, dst), GN_OK);
    assert_true(world_same(in(src, "caf\xe9"), in(dst, "caf\xe9")));
}

static void a_disk_that_was_away_is_served_again(void **state)
{
    char away[1024];
    (void)state;
    (void)snprintf(away, sizeof away, "%s", world_path(&w, "away"));
    assert_int_equal(mkdir(src, 0755), 0);
    world_file(in(src, "one"), 100000, 1);
    share(src);
    assert_int_equal(rename(src, away), 0);
    assert_int_equal(world_fetch(&w, 1, &a, uri, dst), GN_OK);
    const uint64_t id = a.id;
    struct state_wait wait = {.w = &w, .node = 0, .root = &root, .want = "changed"};
    assert_true(world_run_until(&w, world_state_is, &wait));
    assert_int_equal(rename(away, src), 0);
    assert_int_equal(world_wait(&w, 1, &a, id), GN_OK);
    assert_true(world_same(in(src, "one"), in(dst, "one")));
    wait.want = "shared";
    assert_true(world_run_until(&w, world_state_is, &wait));
}

static void a_copy_that_was_fetched_is_served_when_the_first_is_gone(void **state)
{
    char copy[1024];
    (void)state;
    (void)snprintf(copy, sizeof copy, "%s", world_path(&w, "copy"));
    world_file(src, 100000, 1);
    share(src);
    assert_int_equal(world_fetch_all(&w, 0, &a, uri, copy), GN_OK);
    assert_int_equal(unlink(src), 0);
    assert_served(copy);
}

static bool is_let_go(void *data)
{
    char link[64], path[1100];
    (void)data;
    for (int fd = 0; fd < 1024; fd++) {
        (void)snprintf(link, sizeof link, "/proc/self/fd/%d", fd);
        const ssize_t n = readlink(link, path, sizeof path - 1U);
        path[n > 0 ? n : 0] = '\0';
        if (strncmp(path, src, strlen(src)) == 0)
            return false;
    }
    return true;
}

static void a_deleted_file_is_let_go(void **state)
{
    (void)state;
    world_file(src, 100000, 1);
    share(src);
    assert_int_equal(world_fetch_all(&w, 1, &a, uri, dst), GN_OK);
    assert_false(is_let_go(NULL)); /* the next range may be asked for at once */
    assert_int_equal(unlink(src), 0);
    assert_true(world_run_until(&w, is_let_go, NULL));
}

int main(void)
{
#define T(name) cmocka_unit_test_setup_teardown(name, start_two, end_all)
    const struct CMUnitTest tests[] = {
        T(what_vanishes_or_never_rests_is_left_out_and_told),
        T(a_touched_file_and_an_equal_one_in_its_place_are_served),
        T(a_file_that_is_touched_while_it_is_looked_at_is_looked_at_again),
        T(a_file_that_is_touched_while_it_is_sent_arrives),
        T(of_two_equal_files_either_may_go),
        T(a_file_of_a_removed_folder_is_served_from_another),
        T(a_disk_that_was_away_is_served_again),
        T(a_copy_that_was_fetched_is_served_when_the_first_is_gone),
        T(a_deleted_file_is_let_go),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
