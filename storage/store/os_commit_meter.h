/* storage/store/os_commit_meter.h - counts and times the commits of all stores of a node. Any thread may use a meter.
 */
#ifndef GN_STORAGE_STORE_OS_COMMIT_METER_H
#define GN_STORAGE_STORE_OS_COMMIT_METER_H

#include <pthread.h>

#include "base/err.h"
#include "base/time.h"

#define GN_COMMIT_BUCKETS 5U /* The upper bounds are 1 ms, 10 ms, 100 ms, 1 s and 10 s. */

struct gn_commit_stats {
    uint64_t commits, errors;
    uint64_t buckets[GN_COMMIT_BUCKETS]; /* Each commit is counted only in the first bucket that fits. */
    gn_time_us total_us;
    /* The duration of the last slow commit if the disk is slow, and otherwise 0. The disk is slow if three commits of
     * the last five minutes took over a second each. */
    gn_time_us slow_us;
};

/* The fields are private. */
struct gn_commit_meter {
    pthread_mutex_t mutex;
    struct gn_commit_stats stats;
    gn_time_us slow_until[3]; /* When each of the latest slow commits stops counting, the oldest first. */
};

void gn_commit_meter_init(struct gn_commit_meter *m);
void gn_commit_meter_fini(struct gn_commit_meter *m);
/* Records a commit that has just ended. This function and the next one do nothing if `m` is NULL. */
void gn_commit_meter_time(struct gn_commit_meter *m, gn_time_us began_at);
/* Counts a failed write unless `err` is GN_OK, and returns `err`. */
enum gn_err gn_commit_meter_check(struct gn_commit_meter *m, enum gn_err err);
struct gn_commit_stats gn_commit_meter_read(struct gn_commit_meter *m);

struct gn_store;
/* Makes a store from gn_lmdb_store_open report to the borrowed meter. lmdb_store.c implements this function. */
void gn_lmdb_store_set_meter(struct gn_store *s, struct gn_commit_meter *m);

#endif
