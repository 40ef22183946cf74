/* node/api/folders.h - the parts of the metrics and of `ghostnet doctor` that concern synced folders. */
#ifndef GN_NODE_API_FOLDERS_H
#define GN_NODE_API_FOLDERS_H

#include "node/api/api.h"

/* Returns the node's folder service, or NULL once the node is closing. */
void *gn_api_folders_of(void *node);
void gn_api_folders_emit(struct gn_node *n, gn_api_metric_fn emit, void *data);
/* Adds a line for each of the first folders that need attention, or one line if none does. */
void gn_api_folders_check(struct gn_node *n, struct gn_machine_report *r);

#endif
