/* node/files/catalog/folder_stats.h - adds up the bytes that peers have downloaded from the files of each folder.
 *
 * All functions must be called on the event loop's thread. Manifests are read on a worker thread.
 */
#ifndef GN_NODE_FILES_CATALOG_FOLDER_STATS_H
#define GN_NODE_FILES_CATALOG_FOLDER_STATS_H

#include "node/files/catalog/catalog.h"

struct gn_files_folder_stats;

GN_MUST_CHECK enum gn_err gn_files_folder_stats_new(struct gn_files_folder_stats **out, const struct gn_files_env *env,
                                                    struct gn_files_catalog *catalog);
void gn_files_folder_stats_free(struct gn_files_folder_stats *t);
/* Starts a new count, unless `served`, the server's total of sent bytes, is unchanged. The group's `after_jobs`
 * callback is called when the count has finished. */
void gn_files_folder_stats_start(struct gn_files_folder_stats *t, uint64_t served);
bool gn_files_folder_stats_is_busy(const struct gn_files_folder_stats *t);

#endif
