/* tests/support/sim_run.h - whole runs of scenarios, for the tests of the simulator.
 *
 * Life: plain calls. Threads: any. Purity: pure but for what is printed.
 */
#ifndef GN_TESTS_SUPPORT_SIM_RUN_H
#define GN_TESTS_SUPPORT_SIM_RUN_H

#include "sim/run/sim.h"

/* To the end, in steps of some seconds; prints what was violated. */
void sim_run(struct gn_sim_report *out, const char *scenario, uint32_t nodes, uint64_t seed, gn_time_us duration,
             enum gn_testbed_fidelity fidelity);
/* Within options->memory_max, which must hold. True: that ended it before its time. */
bool sim_run_out_of_memory(const struct gn_sim_options *options);
void sim_print_violations(const char *scenario, uint64_t seed, const struct gn_sim_claims *c);

#endif
