/* tests/fuzz/fuzz_quic_frames.c - the frames of a decrypted QUIC packet, and the count of a stream's gaps. */
#include <string.h>

#include "base/check.h"
#include "tests/support/failing_alloc.h"
#include "tests/support/fuzz.h"
#include "transport/quic/qframe.h"
#include "transport/quic/qgaps.h"

#define STREAM_BYTES 272U

static void check_frames(struct gn_slice payload)
{
    struct gn_reader r;
    struct gn_qframe f;

    gn_reader_init(&r, payload);
    for (size_t end = 0; gn_qframe_next(&r, &f); end = r.at) {
        if (f.type == GN_QFRAME_INVALID) {
            GN_CHECK(f.at >= end && f.at < payload.len && !gn_qframe_next(&r, &f));
            return;
        }
        GN_CHECK(f.at >= end && f.at < r.at && r.at <= payload.len);
        GN_CHECK(f.begin <= f.end && f.end - f.begin < r.at - f.at);
    }
}

static uint32_t count_gaps(const bool arrived[STREAM_BYTES])
{
    uint32_t gaps = 0;

    for (size_t i = 1; i < STREAM_BYTES; i++)
        gaps += arrived[i] && !arrived[i - 1U];
    return gaps;
}

/* Each pair of bytes is a range. A bitmap is the reference. */
static void check_gaps(struct gn_slice input)
{
    struct gn_failing_alloc memory;
    struct gn_qgaps gaps = {0};
    bool arrived[STREAM_BYTES] = {false};
    uint64_t complete = 0;

    gn_failing_alloc_init(&memory, 0);
    for (size_t i = 0; i + 1U < input.len; i += 2U) {
        const struct gn_qgaps_range range = {input.data[i], input.data[i] + 1U + input.data[i + 1U] % 8U};
        const bool grows = gn_qgaps_would_grow(&gaps, complete, range);
        const uint32_t before = gaps.len;

        GN_CHECK(gn_qgaps_add(&gaps, &memory.alloc, complete, range));
        memset(arrived + range.begin, true, (size_t)(range.end - range.begin));
        while (arrived[complete])
            complete++;
        GN_CHECK(gaps.len == count_gaps(arrived) && grows == (gaps.len > before));
    }
    gn_qgaps_fini(&gaps, &memory.alloc);
    GN_CHECK(memory.live == 0);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    check_frames(gn_slice_of(data, size));
    check_gaps(gn_slice_of(data, size));
    return 0;
}
