/* node/api/mainline.h - reports the use of the Mainline DHT in the API, in the metrics and to `ghostnet doctor`. */
#ifndef GN_NODE_API_MAINLINE_H
#define GN_NODE_API_MAINLINE_H

#include "node/api/api.h"
#include "node/mainline/selftest.h"

void gn_api_mainline_describe(const struct gn_node *n, struct gn_api_mainline *out);
void gn_api_mainline_emit(const struct gn_node *n, gn_api_metric_fn emit, void *data);
void gn_api_mainline_check(const struct gn_node *n, struct gn_machine_report *r);
/* Adds the steps of a test that has ended. The steps after a failed step are omitted. */
void gn_api_mainline_report_test(const struct gn_selftest *t, struct gn_machine_report *r);

#endif
