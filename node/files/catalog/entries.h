/* node/files/catalog/entries.h - lists the entries of a folder whose manifest this node has. */
#ifndef GN_NODE_FILES_CATALOG_ENTRIES_H
#define GN_NODE_FILES_CATALOG_ENTRIES_H

#include "node/files/catalog/catalog.h"

/* Keeps the manifest and the position of a few listings between their pages. A further listing replaces the oldest
 * one, whose next page then reads the manifest again. */
struct gn_files_entries {
    const struct gn_files_env *env;
    struct gn_files_catalog *catalog;
    struct gn_list cursors; /* The newest cursor is first. */
};

/* Borrows `env` and `catalog`. */
void gn_files_entries_init(struct gn_files_entries *all, const struct gn_files_env *env,
                           struct gn_files_catalog *catalog);
/* Frees the kept manifests. No page may be in progress. */
void gn_files_entries_fini(struct gn_files_entries *all);
/* Implements the `entries` operation of struct gn_api_ops. The manifest is read on a worker thread. */
void gn_files_entries_list(struct gn_files_entries *all, struct gn_api_call *call,
                           const struct gn_api_entries_request *req);
/* Frees the manifests of abandoned listings. Returns true while a manifest is kept. */
bool gn_files_entries_tick(struct gn_files_entries *all, gn_time_us now);

#endif
