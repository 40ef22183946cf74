/* cli/commands/files/follow_job.h - runs a blocking step of `follow` in a child process, and reads its reports.
 *
 * The child is a copy of this process. Its stdout has only JSON objects, one on each line, and its errors are among
 * them. Its notices for people go straight to stderr. A struct of zeros is an idle job.
 */
#ifndef GN_CLI_COMMANDS_FILES_FOLLOW_JOB_H
#define GN_CLI_COMMANDS_FILES_FOLLOW_JOB_H

#include <jansson.h>

#include "base/os_child.h"

#define GN_FOLLOW_ERROR_MAX 2048U

struct gn_follow_job {
    struct gn_os_child *child;       /* NULL if the job is idle. */
    const char *description;         /* Names the job in a message, as in "the download". */
    int code;                        /* The exit code of the last run. */
    char error[GN_FOLLOW_ERROR_MAX]; /* The reason if `code` is not 0. */
};

/* The pause before a failed step is repeated. A struct of zeros lets the step start immediately. */
struct gn_follow_retry {
    gn_time_us pause, due;
};

/* Starts a child that exits with the result of run(data). If that fails, the job stays idle with an error. */
void gn_follow_job_start(struct gn_follow_job *job, const char *description, int (*run)(void *data), void *data);
/* Gives the next report that gn_os_child_wait has read, or NULL. If the child has ended after its last report, the job
 * becomes idle. */
json_t *gn_follow_job_next_report(struct gn_follow_job *job);
/* Kills a running child, and waits for it. */
void gn_follow_job_kill(struct gn_follow_job *job);
/* Schedules the next attempt after a pause that doubles from 2 s to 5 minutes. */
void gn_follow_job_delay(struct gn_follow_retry *retry);

#endif
