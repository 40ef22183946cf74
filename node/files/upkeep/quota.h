/* node/files/upkeep/quota.h - enforces the 'fetched' limit of the data folder, and runs the clean-ups that the user
 * requests.
 *
 * If a download does not fit, the least recently used files are evicted (eviction.h). If that frees too little
 * space, the download fails with GN_E_QUOTA. All functions must be called on the event loop's thread.
 */
#ifndef GN_NODE_FILES_UPKEEP_QUOTA_H
#define GN_NODE_FILES_UPKEEP_QUOTA_H

#include "node/files/catalog/eviction.h"
#include "node/files/fetch/download.h"

struct gn_files_quota;

GN_MUST_CHECK enum gn_err gn_files_quota_new(struct gn_files_quota **out, const struct gn_files_env *env,
                                             struct gn_files_catalog *catalog, struct gn_files_eviction *eviction,
                                             struct gn_files_download *download);
void gn_files_quota_free(struct gn_files_quota *q);
void gn_files_quota_tick(struct gn_files_quota *q, gn_time_us now);
/* Implements the `files_clean` operation of struct gn_api_ops (rpc/api/api.h). */
void gn_files_quota_clean(struct gn_files_quota *q, struct gn_api_call *call, const struct gn_api_clean *req);

#endif
