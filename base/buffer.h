/* base/buffer.h - a growable byte queue. Bytes are appended at the end and consumed from the front.
 *
 * A zeroed struct is an empty buffer. gn_buffer_fini frees its memory.
 */
#ifndef GN_BASE_BUFFER_H
#define GN_BASE_BUFFER_H

#include <stddef.h>
#include <stdint.h>

#include <ghostnet/util.h>

#include "base/alloc.h"
#include "base/slice.h"

/* Returns a pointer to `len` writable bytes at the end of the buffer, or NULL if there is no memory. Call
 * gn_buffer_grow after filling them. */
uint8_t *gn_buffer_room(struct gn_buffer *b, const struct gn_alloc *alloc, size_t len);
/* Appends `len` bytes that were written to the space returned by gn_buffer_room. */
void gn_buffer_grow(struct gn_buffer *b, size_t len);

#endif
