/* overlay/folder/apply/wants.c - the content that the engine has requested, and the paths that wait for content or a
 * scan. */
#include "overlay/folder/apply/wants.h"

#include <string.h>

#include "base/check.h"
#include "base/hex.h"
#include "overlay/folder/index/problems.h"
#include "overlay/folder/path.h"

#define STAGED_MAX 65536U
#define KEEP_LITTER_NS (INT64_C(86400) * 1000000000) /* A failed transfer can resume within this time. */

enum want_state { OPEN, CANCELLED, ANSWERED, STAGED };

struct want {
    enum want_state state;
    enum gn_err result;
    uint64_t length;
    struct gn_id author;
};

/* A path that waits for a scan is stored with this root. */
static const struct gn_folder_root no_root = {{0}};

void gn_folder_wants_init(struct gn_folder_wants *w, const struct gn_folder_local *local,
                          const struct gn_folder_output *output)
{
    *w = (struct gn_folder_wants){.local = *local, .output = *output, .has_litter = true};
    gn_map_init(&w->wants, local->store->alloc, sizeof(struct gn_folder_root), sizeof(struct want), 0);
}

void gn_folder_wants_fini(struct gn_folder_wants *w)
{
    gn_map_fini(&w->wants);
}

static const char *staging_path(struct gn_folder_store *s, const struct gn_folder_root *root)
{
    char name[2U * sizeof root->b + 1U];
    gn_hex_encode(name, sizeof name, root->b, sizeof root->b);
    return gn_folder_store_join(s, GN_FOLDER_TMP_DIR, gn_slice_str(name));
}

const char *gn_folder_wants_staged(struct gn_folder_wants *w, const struct gn_folder_root *root)
{
    const struct want *want = gn_map_get(&w->wants, root);
    return want && want->state == STAGED ? staging_path(w->local.store, root) : NULL;
}

void gn_folder_wants_drop(struct gn_folder_wants *w, const struct gn_folder_root *root)
{
    const struct want *want = gn_map_get(&w->wants, root);
    if (want && want->state == STAGED)
        (void)gn_map_remove(&w->wants, root);
}

/* ---- Waiting paths ---- */

static struct gn_folder_key fetching_key(const struct gn_folder_root *root, const char *path)
{
    struct gn_folder_key key = gn_folder_key_root(GN_FOLDER_T_FETCHING, root);
    const struct gn_folder_path_id id = gn_folder_path_id(gn_slice_str(path));
    gn_folder_key_add(&key, &id, sizeof id);
    return key;
}

static void start_waiting(struct gn_folder_store *s, const char *path, const struct gn_folder_root *root)
{
    const struct gn_folder_key key = gn_folder_key_entry(GN_FOLDER_T_WAITING, path);
    struct gn_writer w = gn_folder_store_writer(s, sizeof *root + strlen(path) + 1U);
    gn_writer_bytes(&w, root, sizeof *root);
    gn_folder_string_write(&w, path);
    gn_folder_store_put(s, &key, gn_slice_of(w.data, w.len));
}

/* Decodes a value of GN_FOLDER_T_WAITING, and returns its path. */
static const char *decode_waiting(struct gn_folder_root *root, struct gn_slice value)
{
    struct gn_reader r;
    gn_reader_init(&r, value);
    gn_reader_copy(&r, root, sizeof *root);
    return gn_folder_string_read(&r);
}

void gn_folder_wants_await_scan(struct gn_folder_wants *w, const char *path)
{
    gn_folder_dirty_add(w->local.dirty, path, w->local.tree->now + GN_MS(10));
    start_waiting(w->local.store, path, &no_root);
}

void gn_folder_wants_stop_waiting(struct gn_folder_wants *w, const char *path)
{
    struct gn_folder_store *s = w->local.store;
    struct gn_folder_key key = gn_folder_key_entry(GN_FOLDER_T_WAITING, path);
    struct gn_folder_root root;
    struct gn_slice value;
    if (!gn_folder_store_get(s, &key, &value))
        return;
    (void)gn_folder_store_del(s, &key);
    (void)decode_waiting(&root, value);
    key = fetching_key(&root, path);
    if (gn_folder_store_del(s, &key))
        w->has_abandoned = w->has_litter = true;
}

void gn_folder_wants_requeue(struct gn_folder_wants *w, bool all)
{
    struct gn_folder_cursor c = gn_folder_store_cursor(w->local.store, gn_folder_key_table(GN_FOLDER_T_WAITING));
    while (gn_folder_store_next(w->local.store, &c)) {
        struct gn_folder_root root;
        const char *path = decode_waiting(&root, c.value);
        if (all || memcmp(&root, &no_root, sizeof root) == 0)
            gn_folder_index_review_path(w->local.index, path);
    }
}

/* ---- Requests ---- */

bool gn_folder_wants_request(struct gn_folder_wants *w, const struct gn_folder_row *row,
                             const struct gn_folder_record *version)
{
    GN_CHECK(version->content.kind == GN_FOLDER_FILE && version->content.length > 0);
    GN_CHECK(w->open <= GN_FOLDER_FETCHES_MAX && w->open <= gn_map_len(&w->wants));
    struct gn_folder_store *s = w->local.store;
    const struct gn_folder_root *root = &version->content.root;
    if (!gn_map_get(&w->wants, root)) {
        const struct gn_folder_actor *actor = gn_folder_actors_find(&w->local.index->actors, version->stamp.actor);
        const bool has_old = row->base.content.kind == GN_FOLDER_FILE && row->base.content.length > 0;
        const struct gn_folder_fetch fetch = {.root = *root,
                                              .length = version->content.length,
                                              .author = actor ? actor->member : (struct gn_id){{0}},
                                              .path = row->path,
                                              .staging = staging_path(s, root),
                                              .old_path = has_old ? row->path : NULL};
        if (w->open >= GN_FOLDER_FETCHES_MAX || s->error != GN_OK)
            return false;
        gn_folder_store_fail(
            s, gn_map_set(&w->wants, root, &(struct want){.length = fetch.length, .author = fetch.author}));
        if (s->error != GN_OK)
            return false;
        w->open++;
        w->open_bytes += fetch.length;
        w->output.fetch(w->output.ctx, &fetch);
    }
    const struct gn_folder_key key = fetching_key(root, row->path);
    gn_folder_store_put(s, &key, gn_slice_str(row->path));
    start_waiting(s, row->path, root);
    return true;
}

void gn_folder_wants_answer(struct gn_folder_wants *w, const struct gn_folder_root *root, enum gn_err result)
{
    struct want *want = gn_map_get(&w->wants, root);
    if (!want || want->state >= ANSWERED)
        return;
    /* GN_E_AGAIN makes a path that has started to wait since the cancellation request the content again. */
    want->result = result != GN_OK && want->state == CANCELLED ? GN_E_AGAIN
                   : result == GN_E_AGAIN                      ? GN_E_TIMEOUT
                                                               : result;
    want->state = ANSWERED;
    GN_CHECK(w->open > 0 && w->open_bytes >= want->length);
    w->open--;
    w->open_bytes -= want->length;
    GN_CHECK(w->open > 0 || w->open_bytes == 0);
    w->has_answers = w->has_litter = true;
}

static void notify_paths(struct gn_folder_wants *w, const struct gn_folder_root *root, const struct want *want)
{
    struct gn_folder_store *s = w->local.store;
    const bool unavailable =
        want->result == GN_E_UNREACHABLE || want->result == GN_E_NOT_FOUND || want->result == GN_E_TIMEOUT;
    struct gn_folder_cursor c = gn_folder_store_cursor(s, gn_folder_key_root(GN_FOLDER_T_FETCHING, root));
    while (gn_folder_store_next(s, &c)) {
        const char *path = (const char *)c.value.data;
        gn_folder_wants_stop_waiting(w, path);
        if (want->result == GN_OK || want->result == GN_E_AGAIN) {
            gn_folder_index_enqueue(w->local.index, path, GN_FOLDER_PRIORITY_STAGED);
            continue;
        }
        const struct gn_folder_problem problem = {.path = path,
                                                  .reason = unavailable ? GN_FOLDER_UNAVAILABLE : GN_FOLDER_UNWRITABLE,
                                                  .error = unavailable ? GN_OK : want->result,
                                                  .author = want->author};
        gn_folder_problems_set(s, GN_FOLDER_T_FAILED, problem);
    }
}

void gn_folder_wants_process_answers(struct gn_folder_wants *w)
{
    const void *root;
    void *value;
    for (uint32_t at = 0; w->has_answers && gn_map_next(&w->wants, &at, &root, &value);) {
        struct want *want = value;
        bool keep = want->state != STAGED || gn_map_len(&w->wants) <= STAGED_MAX;
        if (want->state == ANSWERED) {
            notify_paths(w, root, want);
            want->state = STAGED;
            keep = want->result == GN_OK;
        }
        if (!keep)
            (void)gn_map_remove(&w->wants, root);
    }
    w->has_answers = false;
}

/* ---- Tidying ---- */

static void cancel_abandoned(struct gn_folder_wants *w)
{
    const void *root;
    void *value;
    for (uint32_t at = 0; gn_map_next(&w->wants, &at, &root, &value);) {
        struct want *want = value;
        struct gn_folder_cursor c =
            gn_folder_store_cursor(w->local.store, gn_folder_key_root(GN_FOLDER_T_FETCHING, root));
        if (want->state == OPEN && !gn_folder_store_next(w->local.store, &c)) {
            want->state = CANCELLED;
            w->output.cancel(w->output.ctx, root);
        }
    }
}

/* Deletes a file in GN_FOLDER_TMP_DIR. While some path is not synced, a recent staging file may still be useful. */
static void delete_litter(struct gn_folder_wants *w, const char *name, bool all_synced)
{
    struct gn_folder_tree *tree = w->local.tree;
    const char *path = gn_folder_store_join(tree->store, GN_FOLDER_TMP_DIR, gn_slice_str(name));
    struct gn_folder_root root;
    struct gn_folder_stat st;
    size_t len = 0;
    if (gn_hex_decode(root.b, sizeof root.b, &len, name, strlen(name)) == GN_OK && len == sizeof root.b) {
        if (!all_synced && gn_folder_tree_stat(tree, path, &st) == GN_OK &&
            gn_folder_tree_is_recent(tree, st.ctime_ns, KEEP_LITTER_NS))
            return;
        gn_folder_wants_drop(w, &root);
    }
    if (tree->store->error == GN_OK)
        (void)tree->disk.remove_file(tree->disk.ctx, path);
}

void gn_folder_wants_tidy(struct gn_folder_wants *w)
{
    struct gn_folder_store *s = w->local.store;
    if (w->has_abandoned)
        cancel_abandoned(w);
    w->has_abandoned = false;
    if (!w->has_litter || w->open > 0 || gn_folder_store_count(s, GN_FOLDER_T_WAITING) > 0)
        return;
    const bool all_synced = gn_folder_store_count(s, GN_FOLDER_T_FAILED) == 0;
    struct gn_buffer names = {0};
    size_t count = 0;
    (void)gn_folder_tree_list(w->local.tree, GN_FOLDER_TMP_DIR, &names, &count);
    const char *name = (const char *)gn_buffer_slice(&names).data;
    const size_t mark = s->scratch_used;
    for (size_t i = 0; i < count; i++, name += strlen(name) + 1U) {
        delete_litter(w, name, all_synced);
        gn_folder_store_release(s, mark);
    }
    gn_buffer_fini(&names, s->alloc);
    if (all_synced)
        gn_map_fini(&w->wants);
    w->has_litter = false;
}
