/* base/codec.h - lets one function both serialize and deserialize a structure.
 *
 * A codec either writes or reads. When writing, each function writes the value that it is given. When reading, it
 * returns or stores the value that it has read. Numbers are encoded as 8 big-endian bytes. An invalid value, such as
 * a number above its limit, is read as 0 and sets `bad`. At the end, check `bad` together with the writer's
 * `overflow` or the reader's `failed` flag.
 */
#ifndef GN_BASE_CODEC_H
#define GN_BASE_CODEC_H

#include <stddef.h>
#include <stdint.h>

#include "base/contact.h"
#include "base/slice.h"

struct gn_codec {
    struct gn_writer *w; /* Exactly one of `w` and `r` is non-NULL. */
    struct gn_reader *r;
    bool bad;
};

uint64_t gn_codec_num(struct gn_codec *x, uint64_t v);
uint64_t gn_codec_up_to(struct gn_codec *x, uint64_t v, uint64_t max);
bool gn_codec_flag(struct gn_codec *x, bool v);
void gn_codec_raw(struct gn_codec *x, void *p, size_t len);
/* Writes or reads a byte string. A slice that is read points into the reader's input. */
void gn_codec_slice(struct gn_codec *x, struct gn_slice *s);
void gn_codec_addr(struct gn_codec *x, struct gn_addr *a);
void gn_codec_contact(struct gn_codec *x, struct gn_contact *c);

#endif
