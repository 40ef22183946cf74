/* node/files/fetch/transfer.c - moves one transfer through its phases, and carries out its scheduler's actions. */
#include "node/files/fetch/transfer.h"

#include <stdio.h>
#include <string.h>

#include "base/check.h"
#include "base/minmax.h"
#include "base/name.h"
#include "base/os_clock.h"
#include "node/files/catalog/eviction.h"
#include "node/files/fetch/active.h"
#include "node/files/fetch/availability.h"
#include "node/files/fetch/folder_job.h"
#include "node/files/fetch/os_part.h"
#include "node/files/fetch/os_update.h"
#include "node/files/fetch/patch_job.h"
#include "node/files/fetch/status.h"
#include "node/files/fetch/target.h"
#include "node/files/selection.h"
#include "node/limits/limits.h"

enum transfer_state { TRANSFER_RUNNING, TRANSFER_DONE, TRANSFER_FAILED, TRANSFER_CANCELLED };

/* The phases of a running transfer, in order. A single file skips the phases that only a folder has. */
enum transfer_phase {
    PHASE_INFO,           /* The content's length and Merkle root are being requested. */
    PHASE_MANIFEST_PATCH, /* The index of the link's patch is being searched for the manifest's pieces. */
    PHASE_MANIFEST,       /* The folder's manifest is being fetched. */
    PHASE_BITMAP,         /* The bitmap of the folder's private files is being fetched. */
    PHASE_READING,        /* A worker thread is reading the folder's manifest. */
    PHASE_ADMISSION,      /* The transfer waits for space in the data folder. */
    PHASE_PATCH,          /* The index of the link's patch is being fetched and matched with the old files. */
    PHASE_FILES,          /* The folder's files are being fetched, and the manifest may list more. */
    PHASE_LAST_FILES,     /* Every file has been started. */
    PHASE_SYNCING,        /* A worker thread is syncing the folder's small files to disk. */
    PHASE_SYNCED,
};

/* Whether the download scheduler is idle, is running now, or will run after the current batch of small files. */
enum transfer_pump { PUMP_IDLE, PUMP_DEFERRED, PUMP_ACTIVE };

struct gn_files_transfer {
    struct gn_files_transfer_shared *shared;
    void *owner;
    uint64_t id;
    enum gn_files_transfer_origin origin;
    enum transfer_state state;
    enum transfer_phase phase;
    enum transfer_pump pump;
    enum gn_err err;
    struct gn_files_status status;

    struct gn_file_link link;
    char *link_text;
    char *path;         /* The path that the user requested, or NULL for the data folder. */
    char *target;       /* The path of the resulting file or folder, or NULL for the data folder. */
    char *resolved;     /* `target` without symbolic links, or NULL. */
    char *reuse;        /* A folder or file that may be an older version, or NULL. */
    bool reuses_target; /* Blocks may be taken from the files that are being replaced. */
    struct gn_files_anchor anchor;
    char *only; /* The patterns that select a part of the folder, or NULL. */
    bool list;  /* Only the folder's manifest is fetched. */
    struct gn_files_placement placement;
    bool overwrite; /* The user allows different files at the target to be replaced. */
    bool prunes;    /* Entries at the target that the folder does not list are deleted. */
    bool is_attached;
    bool may_be_refused; /* Existing files may still make the transfer fail, so it does not cancel other transfers. */
    bool announced;      /* This node is announced in the DHT as a provider of the content. */
    struct gn_merkle_hash root;
    uint64_t length;     /* Length of the content. The content of a folder is its manifest. */
    uint64_t folder_ino; /* Inode of the target folder, or 0 if it is not known yet. */

    struct gn_fetch *fetch;               /* The scheduler, or NULL once the transfer has ended. */
    struct gn_files_providers *providers; /* The transfer's providers, or NULL after gn_files_transfer_trim. */
    uint32_t info_file; /* The scheduler's file number for the INFO request, or UINT32_MAX after PHASE_INFO. */
    uint32_t dropped;   /* Number of providers that were dropped for wrong data or for stalling. */
    gn_time_us help_at, help_search_at;

    bool is_bitmap_new;               /* The catalog did not have the link's bitmap before this transfer. */
    struct gn_files_folder_job *job;  /* Stays idle for a single file, and is NULL after gn_files_transfer_trim. */
    struct gn_files_patch_job *patch; /* NULL unless the transfer has tried to use the link's patch. */
    uint32_t entry;                   /* The index of the entry that was started last. */
    struct gn_files_claim claim;      /* Marks the folder as being fetched, so that its finished files are kept. */

    struct gn_files_progress progress;
    struct gn_files_active active;
    uint64_t total;       /* Total size of all files, or 0 if it is not known. */
    uint64_t have;        /* Total size of the finished files. */
    uint64_t written;     /* Bytes of the files that providers have sent, after decompression. */
    uint64_t patch_bytes; /* Verified bytes of the patch that providers have sent. */
    uint64_t transferred; /* All bytes that have arrived on the channels, before decompression. */
};

static void complete_transfer(struct gn_files_transfer *t);
static void fill_files(struct gn_files_transfer *t);
static void on_part_opened(void *owner, struct gn_files_part *g, enum gn_err err);
static void on_part_finished(void *owner, struct gn_files_part *g, enum gn_err err);
static void end_transfer(struct gn_files_transfer *t, enum transfer_state state, enum gn_err err, const char *detail);
static void pump_transfer(struct gn_files_transfer *t);
static bool start_patch(struct gn_files_transfer *t);

/* ---- phases ---- */

static bool may_enter(enum transfer_phase from, enum transfer_phase to)
{
    static const unsigned successors[] = {
        [PHASE_INFO] = 1U << PHASE_MANIFEST_PATCH | 1U << PHASE_MANIFEST | 1U << PHASE_ADMISSION,
        [PHASE_MANIFEST_PATCH] = 1U << PHASE_MANIFEST,
        /* A supposed manifest can turn out to be a single file, which then needs admission. */
        [PHASE_MANIFEST] = 1U << PHASE_BITMAP | 1U << PHASE_READING | 1U << PHASE_ADMISSION,
        [PHASE_BITMAP] = 1U << PHASE_READING,
        [PHASE_READING] = 1U << PHASE_ADMISSION,
        [PHASE_ADMISSION] = 1U << PHASE_ADMISSION | 1U << PHASE_PATCH | 1U << PHASE_FILES | 1U << PHASE_LAST_FILES,
        [PHASE_PATCH] = 1U << PHASE_FILES,
        [PHASE_FILES] = 1U << PHASE_LAST_FILES,
        /* A supposed single file can turn out to be a manifest. */
        [PHASE_LAST_FILES] = 1U << PHASE_SYNCING | 1U << PHASE_MANIFEST,
        [PHASE_SYNCING] = 1U << PHASE_SYNCED,
        [PHASE_SYNCED] = 1U << PHASE_FILES, /* The folder job can request another pass. */
    };
    return (successors[from] & 1U << to) != 0;
}

static void enter_phase(struct gn_files_transfer *t, enum transfer_phase phase)
{
    GN_CHECK_SLOW(may_enter(t->phase, phase));
    t->phase = phase;
}

/* ---- open files and progress ---- */

static struct gn_files_part *find_file(const struct gn_files_transfer *t, uint32_t number)
{
    return t->fetch ? gn_files_active_find(&t->active, number) : NULL;
}

static uint64_t count_have(const struct gn_files_transfer *t)
{
    if (t->state != TRANSFER_RUNNING)
        return t->have;
    const uint64_t have = t->have + (t->phase >= PHASE_FILES ? gn_files_active_bytes(&t->active) : 0);
    if (t->patch_bytes == 0 || have >= t->total)
        return have;
    /* Clients report a stall unless this value grows. The patch counts as a fraction of the missing bytes, so the
     * value neither falls nor reaches the total early. */
    const double fraction = (double)t->patch_bytes / (double)(t->patch_bytes + t->total);
    return have + (uint64_t)(fraction * (double)(t->total - have));
}

/* Returns true if this node passes the content on while it is downloading. */
static bool spreads(const struct gn_files_transfer *t)
{
    return !t->link.restricted && !gn_files_transfer_is_partial(t);
}

static void mark_progress(struct gn_files_transfer *t, const struct gn_files_part *g,
                          enum gn_file_wire_progress progress)
{
    if (t->progress.map)
        gn_file_wire_map_set(t->progress.map, gn_files_part_config(g)->entry, progress);
}

/* Advertises that this node has some blocks of the file. A file of one block appears once it is complete. */
static void mark_started(struct gn_files_transfer *t, const struct gn_files_part *g)
{
    const struct gn_blob_part *part = g ? gn_files_part_blob(g) : NULL;
    if (part && gn_blob_part_leaves_done(part) > 0 && gn_blob_part_leaves(part) > GN_FILE_WIRE_BLOCK_MIN)
        mark_progress(t, g, GN_FILE_WIRE_STARTED);
}

/* ---- reporting a stalled transfer ---- */

/* Returns the file's path relative to the fetched folder, or the link's name if there is no such path. */
static const char *shown_name_of(const struct gn_files_transfer *t, const struct gn_files_part *g)
{
    if (!g || t->phase < PHASE_FILES || !t->link.folder || !t->target)
        return t->link.name;
    return gn_files_part_target(g)->target + strlen(t->target) + 1U;
}

/* Returns true if the transfer is waiting for data from providers, and not for a worker thread or a missing disk. */
static bool expects_bytes(const struct gn_files_transfer *t)
{
    return t->status.wait != GN_FILES_WAIT_DISK && (t->phase == PHASE_INFO || gn_files_active_expects_data(&t->active));
}

static void update_status(struct gn_files_transfer *t, gn_time_us now)
{
    if (!gn_files_status_measure(&t->status, count_have(t), expects_bytes(t), t->shared->stuck_after, now))
        return;
    const struct gn_files_part *g = find_file(t, gn_files_providers_stalled_file(t->providers));
    gn_files_status_stalled(&t->status, t->providers, shown_name_of(t, g ? g : gn_files_active_waiting(&t->active)));
}

#define HELP_EVERY GN_SECONDS(1)

/* If `t` waits for a file that a different transfer is already fetching, passes the providers of `t` to that
 * transfer. */
static void help_waiting_files(struct gn_files_transfer *t, gn_time_us now)
{
    bool waits = false;
    if (now < t->help_at)
        return;
    t->help_at = gn_time_add(now, HELP_EVERY);
    for (size_t i = 0; i < t->active.len; i++) {
        struct gn_files_transfer *blocker = gn_files_part_blocker(t->active.files[i].part);
        if (!blocker || blocker == t)
            continue;
        gn_files_providers_copy(t->providers, blocker->providers);
        waits = true;
    }
    if (waits && now >= t->help_search_at) {
        /* The scheduler does not search for providers while it has no open file, so the search is started here. */
        t->help_search_at = gn_time_add(now, GN_FETCH_SEARCH_AGAIN);
        gn_files_providers_search(t->providers);
    }
}

/* ---- starting the file, or the files of a folder ---- */

#define DISK_RETRY GN_SECONDS(2) /* Interval between attempts to open a file whose disk is not mounted. */

static void fail_transfer(struct gn_files_transfer *t, enum gn_err err, const char *detail)
{
    end_transfer(t, TRANSFER_FAILED, err, detail);
}

static enum gn_os_part_kind part_kind_of(const struct gn_files_transfer *t, const struct gn_blob_state *what)
{
    if (t->phase < PHASE_FILES)
        return t->phase == PHASE_MANIFEST && !t->placement.is_kind_known ? GN_PART_MAYBE_MANIFEST : GN_PART_FILE;
    if (!t->link.folder)
        return GN_PART_SINGLE;
    return what->length <= GN_FILES_QUICK_MAX ? GN_PART_QUICK : GN_PART_FILE;
}

/* Returns true if this node is becoming a provider of an unrestricted folder. */
static bool is_new_mirror(const struct gn_files_transfer *t)
{
    const struct gn_files_item *item = gn_files_item_get(t->shared->catalog, &t->link.root);
    return spreads(t) && item && !item->name && !(item->flags & GN_BLOB_RESTRICTED);
}

static bool is_pinned(const struct gn_files_transfer *t)
{
    const struct gn_files_item *item = gn_files_item_get(t->shared->catalog, &t->link.root);
    return item && item->pinned;
}

static enum gn_err add_wanted_file(struct gn_files_transfer *t, const struct gn_blob_state *what, struct gn_slice path,
                                   bool folder)
{
    const bool is_implied =
        path.len > 0 && gn_files_selection_is_marked(gn_files_folder_job_selection(t->job), t->entry, GN_FILES_IMPLIED);
    struct gn_files_part_config config = {
        .what = *what,
        .kind = folder ? GN_PART_FOLDER : part_kind_of(t, what),
        .policy = t->origin == GN_FILES_TRANSFER_REPAIR ? GN_PLACE_KEEP_COPY
                  : t->overwrite && !is_implied         ? GN_PLACE_REPLACE
                                                        : GN_PLACE_REFUSE,
        .is_pinned = t->origin == GN_FILES_TRANSFER_REPAIR && is_pinned(t),
        .resumed = t->origin == GN_FILES_TRANSFER_RESUMED,
        .spreads = spreads(t),
        .is_member = path.len > 0,
        .entry = t->entry,
        .may_unrestrict = path.len > 0 && is_new_mirror(t),
        .owner = t,
        .opened = on_part_opened,
        .finished = on_part_finished,
    };
    if (t->link.restricted)
        config.what.flags |= GN_BLOB_RESTRICTED;
    if (!(what->flags & GN_BLOB_OWN_FILE)) {
        config.anchor = t->anchor;
        /* Only an attached transfer stops with its command, and is then repeated. */
        config.verified_target = t->is_attached ? gn_os_verified_target(t->target) : 0;
        config.reuse = t->reuse;
        config.reuses_target = t->reuses_target;
    }
    config.base = gn_files_patch_job_base(t->patch, &what->id);
    return gn_files_active_add(&t->active, t->shared->parts, &config, path);
}

/* Sets the target to "<data folder>/<id>.data". */
static enum gn_err set_own_target(const struct gn_files_transfer *t, struct gn_blob_state *what)
{
    what->flags |= GN_BLOB_OWN_FILE;
    return gn_files_own_path(t->shared->env, what->target, &what->id);
}

/* ---- the size limit of the data folder, which quota.c enforces by eviction ---- */

static uint64_t space_limit(const struct gn_files_transfer *t)
{
    const struct gn_files_env *env = t->shared->env;
    const uint64_t limit = env->limits && !t->target ? gn_limits_value(env->limits, GN_LIMIT_FETCHED) : 0;
    return limit > 0 ? limit : UINT64_MAX;
}

void gn_files_transfer_refuse(struct gn_files_transfer *t)
{
    fail_transfer(t, GN_E_QUOTA,
                  "the download exceeds the 'fetched' limit, and no other file can be evicted. Raise the limit, or "
                  "download to a path outside the data folder");
}

static bool has_space(const struct gn_files_transfer *t)
{
    const uint64_t limit = space_limit(t);
    const struct gn_files_item *item = gn_files_item_get(t->shared->catalog, &t->link.root);
    /* Content that is already in the data folder needs no more space. */
    return limit == UINT64_MAX || (item && item->name && !item->path) ||
           t->total + t->shared->reserved_bytes(t->owner) + gn_files_cached_bytes(t->shared->catalog) <= limit;
}

/* Returns true if the files may start now. Otherwise the transfer waits in PHASE_ADMISSION, or has failed. */
static bool request_admission(struct gn_files_transfer *t)
{
    enter_phase(t, PHASE_ADMISSION);
    if (t->total > space_limit(t)) {
        gn_files_transfer_refuse(t);
        return false;
    }
    if (has_space(t))
        return true;
    (void)snprintf(t->status.detail, sizeof t->status.detail, "freeing space in the data folder");
    return false;
}

static enum gn_err add_single(struct gn_files_transfer *t)
{
    struct gn_blob_state what = {.id = t->link.root,
                                 .root = t->root,
                                 .length = t->length,
                                 .started_at = gn_os_clock_wall(),
                                 .folder_ino = t->target ? t->folder_ino : 0,
                                 .flags = gn_os_update_single_access(&t->link)};
    enum gn_err err = GN_OK;
    if (t->link.executable)
        what.flags |= GN_BLOB_EXECUTABLE;
    t->total = t->length;
    enter_phase(t, PHASE_LAST_FILES);
    if (t->target)
        (void)snprintf(what.target, sizeof what.target, "%s", t->target);
    else
        err = set_own_target(t, &what);
    return err ? err : add_wanted_file(t, &what, gn_slice_of(NULL, 0), false);
}

static enum gn_err add_manifest(struct gn_files_transfer *t)
{
    enter_phase(t, PHASE_MANIFEST);
    struct gn_blob_state what = {.id = t->link.root,
                                 .root = t->root,
                                 .length = t->length,
                                 .flags = GN_BLOB_MANIFEST,
                                 .started_at = gn_os_clock_wall()};
    enum gn_err err = set_own_target(t, &what);
    return err ? err : add_wanted_file(t, &what, gn_slice_of(NULL, 0), false);
}

static enum gn_err describe_bitmap(const struct gn_files_transfer *t, struct gn_blob_state *out)
{
    *out = (struct gn_blob_state){
        .id = gn_files_bitmap_id(&t->link.bitmap), .length = t->link.bitmap.length, .started_at = gn_os_clock_wall()};
    memcpy(out->root.b, t->link.bitmap.root.b, sizeof out->root.b);
    return set_own_target(t, out);
}

static void start_bitmap(struct gn_files_transfer *t)
{
    struct gn_blob_state what;
    enum gn_err err = describe_bitmap(t, &what);
    enter_phase(t, PHASE_BITMAP);
    t->is_bitmap_new = !gn_files_item_get(t->shared->catalog, &what.id);
    t->status.progress_at = gn_os_clock_now();
    gn_files_status_end_wait(&t->status, GN_FILES_WAIT_PROVIDERS);
    if (!err)
        err = add_wanted_file(t, &what, gn_slice_of(NULL, 0), false);
    if (err)
        fail_transfer(t, err, NULL);
    else
        gn_files_parts_start(t->shared->parts, gn_os_clock_now());
}

/* A fetched link does not change which files of the user's own share are private. */
static bool is_own_share(const struct gn_files_transfer *t)
{
    const struct gn_files_item *item = gn_files_item_get(t->shared->catalog, &t->link.root);
    return item && item->name && !(item->flags & GN_BLOB_FETCHED);
}

/* Gives a valid bitmap to the folder's item, and forgets any other bitmap. */
static void keep_bitmap(struct gn_files_transfer *t, bool is_valid)
{
    struct gn_files_catalog *catalog = t->shared->catalog;
    const struct gn_id id = gn_files_bitmap_id(&t->link.bitmap);
    if (is_valid && !is_own_share(t) &&
        !gn_files_item_private(catalog, &t->link.root, t->link.private_files, t->link.protected_files,
                               &t->link.bitmap) &&
        !gn_files_item_rewrite(catalog, gn_files_item_get(catalog, &t->link.root)))
        return;
    if (t->is_bitmap_new)
        gn_files_item_remove(catalog, &id);
    t->link.bitmap.length = 0;
}

static void begin_folder_files(struct gn_files_transfer *t)
{
    t->progress.len = gn_files_folder_job_manifest(t->job)->entries / 4U + 1U;
    t->progress.map = gn_alloc_zeroed(t->shared->env->alloc, t->progress.len, 1);
    if (!t->progress.map) {
        fail_transfer(t, GN_E_NO_MEMORY, NULL);
        return;
    }
    gn_files_providers_require_proofs(t->providers);
    if (!t->only)
        gn_files_claim(t->shared->catalog, &t->claim, GN_FILES_CLAIM_FETCH, &t->link.root);
    t->shared->planned(t->owner, false); /* The claim keeps the files that a replaced transfer has indexed. */
    if (!t->fetch)
        return;
    gn_files_folder_job_begin_files(t->job);
    if (start_patch(t))
        return;
    enter_phase(t, PHASE_FILES);
    fill_files(t);
    pump_transfer(t);
}

/* Lists the selected entries as a part of their folder, unless they are in the data folder or the node has all of it.
 */
static enum gn_err list_part(const struct gn_files_transfer *t)
{
    const struct gn_files_item *item = gn_files_item_get(t->shared->catalog, &t->link.root);
    if (!t->only || !t->target || !item || !gn_files_is_unlisted_download(item))
        return GN_OK;
    const bool had_changes = item->changed > 0;
    const struct gn_api_file part = {.root = t->link.root,
                                     .name = t->link.name,
                                     .path = t->target,
                                     .size = gn_files_folder_job_manifest(t->job)->total,
                                     .have = t->total,
                                     .restricted = t->link.restricted};
    const enum gn_err err = gn_files_item_put_partial(t->shared->catalog, &part);
    if (had_changes)
        gn_files_relocate_recount(t->shared->unsharer->relocator);
    return err;
}

/* Ends a partial transfer successfully. The folder gets no name, because it is incomplete. */
static void complete_partial(struct gn_files_transfer *t)
{
    enum gn_err err = list_part(t);
    if (!err)
        err = gn_files_items_flush(t->shared->catalog);
    const char *summary = gn_files_folder_job_summary(t->job);
    if (t->list)
        (void)snprintf(t->status.detail, sizeof t->status.detail, "fetched only the list of the folder's entries");
    else
        (void)snprintf(t->status.detail, sizeof t->status.detail, "fetched only the selected entries, %u of %u%s%.190s",
                       gn_files_folder_job_selection(t->job)->count, gn_files_folder_job_manifest(t->job)->entries,
                       summary[0] ? "; " : "", summary);
    if (!err && gn_files_folder_job_shortfall(t->job))
        fail_transfer(t, gn_files_folder_job_shortfall(t->job), summary);
    else
        end_transfer(t, err ? TRANSFER_FAILED : TRANSFER_DONE, err, NULL);
}

static void on_manifest_read(void *owner, const struct gn_files_folder_read *result)
{
    struct gn_files_transfer *t = owner;
    enter_phase(t, PHASE_ADMISSION);
    gn_files_folder_job_set_overwrite(t->job, t->overwrite); /* Another transfer may have changed the permission. */
    if (t->link.bitmap.length > 0)
        keep_bitmap(t, result->has_bitmap);
    if (!t->fetch) {
        gn_files_folder_job_release(t->job);
        return;
    }
    if (result->manifest_err) {
        fail_transfer(t, result->manifest_err, result->detail);
        return;
    }
    t->total = gn_files_folder_job_selection(t->job)->total;
    t->may_be_refused = result->may_differ;
    if (result->target_err)
        fail_transfer(t, result->target_err, result->detail);
    else if (t->list)
        complete_partial(t);
    else if (request_admission(t))
        begin_folder_files(t);
}

static void start_reading_manifest(struct gn_files_transfer *t)
{
    GN_CHECK(t->fetch && (t->phase == PHASE_MANIFEST || t->phase == PHASE_BITMAP) && t->active.len == 0);
    enter_phase(t, PHASE_READING);
    gn_files_folder_job_set_overwrite(t->job, t->overwrite);
    gn_files_folder_job_read(t->job, t->origin == GN_FILES_TRANSFER_REPAIR ? NULL : t->target, t->anchor);
}

/* Continues with the link's own list if no provider has the bitmap, which earlier releases do not pass on. */
static void skip_missing_bitmap(struct gn_files_transfer *t, gn_time_us now)
{
    if (!t->fetch || t->phase != PHASE_BITMAP || t->status.wait != GN_FILES_WAIT_PROVIDERS ||
        !gn_files_providers_are_exhausted(t->providers))
        return;
    if (gn_files_part_is_working(t->active.files[0].part))
        return; /* A provider may have just delivered the bitmap, and then no longer counts as slow. */
    if (gn_files_providers_may_deliver(t->providers, gn_time_sub(now, t->status.progress_at)))
        return;
    gn_fetch_file_remove(t->fetch, t->active.files[0].number);
    gn_files_active_end(&t->active, true);
    t->link.bitmap.length = 0;
    start_reading_manifest(t);
}

/* A file that is selected for the data folder is listed under its own name, because its folder is not listed. The
 * user could otherwise neither see nor delete the file. */
static bool lists_each_file(const struct gn_files_transfer *t)
{
    return t->only && !t->target && t->phase >= PHASE_FILES;
}

static enum gn_err add_manifest_entry(struct gn_files_transfer *t, const struct gn_files_folder_entry *entry)
{
    const struct gn_manifest_entry *e = &entry->listed;
    struct gn_blob_state what = {.started_at = gn_os_clock_wall()};
    bool folder = e->type == GN_MANIFEST_FOLDER;
    if (e->type == GN_MANIFEST_SYMLINK)
        return GN_OK; /* gn_os_update_finish creates the links. */
    gn_files_folder_job_describe(t->job, &what, entry);
    const struct gn_files_item *item = lists_each_file(t) ? gn_files_item_get(t->shared->catalog, &what.id) : NULL;
    if (!folder && item && item->state == GN_FILES_SHARED) {
        t->have += e->length; /* The node can already read this file, so a copy in the data folder would be useless. */
        return GN_OK;
    }
    if (!t->target) {
        const enum gn_err err = folder ? GN_OK : set_own_target(t, &what);
        return err || folder ? err : add_wanted_file(t, &what, e->path, false);
    }
    what.folder_ino = t->folder_ino;
    const enum gn_err err = gn_files_folder_job_locate(t->job, &what, entry, t->target);
    return err ? err : add_wanted_file(t, &what, e->path, folder);
}

/* ---- completing the transfer ---- */

/* Puts the content into the catalog under its name, so that it is listed and served. */
static enum gn_err list_content(struct gn_files_transfer *t)
{
    const struct gn_files_transfer_shared *shared = t->shared;
    struct gn_blob_entry entry;
    enum gn_err err = gn_files_item_entry(shared->catalog, &entry, &t->link.root);
    if (!err && t->link.restricted)
        entry.flags |= GN_BLOB_RESTRICTED;
    if (!err && gn_files_folder_job_manifest(t->job)->symlinks > 0)
        entry.flags |= GN_BLOB_SYMLINKS;
    if (!err && t->link.folder && !is_own_share(t))
        err = gn_files_item_private(shared->catalog, &t->link.root, t->link.private_files, t->link.protected_files,
                                    &t->link.bitmap);
    if (!err)
        err = gn_files_item_put(shared->catalog, &entry, t->link.name, t->target, t->total);
    return err ? err : gn_files_items_flush(shared->catalog);
}

/* Makes the next download to the target read all files again, so that it finds silent damage. */
static void forget_verified(const struct gn_files_transfer *t)
{
    if (t->target)
        gn_os_verified_forget(gn_files_parts_verified(t->shared->parts), gn_os_verified_target(t->target));
}

static void on_small_files_synced(void *owner, const struct gn_files_folder_synced *result)
{
    struct gn_files_transfer *t = owner;
    enter_phase(t, PHASE_SYNCED);
    if (result->has_lost_data)
        forget_verified(t);
    if (!t->fetch) {
        gn_files_folder_job_release(t->job);
    } else if (result->err) {
        fail_transfer(t, result->err, result->detail);
    } else if (result->repeats) {
        enter_phase(t, PHASE_FILES);
        t->have = 0;
        fill_files(t);
    } else {
        complete_transfer(t);
    }
}

static void complete_transfer(struct gn_files_transfer *t)
{
    if (t->link.folder && t->phase != PHASE_SYNCED) {
        enter_phase(t, PHASE_SYNCING);
        gn_files_folder_job_sync(t->job);
        return;
    }
    t->may_be_refused = false;
    const enum gn_err shortfall = gn_files_folder_job_shortfall(t->job);
    if (!shortfall)
        forget_verified(t);
    t->shared->planned(t->owner, true);
    gn_files_patch_job_keep(t->patch);
    if (t->only) {
        complete_partial(t);
        return;
    }
    enum gn_err err = t->target ? gn_files_item_copied(t->shared->catalog, &t->link.root, t->target) : GN_OK;
    const struct gn_files_item *item = gn_files_item_get(t->shared->catalog, &t->link.root);
    if (!err && t->link.folder && gn_files_folder_job_manifest(t->job)->entries == 0 && t->target)
        err = gn_os_part_mkdirs(t->shared->env->dir, t->target);
    if (!err && item && (!item->name || (t->target && item->path && strcmp(t->target, item->path) != 0)))
        /* The catalog had the content without a name or at another path, so this copy is recorded too. */
        err = list_content(t);
    else if (!err)
        err = gn_files_items_flush(t->shared->catalog);
    if (!err && item && t->link.is_public)
        err = gn_files_item_set_public(t->shared->catalog, &t->link.root, true);
    if (err) {
        fail_transfer(t, err, NULL);
        return;
    }
    if (t->prunes)
        gn_files_unshare_replaced(t->shared->unsharer, &t->link.root, t->target);
    struct gn_files_relocator *relocator = t->shared->unsharer->relocator;
    if (gn_files_folder_job_has_staged(t->job)) /* The index still has the temporary paths of the replacements. */
        gn_files_recheck_start(relocator);
    if (t->link.folder && item && (item->changed > 0 || gn_files_relocator_is_busy(relocator)))
        gn_files_relocate_recount(relocator);
    t->have = t->total;
    gn_files_status_end_wait(&t->status, GN_FILES_WAIT_PROVIDERS);
    (void)snprintf(t->status.detail, sizeof t->status.detail, "%s", gn_files_folder_job_summary(t->job));
    gn_files_provide(t->shared->catalog, &t->link.root, true);
    if (shortfall) /* The folder is served, but the target is not an exact copy. */
        fail_transfer(t, shortfall, gn_files_folder_job_summary(t->job));
    else
        end_transfer(t, TRANSFER_DONE, GN_OK, NULL);
}

/* Starts the download of an entry. Returns false if the transfer has failed. */
static bool start_entry(struct gn_files_transfer *t, const struct gn_files_folder_entry *entry)
{
    t->entry = entry->index;
    const enum gn_err err = add_manifest_entry(t, entry);
    if (err)
        fail_transfer(t, err,
                      err == GN_E_LIMIT ? "a path in the folder would exceed 4095 bytes. Download to a shorter path"
                                        : NULL);
    return !err;
}

static void fill_files(struct gn_files_transfer *t)
{
    struct gn_files_folder_entry entry;
    if (!t->fetch || (t->phase != PHASE_FILES && t->phase != PHASE_LAST_FILES))
        return;
    const gn_time_us rtt = gn_files_providers_rtt(t->providers);
    const bool add = gn_files_active_may_start_batch(&t->active, rtt);
    while (t->phase == PHASE_FILES && add && gn_files_active_may_open(&t->active, t->shared->parts, rtt)) {
        if (!gn_files_folder_job_next(t->job, &entry))
            enter_phase(t, PHASE_LAST_FILES);
        else if (!start_entry(t, &entry))
            return;
    }
    if (t->phase == PHASE_LAST_FILES && t->active.len == 0)
        complete_transfer(t);
    else
        gn_files_parts_start(t->shared->parts, gn_os_clock_now());
}

static bool may_reuse(const struct gn_files_transfer *t, const char *path)
{
    return t->link.restricted || !gn_files_reuse_is_restricted(t->shared->catalog, path);
}

static enum gn_err set_target(struct gn_files_transfer *t, struct gn_files_target_decision *decision)
{
    char *target = decision->target;
    t->target = gn_files_text(t->shared->env, target);
    if (!t->target)
        return GN_E_NO_MEMORY;
    t->may_be_refused = !gn_os_part_may_write(target, t->overwrite);
    t->reuses_target = t->overwrite && may_reuse(t, target);
    if (t->origin == GN_FILES_TRANSFER_FETCH || (decision->is_unhidden && t->anchor.len == strlen(target)))
        t->anchor = gn_files_plan_anchor(target);
    gn_files_plan_resolve(target, t->target);
    gn_alloc_free(t->shared->env->alloc, t->resolved);
    t->resolved = gn_files_text(t->shared->env, target);
    return t->resolved ? GN_OK : GN_E_NO_MEMORY;
}

static struct gn_files_target_facts gather_facts(const struct gn_files_transfer *t, enum gn_files_target_event event)
{
    const struct gn_files_item *known = gn_files_item_get(t->shared->catalog, &t->link.root);
    struct gn_files_target_facts facts = {.event = event,
                                          .is_known_file = known && known->name && !(known->flags & GN_BLOB_MANIFEST),
                                          .is_known_folder = known && (known->flags & GN_BLOB_MANIFEST),
                                          .length = t->length,
                                          .target_is_folder = t->target && gn_os_part_is_folder(t->target)};
    if (t->path && t->placement.is_chosen) {
        const struct gn_files_anchor existing = gn_files_plan_anchor(t->path);
        facts.path_is_started = existing.len == strlen(t->path) && existing.ino == t->folder_ino;
    } else if (t->path) {
        gn_files_target_inspect(&facts, &t->link, t->path);
    }
    return facts;
}

/* Carries out the decision of gn_files_target_decide, and returns its errors or GN_E_NO_MEMORY. */
static enum gn_err place_content(struct gn_files_transfer *t, enum gn_files_target_event event)
{
    struct gn_files_target_decision decision;
    const struct gn_files_target_facts facts = gather_facts(t, event);
    enum gn_err err = gn_files_target_decide(&decision, &t->placement, &t->link, &facts);
    const bool switches = decision.is_new && event != GN_FILES_TARGET_REQUESTED;
    if (switches) {
        gn_alloc_free(t->shared->env->alloc, t->target);
        t->target = NULL;
        t->folder_ino = 0;
    }
    if (!err && decision.target[0])
        err = set_target(t, &decision);
    if (switches)
        t->shared->changed(t->owner);
    return err;
}

static bool may_patch_manifest(const struct gn_files_transfer *t)
{
    const bool has_manifest = gn_files_item_get(t->shared->catalog, &t->link.root) != NULL;
    return t->phase == PHASE_INFO && t->length >= GN_PATCH_MANIFEST_MIN && !has_manifest;
}

/* Starts the manifest or the single file. The content's length and root must be known. */
static void begin_wanted_files(struct gn_files_transfer *t)
{
    enum gn_err err = place_content(t, GN_FILES_TARGET_MEASURED);
    if (err) {
        fail_transfer(t, err, NULL);
        return;
    }
    t->total = t->link.folder ? 0 : t->length;
    if (!t->link.folder && (!request_admission(t) || start_patch(t)))
        return;
    if (t->link.folder && may_patch_manifest(t) && start_patch(t))
        return;
    err = t->link.folder ? add_manifest(t) : add_single(t);
    if (err)
        fail_transfer(t, err, NULL);
    else
        gn_files_parts_start(t->shared->parts, gn_os_clock_now());
}

/* ---- opening and finishing files ---- */

/* Runs the download scheduler after a file was opened or finished. For small files, it runs only once, after the
 * whole batch. */
static void pump_after(struct gn_files_transfer *t, bool is_short)
{
    if (!is_short) {
        pump_transfer(t);
    } else if (t->pump == PUMP_IDLE) {
        t->pump = PUMP_DEFERRED;
        t->shared->pump_deferred = true;
    }
}

static void schedule_ranges(struct gn_files_transfer *t, struct gn_files_part *g)
{
    if (gn_blob_part_complete(gn_files_part_blob(g))) {
        gn_files_part_finish(g);
        return;
    }
    uint32_t *number = &gn_files_active_entry(&t->active, g)->number;
    gn_fetch_set_range_bytes(t->fetch, (uint64_t)gn_files_part_range_leaves(g) * GN_MERKLE_LEAF);
    const enum gn_err err = gn_fetch_file_add(t->fetch, number, gn_files_part_target(g)->length);
    if (err) {
        fail_transfer(t, err, NULL);
        return;
    }
    if (spreads(t) && gn_files_part_config(g)->is_member)
        gn_fetch_file_set_entry(t->fetch, *number, gn_files_part_config(g)->entry);
    mark_started(t, g);
    gn_files_availability_local(t->fetch, *number, g);
    pump_after(t, gn_files_part_is_short(g));
}

static void fail_part(struct gn_files_transfer *t, struct gn_files_part *g, enum gn_err err)
{
    char detail[GN_FILES_DETAIL];
    if (err == GN_E_EXISTS && gn_os_part_is_special(gn_files_part_target(g)->target))
        err = GN_E_REFUSED; /* Overwriting would not help. */
    if (err == GN_E_EXISTS && gn_files_folder_job_defer_conflict(t->job)) {
        gn_files_active_remove(&t->active, g);
        gn_files_part_end(g, true);
        fill_files(t);
        return;
    }
    fail_transfer(t, err, gn_files_status_part_error(detail, g, err) ? detail : NULL);
}

/* Retries the file later. The target folder is missing or has another inode, so its disk is probably not mounted. */
static void wait_for_disk(struct gn_files_transfer *t, struct gn_files_part *g)
{
    gn_files_status_wait_for_disk(&t->status, t->target);
    gn_files_part_retry(g, gn_time_add(gn_os_clock_now(), DISK_RETRY));
}

static void note_target_folder(struct gn_files_transfer *t, const struct gn_files_part *g)
{
    const struct gn_blob_state *what = gn_files_part_target(g);
    gn_files_status_end_wait(&t->status, GN_FILES_WAIT_DISK);
    if (t->folder_ino != 0 || !t->target || (what->flags & GN_BLOB_OWN_FILE))
        return;
    t->folder_ino = what->folder_ino;
    if (t->folder_ino != 0)
        t->shared->changed(t->owner);
}

static void on_part_opened(void *owner, struct gn_files_part *g, enum gn_err err)
{
    struct gn_files_transfer *t = owner;
    if (err == GN_E_AGAIN) {
        wait_for_disk(t, g);
        return;
    }
    if (!err)
        note_target_folder(t, g);
    if (err)
        fail_part(t, g, err);
    else
        schedule_ranges(t, g);
}

static enum gn_err index_file(struct gn_files_transfer *t, const struct gn_files_part *g)
{
    char name[GN_NAME_COMPONENT_MAX + 1U];
    bool single = !t->link.folder;
    if (!gn_files_part_entry(g))
        return GN_OK;
    struct gn_blob_entry entry = *gn_files_part_entry(g);
    entry.flags |= gn_files_part_target(g)->flags;
    if (gn_files_part_unrestricts(g))
        gn_files_item_unrestrict(t->shared->catalog, &entry.id, false);
    if (lists_each_file(t)) {
        gn_name_sanitize(name, gn_files_entry_name(gn_files_active_entry(&t->active, g)->path));
        return gn_files_item_put(t->shared->catalog, &entry, name, NULL, entry.length);
    }
    const enum gn_err err = gn_files_item_put(t->shared->catalog, &entry, single ? t->link.name : NULL,
                                              single ? t->target : NULL, t->total);
    if (err || !single || is_own_share(t))
        return err;
    return gn_files_item_protect(t->shared->catalog, &entry.id, t->link.protected_files[0] != '\0');
}

/* Restarts the transfer because a supposed file has turned out to be a folder's manifest, or the reverse. */
static void restart_as_other_kind(struct gn_files_transfer *t, struct gn_files_part *g)
{
    gn_files_active_remove(&t->active, g);
    gn_files_part_end(g, true);
    gn_files_patch_job_stop(t->patch, true);
    const enum gn_err err = place_content(t, GN_FILES_TARGET_OTHER_KIND);
    if (err)
        fail_transfer(t, err, NULL);
    else
        begin_wanted_files(t);
    pump_transfer(t);
}

static void on_part_finished(void *owner, struct gn_files_part *g, enum gn_err err)
{
    struct gn_files_transfer *t = owner;
    if (err == GN_E_UNSUPPORTED && gn_files_part_is_other_kind(g)) {
        restart_as_other_kind(t, g);
        return;
    }
    if (err == GN_E_CORRUPT) { /* The disk has lost some ranges of the file, so they are fetched again. */
        GN_LOG(t->shared->env->log, GN_LOG_ERROR, "files.disk.lost", GN_F_ID("content", &gn_files_part_target(g)->id));
        schedule_ranges(t, g);
        return;
    }
    if (!err) {
        /* A file that already existed at its target is finished without an `opened` callback. */
        note_target_folder(t, g);
        err = index_file(t, g);
    }
    if (err) {
        fail_part(t, g, err);
        return;
    }
    mark_progress(t, g, GN_FILE_WIRE_COMPLETE);
    const bool is_short = gn_files_part_is_short(g);
    if (t->phase >= PHASE_FILES)
        t->have += gn_files_part_target(g)->length;
    gn_files_active_remove(&t->active, g);
    gn_files_part_end(g, false);
    if (t->phase == PHASE_MANIFEST && t->link.bitmap.length > 0)
        start_bitmap(t);
    else if (t->phase < PHASE_READING)
        start_reading_manifest(t);
    else
        fill_files(t);
    pump_after(t, is_short);
}

/* Counts verified bytes, and announces this node as a provider when the first bytes have been written. */
static void note_written(struct gn_files_transfer *t, uint32_t file, uint64_t bytes)
{
    mark_started(t, find_file(t, file));
    t->shared->fetched_bytes += bytes;
    if (t->phase >= PHASE_FILES)
        t->written += bytes;
    if (!t->announced && spreads(t) && t->fetch && !t->shared->closing) {
        t->announced = true; /* Peers can fetch the finished ranges before the download is complete. */
        gn_files_provide(t->shared->catalog, &t->link.root, true);
    }
}

/* ---- the link's patch ---- */

static void on_patch_planned(void *owner)
{
    struct gn_files_transfer *t = owner;
    enum gn_err err = GN_OK;
    if (t->phase == PHASE_MANIFEST_PATCH) {
        err = add_manifest(t);
    } else {
        enter_phase(t, PHASE_FILES);
        if (!t->link.folder)
            err = add_single(t);
    }
    if (err)
        fail_transfer(t, err, NULL);
    else if (t->phase == PHASE_MANIFEST)
        gn_files_parts_start(t->shared->parts, gn_os_clock_now());
    fill_files(t);
    pump_transfer(t);
}

static void on_patch_received(void *owner, uint64_t wire_bytes, uint64_t written)
{
    struct gn_files_transfer *t = owner;
    t->transferred += wire_bytes;
    t->patch_bytes += written;
    t->status.progress_at = gn_os_clock_now(); /* The job detects a stalled patch by itself. */
    if (written > 0)
        note_written(t, UINT32_MAX, written);
}

/* Returns true if the manifest or the files must wait for on_patch_planned. */
static bool start_patch(struct gn_files_transfer *t)
{
    struct gn_files_transfer_shared *s = t->shared;
    const bool is_manifest = t->phase == PHASE_INFO;
    const struct gn_files_patch_job_config config = {
        .env = s->env,
        .catalog = s->catalog,
        .parts = s->parts,
        .channels = s->channels,
        .rng = &s->rng,
        .crypto = &s->crypto,
        .update = {.link = &t->link,
                   .selection = t->link.folder && !is_manifest ? gn_files_folder_job_selection(t->job) : NULL,
                   .length = t->length,
                   .is_manifest = is_manifest,
                   .target = t->target,
                   .reuses_target = t->reuses_target,
                   .reuse = t->reuse,
                   .verified = gn_files_parts_verified(s->parts),
                   .verified_target = t->is_attached ? gn_os_verified_target(t->target) : 0},
        .total = t->total,
        .planned = on_patch_planned,
        .received = on_patch_received,
        .owner = t};
    if (t->patch && gn_files_patch_job_awaits_files(t->patch)) {
        enter_phase(t, PHASE_PATCH);
        gn_files_patch_job_plan_files(t->patch, &config.update, t->providers);
        return true;
    }
    if (t->patch || !t->target || !(t->patch = gn_files_patch_job_start(&config, t->providers)))
        return false;
    enter_phase(t, is_manifest ? PHASE_MANIFEST_PATCH : PHASE_PATCH);
    return true;
}

/* ---- ending the transfer ---- */

/* Ends a running transfer. If `detail` is NULL, the status message is derived from `err`. */
static void end_transfer(struct gn_files_transfer *t, enum transfer_state state, enum gn_err err, const char *detail)
{
    const struct gn_files_transfer_shared *shared = t->shared;
    struct gn_fetch *fetch = t->fetch;
    gn_files_status_end_wait(&t->status, GN_FILES_WAIT_PROVIDERS);
    if (!fetch)
        return;
    t->patch_bytes = 0;
    t->have = count_have(t);
    gn_files_folder_job_cancel(t->job);
    t->state = state;
    t->err = err;
    t->status.rate = 0;
    if (!detail && err == GN_E_UNSUPPORTED && gn_files_transfer_is_partial(t) && t->phase <= PHASE_MANIFEST)
        detail = "the link names a single file, and not a folder";
    if (err && !shared->closing)
        gn_files_status_fail(&t->status, err, detail, t->target);
    t->fetch = NULL; /* Channel events must not reach the scheduler after this point. */
    gn_files_providers_stop(t->providers);
    gn_fetch_free(fetch);
    gn_list_remove(&t->progress.node);
    gn_alloc_free(shared->env->alloc, t->progress.map);
    t->progress.map = NULL;
    const bool discard = state == TRANSFER_CANCELLED || err == GN_E_QUOTA;
    gn_files_active_end(&t->active, discard);
    gn_files_patch_job_stop(t->patch, discard || state == TRANSFER_DONE);
    gn_files_folder_job_release(t->job);
    gn_files_claim_drop(&t->claim);
    const struct gn_files_item *item = gn_files_item_get(shared->catalog, &t->link.root);
    const bool listed = item && item->name;
    if (t->announced && state != TRANSFER_DONE && !listed && !shared->has_sibling(t->owner, true))
        gn_files_provide(shared->catalog, &t->link.root, false);
    /* The finished files stay at the target, and only the index records that they are restricted. */
    const bool keeps_index = gn_files_transfer_is_partial(t) || (t->link.restricted && t->target);
    if (discard && item && !listed && !keeps_index && !shared->has_sibling(t->owner, false))
        gn_files_unshare_cancelled(shared->unsharer, &t->link.root);
    GN_LOG(shared->env->log, err && state == TRANSFER_FAILED ? GN_LOG_WARN : GN_LOG_INFO, "files.transfer.ended",
           GN_F_U64("transfer", t->id), GN_F_ERR("err", err), GN_F_U64("bytes", t->have));
    shared->changed(t->owner);
}

/* ---- replies from providers ---- */

static void learn_content(struct gn_files_transfer *t, uint32_t provider, uint32_t file,
                          const struct gn_file_wire_info *info)
{
    gn_time_us now = gn_os_clock_now();
    struct gn_merkle_hash root;
    if (!t->fetch)
        return;
    if (file != t->info_file) {
        gn_files_availability_info(t->fetch, find_file(t, file), provider, file, info);
        return;
    }
    memcpy(root.b, info->root, sizeof root.b);
    if (gn_merkle_verify_id(&t->link.root, info->length, &root)) {
        gn_fetch_failed(t->fetch, provider, file, 0, GN_FETCH_F_LIE, now);
        return;
    }
    gn_files_providers_confirm(t->providers, provider);
    t->length = info->length;
    t->root = root;
    gn_fetch_done(t->fetch, provider, file, 0, now);
}

static void end_range(struct gn_files_transfer *t, const struct gn_files_channel_event *ev)
{
    const gn_time_us now = gn_os_clock_now();
    if (!t->fetch)
        return;
    if (!ev->err && ev->tail) {
        gn_fetch_tail_done(t->fetch, ev->provider, ev->file, ev->range);
    } else if (!ev->err) {
        t->status.progress_at = now; /* A search is progress even if it finds nothing. */
        gn_fetch_done(t->fetch, ev->provider, ev->file, ev->range, now);
    } else if (gn_err_class(ev->err) == GN_ERR_CLASS_PEER) {
        GN_LOG(t->shared->env->log, GN_LOG_WARN, "files.range.wrong",
               GN_F_ID("peer", gn_fetch_provider_id(t->fetch, ev->provider)), GN_F_ID("content", &t->link.root),
               GN_F_U64("range", ev->range));
        gn_fetch_failed(t->fetch, ev->provider, ev->file, ev->range, GN_FETCH_F_LIE, now);
    } else if (ev->err != GN_E_CANCELLED) {
        end_transfer(t, TRANSFER_FAILED, ev->err, NULL);
    }
}

static void on_provider_event(void *owner, const struct gn_files_channel_event *ev)
{
    struct gn_files_transfer *t = owner;
    switch (ev->type) {
    case GN_FILES_CHANNEL_ARRIVED:
        t->transferred += ev->wire_bytes;
        return;
    case GN_FILES_CHANNEL_READ:
        /* Data that arrives in the middle of a range counts as progress, so a slow provider is not reported as
         * stalled. */
        if (ev->moving)
            t->status.progress_at = gn_os_clock_now();
        if (ev->idle)
            return;
        break;
    case GN_FILES_CHANNEL_INFO:
        learn_content(t, ev->provider, ev->file, ev->info);
        return; /* The READ event that follows runs the scheduler. */
    case GN_FILES_CHANNEL_MAP:
        return;
    case GN_FILES_CHANNEL_REFUSED:
        if (t->fetch)
            gn_files_availability_refusal(t->fetch, ev, t->info_file);
        return;
    case GN_FILES_CHANNEL_RANGE:
        if (ev->bytes > 0)
            note_written(t, ev->file, ev->bytes);
        if (ev->ended)
            end_range(t, ev);
        if (ev->bytes == 0 && !ev->ended)
            return;
        break;
    case GN_FILES_CHANNEL_UP:
    case GN_FILES_CHANNEL_LOST:
    case GN_FILES_CHANNEL_FREED:
        break;
    }
    pump_transfer(t);
}

static void on_providers_found(void *owner)
{
    pump_transfer(owner);
}

/* ---- the scheduler's actions ---- */

static void query_file(struct gn_files_transfer *t, const struct gn_fetch_act *act)
{
    struct gn_files_channel *c = gn_files_providers_channel(t->providers, act->provider);
    const struct gn_files_part *g = find_file(t, act->file);
    const struct gn_id *content = act->file == t->info_file ? &t->link.root : g ? &gn_files_part_target(g)->id : NULL;
    if (content && (!c || gn_files_channel_query_blocks(c, act->file, content)))
        gn_files_providers_disconnect(t->providers, act->provider);
}

static void query_map(struct gn_files_transfer *t, const struct gn_fetch_act *act)
{
    struct gn_files_channel *c = gn_files_providers_channel(t->providers, act->provider);
    if (!c || gn_files_channel_query_map(c, &t->link.root, act))
        gn_files_providers_disconnect(t->providers, act->provider);
}

/* Returns true if the first block will probably be requested from this provider once the INFO reply has arrived. The
 * request reveals the file's size, so the provider must be known to have the content id. */
static bool is_worth_prefetching(const struct gn_files_transfer *t, uint32_t provider)
{
    struct gn_fetch_stats stats;
    gn_fetch_stats(t->fetch, &stats);
    return t->link.has_size && !t->link.folder && !t->reuse && t->origin == GN_FILES_TRANSFER_FETCH &&
           stats.in_flight == 1U && gn_files_providers_knows_id(t->providers, provider) &&
           !t->shared->has_sibling(t->owner, false) && has_space(t) &&
           gn_os_part_is_new(t->shared->env->dir, &t->link.root, t->target);
}

static void request_range(struct gn_files_transfer *t, const struct gn_fetch_act *act)
{
    struct gn_files_channel *c = gn_files_providers_channel(t->providers, act->provider);
    const struct gn_files_part *g = find_file(t, act->file);
    enum gn_err err = GN_E_CLOSED;
    uint64_t bytes = 0;
    if (act->file == t->info_file)
        err = c ? gn_files_channel_query(c, act->file, &t->link.root) : GN_E_CLOSED;
    else if (g && c)
        err = gn_files_channel_request(c, &bytes, g, act);
    if (err == GN_E_EXISTS && g && gn_files_part_pass(g) != GN_FILES_PASS_SEARCH)
        gn_files_availability_local(t->fetch, act->file, g); /* One proof can complete many ranges of zeros. */
    if (!err && bytes > 0 && t->fetch)
        gn_fetch_request_shrink(t->fetch, act, bytes);
    if (!err && act->file == t->info_file && is_worth_prefetching(t, act->provider))
        gn_files_channel_prefetch(c, &t->link.root, t->link.size);
    else if (err == GN_E_CANCELLED)
        gn_files_providers_reconnect(t->providers, act->provider);
    else if (err == GN_E_EXISTS)
        gn_fetch_done(t->fetch, act->provider, act->file, act->range, gn_os_clock_now());
    else if (err)
        gn_files_providers_disconnect(t->providers, act->provider);
}

static void note_dropped(struct gn_files_transfer *t, const struct gn_fetch_act *act)
{
    static const char *const reasons[] = {"lied", "stalled", "not_found", "unreachable", "outdated"};
    gn_files_providers_dropped(t->providers, act->provider, act->reason);
    t->dropped += act->reason == GN_FETCH_LIED || act->reason == GN_FETCH_STALLED;
    GN_LOG(t->shared->env->log, GN_LOG_INFO, "files.provider.dropped",
           GN_F_ID("peer", gn_fetch_provider_id(t->fetch, act->provider)), GN_F_STR("reason", reasons[act->reason]),
           GN_F_U64("transfer", t->id));
}

static void end_scheduled_file(struct gn_files_transfer *t, uint32_t file)
{
    struct gn_files_part *g = find_file(t, file);
    if (file == t->info_file) {
        t->info_file = UINT32_MAX;
        begin_wanted_files(t);
    } else if (g) {
        gn_files_active_entry(&t->active, g)->number = UINT32_MAX;
        if (gn_files_part_pass(g) == GN_FILES_PASS_DATA)
            gn_files_part_finish(g);
        else
            gn_files_part_next_pass(g);
    }
}

static void do_fetch_act(struct gn_files_transfer *t, const struct gn_fetch_act *act)
{
    switch (act->type) {
    case GN_FETCH_CONNECT:
        gn_files_providers_connect(t->providers, act->provider);
        return;
    case GN_FETCH_QUERY:
        query_file(t, act);
        return;
    case GN_FETCH_MAP:
        query_map(t, act);
        return;
    case GN_FETCH_REQUEST:
        request_range(t, act);
        return;
    case GN_FETCH_CLOSE:
        gn_files_providers_close(t->providers, act->provider);
        return;
    case GN_FETCH_DROPPED:
        note_dropped(t, act);
        return;
    case GN_FETCH_SEARCH:
        gn_files_providers_search(t->providers);
        return;
    case GN_FETCH_PAGE:
        gn_files_providers_page(t->providers);
        return;
    case GN_FETCH_FILE_DONE:
        end_scheduled_file(t, act->file);
        return;
    }
}

/* Carries out the scheduler's actions. A nested call returns immediately, because the outer loop continues. */
static void pump_transfer(struct gn_files_transfer *t)
{
    struct gn_fetch_act act;
    if (t->pump == PUMP_ACTIVE)
        return;
    t->pump = PUMP_ACTIVE;
    while (t->fetch && gn_fetch_next(t->fetch, &act, gn_os_clock_now()))
        do_fetch_act(t, &act);
    t->pump = PUMP_IDLE;
}

void gn_files_transfer_settle(struct gn_files_transfer *t)
{
    if (t->pump == PUMP_DEFERRED)
        pump_transfer(t);
}

/* ---- data that readers are waiting for ---- */

/* Reports whether the transfer will deliver the demanded file. A file of a folder is started ahead of its turn. */
static void cover_demand(struct gn_files_transfer *t, struct gn_files_demand *demand)
{
    struct gn_files_folder_entry entry;
    if (!demand->entry) {
        demand->coming = true;
        if (!t->link.folder && t->phase >= PHASE_FILES) {
            demand->name = t->link.name;
            demand->length = t->length;
        }
        return;
    }
    const struct gn_files_selection *selection = gn_files_folder_job_selection(t->job);
    if (t->list || (t->phase >= PHASE_FILES && !gn_files_selection_has(selection, demand->entry)))
        return;
    demand->coming = true;
    if (t->phase == PHASE_FILES && demand->waits && t->active.len < GN_FETCH_FILES_MAX &&
        gn_files_folder_job_take(t->job, &entry, demand->entry))
        (void)start_entry(t, &entry);
}

static void focus_file(struct gn_files_transfer *t, const struct gn_files_active_file *file,
                       struct gn_files_demand *demand)
{
    const struct gn_blob_part *part = gn_files_part_blob(file->part);
    uint64_t leaf = 0, run = 0;
    if (demand->waits)
        gn_files_part_await(file->part);
    if (gn_files_part_state(file->part) == GN_FILES_PART_WAITING)
        gn_files_parts_start(t->shared->parts, gn_os_clock_now());
    if (!part || file->number == UINT32_MAX ||
        !gn_blob_part_missing(part, &leaf, &run, demand->offset / GN_MERKLE_LEAF, 1))
        return;
    const struct gn_fetch_focus focus = {
        .reader = demand->reader, .file = file->number, .offset = leaf * GN_MERKLE_LEAF, .seek = demand->seek};
    gn_fetch_set_focus(t->fetch, &focus, gn_os_clock_now());
    demand->focused = true;
}

void gn_files_transfer_prefer(struct gn_files_transfer *t, struct gn_files_demand *demand)
{
    if (gn_files_transfer_fetches(t, demand->root)) {
        cover_demand(t, demand);
        demand->has_provider |=
            t->status.wait != GN_FILES_WAIT_PROVIDERS || !gn_files_providers_are_exhausted(t->providers);
    }
    /* The file may be open in a transfer of another link, because only one transfer at a time writes a content. */
    for (size_t i = 0; demand->content && i < t->active.len; i++) {
        if (gn_id_eq(&gn_files_part_target(t->active.files[i].part)->id, demand->content))
            focus_file(t, &t->active.files[i], demand);
    }
    if (demand->focused && demand->seek)
        pump_transfer(t);
}

/* ---- creating and controlling a transfer ---- */

static enum gn_err create_scheduler(struct gn_files_transfer *t)
{
    struct gn_files_transfer_shared *s = t->shared;
    const struct gn_files_providers_config config = {.env = s->env,
                                                     .channels = s->channels,
                                                     .crypto = &s->crypto,
                                                     .link = &t->link,
                                                     .parts =
                                                         t->only ? GN_FILES_PARTS_ALWAYS : GN_FILES_PARTS_IF_SOURCELESS,
                                                     .event = on_provider_event,
                                                     .wake = on_providers_found,
                                                     .owner = t};
    const enum gn_err err = gn_fetch_new(&t->fetch, &(struct gn_fetch_config){.alloc = s->env->alloc, .rng = &s->rng});
    return err ? err : gn_files_providers_new(&t->providers, &config, t->fetch);
}

static enum gn_err create_folder_job(struct gn_files_transfer *t)
{
    const struct gn_files_folder_job_config config = {
        .env = t->shared->env,
        .link = &t->link,
        .only = t->only,
        .list = t->list,
        .prunes = t->prunes,
        .lacks_kind = t->placement.lacks_kind,
        .shows_file = t->placement.shows_file,
        .started_ino = t->folder_ino,
        .trusts_files = t->origin == GN_FILES_TRANSFER_RESUMED && t->folder_ino != 0,
        .read = on_manifest_read,
        .synced = on_small_files_synced,
        .owner = t,
    };
    return gn_files_folder_job_new(&t->job, &config);
}

static enum gn_err parse_params(struct gn_files_transfer *t, const struct gn_files_saved *params)
{
    const enum gn_err err = gn_file_link_parse(&t->link, params->link, strlen(params->link));
    if (err)
        return err;
    t->list = params->list;
    t->only = params->only ? gn_files_text(t->shared->env, params->only) : NULL;
    if (params->only && !t->only)
        return GN_E_NO_MEMORY;
    t->id = params->id;
    t->status = (struct gn_files_status){.log = t->shared->env->log, .transfer = t->id};
    t->overwrite = params->overwrite;
    t->is_attached = params->is_attached;
    t->prunes = params->prunes;
    t->folder_ino = params->folder_ino;
    t->anchor = params->anchor;
    if (params->reuse && may_reuse(t, params->reuse) && !(t->reuse = gn_files_text(t->shared->env, params->reuse)))
        return GN_E_NO_MEMORY;
    t->total = t->link.has_size && !gn_files_transfer_is_partial(t) ? t->link.size : 0;
    t->link_text = gn_files_text(t->shared->env, params->link);
    t->path = params->path ? gn_files_text(t->shared->env, params->path) : NULL;
    if (!t->link_text || (params->path && !t->path))
        return GN_E_NO_MEMORY;
    t->placement = (struct gn_files_placement){.path = t->path,
                                               .is_chosen = params->is_chosen,
                                               .keeps_name = params->keeps_name,
                                               .selects = t->only != NULL,
                                               .lists = t->list};
    return place_content(t, GN_FILES_TARGET_REQUESTED);
}

enum gn_err gn_files_transfer_new(struct gn_files_transfer **out, struct gn_files_transfer_shared *shared,
                                  const struct gn_files_saved *params, enum gn_files_transfer_origin origin,
                                  void *owner)
{
    struct gn_files_transfer *t = gn_alloc_zeroed(shared->env->alloc, 1, sizeof *t);
    *out = NULL;
    if (!t)
        return GN_E_NO_MEMORY;
    t->shared = shared;
    t->owner = owner;
    t->origin = origin;
    t->info_file = UINT32_MAX;
    t->active.files = gn_alloc_zeroed(shared->env->alloc, GN_FETCH_FILES_MAX, sizeof *t->active.files);
    enum gn_err err = t->active.files ? parse_params(t, params) : GN_E_NO_MEMORY;
    if (!err)
        err = create_folder_job(t);
    if (!err)
        err = create_scheduler(t);
    if (err) {
        gn_files_transfer_free(t);
        return err;
    }
    t->announced = origin == GN_FILES_TRANSFER_RESUMED && spreads(t);
    if (t->announced)
        gn_files_provide_restore(shared->catalog, &t->link.root);
    *out = t;
    return GN_OK;
}

bool gn_files_transfer_trim(struct gn_files_transfer *t)
{
    if (t->fetch || (t->providers && !gn_files_providers_is_idle(t->providers)) ||
        !gn_files_patch_job_is_idle(t->patch))
        return false;
    gn_files_patch_job_free(t->patch);
    t->patch = NULL;
    gn_files_providers_free(t->providers);
    gn_alloc_free(t->shared->env->alloc, t->active.files);
    t->providers = NULL;
    t->active.files = NULL;
    if (t->job && gn_files_folder_job_is_busy(t->job))
        return false;
    gn_files_folder_job_free(t->job);
    t->job = NULL;
    return true;
}

void gn_files_transfer_free(struct gn_files_transfer *t)
{
    const struct gn_alloc *alloc = t->shared->env->alloc;
    GN_CHECK(t->active.len == 0);
    gn_files_patch_job_free(t->patch);
    gn_files_providers_free(t->providers);
    gn_fetch_free(t->fetch);
    gn_alloc_free(alloc, t->active.files);
    gn_files_folder_job_free(t->job);
    gn_alloc_free(alloc, t->only);
    gn_alloc_free(alloc, t->resolved);
    gn_alloc_free(alloc, t->reuse);
    gn_alloc_free(alloc, t->link_text);
    gn_alloc_free(alloc, t->path);
    gn_alloc_free(alloc, t->target);
    gn_alloc_free(alloc, t);
}

/* Returns true if the length and root are known without a request, because the content is empty or in the catalog. */
static bool is_known_already(struct gn_files_transfer *t)
{
    struct gn_id empty;
    gn_merkle_content_id(&empty, 0, &(struct gn_merkle_hash){{0}});
    if (gn_id_eq(&empty, &t->link.root))
        return true;
    const struct gn_files_item *item = gn_files_item_get(t->shared->catalog, &t->link.root);
    if (!item || item->state != GN_FILES_SHARED)
        return false;
    t->length = item->length;
    t->root = item->root;
    return true;
}

void gn_files_transfer_start(struct gn_files_transfer *t)
{
    t->shared->planned(t->owner, false);
    if (!t->fetch)
        return;
    gn_files_tick_start(t->shared->env);
    gn_os_verified_forget(gn_files_parts_verified(t->shared->parts), 0);
    t->progress.root = t->link.root;
    if (spreads(t))
        gn_files_parts_add_progress(t->shared->parts, &t->progress);
    gn_files_providers_add_link(t->providers, &t->link);
    if (is_known_already(t)) {
        begin_wanted_files(t);
        pump_transfer(t);
        return;
    }
    /* The INFO request is given to the scheduler as if it were a file with one range, so that it gets the same
     * timeouts and retries as other requests. */
    enum gn_err err = gn_fetch_file_add(t->fetch, &t->info_file, 1);
    if (err)
        end_transfer(t, TRANSFER_FAILED, err, NULL);
    else
        pump_transfer(t);
}

static bool is_same_text(const char *a, const char *b)
{
    return a && b ? strcmp(a, b) == 0 : a == b;
}

bool gn_files_transfer_is_equal(const struct gn_files_transfer *t, const struct gn_files_transfer *other)
{
    return gn_files_transfer_is_sibling(t, other) && is_same_text(other->target, t->target) &&
           is_same_text(other->only, t->only) && other->list == t->list;
}

/* Returns true if the folder of the running transfer `old` was replaced or emptied before the request for `t`. */
static bool has_lost_folder(const struct gn_files_transfer *t, const struct gn_files_transfer *old)
{
    if (!t->target || old->folder_ino == 0)
        return t->target && gn_files_plan_is_away(t->target, old->anchor);
    return old->folder_ino != t->anchor.ino || (old->have > 0 && gn_blob_folder_is_away(t->target, 0));
}

bool gn_files_transfer_join(const struct gn_files_transfer *t, struct gn_files_transfer *other)
{
    const bool is_stuck = other->status.wait == GN_FILES_WAIT_DISK || other->dropped > 0;
    const bool has_new_options = (t->overwrite && !other->overwrite) ||
                                 (t->prunes != other->prunes && !other->is_attached) ||
                                 (t->reuse && !is_same_text(t->reuse, other->reuse));
    if (t->origin == GN_FILES_TRANSFER_FETCH && (is_stuck || has_new_options || has_lost_folder(t, other)))
        return false;
    if (t->prunes && !t->is_attached)
        other->is_attached = false;
    other->link.is_public = other->link.is_public || t->link.is_public;
    gn_files_providers_add_link(other->providers, &t->link);
    pump_transfer(other);
    return true;
}

bool gn_files_transfer_needs_check(const struct gn_files_transfer *t, const struct gn_files_transfer *old)
{
    /* Before PHASE_READING, `old` may be stuck with the manifest, which the check needs. */
    return t->is_attached && t->phase < PHASE_ADMISSION && !old->prunes && old->link.folder &&
           old->phase >= PHASE_READING;
}

void gn_files_transfer_take_over(struct gn_files_transfer *t, struct gn_files_transfer *old)
{
    t->id = t->status.transfer = old->id;
    t->announced |= old->announced;
    t->written += old->written;
    t->transferred += old->transferred;
    if (old->overwrite && !has_lost_folder(t, old)) { /* A refusal of the new request would end the update too. */
        t->overwrite = true;
        t->reuses_target = old->reuses_target;
    }
    gn_files_providers_copy(old->providers, t->providers);
    gn_files_transfer_suspend(old);
}

static struct gn_files_plan plan_of(const struct gn_files_transfer *t)
{
    return (struct gn_files_plan){.path = t->target ? t->resolved : NULL,
                                  .id = &t->link.root,
                                  .selection = t->link.folder ? gn_files_folder_job_selection(t->job) : NULL,
                                  .lacks_entries = t->link.folder && t->phase < PHASE_ADMISSION,
                                  .prunes = t->prunes,
                                  .is_repair = t->origin == GN_FILES_TRANSFER_REPAIR,
                                  .may_be_refused = t->may_be_refused};
}

/* Closes the part files of `t` that the folder of `newer` has too, so that they can be resumed. */
static void hand_over_parts(struct gn_files_transfer *t, const struct gn_files_transfer *newer)
{
    const struct gn_manifest *manifest = gn_files_folder_job_manifest(newer->job);
    const struct gn_files_selection *selection = gn_files_folder_job_selection(newer->job);
    struct gn_manifest_entry e;
    struct gn_files_position at;
    for (size_t i = t->active.len; i-- > 0;) {
        struct gn_files_part *g = t->active.files[i].part;
        const struct gn_files_part_config *config = gn_files_part_config(g);
        if (config->kind != GN_PART_FILE || !gn_files_entry_find(&e, &at, manifest, t->active.files[i].path) ||
            !gn_files_selection_has(selection, &at) || memcmp(e.root, config->what.root.b, sizeof e.root) != 0)
            continue;
        gn_files_active_remove(&t->active, g);
        gn_files_part_end(g, false);
    }
}

void gn_files_transfer_yield(struct gn_files_transfer *t, const struct gn_files_transfer *newer, bool is_complete)
{
    GN_CHECK(t != newer);
    if (!t->fetch || !newer->fetch)
        return;
    const struct gn_files_plan ours = plan_of(t);
    struct gn_files_plan theirs = plan_of(newer);
    theirs.is_complete = is_complete;

    switch (gn_files_plan_compete(&ours, &theirs)) {
    case GN_FILES_PLAN_CONTINUES:
        return;
    case GN_FILES_PLAN_STOPS_OVERWRITING:
        t->overwrite = false; /* The end of `newer` stores the change. */
        return;
    case GN_FILES_PLAN_IS_REPLACED:
        if (theirs.selection && strcmp(t->target, newer->target) == 0)
            hand_over_parts(t, newer);
        end_transfer(t, TRANSFER_CANCELLED, GN_E_CANCELLED,
                     "a newer download to the same path has replaced this download");
        return;
    }
}

void gn_files_transfer_admit(struct gn_files_transfer *t)
{
    if (!gn_files_transfer_awaits_space(t) || !has_space(t))
        return;
    t->status.detail[0] = '\0';
    if (t->link.folder)
        begin_folder_files(t);
    else
        begin_wanted_files(t);
}

void gn_files_transfer_cancel(struct gn_files_transfer *t)
{
    end_transfer(t, TRANSFER_CANCELLED, GN_E_CANCELLED, "cancelled");
}

void gn_files_transfer_suspend(struct gn_files_transfer *t)
{
    fail_transfer(t, GN_E_CANCELLED, "the download was stopped. Fetch the link again to resume it");
}

void gn_files_transfer_close(struct gn_files_transfer *t)
{
    fail_transfer(t, GN_E_CLOSED, NULL);
}

/* ---- accessors and progress ---- */

bool gn_files_transfer_is_running(const struct gn_files_transfer *t)
{
    return t->state == TRANSFER_RUNNING;
}

bool gn_files_transfer_is_sibling(const struct gn_files_transfer *t, const struct gn_files_transfer *other)
{
    return other != t && other->fetch && gn_id_eq(&other->link.root, &t->link.root);
}

bool gn_files_transfer_fetches(const struct gn_files_transfer *t, const struct gn_id *root)
{
    return t->fetch && gn_id_eq(&t->link.root, root);
}

bool gn_files_transfer_is_partial(const struct gn_files_transfer *t)
{
    return t->only || t->list;
}

bool gn_files_transfer_awaits_space(const struct gn_files_transfer *t)
{
    return t->fetch && t->phase == PHASE_ADMISSION;
}

bool gn_files_transfer_is_admitted(const struct gn_files_transfer *t)
{
    return t->fetch && !t->target && t->phase >= PHASE_FILES;
}

uint64_t gn_files_transfer_size(const struct gn_files_transfer *t)
{
    return t->total;
}

void gn_files_transfer_save(const struct gn_files_transfer *t, struct gn_files_saved *out)
{
    *out = (struct gn_files_saved){.id = t->id,
                                   .link = t->link_text,
                                   .path = t->target,
                                   .is_chosen = true,
                                   .keeps_name = t->placement.is_chosen ? t->placement.keeps_name
                                                                        : is_same_text(t->path, t->target),
                                   .overwrite = t->overwrite,
                                   .prunes = t->prunes,
                                   .is_attached = t->is_attached,
                                   .folder_ino = t->folder_ino,
                                   .anchor = t->anchor,
                                   .reuse = t->reuse,
                                   .only = t->only,
                                   .list = t->list};
}

bool gn_files_transfer_describe_file(const struct gn_files_transfer *t, struct gn_api_file *out)
{
    const struct gn_files_item *item = gn_files_item_get(t->shared->catalog, &t->link.root);
    if (!t->fetch || t->list || (item && item->name))
        return false;
    *out = (struct gn_api_file){.root = t->link.root,
                                .name = t->link.name,
                                .path = t->target,
                                .kind = t->link.folder ? "folder" : "file",
                                .state = "fetching",
                                .restricted = t->link.restricted,
                                .link = t->link_text,
                                .size = t->total,
                                .have = count_have(t)};
    return true;
}

static const char *transfer_state_name(const struct gn_files_transfer *t)
{
    static const char *const ended[] = {"", "done", "failed", "cancelled"};
    if (t->state != TRANSFER_RUNNING)
        return ended[t->state];
    if (t->phase == PHASE_INFO || t->status.wait == GN_FILES_WAIT_PROVIDERS)
        return "searching";
    const bool are_finishing = t->phase == PHASE_LAST_FILES && gn_files_active_are_finishing(&t->active);
    return are_finishing || gn_files_patch_job_is_working(t->patch) ? "verifying" : "fetching";
}

void gn_files_transfer_describe(const struct gn_files_transfer *t, struct gn_api_transfer *out)
{
    struct gn_fetch_stats stats = {0};
    if (t->fetch)
        gn_fetch_stats(t->fetch, &stats);
    const uint32_t patch_providers = gn_files_patch_job_connected(t->patch);
    *out = (struct gn_api_transfer){.id = t->id,
                                    .root = t->link.root,
                                    .name = t->link.name,
                                    .path = t->target,
                                    .state = transfer_state_name(t),
                                    .size = t->total,
                                    .have = count_have(t),
                                    .rate = t->status.rate,
                                    .providers = (uint32_t)gn_max(stats.connected, patch_providers),
                                    .dropped = t->dropped,
                                    .err = t->err,
                                    .detail = t->status.detail[0] ? t->status.detail : NULL,
                                    .transferred = t->transferred};
    out->reused = out->have > t->written ? out->have - t->written : 0;
}

void gn_files_transfer_tick(struct gn_files_transfer *t, uint64_t window, gn_time_us now)
{
    gn_fetch_set_window(t->fetch, window);
    gn_files_providers_tick(t->providers, now);
    update_status(t, now);
    skip_missing_bitmap(t, now);
    help_waiting_files(t, now);
    gn_files_patch_job_tick(t->patch, window, now);
    pump_transfer(t);
}
