/* tests/fuzz/fuzz_rename.c - two paths, separated by a line feed, resemble each other in both directions or in none. */
#include <string.h>

#include "base/check.h"
#include "base/name.h"
#include "overlay/files/rename.h"
#include "tests/support/fuzz.h"

static bool resembles(struct gn_slice removed, struct gn_slice added)
{
    struct gn_renames r = {.alloc = gn_alloc_default()};
    size_t handle = 0;
    GN_CHECK(gn_renames_add(&r, &(struct gn_manifest_entry){.path = removed}, 1) == GN_OK);
    gn_renames_sort(&r);
    const bool is_found = gn_renames_find(&r, &handle, &(struct gn_manifest_entry){.path = added});
    gn_renames_fini(&r);
    return is_found;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    const uint8_t *end = size > 0 && size <= GN_NAME_PATH_MAX ? memchr(data, '\n', size) : NULL;
    if (!end)
        return 0;
    const struct gn_slice a = gn_slice_of(data, (size_t)(end - data)), b = gn_slice_of(end + 1, size - a.len - 1U);
    GN_CHECK(resembles(a, b) == resembles(b, a));
    return 0;
}
