/* sim/run/sim.c - creates and frees a run, executes its plan, and dispatches its alarms. */
#include "sim/run/sim.h"

#include <string.h>

#include "base/check.h"
#include "sim/engine/draw.h"
#include "sim/run/action.h"
#include "sim/run/state.h"
#include "sim/scenario/group.h"
#include "sim/testbed/latency.h"

#define STORE_US GN_MS(2)

static enum gn_err on_tick(struct gn_sim *s)
{
    gn_time_us now = gn_testbed_now(s->testbed);
    enum gn_err err = gn_sim_relist(s);

    err = err == GN_OK ? gn_sim_count_copies(s) : err;
    if (err != GN_OK) {
        return err;
    }
    if (!s->has_work_ended && gn_sim_now(s) + GN_SECONDS(1) > s->head.work_end) {
        gn_testbed_totals(s->testbed, &s->at_work_end);
        s->has_work_ended = true;
    }
    for (uint32_t i = 0; i < s->head.population.len; i++) {
        gn_group_stats_tick(&s->groups, i, gn_testbed_group_bytes(s->testbed, i),
                            gn_sim_now(s) > s->head.begin && gn_sim_now(s) <= s->head.work_end);
    }
    gn_sim_op_overdue(s);
    gn_sim_check_tables(s);
    gn_sim_partition_tick(s);
    if (s->head.net.fidelity != GN_TESTBED_MODEL) {
        uint64_t forged = gn_testbed_forged(s->testbed);
        (void)gn_sim_holds(s, forged == 0, "seal.refuses", "%u corrupted datagrams passed authentication",
                           (unsigned)forged);
    }
    gn_sim_record_tick(s);
    /* The next tick is scheduled even past the end of the run, so that the trace does not depend on the end time. */
    return gn_sim_alarm(s, now + GN_SECONDS(1), 0, GN_SIM_TICK, 0);
}

static enum gn_err dispatch_sim_alarm(struct gn_sim *s, uint32_t place, enum gn_sim_alarm_kind what, uint32_t argument)
{
    switch (what) {
    case GN_SIM_RETRY_JOIN:
        return gn_sim_retry_join(s, place, argument);
    case GN_SIM_CHECK_BOOTSTRAP:
        return gn_sim_check_bootstrap(s, place, argument);
    case GN_SIM_RUN_QUEUE:
        return gn_sim_run_queue(s, place);
    case GN_SIM_WARM:
        return gn_sim_warm(s);
    case GN_SIM_BEGIN:
        gn_sim_begin(s);
        return GN_OK;
    case GN_SIM_TICK:
        return on_tick(s);
    case GN_SIM_WAKE:
        return gn_sim_wake(s, place, argument);
    case GN_SIM_PROBE:
        return gn_sim_probe(s, argument);
    }
    return GN_E_INVALID;
}

static enum gn_err on_alarm(void *ctx, uint32_t place, uint32_t what)
{
    struct gn_sim *s = ctx;
    enum gn_err err = dispatch_sim_alarm(s, place, (enum gn_sim_alarm_kind)(what & ((1U << GN_SIM_WHAT_BITS) - 1U)),
                                         what >> GN_SIM_WHAT_BITS);

    return err != GN_OK ? err : s->err;
}

/* ---- Setup ---- */

/* Loads the next plan entry into s->entry. */
static enum gn_err next_entry(struct gn_sim *s)
{
    enum gn_err err = GN_OK;

    if (!s->plan) {
        err = gn_expand_next(s->expand, &s->entry);
    } else if (s->plan_next < s->plan->len) {
        s->entry = s->plan->entries[s->plan_next++];
    } else {
        err = GN_E_NOT_FOUND;
    }
    if (err == GN_E_NOT_FOUND) {
        s->entry = (struct gn_plan_entry){.at = GN_TIME_NEVER};
        return GN_OK;
    }
    return err;
}

enum gn_err gn_sim_head(struct gn_plan_head *out, const struct gn_sim_options *o)
{
    uint32_t nodes = o->nodes;
    gn_time_us duration = o->duration;

    if (o->plan) {
        *out = o->plan->head;
        return GN_OK;
    }
    nodes = nodes > 0 ? nodes : o->scenario->nodes;
    duration = duration > 0 ? duration : o->scenario->duration;
    if (nodes < gn_sim_nodes_min(o->scenario) || nodes > GN_TESTBED_PLACES_MAX || duration < GN_SIM_DURATION_MIN ||
        duration > GN_SIM_DURATION_MAX || gn_group_find_excess(o->scenario, &(struct gn_text_error){0}, nodes)) {
        return GN_E_INVALID;
    }
    gn_expand_head(out, o->scenario, nodes, o->seed, duration);
    if (o->warm) {
        gn_expand_warm(out);
    }
    return GN_OK;
}

static void on_hostile(void *ctx, uint32_t place, const struct gn_input *in)
{
    struct gn_sim *s = ctx;

    gn_adversary_step(s->adversary, place, in);
}

/* Returns true if the run can contain hostile nodes. Such a run must use a single thread, because hostile nodes
 * share state. */
static bool may_be_hostile(const struct gn_sim_options *o)
{
    bool found = false;

    if (!o->plan) {
        return o->scenario->hostile_percent > 0 || o->scenario->sybils > 0;
    }
    for (size_t i = 0; i < o->plan->len && !found; i++) {
        found = o->plan->entries[i].act == GN_ACTION_HOSTILE;
    }
    return found;
}

static enum gn_err build_sim(struct gn_sim *s, const struct gn_sim_options *o)
{
    struct gn_testbed_config config = {.seed = s->head.seed,
                                       .places = s->head.nodes,
                                       .net = s->head.net,
                                       .population = s->head.population,
                                       .matrix = o->matrix,
                                       .store_us = STORE_US,
                                       .age = s->head.warm ? GN_SIM_GROWN_AGE : 0,
                                       .keep_tables = s->head.keep_tables,
                                       .threads = may_be_hostile(o) ? NULL : o->threads,
                                       .meter = &s->meter,
                                       .one_count = true};
    struct gn_testbed_hooks hooks = {
        .ctx = s, .watch = o->watch, .op = gn_sim_on_op, .alarm = on_alarm, .hostile = on_hostile, .hostile_ctx = s};
    gn_sim_record_begin(s, &hooks);
    enum gn_err err = GN_E_INVALID;

    if (!gn_testbed_net_is_usable(&s->head.net) || s->head.net.fidelity == GN_TESTBED_WHOLE) {
        return err;
    }
    if (s->head.net.latency != GN_LATENCY_MATRIX || o->matrix) {
        err = gn_testbed_new(&s->testbed, &config, &hooks);
    }

    if (err == GN_OK) {
        err = gn_adversary_new(&s->adversary, &s->meter.alloc, s->testbed, &s->oracle, s->head.seed);
    }
    s->plan = o->plan;
    if (err == GN_OK && !s->plan) {
        err = gn_expand_new(&s->expand, &s->head, o->scenario, o->trace, &s->meter.alloc);
    }
    if (err == GN_OK) {
        s->places = gn_alloc_zeroed(&s->meter.alloc, s->head.nodes, sizeof *s->places);
        err = s->places ? gn_sim_inspectors_new(s) : GN_E_NO_MEMORY;
    }
    return err == GN_OK ? next_entry(s) : err;
}

static enum gn_err set_clocks(struct gn_sim *s)
{
    enum gn_err err;

    s->origin = gn_testbed_now(s->testbed);
    s->end = s->origin + s->head.end;
    err = gn_sim_alarm(s, s->origin + s->head.begin, 0, GN_SIM_BEGIN, 0);
    if (err == GN_OK && s->head.warm) {
        err = gn_sim_alarm(s, s->origin + GN_SIM_WARM_AT, 0, GN_SIM_WARM, 0);
    }
    return err == GN_OK ? gn_sim_alarm(s, s->origin + GN_SECONDS(1), 0, GN_SIM_TICK, 0) : err;
}

enum gn_err gn_sim_new(struct gn_sim **out, const struct gn_sim_options *options)
{
    struct gn_sim *s = gn_alloc_zeroed(gn_alloc_default(), 1, sizeof *s);
    enum gn_err err;

    *out = NULL;
    if (!s) {
        return GN_E_NO_MEMORY;
    }
    s->actions = gn_actions;
    gn_meter_init(&s->meter, options->memory_max);
    gn_oracle_init(&s->oracle, &s->meter.alloc);
    s->recorder = options->recorder;
    s->observer = options->observer;
    err = gn_sim_head(&s->head, options);
    if (err == GN_OK) {
        gn_group_stats_init(&s->groups, &s->meter.alloc, &s->head.population, s->head.nodes);
        err = build_sim(s, options);
    }
    if (err == GN_OK) {
        err = set_clocks(s);
    }
    if (err != GN_OK) {
        gn_sim_free(s);
        return err;
    }
    *out = s;
    return GN_OK;
}

void gn_sim_free(struct gn_sim *s)
{
    if (!s) {
        return;
    }
    gn_testbed_free(s->testbed);
    gn_expand_free(s->expand);
    for (uint32_t i = 0; i < s->ops_len; i++) {
        gn_alloc_free(&s->meter.alloc, s->ops[i]->asked);
        gn_alloc_free(&s->meter.alloc, s->ops[i]);
    }
    gn_alloc_free(&s->meter.alloc, s->ops);
    gn_alloc_free(&s->meter.alloc, s->values);
    gn_alloc_free(&s->meter.alloc, s->keys);
    gn_sim_free_queues(s);
    gn_group_stats_fini(&s->groups);
    gn_alloc_free(&s->meter.alloc, s->latencies.us);
    gn_alloc_free(&s->meter.alloc, s->reads.us);
    gn_alloc_free(&s->meter.alloc, s->puts.us);
    gn_alloc_free(&s->meter.alloc, s->checks);
    gn_alloc_free(&s->meter.alloc, s->inspectors);
    gn_alloc_free(&s->meter.alloc, s->places);
    gn_adversary_free(s->adversary);
    gn_oracle_fini(&s->oracle);
    GN_CHECK(s->meter.bytes == 0);
    gn_alloc_free(gn_alloc_default(), s);
}

/* ---- Running ---- */

/* Each plan entry runs after all testbed events up to and including its time. The result therefore does not depend on
 * how the caller divides the run into calls. */
enum gn_err gn_sim_run(struct gn_sim *s, gn_time_us until)
{
    enum gn_err err = GN_OK;

    until = gn_time_min(until, s->head.end);
    while (err == GN_OK && s->entry.at <= until) {
        err = gn_testbed_run(s->testbed, s->origin + s->entry.at);
        if (err == GN_OK) {
            gn_sim_record_entry(s, &s->entry);
            err = gn_actions[s->entry.act].run(s, &s->entry);
            gn_testbed_report_entry(s->testbed, s->entry.place, s->entry.act);
        }
        if (err == GN_OK) {
            err = s->err != GN_OK ? s->err : next_entry(s);
        }
    }
    if (err == GN_OK) {
        err = gn_testbed_run(s->testbed, s->origin + until);
    }
    if (err == GN_OK && until == s->head.end) {
        gn_sim_judge_suspects(s);
    }
    return err != GN_OK ? err : s->err;
}

void gn_sim_record_end(struct gn_sim *s)
{
    gn_sim_op_report_unfinished(s);
    gn_sim_record_last(s);
}

unsigned gn_sim_shards(const struct gn_sim *s)
{
    return gn_testbed_shards(s->testbed);
}

gn_time_us gn_sim_begins(const struct gn_sim *s)
{
    return s->head.begin;
}

uint64_t gn_sim_events(const struct gn_sim *s)
{
    return gn_testbed_events(s->testbed);
}

gn_time_us gn_sim_end(const struct gn_sim *s)
{
    return s->end - s->origin;
}

bool gn_sim_is_over(const struct gn_sim *s)
{
    return gn_testbed_now(s->testbed) >= s->end;
}
