/* sim/engine/meter.h - an allocator that counts, and refuses beyond a limit.
 *
 * Life: caller's memory, outlives what was allocated through it. Threads: one owner. Purity: memory only.
 */
#ifndef GN_SIM_ENGINE_METER_H
#define GN_SIM_ENGINE_METER_H

#include <stdbool.h>
#include <stdint.h>

#include "base/alloc.h"

struct gn_meter {
    struct gn_alloc alloc; /* for the code that is to be metered */
    uint64_t bytes;        /* held now, with 16 bytes for each block */
    uint64_t bytes_most;   /* the most that was held */
    uint64_t limit;
    uint64_t calls;         /* allocations and resizings so far */
    struct gn_meter *whole; /* of which this is a part: counts and limits it, too; NULL: of nothing */
    bool apart;             /* used by another thread than the whole, which learns of it by gn_meter_tell */
    uint64_t reported;
};

/* limit: bytes; 0 = none. A request past it is refused as if memory had run out. */
void gn_meter_init(struct gn_meter *m, uint64_t limit);
/* The whole learns what a part that stands apart holds now. Others are known to it anyway: nothing happens. */
void gn_meter_report(struct gn_meter *m);
/* Such a part may take one of so many shares of what is left of the whole. */
void gn_meter_allot(struct gn_meter *m, unsigned shares);

#endif
