/* base/os_compat.h - selects between Linux calls and their POSIX fallbacks, and covers memory, clocks and wake-ups.
 *
 * The code is written against the Linux API. A file that uses a call outside POSIX includes this header or one of the
 * other os_compat headers. On Linux with glibc, they only include the system's headers. On other systems, and if
 * GN_PORTABLE is defined, macros redirect each such call to a fallback. A fallback supports only the arguments that
 * this project passes. It either does the same job, or fails with an errno value that its callers handle.
 */
#ifndef GN_BASE_OS_COMPAT_H
#define GN_BASE_OS_COMPAT_H

/* Every system header that declares a redirected name is included before the macros are defined. */
#include <errno.h>
#include <limits.h>
#include <pthread.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/random.h>
#include <sys/types.h>
#include <time.h>
#include <unistd.h>

#if defined(__linux__) && !defined(GN_PORTABLE)
#define GN_LINUX 1
#else
#define GN_LINUX 0
#endif

/* NOLINTBEGIN(readability-identifier-naming): the macros have the names of the calls that they replace. */

/* ---- The allocator ---- */

#if defined(__APPLE__)
#include <malloc/malloc.h>
#define malloc_usable_size(p) malloc_size(p)
#elif defined(__FreeBSD__)
#include <malloc_np.h>
#else
#include <malloc.h>
#endif

#if !GN_LINUX || !defined(__GLIBC__) /* Only glibc's allocator can be tuned. */
#define mallopt(option, value) 0
#define malloc_trim(pad) 0
#endif

#if GN_LINUX

#include <sched.h>
#include <sys/eventfd.h>
#include <sys/prctl.h>

/* Returns the number of processors that this process may use. */
static inline int gn_os_processor_count(void)
{
    cpu_set_t set;
    CPU_ZERO(&set);
    return sched_getaffinity(0, sizeof set, &set) == 0 ? CPU_COUNT(&set) : 1;
}

#else

int gn_os_processor_count(void);
/* Sets errno to `error` and returns -1. */
int gn_os_compat_fail(int error);

#ifndef LOGIN_NAME_MAX
#define LOGIN_NAME_MAX 256
#endif
#ifndef MAP_NORESERVE
#define MAP_NORESERVE 0
#endif
#undef MADV_HUGEPAGE
#undef MADV_NOHUGEPAGE
#define MADV_HUGEPAGE MADV_NORMAL
#define MADV_NOHUGEPAGE MADV_NORMAL
#undef CLOCK_BOOTTIME
#define CLOCK_BOOTTIME CLOCK_MONOTONIC /* A suspend is then not detected. */

#ifdef __APPLE__
#define pthread_setname_np(thread, name) ENOSYS
/* macOS cannot select the clock of a condition variable, so a monotonic deadline is converted to a duration. */
int gn_os_compat_cond_timedwait(pthread_cond_t *cond, pthread_mutex_t *mutex, const struct timespec *deadline);
#define pthread_condattr_setclock(attributes, monotonic) 0
#define pthread_cond_timedwait(cond, mutex, deadline) gn_os_compat_cond_timedwait(cond, mutex, deadline)
#endif

ssize_t gn_os_compat_getrandom(void *out, size_t len);
void gn_os_compat_explicit_bzero(void *bytes, size_t len);
const void *gn_os_compat_memrchr(const void *bytes, int byte, size_t len);
#define getrandom(out, len, flags) gn_os_compat_getrandom(out, len)
#define explicit_bzero(bytes, len) gn_os_compat_explicit_bzero(bytes, len)
#define memrchr(bytes, byte, len) gn_os_compat_memrchr(bytes, byte, len)

/* Requests a signal for when the parent exits. Fails with ENOSYS on systems other than FreeBSD. */
int gn_os_compat_parent_death_signal(int number);
int gn_os_compat_pipe_cloexec(int fds[2]);
#define prctl(set_pdeathsig, number) gn_os_compat_parent_death_signal(number)
#define pipe2(fds, flags) gn_os_compat_pipe_cloexec(fds)

/* The replacement for an eventfd is an unlinked FIFO that is open for reading and writing. It never blocks, and it
 * does not count: a read reports 1 after any number of writes. */
typedef uint64_t eventfd_t;
int gn_os_compat_eventfd(void);
int gn_os_compat_eventfd_read(int fd, eventfd_t *count);
int gn_os_compat_eventfd_write(int fd);
#define eventfd(count, flags) gn_os_compat_eventfd()
#define eventfd_read(fd, count) gn_os_compat_eventfd_read(fd, count)
#define eventfd_write(fd, count) gn_os_compat_eventfd_write(fd)

#endif

/* NOLINTEND(readability-identifier-naming) */

#endif
