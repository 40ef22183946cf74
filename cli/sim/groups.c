/* cli/sim/groups.c - prints the metrics of each group of nodes as text or JSON. */
#include <inttypes.h>

#include "cli/sim/cli_sim.h"
#include "rpc/json/json.h"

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
