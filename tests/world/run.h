/* tests/world/run.h - runs one plan in a child process and a temporary folder. */
#ifndef GN_TESTS_WORLD_RUN_H
#define GN_TESTS_WORLD_RUN_H

#include "sim/world/process.h"
#include "tests/world/plan.h"

struct result {
    struct outcome outcome;
    struct plan plan; /* A copy of the plan, with the number of packets that each fault dropped. */
    double cpu_s;
};

/* Returns the tables of all verbs. The list ends with NULL. */
const struct verb *const *run_verbs(void);
/* Returns the result, which is valid until the next call. */
const struct result *run_plan(const struct plan *plan, enum verbosity verbosity) __attribute__((returns_nonnull));

#endif
