/* tests/unit/storage/test_folder.c - the tree and the database of a synced folder. */
#include <errno.h>
#include <sys/syscall.h>

#include "base/check.h"
#include "storage/folder/lmdb_folder.h"
#include "storage/folder/os_tree.h"
#include "storage/store/lmdb_env.h"
#include "tests/support/blocked_call.h"
#include "tests/unit/storage/fixtures.h"

static void check_confinement(void)
{
    struct temp_dir dir;
    struct stat st;
    char root[512], path[512];
    bool is_mount = false;
    int fd = -1;
    temp_dir_make(&dir);
    assert_int_equal(mkdir(temp_dir_join(&dir, root, "root"), 0700), 0);
    assert_int_equal(mkdir(temp_dir_join(&dir, path, "root/d"), 0700), 0);
    write_file(temp_dir_join(&dir, path, "outside"), "x", 1);
    write_file(temp_dir_join(&dir, path, "root/d/a"), "a", 1);
    write_file(temp_dir_join(&dir, path, "root/b"), "bb", 2);
    assert_int_equal(symlink("..", temp_dir_join(&dir, path, "root/up")), 0);
    assert_int_equal(symlink("d", temp_dir_join(&dir, path, "root/in")), 0);
    struct gn_os_tree tree = {.root = root, .fd = -1};
    assert_int_equal(gn_os_tree_stat(&tree, &st, &is_mount, "b"), GN_E_UNREACHABLE);
    assert_int_equal(gn_os_tree_attach(&tree), GN_OK);

    assert_int_equal(gn_os_tree_stat(&tree, &st, &is_mount, "up/outside"), GN_E_NOT_FOUND);
    assert_int_equal(gn_os_tree_stat(&tree, &st, &is_mount, "in/a"), GN_E_NOT_FOUND);
    assert_int_equal(gn_os_tree_stat(&tree, &st, &is_mount, "../outside"), GN_E_REFUSED);
    assert_int_equal(gn_os_tree_stat(&tree, &st, &is_mount, ".."), GN_E_REFUSED);
    assert_int_equal(gn_os_tree_open(&tree, &fd, "up", O_RDONLY), GN_E_INVALID);
    assert_int_equal(gn_os_tree_open(&tree, &fd, "in", O_RDONLY | O_DIRECTORY), GN_E_NOT_FOUND);
    assert_int_equal(gn_os_tree_rename(&tree, "b", "up/b"), GN_E_NOT_FOUND);
    assert_int_equal(gn_os_tree_replace(&tree, "b", "d/a"), GN_E_INVALID); /* "d/a" is a user's file. */
    assert_int_equal(gn_os_tree_rename(&tree, "b", "d/a"), GN_E_EXISTS);
    assert_int_equal(gn_os_tree_rename(&tree, "b", "d/b"), GN_OK);
    assert_int_equal(gn_os_tree_stat(&tree, &st, &is_mount, "d/b"), GN_OK);
    assert_true(st.st_size == 2 && !is_mount);
    assert_int_equal(gn_os_tree_sync(&tree, (const char *[]){"in/gone"}, 1), GN_OK);

    assert_false(gn_os_tree_was_replaced(&tree));
    assert_int_equal(rename(root, temp_dir_join(&dir, path, "moved")), 0);
    assert_true(gn_os_tree_was_replaced(&tree));
    assert_int_equal(gn_os_tree_attach(&tree), GN_E_NOT_FOUND);
    assert_false(gn_os_tree_was_replaced(&tree));
    temp_dir_remove(&dir);
}

static void no_path_leads_through_a_symbolic_link(void **state)
{
    (void)state;
    check_confinement();
    if (!gn_blocked_call_add(SYS_openat2, ENOSYS))
        skip();
    check_confinement();
}

static void assert_committed(struct gn_lmdb_folder *db, const char *wanted)
{
    struct gn_slice key, value;
    gn_lmdb_folder_lock(db);
    assert_int_equal(gn_lmdb_folder_seek_locked(db, gn_slice_str("a"), &key, &value), GN_OK);
    assert_true(gn_slice_eq(key, gn_slice_str("key")) && gn_slice_eq(value, gn_slice_str(wanted)));
    gn_lmdb_folder_unlock(db);
}

static void the_reader_sees_only_the_last_commit(void **state)
{
    struct gn_lmdb_folder *db = NULL;
    struct temp_dir dir;
    struct gn_slice value;
    char path[512], why[GN_LMDB_STORE_WHY_MAX];
    const struct gn_slice key = gn_slice_str("key");
    (void)state;
    temp_dir_make(&dir);
    assert_int_equal(gn_lmdb_folder_open(&db, why, gn_alloc_default(), temp_dir_join(&dir, path, "db")), GN_OK);
    assert_int_equal(gn_lmdb_folder_put(db, key, gn_slice_str("one")), GN_OK);
    assert_int_equal(gn_lmdb_folder_commit(db), GN_OK);
    assert_int_equal(gn_lmdb_folder_put(db, key, gn_slice_str("two")), GN_OK);
    assert_int_equal(gn_lmdb_folder_get(db, key, &value), GN_OK);
    assert_true(gn_slice_eq(value, gn_slice_str("two")));
    assert_committed(db, "one");
    assert_int_equal(gn_lmdb_folder_commit(db), GN_OK);
    gn_lmdb_folder_trim(db);
    assert_committed(db, "two");
    assert_int_equal(gn_lmdb_folder_del(db, key), GN_OK);
    gn_lmdb_folder_abort(db);
    gn_lmdb_folder_close(db);
    assert_int_equal(gn_lmdb_folder_open(&db, why, gn_alloc_default(), path), GN_OK);
    assert_committed(db, "two");
    gn_lmdb_folder_close(db);
    assert_int_equal(gn_lmdb_folder_remove(path), GN_OK);
    assert_int_not_equal(access(path, F_OK), 0);
    temp_dir_remove(&dir);
}

static void a_database_of_a_newer_format_is_refused(void **state)
{
    static const char *const tables[] = {"meta", "rows"};
    const struct gn_lmdb_schema newer = {
        .format = "ghostnet folder", .version = GN_LMDB_FOLDER_FORMAT + 1U, .tables = tables, .tables_len = 2};
    struct gn_lmdb_folder *db = NULL;
    struct gn_lmdb_env env;
    struct temp_dir dir;
    char why[GN_LMDB_STORE_WHY_MAX];
    (void)state;
    temp_dir_make(&dir);
    assert_int_equal(
        gn_lmdb_env_open(&env, gn_alloc_default(), &(struct gn_lmdb_store_options){.path = dir.path}, &newer), GN_OK);
    gn_lmdb_env_close(&env);
    assert_int_equal(gn_lmdb_folder_open(&db, why, gn_alloc_default(), dir.path), GN_E_VERSION);
    assert_null(db);
    temp_dir_remove(&dir);
}

static struct gn_lmdb_folder *open_db(const struct temp_dir *dir)
{
    struct gn_lmdb_folder *db = NULL;
    char why[GN_LMDB_STORE_WHY_MAX];
    assert_int_equal(gn_lmdb_folder_open(&db, why, gn_alloc_default(), dir->path), GN_OK);
    return db;
}

static bool has_row(struct gn_lmdb_folder *db, const char *key, const char *text)
{
    struct gn_slice value;
    return gn_lmdb_folder_get(db, gn_slice_str(key), &value) == GN_OK && gn_slice_eq(value, gn_slice_str(text));
}

static void a_damaged_row_is_never_read_and_is_corrected_or_dropped(void **state)
{
    static const char *const damage[] = {"oametext", "lametext", "nametexu", "nameXXXX"};
    static char file[1U << 16U];
    (void)state;
    for (size_t i = 0; i < GN_ARRAY_LEN(damage); i++) {
        const bool is_lost = i == 3U;
        struct temp_dir dir;
        struct gn_slice value;
        char path[512];
        temp_dir_make(&dir);
        struct gn_lmdb_folder *db = open_db(&dir);
        assert_int_equal(gn_lmdb_folder_put(db, gn_slice_str("name"), gn_slice_str("text")), GN_OK);
        assert_int_equal(gn_lmdb_folder_put(db, gn_slice_str("z"), gn_slice_str("intact")), GN_OK);
        assert_int_equal(gn_lmdb_folder_commit(db), GN_OK);
        const int fd = open(temp_dir_join(&dir, path, "data.mdb"), O_RDWR | O_CLOEXEC);
        assert_true(read(fd, file, sizeof file) > 0);
        const char *row = memmem(file, sizeof file, "nametext", 8);
        assert_non_null(row);
        assert_int_equal(pwrite(fd, damage[i], 8, row - file), 8);
        assert_int_equal(close(fd), 0);
        assert_int_equal(gn_lmdb_folder_get(db, gn_slice_str("name"), &value), GN_E_CORRUPT);
        assert_true(gn_lmdb_folder_is_damaged(db));
        gn_lmdb_folder_close(db);
        db = open_db(&dir);
        assert_true(gn_lmdb_folder_was_repaired(db) && has_row(db, "z", "intact"));
        assert_true(has_row(db, "name", "text") == !is_lost && has_row(db, "\xff", "") == is_lost);
        gn_lmdb_folder_close(db);
        temp_dir_remove(&dir);
    }
}

static void a_database_of_format_1_keeps_its_rows(void **state)
{
    static const char *const tables[] = {"meta", "rows"};
    const struct gn_lmdb_schema old = {.format = "ghostnet folder", .version = 1, .tables = tables, .tables_len = 2};
    MDB_val key = gn_lmdb_env_val("name", 4), value = gn_lmdb_env_val("text", 4);
    struct gn_lmdb_env env;
    struct temp_dir dir;
    (void)state;
    temp_dir_make(&dir);
    assert_int_equal(
        gn_lmdb_env_open(&env, gn_alloc_default(), &(struct gn_lmdb_store_options){.path = dir.path}, &old), GN_OK);
    assert_int_equal(gn_lmdb_env_begin(&env, false), GN_OK);
    assert_int_equal(mdb_put(env.write, env.tables[1], &key, &value, 0), 0);
    assert_int_equal(gn_lmdb_env_commit(&env), GN_OK);
    gn_lmdb_env_close(&env);
    struct gn_lmdb_folder *db = open_db(&dir);
    assert_true(has_row(db, "name", "text") && !has_row(db, "\xff", "") && !gn_lmdb_folder_was_repaired(db));
    gn_lmdb_folder_close(db);
    temp_dir_remove(&dir);
}

static void rows_survive_the_trim_after_a_large_commit(void **state)
{
    static const uint8_t large[256U << 10U];
    struct gn_lmdb_folder *db = NULL;
    struct temp_dir dir;
    char path[512], why[GN_LMDB_STORE_WHY_MAX];
    (void)state;
    temp_dir_make(&dir);
    assert_int_equal(gn_lmdb_folder_open(&db, why, gn_alloc_default(), temp_dir_join(&dir, path, "db")), GN_OK);
    for (const char *text = "abc"; *text; text++) {
        assert_int_equal(gn_lmdb_folder_put(db, gn_slice_str("key"), gn_slice_str(text)), GN_OK);
        assert_int_equal(gn_lmdb_folder_put(db, gn_slice_str("large"), gn_slice_of(large, sizeof large)), GN_OK);
        assert_int_equal(gn_lmdb_folder_commit(db), GN_OK);
        gn_lmdb_folder_trim(db);
        assert_committed(db, text);
    }
    gn_lmdb_folder_close(db);
    temp_dir_remove(&dir);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(no_path_leads_through_a_symbolic_link),
        cmocka_unit_test(the_reader_sees_only_the_last_commit),
        cmocka_unit_test(rows_survive_the_trim_after_a_large_commit),
        cmocka_unit_test(a_database_of_a_newer_format_is_refused),
        cmocka_unit_test(a_damaged_row_is_never_read_and_is_corrected_or_dropped),
        cmocka_unit_test(a_database_of_format_1_keeps_its_rows),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
