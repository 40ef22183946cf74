/* cli/os_compat.h - Linux calls for signals and child processes, and their fallbacks.
 *
 * base/os_compat.h explains the scheme.
 */
#ifndef GN_CLI_OS_COMPAT_H
#define GN_CLI_OS_COMPAT_H

#include <signal.h>
#include <stdio.h>

#include "base/os_compat.h"

/* Replaces this process with a new run of the same program. Returns only on failure. */
void gn_os_exec_self(char *const *argv);

#ifdef __linux__
#include <stdio_ext.h>
#else
#define __fpurge(file) ((void)fpurge(file))
#endif

#if GN_LINUX

#include <sys/signalfd.h>

#else

struct signalfd_siginfo {
    uint32_t ssi_signo;
};
/* Installs handlers that write to the returned descriptor, and unblocks the signals. Call it only once. */
int gn_os_compat_signalfd(const sigset_t *set);
/* Accepts one pending signal of `set` and returns its number. Returns -1 if no such signal is pending. */
int gn_os_compat_accept_signal(const sigset_t *set);
#define signalfd(fd, set, flags) gn_os_compat_signalfd(set)
#define sigtimedwait(set, info, zero_timeout) gn_os_compat_accept_signal(set)

#endif

#ifndef __linux__
extern char **environ; /* Only the C libraries of Linux declare this variable in unistd.h. */
#endif

#endif
