/* node/files/serve/server.h - serves complete files and unfinished downloads to peers.
 *
 * All functions must be called on the event loop's thread. Files are read on worker threads.
 */
#ifndef GN_NODE_FILES_SERVE_SERVER_H
#define GN_NODE_FILES_SERVE_SERVER_H

#include "node/files/catalog/eviction.h"

/* Maximum number of buffers that are in use for sending to all peers together, 64 MiB in total. */
#define GN_FILES_SERVER_BUFS 256U

struct gn_files_server;

GN_MUST_CHECK enum gn_err gn_files_server_new(struct gn_files_server **out, const struct gn_files_env *env,
                                              struct gn_files_catalog *catalog, struct gn_files_parts *parts,
                                              struct gn_files_eviction *eviction);
void gn_files_server_start(struct gn_files_server *server); /* Starts to accept streams from peers. */
void gn_files_server_close(struct gn_files_server *server); /* Resets all streams, and accepts no new streams. */
bool gn_files_server_is_idle(const struct gn_files_server *server);
void gn_files_server_free(struct gn_files_server *server); /* Frees the server. No stream may be left. */

struct gn_files_server_stats {
    size_t streams, bufs_lent;
    uint64_t bytes; /* Bytes of file data sent since the node started. */
};
void gn_files_server_stats(const struct gn_files_server *server, struct gn_files_server_stats *out);
/* Describes at most `cap` streams that are sending content, and returns their number. The names are borrowed. */
size_t gn_files_server_list(const struct gn_files_server *server, struct gn_api_outgoing *out, size_t cap);

#endif
