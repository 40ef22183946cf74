/* transport/ws/ws_deflate.c - implements permessage-deflate with zlib.
 *
 * A message is a raw deflate stream that ends with a sync flush. The last four bytes of the flush, 00 00 ff ff, are
 * not sent (RFC 7692 section 7.2).
 */
#include "transport/ws/ws_deflate.h"

#include <limits.h>
#include <string.h>
#include <zlib.h>

#include "base/check.h"

#define STEP 16384U
#define MEMORY_LEVEL 8
#define AT_BLOCK_END 128 /* Bit that inflate() sets in data_type at the end of a block. */

struct gn_ws_deflate {
    const struct gn_alloc *alloc;
    z_stream in;
    z_stream out;
    int in_bits;
    int out_bits;
    bool in_keep; /* Keep the context between messages (context takeover). */
    bool out_keep;
    bool in_open;
    bool out_open;
};

static const uint8_t tail[4] = {0x00, 0x00, 0xff, 0xff};

static void *on_alloc(void *opaque, uInt n, uInt size)
{
    return gn_alloc_zeroed(opaque, n, size);
}

static void on_free(void *opaque, void *p)
{
    gn_alloc_free(opaque, p);
}

enum gn_err gn_ws_deflate_new(struct gn_ws_deflate **out, const struct gn_alloc *alloc, bool server,
                              const struct gn_ws_deflate_params *params)
{
    struct gn_ws_deflate *d = gn_alloc_zeroed(alloc, 1, sizeof *d);
    *out = d;
    if (!d)
        return GN_E_NO_MEMORY;
    d->alloc = alloc;
    d->in_bits = server ? params->client_bits : params->server_bits;
    d->out_bits = server ? params->server_bits : params->client_bits;
    d->in_keep = server ? !params->client_no_takeover : !params->server_no_takeover;
    d->out_keep = server ? !params->server_no_takeover : !params->client_no_takeover;
    GN_CHECK(d->in_bits >= 8 && d->in_bits <= 15 && d->out_bits > 8 && d->out_bits <= 15);
    /* Copy the pointer with memcpy to drop const. zlib only passes the pointer to on_alloc and on_free. */
    memcpy(&d->in.opaque, &alloc, sizeof alloc);
    memcpy(&d->out.opaque, &alloc, sizeof alloc);
    d->in.zalloc = d->out.zalloc = on_alloc;
    d->in.zfree = d->out.zfree = on_free;
    return GN_OK;
}

static void close_inflater(struct gn_ws_deflate *d)
{
    if (d->in_open)
        (void)inflateEnd(&d->in);
    d->in_open = false;
}

static void close_deflater(struct gn_ws_deflate *d)
{
    if (d->out_open)
        (void)deflateEnd(&d->out);
    d->out_open = false;
}

void gn_ws_deflate_free(struct gn_ws_deflate *d)
{
    if (!d)
        return;
    close_inflater(d);
    close_deflater(d);
    gn_alloc_free(d->alloc, d);
}

/* ---- Decompression ---- */

static void feed_zlib(z_stream *z, struct gn_slice in)
{
    uintptr_t at = (uintptr_t)in.data; /* The cast drops const. zlib does not modify its input. */
    z->next_in = (Bytef *)at;
    z->avail_in = (uInt)in.len;
}

/* Calls inflate once, for up to STEP bytes of output. Sets *more if another call may produce more output. */
static enum gn_err expand_step(struct gn_ws_deflate *d, struct gn_buffer *out, size_t max, bool *more)
{
    /* Allow one byte beyond the limit, to detect an oversized message. */
    size_t left = max - out->len, step = left < STEP ? left + 1 : STEP;
    uint8_t *room = gn_buffer_room(out, d->alloc, step);
    if (!room)
        return GN_E_NO_MEMORY;
    d->in.next_out = room;
    d->in.avail_out = (uInt)step;
    int rc = inflate(&d->in, Z_SYNC_FLUSH);
    gn_buffer_grow(out, step - d->in.avail_out);
    if (out->len > max)
        return GN_E_LIMIT;
    if (rc == Z_MEM_ERROR)
        return GN_E_NO_MEMORY;
    if (rc == Z_STREAM_END) /* The window survives a final block (RFC 7692 section 7.2.3.4). */
        rc = inflateResetKeep(&d->in);
    if (rc != Z_OK && rc != Z_BUF_ERROR)
        return GN_E_MALFORMED;
    *more = d->in.avail_in > 0 || d->in.avail_out == 0;
    return GN_OK;
}

static enum gn_err expand_all(struct gn_ws_deflate *d, struct gn_buffer *out, struct gn_slice in, size_t max)
{
    bool more = in.len > 0;
    while (more || in.len > 0) {
        if (d->in.avail_in == 0 && in.len > 0) {
            size_t len = in.len < INT_MAX ? in.len : INT_MAX;
            feed_zlib(&d->in, gn_slice_of(in.data, len));
            in = gn_slice_of(in.data + len, in.len - len);
        }
        enum gn_err err = expand_step(d, out, max, &more);
        if (err)
            return err;
    }
    return GN_OK;
}

enum gn_err gn_ws_deflate_expand(struct gn_ws_deflate *d, struct gn_buffer *out, struct gn_slice in, bool last,
                                 size_t max)
{
    if (!d->in_open) {
        if (inflateInit2(&d->in, -d->in_bits) != Z_OK)
            return GN_E_NO_MEMORY;
        d->in_open = true;
    }
    enum gn_err err = expand_all(d, out, in, max);
    if (!err && last)
        err = expand_all(d, out, gn_slice_of(tail, sizeof tail), max);
    if (!err && last && !(d->in.data_type & AT_BLOCK_END))
        err = GN_E_MALFORMED; /* The message ends in the middle of a deflate block. */
    if (!err && last && !d->in_keep)
        close_inflater(d);
    return err;
}

/* ---- Compression ---- */

static enum gn_err shrink_all(struct gn_ws_deflate *d, struct gn_buffer *out, int flush)
{
    do {
        uint8_t *room = gn_buffer_room(out, d->alloc, STEP);
        if (!room)
            return GN_E_NO_MEMORY;
        d->out.next_out = room;
        d->out.avail_out = STEP;
        int rc = deflate(&d->out, flush);
        GN_CHECK(rc == Z_OK || rc == Z_BUF_ERROR); /* Any other result would be a programming error. */
        gn_buffer_grow(out, STEP - d->out.avail_out);
    } while (d->out.avail_out == 0);
    return GN_OK;
}

enum gn_err gn_ws_deflate_shrink(struct gn_ws_deflate *d, struct gn_buffer *out, struct gn_slice in, bool last)
{
    if (!d->out_open) {
        int rc = deflateInit2(&d->out, Z_BEST_SPEED, Z_DEFLATED, -d->out_bits, MEMORY_LEVEL, Z_DEFAULT_STRATEGY);
        if (rc != Z_OK)
            return GN_E_NO_MEMORY;
        d->out_open = true;
    }
    size_t before = out->len;
    while (in.len > 0) {
        size_t len = in.len < INT_MAX ? in.len : INT_MAX;
        feed_zlib(&d->out, gn_slice_of(in.data, len));
        in = gn_slice_of(in.data + len, in.len - len);
        enum gn_err err = shrink_all(d, out, Z_NO_FLUSH);
        if (err)
            return err;
    }
    if (!last)
        return GN_OK;
    enum gn_err err = shrink_all(d, out, Z_SYNC_FLUSH);
    if (err)
        return err;
    if (!d->out_keep)
        close_deflater(d);
    /* Remove the four-byte tail of the sync flush. If nothing was written since the last flush, zlib produces no
     * output. In that case, send the first byte of an empty block. */
    if (out->len - before >= sizeof tail && memcmp(out->data + out->at + out->len - 4, tail, sizeof tail) == 0)
        out->len -= sizeof tail;
    if (out->len == before && !gn_buffer_append(out, d->alloc, "", 1))
        return GN_E_NO_MEMORY;
    return GN_OK;
}
