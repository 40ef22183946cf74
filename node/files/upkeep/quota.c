#include "node/files/upkeep/quota.h"

#include <string.h>

#include "base/check.h"
#include "base/units.h"
#include "node/limits/limits.h"

#define CHECK_INTERVAL GN_MS(500)
#define AGAIN_AFTER GN_MINUTES(1) /* Pause after a clean-up that could not free enough space. */

struct gn_files_quota {
    const struct gn_files_env *env;
    struct gn_files_catalog *catalog;
    struct gn_files_eviction *eviction;
    struct gn_files_download *download;
    struct gn_files_clean clean; /* The automatic clean-up that runs when the 'fetched' limit is exceeded. */
    bool cleaning;
    gn_time_us check_at;
    gn_time_us now;
};

/* ---- enforcing the limit ---- */

static uint64_t fetched_limit(const struct gn_files_quota *q)
{
    const uint64_t limit = q->env->limits ? gn_limits_value(q->env->limits, GN_LIMIT_FETCHED) : 0;
    return limit > 0 ? limit : UINT64_MAX;
}

static void on_quota_cleaned(struct gn_files_clean *c, enum gn_err err)
{
    struct gn_files_quota *q = GN_CONTAINER_OF(c, struct gn_files_quota, clean);
    q->cleaning = false;
    /* After one waiting transfer is refused, the next transfer is checked immediately because it may fit. */
    if (err == GN_E_QUOTA)
        q->check_at = gn_files_download_refuse(q->download) ? 0 : q->now + AGAIN_AFTER;
}

void gn_files_quota_tick(struct gn_files_quota *q, gn_time_us now)
{
    const uint64_t limit = fetched_limit(q);
    q->now = now;
    gn_files_download_admit(q->download);
    if (limit == UINT64_MAX || q->cleaning || now < q->check_at)
        return;
    q->check_at = now + CHECK_INTERVAL;
    const uint64_t coming = gn_files_download_incoming_bytes(q->download);
    if (gn_files_cached_bytes(q->catalog) + coming <= limit)
        return;
    gn_limits_bind(q->env->limits, GN_LIMIT_FETCHED);
    q->clean = (struct gn_files_clean){.max_bytes = coming < limit ? limit - coming : 0, .done = on_quota_cleaned};
    q->cleaning = true;
    gn_files_eviction_start(q->eviction, &q->clean);
}

/* ---- clean-ups that the user requests ---- */

struct candidate {
    struct gn_id id;
    uint64_t size;
    char *name;
};

struct candidate_list {
    struct candidate *items;
    size_t len;
};

struct request {
    struct gn_files_clean clean;
    struct gn_files_quota *quota;
    struct gn_api_call *call;
    struct candidate_list lists[2]; /* The evicted items, and the items that were kept because no peer has them. */
};

static void free_request(struct request *a)
{
    const struct gn_alloc *alloc = a->quota->env->alloc;
    for (size_t i = 0; i < GN_ARRAY_LEN(a->lists); i++) {
        for (size_t j = 0; j < a->lists[i].len; j++)
            gn_alloc_free(alloc, a->lists[i].items[j].name);
        gn_alloc_free(alloc, a->lists[i].items);
    }
    gn_alloc_free(alloc, a);
}

static void add_candidate(const struct request *a, struct candidate_list *list, const struct gn_id *id, uint64_t size,
                          const char *name)
{
    struct candidate *items = gn_alloc_resize(a->quota->env->alloc, list->items, (list->len + 1U) * sizeof *items);
    if (!items)
        return; /* If memory has run out, the item is omitted from the response. */
    list->items = items;
    items[list->len++] = (struct candidate){.id = *id, .size = size, .name = gn_files_text(a->quota->env, name)};
}

static void on_decided(struct gn_files_clean *c, const struct gn_files_item *item, enum gn_files_eviction_result result)
{
    struct request *a = GN_CONTAINER_OF(c, struct request, clean);
    add_candidate(a, &a->lists[result == GN_FILES_ONLY_HERE], &item->id, item->total, item->name);
}

static void remove_leftovers(struct request *a)
{
    struct gn_blob_state *all = NULL;
    const size_t len = gn_files_download_leftovers(a->quota->download, &all);
    for (size_t i = 0; i < len; i++) {
        add_candidate(a, &a->lists[0], &all[i].id, all[i].length, gn_blob_folder_name(all[i].target));
        if (!a->clean.dry)
            gn_blob_part_forget(a->quota->env->dir, &all[i].id);
    }
    gn_alloc_free(a->quota->env->alloc, all);
}

static struct gn_api_file *files_of_list(const struct request *a, const struct candidate_list *list)
{
    struct gn_api_file *out = gn_alloc_zeroed(a->quota->env->alloc, list->len + 1U, sizeof *out);
    for (size_t i = 0; out && i < list->len; i++)
        out[i] = (struct gn_api_file){.root = list->items[i].id,
                                      .name = list->items[i].name ? list->items[i].name : "",
                                      .size = list->items[i].size};
    return out;
}

static void on_request_cleaned(struct gn_files_clean *c, enum gn_err err)
{
    struct request *a = GN_CONTAINER_OF(c, struct request, clean);
    const struct gn_alloc *alloc = a->quota->env->alloc;
    struct gn_api_file *removed = files_of_list(a, &a->lists[0]), *alone = files_of_list(a, &a->lists[1]);
    const struct gn_api_cleaned out = {
        .removed = {removed, a->lists[0].len}, .only_here = {alone, a->lists[1].len}, .enough = err == GN_OK};
    if (!removed || !alone)
        err = GN_E_NO_MEMORY;
    if (err && err != GN_E_QUOTA)
        gn_api_fail(a->call, err, NULL);
    else
        gn_api_done(a->call, &out);
    gn_alloc_free(alloc, removed);
    gn_alloc_free(alloc, alone);
    free_request(a);
}

static void on_clean_cancel(struct gn_api_call *call)
{
    struct request *a = call->work;
    gn_files_eviction_cancel(a->quota->eviction, &a->clean);
    free_request(a);
    gn_api_fail(call, GN_E_CANCELLED, NULL);
}

void gn_files_quota_clean(struct gn_files_quota *q, struct gn_api_call *call, const struct gn_api_clean *req)
{
    uint64_t max_bytes = fetched_limit(q);
    if (req->keep && gn_units_parse_size(&max_bytes, req->keep, strlen(req->keep))) {
        gn_api_fail(call, GN_E_INVALID, "field \"keep\" must be a size such as 5GB");
        return;
    }
    struct request *a = gn_alloc_zeroed(q->env->alloc, 1, sizeof *a);
    if (!a) {
        gn_api_fail(call, GN_E_NO_MEMORY, NULL);
        return;
    }
    a->quota = q;
    a->call = call;
    a->clean = (struct gn_files_clean){.max_bytes = max_bytes,
                                       .dry = req->dry_run,
                                       .force = req->force,
                                       .decided = on_decided,
                                       .done = on_request_cleaned};
    remove_leftovers(a);
    call->work = a;
    call->cancel = on_clean_cancel;
    gn_files_eviction_start(q->eviction, &a->clean);
}

/* ---- life cycle ---- */

enum gn_err gn_files_quota_new(struct gn_files_quota **out, const struct gn_files_env *env,
                               struct gn_files_catalog *catalog, struct gn_files_eviction *eviction,
                               struct gn_files_download *download)
{
    struct gn_files_quota *q = gn_alloc_zeroed(env->alloc, 1, sizeof *q);
    *out = q;
    if (!q)
        return GN_E_NO_MEMORY;
    q->env = env;
    q->catalog = catalog;
    q->eviction = eviction;
    q->download = download;
    return GN_OK;
}

void gn_files_quota_free(struct gn_files_quota *q)
{
    if (q)
        gn_alloc_free(q->env->alloc, q);
}
