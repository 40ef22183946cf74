/* transport/proxy/proxy_frames.c - finds the frame boundaries in a forwarded WebSocket stream. */
#include "transport/proxy/proxy_frames.h"

#include <string.h>

#include "base/check.h"

#define GOING_AWAY 1001U

static bool is_between_frames(const struct gn_proxy_frames *f)
{
    return f->have == 0 && f->left == 0;
}

/* Adds one byte to the current frame header, and parses the header once it is complete. */
static void follow_head(struct gn_proxy_frames *f, uint8_t byte)
{
    struct gn_ws_frame frame;
    GN_CHECK(f->have < sizeof f->head);
    f->head[f->have++] = byte;
    if (f->have < 2 || f->have < gn_ws_frame_head_len(f->head))
        return;
    f->have = 0;
    if (gn_ws_frame_read(&frame, f->head)) {
        f->lost = true;
        return;
    }
    f->left = frame.len;
    f->closed |= frame.opcode == GN_WS_CLOSE;
}

size_t gn_proxy_frames_pass(struct gn_proxy_frames *f, struct gn_slice data, bool stops)
{
    size_t at = 0;
    while (at < data.len && !f->lost) {
        if (stops && is_between_frames(f))
            return at;
        if (f->left > 0) {
            size_t len = data.len - at < f->left ? data.len - at : (size_t)f->left;
            f->left -= len;
            at += len;
        } else {
            follow_head(f, data.data[at++]);
        }
    }
    return data.len;
}

bool gn_proxy_frames_goodbye(struct gn_proxy_frames *f, uint8_t out[GN_PROXY_FRAMES_GOODBYE_LEN])
{
    static const struct gn_ws_frame close = {.opcode = GN_WS_CLOSE, .fin = true, .len = sizeof(uint16_t)};
    uint8_t head[GN_WS_HEAD_MAX];
    if (f->closed || f->lost || !is_between_frames(f))
        return false;
    f->closed = true;
    GN_CHECK(gn_ws_frame_write(head, &close) == 2);
    memcpy(out, head, 2);
    gn_store_u16(out + 2, GOING_AWAY);
    return true;
}
