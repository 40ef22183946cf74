/* node/files/quota.h - the room that fetched and uploaded files may take in the data folder, and the cleaning that
 * people ask for.
 *
 * Life: gn_files_quota_new .. gn_files_quota_free. Threads: the loop's. Purity: none.
 *
 * A fetch that has too little room makes some: what was not used for the longest time goes (keep.h). When that is not
 * enough the fetch ends, and says so.
 */
#ifndef GN_NODE_FILES_QUOTA_H
#define GN_NODE_FILES_QUOTA_H

#include "node/files/download.h"
#include "node/files/eviction.h"

struct gn_files_quota;

GN_MUST_CHECK enum gn_err gn_files_quota_new(struct gn_files_quota **out, const struct gn_files_env *env,
                                             struct gn_files_catalog *catalog, struct gn_files_eviction *eviction,
                                             struct gn_files_download *download);
void gn_files_quota_free(struct gn_files_quota *q);
void gn_files_quota_tick(struct gn_files_quota *q, gn_time_us now);
/* As files_clean in struct gn_api_ops (rpc/api/api.h). */
void gn_files_quota_clean(struct gn_files_quota *q, struct gn_api_call *call, const struct gn_api_clean *req);

#endif
