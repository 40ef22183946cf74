/* node/files/share/pairs.c - merges two manifests to find their changed, added and removed files. */
#include "node/files/share/pairs.h"

#include <stdlib.h>

#include "base/map.h"
#include "base/minmax.h"
#include "node/files/catalog/catalog.h"
#include "overlay/files/manifest_path.h"
#include "overlay/files/rename.h"

/* Each pair reads its whole base, so many added files must not all be compared with one removed file. */
#define USES_MAX 4U

struct pairing {
    const struct gn_diff_version *version, *older;
    struct gn_diff_pair *pairs;
    size_t len, index_len;
    struct gn_map covered; /* The content ids that need no further pair. */
    struct gn_renames removed;
    struct gn_map uses; /* Maps a removed file's offset in its manifest to the size_t number of its pairs. */
};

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

static bool is_usable_base(const struct pairing *p, const struct gn_manifest_entry *base)
{
    char path[GN_NAME_PATH_MAX + 1U];
    gn_manifest_path_decode(path, base->path);
    return base->length > 0 && !gn_files_exclude_has(p->older->exclude, path, false);
}

static enum gn_err add_pair(struct pairing *p, uint32_t entry, const struct gn_manifest_entry *e,
                            const struct gn_manifest_entry *base)
{
    struct gn_diff_pair pair = {.entry = entry, .length = e->length, .base_length = base->length};
    const size_t size = gn_patch_record_size(gn_patch_groups(e->length));
    gn_files_member_id(&pair.id, e);
    gn_files_member_id(&pair.base, base);
    if (gn_id_eq(&pair.id, &pair.base) || gn_map_get(&p->covered, &pair.id) || p->len == GN_PATCH_FILES_MAX ||
        p->index_len + size > GN_PATCH_INDEX_MAX)
        return GN_OK;
    if (!gn_slice_eq(e->path, base->path)) {
        pair.path = e->path;
        pair.base_path = base->path;
    }
    p->index_len += size;
    p->pairs[p->len++] = pair;
    return gn_map_set(&p->covered, &pair.id, NULL);
}

static enum gn_err pair_equal_paths(struct pairing *p)
{
    struct gn_manifest_entry e;
    struct path_cursor base = {.at = 0};
    enum gn_err err = GN_OK;
    size_t at = 0;
    for (uint32_t entry = 0; !err && gn_manifest_next(&p->version->manifest, &e, &at); entry++) {
        if (e.length > 0 && seek_file(&p->older->manifest, &base, e.path) && is_usable_base(p, &base.e))
            err = add_pair(p, entry, &e, &base.e);
    }
    return err;
}

static enum gn_err collect_removed(struct pairing *p)
{
    struct gn_manifest_entry e;
    struct path_cursor kept = {.at = 0};
    enum gn_err err = GN_OK;
    for (size_t start = 0, end = 0; !err && gn_manifest_next(&p->older->manifest, &e, &end); start = end) {
        if (!seek_file(&p->version->manifest, &kept, e.path) && is_usable_base(p, &e) &&
            !gn_private_has(p->older->private_files, end))
            err = gn_renames_add(&p->removed, &e, start);
    }
    gn_renames_sort(&p->removed);
    return err;
}

/* A downloader copies a file that was only moved, so that file needs no piece. */
static enum gn_err cover_old_contents(struct pairing *p)
{
    struct gn_manifest_entry e;
    struct gn_id id;
    enum gn_err err = GN_OK;
    for (size_t at = 0; !err && gn_manifest_next(&p->older->manifest, &e, &at);) {
        gn_files_member_id(&id, &e);
        err = gn_map_set(&p->covered, &id, NULL);
    }
    return err;
}

static enum gn_err add_renamed_pair(struct pairing *p, uint32_t entry, const struct gn_manifest_entry *e,
                                    size_t base_at)
{
    struct gn_manifest_entry base;
    const size_t *known = gn_map_get(&p->uses, &base_at), pairs_before = p->len;
    size_t uses = known ? *known : 0, at = base_at;
    if (uses == USES_MAX || !gn_manifest_next(&p->older->manifest, &base, &at))
        return GN_OK;
    const enum gn_err err = add_pair(p, entry, e, &base);
    uses += p->len - pairs_before;
    return err ? err : gn_map_set(&p->uses, &base_at, &uses);
}

static enum gn_err pair_similar_paths(struct pairing *p)
{
    struct gn_manifest_entry e;
    struct path_cursor same = {.at = 0};
    enum gn_err err = cover_old_contents(p);
    size_t end = 0, base_at = 0;
    for (uint32_t entry = 0; !err && gn_manifest_next(&p->version->manifest, &e, &end); entry++) {
        if (e.length > 0 && !seek_file(&p->older->manifest, &same, e.path) &&
            !gn_private_has(p->version->private_files, end) && gn_renames_find(&p->removed, &base_at, &e))
            err = add_renamed_pair(p, entry, &e, base_at);
    }
    return err;
}

static int compare_pairs(const void *left, const void *right)
{
    const struct gn_diff_pair *a = left, *b = right;
    return (a->entry > b->entry) - (a->entry < b->entry);
}

enum gn_err gn_files_pairs_find(const struct gn_alloc *alloc, struct gn_diff_pair **out, size_t *len,
                                const struct gn_diff_version *version, const struct gn_diff_version *older)
{
    *out = gn_alloc_zeroed(alloc, (size_t)gn_min(version->manifest.files, GN_PATCH_FILES_MAX) + 1U, sizeof **out);
    struct pairing p = {
        .version = version, .older = older, .pairs = *out, .index_len = GN_PATCH_HEADER, .removed.alloc = alloc};
    gn_map_init(&p.covered, alloc, GN_ID_BYTES, 0, 0);
    gn_map_init(&p.uses, alloc, sizeof(size_t), sizeof(size_t), 0);
    enum gn_err err = *out ? pair_equal_paths(&p) : GN_E_NO_MEMORY;
    if (!err)
        err = collect_removed(&p);
    if (!err && p.removed.len > 0)
        err = pair_similar_paths(&p);
    if (!err)
        qsort(p.pairs, p.len, sizeof *p.pairs, compare_pairs);
    *len = p.len;
    gn_renames_fini(&p.removed);
    gn_map_fini(&p.covered);
    gn_map_fini(&p.uses);
    return err;
}
