/* tests/world/generate.h - derives a plan from a seed. */
#ifndef GN_TESTS_WORLD_GENERATE_H
#define GN_TESTS_WORLD_GENERATE_H

#include "tests/world/plan.h"

/* Fills `out`. If `nodes` is 0, the seed also chooses the number of nodes, which is usually small. */
void generate_plan(struct plan *out, uint64_t seed, unsigned nodes);
/* Works like generate_plan, but a plan with up to six nodes always enables Mainline. */
void generate_mainline_plan(struct plan *out, uint64_t seed, unsigned nodes);
/* Works like generate_plan, but several nodes publish bursts to one topic over unequal lines. */
void generate_bursts_plan(struct plan *out, uint64_t seed, unsigned nodes);
/* Works like generate_plan, but the plan consists of key rotations and faults. */
void generate_rotation_plan(struct plan *out, uint64_t seed, unsigned nodes);
/* Works like generate_plan, but the plan consists of rekeys of a space, writes and faults. */
void generate_rekey_plan(struct plan *out, uint64_t seed, unsigned nodes);
/* Works like generate_plan, but the plan changes and audits a data centre, which starts with `nodes` pods. */
void generate_fleet_plan(struct plan *out, uint64_t seed, unsigned nodes);
/* Works like generate_plan, but the members of one space update keys among wrong clocks and long absences. */
void generate_history_plan(struct plan *out, uint64_t seed, unsigned nodes);
/* Works like generate_plan, but the members of one space run a queue for 40 days in small stores. */
void generate_queue_plan(struct plan *out, uint64_t seed, unsigned nodes);
/* Works like generate_plan, but concurrent clients use a node whose slow disk fails and loses power. */
void generate_disk_plan(struct plan *out, uint64_t seed, unsigned nodes);

#endif
