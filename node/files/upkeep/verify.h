/* node/files/upkeep/verify.h - detects silent disk corruption by hashing every file again, and repairs damaged files.
 *
 * A file that the user has modified does not count as damaged, and is left to relocate.c. All functions must be
 * called on the event loop's thread. Files are read on worker threads.
 */
#ifndef GN_NODE_FILES_UPKEEP_VERIFY_H
#define GN_NODE_FILES_UPKEEP_VERIFY_H

#include "node/files/fetch/download.h"

struct gn_files_verify;

GN_MUST_CHECK enum gn_err gn_files_verify_new(struct gn_files_verify **out, const struct gn_files_env *env,
                                              struct gn_files_catalog *catalog, struct gn_files_download *download);
void gn_files_verify_close(struct gn_files_verify *v); /* Makes a running check fail with GN_E_CLOSED. */
void gn_files_verify_free(struct gn_files_verify *v);

/* Implements `files_check` of struct gn_api_ops (rpc/api/api.h). Fails with GN_E_FULL if another check is running. */
void gn_files_verify_start(struct gn_files_verify *v, struct gn_api_call *call, const struct gn_api_check_files *req);

#endif
