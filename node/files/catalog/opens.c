/* node/files/catalog/opens.c - opens files on worker threads, and closes the least recently used ones. */
#include "node/files/catalog/opens.h"

#include "base/os_clock.h"

#define OPEN_IDLE_FOR GN_SECONDS(2)

struct gn_files_open {
    struct gn_list_node node; /* The node in opens->list. */
    struct gn_files_opens *opens;
    struct gn_blob *blob; /* The open file, or NULL while it is being opened. */
    struct gn_blob_entry entry;
    enum gn_err err;
    unsigned refs;
    bool opening, stale;
    gn_time_us idle_since;
    struct gn_list waiters;
    struct gn_job work;
};

struct gn_blob *gn_files_open_blob(const struct gn_files_open *o)
{
    GN_CHECK(o->blob);
    return o->blob;
}

static void free_open(struct gn_files_open *o)
{
    struct gn_files_opens *p = o->opens;
    GN_CHECK(o->refs == 0 && !o->opening && p->len > 0);
    gn_list_remove(&o->node);
    p->len--;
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
    gn_list_move_back(&o->opens->list, &o->node);
    gn_files_tick_start(o->opens->env);
}

static void run_open_file(struct gn_job *w)
{
    struct gn_files_open *o = GN_CONTAINER_OF(w, struct gn_files_open, work);
    o->err = gn_blob_open(&o->blob, o->opens->env->dir, &o->entry);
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

static void on_file_opened(struct gn_job *w)
{
    struct gn_files_open *o = GN_CONTAINER_OF(w, struct gn_files_open, work);
    const struct gn_files_opens *p = o->opens;
    bool lost =
        /* The file or its Merkle tree is modified, damaged or missing. */
        o->err == GN_E_CHANGED || o->err == GN_E_CORRUPT || o->err == GN_E_NOT_FOUND;
    bool current = !o->stale;
    GN_CHECK(o->opening);
    o->opening = false;
    if (o->err)
        o->stale = true; /* find_open skips stale files, so the next request opens the file again. */
    if (lost && current)
        o->err = p->lost(p->data, &o->entry.id, o->err);
    notify_waiters(o);
}

/* Closes the least recently used idle file if the limit is reached. Returns false if every open file is in use. */
static bool make_room_for_open(struct gn_files_opens *p)
{
    if (p->len < p->max)
        return true;
    GN_LIST_FOR (n, &p->list) {
        struct gn_files_open *o = GN_CONTAINER_OF(n, struct gn_files_open, node);
        if (o->refs == 0 && !o->opening) {
            free_open(o);
            return true;
        }
    }
    return false;
}

static struct gn_files_open *find_open(struct gn_files_opens *p, const struct gn_id *id)
{
    GN_LIST_FOR (n, &p->list) {
        struct gn_files_open *o = GN_CONTAINER_OF(n, struct gn_files_open, node);
        if (!o->stale && gn_id_eq(&o->entry.id, id))
            return o;
    }
    return NULL;
}

bool gn_files_open_find(struct gn_files_opens *p, struct gn_files_open **out, struct gn_files_waiter *w,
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

enum gn_err gn_files_open_new(struct gn_files_opens *p, struct gn_files_waiter *w, const struct gn_blob_entry *entry)
{
    GN_CHECK(!find_open(p, &entry->id));
    if (!make_room_for_open(p))
        return GN_E_DESCRIPTORS;
    struct gn_files_open *o = gn_alloc_zeroed(p->env->alloc, 1, sizeof *o);
    if (!o)
        return GN_E_NO_MEMORY;
    o->opens = p;
    o->entry = *entry;
    o->opening = true;
    gn_list_init(&o->waiters);
    gn_list_push_back(&o->waiters, &w->node);
    gn_list_push_back(&p->list, &o->node);
    p->len++;
    gn_job_start(&o->work, p->env->group, GN_JOB_NORMAL, run_open_file, on_file_opened);
    return GN_OK;
}

void gn_files_open_cancel(struct gn_files_waiter *w)
{
    gn_list_remove(&w->node);
}

void gn_files_open_forget(struct gn_files_opens *p, const struct gn_id *id)
{
    struct gn_files_open *o = find_open(p, id);
    if (!o)
        return;
    o->stale = true;
    if (o->refs == 0 && !o->opening)
        free_open(o);
}

static void close_idle_opens(struct gn_files_opens *p, gn_time_us before)
{
    GN_LIST_FOR_SAFE (n, after, &p->list) {
        struct gn_files_open *o = GN_CONTAINER_OF(n, struct gn_files_open, node);
        if (o->refs == 0 && !o->opening && o->idle_since <= before)
            free_open(o);
    }
}

bool gn_files_open_tick(struct gn_files_opens *p)
{
    close_idle_opens(p, gn_time_sub(gn_os_clock_now(), OPEN_IDLE_FOR));
    return !gn_list_is_empty(&p->list);
}

void gn_files_opens_fini(struct gn_files_opens *p)
{
    close_idle_opens(p, GN_TIME_NEVER);
    GN_CHECK(p->len == 0);
}
