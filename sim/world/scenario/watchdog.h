/* sim/world/scenario/watchdog.h - detects a program that never ends its turn.
 *
 * Only the time in which the process sleeps or computes is counted, so a busy host cannot fail a run.
 */
#ifndef GN_SIM_WORLD_SCENARIO_WATCHDOG_H
#define GN_SIM_WORLD_SCENARIO_WATCHDOG_H

#include <sys/types.h>

#define WATCHDOG_SECONDS 90

/* Waits for a message on `fd`, and sends SIGALRM to the process `pid` for each second that the process has slept. The
 * process normally reports the problem itself, with a traceback. Returns false if it has slept or computed for
 * WATCHDOG_SECONDS. */
bool watchdog_await(int fd, pid_t pid);

#endif
