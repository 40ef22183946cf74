/* tests/fuzz/fuzz_folder_ignore.c - any text is a valid set of ignore rules. The first line of the input is the path.
 */
#include <string.h>

#include "base/check.h"
#include "overlay/folder/ignore.h"
#include "tests/support/fuzz.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    const uint8_t *end = size > 0 ? memchr(data, '\n', size < 256U ? size : 256U) : NULL;
    if (!end)
        return 0;
    const struct gn_slice path = gn_slice_of(data, (size_t)(end - data));
    const struct gn_slice rules = gn_slice_of(end + 1, size - path.len - 1U);
    const bool entry = gn_folder_ignore_match_entry(rules, path, size % 2U == 0);
    GN_CHECK(gn_folder_ignore_match(rules, path, size % 2U == 0) || !entry);
    return 0;
}
