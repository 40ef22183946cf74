#include "node/daemon/slow_start.h"

#include <fcntl.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>
#include <unistd.h>
#include <uv.h>

#include "node/system/os_notify.h"

#define INTERVAL_MS 1000
#define EXTENSION "EXTEND_TIMEOUT_USEC=60000000" /* Like the units' watchdog, this tolerates a pause of a minute. */
#define COUNTERS_MAX 256U

struct gn_slow_start {
    /* The main thread's I/O counters (proc(5)), which also count the page faults that read a mapped file. They cover
     * every phase of the start, unlike a callback from the check of one database. */
    int counters_fd;
    uv_thread_t thread;
    int ended_fd; /* An eventfd that becomes readable when the start has ended. */
};

static void extend_while_counters_change(void *data)
{
    struct gn_slow_start *s = data;
    char before[COUNTERS_MAX] = "";
    struct pollfd ended = {.fd = s->ended_fd, .events = POLLIN};
    while (poll(&ended, 1, INTERVAL_MS) <= 0) {
        char now[COUNTERS_MAX] = "";
        if (pread(s->counters_fd, now, sizeof now, 0) > 0 && memcmp(now, before, sizeof now) != 0)
            (void)!gn_os_notify(EXTENSION); /* If the manager is unreachable, the daemon logs that with READY=1. */
        memcpy(before, now, sizeof before);
    }
}

static void free_slow_start(struct gn_slow_start *s)
{
    if (s->counters_fd >= 0)
        (void)close(s->counters_fd);
    if (s->ended_fd >= 0)
        (void)close(s->ended_fd);
    free(s);
}

struct gn_slow_start *gn_slow_start_watch(void)
{
    struct gn_slow_start *s = getenv("NOTIFY_SOCKET") ? calloc(1, sizeof *s) : NULL;
    if (!s)
        return NULL;
    s->counters_fd = open("/proc/thread-self/io", O_RDONLY | O_CLOEXEC);
    s->ended_fd = eventfd(0, EFD_CLOEXEC);
    if (s->counters_fd >= 0 && s->ended_fd >= 0 && uv_thread_create(&s->thread, extend_while_counters_change, s) == 0)
        return s;
    free_slow_start(s);
    return NULL;
}

void gn_slow_start_end(struct gn_slow_start *s)
{
    if (!s)
        return;
    (void)eventfd_write(s->ended_fd, 1);
    (void)uv_thread_join(&s->thread);
    free_slow_start(s);
}
