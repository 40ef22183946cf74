/* tests/unit/node/test_folder_worker.c - the start of a folder's thread, if that thread runs before the event loop. */
#include "tests/support/gn_cmocka.h"

#include <unistd.h>

#include "base/os_file.h"
#include "node/folders/worker.h"
#include "overlay/folder/path.h"
#include "tests/unit/storage/fixtures.h"

struct fixture {
    uv_loop_t loop;
    struct gn_folders_worker *worker;
    struct temp_dir dir;
    char root[512], db_path[512], marker[512];
};

static void on_wake(void *data)
{
    uv_stop(&((struct fixture *)data)->loop);
}

static void on_ended(void *data, enum gn_err err, const char *why)
{
    (void)why;
    assert_int_equal(err, GN_OK);
    ((struct fixture *)data)->worker = NULL;
}

/* Returns true if the worker is still starting after its next report. */
static bool await_report(struct fixture *f)
{
    struct gn_folders_worker_view view;
    (void)uv_run(&f->loop, UV_RUN_DEFAULT);
    assert_non_null(f->worker);
    gn_folders_worker_view(f->worker, &view);
    return view.is_starting;
}

static void start_worker(struct fixture *f, bool is_new, bool joined)
{
    temp_dir_make(&f->dir);
    (void)temp_dir_join(&f->dir, f->root, "root");
    (void)temp_dir_join(&f->dir, f->db_path, "db");
    (void)temp_dir_join(&f->dir, f->marker, "root/" GN_FOLDER_MARKER);
    assert_int_equal(gn_os_file_mkdirs(f->root, 0700), GN_OK);
    assert_int_equal(gn_os_file_mkdirs(f->db_path, 0700), GN_OK);
    assert_int_equal(uv_loop_init(&f->loop), 0);
    const struct gn_folders_driver_config config = {.root = f->root,
                                                    .db_path = f->db_path,
                                                    .folder = {{1}},
                                                    .member = {{2}},
                                                    .writable = true,
                                                    .is_new = is_new,
                                                    .joined = joined};
    const struct gn_folders_worker_owner owner = {.wake = on_wake, .ended = on_ended, .data = f};
    assert_int_equal(gn_folders_worker_start(&f->worker, &f->loop, &config, &owner), GN_OK);
}

static void end_worker(struct fixture *f)
{
    gn_folders_worker_stop(f->worker);
    while (f->worker)
        (void)uv_run(&f->loop, UV_RUN_DEFAULT);
    assert_int_equal(uv_loop_close(&f->loop), 0);
    temp_dir_remove(&f->dir);
}

static void a_created_folder_is_starting_until_its_marker_exists(void **state)
{
    struct fixture f;
    (void)state;
    start_worker(&f, true, false);
    assert_true(await_report(&f));
    assert_int_not_equal(access(f.marker, F_OK), 0);
    assert_true(gn_folders_worker_notify(f.worker, GN_FOLDERS_LOADED, 0));
    while (await_report(&f))
        continue;
    assert_int_equal(access(f.marker, F_OK), 0);
    end_worker(&f);
}

static void a_joined_or_stored_folder_starts_before_its_index_is_loaded(void **state)
{
    struct fixture f;
    (void)state;
    start_worker(&f, true, true);
    assert_false(await_report(&f));
    end_worker(&f);
    start_worker(&f, false, false);
    assert_false(await_report(&f));
    end_worker(&f);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(a_created_folder_is_starting_until_its_marker_exists),
                                       cmocka_unit_test(a_joined_or_stored_folder_starts_before_its_index_is_loaded)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
