/* node/api/declared.h - the spaces and folders that the settings `join-space` and `join-folder` declare. */
#ifndef GN_NODE_API_DECLARED_H
#define GN_NODE_API_DECLARED_H

#include "node/state.h"

/* Joins the declared spaces and folders. Call this before gn_node_start. After an error, `why` holds a message.
 */
GN_MUST_CHECK enum gn_err gn_api_declared_join(struct gn_node *n, char why[GN_WHY_MAX]);
/* Returns NULL if each declared space and folder has been complete, and has not been rekeyed without this node.
 * Otherwise writes the reason to `buffer` and returns the buffer. */
const char *gn_api_declared_why_not_ready(struct gn_node *n, char buffer[GN_API_DETAIL_MAX]);
/* Joins again if the node is not ready, or if an orchestrator has replaced a ticket with one of a later rekey. */
void gn_api_declared_upkeep(struct gn_node *n);

#endif
