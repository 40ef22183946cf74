/* node/files/folder_stats.h - what others got of each folder: the bytes of all files in it.
 *
 * Life: gn_files_tally_new .. gn_files_tally_free, when the pool is quiet. Threads: the loop's; lists of folders are
 * read on the pool. Purity: none.
 */
#ifndef GN_NODE_FILES_FOLDER_STATS_H
#define GN_NODE_FILES_FOLDER_STATS_H

#include "node/files/catalog.h"

struct gn_files_folder_stats;

GN_MUST_CHECK enum gn_err gn_files_folder_stats_new(struct gn_files_folder_stats **out, const struct gn_files_env *env,
                                                    struct gn_files_pool *pool, struct gn_files_catalog *catalog);
void gn_files_folder_stats_free(struct gn_files_folder_stats *t);
/* Counts anew, unless nothing was sent since: `served` are the bytes that the server has sent ever. The pool's owner
 * hears when it is done. */
void gn_files_folder_stats_start(struct gn_files_folder_stats *t, uint64_t served);
bool gn_files_folder_stats_is_busy(const struct gn_files_folder_stats *t);

#endif
