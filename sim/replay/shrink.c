/* sim/replay/shrink.c - generates smaller candidate plans, starting with the largest reductions. */
#include "sim/replay/shrink.h"

#include <string.h>

#include "base/check.h"
#include "sim/run/action.h"

#define ROUNDS_MAX 16U
#define SEEDS 8U          /* Number of other random seeds to try when no reduction works. */
#define SEEDS_ENTRIES 60U /* Other seeds are tried only for plans with at most this many entries. */
#define KEEP UINT32_MAX   /* Marks an entry that the current pass does not try to remove. */
#define GAPS_MAX 200U     /* Time gaps are shortened only in plans with at most this many entries. */
/* A candidate plan may take this much more virtual time to fail than the smallest failing plan so far. */
#define SLACK GN_MINUTES(5)

struct work {
    struct gn_plan *plan; /* The smallest failing plan so far. */
    struct gn_plan candidate;
    const struct gn_shrink_oracle *oracle;
    /* For each plan entry, the number of the group of entries with which it is removed in the current pass. */
    uint32_t *unit;
    gn_time_us end; /* End time of the original plan. */
    uint64_t seed;  /* Random seed for the candidates of the current removal pass. */
    bool better;    /* True if any reduction succeeded in this round. */
};

/* ---- Candidates ---- */

/* Truncates a plan at the time of its failure, because later entries cannot have caused the failure. */
static void cut_plan_end(struct gn_plan *p, gn_time_us at)
{
    p->head.end = gn_time_min(p->head.end, at);
    while (p->len > 0 && p->entries[p->len - 1U].at > p->head.end) {
        p->len--;
    }
}

/* Starts a new candidate as a copy of the best plan. */
static enum gn_err copy_best_plan(struct work *w)
{
    struct gn_plan *c = &w->candidate;

    c->head = w->plan->head;
    c->len = 0;
    for (size_t i = 0; i < w->plan->len; i++) {
        enum gn_err err = gn_plan_add(c, &w->plan->entries[i]);
        if (err != GN_OK) {
            return err;
        }
    }
    return GN_OK;
}

/* Runs the candidate. If it still fails, it replaces the best plan and *kept is set to true. */
static enum gn_err try_candidate(struct work *w, bool *kept)
{
    gn_time_us at = 0;
    enum gn_err err;

    if (!gn_testbed_net_is_usable(&w->candidate.head.net)) {
        *kept = false;
        return GN_OK;
    }
    w->candidate.head.end = gn_time_min(w->candidate.head.end + SLACK, w->end);
    err = w->oracle->fails(w->oracle->ctx, kept, &at, &w->candidate);
    *kept = *kept && err == GN_OK;
    if (*kept) {
        cut_plan_end(&w->candidate, at);
        GN_CHECK(w->candidate.len <= w->plan->len);
        w->plan->head = w->candidate.head;
        /* The candidate's entries fit into the plan's array, because a candidate never has more entries than the
         * plan. */
        w->plan->len = w->candidate.len;
        if (w->candidate.len > 0) {
            memcpy(w->plan->entries, w->candidate.entries, w->candidate.len * sizeof *w->plan->entries);
        }
        w->better = true;
    }
    return err;
}

/* ---- Removing entries ---- */

enum pass { PASS_FAULTS, PASS_NODES, PASS_WORK, PASS_STARTS, PASSES };

/* Groups the entries into units that are removed together, such as all entries of one node. Returns the number of
 * units. */
static uint32_t number_units(struct work *w, enum pass pass, uint32_t *unit_of_place)
{
    uint32_t units = 0;

    memset(unit_of_place, 0xff, w->plan->head.nodes * sizeof *unit_of_place);
    for (size_t i = 0; i < w->plan->len; i++) {
        const struct gn_plan_entry *e = &w->plan->entries[i];
        const struct gn_action *a = gn_action_of(w->plan, e->act);
        /* Without the final reads, a value that was unreadable only temporarily could count as lost. */
        const bool is_needed = a == &gn_actions[GN_ACTION_READ_ALL];
        bool in_pass = (pass == PASS_FAULTS && a->kind == GN_ACTION_FAULT) ||
                       (pass == PASS_WORK && a->kind == GN_ACTION_WORK && !is_needed) ||
                       (pass == PASS_STARTS && a->kind == GN_ACTION_NODE);
        if (pass == PASS_NODES && !a->worldwide) {
            uint32_t *unit = &unit_of_place[e->place];
            *unit = *unit == KEEP ? units++ : *unit;
            w->unit[i] = *unit;
        } else {
            w->unit[i] = in_pass ? units++ : KEEP;
        }
    }
    return units;
}

/* Runs the plan without `count` groups of entries, starting at group `first`, with the random seed w->seed. If the
 * plan still fails, sets *kept and renumbers the remaining groups. */
static enum gn_err leave_out_units(struct work *w, bool *kept, uint32_t first, uint32_t count)
{
    struct gn_plan *c = &w->candidate;
    size_t units = 0;
    enum gn_err err = copy_best_plan(w);

    if (err != GN_OK) {
        return err;
    }
    c->len = 0;
    for (size_t i = 0; i < w->plan->len; i++) {
        uint32_t unit = w->unit[i];
        if (unit == KEEP || unit < first || unit >= first + count) {
            c->entries[c->len++] = w->plan->entries[i];
        }
    }
    if (c->len == w->plan->len) { /* These groups of entries were already removed when the plan was truncated. */
        *kept = false;
        return GN_OK;
    }
    size_t was = w->plan->len;
    c->head.seed = w->seed;
    err = try_candidate(w, kept);
    for (size_t i = 0; *kept && i < was; i++) {
        uint32_t unit = w->unit[i];
        if (unit == KEEP || unit < first) {
            w->unit[units++] = unit;
        } else if (unit >= first + count) {
            w->unit[units++] = unit - count;
        }
    }
    return err;
}

static enum gn_err run_shrink_pass(struct work *w, enum pass pass, uint32_t *unit_of_place)
{
    uint32_t units = number_units(w, pass, unit_of_place);
    enum gn_err err = GN_OK;

    for (uint32_t chunk = units; chunk > 0 && err == GN_OK; chunk /= 2U) {
        for (uint32_t first = 0; first < units && err == GN_OK;) {
            uint32_t count = chunk < units - first ? chunk : units - first;
            bool kept = false;
            err = leave_out_units(w, &kept, first, count);
            if (kept) {
                units -= count;
            } else {
                first += count;
            }
        }
    }
    return err;
}

static enum gn_err leave_everything_out(struct work *w)
{
    const struct gn_alloc *alloc = w->plan->alloc;
    uint32_t *unit_of_place = gn_alloc_zeroed(alloc, w->plan->head.nodes, sizeof *unit_of_place);
    enum gn_err err = unit_of_place ? GN_OK : GN_E_NO_MEMORY;

    for (unsigned pass = 0; err == GN_OK && pass < PASSES; pass++) {
        err = run_shrink_pass(w, (enum pass)pass, unit_of_place);
    }
    gn_alloc_free(alloc, unit_of_place);
    return err;
}

/* Retries the removals with other random seeds, because a failure that depends on chance may need fewer entries with
 * different ids and losses. */
static enum gn_err other_seeds(struct work *w)
{
    enum gn_err err = GN_OK;

    if (w->better || w->plan->len > SEEDS_ENTRIES) {
        return GN_OK;
    }
    for (unsigned i = 1; err == GN_OK && !w->better && i <= SEEDS; i++) {
        w->seed = w->plan->head.seed + i;
        err = leave_everything_out(w);
    }
    w->seed = w->plan->head.seed;
    return err;
}

/* ---- Simplifying ---- */

/* A number in the plan that the shrinker tries to reduce. `set` writes a new value into the candidate. */
struct variable {
    void (*set)(struct gn_plan *candidate, const struct variable *k, uint64_t value);
    bool of_entry;
    size_t index; /* Index of the plan entry or of the network parameter. */
    unsigned arg; /* Index of the argument or of the group. */
    uint64_t value, least;
};

static void set_net(struct gn_plan *candidate, const struct variable *k, uint64_t value)
{
    gn_plan_net_set(&candidate->head.net, &gn_plan_net_fields[k->index], (uint32_t)value);
}

static void set_group_net(struct gn_plan *candidate, const struct variable *k, uint64_t value)
{
    gn_plan_net_set(&candidate->head.population.nets[k->arg], &gn_plan_net_fields[k->index], (uint32_t)value);
}

static void set_arg(struct gn_plan *candidate, const struct variable *k, uint64_t value)
{
    candidate->entries[k->index].args[k->arg] = value;
}

/* Moves all entries and header times at or after `from` earlier by `less`. */
static void shift_plan(struct gn_plan *candidate, gn_time_us from, gn_time_us less)
{
    gn_time_us *others[] = {&candidate->head.begin, &candidate->head.work_end, &candidate->head.end};

    for (size_t i = 0; i < candidate->len; i++) {
        candidate->entries[i].at -= candidate->entries[i].at >= from ? less : 0;
    }
    for (size_t i = 0; i < GN_ARRAY_LEN(others); i++) {
        *others[i] -= *others[i] >= from ? less : 0;
    }
}

/* Shortens the time gap before an entry to `value`. */
static void set_gap(struct gn_plan *candidate, const struct variable *k, uint64_t value)
{
    shift_plan(candidate, candidate->entries[k->index].at, k->value - value);
}

/* Shortens the time gap before the start of the measurement to `value`. */
static void set_begin(struct gn_plan *candidate, const struct variable *k, uint64_t value)
{
    shift_plan(candidate, candidate->head.begin, k->value - value);
}

/* Reduces a variable as far as the plan still fails. It tries the minimum first, and then repeatedly halves the
 * distance to the minimum. */
static enum gn_err minimize_variable(struct work *w, struct variable k)
{
    uint64_t to = k.least;
    enum gn_err err = GN_OK;

    while (err == GN_OK && k.value > to) {
        bool kept = false;
        err = copy_best_plan(w);
        if (err == GN_OK) {
            k.set(&w->candidate, &k, to);
            err = try_candidate(w, &kept);
        }
        if (k.of_entry && k.index >= w->plan->len) {
            break; /* Truncating the plan has removed this entry. */
        }
        if (kept) {
            k.value = to;
        } else if (to != k.least) {
            break;
        }
        to = k.least + (k.value - k.least) / 2U;
    }
    return err;
}

/* The fidelity of whole nodes is fixed, and their NATs and queues would become worse with lower numbers. */
static bool is_fixed(const struct gn_testbed_net *net, const char *field)
{
    return net->fidelity == GN_TESTBED_WHOLE &&
           (strcmp(field, "fidelity") == 0 || strcmp(field, "queue") == 0 || strncmp(field, "nat-", 4) == 0);
}

static enum gn_err calm_network(struct work *w)
{
    enum gn_err err = GN_OK;

    for (size_t i = 0; err == GN_OK && gn_plan_net_fields[i].name; i++) {
        uint64_t value = gn_plan_net_get(&w->plan->head.net, &gn_plan_net_fields[i]);
        const uint32_t groups =
            gn_plan_net_is_per_group(gn_plan_net_fields[i].offset) ? w->plan->head.population.len : 0;
        if (is_fixed(&w->plan->head.net, gn_plan_net_fields[i].name)) {
            continue;
        }
        err = minimize_variable(w, (struct variable){.set = set_net, .index = i, .value = value});
        for (uint32_t g = 0; err == GN_OK && g < groups; g++) {
            value = gn_plan_net_get(&w->plan->head.population.nets[g], &gn_plan_net_fields[i]);
            err = minimize_variable(w, (struct variable){.set = set_group_net, .index = i, .arg = g, .value = value});
        }
    }
    return err;
}

static enum gn_err least_arguments(struct work *w)
{
    enum gn_err err = GN_OK;

    for (size_t i = 0; err == GN_OK && i < w->plan->len; i++) {
        for (unsigned arg = 0; err == GN_OK && i < w->plan->len && arg < 2U; arg++) {
            const struct gn_plan_entry *e = &w->plan->entries[i];
            const struct gn_action_arg *shape = &gn_action_of(w->plan, e->act)->args[arg];
            if (shape->shape == GN_SHAPE_NUMBER || shape->shape == GN_SHAPE_TIME) {
                err = minimize_variable(
                    w, (struct variable){
                           .set = set_arg, .index = i, .arg = arg, .value = e->args[arg], .least = shape->least});
            }
        }
    }
    return err;
}

/* Returns the time of the last entry before `t`, or 0 if there is none. */
static gn_time_us last_entry_before(const struct gn_plan *p, gn_time_us t)
{
    gn_time_us last = 0;

    for (size_t i = 0; i < p->len && p->entries[i].at < t; i++) {
        last = p->entries[i].at;
    }
    return last;
}

/* Shortens the idle time between entries. The measurement still starts between the same two entries. */
static enum gn_err close_gaps(struct work *w)
{
    const struct gn_plan *p = w->plan;
    gn_time_us begin = p->head.begin;
    enum gn_err err = GN_OK;

    if (p->len <= GAPS_MAX && begin <= p->head.end) {
        err = minimize_variable(w, (struct variable){.set = set_begin, .value = begin - last_entry_before(p, begin)});
    }
    for (size_t i = 0; err == GN_OK && i < p->len && p->len <= GAPS_MAX; i++) {
        gn_time_us at = p->entries[i].at, from = last_entry_before(p, at);
        from = p->head.begin <= at ? gn_time_max(from, p->head.begin) : from;
        err = minimize_variable(w, (struct variable){.set = set_gap, .of_entry = true, .index = i, .value = at - from});
    }
    return err;
}

/* Tries to renumber the plan's nodes consecutively from 0. The failure often disappears, because the nodes' ids and
 * locations depend on their numbers. */
static enum gn_err renumber_places(struct work *w)
{
    const struct gn_alloc *alloc = w->plan->alloc;
    uint32_t *place = gn_alloc_zeroed(alloc, w->plan->head.nodes, sizeof *place), places = 0;
    bool kept = false;
    enum gn_err err = place ? copy_best_plan(w) : GN_E_NO_MEMORY;

    if (err == GN_OK && w->plan->head.net.fidelity == GN_TESTBED_WHOLE) {
        place[0] = 1; /* Machine 0 runs even without entries, so no other machine may get its number. */
    }
    for (size_t i = 0; err == GN_OK && i < w->candidate.len; i++) {
        place[w->candidate.entries[i].place] = 1;
    }
    for (uint32_t i = 0; err == GN_OK && i < w->plan->head.nodes; i++) {
        place[i] = place[i] != 0 ? places++ : places;
    }
    if (err == GN_OK && places > 0 && places < w->plan->head.nodes) {
        for (size_t i = 0; i < w->candidate.len; i++) {
            w->candidate.entries[i].place = place[w->candidate.entries[i].place];
        }
        for (uint32_t g = 0; g < w->candidate.head.population.len; g++) { /* Each node stays in its group. */
            uint32_t *first = &w->candidate.head.population.first[g];
            *first = *first < w->plan->head.nodes ? place[*first] : places;
        }
        w->candidate.head.nodes = places;
        err = try_candidate(w, &kept);
    }
    gn_alloc_free(alloc, place);
    return err;
}

/* Tries to reduce the plan's node count to just above the highest node index in use. */
static enum gn_err fewer_places(struct work *w)
{
    uint32_t highest = 0;
    bool kept = false;
    enum gn_err err = copy_best_plan(w);

    for (size_t i = 0; err == GN_OK && i < w->candidate.len; i++) {
        uint32_t place = w->candidate.entries[i].place;
        highest = place > highest ? place : highest;
    }
    if (err != GN_OK || highest + 1U == w->candidate.head.nodes) {
        return err;
    }
    w->candidate.head.nodes = highest + 1U;
    for (uint32_t g = 0; g < w->candidate.head.population.len; g++) {
        uint32_t *first = &w->candidate.head.population.first[g];
        *first = *first <= highest ? *first : highest + 1U;
    }
    return try_candidate(w, &kept);
}

/* ---- Main loop ---- */

static enum gn_err round_of_steps(struct work *w)
{
    static enum gn_err (*const steps[])(struct work *) = {
        leave_everything_out, renumber_places, fewer_places, calm_network, least_arguments, close_gaps, other_seeds};
    enum gn_err err = GN_OK;

    w->better = false;
    for (size_t i = 0; err == GN_OK && i < GN_ARRAY_LEN(steps); i++) {
        err = steps[i](w);
    }
    return err;
}

enum gn_err gn_shrink(struct gn_plan *plan, const struct gn_shrink_oracle *oracle)
{
    struct work w = {.plan = plan, .oracle = oracle, .end = plan->head.end, .seed = plan->head.seed};
    bool fails = false;
    enum gn_err err;

    gn_plan_init(&w.candidate, plan->alloc);
    w.candidate.actions = plan->actions;
    w.unit = gn_alloc_zeroed(plan->alloc, plan->len + 1U, sizeof *w.unit);
    err = w.unit ? copy_best_plan(&w) : GN_E_NO_MEMORY;
    if (err == GN_OK) {
        err = try_candidate(&w, &fails);
    }
    if (err == GN_OK && !fails) {
        err = GN_E_NOT_FOUND;
    }
    for (unsigned i = 0; err == GN_OK && i < ROUNDS_MAX && w.better; i++) {
        err = round_of_steps(&w);
    }
    gn_alloc_free(plan->alloc, w.unit);
    gn_plan_fini(&w.candidate);
    return err;
}

bool gn_shrink_is_same(const char *invariant_a, const char *why_a, const char *invariant_b, const char *why_b)
{
    const char *digits = "0123456789";

    if (strcmp(invariant_a, invariant_b) != 0) {
        return false;
    }
    while (*why_a != '\0' && *why_b != '\0') {
        size_t a = strspn(why_a, digits), b = strspn(why_b, digits);
        if ((a > 0) != (b > 0) || (a == 0 && *why_a != *why_b)) {
            return false;
        }
        why_a += a > 0 ? a : 1U;
        why_b += b > 0 ? b : 1U;
    }
    return *why_a == *why_b;
}
