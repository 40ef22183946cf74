/* node/transfer/queue.h - a ring buffer of the requests on a stream that have not been answered yet. */
#ifndef GN_NODE_TRANSFER_QUEUE_H
#define GN_NODE_TRANSFER_QUEUE_H

#include <string.h>

#include "base/check.h"

struct gn_transfer_queue {
    void *items; /* The owner's array of `cap` items. */
    size_t item_size;
    unsigned first, len, cap;
};

/* Returns request `n`, counted from the oldest. A job may call this function while the event loop appends requests. */
static inline void *gn_transfer_queue_at(const struct gn_transfer_queue *q, unsigned n)
{
    return (char *)q->items + (q->first + n) % q->cap * q->item_size;
}

static inline void gn_transfer_queue_push(struct gn_transfer_queue *q, const void *item)
{
    GN_CHECK(q->len < q->cap);
    memcpy(gn_transfer_queue_at(q, q->len++), item, q->item_size);
}

/* Removes the `n` oldest requests. An empty queue restarts at the first item, so a short queue touches few pages. */
static inline void gn_transfer_queue_pop(struct gn_transfer_queue *q, unsigned n)
{
    GN_CHECK(n <= q->len);
    q->len -= n;
    q->first = q->len > 0 ? (q->first + n) % q->cap : 0;
}

#endif
