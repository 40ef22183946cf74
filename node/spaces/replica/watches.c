/* node/spaces/replica/watches.c - delivers the changes of a space to its watches. */
#include "node/spaces/replica/watches.h"

#include <string.h>

#include "base/check.h"
#include "base/os_clock.h"
#include "base/utf8.h"
#include "node/spaces/replica/prefix_changes.h"
#include "node/spaces/replica/renewal_filter.h"
#include "node/spaces/replica/repair.h"
#include "rpc/api/kv_conflicts.h"

#define WATCH_TURN 200U /* Maximum number of changes sent to one watch in one loop iteration. */
/* Maximum number of changes that are read or sent in one loop iteration, for the watches that are up to date and again
 * for the other watches. */
#define WORK_TURN 10000U
#define BYTES_PER_WORK 512U /* A large entry counts as several changes. */
#define BUCKETS 4096U
#define ABSENT_MAX 512U /* If more changes are waiting, the earlier deletions of absent keys are reported. */
/* The prefixes are hashed with FNV-1a, because one pass over a key then gives the hashes of all its prefixes. */
#define FNV_BASIS 2166136261U
#define FNV_PRIME 16777619U

struct gn_watches {
    struct gn_watches_shared *shared;
    struct gn_replica *replica;
    const struct gn_first_sync *first_sync;
    bool is_early; /* True if the watches wait for the creation of the default space. `replica` is then NULL. */
    struct gn_list watches;
    /* The watches that are up to date, by the hash of their prefix. NULL while the space has no watches. */
    struct gn_list *buckets;
    uint64_t delivered;    /* The watches in `buckets` have received all changes up to this number. */
    struct gn_list behind; /* The watches that must read the changes on their own. */
    uint64_t turn;         /* Number of calls of gn_watches_report. */
    size_t work;
    /* The numbers of the recent changes whose keys were absent for the watches in `buckets`, modulo ABSENT_MAX. */
    uint64_t absent[ABSENT_MAX];
};

struct watch {
    struct gn_list_node node;
    /* Links the watch into a bucket or into `behind`. The watch is in neither while its client has no buffer space. */
    struct gn_list_node queue_node;
    struct gn_watches *all;
    struct gn_api_call *call;
    uint64_t cursor; /* The watcher has received all changes up to this number. */
    /* The change number of the last deletion that the replica had forgotten when the watch began (see
     * gn_replica_horizon). */
    uint64_t horizon;
    uint64_t caught_up_at; /* The last change that was stored before the watch entered its bucket. */
    uint64_t mark_after;   /* The last change before the watch began, which may not have been on disk. */
    uint64_t turn;
    size_t reported; /* Number of changes sent in that turn. */
    bool marks;      /* True until the watch has reported that it has caught up. */
    bool paused;     /* True if the watch stopped reading before the last change. */
    bool over;       /* True if the watch has ended. It is freed as soon as `busy` is false. */
    bool is_current; /* True while the watch is in a bucket. */
    bool busy;
    struct gn_prefix_changes *initial; /* The existing keys that a watch from cursor 0 has yet to report, or NULL. */
    struct gn_renewal_filter renewals;
    size_t prefix_len;
    uint8_t prefix[];
};

/* ---- Ending a watch ---- */

static void watch_free(struct watch *w)
{
    struct gn_watches_shared *shared = w->all->shared;
    GN_CHECK(shared->len > 0);
    gn_list_remove(&w->node);
    gn_list_remove(&w->queue_node);
    gn_spaces_store_set_watched(shared->store, --shared->len > 0);
    gn_prefix_changes_free(w->initial);
    gn_renewal_filter_fini(&w->renewals);
    gn_alloc_free(shared->env->alloc, w);
}

static const char *why_watch_fails(enum gn_err err)
{
    if (err == GN_E_STALE)
        return "the cursor is unknown to this node, which may have been restored from a backup. Discard your copy of "
               "the keys and watch again from cursor 0";
    if (err == GN_E_EXPIRED)
        return "the cursor is too old: keys were deleted since then, and this node no longer knows which. Discard your "
               "copy of the keys and watch again from cursor 0";
    return NULL;
}

static void end_watch(struct watch *w, enum gn_err err)
{
    if (w->over)
        return;
    struct gn_api_call *call = w->call;
    w->over = true;
    call->cancel = NULL;
    if (!w->busy)
        watch_free(w);
    if (err)
        gn_api_fail(call, err, why_watch_fails(err));
    else
        gn_api_done(call, NULL);
}

static void on_watch_cancel(struct gn_api_call *call)
{
    end_watch(call->work, GN_E_CANCELLED);
}

void gn_watches_end(struct gn_watches *all)
{
    GN_LIST_FOR_SAFE (n, after, &all->watches)
        end_watch(GN_CONTAINER_OF(n, struct watch, node), GN_OK);
}

/* ---- Sending one change ---- */

static bool has_prefix_of(const struct watch *w, struct gn_slice key)
{
    return key.len >= w->prefix_len && (w->prefix_len == 0 || memcmp(key.data, w->prefix, w->prefix_len) == 0);
}

/* Returns true if the expiring entry has followed another write of its key within its own time to live. An entry of
 * format 1 has no history, so it may be a renewal too. */
static bool is_renewal(const struct gn_kv_entry *e)
{
    const uint64_t written_ms = gn_kv_version_ms(e->version);
    const uint64_t ttl_ms = gn_time_sub(e->expires * 1000U, written_ms);
    for (size_t i = 0; i < e->seen_len; i++)
        if (gn_kv_version_ms(e->seen[i].version) + ttl_ms > written_ms)
            return true;
    return !e->is_grouped;
}

/* Returns false if the row is not reported. Keys that are not valid text are replicated, but never reported. */
static bool read_change(const struct gn_watches *all, struct gn_api_kv_event *out, const struct gn_space_entry *row)
{
    struct gn_kv_entry e;
    GN_CHECK(row->change <= gn_spaces_store_last_durable(all->shared->store)); /* See invariant 2 in commit.h. */
    const bool is_text = row->key.len > 0 && gn_utf8_is_text(row->key.data, row->key.len);
    const enum gn_err err = is_text ? gn_replica_read(all->replica, &e, row) : GN_E_NOT_FOUND;
    if (err && err != GN_E_AUTH)
        return false;
    if (err) /* Report a value that cannot be decrypted as a deletion, because listings omit such a key, too. */
        e = (struct gn_kv_entry){.flags = GN_KV_TOMBSTONE, .writer = e.writer, .version = e.version};
    out->conflict = gn_conflict_store_exist(gn_replica_conflicts(all->replica), row->key);
    out->base = (struct gn_api_kv_change){.key = row->key,
                                          .value = e.value,
                                          .deleted = !gn_kv_entry_is_live(&e, gn_os_clock_wall()),
                                          .version = e.version,
                                          .expires = e.expires,
                                          .writer = e.writer,
                                          .at_ms = gn_os_clock_wall_ms(),
                                          .cursor = row->change};
    out->expired = out->base.deleted && !(e.flags & GN_KV_TOMBSTONE);
    out->renewed = out->expired && is_renewal(&e);
    return true;
}

/* Returns false if the watch cannot receive another change in this turn. The watch must be marked as busy. */
static bool send_change(struct watch *w, const struct gn_api_kv_event *change)
{
    w->reported = w->turn == w->all->turn ? w->reported : 0;
    w->turn = w->all->turn;
    w->all->work++;
    if (!gn_renewal_filter_omits(&w->renewals, &change->base))
        gn_api_part(w->call, change);
    if (w->over || w->call->full)
        return false;
    gn_renewal_filter_record(&w->renewals, &change->base);
    w->cursor = change->base.cursor > w->cursor ? change->base.cursor : w->cursor;
    return ++w->reported < WATCH_TURN;
}

/* Makes the watch read the changes on its own, as soon as its client has buffer space. */
static void fall_behind(struct watch *w)
{
    w->is_current = false;
    gn_list_remove(&w->queue_node);
    if (w->call->full)
        return;
    gn_list_push_back(&w->all->behind, &w->queue_node);
    gn_alarm_within(w->all->shared->resume, GN_MS(1));
}

static void on_watch_writable(struct gn_api_call *call)
{
    fall_behind(call->work);
}

/* ---- The watches that are up to date ---- */

static uint32_t extend_hash(uint32_t hash, uint8_t byte)
{
    return (hash ^ byte) * FNV_PRIME;
}

static struct gn_list *bucket_of(const struct gn_watches *all, uint32_t hash)
{
    return &all->buckets[(hash ^ (hash >> 16U)) % BUCKETS];
}

static bool key_was_absent(const struct gn_watches *all, uint64_t change)
{
    return all->absent[change % ABSENT_MAX] == change;
}

/* A key is not absent for the watches while its deletion is waiting to be reported. */
static void on_entry_stored(void *owner, uint64_t change, const struct gn_replica_slot *old)
{
    struct gn_watches *all = owner;
    const bool is_absent = !old->found || ((old->entry.flags & GN_KV_TOMBSTONE) &&
                                           (old->change <= all->delivered || key_was_absent(all, old->change)));
    all->absent[change % ABSENT_MAX] = is_absent ? change : 0;
}

/* Such a deletion is not reported, because a watcher that deletes a key after each change would loop. */
static bool deletes_absent_key(const struct watch *w, const struct gn_space_entry *row,
                               const struct gn_api_kv_event *change)
{
    return change->base.deleted && !change->expired && !change->conflict && !row->removed &&
           row->change > w->caught_up_at && key_was_absent(w->all, row->change);
}

static void send_to_current_watch(struct watch *w, const struct gn_api_kv_event *change)
{
    w->cursor = w->cursor > w->all->delivered ? w->cursor : w->all->delivered;
    w->busy = true;
    const bool accepts_more = send_change(w, change);
    w->busy = false;
    if (w->over)
        watch_free(w);
    else if (!accepts_more)
        fall_behind(w);
}

static bool dispatch_change(void *data, const struct gn_space_entry *row)
{
    struct gn_watches *all = data;
    struct gn_api_kv_event change;
    bool is_read = false, is_reported = true;
    uint32_t hash = FNV_BASIS;
    for (size_t len = 0; len <= row->key.len && is_reported; len++) {
        GN_LIST_FOR_SAFE (n, after, bucket_of(all, hash)) {
            struct watch *w = GN_CONTAINER_OF(n, struct watch, queue_node);
            if (w->prefix_len != len || w->cursor >= row->change || !has_prefix_of(w, row->key))
                continue;
            is_reported = is_read ? is_reported : read_change(all, &change, row);
            is_read = true;
            if (is_reported && !deletes_absent_key(w, row, &change))
                send_to_current_watch(w, &change);
        }
        hash = len < row->key.len ? extend_hash(hash, row->key.data[len]) : hash;
    }
    all->delivered = row->change;
    all->work += row->bytes.len / BYTES_PER_WORK;
    return ++all->work < WORK_TURN;
}

/* After an error or a forgotten deletion, each watch must find out on its own whether it can continue. */
static void dissolve_buckets(struct gn_watches *all)
{
    for (size_t i = 0; i < BUCKETS; i++) {
        for (struct gn_list_node *n; (n = gn_list_first(&all->buckets[i]));) {
            struct watch *w = GN_CONTAINER_OF(n, struct watch, queue_node);
            w->cursor = w->cursor > all->delivered ? w->cursor : all->delivered;
            fall_behind(w);
        }
    }
}

static void serve_current_watches(struct gn_watches *all, uint64_t last)
{
    uint64_t horizon = 0;
    all->work = 0;
    if (gn_replica_horizon(all->replica, &horizon) || horizon > all->delivered ||
        gn_replica_events(all->replica, all->delivered, dispatch_change, all)) {
        dissolve_buckets(all);
        all->work = 0;
    }
    if (all->work >= WORK_TURN)
        gn_alarm_within(all->shared->resume, GN_MS(1));
    else if (all->delivered < last)
        all->delivered = last;
}

static uint64_t read_watch_cursor(const struct gn_api_call *call)
{
    const struct watch *w = call->work;
    const uint64_t cursor = w->is_current ? gn_spaces_store_cursor(w->all->shared->store) : 0;
    return cursor <= w->all->delivered ? cursor : 0;
}

/* ---- The watches that read on their own ---- */

static bool read_for_watch(void *data, const struct gn_space_entry *row)
{
    struct watch *w = data;
    struct gn_api_kv_event change;
    if (has_prefix_of(w, row->key) && read_change(w->all, &change, row))
        w->paused = !send_change(w, &change);
    else
        w->cursor = row->change;
    w->all->work += row->bytes.len / BYTES_PER_WORK;
    w->paused = w->paused || ++w->all->work >= WORK_TURN;
    return !w->paused;
}

/* Continues while the rows have the expected numbers. The number of a replaced entry has no row. */
static bool read_initial_row(void *data, const struct gn_space_entry *row)
{
    struct watch *w = data;
    struct gn_prefix_changes *p = w->initial;
    if (p->next == p->len || row->change != p->numbers[p->next])
        return false;
    const bool continues = read_for_watch(w, row);
    p->next += w->cursor >= row->change;
    return continues;
}

/* Clears w->initial when the watch can continue with the changes after its cursor. */
static enum gn_err read_initial_changes(struct watch *w)
{
    struct gn_prefix_changes *p = w->initial;
    enum gn_err err = GN_OK;
    if (gn_prefix_changes_step(p, &w->all->work, w->all->replica, gn_slice_of(w->prefix, w->prefix_len))) {
        w->paused = !p->is_ready;
        while (!err && !w->paused && p->next < p->len) {
            const size_t at = p->next;
            err = gn_replica_events(w->all->replica, p->numbers[at] - 1U, read_initial_row, w);
            p->next += p->next == at && !w->paused;
            w->paused = w->paused || ++w->all->work >= WORK_TURN;
        }
        if (err || w->paused)
            return err;
        w->cursor = p->through;
    }
    gn_prefix_changes_free(p);
    w->initial = NULL;
    return GN_OK;
}

static enum gn_err read_missed_changes(struct watch *w, uint64_t last)
{
    const struct gn_api_replica_state state = gn_first_sync_state(w->all->first_sync);
    uint64_t horizon = 0;
    enum gn_err err = gn_replica_horizon(w->all->replica, &horizon);
    w->paused = false;
    if (!err && horizon > w->cursor && horizon > w->horizon)
        err = GN_E_EXPIRED;
    if (!err && w->initial)
        err = read_initial_changes(w);
    if (!err && !w->paused)
        err = gn_replica_events(w->all->replica, w->cursor, read_for_watch, w);
    if (err || w->paused)
        return err;
    w->cursor = w->cursor > last ? w->cursor : last;
    if (w->marks && (last >= w->mark_after || !gn_spaces_store_is_pending(w->all->shared->store)) &&
        !gn_repair_is_marked(w->all->replica) && (!state.incomplete || state.offline)) {
        (void)send_change(w,
                          &(struct gn_api_kv_event){.base = {.at_ms = gn_os_clock_wall_ms(), .cursor = state.cursor}});
        w->marks = w->paused = !w->over && w->call->full;
    }
    return GN_OK;
}

/* May free the watch. Adds the watch to `waiting` if it has used up its turn, or if its mark awaits the first sync. */
static void catch_up(struct watch *w, uint64_t last, struct gn_list *waiting)
{
    uint32_t hash = FNV_BASIS;
    w->busy = true;
    const enum gn_err err = read_missed_changes(w, last);
    w->busy = false;
    gn_list_remove(&w->queue_node);
    for (size_t i = 0; i < w->prefix_len; i++)
        hash = extend_hash(hash, w->prefix[i]);
    if (w->over) {
        watch_free(w);
    } else if (err) {
        end_watch(w, err);
    } else if (!w->paused) {
        w->caught_up_at = gn_spaces_store_last_change(w->all->shared->store);
        w->is_current = !w->marks;
        gn_list_push_back(w->marks ? waiting : bucket_of(w->all, hash), &w->queue_node);
    } else if (!w->call->full) {
        gn_list_push_back(waiting, &w->queue_node);
        gn_alarm_within(w->all->shared->resume, GN_MS(1));
    }
}

uint64_t gn_watches_delivered(const struct gn_watches *all)
{
    return gn_list_is_empty(&all->watches) ? UINT64_MAX : all->delivered;
}

bool gn_watches_are_idle(const struct gn_watches *all)
{
    return gn_list_is_empty(&all->watches) && !all->buckets;
}

/* A space that does not exist has no earlier changes. The cursor 0 of the mark resumes before the first write. */
static void report_early_marks(struct gn_watches *all)
{
    for (struct gn_list_node *n; (n = gn_list_first(&all->behind));) {
        struct watch *w = GN_CONTAINER_OF(n, struct watch, queue_node);
        gn_list_remove(n);
        w->busy = true;
        if (w->marks)
            gn_api_part(w->call, &(struct gn_api_kv_event){.base.at_ms = gn_os_clock_wall_ms()});
        w->busy = false;
        if (w->over)
            watch_free(w);
        else
            w->marks &= w->call->full;
    }
}

void gn_watches_report(struct gn_watches *all)
{
    struct gn_list waiting;
    if (all->is_early) {
        report_early_marks(all);
        return;
    }
    if (gn_list_is_empty(&all->watches)) {
        gn_alloc_free(all->shared->env->alloc, all->buckets);
        all->buckets = NULL;
        return;
    }
    const uint64_t last = gn_spaces_store_last_durable(all->shared->store);
    all->turn++;
    serve_current_watches(all, last);
    gn_list_init(&waiting);
    all->work = 0;
    for (struct gn_list_node *n; all->work < WORK_TURN && (n = gn_list_first(&all->behind));)
        catch_up(GN_CONTAINER_OF(n, struct watch, queue_node), last, &waiting);
    if (!gn_list_is_empty(&all->behind))
        gn_alarm_within(all->shared->resume, GN_MS(1));
    for (struct gn_list_node *n; (n = gn_list_first(&waiting));) {
        gn_list_remove(n);
        gn_list_push_back(&all->behind, n);
    }
}

void gn_watches_report_own(struct gn_watches *all, const struct gn_api_kv_change *change)
{
    if (!gn_utf8_is_text(change->key.data, change->key.len))
        return;
    GN_LIST_FOR_SAFE (n, after, &all->watches) {
        struct watch *w = GN_CONTAINER_OF(n, struct watch, node);
        if (!has_prefix_of(w, change->key) || gn_renewal_filter_omits(&w->renewals, change))
            continue;
        gn_renewal_filter_record(&w->renewals, change);
        gn_api_part(w->call, &(struct gn_api_kv_event){.base = *change});
    }
}

/* ---- Starting a watch ---- */

static enum gn_err prepare_replica(struct gn_watches *all, uint64_t *horizon, const struct gn_api_kv_watch_request *req)
{
    (void)gn_spaces_store_settle(all->shared->store);
    gn_spaces_store_commit_soon(all->shared->store);
    enum gn_err err = req->resume && req->after > 0 ? gn_replica_check_cursor(all->replica, req->after) : GN_OK;
    if (!err)
        err = gn_replica_horizon(all->replica, horizon);
    if (err || all->buckets)
        return err;
    all->buckets = gn_alloc_zeroed(all->shared->env->alloc, BUCKETS, sizeof *all->buckets);
    for (size_t i = 0; all->buckets && i < BUCKETS; i++)
        gn_list_init(&all->buckets[i]);
    all->delivered = gn_spaces_store_last_durable(all->shared->store);
    return all->buckets ? GN_OK : GN_E_NO_MEMORY;
}

struct known_keys {
    struct watch *watch;
    size_t work;
};

/* The watcher knows the entries up to its cursor, so their first renewals are omitted too. */
static bool record_known_key(void *data, const struct gn_space_entry *row)
{
    struct known_keys *scan = data;
    struct gn_api_kv_event change;
    if (row->change <=
            gn_time_min(scan->watch->cursor, gn_spaces_store_last_durable(scan->watch->all->shared->store)) &&
        read_change(scan->watch->all, &change, row))
        gn_renewal_filter_record(&scan->watch->renewals, &change.base);
    scan->work += 1U + row->bytes.len / BYTES_PER_WORK;
    return scan->work < GN_RENEWAL_FILTER_MAX;
}

static void position_watch(struct watch *w, const struct gn_api_kv_watch_request *req)
{
    const struct gn_watches_shared *shared = w->all->shared;
    w->mark_after = gn_spaces_store_last_change(shared->store);
    w->cursor = req->resume ? req->after : gn_spaces_store_last_durable(shared->store);
    if (w->cursor == 0 && w->prefix_len > 0) /* Without memory, the watch reads all changes. */
        w->initial = gn_prefix_changes_new(shared->env->alloc, shared->store);
    if (req->omits_renewals) /* After an error, the watch reports one renewal of each remaining key. */
        (void)!gn_replica_list(w->all->replica, req->prefix, gn_slice_str(""), record_known_key,
                               &(struct known_keys){.watch = w});
}

void gn_watches_add(struct gn_watches *all, struct gn_api_call *call, const struct gn_api_kv_watch_request *req)
{
    struct gn_watches_shared *shared = all->shared;
    const bool has_history = all->replica || all->is_early;
    if (!has_history && (req->resume || req->marks)) {
        gn_api_fail(call, GN_E_UNSUPPORTED,
                    "this node's own space has no history. Only a replicated space can be watched from a cursor");
        return;
    }
    if (shared->len == GN_WATCHES_MAX || req->prefix.len > GN_KV_ENTRY_KEY_MAX) {
        gn_api_fail(call, GN_E_LIMIT,
                    req->prefix.len > GN_KV_ENTRY_KEY_MAX ? "the prefix is too long: expected at most 255 bytes"
                                                          : "too many watches: the limit is 16384");
        return;
    }
    uint64_t horizon = 0;
    enum gn_err err = gn_group_is_closing(shared->env->group) ? GN_E_CLOSED : GN_OK;
    if (!err && all->replica)
        err = prepare_replica(all, &horizon, req);
    if (!err && all->is_early && req->resume && req->after > 0) /* The cursor belongs to a former default space. */
        err = GN_E_STALE;
    struct watch *w = err ? NULL : gn_alloc_zeroed(shared->env->alloc, 1, sizeof *w + req->prefix.len);
    if (!w) {
        gn_api_fail(call, err ? err : GN_E_NO_MEMORY, why_watch_fails(err));
        return;
    }
    *w = (struct watch){
        .all = all, .call = call, .horizon = horizon, .marks = req->marks, .prefix_len = req->prefix.len};
    if (req->prefix.len > 0)
        memcpy(w->prefix, req->prefix.data, req->prefix.len);
    gn_renewal_filter_init(&w->renewals, shared->env->alloc, req->omits_renewals);
    gn_list_push_back(&all->watches, &w->node);
    shared->len++;
    gn_spaces_store_set_watched(shared->store, true);
    call->work = w;
    call->cancel = on_watch_cancel;
    if (!has_history)
        return;
    if (all->replica)
        position_watch(w, req);
    if (req->read_cursor)
        *req->read_cursor = read_watch_cursor;
    call->on_room = on_watch_writable;
    fall_behind(w);
}

void gn_watches_adopt(struct gn_watches *all, struct gn_watches *early)
{
    uint64_t horizon = 0;
    GN_CHECK(all->replica && early->is_early);
    if (gn_list_is_empty(&early->watches))
        return;
    const enum gn_err err = prepare_replica(all, &horizon, &(struct gn_api_kv_watch_request){.resume = false});
    for (struct gn_list_node *n; (n = gn_list_first(&early->watches));) {
        struct watch *w = GN_CONTAINER_OF(n, struct watch, node);
        gn_list_remove(n);
        gn_list_push_back(&all->watches, n);
        w->all = all;
        w->horizon = horizon;
        if (err)
            end_watch(w, err);
        else
            fall_behind(w); /* The watch reads from its cursor, which is still 0. */
    }
}

struct gn_watches *gn_watches_new(struct gn_watches_shared *shared, struct gn_replica *replica,
                                  const struct gn_first_sync *first_sync)
{
    struct gn_watches *all = gn_alloc_zeroed(shared->env->alloc, 1, sizeof *all);
    if (!all)
        return NULL;
    *all = (struct gn_watches){.shared = shared, .replica = replica, .first_sync = first_sync};
    gn_list_init(&all->watches);
    gn_list_init(&all->behind);
    if (replica)
        gn_replica_on_put(replica, on_entry_stored, all);
    return all;
}

struct gn_watches *gn_watches_new_early(struct gn_watches_shared *shared)
{
    struct gn_watches *all = gn_watches_new(shared, NULL, NULL);
    if (all)
        all->is_early = true;
    return all;
}

void gn_watches_free(struct gn_watches *all)
{
    if (!all)
        return;
    GN_CHECK(gn_list_is_empty(&all->watches));
    if (all->replica)
        gn_replica_on_put(all->replica, NULL, NULL);
    gn_alloc_free(all->shared->env->alloc, all->buckets);
    gn_alloc_free(all->shared->env->alloc, all);
}
