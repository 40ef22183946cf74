/* node/files/server.h - answers other nodes: ranges of files that are here, also of those that are being fetched.
 *
 * Life: gn_files_server_new .. gn_files_server_free. Threads: the loop's; files are read on threads of the pool.
 * Purity: none.
 */
#ifndef GN_NODE_FILES_SERVER_H
#define GN_NODE_FILES_SERVER_H

#include "node/files/eviction.h"

#define GN_FILES_SERVER_BUFS 256U /* buffers lent to peers, in all: 64 MiB */

struct gn_files_server;

GN_MUST_CHECK enum gn_err gn_files_server_new(struct gn_files_server **out, const struct gn_files_env *env,
                                              struct gn_files_pool *pool, struct gn_files_catalog *catalog,
                                              struct gn_files_parts *parts, struct gn_files_eviction *eviction);
void gn_files_server_start(struct gn_files_server *server); /* peers may ask */
/* Ends streams that keep buffers and are not read. True: it needs the next tick. */
bool gn_files_server_tick(struct gn_files_server *server);
/* Answers the held availability requests whose download has progressed. Call it whenever a job has finished. */
void gn_files_server_settle(struct gn_files_server *server);
void gn_files_server_close(struct gn_files_server *server); /* ends all streams */
bool gn_files_server_is_idle(const struct gn_files_server *server);
void gn_files_server_free(struct gn_files_server *server); /* a quiet one */

struct gn_files_server_stats {
    size_t streams, bufs_lent;
    uint64_t bytes; /* sent since the start */
};
void gn_files_server_stats(const struct gn_files_server *server, struct gn_files_server_stats *out);

#endif
