/* node/files/catalog/unshare.c - reads all manifests on a worker thread to find the files that no other folder needs.
 */
#include "node/files/catalog/unshare.h"

#include <string.h>
#include <sys/stat.h>

#include "base/map.h"

struct unshare {
    struct gn_job work;
    const struct gn_files_unsharer *unsharer;
    struct gn_api_call *call;
    struct gn_id id;
    bool folder;
    bool evicting;        /* The item is being evicted. It stays if the user shares or pins it in the meantime. */
    struct gn_id *others; /* The ids of all other manifests in the catalog. */
    size_t others_len;
    size_t open_len; /* Number of ids at the start of `others` that belong to unrestricted folders. */
    struct gn_id *members;
    size_t members_len;
    /* Maps each file that the other manifests list to a bool, which is true if an unrestricted folder lists the file.
     */
    struct gn_map needed;
    char *copy;         /* The path of the user's own copy of an evicted item, or NULL. */
    bool elsewhere;     /* A file or folder exists at `copy`. */
    uint64_t manifests; /* The value of gn_files_catalog_manifests when `others` was collected. */
    enum gn_err err;
};

static void read_manifests(struct unshare *u);

static void clear_unshare(struct unshare *u)
{
    gn_map_fini(&u->needed);
    gn_alloc_free(u->unsharer->env->alloc, u->others);
    gn_alloc_free(u->unsharer->env->alloc, u->members);
    u->others = u->members = NULL;
    u->others_len = u->open_len = u->members_len = 0;
}

static void end_unshare(struct unshare *u)
{
    gn_alloc_free(u->unsharer->env->alloc, u->copy);
    if (u->call && u->err)
        gn_api_fail(u->call, u->err, NULL);
    else if (u->call)
        gn_api_done(u->call, NULL);
    clear_unshare(u);
    gn_alloc_free(u->unsharer->env->alloc, u);
}

/* Reads a manifest, and treats a missing or damaged one as empty. Other errors are returned because they may be
 * temporary. */
static enum gn_err read_members_manifest(const struct gn_files_catalog *c, uint8_t **bytes, struct gn_manifest *m,
                                         const struct gn_id *id)
{
    enum gn_err err = gn_files_manifest_read(c, bytes, m, id);
    if (err != GN_E_NOT_FOUND && err != GN_E_LIMIT && gn_err_class(err) != GN_ERR_CLASS_PEER)
        return err;
    *m = (struct gn_manifest){0};
    return GN_OK;
}

static enum gn_err find_members(struct unshare *u)
{
    struct gn_manifest m;
    struct gn_manifest_entry e;
    uint8_t *bytes = NULL;
    enum gn_err err = read_members_manifest(u->unsharer->catalog, &bytes, &m, &u->id);
    if (!err && m.files > 0) {
        u->members = gn_alloc_zeroed(u->unsharer->env->alloc, m.files, sizeof *u->members);
        err = u->members ? GN_OK : GN_E_NO_MEMORY;
        for (size_t at = 0; !err && gn_manifest_next(&m, &e, &at);) {
            if (gn_manifest_is_file(&e))
                gn_files_member_id(&u->members[u->members_len++], &e);
        }
    }
    gn_alloc_free(u->unsharer->env->alloc, bytes);
    return err;
}

static enum gn_err find_needed_members(struct unshare *u, const struct gn_id *other, bool is_open)
{
    struct gn_manifest m;
    struct gn_manifest_entry e;
    struct gn_id id;
    uint8_t *bytes = NULL;
    enum gn_err err = read_members_manifest(u->unsharer->catalog, &bytes, &m, other);
    for (size_t at = 0; !err && gn_manifest_next(&m, &e, &at);) {
        if (!gn_manifest_is_file(&e))
            continue;
        gn_files_member_id(&id, &e);
        if (!gn_map_get(&u->needed, &id))
            err = gn_map_set(&u->needed, &id, &is_open);
    }
    gn_alloc_free(u->unsharer->env->alloc, bytes);
    return err;
}

static void run_read_manifests(struct gn_job *w)
{
    struct unshare *u = GN_CONTAINER_OF(w, struct unshare, work);
    struct stat st;
    u->elsewhere = u->copy && stat(u->copy, &st) == 0;
    if (u->folder)
        u->err = find_members(u);
    for (size_t i = 0; !u->err && i < u->others_len; i++)
        u->err = find_needed_members(u, &u->others[i], i < u->open_len);
}

/* Restricts the file `id` if it stays in the index only because of restricted shares. */
static enum gn_err restrict_remaining(struct unshare *u, const struct gn_id *id)
{
    struct gn_files_item *item = gn_files_item_edit(u->unsharer->catalog, id);
    const bool *in_open_folder = gn_map_get(&u->needed, id);
    if (!item || (item->flags & GN_BLOB_RESTRICTED) || (in_open_folder && *in_open_folder))
        return GN_OK;
    const bool stays_listed = item->name && !gn_id_eq(id, &u->id);
    const bool only_restricted = stays_listed ? (item->flags & GN_BLOB_UNANNOUNCED) != 0 : in_open_folder != NULL;
    return only_restricted ? gn_files_item_restrict(u->unsharer->catalog, item) : GN_OK;
}

static enum gn_err restrict_all_remaining(struct unshare *u)
{
    const bool flushed = gn_files_items_flush(u->unsharer->catalog) == GN_OK;
    enum gn_err err = restrict_remaining(u, &u->id);
    for (size_t i = 0; i < u->members_len; i++) {
        const enum gn_err one = restrict_remaining(u, &u->members[i]);
        err = err ? err : one;
    }
    /* A full store must not prevent the removal, which frees space. The files are restricted in memory in any case. */
    return flushed ? err : GN_OK;
}

static void remove_members(struct unshare *u)
{
    for (size_t i = 0; i < u->members_len; i++) {
        struct gn_files_item *item = gn_files_item_edit(u->unsharer->catalog, &u->members[i]);
        const bool needed = gn_map_get(&u->needed, &u->members[i]) != NULL;
        if (!item || item->name)
            continue;
        if (u->evicting && (needed || u->elsewhere))
            gn_files_relocate_spare(u->unsharer->relocator, item, needed);
        else if (!needed)
            gn_files_item_remove(u->unsharer->catalog, &item->id);
    }
}

static void remove_unshared(struct unshare *u, struct gn_files_item *item)
{
    struct gn_files_catalog *c = u->unsharer->catalog;
    const bool being_shared = gn_files_is_claimed(c, GN_FILES_CLAIM_INDEX, &u->id);
    const bool needed = gn_map_get(&u->needed, &u->id) != NULL;
    u->elsewhere = u->elsewhere && item && item->copy && !being_shared && item->state == GN_FILES_SHARED;
    if (!being_shared)
        remove_members(u);
    if (u->elsewhere) {
        gn_files_relocate_to_copy(u->unsharer->relocator, item);
    } else if (item && (being_shared || needed)) {
        gn_files_item_unlist(c, item);
        if (u->evicting && !being_shared)
            gn_files_relocate_spare(u->unsharer->relocator, item, true);
    } else if (item) {
        gn_files_item_remove(c, &u->id);
    }
    gn_files_relocate_search(u->unsharer->relocator);
}

/* Returns true if the user has requested a listed item while the node was removing that item by itself. */
static bool is_wanted_again(const struct unshare *u, const struct gn_files_item *item)
{
    if (u->evicting)
        return item->pinned || !gn_files_item_is_cached(item);
    return !u->call && item->name && gn_files_is_claimed(u->unsharer->catalog, GN_FILES_CLAIM_FETCH, &u->id);
}

static void on_manifests_read(struct gn_job *w)
{
    struct unshare *u = GN_CONTAINER_OF(w, struct unshare, work);
    struct gn_files_item *item = gn_files_item_edit(u->unsharer->catalog, &u->id);
    if (!u->err && u->manifests != gn_files_catalog_manifests(u->unsharer->catalog)) {
        clear_unshare(u); /* A folder was added in the meantime, and may need some of these files. */
        read_manifests(u);
        return;
    }
    const bool wanted_again = item && is_wanted_again(u, item);
    /* An evicted item that the user has a copy of stays shared, and so does an item that is being shared again. */
    const bool stays = u->elsewhere || gn_files_is_claimed(u->unsharer->catalog, GN_FILES_CLAIM_INDEX, &u->id);
    if (!u->err && !wanted_again && !stays)
        u->err = restrict_all_remaining(u);
    if (!u->err && !wanted_again) {
        remove_unshared(u, item);
        u->err = gn_files_items_flush(u->unsharer->catalog);
    }
    end_unshare(u);
}

bool gn_files_is_unlisted_download(const struct gn_files_item *item)
{
    return (item->flags & GN_BLOB_MANIFEST) && (item->flags & GN_BLOB_FETCHED) && !item->name;
}

/* Returns true if `item` is a folder whose files must be kept. An incomplete folder needs them only while it is being
 * fetched. */
static bool needs_members(const struct gn_files_catalog *c, const struct gn_files_item *item)
{
    if (gn_files_is_unlisted_download(item))
        return gn_files_is_claimed(c, GN_FILES_CLAIM_FETCH, &item->id) ||
               gn_files_is_claimed(c, GN_FILES_CLAIM_INDEX, &item->id);
    return (item->flags & GN_BLOB_MANIFEST) != 0;
}

static enum gn_err collect_other_manifests(struct unshare *u)
{
    const struct gn_files_item *item;
    size_t n = 0;
    for (uint32_t cursor = 0; (item = gn_files_item_next(u->unsharer->catalog, &cursor));)
        n += (item->flags & GN_BLOB_MANIFEST) != 0;
    u->manifests = gn_files_catalog_manifests(u->unsharer->catalog);
    u->others = gn_alloc_zeroed(u->unsharer->env->alloc, n + 1U, sizeof *u->others);
    if (!u->others)
        return GN_E_NO_MEMORY;
    for (uint32_t cursor = 0; (item = gn_files_item_next(u->unsharer->catalog, &cursor));) {
        if (!needs_members(u->unsharer->catalog, item) || gn_id_eq(&item->id, &u->id))
            continue;
        u->others[u->others_len++] = item->id;
        if (!(item->flags & GN_BLOB_UNANNOUNCED)) {
            u->others[u->others_len - 1U] = u->others[u->open_len];
            u->others[u->open_len++] = item->id;
        }
    }
    return GN_OK;
}

static void read_manifests(struct unshare *u)
{
    u->err = collect_other_manifests(u);
    if (u->err)
        end_unshare(u);
    else
        gn_job_start(&u->work, u->unsharer->env->group, GN_JOB_HEAVY, run_read_manifests, on_manifests_read);
}

void gn_files_unshare(const struct gn_files_unsharer *unsharer, struct gn_api_call *call, const struct gn_id *id)
{
    const struct gn_files_item *item = gn_files_item_get(unsharer->catalog, id);
    if (!item || gn_files_catalog_is_closing(unsharer->catalog)) {
        if (call)
            gn_api_fail(call, item ? GN_E_CLOSED : GN_E_NOT_FOUND, item ? NULL : "no shared file has this id");
        return;
    }
    struct unshare *u = gn_alloc_zeroed(unsharer->env->alloc, 1, sizeof *u);
    if (!u) {
        if (call)
            gn_api_fail(call, GN_E_NO_MEMORY, NULL);
        return;
    }
    u->unsharer = unsharer;
    u->call = call;
    u->id = *id;
    u->folder = (item->flags & GN_BLOB_MANIFEST) != 0;
    u->evicting = !call && gn_files_item_is_cached(item);
    u->copy = u->evicting && item->copy ? gn_files_text(unsharer->env, item->copy) : NULL;
    gn_map_init(&u->needed, unsharer->env->alloc, GN_ID_BYTES, sizeof(bool), 0);
    read_manifests(u);
}

void gn_files_unshare_replaced(const struct gn_files_unsharer *unsharer, const struct gn_id *current, const char *path)
{
    const uint32_t fetched_folder = GN_BLOB_MANIFEST | GN_BLOB_FETCHED;
    const struct gn_files_item *item;
    for (uint32_t cursor = 0; (item = gn_files_item_next(unsharer->catalog, &cursor));) {
        if ((item->flags & (fetched_folder | GN_BLOB_UNANNOUNCED)) != fetched_folder || item->pinned ||
            gn_id_eq(&item->id, current))
            continue;
        if (item->path && strcmp(item->path, path) == 0 && item->path[strlen(path) + 1U] == '\0')
            gn_files_unshare(unsharer, NULL, &item->id);
    }
}

/* Sharing a folder adds its manifest to the index first and gives it a name last. A manifest without a name
 * therefore marks an interrupted share. */
void gn_files_unshare_leftovers(const struct gn_files_unsharer *unsharer)
{
    const struct gn_files_item *item;
    for (uint32_t cursor = 0; (item = gn_files_item_next(unsharer->catalog, &cursor));) {
        if ((item->flags & GN_BLOB_MANIFEST) && !(item->flags & GN_BLOB_FETCHED) && !item->name)
            gn_files_unshare(unsharer, NULL, &item->id);
    }
}
