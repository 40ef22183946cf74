/* node/files/serve/reader.h - lets clients of the control API read files, including those that are still downloading.
 *
 * A call waits if a running transfer has not delivered its data yet, and that transfer then fetches the data first.
 * Only verified data is returned. All functions must be called on the event loop's thread. Files are read on worker
 * threads.
 */
#ifndef GN_NODE_FILES_SERVE_READER_H
#define GN_NODE_FILES_SERVE_READER_H

#include "node/files/fetch/download.h"

struct gn_files_reader;

GN_MUST_CHECK enum gn_err gn_files_reader_new(struct gn_files_reader **out, const struct gn_files_env *env,
                                              struct gn_files_catalog *catalog, struct gn_files_parts *parts,
                                              struct gn_files_download *download);
/* Continues the calls that are waiting for a download. Call it whenever a worker job has finished. */
void gn_files_reader_wake(struct gn_files_reader *all);
/* Retries all waiting calls, and ends those that have timed out. Returns true while any reader exists. */
bool gn_files_reader_tick(struct gn_files_reader *all);
/* Closes all readers. A busy reader is freed when its job has finished. */
void gn_files_reader_close(struct gn_files_reader *all);
void gn_files_reader_free(struct gn_files_reader *all); /* Frees the module. No reader may be left. */

/* The following functions implement file_open, file_read and file_close of struct gn_api_ops (rpc/api/api.h). */
void gn_files_reader_open(struct gn_files_reader *all, struct gn_api_call *call, const struct gn_api_file_open *req);
void gn_files_reader_read(struct gn_files_reader *all, struct gn_api_call *call, const struct gn_api_read *req);
void gn_files_reader_end(struct gn_files_reader *all, uint64_t handle);

#endif
