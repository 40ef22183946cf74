/* cli/sim/groups.c - prints the metrics of each group of nodes as text or JSON. */
#include <inttypes.h>

#include "cli/sim/cli_sim.h"
#include "rpc/json/json.h"
#include "sim/scenario/group.h"

/* The JSON fields have the same names as those of the whole network, so a sweep reads both in the same way. */
static const struct {
    const char *label, *object, *count, *ok, *p50, *p95;
} kinds[GN_GROUP_OPS] = {
    [GN_GROUP_LOOKUP] = {"lookups", "lookups", "judged", "succeeded", "p50_ms", "p95_ms"},
    [GN_GROUP_GET] = {"reads", "values", "reads", "reads_found", "read_p50_ms", "read_p95_ms"},
    [GN_GROUP_MEASURED] = {"operations", "workload", "count", "ok", "p50_ms", "p95_ms"},
    [GN_GROUP_PUT] = {"puts", "values", "puts", "acknowledged", "put_p50_ms", "put_p95_ms"},
};

void gn_cli_sim_print_groups(const struct gn_sim_report *r)
{
    for (const struct gn_group_result *g = r->groups.list; g < r->groups.list + r->groups.len; g++) {
        (void)printf("  group       %s: %" PRIu64 " of %" PRIu32 " nodes up, %" PRIu64 " starts, %" PRIu64
                     " crashes, %" PRIu64 " bytes per node per second\n",
                     g->name, g->starts - g->stops, g->nodes, g->starts, g->stops, gn_group_stats_traffic(g));
        for (size_t op = 0; op < GN_GROUP_OPS; op++) {
            const struct gn_group_metric *m = &g->ops[op];
            if (m->count > 0) {
                (void)printf("                %s: %" PRIu64 " of %" PRIu64 " ok", kinds[op].label, m->ok, m->count);
                (void)(m->timed > 0
                           ? printf(", p50 %.0f ms, p95 %.0f ms\n", (double)m->p50_us / 1e3, (double)m->p95_us / 1e3)
                           : puts(""));
            }
        }
    }
}

static bool is_hidden(const uint32_t nat_percent[GN_NAT_KINDS])
{
    uint32_t percent = 0;

    for (enum gn_nat_kind kind = 0; kind < GN_NAT_KINDS; kind++) {
        percent += gn_nat_hides(kind) ? nat_percent[kind] : 0;
    }
    return percent == 100;
}

const char *gn_cli_sim_find_untested_server(const struct gn_cli_sim_outcome *o)
{
    const struct gn_scenario *s = o->scenario;
    const struct gn_group_results *groups = &o->report.groups;
    const char *untested = NULL;
    uint32_t servers = 0;

    for (const struct gn_group_result *g = groups->list; s && g < groups->list + groups->len; g++) {
        const uint32_t i = gn_group_find(s, gn_slice_str(g->name));
        const bool is_named = i < s->groups_len;
        if (g->nodes > 0 && !is_hidden(is_named ? s->groups[i].nat_percent : s->nat_percent)) {
            const bool is_public = is_named ? !gn_group_has_nats(&s->groups[i]) : !gn_scenario_has_nats(s);
            servers += g->nodes;
            untested = is_public && g->stops == 0 && !(is_named && s->groups[i].own.cut_for > 0) ? g->name : NULL;
        }
    }
    return servers == 1 ? untested : NULL;
}

static json_t *group_json(const struct gn_group_result *g, bool is_whole)
{
    json_t *doc = json_pack("{s:I,s:I,s:I,s:I,s:{s:I,s:I,s:I},s:{},s:{},s:o*}", "nodes", (json_int_t)g->nodes,
                            "first_node", (json_int_t)g->first, "node_seconds", (json_int_t)g->node_seconds,
                            "traffic_bytes_per_node_s", (json_int_t)gn_group_stats_traffic(g), "churn", "up",
                            (json_int_t)(g->starts - g->stops), "starts", (json_int_t)g->starts, "crashes",
                            (json_int_t)g->stops, "lookups", "values", "workload", is_whole ? json_object() : NULL);

    for (size_t op = 0; op < GN_GROUP_OPS; op++) {
        const struct gn_group_metric *m = &g->ops[op];
        json_t *object = json_object_get(doc, kinds[op].object);
        (void)json_object_set_new(object, kinds[op].count, gn_json_u64(m->count));
        (void)json_object_set_new(object, kinds[op].ok, gn_json_u64(m->ok));
        if (m->timed > 0 || op == GN_GROUP_GET) { /* Scripts rely on the fields of the reads. */
            (void)json_object_set_new(object, kinds[op].p50, json_real((double)m->p50_us / 1e3));
            (void)json_object_set_new(object, kinds[op].p95, json_real((double)m->p95_us / 1e3));
        }
    }
    return doc;
}

bool gn_cli_sim_add_groups(json_t *document, const struct gn_sim_report *r)
{
    bool ok = r->groups.len == 0 || json_object_set_new(document, "groups", json_object()) == 0;

    for (const struct gn_group_result *g = r->groups.list; ok && g < r->groups.list + r->groups.len; g++) {
        ok = json_object_set_new(json_object_get(document, "groups"), g->name,
                                 group_json(g, r->fidelity == GN_TESTBED_WHOLE)) == 0;
    }
    return ok;
}
