/* node/api/server.h - serves a node's control API on api.sock in the data folder. Either front end can open it. */
#ifndef GN_NODE_API_SERVER_H
#define GN_NODE_API_SERVER_H

#include "node/node.h"
#include "rpc/server/server.h"

/* Creates the server and listens on api.sock. Call this between gn_node_new and gn_node_start. The caller may add TCP
 * listeners. On failure, `why` receives a message for the user.
 *
 * If *out is not NULL, even after a failure, the caller must drain the server before gn_node_close and free the server
 * after gn_node_free. */
GN_MUST_CHECK enum gn_err gn_api_server_open(struct gn_rpc_server **out, char why[GN_WHY_MAX], struct gn_node *n);
/* Reads the file of the setting token-list again. After an error, the previous tokens stay valid. */
GN_MUST_CHECK enum gn_err gn_api_server_load_token_list(struct gn_rpc_server *s, char why[GN_WHY_MAX],
                                                        const struct gn_node *n);

#endif
