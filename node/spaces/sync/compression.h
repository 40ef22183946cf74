/* node/spaces/sync/compression.h - converts between the ENTRIES and COMPRESSED frames of a sync session.
 *
 * The body of a COMPRESSED frame is a sequence of the frames that file transfers use (node/transfer/frames.h). The
 * functions do no I/O and may run on any thread.
 */
#ifndef GN_NODE_SPACES_SYNC_COMPRESSION_H
#define GN_NODE_SPACES_SYNC_COMPRESSION_H

#include "base/alloc.h"
#include "base/err.h"

/* A shorter body is not compressed, because it would save little. */
#define GN_SYNC_COMPRESSION_MIN ((size_t)16 * 1024U)

/* Compresses each value in the long ENTRIES frames of gn_kv_session_write's output by itself, in place, and returns
 * the new length. A frame stays unchanged if it would not become shorter, or if memory has run out. */
size_t gn_sync_compression_shrink(uint8_t *frames, size_t len, const struct gn_alloc *alloc);
/* Replaces the `*len` bytes of a COMPRESSED frame's body with their content, and updates `*len`. `body` has room for
 * `cap` bytes. Returns GN_E_MALFORMED if the body is invalid or its content is longer than `cap`, or GN_E_NO_MEMORY. */
GN_MUST_CHECK enum gn_err gn_sync_compression_expand(uint8_t *body, size_t *len, size_t cap,
                                                     const struct gn_alloc *alloc);

#endif
