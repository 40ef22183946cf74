/* node/doctor/subjects.h - the checks of single subjects. Each function adds its findings to a report. */
#ifndef GN_NODE_DOCTOR_SUBJECTS_H
#define GN_NODE_DOCTOR_SUBJECTS_H

#include "node/api/api.h"
#include "node/mainline/selftest.h"

void gn_doctor_check_mainline(const struct gn_node *n, struct gn_machine_report *r);
/* Adds the steps of a test that has ended. The steps after a failed step are omitted. */
void gn_doctor_report_mainline_test(const struct gn_selftest *t, struct gn_machine_report *r);
/* Reports a saved key that is not in use yet, silence that a missed rotation could explain, the file of the current
 * key, and the latest removals. */
void gn_doctor_check_network_key(struct gn_node *n, struct gn_machine_report *r);
/* Adds a warning for each space or folder that has left this node out, or whose rekey is not complete. */
void gn_doctor_check_rekeys(struct gn_node *n, struct gn_machine_report *report);
/* Adds a line for each of the first folders that need attention, or one line if none does. */
void gn_doctor_check_folders(struct gn_node *n, struct gn_machine_report *r);
void gn_doctor_check_replicas(struct gn_node *n, struct gn_machine_report *r);
/* Queries the voters of all spaces, and returns true while a reply may still arrive. */
bool gn_doctor_has_pending_voters(struct gn_node *n);
/* Queries the voters of all spaces, and passes `node` and `call` to `resume` when they have replied, or after 3 s. */
void gn_doctor_await_voters(struct gn_node *n, struct gn_api_call *call,
                            void (*resume)(void *node, struct gn_api_call *call));
/* Adds a finding for each space with a voter that is unreachable or has stopped voting. `is_sample` selects
 * gn_locks_sample_voters. */
void gn_doctor_check_voters(struct gn_node *n, struct gn_machine_report *r, bool is_sample);

#endif
