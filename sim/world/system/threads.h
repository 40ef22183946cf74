/* sim/world/system/threads.h - runs the threads of synced folders under the scheduler.
 *
 * The threads are real, but only one of them or the scheduler runs at any time. A thread runs until it calls poll. It
 * continues after a random delay when one of its real descriptors is readable, or when its timeout has passed in
 * virtual time.
 */
#ifndef GN_SIM_WORLD_SYSTEM_THREADS_H
#define GN_SIM_WORLD_SYSTEM_THREADS_H

#include "sim/world/system/machine.h"

/* Reports that a descriptor of one of the machine's threads may have become readable. */
void threads_notify(struct machine *m);
/* Ends the machine's threads, and closes the descriptors on which they wait. */
void threads_kill(const struct machine *m);

#endif
