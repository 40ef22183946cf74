/* node/files/fetch/tree.c - a sorted array of entries, and the resolution of symbolic links as text. */
#include "node/files/fetch/tree.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "overlay/files/manifest_path.h"

#define STEPS_MAX 256U /* Maximum number of names that are looked up to resolve one link. */
#define RESOLVED_MAX (GN_NAME_PATH_MAX + 2U)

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

static size_t parent_end(const char *path, size_t end)
{
    while (path[--end] != '/')
        continue;
    return end;
}

/* Replaces the link whose name ends at path[*end] with its target, and sets *end to the length of the part that is
 * resolved. A slash precedes each name in `path`. Returns false if the target is not acceptable. */
static bool substitute_link(char path[RESOLVED_MAX], size_t *end, struct gn_slice target)
{
    char text[RESOLVED_MAX], *rest = NULL;
    const int n = snprintf(text, sizeof text, "%.*s%s", (int)target.len, (const char *)target.data, path + *end);
    if ((size_t)n >= sizeof text || text[0] == '/')
        return false;
    size_t len = *end = parent_end(path, *end);
    for (const char *name = strtok_r(text, "/", &rest); name; name = strtok_r(NULL, "/", &rest)) {
        const bool ascends = strcmp(name, "..") == 0;
        if (ascends ? len == 0 || len > *end : len + 1U + strlen(name) >= RESOLVED_MAX)
            return false;
        if (ascends)
            len = *end = parent_end(path, len);
        else if (strcmp(name, ".") != 0)
            len += (size_t)snprintf(path + len, RESOLVED_MAX - len, "/%s", name);
    }
    path[len] = '\0';
    return true;
}

bool gn_files_tree_confines(const struct gn_files_tree *t, const struct gn_manifest_entry *link,
                            gn_files_tree_link_fn existing, void *data)
{
    char path[RESOLVED_MAX];
    struct gn_slice target = link->target;
    size_t end = (size_t)snprintf(path, sizeof path, "/%s", (const char *)link->path.data);
    for (unsigned step = 0; step < STEPS_MAX; step++) {
        if (target.len > 0 && !substitute_link(path, &end, target))
            return false;
        if (path[end] == '\0')
            return true;
        end += 1U + strcspn(path + end + 1U, "/");
        const struct gn_slice prefix = gn_slice_of(path + 1, end - 1U);
        const struct gn_manifest_entry *e = gn_files_tree_find(t, prefix);
        if (e && e->type != GN_MANIFEST_FOLDER)
            target = e->target;
        else
            target = existing ? existing(data, prefix) : gn_slice_of(NULL, 0);
    }
    return false;
}
