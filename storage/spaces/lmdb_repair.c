/* storage/spaces/lmdb_repair.c - copies the intact rows of a store to a new database, and derives the other rows. */
#include "storage/spaces/lmdb_repair.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/check.h"
#include "base/os_file.h"
#include "storage/spaces/lmdb_audit.h"
#include "storage/spaces/lmdb_aux.h"
#include "storage/spaces/space_row.h"
#include "storage/store/lmdb_format.h"

#define DATABASE "data.mdb"
#define DAMAGED_DATABASE "damaged.mdb"
#define WORK_FOLDER "repair"
#define BATCH_ROWS 256U /* This many rows of any size fit into one batch. */
/* The search for changed bits hashes at most this many bytes in one repair, which takes a few seconds. */
#define SEARCH_BYTES_MAX (UINT64_C(1) << 32U)

struct repair {
    const struct gn_alloc *alloc;
    const char *folder;
    int fd; /* The old database. */
    struct gn_space_audit audit;
    struct gn_space_log log; /* The old log. */
    bool has_log_gap, has_loss, has_unreadable_metadata;
    bool is_replaced;          /* True if the new database has taken the place of the old one. */
    struct gn_space_store *to; /* The store that is being written, and its tables. */
    struct gn_space_tables *tables;
    enum gn_space_table table; /* The old table that is being read. */
    enum gn_err err;           /* The error that has stopped the reading. */
    uint64_t rows, searched_bytes;
    uint8_t key[GN_SPACE_ROW_KEY_MAX + 1U], *value; /* The copy of a row. start_rows allocates `value`. */
};

static const char *path_of(const struct repair *r, char out[PATH_MAX], const char *name)
{
    (void)snprintf(out, PATH_MAX, "%s/%s", r->folder, name);
    return out;
}

/* ---- Rows of the store that is being written ---- */

static MDB_val slice_val(struct gn_slice bytes)
{
    return gn_lmdb_env_val(bytes.data, bytes.len);
}

static struct gn_slice skip_bytes(struct gn_slice bytes, size_t len)
{
    return gn_slice_of(bytes.data + len, bytes.len - len);
}

static enum gn_err put_row(struct repair *r, enum gn_space_table table, struct gn_slice key, struct gn_slice value)
{
    const int rc = gn_lmdb_tables_put(r->tables, table, slice_val(key), slice_val(value));
    return gn_lmdb_env_error(&r->tables->env, rc, "writing");
}

static enum gn_err drop_row(struct repair *r, enum gn_space_table table, struct gn_slice key)
{
    const int rc = gn_lmdb_tables_delete(r->tables, table, slice_val(key));
    return rc == MDB_NOTFOUND ? GN_OK : gn_lmdb_env_error(&r->tables->env, rc, "writing");
}

static bool has_row(struct repair *r, enum gn_space_table table, struct gn_slice key)
{
    MDB_val value;
    return gn_lmdb_tables_get(r->tables, r->tables->env.write, table, slice_val(key), &value) == 0;
}

/* Counts a row, and starts another batch if the open one is full. */
static enum gn_err count_row(struct repair *r)
{
    if (++r->rows % BATCH_ROWS != 0)
        return GN_OK;
    const enum gn_err err = gn_lmdb_space_commit(r->to);
    return err ? err : gn_lmdb_space_begin(r->to, false);
}

/* Opens the first batch of r->to. The buffer is large, and the audit of an intact store does not need it. */
static enum gn_err start_rows(struct repair *r)
{
    if (!r->value)
        r->value = gn_alloc_resize(r->alloc, NULL, GN_SPACE_VALUE_MAX);
    return r->value ? gn_lmdb_space_begin(r->to, false) : GN_E_NO_MEMORY;
}

typedef enum gn_err (*row_fn)(struct repair *r, struct gn_slice key, struct gn_slice value);

/* Passes a copy of each row to `visit`, which may write. Unless `first` is 0, the keys must start with that byte. */
static enum gn_err each_row(struct repair *r, enum gn_space_table table, uint8_t first, row_fn visit)
{
    enum gn_err err = GN_OK;
    r->key[0] = first;
    for (size_t len = 1; !err;) {
        MDB_val key = gn_lmdb_env_val(r->key, len), value;
        const int rc = gn_lmdb_tables_seek(r->tables, r->tables->env.write, table, &key, &value);
        if (rc == MDB_NOTFOUND || (rc == 0 && first != 0 && *(const uint8_t *)key.mv_data != first))
            break;
        if (rc || key.mv_size >= sizeof r->key || value.mv_size > GN_SPACE_VALUE_MAX)
            return gn_lmdb_env_error(&r->tables->env, rc ? rc : MDB_BAD_VALSIZE, "reading");
        len = key.mv_size;
        memmove(r->key, key.mv_data, len);
        memcpy(r->value, value.mv_data, value.mv_size);
        err = visit(r, gn_slice_of(r->key, len), gn_slice_of(r->value, value.mv_size));
        r->key[len++] = 0; /* This is the smallest greater key. */
        if (!err)
            err = count_row(r);
    }
    return err;
}

static bool has_space(struct repair *r, uint32_t space)
{
    uint32_t found = 0;
    return gn_lmdb_space_number(r->to, &found, space - 1U) == GN_OK && found == space;
}

static enum gn_err mark_loss(struct repair *r, uint32_t space)
{
    r->has_loss = true;
    return gn_lmdb_space_set_info(r->to, space, GN_SPACE_INFO_DAMAGED, gn_slice_str("1"));
}

static enum gn_err mark_rewind(struct repair *r, uint32_t space)
{
    struct gn_slice mark;
    r->has_loss = true;
    if (gn_lmdb_space_info(r->to, &mark, space, GN_SPACE_INFO_DAMAGED) == GN_OK && mark.len > 0)
        return GN_OK;
    return gn_lmdb_space_set_info(r->to, space, GN_SPACE_INFO_DAMAGED, gn_slice_str(GN_SPACE_DAMAGE_REWOUND));
}

/* ---- Copying the intact rows ---- */

static enum gn_err convert_format_1(struct repair *r, uint32_t space, const struct gn_space_entry *e)
{
    uint8_t key[12];
    gn_store_u32(key, space);
    gn_store_u64(key + 4, e->change);
    const struct gn_slice row = gn_slice_of(r->value, gn_space_row_encode(r->value, e, false));
    const int rc = gn_lmdb_tables_put_checked(r->tables, GN_SPACE_CHANGES, gn_lmdb_env_val(key, sizeof key), row);
    return gn_lmdb_env_error(&r->tables->env, rc, "writing");
}

static enum gn_err copy_row(struct repair *r, enum gn_space_table table, struct gn_slice key, struct gn_slice value)
{
    const struct gn_space_checked_row row = gn_lmdb_audit_row(table, key, value);
    if (row.kind == GN_SPACE_ROW_ENTRY && row.entry.change > r->audit.last_change)
        r->audit.last_change = row.entry.change;
    if (row.kind == GN_SPACE_ROW_ENTRY && table == GN_SPACE_ENTRIES)
        return convert_format_1(r, gn_load_u32(key.data), &row.entry);
    if (row.kind == GN_SPACE_ROW_METADATA && table == GN_SPACE_SYSTEM) {
        const bool is_needed = r->audit.has_damage[GN_SPACE_INFO] && !has_row(r, GN_SPACE_INFO, skip_bytes(key, 1));
        return is_needed ? put_row(r, GN_SPACE_INFO, skip_bytes(key, 1), value) : GN_OK;
    }
    /* The index by key hash is copied, because it shows which spaces have lost entries. */
    const bool is_copied = row.kind == GN_SPACE_ROW_ENTRY || row.kind == GN_SPACE_ROW_METADATA ||
                           row.kind == GN_SPACE_ROW_RECORD ||
                           (row.kind == GN_SPACE_ROW_INDEX && table == GN_SPACE_ENTRIES);
    return is_copied ? put_row(r, table, key, value) : GN_OK;
}

/* If inverting one bit makes the row's checksum valid, points `*key` and `*value` to a corrected copy. */
static void correct_bit(struct repair *r, struct gn_slice *key, struct gn_slice *value)
{
    const size_t len = key->len + value->len;
    const uint64_t cost = (uint64_t)len * len * CHAR_BIT;
    if (len > GN_SPACE_VALUE_MAX || cost > SEARCH_BYTES_MAX - r->searched_bytes)
        return;
    r->searched_bytes += cost;
    const struct gn_slice new_key = gn_slice_of(memcpy(r->value, key->data, key->len), key->len);
    const struct gn_slice new_value = gn_slice_of(memcpy(r->value + key->len, value->data, value->len), value->len);
    for (size_t bit = 0; bit < len * CHAR_BIT; bit++) {
        const uint8_t mask = (uint8_t)(1U << bit % CHAR_BIT);
        struct gn_slice data;
        r->value[bit / CHAR_BIT] ^= mask;
        if (gn_lmdb_format_unwrap(&data, new_key, new_value) == GN_OK) {
            *key = new_key;
            *value = new_value;
            return;
        }
        r->value[bit / CHAR_BIT] ^= mask;
    }
}

static bool on_old_table(void *data, struct gn_slice name)
{
    struct repair *r = data;
    r->table = gn_lmdb_tables_find(name);
    return true;
}

static bool on_old_row(void *data, struct gn_slice key, struct gn_slice value)
{
    struct repair *r = data;
    if ((r->table == GN_SPACE_CHANGES || r->table == GN_SPACE_SYSTEM) && r->audit.has_damage[r->table] &&
        gn_lmdb_audit_row(r->table, key, value).kind == GN_SPACE_ROW_DAMAGED)
        correct_bit(r, &key, &value);
    /* The table of an orphaned page is unknown. A wrong guess fails the check of the row. */
    const enum gn_space_table guess = key.data[0] == 0 ? GN_SPACE_CHANGES : GN_SPACE_SYSTEM;
    r->err = copy_row(r, r->table == GN_SPACE_TABLES ? guess : r->table, key, value);
    if (!r->err)
        r->err = count_row(r);
    return r->err == GN_OK;
}

static void on_old_damage(void *data, bool loses_rows)
{
    struct repair *r = data;
    r->has_unreadable_metadata |= loses_rows && (r->table == GN_SPACE_INFO || r->table == GN_SPACE_SYSTEM);
    r->audit.has_damage[r->table] = true;
}

static bool are_tables_damaged(const struct gn_space_audit *a)
{
    return a->is_inconsistent || memchr(a->has_damage, true, GN_SPACE_TABLES) != NULL;
}

static enum gn_err copy_database_rows(struct repair *r)
{
    /* If the tables agree with each other, a page that is also listed as free shows damage of that list. */
    const struct gn_lmdb_visitor visitor = {.on_table = on_old_table,
                                            .on_row = on_old_row,
                                            .on_damage = on_old_damage,
                                            .finds_orphans = are_tables_damaged(&r->audit) || r->audit.mirror_differs,
                                            .header = r->audit.header,
                                            .data = r};
    const enum gn_err err = gn_lmdb_check_visit(r->alloc, r->fd, &visitor);
    return r->err ? r->err : err;
}

static enum gn_err copy_operation(struct repair *r, const struct gn_wal_operation *op)
{
    if (op->table >= GN_SPACE_SUMS)
        return GN_OK;
    const enum gn_space_table table = (enum gn_space_table)op->table;
    const enum gn_err err =
        op->action == GN_WAL_PUT ? copy_row(r, table, op->key, op->value) : drop_row(r, table, op->key);
    return err ? err : count_row(r);
}

static enum gn_err copy_log_rows(struct repair *r)
{
    struct gn_reader records, operations;
    struct gn_wal_operation op;
    enum gn_err err = GN_OK;
    gn_reader_init(&records, gn_space_log_durable(&r->log));
    while (!err && gn_reader_left(&records) > 0) {
        gn_reader_init(&operations, gn_wal_record_take(&records));
        while (!err && gn_reader_left(&operations) > 0)
            err = gn_wal_record_read_operation(&op, &operations) ? GN_E_CORRUPT : copy_operation(r, &op);
    }
    return err;
}

/* ---- Deriving the other rows ---- */

static enum gn_err index_entry_row(struct repair *r, struct gn_slice key, struct gn_slice value)
{
    const uint32_t space = gn_load_u32(key.data) & ~GN_SPACE_REMOVALS;
    enum gn_err err = gn_lmdb_space_reindex(r->to, key, value);
    const bool lacks_head = err == GN_E_CORRUPT;
    if (lacks_head)
        err = drop_row(r, GN_SPACE_CHANGES, key);
    /* A new space would reuse the number of a space without any metadata, and would inherit its entries. */
    return !err && (lacks_head || !has_space(r, space)) ? mark_loss(r, space) : err;
}

/* Removes a row of the index by key hash that leads to no entry. If the change number exists, only the row was wrong.
 */
static enum gn_err check_place_row(struct repair *r, struct gn_slice key, struct gn_slice value)
{
    const uint32_t space = gn_load_u32(key.data);
    struct gn_space_entry e;
    uint8_t change[12];
    enum gn_err err = gn_lmdb_space_get(r->to, &e, space, key.data + 4);
    if (err != GN_E_CORRUPT)
        return err;
    memcpy(change, key.data, 4);
    memcpy(change + 4, value.data, 8);
    const bool is_lost = has_space(r, space) && !has_row(r, GN_SPACE_CHANGES, gn_slice_of(change, sizeof change));
    err = drop_row(r, GN_SPACE_ENTRIES, key);
    return !err && is_lost ? mark_loss(r, space) : err;
}

static enum gn_err index_record_row(struct repair *r, struct gn_slice key, struct gn_slice value)
{
    uint8_t due[GN_SPACE_ROW_KEY_MAX];
    const size_t len = gn_lmdb_aux_index_key(due, key, gn_lmdb_audit_row(GN_SPACE_SYSTEM, key, value).data);
    return len > 0 ? put_row(r, GN_SPACE_SYSTEM, gn_slice_of(due, len), gn_slice_str("")) : GN_OK;
}

static bool may_lack_commits(const struct repair *r)
{
    return r->has_log_gap || r->log.loaded.has_torn_end || r->audit.header != GN_LMDB_HEADER_NEWER;
}

/* Returns true if any space may have lost rows, apart from those at the end of the log. */
static bool has_unknown_loss(const struct repair *r)
{
    const bool *has_damage = r->audit.has_damage;
    return r->log.loaded.has_gap || r->audit.header != GN_LMDB_HEADER_NEWER || has_damage[GN_SPACE_SYSTEM] ||
           (has_damage[GN_SPACE_INFO] && (r->audit.is_inconsistent || !r->audit.has_mirror)) ||
           (has_damage[GN_SPACE_ENTRIES] && (has_damage[GN_SPACE_CHANGES] || r->audit.has_format_1));
}

/* Returns true if a space may have lost all of its rows. `has_spaces` says whether any space has survived. */
static bool may_lack_spaces(const struct repair *r, bool has_spaces)
{
    const bool *has_damage = r->audit.has_damage;
    const bool are_both_copies_damaged =
        has_damage[GN_SPACE_INFO] && (has_damage[GN_SPACE_SYSTEM] || !r->audit.has_mirror);
    return (r->has_unreadable_metadata && are_both_copies_damaged) ||
           (r->audit.header != GN_LMDB_HEADER_NEWER && !has_spaces);
}

/* A watcher may hold the change number of a lost log record, so more numbers are skipped than a log can contain. */
static enum gn_err derive_rows(struct repair *r)
{
    const uint64_t lost_changes = may_lack_commits(r) || has_unknown_loss(r) ? UINT64_C(1) << 22U : 0;
    enum gn_err err = each_row(r, GN_SPACE_CHANGES, 0, index_entry_row);
    if (!err)
        err = each_row(r, GN_SPACE_ENTRIES, 0, check_place_row);
    if (!err)
        err = each_row(r, GN_SPACE_SYSTEM, GN_SPACE_AUX_RECORD, index_record_row);
    if (!err)
        err = gn_lmdb_space_skip(r->to, r->audit.last_change + lost_changes);
    uint32_t space = 0;
    while (!err && gn_lmdb_space_number(r->to, &space, space) == GN_OK) {
        err = gn_lmdb_space_forget(r->to, space);
        if (!err && has_unknown_loss(r))
            err = mark_loss(r, space);
        else if (!err && may_lack_commits(r))
            err = mark_rewind(r, space);
    }
    return !err && may_lack_spaces(r, space > 0) ? mark_loss(r, space + 1U) : err;
}

/* ---- Files ---- */

static enum gn_err write_new_database(struct repair *r)
{
    char path[PATH_MAX], why[GN_LMDB_STORE_WHY_MAX];
    /* The rows were already acknowledged, so the store's size limit does not apply. */
    const struct gn_lmdb_store_options options = {
        .path = path_of(r, path, WORK_FOLDER), .limit_bytes = UINT64_C(1) << 46U, .no_sync = true};
    enum gn_err err = gn_lmdb_space_open(&r->to, why, r->alloc, &options);
    if (err)
        return err;
    r->tables = gn_lmdb_space_tables(r->to);
    err = start_rows(r);
    if (!err)
        err = copy_database_rows(r);
    if (!err)
        err = copy_log_rows(r);
    if (!err)
        err = derive_rows(r);
    gn_lmdb_tables_require(r->tables, r->audit.format == GN_SPACE_FORMAT_LARGE ? r->audit.format : GN_SPACE_FORMAT);
    if (!err)
        err = gn_lmdb_space_commit(r->to);
    if (!err)
        err = gn_lmdb_space_checkpoint(r->to, false);
    if (!err && fdatasync(r->tables->env.error_fd) != 0)
        err = gn_err_from_errno(errno);
    r->audit.last_change = gn_lmdb_space_last_change(r->to);
    gn_lmdb_space_close(r->to);
    return err;
}

static void remove_work_folder(const struct repair *r)
{
    char path[PATH_MAX];
    (void)unlink(path_of(r, path, WORK_FOLDER "/" GN_SPACE_LOG_FILE));
    (void)unlink(path_of(r, path, WORK_FOLDER "/" DATABASE));
    (void)rmdir(path_of(r, path, WORK_FOLDER));
}

/* A file system without hard links gets an empty file instead of a copy. */
static void set_aside(const struct repair *r, const char *name, const char *copy)
{
    char from[PATH_MAX], to[PATH_MAX];
    (void)unlink(path_of(r, to, copy));
    if (link(path_of(r, from, name), to) == 0 || errno == ENOENT)
        return;
    const int fd = open(to, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    if (fd >= 0)
        (void)close(fd);
}

static enum gn_err replace_database(struct repair *r)
{
    char from[PATH_MAX], to[PATH_MAX];
    if (r->has_loss) {
        set_aside(r, DATABASE, DAMAGED_DATABASE);
        set_aside(r, GN_SPACE_LOG_FILE, "damaged.log");
    }
    if (rename(path_of(r, from, WORK_FOLDER "/" DATABASE), path_of(r, to, DATABASE)) != 0)
        return gn_err_from_errno(errno);
    r->is_replaced = true;
    const enum gn_err err = gn_os_file_sync_dir(r->folder);
    if (!err)
        gn_space_log_remove(&r->log);
    return err;
}

static enum gn_err rebuild(struct repair *r)
{
    remove_work_folder(r);
    enum gn_err err = write_new_database(r);
    if (!err)
        err = replace_database(r);
    remove_work_folder(r);
    return err;
}

static void describe_failure(char why[GN_LMDB_STORE_WHY_MAX], const char *folder, enum gn_err err)
{
    (void)snprintf(why, GN_LMDB_STORE_WHY_MAX, "%.120s is damaged, and writing a repaired copy failed: %s", folder,
                   gn_err_text(err));
}

/* Audits the database and reads the log. The caller must call end_repair, also after an error. */
static enum gn_err begin_repair(struct repair **out, const struct gn_alloc *alloc, const char *folder)
{
    char path[PATH_MAX];
    struct repair *r = *out = gn_alloc_zeroed(alloc, 1, sizeof *r);
    if (!r)
        return GN_E_NO_MEMORY;
    r->alloc = alloc;
    r->folder = folder;
    gn_space_log_init(&r->log, alloc, folder, true);
    r->fd = open(path_of(r, path, DATABASE), O_RDONLY | O_CLOEXEC);
    const enum gn_err err = r->fd < 0 ? gn_err_from_errno(errno) : gn_lmdb_audit_file(&r->audit, alloc, r->fd);
    if (err || r->audit.log.generation == 0)
        return err;
    const int rc = gn_space_log_load(&r->log, r->audit.log, r->audit.format >= GN_SPACE_FORMAT_LOG);
    r->has_log_gap = rc == ENOENT || rc == EBADMSG;
    return rc == 0 || r->has_log_gap ? GN_OK : gn_err_from_errno(rc);
}

static void end_repair(struct repair *r)
{
    if (!r)
        return;
    if (r->fd >= 0)
        (void)close(r->fd);
    gn_space_log_fini(&r->log);
    gn_alloc_free(r->alloc, r->value);
    gn_alloc_free(r->alloc, r);
}

enum gn_err gn_lmdb_repair_store(struct gn_space_store *s)
{
    struct gn_lmdb_env *env = &gn_lmdb_space_tables(s)->env;
    struct repair *r = NULL;
    GN_CHECK(!gn_lmdb_space_in_batch(s));
    (void)!gn_lmdb_tables_join(gn_lmdb_space_tables(s)); /* After an error, the log still has the records. */
    env->is_damaged = true;
    enum gn_err err = begin_repair(&r, env->alloc, env->path);
    if (!err) {
        r->audit.last_change = gn_lmdb_space_last_change(s);
        err = rebuild(r);
    }
    const enum gn_err reopened = r && r->is_replaced ? gn_lmdb_space_reopen(s, r->audit.last_change) : GN_OK;
    if (err)
        describe_failure(env->why, env->path, err);
    end_repair(r);
    return err ? err : reopened;
}

bool gn_lmdb_repair_has_copy(struct gn_space_store *s)
{
    char path[PATH_MAX];
    (void)snprintf(path, sizeof path, "%s/" DAMAGED_DATABASE, gn_lmdb_space_tables(s)->env.path);
    return access(path, F_OK) == 0;
}

/* ---- Opening ---- */

static bool read_first_key(void *data, const struct gn_space_entry *e)
{
    *(struct gn_slice *)data = e->key;
    return false;
}

/* Returns GN_E_CORRUPT if a listing would omit the name of the entry that a row of GN_SPACE_ENTRIES leads to. */
static enum gn_err check_name(struct repair *r, struct gn_slice key, struct gn_slice value)
{
    struct gn_space_entry e;
    struct gn_slice listed = {0};
    (void)value;
    enum gn_err err = gn_lmdb_space_get(r->to, &e, gn_load_u32(key.data), key.data + 4);
    if (!err)
        err = gn_lmdb_space_list(r->to, gn_load_u32(key.data), e.key, listed, read_first_key, &listed);
    return err || gn_slice_eq(listed, e.key) ? err : GN_E_CORRUPT;
}

static enum gn_err drop_mirror_row(struct repair *r, struct gn_slice key, struct gn_slice value)
{
    (void)value;
    return drop_row(r, GN_SPACE_SYSTEM, key);
}

static enum gn_err rewrite_info_row(struct repair *r, struct gn_slice key, struct gn_slice value)
{
    return put_row(r, GN_SPACE_INFO, key, value);
}

/* Examines the differences that need not be damage, and updates the mirror rows. */
static enum gn_err settle_differences(struct repair *r, struct gn_space_store *s)
{
    r->to = s;
    r->tables = gn_lmdb_space_tables(s);
    enum gn_err err = start_rows(r);
    if (!err && r->audit.names_differ)
        err = each_row(r, GN_SPACE_ENTRIES, 0, check_name);
    if (!err && r->audit.mirror_differs)
        err = each_row(r, GN_SPACE_SYSTEM, GN_SPACE_MIRROR, drop_mirror_row);
    if (!err && r->audit.mirror_differs)
        err = each_row(r, GN_SPACE_INFO, 0, rewrite_info_row);
    if (!err)
        err = gn_lmdb_space_commit(s);
    gn_lmdb_space_rollback(s);
    return err;
}

enum gn_err gn_lmdb_repair_open(struct gn_space_store **out, bool *repaired, char why[GN_LMDB_STORE_WHY_MAX],
                                const struct gn_alloc *alloc, const struct gn_lmdb_store_options *options)
{
    struct repair *r = NULL;
    /* If the audit fails, gn_lmdb_space_open creates the missing store or explains the error. */
    const bool is_audited = begin_repair(&r, alloc, options->path) == GN_OK;
    const bool is_damaged = is_audited && (r->has_log_gap || r->audit.header != GN_LMDB_HEADER_NEWER ||
                                           are_tables_damaged(&r->audit) || r->audit.has_damage[GN_SPACE_TABLES]);
    const enum gn_err failure = is_damaged ? rebuild(r) : GN_OK;
    const enum gn_err err = gn_lmdb_space_open(out, why, alloc, options);
    *repaired = is_damaged && !failure;
    if (failure && err)
        describe_failure(why, options->path, failure);
    else if (failure)
        gn_lmdb_space_tables(*out)->env.is_damaged = true;
    /* After any other error, such as a full disk, the next start examines the differences again. */
    if (!err && is_audited && !is_damaged && (r->audit.names_differ || r->audit.mirror_differs) &&
        settle_differences(r, *out) == GN_E_CORRUPT)
        *repaired = gn_lmdb_repair_store(*out) == GN_OK;
    end_repair(r);
    return err && failure ? failure : err;
}
