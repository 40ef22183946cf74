/* cli/sim/spaces.c - connects the scenario `kv-history` to the driver in model.c, and formats the results. */
#include <inttypes.h>
#include <stdio.h>

#include "cli/sim/model.h"
#include "sim/models/spaces/trial.h"

static enum gn_err start_spaces(void **trial, const struct gn_cli_sim_model_options *o)
{
    const struct gn_ktrial_options options = {
        .nodes = o->nodes, .duration = o->duration, .seed = o->seed, .memory_max = o->memory_max};
    struct gn_ktrial *t = NULL;
    const enum gn_err err = gn_ktrial_new(&t, &options);
    *trial = t;
    return err;
}

static enum gn_err step_spaces(void *trial, bool *is_over)
{
    const enum gn_err err = gn_ktrial_run(trial);
    *is_over = gn_ktrial_is_over(trial);
    return err;
}

static void end_spaces(void *trial)
{
    gn_ktrial_free(trial);
}

static void print_report(const struct gn_ktrial_report *r, double wall)
{
    (void)printf("%s: %u members, seed %" PRIu64 "\n", GN_KTRIAL_NAME, r->nodes, r->seed);
    (void)printf("  time        %.1f s virtual in %.2f s\n", (double)r->virtual_us / 1e6, wall);
    (void)printf("  events      %" PRIu64 "; trace hash %016" PRIx64 "\n", r->events, r->trace_hash);
    (void)printf("  writes      %" PRIu64 ", %" PRIu64 " acknowledged; %" PRIu64 " reads\n", r->writes, r->acknowledged,
                 r->reads);
    (void)printf("  conditions  %" PRIu64 " conditional writes succeeded, %" PRIu64 " failed with a version mismatch\n",
                 r->set, r->outrun);
    (void)printf("  ties        %" PRIu64 " entries had the same version as another writer's entry\n", r->ties);
    (void)printf("  syncs       %" PRIu64 " completed, %" PRIu64 " interrupted; %" PRIu64
                 " entries arrived by gossip\n",
                 r->talks, r->cut, r->news);
    (void)printf("  faults      %" PRIu64 " crashes, %" PRIu64 " partitions\n", r->crashes, r->partitions);
}

static void report_spaces(void *trial, struct gn_cli_sim_model_result *out, double wall, bool print)
{
    struct gn_ktrial_report r;
    gn_ktrial_report(trial, &r);
    if (print)
        print_report(&r, wall);
    *out = (struct gn_cli_sim_model_result){.nodes = r.nodes,
                                            .nodes_up = r.nodes_up,
                                            .bytes_per_node = r.bytes / r.nodes,
                                            .acknowledged = r.acknowledged,
                                            .virtual_us = r.virtual_us,
                                            .events = r.events,
                                            .trace_hash = r.trace_hash,
                                            .claims = r.claims};
    out->fields =
        json_pack("{s:I,s:I,s:I,s:I,s:I,s:I,s:I,s:I,s:I,s:I}", "writes", (json_int_t)r.writes, "reads",
                  (json_int_t)r.reads, "set", (json_int_t)r.set, "outrun", (json_int_t)r.outrun, "ties",
                  (json_int_t)r.ties, "talks", (json_int_t)r.talks, "cut", (json_int_t)r.cut, "news",
                  (json_int_t)r.news, "crashes", (json_int_t)r.crashes, "partitions", (json_int_t)r.partitions);
}

const struct gn_cli_sim_model gn_cli_sim_spaces = {.nodes_min = 2,
                                                   .nodes_max = GN_KTRIAL_NODES_MAX,
                                                   .minutes_min = 2,
                                                   .start = start_spaces,
                                                   .step = step_spaces,
                                                   .report = report_spaces,
                                                   .end = end_spaces};
