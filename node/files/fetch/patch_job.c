/* node/files/fetch/patch_job.c - moves the download of a patch through its stages, and runs its scheduler. */
#include "node/files/fetch/patch_job.h"

#include <fcntl.h>

#include "base/check.h"
#include "base/minmax.h"
#include "base/os_clock.h"
#include "node/files/fetch/availability.h"
#include "node/limits/limits.h"

/* The patch is given up if less than PROGRESS_BYTES arrive in STALL_TIMEOUT and STALL_ROUND_TRIPS. A provider that
 * serves other downloaders extends that time, and so does a slow provider unless a mirror is known. */
#define PROGRESS_BYTES GN_MERKLE_LEAF
#define STALL_TIMEOUT GN_MS(2000 - GN_FILES_TICK_MS)
#define STALL_ROUND_TRIPS 4U
/* Beside a mirror, the node queues only until a mirror of this speed would have sent the patched files. */
#define MIRROR_BYTES_PER_US 20U
/* The publisher is spared this long for a connected downloader, and briefly for one that may be unreachable. */
#define SPARE_TIME GN_SECONDS(2)
#define SPARE_TIME_WHILE_DIALLING GN_MS(250)
/* A patch may have this length even if the selected files are smaller. */
#define LENGTH_ALWAYS_ALLOWED (UINT64_C(64) * 1024U * 1024U)

enum patch_stage {
    STAGE_BLOCKED,  /* An earlier download of the patch is still being closed. */
    STAGE_OPENING,  /* A worker thread is creating or resuming the part file. */
    STAGE_INDEX,    /* The first `index_len` bytes are being fetched. */
    STAGE_READING,  /* A worker thread is reading the index. */
    STAGE_LOCATING, /* A worker thread is looking for the bases. */
    STAGE_MANIFEST, /* The manifest's pieces, which follow the index, are being fetched. */
    STAGE_PAUSED,   /* The first round has ended, and the second has not begun. */
    STAGE_PIECES,
    STAGE_FINISHING, /* A worker thread is moving the complete patch to its final name. */
    STAGE_ENDED,     /* No more pieces will arrive. */
};

struct gn_files_patch_job {
    struct gn_files_patch_job_config config;
    struct gn_blob_state what;
    enum patch_stage stage;
    bool is_working, is_pumping, is_planned, is_stopped;
    bool is_complete; /* The whole patch is stored under its final name. */
    struct gn_job work;
    enum gn_err err;
    size_t index_len;
    uint64_t head_len; /* The leading bytes that the next schedule includes besides the index. */
    struct gn_files_bases *bases;
    struct gn_files_part *part;
    struct gn_fetch *fetch; /* The scheduler, or NULL once no more requests are needed. */
    struct gn_files_providers *providers;
    uint32_t file;         /* The scheduler's number of the patch, or UINT32_MAX. */
    uint64_t recent_bytes; /* Bytes that have arrived since `progress_at`. */
    gn_time_us progress_at, queued_at, spares_since;
    bool has_mirror;        /* A provider has the whole version, but lacks the patch. */
    gn_time_us queue_until; /* See MIRROR_BYTES_PER_US. */
};

static void pump_patch(struct gn_files_patch_job *job);

/* ---- ending the download ---- */

static void close_scheduler(struct gn_files_patch_job *job)
{
    struct gn_fetch *fetch = job->fetch;
    job->fetch = NULL;
    if (fetch && job->providers)
        gn_files_providers_stop(job->providers);
    gn_fetch_free(fetch);
}

static void close_part(struct gn_files_patch_job *job, bool discard)
{
    if (job->part)
        gn_files_part_end(job->part, discard);
    job->part = NULL;
    if (job->is_complete) /* The files are deleted only if the index lacks the patch. */
        gn_files_discard(job->config.catalog, &job->what.id, GN_BLOB_OWN_FILE);
}

static void report_plan(struct gn_files_patch_job *job)
{
    if (job->is_planned || job->is_stopped)
        return;
    job->is_planned = true;
    job->config.planned(job->config.owner);
}

static void release_all_files(struct gn_files_patch_job *job)
{
    for (size_t i = 0; job->bases && i < gn_files_bases_len(job->bases); i++)
        gn_files_bases_at(job->bases, i)->is_ready = true;
    report_plan(job);
    gn_files_parts_start(job->config.parts, gn_os_clock_now());
}

/* Lets all files start. The patch is still served until the job is stopped. */
static void end_download(struct gn_files_patch_job *job)
{
    job->stage = STAGE_ENDED;
    close_scheduler(job);
    release_all_files(job);
}

static void give_up(struct gn_files_patch_job *job, enum gn_err err)
{
    GN_LOG(job->config.env->log, GN_LOG_INFO, "files.patch.unused", GN_F_ID("content", &job->config.update.link->root),
           GN_F_ERR("err", err));
    if (job->stage < STAGE_PIECES) {
        gn_files_bases_release(job->bases);
        job->bases = NULL;
    }
    job->stage = STAGE_ENDED;
    close_part(job, true);
    end_download(job);
}

void gn_files_patch_job_keep(struct gn_files_patch_job *job)
{
    if (!job || !job->part || !job->is_complete || job->stage < STAGE_PIECES)
        return;
    struct gn_files_catalog *catalog = job->config.catalog;
    const struct gn_files_item *version = gn_files_item_get(catalog, &job->config.update.link->root);
    const struct gn_blob_entry *entry = gn_files_part_entry(job->part);
    /* A link does not change the user's own share, a restricted item, or the patch that other links name. */
    if (!entry || !version || (version->flags & (GN_BLOB_FETCHED | GN_BLOB_RESTRICTED)) != GN_BLOB_FETCHED ||
        gn_files_item_get(catalog, &job->what.id))
        return;
    if (version->patch && !gn_id_eq(&version->patch->root, &job->config.update.link->patch.root))
        return;
    const enum gn_err err = gn_files_item_set_patch(catalog, &version->id, entry);
    if (err)
        GN_LOG(job->config.env->log, GN_LOG_WARN, "files.patch.unsaved", GN_F_ERR("err", err));
}

/* ---- fetching ranges ---- */

static uint64_t range_bytes(const struct gn_files_patch_job *job)
{
    return (uint64_t)gn_files_part_range_leaves(job->part) * GN_MERKLE_LEAF;
}

/* Returns true unless the link names the provider. Such a provider is asked for its blocks before any request. */
static bool may_be_downloader(const struct gn_files_patch_job *job, uint32_t provider)
{
    const struct gn_file_link *link = job->config.update.link;
    for (size_t i = 0; i < link->peers_len; i++) {
        if (gn_id_eq(&link->peers[i].id, gn_fetch_provider_id(job->fetch, provider)))
            return false;
    }
    return true;
}

/* Gives the patch to the scheduler, with the ranges that overlap the index or the pieces of a located base. */
static void schedule_patch(struct gn_files_patch_job *job, enum patch_stage stage)
{
    const uint64_t size = range_bytes(job);
    job->stage = stage;
    job->progress_at = gn_os_clock_now();
    gn_fetch_set_range_bytes(job->fetch, size);
    const enum gn_err err = gn_fetch_file_add(job->fetch, &job->file, job->what.length);
    if (err) {
        give_up(job, err);
        return;
    }
    size_t next = 0;
    const size_t bases = stage == STAGE_PIECES ? gn_files_bases_len(job->bases) : 0;
    for (uint32_t range = 0; range * size < job->what.length; range++) {
        while (next < bases && gn_files_bases_at(job->bases, next)->patch.record.end <= range * size)
            next++;
        if (range * size >= gn_max(job->index_len, job->head_len) &&
            (next == bases || gn_files_bases_at(job->bases, next)->patch.record.start >= (range + 1U) * size))
            gn_fetch_file_mark(job->fetch, job->file, range);
    }
    gn_files_availability_local(job->fetch, job->file, job->part);
    /* The scheduler assumes that a provider which is already connected has all of a new file. */
    for (uint32_t i = 0; i < GN_FETCH_PROVIDERS_MAX; i++) {
        if (gn_files_providers_channel(job->providers, i) && may_be_downloader(job, i))
            gn_files_providers_reconnect(job->providers, i);
    }
    pump_patch(job);
}

/* Starts the files whose pieces have arrived. */
static void release_files(struct gn_files_patch_job *job)
{
    if (job->stage != STAGE_PIECES || job->is_stopped)
        return;
    const uint64_t size = range_bytes(job);
    for (size_t i = 0; i < gn_files_bases_len(job->bases); i++) {
        struct gn_files_base *base = gn_files_bases_at(job->bases, i);
        uint64_t range = base->patch.record.start / size;
        while (!base->is_ready && gn_fetch_has(job->fetch, job->file, (uint32_t)range))
            base->is_ready = ++range * size >= base->patch.record.end;
    }
    gn_files_parts_start(job->config.parts, gn_os_clock_now());
}

/* ---- the worker jobs between the index and the pieces ---- */

static void start_work(struct gn_files_patch_job *job, enum patch_stage stage, void (*run)(struct gn_job *),
                       void (*done)(struct gn_job *))
{
    job->stage = stage;
    job->is_working = true;
    gn_job_start(&job->work, job->config.env->group, stage == STAGE_READING ? GN_JOB_NORMAL : GN_JOB_HEAVY, run, done);
}

static void run_locate_bases(struct gn_job *w)
{
    gn_files_bases_locate(GN_CONTAINER_OF(w, struct gn_files_patch_job, work)->bases);
}

/* The scheduler stays open for the second round. */
static void end_first_round(struct gn_files_patch_job *job)
{
    job->stage = STAGE_PAUSED;
    release_all_files(job);
}

/* The patch is not published yet, so its ranges are still as short as those of the index. */
static void fetch_manifest_pieces(struct gn_files_patch_job *job)
{
    if (gn_files_bases_len(job->bases) == 0 || job->is_complete) {
        end_first_round(job);
        return;
    }
    job->head_len = gn_files_bases_at(job->bases, 0)->patch.record.end;
    schedule_patch(job, STAGE_MANIFEST);
}

static void on_bases_located(struct gn_job *w)
{
    struct gn_files_patch_job *job = GN_CONTAINER_OF(w, struct gn_files_patch_job, work);
    job->is_working = false;
    if (job->is_stopped)
        return;
    if (job->config.update.is_manifest) {
        fetch_manifest_pieces(job);
        return;
    }
    if (job->is_complete) {
        job->stage = STAGE_ENDED;
        gn_files_patch_job_keep(job);
        end_download(job);
        return;
    }
    job->head_len = gn_files_bases_spare_end(job->bases);
    uint64_t bytes = 0;
    for (size_t i = 0; i < gn_files_bases_len(job->bases); i++)
        bytes += gn_files_bases_at(job->bases, i)->patch.record.base_length;
    job->queue_until = gn_time_add(gn_os_clock_now(), STALL_TIMEOUT + bytes / MIRROR_BYTES_PER_US);
    gn_files_part_publish(job->part);
    schedule_patch(job, STAGE_PIECES);
    release_files(job);
    report_plan(job);
}

static void run_read_index(struct gn_job *w)
{
    struct gn_files_patch_job *job = GN_CONTAINER_OF(w, struct gn_files_patch_job, work);
    job->err = gn_files_bases_read(job->bases, &job->index_len, &job->config.update.link->root, job->what.length,
                                   job->is_complete ? job->what.length : job->index_len);
}

static void on_index_read(struct gn_job *w)
{
    struct gn_files_patch_job *job = GN_CONTAINER_OF(w, struct gn_files_patch_job, work);
    job->is_working = false;
    if (job->is_stopped)
        return;
    if (!job->err)
        job->err = gn_files_bases_select(job->bases, job->config.catalog, &job->config.update);
    if (job->err == GN_E_AGAIN && !job->is_complete)
        schedule_patch(job, STAGE_INDEX);
    else if (job->err)
        give_up(job, job->err);
    else
        start_work(job, STAGE_LOCATING, run_locate_bases, on_bases_located);
}

/* Takes `fd`, which is -1 if the patch could not be opened. Returns false if the job has ended. */
static bool adopt_descriptor(struct gn_files_patch_job *job, int fd)
{
    job->bases = fd >= 0 ? gn_files_bases_new(job->config.env, fd) : NULL;
    if (!job->bases)
        give_up(job, fd >= 0 ? GN_E_NO_MEMORY : GN_E_IO);
    return job->bases != NULL;
}

/* ---- the scheduler ---- */

/* Returns true if the publisher should not yet be asked for a block that it has sent to another downloader. A patch is
 * often so short that the downloaders would otherwise get most blocks twice before they have found each other. */
static bool spares_publisher(struct gn_files_patch_job *job, const struct gn_fetch_act *act, gn_time_us now)
{
    struct gn_fetch_stats stats;
    gn_fetch_stats(job->fetch, &stats);
    if (job->stage != STAGE_PIECES || !act->in_swarm || act->may_refer || may_be_downloader(job, act->provider))
        return false;
    if (job->spares_since == 0)
        job->spares_since = now;
    const bool has_other_provider = stats.connected >= 2U;
    return gn_time_sub(now, job->spares_since) < (has_other_provider ? SPARE_TIME : SPARE_TIME_WHILE_DIALLING);
}

static void request_patch_range(struct gn_files_patch_job *job, const struct gn_fetch_act *act)
{
    struct gn_files_channel *c = gn_files_providers_channel(job->providers, act->provider);
    const gn_time_us now = gn_os_clock_now();
    uint64_t bytes = 0;
    if (spares_publisher(job, act, now)) {
        job->progress_at = now; /* This voluntary wait is not a stall. */
        gn_fetch_failed(job->fetch, act->provider, act->file, act->range, GN_FETCH_F_BUSY, now);
        return;
    }
    const enum gn_err err = c ? gn_files_channel_request(c, &bytes, job->part, act) : GN_E_CLOSED;
    if (!err)
        gn_fetch_request_shrink(job->fetch, act, bytes);
    else if (err == GN_E_EXISTS)
        gn_fetch_done(job->fetch, act->provider, act->file, act->range, now);
    else
        gn_files_providers_disconnect(job->providers, act->provider);
}

static void query_patch(struct gn_files_patch_job *job, const struct gn_fetch_act *act)
{
    struct gn_files_channel *c = gn_files_providers_channel(job->providers, act->provider);
    if (!c || gn_files_channel_query_blocks(c, act->file, &job->what.id))
        gn_files_providers_disconnect(job->providers, act->provider);
}

static void end_scheduled_patch(struct gn_files_patch_job *job)
{
    job->file = UINT32_MAX;
    if (job->stage == STAGE_INDEX) {
        start_work(job, STAGE_READING, run_read_index, on_index_read);
    } else if (job->stage == STAGE_MANIFEST) {
        end_first_round(job);
    } else if (gn_blob_part_complete(gn_files_part_blob(job->part))) {
        /* The last files wait for this step, so that the transfer cannot end before the patch can be kept. */
        job->stage = STAGE_FINISHING;
        gn_files_part_finish(job->part);
    } else {
        end_download(job);
    }
}

static void do_patch_act(struct gn_files_patch_job *job, const struct gn_fetch_act *act)
{
    switch (act->type) {
    case GN_FETCH_CONNECT:
        if (may_be_downloader(job, act->provider))
            gn_fetch_provider_is_partial(job->fetch, act->provider);
        gn_files_providers_connect(job->providers, act->provider);
        return;
    case GN_FETCH_QUERY:
        query_patch(job, act);
        return;
    case GN_FETCH_REQUEST:
        request_patch_range(job, act);
        return;
    case GN_FETCH_CLOSE:
        gn_files_providers_close(job->providers, act->provider);
        return;
    case GN_FETCH_DROPPED:
        gn_files_providers_dropped(job->providers, act->provider, act->reason);
        return;
    case GN_FETCH_SEARCH:
        gn_files_providers_search(job->providers);
        return;
    case GN_FETCH_PAGE:
        gn_files_providers_page(job->providers);
        return;
    case GN_FETCH_FILE_DONE:
        end_scheduled_patch(job);
        return;
    case GN_FETCH_MAP: /* Only the files of a folder have a progress map. */
        return;
    }
}

static void pump_patch(struct gn_files_patch_job *job)
{
    struct gn_fetch_act act;
    if (job->is_pumping)
        return;
    job->is_pumping = true;
    while (job->fetch && gn_fetch_next(job->fetch, &act, gn_os_clock_now()))
        do_patch_act(job, &act);
    job->is_pumping = false;
}

static void end_patch_range(struct gn_files_patch_job *job, const struct gn_files_channel_event *ev)
{
    if (!ev->err && ev->tail)
        gn_fetch_tail_done(job->fetch, ev->provider, ev->file, ev->range);
    else if (!ev->err)
        gn_fetch_done(job->fetch, ev->provider, ev->file, ev->range, gn_os_clock_now());
    else if (gn_err_class(ev->err) == GN_ERR_CLASS_PEER)
        gn_fetch_failed(job->fetch, ev->provider, ev->file, ev->range, GN_FETCH_F_LIE, gn_os_clock_now());
    else if (ev->err != GN_E_CANCELLED && !job->is_working)
        give_up(job, ev->err);
    pump_patch(job);
    release_files(job);
}

static void count_arrived(struct gn_files_patch_job *job, uint64_t bytes)
{
    job->recent_bytes += bytes;
    if (job->recent_bytes >= PROGRESS_BYTES) {
        job->recent_bytes = 0;
        job->progress_at = gn_os_clock_now();
    }
}

/* Requests the version's progress map from a provider that lacks the patch. The reply shows whether it is a mirror. */
static void query_version(struct gn_files_patch_job *job, uint32_t provider)
{
    struct gn_files_channel *c = gn_files_providers_channel(job->providers, provider);
    if (!c || job->has_mirror ||
        gn_files_channel_query_map(c, &job->config.update.link->root, &(struct gn_fetch_act){.pages = 1}))
        gn_files_providers_disconnect(job->providers, provider);
}

static void note_version(struct gn_files_patch_job *job, const struct gn_files_channel_event *ev)
{
    if (ev->status == GN_FILE_WIRE_BAD_RANGE) /* A complete version has no progress map. */
        job->has_mirror = true;
    /* Another downloader serves the patch as soon as it has read the index, so it is asked again after a back-off. */
    gn_files_providers_disconnect(job->providers, ev->provider);
}

static void note_patch_refusal(struct gn_files_patch_job *job, const struct gn_files_channel_event *ev)
{
    if (ev->status == GN_FILE_WIRE_BUSY || ev->status == GN_FILE_WIRE_ELSEWHERE)
        job->queued_at = gn_os_clock_now();
    if (ev->status == GN_FILE_WIRE_NOT_FOUND)
        query_version(job, ev->provider);
    else
        gn_files_availability_refusal(job->fetch, ev, UINT32_MAX);
}

static void on_patch_event(void *owner, const struct gn_files_channel_event *ev)
{
    struct gn_files_patch_job *job = owner;
    if (!job->fetch)
        return;
    if (ev->type == GN_FILES_CHANNEL_ARRIVED) {
        job->config.received(job->config.owner, ev->wire_bytes, 0);
        if (job->file != UINT32_MAX)
            count_arrived(job, ev->wire_bytes);
    } else if (ev->type == GN_FILES_CHANNEL_INFO) {
        gn_files_availability_info(job->fetch, job->part, ev->provider, ev->file, ev->info);
    } else if (ev->type == GN_FILES_CHANNEL_REFUSED) {
        note_patch_refusal(job, ev);
    } else if (ev->type == GN_FILES_CHANNEL_MAP) {
        note_version(job, ev);
    } else if (ev->type == GN_FILES_CHANNEL_RANGE) {
        job->config.received(job->config.owner, 0, ev->bytes);
        if (ev->ended)
            end_patch_range(job, ev);
    } else if (!ev->idle) {
        pump_patch(job);
    }
}

static void on_patch_providers_found(void *owner)
{
    pump_patch(owner);
}

/* ---- opening and finishing the patch ---- */

static void on_patch_opened(void *owner, struct gn_files_part *g, enum gn_err err)
{
    struct gn_files_patch_job *job = owner;
    if (err)
        give_up(job, err);
    else if (adopt_descriptor(job, gn_blob_part_dup(gn_files_part_blob(g))))
        schedule_patch(job, STAGE_INDEX);
}

static void read_complete_patch(struct gn_files_patch_job *job)
{
    job->is_complete = true;
    close_scheduler(job);
    if (adopt_descriptor(job, open(job->what.target, O_RDONLY | O_CLOEXEC | O_NOFOLLOW)))
        start_work(job, STAGE_READING, run_read_index, on_index_read);
}

bool gn_files_patch_job_awaits_files(const struct gn_files_patch_job *job)
{
    return job->stage == STAGE_PAUSED && !job->is_stopped;
}

void gn_files_patch_job_plan_files(struct gn_files_patch_job *job, const struct gn_files_update *update,
                                   const struct gn_files_providers *known)
{
    GN_CHECK(gn_files_patch_job_awaits_files(job) && job->is_planned && !job->is_working && update->selection);
    job->config.update = *update;
    job->is_planned = false;
    if (job->fetch)
        gn_files_providers_copy(known, job->providers);
    gn_files_bases_release(job->bases);
    job->bases = NULL;
    if (job->is_complete)
        read_complete_patch(job);
    else if (adopt_descriptor(job, gn_blob_part_dup(gn_files_part_blob(job->part))))
        start_work(job, STAGE_READING, run_read_index, on_index_read);
}

static void on_patch_stored(void *owner, struct gn_files_part *g, enum gn_err err)
{
    struct gn_files_patch_job *job = owner;
    (void)g;
    if (err) {
        give_up(job, err);
    } else if (job->stage == STAGE_OPENING) { /* An interrupted transfer has left the complete patch. */
        read_complete_patch(job);
    } else {
        job->is_complete = true;
        gn_files_patch_job_keep(job);
        end_download(job);
    }
}

/* Returns true if the catalog has the content of the patch, or if another kind of download has begun to write it.
 * Anyone can put such a content into a link. */
static bool is_other_content(const struct gn_files_patch_job *job)
{
    struct gn_blob_state earlier;
    return gn_files_item_get(job->config.catalog, &job->what.id) ||
           (gn_blob_part_find(&earlier, job->config.env->dir, &job->what.id) == GN_OK &&
            earlier.flags != job->what.flags);
}

static void open_patch(struct gn_files_patch_job *job)
{
    const struct gn_files_part_config config = {.what = job->what,
                                                .kind = GN_PART_FILE,
                                                .policy = GN_PLACE_REPLACE,
                                                .is_patch = true,
                                                .owner = job,
                                                .opened = on_patch_opened,
                                                .finished = on_patch_stored};
    const struct gn_file_link *link = job->config.update.link;
    const struct gn_files_item *version = gn_files_item_get(job->config.catalog, &link->root);
    if (version && version->patch && gn_id_eq(&version->patch->root, &link->patch.root) &&
        gn_files_item_get(job->config.catalog, &job->what.id)) {
        read_complete_patch(job);
        return;
    }
    if (version && version->name && version->state == GN_FILES_SHARED && version->changed == 0) {
        end_download(job); /* The node has the whole version, so the transfer needs no provider. */
        return;
    }
    if (gn_files_is_claimed(job->config.catalog, GN_FILES_CLAIM_FETCH, &job->what.id))
        return;
    const enum gn_err err = is_other_content(job)
                                ? GN_E_EXISTS
                                : gn_files_part_new(&job->part, job->config.parts, &config, gn_slice_of(NULL, 0));
    if (err) {
        give_up(job, err);
        return;
    }
    job->stage = STAGE_OPENING;
    gn_files_parts_start(job->config.parts, gn_os_clock_now());
}

/* ---- life cycle ---- */

static bool is_usable(const struct gn_files_patch_job_config *config)
{
    const struct gn_file_link *link = config->update.link;
    const uint64_t limit = config->env->limits ? gn_limits_value(config->env->limits, GN_LIMIT_FETCHED) : 0;
    return link->patch.length >= GN_PATCH_HEADER && !link->restricted &&
           link->patch.length <= gn_max(config->total, LENGTH_ALWAYS_ALLOWED) &&
           (limit == 0 || link->patch.length <= limit) && gn_files_bases_may_exist(&config->update);
}

struct gn_files_patch_job *gn_files_patch_job_start(const struct gn_files_patch_job_config *config,
                                                    const struct gn_files_providers *known)
{
    const struct gn_files_env *env = config->env;
    const struct gn_patch_ref *ref = &config->update.link->patch;
    struct gn_files_patch_job *job = is_usable(config) ? gn_alloc_zeroed(env->alloc, 1, sizeof *job) : NULL;
    if (!job)
        return NULL;
    const struct gn_files_providers_config providers = {.env = env,
                                                        .channels = config->channels,
                                                        .crypto = config->crypto,
                                                        .link = config->update.link,
                                                        .event = on_patch_event,
                                                        .wake = on_patch_providers_found,
                                                        .owner = job};
    job->config = *config;
    job->file = UINT32_MAX;
    job->index_len = (size_t)GN_FILES_PATCH_INDEX_LEAVES * GN_MERKLE_LEAF;
    job->progress_at = gn_os_clock_now();
    job->what = (struct gn_blob_state){.id = gn_files_patch_id(ref),
                                       .length = ref->length,
                                       .flags = GN_FILES_PATCH_FLAGS,
                                       .started_at = gn_os_clock_wall()};
    memcpy(job->what.root.b, ref->root.b, sizeof job->what.root.b);
    if (gn_files_own_path(env, job->what.target, &job->what.id) ||
        gn_fetch_new(&job->fetch, &(struct gn_fetch_config){.alloc = env->alloc, .rng = config->rng}) ||
        gn_files_providers_new(&job->providers, &providers, job->fetch)) {
        gn_files_patch_job_free(job);
        return NULL;
    }
    gn_files_providers_copy(known, job->providers);
    job->is_planned = true; /* This suppresses the callback. */
    open_patch(job);
    job->is_planned = false;
    if (job->stage != STAGE_ENDED)
        return job;
    gn_files_patch_job_free(job);
    return NULL;
}

struct gn_files_base *gn_files_patch_job_base(const struct gn_files_patch_job *job, const struct gn_id *id)
{
    return job && job->bases && !job->is_stopped ? gn_files_bases_find(job->bases, id) : NULL;
}

bool gn_files_patch_job_is_working(const struct gn_files_patch_job *job)
{
    return job && job->is_working;
}

uint32_t gn_files_patch_job_connected(const struct gn_files_patch_job *job)
{
    struct gn_fetch_stats stats = {0};
    if (job && job->fetch)
        gn_fetch_stats(job->fetch, &stats);
    return stats.connected;
}

static bool is_stalled(const struct gn_files_patch_job *job, gn_time_us now)
{
    const gn_time_us timeout = STALL_TIMEOUT + STALL_ROUND_TRIPS * gn_files_providers_rtt(job->providers);
    const gn_time_us waited = gn_time_sub(now, job->progress_at);
    const bool is_queued = waited < GN_FILES_PROVIDERS_PATIENCE && gn_time_sub(now, job->queued_at) < timeout;
    const bool may_wait = job->has_mirror ? is_queued && now < job->queue_until
                                          : is_queued || gn_files_providers_may_deliver(job->providers, waited);
    return waited >= timeout && !may_wait;
}

void gn_files_patch_job_tick(struct gn_files_patch_job *job, uint64_t window, gn_time_us now)
{
    if (!job || !job->fetch)
        return;
    gn_fetch_set_window(job->fetch, window);
    gn_files_providers_tick(job->providers, now);
    const bool is_fetching = job->stage == STAGE_INDEX || job->stage == STAGE_MANIFEST || job->stage == STAGE_PIECES;
    if ((is_fetching || job->stage == STAGE_BLOCKED) && is_stalled(job, now))
        give_up(job, GN_E_TIMEOUT);
    else if (job->stage == STAGE_BLOCKED)
        open_patch(job);
    pump_patch(job);
}

void gn_files_patch_job_stop(struct gn_files_patch_job *job, bool discard)
{
    if (!job || job->is_stopped)
        return;
    job->is_stopped = true;
    close_scheduler(job);
    close_part(job, discard || job->stage < STAGE_PIECES);
    if (job->is_working) {
        gn_files_bases_cancel(job->bases);
    } else {
        gn_files_bases_release(job->bases);
        job->bases = NULL;
    }
}

bool gn_files_patch_job_is_idle(const struct gn_files_patch_job *job)
{
    return !job || (!job->is_working && gn_files_providers_is_idle(job->providers));
}

void gn_files_patch_job_free(struct gn_files_patch_job *job)
{
    if (!job)
        return;
    GN_CHECK(!job->is_working && !job->part);
    gn_files_providers_free(job->providers);
    gn_fetch_free(job->fetch);
    gn_files_bases_release(job->bases);
    gn_alloc_free(job->config.env->alloc, job);
}
