/* tests/fuzz/fuzz_backup.c - the files in a backup, in pieces as they come: never beyond what a head promised. */
#include <string.h>

#include "base/check.h"
#include "node/backup/entries.h"
#include "tests/support/fuzz.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct gn_entries_reader r = {.head_len = 0};
    const size_t step = size > 0 ? data[0] + 1U : 1U;
    uint64_t bytes = 0;
    for (size_t at = 1; at < size; at += step) {
        struct gn_slice piece = gn_slice_of(data + at, step < size - at ? step : size - at);
        while (piece.len > 0) {
            const size_t before = piece.len;
            struct gn_entries_part part;
            if (gn_entries_next(&r, &part, &piece))
                return 0;
            GN_CHECK(piece.len < before); /* it always goes on */
            GN_CHECK(part.entry == GN_ENTRY_END
                         ? part.bytes.len == 0
                         : part.entry == GN_ENTRY_OMITTED || (r.path[0] != '/' && !strstr(r.path, "../")));
            GN_CHECK(part.offset + part.bytes.len < INT64_MAX && (part.ends || !part.completes));
            bytes += part.bytes.len;
        }
    }
    GN_CHECK(bytes < size + 1U);
    return 0;
}
