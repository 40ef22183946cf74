/* overlay/msg/pack.h - reads and writes a subset of MessagePack without allocating memory.
 *
 * The subset consists of nil, booleans, unsigned integers, bin and arrays, each in its shortest form. A message is a
 * single array with at most GN_PACK_CELLS_MAX values and GN_PACK_DEPTH_MAX levels. Lengths are checked during
 * parsing, so a header that claims billions of elements costs nothing.
 *
 * The parser produces the same objects as msgpack-c, and they point into the input. This header is internal to
 * overlay/msg.
 */
#ifndef GN_OVERLAY_MSG_PACK_H
#define GN_OVERLAY_MSG_PACK_H

#include <stddef.h>
#include <stdint.h>

#include <msgpack.h>

#include "base/err.h"
#include "base/slice.h"

#define GN_PACK_CELLS_MAX 64U
#define GN_PACK_DEPTH_MAX 4U

/* A parsed message. It takes about 1.5 KiB and is meant to live on the stack. */
struct gn_pack {
    msgpack_object_array root;
    msgpack_object cells[GN_PACK_CELLS_MAX];
};

/* Parses a message. Returns GN_E_MALFORMED if it is invalid or outside the supported subset. */
GN_MUST_CHECK enum gn_err gn_pack_parse(struct gn_pack *p, struct gn_slice bytes);

/* These functions read element `index` of an array. They return false and leave `out` unchanged if the element is
 * absent, has another type, or is out of range. */
bool gn_pack_uint(uint64_t *out, const msgpack_object_array *a, size_t index, uint64_t max);
bool gn_pack_bin(struct gn_slice *out, const msgpack_object_array *a, size_t index, size_t len_min, size_t len_max);
/* Copies a bin element, which must be exactly `len` bytes long. */
bool gn_pack_copy(uint8_t *out, size_t len, const msgpack_object_array *a, size_t index);
bool gn_pack_array(msgpack_object_array *out, const msgpack_object_array *a, size_t index, size_t len_max);
/* Returns true if the element is absent or nil. */
bool gn_pack_is_nil(const msgpack_object_array *a, size_t index);

/* These functions append one value. The caller checks the writer's overflow flag once at the end. */
void gn_pack_put_array(struct gn_writer *w, size_t len);
void gn_pack_put_uint(struct gn_writer *w, uint64_t v);
void gn_pack_put_bin(struct gn_writer *w, const void *data, size_t len);
void gn_pack_put_nil(struct gn_writer *w);
/* Returns the encoded size of a bin element of `len` bytes, including its header. */
size_t gn_pack_bin_size(size_t len);
/* Returns the encoded size of an unsigned integer. */
size_t gn_pack_uint_size(uint64_t v);

#endif
