/* sim/world/system/memory.h - records the memory and the library objects of each machine, so that a crash can release
 * them. */
#ifndef GN_SIM_WORLD_SYSTEM_MEMORY_H
#define GN_SIM_WORLD_SYSTEM_MEMORY_H

#include "base/alloc.h"
#include "sim/world/system/machine.h"

/* Allocates memory that belongs to no machine. The virtual system needs it for anything that it creates during a
 * node's system call and that outlives the node. The memory may also be passed to free. */
extern const struct gn_alloc lasting_alloc;

/* From now on, an allocation belongs to the machine that is running. */
void memory_start_tracking(void);
/* Releases everything that the machine still owns, without writing to its disk or sending a packet. */
void memory_release(const struct machine *m);

#endif
