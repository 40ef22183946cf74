/* node/host/store.c - executes the overlay's store requests and batches its writes into one transaction. */
#include "node/host/store.h"

#include <string.h>

#include "base/array.h"
#include "base/os_clock.h"
#include "storage/store/commit_pace.h"

#define LIST_MAX 512U
#define WRITES_MAX 256U

struct gn_host_store {
    struct gn_host_store_config config;
    struct gn_host_store_counters counters;
    gn_time_us commit_after;
    uint32_t writes[WRITES_MAX]; /* The ids of the requests in the open batch. `errs` holds their results. */
    enum gn_err errs[WRITES_MAX];
    uint32_t writes_len;
    uint32_t expire_req; /* The id of the GN_STORE_EXPIRE request in the open batch. */
    size_t expire_removed;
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

static void answer_collected(struct gn_host_store *s, uint32_t req, enum gn_err err, struct collected *c)
{
    size_t at = 0;
    for (size_t i = 0; i < c->len; i++) {
        c->entries[i].record.data = c->bytes + at;
        at += c->entries[i].record.len;
    }
    if (!err && c->no_memory)
        err = GN_E_NO_MEMORY;
    answer_overlay(
        s, &(struct gn_store_answer){.req = req, .err = err, .entries = c->entries, .entries_len = err ? 0 : c->len});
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
    answer_overlay(s,
                   &(struct gn_store_answer){.req = r->req, .err = err, .entries = &entry, .entries_len = err ? 0 : 1});
}

static void do_list(struct gn_host_store *s, const struct gn_store_request *r)
{
    struct collected c = {.alloc = s->config.alloc};
    size_t limit = r->limit && r->limit < LIST_MAX ? r->limit : LIST_MAX;
    enum gn_err err = gn_store_list(s->config.store, r->entry.kind, &r->entry.target, limit, collect_record, &c);
    answer_collected(s, r->req, err, &c);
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
    answer_collected(s, r->req, err, &c);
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

static enum gn_err write_request(struct gn_host_store *s, const struct gn_store_request *r)
{
    struct gn_store *store = s->config.store;
    struct gn_store_key key = store_key_of(&r->entry);
    if (r->op == GN_STORE_DELETE) {
        enum gn_err err = gn_store_del(store, &key);
        return err == GN_E_NOT_FOUND ? GN_OK : err;
    }
    if (r->op == GN_STORE_SAVE_TABLE)
        return gn_store_meta_put(store, GN_HOST_STORE_TABLE, r->data);
    if (r->op == GN_STORE_EXPIRE) {
        s->expire_req = r->req;
        s->expire_removed = 0;
        return gn_store_expire(store, &s->expire_removed, s->config.past(s->config.owner), r->limit ? r->limit : 256);
    }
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

static void do_write(struct gn_host_store *s, const struct gn_store_request *r)
{
    enum gn_err err = GN_OK;
    if (s->writes_len == WRITES_MAX)
        (void)gn_host_store_commit(s);
    if (ensure_batch(s, &err))
        err = write_request(s, r);
    if (err == GN_E_LIMIT) { /* The transaction is full. Commit it and retry the write in a new one. */
        (void)gn_host_store_commit(s);
        if (ensure_batch(s, &err))
            err = write_request(s, r);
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
    s->writes[s->writes_len] = r->req;
    s->errs[s->writes_len++] = err;
}

bool gn_host_store_commit(struct gn_host_store *s)
{
    if (s->writes_len == 0)
        return false;
    gn_time_us began = gn_os_clock_now();
    enum gn_err err = gn_store_commit(s->config.store);
    s->commit_after = gn_commit_pace_next(began, gn_os_clock_now());
    s->counters.commits++;
    if (err)
        note_error(s, err);
    else
        s->counters.last_error = GN_OK;
    uint32_t reqs[WRITES_MAX];
    enum gn_err errs[WRITES_MAX];
    uint32_t len = s->writes_len;
    memcpy(reqs, s->writes, len * sizeof *reqs);
    memcpy(errs, s->errs, len * sizeof *errs);
    s->writes_len = 0; /* Reset the batch first, because the overlay may start new writes when it gets a result. */
    uint32_t expire_req = s->expire_req;
    size_t removed = s->expire_removed;
    for (uint32_t i = 0; i < len; i++)
        answer_overlay(s, &(struct gn_store_answer){.req = reqs[i],
                                                    .err = errs[i] ? errs[i] : err,
                                                    .records_total = reqs[i] == expire_req ? removed : 0});
    return true;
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
        do_write(s, request);
        return;
    }
}

gn_time_us gn_host_store_due(const struct gn_host_store *s)
{
    return s->writes_len > 0 ? s->commit_after : GN_TIME_NEVER;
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
    return GN_OK;
}

void gn_host_store_free(struct gn_host_store *s)
{
    if (s)
        gn_alloc_free(s->config.alloc, s);
}
