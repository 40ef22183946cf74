/* tests/world/shrink.c - presents a plan to the shrinker of `ghostnet sim`. */
#include "tests/world/shrink.h"

#include <string.h>

#include "base/check.h"
#include "sim/replay/shrink.h"
#include "sim/run/action.h"
#include "sim/world/nodes.h"
#include "tests/world/run.h"

struct shrinker {
    struct plan original, candidate, *best;
    const char *invariant;
    double cpu_s;
};

static enum gn_err try_candidate(void *context, bool *same, gn_time_us *at, const struct gn_plan *entries)
{
    struct shrinker *s = context;
    *at = 0;
    *same = false;
    if (entries->head.seed != s->original.seed) /* Trying other seeds would take too long. */
        return GN_OK;
    s->candidate.len = entries->len;
    for (size_t i = 0; i < entries->len; i++)
        s->candidate.actions[i] = s->original.actions[entries->entries[i].args[0]];
    const struct result *r = run_plan(&s->candidate, SILENT);
    s->cpu_s += r->cpu_s;
    *same = strcmp(r->outcome.invariant, s->invariant) == 0;
    if (*same)
        *s->best = s->candidate;
    return GN_OK;
}

double shrink_plan(struct plan *plan, const char *invariant)
{
    struct shrinker s = {.original = *plan, .candidate.seed = plan->seed, .best = plan, .invariant = invariant};
    struct gn_plan entries = {.head = {.seed = plan->seed, .nodes = MACHINES_MAX}};
    for (size_t i = 0; i < plan->len; i++) {
        /* The shrinker never changes the target of a lookup, which can therefore hold the action's index. */
        const char *first = plan->actions[i].verb->parameters[0].name;
        const unsigned node = first && strcmp(first, "node") == 0 ? plan->actions[i].args[0] : SEED_NODE;
        GN_CHECK(gn_plan_add(&entries, &(struct gn_plan_entry){.place = node, .act = GN_ACTION_LOOKUP, .args = {i}}) ==
                 GN_OK);
    }
    GN_CHECK(gn_shrink(&entries, &(struct gn_shrink_oracle){.ctx = &s, .fails = try_candidate}) == GN_OK);
    gn_plan_fini(&entries);
    return s.cpu_s;
}
