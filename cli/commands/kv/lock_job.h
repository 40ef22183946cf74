/* cli/commands/kv/lock_job.h - runs the command of `kv lock` in its own process group, as a shell runs a job.
 *
 * The separate group lets the guard signal the command alone. This module hides that group from the user: it
 * forwards signals, lends the terminal to the command, and stops this process when Ctrl-Z has stopped the command.
 */
#ifndef GN_CLI_COMMANDS_KV_LOCK_JOB_H
#define GN_CLI_COMMANDS_KV_LOCK_JOB_H

#include "cli/commands/kv/lock_guard.h"

struct gn_lock_job;

/* Returns 0 if `program` is an executable file. Otherwise prints the reason, and returns the exit code of a shell. */
int gn_lock_job_check(const char *program);

/* Gives a job that has not started. Borrows `argv`, which ends with NULL. From now on, this process blocks the signals
 * that it forwards. Returns the system's error. */
GN_MUST_CHECK enum gn_err gn_lock_job_new(struct gn_lock_job **out, const char *const *argv, uint64_t fence);
void gn_lock_job_free(struct gn_lock_job *j); /* Takes the terminal back. Accepts NULL. */
/* Works like gn_lock_guard_start, with a command that waits for gn_lock_job_begin. The job borrows the guard for
 * gn_lock_job_begin and gn_lock_job_wait. */
GN_MUST_CHECK enum gn_err gn_lock_job_start_guard(struct gn_lock_job *j, struct gn_lock_guard **out,
                                                  struct gn_lock_guard_config config);
void gn_lock_job_begin(struct gn_lock_job *j);

/* Waits up to `timeout` for a signal, for news of the job or for input on `wake_fd`, which may be -1. Forwards the
 * signals, and blocks while the user has suspended the job. If the guard was killed, kills the job and
 * returns false. */
bool gn_lock_job_wait(struct gn_lock_job *j, int wake_fd, gn_time_us timeout);
const struct gn_lock_job_state *gn_lock_job_state(const struct gn_lock_job *j);
/* Ends this process with SIGINT, after that signal has ended the job. Only then does a shell leave its loop. */
void gn_lock_job_pass_on_interrupt(struct gn_lock_job *j);

#endif
