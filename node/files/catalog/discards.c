/* node/files/catalog/discards.c - the queue of deletions, the claims that delay them, and the search for orphans. */
#include "node/files/catalog/discards.h"

#include "base/check.h"
#include "base/map.h"
#include "base/os_clock.h"

#define DELETE_SLICE GN_MS(10) /* Time that each tick may spend on deleting files. */
#define DELETE_LAST_SLICE GN_MS(300)

struct discard {
    struct gn_list_node node;
    struct gn_id id;
    uint32_t flags;
};

struct gn_files_discards {
    const struct gn_files_env *env;
    struct gn_list queue; /* Removed content whose files wait to be deleted from the disk. */
    struct gn_list claims;
    bool closing;
    gn_files_need_fn need;
    void *need_data;
};

/* ---- claims ---- */

void gn_files_discards_claim(struct gn_files_discards *all, struct gn_files_claim *claim, enum gn_files_claim_type type,
                             const struct gn_id *id)
{
    gn_list_remove(&claim->node);
    claim->type = type;
    claim->id = id ? *id : (struct gn_id){{0}};
    gn_list_push_back(&all->claims, &claim->node);
}

void gn_files_claim_drop(struct gn_files_claim *claim)
{
    gn_list_remove(&claim->node);
}

/* Returns true while a share or an upload is running. Its content ids are not known yet, so nothing may be deleted. */
static bool is_hashing(const struct gn_files_discards *all)
{
    GN_LIST_FOR (n, &all->claims) {
        if (GN_CONTAINER_OF(n, struct gn_files_claim, node)->type != GN_FILES_CLAIM_FETCH)
            return true;
    }
    return false;
}

bool gn_files_discards_is_claimed(const struct gn_files_discards *all, enum gn_files_claim_type type,
                                  const struct gn_id *id)
{
    GN_LIST_FOR (n, &all->claims) {
        const struct gn_files_claim *claim = GN_CONTAINER_OF(n, struct gn_files_claim, node);
        if (claim->type == type && gn_id_eq(&claim->id, id))
            return true;
    }
    return false;
}

/* ---- deletions ---- */

static void delete_content(struct gn_files_discards *all, const struct gn_id *id, uint32_t flags)
{
    const enum gn_files_need need = all->need(all->need_data, id);
    struct gn_blob_entry entry = {.id = *id, .flags = flags};
    if (need == GN_FILES_NEED_NOTHING)
        gn_blob_forget(all->env->dir, &entry);
    /* The content has been shared again from a different path, so delete only its copy in the data folder. */
    else if (need == GN_FILES_NEED_TREE)
        gn_blob_forget_copy(all->env->dir, &entry);
}

void gn_files_discards_add(struct gn_files_discards *all, const struct gn_id *id, uint32_t flags)
{
    struct discard *d = gn_alloc_zeroed(all->env->alloc, 1, sizeof *d);
    if (!d) {
        /* Memory ran out, so delete the files immediately instead of queuing them. A running job may then have to be
         * repeated. */
        delete_content(all, id, flags);
        return;
    }
    d->id = *id;
    d->flags = flags;
    gn_list_push_back(&all->queue, &d->node);
    gn_files_tick_start(all->env);
}

static void delete_discards(struct gn_files_discards *all, gn_time_us slice)
{
    const gn_time_us until = gn_os_clock_now() + slice;
    if (is_hashing(all))
        return;
    GN_LIST_FOR_SAFE (n, after, &all->queue) {
        if (gn_os_clock_now() >= until)
            return;
        struct discard *d = GN_CONTAINER_OF(n, struct discard, node);
        if (gn_files_discards_is_claimed(all, GN_FILES_CLAIM_FETCH, &d->id))
            continue;
        gn_list_remove(n);
        delete_content(all, &d->id, d->flags);
        gn_alloc_free(all->env->alloc, d);
    }
}

void gn_files_discards_tick(struct gn_files_discards *all)
{
    delete_discards(all, DELETE_SLICE);
}

bool gn_files_discards_is_empty(const struct gn_files_discards *all)
{
    return gn_list_is_empty(&all->queue);
}

void gn_files_discards_finish(struct gn_files_discards *all)
{
    GN_CHECK(all->closing && gn_list_is_empty(&all->claims));
    delete_discards(all, DELETE_LAST_SLICE);
    while (!gn_list_is_empty(&all->queue))
        gn_alloc_free(all->env->alloc, GN_CONTAINER_OF(gn_list_pop_front(&all->queue), struct discard, node));
}

/* ---- Merkle trees that belong to no item ---- */

struct orphans {
    struct gn_job work;
    struct gn_files_discards *all;
    struct gn_map found, loading;
    enum gn_err err;
};

static bool note_orphan(void *data, const struct gn_id *id)
{
    struct orphans *s = data;
    s->err = gn_map_set(&s->found, id, NULL);
    return !s->err;
}

static bool note_loading(void *data, const struct gn_id *id)
{
    struct orphans *s = data;
    s->err = gn_map_set(&s->loading, id, NULL);
    return !s->err;
}

static void run_list_orphans(struct gn_job *w)
{
    static const char *const kinds[] = {".tree", ".state"};
    struct orphans *s = GN_CONTAINER_OF(w, struct orphans, work);
    for (size_t i = 0; !s->err && i < GN_ARRAY_LEN(kinds); i++) {
        enum gn_err err = gn_blob_dir_list(s->all->env->dir, kinds[i], i == 0 ? note_orphan : note_loading, s);
        s->err = err ? err : s->err;
    }
}

static void on_orphans_listed(struct gn_job *w)
{
    struct orphans *s = GN_CONTAINER_OF(w, struct orphans, work);
    struct gn_files_discards *all = s->all;
    const void *id = NULL;
    uint64_t orphans = 0;
    for (uint32_t cursor = 0; !s->err && !all->closing && gn_map_next(&s->found, &cursor, &id, NULL);) {
        if (all->need(all->need_data, id) != GN_FILES_NEED_NOTHING || gn_map_get(&s->loading, id))
            continue;
        orphans++;
        /* Delete only the Merkle tree, which can be rebuilt. Keep the data file, which may be the only copy. */
        gn_files_discards_add(all, id, 0);
    }
    if (orphans > 0)
        GN_LOG(all->env->log, GN_LOG_INFO, "files.strays", GN_F_U64("contents", orphans));
    gn_map_fini(&s->found);
    gn_map_fini(&s->loading);
    gn_alloc_free(all->env->alloc, s);
}

void gn_files_discards_find_orphans(struct gn_files_discards *all)
{
    struct orphans *s = gn_alloc_zeroed(all->env->alloc, 1, sizeof *s);
    if (!s)
        return; /* The search for unused Merkle trees is repeated at the next start. */
    s->all = all;
    gn_map_init(&s->found, all->env->alloc, GN_ID_BYTES, 0, 0);
    gn_map_init(&s->loading, all->env->alloc, GN_ID_BYTES, 0, 0);
    gn_job_start(&s->work, all->env->group, GN_JOB_HEAVY, run_list_orphans, on_orphans_listed);
}

/* ---- life cycle ---- */

enum gn_err gn_files_discards_new(struct gn_files_discards **out, const struct gn_files_env *env, gn_files_need_fn need,
                                  void *data)
{
    struct gn_files_discards *all = gn_alloc_zeroed(env->alloc, 1, sizeof *all);
    *out = all;
    if (!all)
        return GN_E_NO_MEMORY;
    all->env = env;
    all->need = need;
    all->need_data = data;
    gn_list_init(&all->queue);
    gn_list_init(&all->claims);
    return GN_OK;
}

void gn_files_discards_close(struct gn_files_discards *all)
{
    all->closing = true;
}

void gn_files_discards_free(struct gn_files_discards *all)
{
    if (all)
        gn_alloc_free(all->env->alloc, all);
}
