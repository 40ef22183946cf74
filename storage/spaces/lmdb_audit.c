/* storage/spaces/lmdb_audit.c - classifies the rows of the store of spaces, and compares the indexes with the entries.
 */
#include "storage/spaces/lmdb_audit.h"

#include <string.h>

#include "base/hash.h"
#include "storage/spaces/lmdb_aux.h"
#include "storage/spaces/space_row.h"
#include "storage/store/lmdb_format.h"

#define CHANGE_MAX (UINT64_C(1) << 58U) /* A reference to a group could not hold a higher change number. */
#define RUN_MAX (UINT64_C(1) << 40U)    /* No node makes this many changes between two starts. */

/* ---- One row ---- */

static bool is_named(struct gn_slice key, const char *name)
{
    return gn_slice_eq(key, gn_slice_str(name));
}

static enum gn_space_row_kind kind_if(bool is_intact, enum gn_space_row_kind kind)
{
    return is_intact ? kind : GN_SPACE_ROW_DAMAGED;
}

static bool unwraps(struct gn_space_checked_row *row, struct gn_slice key)
{
    return row->data.len <= GN_SPACE_VALUE_MAX && gn_lmdb_format_unwrap(&row->data, key, row->data) == GN_OK;
}

static enum gn_space_row_kind classify_system_row(struct gn_space_checked_row *row, struct gn_slice key)
{
    if (key.data[0] == GN_SPACE_MIRROR)
        return kind_if(key.len > 5U && unwraps(row, gn_slice_of(key.data + 1, key.len - 1U)), GN_SPACE_ROW_METADATA);
    if (key.data[0] == GN_SPACE_AUX_RECORD)
        return kind_if(unwraps(row, key), GN_SPACE_ROW_RECORD);
    if (key.data[0] == GN_SPACE_AUX_DUE)
        return GN_SPACE_ROW_INDEX;
    if (is_named(key, "log"))
        return kind_if(unwraps(row, key) && row->data.len >= 8U, GN_SPACE_ROW_SETTING);
    if (is_named(key, "gaps"))
        return kind_if(row->data.len % 16U == 0, GN_SPACE_ROW_SETTING);
    if (is_named(key, "format"))
        return kind_if(row->data.len == sizeof GN_SPACE_FORMAT_NAME + 3U &&
                           memcmp(row->data.data, GN_SPACE_FORMAT_NAME "\0\0", row->data.len - 1U) == 0,
                       GN_SPACE_ROW_SETTING);
    const bool is_counter = is_named(key, "change") || (key.len == 11U && memcmp(key.data, "horizon", 7) == 0);
    return kind_if(is_counter && row->data.len == 8U, GN_SPACE_ROW_SETTING);
}

static enum gn_space_row_kind classify_place_row(struct gn_space_checked_row *row, struct gn_slice key)
{
    if (key.len != 4U + GN_SPACE_PLACE)
        return GN_SPACE_ROW_DAMAGED;
    if (row->data.len == 8U)
        return GN_SPACE_ROW_INDEX;
    memcpy(row->entry.place, key.data + 4, GN_SPACE_PLACE);
    return kind_if(unwraps(row, key) && gn_space_row_decode_format_1(&row->entry, row->data) == GN_OK,
                   GN_SPACE_ROW_ENTRY);
}

static enum gn_space_row_kind classify_change_row(struct gn_space_checked_row *row, struct gn_slice key)
{
    if (key.len != 12U)
        return GN_SPACE_ROW_DAMAGED;
    if (row->data.len == GN_SPACE_PLACE)
        return GN_SPACE_ROW_INDEX;
    row->entry.change = gn_load_u64(key.data + 4);
    return kind_if(row->entry.change < CHANGE_MAX && unwraps(row, key) &&
                       gn_space_row_peek(&row->entry, row->data) == GN_OK,
                   GN_SPACE_ROW_ENTRY);
}

struct gn_space_checked_row gn_lmdb_audit_row(enum gn_space_table table, struct gn_slice key, struct gn_slice value)
{
    struct gn_space_checked_row row = {.kind = GN_SPACE_ROW_DAMAGED, .data = value};
    switch (table) {
    case GN_SPACE_SYSTEM:
        row.kind = classify_system_row(&row, key);
        break;
    case GN_SPACE_INFO:
        row.kind = kind_if(key.len > 4U && key.data[0] == 0 && unwraps(&row, key), GN_SPACE_ROW_METADATA);
        break;
    case GN_SPACE_ENTRIES:
        row.kind = classify_place_row(&row, key);
        break;
    case GN_SPACE_KEYS:
        row.kind = kind_if(value.len == GN_SPACE_NAMED_BYTES || value.len == GN_SPACE_PLACE, GN_SPACE_ROW_INDEX);
        break;
    case GN_SPACE_CHANGES:
        row.kind = classify_change_row(&row, key);
        break;
    case GN_SPACE_EXPIRY:
        row.kind = GN_SPACE_ROW_INDEX;
        break;
    case GN_SPACE_SUMS:
        row.kind = kind_if(unwraps(&row, key) && row.data.len == GN_SET_SUM_BYTES, GN_SPACE_ROW_SUM);
        break;
    case GN_SPACE_TABLES:
        break;
    }
    return row;
}

/* ---- The whole file ---- */

struct auditing {
    struct gn_space_audit *out;
    enum gn_space_table table;
    unsigned tables_seen; /* One bit for each table. */
    /* Each balance is the sum over the expected rows minus the sum over the stored rows. */
    uint64_t indexes, names, mirror, counts;
    uint64_t counter, last_skipped, horizon;
};

static uint64_t fingerprint(const uint8_t *key, size_t key_len, const uint8_t *value, size_t value_len)
{
    return gn_hash_table(key, key_len) * 3U ^ (value_len > 0 ? gn_hash_table(value, value_len) : 0);
}

static void raise_to(uint64_t *number, uint64_t at_least)
{
    *number = *number > at_least ? *number : at_least;
}

static void expect_index_rows(struct auditing *a, struct gn_slice key, const struct gn_space_entry *e)
{
    uint8_t due[12U + GN_SPACE_PLACE], other[4U + GN_SPACE_KEY_MAX];
    const uint8_t *place_key = due + 8;
    gn_store_u64(due, e->ends);
    memcpy(due + 8, key.data, 4);
    memcpy(due + 12, e->place, GN_SPACE_PLACE);
    a->indexes += e->ends == UINT64_MAX ? 0 : fingerprint(due, sizeof due, NULL, 0);
    memcpy(other, key.data, 4);
    gn_store_u64(other + 4, e->change);
    a->indexes += a->table == GN_SPACE_CHANGES ? fingerprint(place_key, 4U + GN_SPACE_PLACE, other + 4, 8)
                                               : fingerprint(other, 12, e->place, GN_SPACE_PLACE);
    memcpy(other + 4, e->key.data, e->key.len);
    a->names += fingerprint(other, 4U + e->key.len, e->place, GN_SPACE_NAMED_BYTES);
    a->counts += GN_SPACE_SUMMED;
    raise_to(&a->out->last_change, e->change);
}

static void read_setting(struct auditing *a, struct gn_slice key, struct gn_slice data)
{
    if (is_named(key, "gaps")) {
        for (size_t at = 0; at < data.len; at += 8U) {
            a->out->is_inconsistent |= gn_load_u64(data.data + at) < a->last_skipped;
            a->last_skipped = gn_load_u64(data.data + at);
        }
    } else if (is_named(key, "format")) {
        a->out->format = data.data[data.len - 1U];
    } else if (is_named(key, "log")) {
        a->out->log = gn_wal_record_position(data);
    } else {
        raise_to(is_named(key, "change") ? &a->counter : &a->horizon, gn_load_u64(data.data));
    }
}

static void note_damage(void *data, bool loses_rows)
{
    (void)loses_rows;
    struct auditing *a = data;
    a->out->has_damage[a->table] = true;
}

static bool audit_row(void *data, struct gn_slice key, struct gn_slice value)
{
    struct auditing *a = data;
    uint8_t due[GN_SPACE_ROW_KEY_MAX];
    size_t due_len = 0;
    const struct gn_space_checked_row row = gn_lmdb_audit_row(a->table, key, value);
    switch (row.kind) {
    case GN_SPACE_ROW_DAMAGED:
        if (a->table == GN_SPACE_SYSTEM && key.data[0] == GN_SPACE_MIRROR)
            a->out->is_inconsistent = true;
        else
            note_damage(a, true);
        break;
    case GN_SPACE_ROW_ENTRY:
        expect_index_rows(a, key, &row.entry);
        break;
    case GN_SPACE_ROW_METADATA:
        a->out->has_mirror |= a->table == GN_SPACE_SYSTEM;
        a->mirror ^= gn_load_u64(value.data); /* A row and its mirror have the same checksum. */
        break;
    case GN_SPACE_ROW_RECORD:
        due_len = gn_lmdb_aux_index_key(due, key, row.data);
        a->indexes += due_len > 0 ? fingerprint(due, due_len, NULL, 0) : 0;
        break;
    case GN_SPACE_ROW_INDEX:
        a->out->has_format_1 |= a->table == GN_SPACE_CHANGES;
        if (a->table == GN_SPACE_KEYS) /* A longer row of formats 1 and 2 leaves a difference. */
            a->names -= fingerprint(key.data, key.len, value.data, value.len);
        else
            a->indexes -= fingerprint(key.data, key.len, value.data, value.len);
        break;
    case GN_SPACE_ROW_SUM:
        a->counts -= gn_load_u64(row.data.data);
        break;
    case GN_SPACE_ROW_SETTING:
        read_setting(a, key, row.data);
        break;
    }
    return true;
}

static bool audit_table(void *data, struct gn_slice name)
{
    struct auditing *a = data;
    a->table = gn_lmdb_tables_find(name);
    a->tables_seen |= 1U << a->table;
    return true;
}

static enum gn_err audit_commit(struct gn_space_audit *out, const struct gn_alloc *alloc, int fd,
                                enum gn_lmdb_header header)
{
    struct auditing a = {.out = out};
    const struct gn_lmdb_visitor visitor = {
        .on_table = audit_table, .on_row = audit_row, .on_damage = note_damage, .header = header, .data = &a};
    *out = (struct gn_space_audit){.header = header};
    const enum gn_err err = gn_lmdb_check_visit(alloc, fd, &visitor);
    if (err || a.tables_seen != (2U << GN_SPACE_TABLES) - 1U)
        return err ? err : GN_E_CORRUPT;
    /* The counters have no checksums, but must agree with each other and with the entries. */
    raise_to(&a.last_skipped, out->last_change);
    const bool is_counter_valid = a.counter - a.last_skipped < RUN_MAX;
    raise_to(&out->last_change, is_counter_valid ? a.counter : 0);
    out->is_inconsistent |= a.indexes != 0 || a.counts != 0 || !is_counter_valid || a.horizon > a.counter;
    out->has_damage[GN_SPACE_SYSTEM] |= out->format == 0;
    out->names_differ = a.names != 0;
    out->mirror_differs = a.mirror != 0;
    return out->format > GN_SPACE_FORMAT_LARGE ? GN_E_VERSION : GN_OK;
}

static bool is_later_commit(const struct gn_space_audit *a, const struct gn_space_audit *b)
{
    if (a->last_change != b->last_change)
        return a->last_change > b->last_change;
    return a->log.generation != b->log.generation ? a->log.generation > b->log.generation
                                                  : a->log.number > b->log.number;
}

enum gn_err gn_lmdb_audit_file(struct gn_space_audit *out, const struct gn_alloc *alloc, int fd)
{
    struct gn_space_audit second;
    enum gn_err err = audit_commit(out, alloc, fd, GN_LMDB_HEADER_NEWER);
    if (err != GN_E_CORRUPT)
        return err;
    err = audit_commit(out, alloc, fd, GN_LMDB_HEADER_FIRST);
    if (err && err != GN_E_CORRUPT)
        return err;
    const enum gn_err second_err = audit_commit(&second, alloc, fd, GN_LMDB_HEADER_SECOND);
    if (!second_err && (err || is_later_commit(&second, out)))
        *out = second;
    return second_err == GN_E_CORRUPT ? err : second_err;
}
