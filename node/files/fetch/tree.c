/* node/files/fetch/tree.c - a sorted array of entries with a binary search. */
#include "node/files/fetch/tree.h"

#include <stdlib.h>
#include <string.h>

#include "overlay/files/manifest_path.h"

static int compare_tree_entries(const void *a, const void *b)
{
    const struct gn_manifest_entry *ea = a, *eb = b;
    return gn_manifest_compare(ea->path, eb->path);
}

void gn_files_tree_sort(struct gn_files_tree *t)
{
    qsort(t->entries, t->len, sizeof *t->entries, compare_tree_entries);
}

enum gn_err gn_files_tree_init(struct gn_files_tree *t, const struct gn_files_selection *selection)
{
    const struct gn_manifest *m = selection->manifest;
    struct gn_manifest_entry e;
    *t = (struct gn_files_tree){.alloc = selection->alloc};
    t->entries = gn_alloc_zeroed(t->alloc, selection->count + 1U, sizeof *t->entries);
    char *path = t->paths = gn_alloc_resize(t->alloc, NULL, m->bytes.len); /* Decoding never lengthens a path. */
    if (!t->entries || !path)
        return GN_E_NO_MEMORY;
    for (struct gn_files_position at = {0}; gn_manifest_next(m, &e, &at.at); at.index++) {
        if (!gn_files_selection_has(selection, &at))
            continue;
        gn_manifest_path_decode(path, e.path);
        e.path = gn_slice_str(path);
        path += e.path.len + 1U;
        t->entries[t->len++] = e;
        t->files += gn_manifest_is_file(&e);
    }
    gn_files_tree_sort(t);
    return GN_OK;
}

void gn_files_tree_fini(struct gn_files_tree *t)
{
    gn_alloc_free(t->alloc, t->entries);
    gn_alloc_free(t->alloc, t->paths);
}

const struct gn_manifest_entry *gn_files_tree_find(const struct gn_files_tree *t, struct gn_slice path)
{
    static const struct gn_manifest_entry parent = {.type = GN_MANIFEST_FOLDER};
    size_t low = 0;
    for (size_t high = t->len; low < high;) {
        const size_t middle = low + (high - low) / 2U;
        if (gn_manifest_compare(t->entries[middle].path, path) < 0)
            low = middle + 1U;
        else
            high = middle;
    }
    const struct gn_manifest_entry *e = &t->entries[low];
    if (low == t->len || e->path.len < path.len || memcmp(e->path.data, path.data, path.len) != 0)
        return NULL;
    return e->path.len == path.len ? e : e->path.data[path.len] == '/' ? &parent : NULL;
}

struct tree_lookup {
    const struct gn_files_tree *tree;
    gn_files_link_fn existing;
    void *data;
};

static struct gn_slice read_tree_link(void *data, struct gn_slice path)
{
    const struct tree_lookup *lookup = data;
    const struct gn_manifest_entry *e = gn_files_tree_find(lookup->tree, path);
    if (e && e->type != GN_MANIFEST_FOLDER)
        return e->target;
    return lookup->existing ? lookup->existing(lookup->data, path) : gn_slice_of(NULL, 0);
}

bool gn_files_tree_confines(const struct gn_files_tree *t, const struct gn_manifest_entry *link,
                            gn_files_link_fn existing, void *data)
{
    char destination[GN_FILES_RESOLVED_MAX];
    struct tree_lookup lookup = {.tree = t, .existing = existing, .data = data};
    return gn_files_resolve_link(destination, (const char *)link->path.data, link->target, read_tree_link, &lookup);
}
