/* node/loop/loop.h - the timers, jobs and shutdown of a service.
 *
 * A service embeds one group. Its modules set alarms, queue jobs and take holds in that group, and gn_group_close
 * reports when all of them have ended. The caller provides the memory of every struct, so no function can fail. The
 * fields are private unless a comment says otherwise. Callbacks run from the event loop, never from inside one of
 * these functions. All functions must be called on the event loop's thread.
 */
#ifndef GN_NODE_LOOP_LOOP_H
#define GN_NODE_LOOP_LOOP_H

#include <uv.h>

#include "base/list.h"
#include "base/time.h"

/* Maximum number of concurrent heavy jobs. The other worker threads stay free for reading and verifying. */
#define GN_JOBS_HEAVY 2U
#define GN_JOB_BATCHES 2U /* Number of worker threads that run short jobs. */
/* Number of worker threads that file jobs leave free: one each for the record store, the spaces' log and their
 * checkpoint. File jobs may always use GN_JOBS_HEAVY + 1 threads, so libuv's default pool has only one free thread. */
#define GN_JOB_STORE_THREADS 3U
#define GN_JOB_POOL_SIZE "7" /* The value of UV_THREADPOOL_SIZE that gives four threads to file jobs. */

struct gn_blob_folder_held;
struct gn_group;

/* ---- Alarms ---- */

/* A timer with a resolution of one millisecond. Delays are rounded up. An alarm that is not set can be freed at any
 * time, even in its own callback. Setting an alarm replaces its previous deadline, and does nothing if the group is
 * closing. */
struct gn_alarm {
    struct gn_list_node node;
    struct gn_group *group;
    uint64_t due_ms; /* The deadline on the clock of uv_now. */
    gn_time_us period;
    void (*fire)(void *data);
    void *data;
};

void gn_alarm_init(struct gn_alarm *a, struct gn_group *g, void (*fire)(void *data), void *data);
/* Fires once at `deadline`, which is a time of gn_os_clock_now. GN_TIME_NEVER stops the alarm. */
void gn_alarm_at(struct gn_alarm *a, gn_time_us deadline);
/* Fires once after `delay`, which counts from the start of this loop iteration. */
void gn_alarm_after(struct gn_alarm *a, gn_time_us delay);
/* Works like gn_alarm_after, but keeps an earlier deadline. */
void gn_alarm_within(struct gn_alarm *a, gn_time_us delay);
/* Fires once, as soon as the event loop has control again. Several calls before that have the effect of one. */
void gn_alarm_soon(struct gn_alarm *a);
/* Fires after `delay`, and then every `period` until the alarm is stopped. */
void gn_alarm_repeat(struct gn_alarm *a, gn_time_us delay, gn_time_us period);
void gn_alarm_stop(struct gn_alarm *a); /* Also accepts an alarm that is zeroed or not set. */
bool gn_alarm_is_set(const struct gn_alarm *a);

/* ---- Jobs ---- */

enum gn_job_class {
    GN_JOB_SHORT,  /* Runs in a batch with other short jobs, so that a thread is woken once for many jobs. */
    GN_JOB_NORMAL, /* Runs on the next available worker thread. */
    GN_JOB_HEAVY,  /* Waits in FIFO order while GN_JOBS_HEAVY heavy jobs are running. */
};

/* A blocking function that runs on a worker thread. A job cannot be cancelled. */
struct gn_job {
    uv_work_t req;
    struct gn_list_node node;
    struct gn_group *group;
    enum gn_job_class job_class;
    /* Public. While a short job runs, the cache of the most recently opened folder, which all jobs of its batch
     * share. Otherwise NULL. */
    struct gn_blob_folder_held *held;
    void (*run)(struct gn_job *job);
    void (*done)(struct gn_job *job);
};

/* The queues that limit a node's file jobs, so that a slow disk cannot occupy all of libuv's threads. */
struct gn_workers {
    unsigned running, running_max; /* The jobs and batches in libuv's pool. */
    unsigned heavy;                /* Number of heavy jobs that are running or in `ready`. */
    struct gn_list ready;          /* The jobs and batches that wait only for a thread. */
    struct gn_list heavy_waiting, short_waiting;
    size_t short_len; /* Number of jobs in short_waiting. */
    struct gn_job_batch {
        struct gn_job job;
        bool busy;
        struct gn_list jobs; /* While `busy` is set, only the worker thread may use this list. */
    } batches[GN_JOB_BATCHES];
};

void gn_workers_init(struct gn_workers *w);
/* Calls `run` on a worker thread, and then `done` on the event loop. `done` may free or restart the job. The job holds
 * the group until `done` has returned. */
void gn_job_start(struct gn_job *job, struct gn_group *g, enum gn_job_class job_class, void (*run)(struct gn_job *),
                  void (*done)(struct gn_job *));

/* ---- Groups ---- */

struct gn_group {
    uv_loop_t *loop; /* Public. */
    struct gn_workers *workers;
    uv_timer_t timer;      /* Runs until the first deadline in `alarms`. */
    struct gn_list alarms; /* The alarms that are set, ordered by deadline. */
    struct gn_list firing; /* The alarms that are due in the running timer callback. */
    struct gn_alarm batch; /* Starts the waiting short jobs. */
    size_t holds;
    bool closing;
    void (*destroy)(void *owner);
    void *owner;
    void (*closed)(void *data);
    void *closed_data;
    /* Public and optional. Called with `owner` after the `done` of a job, but only once for consecutive jobs of a
     * batch. The finished jobs no longer hold the group. */
    void (*after_jobs)(void *owner);
};

/* Initializes a group, which must then be closed with gn_group_close. `workers` must outlive the group. If it is NULL,
 * the group can start only normal jobs, which never queue behind file jobs. `destroy` may be NULL. It frees the owner,
 * and may free the group with it. */
void gn_group_init(struct gn_group *g, uv_loop_t *loop, struct gn_workers *workers, void (*destroy)(void *owner),
                   void *owner);
/* Delays the end of the group until the matching gn_group_release. A closing group accepts further holds and jobs
 * only while it is still held. */
void gn_group_hold(struct gn_group *g);
/* Releases a hold. The argument is a struct gn_group, so that this function can be the close callback of a module. */
void gn_group_release(void *group);
/* Closes a libuv handle, and holds the group until the handle is closed. Overwrites the handle's `data`. */
void gn_group_close_handle(struct gn_group *g, void *handle);
bool gn_group_is_idle(const struct gn_group *g); /* Returns true if no job or hold is outstanding. */
/* Stops all alarms. When every job and hold has ended, calls `destroy` and then `closed`, which may be NULL. */
void gn_group_close(struct gn_group *g, void (*closed)(void *data), void *data);
bool gn_group_is_closing(const struct gn_group *g);

#endif
