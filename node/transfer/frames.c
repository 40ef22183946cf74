/* node/transfer/frames.c - compresses buffers into independent frames, and decodes a stream of frames. */
#include "node/transfer/frames.h"

#include <zstd.h>

#include "base/check.h"
#include "base/collect.h"
#include "base/minmax.h"

#define LEVEL 3
#define SHRINK_MIN 512U /* Shorter contents cannot save a packet. */
#define PART_MIN 128U   /* A shorter part rarely saves the headers of two frames and of zstd. */
#define SAMPLE_RUNS 64U
#define SAMPLE_RUN 64U

void gn_frames_write_header(uint8_t out[GN_FRAMES_HEADER], size_t payload_len, size_t content_len)
{
    gn_store_u32(out, (uint32_t)payload_len);
    gn_store_u32(out + 4, (uint32_t)content_len);
}

bool gn_frames_may_shrink(struct gn_slice content)
{
    if (content.len < SHRINK_MIN)
        return false;
    const size_t stride = content.len / SAMPLE_RUNS, run = (size_t)gn_min(stride, SAMPLE_RUN), n = SAMPLE_RUNS * run;
    uint16_t seen[256] = {0};
    size_t equal_pairs = 0;
    for (size_t i = 0; i < SAMPLE_RUNS; i++)
        for (size_t k = 0; k < run; k++)
            equal_pairs += seen[content.data[i * stride + k]]++;
    /* In random data, one pair of bytes in 256 is equal. The threshold is 5% above that. */
    return equal_pairs > n * (n - 1U) / 2U / 244U;
}

/* Writes one frame, which is raw if the content does not shrink, and returns its length. */
static size_t write_frame(ZSTD_CCtx *zstd, uint8_t *out, const uint8_t *content, size_t len)
{
    size_t payload_len = ZSTD_compressCCtx(zstd, out + GN_FRAMES_HEADER, len - 1U, content, len, LEVEL);
    if (ZSTD_isError(payload_len)) {
        memcpy(out + GN_FRAMES_HEADER, content, len);
        payload_len = len;
    }
    gn_frames_write_header(out, payload_len, len);
    return GN_FRAMES_HEADER + payload_len;
}

size_t gn_frames_compress(uint8_t *frame, size_t len, const struct gn_frames_cuts *cuts, const struct gn_alloc *alloc)
{
    uint8_t *out = gn_alloc_resize(alloc, NULL, len + (len / GN_FRAMES_CONTENT_MAX + cuts->len) * GN_FRAMES_HEADER);
    ZSTD_CCtx *zstd = out ? ZSTD_createCCtx() : NULL;
    size_t out_len = 0, at = 0;
    for (unsigned i = 0; zstd && i <= cuts->len; i++) {
        const size_t end = i < cuts->len ? cuts->at[i] : len - GN_FRAMES_HEADER;
        GN_CHECK(at <= end && GN_FRAMES_HEADER + end <= len);
        while (at < end) {
            const size_t n = (size_t)gn_min(end - at, GN_FRAMES_CONTENT_MAX);
            out_len += write_frame(zstd, out + out_len, frame + GN_FRAMES_HEADER + at, n);
            at += n;
        }
    }
    if (out_len > 0 && out_len < len) {
        memcpy(frame, out, out_len);
        len = out_len;
    }
    (void)ZSTD_freeCCtx(zstd);
    gn_alloc_free(alloc, out);
    return len;
}

/* ---- compressing parts of a content ---- */

static void add_frame(struct gn_frames_encoder *e, size_t payload_len, size_t content_len)
{
    gn_frames_write_header(e->out + e->out_len, payload_len, content_len);
    e->out_len += GN_FRAMES_HEADER + payload_len;
    e->rest = gn_slice_of(e->rest.data + content_len, e->rest.len - content_len);
}

static void encode_raw(struct gn_frames_encoder *e, size_t len)
{
    if (len == 0)
        return;
    memcpy(e->out + e->out_len + GN_FRAMES_HEADER, e->rest.data, len);
    add_frame(e, len, len);
}

static void encode_piece(struct gn_frames_encoder *e, struct gn_slice piece)
{
    /* A piece pays for its own header and for that of the raw frame before it, so the output never overflows. */
    const size_t headers = (size_t)2 * GN_FRAMES_HEADER, raw_len = (size_t)(piece.data - e->rest.data);
    GN_CHECK(piece.data >= e->rest.data && raw_len + piece.len <= e->rest.len);
    if (piece.len < PART_MIN || (!e->zstd && !(e->zstd = ZSTD_createCCtx())))
        return;
    uint8_t *payload = e->out + e->out_len + (raw_len > 0 ? headers + raw_len : GN_FRAMES_HEADER);
    const size_t payload_len = ZSTD_compressCCtx(e->zstd, payload, piece.len - headers, piece.data, piece.len, LEVEL);
    if (ZSTD_isError(payload_len))
        return;
    encode_raw(e, raw_len);
    add_frame(e, payload_len, piece.len);
}

void gn_frames_encode_part(struct gn_frames_encoder *e, struct gn_slice part)
{
    for (size_t at = 0; at < part.len; at += GN_FRAMES_CONTENT_MAX)
        encode_piece(e, gn_slice_of(part.data + at, (size_t)gn_min(part.len - at, GN_FRAMES_CONTENT_MAX)));
}

size_t gn_frames_encoder_end(struct gn_frames_encoder *e)
{
    encode_raw(e, e->rest.len);
    (void)ZSTD_freeCCtx(e->zstd);
    e->zstd = NULL;
    return e->out_len;
}

/* ---- decoding ---- */

static enum gn_err decode_header(struct gn_frames_decoder *d, struct gn_slice *data, const struct gn_alloc *alloc)
{
    struct gn_collect in = {.buf = d->header, .want = sizeof d->header, .got = d->header_len};
    const bool is_complete = gn_collect_feed(&in, data);
    d->header_len = in.got;
    const size_t payload_len = gn_load_u32(d->header), content_len = gn_load_u32(d->header + 4);
    if (!is_complete || (payload_len > 0 && payload_len == content_len))
        return GN_OK;
    if (payload_len == 0 || payload_len > content_len || content_len > GN_FRAMES_CONTENT_MAX)
        return GN_E_MALFORMED;
    d->payload = gn_alloc_resize(alloc, NULL, payload_len);
    return d->payload ? GN_OK : GN_E_NO_MEMORY;
}

/* A single call needs no window, so the payload cannot make zstd allocate memory. */
static enum gn_err decompress(struct gn_frames_decoder *d, struct gn_frames_output *out, struct gn_slice payload,
                              size_t content_len, const struct gn_alloc *alloc)
{
    /* These checks keep the payload away from zstd's decoders for obsolete formats. */
    static const uint8_t magic[] = {0x28, 0xb5, 0x2f, 0xfd};
    if (payload.len < sizeof magic || memcmp(payload.data, magic, sizeof magic) != 0 ||
        ZSTD_findFrameCompressedSize(payload.data, payload.len) != payload.len)
        return GN_E_MALFORMED;
    uint8_t *content = gn_alloc_resize(alloc, NULL, content_len);
    if (!d->zstd)
        d->zstd = ZSTD_createDCtx();
    enum gn_err err = content && d->zstd ? GN_OK : GN_E_NO_MEMORY;
    if (!err && ZSTD_decompressDCtx(d->zstd, content, content_len, payload.data, payload.len) != content_len)
        err = GN_E_MALFORMED;
    if (err) {
        gn_alloc_free(alloc, content);
        return err;
    }
    out->allocated = content;
    out->content = gn_slice_of(content, content_len);
    return GN_OK;
}

enum gn_err gn_frames_decode(struct gn_frames_decoder *d, struct gn_frames_output *out, struct gn_slice *data,
                             const struct gn_alloc *alloc)
{
    *out = (struct gn_frames_output){0};
    if (d->header_len < sizeof d->header)
        return decode_header(d, data, alloc);
    const size_t payload_len = gn_load_u32(d->header), content_len = gn_load_u32(d->header + 4);
    const size_t n = (size_t)gn_min(data->len, payload_len - d->received);
    if (d->payload) {
        const uint64_t saved = content_len - payload_len;
        memcpy(d->payload + d->received, data->data, n);
        out->saved = (size_t)(saved * (d->received + n) / payload_len - saved * d->received / payload_len);
    } else {
        out->content = gn_slice_of(data->data, n);
    }
    *data = gn_slice_of(data->data + n, data->len - n);
    d->received += n;
    if (d->received < payload_len)
        return GN_OK;
    const enum gn_err err =
        d->payload ? decompress(d, out, gn_slice_of(d->payload, payload_len), content_len, alloc) : GN_OK;
    gn_alloc_free(alloc, d->payload);
    *d = (struct gn_frames_decoder){.zstd = d->zstd}; /* A new context would cost far more than a tiny frame. */
    if (data->len == 0)
        gn_frames_decoder_fini(d, alloc); /* An idle stream needs no memory. */
    return err;
}

bool gn_frames_expects_compressed(const struct gn_frames_decoder *d)
{
    return d->payload != NULL;
}

bool gn_frames_is_inside_frame(const struct gn_frames_decoder *d)
{
    return d->header_len > 0;
}

void gn_frames_decoder_fini(struct gn_frames_decoder *d, const struct gn_alloc *alloc)
{
    gn_alloc_free(alloc, d->payload);
    (void)ZSTD_freeDCtx(d->zstd);
    *d = (struct gn_frames_decoder){0};
}
