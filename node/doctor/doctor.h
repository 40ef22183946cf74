/* node/doctor/doctor.h - the operations of the control API that run the checks of `ghostnet doctor`. */
#ifndef GN_NODE_DOCTOR_DOCTOR_H
#define GN_NODE_DOCTOR_DOCTOR_H

#include "node/api/api.h"

extern const struct gn_api_ops gn_api_doctor_ops;
void gn_api_nat(void *node, struct gn_api_call *call); /* libghostnet.so.1 exports this operation. */
/* Runs the checks that wait for no response, and adds them to `r`. Fills `out`, which points into `r`, and returns
 * its length. */
size_t gn_doctor_check_passively(struct gn_node *n, struct gn_api_check out[GN_MACHINE_CHECKS_MAX],
                                 struct gn_machine_report *r);
/* Emits whether each of those checks fails. */
void gn_doctor_emit(struct gn_node *n, gn_api_metric_fn emit, void *data);

#endif
