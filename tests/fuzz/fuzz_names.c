/* tests/fuzz/fuzz_names.c - decodes damaged lists of local names. Every accepted name must lie within the input. */
#include "base/check.h"
#include "node/names/names.h"
#include "tests/support/fuzz.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct gn_api_name entry;
    for (struct gn_slice rest = gn_slice_of(data, size); gn_names_next(&entry, &rest);) {
        GN_CHECK(entry.name.len >= 1 && entry.name.len <= GN_API_NAME_MAX);
        GN_CHECK(entry.name.data + entry.name.len == rest.data && rest.data + rest.len == data + size);
    }
    return 0;
}
