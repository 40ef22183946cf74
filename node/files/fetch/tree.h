/* node/files/fetch/tree.h - finds the selected entries of a manifest by their paths on disk, and resolves their
 * symbolic links. The functions do no I/O, and may be called on any thread. */
#ifndef GN_NODE_FILES_FETCH_TREE_H
#define GN_NODE_FILES_FETCH_TREE_H

#include "node/files/resolve.h"
#include "node/files/selection.h"

struct gn_files_tree {
    const struct gn_alloc *alloc;
    struct gn_manifest_entry *entries; /* Sorted by their paths, which are decoded and end with a NUL. */
    size_t len, files;
    char *paths;
};

/* Borrows the selection's manifest. Returns GN_E_NO_MEMORY on failure. Call gn_files_tree_fini even after an error. */
GN_MUST_CHECK enum gn_err gn_files_tree_init(struct gn_files_tree *t, const struct gn_files_selection *selection);
void gn_files_tree_fini(struct gn_files_tree *t);
/* Sorts a tree whose entries the caller has filled. */
void gn_files_tree_sort(struct gn_files_tree *t);
/* Returns the entry at the relative `path`, or NULL. The parent of an entry is a folder entry without a path. */
const struct gn_manifest_entry *gn_files_tree_find(const struct gn_files_tree *t, struct gn_slice path);

/* Returns true if gn_files_resolve_link accepts `link`. `existing` reads the paths that the tree does not list as a
 * file or link, and may be NULL. */
bool gn_files_tree_confines(const struct gn_files_tree *t, const struct gn_manifest_entry *link,
                            gn_files_link_fn existing, void *data);

#endif
