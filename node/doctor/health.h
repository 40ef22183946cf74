/* node/doctor/health.h - the parts of the metrics and of `ghostnet doctor` that concern the DHT's health and topics. */
#ifndef GN_NODE_DOCTOR_HEALTH_H
#define GN_NODE_DOCTOR_HEALTH_H

#include "node/api/api.h"

void gn_api_health_emit(struct gn_node *n, gn_api_metric_fn emit, void *data);
/* Adds a line for each problem. Returns true if too few peers respond, in which case it has added the line `peers`. */
bool gn_api_health_check(struct gn_node *n, struct gn_machine_report *r);

#endif
