/* tests/world/plan.h - the seed and the timed actions of one run, as a plan of `ghostnet sim` with the tests' verbs.
 *
 * The text format is that of sim/replay/plan_text.h. An action whose precondition is missing does nothing, so every
 * subset of a plan's actions is a valid plan.
 */
#ifndef GN_TESTS_WORLD_PLAN_H
#define GN_TESTS_WORLD_PLAN_H

#include <stdint.h>
#include <stdio.h>

#include "sim/replay/plan_text.h"
#include "sim/world/users.h"

#define PLAN_ACTIONS_MAX 2048U

struct plan {
    uint64_t seed;
    struct action actions[PLAN_ACTIONS_MAX]; /* Sorted by time. Actions of the same time keep their order. */
    size_t len;
};

/* Must be called first. `tables` ends with NULL. */
void plan_set_verbs(const struct verb *const *tables);
/* Inserts an action. `text` is a valid entry without its time. */
void plan_add(struct plan *p, uint32_t at_ms, const char *text);
/* On failure, prints the reason and returns false. */
bool plan_read(struct plan *p, const char *path);
void plan_format_action(char out[GN_PLAN_TEXT_LINE_MAX], const struct action *a);
void plan_write(const struct plan *p, FILE *out);
/* Reduces the plan with the shrinker of `ghostnet sim`, for as long as `fails` returns true. */
void plan_shrink(struct plan *p, bool (*fails)(const struct plan *candidate));

#endif
