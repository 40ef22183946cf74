/* node/api/declared.h - the spaces and folders that the settings `join-space` and `join-folder` declare. */
#ifndef GN_NODE_API_DECLARED_H
#define GN_NODE_API_DECLARED_H

#include "node/state.h"

/* Joins the declared spaces and folders. Call this before gn_node_start. After an error, `why` holds a message.
 */
GN_MUST_CHECK enum gn_err gn_api_declared_join(struct gn_node *n, char why[GN_WHY_MAX]);
/* Returns true if each declared space and folder is complete, or was complete at an earlier call. */
bool gn_api_declared_are_ready(struct gn_node *n);
/* Joins again while the node is not ready, because an orchestrator may have replaced an outdated ticket. */
void gn_api_declared_upkeep(struct gn_node *n);

#endif
