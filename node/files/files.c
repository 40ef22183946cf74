/* node/files/files.c - creates, ticks and closes the modules of the file service, and dispatches API calls to them. */
#include "node/files/files.h"

#include <errno.h>
#include <stdlib.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/check.h"
#include "base/os_clock.h"
#include "node/files/catalog/entries.h"
#include "node/files/state.h"
#include "node/files/upkeep/plain_patches.h"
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

/* Returns false if the content is listed already. */
static bool describe_leftover(struct gn_files *f, struct gn_api_file *out, const struct gn_blob_state *what)
{
    const struct gn_files_item *item = gn_files_item_get(f->catalog, &what->id);
    const bool kept = (what->flags & GN_BLOB_OWN_FILE) != 0;
    *out = (struct gn_api_file){.root = what->id,
                                .name = gn_blob_folder_name(what->target),
                                .path = kept ? NULL : what->target,
                                .kind = "file",
                                .state = "failed",
                                .size = what->length,
                                .kept = kept,
                                .restricted = (what->flags & GN_BLOB_RESTRICTED) != 0};
    return !item || !item->name;
}

/* Returns the number of described items. A running download of a folder is shown in place of an earlier part. */
static size_t describe_listed(struct gn_files *f, struct gn_api_file *out, char (*links)[GN_FILE_LINK_MAX + 1U])
{
    size_t len = 0;
    for (const struct gn_files_item *item = NULL; (item = gn_files_root_next(f->catalog, item));) {
        if (!item->name && (!item->partial || gn_files_download_writes(f->download, &item->id)))
            continue;
        gn_files_item_describe(f->catalog, &out[len], links[len], item);
        len++;
    }
    return len;
}

static void send_listing(struct gn_files *f, struct gn_api_call *call)
{
    const size_t roots = gn_files_catalog_roots(f->catalog);
    struct gn_blob_state *leftovers = NULL;
    const size_t left = gn_files_download_leftovers(f->download, &leftovers);
    struct gn_api_file *items =
        gn_alloc_zeroed(f->env.alloc, roots + gn_files_download_running(f->download) + left + 1U, sizeof *items);
    char(*links)[GN_FILE_LINK_MAX + 1U] = gn_alloc_zeroed(f->env.alloc, roots + 1U, sizeof *links);
    if (!items || !links) {
        gn_api_fail(call, GN_E_NO_MEMORY, NULL);
    } else {
        struct gn_api_files out = {.items = items, .len = describe_listed(f, items, links)};
        out.len += gn_files_download_describe(f->download, items + out.len);
        for (size_t i = 0; i < left; i++)
            out.len += describe_leftover(f, &items[out.len], &leftovers[i]);
        gn_api_done(call, &out);
    }
    gn_alloc_free(f->env.alloc, items);
    gn_alloc_free(f->env.alloc, links);
    gn_alloc_free(f->env.alloc, leftovers);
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
    gn_files_tick_start(&f->env);
    if (!gn_files_recheck_is_fresh(f->relocator))
        gn_files_recheck_start(f->relocator);
}

/* ---- the tick ---- */

/* Checks the missing files again, because their disk may have been mounted in the meantime. */
static void on_recheck_due(void *data)
{
    struct gn_files *f = data;
    gn_files_recheck_start(f->relocator);
    gn_files_tick_start(&f->env);
}

static void on_files_tick(void *data)
{
    struct gn_files *f = data;
    const gn_time_us now = gn_os_clock_now();
    gn_alarm_stop(&f->recheck);
    bool more = gn_files_download_tick(f->download);
    more |= gn_files_parts_tick(f->parts, now);
    more |= gn_files_catalog_tick(f->catalog);
    gn_files_quota_tick(f->quota, now);
    more |= gn_files_eviction_tick(f->eviction);
    more |= gn_files_copies_tick(f->copies);
    send_listings_before(f, gn_time_sub(now, LISTING_TIMEOUT));
    more |= gn_files_open_tick(&f->opens);
    more |= gn_files_reader_tick(f->reader);
    more |= gn_files_entries_tick(&f->entries, now);
    if (more || !gn_list_is_empty(&f->listings))
        gn_files_tick_start(&f->env);
    if (gn_alarm_is_set(&f->tick))
        return;
    if (gn_files_recheck_delay(f->relocator) > 0)
        gn_alarm_after(&f->recheck, gn_files_recheck_delay(f->relocator));
    if (gn_files_server_is_idle(f->server))
        gn_transfer_buffers_trim(&f->buffers);
}

/* ---- life cycle ---- */

static void free_files(struct gn_files *f)
{
    gn_files_import_free(f->import);
    gn_files_reader_free(f->reader);
    gn_files_server_free(f->server);
    gn_files_copies_free(f->copies);
    gn_files_verify_free(f->verify);
    gn_files_quota_free(f->quota);
    gn_files_download_free(f->download);
    gn_files_eviction_free(f->eviction);
    gn_files_parts_free(f->parts);
    gn_files_folder_stats_free(f->folder_stats);
    gn_files_relocator_free(f->relocator);
    gn_files_catalog_free(f->catalog);
    gn_files_opens_fini(&f->opens);
    gn_transfer_buffers_fini(&f->buffers);
    gn_blob_dir_close(f->env.dir);
    free(f->path);
    gn_alloc_free(f->env.alloc, f);
}

static void destroy_files(void *data)
{
    struct gn_files *f = data;
    gn_files_entries_fini(&f->entries);
    gn_files_catalog_finish(f->catalog);
    free_files(f);
}

/* Continues everything that waits for a job or another activity to end. */
static void on_files_ended(void *data)
{
    struct gn_files *f = data;
    gn_files_download_settle(f->download);
    gn_files_reader_wake(f->reader);
    if (!gn_list_is_empty(&f->listings) && !gn_files_relocator_is_busy(f->relocator) &&
        !gn_files_folder_stats_is_busy(f->folder_stats))
        send_listings_before(f, GN_TIME_NEVER);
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
    struct rlimit limit;
    size_t ours = 1024;
    if (getrlimit(RLIMIT_NOFILE, &limit) == 0 && limit.rlim_cur != RLIM_INFINITY &&
        (uint64_t)limit.rlim_cur / 4U < ours)
        ours = (size_t)limit.rlim_cur / 4U;
    f->opens.max = clamp_size(OPENS_MIN, ours / 4U, OPENS_MAX);
    enum gn_err err = gn_files_catalog_new(&f->catalog, env, on_file_suspect, f);
    if (!err)
        err = gn_files_relocator_new(&f->relocator, env, f->catalog);
    f->unsharer = (struct gn_files_unsharer){.env = env, .catalog = f->catalog, .relocator = f->relocator};
    if (!err)
        err = gn_files_folder_stats_new(&f->folder_stats, env, f->catalog);
    if (!err)
        err = gn_files_parts_new(&f->parts, env, f->catalog, f->relocator, clamp_size(PARTS_MIN, ours / 6U, PARTS_MAX));
    if (!err)
        err = gn_files_eviction_new(&f->eviction, env, f->catalog, &f->unsharer, f->parts);
    const struct gn_files_download_config download = {.env = env,
                                                      .catalog = f->catalog,
                                                      .unsharer = &f->unsharer,
                                                      .parts = f->parts,
                                                      .stuck_after = stuck_after ? stuck_after : STUCK_AFTER};
    if (!err)
        err = gn_files_download_new(&f->download, &download);
    if (!err)
        err = gn_files_quota_new(&f->quota, env, f->catalog, f->eviction, f->download);
    if (!err)
        err = gn_files_verify_new(&f->verify, env, f->catalog, f->download);
    if (!err)
        err = gn_files_copies_new(&f->copies, env, f->catalog, f->parts);
    if (!err)
        err = gn_files_server_new(&f->server, env, f->catalog, f->parts, f->eviction);
    if (!err)
        err = gn_files_reader_new(&f->reader, env, f->catalog, f->parts, f->download);
    return err ? err : gn_files_import_new(&f->import, env, f->catalog, &f->unsharer);
}

enum gn_err gn_files_new(struct gn_files **out, const struct gn_files_config *config)
{
    *out = NULL;
    struct gn_files *f = gn_alloc_zeroed(config->alloc, 1, sizeof *f);
    if (!f)
        return GN_E_NO_MEMORY;
    f->env = (struct gn_files_env){.group = &f->group,
                                   .tick = &f->tick,
                                   .settle = &f->settle,
                                   .buffers = &f->buffers,
                                   .opens = &f->opens,
                                   .ops = &f->ops,
                                   .host = config->host,
                                   .links = gn_host_links(config->host),
                                   .store = config->store,
                                   .limits = config->limits,
                                   .budget = config->budget,
                                   .trace = config->trace,
                                   .names = config->names,
                                   .never = config->never,
                                   .guard = config->guard,
                                   .no_compression = config->no_compression,
                                   .is_temporary = config->is_temporary,
                                   .alloc = config->alloc,
                                   .log = config->log};
    f->opens = (struct gn_files_opens){.env = &f->env, .lost = on_file_lost, .data = f};
    gn_list_init(&f->opens.list);
    gn_list_init(&f->ops);
    gn_list_init(&f->listings);
    gn_transfer_buffers_init(&f->buffers, &f->group, config->alloc, GN_TRANSFER_BUF);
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
    gn_group_init(&f->group, config->loop, config->workers, destroy_files, f);
    f->group.after_jobs = on_files_ended;
    gn_alarm_init(&f->tick, &f->group, on_files_tick, f);
    gn_alarm_init(&f->settle, &f->group, on_files_ended, f);
    gn_alarm_init(&f->recheck, &f->group, on_recheck_due, f);
    gn_files_entries_init(&f->entries, &f->env, f->catalog);
    gn_files_plain_patches_delete(&f->env, f->catalog);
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
    f->closing = true;
    gn_group_hold(&f->group); /* The modules may start jobs while they close. */
    gn_group_close(&f->group, closed, data);
    gn_files_catalog_close(f->catalog);
    send_listings_before(f, GN_TIME_NEVER);
    gn_files_eviction_close(f->eviction);
    gn_files_verify_close(f->verify);
    gn_files_copies_close(f->copies);
    gn_files_parts_close(f->parts);
    gn_files_download_close(f->download);
    gn_files_server_close(f->server);
    gn_files_import_close(f->import);
    gn_files_reader_close(f->reader);
    gn_files_ops_cancel(&f->env, NULL);
    if (f->env.links) /* Closing the connections releases the buffers that a dead peer would never acknowledge. */
        gn_links_drain(f->env.links);
    gn_group_release(&f->group);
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

uint64_t gn_files_uploaded_bytes(const struct gn_files *f)
{
    return gn_files_import_uploaded(f->import);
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

enum gn_err gn_files_remove_peer(struct gn_files *f, const struct gn_id *root, const struct gn_id *peer)
{
    struct gn_files_item *item = gn_files_item_edit(f->catalog, root);
    if (!item || !item->audience || !gn_files_audience_remove(item->audience, peer))
        return GN_E_NOT_FOUND;
    enum gn_err err = gn_files_item_rewrite(f->catalog, item);
    if (!err)
        err = gn_files_items_flush(f->catalog);
    if (err) /* The peer would return at the next start, so the share must keep showing it. */
        (void)!gn_files_item_admit(f->catalog, root, peer, 1);
    return err;
}

bool gn_files_next_listed(struct gn_files *f, struct gn_api_file *out, uint32_t *cursor)
{
    const struct gn_files_item *item = gn_files_item_next(f->catalog, cursor);
    while (item && !item->name)
        item = gn_files_item_next(f->catalog, cursor);
    if (item)
        *out = (struct gn_api_file){.root = item->id,
                                    .name = item->name,
                                    .path = item->path,
                                    .is_public = (item->flags & GN_BLOB_PUBLIC) != 0,
                                    .restricted = (item->flags & GN_BLOB_UNANNOUNCED) != 0};
    return item != NULL;
}

bool gn_files_peers_of(struct gn_files *f, const struct gn_id **peers, size_t *len, const struct gn_id *root)
{
    const struct gn_files_item *item = gn_files_item_get(f->catalog, root);
    *peers = item && item->audience ? item->audience->peers : NULL;
    *len = *peers ? item->audience->peers_len : 0;
    return item && item->name && (item->flags & GN_BLOB_UNANNOUNCED);
}

void gn_files_find_copies(struct gn_files *f, struct gn_api_call *call, const struct gn_api_copies_request *req,
                          gn_api_copies_fn respond, void *data)
{
    gn_files_copies_find(f->copies, call, req, respond, data);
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
    if (gn_files_download_forget_leftover(f->download, root) && !(item && gn_files_item_is_listed(item)))
        gn_api_done(call, NULL);
    else if (item && gn_files_is_unlisted_download(item) && demand.coming)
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
    const struct gn_files_item *item = gn_files_item_get(f->catalog, root);
    const char *missing = item && item->partial
                              ? "this node has only a part of the folder. Fetch the whole folder first"
                              : "no shared or downloaded file has this id";
    if (err) {
        gn_api_fail(call, err, err == GN_E_NOT_FOUND ? missing : NULL);
        return;
    }
    gn_files_item_describe(f->catalog, &out, link, item);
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
    struct gn_job work;
    const struct gn_alloc *alloc;
    struct gn_api_call *call;
    struct gn_api_path_stat result;
    char path[];
};

static void run_path_stat(struct gn_job *w)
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

static void on_path_stat(struct gn_job *w)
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
    gn_job_start(&p->work, &f->group, GN_JOB_NORMAL, run_path_stat, on_path_stat);
}

void gn_files_api_file_read(void *files, struct gn_api_call *call, const struct gn_api_read *req)
{
    gn_files_reader_read(((struct gn_files *)files)->reader, call, req);
}

void gn_files_api_file_close(void *files, uint64_t handle)
{
    gn_files_reader_end(((struct gn_files *)files)->reader, handle);
}

void gn_files_api_fetch(void *files, struct gn_api_call *call, const struct gn_api_fetch_request *req)
{
    gn_files_download_fetch(((struct gn_files *)files)->download, call, req);
}

void gn_files_api_entries(void *files, struct gn_api_call *call, const struct gn_api_entries_request *req)
{
    gn_files_entries_list(&((struct gn_files *)files)->entries, call, req);
}

void gn_files_api_file_open(void *files, struct gn_api_call *call, const struct gn_api_file_open *req)
{
    gn_files_reader_open(((struct gn_files *)files)->reader, call, req);
}

void gn_files_api_transfers(void *files, struct gn_api_call *call)
{
    struct gn_files *f = files;
    struct gn_files_server_stats server;
    gn_files_server_stats(f->server, &server);
    struct gn_api_outgoing *uploads = gn_alloc_zeroed(f->env.alloc, server.streams + 1U, sizeof *uploads);
    if (uploads)
        gn_files_download_list(f->download, call, uploads, gn_files_server_list(f->server, uploads, server.streams));
    else
        gn_api_fail(call, GN_E_NO_MEMORY, NULL);
    gn_alloc_free(f->env.alloc, uploads);
}

void gn_files_api_transfer_watch(void *files, struct gn_api_call *call, uint64_t id)
{
    gn_files_download_watch(((struct gn_files *)files)->download, call, id);
}

void gn_files_visit_busy_paths(struct gn_files *f, void (*visit)(void *data, const char *path), void *data)
{
    if (gn_files_is_claimed(f->catalog, GN_FILES_CLAIM_HASH, &(struct gn_id){{0}}))
        visit(data, "/");
    gn_files_download_visit_paths(f->download, visit, data);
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
