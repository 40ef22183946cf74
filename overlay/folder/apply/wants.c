/* overlay/folder/apply/wants.c - the content that the engine has requested, and the paths that wait for content or a
 * scan. */
#include "overlay/folder/apply/wants.h"

#include <string.h>

#include "base/check.h"
#include "base/hex.h"
#include "overlay/folder/index/problems.h"
#include "overlay/folder/path.h"

#define STAGED_MAX 65536U
#define SWEEP_INTERVAL GN_SECONDS(5)

/* A failed or cancelled request becomes PARTIAL if it has left a staging file. */
enum want_state { OPEN, CANCELLED, ANSWERED, STAGED, PARTIAL };

struct want {
    enum want_state state;
    enum gn_err result;
    struct gn_folder_record version; /* Has only a content and a stamp. */
    struct gn_folder_path_id owner;  /* The path whose staging file is used. */
    struct gn_folder_path_id waiter; /* The last path that has needed the content. A rename changes this path. */
    bool is_outdated;                /* The owner waits for the staging file, because it needs another version. */
    bool is_useless;                 /* That version is not a continuation of this one. */
    struct gn_id author;
};

/* A path that waits for a scan is stored with this root. */
static const struct gn_folder_root no_root = {{0}};

void gn_folder_wants_init(struct gn_folder_wants *w, const struct gn_folder_local *local)
{
    *w = (struct gn_folder_wants){.local = *local, .has_litter = true};
    gn_map_init(&w->wants, local->store->alloc, sizeof(struct gn_folder_root), sizeof(struct want), 0);
    gn_map_init(&w->occupants, local->store->alloc, sizeof(struct gn_folder_path_id), sizeof(struct gn_folder_root), 0);
}

void gn_folder_wants_fini(struct gn_folder_wants *w)
{
    gn_map_fini(&w->wants);
    gn_map_fini(&w->occupants);
}

/* ---- Staging files ---- */

static const char *staging_path(struct gn_folder_store *s, const struct gn_folder_path_id *owner)
{
    char name[2U * sizeof owner->b + 1U];
    gn_hex_encode(name, sizeof name, owner->b, sizeof owner->b);
    return gn_folder_store_join(s, GN_FOLDER_TMP_DIR, gn_slice_str(name));
}

static struct want *occupant_of(const struct gn_folder_wants *w, struct gn_folder_path_id owner)
{
    const struct gn_folder_root *root = gn_map_get(&w->occupants, &owner);
    return root ? gn_map_get(&w->wants, root) : NULL;
}

static bool is_owner(const struct want *want, const char *path)
{
    const struct gn_folder_path_id id = gn_folder_path_id(gn_slice_str(path));
    return memcmp(&id, &want->owner, sizeof id) == 0;
}

static void forget(struct gn_folder_wants *w, const struct want *want)
{
    const struct gn_folder_root root = want->version.content.root;
    (void)gn_map_remove(&w->occupants, &want->owner);
    (void)gn_map_remove(&w->wants, &root);
}

static bool has_grown_to(const struct want *want, const struct gn_folder_record *version)
{
    return version->stamp.actor == want->version.stamp.actor && version->stamp.counter > want->version.stamp.counter &&
           version->content.length > want->version.content.length;
}

const struct gn_folder_root *gn_folder_wants_occupant(const struct gn_folder_wants *w, const char *path)
{
    const struct want *want = occupant_of(w, gn_folder_path_id(gn_slice_str(path)));
    return want ? &want->version.content.root : NULL;
}

const struct gn_folder_record *gn_folder_wants_finished_start(const struct gn_folder_wants *w, const char *path,
                                                              const struct gn_folder_record *version)
{
    const struct want *want = occupant_of(w, gn_folder_path_id(gn_slice_str(path)));
    return want && want->state == STAGED && has_grown_to(want, version) ? &want->version : NULL;
}

const char *gn_folder_wants_staged(struct gn_folder_wants *w, const struct gn_folder_root *root)
{
    const struct want *want = gn_map_get(&w->wants, root);
    return want && want->state == STAGED ? staging_path(w->local.store, &want->owner) : NULL;
}

void gn_folder_wants_drop(struct gn_folder_wants *w, const struct gn_folder_root *root)
{
    const struct want *want = gn_map_get(&w->wants, root);
    if (want && want->state == STAGED)
        forget(w, want);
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

static bool open_request(struct gn_folder_wants *w, const struct gn_folder_row *row,
                         const struct gn_folder_record *version, const struct gn_folder_path_id *owner)
{
    struct gn_folder_store *s = w->local.store;
    const struct gn_folder_actor *actor = gn_folder_actors_find(&w->local.index->actors, version->stamp.actor);
    const bool has_old = row->base.content.kind == GN_FOLDER_FILE && row->base.content.length > 0;
    const struct gn_folder_fetch fetch = {.root = version->content.root,
                                          .length = version->content.length,
                                          .author = actor ? actor->member : (struct gn_id){{0}},
                                          .path = row->path,
                                          .staging = staging_path(s, owner),
                                          .old_path = has_old ? row->path : NULL};
    const struct want want = {
        .version = {.content = version->content, .stamp = version->stamp}, .owner = *owner, .author = fetch.author};
    if (w->open >= GN_FOLDER_FETCHES_MAX || s->error != GN_OK)
        return false;
    gn_folder_store_fail(s, gn_map_set(&w->wants, &fetch.root, &want));
    gn_folder_store_fail(s, gn_map_set(&w->occupants, owner, &fetch.root));
    if (s->error != GN_OK) {
        forget(w, &want);
        return false;
    }
    w->open++;
    w->open_bytes += fetch.length;
    w->local.output->fetch(w->local.output->ctx, &fetch);
    return true;
}

/* Gives the staging file of an interrupted download to the path that needs the content now. */
static void reuse_partial(struct gn_folder_wants *w, const struct want *want, const struct gn_folder_path_id *owner)
{
    const struct gn_folder_disk *disk = &w->local.tree->disk;
    const char *from = staging_path(w->local.store, &want->owner), *to = staging_path(w->local.store, owner);
    forget(w, want);
    if (w->local.store->error != GN_OK)
        return;
    (void)disk->remove_file(disk->ctx, to);
    (void)disk->rename(disk->ctx, from, to);
}

bool gn_folder_wants_request(struct gn_folder_wants *w, const struct gn_folder_row *row,
                             const struct gn_folder_record *version)
{
    GN_CHECK(version->content.kind == GN_FOLDER_FILE && version->content.length > 0);
    GN_CHECK(w->open <= GN_FOLDER_FETCHES_MAX && w->open <= gn_map_len(&w->wants));
    struct gn_folder_store *s = w->local.store;
    const struct gn_folder_root *root = &version->content.root;
    const struct gn_folder_path_id id = gn_folder_path_id(gn_slice_str(row->path));
    struct want *same = gn_map_get(&w->wants, root);
    const bool is_requested = same && same->state != PARTIAL;
    if (same)
        same->waiter = id;
    struct want *occupant = occupant_of(w, id);
    if (occupant && occupant->state < STAGED) {
        occupant->is_outdated = !is_requested;
        occupant->is_useless = !is_requested && !has_grown_to(occupant, version);
        w->has_abandoned = true;
        root = is_requested ? root : &occupant->version.content.root;
    } else if (!is_requested) {
        if (occupant)
            forget(w, occupant);
        if ((same = gn_map_get(&w->wants, root)))
            reuse_partial(w, same, &id);
        if (!open_request(w, row, version, &id))
            return false;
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
    GN_CHECK(w->open > 0 && w->open_bytes >= want->version.content.length);
    w->open--;
    w->open_bytes -= want->version.content.length;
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
        if (want->is_outdated && is_owner(want, path)) { /* Other paths get the staging file before it is reused. */
            gn_folder_index_enqueue(w->local.index, path, GN_FOLDER_PRIORITY_NORMAL);
            continue;
        }
        if (want->result == GN_OK || want->result == GN_E_AGAIN) {
            gn_folder_index_enqueue(w->local.index, path, GN_FOLDER_PRIORITY_STAGED);
            continue;
        }
        const struct gn_folder_problem problem = {.path = path,
                                                  .reason = unavailable ? GN_FOLDER_UNAVAILABLE : GN_FOLDER_UNWRITABLE,
                                                  .error = want->result,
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
        struct gn_folder_stat st;
        bool keep = want->state < STAGED || gn_map_len(&w->wants) <= STAGED_MAX;
        if (want->state == ANSWERED) {
            notify_paths(w, root, want);
            want->state = want->result == GN_OK ? STAGED : PARTIAL;
            keep = want->result == GN_OK ||
                   (gn_folder_tree_stat(w->local.tree, staging_path(w->local.store, &want->owner), &st) == GN_OK &&
                    st.size > 0);
        }
        if (!keep)
            forget(w, want);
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
        bool is_needed = false;
        while (want->state == OPEN && !is_needed && gn_folder_store_next(w->local.store, &c))
            is_needed = !want->is_useless || !is_owner(want, (const char *)c.value.data);
        if (want->state == OPEN && !is_needed) {
            want->state = CANCELLED;
            w->local.output->cancel(w->local.output->ctx, root);
        }
    }
}

/* Adds the ids of the paths in GN_FOLDER_T_WAITING or GN_FOLDER_T_FAILED to a set. */
static void collect_paths(struct gn_folder_store *s, struct gn_map *set, enum gn_folder_table table)
{
    for (struct gn_folder_cursor c = gn_folder_store_cursor(s, gn_folder_key_table(table));
         gn_folder_store_next(s, &c);) {
        struct gn_folder_root root;
        const char *path =
            table == GN_FOLDER_T_WAITING ? decode_waiting(&root, c.value) : gn_folder_problems_decode(s, c.value).path;
        const struct gn_folder_path_id id = gn_folder_path_id(gn_slice_str(path));
        gn_folder_store_fail(s, gn_map_set(set, &id, &(bool){true}));
    }
}

/* Deletes a file in GN_FOLDER_TMP_DIR, unless a request or an unfinished path uses it. Returns false if the file stays.
 */
static bool delete_litter(struct gn_folder_wants *w, const char *name, const struct gn_map *unfinished)
{
    struct gn_folder_tree *tree = w->local.tree;
    const char *path = gn_folder_store_join(tree->store, GN_FOLDER_TMP_DIR, gn_slice_str(name));
    struct gn_folder_path_id owner;
    size_t len = 0;
    if (gn_hex_decode(owner.b, sizeof owner.b, &len, name, strlen(name)) == GN_OK && len == sizeof owner.b) {
        const struct want *want = occupant_of(w, owner);
        if ((want && (want->state < STAGED || gn_map_get(unfinished, &want->waiter))) || gn_map_get(unfinished, &owner))
            return false;
        if (want)
            forget(w, want);
    }
    return tree->store->error == GN_OK && tree->disk.remove_file(tree->disk.ctx, path) == GN_OK;
}

void gn_folder_wants_tidy(struct gn_folder_wants *w)
{
    struct gn_folder_store *s = w->local.store;
    if (w->has_abandoned)
        cancel_abandoned(w);
    w->has_abandoned = false;
    const uint64_t pending =
        w->open + gn_folder_store_count(s, GN_FOLDER_T_WAITING) + gn_folder_store_count(s, GN_FOLDER_T_FAILED);
    if (!w->has_litter || (pending > 0 && w->local.tree->now < w->sweep_at))
        return;
    w->sweep_at = w->local.tree->now + SWEEP_INTERVAL + GN_MS(pending);
    struct gn_map unfinished;
    struct gn_buffer names = {0};
    size_t count = 0;
    gn_map_init(&unfinished, s->alloc, sizeof(struct gn_folder_path_id), sizeof(bool), 0);
    collect_paths(s, &unfinished, GN_FOLDER_T_WAITING);
    collect_paths(s, &unfinished, GN_FOLDER_T_FAILED);
    w->has_litter = gn_folder_tree_list(w->local.tree, GN_FOLDER_TMP_DIR, &names, &count) != GN_OK;
    const char *name = (const char *)gn_buffer_slice(&names).data;
    const size_t mark = s->scratch_used;
    for (size_t i = 0; i < count; i++, name += strlen(name) + 1U) {
        w->has_litter |= !delete_litter(w, name, &unfinished);
        gn_folder_store_release(s, mark);
    }
    gn_buffer_fini(&names, s->alloc);
    gn_map_fini(&unfinished);
    if (pending == 0)
        gn_folder_wants_fini(w);
}
