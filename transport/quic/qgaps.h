/* transport/quic/qgaps.h - the parts of a stream that have arrived out of order, each of which follows a gap.
 *
 * A zeroed structure is empty. It holds memory only while there are gaps.
 */
#ifndef GN_QUIC_QGAPS_H
#define GN_QUIC_QGAPS_H

#include <stdint.h>

#include "base/alloc.h"

#define GN_QGAPS_MAX 1024U

struct gn_qgaps_range {
    uint64_t begin, end;
};

struct gn_qgaps {
    struct gn_qgaps_range *ranges; /* Sorted. No range touches another range or the complete part of the stream. */
    uint32_t len;
    size_t cap;
};

/* In both functions, all bytes before the offset `complete` have arrived, and `range` is not empty. */

/* Returns true if the arrival of `range` would increase the number of gaps. */
bool gn_qgaps_would_grow(const struct gn_qgaps *g, uint64_t complete, struct gn_qgaps_range range);
/* Records the arrival of `range`. Returns false, and changes nothing, if memory runs out or the number of gaps would
 * exceed GN_QGAPS_MAX. */
bool gn_qgaps_add(struct gn_qgaps *g, const struct gn_alloc *alloc, uint64_t complete, struct gn_qgaps_range range);
void gn_qgaps_fini(struct gn_qgaps *g, const struct gn_alloc *alloc);

#endif
