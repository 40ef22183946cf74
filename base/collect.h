/* base/collect.h - collects a fixed number of bytes from a stream that delivers them in pieces. */
#ifndef GN_BASE_COLLECT_H
#define GN_BASE_COLLECT_H

#include <string.h>

#include "base/slice.h"

struct gn_collect {
    uint8_t *buf; /* The destination buffer, which the caller owns. */
    size_t want, got;
};

static inline void gn_collect_begin(struct gn_collect *c, uint8_t *buf, size_t want)
{
    *c = (struct gn_collect){.buf = buf, .want = want};
}

/* Moves the missing bytes from the front of *data to the buffer. Returns true once the buffer has all `want` bytes. */
static inline bool gn_collect_feed(struct gn_collect *c, struct gn_slice *data)
{
    const size_t n = c->want - c->got < data->len ? c->want - c->got : data->len;
    if (n > 0) {
        memcpy(c->buf + c->got, data->data, n);
        c->got += n;
        *data = gn_slice_of(data->data + n, data->len - n);
    }
    return c->got == c->want;
}

#endif
