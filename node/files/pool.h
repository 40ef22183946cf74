/* node/files/pool.h - the jobs, overlay operations, buffers, open files and tick that the file service's modules
 * share.
 *
 * A job (struct gn_files_work) is a blocking function that runs on a worker thread. The pool counts all jobs and
 * operations, so that the service can wait for them when it closes. All functions must be called on the event loop's
 * thread.
 */
#ifndef GN_NODE_FILES_POOL_H
#define GN_NODE_FILES_POOL_H

#include "base/list.h"
#include "node/files/env.h"
#include "storage/blob/blob_entry.h"
#include "storage/blob/os_blob_folder.h"

/* Size of a data buffer, which holds 16 Merkle tree leaves of 16 KiB each. */
#define GN_FILES_BUF ((size_t)256 * 1024U)
/* Maximum number of concurrent long-running jobs. The other worker threads stay free for reading and verifying. */
#define GN_FILES_HEAVY 2U
/* Files up to this size count as small, and are processed by short jobs that run in batches. */
#define GN_FILES_SHORT ((size_t)64 * 1024U)
#define GN_FILES_TICK_MS 100U

struct gn_files_pool;

/* The pool calls these callbacks from the event loop, never from inside one of its own functions. */
struct gn_files_pool_owner {
    void *data;
    /* Called after a job has finished, and soon after gn_files_ended. */
    void (*ended)(void *data);
    /* Called every GN_FILES_TICK_MS after gn_files_tick_start. `rested` is true if this is the single delayed tick
     * that gn_files_tick_rest has scheduled. */
    void (*tick)(void *data, bool rested);
    /* Called when a file or its Merkle tree no longer matches its index entry. Returns the error to report to the
     * requests that wait for the file. */
    enum gn_err (*lost)(void *data, const struct gn_id *id, enum gn_err err);
};

GN_MUST_CHECK enum gn_err gn_files_pool_new(struct gn_files_pool **out, const struct gn_files_env *env,
                                            const struct gn_files_pool_owner *owner, size_t opens_max);
/* Initializes the pool's timers. Afterwards the pool must be closed before it is freed. */
void gn_files_pool_start(struct gn_files_pool *p);
/* Starts the shutdown. New DHT operations are refused, and the periodic timer is not restarted once it has stopped. */
void gn_files_pool_wind_down(struct gn_files_pool *p);
/* Returns true if no job or other activity is outstanding. */
bool gn_files_pool_is_idle(const struct gn_files_pool *p);
/* Closes the open files and the timers of an idle pool, and then calls `closed` from the event loop. */
void gn_files_pool_close(struct gn_files_pool *p, void (*closed)(void *data), void *data);
void gn_files_pool_free(struct gn_files_pool *p); /* Frees a pool that was closed or never started. */

void gn_files_tick_start(struct gn_files_pool *p);
/* Stops the ticks, and schedules a single tick after `ms` if `ms` is not 0. It must be called during a tick. Does
 * nothing if gn_files_tick_start was called during that tick. */
void gn_files_tick_rest(struct gn_files_pool *p, uint64_t ms);
/* gn_files_begun and gn_files_ended enclose an asynchronous activity, during which the pool is not idle. */
void gn_files_begun(struct gn_files_pool *p);
void gn_files_ended(struct gn_files_pool *p);

/* ---- jobs ---- */

struct gn_files_work {
    uv_work_t req;
    struct gn_list_node node; /* The node in the queue of waiting heavy or short jobs. */
    struct gn_files_pool *pool;
    bool heavy;
    /* While a short job runs, the cache of the most recently opened folder, which all jobs of its batch share.
     * Otherwise NULL. */
    struct gn_blob_folder_held *held;
    void (*run)(struct gn_files_work *w); /* Runs on a worker thread. */
    /* Runs on the event loop afterwards. It may free the memory that contains `w`. */
    void (*done)(struct gn_files_work *w);
};

void gn_files_work(struct gn_files_pool *p, struct gn_files_work *w, void (*run)(struct gn_files_work *),
                   void (*done)(struct gn_files_work *));
/* Queues a long job. At most GN_FILES_HEAVY of these run concurrently, and the others wait in FIFO order. */
void gn_files_work_heavy(struct gn_files_pool *p, struct gn_files_work *w, void (*run)(struct gn_files_work *),
                         void (*done)(struct gn_files_work *));

/* Queues a very short job. Such jobs run in batches on two threads, so that a thread is woken once for many jobs. */
void gn_files_work_short(struct gn_files_pool *p, struct gn_files_work *w, void (*run)(struct gn_files_work *),
                         void (*done)(struct gn_files_work *));

/* ---- overlay operations ---- */

/* Starts an overlay operation. `fn` receives its events, with DONE last. Returns GN_E_CLOSED after
 * gn_files_pool_wind_down. */
GN_MUST_CHECK enum gn_err gn_files_op(struct gn_files_pool *p, const struct gn_command *command, gn_host_op_fn fn,
                                      void *data);
/* Cancels the operations that were started with `data`, or all operations if `data` is NULL. */
void gn_files_ops_cancel(struct gn_files_pool *p, const void *data);

/* ---- buffers ---- */

/* A buffer that a worker thread fills and lends to QUIC, or that is filled from QUIC and written by a worker thread. */
struct gn_files_buf {
    struct gn_list_node node;
    struct gn_link_lend lend;
    void *owner;   /* The stream that has passed this buffer to QUIC for sending without a copy. */
    void *memory;  /* The allocation that contains `data`. */
    uint8_t *data; /* GN_FILES_BUF bytes, aligned to a page. */
    size_t len;
};

/* Returns an empty buffer, or NULL if memory has run out. */
struct gn_files_buf *gn_files_buf_take(struct gn_files_pool *p);
void gn_files_buf_give(struct gn_files_pool *p, struct gn_files_buf *buf);
size_t gn_files_bufs_used(const struct gn_files_pool *p);
void gn_files_buf_trim(struct gn_files_pool *p); /* Frees all unused buffers. */
/* Frees the buffers that were not needed during the last second. Call it regularly. */
void gn_files_buf_trim_idle(struct gn_files_pool *p, gn_time_us now);

/* ---- the cache of open files, which all readers share ---- */

struct gn_files_open;
struct gn_files_waiter {
    struct gn_list_node node;
    /* Called with an error, or with an open file that must be released with gn_files_open_put. */
    void (*ready)(struct gn_files_waiter *w, struct gn_files_open *o, enum gn_err err);
};

/* Returns true if the content's file is open or is being opened. If it is open, sets *out. If it is being opened,
 * notifies `w` later. */
bool gn_files_open_find(struct gn_files_pool *p, struct gn_files_open **out, struct gn_files_waiter *w,
                        const struct gn_id *id);
/* Starts to open the entry's file, and notifies `w` later. Returns GN_E_DESCRIPTORS or GN_E_NO_MEMORY on failure. */
GN_MUST_CHECK enum gn_err gn_files_open_new(struct gn_files_pool *p, struct gn_files_waiter *w,
                                            const struct gn_blob_entry *entry);
/* Returns the open blob. Any thread may use it until gn_files_open_put. */
struct gn_blob *gn_files_open_blob(const struct gn_files_open *o);
void gn_files_open_put(struct gn_files_open *o);
void gn_files_open_cancel(struct gn_files_waiter *w); /* Stops waiting for the file, so that `ready` is not called. */
/* Invalidates the cached file, so that later requests for the content open it again. */
void gn_files_open_forget(struct gn_files_pool *p, const struct gn_id *id);
/* Closes the files that were not read recently, because an open file keeps its disk space after deletion and
 * prevents unmounting. Returns true while any file is open. */
bool gn_files_open_tick(struct gn_files_pool *p);

#endif
