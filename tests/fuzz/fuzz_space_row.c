/* tests/fuzz/fuzz_space_row.c - decodes any bytes as a row of the spaces store. A valid row must survive encoding. */
#include <string.h>

#include "base/check.h"
#include "storage/spaces/space_row.h"
#include "tests/support/fuzz.h"

static void check_round_trip(const struct gn_space_entry *e)
{
    static uint8_t row[GN_SPACE_ROW_MAX];
    struct gn_space_entry again;
    GN_CHECK(gn_space_row_decode(&again, gn_slice_of(row, gn_space_row_encode(row, e))) == GN_OK);
    GN_CHECK(memcmp(again.place, e->place, GN_SPACE_PLACE) == 0 && gn_id_eq(&again.hash, &e->hash));
    GN_CHECK(again.version == e->version && again.ends == e->ends);
    GN_CHECK(gn_slice_eq(again.key, e->key) && gn_slice_eq(again.bytes, e->bytes));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct gn_space_entry e = {0};
    if (gn_space_row_decode_format_1(&e, gn_slice_of(data, size)) == GN_OK)
        check_round_trip(&e);
    if (gn_space_row_decode(&e, gn_slice_of(data, size)) == GN_OK)
        check_round_trip(&e);
    return 0;
}
