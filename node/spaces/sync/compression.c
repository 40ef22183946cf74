/* node/spaces/sync/compression.c - compresses and expands the bodies of a sync session's frames. */
#include "node/spaces/sync/compression.h"

#include <string.h>

#include "base/check.h"
#include "node/transfer/frames.h"
#include "overlay/spaces/session.h"

/* Returns the new length of the frame. */
static size_t shrink_frame(uint8_t *frame, size_t body_len, const struct gn_alloc *alloc)
{
    const bool is_eligible = frame[0] == GN_KV_ENTRIES_TYPE && body_len >= GN_SYNC_COMPRESSION_MIN;
    uint8_t *copy = is_eligible ? gn_alloc_resize(alloc, NULL, GN_FRAMES_HEADER + body_len) : NULL;
    if (!copy)
        return GN_KV_HEADER + body_len;
    gn_frames_write_header(copy, body_len, body_len);
    memcpy(copy + GN_FRAMES_HEADER, frame + GN_KV_HEADER, body_len);
    const size_t len = gn_frames_compress(copy, GN_FRAMES_HEADER + body_len, &(struct gn_frames_cuts){0}, alloc);
    if (len < body_len) {
        gn_store_u32(frame, GN_KV_COMPRESSED_TYPE << 24U | (uint32_t)len);
        memcpy(frame + GN_KV_HEADER, copy, len);
        body_len = len;
    }
    gn_alloc_free(alloc, copy);
    return GN_KV_HEADER + body_len;
}

size_t gn_sync_compression_shrink(uint8_t *frames, size_t len, const struct gn_alloc *alloc)
{
    size_t out_len = 0;
    for (size_t at = 0; at < len;) {
        const size_t body_len = gn_load_u32(frames + at) & 0xffffffU;
        GN_CHECK(at + GN_KV_HEADER + body_len <= len);
        const size_t frame_len = shrink_frame(frames + at, body_len, alloc);
        memmove(frames + out_len, frames + at, frame_len);
        out_len += frame_len;
        at += GN_KV_HEADER + body_len;
    }
    return out_len;
}

enum gn_err gn_sync_compression_expand(uint8_t *body, size_t *len, size_t cap, const struct gn_alloc *alloc)
{
    if (*len == 0)
        return GN_E_MALFORMED;
    uint8_t *copy = gn_alloc_resize(alloc, NULL, *len);
    if (!copy)
        return GN_E_NO_MEMORY;
    struct gn_slice in = gn_slice_of(memcpy(copy, body, *len), *len);
    struct gn_frames_decoder decoder = {0};
    struct gn_writer content;
    enum gn_err err = GN_OK;
    gn_writer_init(&content, body, cap);
    while (!err && !content.overflow && in.len > 0) {
        struct gn_frames_output out;
        err = gn_frames_decode(&decoder, &out, &in, alloc);
        gn_writer_bytes(&content, out.content.data, out.content.len);
        gn_alloc_free(alloc, out.allocated);
    }
    if (!err && (content.overflow || gn_frames_is_inside_frame(&decoder)))
        err = GN_E_MALFORMED;
    gn_frames_decoder_fini(&decoder, alloc);
    gn_alloc_free(alloc, copy);
    *len = content.len;
    return err;
}
