/* node/api/replicas.h - reports the members of the node's spaces in the metrics and to `ghostnet doctor`. */
#ifndef GN_NODE_API_REPLICAS_H
#define GN_NODE_API_REPLICAS_H

#include "node/api/api.h"

void gn_api_replicas_emit(struct gn_node *n, gn_api_metric_fn emit, void *data);
void gn_api_replicas_check(struct gn_node *n, struct gn_machine_report *r);

#endif
