/* cli/commands/files/follow_job.c - starts the children of `follow`, and separates their errors from their results. */
#include "cli/commands/files/follow_job.h"

#include <errno.h>
#include <string.h>

#include "base/check.h"
#include "base/os_clock.h"
#include "cli/args/cli.h"

#define PAUSE_MIN GN_SECONDS(2)
#define PAUSE_MAX GN_MINUTES(5)

struct step {
    int (*run)(void *data);
    void *data;
};

static int run_step(void *data)
{
    const struct step *step = data;
    gn_cli_print_errors_as_json();
    return step->run(step->data);
}

void gn_follow_job_start(struct gn_follow_job *job, const char *description, int (*run)(void *data), void *data)
{
    struct step step = {run, data};
    GN_CHECK(!job->child);
    *job = (struct gn_follow_job){.description = description};
    if (gn_os_child_start(&job->child,
                          &(struct gn_os_child_config){.run = run_step, .data = &step, .pipes_stdout = true})) {
        job->code = GN_EXIT_FAILED;
        (void)snprintf(job->error, sizeof job->error, "follow: cannot start a process: %s", strerror(errno));
    }
}

json_t *gn_follow_job_next_report(struct gn_follow_job *job)
{
    struct gn_os_child_exit exit;
    if (!job->child)
        return NULL;
    for (const char *line; (line = gn_os_child_next_line(job->child, GN_OS_CHILD_STDOUT));) {
        json_t *report = json_loads(line, 0, NULL);
        /* A result can have a field of that name too, so only an object without other fields is an error. */
        const char *error = json_object_size(report) == 1 ? json_string_value(json_object_get(report, "error")) : NULL;
        if (report && !error)
            return report;
        if (error)
            (void)snprintf(job->error, sizeof job->error, "%s", error);
        json_decref(report);
    }
    if (!gn_os_child_has_ended(job->child, &exit))
        return NULL;
    gn_follow_job_kill(job);
    job->code = exit.code;
    if (job->code && !job->error[0])
        (void)snprintf(job->error, sizeof job->error, "follow: %s has failed with exit code %d", job->description,
                       job->code);
    return NULL;
}

void gn_follow_job_kill(struct gn_follow_job *job)
{
    gn_os_child_free(job->child);
    job->child = NULL;
}

void gn_follow_job_delay(struct gn_follow_retry *retry)
{
    retry->pause = retry->pause ? gn_time_min(2U * retry->pause, PAUSE_MAX) : PAUSE_MIN;
    retry->due = gn_os_clock_now() + retry->pause;
}
