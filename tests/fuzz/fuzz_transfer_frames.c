/* tests/fuzz/fuzz_transfer_frames.c - decodes arbitrary frames in pieces, and checks that compression loses nothing. */
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/minmax.h"
#include "node/transfer/frames.h"
#include "tests/support/fuzz.h"

/* Returns the length of the content before the first error. Compares the content with `expected` unless that is NULL.
 */
static size_t decode(struct gn_slice in, size_t piece_len, const uint8_t *expected)
{
    struct gn_frames_decoder decoder = {0};
    size_t total = 0;
    for (size_t at = 0; at < in.len;) {
        struct gn_frames_output out;
        struct gn_slice piece = gn_slice_of(in.data + at, (size_t)gn_min(piece_len, in.len - at));
        if (gn_frames_decode(&decoder, &out, &piece, NULL))
            break;
        GN_CHECK(piece.data > in.data + at && (!out.allocated || out.content.len <= GN_FRAMES_CONTENT_MAX));
        GN_CHECK(!expected || out.content.len == 0 || memcmp(out.content.data, expected + total, out.content.len) == 0);
        at = (size_t)(piece.data - in.data);
        total += out.content.len;
        gn_alloc_free(NULL, out.allocated);
    }
    gn_frames_decoder_fini(&decoder, NULL);
    return total;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    if (size == 0)
        return 0;
    const struct gn_slice in = gn_slice_of(data, size);
    const size_t piece_len = 1U + data[size - 1U] % 16U;
    GN_CHECK(decode(in, piece_len, NULL) == decode(in, size, NULL));

    const struct gn_frames_cuts cuts = {.at = {size / piece_len, size}, .len = (unsigned)(size % 3U)};
    uint8_t *frame = malloc(GN_FRAMES_HEADER + size);
    GN_CHECK(frame != NULL);
    gn_frames_write_header(frame, size, size);
    memcpy(frame + GN_FRAMES_HEADER, data, size);
    const size_t len = gn_frames_compress(frame, GN_FRAMES_HEADER + size, &cuts, NULL);
    GN_CHECK(decode(gn_slice_of(frame, len), piece_len, data) == size);
    free(frame);
    return 0;
}
