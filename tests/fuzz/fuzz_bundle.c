/* tests/fuzz/fuzz_bundle.c - an accepted bundle has safe paths, and the result does not depend on how it is split. */
#include "base/check.h"
#include "overlay/files/bundle.h"
#include "tests/support/fuzz.h"

static uint64_t read_in_pieces(struct gn_bundle_reader *r, const uint8_t *bytes, size_t size, size_t step)
{
    uint64_t declared = 0, received = 0;
    for (size_t at = 0; at < size && !r->problem; at += step) {
        struct gn_slice input = gn_slice_of(bytes + at, size - at < step ? size - at : step), data = {0};
        while (input.len > 0 && !r->problem) {
            const enum gn_bundle_event event = gn_bundle_read(r, &data, &input);
            GN_CHECK(event != GN_BUNDLE_PATTERNS || (r->records == 0 && r->record.size <= GN_BUNDLE_PATTERNS_MAX));
            if (event == GN_BUNDLE_DATA)
                received += data.len;
            if (event != GN_BUNDLE_RECORD)
                continue;
            GN_CHECK(declared == received);
            GN_CHECK(r->coded[0] ? gn_name_path_ok(gn_slice_str(r->coded)) : r->records == 1);
            declared += r->record.size;
        }
    }
    GN_CHECK(declared == received + (r->record.patterns ? 0 : r->left));
    return received;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct gn_bundle_reader whole = {0}, split = {0};
    const uint64_t received = read_in_pieces(&whole, data, size, size);
    GN_CHECK(received == read_in_pieces(&split, data, size, 3));
    GN_CHECK(whole.records == split.records && gn_bundle_is_complete(&whole) == gn_bundle_is_complete(&split));
    return 0;
}
