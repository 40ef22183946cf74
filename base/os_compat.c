/* base/os_compat.c - POSIX fallbacks for random bytes, string functions and eventfd. */
#include "base/os_compat.h"

#if !GN_LINUX

#include <errno.h>
#include <fcntl.h>
#include <sodium.h>
#include <stdio.h>
#include <sys/stat.h>
#ifdef __FreeBSD__
#include <sys/procctl.h>
#endif

#define ENTROPY_MAX 256U /* The largest request that getentropy accepts. */

int gn_os_compat_fail(int error)
{
    errno = error;
    return -1;
}

int gn_os_processor_count(void)
{
    const long count = sysconf(_SC_NPROCESSORS_ONLN);
    return count > 0 ? (int)count : 1;
}

#ifdef __APPLE__
int gn_os_compat_cond_timedwait(pthread_cond_t *cond, pthread_mutex_t *mutex, const struct timespec *deadline)
{
    struct timespec now = {0};
    (void)clock_gettime(CLOCK_MONOTONIC, &now);
    struct timespec left = {.tv_sec = deadline->tv_sec - now.tv_sec, .tv_nsec = deadline->tv_nsec - now.tv_nsec};
    if (left.tv_nsec < 0) {
        left.tv_sec--;
        left.tv_nsec += 1000000000L;
    }
    return left.tv_sec < 0 ? ETIMEDOUT : pthread_cond_timedwait_relative_np(cond, mutex, &left);
}
#endif

ssize_t gn_os_compat_getrandom(void *out, size_t len)
{
    const size_t piece = len < ENTROPY_MAX ? len : ENTROPY_MAX;
    return getentropy(out, piece) == 0 ? (ssize_t)piece : -1;
}

void gn_os_compat_explicit_bzero(void *bytes, size_t len)
{
    sodium_memzero(bytes, len);
}

const void *gn_os_compat_memrchr(const void *bytes, int byte, size_t len)
{
    const unsigned char *start = bytes;
    while (len > 0)
        if (start[--len] == (unsigned char)byte)
            return start + len;
    return NULL;
}

int gn_os_compat_eventfd(void)
{
    char folder[PATH_MAX], path[PATH_MAX + sizeof "/fifo"];
    const char *temporary = getenv("TMPDIR");
    (void)snprintf(folder, sizeof folder, "%s/ghostnet-XXXXXX", temporary && *temporary ? temporary : "/tmp");
    if (!mkdtemp(folder))
        return -1;
    (void)snprintf(path, sizeof path, "%s/fifo", folder);
    const int fd = mkfifo(path, 0600) == 0 ? open(path, O_RDWR | O_NONBLOCK | O_CLOEXEC) : -1;
    const int error = errno;
    (void)unlink(path);
    (void)rmdir(folder);
    return fd >= 0 ? fd : gn_os_compat_fail(error);
}

int gn_os_compat_eventfd_read(int fd, eventfd_t *count)
{
    char bytes[256];
    *count = 0;
    while (read(fd, bytes, sizeof bytes) > 0)
        *count = 1;
    return *count > 0 ? 0 : -1;
}

int gn_os_compat_eventfd_write(int fd)
{
    return write(fd, "", 1) == 1 || errno == EAGAIN ? 0 : -1; /* A full FIFO is readable already. */
}

int gn_os_compat_parent_death_signal(int number)
{
#ifdef __FreeBSD__
    return procctl(P_PID, 0, PROC_PDEATHSIG_CTL, &number);
#else
    (void)number;
    return gn_os_compat_fail(ENOSYS);
#endif
}

int gn_os_compat_pipe_cloexec(int fds[2])
{
    if (pipe(fds) != 0)
        return -1;
    (void)fcntl(fds[0], F_SETFD, FD_CLOEXEC);
    (void)fcntl(fds[1], F_SETFD, FD_CLOEXEC);
    return 0;
}

#endif
