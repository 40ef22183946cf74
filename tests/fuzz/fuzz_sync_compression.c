/* tests/fuzz/fuzz_sync_compression.c - a COMPRESSED frame expands within its buffer, and compression loses nothing. */
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "node/spaces/sync/compression.h"
#include "overlay/spaces/session.h"
#include "tests/support/fuzz.h"
#include "tests/support/fuzz_seeds.h"

#define CAP 40000U
#define VALUE_AT 59U /* The offset of the value in an item of format 1 whose key has one byte. */

/* Returns the body of an ENTRIES frame with one entry, whose value consists of repetitions of `pattern`. */
static const uint8_t *body_with_value(size_t body_len, struct gn_slice pattern)
{
    static uint8_t body[CAP + 1U];
    const size_t value_len = body_len - 3U - GN_KV_ENTRY_FIXED - 1U;
    gn_store_u32(body, (uint32_t)(body_len - 3U) << 8U | 1U);
    body[VALUE_AT - 15U] = body[VALUE_AT - 6U] = 1; /* These are the version and the length of the key. */
    gn_store_u32(body + VALUE_AT - 4U, (uint32_t)value_len);
    for (size_t i = 0; i < value_len; i++)
        body[VALUE_AT + i] = pattern.data[i % pattern.len];
    return body;
}

/* Fills an ENTRIES frame with `body`, and returns its length after compression. */
static size_t shrink_body(uint8_t *frame, const uint8_t *body, size_t body_len)
{
    gn_store_u32(frame, GN_KV_ENTRIES_TYPE << 24U | (uint32_t)body_len);
    memcpy(frame + GN_KV_HEADER, body, body_len);
    return gn_sync_compression_shrink(frame, GN_KV_HEADER + body_len, NULL);
}

int LLVMFuzzerInitialize(int *argc, char ***argv)
{
    static uint8_t frame[GN_KV_HEADER + CAP + 1U];
    static const size_t lengths[] = {GN_SYNC_COMPRESSION_MIN, CAP, CAP + 1U};
    (void)argc;
    (void)argv;
    for (size_t i = 0; i < GN_ARRAY_LEN(lengths); i++) {
        const uint8_t *body = body_with_value(lengths[i], gn_slice_str("{\"state\": \"open\"}"));
        const size_t len = shrink_body(frame, body, lengths[i]);
        GN_CHECK(frame[0] == GN_KV_COMPRESSED_TYPE);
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
    const uint8_t *original = body_with_value(body_len, gn_slice_of(data, size));
    len = shrink_body(frame, original, body_len) - GN_KV_HEADER;
    GN_CHECK(len == (gn_load_u32(frame) & 0xffffffU) && len <= body_len);
    if (frame[0] == GN_KV_COMPRESSED_TYPE)
        GN_CHECK(gn_sync_compression_expand(body, &len, body_len, NULL) == GN_OK);
    GN_CHECK(len == body_len && memcmp(body, original, len) == 0);
    free(frame);
    return 0;
}
