/* base/codec.c - functions that write a value if the codec has a writer, and read it otherwise. */
#include "base/codec.h"

uint64_t gn_codec_num(struct gn_codec *x, uint64_t v)
{
    if (x->w) {
        gn_writer_u64(x->w, v);
        return v;
    }
    return gn_reader_u64(x->r);
}

uint64_t gn_codec_up_to(struct gn_codec *x, uint64_t v, uint64_t max)
{
    v = gn_codec_num(x, v);
    x->bad |= v > max;
    return v > max ? 0 : v;
}

bool gn_codec_flag(struct gn_codec *x, bool v)
{
    return gn_codec_up_to(x, v, 1) != 0;
}

void gn_codec_raw(struct gn_codec *x, void *p, size_t len)
{
    if (x->w) {
        gn_writer_bytes(x->w, p, len);
    } else {
        gn_reader_copy(x->r, p, len);
    }
}

void gn_codec_slice(struct gn_codec *x, struct gn_slice *s)
{
    s->len = (size_t)gn_codec_up_to(x, s->len, UINT32_MAX);
    if (x->w) {
        gn_writer_bytes(x->w, s->data, s->len);
    } else if (s->len > gn_reader_left(x->r)) {
        x->bad = true;
        *s = gn_slice_of(NULL, 0);
    } else {
        *s = gn_reader_take(x->r, s->len);
    }
}

void gn_codec_addr(struct gn_codec *x, struct gn_addr *a)
{
    gn_codec_raw(x, a->ip, sizeof a->ip);
    a->port = (uint16_t)gn_codec_up_to(x, a->port, UINT16_MAX);
    a->family = (uint8_t)gn_codec_up_to(x, a->family, GN_ADDR_V6);
}

void gn_codec_contact(struct gn_codec *x, struct gn_contact *c)
{
    gn_codec_raw(x, c->id.b, sizeof c->id.b);
    gn_codec_raw(x, c->epk, sizeof c->epk);
    gn_codec_addr(x, &c->addr);
}
