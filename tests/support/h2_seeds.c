/* tests/support/h2_seeds.c - generates fuzz seeds with each frame type of RFC 9113, RFC 7838 and RFC 9218. */
#include "tests/support/h2_seeds.h"

#include <nghttp2/nghttp2.h>

#include "base/check.h"
#include "tests/support/fuzz_seeds.h"

#define BYTES(text) gn_slice_of(text, sizeof(text) - 1U)
#define PRIORITY_UPDATE 0x10U

struct frame {
    uint8_t type, flags, stream;
    struct gn_slice payload;
};

static void put_frame(const struct frame *f)
{
    fuzz_seed_put((const uint8_t[]){0, 0, (uint8_t)f->payload.len, f->type, f->flags, 0, 0, 0, f->stream}, 9);
    fuzz_seed_put(f->payload.data, f->payload.len);
}

void h2_seeds_add(unsigned first, struct gn_slice head)
{
    const struct frame frames[] = {
        {NGHTTP2_DATA, NGHTTP2_FLAG_PADDED, 1, BYTES("\1data\0")},
        {NGHTTP2_HEADERS, NGHTTP2_FLAG_END_HEADERS | NGHTTP2_FLAG_END_STREAM, 1, BYTES("\x40\1t\1v")},
        {NGHTTP2_PRIORITY, 0, 1, BYTES("\0\0\0\3\20")},
        {NGHTTP2_RST_STREAM, 0, 1, BYTES("\0\0\0\7")},
        {NGHTTP2_SETTINGS, 0, 0, BYTES("\0\1\0\0\0\0\0\3\0\0\0\2\0\4\0\0\0\1\0\10\0\0\0\1")},
        {NGHTTP2_PUSH_PROMISE, NGHTTP2_FLAG_END_HEADERS, 1, BYTES("\0\0\0\2\x82\x87\x84\1\1a")},
        {NGHTTP2_PING, 0, 0, BYTES("12345678")},
        {NGHTTP2_GOAWAY, 0, 0, BYTES("\0\0\0\0\0\0\0\0why")},
        {NGHTTP2_WINDOW_UPDATE, 0, 1, BYTES("\0\1\0\0")},
        {NGHTTP2_CONTINUATION, NGHTTP2_FLAG_END_HEADERS, 1, BYTES("\0\1n\1v")},
        {NGHTTP2_ALTSVC, 0, 1, BYTES("\0\0h3=\":443\"")},
        {PRIORITY_UPDATE, 0, 0, BYTES("\0\0\0\1u=1")},
    };

    for (size_t i = 0; i < GN_ARRAY_LEN(frames); i++) {
        const uint8_t flags = frames[i].type == NGHTTP2_CONTINUATION ? 0 : NGHTTP2_FLAG_END_HEADERS;

        fuzz_seed_put_u8(first);
        put_frame(&(struct frame){NGHTTP2_HEADERS, flags, 1, head});
        put_frame(&frames[i]);
        put_frame(&(struct frame){NGHTTP2_DATA, NGHTTP2_FLAG_END_STREAM, 1, BYTES("end")});
        fuzz_seed_end();
    }
}
