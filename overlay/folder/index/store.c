/* overlay/folder/index/store.c - the tables of a folder's database, its counters, and scratch memory for their values.
 */
#include "overlay/folder/index/store.h"

#include <string.h>

#include "base/check.h"
#include "overlay/folder/mode.h"
#include "overlay/folder/path.h"

#define FORMAT 3U
#define META_FIELDS (sizeof(struct gn_folder_meta) / sizeof(uint64_t))
#define COUNTER_FIELD(table) (offsetof(struct gn_folder_meta, entries) / sizeof(uint64_t) + (table))
#define CHUNK_SIZE 65536U

/* One chunk of the scratch memory. It holds the offsets from `start` to `start + size`. */
struct gn_folder_scratch {
    struct gn_folder_scratch *below;
    size_t start, size;
    uint64_t data[];
};

/* ---- Keys ---- */

void gn_folder_key_add(struct gn_folder_key *key, const void *data, size_t len)
{
    GN_CHECK(len < sizeof key->b - key->len);
    memcpy(key->b + key->len, data, len);
    key->len += len;
}

void gn_folder_key_add_number(struct gn_folder_key *key, uint64_t number)
{
    uint8_t bytes[8];
    gn_store_u64(bytes, number);
    gn_folder_key_add(key, bytes, sizeof bytes);
}

void gn_folder_key_add_entry(struct gn_folder_key *key, struct gn_folder_path_id parent, const char *path)
{
    const char *name = gn_folder_path_name(path);
    const size_t len = strlen(name);
    gn_folder_key_add(key, &parent, sizeof parent);
    /* Some file systems allow longer names. Such a name is only listed as a problem. */
    gn_folder_key_add(key, name, len <= GN_FOLDER_NAME_MAX ? len : GN_FOLDER_NAME_MAX + 1U);
}

struct gn_folder_key gn_folder_key_table(enum gn_folder_table table)
{
    return (struct gn_folder_key){.b = {(uint8_t)table}, .len = 1};
}

struct gn_folder_key gn_folder_key_number(enum gn_folder_table table, uint64_t number)
{
    struct gn_folder_key key = gn_folder_key_table(table);
    gn_folder_key_add_number(&key, number);
    return key;
}

struct gn_folder_key gn_folder_key_entry(enum gn_folder_table table, const char *path)
{
    struct gn_folder_key key = gn_folder_key_table(table);
    gn_folder_key_add_entry(&key, gn_folder_path_id(gn_folder_path_parent(path)), path);
    return key;
}

struct gn_folder_key gn_folder_key_children(enum gn_folder_table table, const char *dir)
{
    struct gn_folder_key key = gn_folder_key_table(table);
    const struct gn_folder_path_id id = gn_folder_path_id(gn_slice_str(dir));
    gn_folder_key_add(&key, &id, sizeof id);
    return key;
}

struct gn_folder_key gn_folder_key_root(enum gn_folder_table table, const struct gn_folder_root *root)
{
    struct gn_folder_key key = gn_folder_key_table(table);
    gn_folder_key_add(&key, root->b, sizeof root->b / 2U);
    return key;
}

/* ---- Scratch memory ---- */

void gn_folder_store_fail(struct gn_folder_store *s, enum gn_err error)
{
    if (s->error == GN_OK)
        s->error = error;
}

void *gn_folder_store_scratch(struct gn_folder_store *s, size_t size)
{
    size = (size + 8U) & ~(size_t)7U;
    struct gn_folder_scratch *top = s->scratch;
    if (!top || s->scratch_used + size > top->start + top->size) {
        const size_t chunk = size > CHUNK_SIZE ? size : CHUNK_SIZE;
        top = gn_alloc_resize(s->alloc, NULL, sizeof *top + chunk);
        if (!top) {
            gn_folder_store_fail(s, GN_E_NO_MEMORY);
            return NULL;
        }
        *top = (struct gn_folder_scratch){.below = s->scratch, .start = s->scratch_used, .size = chunk};
        s->scratch = top;
    }
    void *p = top->data + (s->scratch_used - top->start) / 8U;
    s->scratch_used += size;
    return p;
}

static void free_top_chunk(struct gn_folder_store *s)
{
    struct gn_folder_scratch *top = s->scratch;
    s->scratch = top->below;
    gn_alloc_free(s->alloc, top);
}

void gn_folder_store_release(struct gn_folder_store *s, size_t mark)
{
    GN_CHECK(mark <= s->scratch_used);
    while (s->scratch && s->scratch->start > mark)
        free_top_chunk(s);
    s->scratch_used = mark;
}

struct gn_writer gn_folder_store_writer(struct gn_folder_store *s, size_t cap)
{
    struct gn_writer w;
    uint8_t *data = gn_folder_store_scratch(s, cap);
    gn_writer_init(&w, data, data ? cap : 0);
    w.overflow = !data;
    return w;
}

const char *gn_folder_store_string(struct gn_folder_store *s, struct gn_slice text)
{
    return gn_folder_store_join(s, "", text);
}

const char *gn_folder_store_join(struct gn_folder_store *s, const char *dir, struct gn_slice name)
{
    size_t len = strlen(dir);
    char *out = gn_folder_store_scratch(s, len + name.len + 2U);
    if (!out)
        return "";
    memcpy(out, dir, len);
    if (len > 0)
        out[len++] = '/';
    if (name.len > 0)
        memcpy(out + len, name.data, name.len);
    out[len + name.len] = '\0';
    return out;
}

void gn_folder_store_append(struct gn_folder_store *s, struct gn_buffer *b, const void *data, size_t len)
{
    if (s->error == GN_OK && !gn_buffer_append(b, s->alloc, data, len))
        gn_folder_store_fail(s, GN_E_NO_MEMORY);
}

void gn_folder_store_push(struct gn_folder_store *s, struct gn_buffer *stack, const char *path, uint8_t flags)
{
    const size_t len = strlen(path);
    const uint8_t trailer[3] = {(uint8_t)(len >> 8U), (uint8_t)len, flags};
    GN_CHECK(len <= UINT16_MAX);
    gn_folder_store_append(s, stack, path, len);
    gn_folder_store_append(s, stack, trailer, sizeof trailer);
}

const char *gn_folder_store_pop(struct gn_folder_store *s, struct gn_buffer *stack, uint8_t *flags)
{
    if (stack->len == 0 || s->error != GN_OK)
        return NULL;
    const uint8_t *trailer = gn_buffer_slice(stack).data + stack->len - 3U;
    const size_t len = gn_load_u16(trailer);
    GN_CHECK(len + 3U <= stack->len);
    const char *path = gn_folder_store_string(s, gn_slice_of(trailer - len, len));
    if (flags)
        *flags = trailer[2];
    stack->len -= len + 3U;
    return s->error == GN_OK ? path : NULL;
}

/* ---- Entries ---- */

static struct gn_slice bytes_of(const struct gn_folder_key *key)
{
    return gn_slice_of(key->b, key->len);
}

static bool found(struct gn_folder_store *s, enum gn_err err)
{
    if (err != GN_E_NOT_FOUND)
        gn_folder_store_fail(s, err);
    return err == GN_OK;
}

static bool copy_value(struct gn_folder_store *s, struct gn_slice *out, struct gn_slice value)
{
    *out = gn_slice_of(gn_folder_store_string(s, value), value.len);
    if (s->error != GN_OK)
        out->len = 0;
    return s->error == GN_OK;
}

uint64_t gn_folder_store_count(const struct gn_folder_store *s, enum gn_folder_table table)
{
    return s->meta.entries[table];
}

static bool may_exist(const struct gn_folder_store *s, const struct gn_folder_key *key)
{
    return s->error == GN_OK && s->meta.entries[key->b[0]] > 0;
}

bool gn_folder_store_get(struct gn_folder_store *s, const struct gn_folder_key *key, struct gn_slice *value)
{
    struct gn_slice stored;
    return may_exist(s, key) && found(s, s->db.get(s->db.ctx, bytes_of(key), &stored)) &&
           (!value || copy_value(s, value, stored));
}

void gn_folder_store_put(struct gn_folder_store *s, const struct gn_folder_key *key, struct gn_slice value)
{
    GN_CHECK(s->open || s->error != GN_OK);
    GN_CHECK(key->b[0] != GN_FOLDER_T_META && key->b[0] < GN_FOLDER_TABLES);
    if (!gn_folder_store_get(s, key, NULL))
        s->meta.entries[key->b[0]]++;
    if (s->error == GN_OK)
        gn_folder_store_fail(s, s->db.put(s->db.ctx, bytes_of(key), value));
}

bool gn_folder_store_del(struct gn_folder_store *s, const struct gn_folder_key *key)
{
    GN_CHECK(s->open || s->error != GN_OK);
    if (!gn_folder_store_get(s, key, NULL))
        return false;
    s->meta.entries[key->b[0]]--;
    return found(s, s->db.del(s->db.ctx, bytes_of(key)));
}

struct gn_folder_cursor gn_folder_store_cursor(const struct gn_folder_store *s, struct gn_folder_key prefix)
{
    return (struct gn_folder_cursor){.key = prefix, .prefix_len = prefix.len, .mark = s->scratch_used};
}

bool gn_folder_store_next(struct gn_folder_store *s, struct gn_folder_cursor *c)
{
    GN_CHECK(c->prefix_len > 0 && c->prefix_len <= c->key.len);
    struct gn_slice key, value;
    gn_folder_store_release(s, c->mark);
    c->key.b[c->key.len] = 0; /* Appending a zero byte gives the smallest key after the current one. */
    const struct gn_slice from = gn_slice_of(c->key.b, c->key.len + (c->started ? 1U : 0U));
    if (!may_exist(s, &c->key) || !found(s, s->db.seek(s->db.ctx, from, &key, &value)))
        return false;
    if (key.len < c->prefix_len || key.len >= sizeof c->key.b || memcmp(key.data, c->key.b, c->prefix_len) != 0)
        return false;
    memmove(c->key.b, key.data, key.len);
    c->key.len = key.len;
    c->started = true;
    return copy_value(s, &c->value, value);
}

void gn_folder_store_del_prefix(struct gn_folder_store *s, struct gn_folder_key prefix)
{
    for (struct gn_folder_cursor c = gn_folder_store_cursor(s, prefix); gn_folder_store_next(s, &c);)
        (void)gn_folder_store_del(s, &c.key);
}

uint64_t gn_folder_store_recount(struct gn_folder_store *s, enum gn_folder_table table)
{
    const uint64_t stored = s->meta.entries[table];
    uint64_t count = 0;
    s->meta.entries[table] = 1; /* The store skips a table that it believes to be empty. */
    for (struct gn_folder_cursor c = gn_folder_store_cursor(s, gn_folder_key_table(table));
         gn_folder_store_next(s, &c);)
        count++;
    s->meta.entries[table] = stored;
    return count;
}

bool gn_folder_store_take_loss(struct gn_folder_store *s)
{
    const uint8_t key = GN_FOLDER_DB_LOSS_KEY;
    struct gn_slice value;
    return s->error == GN_OK && found(s, s->db.get(s->db.ctx, gn_slice_of(&key, 1), &value)) &&
           found(s, s->db.del(s->db.ctx, gn_slice_of(&key, 1)));
}

bool gn_folder_store_decoded(struct gn_folder_store *s, const struct gn_reader *r)
{
    s->has_bad_value |= r->failed && s->error == GN_OK;
    if (r->failed)
        gn_folder_store_fail(s, GN_E_CORRUPT);
    return s->error == GN_OK;
}

/* ---- Transactions ---- */

static void load_meta(struct gn_folder_store *s)
{
    const struct gn_folder_key key = gn_folder_key_table(GN_FOLDER_T_META);
    uint64_t fields[META_FIELDS] = {FORMAT};
    struct gn_slice value;
    const bool exists = found(s, s->db.get(s->db.ctx, bytes_of(&key), &value));
    if (exists) {
        struct gn_reader r;
        gn_reader_init(&r, value);
        for (size_t i = 0; i < META_FIELDS && (i <= COUNTER_FIELD(GN_FOLDER_T_RETIRED) || gn_reader_left(&r) > 0);
             i++) {
            if (fields[0] > 2U || i < COUNTER_FIELD(GN_FOLDER_T_HISTORY) || i >= COUNTER_FIELD(GN_FOLDER_TABLES))
                fields[i] = gn_reader_u64(&r);
        }
        if (fields[0] > GN_FOLDER_FORMAT_PROTECTED)
            gn_folder_store_fail(s, GN_E_VERSION);
        if (fields[0] < FORMAT) /* The next write stores the new number. The first full scan fills the new tables. */
            fields[0] = FORMAT;
        (void)gn_folder_store_decoded(s, &r);
    }
    if (s->error == GN_OK) {
        memcpy(&s->meta, fields, sizeof fields);
        s->meta.knows_protection |= !exists;
        s->committed = s->meta;
    }
}

static void save_meta(struct gn_folder_store *s)
{
    const struct gn_folder_key key = gn_folder_key_table(GN_FOLDER_T_META);
    uint64_t fields[META_FIELDS];
    uint8_t bytes[sizeof fields];
    memcpy(fields, &s->meta, sizeof fields);
    for (size_t i = 0; i < META_FIELDS; i++)
        gn_store_u64(bytes + 8U * i, fields[i]);
    gn_folder_store_fail(s, s->db.put(s->db.ctx, bytes_of(&key), gn_slice_of(bytes, sizeof bytes)));
}

void gn_folder_store_begin(struct gn_folder_store *s)
{
    GN_CHECK(!s->open);
    s->error = s->has_bad_value ? GN_E_CORRUPT : s->db.begin(s->db.ctx);
    s->open = s->error == GN_OK;
    s->base_changed = false;
    if (s->open)
        load_meta(s);
}

/* Damage from before the checksums shows as a bad value. The next engine rebuilds the index, as after a repair. */
static void mark_loss(struct gn_folder_store *s)
{
    const uint8_t key = GN_FOLDER_DB_LOSS_KEY;
    if (s->db.begin(s->db.ctx) != GN_OK)
        return;
    if (s->db.put(s->db.ctx, gn_slice_of(&key, 1), gn_slice_str("")) == GN_OK)
        (void)!s->db.commit(s->db.ctx);
    else
        s->db.abort(s->db.ctx);
}

bool gn_folder_store_end(struct gn_folder_store *s)
{
    if (s->error == GN_OK && memcmp(&s->meta, &s->committed, sizeof s->meta) != 0)
        save_meta(s);
    if (s->error == GN_OK)
        s->error = s->db.commit(s->db.ctx);
    else if (s->open)
        s->db.abort(s->db.ctx);
    if (s->open && s->has_bad_value)
        mark_loss(s);
    if (s->error == GN_OK)
        s->committed = s->meta;
    s->meta = s->committed;
    s->open = false;
    while (s->scratch)
        free_top_chunk(s);
    s->scratch_used = 0;
    return s->error == GN_OK;
}

/* ---- Parts of values ---- */

void gn_folder_content_write(struct gn_writer *w, const struct gn_folder_content *c)
{
    gn_writer_u8(w, (uint8_t)c->kind);
    gn_writer_u8(w, gn_folder_mode_encode(c->mode));
    gn_writer_u64(w, (uint64_t)c->mtime_ns);
    gn_writer_u64(w, c->length);
    gn_writer_bytes(w, c->root.b, sizeof c->root.b);
}

static enum gn_folder_kind read_kind(struct gn_reader *r)
{
    const uint8_t kind = gn_reader_u8(r);
    r->failed = r->failed || kind > GN_FOLDER_MOUNT;
    return r->failed ? GN_FOLDER_ABSENT : (enum gn_folder_kind)kind;
}

void gn_folder_content_read(struct gn_reader *r, struct gn_folder_content *out)
{
    out->kind = read_kind(r);
    out->mode = gn_folder_mode_complete(gn_reader_u8(r));
    out->mtime_ns = (int64_t)gn_reader_u64(r);
    out->length = gn_reader_u64(r);
    gn_reader_copy(r, out->root.b, sizeof out->root.b);
}

void gn_folder_stat_write(struct gn_writer *w, const struct gn_folder_stat *st)
{
    gn_writer_u8(w, (uint8_t)st->kind);
    gn_writer_u8(w, gn_folder_mode_encode(st->mode));
    gn_writer_u64(w, st->size);
    gn_writer_u64(w, st->inode);
    gn_writer_u64(w, (uint64_t)st->mtime_ns);
    gn_writer_u64(w, (uint64_t)st->ctime_ns);
}

void gn_folder_stat_read(struct gn_reader *r, struct gn_folder_stat *out)
{
    out->kind = read_kind(r);
    out->linked = false;
    out->mode = gn_folder_mode_complete(gn_reader_u8(r));
    out->size = gn_reader_u64(r);
    out->inode = gn_reader_u64(r);
    out->mtime_ns = (int64_t)gn_reader_u64(r);
    out->ctime_ns = (int64_t)gn_reader_u64(r);
}

void gn_folder_string_write(struct gn_writer *w, const char *text)
{
    gn_writer_bytes(w, text, strlen(text) + 1U);
}

const char *gn_folder_string_read(struct gn_reader *r)
{
    const size_t left = gn_reader_left(r);
    const uint8_t *end = left > 0 ? memchr(r->data + r->at, 0, left) : NULL;
    r->failed = r->failed || !end;
    return end ? (const char *)gn_reader_take(r, (size_t)(end - (r->data + r->at)) + 1U).data : "";
}
