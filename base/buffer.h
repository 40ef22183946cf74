/* base/buffer.h - a growable byte queue. Bytes are appended at the end and consumed from the front.
 *
 * A zeroed struct is an empty buffer. gn_buffer_fini frees its memory.
 */
#ifndef GN_BASE_BUFFER_H
#define GN_BASE_BUFFER_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/alloc.h"
#include "base/slice.h"

struct gn_buffer {
    uint8_t *data;
    size_t at;  /* Offset of the first unconsumed byte. */
    size_t len; /* Number of unconsumed bytes. */
    size_t cap;
};

/* Appends a copy of `data`. Returns false and appends nothing if there is no memory. The buffer has no size limit,
 * so the caller must enforce one. */
bool gn_buffer_append(struct gn_buffer *b, const struct gn_alloc *alloc, const void *data, size_t len);
/* Returns a pointer to `len` writable bytes at the end of the buffer, or NULL if there is no memory. Call
 * gn_buffer_grow after filling them. */
uint8_t *gn_buffer_room(struct gn_buffer *b, const struct gn_alloc *alloc, size_t len);
/* Appends `len` bytes that were written to the space returned by gn_buffer_room. */
void gn_buffer_grow(struct gn_buffer *b, size_t len);
/* Removes `len` bytes from the front. `len` must not exceed b->len. */
void gn_buffer_consume(struct gn_buffer *b, size_t len);
/* Empties the buffer, and frees its memory if the capacity exceeds 4 KiB. */
void gn_buffer_clear(struct gn_buffer *b, const struct gn_alloc *alloc);
void gn_buffer_fini(struct gn_buffer *b, const struct gn_alloc *alloc);
/* Returns the unconsumed bytes. The slice is valid until the buffer is modified. */
struct gn_slice gn_buffer_slice(const struct gn_buffer *b);

#endif
