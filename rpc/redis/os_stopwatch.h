/* rpc/redis/os_stopwatch.h - measures the CPU time of work that does not return to the event loop.
 *
 * A limit on the wall-clock time would fail honest work whenever the process is paused. The CPU clock needs a system
 * call, so the stopwatch reads it at most once per millisecond.
 */
#ifndef GN_RPC_REDIS_OS_STOPWATCH_H
#define GN_RPC_REDIS_OS_STOPWATCH_H

#include "base/time.h"

/* A zeroed stopwatch starts with its first reading. */
struct gn_redis_stopwatch {
    gn_time_us next_sample_at; /* 0 until the stopwatch starts. */
    gn_time_us first_sample;
    gn_time_us elapsed; /* The result of the last reading. */
};

gn_time_us gn_redis_stopwatch_read(struct gn_redis_stopwatch *w);

#endif
