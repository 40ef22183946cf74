/* node/files/import.h - content of the user that comes into the catalog: files and folders that are shared where they
 * are, and files that are uploaded through the control API.
 *
 * Life: gn_files_import_new .. gn_files_import_free. Threads: the loop's; walking, hashing and writing happen on
 * threads of the pool. Purity: none.
 */
#ifndef GN_NODE_FILES_IMPORT_H
#define GN_NODE_FILES_IMPORT_H

#include "node/files/unshare.h"

struct gn_files_import;

GN_MUST_CHECK enum gn_err gn_files_import_new(struct gn_files_import **out, const struct gn_files_env *env,
                                              struct gn_files_pool *pool, struct gn_files_catalog *catalog,
                                              const struct gn_files_unsharer *unsharer);
void gn_files_import_close(struct gn_files_import *import); /* cancels what is at work */
void gn_files_import_free(struct gn_files_import *import);  /* a quiet one */

/* As in struct gn_api_ops (rpc/api/api.h): share, and the four of an upload. */
void gn_files_import_share(struct gn_files_import *import, struct gn_api_call *call, const struct gn_api_share *req);
void gn_files_import_open(struct gn_files_import *import, struct gn_api_call *call, const struct gn_api_share *req);
void gn_files_import_write(struct gn_files_import *import, struct gn_api_call *call, const struct gn_api_chunk *req);
void gn_files_import_commit(struct gn_files_import *import, struct gn_api_call *call, const struct gn_api_handle *req);
void gn_files_import_abort(struct gn_files_import *import, uint64_t handle);

#endif
