/* cli/demo/process.c - forks a node, and reads the line with which the node reports that it is ready. */
#include "cli/demo/process.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>
#include <uv.h>

#include "base/os_clock.h"
#include "base/os_tree.h"

#define SIGNAL_POLL_MS 50

static void mask_signals(int how)
{
    sigset_t set;
    (void)sigemptyset(&set);
    (void)sigaddset(&set, SIGINT);
    (void)sigaddset(&set, SIGTERM);
    (void)sigprocmask(how, &set, NULL);
}

void gn_process_block_signals(void)
{
    mask_signals(SIG_BLOCK);
}

bool gn_process_interrupted(void)
{
    sigset_t set;
    return sigpending(&set) == 0 && (sigismember(&set, SIGINT) == 1 || sigismember(&set, SIGTERM) == 1);
}

void gn_process_exec_self(char *const argv[])
{
    char program[PATH_MAX];
    size_t len = sizeof program;
    const int failed = uv_exepath(program, &len);

    if (failed)
        errno = -failed;
    else
        (void)execv(program, argv);
}

/* Replaces the forked child with `ghostnet run`. */
static _Noreturn void exec_node(const struct gn_process_config *config, int out)
{
    char log[PATH_MAX], data[PATH_MAX + 16], network[128], bootstrap[2][GN_CONTACT_TEXT_MAX + 16];
    char words[][24] = {"ghostnet", "run", "--listen=127.0.0.1:0", "--no-mdns", "--no-portmap"};
    char *argv[] = {words[0], words[1], data, words[2], words[3], words[4], network, NULL, NULL, NULL};

    /* The log is outside the data folder, because a node rejects a folder that contains unrelated files. */
    (void)snprintf(log, sizeof log, "%s.log", config->dir);
    const int log_fd = open(log, O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0600);
    if (log_fd < 0 || dup2(out, STDOUT_FILENO) < 0 || dup2(log_fd, STDERR_FILENO) < 0 || !config->prepare(config->data))
        _exit(127);
    (void)snprintf(data, sizeof data, "--data-dir=%s", config->dir);
    (void)snprintf(network, sizeof network, "--network=%s", config->network);
    for (size_t i = 0, len = 7; i < 2; i++) {
        if (config->bootstrap[i] && *config->bootstrap[i]) {
            (void)snprintf(bootstrap[i], sizeof bootstrap[i], "--bootstrap=%s", config->bootstrap[i]);
            argv[len++] = bootstrap[i];
        }
    }
    mask_signals(SIG_UNBLOCK);
    gn_process_exec_self(argv);
    perror("cannot execute ghostnet");
    _exit(127);
}

bool gn_process_spawn(struct gn_process *p, const struct gn_process_config *config)
{
    uv_file fds[2];

    *p = (struct gn_process){0};
    const int failed = uv_pipe(fds, 0, 0);
    if (failed) {
        errno = -failed;
        return false;
    }
    const pid_t pid = mkdir(config->dir, 0700) == 0 || errno == EEXIST ? fork() : -1;
    if (pid == 0)
        exec_node(config, fds[1]);
    const int error = errno;
    (void)close(fds[1]);
    if (pid < 0) {
        (void)close(fds[0]);
        errno = error;
        return false;
    }
    p->pid = pid;
    p->out = fds[0];
    return true;
}

enum gn_err gn_process_await_ready(struct gn_process *p, gn_time_us until)
{
    char line[512];
    size_t len = 0;

    while (len < sizeof line - 1 && !memchr(line, '\n', len)) {
        if (gn_process_interrupted())
            return GN_E_CANCELLED;
        if (poll(&(struct pollfd){.fd = p->out, .events = POLLIN}, 1, SIGNAL_POLL_MS) <= 0) {
            if (gn_os_clock_now() >= until)
                return GN_E_TIMEOUT;
            continue;
        }
        const ssize_t n = read(p->out, line + len, sizeof line - 1 - len);
        if (n <= 0)
            return gn_process_interrupted() ? GN_E_CANCELLED : GN_E_CLOSED;
        len += (size_t)n;
    }
    line[len] = '\0';
    return sscanf(line, "ready id=%52s listen=%63s", p->id, p->listen) == 2 ? GN_OK : GN_E_MALFORMED;
}

void gn_process_release(struct gn_process *p)
{
    if (p->out > 0)
        (void)close(p->out);
    p->out = 0;
    p->pid = 0;
}

void gn_process_kill(struct gn_process *p)
{
    if (p->pid <= 0)
        return;
    (void)kill(p->pid, SIGKILL);
    while (waitpid(p->pid, NULL, 0) < 0 && errno == EINTR) {
    }
    gn_process_release(p);
}

bool gn_process_remove_files(const char *path)
{
    struct stat st;

    gn_os_tree_remove(path);
    return lstat(path, &st) != 0 && errno == ENOENT;
}
