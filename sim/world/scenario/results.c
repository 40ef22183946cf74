/* sim/world/scenario/results.c - keeps the report of a run, and the durations from which its percentiles are computed.
 */
#include "sim/world/scenario/results.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/array.h"

#define DURATIONS_MAX 100000000U

struct durations {
    gn_time_us *list; /* The metric's `ok` is the length. */
    size_t cap, sorted;
};

static struct {
    const struct gn_plan_head *head;
    int fd;
    struct gn_sim_report report;
    struct durations operations[GN_SIM_NAMES_MAX], measured;
    struct gn_group_stats groups;
    uint64_t group_bytes[GN_POPULATION_MAX];
} results;

void results_init(const struct gn_plan_head *head, int fd)
{
    results.head = head;
    results.fd = fd;
    results.report = (struct gn_sim_report){.nodes = head->nodes,
                                            .shards = 1,
                                            .seed = head->seed,
                                            .net = head->net,
                                            .fidelity = GN_TESTBED_WHOLE,
                                            .duration_us = head->work_end - head->begin,
                                            .warm_up_us = head->warm_up};
    memcpy(results.report.scenario, head->scenario, sizeof head->scenario);
    gn_group_stats_init(&results.groups, gn_alloc_default(), &head->population, head->nodes);
}

struct gn_sim_report *results_report(void)
{
    return &results.report;
}

void results_add_life(unsigned node, bool begins)
{
    ++*(begins ? &results.report.starts : &results.report.stops);
    gn_group_stats_add_life(&results.groups, node, begins);
}

bool results_is_group_off(unsigned node)
{
    return gn_group_stats_is_off(&results.groups, node);
}

void results_add_bytes(unsigned node, size_t bytes)
{
    results.group_bytes[gn_population_find(&results.head->population, node)] += bytes;
}

static void send_bytes(const void *data, size_t len)
{
    for (ssize_t sent = 0; len > 0; len -= (size_t)sent, data = (const char *)data + sent)
        if ((sent = write(results.fd, data, len)) < 0)
            _exit(EXIT_FAILURE); /* The reader has stopped the run. */
}

static struct gn_sim_metric *find_metric(struct gn_sim_metric list[GN_SIM_NAMES_MAX], const char *name)
{
    for (struct gn_sim_metric *t = list; t < list + GN_SIM_NAMES_MAX; t++) {
        if (!t->name[0])
            snprintf(t->name, sizeof t->name, "%s", name);
        if (strcmp(t->name, name) == 0)
            return t;
    }
    world_fail(GN_WHOLE_SETUP, "cannot record '%s': expected at most %u names of operations, and as many of checks",
               name, GN_SIM_NAMES_MAX);
}

static void count_operation(struct gn_sim_metric *t, struct durations *d, const struct gn_whole_event *e)
{
    t->count++;
    if (strcmp(e->text, "ok") != 0)
        return;
    if (GN_ARRAY_RESERVE(gn_alloc_default(), &d->list, &d->cap, (size_t)t->ok + 1, 256, DURATIONS_MAX))
        world_fail(GN_WHOLE_MEMORY, "too many operations");
    d->list[t->ok++] = e->took;
}

static void count_for_group(const struct gn_whole_event *e)
{
    static const char *const names[GN_GROUP_OPS] = {
        [GN_GROUP_LOOKUP] = "dht.lookup", [GN_GROUP_GET] = "dht.get", [GN_GROUP_PUT] = "dht.put"};
    const bool is_ok = strcmp(e->text, "ok") == 0;
    for (enum gn_group_op op = 0; op < GN_GROUP_OPS; op++) {
        if (names[op] ? strcmp(names[op], e->name) != 0 : !e->is_selected)
            continue;
        gn_group_stats_add_op(&results.groups, e->node, op, is_ok);
        if (is_ok && !gn_group_stats_add_duration(&results.groups, e->node, op, e->took))
            world_fail(GN_WHOLE_MEMORY, "too many operations");
    }
}

void results_add_operation(unsigned node, const char *name, gn_time_us took, const char *result)
{
    const char *selected = results.head->workload.measure;
    struct gn_sim_metric *t = find_metric(results.report.operations, name);
    struct gn_whole_event e = {.kind = GN_WHOLE_OPERATION,
                               .at = scheduler_now(),
                               .node = node,
                               .took = took,
                               .is_selected = !*selected || strcmp(selected, name) == 0};
    snprintf(e.name, sizeof e.name, "%s", name);
    snprintf(e.text, sizeof e.text, "%s", result);
    count_operation(t, &results.operations[t - results.report.operations], &e);
    count_for_group(&e);
    if (e.is_selected)
        count_operation(&results.report.measured, &results.measured, &e);
    send_bytes(&e, sizeof e);
}

void results_add_event(enum gn_whole_kind kind, unsigned node, const char *name, const char *text)
{
    struct gn_whole_event e = {.kind = kind, .at = scheduler_now(), .node = node, .value = strtod(text, NULL)};
    snprintf(e.name, sizeof e.name, "%s", name);
    snprintf(e.text, sizeof e.text, "%s", text);
    send_bytes(&e, sizeof e);
}

void results_add_check(const char *name, bool holds, const char *detail)
{
    struct gn_sim_metric *t = find_metric(results.report.checks, name);
    t->count++;
    t->ok += holds;
    gn_sim_claims_add(&results.report.claims, scheduler_now(), holds, name, detail);
    if (!holds)
        results_add_event(GN_WHOLE_FAILURE, GN_WHOLE_NO_NODE, name, detail);
}

void results_add_warning(unsigned node, const char *text)
{
    fprintf(stderr, "%9.3f machine %u: warning: %s\n", (double)scheduler_now() / 1e6, node, text);
    results_add_event(GN_WHOLE_WARNING, node, "", text);
}

static int by_duration(const void *a, const void *b)
{
    const gn_time_us x = *(const gn_time_us *)a, y = *(const gn_time_us *)b;
    return (x > y) - (x < y);
}

static void update_percentiles(struct gn_sim_metric *t, struct durations *d, bool is_last)
{
    if (t->ok <= d->sorted + (is_last ? 0 : d->sorted / 10))
        return;
    d->sorted = (size_t)t->ok;
    qsort(d->list, d->sorted, sizeof *d->list, by_duration);
    t->p50_us = d->list[(t->ok * 50 + 99) / 100 - 1];
    t->p95_us = d->list[(t->ok * 95 + 99) / 100 - 1];
    t->max_us = d->list[t->ok - 1];
}

void results_send_tick(struct gn_whole_event tick, bool is_last)
{
    struct gn_sim_report *r = &results.report;
    update_percentiles(&r->measured, &results.measured, is_last);
    for (struct gn_sim_metric *t = r->operations; t < r->operations + GN_SIM_NAMES_MAX; t++) {
        update_percentiles(t, &results.operations[t - r->operations], is_last);
        if (strcmp(t->name, "dht.lookup") == 0) {
            r->p50_us = t->p50_us;
            r->p95_us = t->p95_us;
        } else if (strcmp(t->name, "dht.get") == 0) {
            r->read_p50_us = t->p50_us;
            r->read_p95_us = t->p95_us;
        } else if (strcmp(t->name, "dht.put") == 0) {
            r->put_p50_us = t->p50_us;
            r->put_p95_us = t->p95_us;
        }
    }
    const bool is_measured =
        !is_last && scheduler_now() > results.head->begin && scheduler_now() <= results.head->work_end;
    for (uint32_t i = 0; i < results.head->population.len; i++)
        gn_group_stats_tick(&results.groups, i, results.group_bytes[i], is_measured);
    gn_group_stats_report(&results.groups, &r->groups, is_last);
    tick.kind = GN_WHOLE_TICK;
    tick.at = r->virtual_us = scheduler_now();
    send_bytes(&tick, sizeof tick);
    send_bytes(r, sizeof *r);
}

void results_send_end(const struct outcome *outcome)
{
    struct gn_whole_event e = {.kind = GN_WHOLE_END, .at = outcome->ended_at};
    snprintf(e.name, sizeof e.name, "%s", outcome->invariant);
    snprintf(e.text, sizeof e.text, "%.*s", (int)sizeof e.text - 1, outcome->detail);
    send_bytes(&e, sizeof e);
}
