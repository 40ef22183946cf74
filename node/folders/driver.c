/* node/folders/driver.c - connects the engine of one folder to the real disk, its database and inotify. */
#include "node/folders/driver.h"

#include <limits.h>
#include <stdio.h>
#include <unistd.h>
#include <uv.h>

#include "base/buffer.h"
#include "base/map.h"
#include "base/os_clock.h"
#include "base/os_random.h"
#include "base/utf8.h"
#include "node/folders/db.h"
#include "node/folders/disk.h"
#include "overlay/folder/path.h"
#include "storage/blob/os_sha256.h"

#define RETRY GN_SECONDS(2)      /* Pause before a batch that the engine could not store is offered again. */
#define ROOT_CHECK GN_SECONDS(5) /* Mounting over the root, or renaming one of its parents, causes no event. */
/* Without events, each request for the status starts a scan. If a scan takes longer than SCAN_SHORT, its result stays
 * valid for SCAN_VALID, because a client that polls would otherwise never see the end of a scan. */
#define SCAN_SHORT GN_SECONDS(2)
#define SCAN_VALID GN_SECONDS(5)
#define COMMAND_WAIT GN_SECONDS(10) /* A command waits at most this long for the index, or after a full scan. */
#define TRIM_AFTER GN_SECONDS(3)    /* Time after a step at which the mapped pages of the database are released. */

struct gn_folders_driver {
    const struct gn_alloc *alloc;
    struct gn_folder_engine *engine;
    struct gn_lmdb_folder *db;
    bool is_new, is_paused;
    struct gn_list *out;
    bool lost_message;
    struct gn_list backlog; /* Changes of the index that the engine has not accepted yet. */
    size_t backlog_len;
    enum gn_err backlog_err; /* Why the engine refused the first of those changes. */
    bool has_newer_batch;    /* True if a batch was skipped because of its format. */
    bool loaded;
    struct gn_buffer keys; /* Keys of the batches that were received before GN_FOLDERS_LOADED. */
    gn_time_us retry_at, root_check_at, trim_at;
    gn_time_us scan_started_at, scanning_at; /* The start and the latest step of the last scan. */
    bool was_scanning;
    gn_time_us commands_due; /* The time at which the waiting commands run, or GN_TIME_NEVER if none waits. */
    struct gn_folders_disk disk;
};

/* ---- Outputs of the engine ---- */

static struct gn_folders_message *send_request(struct gn_folders_driver *d, enum gn_folders_message_type type,
                                               const uint8_t key[GN_ID_BYTES], struct gn_slice data)
{
    struct gn_folders_message *m = gn_folders_message_new(d->alloc, type, data);
    d->lost_message |= !m;
    if (m) {
        memcpy(m->key.b, key, GN_ID_BYTES);
        gn_list_push_back(d->out, &m->node);
    }
    return m;
}

static void on_publish(void *ctx, const struct gn_id *key, struct gn_slice batch)
{
    (void)send_request(ctx, GN_FOLDERS_PUBLISH, key->b, batch);
}

static void on_retract(void *ctx, const struct gn_id *key)
{
    (void)send_request(ctx, GN_FOLDERS_RETRACT, key->b, gn_slice_str(""));
}

static void on_fetch(void *ctx, const struct gn_folder_fetch *fetch)
{
    char paths[2U * (GN_FOLDER_PATH_MAX + 1U)];
    const int len = snprintf(paths, sizeof paths, "%s%c%s", fetch->staging, 0, fetch->old_path ? fetch->old_path : "");
    GN_CHECK(len > 0 && (size_t)len < sizeof paths);
    struct gn_folders_message *m = send_request(ctx, GN_FOLDERS_FETCH, fetch->root.b, gn_slice_of(paths, (size_t)len));
    if (m) {
        m->number = fetch->length;
        m->author = fetch->author;
    }
}

static void on_cancel(void *ctx, const struct gn_folder_root *root)
{
    (void)send_request(ctx, GN_FOLDERS_CANCEL, root->b, gn_slice_str(""));
}

static void on_select(void *ctx, const char *path)
{
    (void)send_request(ctx, GN_FOLDERS_SELECT, (uint8_t[GN_ID_BYTES]){0}, gn_slice_str(path));
}

static void on_grow(void *ctx, const struct gn_folder_root *earlier, const struct gn_folder_root *current)
{
    (void)send_request(ctx, GN_FOLDERS_GROWN, earlier->b, gn_slice_of(current, sizeof *current));
}

/* ---- Changes of the index ---- */

static enum gn_err offer_batch(struct gn_folders_driver *d, const struct gn_folders_message *m)
{
    uint8_t *room = d->loaded ? NULL : gn_buffer_room(&d->keys, d->alloc, sizeof m->key);
    if (!d->loaded && !room)
        return GN_E_NO_MEMORY;
    const enum gn_err err = gn_folder_engine_add_batch(d->engine, &m->key, gn_slice_of(m->data, m->len), m->number,
                                                       gn_load_u64(m->author.b));
    d->has_newer_batch |= err == GN_E_VERSION;
    if (err)
        return err == GN_E_MALFORMED || err == GN_E_VERSION ? GN_OK : err;
    if (room) {
        memcpy(room, &m->key, sizeof m->key);
        gn_buffer_grow(&d->keys, sizeof m->key);
    }
    return GN_OK;
}

static void finish_loading(struct gn_folders_driver *d)
{
    const struct gn_slice keys = gn_buffer_slice(&d->keys);
    gn_folder_engine_retain(d->engine, (const struct gn_id *)keys.data, keys.len / sizeof(struct gn_id));
    gn_buffer_fini(&d->keys, d->alloc);
    d->loaded = true;
}

static void work_off_backlog(struct gn_folders_driver *d, gn_time_us now)
{
    for (struct gn_folders_message *m; now >= d->retry_at && (m = gn_folders_message_pop(&d->backlog));) {
        d->backlog_err = m->type == GN_FOLDERS_BATCH ? offer_batch(d, m) : GN_OK;
        if (d->backlog_err) {
            gn_list_push_front(&d->backlog, &m->node);
            d->retry_at = now + RETRY;
            return;
        }
        if (m->type == GN_FOLDERS_REMOVED)
            gn_folder_engine_remove_batch(d->engine, &m->key, m->number != 0);
        else if (m->type == GN_FOLDERS_LOADED)
            finish_loading(d);
        else if (m->type == GN_FOLDERS_MET)
            gn_folder_engine_synced(d->engine);
        gn_alloc_free(d->alloc, m);
        d->backlog_len--;
    }
}

/* ---- Lists for the user ---- */

/* Appends a copy of `text` to `buffer`, and returns the copy. Returns NULL if it does not fit. */
static const char *keep_text(char *buffer, size_t *used, size_t cap, const char *text)
{
    const size_t size = strlen(text) + 1U;
    if (size > cap - *used)
        return NULL;
    *used += size;
    return memcpy(buffer + *used - size, text, size);
}

static enum gn_folders_cause cause_of(const struct gn_folder_problem *problem)
{
    return problem->error == GN_E_NO_SPACE             ? GN_FOLDERS_CAUSE_DISK_FULL
           : problem->reason == GN_FOLDER_LOCAL_CHANGE ? GN_FOLDERS_CAUSE_LOCAL_CHANGES
           : problem->reason == GN_FOLDER_UNAVAILABLE || problem->reason == GN_FOLDER_DAMAGED ||
                   problem->reason == GN_FOLDER_DOUBTFUL
               ? GN_FOLDERS_CAUSE_UNAVAILABLE
           : problem->reason == GN_FOLDER_BUSY || problem->reason == GN_FOLDER_OPEN ? GN_FOLDERS_CAUSE_BUSY
                                                                                    : GN_FOLDERS_CAUSE_PATHS;
}

static void list_problem(void *data, const struct gn_folder_problem *problem)
{
    struct gn_folders_problem_list *l = data;
    char reason[256], author[GN_ID_TEXT_LEN + 1];
    if (l->len == 0 || problem->error == GN_E_NO_SPACE)
        l->cause = cause_of(problem);
    gn_id_print(author, &problem->author);
    if (problem->reason == GN_FOLDER_UNAVAILABLE)
        (void)snprintf(reason, sizeof reason, "%s (written by the member %.8s)", gn_folder_reason_text(problem->reason),
                       author);
    else if (problem->reason == GN_FOLDER_BAD_PATTERN)
        (void)snprintf(reason, sizeof reason, "line %u %s", problem->line, problem->fault);
    else if (problem->reason == GN_FOLDER_UNWRITABLE && problem->error == GN_E_REFUSED)
        (void)snprintf(reason, sizeof reason,
                       "%s: the path is on another file system than the folder's " GN_FOLDER_OWN_DIR
                       ". A mergerfs pool needs the mount option ignorepponrename=true",
                       gn_folder_reason_text(problem->reason));
    else
        (void)snprintf(reason, sizeof reason, "%s%s%s", gn_folder_reason_text(problem->reason),
                       problem->error ? ": " : "", problem->error ? gn_err_text(problem->error) : "");
    const struct gn_api_folder_problem item = {.path = keep_text(l->text, &l->text_len, sizeof l->text, problem->path),
                                               .reason = keep_text(l->text, &l->text_len, sizeof l->text, reason)};
    if (item.path && item.reason && l->len < GN_ARRAY_LEN(l->items))
        l->items[l->len++] = item;
}

struct gn_folders_problem_list *gn_folders_driver_problems(struct gn_folders_driver *d)
{
    struct gn_folders_problem_list *l = gn_alloc_zeroed(d->alloc, 1, sizeof *l);
    if (l)
        gn_folder_engine_problems(d->engine, GN_ARRAY_LEN(l->items), list_problem, l);
    return l;
}

static void list_trashed(void *data, const struct gn_folder_trashed *file)
{
    struct gn_folders_trash_list *l = data;
    const char *path = keep_text(l->text, &l->text_len, sizeof l->text, file->path);
    if (path && l->len < GN_ARRAY_LEN(l->items))
        l->items[l->len++] = (struct gn_api_folder_trashed){.path = path,
                                                            .version = file->version,
                                                            .size = file->size,
                                                            .trashed_at = file->trashed_at,
                                                            .damaged = file->damaged};
}

static void list_trash(struct gn_folders_driver *d, void *data, uint64_t older_than_s)
{
    struct gn_folders_trash_list *l = data;
    const struct gn_folder_trash_filter filter = {.path = l->path, .older_than_s = older_than_s};
    const uint64_t total = gn_folder_engine_trash(d->engine, filter, GN_ARRAY_LEN(l->items), list_trashed, l);
    l->more = total > l->len;
}

static void list_conflict(void *data, const char *copy, const char *original)
{
    struct gn_folders_conflict_list *l = data;
    const struct gn_api_folder_conflict item = {.path = keep_text(l->text, &l->text_len, sizeof l->text, copy),
                                                .original = keep_text(l->text, &l->text_len, sizeof l->text, original)};
    if (item.path && item.original && l->len < GN_ARRAY_LEN(l->items))
        l->items[l->len++] = item;
}

static void list_conflicts(struct gn_folders_driver *d, void *data)
{
    struct gn_folders_conflict_list *l = data;
    struct gn_folder_status status;
    gn_folder_engine_conflicts(d->engine, GN_ARRAY_LEN(l->items), list_conflict, l);
    gn_folder_engine_status(d->engine, &status);
    l->total = status.conflicts;
}

static struct gn_api_folder_side convert_side(const struct gn_folder_side *side)
{
    return (struct gn_api_folder_side){
        .exists = side->stat.kind != GN_FOLDER_ABSENT,
        .device = side->member,
        .size = side->stat.size,
        .modified = side->stat.mtime_ns / 1000000000,
        .text = side->has_bytes && gn_utf8_is_text(side->bytes, side->len) ? (const char *)side->bytes : NULL};
}

static enum gn_err compare_sides(struct gn_folders_driver *d, void *data, gn_time_us now)
{
    struct gn_folders_comparison *c = data;
    const enum gn_err err = gn_folder_engine_compare(d->engine, now, c->path, &c->original, &c->copy);
    c->result = (struct gn_api_folder_comparison){convert_side(&c->original), convert_side(&c->copy)};
    return err;
}

/* ---- Other inputs ---- */

/* The engine examines an event only after a pause, during which a folder without a marker must not count as synced. */
static bool is_marker_gone(const struct gn_folders_driver *d, const char *path)
{
    char marker[PATH_MAX + sizeof GN_FOLDER_MARKER];
    if (strcmp(path, GN_FOLDER_MARKER) != 0 && strcmp(path, GN_FOLDER_OWN_DIR) != 0)
        return false;
    (void)snprintf(marker, sizeof marker, "%s/" GN_FOLDER_MARKER, d->disk.tree.root);
    return access(marker, F_OK) != 0;
}

static void on_event(void *data, const char *path, bool written)
{
    struct gn_folders_driver *d = data;
    if (path && !is_marker_gone(d, path))
        gn_folder_engine_dirty(d->engine, gn_os_clock_now(), path, written);
    else
        gn_folder_engine_rescan(d->engine);
}

static void check_root(struct gn_folders_driver *d, gn_time_us now)
{
    d->root_check_at = now + ROOT_CHECK;
    if (gn_os_tree_was_replaced(&d->disk.tree))
        gn_folder_engine_rescan(d->engine);
}

static void check_unwatched(struct gn_folders_driver *d, gn_time_us now, bool forced)
{
    struct gn_folder_status status;
    gn_folder_engine_status(d->engine, &status);
    const bool is_due = status.state != GN_FOLDER_SCANNING &&
                        (d->scanning_at - d->scan_started_at < SCAN_SHORT || now - d->scanning_at > SCAN_VALID);
    if (status.polling && (forced || is_due))
        gn_folder_engine_rescan(d->engine);
    check_root(d, now);
}

static void list_skipped(void *data, const struct gn_folder_problem *problem)
{
    list_problem(&((struct gn_folders_rewind *)data)->skipped, problem);
}

static void list_change(void *data, const char *path, bool removed)
{
    struct gn_folders_rewind *l = data;
    const char *copy = keep_text(l->text, &l->text_len, sizeof l->text, path);
    if (copy && l->changes_len < GN_ARRAY_LEN(l->changes))
        l->changes[l->changes_len++] = (struct gn_api_folder_change){copy, removed ? "remove" : "restore"};
}

static void run_rewind(struct gn_folders_driver *d, struct gn_folders_message *m, gn_time_us now)
{
    struct gn_folders_rewind *rewind = (void *)m->data;
    struct gn_folder_rewound result = {.dry_run = rewind->dry_run,
                                       .force = rewind->force,
                                       .on_skipped = list_skipped,
                                       .on_changed = list_change,
                                       .data = rewind};
    m->err = gn_folder_engine_rewind(d->engine, now, rewind->path, m->number, &result);
    m->number = result.restored;
    rewind->removed = result.removed;
    rewind->skipped_total = result.skipped;
}

static void start_check(struct gn_folders_driver *d)
{
    gn_lmdb_folder_verify(d->db);
    gn_folder_engine_check(d->engine);
}

static void run_command(struct gn_folders_driver *d, struct gn_folders_message *m, gn_time_us now)
{
    if (!d->loaded)
        m->err = GN_E_AGAIN;
    else if (m->type == GN_FOLDERS_CONFIRM)
        m->err = gn_folder_engine_confirm(d->engine, now, &m->number);
    else if (m->type == GN_FOLDERS_VERIFY)
        start_check(d);
    else if (m->type == GN_FOLDERS_TRASH)
        list_trash(d, m->data, m->number);
    else if (m->type == GN_FOLDERS_CONFLICTS)
        list_conflicts(d, m->data);
    else if (m->type == GN_FOLDERS_COMPARE)
        m->err = compare_sides(d, m->data, now);
    else if (m->type == GN_FOLDERS_RESOLVE)
        m->err = gn_folder_engine_resolve(d->engine, now, m->data, m->number == 1U);
    else if (m->type == GN_FOLDERS_REWIND)
        run_rewind(d, m, now);
    else if (m->type == GN_FOLDERS_REVERT)
        m->err = gn_folder_engine_revert(d->engine, now, m->data, &m->number);
    else if (m->type == GN_FOLDERS_EMPTY)
        m->err = gn_folder_engine_empty_trash(d->engine, now, (struct gn_folder_trash_filter){m->data, m->number},
                                              &m->number);
    else
        m->err = gn_folder_engine_restore(d->engine, now, m->type == GN_FOLDERS_RESTORE ? m->data : NULL, m->number,
                                          &m->number);
    gn_list_push_back(d->out, &m->node);
}

struct survey {
    struct gn_folders_driver *driver;
    struct gn_slice only;
    bool is_leaving;
    struct gn_map unpublished; /* The ids of the paths that were listed because of a problem. */
};

static bool drops_paths(const struct survey *s)
{
    return s->is_leaving || s->only.len > 0;
}

static bool is_outside_survey(const struct survey *s, const char *path)
{
    if (s->is_leaving) /* The engine's own files are never sent. */
        return gn_folder_path_within(path, GN_FOLDER_OWN_DIR);
    return gn_folder_path_within_any(path, s->only);
}

static void list_unsent(void *data, const char *path, const struct gn_folder_root *root, uint64_t length)
{
    const struct survey *s = data;
    const struct gn_folder_path_id id = gn_folder_path_id(gn_slice_str(path));
    if (gn_map_get(&s->unpublished, &id) || is_outside_survey(s, path) ||
        (drops_paths(s) && gn_folder_path_is_rules(path)))
        return;
    struct gn_folders_message *m = send_request(s->driver, GN_FOLDERS_UNSENT, root->b, gn_slice_str(path));
    if (m)
        m->number = length;
}

static void list_deletion(void *data, const char *path, bool is_published)
{
    const struct survey *s = data;
    if (is_outside_survey(s, path))
        return;
    struct gn_folders_message *m =
        send_request(s->driver, GN_FOLDERS_DELETED, (uint8_t[GN_ID_BYTES]){0}, gn_slice_str(path));
    if (m)
        m->number = is_published;
}

static void list_unpublished(void *data, const struct gn_folder_problem *p)
{
    struct survey *s = data;
    const struct gn_folder_path_id id = gn_folder_path_id(gn_slice_str(p->path));
    void *unused;
    if (p->reason == GN_FOLDER_MAYBE_DELETED && p->error == GN_E_NOT_FOUND && drops_paths(s))
        list_deletion(s, p->path, false);
    if (p->reason != GN_FOLDER_BUSY && p->reason != GN_FOLDER_LOCAL_CHANGE && p->reason != GN_FOLDER_UNREADABLE)
        return;
    list_unsent(s, p->path, &(struct gn_folder_root){{0}}, 0);
    s->driver->lost_message |= gn_map_add(&s->unpublished, &unused, &id) == GN_E_NO_MEMORY;
}

static void run_survey(struct gn_folders_driver *d, struct gn_folders_message *m)
{
    struct survey s = {
        .driver = d, .only = gn_slice_of(m->data, m->len), .is_leaving = (m->number & GN_FOLDERS_SURVEY_LEAVING) != 0};
    struct gn_folder_status status;
    gn_folders_driver_status(d, &status);
    gn_map_init(&s.unpublished, d->alloc, sizeof(struct gn_folder_path_id), 0, 0);
    m->err = GN_E_CHANGED;
    if (d->is_paused)
        gn_folder_engine_preview(d->engine, list_unpublished, &s);
    if (d->is_paused || status.state != GN_FOLDER_SCANNING) {
        gn_folder_engine_problems(d->engine, GN_FOLDER_ENTRIES_MAX, list_unpublished, &s);
        m->err =
            gn_folder_engine_undelivered(d->engine, (m->number & GN_FOLDERS_SURVEY_RECEIVED) != 0, list_unsent, &s);
    }
    if (!m->err && drops_paths(&s))
        m->err = gn_folder_engine_deletions(d->engine, list_deletion, &s);
    gn_map_fini(&s.unpublished);
    gn_list_push_back(d->out, &m->node);
}

static void handle_message(struct gn_folders_driver *d, struct gn_folders_message *m, gn_time_us now)
{
    struct gn_folder_root root;
    if (m->call) {
        run_command(d, m, now);
        return;
    }
    if (m->type == GN_FOLDERS_SURVEY) {
        run_survey(d, m);
        return;
    }
    if (m->type <= GN_FOLDERS_MET && !d->is_paused) {
        gn_list_push_back(&d->backlog, &m->node);
        d->backlog_len++;
        return;
    }
    memcpy(root.b, m->key.b, sizeof root.b);
    if (m->type == GN_FOLDERS_CHANGED)
        gn_folder_engine_suspect(d->engine, now, m->data);
    else if (m->type == GN_FOLDERS_CHECK)
        check_unwatched(d, now, m->number == 1U);
    else if (m->type == GN_FOLDERS_RESCAN)
        gn_folder_engine_rescan(d->engine);
    else if (m->type == GN_FOLDERS_DELIVERED)
        gn_folder_engine_delivered(d->engine, m->number);
    else if (m->type == GN_FOLDERS_PUBLISH)
        gn_folder_engine_published(d->engine, &m->key);
    else if (m->type == GN_FOLDERS_RETRACT)
        gn_folder_engine_remove_batch(d->engine, &m->key, false);
    else if (m->type == GN_FOLDERS_FETCH)
        gn_folder_engine_fetched(d->engine, &root, m->err);
    gn_alloc_free(d->alloc, m);
}

/* ---- Running ---- */

/* Returns true for a command that fails while changes await their scan, such as those of the previous command. */
static bool needs_scan(const struct gn_folders_message *m)
{
    return m->type == GN_FOLDERS_REVERT || m->type == GN_FOLDERS_REWIND || m->type == GN_FOLDERS_RESOLVE ||
           m->type == GN_FOLDERS_SURVEY;
}

static void handle_messages(struct gn_folders_driver *d, struct gn_list *in, gn_time_us now)
{
    struct gn_folder_status status;
    GN_LIST_FOR_SAFE (n, after, in) {
        struct gn_folders_message *m = GN_CONTAINER_OF(n, struct gn_folders_message, node);
        if (m->call && !d->loaded && now < d->commands_due) /* New settings restart the worker. */
            continue;
        if (needs_scan(m) && !d->is_paused) {
            gn_folders_driver_status(d, &status);
            if (status.is_scanning_all)
                d->commands_due = now + COMMAND_WAIT;
            if (status.state == GN_FOLDER_SCANNING && now < d->commands_due)
                continue;
        }
        gn_list_remove(n);
        handle_message(d, m, now);
    }
    d->commands_due = gn_list_is_empty(in) ? GN_TIME_NEVER : gn_time_min(d->commands_due, now + COMMAND_WAIT);
}

enum gn_err gn_folders_driver_run(struct gn_folders_driver *d, struct gn_list *in, struct gn_list *out)
{
    struct gn_folder_status status;
    gn_time_us now = gn_os_clock_now();
    d->out = out;
    gn_folders_watch_read(d->disk.watch, on_event, d);
    handle_messages(d, in, now);
    work_off_backlog(d, now);
    if (now >= d->root_check_at)
        check_root(d, now);
    now = gn_os_clock_now();
    gn_folder_engine_status(d->engine, &status);
    if (status.state == GN_FOLDER_SCANNING && !d->was_scanning)
        d->scan_started_at = now;
    if (d->loaded && gn_folder_engine_deadline(d->engine) <= now) {
        gn_folder_engine_step(d->engine, now);
        now = gn_os_clock_now();
        d->trim_at = gn_time_min(d->trim_at, now + TRIM_AFTER);
    } else if (now >= d->trim_at) {
        gn_lmdb_folder_trim(d->db);
        d->trim_at = now + GN_MINUTES(1); /* Serving content maps pages again. */
    }
    if (status.state == GN_FOLDER_SCANNING)
        d->scanning_at = now;
    gn_folder_engine_status(d->engine, &status);
    d->was_scanning = status.state == GN_FOLDER_SCANNING;
    gn_os_tree_detach(&d->disk.tree);
    if (gn_lmdb_folder_is_damaged(d->db) || status.needs_restart)
        return GN_E_CORRUPT;
    return d->lost_message ? GN_E_NO_MEMORY : GN_OK;
}

gn_time_us gn_folders_driver_deadline(const struct gn_folders_driver *d)
{
    if (d->commands_due != GN_TIME_NEVER && d->loaded && !d->was_scanning)
        return 0;
    const gn_time_us periodic = gn_time_min(gn_time_min(d->root_check_at, d->trim_at), d->commands_due);
    const gn_time_us own = d->backlog_len > 0 ? gn_time_min(d->retry_at, periodic) : periodic;
    return d->loaded ? gn_time_min(own, gn_folder_engine_deadline(d->engine)) : own;
}

void gn_folders_driver_status(const struct gn_folders_driver *d, struct gn_folder_status *out)
{
    gn_folder_engine_status(d->engine, out);
    out->was_repaired = !d->is_new && gn_lmdb_folder_was_repaired(d->db);
    if (d->backlog_err) {
        out->state = GN_FOLDER_BLOCKED;
        out->reason = "cannot store the changes of other members in the data folder";
        out->error = d->backlog_err;
    } else if (!d->loaded) {
        out->state = GN_FOLDER_SCANNING;
    } else if (d->has_newer_batch && out->state == GN_FOLDER_SYNCED) {
        out->state = GN_FOLDER_BLOCKED;
        out->reason = "a member has sent changes in a newer format. Upgrade ghostnet on this machine";
    }
}

bool gn_folders_driver_is_loaded(const struct gn_folders_driver *d)
{
    return d->loaded;
}

size_t gn_folders_driver_backlog(const struct gn_folders_driver *d)
{
    return d->backlog_len;
}

struct gn_lmdb_folder *gn_folders_driver_db(const struct gn_folders_driver *d)
{
    return d->db;
}

enum gn_err gn_folders_driver_new(struct gn_folders_driver **out, char why[GN_LMDB_STORE_WHY_MAX],
                                  const struct gn_folders_driver_config *config, struct gn_folders_watch *watch,
                                  const atomic_bool *cancel)
{
    struct gn_folders_driver *d = gn_alloc_zeroed(config->alloc, 1, sizeof *d);
    *out = NULL;
    if (!d)
        return GN_E_NO_MEMORY;
    d->alloc = config->alloc;
    d->commands_due = GN_TIME_NEVER;
    d->disk.guard = config->guard;
    d->disk.hasher = (struct gn_folders_hasher){.alloc = config->alloc,
                                                .group_cache = config->group_cache,
                                                .cancel = cancel,
                                                .sha256 = gn_os_sha256_choose(),
                                                .has_second_core = uv_available_parallelism() > 1};
    d->is_paused = config->is_paused;
    d->is_new = config->is_new;
    gn_list_init(&d->backlog);
    struct gn_folder_config engine = {.alloc = config->alloc,
                                      .disk = gn_folders_disk_init(&d->disk, config->root, watch, cancel),
                                      .output = {.ctx = d,
                                                 .publish = on_publish,
                                                 .retract = on_retract,
                                                 .fetch = on_fetch,
                                                 .cancel = on_cancel,
                                                 .select = on_select,
                                                 .grow = on_grow},
                                      .folder = config->folder,
                                      .member = config->member,
                                      .writable = config->writable,
                                      .joined = config->joined,
                                      .is_successor = config->is_successor,
                                      .removed_ms = config->removed_ms,
                                      .only = config->only,
                                      .trash_age_s = config->trash_age_s,
                                      .trash_bytes_max = config->trash_size};
    enum gn_err err = gn_os_random_fill(engine.seed, sizeof engine.seed);
    if (!err)
        err = gn_lmdb_folder_open(&d->db, why, config->alloc, config->db_path);
    if (!err)
        gn_lmdb_folder_set_meter(d->db, config->meter);
    engine.db = gn_folders_db_writer(d->db);
    if (!err)
        err = gn_folder_engine_new(&d->engine, &engine);
    if (err)
        gn_folders_driver_free(d);
    else
        *out = d;
    return err;
}

void gn_folders_driver_free(struct gn_folders_driver *d)
{
    if (!d)
        return;
    for (struct gn_folders_message *m; (m = gn_folders_message_pop(&d->backlog));)
        gn_alloc_free(d->alloc, m);
    gn_buffer_fini(&d->keys, d->alloc);
    if (d->loaded && !gn_lmdb_folder_is_damaged(d->db)) {
        gn_folders_watch_read(d->disk.watch, on_event, d);
        gn_folder_engine_stop(d->engine);
    }
    gn_folder_engine_free(d->engine);
    gn_lmdb_folder_close(d->db);
    gn_os_tree_detach(&d->disk.tree);
    gn_alloc_free(d->alloc, d);
}
