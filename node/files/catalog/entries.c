/* node/files/catalog/entries.c - builds one page of a folder's entries from its manifest. */
#include "node/files/catalog/entries.h"

#include "base/check.h"
#include "base/os_clock.h"
#include "node/files/selection.h"
#include "node/limits/memory.h"

/* A page ends early when its paths exceed this size, so that a client can buffer the response. */
#define PAGE_PATH_BYTES ((size_t)2 * 1024U * 1024U)
/* Many clients never request the next page, so few cursors are kept, and only briefly. */
#define CURSORS_MAX 2U
#define CURSOR_LIFETIME GN_SECONDS(5)
#define CURSOR_MEMORY_SHARE 8U /* A manifest is not kept if it exceeds the memory limit divided by this number. */

/* A position among the selected entries of a folder. The folder's id is a hash of its manifest, so a cursor cannot
 * become outdated. A cursor belongs either to one page or to the list of kept cursors. */
struct cursor {
    struct gn_list_node node;
    gn_time_us expires_at;
    struct gn_id root;
    uint64_t offset; /* The number of entries that `selection` has handed out. */
    uint8_t *bytes;  /* NULL until the manifest has been read. */
    struct gn_manifest manifest;
    struct gn_files_selection selection;
    char only[];
};

struct page {
    struct gn_job work;
    struct gn_files_entries *entries;
    struct gn_api_call *call;
    struct cursor *cursor;
    uint64_t offset, limit;
    struct gn_api_entry *items;
    size_t len;
    enum gn_err err;
    bool unrestricted_only; /* Restricted files are reported as missing. */
};

/* ---- cursors ---- */

static void free_cursor(struct gn_files_entries *all, struct cursor *c)
{
    gn_list_remove(&c->node);
    gn_files_selection_fini(&c->selection);
    gn_alloc_free(all->env->alloc, c->bytes);
    gn_alloc_free(all->env->alloc, c);
}

/* Gives the kept cursor at which the request starts, or else a new cursor. Returns NULL if memory has run out. */
static struct cursor *take_cursor(struct gn_files_entries *all, const struct gn_api_entries_request *req)
{
    GN_LIST_EACH (struct cursor, kept, node, &all->cursors) {
        if (gn_id_eq(&kept->root, &req->root) && kept->offset == req->offset &&
            gn_slice_eq(gn_slice_str(kept->only), req->only)) {
            gn_list_remove(&kept->node);
            return kept;
        }
    }
    struct cursor *c = gn_alloc_zeroed(all->env->alloc, 1, sizeof *c + req->only.len + 1U);
    if (!c)
        return NULL;
    c->root = req->root;
    if (req->only.len > 0)
        memcpy(c->only, req->only.data, req->only.len);
    return c;
}

/* Frees the oldest cursors, until at most `len` are left and none of them has expired at `now`. */
static void trim_cursors(struct gn_files_entries *all, size_t len, gn_time_us now)
{
    size_t kept = 0;
    GN_LIST_FOR_SAFE (n, after, &all->cursors) {
        struct cursor *c = GN_CONTAINER_OF(n, struct cursor, node);
        if (++kept > len || c->expires_at <= now)
            free_cursor(all, c);
    }
}

/* Takes `c`, and keeps it for the next page if the memory limit allows that. */
static void keep_cursor(struct gn_files_entries *all, struct cursor *c)
{
    const gn_time_us now = gn_os_clock_now();
    const uint64_t memory = gn_memory_limit_of(all->env->alloc);
    if (memory > 0 && c->manifest.bytes.len > memory / CURSOR_MEMORY_SHARE) {
        free_cursor(all, c);
        return;
    }
    c->expires_at = now + CURSOR_LIFETIME;
    gn_list_push_front(&all->cursors, &c->node);
    trim_cursors(all, CURSORS_MAX, now);
    gn_files_tick_start(all->env);
}

static enum gn_err open_cursor(const struct gn_files_entries *all, struct cursor *c)
{
    const enum gn_err err = gn_files_manifest_read(all->catalog, &c->bytes, &c->manifest, &c->root);
    return err ? err
               : gn_files_selection_init(&c->selection, all->env->alloc, &c->manifest, c->only[0] ? c->only : NULL);
}

/* ---- pages ---- */

static void describe_entry(struct gn_api_entry *out, const struct gn_manifest_entry *e)
{
    *out = (struct gn_api_entry){
        .path = e->path, .kind = e->type == GN_MANIFEST_SYMLINK ? "symlink" : "folder", .target = e->target};
    if (!gn_manifest_is_file(e))
        return;
    out->kind = e->type == GN_MANIFEST_PROGRAM ? "executable" : "file";
    out->size = e->length;
    gn_files_member_id(&out->id, e);
}

static void run_read_page(struct gn_job *w)
{
    struct page *p = GN_CONTAINER_OF(w, struct page, work);
    struct cursor *c = p->cursor;
    struct gn_manifest_entry e;
    size_t end = 0, path_bytes = 0;
    GN_CHECK(c->offset <= p->offset);
    p->err = c->bytes ? GN_OK : open_cursor(p->entries, c);
    if (!p->err && !(p->items = gn_alloc_zeroed(p->entries->env->alloc, (size_t)p->limit, sizeof *p->items)))
        p->err = GN_E_NO_MEMORY;
    while (!p->err && p->len < p->limit && path_bytes < PAGE_PATH_BYTES &&
           gn_files_selection_next(&c->selection, &e, &end)) {
        if (c->offset++ < p->offset)
            continue;
        describe_entry(&p->items[p->len++], &e);
        path_bytes += e.path.len;
    }
}

static void on_page_read(struct gn_job *w)
{
    struct page *p = GN_CONTAINER_OF(w, struct page, work);
    struct gn_files_entries *all = p->entries;
    struct cursor *c = p->cursor;
    for (size_t i = 0; i < p->len; i++) {
        const struct gn_files_item *item = gn_files_item_get(all->catalog, &p->items[i].id);
        p->items[i].local = item && !item->lost && !(p->unrestricted_only && (item->flags & GN_BLOB_RESTRICTED));
    }
    const bool has_more = !p->err && c->offset < c->selection.count;
    const struct gn_api_entries out = {.items = p->items,
                                       .len = p->len,
                                       .count = c->selection.count,
                                       .size = c->selection.total,
                                       .next = has_more ? c->offset : 0};
    if (p->err)
        gn_api_fail(p->call, p->err, c->selection.problem[0] ? c->selection.problem : NULL);
    else
        gn_api_done(p->call, &out);
    if (has_more)
        keep_cursor(all, c);
    else
        free_cursor(all, c);
    gn_alloc_free(all->env->alloc, p->items);
    gn_alloc_free(all->env->alloc, p);
}

static void start_page(struct gn_files_entries *all, struct gn_api_call *call, const struct gn_api_entries_request *req)
{
    struct page *p = gn_alloc_zeroed(all->env->alloc, 1, sizeof *p);
    struct cursor *cursor = p ? take_cursor(all, req) : NULL;
    if (!cursor) {
        gn_alloc_free(all->env->alloc, p);
        gn_api_fail(call, GN_E_NO_MEMORY, NULL);
        return;
    }
    *p = (struct page){.entries = all,
                       .call = call,
                       .cursor = cursor,
                       .offset = req->offset,
                       .limit = req->limit,
                       .unrestricted_only = req->unrestricted_only};
    gn_job_start(&p->work, all->env->group, GN_JOB_HEAVY, run_read_page, on_page_read);
}

void gn_files_entries_list(struct gn_files_entries *all, struct gn_api_call *call,
                           const struct gn_api_entries_request *req)
{
    /* Each page repeats these checks, because a kept cursor outlives the removal or restriction of its folder. */
    const struct gn_files_item *item = gn_files_item_get(all->catalog, &req->root);
    if (gn_files_catalog_is_closing(all->catalog))
        gn_api_fail(call, GN_E_CLOSED, NULL);
    else if (req->limit == 0 || req->limit > GN_API_ENTRIES_MAX)
        gn_api_fail(call, GN_E_INVALID, "invalid query parameter \"limit\": expected a number from 1 to 10000");
    else if (req->only.len > 0 && memchr(req->only.data, '\0', req->only.len))
        gn_api_fail(call, GN_E_INVALID, "invalid query parameter \"only\": expected patterns without NUL bytes");
    else if (req->unrestricted_only && (!item || (item->flags & GN_BLOB_RESTRICTED)))
        gn_api_fail(call, GN_E_NOT_FOUND, "this node has no unrestricted folder with this id");
    else if (!item)
        gn_api_fail(call, GN_E_NOT_FOUND,
                    "this node has no folder with this id. Start a transfer with \"list\" to fetch its entries");
    else if (!(item->flags & GN_BLOB_MANIFEST))
        gn_api_fail(call, GN_E_INVALID, "this id names a single file, and not a folder");
    else
        start_page(all, call, req);
}

/* ---- life cycle ---- */

void gn_files_entries_init(struct gn_files_entries *all, const struct gn_files_env *env,
                           struct gn_files_catalog *catalog)
{
    *all = (struct gn_files_entries){.env = env, .catalog = catalog};
    gn_list_init(&all->cursors);
}

bool gn_files_entries_tick(struct gn_files_entries *all, gn_time_us now)
{
    trim_cursors(all, CURSORS_MAX, now);
    return !gn_list_is_empty(&all->cursors);
}

void gn_files_entries_fini(struct gn_files_entries *all)
{
    trim_cursors(all, 0, 0);
}
