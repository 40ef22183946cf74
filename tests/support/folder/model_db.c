/* tests/support/folder/model_db.c - an ordered key-value store in memory, with a log that can undo recent changes. */
#include "tests/support/folder/model_db.h"

#include <string.h>

#include "base/check.h"

struct entry {
    size_t key_len, value_len;
    bool absent; /* In the log, this marks a key that did not exist. */
    uint8_t bytes[];
};

static struct entry **array_of(const struct gn_buffer *b)
{
    return (struct entry **)(void *)b->data;
}

static size_t length_of(const struct gn_buffer *b)
{
    return b->len / sizeof(struct entry *);
}

static void append(struct gn_buffer *b, struct entry *e)
{
    GN_CHECK(gn_buffer_append(b, NULL, &e, sizeof(struct entry *)));
}

static struct gn_slice key_of(const struct entry *e)
{
    return gn_slice_of(e->bytes, e->key_len);
}

static struct gn_slice value_of(const struct entry *e)
{
    return gn_slice_of(e->bytes + e->key_len, e->value_len);
}

static struct entry *new_entry(struct gn_slice key, struct gn_slice value, bool absent)
{
    struct entry *e = gn_alloc_resize(NULL, NULL, sizeof *e + key.len + value.len);
    GN_CHECK(e && key.len > 0 && key.len <= GN_FOLDER_DB_KEY_MAX);
    *e = (struct entry){.key_len = key.len, .value_len = value.len, .absent = absent};
    memcpy(e->bytes, key.data, key.len);
    if (value.len > 0)
        memcpy(e->bytes + key.len, value.data, value.len);
    return e;
}

/* Returns the index of the first entry whose key is not less than `key`. */
static size_t lower_bound(const struct gn_fdb *db, struct gn_slice key)
{
    size_t low = 0, high = length_of(&db->entries);
    while (low < high) {
        const size_t middle = (low + high) / 2U;
        const struct entry *e = array_of(&db->entries)[middle];
        const int order = memcmp(e->bytes, key.data, e->key_len < key.len ? e->key_len : key.len);
        if (order < 0 || (order == 0 && e->key_len < key.len))
            low = middle + 1U;
        else
            high = middle;
    }
    return low;
}

/* Takes `e`, and returns the previous state of its key. */
static struct entry *exchange(struct gn_fdb *db, struct entry *e)
{
    const size_t at = lower_bound(db, key_of(e)), len = length_of(&db->entries);
    const bool existed = at < len && gn_slice_eq(key_of(array_of(&db->entries)[at]), key_of(e));
    struct entry *old = existed ? array_of(&db->entries)[at] : new_entry(key_of(e), gn_slice_str(""), true);
    if (!existed && !e->absent) {
        append(&db->entries, e);
        memmove(array_of(&db->entries) + at + 1U, array_of(&db->entries) + at, (len - at) * sizeof(struct entry *));
    } else if (existed && e->absent) {
        memmove(array_of(&db->entries) + at, array_of(&db->entries) + at + 1U,
                (len - at - 1U) * sizeof(struct entry *));
        db->entries.len -= sizeof(struct entry *);
    }
    if (e->absent)
        gn_alloc_free(NULL, e);
    else
        array_of(&db->entries)[at] = e;
    return old;
}

bool gn_fdb_seek(const struct gn_fdb *db, struct gn_slice from, struct gn_slice *key, struct gn_slice *value)
{
    const size_t at = lower_bound(db, from);
    if (at == length_of(&db->entries))
        return false;
    *key = key_of(array_of(&db->entries)[at]);
    *value = value_of(array_of(&db->entries)[at]);
    return true;
}

bool gn_fdb_get(const struct gn_fdb *db, struct gn_slice key, struct gn_slice *value)
{
    struct gn_slice next;
    return gn_fdb_seek(db, key, &next, value) && gn_slice_eq(key, next);
}

void gn_fdb_put(struct gn_fdb *db, struct gn_slice key, struct gn_slice value)
{
    append(&db->log, exchange(db, new_entry(key, value, false)));
}

void gn_fdb_del(struct gn_fdb *db, struct gn_slice key)
{
    append(&db->log, exchange(db, new_entry(key, gn_slice_str(""), true)));
}

size_t gn_fdb_changes(const struct gn_fdb *db)
{
    return length_of(&db->log);
}

void gn_fdb_settle(struct gn_fdb *db, size_t keep)
{
    for (size_t i = length_of(&db->log); i > 0; i--) {
        struct entry *e = array_of(&db->log)[i - 1U];
        gn_alloc_free(NULL, i > keep ? exchange(db, e) : e);
    }
    db->log.len = 0;
}

void gn_fdb_fini(struct gn_fdb *db)
{
    gn_fdb_settle(db, SIZE_MAX);
    for (size_t i = 0; i < length_of(&db->entries); i++)
        gn_alloc_free(NULL, array_of(&db->entries)[i]);
    gn_buffer_fini(&db->entries, NULL);
    gn_buffer_fini(&db->log, NULL);
}

void gn_fdb_copy(struct gn_fdb *to, const struct gn_fdb *from)
{
    gn_fdb_fini(to);
    for (size_t i = 0; i < length_of(&from->entries); i++) {
        const struct entry *e = array_of(&from->entries)[i];
        append(&to->entries, new_entry(key_of(e), value_of(e), false));
    }
}

/* ---- The engine's interface ---- */

static enum gn_err db_begin(void *ctx)
{
    GN_CHECK(gn_fdb_changes(ctx) == 0);
    return GN_OK;
}

static enum gn_err db_commit(void *ctx)
{
    struct gn_fdb *db = ctx;
    if (gn_fdb_changes(db) == 0)
        return GN_OK;
    const enum gn_err err = db->hook.fn ? db->hook.fn(db->hook.data, "commit", "") : GN_OK;
    gn_fdb_settle(db, err == GN_OK ? SIZE_MAX : 0);
    db->commits++;
    return err;
}

static void db_abort(void *ctx)
{
    gn_fdb_settle(ctx, 0);
}

static enum gn_err db_get(void *ctx, struct gn_slice key, struct gn_slice *value)
{
    ((struct gn_fdb *)ctx)->gets++;
    return gn_fdb_get(ctx, key, value) ? GN_OK : GN_E_NOT_FOUND;
}

static enum gn_err db_seek(void *ctx, struct gn_slice from, struct gn_slice *key, struct gn_slice *value)
{
    ((struct gn_fdb *)ctx)->seeks++;
    return gn_fdb_seek(ctx, from, key, value) ? GN_OK : GN_E_NOT_FOUND;
}

static enum gn_err db_put(void *ctx, struct gn_slice key, struct gn_slice value)
{
    gn_fdb_put(ctx, key, value);
    return GN_OK;
}

static enum gn_err db_del(void *ctx, struct gn_slice key)
{
    gn_fdb_del(ctx, key);
    return GN_OK;
}

struct gn_folder_db gn_fdb_interface(struct gn_fdb *db)
{
    return (struct gn_folder_db){db, db_begin, db_commit, db_abort, db_get, db_seek, db_put, db_del};
}

void gn_fdb_lose(struct gn_fdb *db, size_t first, size_t step)
{
    uint8_t from[GN_FOLDER_DB_KEY_MAX + 1U] = {0};
    struct gn_slice key, value;
    for (size_t i = 0, len = 1; gn_fdb_seek(db, gn_slice_of(from, len), &key, &value); i++) {
        memcpy(from, key.data, key.len);
        from[key.len] = 0;
        len = key.len + 1U;
        if (i >= first && (i - first) % step == 0)
            gn_fdb_del(db, gn_slice_of(from, key.len));
    }
    from[0] = GN_FOLDER_DB_LOSS_KEY;
    gn_fdb_put(db, gn_slice_of(from, 1), gn_slice_str(""));
    gn_fdb_settle(db, gn_fdb_changes(db));
}
