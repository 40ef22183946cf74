/* tests/unit/overlay/test_files_rename.c - the paths that a patch may pair, and the samples that place its windows. */
#include <stdlib.h>

#include "overlay/files/rename.h"
#include "overlay/files/samples.h"
#include "tests/support/gn_cmocka.h"

static struct gn_manifest_entry file_at(const char *path, uint64_t length)
{
    return (struct gn_manifest_entry){.path = gn_slice_str(path), .length = length};
}

static bool resembles(const char *removed, const char *added)
{
    struct gn_renames r = {.alloc = gn_alloc_default()};
    const struct gn_manifest_entry old_file = file_at(removed, 5), new_file = file_at(added, 6);
    size_t handle = 0;
    assert_int_equal(gn_renames_add(&r, &old_file, 7), GN_OK);
    gn_renames_sort(&r);
    const bool is_found = gn_renames_find(&r, &handle, &new_file);
    gn_renames_fini(&r);
    return is_found && handle == 7;
}

static void paths_resemble_each_other_only_if_one_number_or_hash_differs(void **state)
{
    static const struct {
        const char *a, *b;
        bool resemble;
    } rows[] = {
        {"main.3fa9c1d2.js", "main.b07e55aa.js", true},
        {"main.12345678.js", "main.abcdefab.js", true},
        {"chunks/dep-BWSbWtLw.js", "chunks/dep-CB_7IfJ-.js", true},
        {"index-a1B2c3D4.js.map", "index--x9Yk2Qw.js.map", true},
        {"chunk-5XJQ2ZLM.js", "chunk-AB3CDEFG.js", true},
        {"static/12.0a1b2c3d4e5f6a7b.js", "static/12.ffe0d1c2b3a49586.js", true},
        {"app-5.4.9/lib/es2015.js", "app-5.10.0/lib/es2015.js", true},
        {"libssl.so.3", "libssl.so.3.1", true},
        {"v1/a", "v2/a", true},
        {"app-20240101.tar", "app-20240102.tar", true},
        {"app-1/main.3fa9c1d2.js", "app-2/main.b07e55aa.js", false},
        {"a/main.3fa9c1d2.js", "b/main.b07e55aa.js", false},
        {"main.3fa9c1d2.js", "main.b07e55aa.ts", false},
        {"main.3fa9c1d2.js", "main.b07e55aa0.js", false},
        {"db-password.txt", "db-template.txt", false},
        {"server01.key", "client01.key", false},
        {"prod2024.env", "test2024.env", false},
        {"ProdKeys.json", "TestKeys.json", false},
        {"PASSWORD.txt", "EXAMPLES.txt", false},
        {"AWS_PROD.env", "AWS_TEST.env", false},
        {"decade.txt", "facade.txt", false},
        {"id.key", "id2.key", false},
        {".env", ".env.example", false},
    };
    (void)state;
    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
        if (resembles(rows[i].a, rows[i].b) != rows[i].resemble || resembles(rows[i].b, rows[i].a) != rows[i].resemble)
            fail_msg("wrong result for %s and %s", rows[i].a, rows[i].b);
    }
}

static void the_file_of_the_nearest_length_is_chosen(void **state)
{
    static const char *const paths[] = {"d-aaaaaaa1.js", "d-aaaaaaa2.js", "d-aaaaaaa3.js", "e-aaaaaaa4.js"};
    static const uint64_t lengths[] = {9000, 100, 500, 301}, wanted[][2] = {{1, 1}, {299, 1}, {301, 2}, {99999, 0}};
    struct gn_renames r = {.alloc = gn_alloc_default()};
    (void)state;
    for (size_t i = 0; i < 4U; i++) {
        const struct gn_manifest_entry e = file_at(paths[i], lengths[i]);
        assert_int_equal(gn_renames_add(&r, &e, i), GN_OK);
    }
    gn_renames_sort(&r);
    for (size_t i = 0; i < 4U; i++) {
        const struct gn_manifest_entry e = file_at("d-bbbbbbb5.js", wanted[i][0]);
        size_t handle = SIZE_MAX;
        assert_true(gn_renames_find(&r, &handle, &e));
        assert_int_equal(handle, wanted[i][1]);
    }
    gn_renames_fini(&r);
}

static void samples_find_moved_data_but_not_repeated_data(void **state)
{
    enum { PART = 200000, MOVED = 54321 };
    static uint8_t file[3 * PART];
    struct gn_sample_match matches[64];
    uint64_t x = 1;
    (void)state;
    for (size_t i = 0; i < sizeof file; i++) {
        x = x * UINT64_C(6364136223846793005) + 1U;
        file[i] = i < sizeof file - PART ? (uint8_t)(x >> 56U) : file[i - PART];
    }
    struct gn_samples *s = gn_samples_new(gn_alloc_default(), sizeof file);
    assert_non_null(s);
    for (size_t at = 0; at < sizeof file; at += 100U)
        gn_samples_add(s, gn_slice_of(file + at, 100));
    const size_t len = gn_samples_match(s, matches, 64, gn_slice_of(file + MOVED, PART - MOVED));
    assert_in_range(len, 20, 63);
    for (size_t i = 0; i < len; i++)
        assert_int_equal(matches[i].start, MOVED);
    assert_int_equal(gn_samples_match(s, matches, 3, gn_slice_of(file, PART)), 3);
    assert_int_equal(gn_samples_match(s, matches, 64, gn_slice_of(file + PART + 64, PART - 64)), 0);
    gn_samples_free(s);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(paths_resemble_each_other_only_if_one_number_or_hash_differs),
        cmocka_unit_test(the_file_of_the_nearest_length_is_chosen),
        cmocka_unit_test(samples_find_moved_data_but_not_repeated_data),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
