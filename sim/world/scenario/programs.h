/* sim/world/scenario/programs.h - runs the user's program as one real process per machine, in virtual time.
 *
 * Only one process runs at a time. docs/design/whole-node-simulator.md describes how they take turns.
 */
#ifndef GN_SIM_WORLD_SCENARIO_PROGRAMS_H
#define GN_SIM_WORLD_SCENARIO_PROGRAMS_H

#include "sim/run/plan.h"

enum program_fault { PROGRAM_CRASH, PROGRAM_SHUT_DOWN, PROGRAM_ISOLATE, PROGRAM_PAUSE, PROGRAM_STALL_DISK };
/* Receives a program's request for a fault, during that program's turn. */
typedef void (*program_fault_fn)(enum program_fault fault, unsigned node, gn_time_us duration);

/* Borrows `head`, and starts Python with `environment` if the plan has a program. */
void programs_init(const struct gn_plan_head *head, char **environment, program_fault_fn on_fault);
/* Starts the machine's program as soon as its node is ready. With `is_fresh`, the program's folder is emptied. */
void programs_start(unsigned node, bool is_fresh);
/* Asks the program to end, kills it after five seconds, and then stops the node. */
void programs_stop(unsigned node);
void programs_kill(unsigned node);
/* Continues the program of a machine that was suspended. */
void programs_resume(unsigned node);
/* Returns true unless the program is a user's file. */
bool programs_are_built_in(void);
/* Starts the program's final checks, and ends the run when they have returned. */
void programs_finish(void);
/* Returns the bytes of memory that this process and the programs use. */
uint64_t programs_memory(void);

#endif
