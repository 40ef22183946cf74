/* cli/sim/scenario_run.c - `ghostnet sim run`: parses the options, runs a scenario and saves its plan. */
#include "cli/sim/scenario_run.h"

#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>

#include "base/check.h"
#include "base/plain.h"
#include "base/units.h"
#include "sim/engine/draw.h"
#include "sim/models/spaces/trial.h"
#include "sim/models/traversal/trial.h"
#include "sim/scenario/group.h"

/* ---- Options ---- */

static int check_fidelity(const struct gn_scenario *s, const struct gn_sim_options *o, uint32_t nodes)
{
    const uint32_t level = s->net.fidelity;
    struct gn_text_error e;

    if (level == GN_TESTBED_WHOLE && gn_scenario_find_unsupported(s, &e)) {
        return gn_cli_fail(GN_EXIT_USAGE, "%s: %s", s->name, e.why);
    }
    if (level == GN_TESTBED_WHOLE && nodes > GN_SIM_WHOLE_NODES_MAX) {
        return gn_cli_fail(GN_EXIT_USAGE, "expected at most %u whole nodes, got %u", GN_SIM_WHOLE_NODES_MAX, nodes);
    }
    if (level == GN_TESTBED_WHOLE && o->warm) {
        return gn_cli_fail(GN_EXIT_USAGE, "--warm does not apply to whole nodes");
    }
    if (level != GN_TESTBED_MODEL && (s->hostile_percent > 0 || s->sybils > 0)) {
        return gn_cli_fail(GN_EXIT_USAGE, "%s has hostile nodes with chosen ids, which require --fidelity model",
                           s->name);
    }
    return -1;
}

/* Parses the options for a DHT scenario. Returns -1 on success, or prints an error and returns the exit code. */
static int parse_options(const struct gn_cli *cli, struct gn_sim_options *o, struct gn_cli_sim_input *in)
{
    const char *duration = gn_cli_value(cli, "duration");
    uint64_t nodes = 0;

    o->scenario = &in->scenario;
    o->matrix = in->matrix.spots > 0 ? &in->matrix : NULL;
    o->trace = in->scenario.trace_file[0] != '\0' ? &in->trace : NULL;
    o->seed = 1;
    if (!gn_cli_sim_parse_fidelity(cli, &in->scenario.net.fidelity) ||
        !gn_cli_sim_parse_number(cli, "nodes", &nodes, gn_sim_nodes_min(&in->scenario), GN_TESTBED_PLACES_MAX) ||
        !gn_cli_sim_parse_number(cli, "seed", &o->seed, 0, INT64_MAX)) {
        return GN_EXIT_USAGE;
    }
    o->nodes = (uint32_t)nodes;
    o->warm = gn_cli_value(cli, "warm") != NULL;
    if (duration && (gn_units_parse_duration(&o->duration, duration, strlen(duration)) != GN_OK ||
                     o->duration < GN_SIM_DURATION_MIN || o->duration > GN_SIM_DURATION_MAX)) {
        return gn_cli_fail(GN_EXIT_USAGE, "invalid --duration '%.40s': expected a time from 1m to 744h", duration);
    }
    uint32_t drivers = gn_scenario_drivers(&in->scenario), total = nodes > 0 ? o->nodes : in->scenario.nodes;
    if (drivers > total) {
        return gn_cli_fail(GN_EXIT_USAGE,
                           "[burst] and [keys] need %u nodes as writers, reader and owner, but the run has %u", drivers,
                           total);
    }
    int refused = check_fidelity(&in->scenario, o, total);
    return refused >= 0 ? refused : gn_cli_sim_parse_limits(cli, &o->memory_max) ? -1 : GN_EXIT_USAGE;
}

const char *gn_cli_sim_overriding_option(const struct gn_cli *cli, const char *change)
{
    static const char *const settings[] = {"scenario.nodes", "scenario.duration", "network.fidelity"};
    struct gn_slice name = gn_plain_trim(gn_slice_of(change, strcspn(change, "=")));

    for (size_t i = 0; i < GN_ARRAY_LEN(settings); i++) {
        const char *option = strchr(settings[i], '.') + 1;
        if (gn_text_is_keyword(name, settings[i]) && gn_cli_value(cli, option)) {
            return option;
        }
    }
    return NULL;
}

/* Returns true if the first nodes are kept public in spite of their settings, because every group has NATs. */
static bool keeps_nodes_public(const struct gn_scenario *s)
{
    struct gn_population population;

    gn_group_populate(&population, s, s->nodes);
    return gn_group_keeps_public(s, &population);
}

static bool restart_is_unfinished(const struct gn_scenario *s)
{
    bool found = s->restart_over > s->duration - gn_scenario_when(&s->restart_at, s->duration);

    for (const struct gn_scenario_group *g = s->groups; g < s->groups + s->groups_len; g++) {
        found |= g->own.restart_over > s->duration - gn_scenario_when(&g->own.restart_at, s->duration);
    }
    return found;
}

static void warn_of_misfit_crashes(struct gn_cli_sim_input *in, const char *name)
{
    const struct gn_scenario *s = &in->scenario;
    struct gn_population p;

    gn_group_populate(&p, s, s->nodes);
    for (uint32_t i = 0; i < p.len; i++) {
        const uint32_t group = gn_group_find(s, gn_slice_str(p.names[i]));
        const struct gn_scenario_amount crash = group < s->groups_len ? s->groups[group].own.crash : s->own.crash;
        const uint32_t size = gn_population_size(&p, i, s->nodes);
        if (crash.percent > 0 && gn_draw_share(size, crash.percent) == 0) {
            gn_cli_sim_add_warning(in, name, "[group %s] churn.crash is less than one node", p.names[i]);
        } else if (crash.nodes > size) {
            gn_cli_sim_add_warning(in, name, "[group %s] churn.crash exceeds the size of the group", p.names[i]);
        }
    }
    if (s->crash.nodes >= s->nodes) {
        gn_cli_sim_add_warning(in, name, "[churn] crash is reduced, so that one node keeps running");
    }
}

/* A user who lowers the number of laptops would otherwise get a public machine in place of each missing laptop. */
static void warn_of_ungrouped_team(struct gn_cli_sim_input *in, const char *name)
{
    const struct gn_scenario *s = &in->scenario;
    struct gn_population p;

    gn_group_populate(&p, s, s->nodes);
    for (uint32_t i = 0; strcmp(s->workload.program, GN_SCENARIO_TEAM) == 0 && i < p.len; i++) {
        const uint32_t size = gn_population_size(&p, i, s->nodes);
        if (size > 0 && strcmp(p.names[i], GN_SCENARIO_OTHER) == 0) {
            gn_cli_sim_add_warning(in, name, "%" PRIu32 " machines are neither servers nor laptops. Set --nodes", size);
        }
    }
}

static void warn_if_unfinished(struct gn_cli_sim_input *in, const char *name, const char *group, const char *setting,
                               const struct gn_scenario_time *at, gn_time_us span)
{
    const struct gn_scenario *s = &in->scenario;

    /* The faults of a program end with the measurement. */
    if (span > s->duration - gn_scenario_when(at, s->duration) && !s->workload.program[0]) {
        gn_cli_sim_add_warning(
            in, name, "[%s%s%s%s lasts beyond the measurement, so the run does not test the recovery%s",
            group ? "group " : "regions] ", group ? group : "", group ? "] regions." : "", setting,
            gn_scenario_has_values(s) ? ", and values that cannot be read at the end count as lost" : "");
    }
}

static void warn_of_unfinished_outages(struct gn_cli_sim_input *in, const char *name)
{
    const struct gn_scenario *s = &in->scenario;

    warn_if_unfinished(in, name, NULL, "gone_for", &s->gone_at, s->gone_region > 0 ? s->gone_for : 0);
    warn_if_unfinished(in, name, NULL, "cut_for", &s->severed_at, s->severed_region > 0 ? s->severed_for : 0);
    for (const struct gn_scenario_group *g = s->groups; g < s->groups + s->groups_len; g++) {
        warn_if_unfinished(in, name, g->name, "gone_for", &g->own.gone_at, g->own.gone_for);
        warn_if_unfinished(in, name, g->name, "cut_for", &g->own.cut_at, g->own.cut_for);
    }
}

/* Refuses a fault that does not fit into a run of whole nodes, because the run would pass without testing it. */
static int check_whole_faults(const struct gn_scenario *s, const char *name)
{
    struct gn_text_error late;
    const char *why = gn_scenario_find_late(s, &late) ? late.why
                      : keeps_nodes_public(s) && s->nodes <= GN_SIM_PUBLIC_NODES_MIN
                          ? "[nat] requires at least 5 nodes, because the first 4 are never behind a NAT"
                      : s->cluster_percent > 0 && s->nodes * s->cluster_percent < 100U
                          ? "[churn] crowd is less than one node"
                      : s->cluster_over > s->duration - gn_scenario_when(&s->cluster_at, s->duration)
                          ? "the measurement ends before the crowd has joined"
                      : restart_is_unfinished(s)      ? "the measurement ends before the rolling restart does"
                      : s->suspend_for >= s->duration ? "[clock] suspend_for must be shorter than the duration"
                                                      : NULL;

    return why ? gn_cli_fail(GN_EXIT_USAGE, "%s: %s", name, why) : -1;
}

/* Warns about the settings that the options of this run override or shorten. */
static int check_effects(const struct gn_cli *cli, struct gn_cli_sim_input *in, const char *name)
{
    const struct gn_scenario *s = &in->scenario;
    const char *changes[GN_CLI_GIVEN_MAX];
    size_t len = gn_cli_sim_changes(cli, changes);
    gn_time_us cut = gn_scenario_longest_cut(s, s->duration);
    struct gn_cli_sim_demands demands;
    struct gn_text_error late;

    for (size_t i = 0; i < len; i++) {
        const char *option = gn_cli_sim_overriding_option(cli, changes[i]);
        if (option) {
            gn_cli_sim_add_warning(in, NULL, "--set %s has no effect together with --%s", changes[i], option);
        }
    }
    if (cut < s->cut_for && (len > 0 || !gn_scenario_find(name))) {
        gn_cli_sim_add_warning(in, name, "[partition] for is shortened to %g s, so that the run includes the recovery",
                               (double)cut / 1e6);
    }
    if (s->groups_len > 0 && keeps_nodes_public(s)) {
        gn_cli_sim_add_warning(in, name, "every group has NATs, so one node in 16, and at least 4, are kept public");
    }
    warn_of_misfit_crashes(in, name);
    warn_of_ungrouped_team(in, name);
    warn_of_unfinished_outages(in, name);
    if (!gn_scenario_find_late(s, &late)) {
        return -1;
    }
    gn_cli_sim_demands(&demands, &(struct gn_cli_sim_outcome){.scenario = s});
    if (demands.len > 0) {
        return gn_cli_fail(GN_EXIT_USAGE, "%s: %s, so the [pass] criteria would not test that event", name, late.why);
    }
    gn_cli_sim_add_warning(in, name, "%s. The event is moved to the end, and is not tested", late.why);
    return -1;
}

static void resolve_settings(struct gn_cli_sim_setup *setup)
{
    struct gn_scenario s = setup->input.scenario;
    size_t len = (size_t)snprintf(setup->settings, sizeof setup->settings, "%s",
                                  setup->dht.warm ? "# Run this scenario with --warm.\n" : "");

    s.line[0] = '\0';
    (void)snprintf(s.latency_file, sizeof s.latency_file, "%s", setup->input.matrix_source.name);
    (void)snprintf(s.trace_file, sizeof s.trace_file, "%s", setup->input.trace_source.name);
    if (setup->input.program_source.name[0]) {
        (void)snprintf(s.workload.program, sizeof s.workload.program, "%s", setup->input.program_source.name);
    }
    (void)gn_scenario_print(setup->settings + len, sizeof setup->settings - len, &s);
    gn_cli_sim_hash(setup->hash, gn_slice_str(setup->settings));
    if (setup->input.program_copy[0]) { /* The hash does not depend on the location of the program. */
        memcpy(s.workload.program, setup->input.program_copy, sizeof s.workload.program);
        (void)gn_scenario_print(setup->settings + len, sizeof setup->settings - len, &s);
    }
}

/* Loads the scenario `name`, and selects its model. */
static int select_model(const struct gn_cli *cli, struct gn_cli_sim_setup *out, const char *name)
{
    struct gn_scenario *s = &out->input.scenario;

    if (!gn_cli_sim_is_standalone(name)) {
        int code = gn_cli_sim_load_scenario(cli, &out->input, name);
        if (code < 0 && s->is_topic) {
            out->model = &gn_cli_sim_gossip;
            out->topic = gn_scenario_topic(s);
            out->other.topic = &out->topic;
        }
        return code;
    }
    if (gn_cli_value(cli, "operations")) {
        return gn_cli_fail(GN_EXIT_USAGE, "--operations applies only to DHT and topic scenarios, not to %s", name);
    }
    if (gn_cli_value(cli, "set")) {
        return gn_cli_fail(GN_EXIT_USAGE, "--set does not apply to %s, which has no settings", name);
    }
    bool is_space = strcmp(name, GN_KTRIAL_NAME) == 0;
    out->model = is_space ? &gn_cli_sim_spaces : &gn_cli_sim_traversal;
    s->nodes = is_space ? GN_KTRIAL_NODES : GN_RTRIAL_NODES;
    s->duration = is_space ? GN_KTRIAL_DURATION : GN_RTRIAL_DURATION;
    (void)snprintf(s->name, sizeof s->name, "%s", name);
    return -1;
}

int gn_cli_sim_set_up(const struct gn_cli *cli, struct gn_cli_sim_setup *out, const char *name)
{
    struct gn_scenario *s = &out->input.scenario;

    *out = (struct gn_cli_sim_setup){.other = {.name = s->name, .settings_hash = out->hash}};
    int code = select_model(cli, out, name);
    if (code < 0) {
        code = out->model ? gn_cli_sim_parse_model(cli, out->model, &out->other)
                          : parse_options(cli, &out->dht, &out->input);
    }
    if (code >= 0) {
        return code;
    }
    uint32_t nodes = out->model ? out->other.nodes : out->dht.nodes;
    gn_time_us duration = out->model ? out->other.duration : out->dht.duration;
    s->nodes = nodes > 0 ? nodes : s->nodes;
    s->duration = duration > 0 ? duration : s->duration;
    resolve_settings(out);
    code = s->net.fidelity == GN_TESTBED_WHOLE ? check_whole_faults(s, name) : -1;
    return code < 0 ? check_effects(cli, &out->input, name) : code;
}

/* ---- Notes before a run ---- */

#define SLOW_JOIN_NODES 20000U
#define JOIN_MS_PER_NODE 6U /* The processor time that one node's join takes, measured with 100,000 nodes. */

static void describe_trace(const struct gn_cli *cli, const struct gn_sim_options *o, const struct gn_plan_head *head)
{
    const struct gn_churn_trace *t = o->trace;
    uint32_t online = head->nodes;
    size_t used = 0;

    for (uint32_t i = 0; i < t->places; i++) {
        online -= t->absent[i];
    }
    while (used < t->len && t->steps[used].at < head->work_end - head->begin) {
        used++;
    }
    if (cli->json && online == head->nodes) {
        return;
    }
    gn_cli_say(cli, "trace: %u of %u nodes are online at the start, and %zu of %zu events are within the duration",
               online, head->nodes, used, t->len);
}

static void print_notes(const struct gn_cli *cli, const struct gn_sim_options *o)
{
    struct gn_plan_head head;

    if (gn_sim_head(&head, o) != GN_OK || gn_cli_value(cli, "only-plan")) {
        return;
    }
    if (o->trace) {
        describe_trace(cli, o, &head);
    }
    if (!o->warm && head.nodes >= SLOW_JOIN_NODES) {
        gn_cli_say(cli,
                   "joining %u nodes one by one takes roughly %u minutes of processor time before the measurement "
                   "starts. Use --warm to start with full routing tables instead",
                   head.nodes, head.nodes * JOIN_MS_PER_NODE / 60000U);
    }
}

/* ---- Running ---- */

/* Saves a failed run's plan to the --failed-plan file, or to a new file in the current folder. Returns the path, or
 * NULL on failure. */
static const char *keep_plan(const struct gn_cli *cli, char path[PATH_MAX], const struct gn_sim_options *options,
                             const struct gn_cli_sim_outcome *outcome)
{
    const char *keep = gn_cli_value(cli, "failed-plan");

    (void)snprintf(path, PATH_MAX, "%s", keep ? keep : "");
    gn_cli_sim_keep_plan(path, options, outcome);
    return path[0] != '\0' ? path : NULL;
}

static int run_recorded(const struct gn_cli *cli, const struct gn_cli_sim_setup *setup, struct gn_cli_sim_output *to)
{
    const struct gn_sim_options *options = &setup->dht;
    const char *path = to->path;
    struct gn_cli_sim_outcome outcome = {0};
    bool only_plan = gn_cli_value(cli, "only-plan") != NULL;
    char kept[PATH_MAX];
    int code = only_plan ? -1 : gn_cli_sim_execute(cli, options, setup->hash, setup->input.stored_warnings, &outcome);

    if (code >= 0) {
        return code;
    }
    if (path) {
        enum gn_err err = gn_cli_sim_write_plan(to->file, options, only_plan ? NULL : &outcome);
        to->is_partial = outcome.interrupted;
        err = gn_cli_sim_close_output(to, err);
        if (err != GN_OK) {
            return gn_cli_fail(GN_EXIT_FAILED, "cannot write %s: %s", path, gn_err_text(err));
        }
    } else if (outcome.report.claims.violated > 0) {
        path = keep_plan(cli, kept, options, &outcome);
    }
    return only_plan ? GN_EXIT_DONE : gn_cli_sim_report_end(&outcome, path);
}

/* Opens the --record file before the run, so that an unwritable path is reported immediately, and then runs the
 * scenario. */
static int run_file(const struct gn_cli *cli, const struct gn_cli_sim_setup *setup)
{
    const char *path = gn_cli_value(cli, "record");
    struct gn_cli_sim_output to = {0};

    if (gn_cli_value(cli, "only-plan") && !path) {
        return gn_cli_fail(GN_EXIT_USAGE, "--only-plan requires --record FILE");
    }
    int code = path ? gn_cli_sim_open_output(&to, path) : -1;
    if (code < 0) {
        code = run_recorded(cli, setup, &to);
    }
    (void)gn_cli_sim_close_output(&to, GN_E_CANCELLED); /* Discard the file if the plan was not written. */
    return code;
}

int gn_cli_sim_run(struct gn_cli *cli)
{
    struct gn_cli_sim_setup setup;

    if (gn_cli_sim_check_outputs(cli, NULL) >= 0) {
        return GN_EXIT_USAGE;
    }
    int code = gn_cli_sim_set_up(cli, &setup, cli->args[0]);

    gn_cli_sim_print_warnings(setup.input.warnings);
    if (code < 0 && setup.model) {
        setup.other.warnings = setup.input.stored_warnings;
        code = gn_cli_sim_run_model(cli, setup.model, setup.other);
    } else if (code < 0) {
        print_notes(cli, &setup.dht);
        code = run_file(cli, &setup);
    }
    gn_cli_sim_free_input(&setup.input);
    return code;
}
