/* tests/fuzz/fuzz_space_row.c - decodes any bytes as a row of the spaces store. A valid row must survive encoding. */
#include <string.h>

#include "base/check.h"
#include "storage/spaces/space_row.h"
#include "tests/support/fuzz.h"

static void check_round_trip(const struct gn_space_entry *e)
{
    static uint8_t row[GN_SPACE_ROW_MAX];
    struct gn_space_entry again = {.change = e->change};
    uint8_t buffer[GN_SPACE_SMALL_MAX];
    uint16_t head = 0, stored_head = 0;
    const size_t head_len = gn_space_row_head(buffer, &head, e);
    const struct gn_slice encoded = gn_slice_of(row, gn_space_row_encode(row, e, head_len > 0));
    GN_CHECK(gn_space_row_head_of(&stored_head, encoded) == head_len && stored_head == head);
    GN_CHECK(gn_space_row_decode(&again, buffer, encoded) == GN_OK);
    gn_space_row_derive_hash(&again);
    GN_CHECK(memcmp(again.place, e->place, GN_SPACE_PLACE) == 0 && gn_id_eq(&again.hash, &e->hash));
    GN_CHECK(again.version == e->version && again.ends == e->ends && again.group == e->group);
    GN_CHECK(gn_slice_eq(again.key, e->key) && gn_slice_eq(again.bytes, e->bytes));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct gn_space_entry e = {.change = 1000};
    uint8_t buffer[GN_SPACE_SMALL_MAX] = {1};
    if (gn_space_row_decode_format_1(&e, gn_slice_of(data, size)) == GN_OK)
        check_round_trip(&e);
    if (gn_space_row_decode(&e, buffer, gn_slice_of(data, size)) == GN_OK) {
        gn_space_row_derive_hash(&e);
        check_round_trip(&e);
    }
    return 0;
}
