/* cli/commands/kv/lock_job.c - starts the command, and relays signals and the terminal between two process groups. */
#include "cli/commands/kv/lock_job.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <limits.h>
#include <poll.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/signalfd.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/check.h"
#include "cli/commands/common/cmd.h"
#include "cli/commands/kv/lock_tree.h"

#define NOT_EXECUTABLE 126 /* Shells use this exit code for a command that exists, but cannot be started. */

struct gn_lock_job {
    const char *const *argv;
    uint64_t fence;
    struct gn_lock_guard *guard;
    struct gn_lock_job_state state;
    int gate[2];         /* The command starts when it has read a byte from this pipe. */
    int signals;         /* A signalfd. */
    int terminal;        /* The controlling terminal, or -1. */
    bool wants_terminal; /* The command gets the terminal whenever this process is in the foreground. */
    bool has_ended_with_terminal, has_forwarded_interrupt;
    bool awaits_suspension; /* True if this process has forwarded SIGTSTP, and the command has not stopped since. */
};

/* ---- The terminal ---- */

static bool is_in_foreground(const struct gn_lock_job *j, pid_t group)
{
    return j->terminal >= 0 && tcgetpgrp(j->terminal) == group;
}

static void lend_terminal(const struct gn_lock_job *j)
{
    if (j->wants_terminal && is_in_foreground(j, getpgrp()))
        (void)tcsetpgrp(j->terminal, j->state.group);
}

/* Returns true if the command had the terminal. */
static bool reclaim_terminal(const struct gn_lock_job *j)
{
    return j->state.group && is_in_foreground(j, j->state.group) && tcsetpgrp(j->terminal, getpgrp()) == 0;
}

/* ---- Signals ---- */

static int open_signals(void)
{
    static const int forwarded[] = {SIGHUP, SIGINT, SIGQUIT, SIGTERM, SIGUSR1, SIGUSR2, SIGTSTP, SIGWINCH};
    sigset_t set;
    (void)sigemptyset(&set);
    for (size_t i = 0; i < GN_ARRAY_LEN(forwarded); i++) {
        struct sigaction action;
        if (sigaction(forwarded[i], NULL, &action) == 0 && action.sa_handler != SIG_IGN) /* nohup ignores SIGHUP. */
            (void)sigaddset(&set, forwarded[i]);
    }
    (void)sigaddset(&set, SIGCONT);
    (void)sigaddset(&set, SIGTTOU); /* Otherwise, tcsetpgrp would stop this process while it is in the background. */
    (void)sigprocmask(SIG_BLOCK, &set, NULL);
    return signalfd(-1, &set, SFD_CLOEXEC | SFD_NONBLOCK);
}

/* Lets a blocked signal take its effect on this process. If the terminal has sent the signal only to the command's
 * group, the script or pipeline around this process must get the signal too. */
static void raise_blocked(int number, bool is_from_terminal)
{
    sigset_t one, before;
    (void)sigemptyset(&one);
    (void)sigaddset(&one, number);
    (void)sigprocmask(SIG_UNBLOCK, &one, &before);
    (void)kill(is_from_terminal ? 0 : getpid(), number);
    (void)sigprocmask(SIG_SETMASK, &before, NULL);
}

static void continue_command(const struct gn_lock_job *j)
{
    lend_terminal(j);
    gn_lock_guard_forward(j->guard, SIGCONT);
}

static void on_command_stopped(struct gn_lock_job *j, int number)
{
    const bool needs_terminal = number == SIGTTIN || number == SIGTTOU, was_awaited = j->awaits_suspension;
    j->wants_terminal |= needs_terminal;
    j->awaits_suspension = false;
    /* After Ctrl-Z, the rest of a pipeline has stopped, and SIGCONT would discard the command's pending SIGTSTP. */
    if (needs_terminal && !was_awaited) {
        if (is_in_foreground(j, getpgrp()))
            continue_command(j);
        else
            raise_blocked(number, true); /* The shell's `fg` will send SIGCONT. */
        return;
    }
    const bool had_terminal = reclaim_terminal(j);
    const bool is_suspended_by_user = had_terminal || was_awaited || number == SIGTSTP;
    if (is_suspended_by_user) {
        raise_blocked(SIGTSTP, had_terminal);
        continue_command(j); /* Without a shell, the kernel ignores SIGTSTP, and no SIGCONT follows. */
    }
}

static void forward_signals(struct gn_lock_job *j)
{
    struct signalfd_siginfo received;
    while (read(j->signals, &received, sizeof received) == (ssize_t)sizeof received) {
        const int number = (int)received.ssi_signo;
        j->has_forwarded_interrupt |= number == SIGINT;
        j->awaits_suspension = number == SIGTSTP || (j->awaits_suspension && number != SIGCONT);
        if (number == SIGCONT)
            continue_command(j);
        else if (number != SIGTTOU)
            gn_lock_guard_forward(j->guard, number);
    }
}

/* The rest of the job may ignore Ctrl-C, or be in another group, so this process must receive that key from now on. */
static void on_command_ended(struct gn_lock_job *j)
{
    j->has_ended_with_terminal = reclaim_terminal(j);
    j->wants_terminal = false;
}

bool gn_lock_job_wait(struct gn_lock_job *j, int wake_fd, gn_time_us timeout)
{
    struct pollfd inputs[] = {{.fd = j->signals, .events = POLLIN},
                              {.fd = gn_lock_guard_fd(j->guard), .events = POLLIN},
                              {.fd = wake_fd, .events = POLLIN}};
    const bool was_running = !j->state.has_ended;
    (void)poll(inputs, GN_ARRAY_LEN(inputs), (int)gn_time_min((timeout + 999U) / 1000U, INT_MAX));
    forward_signals(j);
    if (gn_lock_guard_read(j->guard, &j->state)) {
        gn_lock_tree_signal(&(struct gn_lock_tree){.group = j->state.group}, SIGKILL);
        return false;
    }
    if (was_running && j->state.has_ended)
        on_command_ended(j);
    if (j->state.stop_signal)
        on_command_stopped(j, j->state.stop_signal);
    return true;
}

void gn_lock_job_pass_on_interrupt(struct gn_lock_job *j)
{
    raise_blocked(SIGINT, j->has_ended_with_terminal && !j->has_forwarded_interrupt);
}

/* ---- Starting and ending ---- */

static int fail_to_start(const char *program, int error)
{
    return gn_cli_fail(error == ENOENT ? GN_OS_CHILD_NOT_RUN : NOT_EXECUTABLE, "kv lock: cannot start '%.200s': %s",
                       program, strerror(error));
}

/* Returns 0, or the errno value with which exec would refuse the file. */
static int check_executable(const char *path)
{
    struct stat st;
    if (stat(path, &st) != 0)
        return errno;
    return S_ISREG(st.st_mode) && access(path, X_OK) == 0 ? 0 : EACCES;
}

/* Searches as execvp does. An empty directory in PATH stands for the current directory. */
static int search_executable(const char *name)
{
    const char *directory = getenv("PATH");
    int error = ENOENT;
    for (directory = directory ? directory : "/bin:/usr/bin";; directory++) {
        char path[PATH_MAX];
        const size_t len = strcspn(directory, ":");
        (void)snprintf(path, sizeof path, "%.*s%s%s", (int)len, directory, len ? "/" : "", name);
        const int refusal = check_executable(path);
        if (refusal == 0)
            return 0;
        error = refusal == EACCES ? EACCES : error;
        directory += len;
        if (!*directory)
            return error;
    }
}

int gn_lock_job_check(const char *program)
{
    const bool is_path = strchr(program, '/') || !*program;
    const int error = is_path ? check_executable(program) : search_executable(program);
    return error ? fail_to_start(program, error) : GN_EXIT_DONE;
}

static int exec_command(void *data)
{
    const struct gn_lock_job *j = data;
    char fence[24], permission;
    if (read(j->gate[0], &permission, 1) != 1)
        return GN_OS_CHILD_NOT_RUN;
    gn_cli_restore_environment();
    (void)snprintf(fence, sizeof fence, "%" PRIu64, j->fence);
    if (setenv("GHOSTNET_FENCE", fence, 1) == 0)
        gn_os_child_exec(j->argv[0], j->argv);
    return fail_to_start(j->argv[0], errno);
}

enum gn_err gn_lock_job_new(struct gn_lock_job **out, const char *const *argv, uint64_t fence)
{
    struct gn_lock_job *j = *out = malloc(sizeof *j);
    if (!j)
        return GN_E_NO_MEMORY;
    /* In a pipeline, a pager may need the terminal, so the command gets it only when it tries to use it. */
    *j = (struct gn_lock_job){.argv = argv,
                              .fence = fence,
                              .gate = {-1, -1},
                              .terminal = open("/dev/tty", O_RDONLY | O_CLOEXEC),
                              .wants_terminal = isatty(STDIN_FILENO) && isatty(STDOUT_FILENO)};
    j->signals = open_signals();
    if (j->signals >= 0 && pipe2(j->gate, O_CLOEXEC) == 0)
        return GN_OK;
    const enum gn_err err = gn_err_from_errno(errno);
    gn_lock_job_free(j);
    *out = NULL;
    return err;
}

enum gn_err gn_lock_job_start_guard(struct gn_lock_job *j, struct gn_lock_guard **out,
                                    struct gn_lock_guard_config config)
{
    config.command = exec_command;
    config.data = j;
    (void)prctl(PR_SET_CHILD_SUBREAPER, 1); /* This process inherits the job if the guard is killed. */
    const enum gn_err err = gn_lock_guard_start(out, &j->state, config);
    j->guard = *out;
    return err;
}

void gn_lock_job_begin(struct gn_lock_job *j)
{
    lend_terminal(j);
    (void)!write(j->gate[1], "y", 1);
}

void gn_lock_job_free(struct gn_lock_job *j)
{
    if (!j)
        return;
    (void)reclaim_terminal(j);
    const int fds[] = {j->gate[0], j->gate[1], j->signals, j->terminal};
    for (size_t i = 0; i < GN_ARRAY_LEN(fds); i++)
        if (fds[i] >= 0)
            (void)close(fds[i]);
    free(j);
}

const struct gn_lock_job_state *gn_lock_job_state(const struct gn_lock_job *j)
{
    return &j->state;
}
