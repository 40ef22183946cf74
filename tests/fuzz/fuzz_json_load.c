/* tests/fuzz/fuzz_json_load.c - parses any bytes as JSON. The result must equal that of jansson. */
#include "base/check.h"
#include "rpc/json/load.h"
#include "tests/support/fuzz.h"

static const json_t *last_item_of(const json_t *array)
{
    return json_array_get(array, json_array_size(array) - 1U);
}

static void check_last_items(const json_t *shortened, json_t *expected)
{
    const char *name = NULL;
    json_t *value = NULL;
    GN_CHECK(shortened && json_object_size(shortened) == json_object_size(expected));
    json_object_foreach(expected, name, value)
    {
        const json_t *field = json_object_get(shortened, name);
        GN_CHECK(json_array_size(value) > 0 ? json_equal(last_item_of(field), last_item_of(value))
                                            : json_equal(field, value));
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    json_error_t error;
    json_t *ours = gn_json_load(&error, gn_slice_of(data, size));
    json_t *expected = json_loadb(size ? (const char *)data : "", size, JSON_REJECT_DUPLICATES, &error);
    GN_CHECK(expected ? json_equal(ours, expected) : !ours);
    json_t *shortened = gn_json_load_last_items(gn_slice_of(data, size));
    if (expected)
        check_last_items(shortened, expected);
    json_decref(shortened);
    json_decref(ours);
    json_decref(expected);
    return 0;
}
