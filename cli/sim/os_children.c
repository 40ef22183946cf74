/* cli/sim/os_children.c - starts child processes with fork(2), and collects their output through pipes. */
#include "cli/sim/os_children.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/check.h"
#include "cli/os_compat.h"

#define NOT_RUN 127 /* Exit code of a child that could not be run, following the shell convention. */

void gn_children_init(struct gn_children *c)
{
    memset(c, 0, sizeof *c);
}

static void close_pipe(int *fd)
{
    if (*fd >= 0) {
        (void)close(*fd);
    }
    *fd = -1;
}

void gn_children_end(struct gn_children *c)
{
    gn_children_signal(c, SIGKILL);
    for (size_t i = 0; i < GN_CHILDREN_MAX; i++) {
        struct gn_child *child = &c->children[i];
        if (child->pid > 0) {
            (void)waitpid(child->pid, NULL, 0);
            close_pipe(&child->out);
            close_pipe(&child->err);
        }
        free(child->text);
    }
    memset(c, 0, sizeof *c);
}

void gn_children_signal(const struct gn_children *c, int signal_number)
{
    for (size_t i = 0; i < GN_CHILDREN_MAX; i++) {
        if (c->children[i].pid > 0) {
            (void)kill(c->children[i].pid, signal_number);
        }
    }
}

/* Prepares a new child process. Unblocks all signals, ties the child's lifetime to its parent, and redirects its
 * output. The child gets no input, because a debugger's prompt would be hidden. */
static bool become_child(int out, int err, pid_t parent)
{
    sigset_t none;

    (void)sigemptyset(&none);
    (void)sigprocmask(SIG_SETMASK, &none, NULL);
    (void)prctl(PR_SET_PDEATHSIG, SIGKILL);
    return getppid() == parent && freopen("/dev/null", "r", stdin) && dup2(out, STDOUT_FILENO) >= 0 &&
           dup2(err, STDERR_FILENO) >= 0;
}

static struct gn_child *free_child(struct gn_children *c)
{
    for (size_t i = 0; i < GN_CHILDREN_MAX; i++) {
        if (c->children[i].pid == 0) {
            return &c->children[i];
        }
    }
    return NULL;
}

enum gn_err gn_children_fork(struct gn_children *c, uint64_t number, int (*run)(void *ctx, uint64_t number), void *ctx)
{
    struct gn_child *child = free_child(c);
    int out[2] = {-1, -1}, err[2] = {-1, -1};
    enum gn_err result = GN_OK;
    pid_t parent = getpid(), pid = -1;

    if (!child) {
        return GN_E_FULL;
    }
    if (!child->text) {
        child->text = malloc(GN_CHILDREN_OUT_MAX);
    }
    if (!child->text) {
        return GN_E_NO_MEMORY;
    }
    (void)fflush(stdout); /* Flush first, or the child would print the buffered output again. */
    if (pipe2(out, O_CLOEXEC) != 0 || pipe2(err, O_CLOEXEC) != 0 || (pid = fork()) < 0) {
        result = gn_err_from_errno(errno);
        close_pipe(&out[0]);
        close_pipe(&err[0]);
    } else if (pid == 0) {
        const int code = become_child(out[1], err[1], parent) ? run(ctx, number) : NOT_RUN;
        _exit(fflush(stdout) == 0 ? code : NOT_RUN);
    } else {
        child->number = number;
        child->pid = pid;
        child->out = out[0];
        child->err = err[0];
        child->text_len = child->err_len = 0;
        c->running++;
    }
    close_pipe(&out[1]);
    close_pipe(&err[1]);
    return result;
}

static int exec_self(void *argv, uint64_t number)
{
    (void)number;
    gn_os_exec_self(*(char *const **)argv);
    return NOT_RUN;
}

enum gn_err gn_children_start(struct gn_children *c, uint64_t number, char *const *argv)
{
    return gn_children_fork(c, number, exec_self, &argv);
}

/* ---- Collecting output ---- */

static bool read_child_pipe(int *fd, char *into, size_t cap, size_t *got)
{
    ssize_t n = read(*fd, into, cap);

    *got = n > 0 ? (size_t)n : 0;
    if (n == 0 || (n < 0 && errno != EINTR && errno != EAGAIN)) {
        close_pipe(fd);
    }
    return *got > 0;
}

static void collect_stdout(struct gn_child *child)
{
    char dropped[4096];
    size_t left = GN_CHILDREN_OUT_MAX - 1U - child->text_len, got;

    if (left > 0 && read_child_pipe(&child->out, child->text + child->text_len, left, &got)) {
        child->text_len += got;
    } else if (left == 0) {
        (void)read_child_pipe(&child->out, dropped, sizeof dropped, &got);
    }
}

/* Reads from a child's stderr. Only the most recent output is kept, because the last lines contain the error. */
static void collect_stderr(struct gn_child *child)
{
    size_t half = GN_CHILDREN_ERR_MAX / 2U, got;

    if (child->err_len >= half) {
        memmove(child->err_text, child->err_text + child->err_len - half / 2U, half / 2U);
        child->err_len = half / 2U;
    }
    if (read_child_pipe(&child->err, child->err_text + child->err_len, half - 1U, &got)) {
        child->err_len += got;
    }
}

/* Waits for a child that has closed both pipes, and fills `out` with its exit status and output. */
static void reap_child(struct gn_children *c, struct gn_child *child, struct gn_child_end *out)
{
    int status = 0;

    while (waitpid(child->pid, &status, 0) < 0 && errno == EINTR) {
    }
    child->text[child->text_len] = '\0';
    child->err_text[child->err_len] = '\0';
    *out = (struct gn_child_end){.number = child->number,
                                 .killed = WIFSIGNALED(status),
                                 .code = WIFSIGNALED(status) ? WTERMSIG(status) : WEXITSTATUS(status),
                                 .out = child->text,
                                 .err = child->err_text};
    child->pid = 0;
    c->running--;
}

static bool find_ended(struct gn_children *c, struct gn_child_end *out)
{
    for (size_t i = 0; i < GN_CHILDREN_MAX; i++) {
        struct gn_child *child = &c->children[i];
        if (child->pid > 0 && child->out < 0 && child->err < 0) {
            reap_child(c, child, out);
            return true;
        }
    }
    return false;
}

enum gn_err gn_children_wait(struct gn_children *c, struct gn_child_end *out, gn_time_us timeout_us)
{
    struct pollfd polled[2U * GN_CHILDREN_MAX];
    int timeout_ms = timeout_us < GN_SECONDS(3600) ? (int)(timeout_us / 1000U) : 3600000;

    if (c->running == 0) {
        return GN_E_NOT_FOUND;
    }
    while (!find_ended(c, out)) {
        for (size_t i = 0; i < GN_CHILDREN_MAX; i++) {
            const struct gn_child *child = &c->children[i];
            polled[2U * i] = (struct pollfd){.fd = child->pid > 0 ? child->out : -1, .events = POLLIN};
            polled[2U * i + 1U] = (struct pollfd){.fd = child->pid > 0 ? child->err : -1, .events = POLLIN};
        }
        int ready = poll(polled, GN_ARRAY_LEN(polled), timeout_ms);
        if (ready == 0 || (ready < 0 && errno == EINTR)) {
            return GN_E_TIMEOUT;
        }
        if (ready < 0) {
            return gn_err_from_errno(errno);
        }
        for (size_t i = 0; i < GN_CHILDREN_MAX; i++) {
            if (polled[2U * i].revents != 0) {
                collect_stdout(&c->children[i]);
            }
            if (polled[2U * i + 1U].revents != 0) {
                collect_stderr(&c->children[i]);
            }
        }
    }
    return GN_OK;
}
