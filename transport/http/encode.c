/* transport/http/encode.c - one compression interface for zstd, br and gzip. */
#include "transport/http/encode.h"

#include <brotli/encode.h>
#include <string.h>
#include <zlib.h>
#include <zstd.h>

#include "base/check.h"

#define PIECE ((size_t)16384)
#define WEIGHT_ONE 1000U
/* The compression levels are low because the response has to wait for the compressor. The compression windows are
 * small because every active response needs its own window. */
#define GZIP_WINDOW (15 + 16)
#define GZIP_MEMORY 7
#define GZIP_LEVEL 5
#define BR_LEVEL 3
#define BR_WINDOW 15
#define ZSTD_LEVEL 1
#define ZSTD_WINDOW 16
#define BR_RESERVE ((size_t)1 << 20)

struct gn_encode {
    const struct gn_alloc *alloc;
    enum gn_encode_coding coding;
    union {
        z_stream zlib;
        BrotliEncoderState *br;
        ZSTD_CStream *zstd;
    } u;
    /* libbrotlienc exits the process if an allocation fails. Failed allocations are therefore served from this
     * reserve, whose pages are otherwise never touched. The write that used the reserve then returns GN_E_NO_MEMORY. */
    uint8_t *reserve;
    size_t reserved;
};

/* ---- Accept-Encoding ---- */

const char *gn_encode_name(enum gn_encode_coding coding)
{
    static const char *const names[GN_ENCODE_CODINGS] = {"identity", "zstd", "br", "gzip"};
    return names[coding];
}

/* Parses a weight such as "q=0.5" into thousandths (RFC 9110 section 12.4.2). Returns 0 if it is malformed. */
static unsigned weight_of(struct gn_slice parameter)
{
    struct gn_slice s = gn_http_trim(parameter);
    unsigned weight = 0, unit = WEIGHT_ONE;
    if (s.len < 3 || (s.data[0] | 0x20) != 'q' || s.data[1] != '=' || s.len > 7)
        return 0;
    for (size_t i = 2; i < s.len; i++) {
        if (i == 3 && s.data[i] == '.')
            continue;
        if (s.data[i] < '0' || s.data[i] > '9' || i == 3)
            return 0;
        weight += (unsigned)(s.data[i] - '0') * unit;
        unit /= 10;
    }
    return weight <= WEIGHT_ONE ? weight : 0;
}

/* Returns true and sets *weight if `list` names `coding`. For gzip, stores the weight of a "*" entry in *others. */
static bool find_weight(unsigned *weight, unsigned *others, struct gn_slice list, enum gn_encode_coding coding)
{
    struct gn_slice one;
    while (gn_http_list_next(&one, &list)) {
        const uint8_t *semicolon = memchr(one.data, ';', one.len);
        size_t len = semicolon ? (size_t)(semicolon - one.data) : one.len;
        struct gn_slice name = gn_http_trim(gn_slice_of(one.data, len));
        *weight = semicolon ? weight_of(gn_slice_of(semicolon + 1, one.len - len - 1)) : WEIGHT_ONE;
        if (gn_http_slice_like(name, gn_encode_name(coding)) ||
            (coding == GN_ENCODE_GZIP && gn_http_slice_like(name, "x-gzip")))
            return true;
        if (gn_http_slice_is(name, "*") && coding == GN_ENCODE_GZIP)
            *others = *weight;
    }
    return false;
}

unsigned gn_encode_weight(struct gn_http_headers request, enum gn_encode_coding coding)
{
    /* If Accept-Encoding does not list "identity", an uncompressed response is still allowed, with the lowest
     * weight. */
    unsigned weight = 0, others = coding == GN_ENCODE_NONE ? 1 : 0;
    for (size_t i = 0; i < request.len; i++) /* Repeated Accept-Encoding fields form one list. */
        if (gn_http_slice_like(request.items[i].name, "accept-encoding") &&
            find_weight(&weight, &others, request.items[i].value, coding))
            return weight;
    return others;
}

enum gn_encode_coding gn_encode_choose(struct gn_http_headers request)
{
    enum gn_encode_coding best = GN_ENCODE_NONE;
    unsigned most = gn_encode_weight(request, GN_ENCODE_NONE);
    for (unsigned i = GN_ENCODE_ZSTD; i < GN_ENCODE_CODINGS; i++) {
        unsigned weight = gn_encode_weight(request, (enum gn_encode_coding)i);
        if (weight > most || (weight == most && weight > 0 && best == GN_ENCODE_NONE)) {
            best = (enum gn_encode_coding)i;
            most = weight;
        }
    }
    return best;
}

/* ---- Memory allocation ---- */

static void *on_zlib_alloc(void *opaque, uInt n, uInt size)
{
    return gn_alloc_zeroed(opaque, n, size);
}

static void *on_br_alloc(void *opaque, size_t size)
{
    struct gn_encode *e = opaque;
    void *p = gn_alloc_zeroed(e->alloc, 1, size);
    if (p || !e->reserve || size > BR_RESERVE - e->reserved)
        return p;
    p = e->reserve + e->reserved;
    e->reserved += (size + 15) & ~(size_t)15;
    return p;
}

static void on_br_free(void *opaque, void *p)
{
    struct gn_encode *e = opaque;
    uintptr_t at = (uintptr_t)p, first = (uintptr_t)e->reserve;
    if (at < first || at >= first + BR_RESERVE)
        gn_alloc_free(e->alloc, p);
}

static void on_free(void *opaque, void *p)
{
    gn_alloc_free(opaque, p);
}

/* Casts away const. The compression libraries only pass the pointer back. */
static void *opaque_of(const struct gn_alloc *alloc)
{
    uintptr_t at = (uintptr_t)alloc;
    return (void *)at;
}

/* ---- Creation and destruction ---- */

static bool open_zlib(struct gn_encode *e)
{
    e->u.zlib.opaque = opaque_of(e->alloc);
    e->u.zlib.zalloc = on_zlib_alloc;
    e->u.zlib.zfree = on_free;
    return deflateInit2(&e->u.zlib, GZIP_LEVEL, Z_DEFLATED, GZIP_WINDOW, GZIP_MEMORY, Z_DEFAULT_STRATEGY) == Z_OK;
}

static bool open_br(struct gn_encode *e)
{
    e->reserve = gn_alloc_zeroed(e->alloc, 1, BR_RESERVE);
    e->u.br = e->reserve ? BrotliEncoderCreateInstance(on_br_alloc, on_br_free, e) : NULL;
    return e->u.br && BrotliEncoderSetParameter(e->u.br, BROTLI_PARAM_QUALITY, BR_LEVEL) &&
           BrotliEncoderSetParameter(e->u.br, BROTLI_PARAM_LGWIN, BR_WINDOW);
}

/* zstd allocates its own memory, because its custom allocator API is not stable. */
static bool open_zstd(struct gn_encode *e)
{
    e->u.zstd = ZSTD_createCStream();
    return e->u.zstd && !ZSTD_isError(ZSTD_CCtx_setParameter(e->u.zstd, ZSTD_c_compressionLevel, ZSTD_LEVEL)) &&
           !ZSTD_isError(ZSTD_CCtx_setParameter(e->u.zstd, ZSTD_c_windowLog, ZSTD_WINDOW));
}

enum gn_err gn_encode_new(struct gn_encode **out, const struct gn_alloc *alloc, enum gn_encode_coding coding)
{
    GN_CHECK(coding != GN_ENCODE_NONE);
    *out = NULL;
    struct gn_encode *e = gn_alloc_zeroed(alloc, 1, sizeof *e);
    if (!e)
        return GN_E_NO_MEMORY;
    e->alloc = alloc;
    e->coding = coding;
    if (coding == GN_ENCODE_GZIP ? open_zlib(e) : coding == GN_ENCODE_BR ? open_br(e) : open_zstd(e)) {
        *out = e;
        return GN_OK;
    }
    gn_encode_free(e);
    return GN_E_NO_MEMORY;
}

void gn_encode_free(struct gn_encode *e)
{
    if (!e)
        return;
    if (e->coding == GN_ENCODE_GZIP)
        (void)deflateEnd(&e->u.zlib);
    else if (e->coding == GN_ENCODE_BR)
        BrotliEncoderDestroyInstance(e->u.br); /* Brotli and zstd both accept NULL here. */
    else
        (void)ZSTD_freeCStream(e->u.zstd);
    gn_alloc_free(e->alloc, e->reserve);
    gn_alloc_free(e->alloc, e);
}

/* Each step function produces one piece of output. It returns false if the library failed, and sets *more if more
 * output is pending. */

/* Advances *in by `len` bytes. Empty input may have a NULL pointer, which must not be used in arithmetic. */
static void skip_input(struct gn_slice *in, size_t len)
{
    if (len > 0)
        *in = gn_slice_of(in->data + len, in->len - len);
}

static bool step_zlib(struct gn_encode *e, uint8_t *place, size_t *len, struct gn_slice *in, enum gn_encode_flush flush,
                      bool *more)
{
    static const int modes[] = {Z_NO_FLUSH, Z_SYNC_FLUSH, Z_FINISH};
    z_stream *z = &e->u.zlib;
    const uInt offered = in->len < UINT32_MAX ? (uInt)in->len : UINT32_MAX;
    /* Copy the pointer with memcpy to drop const, because zlib's input pointer is not const. */
    memcpy(&z->next_in, &in->data, sizeof z->next_in);
    z->avail_in = offered;
    z->next_out = place;
    z->avail_out = (uInt)PIECE;
    /* Z_BUF_ERROR only means that there was nothing to do. */
    int rc = deflate(z, offered == in->len ? modes[flush] : Z_NO_FLUSH);
    skip_input(in, offered - z->avail_in);
    *len = PIECE - z->avail_out;
    *more = z->avail_out == 0 || in->len > 0;
    return rc != Z_STREAM_ERROR;
}

static bool step_br(struct gn_encode *e, uint8_t *place, size_t *len, struct gn_slice *in, enum gn_encode_flush flush,
                    bool *more)
{
    static const BrotliEncoderOperation modes[] = {BROTLI_OPERATION_PROCESS, BROTLI_OPERATION_FLUSH,
                                                   BROTLI_OPERATION_FINISH};
    size_t left = PIECE;
    bool good = BrotliEncoderCompressStream(e->u.br, modes[flush], &in->len, &in->data, &left, &place, NULL);
    *len = PIECE - left;
    *more = in->len > 0 || BrotliEncoderHasMoreOutput(e->u.br);
    return good;
}

static bool step_zstd(struct gn_encode *e, uint8_t *place, size_t *len, struct gn_slice *in, enum gn_encode_flush flush,
                      bool *more)
{
    static const ZSTD_EndDirective modes[] = {ZSTD_e_continue, ZSTD_e_flush, ZSTD_e_end};
    ZSTD_inBuffer from = {in->data, in->len, 0};
    ZSTD_outBuffer to = {place, PIECE, 0};
    size_t left = ZSTD_compressStream2(e->u.zstd, &to, &from, modes[flush]);
    skip_input(in, from.pos);
    *len = to.pos;
    *more = in->len > 0 || (flush != GN_ENCODE_GO_ON && left > 0);
    return !ZSTD_isError(left);
}

enum gn_err gn_encode_write(struct gn_encode *e, struct gn_buffer *out, struct gn_slice data,
                            enum gn_encode_flush flush)
{
    bool more, good;
    do {
        size_t len = 0;
        uint8_t *place = gn_buffer_room(out, e->alloc, PIECE);
        if (!place)
            return GN_E_NO_MEMORY;
        if (e->coding == GN_ENCODE_GZIP)
            good = step_zlib(e, place, &len, &data, flush, &more);
        else if (e->coding == GN_ENCODE_BR)
            good = step_br(e, place, &len, &data, flush, &more);
        else
            good = step_zstd(e, place, &len, &data, flush, &more);
        gn_buffer_grow(out, len);
    } while (good && more);
    return good && e->reserved == 0 ? GN_OK : GN_E_NO_MEMORY;
}
