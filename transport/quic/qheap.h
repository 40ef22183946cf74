/* transport/quic/qheap.h - tracks ngtcp2's allocations for one connection, so that all are freed when it closes.
 *
 * The endpoint counts these bytes towards its limit on memory, and a leak in ngtcp2 lasts only as long as its
 * connection.
 *
 * The struct must not move. Call gn_qheap_fini after ngtcp2_conn_del.
 */
#ifndef GN_QUIC_QHEAP_H
#define GN_QUIC_QHEAP_H

#include <ngtcp2/ngtcp2.h>

#include "base/alloc.h"
#include "base/list.h"

struct gn_qheap {
    const struct gn_alloc *alloc;
    struct gn_list blocks;
    uint64_t bytes;  /* The size of all blocks. */
    uint64_t *total; /* The sum of `bytes` over all heaps of the endpoint. */
    ngtcp2_mem mem;  /* The allocator that is passed to ngtcp2. */
};

/* Initializes the heap. `alloc` and `total` must outlive the heap. */
void gn_qheap_init(struct gn_qheap *h, const struct gn_alloc *alloc, uint64_t *total);
/* Frees all remaining blocks. It is safe to call this function more than once. */
void gn_qheap_fini(struct gn_qheap *h);

#endif
