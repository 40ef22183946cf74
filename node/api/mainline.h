/* node/api/mainline.h - reports the use of the Mainline DHT in the API and in the metrics. */
#ifndef GN_NODE_API_MAINLINE_H
#define GN_NODE_API_MAINLINE_H

#include "node/api/api.h"

void gn_api_mainline_describe(const struct gn_node *n, struct gn_api_mainline *out);
void gn_api_mainline_emit(const struct gn_node *n, gn_api_metric_fn emit, void *data);

#endif
