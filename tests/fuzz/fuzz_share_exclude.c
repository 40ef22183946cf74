/* tests/fuzz/fuzz_share_exclude.c - the ranges of a folder's own patterns change no verdict while no typed path is set.
 * The first line of the input has the ranges, and the other lines are the patterns. */
#include <string.h>

#include "base/check.h"
#include "node/files/share/exclude.h"
#include "tests/support/fuzz.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    char problem[GN_FILES_EXCLUDE_PROBLEM];
    struct gn_files_exclude *x = NULL;
    const uint8_t *end = size > 0 ? memchr(data, '\n', size) : NULL;
    if (!end)
        return 0;
    const struct gn_slice ranges = gn_slice_of(data, (size_t)(end - data));
    const struct gn_slice text = gn_slice_of(end + 1, size - ranges.len - 1U);
    if (gn_files_exclude_new(&x, problem, gn_alloc_default(), text, NULL, 0))
        return 0;
    const bool is_excluded = gn_files_exclude_has(x, "a/b", false);
    if (gn_files_exclude_set_own(x, problem, ranges) == GN_OK)
        GN_CHECK(gn_files_exclude_has(x, "a/b", false) == is_excluded);
    gn_files_exclude_release(x);
    return 0;
}
