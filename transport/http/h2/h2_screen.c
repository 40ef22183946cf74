#include "transport/http/h2/h2_screen.h"

#include <nghttp2/nghttp2.h>
#include <string.h>

void gn_h2_screen_init(struct gn_h2_screen *s, size_t preface)
{
    memset(s, 0, sizeof *s);
    s->skip = preface;
}

/* Returns the bitmap bit of stream `id`, which must not exceed s->last. Returns 0 if the stream is too old to be
 * tracked. */
static uint64_t bit_of(const struct gn_h2_screen *s, uint32_t id)
{
    uint32_t back = (s->last - id) / 2;
    return back < 64 ? UINT64_C(1) << back : 0;
}

static void note_new_stream(struct gn_h2_screen *s, uint32_t id)
{
    uint32_t ahead = (id - s->last) / 2;
    bool far = s->last == 0 || ahead >= 64;
    s->begun = (far ? 0 : s->begun << ahead) | 1;
    s->closed = far ? 0 : s->closed << ahead;
    s->last = id;
}

/* Checks a HEADERS or DATA frame. nghttp2 itself rejects even stream ids, stream 0 and DATA before HEADERS. */
static uint32_t check_stream(struct gn_h2_screen *s, uint32_t id, uint8_t type, uint8_t flags)
{
    if (id % 2 == 0 || (id > s->last && type == NGHTTP2_DATA))
        return NGHTTP2_NO_ERROR;
    if (id > s->last) {
        note_new_stream(s, id);
    } else {
        uint64_t bit = bit_of(s, id);
        /* The client skipped this id, which closed the stream (RFC 9113 section 5.1.1). */
        if (bit && !(s->begun & bit))
            return NGHTTP2_PROTOCOL_ERROR;
        if (s->closed & bit) /* The client has already ended this stream (RFC 9113 section 5.1). */
            return NGHTTP2_STREAM_CLOSED;
    }
    if (flags & NGHTTP2_FLAG_END_STREAM)
        s->closed |= bit_of(s, id);
    return NGHTTP2_NO_ERROR;
}

static uint32_t check_h2_frame(struct gn_h2_screen *s)
{
    uint32_t id = gn_load_u32(s->head + 5) & INT32_MAX;
    uint8_t type = s->head[3];
    if (type == NGHTTP2_HEADERS || type == NGHTTP2_DATA)
        return check_stream(s, id, type, s->head[4]);
    if (type == NGHTTP2_RST_STREAM && id % 2 == 1 && id <= s->last)
        s->closed |= bit_of(s, id);
    if (type == NGHTTP2_PRIORITY &&
        (id == 0 || (s->have > GN_H2_SCREEN_HEAD && (gn_load_u32(s->head + GN_H2_SCREEN_HEAD) & INT32_MAX) == id)))
        /* A PRIORITY frame must name a stream (RFC 9113 section 6.3), and that stream must not depend on itself (RFC
         * 7540 section 5.3.1). */
        return NGHTTP2_PROTOCOL_ERROR;
    return NGHTTP2_NO_ERROR;
}

/* Returns how many bytes of the current frame are inspected: the header, plus the stream dependency of a PRIORITY
 * frame. */
static size_t frame_bytes_wanted(const struct gn_h2_screen *s)
{
    bool priority = s->have >= GN_H2_SCREEN_HEAD && s->head[3] == NGHTTP2_PRIORITY && s->head[2] == 5;
    return GN_H2_SCREEN_HEAD + (priority ? 4 : 0);
}

uint32_t gn_h2_screen_read(struct gn_h2_screen *s, size_t *good, struct gn_slice bytes)
{
    size_t at = 0;
    *good = 0;
    while (at < bytes.len) {
        if (s->skip > 0) {
            size_t n = bytes.len - at < s->skip ? bytes.len - at : s->skip;
            s->skip -= n;
            at += n;
            *good = at;
            continue;
        }
        size_t want = frame_bytes_wanted(s) - s->have;
        size_t n = bytes.len - at < want ? bytes.len - at : want;
        memcpy(s->head + s->have, bytes.data + at, n);
        s->have += n;
        at += n;
        if (s->have < frame_bytes_wanted(s))
            continue;
        uint32_t code = check_h2_frame(s);
        if (code)
            return code;
        size_t length = (size_t)s->head[0] << 16 | (size_t)s->head[1] << 8 | s->head[2];
        s->skip = length - (s->have - GN_H2_SCREEN_HEAD);
        s->have = 0;
        *good = at;
    }
    *good = bytes.len;
    return NGHTTP2_NO_ERROR;
}
