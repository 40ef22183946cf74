/* sim/world/process.h - gives each run a child process, a temporary folder and a new virtual system. */
#ifndef GN_SIM_WORLD_PROCESS_H
#define GN_SIM_WORLD_PROCESS_H

#include "sim/world/system/scheduler.h"

enum verbosity {
    SILENT, /* Even the message of a failed GN_CHECK is suppressed. */
    QUIET,
    TRACE,   /* Prints the actions, the API responses and the nodes' logs. */
    DEBUG,   /* The logs include the debug level. */
    PACKETS, /* Also prints every packet that a machine sends. */
};

/* Calls `run` in the child, where it must end with world_pass or world_fail. `outcome` must be shared memory. The death
 * of the child violates the invariant "crash". Returns the child's CPU time in seconds. */
double process_run(struct outcome *outcome, uint64_t seed, enum verbosity verbosity, void (*run)(void *context),
                   void *context);
/* Makes process_run print the path of its folder instead of removing the folder. */
void process_keep_folder(void);
/* Returns zeroed memory that stays shared with the children. */
void *process_share(size_t size) __attribute__((returns_nonnull));

#endif
