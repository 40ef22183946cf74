/* tests/unit/overlay/test_folder_record.c - the batch format of synced folders, and the paths that records may name. */
#include "tests/support/gn_cmocka.h"

#include <string.h>

#include "base/hex.h"
#include "overlay/folder/engine.h"
#include "overlay/folder/path.h"
#include "overlay/folder/record.h"

static enum gn_err check(const char *path, const struct gn_folder_record *record)
{
    static uint8_t bytes[GN_FOLDER_BATCH_MAX];
    struct gn_writer w;
    gn_writer_init(&w, bytes, sizeof bytes);
    gn_folder_batch_write_header(&w, 1, 0, 1, GN_FOLDER_BATCH_RECORDS);
    gn_folder_batch_write_path(&w, path, "");
    gn_folder_record_write(&w, record);
    assert_false(w.overflow);
    return gn_folder_batch_check(gn_slice_of(bytes, w.len));
}

static void a_batch_has_the_documented_bytes(void **state)
{
    static const char hex[] = "01 0000000000000009 0000 0001 00 "
                              "0000 0001 64 02 0000 0000000000000007 0000000000000002 00000001 02 0000000000000005 "
                              "0001 0002 2f78 00 0001 0000000000000007 0000000000000001 ";
    uint8_t expected[128], bytes[128];
    size_t len = 0, field_len = 0;
    struct gn_folder_batch b;
    struct gn_writer w;
    (void)state;
    for (const char *p = hex; *p; p += 2U * field_len + 1U, len += field_len)
        assert_int_equal(gn_hex_decode(expected + len, sizeof expected - len, &field_len, p, strcspn(p, " ")), GN_OK);
    gn_writer_init(&w, bytes, sizeof bytes);
    gn_folder_batch_write_header(&w, 9, 0, 1, GN_FOLDER_BATCH_RECORDS);
    assert_int_equal(gn_folder_batch_open(&b, gn_slice_of(expected, len)), GN_OK);
    assert_true(gn_folder_batch_next(&b));
    assert_true(b.record.content.kind == GN_FOLDER_DIR && b.record.content.mode == GN_FOLDER_MODE_PRIVATE);
    assert_true(b.record.stamp.actor == 7 && b.record.stamp.counter == 2 && b.record.rank == 1);
    gn_folder_batch_write_path(&w, b.path, "");
    gn_folder_record_write(&w, &b.record);
    const size_t first_end = w.len;
    assert_true(gn_folder_batch_next(&b));
    assert_string_equal(b.path, "d/x");
    assert_true(b.record.content.kind == GN_FOLDER_ABSENT && gn_folder_vector_at(b.record.replaces, 0).counter == 1);
    gn_folder_batch_write_path(&w, b.path, "d");
    gn_folder_record_write(&w, &b.record);
    assert_false(gn_folder_batch_next(&b));
    assert_int_equal(w.len, len);
    assert_memory_equal(bytes, expected, len);
    for (size_t cut = 0; cut <= len; cut++) {
        const bool whole = cut == first_end || cut == len;
        assert_int_equal(gn_folder_batch_check(gn_slice_of(bytes, cut)), whole ? GN_OK : GN_E_MALFORMED);
    }
    bytes[0] = 3;
    assert_int_equal(gn_folder_batch_check(gn_slice_of(bytes, len)), GN_E_VERSION);
}

static void only_format_2_has_protected_paths(void **state)
{
    const struct gn_folder_record dir = {.content = {.kind = GN_FOLDER_DIR, .mode = GN_FOLDER_MODE_PROTECTED},
                                         .stamp = {1, 1}};
    uint8_t bytes[128];
    struct gn_writer w;
    (void)state;
    gn_writer_init(&w, bytes, sizeof bytes);
    gn_folder_batch_write_header(&w, 9, 0, 1, GN_FOLDER_BATCH_PROTECTED_RECORDS);
    gn_folder_batch_write_path(&w, "d", "");
    gn_folder_record_write(&w, &dir);
    uint8_t *mode = bytes + w.len - 9U;
    assert_true(bytes[0] == 2 && *mode == 4);
    for (bytes[0] = 1; bytes[0] <= 2; bytes[0]++) {
        for (*mode = 0; *mode < 16; ++*mode) {
            const bool is_valid = *mode == 0 || *mode == 2 || (*mode == 4 && bytes[0] == 2);
            assert_int_equal(gn_folder_batch_check(gn_slice_of(bytes, w.len)), is_valid ? GN_OK : GN_E_MALFORMED);
        }
    }
}

static void paths_that_leave_the_tree_or_name_the_engines_files_are_refused(void **state)
{
    static const char *const refused[] = {"",
                                          "/a",
                                          "a/",
                                          "a//b",
                                          ".",
                                          "a/./b",
                                          "..",
                                          "a/../b",
                                          ".ghostnet",
                                          ".ghostnet/id",
                                          "a/.ghostnet",
                                          ".GHOSTNET/id",
                                          ".ghostnet. ",
                                          ".ghostnet:x",
                                          "GHOSTN~1",
                                          ".gho\xc5\xbftnet",
                                          ".gho\xef\xac\x86net",
                                          ".ghost\xe2\x80\x8cnet"};
    static const char *const accepted[] = {"a", "...", "..a", ".ghostnetignore", "ghostnet", "a b/\n\xff"};
    const struct gn_folder_record dir = {.content = {.kind = GN_FOLDER_DIR}, .stamp = {1, 1}};
    char path[GN_FOLDER_PATH_MAX + 2U] = "";
    (void)state;
    for (size_t i = 0; i < sizeof refused / sizeof refused[0]; i++)
        assert_int_equal(check(refused[i], &dir), GN_E_MALFORMED);
    for (size_t i = 0; i < sizeof accepted / sizeof accepted[0]; i++)
        assert_int_equal(check(accepted[i], &dir), GN_OK);
    memset(path, 'a', GN_FOLDER_NAME_MAX);
    assert_int_equal(check(path, &dir), GN_OK);
    path[GN_FOLDER_NAME_MAX] = 'a';
    assert_int_equal(check(path, &dir), GN_E_MALFORMED);
    for (size_t i = 0; i < GN_FOLDER_PATH_MAX; i++)
        path[i] = i % 100U == 50U ? '/' : 'a';
    assert_int_equal(check(path, &dir), GN_OK);
    path[GN_FOLDER_PATH_MAX] = 'a';
    assert_int_equal(check(path, &dir), GN_E_MALFORMED);
}

static void records_that_contradict_themselves_are_refused(void **state)
{
    static const uint8_t stamp[GN_FOLDER_STAMP_LEN] = {[7] = 1, [15] = 1};
    const struct gn_folder_record refused[] = {
        {.rank = 0}, /* A removal that replaces nothing. */
        {.content = {.kind = GN_FOLDER_DIR}, .stamp = {0, 1}},
        {.content = {.kind = GN_FOLDER_DIR}, .stamp = {1, 1}, .replaces = {stamp, 1}},
        {.content = {.kind = GN_FOLDER_DIR, .mode = GN_FOLDER_MODE_EXEC}, .stamp = {1, 1}},
        {.content = {.kind = GN_FOLDER_SPECIAL}, .stamp = {1, 1}},
        {.content = {.kind = GN_FOLDER_FILE, .mode = 4}, .stamp = {1, 1}},
        {.content = {.kind = GN_FOLDER_FILE, .length = 1}, .stamp = {1, 1}},
        {.content = {.kind = GN_FOLDER_FILE, .root = {{1}}}, .stamp = {1, 1}},
        {.content = {.kind = GN_FOLDER_FILE, .length = GN_FOLDER_LENGTH_MAX + 1U, .root = {{1}}}, .stamp = {1, 1}},
        {.content = {.kind = GN_FOLDER_SYMLINK}, .stamp = {1, 1}, .target = {stamp, 0}},
        {.content = {.kind = GN_FOLDER_SYMLINK}, .stamp = {1, 1}, .target = {stamp, 8}},
    };
    (void)state;
    for (size_t i = 0; i < sizeof refused / sizeof refused[0]; i++)
        assert_int_equal(check("a", &refused[i]), GN_E_MALFORMED);
    assert_int_equal(check("a", &(struct gn_folder_record){.replaces = {stamp, 1}}), GN_OK);
}

static void conflict_names_keep_the_extension_and_fit_the_limits(void **state)
{
    const struct gn_folder_conflict c = {.mtime_ns = INT64_C(1709251199) * 1000000000, .actor = 0x1abcd, .counter = 31};
    char path[GN_FOLDER_PATH_MAX + 1U] = "", out[GN_FOLDER_PATH_MAX + 1U];
    (void)state;
    assert_true(gn_folder_path_conflict(out, "d.e/report.txt", &c, 0));
    assert_string_equal(out, "d.e/report.conflict-aaaaaaaa-20240229-abcd1f.txt");
    assert_true(gn_folder_path_conflict(out, ".profile", &c, 1));
    assert_string_equal(out, ".profile.conflict-aaaaaaaa-20240229-abcd1f-2");
    for (size_t i = 0; i < 254U; i += 2U)
        memcpy(path + i, "\xc3\xa9", 2);
    assert_true(gn_folder_path_conflict(out, path, &c, 0));
    assert_int_equal(strlen(out), 254); /* A character is not split. */
    for (size_t i = 0; i < GN_FOLDER_PATH_MAX; i++)
        path[i] = i % 100U == 50U ? '/' : 'a';
    assert_true(gn_folder_path_conflict(out, path, &c, 0));
    assert_int_equal(strlen(out), GN_FOLDER_PATH_MAX);
    path[GN_FOLDER_PATH_MAX - 5U] = '/';
    assert_false(gn_folder_path_conflict(out, path, &c, 0));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_batch_has_the_documented_bytes),
        cmocka_unit_test(only_format_2_has_protected_paths),
        cmocka_unit_test(paths_that_leave_the_tree_or_name_the_engines_files_are_refused),
        cmocka_unit_test(records_that_contradict_themselves_are_refused),
        cmocka_unit_test(conflict_names_keep_the_extension_and_fit_the_limits),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
