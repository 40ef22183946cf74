/* storage/store/os_commit_meter.c - the statistics of commits. */
#include "storage/store/os_commit_meter.h"

#include <string.h>

#include "base/check.h"
#include "base/os_clock.h"

#define SLOW_COMMIT GN_SECONDS(1)
#define SLOW_WINDOW GN_MINUTES(5)

void gn_commit_meter_init(struct gn_commit_meter *m)
{
    memset(m, 0, sizeof *m);
    (void)pthread_mutex_init(&m->mutex, NULL);
}

void gn_commit_meter_fini(struct gn_commit_meter *m)
{
    (void)pthread_mutex_destroy(&m->mutex);
}

void gn_commit_meter_time(struct gn_commit_meter *m, gn_time_us began_at)
{
    if (!m)
        return;
    const gn_time_us now = gn_os_clock_now(), took = now - began_at;
    size_t bucket = 0;
    for (gn_time_us bound = GN_MS(1); bucket < GN_COMMIT_BUCKETS && took > bound; bound *= 10U)
        bucket++;
    (void)pthread_mutex_lock(&m->mutex);
    m->stats.commits++;
    m->stats.total_us += took;
    if (bucket < GN_COMMIT_BUCKETS)
        m->stats.buckets[bucket]++;
    if (took > SLOW_COMMIT) {
        memmove(m->slow_until, m->slow_until + 1, sizeof m->slow_until - sizeof *m->slow_until);
        m->slow_until[GN_ARRAY_LEN(m->slow_until) - 1U] = now + SLOW_WINDOW;
        m->stats.slow_us = took;
    }
    (void)pthread_mutex_unlock(&m->mutex);
}

enum gn_err gn_commit_meter_check(struct gn_commit_meter *m, enum gn_err err)
{
    if (m && err) {
        (void)pthread_mutex_lock(&m->mutex);
        m->stats.errors++;
        (void)pthread_mutex_unlock(&m->mutex);
    }
    return err;
}

struct gn_commit_stats gn_commit_meter_read(struct gn_commit_meter *m)
{
    (void)pthread_mutex_lock(&m->mutex);
    struct gn_commit_stats stats = m->stats;
    if (gn_os_clock_now() >= m->slow_until[0])
        stats.slow_us = 0;
    (void)pthread_mutex_unlock(&m->mutex);
    return stats;
}
