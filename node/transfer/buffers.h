/* node/transfer/buffers.h - a pool of equally sized buffers, which frees a buffer that was not needed for a second.
 *
 * All functions must be called on the event loop's thread.
 */
#ifndef GN_NODE_TRANSFER_BUFFERS_H
#define GN_NODE_TRANSFER_BUFFERS_H

#include "base/alloc.h"
#include "node/loop/loop.h"
#include "transport/link/links.h"

/* The usual size of a buffer, which holds 16 Merkle tree leaves of 16 KiB each. */
#define GN_TRANSFER_BUF ((size_t)256 * 1024U)
/* Files up to this size count as small, and are processed by short jobs that run in batches. */
#define GN_TRANSFER_SHORT ((size_t)64 * 1024U)

/* A buffer that a worker thread fills and lends to QUIC, or that is filled from QUIC and written by a worker thread. */
struct gn_transfer_buf {
    struct gn_list_node node; /* The holder of the buffer may use this node. */
    struct gn_link_lend lend;
    const struct gn_alloc *alloc;
    void *owner;   /* The stream that has passed this buffer to QUIC for sending without a copy. */
    uint8_t *data; /* The bytes, aligned to a page. Space for a frame header precedes them. */
    size_t len;
    size_t framed_len; /* Length of the frames that start in that space and replace the bytes, or 0. */
};

/* Other modules may read `size` and `used`. */
struct gn_transfer_buffers {
    const struct gn_alloc *alloc;
    size_t size;
    struct gn_list free;
    size_t used, kept;
    size_t idle; /* Number of free buffers that were not needed since the alarm last fired. */
    struct gn_alarm alarm;
};

void gn_transfer_buffers_init(struct gn_transfer_buffers *p, struct gn_group *group, const struct gn_alloc *alloc,
                              size_t size);
void gn_transfer_buffers_trim(struct gn_transfer_buffers *p); /* Frees all unused buffers. */
void gn_transfer_buffers_fini(struct gn_transfer_buffers *p); /* No buffer may be in use. */

/* Returns an empty buffer, or NULL if memory has run out. */
struct gn_transfer_buf *gn_transfer_buf_take(struct gn_transfer_buffers *p);
void gn_transfer_buf_give(struct gn_transfer_buffers *p, struct gn_transfer_buf *b); /* `b` may be NULL. */
/* Removes a buffer that QUIC still holds from the pool. The buffer frees itself when QUIC releases it. */
void gn_transfer_buf_abandon(struct gn_transfer_buffers *p, struct gn_transfer_buf *b);

#endif
