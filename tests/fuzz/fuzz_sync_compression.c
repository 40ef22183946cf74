/* tests/fuzz/fuzz_sync_compression.c - a COMPRESSED frame expands within its buffer, and compression loses nothing. */
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "node/spaces/sync/compression.h"
#include "overlay/spaces/session.h"
#include "tests/support/fuzz.h"
#include "tests/support/fuzz_seeds.h"

#define CAP 40000U

/* Fills an ENTRIES frame with repetitions of `pattern`, and returns its length after compression. */
static size_t shrink_pattern(uint8_t *frame, size_t body_len, struct gn_slice pattern)
{
    gn_store_u32(frame, GN_KV_ENTRIES_TYPE << 24U | (uint32_t)body_len);
    for (size_t i = 0; i < body_len; i++)
        frame[GN_KV_HEADER + i] = pattern.data[i % pattern.len];
    return gn_sync_compression_shrink(frame, GN_KV_HEADER + body_len, NULL);
}

int LLVMFuzzerInitialize(int *argc, char ***argv)
{
    static uint8_t frame[GN_KV_HEADER + CAP + 1U];
    static const size_t lengths[] = {GN_SYNC_COMPRESSION_MIN, CAP, CAP + 1U};
    (void)argc;
    (void)argv;
    for (size_t i = 0; i < GN_ARRAY_LEN(lengths); i++) {
        const size_t len = shrink_pattern(frame, lengths[i], gn_slice_str("{\"state\": \"open\"}"));
        for (size_t copies = 1; copies <= 3; copies++) {
            for (size_t k = 0; k < copies; k++)
                fuzz_seed_put(frame + GN_KV_HEADER, len - GN_KV_HEADER);
            fuzz_seed_end();
        }
    }
    return 0;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    if (size == 0 || size > CAP)
        return 0;
    uint8_t *frame = malloc(GN_KV_HEADER + CAP);
    GN_CHECK(frame != NULL);
    uint8_t *body = frame + GN_KV_HEADER;
    size_t len = size;
    memcpy(body, data, size);
    const enum gn_err err = gn_sync_compression_expand(body, &len, CAP, NULL);
    GN_CHECK(err ? err == GN_E_MALFORMED : len > 0 && len <= CAP);

    const size_t body_len = GN_SYNC_COMPRESSION_MIN + size % 100U;
    len = shrink_pattern(frame, body_len, gn_slice_of(data, size)) - GN_KV_HEADER;
    GN_CHECK(len == (gn_load_u32(frame) & 0xffffffU) && len <= body_len);
    if (frame[0] == GN_KV_COMPRESSED_TYPE)
        GN_CHECK(gn_sync_compression_expand(body, &len, body_len, NULL) == GN_OK);
    GN_CHECK(len == body_len);
    for (size_t i = 0; i < len; i++)
        GN_CHECK(body[i] == data[i % size]);
    free(frame);
    return 0;
}
