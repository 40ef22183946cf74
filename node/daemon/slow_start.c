#include "node/daemon/slow_start.h"

#include <fcntl.h>
#include <stdbool.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>
#include <uv.h>

#include "node/system/os_notify.h"

#define INTERVAL_NS UINT64_C(1000000000)
#define EXTENSION "EXTEND_TIMEOUT_USEC=60000000" /* Like the units' watchdog, this tolerates a pause of a minute. */
#define COUNTERS_MAX 256U

struct gn_slow_start {
    /* The main thread's I/O counters (proc(5)), which also count the page faults that read a mapped file. They cover
     * every phase of the start, unlike a callback from the check of one database. */
    int counters_fd;
    uv_thread_t thread;
    uv_mutex_t lock;
    uv_cond_t ended;
    bool has_ended;
};

static void extend_while_counters_change(void *data)
{
    struct gn_slow_start *s = data;
    char before[COUNTERS_MAX] = "";
    uv_mutex_lock(&s->lock);
    while (!s->has_ended) {
        char now[COUNTERS_MAX] = "";
        if (uv_cond_timedwait(&s->ended, &s->lock, INTERVAL_NS) != UV_ETIMEDOUT)
            continue;
        if (pread(s->counters_fd, now, sizeof now, 0) > 0 && memcmp(now, before, sizeof now) != 0)
            (void)!gn_os_notify(EXTENSION); /* If the manager is unreachable, the daemon logs that with READY=1. */
        memcpy(before, now, sizeof before);
    }
    uv_mutex_unlock(&s->lock);
}

struct gn_slow_start *gn_slow_start_watch(void)
{
    struct gn_slow_start *s = getenv("NOTIFY_SOCKET") ? calloc(1, sizeof *s) : NULL;
    if (!s)
        return NULL;
    s->counters_fd = open("/proc/thread-self/io", O_RDONLY | O_CLOEXEC);
    if (s->counters_fd < 0)
        goto no_counters;
    if (uv_mutex_init(&s->lock) != 0)
        goto no_lock;
    if (uv_cond_init(&s->ended) != 0)
        goto no_condition;
    if (uv_thread_create(&s->thread, extend_while_counters_change, s) == 0)
        return s;
    uv_cond_destroy(&s->ended);
no_condition:
    uv_mutex_destroy(&s->lock);
no_lock:
    (void)close(s->counters_fd);
no_counters:
    free(s);
    return NULL;
}

void gn_slow_start_end(struct gn_slow_start *s)
{
    if (!s)
        return;
    uv_mutex_lock(&s->lock);
    s->has_ended = true;
    uv_cond_signal(&s->ended);
    uv_mutex_unlock(&s->lock);
    (void)uv_thread_join(&s->thread);
    uv_cond_destroy(&s->ended);
    uv_mutex_destroy(&s->lock);
    (void)close(s->counters_fd);
    free(s);
}
