/* tests/world/plan.h - a plan: the seed and the timed actions of one run, and their text form.
 *
 * The first line is `seed N`. Every other line is `MILLISECONDS VERB NAME=VALUE...`, and `#` starts a comment line. An
 * omitted parameter is 0, or its first choice. An action whose precondition is missing does nothing, so every subset
 * of a plan's actions is a valid plan.
 */
#ifndef GN_TESTS_WORLD_PLAN_H
#define GN_TESTS_WORLD_PLAN_H

#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>

#include "sim/world/users.h"

#define PLAN_ACTIONS_MAX 2048U
#define PLAN_LINE_MAX 200U

struct plan {
    uint64_t seed;
    struct action actions[PLAN_ACTIONS_MAX]; /* Sorted by time. Actions of the same time keep their order. */
    size_t len;
};

/* Parses one action and inserts it. `tables` ends with NULL. On failure, prints the reason and returns false. */
bool plan_add(struct plan *p, const struct verb *const *tables, const char *line);
bool plan_read(struct plan *p, const struct verb *const *tables, const char *path);
void plan_format_action(char out[PLAN_LINE_MAX], const struct action *a);
void plan_write(const struct plan *p, FILE *out);

#endif
