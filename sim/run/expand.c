/* sim/run/expand.c - merges the entries of all generators in chronological order, one time window at a time. */
#include "sim/run/expand.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/array.h"
#include "base/check.h"
#include "base/minmax.h"
#include "sim/engine/draw.h"
#include "sim/run/action.h"
#include "sim/run/generate.h"
#include "sim/run/sim.h"
#include "sim/scenario/group.h"

#define SETTLE GN_MINUTES(2)
#define SETTLE_WARM GN_SECONDS(29)
/* Extra time at the end of a run for the last operations to finish. An operation takes at most 10 s. */
#define TAIL GN_SECONDS(20)
#define WINDOW GN_SECONDS(8) /* Length of the time window whose entries are sorted together. */

/* The progress of one plan entry generator for one simulated node. */
struct cursor {
    gn_time_us last; /* Time of the previous entry, or 0 before the first entry. */
    gn_time_us at;   /* Time of the next entry, or GN_TIME_NEVER if there are no more entries. */
    uint32_t number; /* Index of the next entry, starting at 0. */
};

/* A plan entry, with the sort keys that break ties between entries for the same time and node. */
struct due {
    struct gn_plan_entry entry;
    uint32_t source;
    uint32_t number;
};

struct gn_expand {
    const struct gn_alloc *alloc;
    struct gn_generator_view view; /* The input that is passed to the generators. */
    /* The cursors, indexed by generator and then by node. The element of a finished generator is NULL. */
    struct cursor **cursors;
    struct due *due; /* The sorted entries of the current time window. */
    size_t due_len;
    size_t due_cap;
    size_t due_next;
    gn_time_us window_end;
    bool filling;    /* True while the current window is only partly filled. */
    uint32_t values; /* Number of put entries generated so far. */
    /* For each node, whether the entries so far leave it running. NULL if the scenario has no crash. */
    bool *running;
    /* A crash hits the running nodes whose gn_generator_crash_order is lower. */
    uint64_t crash_below[GN_GENERATOR_CRASHES];
    bool has_empty_crash;
    /* For each node, whether it would be running without outages and rolling restarts. NULL if there are none. */
    bool *scheduled;
};

/* ---- Sorting entries ---- */

static uint32_t places_of(const struct gn_expand *x, size_t source)
{
    return gn_generators[source].worldwide ? 1U : x->view.head.nodes;
}

/* Generates the entry at the cursor into `e` without advancing, and stores the entry's time in the cursor. */
static void peek_entry(const struct gn_expand *x, struct cursor *c, struct gn_plan_entry *e, size_t source,
                       uint32_t place)
{
    /* A program of whole nodes settles without faults after the measurement. */
    const gn_time_us last = x->view.head.workload.program[0] ? x->view.head.work_end : x->view.head.end;

    *e = (struct gn_plan_entry){.at = c->last, .place = place};
    c->at = gn_generators[source].next(&x->view, e, c->number) && e->at <= last ? e->at : GN_TIME_NEVER;
}

static enum gn_err add_due_entry(struct gn_expand *x, const struct gn_plan_entry *e, size_t source, uint32_t number)
{
    if (GN_ARRAY_RESERVE(x->alloc, &x->due, &x->due_cap, x->due_len + 1U, 256U, SIZE_MAX)) {
        return GN_E_NO_MEMORY;
    }
    x->due[x->due_len++] = (struct due){.entry = *e, .source = (uint32_t)source, .number = number};
    return GN_OK;
}

static int by_time(const void *a, const void *b)
{
    const struct due *x = a, *y = b;

    if (x->entry.at != y->entry.at) {
        return x->entry.at < y->entry.at ? -1 : 1;
    }
    if (x->entry.place != y->entry.place) {
        return x->entry.place < y->entry.place ? -1 : 1;
    }
    if (x->source != y->source) {
        return x->source < y->source ? -1 : 1;
    }
    return (x->number > y->number) - (x->number < y->number);
}

/* Collects the plan entries that one generator produces for one node before `until`. */
static enum gn_err gather_entries(struct gn_expand *x, struct cursor *c, size_t source, uint32_t place,
                                  gn_time_us until)
{
    struct gn_plan_entry e;
    enum gn_err err = GN_OK;

    while (err == GN_OK && c->at < until) {
        peek_entry(x, c, &e, source, place);
        err = add_due_entry(x, &e, source, c->number);
        if (err == GN_OK) {
            c->last = c->at;
            c->number++;
            peek_entry(x, c, &e, source, place);
        }
    }
    return err;
}

static gn_time_us first_of_all(const struct gn_expand *x)
{
    gn_time_us first = GN_TIME_NEVER;

    for (size_t i = 0; i < GN_GENERATORS; i++) {
        for (uint32_t place = 0; x->cursors[i] && place < places_of(x, i); place++) {
            first = gn_time_min(first, x->cursors[i][place].at);
        }
    }
    return first;
}

/* Collects and sorts the next time window that has entries. Returns GN_E_NOT_FOUND at the end of the plan. After
 * GN_E_NO_MEMORY, another call continues with the same window. */
static enum gn_err fill_next_window(struct gn_expand *x)
{
    if (!x->filling) {
        gn_time_us first = first_of_all(x);
        if (first == GN_TIME_NEVER) {
            return GN_E_NOT_FOUND;
        }
        x->due_len = x->due_next = 0;
        x->window_end = first + WINDOW;
        x->filling = true;
    }
    for (size_t i = 0; i < GN_GENERATORS; i++) {
        gn_time_us next = GN_TIME_NEVER;
        for (uint32_t place = 0; x->cursors[i] && place < places_of(x, i); place++) {
            enum gn_err err = gather_entries(x, &x->cursors[i][place], i, place, x->window_end);
            if (err != GN_OK) {
                return err;
            }
            next = gn_time_min(next, x->cursors[i][place].at);
        }
        if (next == GN_TIME_NEVER) { /* The generator has no more entries, so its cursors can be freed. */
            gn_alloc_free(x->alloc, x->cursors[i]);
            x->cursors[i] = NULL;
        }
    }
    GN_CHECK(x->due_len > 0);
    qsort(x->due, x->due_len, sizeof *x->due, by_time);
    x->filling = false;
    return GN_OK;
}

/* Assigns a value number to a put or get entry. Returns false if the entry must be skipped. That happens if no value
 * exists yet to read, or if a churn trace refers to a node that does not exist. */
static bool number_values(struct gn_expand *x, struct gn_plan_entry *e)
{
    if (e->place >= x->view.head.nodes) {
        return false;
    }
    if (e->act == GN_ACTION_PUT || e->act == GN_ACTION_QUEUE_PUT) {
        e->args[0] = x->values++;
    } else if (e->act == GN_ACTION_GET || e->act == GN_ACTION_QUEUE_GET) {
        if (x->values == 0) { /* The get of a burst stays in the plan, so that it is counted as not started. */
            return e->act == GN_ACTION_QUEUE_GET;
        }
        e->args[0] = e->act == GN_ACTION_GET ? gn_draw_below(e->args[0], x->values) : e->args[0] % x->values;
    }
    return true;
}

/* ---- Crashes ---- */

/* The nodes from `first` to just before `end`, of which a crash hits `amount`. */
struct crash {
    enum gn_generator_crash kind;
    uint32_t first, end;
    struct gn_scenario_amount amount;
};

static struct crash describe_crash(const struct gn_generator_view *v, enum gn_generator_crash kind, uint32_t place)
{
    const struct gn_population *p = &v->head.population;
    const uint32_t group = gn_population_find(p, place), first = p->first[group];

    return kind == GN_GENERATOR_MASS_CRASH
               ? (struct crash){kind, 0, v->head.nodes, v->scenario->crash}
               : (struct crash){kind, first, first + gn_population_size(p, group, v->head.nodes),
                                v->groups[group]->own.crash};
}

static uint32_t count_running_below(const struct gn_expand *x, const struct crash *c, uint64_t order)
{
    uint32_t count = 0;

    for (uint32_t place = c->first; place < c->end; place++) {
        count += x->running[place] && gn_generator_crash_order(&x->view, c->kind, place) < order;
    }
    return count;
}

/* A number never stops the whole network, because the last node may be the spared bootstrap node. */
static uint32_t count_victims(const struct crash *c, uint32_t running)
{
    const uint32_t spared = c->kind == GN_GENERATOR_MASS_CRASH && running > 0;

    return c->amount.nodes > 0 ? (uint32_t)gn_min(c->amount.nodes, running - spared)
                               : gn_draw_share(running, c->amount.percent);
}

/* Finds by bisection the order below which exactly the crash's share of the running nodes is. */
static uint64_t choose_crash_victims(struct gn_expand *x, const struct crash *c)
{
    uint32_t wanted = count_victims(c, count_running_below(x, c, UINT64_MAX)), count = 0;
    uint64_t below = 0;

    /* A group that is too small for its crash gets a warning before the run. */
    x->has_empty_crash |=
        wanted == 0 && (c->kind == GN_GENERATOR_MASS_CRASH || count_victims(c, c->end - c->first) > 0);
    for (uint64_t bit = UINT64_C(1) << 63U; bit != 0 && count != wanted; bit >>= 1U) {
        count = count_running_below(x, c, below | bit);
        below |= count <= wanted ? bit : 0;
    }
    return below;
}

/* Tracks which nodes are running. Returns false if the entry is a candidate for a crash that is spared. The candidates
 * of a crash arrive in the order of their nodes, so the crashes of two groups never interleave. */
static bool track_running(struct gn_expand *x, const struct due *d)
{
    const struct gn_plan_entry *e = &d->entry;
    const enum gn_generator_crash kind = gn_generators[d->source].crash;

    if (kind != GN_GENERATOR_NO_CRASH) {
        const struct crash c = describe_crash(&x->view, kind, e->place);
        if (e->place == c.first) {
            x->crash_below[kind] = choose_crash_victims(x, &c);
        }
        if (!x->running[e->place] || gn_generator_crash_order(&x->view, kind, e->place) >= x->crash_below[kind]) {
            return false;
        }
    }
    if (e->act == GN_ACTION_START || e->act == GN_ACTION_CRASH || e->act == GN_ACTION_LEAVE) {
        x->running[e->place] = e->act == GN_ACTION_START;
    }
    return true;
}

bool gn_expand_has_empty_crash(const struct gn_expand *x)
{
    return x->has_empty_crash;
}

/* ---- Outages and rolling restarts ---- */

/* Returns false for a start during the outage of the node's group, and for the end of an interruption of a node that
 * would be off anyway. */
static bool may_start(struct gn_expand *x, const struct due *d)
{
    const struct gn_plan_entry *e = &d->entry;

    if (e->act != GN_ACTION_START || !x->scheduled) {
        return true;
    }
    x->scheduled[e->place] |= !gn_generators[d->source].interrupts;
    return x->scheduled[e->place] && !gn_generator_is_group_gone(&x->view, e->place, e->at);
}

static void track_stop(struct gn_expand *x, const struct due *d)
{
    const uint16_t act = d->entry.act;

    if (x->scheduled && !gn_generators[d->source].interrupts &&
        (act == GN_ACTION_CRASH || act == GN_ACTION_LEAVE || act == GN_ACTION_QUEUE_END)) {
        x->scheduled[d->entry.place] = false;
    }
}

/* ---- Iterating ---- */

enum gn_err gn_expand_next(struct gn_expand *x, struct gn_plan_entry *out)
{
    for (;;) {
        if (x->filling || x->due_next == x->due_len) {
            enum gn_err err = fill_next_window(x);
            if (err != GN_OK) {
                return err;
            }
        }
        const struct due *d = &x->due[x->due_next++];
        *out = d->entry;
        if (number_values(x, out) && may_start(x, d) && (!x->running || track_running(x, d))) {
            track_stop(x, d);
            GN_CHECK(gn_action_is_valid(out, x->view.head.nodes));
            return GN_OK;
        }
    }
}

/* ---- Setup and teardown ---- */

void gn_expand_head(struct gn_plan_head *out, const struct gn_scenario *scenario, uint32_t nodes, uint64_t seed,
                    gn_time_us duration)
{
    GN_CHECK(nodes > 0 && duration > 0);
    *out =
        (struct gn_plan_head){.seed = seed,
                              .nodes = nodes,
                              .begin = gn_generator_join_span(nodes, false) + SETTLE + gn_generator_warm_up(scenario),
                              .warm_up = gn_generator_warm_up(scenario),
                              .net = scenario->net,
                              .recover = scenario->recover,
                              .ttl = scenario->ttl,
                              .concurrency = gn_scenario_drivers(scenario) > 0 ? scenario->burst.concurrency : 0,
                              .calm = scenario->calm,
                              .providers = scenario->providers != 0,
                              .once = scenario->renew == GN_SCENARIO_ONCE,
                              .keep_tables = gn_generator_keeps_tables(scenario)};
    (void)snprintf(out->scenario, sizeof out->scenario, "%s", scenario->name);
    gn_group_populate(&out->population, scenario, nodes);
    out->work_end = out->begin + duration;
    out->end = out->work_end + (gn_scenario_has_values(scenario) ? GN_SIM_VERDICT_SPAN : TAIL);
    if (scenario->net.fidelity == GN_TESTBED_WHOLE) {
        out->concurrency = 0;
        out->workload = scenario->workload;
        for (uint32_t i = 0; i < out->population.len; i++) {
            const uint32_t found = gn_group_find(scenario, gn_slice_str(out->population.names[i]));
            if (found < scenario->groups_len) {
                memcpy(out->group_options[i], scenario->groups[found].own.options, sizeof out->group_options[i]);
            }
        }
        out->workload.settle =
            gn_time_max(out->workload.settle, gn_scenario_has_values(scenario) ? GN_SIM_VERDICT_SPAN : 0);
        out->end = out->workload.program[0] ? out->work_end + out->workload.settle : out->end;
    }
}

void gn_expand_warm(struct gn_plan_head *head)
{
    gn_time_us sooner = head->begin - (gn_generator_join_span(head->nodes, true) + SETTLE_WARM + head->warm_up);

    GN_CHECK(!head->warm);
    head->warm = true;
    head->begin -= sooner;
    head->work_end -= sooner;
    head->end -= sooner;
}

/* Allocates the cursors of a generator, unless the generator produces no entries. */
static enum gn_err open_source(struct gn_expand *x, size_t source)
{
    uint32_t places = places_of(x, source), first = 0;
    struct gn_plan_entry e;
    struct cursor c = {0};

    for (; first < places; first++) {
        peek_entry(x, &c, &e, source, first);
        if (c.at != GN_TIME_NEVER) {
            break;
        }
    }
    if (first == places) {
        return GN_OK;
    }
    x->cursors[source] = gn_alloc_zeroed(x->alloc, places, sizeof **x->cursors);
    if (gn_generators[source].interrupts && !x->scheduled) {
        x->scheduled = gn_alloc_zeroed(x->alloc, places, sizeof *x->scheduled);
    }
    if (!x->cursors[source] || (gn_generators[source].interrupts && !x->scheduled)) {
        return GN_E_NO_MEMORY;
    }
    for (uint32_t place = 0; place < places; place++) {
        peek_entry(x, &x->cursors[source][place], &e, source, place);
    }
    return GN_OK;
}

enum gn_err gn_expand_new(struct gn_expand **out, const struct gn_plan_head *head, const struct gn_scenario *scenario,
                          const struct gn_churn_trace *trace, const struct gn_alloc *alloc)
{
    struct gn_expand *x = gn_alloc_zeroed(alloc, 1, sizeof *x);
    bool has_crash = gn_scenario_is_any(scenario->crash);
    enum gn_err err;

    *out = NULL;
    if (!x) {
        return GN_E_NO_MEMORY;
    }
    *x = (struct gn_expand){.alloc = alloc, .view = {.head = *head, .scenario = scenario, .trace = trace}};
    gn_group_copy_settings(&x->view.other, scenario);
    for (uint32_t i = 0; i < GN_POPULATION_MAX; i++) {
        const uint32_t found = gn_group_find(scenario, gn_slice_str(head->population.names[i]));
        x->view.groups[i] = found < scenario->groups_len ? &scenario->groups[found] : &x->view.other;
        has_crash |= gn_scenario_is_any(x->view.groups[i]->own.crash);
    }
    if (gn_group_keeps_public(scenario, &head->population)) {
        x->view.kept_public = (uint32_t)gn_max(head->nodes / 16U, GN_SIM_PUBLIC_NODES_MIN);
    }
    x->cursors = gn_alloc_zeroed(alloc, GN_GENERATORS, sizeof *x->cursors);
    x->running = has_crash ? gn_alloc_zeroed(alloc, head->nodes, sizeof *x->running) : NULL;
    err = x->cursors && (x->running || !has_crash) ? GN_OK : GN_E_NO_MEMORY;
    for (size_t i = 0; err == GN_OK && i < GN_GENERATORS; i++) {
        err = open_source(x, i);
    }
    if (err != GN_OK) {
        gn_expand_free(x);
        return err;
    }
    *out = x;
    return GN_OK;
}

void gn_expand_free(struct gn_expand *x)
{
    if (!x) {
        return;
    }
    const struct gn_alloc *alloc = x->alloc;
    for (size_t i = 0; x->cursors && i < GN_GENERATORS; i++) {
        gn_alloc_free(alloc, x->cursors[i]);
    }
    gn_alloc_free(alloc, x->cursors);
    gn_alloc_free(alloc, x->running);
    gn_alloc_free(alloc, x->scheduled);
    gn_alloc_free(alloc, x->due);
    gn_alloc_free(alloc, x);
}

enum gn_err gn_expand_all(struct gn_plan *out, const struct gn_plan_head *head, const struct gn_scenario *scenario,
                          const struct gn_churn_trace *trace)
{
    struct gn_expand *x = NULL;
    struct gn_plan_entry e;
    enum gn_err err = gn_expand_new(&x, head, scenario, trace, out->alloc);

    out->head = *head;
    while (err == GN_OK) {
        err = gn_expand_next(x, &e);
        if (err == GN_OK) {
            err = gn_plan_add(out, &e);
        }
    }
    gn_expand_free(x);
    if (err != GN_E_NOT_FOUND) {
        gn_plan_fini(out);
        return err;
    }
    return GN_OK;
}
