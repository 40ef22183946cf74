/* node/files/verify.h - reads every file again and compares it with what was hashed; fetches anew what is damaged.
 *
 * Life: gn_files_verify_new .. gn_files_verify_free, when the pool is quiet. Threads: the loop's; files are read on the
 * pool. Purity: none.
 *
 * Disks lose bits without a word. A file that its owner has changed is none of those: the catalog notices that by
 * itself.
 */
#ifndef GN_NODE_FILES_VERIFY_H
#define GN_NODE_FILES_VERIFY_H

#include "node/files/download.h"

struct gn_files_verify;

GN_MUST_CHECK enum gn_err gn_files_verify_new(struct gn_files_verify **out, const struct gn_files_env *env,
                                              struct gn_files_pool *pool, struct gn_files_catalog *catalog,
                                              struct gn_files_download *download);
void gn_files_verify_close(struct gn_files_verify *v); /* its call fails with CLOSED */
void gn_files_verify_free(struct gn_files_verify *v);

/* As files_check in struct gn_api_ops (rpc/api/api.h). FULL: another one is under way. */
void gn_files_verify_start(struct gn_files_verify *v, struct gn_api_call *call, const struct gn_api_check_files *req);

#endif
