/* node/host/store.c - executes the overlay's store requests and batches its writes into one transaction. */
#include "node/host/store.h"

#include <string.h>

#include "base/array.h"
#include "overlay/io.h"
#include "storage/store/lmdb_store.h"

#define LIST_MAX 512U
#define WRITES_MAX GN_STORE_BATCH_OPS /* The limit for one batch. */

struct pending_write {
    uint32_t req;
    enum gn_err err;
    uint32_t removed; /* The result of GN_STORE_EXPIRE. */
    uint32_t tag;     /* See tag_of. */
    bool is_own;      /* True for one of this node's mutable records. */
};

struct gn_host_store {
    struct gn_host_store_config config;
    struct gn_host_store_counters counters;
    /* The writes of the submitted batch, followed by those of the open batch. The store has an open batch unless
     * `writes_len` is 0. */
    struct pending_write writes[2U * WRITES_MAX];
    uint32_t writes_len, submitted_len;
    struct gn_list waiting, decided; /* The waiters before and after their commit. */
    struct gn_alarm report;
    struct gn_job job;
    bool is_job_running; /* This stays true if gn_host_store_commit finishes the job's commit. */
};

static struct gn_store_key store_key_of(const struct gn_store_entry *e)
{
    return (struct gn_store_key){.kind = e->kind, .target = e->target, .sub = e->sub};
}

static struct gn_store_entry store_entry_of(const struct gn_store_record *r)
{
    return (struct gn_store_entry){.kind = r->key.kind,
                                   .owned = (r->flags & GN_STORE_OWNED) != 0,
                                   .target = r->key.target,
                                   .sub = r->key.sub,
                                   .seq = r->seq,
                                   .expires_at = r->expires_at,
                                   .stored_at = r->stored_at,
                                   .group = r->group,
                                   .record = r->data};
}

/* Copies of the records that a list or scan request has visited. */
struct collected {
    const struct gn_alloc *alloc;
    struct gn_store_entry *entries;
    size_t len, cap;
    uint8_t *bytes;
    size_t bytes_len, bytes_cap;
    bool no_memory;
};

static bool collect_record(void *data, const struct gn_store_record *record)
{
    struct collected *c = data;
    if (GN_ARRAY_RESERVE(c->alloc, &c->entries, &c->cap, c->len + 1U, 16, SIZE_MAX))
        return c->no_memory = true, false;
    if (GN_ARRAY_RESERVE(c->alloc, &c->bytes, &c->bytes_cap, c->bytes_len + record->data.len, 256U, SIZE_MAX))
        return c->no_memory = true, false;
    memcpy(c->bytes + c->bytes_len, record->data.data, record->data.len);
    c->entries[c->len] = store_entry_of(record);
    /* The pointer is set later, because the buffer may still be reallocated. */
    c->entries[c->len++].record.data = NULL;
    c->bytes_len += record->data.len;
    return true;
}

static void answer_overlay(struct gn_host_store *s, const struct gn_store_answer *a)
{
    s->config.answer(s->config.owner, a);
}

/* Abbreviates a target. A collision only costs a barrier. The first bytes of all held keys are similar. */
static uint32_t tag_of(const struct gn_id *target)
{
    return gn_load_u32(target->b + GN_ID_BYTES - 4U);
}

static bool has_unsynced(const struct gn_host_store *s, const struct gn_store_request *r)
{
    const uint32_t tag = tag_of(&r->entry.target);
    for (uint32_t i = 0; i < s->writes_len; i++) {
        if (s->writes[i].tag == tag)
            return true;
    }
    return false;
}

static void answer_collected(struct gn_host_store *s, const struct gn_store_request *r, enum gn_err err,
                             struct collected *c)
{
    size_t at = 0;
    for (size_t i = 0; i < c->len; i++) {
        c->entries[i].record.data = c->bytes + at;
        at += c->entries[i].record.len;
    }
    if (!err && c->no_memory)
        err = GN_E_NO_MEMORY;
    answer_overlay(s, &(struct gn_store_answer){.req = r->req,
                                                .err = err,
                                                .entries = c->entries,
                                                .entries_len = err ? 0 : c->len,
                                                .has_unsynced = has_unsynced(s, r)});
    gn_alloc_free(c->alloc, c->entries);
    gn_alloc_free(c->alloc, c->bytes);
}

static void do_get(struct gn_host_store *s, const struct gn_store_request *r)
{
    struct gn_store_record record;
    struct gn_store_key key = store_key_of(&r->entry);
    enum gn_err err = gn_store_get(s->config.store, &record, &key);
    struct gn_store_entry entry = {0};
    if (!err)
        entry = store_entry_of(&record);
    answer_overlay(s, &(struct gn_store_answer){.req = r->req,
                                                .err = err,
                                                .entries = &entry,
                                                .entries_len = err ? 0 : 1,
                                                .has_unsynced = has_unsynced(s, r)});
}

static void do_list(struct gn_host_store *s, const struct gn_store_request *r)
{
    struct collected c = {.alloc = s->config.alloc};
    size_t limit = r->limit && r->limit < LIST_MAX ? r->limit : LIST_MAX;
    enum gn_err err = gn_store_list(s->config.store, r->entry.kind, &r->entry.target, limit, collect_record, &c);
    answer_collected(s, r, err, &c);
}

/* Positions `scan` after the key in `cursor`, by incrementing the key as one big-endian number. */
static void key_after(struct gn_store_scan *scan, const struct gn_store_entry *cursor)
{
    gn_store_scan_start(scan);
    if (cursor->kind == 0)
        return;
    scan->next = store_key_of(cursor);
    for (size_t i = GN_ID_BYTES; i > 0; i--)
        if (++scan->next.sub.b[i - 1] != 0)
            return;
    for (size_t i = GN_ID_BYTES; i > 0; i--)
        if (++scan->next.target.b[i - 1] != 0)
            return;
    scan->next.kind++;
}

static void do_scan(struct gn_host_store *s, const struct gn_store_request *r)
{
    struct collected c = {.alloc = s->config.alloc};
    struct gn_store_scan scan;
    size_t limit = r->limit && r->limit < LIST_MAX ? r->limit : LIST_MAX;
    key_after(&scan, &r->entry);
    enum gn_err err = gn_store_scan(s->config.store, &scan, limit, collect_record, &c);
    answer_collected(s, r, err, &c);
}

static void do_usage(struct gn_host_store *s, const struct gn_store_request *r)
{
    struct gn_store_stats stats = {0};
    struct gn_store_usage group = {0};
    enum gn_err err = gn_store_stats(s->config.store, &stats);
    if (!err)
        err = gn_store_group_usage(s->config.store, &group, r->group);
    answer_overlay(s, &(struct gn_store_answer){.req = r->req,
                                                .err = err,
                                                .bytes_total = stats.all.bytes - stats.owned.bytes,
                                                .records_total = stats.all.count - stats.owned.count,
                                                .bytes_group = group.bytes,
                                                .records_group = group.count});
}

static void note_error(struct gn_host_store *s, enum gn_err err)
{
    s->counters.errors++;
    if (s->counters.last_error != err)
        GN_LOG(s->config.log, GN_LOG_ERROR, "store.write.failed", GN_F_ERR("err", err),
               GN_F_STR("detail", gn_store_error_text(s->config.store)));
    s->counters.last_error = err;
}

/* Starts a transaction unless a batch is already open. Returns false and sets *err on failure. */
static bool ensure_batch(struct gn_host_store *s, enum gn_err *err)
{
    *err = GN_OK;
    if (s->writes_len == 0)
        *err = gn_store_begin(s->config.store);
    return *err == GN_OK;
}

static enum gn_err write_request(struct gn_host_store *s, size_t *removed, const struct gn_store_request *r,
                                 const char *name)
{
    struct gn_store *store = s->config.store;
    struct gn_store_key key = store_key_of(&r->entry);
    if (r->op == GN_STORE_BARRIER) /* A commit may have failed since the record was read. */
        return gn_store_get(store, &(struct gn_store_record){0}, &key);
    if (r->op == GN_STORE_DELETE) {
        enum gn_err err = gn_store_del(store, &key);
        return err == GN_E_NOT_FOUND ? GN_OK : err;
    }
    if (r->op == GN_STORE_SAVE_TABLE)
        return gn_store_meta_put(store, name, r->data);
    if (r->op == GN_STORE_EXPIRE)
        return gn_store_expire(store, removed, s->config.past(s->config.owner), r->limit ? r->limit : 256);
    if (r->room > 0) {
        uint64_t distant = 0, freed = 0;
        enum gn_err err =
            r->limit ? gn_store_evict_distant(store, &distant, &s->config.self, r->limit, r->room) : GN_OK;
        if (!err && distant < r->room)
            err = gn_store_make_room(store, &freed, r->entry.group, r->room - distant);
        if (err || distant + freed < r->room)
            return err ? err : GN_E_QUOTA;
    }
    struct gn_store_record record = {.key = key,
                                     .data = r->entry.record,
                                     .expires_at = r->entry.expires_at,
                                     .stored_at = r->entry.stored_at,
                                     .seq = r->entry.seq,
                                     .group = r->entry.owned ? 0 : r->entry.group,
                                     .flags = r->entry.owned ? GN_STORE_OWNED : 0};
    return gn_store_put(store, &record);
}

/* GN_STORE_SAVE_TABLE writes the value called `name`. */
static void do_write(struct gn_host_store *s, const struct gn_store_request *r, const char *name)
{
    size_t removed = 0;
    enum gn_err err = GN_OK;
    if (s->writes_len - s->submitted_len == WRITES_MAX)
        (void)gn_host_store_commit(s);
    if (ensure_batch(s, &err))
        err = write_request(s, &removed, r, name);
    if (err == GN_E_LIMIT) { /* The transaction is full. Commit it and retry the write in a new one. */
        (void)gn_host_store_commit(s);
        if (ensure_batch(s, &err))
            err = write_request(s, &removed, r, name);
    }
    if (err && err != GN_E_QUOTA && s->writes_len == 0) {
        /* After GN_E_QUOTA the batch stays open, so that its evictions are committed. */
        gn_store_rollback(s->config.store);
        note_error(s, err);
        answer_overlay(s, &(struct gn_store_answer){.req = r->req, .err = err});
        return;
    }
    if (!err && r->op == GN_STORE_PUT)
        s->config.stored(s->config.owner, &r->entry);
    s->writes[s->writes_len++] = (struct pending_write){.req = r->req,
                                                        .err = err,
                                                        .removed = (uint32_t)removed,
                                                        .tag = tag_of(&r->entry.target),
                                                        .is_own = r->entry.owned && r->entry.kind == GN_STORE_MUTABLE};
}

bool gn_host_store_await_own(struct gn_host_store *s, struct gn_host_store_waiter *w, const struct gn_id *target)
{
    for (w->writes = s->writes_len; w->writes > 0; w->writes--) {
        const struct pending_write *last = &s->writes[w->writes - 1U];
        if (target ? last->tag == tag_of(target) : last->is_own) {
            gn_list_push_back(&s->waiting, &w->node);
            return true;
        }
    }
    return false;
}

void gn_host_store_report(void *store)
{
    struct gn_host_store *s = store;
    for (struct gn_list_node *n; (n = gn_list_pop_front(&s->decided));) {
        struct gn_host_store_waiter *w = GN_CONTAINER_OF(n, struct gn_host_store_waiter, node);
        w->done(w);
    }
}

static void decide_waiters(struct gn_host_store *s, uint32_t committed, enum gn_err err)
{
    GN_LIST_FOR_SAFE (n, next, &s->waiting) {
        struct gn_host_store_waiter *w = GN_CONTAINER_OF(n, struct gn_host_store_waiter, node);
        if (w->writes > committed) {
            w->writes -= committed;
            continue;
        }
        w->err = err;
        gn_list_move_back(&s->decided, n);
        gn_alarm_soon(&s->report);
    }
}

/* Reports the result `err` of a commit for the first `len` writes. The overlay only queues its next requests. */
static void report_writes(struct gn_host_store *s, uint32_t len, enum gn_err err)
{
    const uint32_t later = s->writes_len - len;
    s->counters.commits++;
    if (err)
        note_error(s, err);
    else
        s->counters.last_error = GN_OK;
    for (const struct pending_write *w = s->writes; w < s->writes + len; w++)
        answer_overlay(
            s, &(struct gn_store_answer){.req = w->req, .err = w->err ? w->err : err, .records_total = w->removed});
    GN_CHECK(s->writes_len == len + later);
    memmove(s->writes, s->writes + len, later * sizeof *s->writes);
    s->writes_len = later;
    decide_waiters(s, len, err);
}

static void finish_submitted(struct gn_host_store *s)
{
    if (s->submitted_len == 0)
        return;
    report_writes(s, s->submitted_len, gn_lmdb_store_finish(s->config.store));
    s->submitted_len = 0;
    if (s->writes_len == 0)
        gn_store_rollback(s->config.store);
}

bool gn_host_store_commit(struct gn_host_store *s)
{
    if (s->writes_len == 0)
        return false;
    finish_submitted(s);
    if (s->writes_len > 0)
        report_writes(s, s->writes_len, gn_store_commit(s->config.store));
    return true;
}

static void on_commit_work(struct gn_job *job)
{
    gn_lmdb_store_work(GN_CONTAINER_OF(job, struct gn_host_store, job)->config.store);
}

static void on_commit_done(struct gn_job *job)
{
    struct gn_host_store *s = GN_CONTAINER_OF(job, struct gn_host_store, job);
    s->is_job_running = false;
    finish_submitted(s);
    s->config.committed(s->config.owner);
}

bool gn_host_store_submit(struct gn_host_store *s)
{
    if (s->writes_len == 0 || s->is_job_running)
        return false;
    if (!gn_lmdb_store_submit(s->config.store))
        return gn_host_store_commit(s);
    s->submitted_len = s->writes_len;
    s->is_job_running = true;
    gn_job_start(&s->job, s->config.group, GN_JOB_NORMAL, on_commit_work, on_commit_done);
    return false;
}

void gn_host_store_save(struct gn_host_store *s, const char *name, struct gn_slice value)
{
    do_write(s, &(struct gn_store_request){.op = GN_STORE_SAVE_TABLE, .data = value}, name);
}

void gn_host_store_request(struct gn_host_store *s, const struct gn_store_request *request)
{
    switch (request->op) {
    case GN_STORE_GET:
        do_get(s, request);
        return;
    case GN_STORE_LIST:
        do_list(s, request);
        return;
    case GN_STORE_SCAN:
        do_scan(s, request);
        return;
    case GN_STORE_USAGE:
        do_usage(s, request);
        return;
    case GN_STORE_PUT:
    case GN_STORE_DELETE:
    case GN_STORE_EXPIRE:
    case GN_STORE_SAVE_TABLE:
    case GN_STORE_BARRIER:
        do_write(s, request, GN_HOST_STORE_TABLE);
        return;
    }
}

bool gn_host_store_table(const struct gn_host_store *s, struct gn_slice *out)
{
    return gn_store_meta_get(s->config.store, out, GN_HOST_STORE_TABLE) == GN_OK;
}

void gn_host_store_counters(const struct gn_host_store *s, struct gn_host_store_counters *out)
{
    *out = s->counters;
}

enum gn_err gn_host_store_new(struct gn_host_store **out, const struct gn_host_store_config *config)
{
    *out = gn_alloc_zeroed(config->alloc, 1, sizeof **out);
    if (!*out)
        return GN_E_NO_MEMORY;
    (*out)->config = *config;
    gn_list_init(&(*out)->waiting);
    gn_list_init(&(*out)->decided);
    gn_alarm_init(&(*out)->report, config->group, gn_host_store_report, *out);
    return GN_OK;
}

void gn_host_store_free(struct gn_host_store *s)
{
    if (s)
        gn_alloc_free(s->config.alloc, s);
}
