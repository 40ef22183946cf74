/* node/files/pool.c - the jobs, overlay operations, buffers, open files and timers of the file service. */
#include "node/files/pool.h"

#include <stdlib.h>

#include "base/check.h"
#include "base/os_clock.h"

#define ALIGNMENT 4096U
#define BUF_IDLE_FOR GN_SECONDS(1)
#define OPEN_IDLE_FOR GN_SECONDS(2)

#define BATCHES 2U /* Number of worker threads that run short jobs. */
/* Maximum number of jobs in a batch. The results of a batch are reported only after its last job has finished. */
#define BATCH_MAX 32U

struct batch {
    uv_work_t req;
    struct gn_files_pool *pool;
    bool busy;
    /* The jobs of this batch. While `busy` is set, only the worker thread may use `works` and `held`. */
    struct gn_list works;
    struct gn_blob_folder_held held;
};

struct gn_files_pool {
    const struct gn_files_env *env;
    struct gn_files_pool_owner owner;
    uv_timer_t tick, soon;
    bool started, ticking, closing;
    bool more; /* gn_files_tick_start was called since the current tick began. */
    void (*closed)(void *data);
    void *closed_data;

    size_t alive; /* Number of gn_files_begun calls without a matching gn_files_ended. */
    unsigned works, heavy;
    struct gn_list heavy_waiting;
    struct gn_list short_waiting;
    size_t short_len; /* Number of jobs in short_waiting. */
    struct batch batches[BATCHES];

    struct gn_list ops;

    struct gn_list bufs_free;
    size_t bufs_used, bufs_kept;
    size_t bufs_idle; /* Number of free buffers that were not needed since bufs_looked_at. */
    gn_time_us bufs_looked_at;

    struct gn_list opens; /* The open files, with the least recently used file first. */
    size_t opens_len, opens_max;
};

/* ---- life cycle ---- */

enum gn_err gn_files_pool_new(struct gn_files_pool **out, const struct gn_files_env *env,
                              const struct gn_files_pool_owner *owner, size_t opens_max)
{
    struct gn_files_pool *p = gn_alloc_zeroed(env->alloc, 1, sizeof *p);
    *out = p;
    if (!p)
        return GN_E_NO_MEMORY;
    p->env = env;
    p->owner = *owner;
    p->opens_max = opens_max;
    gn_list_init(&p->heavy_waiting);
    gn_list_init(&p->short_waiting);
    for (unsigned i = 0; i < BATCHES; i++) {
        p->batches[i].pool = p;
        gn_list_init(&p->batches[i].works);
    }
    gn_list_init(&p->ops);
    gn_list_init(&p->bufs_free);
    gn_list_init(&p->opens);
    return GN_OK;
}

void gn_files_pool_start(struct gn_files_pool *p)
{
    GN_CHECK(!p->started);
    (void)uv_timer_init(p->env->loop, &p->tick); /* uv_timer_init cannot fail. */
    (void)uv_timer_init(p->env->loop, &p->soon);
    p->tick.data = p;
    p->soon.data = p;
    p->started = true;
}

void gn_files_pool_wind_down(struct gn_files_pool *p)
{
    p->closing = true;
}

bool gn_files_pool_is_idle(const struct gn_files_pool *p)
{
    GN_CHECK(p->works > 0 || gn_list_is_empty(&p->heavy_waiting));
    return p->works == 0 && p->alive == 0;
}

static void close_idle_opens(struct gn_files_pool *p, gn_time_us before);
static void start_batches(struct gn_files_pool *p);

static void on_timers_closed(uv_handle_t *handle)
{
    struct gn_files_pool *p = handle->data;
    p->started = false;
    p->closed(p->closed_data);
}

static void on_tick_closed(uv_handle_t *handle)
{
    struct gn_files_pool *p = handle->data;
    uv_close((uv_handle_t *)&p->soon, on_timers_closed);
}

void gn_files_pool_close(struct gn_files_pool *p, void (*closed)(void *data), void *data)
{
    GN_CHECK(p->started && gn_files_pool_is_idle(p));
    close_idle_opens(p, GN_TIME_NEVER);
    GN_CHECK(gn_list_is_empty(&p->opens));
    p->closed = closed;
    p->closed_data = data;
    uv_close((uv_handle_t *)&p->tick, on_tick_closed);
}

void gn_files_pool_free(struct gn_files_pool *p)
{
    if (!p)
        return;
    GN_CHECK(!p->started && p->bufs_used == 0);
    gn_files_buf_trim(p);
    gn_alloc_free(p->env->alloc, p);
}

/* ---- the tick ---- */

static void on_tick_timer(uv_timer_t *timer)
{
    struct gn_files_pool *p = timer->data;
    p->more = false;
    p->owner.tick(p->owner.data, !p->ticking);
}

void gn_files_tick_start(struct gn_files_pool *p)
{
    p->more = true;
    if (p->ticking || p->closing)
        return;
    p->ticking = true;
    (void)uv_timer_start(&p->tick, on_tick_timer, GN_FILES_TICK_MS, GN_FILES_TICK_MS);
}

void gn_files_tick_rest(struct gn_files_pool *p, uint64_t ms)
{
    if (p->more)
        return;
    (void)uv_timer_stop(&p->tick);
    p->ticking = false;
    if (ms > 0)
        (void)uv_timer_start(&p->tick, on_tick_timer, ms, 0);
}

static void on_soon(uv_timer_t *timer)
{
    struct gn_files_pool *p = timer->data;
    start_batches(p);
    p->owner.ended(p->owner.data);
}

void gn_files_begun(struct gn_files_pool *p)
{
    p->alive++;
}

static void wake_soon(struct gn_files_pool *p)
{
    if (!uv_is_active((uv_handle_t *)&p->soon))
        (void)uv_timer_start(&p->soon, on_soon, 0, 0);
}

void gn_files_ended(struct gn_files_pool *p)
{
    GN_CHECK(p->alive > 0);
    p->alive--;
    wake_soon(p);
}

/* ---- jobs ---- */

static void start_work(struct gn_files_work *w);

static void on_work_run(uv_work_t *req)
{
    struct gn_files_work *w = GN_CONTAINER_OF(req, struct gn_files_work, req);
    w->run(w);
}

static void on_work_done(uv_work_t *req, int status)
{
    struct gn_files_work *w = GN_CONTAINER_OF(req, struct gn_files_work, req);
    struct gn_files_pool *p = w->pool;
    (void)status; /* Jobs are never cancelled. */
    GN_CHECK(p->works > 0);
    p->works--;
    if (w->heavy) {
        GN_CHECK(p->heavy > 0);
        p->heavy--;
        struct gn_list_node *next = gn_list_pop_front(&p->heavy_waiting);
        if (next)
            start_work(GN_CONTAINER_OF(next, struct gn_files_work, node));
    }
    w->done(w);
    p->owner.ended(p->owner.data);
}

static void start_work(struct gn_files_work *w)
{
    w->pool->works++;
    if (w->heavy)
        w->pool->heavy++;
    int rc = uv_queue_work(w->pool->env->loop, &w->req, on_work_run, on_work_done);
    GN_CHECK(rc == 0); /* uv_queue_work fails only if its function is NULL. */
}

void gn_files_work(struct gn_files_pool *p, struct gn_files_work *w, void (*run)(struct gn_files_work *),
                   void (*done)(struct gn_files_work *))
{
    w->pool = p;
    w->heavy = false;
    w->run = run;
    w->done = done;
    start_work(w);
}

void gn_files_work_heavy(struct gn_files_pool *p, struct gn_files_work *w, void (*run)(struct gn_files_work *),
                         void (*done)(struct gn_files_work *))
{
    w->pool = p;
    w->heavy = true;
    w->run = run;
    w->done = done;
    if (p->heavy < GN_FILES_HEAVY)
        start_work(w);
    else
        gn_list_push_back(&p->heavy_waiting, &w->node);
}

static void on_batch_run(uv_work_t *req)
{
    struct batch *b = GN_CONTAINER_OF(req, struct batch, req);
    GN_LIST_FOR (n, &b->works) {
        struct gn_files_work *w = GN_CONTAINER_OF(n, struct gn_files_work, node);
        w->held = &b->held;
        w->run(w);
        w->held = NULL;
    }
    gn_blob_folder_release(&b->held);
}

static void on_batch_done(uv_work_t *req, int status)
{
    struct batch *b = GN_CONTAINER_OF(req, struct batch, req);
    struct gn_files_pool *p = b->pool;
    struct gn_list over;
    (void)status; /* Jobs are never cancelled. */
    gn_list_init(&over);
    for (struct gn_list_node *n; (n = gn_list_pop_front(&b->works));)
        gn_list_push_back(&over, n);
    b->busy = false;
    start_batches(p); /* The next batch starts first, so that the thread works while the callbacks run. */
    for (struct gn_list_node *n; (n = gn_list_pop_front(&over));) {
        struct gn_files_work *w = GN_CONTAINER_OF(n, struct gn_files_work, node);
        GN_CHECK(p->works > 0);
        p->works--;
        w->done(w);
    }
    p->owner.ended(p->owner.data);
}

/* Divides the waiting short jobs among the idle batches, and starts those batches. */
static void start_batches(struct gn_files_pool *p)
{
    size_t idle = 0;
    for (unsigned i = 0; i < BATCHES; i++)
        idle += !p->batches[i].busy;
    for (unsigned i = 0; i < BATCHES && p->short_len > 0; i++) {
        struct batch *b = &p->batches[i];
        if (b->busy)
            continue;
        const size_t share = idle > 1U ? (p->short_len + idle - 1U) / idle : p->short_len;
        idle--;
        for (size_t n = 0; n < share && n < BATCH_MAX; n++) {
            struct gn_list_node *w = gn_list_pop_front(&p->short_waiting);
            GN_CHECK(w);
            gn_list_push_back(&b->works, w);
            p->short_len--;
        }
        b->busy = true;
        int rc = uv_queue_work(p->env->loop, &b->req, on_batch_run, on_batch_done);
        GN_CHECK(rc == 0); /* uv_queue_work fails only if its function is NULL. */
    }
}

void gn_files_work_short(struct gn_files_pool *p, struct gn_files_work *w, void (*run)(struct gn_files_work *),
                         void (*done)(struct gn_files_work *))
{
    w->pool = p;
    w->heavy = false;
    w->run = run;
    w->done = done;
    p->works++;
    gn_list_push_back(&p->short_waiting, &w->node);
    p->short_len++;
    wake_soon(p); /* The batch starts after this loop iteration, so that it includes all jobs queued until then. */
}

/* ---- overlay operations ---- */

struct op {
    struct gn_list_node node;
    struct gn_files_pool *pool;
    gn_op_id id;
    gn_host_op_fn fn;
    void *data;
    bool cancelled;
};

static void on_op_event(void *data, const struct gn_op_event *ev)
{
    struct op *op = data;
    struct gn_files_pool *p = op->pool;
    bool over = ev->type == GN_OPEV_DONE;
    if (over)
        gn_list_remove(&op->node);
    op->fn(op->data, ev);
    if (over) {
        gn_alloc_free(p->env->alloc, op);
        gn_files_ended(p);
    }
}

enum gn_err gn_files_op(struct gn_files_pool *p, const struct gn_command *command, gn_host_op_fn fn, void *data)
{
    if (p->closing)
        return GN_E_CLOSED;
    struct op *op = gn_alloc_zeroed(p->env->alloc, 1, sizeof *op);
    if (!op)
        return GN_E_NO_MEMORY;
    *op = (struct op){.pool = p, .fn = fn, .data = data};
    enum gn_err err = gn_host_command(p->env->host, &op->id, command, on_op_event, op);
    if (err) {
        gn_alloc_free(p->env->alloc, op);
        return err;
    }
    gn_list_push_back(&p->ops, &op->node);
    gn_files_begun(p);
    return GN_OK;
}

static struct op *next_op_to_cancel(struct gn_files_pool *p, const void *data)
{
    GN_LIST_FOR (n, &p->ops) {
        struct op *op = GN_CONTAINER_OF(n, struct op, node);
        if (!op->cancelled && (!data || op->data == data))
            return op;
    }
    return NULL;
}

void gn_files_ops_cancel(struct gn_files_pool *p, const void *data)
{
    /* The search restarts after each cancellation, because a cancellation may end any other operation. */
    for (struct op *op; (op = next_op_to_cancel(p, data));) {
        op->cancelled = true;
        gn_host_cancel(p->env->host, op->id);
    }
}

/* ---- buffers ---- */

struct gn_files_buf *gn_files_buf_take(struct gn_files_pool *p)
{
    struct gn_list_node *n = gn_list_pop_front(&p->bufs_free);
    struct gn_files_buf *b = NULL;
    if (n) {
        b = GN_CONTAINER_OF(n, struct gn_files_buf, node);
        GN_CHECK(p->bufs_kept > 0);
        p->bufs_kept--;
        if (p->bufs_idle > p->bufs_kept)
            p->bufs_idle = p->bufs_kept;
    } else {
        b = gn_alloc_zeroed(p->env->alloc, 1, sizeof *b);
        if (!b)
            return NULL;
        /* The buffer is not zeroed, because it is always filled before it is read. */
        b->memory = gn_alloc_resize(p->env->alloc, NULL, GN_FILES_BUF + ALIGNMENT);
        if (!b->memory) {
            gn_alloc_free(p->env->alloc, b);
            return NULL;
        }
        b->data = (uint8_t *)b->memory + (ALIGNMENT - (uintptr_t)b->memory % ALIGNMENT);
    }
    b->len = 0;
    p->bufs_used++;
    return b;
}

void gn_files_buf_give(struct gn_files_pool *p, struct gn_files_buf *b)
{
    if (!b)
        return;
    GN_CHECK(p->bufs_used > 0);
    p->bufs_used--;
    /* The most recently used buffer is reused first, because it may still be in the CPU cache. */
    gn_list_push_front(&p->bufs_free, &b->node);
    p->bufs_kept++;
}

size_t gn_files_bufs_used(const struct gn_files_pool *p)
{
    return p->bufs_used;
}

static void free_bufs(struct gn_files_pool *p, size_t count)
{
    for (struct gn_list_node *n; count > 0 && (n = gn_list_pop_front(&p->bufs_free)); count--) {
        struct gn_files_buf *b = GN_CONTAINER_OF(n, struct gn_files_buf, node);
        gn_alloc_free(p->env->alloc, b->memory);
        gn_alloc_free(p->env->alloc, b);
        p->bufs_kept--;
    }
    p->bufs_idle = p->bufs_kept;
}

void gn_files_buf_trim(struct gn_files_pool *p)
{
    free_bufs(p, p->bufs_kept);
}

void gn_files_buf_trim_idle(struct gn_files_pool *p, gn_time_us now)
{
    if (gn_time_sub(now, p->bufs_looked_at) < BUF_IDLE_FOR)
        return;
    p->bufs_looked_at = now;
    free_bufs(p, p->bufs_idle);
}

/* ---- open files ---- */

struct gn_files_open {
    struct gn_list_node node; /* The node in pool->opens. */
    struct gn_files_pool *pool;
    struct gn_blob *blob; /* The open file, or NULL while it is being opened. */
    struct gn_blob_entry entry;
    enum gn_err err;
    unsigned refs;
    bool opening, stale;
    gn_time_us idle_since;
    struct gn_list waiters;
    struct gn_files_work work;
};

struct gn_blob *gn_files_open_blob(const struct gn_files_open *o)
{
    GN_CHECK(o->blob);
    return o->blob;
}

static void free_open(struct gn_files_open *o)
{
    struct gn_files_pool *p = o->pool;
    GN_CHECK(o->refs == 0 && !o->opening && p->opens_len > 0);
    gn_list_remove(&o->node);
    p->opens_len--;
    gn_blob_close(o->blob);
    gn_alloc_free(p->env->alloc, o);
}

void gn_files_open_put(struct gn_files_open *o)
{
    GN_CHECK(o->refs > 0);
    if (--o->refs > 0 || o->opening)
        return;
    if (o->stale) {
        free_open(o);
        return;
    }
    o->idle_since = gn_os_clock_now();
    gn_list_move_back(&o->pool->opens, &o->node);
    gn_files_tick_start(o->pool);
}

static void run_open_file(struct gn_files_work *w)
{
    struct gn_files_open *o = GN_CONTAINER_OF(w, struct gn_files_open, work);
    o->err = gn_blob_open(&o->blob, w->pool->env->dir, &o->entry);
}

static void notify_waiters(struct gn_files_open *o)
{
    o->refs++; /* This reference keeps a waiter's callback from freeing `o`. */
    for (struct gn_list_node *n; (n = gn_list_pop_front(&o->waiters));) {
        struct gn_files_waiter *w = GN_CONTAINER_OF(n, struct gn_files_waiter, node);
        if (!o->err)
            o->refs++;
        w->ready(w, o->err ? NULL : o, o->err);
    }
    gn_files_open_put(o);
}

static void on_file_opened(struct gn_files_work *w)
{
    struct gn_files_open *o = GN_CONTAINER_OF(w, struct gn_files_open, work);
    const struct gn_files_pool_owner *owner = &o->pool->owner;
    bool lost =
        /* The file or its Merkle tree is modified, damaged or missing. */
        o->err == GN_E_CHANGED || o->err == GN_E_CORRUPT || o->err == GN_E_NOT_FOUND;
    bool current = !o->stale;
    GN_CHECK(o->opening);
    o->opening = false;
    if (o->err)
        o->stale = true; /* find_open skips stale files, so the next request opens the file again. */
    if (lost && current)
        o->err = owner->lost(owner->data, &o->entry.id, o->err);
    notify_waiters(o);
}

/* Closes the least recently used idle file if the limit is reached. Returns false if every open file is in use. */
static bool make_room_for_open(struct gn_files_pool *p)
{
    if (p->opens_len < p->opens_max)
        return true;
    GN_LIST_FOR (n, &p->opens) {
        struct gn_files_open *o = GN_CONTAINER_OF(n, struct gn_files_open, node);
        if (o->refs == 0 && !o->opening) {
            free_open(o);
            return true;
        }
    }
    return false;
}

static struct gn_files_open *find_open(struct gn_files_pool *p, const struct gn_id *id)
{
    GN_LIST_FOR (n, &p->opens) {
        struct gn_files_open *o = GN_CONTAINER_OF(n, struct gn_files_open, node);
        if (!o->stale && gn_id_eq(&o->entry.id, id))
            return o;
    }
    return NULL;
}

bool gn_files_open_find(struct gn_files_pool *p, struct gn_files_open **out, struct gn_files_waiter *w,
                        const struct gn_id *id)
{
    struct gn_files_open *o = find_open(p, id);
    *out = NULL;
    if (!o)
        return false;
    if (o->opening) {
        gn_list_push_back(&o->waiters, &w->node);
        return true;
    }
    o->refs++;
    *out = o;
    return true;
}

enum gn_err gn_files_open_new(struct gn_files_pool *p, struct gn_files_waiter *w, const struct gn_blob_entry *entry)
{
    GN_CHECK(!find_open(p, &entry->id));
    if (!make_room_for_open(p))
        return GN_E_DESCRIPTORS;
    struct gn_files_open *o = gn_alloc_zeroed(p->env->alloc, 1, sizeof *o);
    if (!o)
        return GN_E_NO_MEMORY;
    o->pool = p;
    o->entry = *entry;
    o->opening = true;
    gn_list_init(&o->waiters);
    gn_list_push_back(&o->waiters, &w->node);
    gn_list_push_back(&p->opens, &o->node);
    p->opens_len++;
    gn_files_work(p, &o->work, run_open_file, on_file_opened);
    return GN_OK;
}

void gn_files_open_cancel(struct gn_files_waiter *w)
{
    gn_list_remove(&w->node);
}

void gn_files_open_forget(struct gn_files_pool *p, const struct gn_id *id)
{
    struct gn_files_open *o = find_open(p, id);
    if (!o)
        return;
    o->stale = true;
    if (o->refs == 0 && !o->opening)
        free_open(o);
}

static void close_idle_opens(struct gn_files_pool *p, gn_time_us before)
{
    GN_LIST_FOR_SAFE (n, after, &p->opens) {
        struct gn_files_open *o = GN_CONTAINER_OF(n, struct gn_files_open, node);
        if (o->refs == 0 && !o->opening && o->idle_since <= before)
            free_open(o);
    }
}

bool gn_files_open_tick(struct gn_files_pool *p)
{
    close_idle_opens(p, gn_time_sub(gn_os_clock_now(), OPEN_IDLE_FOR));
    return !gn_list_is_empty(&p->opens);
}
