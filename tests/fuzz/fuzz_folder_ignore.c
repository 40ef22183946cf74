/* tests/fuzz/fuzz_folder_ignore.c - any text is a valid set of ignore rules. The first line of the input is the path.
 */
#include <string.h>

#include "base/check.h"
#include "overlay/folder/scan/ignore.h"
#include "tests/support/fuzz.h"

/* A line that is written again is read as the same line. */
static void check_lines(struct gn_slice text)
{
    while (text.len > 0) {
        struct gn_buffer copy = {0};
        const struct gn_slice line = gn_folder_ignore_next_line(&text);
        const bool has_second_mark = line.len >= 3U && memcmp(line.data, "\xef\xbb\xbf", 3) == 0;
        if (!has_second_mark && gn_folder_ignore_append_line(&copy, NULL, line)) {
            struct gn_slice rest = gn_slice_of(copy.data, copy.len);
            GN_CHECK(gn_slice_eq(gn_folder_ignore_next_line(&rest), line) && rest.len == 0);
        }
        gn_buffer_fini(&copy, NULL);
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    const uint8_t *end = size > 0 ? memchr(data, '\n', size < 256U ? size : 256U) : NULL;
    if (!end)
        return 0;
    const struct gn_slice path = gn_slice_of(data, (size_t)(end - data));
    const struct gn_slice rules = gn_slice_of(end + 1, size - path.len - 1U);
    const bool is_dir = size % 2U == 0, matches = gn_folder_ignore_match(rules, path, is_dir);
    struct gn_folder_ignore parsed = {0};
    if (gn_folder_ignore_parse(&parsed, &(struct gn_plain_error){0}, NULL, rules) == GN_OK) {
        bool ignored = gn_folder_ignore_judge(&parsed, path, is_dir) == GN_FOLDER_IGNORED;
        for (size_t i = 0; i < path.len; i++)
            ignored |= path.data[i] == '/' &&
                       gn_folder_ignore_judge(&parsed, gn_slice_of(path.data, i), true) == GN_FOLDER_IGNORED;
        /* Both matchers agree, unless the parser has converted the text. */
        if (rules.len > 0 && !memchr(rules.data, 0, rules.len) && strlen((const char *)parsed.text) == rules.len &&
            memcmp(parsed.text, rules.data, rules.len) == 0)
            GN_CHECK(ignored == matches);
        GN_CHECK(gn_folder_ignore_faults(&parsed, 3, NULL, NULL) <= 3U);
        (void)gn_folder_ignore_is_anchored_in(&parsed, path);
    }
    check_lines(rules);
    gn_folder_ignore_fini(&parsed, NULL);
    return 0;
}
