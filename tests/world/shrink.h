/* tests/world/shrink.h - reduces a failing plan. */
#ifndef GN_TESTS_WORLD_SHRINK_H
#define GN_TESTS_WORLD_SHRINK_H

#include "tests/world/plan.h"

/* Removes actions from `plan` for as long as it still violates `invariant`. Returns the CPU seconds used. */
double shrink_plan(struct plan *plan, const char *invariant);

#endif
