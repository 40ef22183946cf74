/* sim/testbed/disk.c - executes the overlay's storage requests on an in-memory store (storage/store/mem_store.h). */
#include "sim/testbed/disk.h"

#include <string.h>

#include "base/array.h"
#include "base/check.h"
#include "storage/store/mem_store.h"
#include "storage/store/store.h"

#define LIST_MAX 512U
#define EXPIRE_MAX 256U
#define DISK_BYTES (UINT64_C(256) << 20U)

static struct gn_store_key key_of(const struct gn_store_entry *e)
{
    return (struct gn_store_key){.kind = e->kind, .target = e->target, .sub = e->sub};
}

static struct gn_store_entry entry_of(const struct gn_store_record *r)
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

void gn_disk_fini(struct gn_disk *d, const struct gn_alloc *alloc)
{
    gn_store_close(d->store);
    gn_alloc_free(alloc, d->table);
    *d = (struct gn_disk){0};
}

void gn_disk_scratch_fini(struct gn_disk_scratch *s)
{
    gn_alloc_free(s->alloc, s->entries);
    gn_alloc_free(s->alloc, s->bytes);
    *s = (struct gn_disk_scratch){.alloc = s->alloc};
}

bool gn_disk_is_read(enum gn_store_op op)
{
    return op == GN_STORE_GET || op == GN_STORE_LIST || op == GN_STORE_SCAN || op == GN_STORE_USAGE;
}

/* ---- Reading ---- */

static bool reserve_scratch(struct gn_disk_scratch *s, size_t more)
{
    return !GN_ARRAY_RESERVE(s->alloc, &s->entries, &s->entries_cap, s->entries_len + 1U, 16U, SIZE_MAX) &&
           !GN_ARRAY_RESERVE(s->alloc, &s->bytes, &s->bytes_cap, s->bytes_len + more, 256U, SIZE_MAX);
}

static bool collect_record(void *data, const struct gn_store_record *record)
{
    struct gn_disk_scratch *s = data;

    if (!reserve_scratch(s, record->data.len)) {
        s->no_memory = true;
        return false;
    }
    memcpy(s->bytes + s->bytes_len, record->data.data, record->data.len);
    s->bytes_len += record->data.len;
    s->entries[s->entries_len] = entry_of(record);
    /* The pointer is set later, because the buffer may still be reallocated. */
    s->entries[s->entries_len++].record.data = NULL;
    return true;
}

/* Starts a scan just after `cursor`, by incrementing the cursor's key as a big-endian number. */
static void key_after(struct gn_store_scan *scan, const struct gn_store_entry *cursor)
{
    gn_store_scan_start(scan);
    if (cursor->kind == 0) {
        return;
    }
    scan->next = key_of(cursor);
    for (size_t i = GN_ID_BYTES; i > 0; i--) {
        if (++scan->next.sub.b[i - 1U] != 0) {
            return;
        }
    }
    for (size_t i = GN_ID_BYTES; i > 0; i--) {
        if (++scan->next.target.b[i - 1U] != 0) {
            return;
        }
    }
    scan->next.kind++;
}

static enum gn_err read_records(struct gn_store *store, struct gn_disk_scratch *s, const struct gn_store_request *r)
{
    size_t limit = r->limit > 0 && r->limit < LIST_MAX ? r->limit : LIST_MAX;
    struct gn_store_key key = key_of(&r->entry);
    struct gn_store_record record;
    struct gn_store_scan scan;
    enum gn_err err;

    if (r->op == GN_STORE_LIST) {
        return gn_store_list(store, key.kind, &key.target, limit, collect_record, s);
    }
    if (r->op == GN_STORE_SCAN) {
        key_after(&scan, &r->entry);
        return gn_store_scan(store, &scan, limit, collect_record, s);
    }
    err = gn_store_get(store, &record, &key);
    if (err == GN_OK) {
        (void)collect_record(s, &record);
    }
    return err;
}

static enum gn_err read_usage(struct gn_store *store, struct gn_store_answer *answer, uint64_t group)
{
    struct gn_store_stats stats = {0};
    struct gn_store_usage usage = {0};
    enum gn_err err = gn_store_stats(store, &stats);

    if (err == GN_OK) {
        err = gn_store_group_usage(store, &usage, group);
    }
    answer->bytes_total = stats.all.bytes - stats.owned.bytes;
    answer->records_total = stats.all.count - stats.owned.count;
    answer->bytes_group = usage.bytes;
    answer->records_group = usage.count;
    return err;
}

void gn_disk_read(struct gn_disk *d, struct gn_store_answer *answer, struct gn_disk_scratch *scratch,
                  const struct gn_store_request *request)
{
    size_t at = 0;

    *answer = (struct gn_store_answer){.req = request->req};
    scratch->entries_len = 0;
    scratch->bytes_len = 0;
    scratch->no_memory = false;
    if (!d->store) {
        answer->err = request->op == GN_STORE_GET ? GN_E_NOT_FOUND : GN_OK;
        return;
    }
    if (request->op == GN_STORE_USAGE) {
        answer->err = read_usage(d->store, answer, request->group);
        return;
    }
    answer->err = read_records(d->store, scratch, request);
    if (scratch->no_memory) {
        answer->err = GN_E_NO_MEMORY;
    }
    for (size_t i = 0; i < scratch->entries_len; i++) {
        scratch->entries[i].record.data = scratch->bytes + at;
        at += scratch->entries[i].record.len;
    }
    answer->entries = scratch->entries;
    answer->entries_len = answer->err == GN_OK ? scratch->entries_len : 0;
}

/* ---- Writing ---- */

static enum gn_err save_table(struct gn_disk *d, const struct gn_alloc *alloc, struct gn_slice table)
{
    uint8_t *bytes = gn_alloc_resize(alloc, d->table, table.len + 1U);

    if (!bytes) {
        return GN_E_NO_MEMORY;
    }
    memcpy(bytes, table.data, table.len);
    d->table = bytes;
    d->table_len = (uint32_t)table.len;
    return GN_OK;
}

static enum gn_err put_disk_record(struct gn_disk *d, const struct gn_alloc *alloc, const struct gn_store_entry *e,
                                   uint64_t room)
{
    struct gn_store_record record = {.key = key_of(e),
                                     .data = e->record,
                                     .expires_at = e->expires_at,
                                     .stored_at = e->stored_at,
                                     .seq = e->seq,
                                     .group = e->owned ? 0 : e->group,
                                     .flags = e->owned ? GN_STORE_OWNED : 0};

    if (!d->store) {
        enum gn_err err = gn_mem_store_new(&d->store, alloc, DISK_BYTES);
        if (err != GN_OK) {
            return err;
        }
    }
    if (room > 0) {
        uint64_t freed = 0;
        enum gn_err err = gn_store_make_room(d->store, &freed, e->group, room);
        if (err != GN_OK || freed < room) {
            return err != GN_OK ? err : GN_E_QUOTA;
        }
    }
    return gn_store_put(d->store, &record);
}

enum gn_err gn_disk_write(struct gn_disk *d, uint32_t *dropped, const struct gn_alloc *alloc,
                          const struct gn_store_request *request)
{
    struct gn_store_key key = key_of(&request->entry);
    size_t removed = 0;
    enum gn_err err = GN_OK;

    GN_CHECK(request->op != GN_STORE_BARRIER); /* This disk never reports an unsynced write. */
    *dropped = 0;
    if (request->op == GN_STORE_SAVE_TABLE) {
        return save_table(d, alloc, request->data);
    }
    if (request->op == GN_STORE_PUT) {
        return put_disk_record(d, alloc, &request->entry, request->room);
    }
    if (!d->store) {
        return GN_OK;
    }
    if (request->op == GN_STORE_DELETE) {
        err = gn_store_del(d->store, &key);
        return err == GN_E_NOT_FOUND ? GN_OK : err;
    }
    err = gn_store_expire(d->store, &removed, request->wall, request->limit > 0 ? request->limit : EXPIRE_MAX);
    *dropped = (uint32_t)removed;
    return err;
}

bool gn_disk_fetch(struct gn_disk *d, struct gn_store_entry *e)
{
    struct gn_store_key key = key_of(e);
    struct gn_store_record record;

    if (!d->store || gn_store_get(d->store, &record, &key) != GN_OK) {
        return false;
    }
    *e = entry_of(&record);
    return true;
}

static bool copy_entry(void *data, const struct gn_store_record *record)
{
    *(struct gn_store_entry *)data = entry_of(record);
    return false;
}

static bool pick_from(struct gn_disk *d, struct gn_store_entry *e, uint8_t kind, uint64_t head)
{
    struct gn_store_scan scan;

    gn_store_scan_start(&scan);
    if (kind != 0) {
        scan.next.kind = kind;
        gn_store_u64(scan.next.target.b, head);
    }
    *e = (struct gn_store_entry){0};
    return gn_store_scan(d->store, &scan, 1, copy_entry, e) == GN_OK && e->kind != 0;
}

bool gn_disk_pick(struct gn_disk *d, struct gn_store_entry *e, uint64_t draw)
{
    uint8_t kind = (uint8_t)(GN_STORE_IMMUTABLE + draw % 3U);

    if (!d->store ||
        (!pick_from(d, e, kind, draw) && !pick_from(d, e, GN_STORE_IMMUTABLE, draw) && !pick_from(d, e, 0, 0))) {
        return false;
    }
    return gn_disk_fetch(d, e);
}

bool gn_disk_has(struct gn_disk *d, uint8_t kind, const struct gn_id *target)
{
    struct gn_store_key key = {.kind = kind, .target = *target};
    struct gn_store_record record;

    return d->store && gn_store_get(d->store, &record, &key) == GN_OK;
}

struct disk_visitor {
    gn_wall_s wall;
    gn_disk_visit_fn visit;
    void *ctx;
};

static bool visit_unexpired(void *data, const struct gn_store_record *record)
{
    const struct disk_visitor *v = data;

    if (record->expires_at > v->wall) {
        v->visit(v->ctx, &record->key.target, &record->key.sub);
    }
    return true;
}

void gn_disk_each(struct gn_disk *d, gn_wall_s wall, gn_disk_visit_fn visit, void *ctx)
{
    struct disk_visitor visitor = {.wall = wall, .visit = visit, .ctx = ctx};
    struct gn_store_scan scan;

    gn_store_scan_start(&scan);
    while (d->store && !scan.done) {
        enum gn_err err = gn_store_scan(d->store, &scan, LIST_MAX, visit_unexpired, &visitor);
        GN_CHECK(err == GN_OK); /* A store in memory has no read errors. */
    }
}
