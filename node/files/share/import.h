/* node/files/share/import.h - adds the user's content to the catalog, either shared in place or uploaded through the
 * control API.
 *
 * All functions must be called on the event loop's thread. Walking, hashing and writing run on worker threads.
 */
#ifndef GN_NODE_FILES_SHARE_IMPORT_H
#define GN_NODE_FILES_SHARE_IMPORT_H

#include "node/files/catalog/unshare.h"
#include "node/files/share/share.h"

struct gn_files_import;

GN_MUST_CHECK enum gn_err gn_files_import_new(struct gn_files_import **out, const struct gn_files_env *env,
                                              struct gn_files_catalog *catalog,
                                              const struct gn_files_unsharer *unsharer);
void gn_files_import_close(struct gn_files_import *import); /* Cancels all shares and all idle uploads. */
void gn_files_import_free(struct gn_files_import *import);  /* Frees the module. No share or upload may be left. */
/* Returns the size of the finished and running uploads, to which the limit `uploaded` applies. */
uint64_t gn_files_import_uploaded(const struct gn_files_import *import);

/* The following functions implement the share and upload operations of struct gn_api_ops (rpc/api/api.h). */
void gn_files_import_share(struct gn_files_import *import, struct gn_api_call *call, const struct gn_files_share *req);
void gn_files_import_open(struct gn_files_import *import, struct gn_api_call *call, const struct gn_files_share *req);
void gn_files_import_write(struct gn_files_import *import, struct gn_api_call *call, const struct gn_api_chunk *req);
void gn_files_import_commit(struct gn_files_import *import, struct gn_api_call *call, const struct gn_api_handle *req);
void gn_files_import_abort(struct gn_files_import *import, uint64_t handle);

#endif
