/* cli/sim/report_json.c - converts the recorder's data to JSON. */
#include "base/check.h"
#include "cli/sim/report.h"
#include "overlay/kad/table/table.h"
#include "overlay/msg/msg.h"

#define DRAWN 80U /* Maximum number of points in a chart. More points would mostly show noise. */

static double us_to_seconds(gn_time_us t)
{
    return (double)t / 1e6;
}

static json_t *integers_json(const uint64_t *values, size_t len)
{
    json_t *list = json_array();

    for (size_t i = 0; i < len; i++) {
        (void)json_array_append_new(list, json_integer((json_int_t)values[i]));
    }
    return list;
}

/* ---- Time series ---- */

/* Returns a JSON array with one lookup latency percentile for every `group` consecutive time windows. A remainder
 * shorter than half a group is merged into the last group. */
static json_t *latencies_json(const struct gn_series *s, unsigned permille, uint32_t group, gn_time_us end)
{
    json_t *list = json_array();

    for (uint32_t from = 0, to; from < s->len; from = to) {
        struct gn_spread all = {0};
        to = from + group;
        to = to > s->len || end < s->width * to + s->width * group / 2U ? s->len : to;
        for (uint32_t i = from; i < to; i++) {
            gn_spread_merge(&all, &s->latency[i]);
        }
        double ms = (double)gn_spread_at(&all, permille) / 1e3;
        (void)json_array_append_new(list, all.len > 0 ? json_real(ms) : json_null());
    }
    return list;
}

/* Returns the number of windows per chart point, and the latency percentiles for those points. The page cannot
 * derive percentiles from the windows itself. */
static json_t *chart_json(const struct gn_series *s, gn_time_us end)
{
    uint32_t group = (s->len + DRAWN - 1U) / DRAWN;

    return json_pack("{s:I,s:o,s:o}", "windows", (json_int_t)group, "latency_p50_ms",
                     latencies_json(s, 500, group, end), "latency_p95_ms", latencies_json(s, 950, group, end));
}

static json_t *series_json(const struct gn_series *s)
{
    json_t *lines = json_object();
    char name[GN_SERIES_NAME];

    for (unsigned line = 0; line < GN_SERIES_LINES; line++) {
        gn_series_name(name, line);
        if (line < GN_SERIES_PACKETS || gn_series_total(s, line) > 0) {
            (void)json_object_set_new(lines, name, integers_json(s->sum[line], s->len));
        }
    }
    (void)json_object_set_new(lines, "latency_p50_ms", latencies_json(s, 500, 1, GN_TIME_NEVER));
    (void)json_object_set_new(lines, "latency_p95_ms", latencies_json(s, 950, 1, GN_TIME_NEVER));
    return lines;
}

static json_t *fault_list_json(const struct gn_recorder *r)
{
    json_t *list = json_array();

    for (uint32_t i = 0; i < r->faults_len; i++) {
        const struct gn_recorder_fault *f = &r->faults[i];
        (void)json_array_append_new(
            list, json_pack("{s:s,s:f,s:o}", "fault", f->label, "from_s", us_to_seconds(f->from), "to_s",
                            f->to == GN_TIME_NEVER ? json_null() : json_real(us_to_seconds(f->to))));
    }
    return list;
}

/* ---- Totals and snapshots ---- */

static json_t *spread_json(const struct gn_recorder *r)
{
    json_t *list = json_array();

    for (unsigned i = 0; i < GN_SPREAD_CLASSES; i++) {
        if (r->early.count[i] + r->late.count[i] > 0) {
            (void)json_array_append_new(list, json_pack("{s:f,s:f,s:I,s:I}", "from_ms", (double)gn_spread_from(i) / 1e3,
                                                        "below_ms", (double)gn_spread_from(i + 1U) / 1e3, "first_half",
                                                        (json_int_t)r->early.count[i], "second_half",
                                                        (json_int_t)r->late.count[i]));
        }
    }
    return list;
}

static json_t *invariants_json(const struct gn_recorder *r)
{
    json_t *list = json_array();

    for (uint32_t i = 0; i < r->claims_len; i++) {
        (void)json_array_append_new(list, json_pack("{s:s,s:I,s:I}", "invariant", r->claims[i].name, "checked",
                                                    (json_int_t)r->claims[i].checked, "violated",
                                                    (json_int_t)r->claims[i].violated));
    }
    return list;
}

static json_t *graphs_json(const struct gn_recorder *r)
{
    json_t *list = json_array();

    for (uint32_t i = 0; i < r->graphs_len; i++) {
        const struct gn_graph *g = &r->graphs[i];
        json_t *nodes = json_array(), *sizes = json_array();
        for (uint32_t c = 0; c < GN_GRAPH_COMPONENTS && g->size[c] > 0; c++) {
            (void)json_array_append_new(sizes, json_integer((json_int_t)g->size[c]));
        }
        for (uint32_t n = 0; n < g->len; n++) {
            json_t *edges = json_array();
            for (uint32_t e = 0; e < g->nodes[n].edges_len; e++) {
                (void)json_array_append_new(edges, json_integer((json_int_t)g->nodes[g->nodes[n].edges[e]].place));
            }
            (void)json_array_append_new(nodes, json_pack("{s:I,s:I,s:I,s:o,s:I}", "node", (json_int_t)g->nodes[n].place,
                                                         "id_begins", (json_int_t)g->nodes[n].head, "component",
                                                         (json_int_t)g->nodes[n].component, "knows", edges, "near",
                                                         (json_int_t)g->nodes[n].near_len));
        }
        (void)json_array_append_new(list, json_pack("{s:s,s:f,s:I,s:I,s:I,s:o,s:o}", "when", g->label, "at_s",
                                                    us_to_seconds(g->at), "up", (json_int_t)g->up, "tables_read",
                                                    (json_int_t)g->walked, "components", (json_int_t)g->components,
                                                    "largest", sizes, "sample", nodes));
    }
    return list;
}

static json_t *trail_event_json(const struct gn_trail_entry *e)
{
    static const char *const kinds[] = {[GN_TRAIL_ARRIVES] = "sent",          [GN_TRAIL_LOST] = "lost",
                                        [GN_TRAIL_CUT] = "cut off",           [GN_TRAIL_NOBODY_THERE] = "nobody there",
                                        [GN_TRAIL_REFUSED] = "refused",       [GN_TRAIL_STARTS] = "starts",
                                        [GN_TRAIL_CRASHES] = "crashes",       [GN_TRAIL_OP_BEGINS] = "operation begins",
                                        [GN_TRAIL_OP_ENDS] = "operation ends"};
    /* In the order of enum gn_sim_op_type. */
    static const char *const operations[] = {"join", "lookup", "put", "get", "write-key", "read-key"};
    json_t *o =
        json_pack("{s:f,s:s,s:I}", "at_s", us_to_seconds(e->at), "event", kinds[e->kind], "node", (json_int_t)e->from);

    if (e->kind < GN_TRAIL_STARTS) {
        (void)json_object_set_new(o, "to", e->to == GN_TRAIL_NOBODY ? json_null() : json_integer((json_int_t)e->to));
        (void)json_object_set_new(o, "message", json_string(gn_msg_method_name(e->method)));
        (void)json_object_set_new(o, "answer", json_boolean(e->reply));
        (void)json_object_set_new(o, "stream", json_boolean(e->stream));
    }
    if (e->kind == GN_TRAIL_ARRIVES) {
        (void)json_object_set_new(o, "arrives_s", json_real(us_to_seconds(e->until)));
    }
    if (e->kind >= GN_TRAIL_OP_BEGINS && e->method < GN_ARRAY_LEN(operations)) {
        (void)json_object_set_new(o, "operation", json_string(operations[e->method]));
    }
    if (e->kind == GN_TRAIL_OP_ENDS) {
        (void)json_object_set_new(o, "how", json_string(gn_err_text((enum gn_err)e->error)));
    }
    return o;
}

static json_t *scenes_json(const struct gn_recorder *r)
{
    json_t *list = json_array();

    for (uint32_t i = 0; i < r->scenes_len; i++) {
        const struct gn_recorder_scene *s = &r->scenes[i];
        json_t *events = json_array();
        for (uint32_t e = 0; e < s->len; e++) {
            (void)json_array_append_new(events, trail_event_json(&s->events[e]));
        }
        (void)json_array_append_new(
            list, json_pack("{s:s,s:f,s:o,s:o}", "invariant", s->invariant, "at_s", us_to_seconds(s->at), "node",
                            s->focus == GN_TRAIL_NOBODY ? json_null() : json_integer((json_int_t)s->focus), "events",
                            events));
    }
    return list;
}

static json_t *routing_tables_json(const struct gn_recorder_tables *t)
{
    uint64_t room[GN_RECORDER_BUCKETS];

    for (unsigned i = 0; i < GN_RECORDER_BUCKETS; i++) {
        room[i] = gn_table_bucket_cap(i);
    }
    return json_pack("{s:I,s:o,s:o,s:o}", "read", (json_int_t)t->tables, "contacts",
                     integers_json(t->contacts, GN_RECORDER_BUCKETS), "dead",
                     integers_json(t->dead, GN_RECORDER_BUCKETS), "room", integers_json(room, GN_RECORDER_BUCKETS));
}

static json_t *copies_json(const struct gn_recorder *r)
{
    json_t *list = json_array();

    for (uint32_t i = 0; i < r->copies_len; i++) {
        const struct gn_recorder_copies *c = &r->copies[i];
        const uint32_t *q = c->quartiles;
        if (c->values > 0) {
            (void)json_array_append_new(list,
                                        json_pack("{s:f,s:I,s:i,s:i,s:i,s:i,s:i}", "at_s", us_to_seconds(c->at),
                                                  "values", (json_int_t)c->values, "min", (int)q[0], "p25", (int)q[1],
                                                  "p50", (int)q[2], "p75", (int)q[3], "max", (int)q[4]));
        }
    }
    return list;
}

json_t *gn_cli_sim_report_json(const struct gn_recorder *r, gn_time_us end)
{
    return json_pack("{s:f,s:f,s:f,s:o,s:o,s:o,s:o,s:o,s:o,s:o,s:o,s:o,s:o}", "window_s",
                     us_to_seconds(r->series.width), "measured_from_s", us_to_seconds(r->begin), "measured_to_s",
                     us_to_seconds(r->work_end), "series", series_json(&r->series), "drawn",
                     chart_json(&r->series, end), "faults", fault_list_json(r), "lookup_latency", spread_json(r),
                     "lookup_hops", integers_json(r->hops, GN_RECORDER_HOPS), "invariants", invariants_json(r),
                     "tables", routing_tables_json(&r->tables), "graphs", graphs_json(r), "sequences", scenes_json(r),
                     "copies", copies_json(r));
}
