/* node/api/folders.h - the folder service of the control API, and the metrics of synced folders. */
#ifndef GN_NODE_API_FOLDERS_H
#define GN_NODE_API_FOLDERS_H

#include "node/api/api.h"

/* Returns the node's folder service, or NULL once the node is closing. */
void *gn_api_folders_of(void *node);
void gn_api_folders_emit(struct gn_node *n, gn_api_metric_fn emit, void *data);

#endif
