/* transport/quic/qmemory.h - limits the memory that ngtcp2 holds for all connections of an endpoint.
 *
 * Flow control does not bound that memory well: ngtcp2 allocates 8 KiB for one byte behind a gap, and every connection
 * has its own window. Each connection therefore has a small allowance, and all connections share `held_max` beyond it.
 */
#ifndef GN_QUIC_QMEMORY_H
#define GN_QUIC_QMEMORY_H

#include "transport/quic/state.h"

#define GN_QMEMORY_ALLOWANCE (UINT64_C(256) << 10)
#define GN_QMEMORY_SHARED (UINT64_C(512) << 20)

/* If the endpoint exceeds its limit, closes the largest connection of the subnet that holds the most memory. */
void gn_qmemory_enforce(struct gn_qengine *q);

#endif
