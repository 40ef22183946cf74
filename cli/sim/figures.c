/* cli/sim/figures.c - prints the metrics of a run as text or JSON. */
#include <inttypes.h>
#include <jansson.h>
#include <stdio.h>

#include "base/minmax.h"
#include "cli/sim/cli_sim.h"
#include "rpc/json/json.h"

/* Returns a new array of the run's warnings. They include each configured packet fault that never affected a packet,
 * because the run shows nothing about such a fault. */
static json_t *list_warnings(const struct gn_cli_sim_outcome *o)
{
    const struct gn_sim_report *r = &o->report;
    const struct {
        bool configured;
        uint64_t packets;
        const char *name;
    } faults[] = {{r->net.loss_ppm > 0, r->lost, "packet loss"},
                  {r->net.duplicate_ppm > 0, r->duplicated, "duplication"},
                  {r->net.corrupt_ppm > 0, r->corrupted, "corruption"},
                  {r->net.burst_gap_us > 0, r->burst_lost, "loss bursts"},
                  {r->net.narrow_ppm > 0, r->narrowed, "the MTU"}};
    json_t *list = json_array();

    for (size_t i = 0; i < sizeof faults / sizeof faults[0]; i++) {
        if (faults[i].configured && faults[i].packets == 0) {
            (void)json_array_append_new(list, json_sprintf("%s never affected a packet", faults[i].name));
        }
    }
    if (r->is_recovery_untested && !gn_cli_sim_ended_early(o)) {
        (void)json_array_append_new(
            list,
            json_string("[scenario] recover was not tested, because no lookup ran that long after the last fault"));
    }
    if (r->has_empty_crash) {
        (void)json_array_append_new(
            list,
            json_string("a crash has stopped no node, because its share of the running nodes is less than one node"));
    }
    if (o->has_one_way_churn && r->nodes_up < r->nodes - r->nodes / 10U && !gn_cli_sim_ended_early(o)) {
        (void)json_array_append_new(
            list, json_string("the network has shrunk by more than 10%, because no node returns after its session. "
                              "To keep its size, set [churn] offline or rate"));
    } else if (r->nodes_up < r->nodes / 10U && !gn_cli_sim_ended_early(o)) {
        (void)json_array_append_new(list, json_string("fewer than 10% of the nodes were running at the end"));
    }
    for (const struct gn_group_result *g = r->groups.list; o->scenario && g < r->groups.list + r->groups.len; g++) {
        if (g->node_seconds == 0 && !gn_cli_sim_ended_early(o)) {
            (void)json_array_append_new(list,
                                        json_sprintf("no node of the group %s ran during the measurement", g->name));
        }
    }
    if (gn_cli_sim_find_untested_server(o) && !gn_cli_sim_ended_early(o)) {
        (void)json_array_append_new(list, json_sprintf("the only server never stopped, so the run has not tested its "
                                                       "failure. Set churn.crash = 1 in the group %s",
                                                       gn_cli_sim_find_untested_server(o)));
    }
    if (r->gets_skipped > r->gets_started / 4U) {
        (void)json_array_append_new(list, json_string("more than 20% of the reads were skipped, because no value had "
                                                      "been written yet, or all values had expired"));
    }
    if (r->not_started > 0) {
        (void)json_array_append_new(
            list, json_sprintf("%" PRIu64 " operations of a burst or on keys never started: their node had stopped, "
                               "the time ran out, or the value to read was not available",
                               r->not_started));
    }
    for (size_t i = 0; i < o->warnings_len; i++) {
        (void)json_array_append_new(list, gn_json_text(o->warnings[i]));
    }
    return list;
}

/* ---- Text ---- */

static double percent_of(uint64_t part, uint64_t whole)
{
    return whole > 0 ? 100.0 * (double)part / (double)whole : 100.0;
}

static void print_traffic(const struct gn_sim_report *r)
{
    const char *before = ":";

    (void)printf("  traffic     %" PRIu64 " bytes per node per second", r->traffic_bytes_per_node_s);
    for (unsigned i = 0; i < GN_WHYS; i++) {
        if (r->traffic_for[i] >= 500U) {
            (void)printf("%s %s %.0f", before, gn_overlay_why((enum gn_query_why)i), (double)r->traffic_for[i] / 1e3);
            before = ",";
        }
    }
    (void)putchar('\n');
}

static void print_sealing(const struct gn_sim_report *r)
{
    if (r->fidelity == GN_TESTBED_SEALED || r->fidelity == GN_TESTBED_QUIC) {
        (void)printf("  sealing     %" PRIu64 " key agreements, %" PRIu64 " key rotations, %" PRIu64 " REKEY, %" PRIu64
                     " RETRY, %" PRIu64 " queries resent as a result\n",
                     r->agreed, r->epochs, r->rekeys, r->retries, r->repeated);
    }
}

static void print_streams(const struct gn_sim_report *r)
{
    const struct gn_testbed_streams *s = &r->streams;

    if (r->fidelity == GN_TESTBED_QUIC) {
        (void)printf("  quic        %" PRIu64 " of %" PRIu64 " queries answered on streams; %" PRIu64 " of %" PRIu64
                     " connections established, %" PRIu64 " resumed, %" PRIu64 " lost; %" PRIu64 " packets, %" PRIu64
                     " retransmitted\n",
                     s->answered, r->stream_queries, s->connected, s->dials, s->resumed, s->broken, s->packets,
                     s->repeated);
    }
}

static void print_faults(const struct gn_sim_report *r)
{
    if (r->burst_lost + r->overflowed + r->narrowed > 0) {
        (void)printf("  links       %" PRIu64 " packets lost in bursts, %" PRIu64 " dropped by full queues, %" PRIu64
                     " larger than the MTU\n",
                     r->burst_lost, r->overflowed, r->narrowed);
    }
    if (r->fidelity == GN_TESTBED_WHOLE && r->nat_refused > 0) {
        (void)printf("  NATs        %" PRIu64 " packets blocked\n", r->nat_refused);
    } else if (r->nat_refused + r->slept > 0) {
        (void)printf("  NATs        %" PRIu64 " packets blocked; %" PRIu64 " sent to suspended machines\n",
                     r->nat_refused, r->slept);
    }
    if (r->disk_errors + r->disk_forgotten + r->disk_torn + r->disk_rotten + r->disk_spared > 0) {
        (void)printf("  disks       %" PRIu64 " errors, %" PRIu64 " writes lost, %" PRIu64 " torn, %" PRIu64
                     " records corrupted, %" PRIu64
                     " faults skipped because they would destroy the last copy of a value\n",
                     r->disk_errors, r->disk_forgotten, r->disk_torn, r->disk_rotten, r->disk_spared);
    }
}

/* Prints the number of lookups for each outcome other than success. */
static void print_other_lookups(const struct gn_sim_report *r)
{
    const struct {
        uint64_t count;
        const char *what;
    } others[] = {{r->lookups_judged - r->lookups_succeeded - r->lookups_failed, "found the wrong node"},
                  {r->lookups_failed, "found no node"},
                  {r->lookups_died, "not scored because the node stopped"},
                  {r->lookups_alone, "not scored because the node was the only server"},
                  {r->lookups_unjoined, "not started during the node's first attempt to join"}};
    const char *before = "              ";

    for (size_t i = 0; i < sizeof others / sizeof others[0]; i++) {
        if (others[i].count > 0) {
            (void)printf("%s%" PRIu64 " %s", before, others[i].count, others[i].what);
            before = "; ";
        }
    }
    if (before[0] == ';') {
        (void)putchar('\n');
    }
}

static void print_value_groups(const struct gn_sim_report *r)
{
    if (r->fidelity != GN_TESTBED_WHOLE && r->values_acknowledged > 0) { /* Whole nodes list each operation. */
        (void)printf("              puts: p50 %.0f ms, p95 %.0f ms", (double)r->put_p50_us / 1e3,
                     (double)r->put_p95_us / 1e3);
        (void)(r->gets_succeeded > 0 ? printf("; reads: p50 %.0f ms, p95 %.0f ms\n", (double)r->read_p50_us / 1e3,
                                              (double)r->read_p95_us / 1e3)
                                     : puts(""));
    }
    if (r->stops > 0 && r->values_before_crash > 0) {
        (void)printf("              %" PRIu64 " of the %" PRIu64
                     " values that were acknowledged before the first crash were lost\n",
                     r->values_before_crash_gone, r->values_before_crash);
    }
    if (r->values_expired > 0) {
        (void)printf("              %" PRIu64 " values expired during the run, and count as kept\n", r->values_expired);
    }
}

static void print_keys(const struct gn_sim_report *r)
{
    const struct gn_sim_key_counts *k = &r->keys;

    if (k->writes > 0) {
        (void)printf("  keys        %" PRIu64 " of %" PRIu64 " writes acknowledged; of %" PRIu64 " reads, %" PRIu64
                     " were stale and %" PRIu64 " found nothing\n",
                     k->acknowledged, k->writes, k->reads, k->stale, k->reads - k->fresh - k->stale);
    }
}

static void print_workload(const struct gn_sim_report *r)
{
    for (const struct gn_sim_metric *t = r->operations; t < r->operations + GN_SIM_NAMES_MAX && t->name[0]; t++) {
        (void)printf("  operation   %s: %" PRIu64 " of %" PRIu64 " ok", t->name, t->ok, t->count);
        if (t->ok > 0) {
            (void)printf(", p50 %.1f ms, p95 %.1f ms, max %.1f ms", (double)t->p50_us / 1e3, (double)t->p95_us / 1e3,
                         (double)t->max_us / 1e3);
        }
        (void)putchar('\n');
    }
    for (const struct gn_sim_metric *t = r->checks; t < r->checks + GN_SIM_NAMES_MAX && t->name[0]; t++) {
        (void)printf("  check       %s: %" PRIu64 " of %" PRIu64 " passed\n", t->name, t->ok, t->count);
    }
}

static void print_quantities(const struct gn_cli_sim_outcome *o)
{
    for (const struct gn_cli_sim_quantity *q = o->quantities; q < o->quantities + o->quantities_len; q++) {
        if (q->is_counter) {
            (void)printf("  counter     %s: %.12g\n", q->name, q->sum);
        } else {
            (void)printf("  gauge       %s: min %.12g, max %.12g\n", q->name, q->least, q->most);
        }
    }
}

static void print_relays(const struct gn_cli_sim_outcome *o)
{
    for (unsigned i = 0; i < GN_SIM_WHOLE_NODES_MAX; i++) {
        if (o->relayed[i] > 0) {
            (void)printf("  relay       machine %u: %" PRIu64 " bytes\n", i, o->relayed[i]);
        }
    }
}

static void print_warnings(const struct gn_cli_sim_outcome *o)
{
    json_t *list = list_warnings(o);

    for (size_t i = 0; i < json_array_size(list); i++) {
        (void)printf("  %-11s %s\n", o->report.fidelity == GN_TESTBED_WHOLE ? "warning" : "untested",
                     json_string_value(json_array_get(list, i)));
    }
    json_decref(list);
}

static void print_pace(const struct gn_cli_sim_pace *p, unsigned shards)
{
    char on[32] = "of CPU time";
    double took = (double)((shards > 1U ? p->took_us : p->cpu_us) + 1U) / 1e6;

    if (shards > 1U) {
        (void)snprintf(on, sizeof on, "on %u threads", shards);
    }
    if (p->virtual_us > 0) {
        (void)printf("  after joining %.1f s virtual in %.2f s %s: %.1f x real time, %.0f events per second\n",
                     (double)p->virtual_us / 1e6, took, on, (double)p->virtual_us / 1e6 / took,
                     (double)p->events / took);
    }
}

void gn_cli_sim_print_figures(const struct gn_cli_sim_outcome *o)
{
    const struct gn_sim_report *r = &o->report;
    double wall = (double)o->took / 1e6, virtual_s = (double)r->virtual_us / 1e6;

    (void)printf("%s: %u nodes, seed %" PRIu64 "\n", r->scenario, r->nodes, r->seed);
    (void)printf("  time        %.1f s virtual in %.2f s: %.1f x real time\n", virtual_s, wall, virtual_s / wall);
    (void)printf("  events      %" PRIu64 ", %.0f per second; trace hash %016" PRIx64 "\n", r->events,
                 (double)r->events / wall, r->trace_hash);
    print_pace(&o->measured, r->shards);
    (void)printf("  memory      %" PRIu64 " bytes per node at peak\n", r->bytes_per_node);
    (void)printf("  nodes       %u up, %" PRIu64 " starts, %" PRIu64 " crashes\n", r->nodes_up, r->starts, r->stops);
    (void)printf("  packets     %" PRIu64 " sent, %" PRIu64 " lost, %" PRIu64 " duplicated, %" PRIu64 " corrupted, ",
                 r->sent, r->lost, r->duplicated, r->corrupted);
    if (r->fidelity != GN_TESTBED_WHOLE) { /* Whole nodes do not report this count. */
        (void)printf("%" PRIu64 " rejected as corrupt, ", r->refused);
    }
    (void)printf("%" PRIu64 " blocked by partitions\n", r->cut);
    print_traffic(r);
    if (r->warm_up_us > 0) {
        (void)printf("  warm-up     %.1f min of churn with %" PRIu64
                     " lookups, not counted in the lookup, traffic and value metrics\n",
                     (double)r->warm_up_us / 60e6, r->lookups_early);
    }
    if (r->lookups_judged > 0) {
        (void)printf("  lookups     %" PRIu64 ", %.2f%% correct, p50 %.0f ms, p95 %.0f ms, %.2f hops\n",
                     r->lookups_judged, percent_of(r->lookups_succeeded, r->lookups_judged), (double)r->p50_us / 1e3,
                     (double)r->p95_us / 1e3, (double)r->mean_hops_milli / 1e3);
    }
    print_other_lookups(r);
    print_faults(r);
    if (r->heals.ended > 0) {
        (void)printf(
            "  partitions  %u ended, and %u of them healed; healing took at most %.0f s and %.1f kB per node\n",
            r->heals.ended, r->heals.whole, (double)r->heals.most_us / 1e6, (double)r->heals.bytes / 1e3);
    }
    if (r->puts_started > 0) {
        (void)printf("  values      %" PRIu64 " of %" PRIu64 " puts acknowledged, %" PRIu64 " of %" PRIu64
                     " reads succeeded, %" PRIu64 " values lost",
                     r->values_acknowledged, r->puts_started, r->gets_succeeded, r->gets_started,
                     r->values_lost + r->values_orphaned);
        (void)(r->fidelity == GN_TESTBED_WHOLE
                   ? puts("")
                   : printf(" (%" PRIu64 " because all their holders crashed)\n", r->values_orphaned));
        print_value_groups(r);
    }
    if (r->replicas_wanted > 0) {
        (void)printf("  replicas    %.1f%% of the 16 nodes closest to a value store it at the end\n",
                     percent_of(r->replicas_there, r->replicas_wanted));
    }
    print_keys(r);
    if (r->hostile > 0) {
        (void)printf("  hostile     %u nodes received %" PRIu64 " queries, discarded %" PRIu64
                     " writes and denied %" PRIu64 " reads; %" PRIu64 " Sybil alarms\n",
                     r->hostile, r->hostile_asked, r->hostile_swallowed, r->hostile_denied, r->density_alarms);
    }
    print_sealing(r);
    print_streams(r);
    print_workload(r);
    print_quantities(o);
    print_relays(o);
    gn_cli_sim_print_groups(r);
    print_warnings(o);
    if (gn_cli_sim_ended_early(o)) {
        (void)printf("  incomplete  the run has ended early: %s\n", gn_cli_sim_ended_early(o));
    }
    (void)printf("  invariants  %" PRIu64 " checks, %" PRIu64 " violated\n", r->claims.checked, r->claims.violated);
    struct gn_cli_sim_demands demands;
    gn_cli_sim_demands(&demands, o);
    gn_cli_sim_print_demands(&demands);
}

/* ---- JSON ---- */

static json_t *packets_json(const struct gn_sim_report *r)
{
    return json_pack("{s:I,s:I,s:I,s:I,s:I,s:I}", "sent", (json_int_t)r->sent, "lost", (json_int_t)r->lost,
                     "duplicated", (json_int_t)r->duplicated, "damaged", (json_int_t)r->corrupted, "refused",
                     (json_int_t)r->refused, "cut", (json_int_t)r->cut);
}

static json_t *traffic_json(const struct gn_sim_report *r)
{
    json_t *object = json_object();

    for (unsigned i = 0; i < GN_WHYS; i++) {
        (void)json_object_set_new(object, gn_overlay_why((enum gn_query_why)i),
                                  json_real((double)r->traffic_for[i] / 1e3));
    }
    return object;
}

static json_t *faults_json(const struct gn_sim_report *r)
{
    return json_pack("{s:I,s:I,s:I,s:I,s:I,s:I,s:I,s:I,s:I,s:I}", "burst_lost", (json_int_t)r->burst_lost, "overflowed",
                     (json_int_t)r->overflowed, "narrowed", (json_int_t)r->narrowed, "nat_refused",
                     (json_int_t)r->nat_refused, "slept", (json_int_t)r->slept, "disk_errors",
                     (json_int_t)r->disk_errors, "disk_forgotten", (json_int_t)r->disk_forgotten, "disk_torn",
                     (json_int_t)r->disk_torn, "disk_rotten", (json_int_t)r->disk_rotten, "disk_spared",
                     (json_int_t)r->disk_spared);
}

static json_t *sealing_json(const struct gn_sim_report *r)
{
    return json_pack("{s:s,s:I,s:I,s:I,s:I,s:I,s:I,s:I}", "fidelity", gn_testbed_fidelity_name(r->fidelity), "agreed",
                     (json_int_t)r->agreed, "epochs", (json_int_t)r->epochs, "rekeys", (json_int_t)r->rekeys, "retries",
                     (json_int_t)r->retries, "repeated", (json_int_t)r->repeated, "unsealed", (json_int_t)r->unsealed,
                     "forged", (json_int_t)r->forged);
}

static json_t *streams_json(const struct gn_sim_report *r)
{
    const struct gn_testbed_streams *s = &r->streams;

    return json_pack("{s:I,s:I,s:I,s:I,s:I,s:I,s:I,s:I}", "queries", (json_int_t)r->stream_queries, "answered",
                     (json_int_t)s->answered, "dials", (json_int_t)s->dials, "connected", (json_int_t)s->connected,
                     "resumed", (json_int_t)s->resumed, "lost", (json_int_t)s->broken, "packets",
                     (json_int_t)s->packets, "packets_repeated", (json_int_t)s->repeated);
}

static json_t *partitions_json(const struct gn_sim_report *r)
{
    return json_pack("{s:I,s:I,s:f,s:I}", "ended", (json_int_t)r->heals.ended, "whole", (json_int_t)r->heals.whole,
                     "whole_s", (double)r->heals.most_us / 1e6, "bytes_per_node", (json_int_t)r->heals.bytes);
}

static json_t *hostile_json(const struct gn_sim_report *r)
{
    return json_pack("{s:I,s:I,s:I,s:I,s:I}", "nodes", (json_int_t)r->hostile, "asked", (json_int_t)r->hostile_asked,
                     "swallowed", (json_int_t)r->hostile_swallowed, "denied", (json_int_t)r->hostile_denied, "alarms",
                     (json_int_t)r->density_alarms);
}

static json_t *keys_json(const struct gn_sim_key_counts *k)
{
    return json_pack("{s:I,s:I,s:I,s:I,s:I}", "writes", (json_int_t)k->writes, "acknowledged",
                     (json_int_t)k->acknowledged, "reads", (json_int_t)k->reads, "fresh", (json_int_t)k->fresh, "stale",
                     (json_int_t)k->stale);
}

static json_t *metric_json(const struct gn_sim_metric *t, bool has_durations)
{
    return json_pack(has_durations && t->ok > 0 ? "{s:I,s:I,s:f,s:f,s:f}" : "{s:I,s:I}", "count", (json_int_t)t->count,
                     "ok", (json_int_t)t->ok, "p50_ms", (double)t->p50_us / 1e3, "p95_ms", (double)t->p95_us / 1e3,
                     "max_ms", (double)t->max_us / 1e3);
}

static json_t *metrics_json(const struct gn_sim_metric list[GN_SIM_NAMES_MAX], bool has_durations)
{
    json_t *object = json_object();

    for (size_t i = 0; i < GN_SIM_NAMES_MAX && list[i].name[0]; i++) {
        (void)json_object_set_new(object, list[i].name, metric_json(&list[i], has_durations));
    }
    return object;
}

static json_t *quantities_json(const struct gn_cli_sim_outcome *o, bool are_counters)
{
    json_t *object = json_object();

    for (const struct gn_cli_sim_quantity *q = o->quantities; q < o->quantities + o->quantities_len; q++) {
        if (q->is_counter == are_counters) {
            (void)json_object_set_new(object, q->name,
                                      are_counters ? json_real(q->sum)
                                                   : json_pack("{s:f,s:f}", "min", q->least, "max", q->most));
        }
    }
    return object;
}

static json_t *relays_json(const struct gn_cli_sim_outcome *o)
{
    json_t *bytes = json_object();
    uint64_t most = 0;
    char machine[16];

    for (unsigned i = 0; i < GN_SIM_WHOLE_NODES_MAX; i++) {
        if (o->relayed[i] > 0) {
            (void)snprintf(machine, sizeof machine, "%u", i);
            (void)json_object_set_new(bytes, machine, gn_json_u64(o->relayed[i]));
            most = gn_max(most, o->relayed[i]);
        }
    }
    return json_pack("{s:o,s:I}", "bytes", bytes, "max_bytes", (json_int_t)most);
}

/* Adds the operations, checks and relays of whole nodes, and removes the metrics that only a testbed can observe. */
static bool add_workload(json_t *doc, const struct gn_cli_sim_outcome *o)
{
    const struct gn_sim_report *r = &o->report;
    json_t *workload = metric_json(&r->measured, true);

    (void)json_object_del(doc, "streams");
    (void)json_object_del(json_object_get(doc, "values"), "orphaned");
    (void)json_object_del(doc, "traffic_for");
    (void)json_object_del(json_object_get(doc, "lookups"), "exact");
    (void)json_object_del(json_object_get(doc, "values"), "overlap_percent");
    return json_object_set_new(doc, "workload", workload) == 0 &&
           json_object_set_new(doc, "relays", relays_json(o)) == 0 &&
           json_object_set_new(workload, "operations", metrics_json(r->operations, true)) == 0 &&
           json_object_set_new(workload, "counters", quantities_json(o, true)) == 0 &&
           json_object_set_new(workload, "gauges", quantities_json(o, false)) == 0 &&
           json_object_set_new(workload, "checks", metrics_json(r->checks, false)) == 0;
}

/* Adds the counts of unsuccessful and unscored operations, and the pass criteria, to `doc`. Returns false if
 * allocation fails. */
static bool add_named_losses(json_t *doc, const struct gn_cli_sim_outcome *o)
{
    const struct gn_sim_report *r = &o->report;
    struct gn_cli_sim_demands demands;
    json_t *lookups = json_pack("{s:I,s:I,s:I,s:I,s:I,s:I,s:I}", "wrong",
                                (json_int_t)(r->lookups_judged - r->lookups_succeeded - r->lookups_failed), "failed",
                                (json_int_t)r->lookups_failed, "node_died", (json_int_t)r->lookups_died, "node_slept",
                                (json_int_t)0, "alone", (json_int_t)r->lookups_alone, "not_joined",
                                (json_int_t)r->lookups_unjoined, "warm_up", (json_int_t)r->lookups_early);
    json_t *values =
        json_pack("{s:I,s:I,s:I,s:I,s:I,s:f,s:f}", "reads_node_died", (json_int_t)r->gets_died, "puts_node_died",
                  (json_int_t)r->puts_died, "before_crash", (json_int_t)r->values_before_crash, "before_crash_lost",
                  (json_int_t)r->values_before_crash_gone, "expired", (json_int_t)r->values_expired, "put_p50_ms",
                  (double)r->put_p50_us / 1e3, "put_p95_ms", (double)r->put_p95_us / 1e3);
    bool added = lookups && values && json_object_update(json_object_get(doc, "lookups"), lookups) == 0 &&
                 json_object_update(json_object_get(doc, "values"), values) == 0;

    json_decref(lookups);
    json_decref(values);
    gn_cli_sim_demands(&demands, o);
    return added && json_object_set_new(doc, "warm_up_s", json_real((double)r->warm_up_us / 1e6)) == 0 &&
           json_object_set_new(doc, "keys", keys_json(&r->keys)) == 0 &&
           json_object_set_new(doc, "not_started", json_integer((json_int_t)r->not_started)) == 0 &&
           json_object_set_new(doc, "pass", gn_cli_sim_demands_json(&demands)) == 0;
}

json_t *gn_cli_sim_figures_json(const struct gn_cli_sim_outcome *o)
{
    const struct gn_sim_report *r = &o->report;
    char hash[17];
    double wall = (double)o->took / 1e6;

    (void)snprintf(hash, sizeof hash, "%016" PRIx64, r->trace_hash);
    json_t *doc = json_pack(
        "{s:s,s:I,s:I,s:f,s:f,s:I,s:f,s:s,s:I,s:o,s:{s:I,s:I,s:I,s:I,s:f,s:f,s:f},s:I}", "scenario", r->scenario,
        "seed", (json_int_t)r->seed, "nodes", (json_int_t)r->nodes, "virtual_s", (double)r->virtual_us / 1e6, "wall_s",
        wall, "events", (json_int_t)r->events, "events_per_s", (double)r->events / wall, "trace_hash", hash,
        "bytes_per_node", (json_int_t)r->bytes_per_node, "invariants", gn_cli_sim_invariants_json(&r->claims),
        "lookups", "started", (json_int_t)r->lookups_started, "judged", (json_int_t)r->lookups_judged, "succeeded",
        (json_int_t)r->lookups_succeeded, "exact", (json_int_t)r->lookups_exact, "p50_ms", (double)r->p50_us / 1e3,
        "p95_ms", (double)r->p95_us / 1e3, "mean_hops", (double)r->mean_hops_milli / 1e3, "traffic_bytes_per_node_s",
        (json_int_t)r->traffic_bytes_per_node_s);
    json_t *more = json_pack(
        "{s:s,s:f,s:b,s:{s:I,s:I,s:I,s:I,s:I,s:I,s:f,s:f,s:f},s:{s:I,s:I,s:I},s:o,s:o,s:o,s:o,s:o,s:o,s:o,s:{s:f,s:f,s:"
        "f,s:I,s:i}}",
        "build", gn_cli_sim_build(), "duration_s", (double)r->duration_us / 1e6, "warm", (int)r->warm, "values",
        "acknowledged", (json_int_t)r->values_acknowledged, "lost", (json_int_t)r->values_lost, "puts",
        (json_int_t)r->puts_started, "reads", (json_int_t)r->gets_started, "reads_found", (json_int_t)r->gets_succeeded,
        "orphaned", (json_int_t)r->values_orphaned, "overlap_percent",
        percent_of(r->replicas_there, r->replicas_wanted), "read_p50_ms", (double)r->read_p50_us / 1e3, "read_p95_ms",
        (double)r->read_p95_us / 1e3, "churn", "up", (json_int_t)r->nodes_up, "starts", (json_int_t)r->starts,
        "crashes", (json_int_t)r->stops, "packets", packets_json(r), "partitions", partitions_json(r), "traffic_for",
        traffic_json(r), "hostile", hostile_json(r), "faults", faults_json(r), "sealing", sealing_json(r), "streams",
        streams_json(r), "measured", "virtual_s", (double)o->measured.virtual_us / 1e6, "real_s",
        (double)o->measured.took_us / 1e6, "cpu_s", (double)o->measured.cpu_us / 1e6, "events",
        (json_int_t)o->measured.events, "threads", (int)r->shards);
    bool whole = doc && more && json_object_update(doc, more) == 0 && add_named_losses(doc, o) &&
                 gn_cli_sim_add_groups(doc, r) && json_object_set_new(doc, "warnings", list_warnings(o)) == 0 &&
                 (r->fidelity != GN_TESTBED_WHOLE || add_workload(doc, o));
    json_decref(more);
    if (!whole) {
        json_decref(doc);
        doc = NULL;
    }
    return doc;
}
