/* node/files/upkeep/os_missing.h - finds the missing and truncated files of a copy that the node has promised to keep.
 *
 * The index has one path for each content, so it cannot show whether a particular copy of a folder is complete.
 */
#ifndef GN_NODE_FILES_UPKEEP_OS_MISSING_H
#define GN_NODE_FILES_UPKEEP_OS_MISSING_H

#include "node/files/catalog/catalog.h"

struct gn_missing_file {
    struct gn_id id;
    char *path;
};

/* The caller zeroes the struct, and sets the fields before `files`. */
struct gn_missing {
    const struct gn_files_env *env;
    const struct gn_files_catalog *catalog;
    struct gn_id id;
    uint64_t length;
    bool is_folder;
    char *paths; /* An owned copy of the item's paths (see gn_files_item.path), or NULL for the data folder. */

    struct gn_missing_file *files; /* The files that none of the paths has. A manifest counts as a file. */
    size_t len, cap;
    const char *root; /* The first of `paths` whose disk is present, or else the first one. NULL if `paths` is NULL. */
    bool is_away;     /* A file belongs into an empty directory, which may be the mount point of a missing disk. */
};

/* Fills the results. The function blocks, so it runs on a worker thread. Returns GN_E_NO_MEMORY on failure. */
GN_MUST_CHECK enum gn_err gn_os_missing_find(struct gn_missing *m);
/* Frees the results and the paths, and zeroes the struct. */
void gn_os_missing_fini(struct gn_missing *m);
/* Returns true if the nearest existing directory in the absolute `path` is empty, as a bare mount point is. */
bool gn_os_missing_is_away(const char *path);

#endif
