/* tests/world/shrink.c - removes whole services, then whole nodes, and then ever smaller ranges of actions. */
#include "tests/world/shrink.h"

#include <string.h>

#include "sim/world/nodes.h"
#include "tests/world/run.h"

struct shrinker {
    struct plan *best;
    const char *invariant;
    bool removed[PLAN_ACTIONS_MAX]; /* The actions of `best` that the next attempt omits. */
    double cpu_s;
};

/* Returns true, and keeps the smaller plan, if that plan still fails in the same way. */
static bool attempt(struct shrinker *s)
{
    static struct plan candidate;
    candidate.seed = s->best->seed;
    candidate.len = 0;
    for (size_t i = 0; i < s->best->len; i++)
        if (!s->removed[i])
            candidate.actions[candidate.len++] = s->best->actions[i];
    memset(s->removed, 0, sizeof s->removed);
    if (candidate.len == s->best->len)
        return false;
    const struct result *r = run_plan(&candidate, SILENT);
    s->cpu_s += r->cpu_s;
    if (strcmp(r->outcome.invariant, s->invariant) != 0)
        return false;
    *s->best = candidate;
    return true;
}

/* Omits every action that has this value for the parameter, or that has the parameter at all if `value` is negative. */
static void attempt_without(struct shrinker *s, const char *parameter, int value)
{
    for (size_t i = 0; i < s->best->len; i++) {
        const struct action *a = &s->best->actions[i];
        for (size_t k = 0; k < PARAMETERS_MAX && a->verb->parameters[k].name; k++)
            if (strcmp(a->verb->parameters[k].name, parameter) == 0 && (value < 0 || a->args[k] == (unsigned)value))
                s->removed[i] = true;
    }
    attempt(s);
}

static bool attempt_ranges(struct shrinker *s, size_t size)
{
    bool shrunk = false;
    for (size_t end = s->best->len; end > 0; end = end > size ? end - size : 0) {
        for (size_t i = end > size ? end - size : 0; i < end; i++)
            s->removed[i] = true;
        shrunk = attempt(s) || shrunk;
    }
    return shrunk;
}

double shrink_plan(struct plan *plan, const char *invariant)
{
    struct shrinker s = {.best = plan, .invariant = invariant};
    attempt_without(&s, "file", -1);
    attempt_without(&s, "path", -1);
    attempt_without(&s, "topic", -1);
    attempt_without(&s, "space", -1);
    for (int node = MACHINES_MAX - 1; node > 0; node--)
        attempt_without(&s, "node", node);
    for (size_t size = plan->len / 4; size > 1; size /= 2)
        attempt_ranges(&s, size);
    while (attempt_ranges(&s, 1)) {
    }
    return s.cpu_s;
}
