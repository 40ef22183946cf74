/* node/files/fetch/folder_job.c - reads a folder's manifest, syncs its files, and decides whether to repeat them. */
#include "node/files/fetch/folder_job.h"

#include "base/check.h"
#include "base/name.h"
#include "base/os_file.h"
#include "node/files/catalog/catalog.h"
#include "node/files/fetch/os_update.h"
#include "overlay/files/manifest_path.h"
#include "storage/blob/os_blob_sync.h"

#define ROUNDS_MAX 2U

/* docs/design/storage-and-files.md has a diagram of these phases. */
enum folder_phase {
    FOLDER_IDLE,
    FOLDER_READING, /* A worker thread is reading the manifest and checking the target. */
    FOLDER_READ,
    FOLDER_WRITING, /* The owner is fetching the entries. */
    FOLDER_SYNCING, /* A worker thread is syncing the small files and completing the target. */
    FOLDER_SYNCED,
    FOLDER_RELEASED,
};

/* A replaced download or another program can change the target after gn_os_update_begin has found its obstacles. An
 * exact copy then searches for them again, and goes through the manifest a second time. */
enum folder_attempt { ATTEMPT_FIRST, ATTEMPT_OBSTRUCTED, ATTEMPT_LAST };

struct gn_files_folder_job {
    struct gn_files_folder_job_config config;
    enum folder_phase phase;
    unsigned rounds; /* Number of times that the small files were fetched again after a failed sync. */
    struct gn_job work;

    /* While the job is busy, only the worker thread writes the following fields, except for update.stop. */
    enum folder_attempt attempt;
    uint8_t *manifest_bytes;
    struct gn_manifest manifest;
    struct gn_files_selection selection;
    uint32_t lost_seen;      /* The number of failed fsync calls on the disk that this job has already handled. */
    struct gn_update update; /* Its root is NULL unless a folder is fetched to a path. */
    enum gn_err work_err, update_err;
};

/* ---- reading the manifest ---- */

static enum gn_err read_bitmap(struct gn_files_folder_job *job)
{
    const struct gn_files_env *env = job->config.env;
    const struct gn_private_ref *bitmap = &job->config.link->bitmap;
    const struct gn_id id = gn_files_bitmap_id(bitmap);
    char path[GN_BLOB_PATH_MAX + 1U];
    uint8_t *bytes = NULL;
    size_t len = 0;
    enum gn_err err = gn_files_own_path(env, path, &id);
    if (!err)
        err = gn_os_file_read(env->alloc, &bytes, &len, path, bitmap->length);
    if (!err)
        err = gn_os_update_set_bitmap(&job->update, &job->manifest, gn_slice_of(bytes, len));
    gn_alloc_free(env->alloc, bytes);
    return err;
}

static void run_read_manifest(struct gn_job *w)
{
    struct gn_files_folder_job *job = GN_CONTAINER_OF(w, struct gn_files_folder_job, work);
    const struct gn_files_folder_job_config *config = &job->config;
    char path[GN_BLOB_PATH_MAX + 1U];
    size_t len = 0;
    enum gn_err err = gn_files_own_path(config->env, path, &config->link->root);
    if (!err)
        err = gn_os_file_read(config->env->alloc, &job->manifest_bytes, &len, path, GN_MANIFEST_BYTES_MAX);
    if (!err)
        err = gn_manifest_open(&job->manifest, gn_slice_of(job->manifest_bytes, len));
    if (!err && config->link->bitmap.length > 0)
        err = read_bitmap(job);
    if (!err && !config->list)
        err = gn_files_selection_init(&job->selection, config->env->alloc, &job->manifest, config->only);
    if (!err && job->update.root)
        job->update_err = gn_os_update_begin(&job->update);
    job->work_err = err;
}

static const char *explain_manifest_error(const struct gn_files_folder_job *job)
{
    if (job->selection.problem[0])
        return job->selection.problem;
    return gn_err_class(job->work_err) == GN_ERR_CLASS_PEER ? "the folder's list of files is malformed" : NULL;
}

static void on_read_done(struct gn_job *w)
{
    struct gn_files_folder_job *job = GN_CONTAINER_OF(w, struct gn_files_folder_job, work);
    const struct gn_files_folder_read result = {
        .manifest_err = job->work_err,
        .target_err = job->update_err,
        .detail = job->work_err ? explain_manifest_error(job) : job->update.message,
        .has_bitmap = job->update.bitmap != NULL,
        .may_differ = job->update.may_differ,
    };
    GN_CHECK(job->phase == FOLDER_READING);
    job->phase = FOLDER_READ;
    job->config.read(job->config.owner, &result);
}

void gn_files_folder_job_read(struct gn_files_folder_job *job, const char *root, struct gn_files_anchor anchor)
{
    GN_CHECK(job->phase == FOLDER_IDLE);
    job->phase = FOLDER_READING;
    job->update.root = root;
    job->update.anchor = anchor;
    gn_job_start(&job->work, job->config.env->group, GN_JOB_HEAVY, run_read_manifest, on_read_done);
}

/* ---- entries ---- */

void gn_files_folder_job_begin_files(struct gn_files_folder_job *job)
{
    GN_CHECK(job->phase == FOLDER_READ && !job->work_err && !job->update_err);
    job->lost_seen = gn_blob_sync_begin(job->config.env->dir);
    job->phase = FOLDER_WRITING;
}

bool gn_files_folder_job_next(struct gn_files_folder_job *job, struct gn_files_folder_entry *out)
{
    GN_CHECK(!gn_files_folder_job_is_busy(job));
    if (!gn_files_selection_next(&job->selection, &out->listed, &out->end))
        return false;
    out->index = job->selection.next.index - 1U;
    return true;
}

bool gn_files_folder_job_take(struct gn_files_folder_job *job, struct gn_files_folder_entry *out,
                              const struct gn_files_position *position)
{
    GN_CHECK(!gn_files_folder_job_is_busy(job));
    out->index = position->index;
    return gn_files_selection_take(&job->selection, &out->listed, &out->end, position);
}

void gn_files_folder_job_describe(const struct gn_files_folder_job *job, struct gn_blob_state *what,
                                  const struct gn_files_folder_entry *entry)
{
    const struct gn_manifest_entry *e = &entry->listed;
    what->length = e->length;
    memcpy(what->root.b, e->root, sizeof what->root.b);
    if (e->type == GN_MANIFEST_FOLDER)
        return;
    gn_merkle_content_id(&what->id, e->length, &what->root);
    if (e->type == GN_MANIFEST_PROGRAM)
        what->flags |= GN_BLOB_EXECUTABLE;
    what->flags |= gn_os_update_access(&job->update, entry->index, entry->end);
}

enum gn_err gn_files_folder_job_locate(const struct gn_files_folder_job *job, struct gn_blob_state *what,
                                       const struct gn_files_folder_entry *entry, const char *root)
{
    char path[GN_NAME_PATH_MAX + 1U];
    gn_manifest_path_decode(path, entry->listed.path);
    if (!gn_os_update_path(&job->update, what->target, root, path))
        return GN_E_LIMIT;
    what->root_len = (uint16_t)strlen(root);
    what->again = job->rounds > 0 && entry->listed.length <= GN_FILES_QUICK_MAX;
    return GN_OK;
}

/* The worker thread also calls this function while it syncs. */
bool gn_files_folder_job_defer_conflict(struct gn_files_folder_job *job)
{
    const bool is_exact_copy = job->update.prunes && job->update.root;
    if (is_exact_copy && job->attempt == ATTEMPT_FIRST)
        job->attempt = ATTEMPT_OBSTRUCTED;
    return job->attempt == ATTEMPT_OBSTRUCTED;
}

/* ---- syncing the files ---- */

static void run_sync_small_files(struct gn_job *w)
{
    struct gn_files_folder_job *job = GN_CONTAINER_OF(w, struct gn_files_folder_job, work);
    job->work_err = gn_blob_sync_all(job->config.env->dir, &job->lost_seen);
    if (job->work_err || !job->update.root)
        return;
    job->update_err = job->attempt == ATTEMPT_OBSTRUCTED ? GN_E_REFUSED : gn_os_update_finish(&job->update);
    if (job->update_err == GN_E_REFUSED && gn_files_folder_job_defer_conflict(job))
        job->update_err = gn_os_update_begin(&job->update);
}

static struct gn_files_folder_synced repeat_entries(struct gn_files_folder_job *job)
{
    gn_files_selection_rewind(&job->selection);
    job->phase = FOLDER_WRITING;
    return (struct gn_files_folder_synced){.repeats = true};
}

static struct gn_files_folder_synced conclude_sync(struct gn_files_folder_job *job)
{
    if (atomic_load(&job->update.stop))
        return (struct gn_files_folder_synced){.err = GN_E_CANCELLED};
    if (job->work_err && job->rounds < ROUNDS_MAX) {
        /* After a failed fsync, any small file may have been lost. */
        GN_LOG(job->config.env->log, GN_LOG_ERROR, "files.disk.lost", GN_F_ID("content", &job->config.link->root),
               GN_F_ERR("err", job->work_err));
        job->rounds++;
        return repeat_entries(job);
    }
    if (job->work_err)
        return (struct gn_files_folder_synced){.err = job->work_err};
    if (job->update_err && !job->update.falls_short)
        return (struct gn_files_folder_synced){.err = job->update_err, .detail = job->update.message};
    if (job->attempt == ATTEMPT_OBSTRUCTED) {
        job->attempt = ATTEMPT_LAST;
        return repeat_entries(job);
    }
    return (struct gn_files_folder_synced){.err = GN_OK};
}

static void on_sync_done(struct gn_job *w)
{
    struct gn_files_folder_job *job = GN_CONTAINER_OF(w, struct gn_files_folder_job, work);
    GN_CHECK(job->phase == FOLDER_SYNCING);
    job->phase = FOLDER_SYNCED;
    struct gn_files_folder_synced result = conclude_sync(job);
    result.has_lost_data = job->work_err != GN_OK;
    job->config.synced(job->config.owner, &result);
}

void gn_files_folder_job_sync(struct gn_files_folder_job *job)
{
    GN_CHECK(job->phase == FOLDER_WRITING);
    job->phase = FOLDER_SYNCING;
    gn_job_start(&job->work, job->config.env->group, GN_JOB_HEAVY, run_sync_small_files, on_sync_done);
}

/* ---- life cycle and state ---- */

enum gn_err gn_files_folder_job_new(struct gn_files_folder_job **out, const struct gn_files_folder_job_config *config)
{
    struct gn_files_folder_job *job = gn_alloc_zeroed(config->env->alloc, 1, sizeof *job);
    *out = job;
    if (!job)
        return GN_E_NO_MEMORY;
    job->config = *config;
    job->update = (struct gn_update){.alloc = config->env->alloc,
                                     .link = config->link,
                                     .selection = &job->selection,
                                     .guard = config->env->guard,
                                     .dir = config->env->dir,
                                     .prunes = config->prunes,
                                     .lacks_kind = config->lacks_kind,
                                     .shows_file = config->shows_file,
                                     .started_ino = config->started_ino,
                                     .trusts_files = config->trusts_files};
    return GN_OK;
}

void gn_files_folder_job_set_overwrite(struct gn_files_folder_job *job, bool overwrite)
{
    GN_CHECK(!gn_files_folder_job_is_busy(job));
    job->update.overwrite = overwrite;
}

void gn_files_folder_job_cancel(struct gn_files_folder_job *job)
{
    atomic_store(&job->update.stop, true);
}

void gn_files_folder_job_release(struct gn_files_folder_job *job)
{
    if (gn_files_folder_job_is_busy(job))
        return;
    if (job->phase == FOLDER_WRITING || job->phase == FOLDER_SYNCED)
        gn_blob_sync_end(job->config.env->dir);
    job->phase = FOLDER_RELEASED;
    gn_alloc_free(job->config.env->alloc, job->manifest_bytes);
    job->manifest_bytes = NULL;
    job->manifest = (struct gn_manifest){0};
    gn_os_update_fini(&job->update);
    gn_files_selection_fini(&job->selection);
}

void gn_files_folder_job_free(struct gn_files_folder_job *job)
{
    if (!job)
        return;
    GN_CHECK(!gn_files_folder_job_is_busy(job));
    gn_alloc_free(job->config.env->alloc, job->manifest_bytes);
    gn_alloc_free(job->config.env->alloc, job);
}

bool gn_files_folder_job_is_busy(const struct gn_files_folder_job *job)
{
    return job->phase == FOLDER_READING || job->phase == FOLDER_SYNCING;
}

const struct gn_manifest *gn_files_folder_job_manifest(const struct gn_files_folder_job *job)
{
    return &job->manifest;
}

const struct gn_files_selection *gn_files_folder_job_selection(const struct gn_files_folder_job *job)
{
    return &job->selection;
}

const char *gn_files_folder_job_summary(const struct gn_files_folder_job *job)
{
    GN_CHECK(!gn_files_folder_job_is_busy(job));
    return job->update.message;
}

enum gn_err gn_files_folder_job_shortfall(const struct gn_files_folder_job *job)
{
    GN_CHECK(!gn_files_folder_job_is_busy(job));
    return job->update.falls_short ? job->update_err : GN_OK;
}

bool gn_files_folder_job_has_staged(const struct gn_files_folder_job *job)
{
    GN_CHECK(!gn_files_folder_job_is_busy(job));
    return job->update.obstacles_len > 0;
}
