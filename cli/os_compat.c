/* cli/os_compat.c - runs the program again, and has POSIX fallbacks for Linux calls on signals and processes. */
#include "cli/os_compat.h"

#if GN_LINUX

void gn_os_exec_self(char *const *argv)
{
    (void)execv("/proc/self/exe", argv);
}

#else

#include <errno.h>
#include <fcntl.h>
#include <uv.h>

static volatile sig_atomic_t signal_fd = -1; /* The descriptor to which forward_signal writes. */

void gn_os_exec_self(char *const *argv)
{
    char path[PATH_MAX];
    size_t len = sizeof path;
    if (uv_exepath(path, &len) == 0)
        (void)execv(path, argv);
}

static void forward_signal(int number)
{
    const int error = errno;
    const struct signalfd_siginfo info = {.ssi_signo = (uint32_t)number};
    const ssize_t written = write(signal_fd, &info, sizeof info);
    (void)written; /* A full pipe already holds signals that wake the reader. */
    errno = error;
}

int gn_os_compat_signalfd(const sigset_t *set)
{
    int fds[2];
    struct sigaction action = {.sa_handler = forward_signal, .sa_flags = SA_RESTART};
    if (gn_os_compat_pipe_cloexec(fds) != 0)
        return -1;
    (void)fcntl(fds[0], F_SETFL, O_NONBLOCK);
    (void)fcntl(fds[1], F_SETFL, O_NONBLOCK);
    signal_fd = fds[1];
    (void)sigemptyset(&action.sa_mask);
    for (int number = 1; number < NSIG; number++)
        if (sigismember(set, number) == 1)
            (void)sigaction(number, &action, NULL);
    (void)sigprocmask(SIG_UNBLOCK, set, NULL);
    /* The original stays open, so that a signal cannot cause SIGPIPE after the caller has closed the copy. */
    return fcntl(fds[0], F_DUPFD_CLOEXEC, 0);
}

int gn_os_compat_accept_signal(const sigset_t *set)
{
    sigset_t pending;
    int accepted = -1;
    if (sigpending(&pending) != 0)
        return -1;
    for (int number = 1; number < NSIG; number++)
        if (sigismember(set, number) == 1 && sigismember(&pending, number) == 1)
            return sigwait(set, &accepted) == 0 ? accepted : -1;
    return gn_os_compat_fail(EAGAIN);
}

#endif
