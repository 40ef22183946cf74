/* tests/fuzz/fuzz_folder_ignore.c - any text is a valid set of ignore rules. The first line of the input is the path.
 */
#include <string.h>

#include "base/check.h"
#include "overlay/folder/scan/ignore.h"
#include "tests/support/fuzz.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    const uint8_t *end = size > 0 ? memchr(data, '\n', size < 256U ? size : 256U) : NULL;
    if (!end)
        return 0;
    const struct gn_slice path = gn_slice_of(data, (size_t)(end - data));
    const struct gn_slice rules = gn_slice_of(end + 1, size - path.len - 1U);
    const bool is_dir = size % 2U == 0, matches = gn_folder_ignore_match(rules, path, is_dir);
    struct gn_folder_ignore parsed = {0};
    if (gn_folder_ignore_parse(&parsed, NULL, rules) == GN_OK) {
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
    gn_folder_ignore_fini(&parsed, NULL);
    return 0;
}
