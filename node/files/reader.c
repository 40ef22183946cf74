/* node/files/reader.c - the table of files that clients of the control API have open. */
#include "node/files/reader.h"

#include "base/check.h"
#include "base/os_clock.h"

#define READERS_MAX 64U
#define OPEN_TIMEOUT \
    GN_SECONDS(20) /* Maximum time that an open call waits while a modified file is verified again. \
                    */

struct gn_files_reader {
    const struct gn_files_env *env;
    struct gn_files_pool *pool;
    struct gn_files_catalog *catalog;
    struct gn_list readers;
    uint64_t next_handle;
    bool closing;
};

struct reader {
    struct gn_list_node node;
    struct gn_files_reader *all;
    uint64_t handle;
    struct gn_id id;
    struct gn_files_waiter waiter;
    struct gn_files_open *open;
    struct gn_api_call *call; /* The open or read call that is in progress, or NULL. */
    struct gn_files_work work;
    struct gn_files_buf *buf;
    uint64_t offset;
    enum gn_err err;
    bool closed; /* The client has closed the reader, which is freed when its last job has finished. */
    bool waits;  /* True if the open call is waiting for a changed file to be verified. */
    gn_time_us requested_at, tried_at;
};

static struct reader *find_reader(struct gn_files_reader *all, uint64_t handle)
{
    GN_LIST_FOR (n, &all->readers) {
        struct reader *r = GN_CONTAINER_OF(n, struct reader, node);
        if (r->handle == handle && !r->closed)
            return r;
    }
    return NULL;
}

static void free_reader(struct reader *r)
{
    struct gn_files_reader *all = r->all;
    gn_list_remove(&r->node);
    if (r->open)
        gn_files_open_put(r->open);
    gn_files_buf_give(all->pool, r->buf);
    gn_alloc_free(all->env->alloc, r);
    gn_files_ended(all->pool);
}

/* Finishes the open call, or lets the call wait if the file's content is being searched for. */
static void end_open(struct reader *r, struct gn_files_open *o, enum gn_err err)
{
    struct gn_api_call *call = r->call;
    const struct gn_files_item *item = gn_files_item_get(r->all->catalog, &r->id);
    GN_CHECK(call && !r->open);
    if (err == GN_E_FULL && gn_os_clock_now() - r->requested_at < OPEN_TIMEOUT) {
        r->waits = true;
        return;
    }
    r->call = NULL;
    r->open = o;
    if (!err && !item)
        err = GN_E_NOT_FOUND;
    if (err) {
        free_reader(r);
        gn_api_fail(call, err,
                    err == GN_E_NOT_FOUND ? "this node has no file with this id"
                    : err == GN_E_FULL    ? "the file was modified and is being verified again. Try again in a moment"
                                          : NULL);
        return;
    }
    gn_files_item_served(r->all->catalog, &r->id, 0); /* This call updates the item's time of last use. */
    struct gn_api_open_file out = {.handle = r->handle,
                                   .size = item->length,
                                   .name = item->name,
                                   .kind = item->flags & GN_BLOB_MANIFEST ? "folder" : "file"};
    gn_api_done(call, &out);
}

static void on_file_open(struct gn_files_waiter *w, struct gn_files_open *o, enum gn_err err)
{
    end_open(GN_CONTAINER_OF(w, struct reader, waiter), o, err);
}

static void open_for_reader(struct reader *r)
{
    struct gn_files_open *o = NULL;
    enum gn_err err = gn_files_item_open(r->all->catalog, &o, &r->waiter, &r->id);
    if (err || o)
        end_open(r, o, err);
}

void gn_files_reader_open(struct gn_files_reader *all, struct gn_api_call *call, const struct gn_id *root)
{
    size_t n = 0;
    GN_LIST_FOR (at, &all->readers)
        n++;
    struct reader *r = n < READERS_MAX && !all->closing ? gn_alloc_zeroed(all->env->alloc, 1, sizeof *r) : NULL;
    if (!r) {
        gn_api_fail(call, all->closing ? GN_E_CLOSED : GN_E_FULL,
                    all->closing ? NULL
                                 : "too many open files: at most 64 can be read through the API at the same time");
        return;
    }
    r->all = all;
    r->handle = all->next_handle++;
    r->id = *root;
    r->call = call;
    r->waiter.ready = on_file_open;
    r->requested_at = gn_os_clock_now();
    gn_list_push_back(&all->readers, &r->node);
    gn_files_begun(all->pool);
    open_for_reader(r);
}

/* Returns a waiting reader that has not been retried at the time `now`. It searches from the start of the list each
 * time, because a retry can free any reader. */
static struct reader *next_waiting(const struct gn_files_reader *all, gn_time_us now)
{
    GN_LIST_FOR (n, &all->readers) {
        struct reader *r = GN_CONTAINER_OF(n, struct reader, node);
        if (r->waits && r->tried_at != now)
            return r;
    }
    return NULL;
}

bool gn_files_reader_tick(struct gn_files_reader *all)
{
    const gn_time_us now = gn_os_clock_now();
    for (struct reader *r; (r = next_waiting(all, now));) {
        r->waits = false;
        r->tried_at = now;
        open_for_reader(r);
    }
    return !gn_list_is_empty(&all->readers);
}

static void run_read_some(struct gn_files_work *w)
{
    struct reader *r = GN_CONTAINER_OF(w, struct reader, work);
    r->err = gn_blob_read(gn_files_open_blob(r->open), r->buf->data, r->offset, r->buf->len);
}

static void on_some_read(struct gn_files_work *w)
{
    struct reader *r = GN_CONTAINER_OF(w, struct reader, work);
    struct gn_files_reader *all = r->all;
    struct gn_api_call *call = r->call;
    struct gn_files_buf *buf = r->buf;
    enum gn_err err = r->err;
    r->call = NULL;
    r->buf = NULL;
    if (err == GN_E_CHANGED)
        (void)gn_files_item_changed(all->catalog, &r->id, err);
    if (r->closed)
        free_reader(r);
    if (err) {
        gn_api_fail(call, err, err == GN_E_CHANGED ? "the file was modified while it was being read" : NULL);
    } else {
        struct gn_slice out = gn_slice_of(buf->data, buf->len);
        gn_api_done(call, &out);
    }
    gn_files_buf_give(all->pool, buf);
}

void gn_files_reader_read(struct gn_files_reader *all, struct gn_api_call *call, const struct gn_api_read *req)
{
    struct reader *r = find_reader(all, req->handle);
    if (!r || r->call || req->len == 0 || req->len > GN_FILES_BUF) {
        gn_api_fail(call, r ? GN_E_INVALID : GN_E_NOT_FOUND, NULL);
        return;
    }
    r->buf = gn_files_buf_take(all->pool);
    if (!r->buf) {
        gn_api_fail(call, GN_E_NO_MEMORY, NULL);
        return;
    }
    r->buf->len = req->len;
    r->offset = req->offset;
    r->call = call;
    gn_files_work(all->pool, &r->work, run_read_some, on_some_read);
}

void gn_files_reader_end(struct gn_files_reader *all, uint64_t handle)
{
    struct reader *r = find_reader(all, handle);
    if (!r)
        return;
    r->closed = true;
    if (!r->call)
        free_reader(r);
}

void gn_files_reader_close(struct gn_files_reader *all)
{
    all->closing = true;
    (void)gn_files_reader_tick(all); /* This tick finishes the open calls that are waiting. */
    GN_LIST_FOR_SAFE (n, after, &all->readers) {
        struct reader *r = GN_CONTAINER_OF(n, struct reader, node);
        r->closed = true;
        if (!r->call)
            free_reader(r);
    }
}

/* ---- life cycle ---- */

enum gn_err gn_files_reader_new(struct gn_files_reader **out, const struct gn_files_env *env,
                                struct gn_files_pool *pool, struct gn_files_catalog *catalog)
{
    struct gn_files_reader *all = gn_alloc_zeroed(env->alloc, 1, sizeof *all);
    *out = all;
    if (!all)
        return GN_E_NO_MEMORY;
    *all = (struct gn_files_reader){.env = env, .pool = pool, .catalog = catalog, .next_handle = 1};
    gn_list_init(&all->readers);
    return GN_OK;
}

void gn_files_reader_free(struct gn_files_reader *all)
{
    if (!all)
        return;
    GN_CHECK(gn_list_is_empty(&all->readers));
    gn_alloc_free(all->env->alloc, all);
}
