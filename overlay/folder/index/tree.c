/* overlay/folder/index/tree.c - the folder's directory as a whole: its marker, its properties, and durable commits. */
#include "overlay/folder/index/tree.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/hex.h"
#include "overlay/folder/index/history.h"
#include "overlay/folder/mode.h"
#include "overlay/folder/path.h"

/* The marker has three lines: a title, the folder's id, and the epoch and generation in hexadecimal. Its length is
 * fixed and below one sector, so overwriting it in place is atomic. */
#define SETBACK_MIN_S 10 /* A slow step can look like a smaller setback of the clock. */
#define SETBACK_LASTS GN_MINUTES(60)
#define MARKER_TITLE "ghostnet folder 1\n"
#define MARKER_NUMBERS (sizeof MARKER_TITLE - 1U + GN_ID_TEXT_LEN + 1U)
#define MARKER_LEN (MARKER_NUMBERS + 33U)

void gn_folder_tree_init(struct gn_folder_tree *t, struct gn_folder_store *store, const struct gn_folder_disk *disk,
                         const struct gn_id *folder)
{
    *t = (struct gn_folder_tree){.disk = *disk, .store = store, .folder = *folder};
    gn_map_init(&t->listed, store->alloc, sizeof(struct gn_folder_path_id), sizeof(bool), 0);
}

void gn_folder_tree_fini(struct gn_folder_tree *t)
{
    gn_map_fini(&t->listed);
    gn_buffer_fini(&t->touched, t->store->alloc);
}

/* ---- The marker ---- */

static void format_marker(const struct gn_folder_tree *t, char out[MARKER_LEN + 1U])
{
    char id[GN_ID_TEXT_LEN + 1], hex[33];
    uint8_t numbers[16];
    gn_store_u64(numbers, t->store->meta.epoch);
    gn_store_u64(numbers + 8, t->store->meta.generation);
    gn_hex_encode(hex, sizeof hex, numbers, sizeof numbers);
    gn_id_print(id, &t->folder);
    (void)snprintf(out, MARKER_LEN + 1U, MARKER_TITLE "%s\n%s\n", id, hex);
}

static enum gn_err write_marker(struct gn_folder_tree *t)
{
    char text[MARKER_LEN + 1U];
    format_marker(t, text);
    gn_folder_tree_touch(t, gn_slice_str(GN_FOLDER_MARKER));
    return t->disk.write(t->disk.ctx, GN_FOLDER_MARKER, gn_slice_str(text));
}

static bool report_missing(struct gn_folder_tree *t, const char *reason, enum gn_err err)
{
    t->missing = reason;
    t->missing_error = err;
    return false;
}

void gn_folder_tree_read_clock(struct gn_folder_tree *t)
{
    const int64_t wall_s = t->disk.clock_ns(t->disk.ctx) / 1000000000;
    t->store->wall_s = wall_s < 1 ? 1U : wall_s > UINT32_MAX ? UINT32_MAX : (uint32_t)wall_s;
}

static bool attach(struct gn_folder_tree *t)
{
    const enum gn_err err = t->disk.attach(t->disk.ctx, &t->granularity_ns);
    t->granularity_ns = t->granularity_ns > 0 ? t->granularity_ns : 1;
    gn_folder_tree_read_clock(t);
    t->missing = NULL;
    return err == GN_OK || report_missing(t, "the folder's directory cannot be opened", err);
}

static bool check_marker(struct gn_folder_tree *t)
{
    struct gn_folder_meta *meta = &t->store->meta;
    char expected[MARKER_LEN + 1U], text[MARKER_LEN];
    uint8_t numbers[16];
    size_t len = 0;
    if (!attach(t))
        return false;
    const enum gn_err err = t->disk.read(t->disk.ctx, GN_FOLDER_MARKER, (uint8_t *)text, sizeof text, &len);
    if (err != GN_OK)
        return report_missing(t, "the marker " GN_FOLDER_MARKER " cannot be read, so the disk may not be mounted", err);
    format_marker(t, expected);
    /* The epoch identifies the directory, because a takeover changes the folder's id. A database that has lost its
     * epoch accepts any marker of this folder. */
    const bool has_id = len == MARKER_LEN && memcmp(text, expected, MARKER_NUMBERS) == 0;
    const bool has_epoch = len == MARKER_LEN && memcmp(text + MARKER_NUMBERS, expected + MARKER_NUMBERS, 16) == 0;
    if (!(meta->epoch != 0 ? has_epoch : has_id) ||
        gn_hex_decode(numbers, sizeof numbers, &len, text + MARKER_NUMBERS, 32) != GN_OK)
        return report_missing(t, "the marker " GN_FOLDER_MARKER " belongs to another folder or another copy", GN_OK);
    const uint64_t generation = gn_load_u64(numbers + 8);
    if (generation < meta->generation)
        return report_missing(t, "the directory is older than the database, as after a restore from a backup", GN_OK);
    /* A crash just before a commit leaves the marker one step ahead. */
    if (generation - meta->generation > 1U) {
        t->newer = true;
        meta->joining = 1;
    }
    if (meta->rebuild && generation > meta->generation) /* The repair has lost the last commit. */
        meta->has_lost_paths = 1;
    if (generation > meta->generation) /* The interrupted commit may not have synced the marker. */
        gn_folder_tree_touch(t, gn_slice_str(GN_FOLDER_MARKER));
    meta->epoch = gn_load_u64(numbers);
    meta->generation = generation;
    if (!has_id) /* After a failure, the next step tries again. */
        (void)write_marker(t);
    return true;
}

static enum gn_err ensure_dir(struct gn_folder_tree *t, const char *path)
{
    struct gn_folder_stat st;
    enum gn_err err = gn_folder_tree_stat(t, path, &st);
    if (err != GN_OK || st.kind != GN_FOLDER_ABSENT)
        return err;
    err = t->disk.make_dir(t->disk.ctx, path, GN_FOLDER_MODE_PRIVATE);
    gn_folder_tree_touch_parent(t, path);
    return err;
}

static void ensure_file(struct gn_folder_tree *t, const char *path, const char *text)
{
    struct gn_folder_stat st;
    if (gn_folder_tree_stat(t, path, &st) == GN_OK && st.size == 0)
        (void)t->disk.write(t->disk.ctx, path, gn_slice_str(text));
}

void gn_folder_tree_guard_trash(struct gn_folder_tree *t)
{
    (void)ensure_dir(t, GN_FOLDER_TRASH_DIR "/.git");
    (void)ensure_dir(t, GN_FOLDER_TRASH_DIR "/.git/objects");
    (void)ensure_dir(t, GN_FOLDER_TRASH_DIR "/.git/refs");
    ensure_file(t, GN_FOLDER_TRASH_DIR "/.git/HEAD", "ref: refs/heads/trash\n");
}

static void detect_setback(struct gn_folder_tree *t)
{
    struct gn_folder_store *s = t->store;
    const int64_t now_s = (int64_t)(t->now / GN_SECONDS(1)), offset_s = s->wall_s - now_s;
    const int64_t checked_s = (int64_t)(gn_time_sub(t->setback_until, SETBACK_LASTS) / GN_SECONDS(1));
    /* The previous run has stored a reading of the clock. Many machines start with a slow clock, so a setback since
     * that reading enters the history only when it has lasted. */
    if (t->setback_until == 0)
        t->clock_offset_s =
            (int64_t)gn_time_max(gn_time_max(s->meta.trash_wall, s->meta.watched_until), s->meta.history_from) - now_s;
    else if ((s->setback_s == 0 || t->now >= t->setback_until) && t->clock_offset_s - offset_s >= SETBACK_MIN_S)
        gn_folder_history_start_setback(s, (uint64_t)(checked_s + t->clock_offset_s),
                                        checked_s + offset_s > 0 ? (uint64_t)(checked_s + offset_s) : 0);
    if (s->setback_s == 0)
        t->setback_until = t->now + SETBACK_LASTS;
    if (t->clock_offset_s - offset_s < SETBACK_MIN_S || t->now >= t->setback_until) {
        gn_folder_history_end_setback(s,
                                      offset_s > t->clock_offset_s + 1 ? (uint64_t)(offset_s - t->clock_offset_s) : 0);
        t->clock_offset_s = offset_s;
    }
    s->setback_s = (uint32_t)(t->clock_offset_s - offset_s);
}

bool gn_folder_tree_open(struct gn_folder_tree *t)
{
    t->bytes_read = 0;
    if (t->store->error != GN_OK || !check_marker(t))
        return false;
    detect_setback(t);
    gn_folder_history_begin(t->store);
    /* If these calls fail, the operations that need the directories report the error. */
    (void)ensure_dir(t, GN_FOLDER_TMP_DIR);
    (void)ensure_dir(t, GN_FOLDER_TRASH_DIR);
    return true;
}

bool gn_folder_tree_has_other_marker(struct gn_folder_tree *t)
{
    char own[MARKER_LEN + 1U], text[MARKER_LEN];
    size_t len = 0;
    format_marker(t, own);
    return attach(t) && t->disk.read(t->disk.ctx, GN_FOLDER_MARKER, (uint8_t *)text, sizeof text, &len) == GN_OK &&
           len == MARKER_LEN && memcmp(text, own, MARKER_NUMBERS) != 0;
}

bool gn_folder_tree_claim(struct gn_folder_tree *t, uint64_t epoch)
{
    GN_CHECK(epoch != 0);
    struct gn_folder_meta *meta = &t->store->meta;
    const uint64_t old_epoch = meta->epoch;
    if (t->store->error != GN_OK || !attach(t))
        return false;
    meta->epoch = epoch;
    enum gn_err err = ensure_dir(t, GN_FOLDER_OWN_DIR);
    if (err == GN_OK)
        err = write_marker(t);
    if (err != GN_OK) {
        meta->epoch = old_epoch;
        return report_missing(t, "the marker " GN_FOLDER_MARKER " cannot be written", err);
    }
    gn_folder_tree_touch_parent(t, GN_FOLDER_MARKER);
    meta->joining = 1;
    meta->history_from = 0;
    return true;
}

static bool is_refusal(enum gn_err err)
{
    return err == GN_E_PERMISSION || err == GN_E_UNSUPPORTED;
}

/* Clears `stores_attributes` and `stores_modes` unless the file reports the attributes that it is given. */
static enum gn_err probe_attributes(struct gn_folder_tree *t, const char *path, uint8_t mode)
{
    const int64_t mtime_ns = INT64_C(1000000000) * 1000000000;
    struct gn_folder_stat st;
    enum gn_err err = t->disk.set_attributes(t->disk.ctx, path, mode, mtime_ns);
    if (err == GN_OK || is_refusal(err))
        err = t->disk.stat(t->disk.ctx, path, &st);
    if (err == GN_OK && (st.mode | (~(unsigned)mode & GN_FOLDER_MODE_PRIVATE)) != (mode | GN_FOLDER_MODE_PRIVATE))
        t->stores_modes = false; /* The comparison allows for a umask that keeps every file private. */
    if (err == GN_OK && (!gn_folder_mode_fits(st.mode, mode) || st.mtime_ns != mtime_ns))
        t->stores_attributes = false;
    if (err == GN_OK && mode == 0)
        t->protects_all = gn_folder_mode_is_protected(st.mode);
    return err;
}

static bool probe_both_modes(struct gn_folder_tree *t, const char *path)
{
    t->stores_attributes = t->stores_modes = true;
    return probe_attributes(t, path, GN_FOLDER_MODE_EXEC | GN_FOLDER_MODE_PRIVATE) == GN_OK &&
           probe_attributes(t, path, 0) == GN_OK;
}

void gn_folder_tree_probe(struct gn_folder_tree *t)
{
    static const char composed[] = GN_FOLDER_TMP_DIR "/probe-\xc3\xa9";
    static const char decomposed[] = GN_FOLDER_TMP_DIR "/probe-e\xcc\x81";
    const struct gn_folder_disk *disk = &t->disk;
    struct gn_folder_stat st;
    ensure_file(t, GN_FOLDER_OWN_DIR "/.gitignore", "*\n"); /* Git must neither commit nor clean the engine's files. */
    t->folds_names = disk->stat(disk->ctx, GN_FOLDER_OWN_DIR "/ID", &st) != GN_E_NOT_FOUND;
    t->stores_attributes = t->stores_modes = true;
    t->lacks_exchange = t->probed = false;
    t->probed_at = t->now;
    if (disk->write(disk->ctx, composed, gn_slice_str("")) != GN_OK)
        return;
    t->folds_names = t->folds_names || disk->stat(disk->ctx, decomposed, &st) != GN_E_NOT_FOUND;
    t->probed = probe_both_modes(t, composed);
    if (t->probed && !t->stores_modes) /* One refusal may have been a passing fault. */
        t->probed = probe_both_modes(t, composed);
    (void)disk->remove_file(disk->ctx, composed);
}

/* ---- Commits ---- */

void gn_folder_tree_touch(struct gn_folder_tree *t, struct gn_slice path)
{
    gn_folder_store_append(t->store, &t->touched, path.data, path.len);
    gn_folder_store_append(t->store, &t->touched, "", 1);
    t->touched_len++;
}

void gn_folder_tree_touch_parent(struct gn_folder_tree *t, const char *path)
{
    gn_folder_tree_touch(t, gn_folder_path_parent(path));
}

static int compare_touched(const void *a, const void *b)
{
    return strcmp(*(const char *const *)a, *(const char *const *)b);
}

static enum gn_err sync_touched(struct gn_folder_tree *t)
{
    const char **paths = gn_alloc_zeroed(t->store->alloc, t->touched_len, sizeof *paths);
    if (!paths)
        return GN_E_NO_MEMORY;
    const char *path = (const char *)gn_buffer_slice(&t->touched).data;
    for (size_t i = 0; i < t->touched_len; i++, path += strlen(path) + 1U)
        paths[i] = path;
    qsort(paths, t->touched_len, sizeof *paths, compare_touched);
    size_t distinct = 1;
    for (size_t i = 1; i < t->touched_len; i++) {
        if (strcmp(paths[i], paths[distinct - 1U]) != 0)
            paths[distinct++] = paths[i];
    }
    const enum gn_err err = t->disk.sync(t->disk.ctx, paths, distinct);
    gn_alloc_free(t->store->alloc, paths);
    return err;
}

bool gn_folder_tree_commit(struct gn_folder_tree *t)
{
    struct gn_folder_store *s = t->store;
    const bool describes_disk = s->base_changed || t->touched_len > 0 ||
                                s->meta.entries[GN_FOLDER_T_MISSING] != s->committed.entries[GN_FOLDER_T_MISSING];
    if (s->error == GN_OK && describes_disk && !check_marker(t))
        gn_folder_store_fail(s, GN_E_UNREACHABLE);
    if (s->error == GN_OK && s->base_changed) {
        s->meta.generation++;
        gn_folder_store_fail(s, write_marker(t));
    }
    if (s->error == GN_OK && t->touched_len > 0)
        gn_folder_store_fail(s, sync_touched(t));
    gn_buffer_clear(&t->touched, s->alloc);
    t->touched_len = 0;
    gn_map_fini(&t->listed);
    return gn_folder_store_end(s);
}

/* ---- Examining paths ---- */

enum gn_err gn_folder_tree_stat(struct gn_folder_tree *t, const char *path, struct gn_folder_stat *out)
{
    const enum gn_err err = t->disk.stat(t->disk.ctx, path, out);
    if (err != GN_OK)
        *out = (struct gn_folder_stat){0};
    return err == GN_E_NOT_FOUND ? GN_OK : err;
}

struct listing {
    struct gn_folder_store *store;
    struct gn_buffer *names;
    size_t count;
};

static void collect_name(void *data, const char *name)
{
    struct listing *l = data;
    gn_folder_store_append(l->store, l->names, name, strlen(name) + 1U);
    l->count++;
}

enum gn_err gn_folder_tree_list(struct gn_folder_tree *t, const char *dir, struct gn_buffer *names, size_t *count)
{
    struct listing l = {.store = t->store, .names = names};
    enum gn_err err = t->disk.list(t->disk.ctx, dir, collect_name, &l);
    if (err == GN_OK)
        err = t->store->error;
    *count = err == GN_OK ? l.count : 0;
    return err;
}

/* Adds the entries of `dir` to `listed`. An entry's value is true once its own entries have been added. */
static enum gn_err remember_entries(struct gn_folder_tree *t, const char *dir)
{
    const struct gn_folder_path_id id = gn_folder_path_id(gn_slice_str(dir));
    const bool *done = gn_map_get(&t->listed, &id);
    if (done && *done)
        return GN_OK;
    struct gn_buffer names = {0};
    size_t count = 0;
    enum gn_err err = gn_folder_tree_list(t, dir, &names, &count);
    const char *name = (const char *)gn_buffer_slice(&names).data;
    const size_t mark = t->store->scratch_used;
    for (size_t i = 0; err == GN_OK && i < count; i++, name += strlen(name) + 1U) {
        const struct gn_folder_path_id entry =
            gn_folder_path_id(gn_slice_str(gn_folder_store_join(t->store, dir, gn_slice_str(name))));
        err = gn_map_set(&t->listed, &entry, &(bool){false});
        gn_folder_store_release(t->store, mark);
    }
    gn_buffer_fini(&names, t->store->alloc);
    return err == GN_OK ? gn_map_set(&t->listed, &id, &(bool){true}) : err;
}

enum gn_err gn_folder_tree_stat_exact(struct gn_folder_tree *t, const char *path, struct gn_folder_stat *out)
{
    enum gn_err err = gn_folder_tree_stat(t, path, out);
    for (size_t dir_len = 0; err == GN_OK && t->folds_names && out->kind != GN_FOLDER_ABSENT && path[dir_len];) {
        const size_t len = dir_len + 1U + strcspn(path + dir_len + 1U, "/");
        const struct gn_folder_path_id id = gn_folder_path_id(gn_slice_of(path, len));
        err = remember_entries(t, gn_folder_store_string(t->store, gn_slice_of(path, dir_len)));
        if (err == GN_OK && !gn_map_get(&t->listed, &id))
            *out = (struct gn_folder_stat){0};
        dir_len = len;
    }
    return err;
}

enum gn_err gn_folder_tree_hash(struct gn_folder_tree *t, const char *path, struct gn_folder_root *root,
                                struct gn_folder_stat *st)
{
    const enum gn_err err = t->disk.hash(t->disk.ctx, path, root, st);
    if (err == GN_E_CANCELLED)
        gn_folder_store_fail(t->store, err);
    t->bytes_read += err == GN_OK ? st->size : 0;
    return err;
}

enum gn_err gn_folder_tree_set_attributes(struct gn_folder_tree *t, const char *path, const char *like, uint8_t mode,
                                          int64_t mtime_ns)
{
    const enum gn_err err = like ? t->disk.inherit_attributes(t->disk.ctx, path, like, mode, mtime_ns)
                                 : t->disk.set_attributes(t->disk.ctx, path, mode, mtime_ns);
    return is_refusal(err) && !t->stores_modes ? GN_OK : err;
}

enum gn_err gn_folder_tree_rename(struct gn_folder_tree *t, const char *from, const char *to)
{
    const enum gn_err err = t->store->error != GN_OK ? t->store->error : t->disk.rename(t->disk.ctx, from, to);
    if (err == GN_OK) {
        gn_folder_tree_touch_parent(t, from);
        gn_folder_tree_touch_parent(t, to);
        gn_map_fini(&t->listed);
    }
    return err;
}

bool gn_folder_tree_is_recent(const struct gn_folder_tree *t, int64_t time_ns, int64_t at_least_ns)
{
    GN_CHECK(t->granularity_ns > 0);
    const int64_t now = t->disk.clock_ns(t->disk.ctx);
    const int64_t window = 2 * t->granularity_ns > at_least_ns ? 2 * t->granularity_ns : at_least_ns;
    const uint64_t distance = now > time_ns ? (uint64_t)now - (uint64_t)time_ns : (uint64_t)time_ns - (uint64_t)now;
    return distance <= (uint64_t)window;
}

bool gn_folder_stat_eq_moved(const struct gn_folder_stat *a, const struct gn_folder_stat *b)
{
    if (a->kind != b->kind || ((a->mode ^ b->mode) & ~GN_FOLDER_MODE_PROTECTED) != 0)
        return false;
    return a->kind == GN_FOLDER_ABSENT || a->kind == GN_FOLDER_DIR ||
           (a->inode == b->inode && a->size == b->size && a->mtime_ns == b->mtime_ns);
}

bool gn_folder_stat_eq(const struct gn_folder_stat *a, const struct gn_folder_stat *b)
{
    return gn_folder_stat_eq_moved(a, b) && (a->kind == GN_FOLDER_ABSENT || a->kind == GN_FOLDER_DIR ||
                                             (a->ctime_ns == b->ctime_ns && a->ctime_ns != GN_FOLDER_UNVERIFIED));
}
