/* node/files/catalog/entries.h - lists the entries of a folder whose manifest this node has. */
#ifndef GN_NODE_FILES_CATALOG_ENTRIES_H
#define GN_NODE_FILES_CATALOG_ENTRIES_H

#include "node/files/catalog/catalog.h"

/* Implements the `entries` operation of struct gn_api_ops. The manifest is read on a worker thread. */
void gn_files_entries_list(const struct gn_files_env *env, struct gn_files_catalog *catalog, struct gn_api_call *call,
                           const struct gn_api_entries_request *req);

#endif
