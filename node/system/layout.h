/* node/system/layout.h - lists every entry that a node creates in its data folder.
 *
 * The backup saves the entries of this list, and the guard keeps shares and downloads away from them. A new file or
 * subfolder therefore needs only a row in layout.c, and a row in own_files.c if it holds secrets.
 */
#ifndef GN_NODE_SYSTEM_LAYOUT_H
#define GN_NODE_SYSTEM_LAYOUT_H

#include <stddef.h>

enum gn_layout_kind {
    GN_LAYOUT_FILE,
    GN_LAYOUT_DATABASE,  /* A subfolder with one LMDB database. */
    GN_LAYOUT_DATABASES, /* A subfolder whose own subfolders each hold one LMDB database. */
    GN_LAYOUT_BLOBS,     /* The subfolder of storage/blob. */
    GN_LAYOUT_SCRATCH,   /* A temporary subfolder. */
};

struct gn_layout_entry {
    const char *name; /* A leading '*' matches any text. */
    enum gn_layout_kind kind;
    bool is_secret;     /* The file must not be shared, even through a link from outside the data folder. */
    bool is_disposable; /* A restored node does not need the entry, so a backup omits it. */
};

/* Returns the entry at `index`, or NULL after the last entry. */
const struct gn_layout_entry *gn_layout_at(size_t index);
/* Returns the entry that matches a top-level `name` of the data folder, or NULL. */
const struct gn_layout_entry *gn_layout_find(const char *name);
/* Returns the entry that contains the file at the relative `path`, or NULL if a backup must not contain that file. The
 * path may be untrusted, and an accepted path never leaves the data folder. */
const struct gn_layout_entry *gn_layout_saved(const char *path);

#endif
