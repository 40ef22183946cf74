/* node/files/files.c - creates, ticks and closes the modules of the file service, and dispatches API calls to them. */
#include "node/files/files.h"

#include <errno.h>
#include <stdlib.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/check.h"
#include "base/os_clock.h"
#include "node/files/entries.h"
#include "node/files/state.h"
#include "storage/blob/os_blob_guard.h"
#include "storage/blob/os_blob_part.h"

/* Bounds on the number of files that are open for serving (OPENS) and for fetching (PARTS). The service uses a
 * quarter of the descriptor limit. A served file needs two descriptors, and a fetched file needs three. */
#define OPENS_MIN 4U
#define OPENS_MAX 64U
#define PARTS_MIN 2U
#define PARTS_MAX 64U

#define LISTING_TIMEOUT GN_MS(500)
#define STUCK_AFTER GN_SECONDS(5)

/* ---- listing files, after a recheck if the last one is not recent ---- */

struct listing {
    struct gn_list_node node;
    struct gn_api_call *call;
    gn_time_us asked_at;
};

static void send_listing(struct gn_files *f, struct gn_api_call *call)
{
    const size_t listed = gn_files_catalog_listed(f->catalog);
    struct gn_api_file *items =
        gn_alloc_zeroed(f->env.alloc, listed + gn_files_download_running(f->download) + 1U, sizeof *items);
    char(*links)[GN_FILE_LINK_MAX + 1U] = gn_alloc_zeroed(f->env.alloc, listed + 1U, sizeof *links);
    if (!items || !links) {
        gn_api_fail(call, GN_E_NO_MEMORY, NULL);
    } else {
        gn_files_catalog_describe(f->catalog, items, links);
        struct gn_api_files out = {.items = items, .len = listed};
        out.len += gn_files_download_describe(f->download, items + listed);
        gn_api_done(call, &out);
    }
    gn_alloc_free(f->env.alloc, items);
    gn_alloc_free(f->env.alloc, links);
}

static void send_listings_before(struct gn_files *f, gn_time_us asked)
{
    GN_LIST_FOR_SAFE (n, after, &f->listings) {
        struct listing *l = GN_CONTAINER_OF(n, struct listing, node);
        if (l->asked_at > asked)
            continue;
        struct gn_api_call *call = l->call;
        gn_list_remove(n);
        gn_alloc_free(f->env.alloc, l);
        send_listing(f, call);
    }
}

void gn_files_api_files(void *files, struct gn_api_call *call)
{
    struct gn_files *f = files;
    struct gn_files_server_stats served;
    gn_files_server_stats(f->server, &served);
    if (!f->closing)
        gn_files_folder_stats_start(f->folder_stats, served.bytes);
    struct listing *l =
        f->closing || (gn_files_recheck_is_fresh(f->relocator) && !gn_files_folder_stats_is_busy(f->folder_stats))
            ? NULL
            : gn_alloc_zeroed(f->env.alloc, 1, sizeof *l);
    if (!l) {
        send_listing(f, call);
        return;
    }
    l->call = call;
    l->asked_at = gn_os_clock_now();
    gn_list_push_back(&f->listings, &l->node);
    gn_files_tick_start(f->pool);
    if (!gn_files_recheck_is_fresh(f->relocator))
        gn_files_recheck_start(f->relocator);
}

/* ---- the tick ---- */

static void on_files_tick(void *data, bool rested)
{
    struct gn_files *f = data;
    const gn_time_us now = gn_os_clock_now();
    if (rested) { /* Check the missing files again, because their disk may have been mounted in the meantime. */
        gn_files_recheck_start(f->relocator);
        gn_files_tick_start(f->pool);
        return;
    }
    bool more = gn_files_download_tick(f->download);
    more |= gn_files_parts_tick(f->parts, now);
    more |= gn_files_server_tick(f->server);
    more |= gn_files_catalog_tick(f->catalog);
    gn_files_quota_tick(f->quota, now);
    more |= gn_files_eviction_tick(f->eviction);
    send_listings_before(f, gn_time_sub(now, LISTING_TIMEOUT));
    gn_files_buf_trim_idle(f->pool, now);
    more |= gn_files_open_tick(f->pool);
    more |= gn_files_reader_tick(f->reader);
    if (more || !gn_list_is_empty(&f->listings))
        return;
    gn_files_tick_rest(f->pool, gn_files_recheck_delay_ms(f->relocator));
    if (gn_files_server_is_idle(f->server))
        gn_files_buf_trim(f->pool);
}

/* ---- life cycle ---- */

static void free_files(struct gn_files *f)
{
    gn_files_import_free(f->import);
    gn_files_reader_free(f->reader);
    gn_files_server_free(f->server);
    gn_files_verify_free(f->verify);
    gn_files_quota_free(f->quota);
    gn_files_download_free(f->download);
    gn_files_eviction_free(f->eviction);
    gn_files_parts_free(f->parts);
    gn_files_folder_stats_free(f->folder_stats);
    gn_files_relocator_free(f->relocator);
    gn_files_catalog_free(f->catalog);
    gn_files_pool_free(f->pool);
    gn_blob_dir_close(f->env.dir);
    free(f->path);
    gn_alloc_free(f->env.alloc, f);
}

static void on_pool_closed(void *data)
{
    struct gn_files *f = data;
    void (*closed)(void *) = f->closed;
    void *closed_data = f->closed_data;
    free_files(f);
    if (closed)
        closed(closed_data);
}

/* Continues everything that waits for a job, stream or operation to end, including the closing of the service. */
static void on_files_ended(void *data)
{
    struct gn_files *f = data;
    gn_files_download_settle(f->download);
    gn_files_reader_wake(f->reader);
    const bool serving = !gn_files_server_is_idle(f->server);
    if (f->serving && !serving && gn_files_download_running(f->download) == 0)
        gn_files_buf_trim(f->pool);
    f->serving = serving;
    if (!gn_list_is_empty(&f->listings) && !gn_files_relocator_is_busy(f->relocator) &&
        !gn_files_folder_stats_is_busy(f->folder_stats))
        send_listings_before(f, GN_TIME_NEVER);
    if (!f->closing || f->pool_closing || !gn_files_pool_is_idle(f->pool))
        return;
    f->pool_closing = true;
    gn_files_catalog_finish(f->catalog);
    gn_files_pool_close(f->pool, on_pool_closed, f);
}

static enum gn_err on_file_lost(void *data, const struct gn_id *id, enum gn_err err)
{
    const struct gn_files *f = data;
    return gn_files_item_changed(f->catalog, id, err);
}

static enum gn_err on_file_suspect(void *data, struct gn_files_item *item)
{
    const struct gn_files *f = data;
    return gn_files_relocate_suspect(f->relocator, item);
}

static size_t clamp_size(size_t min, size_t n, size_t max)
{
    return n < min ? min : n > max ? max : n;
}

static enum gn_err create_modules(struct gn_files *f, gn_time_us stuck_after)
{
    const struct gn_files_env *env = &f->env;
    const struct gn_files_pool_owner owner = {
        .data = f, .ended = on_files_ended, .tick = on_files_tick, .lost = on_file_lost};
    struct rlimit limit;
    size_t ours = 1024;
    if (getrlimit(RLIMIT_NOFILE, &limit) == 0 && limit.rlim_cur != RLIM_INFINITY &&
        (uint64_t)limit.rlim_cur / 4U < ours)
        ours = (size_t)limit.rlim_cur / 4U;
    enum gn_err err = gn_files_pool_new(&f->pool, env, &owner, clamp_size(OPENS_MIN, ours / 4U, OPENS_MAX));
    if (!err)
        err = gn_files_catalog_new(&f->catalog, env, f->pool, on_file_suspect, f);
    if (!err)
        err = gn_files_relocator_new(&f->relocator, env, f->pool, f->catalog);
    f->unsharer =
        (struct gn_files_unsharer){.env = env, .pool = f->pool, .catalog = f->catalog, .relocator = f->relocator};
    if (!err)
        err = gn_files_folder_stats_new(&f->folder_stats, env, f->pool, f->catalog);
    if (!err)
        err = gn_files_parts_new(&f->parts, env, f->pool, f->catalog, clamp_size(PARTS_MIN, ours / 6U, PARTS_MAX));
    if (!err)
        err = gn_files_eviction_new(&f->eviction, env, f->pool, f->catalog, &f->unsharer, f->parts);
    const struct gn_files_download_config download = {.env = env,
                                                      .pool = f->pool,
                                                      .catalog = f->catalog,
                                                      .unsharer = &f->unsharer,
                                                      .parts = f->parts,
                                                      .stuck_after = stuck_after ? stuck_after : STUCK_AFTER};
    if (!err)
        err = gn_files_download_new(&f->download, &download);
    if (!err)
        err = gn_files_quota_new(&f->quota, env, f->catalog, f->eviction, f->download);
    if (!err)
        err = gn_files_verify_new(&f->verify, env, f->pool, f->catalog, f->download);
    if (!err)
        err = gn_files_server_new(&f->server, env, f->pool, f->catalog, f->parts, f->eviction);
    if (!err)
        err = gn_files_reader_new(&f->reader, env, f->pool, f->catalog, f->parts, f->download);
    return err ? err : gn_files_import_new(&f->import, env, f->pool, f->catalog, &f->unsharer);
}

enum gn_err gn_files_new(struct gn_files **out, const struct gn_files_config *config)
{
    *out = NULL;
    struct gn_files *f = gn_alloc_zeroed(config->alloc, 1, sizeof *f);
    if (!f)
        return GN_E_NO_MEMORY;
    f->env = (struct gn_files_env){.loop = config->loop,
                                   .host = config->host,
                                   .links = gn_host_links(config->host),
                                   .store = config->store,
                                   .limits = config->limits,
                                   .budget = config->budget,
                                   .trace = config->trace,
                                   .never = config->never,
                                   .guard = config->guard,
                                   .alloc = config->alloc,
                                   .log = config->log};
    gn_list_init(&f->listings);
    enum gn_err err = gn_blob_dir_open(&f->env.dir, config->alloc, config->path);
    if (!err && !(f->path = realpath(config->path, NULL)))
        err = GN_E_NO_MEMORY;
    f->env.path = f->path;
    if (!err)
        gn_blob_guard_enable(f->env.dir, config->guard);
    if (!err)
        err = create_modules(f, config->stuck_after);
    if (err) {
        free_files(f);
        return err;
    }
    gn_files_pool_start(f->pool);
    gn_files_server_start(f->server);
    gn_files_catalog_start(f->catalog);
    gn_files_recheck_start(f->relocator);
    gn_files_unshare_leftovers(&f->unsharer);
    gn_files_download_load(f->download);
    *out = f;
    return GN_OK;
}

void gn_files_close(struct gn_files *f, void (*closed)(void *data), void *data)
{
    GN_CHECK(!f->closing);
    f->closed = closed;
    f->closed_data = data;
    f->closing = true;
    /* Count an extra activity, so that the pool does not become idle before every module has been told to close. */
    gn_files_begun(f->pool);
    gn_files_catalog_close(f->catalog);
    gn_files_pool_wind_down(f->pool);
    send_listings_before(f, GN_TIME_NEVER);
    gn_files_eviction_close(f->eviction);
    gn_files_verify_close(f->verify);
    gn_files_parts_close(f->parts);
    gn_files_download_close(f->download);
    gn_files_server_close(f->server);
    gn_files_import_close(f->import);
    gn_files_reader_close(f->reader);
    gn_files_ops_cancel(f->pool, NULL);
    if (f->env.links) /* Closing the connections releases the buffers that a dead peer would never acknowledge. */
        gn_links_drain(f->env.links);
    gn_files_ended(f->pool);
}

void gn_files_stats(const struct gn_files *f, struct gn_files_stats *out)
{
    struct gn_files_server_stats server;
    gn_files_server_stats(f->server, &server);
    *out = (struct gn_files_stats){.files = gn_files_catalog_listed(f->catalog),
                                   .members = gn_files_catalog_len(f->catalog) - gn_files_catalog_listed(f->catalog),
                                   .transfers = gn_files_download_running(f->download),
                                   .streams = server.streams,
                                   .served_bytes = server.bytes,
                                   .fetched_bytes = gn_files_download_bytes(f->download)};
}

bool gn_files_find_changed(struct gn_files *f, char *path, size_t cap)
{
    struct gn_blob_entry entry;
    const struct gn_files_item *item = NULL;
    if (gn_files_catalog_lost(f->catalog) == 0)
        return false;
    for (uint32_t cursor = 0; (item = gn_files_item_next(f->catalog, &cursor));) {
        if (!item->lost)
            continue;
        (void)snprintf(path, cap, "%s", gn_files_item_entry(f->catalog, &entry, &item->id) ? "a file" : entry.path);
        return true;
    }
    return false;
}

/* ---- the control API ---- */

void gn_files_share(struct gn_files *f, struct gn_api_call *call, const struct gn_files_share *req)
{
    gn_files_import_share(f->import, call, req);
}

void gn_files_open_upload(struct gn_files *f, struct gn_api_call *call, const struct gn_files_share *req)
{
    gn_files_import_open(f->import, call, req);
}

enum gn_err gn_files_admit_peer(struct gn_files *f, const struct gn_id *root, const struct gn_id *peer)
{
    const struct gn_files_item *item = gn_files_item_get(f->catalog, root);
    return item && item->audience ? gn_files_item_admit(f->catalog, root, peer, 1) : GN_E_NOT_FOUND;
}

bool gn_files_peers_of(struct gn_files *f, const struct gn_id **peers, size_t *len, const struct gn_id *root)
{
    const struct gn_files_item *item = gn_files_item_get(f->catalog, root);
    *peers = item && item->audience ? item->audience->peers : NULL;
    *len = *peers ? item->audience->peers_len : 0;
    return item && item->name && (item->flags & GN_BLOB_UNANNOUNCED);
}

void gn_files_api_share(void *files, struct gn_api_call *call, const struct gn_api_share *req)
{
    gn_files_share(files, call, &(struct gn_files_share){.path = req->path});
}

void gn_files_api_upload_open(void *files, struct gn_api_call *call, const struct gn_api_share *req)
{
    gn_files_open_upload(files, call, &(struct gn_files_share){.path = req->path});
}

void gn_files_api_upload_write(void *files, struct gn_api_call *call, const struct gn_api_chunk *req)
{
    gn_files_import_write(((struct gn_files *)files)->import, call, req);
}

void gn_files_api_upload_commit(void *files, struct gn_api_call *call, const struct gn_api_handle *req)
{
    gn_files_import_commit(((struct gn_files *)files)->import, call, req);
}

void gn_files_api_upload_abort(void *files, uint64_t handle)
{
    gn_files_import_abort(((struct gn_files *)files)->import, handle);
}

void gn_files_api_unshare(void *files, struct gn_api_call *call, const struct gn_id *root)
{
    struct gn_files *f = files;
    const struct gn_files_item *item = gn_files_item_get(f->catalog, root);
    struct gn_files_demand demand = {.root = root};
    gn_files_download_prefer(f->download, &demand);
    if (item && gn_files_is_unlisted_download(item) && demand.coming)
        gn_api_fail(call, GN_E_NOT_FOUND, "this folder is still being downloaded. Cancel the download instead");
    else if (item && !item->name && !gn_files_is_unlisted_download(item))
        gn_api_fail(call, GN_E_NOT_FOUND, "this file belongs to a shared folder. Unshare the folder instead");
    else
        gn_files_unshare(&f->unsharer, call, root);
}

/* Finishes an API call that has changed a listed file. Responds with the file's description, or fails with `err`. */
static void reply_with_file(struct gn_files *f, struct gn_api_call *call, const struct gn_id *root, enum gn_err err)
{
    char link[GN_FILE_LINK_MAX + 1U];
    struct gn_api_file out;
    if (err) {
        gn_api_fail(call, err, err == GN_E_NOT_FOUND ? "no shared or downloaded file has this id" : NULL);
        return;
    }
    gn_files_item_describe(f->catalog, &out, link, gn_files_item_get(f->catalog, root));
    gn_api_done(call, &out);
}

void gn_files_api_pin(void *files, struct gn_api_call *call, const struct gn_api_pin *req)
{
    struct gn_files *f = files;
    reply_with_file(f, call, &req->root, gn_files_item_pin(f->catalog, &req->root, req->pinned));
}

void gn_files_api_set_public(void *files, struct gn_api_call *call, const struct gn_api_set_public *req)
{
    struct gn_files *f = files;
    const enum gn_err err = gn_files_item_set_public(f->catalog, &req->root, req->is_public);
    if (err == GN_E_REFUSED)
        gn_api_fail(call, err, "a file that is restricted to named peers cannot be made public. Unshare it first");
    else
        reply_with_file(f, call, &req->root, err);
}

void gn_files_api_clean(void *files, struct gn_api_call *call, const struct gn_api_clean *req)
{
    gn_files_quota_clean(((struct gn_files *)files)->quota, call, req);
}

void gn_files_api_check(void *files, struct gn_api_call *call, const struct gn_api_check_files *req)
{
    gn_files_verify_start(((struct gn_files *)files)->verify, call, req);
}

/* stat(2) runs on a worker thread, because it blocks while a network file system is unreachable. */
struct path_stat {
    struct gn_files_work work;
    const struct gn_alloc *alloc;
    struct gn_api_call *call;
    struct gn_api_path_stat result;
    char path[];
};

static void run_path_stat(struct gn_files_work *w)
{
    struct path_stat *p = GN_CONTAINER_OF(w, struct path_stat, work);
    struct stat st;
    if (stat(p->path, &st) != 0) {
        p->result.err = gn_err_from_errno(errno);
        return;
    }
    const int search = S_ISDIR(st.st_mode) ? X_OK : 0;
    p->result = (struct gn_api_path_stat){.device = (uint64_t)st.st_dev,
                                          .inode = (uint64_t)st.st_ino,
                                          .readable = access(p->path, R_OK | search) == 0,
                                          .writable = access(p->path, W_OK | search) == 0};
}

static void on_path_stat(struct gn_files_work *w)
{
    struct path_stat *p = GN_CONTAINER_OF(w, struct path_stat, work);
    gn_api_done(p->call, &p->result);
    gn_alloc_free(p->alloc, p);
}

const char *gn_files_find_restricted(struct gn_files *f, const char *path)
{
    return gn_files_catalog_find_restricted(f->catalog, path);
}

void gn_files_api_path_stat(void *files, struct gn_api_call *call, const char *path)
{
    struct gn_files *f = files;
    const size_t size = strlen(path) + 1U;
    struct path_stat *p = f->closing ? NULL : gn_alloc_zeroed(f->env.alloc, 1, sizeof *p + size);
    if (!p) {
        gn_api_fail(call, f->closing ? GN_E_CLOSED : GN_E_NO_MEMORY, NULL);
        return;
    }
    p->alloc = f->env.alloc;
    p->call = call;
    memcpy(p->path, path, size);
    gn_files_work(f->pool, &p->work, run_path_stat, on_path_stat);
}

void gn_files_api_file_open(void *files, struct gn_api_call *call, const struct gn_id *root)
{
    gn_files_reader_open(((struct gn_files *)files)->reader, call, &(struct gn_api_entry_open){.root = *root});
}

void gn_files_api_file_read(void *files, struct gn_api_call *call, const struct gn_api_read *req)
{
    gn_files_reader_read(((struct gn_files *)files)->reader, call, req);
}

void gn_files_api_file_close(void *files, uint64_t handle)
{
    gn_files_reader_end(((struct gn_files *)files)->reader, handle);
}

void gn_files_api_fetch(void *files, struct gn_api_call *call, const struct gn_api_fetch *req)
{
    gn_files_download_fetch(((struct gn_files *)files)->download, call, req);
}

void gn_files_api_fetch_part(void *files, struct gn_api_call *call, const struct gn_api_fetch_part *req)
{
    gn_files_download_fetch_part(((struct gn_files *)files)->download, call, req);
}

void gn_files_api_entries(void *files, struct gn_api_call *call, const struct gn_api_entries_request *req)
{
    const struct gn_files *f = files;
    gn_files_entries_list(&f->env, f->pool, f->catalog, call, req);
}

void gn_files_api_entry_open(void *files, struct gn_api_call *call, const struct gn_api_entry_open *req)
{
    gn_files_reader_open(((struct gn_files *)files)->reader, call, req);
}

void gn_files_api_transfers(void *files, struct gn_api_call *call)
{
    gn_files_download_list(((struct gn_files *)files)->download, call);
}

void gn_files_api_transfer_watch(void *files, struct gn_api_call *call, uint64_t id)
{
    gn_files_download_watch(((struct gn_files *)files)->download, call, id);
}

void gn_files_forget_part(struct gn_files *f, const struct gn_id *id)
{
    gn_blob_part_forget(f->env.dir, id);
}

void gn_files_stop_transfer(struct gn_files *f, uint64_t id, bool discard)
{
    gn_files_download_stop(f->download, id, discard);
}

void gn_files_api_transfer_cancel(void *files, struct gn_api_call *call, uint64_t id)
{
    gn_files_download_cancel(((struct gn_files *)files)->download, call, id);
}
