/* node/files/reader.h - a file's bytes for the control API: open, read pieces, close.
 *
 * Life: gn_files_reader_new .. gn_files_reader_free. Threads: the loop's; files are read on threads of the pool.
 * Purity: none.
 */
#ifndef GN_NODE_FILES_READER_H
#define GN_NODE_FILES_READER_H

#include "node/files/catalog.h"

struct gn_files_reader;

GN_MUST_CHECK enum gn_err gn_files_reader_new(struct gn_files_reader **out, const struct gn_files_env *env,
                                              struct gn_files_pool *pool, struct gn_files_catalog *catalog);
/* Calls that wait for a file that is looked at again. True: it needs the next tick. */
bool gn_files_reader_tick(struct gn_files_reader *all);
void gn_files_reader_close(struct gn_files_reader *all); /* each ends with its last work */
void gn_files_reader_free(struct gn_files_reader *all);  /* a quiet one */

/* As in struct gn_api_ops (rpc/api/api.h): file_open, file_read, file_close. */
void gn_files_reader_open(struct gn_files_reader *all, struct gn_api_call *call, const struct gn_id *root);
void gn_files_reader_read(struct gn_files_reader *all, struct gn_api_call *call, const struct gn_api_read *req);
void gn_files_reader_end(struct gn_files_reader *all, uint64_t handle);

#endif
