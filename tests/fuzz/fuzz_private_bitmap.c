/* tests/fuzz/fuzz_private_bitmap.c - a valid bitmap of private files can be rebuilt from its bits. */
#include "base/check.h"
#include "overlay/files/private.h"
#include "tests/support/fuzz.h"

#define ENTRIES 64U

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    const struct gn_slice bitmap = gn_slice_of(data, size);
    const struct gn_id folder = {{0}};
    uint8_t rebuilt[64] = {0};
    gn_private_bitmap_bind(rebuilt, &folder);
    for (uint32_t i = 0; i < ENTRIES; i++) {
        if (gn_private_bitmap_has(bitmap, i))
            gn_private_bitmap_set(rebuilt, i);
    }
    GN_CHECK(gn_private_bitmap_is_valid(bitmap, &folder, ENTRIES) ==
             gn_slice_eq(bitmap, gn_slice_of(rebuilt, gn_private_bitmap_size(ENTRIES))));
    return 0;
}
