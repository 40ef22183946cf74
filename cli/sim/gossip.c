/* cli/sim/gossip.c - connects the topic scenarios to the driver in model.c, and formats the results. */
#include <inttypes.h>
#include <stdio.h>

#include "cli/sim/model.h"
#include "sim/models/gossip/trial.h"

static int check_topic(const struct gn_cli_sim_model_options *o)
{
    const uint64_t nodes = o->nodes > 0 ? o->nodes : o->topic->nodes;
    if (nodes > GN_GNET_PLACES_MAX || (o->duration == 0 && o->topic->duration > GN_HOURS(168)))
        return gn_cli_fail(GN_EXIT_USAGE,
                           "%s is too large: a topic scenario has at most %u nodes and lasts at most 168h",
                           o->topic->name, GN_GNET_PLACES_MAX);
    if (o->topic->subscribers > nodes)
        return gn_cli_fail(GN_EXIT_USAGE, "[topic] subscribers is %u, but the run has only %" PRIu64 " nodes",
                           o->topic->subscribers, nodes);
    return -1;
}

static void read_progress(const void *trial, gn_time_us *now, gn_time_us *end)
{
    *now = gn_gtrial_now(trial);
    *end = gn_gtrial_end(trial);
}

static enum gn_err start_gossip(void **trial, const struct gn_cli_sim_model_options *o)
{
    const struct gn_gtrial_options options = {.nodes = o->nodes,
                                              .duration = o->duration,
                                              .seed = o->seed,
                                              .memory_max = o->memory_max,
                                              .scenario = o->topic,
                                              .observer = o->observer};
    struct gn_gtrial *t = NULL;
    const enum gn_err err = gn_gtrial_new(&t, &options);
    *trial = t;
    return err;
}

static enum gn_err step_gossip(void *trial, bool *is_over)
{
    const enum gn_err err = gn_gtrial_run(trial);
    *is_over = gn_gtrial_is_over(trial);
    return err;
}

static void end_gossip(void *trial)
{
    gn_gtrial_free(trial);
}

static void print_report(const struct gn_gtrial_report *r, double wall)
{
    double virtual_s = (double)r->virtual_us / 1e6;
    (void)printf("%s: %u members, seed %" PRIu64 "\n", r->scenario, r->nodes, r->seed);
    (void)printf("  time        %.1f s virtual in %.2f s: %.1f x real time\n", virtual_s, wall, virtual_s / wall);
    (void)printf("  events      %" PRIu64 ", %.0f per second; trace hash %016" PRIx64 "\n", r->events,
                 (double)r->events / wall, r->trace_hash);
    (void)printf("  memory      %" PRIu64 " bytes per member at peak\n", r->bytes_per_node);
    (void)printf("  members     %u up, %.2f neighbours each, %u one-sided neighbour relations, %u banned\n",
                 r->nodes_up, (double)r->neighbours_milli / 1e3, r->lopsided, r->banned);
    (void)printf("  messages    %" PRIu64 ", delivered to %.4f%% of members on average, %.4f%% at worst\n", r->messages,
                 (double)r->reach_mean_ppm / 1e4, (double)r->reach_min_ppm / 1e4);
    if (r->incomplete > 0)
        (void)printf("              %" PRIu64 " messages did not reach every subscriber\n", r->incomplete);
    if (r->retransmitted > 0)
        (void)printf("  packets     %" PRIu64 " lost and retransmitted\n", r->retransmitted);
    (void)printf("  delivery    %.1f hops to the last member, after %.0f ms on average, %.0f ms at most\n",
                 (double)r->ldh_mean_milli / 1e3, (double)r->last_mean_us / 1e3, (double)r->last_max_us / 1e3);
    (void)printf("  redundancy  %.4f redundant copies per delivery\n", (double)r->rmr_ppm / 1e6);
    (void)printf("  traffic     %" PRIu64 " bytes per member per second\n", r->traffic_bytes_per_node_s);
}

static void report_gossip(void *trial, struct gn_cli_sim_model_result *out, double wall, bool print)
{
    struct gn_gtrial_report r;
    gn_gtrial_report(trial, &r);
    if (print)
        print_report(&r, wall);
    *out = (struct gn_cli_sim_model_result){.nodes = r.nodes,
                                            .nodes_up = r.nodes_up,
                                            .bytes_per_node = r.bytes_per_node,
                                            .traffic_bytes_per_node_s = r.traffic_bytes_per_node_s,
                                            .virtual_us = r.virtual_us,
                                            .events = r.events,
                                            .trace_hash = r.trace_hash,
                                            .claims = r.claims};
    out->fields = json_pack(
        "{s:f,s:I,s:f,s:f,s:f,s:f,s:f,s:f,s:f,s:I,s:I,s:I,s:I}", "events_per_s", (double)r.events / wall, "messages",
        (json_int_t)r.messages, "reach_mean", (double)r.reach_mean_ppm / 1e6, "reach_min",
        (double)r.reach_min_ppm / 1e6, "rmr", (double)r.rmr_ppm / 1e6, "ldh_mean", (double)r.ldh_mean_milli / 1e3,
        "last_mean_ms", (double)r.last_mean_us / 1e3, "last_max_ms", (double)r.last_max_us / 1e3, "neighbours",
        (double)r.neighbours_milli / 1e3, "searches", (json_int_t)r.searches, "banned", (json_int_t)r.banned,
        "incomplete", (json_int_t)r.incomplete, "retransmitted", (json_int_t)r.retransmitted);
}

const struct gn_cli_sim_model gn_cli_sim_gossip = {.nodes_min = GN_SIM_NODES_MIN,
                                                   .nodes_max = GN_GNET_PLACES_MAX,
                                                   .minutes_min = 1,
                                                   .check = check_topic,
                                                   .progress = read_progress,
                                                   .start = start_gossip,
                                                   .step = step_gossip,
                                                   .report = report_gossip,
                                                   .end = end_gossip};
