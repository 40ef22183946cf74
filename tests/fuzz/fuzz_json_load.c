/* tests/fuzz/fuzz_json_load.c - parses any bytes as JSON. The result must equal that of jansson. */
#include "base/check.h"
#include "rpc/json/load.h"
#include "tests/support/fuzz.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    json_error_t error;
    json_t *ours = gn_json_load(&error, gn_slice_of(data, size));
    json_t *expected = json_loadb(size ? (const char *)data : "", size, JSON_REJECT_DUPLICATES, &error);
    GN_CHECK(expected ? json_equal(ours, expected) : !ours);
    json_decref(ours);
    json_decref(expected);
    return 0;
}
