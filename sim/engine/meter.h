/* sim/engine/meter.h - an allocator that counts memory and enforces a limit.
 *
 * A meter must outlive every allocation made through it, and must be used by one thread at a time.
 */
#ifndef GN_SIM_ENGINE_METER_H
#define GN_SIM_ENGINE_METER_H

#include <stdint.h>

#include "base/alloc.h"

struct gn_meter {
    struct gn_alloc alloc; /* The allocator to pass to the code that is being measured. */
    uint64_t bytes;        /* Bytes currently allocated, including a 16-byte header per allocation. */
    uint64_t bytes_most;   /* Peak value of `bytes`. */
    uint64_t limit;
    uint64_t calls;         /* Number of allocations, and of resizes that grew an allocation. */
    struct gn_meter *whole; /* Parent meter that also counts and limits these allocations, or NULL. */
    bool apart; /* True if this meter runs on its own thread. The parent is then updated only by gn_meter_attach. */
    uint64_t reported;
};

/* Initializes a meter with a limit in bytes, or 0 for no limit. An allocation beyond the limit fails as if memory
 * had run out. */
void gn_meter_init(struct gn_meter *m, uint64_t limit);
/* Prepares the meter for its own thread, which may use 1/`shares` of the parent's remaining memory. The parent must
 * stay unused until gn_meter_attach has added the change in this meter's usage to the parent. */
void gn_meter_detach(struct gn_meter *m, unsigned shares);
void gn_meter_attach(struct gn_meter *m);

#endif
