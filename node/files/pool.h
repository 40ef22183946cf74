/* node/files/pool.h - what the file service has under way: works on threads, operations of the overlay; and what they
 * share: buffers, open files, the tick.
 *
 * Life: gn_files_pool_new .. gn_files_pool_free; between start and close its timers are the loop's. Threads: the
 * loop's, but for the `run` of a work. Purity: none.
 */
#ifndef GN_NODE_FILES_POOL_H
#define GN_NODE_FILES_POOL_H

#include "base/list.h"
#include "node/files/env.h"
#include "storage/blob/blob_entry.h"
#include "storage/blob/os_blob_folder.h"

#define GN_FILES_BUF ((size_t)256 * 1024U) /* bytes of one buffer: 16 leaves */
#define GN_FILES_HEAVY 2U /* long works at once: the other threads stay free for reading and verifying */
#define GN_FILES_SHORT ((size_t)64 * 1024U) /* bytes that a short work has to do with at most */
#define GN_FILES_TICK_MS 100U

struct gn_files_pool;

/* Each comes from the loop, never from inside of a call to the pool. */
struct gn_files_pool_owner {
    void *data;
    /* A work is done, or something else ended. */
    void (*ended)(void *data);
    /* Every GN_FILES_TICK_MS after gn_files_tick_start; `rested`: once, after gn_files_tick_rest. */
    void (*tick)(void *data, bool rested);
    /* An entry's file, or its tree, is not as it was. Returns the answer for those that wait for it. */
    enum gn_err (*lost)(void *data, const struct gn_id *id, enum gn_err err);
};

GN_MUST_CHECK enum gn_err gn_files_pool_new(struct gn_files_pool **out, const struct gn_files_env *env,
                                            const struct gn_files_pool_owner *owner, size_t opens_max);
/* From now on there are ticks. */
void gn_files_pool_start(struct gn_files_pool *p);
/* The service closes: no new operations, no new ticks. */
void gn_files_pool_wind_down(struct gn_files_pool *p);
/* Nothing may still be heard of. */
bool gn_files_pool_is_idle(const struct gn_files_pool *p);
/* A quiet one, whose open files are all closed: `closed` comes from the loop. */
void gn_files_pool_close(struct gn_files_pool *p, void (*closed)(void *data), void *data);
void gn_files_pool_free(struct gn_files_pool *p); /* never started, or closed */

void gn_files_tick_start(struct gn_files_pool *p);
/* Inside of a tick: no more until they are started, or (ms > 0) one after that time. Nothing happens when they were
 * started since this one began. */
void gn_files_tick_rest(struct gn_files_pool *p, uint64_t ms);
/* Whatever takes longer than a call: the pool is not quiet before it ended, and its owner hears of that, soon. */
void gn_files_begun(struct gn_files_pool *p);
void gn_files_ended(struct gn_files_pool *p);

/* ---- works: what may block ---- */

struct gn_files_work {
    uv_work_t req;
    struct gn_list_node node; /* a heavy or short one that waits */
    struct gn_files_pool *pool;
    bool heavy;
    struct gn_blob_folder_held *held;      /* while it runs as a short one: of those before and after it; else NULL */
    void (*run)(struct gn_files_work *w);  /* on a thread of the pool */
    void (*done)(struct gn_files_work *w); /* on the loop; may free what w is in */
};

void gn_files_work(struct gn_files_pool *p, struct gn_files_work *w, void (*run)(struct gn_files_work *),
                   void (*done)(struct gn_files_work *));
/* At most GN_FILES_HEAVY of them at once; the others wait in turn. */
void gn_files_work_heavy(struct gn_files_pool *p, struct gn_files_work *w, void (*run)(struct gn_files_work *),
                         void (*done)(struct gn_files_work *));

/* For those of which there may be thousands, as with the files of a folder: a thread does one after the other, so that
 * waking it, and the loop again, is paid once for many. In the order in which they came, but two threads are at it. */
void gn_files_work_short(struct gn_files_pool *p, struct gn_files_work *w, void (*run)(struct gn_files_work *),
                         void (*done)(struct gn_files_work *));

/* ---- operations of the overlay ---- */

/* fn hears the events, DONE last. CLOSED after gn_files_pool_wind_down. */
GN_MUST_CHECK enum gn_err gn_files_op(struct gn_files_pool *p, const struct gn_command *command, gn_host_op_fn fn,
                                      void *data);
void gn_files_ops_cancel(struct gn_files_pool *p, const void *data); /* of this data; NULL: all */

/* ---- buffers ---- */

/* A piece of memory that is filled by a thread and lent to QUIC, or filled from QUIC and written by a thread. */
struct gn_files_buf {
    struct gn_list_node node;
    struct gn_link_lend lend;
    void *owner;   /* of the lend */
    void *memory;  /* that data lies in */
    uint8_t *data; /* at the beginning of a page */
    size_t len;
};

struct gn_files_buf *gn_files_buf_take(struct gn_files_pool *p); /* NULL: no memory */
void gn_files_buf_give(struct gn_files_pool *p, struct gn_files_buf *buf);
size_t gn_files_bufs_used(const struct gn_files_pool *p);
void gn_files_buf_trim(struct gn_files_pool *p); /* no buffers are needed now */
/* As many are kept as were in use lately; those that were not needed for a second go. Every now and then. */
void gn_files_buf_trim_idle(struct gn_files_pool *p, gn_time_us now);

/* ---- open files, shared by those that read them ---- */

struct gn_files_open;
struct gn_files_waiter {
    struct gn_list_node node;
    /* Either with an open file, to be given back with gn_files_open_put, or an error. */
    void (*ready)(struct gn_files_waiter *w, struct gn_files_open *o, enum gn_err err);
};

/* True: this content is open (*out), or is being opened (*out is NULL, and w hears of it). */
bool gn_files_open_find(struct gn_files_pool *p, struct gn_files_open **out, struct gn_files_waiter *w,
                        const struct gn_id *id);
/* Opens the file of an entry that is not open: w hears of it. DESCRIPTORS, NO_MEMORY. */
GN_MUST_CHECK enum gn_err gn_files_open_new(struct gn_files_pool *p, struct gn_files_waiter *w,
                                            const struct gn_blob_entry *entry);
struct gn_blob *gn_files_open_blob(const struct gn_files_open *o); /* any thread, until it is given back */
void gn_files_open_put(struct gn_files_open *o);
void gn_files_open_cancel(struct gn_files_waiter *w); /* it does not want to be told any more */
/* Those that want this content from now on open it anew. */
void gn_files_open_forget(struct gn_files_pool *p, const struct gn_id *id);
/* Closes those that were not read for a while: a deleted file keeps its room on the disk, and a disk cannot be
 * unmounted, while they are open. False: none is left open. */
bool gn_files_open_tick(struct gn_files_pool *p);

#endif
