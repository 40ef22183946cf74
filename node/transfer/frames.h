/* node/transfer/frames.h - the frames that carry replies, either raw or compressed (docs/protocol/files.md, "Frames").
 *
 *   frame  length of the payload u32 | length of the content u32 | payload
 *
 * If the lengths are equal, the payload is the content. Otherwise the payload is one zstd frame. The functions do no
 * I/O and may run on any thread. zstd allocates from the C library.
 */
#ifndef GN_NODE_TRANSFER_FRAMES_H
#define GN_NODE_TRANSFER_FRAMES_H

#include "base/alloc.h"
#include "base/err.h"
#include "base/slice.h"

#define GN_FRAMES_HEADER 8U
#define GN_FRAMES_CONTENT_MAX ((size_t)256 * 1024U) /* Maximum length of the content of a compressed frame. */
#define GN_FRAMES_CUTS_MAX 16U

/* A client offers frames by requesting a reserved content, whose name is this text and one byte of flags. */
#define GN_FRAMES_OFFER "ghostnet/1 offer of frames, v1:"
#define GN_FRAMES_OFFER_FLAGS_AT 31U
#define GN_FRAMES_OFFER_ZSTD 1U
/* The server accepts with this text, which has the size of a reply header in both protocols. */
#define GN_FRAMES_ACCEPT "frames/1"
#define GN_FRAMES_ACCEPT_LEN 8U

/* Ascending offsets at which a compressed frame must end, so that the data on one side cannot affect the compressed
 * length of the data on the other side. */
struct gn_frames_cuts {
    size_t at[GN_FRAMES_CUTS_MAX];
    unsigned len;
};

void gn_frames_write_header(uint8_t out[GN_FRAMES_HEADER], size_t payload_len, size_t content_len);
/* Returns false if `content` is short, or if a sample of 4 KiB looks random. */
bool gn_frames_may_shrink(struct gn_slice content);
/* Replaces the raw frame of `len` bytes, including its header, with compressed frames, and returns their length.
 * Leaves the frame unchanged if the result would not be shorter, or if memory has run out. */
size_t gn_frames_compress(uint8_t *frame, size_t len, const struct gn_frames_cuts *cuts, const struct gn_alloc *alloc);

/* Turns a content into frames, and compresses only chosen parts of it, each by itself. Set the first two fields, and
 * zero the others. */
struct gn_frames_encoder {
    uint8_t *out;         /* Has room for the content and one header. */
    struct gn_slice rest; /* The end of the content, which is not in a frame yet. */
    size_t out_len;
    struct ZSTD_CCtx_s *zstd;
};

/* Compresses `part`, which lies in e->rest after all earlier parts. The part stays raw if it would save less than its
 * headers cost, or if memory has run out. */
void gn_frames_encode_part(struct gn_frames_encoder *e, struct gn_slice part);
/* Writes the rest, releases the encoder, and returns the length of all frames. */
size_t gn_frames_encoder_end(struct gn_frames_encoder *e);

/* A zeroed decoder expects the first frame. The fields are private. */
struct gn_frames_decoder {
    uint8_t header[GN_FRAMES_HEADER];
    size_t header_len, received; /* The bytes of the header and of the payload that have arrived. */
    uint8_t *payload;            /* The compressed payload that is arriving, or NULL. */
    struct ZSTD_DCtx_s *zstd;    /* The context of the previous compressed frame, or NULL. */
};

struct gn_frames_output {
    struct gn_slice content; /* Points into the input or to `allocated`. May be empty. */
    uint8_t *allocated;      /* The content of a compressed frame, which the caller must free, or NULL. */
    size_t saved;            /* The consumed input's share of the bytes that compression has saved in its frame. */
};

/* Consumes the front of *data, up to the end of a header or a payload. *data must not be empty. Returns GN_E_MALFORMED
 * or GN_E_NO_MEMORY on failure, after which only gn_frames_decoder_fini may be called. */
GN_MUST_CHECK enum gn_err gn_frames_decode(struct gn_frames_decoder *d, struct gn_frames_output *out,
                                           struct gn_slice *data, const struct gn_alloc *alloc);
/* Returns true if the next input belongs to a compressed payload. */
bool gn_frames_expects_compressed(const struct gn_frames_decoder *d);
/* Returns true if a part of a frame has been consumed, and the rest is missing. */
bool gn_frames_is_inside_frame(const struct gn_frames_decoder *d);
void gn_frames_decoder_fini(struct gn_frames_decoder *d, const struct gn_alloc *alloc);

#endif
