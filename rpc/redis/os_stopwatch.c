/* rpc/redis/os_stopwatch.c - samples the CPU clock of the calling thread. */
#include "rpc/redis/os_stopwatch.h"

#include <time.h>

#include "base/check.h"
#include "base/os_clock.h"

#define SAMPLE_PERIOD GN_MS(1)

static gn_time_us thread_cpu_time(void)
{
    struct timespec t;
    const int result = clock_gettime(CLOCK_THREAD_CPUTIME_ID, &t);
    GN_CHECK(result == 0);
    return (gn_time_us)t.tv_sec * 1000000U + (gn_time_us)t.tv_nsec / 1000U;
}

gn_time_us gn_redis_stopwatch_read(struct gn_redis_stopwatch *w)
{
    const gn_time_us now = gn_os_clock_now();
    if (now < w->next_sample_at)
        return w->elapsed;
    const gn_time_us sample = thread_cpu_time();
    if (w->next_sample_at == 0)
        w->first_sample = sample;
    w->elapsed = sample - w->first_sample;
    w->next_sample_at = now + SAMPLE_PERIOD;
    return w->elapsed;
}
