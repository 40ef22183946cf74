/* cli/commands/files/follow_job.c - forks the child processes of `follow`, and reads their output. */
#include "cli/commands/files/follow_job.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/os_clock.h"
#include "cli/os_compat.h"

#define PAUSE_MIN GN_SECONDS(2)
#define PAUSE_MAX GN_MINUTES(5)

void gn_follow_job_reset_signals(void)
{
    sigset_t none;
    (void)signal(SIGINT, SIG_DFL);
    (void)signal(SIGTERM, SIG_DFL);
    (void)sigemptyset(&none);
    (void)sigprocmask(SIG_SETMASK, &none, NULL);
}

static bool attach_to_parent(pid_t parent, int output)
{
    gn_follow_job_reset_signals();
    (void)prctl(PR_SET_PDEATHSIG, SIGKILL);
    return getppid() == parent && dup2(output, STDOUT_FILENO) >= 0 && dup2(output, STDERR_FILENO) >= 0;
}

bool gn_follow_job_start(struct gn_follow_job *job, bool is_detached, int (*run)(void *data), void *data)
{
    const pid_t parent = getpid();
    int fds[2];
    if (pipe2(fds, O_CLOEXEC) != 0)
        return false;
    const pid_t pid = fork();
    if (pid == 0)
        _exit(is_detached || attach_to_parent(parent, fds[1]) ? run(data) : 1);
    const int error = errno;
    (void)close(fds[1]);
    if (pid < 0) {
        (void)close(fds[0]);
        errno = error;
        return false;
    }
    job->pid = pid;
    job->fd = fds[0];
    job->line_len = 0;
    return true;
}

int gn_follow_job_wait(pid_t pid)
{
    int status = 0;
    while (waitpid(pid, &status, 0) < 0)
        if (errno != EINTR)
            return 1;
    return WIFEXITED(status) ? WEXITSTATUS(status) : 128 + WTERMSIG(status);
}

static int reap_child(struct gn_follow_job *job)
{
    const int code = gn_follow_job_wait(job->pid);
    (void)close(job->fd);
    job->pid = 0;
    return code;
}

int gn_follow_job_read(struct gn_follow_job *job, void (*on_line)(void *data, const char *line), void *data)
{
    char bytes[4096];
    const ssize_t len = read(job->fd, bytes, sizeof bytes);
    for (ssize_t i = 0; i < len; i++) {
        if (bytes[i] != '\n')
            job->line[job->line_len++] = bytes[i];
        if (bytes[i] != '\n' && job->line_len < sizeof job->line - 1U)
            continue;
        job->line[job->line_len] = '\0';
        job->line_len = 0;
        on_line(data, job->line);
    }
    return len > 0 || (len < 0 && errno == EINTR) ? -1 : reap_child(job);
}

void gn_follow_job_kill(struct gn_follow_job *job)
{
    if (job->pid && kill(job->pid, SIGKILL) == 0)
        (void)reap_child(job);
}

void gn_follow_job_delay(struct gn_follow_job *job)
{
    job->pause = job->pause ? gn_time_min(2U * job->pause, PAUSE_MAX) : PAUSE_MIN;
    job->retry_at = gn_os_clock_now() + job->pause;
}

void gn_follow_job_reset(struct gn_follow_job *job)
{
    job->pause = job->retry_at = 0;
}
