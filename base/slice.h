/* base/slice.h - byte slices, and bounds-checked readers and writers for binary formats.
 *
 * None of these types owns memory, so none needs cleanup. All integers are encoded in big-endian order.
 */
#ifndef GN_BASE_SLICE_H
#define GN_BASE_SLICE_H

#include <stddef.h>
#include <stdint.h>

#include <ghostnet/types.h>

/* Writes into a fixed buffer. A write that does not fit sets `overflow`, and all later writes do nothing. It is
 * therefore enough to check `overflow` once at the end. */
struct gn_writer {
    uint8_t *data;
    size_t cap;
    size_t len;
    bool overflow;
};
/* Initializes a writer that fills the caller's buffer `data`, which has `cap` bytes. */
void gn_writer_init(struct gn_writer *w, uint8_t *data, size_t cap);
/* These four functions append an unsigned integer of 8, 16, 32 or 64 bits. */
void gn_writer_u8(struct gn_writer *w, uint8_t v);
void gn_writer_u16(struct gn_writer *w, uint16_t v);
void gn_writer_u32(struct gn_writer *w, uint32_t v);
void gn_writer_u64(struct gn_writer *w, uint64_t v);
/* Appends a copy of `len` bytes from `data`. */
void gn_writer_bytes(struct gn_writer *w, const void *data, size_t len);
/* Appends `len` zero bytes. */
void gn_writer_zeros(struct gn_writer *w, size_t len);

/* Reads from a borrowed buffer. A read past the end sets `failed`, and that read and all later reads return zeros.
 * It is therefore enough to check `failed` once at the end. */
struct gn_reader {
    const uint8_t *data;
    size_t len;
    size_t at;
    bool failed;
};
/* Initializes a reader that borrows the bytes of `s`. */
void gn_reader_init(struct gn_reader *r, struct gn_slice s);
/* These four functions consume and return an unsigned integer of 8, 16, 32 or 64 bits. */
uint8_t gn_reader_u8(struct gn_reader *r);
uint16_t gn_reader_u16(struct gn_reader *r);
uint32_t gn_reader_u32(struct gn_reader *r);
uint64_t gn_reader_u64(struct gn_reader *r);
/* Consumes `len` bytes and returns a slice that points into the input. Returns an empty slice if too few bytes
 * remain. */
struct gn_slice gn_reader_take(struct gn_reader *r, size_t len);
/* Copies the next `len` bytes to `out`. Fills `out` with zeros if too few bytes remain. */
void gn_reader_copy(struct gn_reader *r, void *out, size_t len);
/* Returns the number of unread bytes, or 0 if a read has failed. */
size_t gn_reader_left(const struct gn_reader *r);

/* These functions load and store big-endian integers at `p`, which need not be aligned. They do not check bounds. */
static inline uint16_t gn_load_u16(const uint8_t *p)
{
    return (uint16_t)((unsigned)p[0] << 8 | p[1]);
}

static inline uint32_t gn_load_u32(const uint8_t *p)
{
    return (uint32_t)p[0] << 24 | (uint32_t)p[1] << 16 | (uint32_t)p[2] << 8 | p[3];
}

static inline uint64_t gn_load_u64(const uint8_t *p)
{
    return (uint64_t)p[0] << 56 | (uint64_t)p[1] << 48 | (uint64_t)p[2] << 40 | (uint64_t)p[3] << 32 |
           (uint64_t)p[4] << 24 | (uint64_t)p[5] << 16 | (uint64_t)p[6] << 8 | p[7];
}

static inline void gn_store_u16(uint8_t *p, uint16_t v)
{
    p[0] = (uint8_t)(v >> 8);
    p[1] = (uint8_t)v;
}

static inline void gn_store_u32(uint8_t *p, uint32_t v)
{
    gn_store_u16(p, (uint16_t)(v >> 16));
    gn_store_u16(p + 2, (uint16_t)v);
}

static inline void gn_store_u64(uint8_t *p, uint64_t v)
{
    gn_store_u32(p, (uint32_t)(v >> 32));
    gn_store_u32(p + 4, (uint32_t)v);
}

#endif
