/* cli/commands/files/follow_job.h - runs one step of `follow` in a child process, and schedules its retries.
 *
 * The steps block, so each runs in a forked copy of the process, which must have only one thread. A struct of zeros is
 * an idle job that may start immediately.
 */
#ifndef GN_CLI_COMMANDS_FILES_FOLLOW_JOB_H
#define GN_CLI_COMMANDS_FILES_FOLLOW_JOB_H

#include <stdbool.h>
#include <stddef.h>
#include <sys/types.h>

#include "base/time.h"

#define GN_FOLLOW_LINE_MAX 16384U /* A longer line of output is split. */

struct gn_follow_job {
    pid_t pid; /* The child, or 0 if the job is idle. */
    int fd;    /* While the child runs, this pipe has its stdout and stderr. */
    char line[GN_FOLLOW_LINE_MAX];
    size_t line_len;
    gn_time_us pause, retry_at; /* The pause after the last failure, and the end of that pause. */
};

/* Forks a child that exits with the result of run(data). The child is killed when this process dies. If `is_detached`
 * is true, the child instead survives, and keeps this process's output and signal mask. Returns false and sets errno
 * on failure. */
bool gn_follow_job_start(struct gn_follow_job *job, bool is_detached, int (*run)(void *data), void *data);
/* Reads from job->fd once, and passes each complete line to `on_line`. Returns -1 while the child runs, and then its
 * exit code. */
int gn_follow_job_read(struct gn_follow_job *job, void (*on_line)(void *data, const char *line), void *data);
/* Kills a running child, and waits for it. */
void gn_follow_job_kill(struct gn_follow_job *job);
/* Schedules the next attempt after a pause that doubles from 2 s to 5 minutes. */
void gn_follow_job_delay(struct gn_follow_job *job);
/* Forgets earlier failures, so that the job may start immediately. */
void gn_follow_job_reset(struct gn_follow_job *job);
/* Waits for the child `pid`. Returns its exit code, or 128 plus the number of the signal that has killed it. */
int gn_follow_job_wait(pid_t pid);
/* Unblocks all signals in a child, and restores the default action of those that `follow` handles. */
void gn_follow_job_reset_signals(void);

#endif
