/* node/files/share/pairs.c - merges two manifests, and then compares the added files with the replaced contents. */
#include "node/files/share/pairs.h"

#include <stdlib.h>

#include "base/array.h"
#include "base/check.h"
#include "base/hash.h"
#include "base/map.h"
#include "base/minmax.h"
#include "node/files/catalog/catalog.h"
#include "overlay/files/features.h"
#include "overlay/files/manifest_path.h"

#define FILES_FIRST 64U
#define FILES_MAX ((size_t)2 * GN_MANIFEST_ENTRIES_MAX)

static_assert(GN_MANIFEST_ENTRIES_MAX <= GN_FEATURES_FILES_MAX, "every old file can have features");

/* The values of the map `contents`. */
enum content_flag {
    IN_OLD_VERSION = 1,
    IN_NEW_VERSION = 2,
    IS_CHOSEN = 4, /* The content has a pair, or is among the files to read. */
};

struct queue {
    uint32_t first, last, len;
};

struct gn_files_pairs {
    const struct gn_files_env *env;
    struct gn_diff_pair *pairs;
    size_t pairs_len, index_len;
    /* The old files come first, and their indexes are their numbers in `features`. The added files follow. */
    struct gn_pairs_file *files;
    size_t files_len, files_cap, old_len, position;
    struct gn_features *features;
    uint8_t *buffer;
    struct gn_map namesakes; /* Maps the hash of a path without its digits to a struct queue of old files. */
    uint32_t *next_namesake; /* The successor of each old file in its queue. */
};

/* The state of gn_files_pairs_new. */
struct merge {
    struct gn_files_pairs *p;
    const struct gn_diff_version *version, *older;
    struct gn_map contents; /* Maps each content id of both versions to a uint8_t of flags. */
};

/* ---- the pairs ---- */

/* Returns false if the index has no room for the pair. */
static bool add_pair(struct gn_files_pairs *p, const struct gn_pairs_file *file, const struct gn_pairs_file *base)
{
    const size_t size = gn_patch_record_size(gn_patch_groups(file->length));
    if (p->pairs_len == GN_PATCH_FILES_MAX || p->index_len + size > GN_PATCH_INDEX_MAX)
        return false;
    struct gn_diff_pair *pair = &p->pairs[p->pairs_len++];
    *pair = (struct gn_diff_pair){
        .entry = file->entry, .id = file->id, .base = base->id, .length = file->length, .base_length = base->length};
    if (!gn_slice_eq(file->path, base->path)) {
        pair->path = file->path;
        pair->base_path = base->path;
    }
    p->index_len += size;
    return true;
}

static int compare_pairs(const void *left, const void *right)
{
    const uint32_t a = gn_patch_rank(((const struct gn_diff_pair *)left)->entry);
    const uint32_t b = gn_patch_rank(((const struct gn_diff_pair *)right)->entry);
    return (a > b) - (a < b);
}

struct gn_diff_pair *gn_files_pairs_take(struct gn_files_pairs *p, size_t *len)
{
    struct gn_diff_pair *pairs = p->pairs;
    GN_CHECK(pairs && p->position == p->files_len);
    qsort(pairs, p->pairs_len, sizeof *pairs, compare_pairs);
    p->pairs = NULL;
    *len = p->pairs_len;
    return pairs;
}

/* ---- merging the manifests ---- */

/* A position in a manifest, which only advances. */
struct path_cursor {
    struct gn_manifest_entry e;
    size_t at;
};

/* Advances to the first entry whose path is not before `path`. Returns false unless `path` is a listed file. */
static bool seek_file(const struct gn_manifest *m, struct path_cursor *c, struct gn_slice path)
{
    while (c->e.path.len == 0 || gn_manifest_compare(c->e.path, path) < 0) {
        if (!gn_manifest_next(m, &c->e, &c->at))
            return false;
    }
    return gn_manifest_compare(c->e.path, path) == 0 && gn_manifest_is_file(&c->e);
}

static struct gn_pairs_file file_of(const struct gn_manifest_entry *e, uint32_t entry, bool is_old)
{
    struct gn_pairs_file file = {.length = e->length, .path = e->path, .entry = entry, .is_old = is_old};
    gn_files_member_id(&file.id, e);
    return file;
}

static bool is_excluded(const struct merge *m, const struct gn_manifest_entry *old)
{
    char path[GN_NAME_PATH_MAX + 1U];
    if (!m->older->exclude)
        return false;
    gn_manifest_path_decode(path, old->path);
    return gn_files_exclude_has(m->older->exclude, path, false);
}

static bool is_usable_base(const struct merge *m, const struct gn_manifest_entry *base)
{
    return base->length > 0 && !is_excluded(m, base);
}

/* Adds `flags` to the content `id`, and sets *before to its earlier flags. */
static enum gn_err mark_content(struct merge *m, uint8_t *before, const struct gn_id *id, uint8_t flags)
{
    void *value = NULL;
    const enum gn_err err = gn_map_add(&m->contents, &value, id);
    if (err && err != GN_E_EXISTS)
        return err;
    *before = *(uint8_t *)value;
    *(uint8_t *)value |= flags;
    return GN_OK;
}

static bool has_removed_secret(const struct merge *m)
{
    struct gn_manifest_entry e;
    struct path_cursor kept = {.at = 0};
    for (size_t end = 0; gn_manifest_next(&m->older->manifest, &e, &end);) {
        const bool is_removed = gn_manifest_is_file(&e) && !seek_file(&m->version->manifest, &kept, e.path);
        if (is_removed && (gn_private_has(m->older->private_files, end) || is_excluded(m, &e)))
            return true;
    }
    return false;
}

/* A large manifest is most of an update, and a downloader of the old version has the old manifest. */
static void pair_manifests(struct merge *m)
{
    const struct gn_pairs_file file = {
        .id = m->version->id, .length = m->version->manifest.bytes.len, .entry = GN_PATCH_MANIFEST};
    const struct gn_pairs_file base = {.id = m->older->id, .length = m->older->manifest.bytes.len};
    /* The record confirms a guess of the old manifest, and therefore of the files that only that manifest lists. */
    if (file.length >= GN_PATCH_MANIFEST_MIN && !has_removed_secret(m))
        (void)add_pair(m->p, &file, &base);
}

/* Also marks the contents of the new version. Sets *has_added if a file has no base at its own path. */
static enum gn_err pair_equal_paths(struct merge *m, bool *has_added)
{
    struct gn_manifest_entry e;
    struct path_cursor old = {.at = 0};
    size_t at = 0;
    for (uint32_t entry = 0; gn_manifest_next(&m->version->manifest, &e, &at); entry++) {
        uint8_t flags = 0;
        if (e.length == 0)
            continue;
        const struct gn_pairs_file file = file_of(&e, entry, false);
        const bool has_old_file = seek_file(&m->older->manifest, &old, e.path);
        const bool is_unchanged =
            has_old_file && old.e.length == e.length && memcmp(old.e.root, e.root, sizeof e.root) == 0;
        const bool has_base = has_old_file && !is_unchanged && is_usable_base(m, &old.e);
        const enum gn_err err =
            mark_content(m, &flags, &file.id, has_base ? IN_NEW_VERSION | IS_CHOSEN : IN_NEW_VERSION);
        if (err)
            return err;
        if (has_base && !(flags & IS_CHOSEN)) {
            const struct gn_pairs_file base = file_of(&old.e, 0, true);
            (void)add_pair(m->p, &file, &base);
        }
        *has_added |= !has_base && !is_unchanged;
    }
    return GN_OK;
}

static enum gn_err list_file(struct merge *m, const struct gn_pairs_file *file)
{
    struct gn_files_pairs *p = m->p;
    uint8_t flags = 0;
    enum gn_err err = mark_content(m, &flags, &file->id, IS_CHOSEN);
    if (!err)
        err = GN_ARRAY_RESERVE(p->env->alloc, &p->files, &p->files_cap, p->files_len + 1U, FILES_FIRST, FILES_MAX);
    if (!err)
        p->files[p->files_len++] = *file;
    return err;
}

/* Also marks the contents of the old version. */
static enum gn_err list_replaced_contents(struct merge *m)
{
    struct gn_manifest_entry e;
    enum gn_err err = GN_OK;
    for (size_t end = 0; !err && gn_manifest_next(&m->older->manifest, &e, &end);) {
        uint8_t flags = 0;
        if (e.length == 0)
            continue;
        const struct gn_pairs_file file = file_of(&e, 0, true);
        err = mark_content(m, &flags, &file.id, IN_OLD_VERSION);
        /* A piece confirms a guess of its whole base, so a private file is a base only at its own path. */
        const bool is_candidate = !(flags & (IN_NEW_VERSION | IS_CHOSEN)) && is_usable_base(m, &e) &&
                                  !gn_private_has(m->older->private_files, end);
        if (!err && is_candidate)
            err = list_file(m, &file);
    }
    m->p->old_len = m->p->files_len;
    return err;
}

/* A downloader copies a file that was only moved, so that file needs no piece. */
static enum gn_err list_added_contents(struct merge *m)
{
    struct gn_manifest_entry e;
    enum gn_err err = GN_OK;
    size_t at = 0;
    for (uint32_t entry = 0; !err && gn_manifest_next(&m->version->manifest, &e, &at); entry++) {
        if (e.length == 0)
            continue;
        const struct gn_pairs_file file = file_of(&e, entry, false);
        const uint8_t *flags = gn_map_get(&m->contents, &file.id);
        GN_CHECK(flags && (*flags & IN_NEW_VERSION));
        if (!(*flags & (IN_OLD_VERSION | IS_CHOSEN)))
            err = list_file(m, &file);
    }
    return err;
}

/* ---- comparing contents ---- */

/* A piece uses one window of its base, so the start of a file decides. */
static size_t bytes_to_read(const struct gn_pairs_file *file)
{
    return (size_t)gn_min(file->length, GN_PATCH_WINDOW);
}

static enum gn_err prepare_reading(struct gn_files_pairs *p)
{
    uint64_t old_bytes = 0, longest = 0;
    const bool has_both_kinds = p->old_len > 0 && p->files_len > p->old_len;
    if (!has_both_kinds) {
        p->files_len = p->old_len = 0;
        return GN_OK;
    }
    for (size_t i = 0; i < p->files_len; i++) {
        if (p->files[i].is_old)
            old_bytes += bytes_to_read(&p->files[i]);
        longest = gn_max(longest, bytes_to_read(&p->files[i]));
    }
    p->features = gn_features_new(p->env->alloc, (uint32_t)p->old_len, old_bytes);
    p->buffer = gn_alloc_resize(p->env->alloc, NULL, (size_t)longest);
    p->next_namesake = gn_alloc_zeroed(p->env->alloc, p->old_len, sizeof *p->next_namesake);
    return p->features && p->buffer && p->next_namesake ? GN_OK : GN_E_NO_MEMORY;
}

const struct gn_pairs_file *gn_files_pairs_peek(const struct gn_files_pairs *p, size_t ahead)
{
    return ahead < p->files_len - p->position ? &p->files[p->position + ahead] : NULL;
}

static enum gn_err read_start(struct gn_files_pairs *p, const struct gn_blob_entry *entry, size_t len)
{
    struct gn_blob *blob = NULL;
    enum gn_err err = gn_blob_open(&blob, p->env->dir, entry);
    if (!err)
        err = gn_blob_read(blob, p->buffer, 0, len);
    gn_blob_close(blob);
    return err;
}

/* A dated export can differ in every line, and so shares no feature with its predecessor. Its name still does. */
static uint64_t hash_without_digits(struct gn_slice path)
{
    uint8_t rest[GN_NAME_PATH_MAX];
    size_t len = 0;
    for (size_t i = 0; i < path.len && len < sizeof rest; i++)
        if (path.data[i] < '0' || path.data[i] > '9')
            rest[len++] = path.data[i];
    return gn_hash_table(rest, len);
}

static enum gn_err add_namesake(struct gn_files_pairs *p, uint32_t number)
{
    const uint64_t name = hash_without_digits(p->files[number].path);
    void *value = NULL;
    const enum gn_err err = gn_map_add(&p->namesakes, &value, &name);
    if (err && err != GN_E_EXISTS)
        return err;
    struct queue *queue = value;
    if (queue->len++ == 0)
        queue->first = number;
    else
        p->next_namesake[queue->last] = number;
    queue->last = number;
    return GN_OK;
}

/* Each old file is guessed only once, because a wrong guess costs a whole comparison. */
static bool take_namesake(struct gn_files_pairs *p, uint32_t *number, const struct gn_pairs_file *file)
{
    const uint64_t name = hash_without_digits(file->path);
    struct queue *queue = gn_map_get(&p->namesakes, &name);
    if (!queue || queue->len == 0)
        return false;
    *number = queue->first;
    queue->first = p->next_namesake[*number];
    queue->len--;
    return true;
}

static void pair_added_file(struct gn_files_pairs *p, const struct gn_pairs_file *file, struct gn_slice content)
{
    uint32_t base = 0;
    const bool is_similar = gn_features_find(p->features, &base, content);
    if (!is_similar && !take_namesake(p, &base, file))
        return;
    if (add_pair(p, file, &p->files[base]))
        p->pairs[p->pairs_len - 1U].is_guess = !is_similar;
    else
        p->position = p->files_len; /* The index is full, so the remaining files need not be read. */
}

enum gn_err gn_files_pairs_read(struct gn_files_pairs *p, const struct gn_blob_entry *entry)
{
    GN_CHECK(p->position < p->files_len);
    const uint32_t number = (uint32_t)p->position++;
    const struct gn_pairs_file *file = &p->files[number];
    const struct gn_slice content = gn_slice_of(p->buffer, bytes_to_read(file));
    if (!entry)
        return GN_OK;
    const enum gn_err err = read_start(p, entry, content.len);
    if (err == GN_E_NO_MEMORY || err == GN_E_DESCRIPTORS)
        return err;
    if (!err && file->is_old)
        gn_features_add(p->features, number, content);
    else if (!err)
        pair_added_file(p, file, content);
    /* An unreadable old file is a namesake too, so that the writer of the patch reports it as missing. */
    return file->is_old ? add_namesake(p, number) : GN_OK;
}

/* ---- life cycle ---- */

enum gn_err gn_files_pairs_new(struct gn_files_pairs **out, const struct gn_files_env *env,
                               const struct gn_diff_version *version, const struct gn_diff_version *older)
{
    struct gn_files_pairs *p = *out = gn_alloc_zeroed(env->alloc, 1, sizeof *p);
    if (!p)
        return GN_E_NO_MEMORY;
    const size_t pairs_max = (size_t)gn_min(version->manifest.files + 1U, GN_PATCH_FILES_MAX);
    *p = (struct gn_files_pairs){.env = env, .index_len = GN_PATCH_HEADER};
    gn_map_init(&p->namesakes, env->alloc, sizeof(uint64_t), sizeof(struct queue), 0);
    p->pairs = gn_alloc_zeroed(env->alloc, pairs_max, sizeof *p->pairs);
    if (!p->pairs)
        return GN_E_NO_MEMORY;

    struct merge m = {.p = p, .version = version, .older = older};
    bool has_added = false;
    gn_map_init(&m.contents, env->alloc, GN_ID_BYTES, sizeof(uint8_t), 0);
    pair_manifests(&m);
    enum gn_err err = pair_equal_paths(&m, &has_added);
    if (!err && has_added)
        err = list_replaced_contents(&m);
    if (!err && p->old_len > 0)
        err = list_added_contents(&m);
    gn_map_fini(&m.contents);
    return err ? err : prepare_reading(p);
}

void gn_files_pairs_free(struct gn_files_pairs *p)
{
    if (!p)
        return;
    gn_features_free(p->features);
    gn_map_fini(&p->namesakes);
    gn_alloc_free(p->env->alloc, p->next_namesake);
    gn_alloc_free(p->env->alloc, p->buffer);
    gn_alloc_free(p->env->alloc, p->files);
    gn_alloc_free(p->env->alloc, p->pairs);
    gn_alloc_free(p->env->alloc, p);
}
