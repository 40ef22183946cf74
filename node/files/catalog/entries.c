/* node/files/catalog/entries.c - builds one page of a folder's entries from its manifest. */
#include "node/files/catalog/entries.h"

#include "node/files/selection.h"

/* A page ends early when its paths exceed this size, so that a client can buffer the response. */
#define PAGE_PATH_BYTES ((size_t)2 * 1024U * 1024U)

struct page {
    struct gn_job work;
    const struct gn_alloc *alloc;
    struct gn_files_catalog *catalog;
    struct gn_api_call *call;
    struct gn_id root;
    uint64_t offset, limit;
    uint8_t *bytes;
    struct gn_manifest manifest;
    struct gn_files_selection selection;
    struct gn_api_entry *items;
    size_t len;
    enum gn_err err;
    bool unrestricted_only; /* Restricted files are reported as missing. */
    char only[];
};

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
    struct gn_manifest_entry e;
    size_t end = 0, path_bytes = 0;
    p->err = gn_files_manifest_read(p->catalog, &p->bytes, &p->manifest, &p->root);
    if (!p->err)
        p->err = gn_files_selection_init(&p->selection, p->alloc, &p->manifest, p->only[0] ? p->only : NULL);
    if (!p->err && !(p->items = gn_alloc_zeroed(p->alloc, (size_t)p->limit, sizeof *p->items)))
        p->err = GN_E_NO_MEMORY;
    for (uint64_t i = 0; !p->err && p->len < p->limit && path_bytes < PAGE_PATH_BYTES; i++) {
        if (!gn_files_selection_next(&p->selection, &e, &end))
            return;
        if (i < p->offset)
            continue;
        describe_entry(&p->items[p->len++], &e);
        path_bytes += e.path.len;
    }
}

static void on_page_read(struct gn_job *w)
{
    struct page *p = GN_CONTAINER_OF(w, struct page, work);
    for (size_t i = 0; i < p->len; i++) {
        const struct gn_files_item *item = gn_files_item_get(p->catalog, &p->items[i].id);
        p->items[i].local = item && !item->lost && !(p->unrestricted_only && (item->flags & GN_BLOB_RESTRICTED));
    }
    const uint64_t next = p->offset + p->len;
    const struct gn_api_entries out = {.items = p->items,
                                       .len = p->len,
                                       .count = p->selection.count,
                                       .size = p->selection.total,
                                       .next = next < p->selection.count ? next : 0};
    if (p->err)
        gn_api_fail(p->call, p->err, p->selection.problem[0] ? p->selection.problem : NULL);
    else
        gn_api_done(p->call, &out);
    gn_files_selection_fini(&p->selection);
    gn_alloc_free(p->alloc, p->items);
    gn_alloc_free(p->alloc, p->bytes);
    gn_alloc_free(p->alloc, p);
}

void gn_files_entries_list(const struct gn_files_env *env, struct gn_files_catalog *catalog, struct gn_api_call *call,
                           const struct gn_api_entries_request *req)
{
    const struct gn_files_item *item = gn_files_item_get(catalog, &req->root);
    struct page *p = NULL;
    if (gn_files_catalog_is_closing(catalog))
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
    else if (!(p = gn_alloc_zeroed(env->alloc, 1, sizeof *p + req->only.len + 1U)))
        gn_api_fail(call, GN_E_NO_MEMORY, NULL);
    if (!p)
        return;
    p->alloc = env->alloc;
    p->catalog = catalog;
    p->call = call;
    p->root = req->root;
    p->offset = req->offset;
    p->limit = req->limit;
    p->unrestricted_only = req->unrestricted_only;
    if (req->only.len > 0)
        memcpy(p->only, req->only.data, req->only.len);
    gn_job_start(&p->work, env->group, GN_JOB_HEAVY, run_read_page, on_page_read);
}
