/* tests/unit/overlay/test_folder_ignore.c - ignore rules match the same paths as in git. */
#include "tests/support/gn_cmocka.h"

#include <string.h>

#include "overlay/folder/scan/ignore.h"

/* A path that ends with a slash is a directory. */
static bool ignores(const char *rules, const char *path)
{
    const bool is_dir = path[strlen(path) - 1U] == '/';
    const struct gn_slice name = gn_slice_of(path, strlen(path) - (is_dir ? 1U : 0U));
    struct gn_folder_ignore parsed = {0};
    assert_int_equal(gn_folder_ignore_parse(&parsed, &(struct gn_plain_error){0}, NULL, gn_slice_str(rules)), GN_OK);
    bool ignored = gn_folder_ignore_judge(&parsed, name, is_dir) == GN_FOLDER_IGNORED;
    for (size_t i = 0; i < name.len; i++)
        ignored |= path[i] == '/' && gn_folder_ignore_judge(&parsed, gn_slice_of(path, i), true) == GN_FOLDER_IGNORED;
    gn_folder_ignore_fini(&parsed, NULL);
    assert_int_equal(gn_folder_ignore_match(gn_slice_str(rules), name, is_dir), ignored);
    return ignored;
}

static void each_kind_of_pattern_matches_one_path_and_not_another(void **state)
{
    static const struct {
        const char *rules, *ignored, *kept;
    } cases[] = {
        {"a", "d/a/x", "d/ab"},
        {"*.o", "d/.o", "d/x.ox"},
        {"/a", "a", "d/a"},
        {"d/a", "d/a/x", "e/d/a"},
        {"d/", "e/d/", "e/d"},
        {"d/*.c", "d/x.c", "d/e/x.c"},
        {"a?c", "abc", "a/c"},
        {"**/d/a", "x/d/y/d/a", "x/d/y/a"},
        {"d/**", "d/e/x", "d/"},
        {"a/**/b", "a/b", "a/xb"},
        {"a/**/b", "a/x/y/b", "x/a/b"},
        {"d/a**b", "d/axb", "d/a/b"},
        {"[a-c]x", "bx", "dx"},
        {"[!a-c]x", "dx", "bx"},
        {"[]-]", "]", "a"},
        {"[[:digit:]x]", "7", "a"},
        {"[a\nb", "b", "[a"},
        {"*.o\n!keep.o", "x.o", "keep.o"},
        {"!keep.o\nk*.o", "keep.o", "x.o"},
        {"d/\n!d/x", "d/x", "x"},
        {"/*\n!/d\n/d/*\n!/d/e", "d/f", "d/e/x"},
        {"#a\n\\#b", "#b", "#a"},
        {"\\!a\\*", "!a*", "!ab"},
        {"a  \r\n", "a", "a "},
        {"a\\ ", "a ", "a"},
        {"\xef\xbb\xbfx\n/\n!\n", "x", "X"},
    };
    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        if (!ignores(cases[i].rules, cases[i].ignored) || ignores(cases[i].rules, cases[i].kept))
            fail_msg("the rules '%s' must ignore '%s' and keep '%s'", cases[i].rules, cases[i].ignored, cases[i].kept);
    }
}

/* A recursive matcher would not finish these patterns. */
static void many_wildcards_do_not_cause_backtracking(void **state)
{
    char rules[400] = "", path[400] = "";
    (void)state;
    for (size_t i = 0; i < 60U; i++)
        memcpy(rules + 2U * i, "*a", 2);
    rules[120] = 'b';
    memset(path, 'a', 255);
    assert_false(ignores(rules, path));
    for (size_t i = 0; i < 60U; i++)
        memcpy(rules + 5U * i, "**/a/", 5);
    rules[300] = 'b';
    for (size_t i = 1; i < 254U; i += 2U)
        path[i] = '/';
    assert_false(ignores(rules, path));
}

static void utf16_is_read_and_other_binary_data_is_refused(void **state)
{
    static const char little[] = "\xff\xfek\0\r\0\n\0", big[] = "\xfe\xff\0k", mixed[] = "abcd\nk\0\n\0";
    const struct gn_slice files[] = {gn_slice_of(little, sizeof little - 1U), gn_slice_of(big, sizeof big - 1U),
                                     gn_slice_of(mixed, sizeof mixed - 1U)};
    (void)state;
    for (size_t i = 0; i < 3U; i++) {
        struct gn_folder_ignore parsed = {0};
        assert_int_equal(gn_folder_ignore_parse(&parsed, &(struct gn_plain_error){0}, NULL, files[i]),
                         i < 2U ? GN_OK : GN_E_MALFORMED);
        assert_true(i == 2U || gn_folder_ignore_judge(&parsed, gn_slice_str("k"), false) == GN_FOLDER_IGNORED);
        gn_folder_ignore_fini(&parsed, NULL);
    }
}

static void a_carriage_return_ends_a_line_unless_it_names_the_icon_file(void **state)
{
    (void)state;
    assert_true(ignores("Icon\r\r\n", "Icon\r"));
    assert_false(ignores("Icon\r\r\n", "Icon"));
    assert_false(ignores("**/Icon\r\r\n", "ui/Icon"));
    assert_true(ignores(".env\r\r\nkeys/\r\r\n", ".env"));
    assert_true(ignores(".env\r\r\nkeys/\r\r\n", "keys/a"));
    assert_true(ignores("MyIcon\r\r\r\n", "MyIcon"));
    assert_true(ignores("Icon[\r]\n", "Icon\r"));
    assert_false(ignores("Icon[\r]\n", "Icon"));
    assert_true(ignores("a\rb\r\rc\r\r", "b"));
    assert_true(ignores("a\rb\r\rc\r\r", "c"));
    assert_true(ignores("a\rb\rappended\n", "b"));
    assert_true(ignores("a\r\n\xef\xbb\xbfsecond\r\n", "second"));
}

static void patterns_without_the_intended_effect_are_counted(void **state)
{
    static const char *const files[] = {
        "(?d)a\n!(?i)a\n#include x\n./a\na//b\n[a\nd\\key\n*.{a,b}\na # b\n a\n/\n"
        "key\xc2\xa0\n\xe3\x80\x80key\ncaf\xe9",
        "# a\n\\#a\n[Bb]in/\n!/a/**/b\na\\ b\n\\[a\n.a\n{x}\n"
        "key\r\r\nIcon\r\r\nIcon[\r]\n#include the models\n!*.svg # wanted\n# caf\xe9\nx\xc2\xa0y"};
    (void)state;
    for (size_t i = 0; i < 2U; i++) {
        struct gn_folder_ignore parsed = {0};
        assert_int_equal(gn_folder_ignore_parse(&parsed, &(struct gn_plain_error){0}, NULL, gn_slice_str(files[i])),
                         GN_OK);
        assert_int_equal(gn_folder_ignore_faults(&parsed, 100, NULL, NULL), i ? 0 : 14);
        gn_folder_ignore_fini(&parsed, NULL);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_kind_of_pattern_matches_one_path_and_not_another),
        cmocka_unit_test(many_wildcards_do_not_cause_backtracking),
        cmocka_unit_test(utf16_is_read_and_other_binary_data_is_refused),
        cmocka_unit_test(a_carriage_return_ends_a_line_unless_it_names_the_icon_file),
        cmocka_unit_test(patterns_without_the_intended_effect_are_counted),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
