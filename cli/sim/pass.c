/* cli/sim/pass.c - checks a run against the criteria in its scenario's [pass] section. */
#include <inttypes.h>
#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "cli/sim/cli_sim.h"

#define DECIMALS_MAX 9

static double share_of(uint64_t part, uint64_t whole)
{
    return whole > 0 ? 100.0 * (double)part / (double)whole : 0.0;
}

static void add_demand(struct gn_cli_sim_demands *d, const char *name, double limit, double value, const char *unit,
                       bool at_least)
{
    if (limit > 0) {
        d->list[d->len] = (struct gn_cli_sim_demand){.unit = unit,
                                                     .limit = limit,
                                                     .value = value,
                                                     .at_least = at_least,
                                                     .measured = value < GN_CLI_SIM_NOT_MEASURED,
                                                     .met = at_least ? value >= limit : value <= limit};
        (void)snprintf(d->list[d->len++].name, sizeof d->list[0].name, "%s", name);
    }
}

/* Adds a criterion for the minimum share of `whole` items. `items` says which items are counted. */
static void add_share_demand(struct gn_cli_sim_demands *d, const char *name, uint32_t limit_ppm, uint64_t part,
                             uint64_t whole, const char *items)
{
    if (limit_ppm > 0 && limit_ppm != GN_SCENARIO_WAIVED) {
        char *counts = d->list[d->len].counts;
        add_demand(d, name, limit_ppm / 1e4, share_of(part, whole), "%", true);
        d->list[d->len - 1U].measured = whole > 0;
        (void)snprintf(counts, sizeof d->list[0].counts, "%" PRIu64 " of the %" PRIu64 " %s", part, whole, items);
    }
}

static void add_latency_demand(struct gn_cli_sim_demands *d, const char *name, gn_time_us limit, gn_time_us value,
                               uint64_t samples)
{
    add_demand(d, name, (double)limit / 1e3, samples > 0 ? (double)value / 1e3 : GN_CLI_SIM_NOT_MEASURED, "ms", false);
}

static void add_network_demands(struct gn_cli_sim_demands *d, const struct gn_scenario_pass *p,
                                const struct gn_sim_report *r)
{
    uint64_t gone = r->values_lost + r->values_orphaned;
    double p50 = r->lookups_judged > 0 ? (double)r->p50_us / 1e3 : GN_CLI_SIM_NOT_MEASURED;
    double p95 = r->lookups_judged > 0 ? (double)r->p95_us / 1e3 : GN_CLI_SIM_NOT_MEASURED;

    add_share_demand(d, "lookups_right", p->lookups_right, r->lookups_succeeded, r->lookups_judged, "scored lookups");
    add_demand(d, "lookup_p50", (double)p->lookup_p50 / 1e3, p50, "ms", false);
    add_demand(d, "lookup_p95", (double)p->lookup_p95 / 1e3, p95, "ms", false);
    add_share_demand(d, "reads_found", p->reads_found, r->gets_succeeded, r->gets_started - r->gets_died,
                     "reads whose node stayed up");
    add_latency_demand(d, "read_p95", p->read_p95, r->read_p95_us, r->gets_succeeded);
    add_share_demand(d, "puts_ok", p->puts_ok, r->values_acknowledged, r->puts_started - r->puts_died,
                     "puts whose node stayed up");
    add_latency_demand(d, "put_p95", p->put_p95, r->put_p95_us, r->values_acknowledged);
    add_share_demand(d, "values_kept", p->values_kept, r->values_acknowledged - gone, r->values_acknowledged,
                     "values acknowledged during the whole run");
    add_share_demand(d, "reads_fresh", p->reads_fresh, r->keys.fresh, r->keys.reads, "reads of keys");
    add_demand(d, "traffic", (double)p->traffic, (double)r->traffic_bytes_per_node_s, "B/s", false);
    add_share_demand(d, "operations_ok", p->operations_ok, r->measured.ok, r->measured.count, "operations");
    add_demand(d, "operation_p95", (double)p->operation_p95 / 1e3,
               r->measured.ok > 0 ? (double)r->measured.p95_us / 1e3 : GN_CLI_SIM_NOT_MEASURED, "ms", false);
}

static void add_group_demands(struct gn_cli_sim_demands *d, const struct gn_scenario_pass *p, const char *group,
                              const struct gn_group_results *results)
{
    const size_t first = d->len;
    struct gn_group_result g = {0};
    const struct gn_group_metric *lookups = &g.ops[GN_GROUP_LOOKUP], *gets = &g.ops[GN_GROUP_GET],
                                 *stores = &g.ops[GN_GROUP_PUT], *measured = &g.ops[GN_GROUP_MEASURED];
    char name[sizeof d->list[0].name];

    for (size_t i = 0; i < results->len; i++) {
        g = strcmp(results->list[i].name, group) == 0 ? results->list[i] : g;
    }
    add_share_demand(d, "lookups_right", p->lookups_right, lookups->ok, lookups->count, "scored lookups");
    add_latency_demand(d, "lookup_p50", p->lookup_p50, lookups->p50_us, lookups->timed);
    add_latency_demand(d, "lookup_p95", p->lookup_p95, lookups->p95_us, lookups->timed);
    add_share_demand(d, "reads_found", p->reads_found, gets->ok, gets->count, "reads whose node stayed up");
    add_latency_demand(d, "read_p95", p->read_p95, gets->p95_us, gets->timed);
    add_share_demand(d, "puts_ok", p->puts_ok, stores->ok, stores->count, "puts whose node stayed up");
    add_latency_demand(d, "put_p95", p->put_p95, stores->p95_us, stores->timed);
    add_demand(d, "traffic", (double)p->traffic,
               g.node_seconds > 0 ? (double)gn_group_stats_traffic(&g) : GN_CLI_SIM_NOT_MEASURED, "B/s", false);
    add_share_demand(d, "operations_ok", p->operations_ok, measured->ok, measured->count, "operations");
    add_latency_demand(d, "operation_p95", p->operation_p95, measured->p95_us, measured->timed);
    for (size_t i = first; i < d->len; i++) {
        (void)snprintf(name, sizeof name, "%.31s.%.15s", group, d->list[i].name);
        memcpy(d->list[i].name, name, sizeof name);
    }
}

static uint32_t imply_share(uint32_t stated, gn_time_us limit)
{
    return stated == 0 && limit > 0 ? GN_SCENARIO_IMPLIED_PPM : 0;
}

/* A percentile covers only some operations, so a latency limit alone would pass a run in which most of them fail. */
static struct gn_scenario_pass imply_shares(const struct gn_scenario_pass *p)
{
    return (struct gn_scenario_pass){.lookups_right =
                                         imply_share(p->lookups_right, gn_time_max(p->lookup_p50, p->lookup_p95)),
                                     .reads_found = imply_share(p->reads_found, p->read_p95),
                                     .puts_ok = imply_share(p->puts_ok, p->put_p95),
                                     .operations_ok = imply_share(p->operations_ok, p->operation_p95)};
}

static void add_demands(struct gn_cli_sim_demands *d, const struct gn_cli_sim_outcome *o, bool are_implied)
{
    const struct gn_scenario *s = o->scenario;
    struct gn_scenario_pass p = are_implied ? imply_shares(&s->pass) : s->pass;

    add_network_demands(d, &p, &o->report);
    for (const struct gn_scenario_group *g = s->groups; g < s->groups + s->groups_len; g++) {
        p = are_implied ? imply_shares(&g->pass) : g->pass;
        add_group_demands(d, &p, g->name, &o->report.groups);
    }
}

void gn_cli_sim_demands(struct gn_cli_sim_demands *d, const struct gn_cli_sim_outcome *o)
{
    d->len = 0;
    if (!o->scenario) {
        return;
    }
    add_demands(d, o, false);
    const size_t stated = d->len;
    add_demands(d, o, true);
    for (size_t i = stated; i < d->len; i++) {
        d->list[i].is_implied = true;
    }
}

const struct gn_cli_sim_demand *gn_cli_sim_first_unmet(const struct gn_cli_sim_demands *d)
{
    for (size_t i = 0; i < d->len; i++) {
        if (!d->list[i].met) {
            return &d->list[i];
        }
    }
    return NULL;
}

static bool is_within(double value, double limit, bool is_minimum)
{
    return is_minimum ? value >= limit : value <= limit;
}

int gn_cli_sim_decimals(double value, double limit, bool is_minimum, int least)
{
    char text[GN_CLI_SIM_VALUE_MAX];

    for (int decimals = least; decimals < DECIMALS_MAX; decimals++) {
        (void)snprintf(text, sizeof text, "%.*f", decimals, value);
        if (is_within(strtod(text, NULL), limit, is_minimum) == is_within(value, limit, is_minimum)) {
            return decimals;
        }
    }
    return DECIMALS_MAX;
}

const char *gn_cli_sim_show_value(char out[GN_CLI_SIM_VALUE_MAX], const struct gn_cli_sim_demand *d)
{
    const int decimals = gn_cli_sim_decimals(d->value, d->limit, d->at_least, 2);

    (void)(d->measured ? snprintf(out, GN_CLI_SIM_VALUE_MAX, "%.*f %s", decimals, d->value, d->unit)
                       : snprintf(out, GN_CLI_SIM_VALUE_MAX, "not measured"));
    return out;
}

json_t *gn_cli_sim_demands_json(const struct gn_cli_sim_demands *d)
{
    char value[GN_CLI_SIM_VALUE_MAX];
    json_t *list = json_array();

    for (size_t i = 0; i < d->len; i++) {
        const struct gn_cli_sim_demand *one = &d->list[i];
        (void)json_array_append_new(list, json_pack("{s:s,s:f,s:f,s:s,s:b,s:b,s:s,s:s*,s:o*}", "figure", one->name,
                                                    one->at_least ? "at_least" : "at_most", one->limit, "value",
                                                    one->value, "unit", one->unit, "met", (int)one->met, "measured",
                                                    (int)one->measured, "text", gn_cli_sim_show_value(value, one),
                                                    "counts", one->counts[0] ? one->counts : NULL, "implied",
                                                    one->is_implied ? json_true() : NULL));
    }
    return list;
}

void gn_cli_sim_print_demands(const struct gn_cli_sim_demands *d)
{
    char value[GN_CLI_SIM_VALUE_MAX];

    for (size_t i = 0; i < d->len; i++) {
        const struct gn_cli_sim_demand *one = &d->list[i];
        (void)printf("  %-11s %s: %s (required: %s %.10g%s)%s%s\n", one->met ? "pass" : "FAIL", one->name,
                     gn_cli_sim_show_value(value, one), one->at_least ? "at least" : "at most", one->limit,
                     one->is_implied ? GN_CLI_SIM_IMPLIED : "", one->counts[0] ? ", " : "", one->counts);
    }
}
