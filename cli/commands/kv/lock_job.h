/* cli/commands/kv/lock_job.h - runs the command of `kv lock` in its own process group, as a shell runs a job.
 *
 * The separate group lets the guard end all processes of the command. This module hides that group from the user: it
 * forwards signals, lends the terminal to the command, and stops this process when Ctrl-Z has stopped the command.
 */
#ifndef GN_CLI_COMMANDS_KV_LOCK_JOB_H
#define GN_CLI_COMMANDS_KV_LOCK_JOB_H

#include "base/os_child.h"

struct gn_lock_job;

/* Returns 0 if `program` is an executable file. Otherwise prints the reason, and returns the exit code of a shell. */
int gn_lock_job_check(const char *program);

/* Gives a job whose command waits for gn_lock_job_begin. Borrows `argv`, which ends with NULL. From now on, this
 * process blocks the signals that it forwards. Returns the system's error. */
GN_MUST_CHECK enum gn_err gn_lock_job_new(struct gn_lock_job **out, const char *const *argv, uint64_t fence);
/* Takes the terminal back, and kills the command if it is still running. Accepts NULL. */
void gn_lock_job_free(struct gn_lock_job *j);
void gn_lock_job_begin(struct gn_lock_job *j);

pid_t gn_lock_job_group(const struct gn_lock_job *j);
/* Returns a descriptor that is readable when a signal has arrived, including the SIGCHLD of any child. */
int gn_lock_job_fd(const struct gn_lock_job *j);
/* Handles those signals. The call blocks while the user has suspended the job. */
void gn_lock_job_handle_signals(struct gn_lock_job *j);
/* Returns true and fills `out` if the command has ended. Other processes of its group may still be running. */
bool gn_lock_job_has_ended(struct gn_lock_job *j, struct gn_os_child_exit *out);
/* Returns true if no process of the group is left. The command must have ended. */
bool gn_lock_job_is_gone(const struct gn_lock_job *j);
/* Ends this process with SIGINT, after that signal has killed the command. Only then does a shell leave its loop. */
void gn_lock_job_pass_on_interrupt(struct gn_lock_job *j);

#endif
