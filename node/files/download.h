/* node/files/download.h - transfers: links that are being fetched, each from several providers.
 *
 * Life: gn_files_download_new .. gn_files_download_free; a transfer from gn_files_download_fetch until it is forgotten
 * as one of the oldest that ended. Threads: the loop's. Purity: none.
 *
 * Phases of a transfer. INFO: the first provider that knows the content tells length and root, which the content id
 * proves. MANIFEST: a folder's list is fetched like any file, and kept in the data folder. FILES: the file, or the
 * folder's files, a few at a time. What has to be known after a kill is in the store; what is on disk already is found
 * by its own state files.
 */
#ifndef GN_NODE_FILES_DOWNLOAD_H
#define GN_NODE_FILES_DOWNLOAD_H

#include "node/files/part.h"
#include "node/files/unshare.h"

struct gn_files_download;

struct gn_files_download_config {
    const struct gn_files_env *env;
    struct gn_files_pool *pool;
    struct gn_files_catalog *catalog;
    const struct gn_files_unsharer *unsharer;
    struct gn_files_parts *parts;
    gn_time_us stuck_after; /* nothing has come for so long: a transfer says why */
};

GN_MUST_CHECK enum gn_err gn_files_download_new(struct gn_files_download **out,
                                                const struct gn_files_download_config *config);
/* Goes on with the transfers that were running when the node stopped. */
void gn_files_download_load(struct gn_files_download *d);
bool gn_files_download_tick(struct gn_files_download *d);   /* true: some run */
void gn_files_download_settle(struct gn_files_download *d); /* after each work that is done, or several */
void gn_files_download_close(struct gn_files_download *d);  /* ends them; they go on at the next start */
void gn_files_download_free(struct gn_files_download *d);

size_t gn_files_download_running(const struct gn_files_download *d);
uint64_t gn_files_download_bytes(const struct gn_files_download *d); /* verified and written since the start */
/* Bytes that running transfers bring into the data folder, with the next one that waits for room there. */
uint64_t gn_files_download_incoming_bytes(const struct gn_files_download *d);
/* Those that wait for room there go on, if there is enough now. */
void gn_files_download_admit(struct gn_files_download *d);
/* Ends the next one that waits with QUOTA. False: there is none. */
bool gn_files_download_refuse(struct gn_files_download *d);
/* Those that are under way and not listed in the catalog: fills `out`, with room for gn_files_download_running of them.
 * Returns how many there are. */
size_t gn_files_download_describe(struct gn_files_download *d, struct gn_api_file *out);

/* As in struct gn_api_ops (rpc/api/api.h). */
void gn_files_download_fetch(struct gn_files_download *d, struct gn_api_call *call, const struct gn_api_fetch *req);
/* The same of what is here already: replaces files that a disk has damaged, and none that somebody has changed. */
void gn_files_download_repair(struct gn_files_download *d, struct gn_api_call *call, const struct gn_api_fetch *req);
void gn_files_download_list(struct gn_files_download *d, struct gn_api_call *call);
void gn_files_download_watch(struct gn_files_download *d, struct gn_api_call *call, uint64_t id);
void gn_files_download_cancel(struct gn_files_download *d, struct gn_api_call *call, uint64_t id);

#endif
