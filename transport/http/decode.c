/* transport/http/decode.c - one decompression interface for gzip, deflate, br and zstd. */
#include "transport/http/decode.h"

#include <brotli/decode.h>
#include <string.h>
#include <zlib.h>
#include <zstd.h>

#include "base/check.h"
#include "transport/http/http.h"

#define GZIP_WINDOW (15 + 16) /* zlib's windowBits value for the largest window in gzip format. */
#define ZSTD_WINDOW_LOG 23    /* RFC 9659 limits the zstd window to 8 MiB. */
#define ZSTD_HEADER_MAX 18U   /* Maximum size of a frame's magic number and header (RFC 8878 section 3.1.1). */

enum coding { GZIP, DEFLATE, BR, ZSTD };

struct gn_decode {
    const struct gn_alloc *alloc;
    enum coding coding;
    bool begun;
    bool complete; /* True if the decoder is at the end of a complete compressed frame or gzip member. */
    bool has_more;
    bool raw;           /* The deflate data has no zlib header. Some servers send it that way. */
    uint64_t frame_len; /* Number of bytes that zstd has consumed of its current frame. */
    union {
        z_stream zlib;
        BrotliDecoderState *br;
        ZSTD_DStream *zstd;
    } u;
};

/* ---- zlib ---- */

static void *zlib_alloc(void *opaque, unsigned n, unsigned size)
{
    return gn_alloc_zeroed(opaque, n, size);
}

static void zlib_free(void *opaque, void *p)
{
    gn_alloc_free(opaque, p);
}

static enum gn_err zlib_open(struct gn_decode *d, int window)
{
    uintptr_t alloc = (uintptr_t)d->alloc; /* The cast drops const. zlib only passes the pointer back. */
    memset(&d->u.zlib, 0, sizeof d->u.zlib);
    d->u.zlib.zalloc = zlib_alloc;
    d->u.zlib.zfree = zlib_free;
    d->u.zlib.opaque = (void *)alloc;
    return inflateInit2(&d->u.zlib, window) == Z_OK ? GN_OK : GN_E_NO_MEMORY;
}

/* Detects raw deflate data. RFC 9110 section 8.4.1.2 requires a zlib header, but data without one is accepted too. */
static enum gn_err choose_deflate(struct gn_decode *d, struct gn_slice in)
{
    if (d->coding != DEFLATE || d->begun || in.len == 0)
        return GN_OK;
    d->raw = (in.data[0] & 0x0f) != 8;
    if (!d->raw)
        return GN_OK;
    (void)inflateEnd(&d->u.zlib);
    return zlib_open(d, -15);
}

static enum gn_err zlib_read(struct gn_decode *d, uint8_t *out, size_t *len, size_t cap, struct gn_slice *in)
{
    z_stream *z = &d->u.zlib;
    enum gn_err err = choose_deflate(d, *in);
    if (err)
        return err;
    if (d->complete && in->len > 0) { /* Another gzip member follows (RFC 1952 section 2.2). */
        if (d->coding != GZIP)
            return GN_E_MALFORMED;
        (void)inflateReset(z);
        d->complete = false;
    }
    size_t offered = in->len < UINT32_MAX ? in->len : UINT32_MAX;
    uintptr_t next = (uintptr_t)in->data; /* The cast drops const. zlib does not modify its input. */
    z->next_in = (uint8_t *)next;
    z->avail_in = (unsigned)offered;
    z->next_out = out;
    z->avail_out = (unsigned)cap;
    int rc = inflate(z, Z_NO_FLUSH);
    size_t used = offered - z->avail_in;
    in->data += used;
    in->len -= used;
    *len = cap - z->avail_out;
    d->complete = rc == Z_STREAM_END;
    if (rc == Z_MEM_ERROR)
        return GN_E_NO_MEMORY;
    return rc == Z_OK || rc == Z_STREAM_END || rc == Z_BUF_ERROR ? GN_OK : GN_E_MALFORMED;
}

/* ---- br and zstd ---- */

static void *br_alloc(void *opaque, size_t size)
{
    return gn_alloc_zeroed(opaque, 1, size);
}

static enum gn_err br_read(struct gn_decode *d, uint8_t *out, size_t *len, size_t cap, struct gn_slice *in)
{
    size_t room = cap;
    if (d->complete && in->len > 0)
        return GN_E_MALFORMED;
    BrotliDecoderResult rc = BrotliDecoderDecompressStream(d->u.br, &in->len, &in->data, &room, &out, NULL);
    *len = cap - room;
    d->complete = rc == BROTLI_DECODER_RESULT_SUCCESS;
    if (rc != BROTLI_DECODER_RESULT_ERROR)
        return GN_OK;
    BrotliDecoderErrorCode code = BrotliDecoderGetErrorCode(d->u.br);
    bool is_memory =
        code <= BROTLI_DECODER_ERROR_ALLOC_CONTEXT_MODES && code >= BROTLI_DECODER_ERROR_ALLOC_BLOCK_TYPE_TREES;
    return is_memory ? GN_E_NO_MEMORY : GN_E_MALFORMED;
}

static enum gn_err zstd_read(struct gn_decode *d, uint8_t *out, size_t *len, size_t cap, struct gn_slice *in)
{
    ZSTD_outBuffer to = {.dst = out, .size = cap};
    ZSTD_inBuffer from = {.src = in->data, .size = in->len};
    if (d->complete && in->len == 0)
        return GN_OK; /* Return without calling zstd, because it would start a new frame. */
    /* While zstd reads a header, it looks for the magic number of an obsolete format at the start of each input, and
     * the decoders of those formats ignore the window limit. A single byte never looks like such a number. */
    if (d->frame_len < ZSTD_HEADER_MAX && from.size > 1)
        from.size = 1;
    size_t rc = ZSTD_decompressStream(d->u.zstd, &to, &from);
    d->frame_len = rc == 0 ? 0 : d->frame_len + from.pos;
    in->data += from.pos;
    in->len -= from.pos;
    *len = to.pos;
    d->complete = rc == 0;
    return ZSTD_isError(rc) ? GN_E_MALFORMED : GN_OK;
}

/* ---- All codings ---- */

enum gn_err gn_decode_read(struct gn_decode *d, uint8_t *out, size_t *len, size_t cap, struct gn_slice *in)
{
    enum gn_err err = GN_OK;
    GN_CHECK(cap > 0);
    *len = 0;
    /* Loop until there is output, because a decoder may consume frame headers without producing any. */
    for (bool moves = in->len > 0 || d->has_more; moves && *len == 0 && !err;) {
        size_t before = in->len;
        err = d->coding == BR     ? br_read(d, out, len, cap, in)
              : d->coding == ZSTD ? zstd_read(d, out, len, cap, in)
                                  : zlib_read(d, out, len, cap, in);
        d->begun = true;
        moves = in->len > 0 && in->len < before;
    }
    d->has_more = !err && *len == cap;
    return err;
}

bool gn_decode_has_more(const struct gn_decode *d)
{
    return d->has_more;
}

bool gn_decode_is_complete(const struct gn_decode *d)
{
    return d->complete || !d->begun;
}

static enum gn_err open_decoder(struct gn_decode *d)
{
    uintptr_t alloc = (uintptr_t)d->alloc; /* The cast drops const. Brotli only passes the pointer back. */
    switch (d->coding) {
    case GZIP:
        return zlib_open(d, GZIP_WINDOW);
    case DEFLATE:
        return zlib_open(d, 15);
    case BR:
        d->u.br = BrotliDecoderCreateInstance(br_alloc, zlib_free, (void *)alloc);
        return d->u.br ? GN_OK : GN_E_NO_MEMORY;
    case ZSTD:
        d->u.zstd = ZSTD_createDStream();
        if (!d->u.zstd)
            return GN_E_NO_MEMORY;
        (void)ZSTD_DCtx_setParameter(d->u.zstd, ZSTD_d_windowLogMax, ZSTD_WINDOW_LOG);
        return GN_OK;
    }
    return GN_E_UNSUPPORTED;
}

enum gn_err gn_decode_new(struct gn_decode **out, const struct gn_alloc *alloc, struct gn_slice coding)
{
    static const struct {
        const char *name;
        enum coding coding;
    } known[] = {{"gzip", GZIP}, {"x-gzip", GZIP}, {"deflate", DEFLATE}, {"br", BR}, {"zstd", ZSTD}};
    *out = NULL;
    if (coding.len == 0 || gn_http_slice_like(coding, "identity"))
        return GN_OK;
    size_t i = 0;
    while (i < GN_ARRAY_LEN(known) && !gn_http_slice_like(coding, known[i].name))
        i++;
    if (i == GN_ARRAY_LEN(known))
        return GN_E_UNSUPPORTED;
    struct gn_decode *d = gn_alloc_zeroed(alloc, 1, sizeof *d);
    if (!d)
        return GN_E_NO_MEMORY;
    d->alloc = alloc;
    d->coding = known[i].coding;
    enum gn_err err = open_decoder(d);
    if (err) {
        gn_alloc_free(alloc, d);
        return err;
    }
    *out = d;
    return GN_OK;
}

void gn_decode_free(struct gn_decode *d)
{
    if (!d)
        return;
    if (d->coding == BR)
        BrotliDecoderDestroyInstance(d->u.br);
    else if (d->coding == ZSTD)
        (void)ZSTD_freeDStream(d->u.zstd);
    else
        (void)inflateEnd(&d->u.zlib);
    gn_alloc_free(d->alloc, d);
}
