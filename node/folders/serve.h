/* node/folders/serve.h - sends the contents of synced folders to their members.
 *
 * A node has one server, to which each folder is attached. A stream starts with a proof that the peer knows a
 * folder's seal key, and can then fetch only that folder's contents (docs/protocol/files.md, "Folder contents").
 * All functions must be called on the event loop's thread. Files are read and hashed on worker threads.
 */
#ifndef GN_NODE_FOLDERS_SERVE_H
#define GN_NODE_FOLDERS_SERVE_H

#include "node/folders/content.h"

struct gn_folder_server;
struct gn_folder_served;

/* Creates the server, which accepts streams immediately. Returns GN_E_NO_MEMORY on failure. */
GN_MUST_CHECK enum gn_err gn_folder_server_new(struct gn_folder_server **out, const struct gn_folder_transfer_env *env);
/* Stops the server. When its jobs have finished, frees the server and calls
 * `closed` from the event loop. Every folder must have been detached, and the links must still exist. */
void gn_folder_server_close(struct gn_folder_server *server, void (*closed)(void *data), void *data);

/* Starts to serve a folder. Returns GN_E_NO_MEMORY, or GN_E_LIMIT if the path is too long. */
GN_MUST_CHECK enum gn_err gn_folder_serve_attach(struct gn_folder_served **out, struct gn_folder_server *server,
                                                 const struct gn_folder_copies *copies);
/* Resets the folder's streams and frees `served`, which may be NULL. No callback runs afterwards. */
void gn_folder_serve_detach(struct gn_folder_served *served);
/* Returns the number of bytes of content and hashes that were sent since the folder was attached. */
uint64_t gn_folder_serve_bytes(const struct gn_folder_served *served);

#endif
