/* node/spaces/sync/compression.c - compresses and expands the bodies of a sync session's frames. */
#include "node/spaces/sync/compression.h"

#include <string.h>

#include "base/check.h"
#include "node/transfer/frames.h"
#include "overlay/spaces/group.h"
#include "overlay/spaces/session.h"

/* Each value is compressed by itself, and the keys are not compressed. The length of a sync would otherwise show
 * whether a text that an outsider has chosen repeats a secret under another key. */
static void encode_values(struct gn_frames_encoder *encoder, struct gn_slice item_bytes)
{
    struct gn_kv_item item;
    struct gn_kv_entry entry;
    if (gn_kv_item_decode(&item, item_bytes))
        return; /* The item stays uncompressed, and the receiver refuses it. */
    for (unsigned i = 0; i < item.proof.size; i++) {
        if (item.entries[i].len > 0 && gn_kv_entry_decode(&entry, item.entries[i]) == GN_OK)
            gn_frames_encode_part(encoder, entry.value);
    }
}

/* Writes the body of an ENTRIES frame as the body of a COMPRESSED frame, and returns the length of the latter. */
static size_t encode_body(uint8_t *out, struct gn_slice body)
{
    struct gn_frames_encoder encoder = {.out = out, .rest = body};
    struct gn_reader items;
    gn_reader_init(&items, body);
    while (gn_reader_left(&items) > 0 && !items.failed) {
        size_t len = (size_t)gn_reader_u8(&items) << 16U;
        len |= gn_reader_u16(&items);
        encode_values(&encoder, gn_reader_take(&items, len));
    }
    return gn_frames_encoder_end(&encoder);
}

/* Returns the new length of the frame. */
static size_t shrink_frame(uint8_t *frame, size_t body_len, const struct gn_alloc *alloc)
{
    const bool is_eligible = frame[0] == GN_KV_ENTRIES_TYPE && body_len >= GN_SYNC_COMPRESSION_MIN;
    uint8_t *copy = is_eligible ? gn_alloc_resize(alloc, NULL, GN_FRAMES_HEADER + body_len) : NULL;
    if (!copy)
        return GN_KV_HEADER + body_len;
    const size_t len = encode_body(copy, gn_slice_of(frame + GN_KV_HEADER, body_len));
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
